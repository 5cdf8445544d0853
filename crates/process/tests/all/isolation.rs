//! Nodes reach nothing real, and do not outlive their test program.

use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use splitbrain::{Invariant, NodeId, RawNode, data, violated};
use splitbrain_process::{Host, Process, Program};
use test_support::deadline::{DEADLINE, TimedChild, TimedReader, exit_if_blocked};

#[data(Saved)]
enum Probe {
    /// Looks for the file `real` in this directory, and writes the file `new`.
    Files(PathBuf),
    /// Sends to these ports of the loopback address.
    Ports { tcp: u16, udp: u16 },
    /// Never yields once it has an input.
    Spin,
}

impl Program for Probe {
    type Input = ();
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        match self {
            Probe::Files(directory) => {
                assert!(!directory.join("real").exists());
                assert_eq!(std::env::var_os("PATH"), None);
                std::fs::create_dir_all(&directory).unwrap();
                std::fs::write(directory.join("new"), "simulated").unwrap();
            }
            Probe::Ports { tcp, udp } => {
                let refused = TcpStream::connect(("127.0.0.1", tcp)).unwrap_err();
                assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
                UdpSocket::bind("127.0.0.1:0")
                    .unwrap()
                    .send_to(b"node", ("127.0.0.1", udp))
                    .unwrap();
            }
            Probe::Spin => {
                host.blocking_input();
                loop {
                    std::hint::spin_loop();
                }
            }
        }
        host.emit(Ok("done".into()));
    }
}

#[test]
fn a_node_neither_sees_nor_creates_real_files() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("real"), "real").unwrap();
    let written = Invariant::<Process<Probe>>::node("written", "It wrote.", |process, _, node| {
        let Probe::Files(directory) = &process.program else { unreachable!() };
        match node.state.file(directory.join("new").to_str().unwrap()) {
            Some(b"simulated") => Ok(()),
            other => violated(format!("{other:?}")),
        }
    });
    let probe = Probe::Files(directory.path().into());
    crate::scenario(probe, &["a"]).invariant(written).explore().assert_holds();
    let names = std::fs::read_dir(directory.path()).unwrap().map(|it| it.unwrap().file_name());
    assert_eq!(names.collect::<Vec<_>>(), ["real"]);
}

#[test]
fn a_node_does_not_reach_the_sockets_of_the_test_which_keep_working() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let (tcp, udp) = (listener.local_addr().unwrap(), socket.local_addr().unwrap());
    crate::scenario(Probe::Ports { tcp: tcp.port(), udp: udp.port() }, &["a"])
        .explore()
        .assert_holds();

    // Whatever the node had sent would be first in these queues.
    exit_if_blocked(DEADLINE, || {
        let mut buffer = [0; 4];
        let mut client = TcpStream::connect(tcp).unwrap();
        let (mut server, peer) = listener.accept().unwrap();
        assert_eq!(peer, client.local_addr().unwrap());
        client.write_all(b"test").unwrap();
        server.read_exact(&mut buffer).unwrap();
        socket.send_to(b"self", udp).unwrap();
        assert_eq!((socket.recv(&mut buffer).unwrap(), &buffer), (4, b"self"));
    });
}

#[test]
#[ignore = "run by `no_process_outlives_its_test_program`"]
fn holds_an_idle_and_a_spinning_node() {
    let mut process = Process::new(Probe::Spin, &["a"]);
    process.cpu_seconds(600);
    let _idle = RawNode::new(process.clone(), NodeId(0), 1);
    std::thread::spawn(move || {
        let mut node = RawNode::new(process, NodeId(0), 1);
        println!("\nready");
        node.on_input(());
    });
    std::io::stdin().read_line(&mut String::new()).unwrap();
    panic!("as asked");
}

/// Returns the state and the parent of a process, if it exists.
fn status(pid: u32) -> Option<(char, u32)> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    Some((fields.next()?.chars().next()?, fields.next()?.parse().ok()?))
}

fn children(parent: u32) -> Vec<u32> {
    let entries = std::fs::read_dir("/proc").unwrap().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    pids.filter(|pid| status(*pid).is_some_and(|(_, it)| it == parent)).collect()
}

fn eventually(description: &str, condition: impl Fn() -> bool) {
    let pause = || std::thread::sleep(Duration::from_millis(10));
    assert!((0..6000).any(|_| condition() || (pause(), false).1), "{description}");
}

#[test]
fn no_process_outlives_its_test_program() {
    for should_kill in [true, false] {
        let mut command = crate::child("isolation::holds_an_idle_and_a_spinning_node");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut program = command.spawn().unwrap();
        let mut lines = BufReader::new(TimedReader::new(program.stdout.take().unwrap())).lines();
        assert!(lines.any(|line| line.unwrap() == "ready"));
        let [origin] = children(program.id())[..] else { panic!("there is one origin") };
        let nodes = children(origin);
        assert_eq!(nodes.len(), 2);
        eventually("a node spins", || nodes.iter().any(|it| matches!(status(*it), Some(('R', _)))));
        if should_kill {
            program.kill().unwrap();
        }
        // This closes its stdin, so it panics.
        assert!(!program.wait_in_time().unwrap().success());
        for pid in nodes.into_iter().chain([origin]) {
            eventually("it is gone", || status(pid).is_none_or(|(state, _)| state == 'Z'));
        }
    }
}
