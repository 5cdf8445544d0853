//! An executable reads only listed folders, writes no real file, and reaches no real socket.

use std::io::ErrorKind;
use std::net::{TcpListener, UdpSocket};
use std::os::unix::net::UnixListener;

use tempfile::{TempDir, tempdir};

use super::{on_linux, python, run, shell, stdout};

fn folders() -> TempDir {
    let root = tempdir().unwrap();
    let setup = "mkdir listed listed-not; echo in >listed/file; echo out >listed-not/file
        ln -s $PWD/listed-not/file listed/absolute; cd listed; ln -s ../listed-not/file relative
        ln -s .. up; ln -s file inner; ln -s loop loop; mkfifo pipe";
    on_linux(root.path(), setup);
    root
}

#[test]
fn no_path_leads_out_of_a_listed_folder() {
    let root = folders();
    let listed = root.path().join("listed");
    let script = "cd $0/listed; ln -s $0/listed-not own
        for path in inner $0/listed-not/file ../listed-not/file absolute relative \
            up/listed-not/file own/file loop pipe; do cat $path || echo none; done";
    let command = shell(script).arg(root.path().to_str().unwrap());
    for command in [command.clone().readable(&listed), command.clone().folder(&listed)] {
        assert_eq!(stdout(command), [&["in"][..], &["none"; 8]].concat());
    }
    let all = stdout(command.readable(root.path()));
    assert_eq!(all, [&["in"][..], &["out"; 6], &["none"; 2]].concat());
}

#[test]
fn a_listing_shows_neither_unlisted_nor_hidden_names() {
    let root = folders();
    let command = shell("ls $0/").arg(root.path().to_str().unwrap());
    assert_eq!(stdout(command.clone().readable(root.path().join("listed"))), ["listed"]);
    assert_eq!(stdout(command.folder(root.path()).hide("listed-not")), ["listed"]);
}

#[test]
fn a_failure_for_lack_of_an_unlisted_file_is_inconclusive() {
    let root = folders();
    let read = |path| {
        run(
            shell("cat $0 || { sleep 0.1; exit 1; }").arg(root.path().join(path).to_str().unwrap()),
            &[],
        )
    };
    assert!(read("listed-not/file").unwrap_err().contains("listed-not/file"));
    assert!(read("listed-not/missing").is_ok());
    assert!(run(shell("cat /proc/zoneinfo"), &[]).is_err());
}

#[test]
fn writes_change_only_the_simulated_disk() {
    let root = folders();
    let state = || on_linux(root.path(), "ls -lR; cat */file");
    let before = state();
    let script = "cd listed; echo more >>inner; cat file; mkdir new; echo other >new/file
        mv new/file file; chmod 0 file; cat file";
    assert_eq!(stdout(shell(script).folder(root.path())), ["in", "more", "other"]);
    let script = "import mmap, os; mmap.mmap(os.open('listed/file', os.O_RDWR), 0)[0] = ord('o')
print(open('listed/file').read(2))";
    assert_eq!(stdout(python(script).folder(root.path())), ["on"]);
    assert_eq!(stdout(shell("rm -r listed; ls").folder(root.path())), ["listed-not"]);
    assert_eq!(state(), before);
}

#[test]
fn the_sockets_of_the_test_are_not_reached() {
    let folder = tempdir().unwrap();
    let tcp = TcpListener::bind("127.0.0.1:0").unwrap();
    let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
    let unix = UnixListener::bind(folder.path().join("socket")).unwrap();
    let ports = [tcp.local_addr(), udp.local_addr()].map(|own| own.unwrap().port().to_string());
    let script = "from socket import *; import sys
tcp, udp = [('127.0.0.1', int(port)) for port in sys.argv[1:]]
socket(type=SOCK_DGRAM).sendto(b'x', udp)
print(socket().connect_ex(tcp), socket(AF_UNIX).connect_ex('socket'))";
    let errors = stdout(python(script).args(ports).folder(folder.path()));
    assert_eq!(errors, [format!("{} {}", libc::ECONNREFUSED, libc::ENOENT)]);
    tcp.set_nonblocking(true)
        .and(udp.set_nonblocking(true))
        .and(unix.set_nonblocking(true))
        .unwrap();
    for error in [tcp.accept().err(), udp.recv(&mut [0]).err(), unix.accept().err()] {
        assert_eq!(error.unwrap().kind(), ErrorKind::WouldBlock);
    }
}
