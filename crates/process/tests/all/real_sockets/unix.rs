//! Scripts for Unix sockets.

use std::fs::{self, File};
use std::io::Write;
use std::net::Shutdown;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileTypeExt;
use std::os::unix::net::{SocketAddr, UnixListener, UnixStream};

use rustix::net::{self, AddressFamily, SocketAddrUnix, sockopt};

use super::{Log, stream_socket};

pub fn pairs_shut_down_and_reset(log: &mut Log) {
    for how in [None, Some(Shutdown::Read), Some(Shutdown::Write), Some(Shutdown::Both)] {
        for unread in [&b"a"[..], b""] {
            let (mut near, mut far) = UnixStream::pair().unwrap();
            near.set_nonblocking(true).unwrap();
            near.write_all(unread).and(far.write_all(b"b")).unwrap();
            if let Some(how) = how {
                far.shutdown(how).unwrap();
                log.poll(&near);
                log.poll(&far);
                log.call(near.write(unread));
            }
            drop(far);
            log.pause();
            log.call(near.write(b"c"));
            (0..3).for_each(|_| log.read(&near, 2));
        }
    }
}

pub fn named_sockets_connect(log: &mut Log) {
    let path = log.directory.join("socket");
    let name = path.as_os_str().as_bytes();
    let kind = |address: SocketAddr| {
        [
            address.is_unnamed(),
            address.as_pathname() == Some(&path),
            address.as_abstract_name() == Some(name),
        ]
    };
    for address in [SocketAddr::from_pathname(&path), SocketAddr::from_abstract_name(name)] {
        let address = address.unwrap();
        log.call(UnixStream::connect_addr(&address).map(drop));
        let listener = UnixListener::bind_addr(&address).unwrap();
        log.call(UnixListener::bind_addr(&address).map(drop));
        log.poll(&listener);
        let [mut client, unaccepted] =
            [&address; 2].map(|to| UnixStream::connect_addr(to).unwrap());
        log.call(client.write(b"early"));
        log.poll(&listener);
        let (server, from) = listener.accept().unwrap();
        log.value(kind(from));
        log.read(&server, 8);
        for stream in [&client, &server] {
            log.call(stream.local_addr().map(kind));
            log.call(stream.peer_addr().map(kind));
            let peer = sockopt::socket_peercred(stream).unwrap();
            log.value(peer.pid.as_raw_nonzero().get() as u32 == std::process::id());
        }
        drop((listener, server));
        for stream in [client, unaccepted] {
            log.pause();
            log.poll(&stream);
            log.read(&stream, 1);
            log.call(stream.peer_addr().map(kind));
        }
        log.call(UnixStream::connect_addr(&address).map(drop));
        log.call(UnixListener::bind_addr(&address).map(drop));
    }
}

pub fn a_socket_file_outlives_its_socket(log: &mut Log) {
    let [path, moved, missing] = ["a", "b", "c/d"].map(|name| log.directory.join(name));
    let address = SocketAddrUnix::new(&path).unwrap();
    let [server, client] = [AddressFamily::UNIX; 2].map(stream_socket);
    log.call(net::listen(&server, 8));
    log.poll(&client);
    log.read(&client, 1);
    log.call(rustix::io::write(&client, b"a"));
    log.call(net::getpeername(&client));
    log.call(net::bind(&server, &address));
    log.call(net::connect(&client, &address));
    log.call(net::listen(&server, 8));
    rustix::io::ioctl_fionbio(&client, true).unwrap();
    (0..2).for_each(|_| log.call(net::connect(&client, &address)));
    log.call(fs::rename(&path, &moved));
    log.call(UnixStream::connect(&path).map(drop));
    log.call(UnixStream::connect(&moved).map(drop));
    drop(server);
    log.call(fs::metadata(&moved).map(|status| status.file_type().is_socket()));
    let entry = fs::read_dir(&log.directory).unwrap().next().unwrap().unwrap();
    log.call(entry.file_type().map(|kind| kind.is_socket()));
    log.call(File::open(&moved).map(drop));
    log.call(fs::remove_file(&moved));
    File::create(&path).unwrap();
    for path in [path, moved, missing] {
        log.call(UnixStream::connect(&path).map(drop));
        log.call(UnixListener::bind(&path).map(drop));
    }
}
