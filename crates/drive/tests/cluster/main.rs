//! Raft, and a protocol that is smaller, on real sockets, clocks and files.

mod buggy;
mod logs;
mod saved;

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use splitbrain::{ClientId, NodeId, Nothing, Outbox, Protocol, Units};
use splitbrain_drive::{Driver, Running};
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::raft::{Event, Input, Raft};
use test_support::deadline::{DEADLINE, TimedCommand, exit_if_blocked};
use test_support::golden::{pin, pin_masked};

use crate::buggy::Buggy;

type Counter = Raft<Total>;

/// Ports that the system hands out, and stay ours while these are open.
fn ports() -> (Vec<TcpListener>, Vec<SocketAddr>) {
    let ports = Vec::from([0; 3].map(|_| TcpListener::bind("127.0.0.1:0").expect("a port")));
    let addresses = ports.iter().map(|port| port.local_addr().expect("an address")).collect();
    (ports, addresses)
}

/// A cluster that runs, and the answers it gives.
struct Cluster {
    servers: Vec<Running<Buggy>>,
    replies: Receiver<(u32, u32)>,
}

impl Cluster {
    fn start(ports: &[TcpListener], addresses: &[SocketAddr], dir: &Path) -> Cluster {
        Cluster::with_protocol(
            &Buggy { raft: Raft::new(Total(0)), bug: None },
            ports,
            addresses,
            dir,
        )
    }

    fn with_protocol(
        server: &Buggy,
        ports: &[TcpListener],
        addresses: &[SocketAddr],
        dir: &Path,
    ) -> Cluster {
        let (sender, replies) = channel();
        let server = |(index, port): (usize, &TcpListener)| {
            let me = NodeId::at(index);
            let port = port.try_clone().expect("it");
            let sender = sender.clone();
            let driver = Driver::new(server.clone(), me, port, addresses).expect("its place");
            let driver = driver.log(dir.join(format!("{me}.jsonl"))).expect("its own log");
            let driver = driver.file(dir.join(me.to_string())).expect("its own file");
            let started = driver.start(move |event| {
                if let Event::Replied { serial, output, .. } = event {
                    // The test may already have finished.
                    let _ = sender.send((serial.0, output));
                }
            });
            started.expect("a thread")
        };
        Cluster { servers: ports.iter().enumerate().map(server).collect(), replies }
    }

    /// Adds a number, and returns the total.
    fn add(&self, serial: u32, add: u32) -> u32 {
        let request = Request { client: ClientId(0), serial: Serial(serial), command: Add { add } };
        for _ in 0..240 {
            for server in &self.servers {
                server.input(Input::Command(request.clone()));
            }
            while let Ok((replied, total)) = self.replies.recv_timeout(Duration::from_millis(250)) {
                if replied == serial {
                    return total;
                }
            }
        }
        panic!("nobody answered for a minute");
    }
}

#[test]
fn stopped_cluster_restarts_from_its_files() {
    let (ports, addresses) = ports();
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = Cluster::start(&ports, &addresses, dir.path());
    assert_eq!(cluster.add(0, 5), 5);
    cluster.servers.into_iter().for_each(|server| server.stop().expect("it ran until now"));

    let cluster = Cluster::start(&ports, &addresses, dir.path());
    assert_eq!(cluster.add(1, 1), 6);
    drop(cluster);

    std::fs::write(dir.path().join("cut"), "[[\"n0\",3],{\"term\":").expect("a file");
    for file in ["n1", "cut", ""] {
        let port = ports[0].try_clone().expect("it");
        let driver = Driver::new(Raft::new(Total(0)), NodeId(0), port, &addresses);
        pin(&driver.expect("its place").file(dir.path().join(file)).expect_err(file));
    }
}

#[test]
fn cluster_ignores_malformed_messages() {
    let (ports, addresses) = ports();
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = Cluster::start(&ports, &addresses, dir.path());
    for garbage in ["GET / HTTP/1.1\r\n", "[\"n9\",{\"vote\":{\"term\":1,\"granted\":true}}]\n"] {
        let mut stream = TcpStream::connect(addresses[0]).expect("it listens");
        stream.write_all(garbage.as_bytes()).expect("it reads");
        let received = exit_if_blocked(DEADLINE, || stream.read(&mut [0]));
        assert_eq!(received.unwrap_or(0), 0, "it closes the connection");
    }
    assert_eq!(cluster.add(0, 5), 5);
}

#[test]
fn addresses_must_be_loopback_and_match_the_listener() {
    let (mut ports, mut addresses) = ports();
    let protocol = Raft::new(Total(0));
    let misplaced = Driver::new(protocol.clone(), NodeId(1), ports.remove(0), &addresses);
    pin(&misplaced.unwrap_err());
    // The only non-loopback address that refers to this machine.
    addresses[2].set_ip([0, 0, 0, 0].into());
    let remote = Driver::new(protocol, NodeId(1), ports.remove(0), &addresses);
    pin_masked(&remote.unwrap_err());
}

#[test]
fn a_protocol_with_connections_is_refused() {
    let (mut ports, addresses) = ports();
    let protocol = splitbrain::Scenario::new("diary", Diary, 3).with_connections(0).protocol;
    let Err(error) = Driver::new(protocol, NodeId(0), ports.remove(0), &addresses) else {
        panic!("the driver would never call `on_disconnect`")
    };
    assert!(error.to_string().contains("on_disconnect"), "{error}");
}

/// Sends itself a message every five milliseconds, and emits the send and receive times.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Diary;

impl Protocol for Diary {
    type State = ();
    type Message = u64;
    type Timer = ();
    type Input = Nothing;
    type Event = [u64; 2];

    fn start(&self, out: &mut Outbox<Self>) {
        out.set_timer((), 5.ms());
    }

    fn on_timeout(&self, _: &mut (), _: (), out: &mut Outbox<Self>) {
        let now = out.now();
        out.send(out.me(), now);
        out.set_timer((), 5.ms());
    }

    fn on_message(&self, _: &mut (), _: NodeId, written: u64, out: &mut Outbox<Self>) {
        assert!(out.choose(3) < 3);
        let now = out.now();
        out.emit([written, now]);
    }
}

#[test]
fn a_node_has_timers_a_clock_and_messages_from_itself() {
    let (mut ports, addresses) = ports();
    let (sender, events) = channel();
    let driver = Driver::new(Diary, NodeId(0), ports.remove(0), &addresses).expect("its place");
    let node = driver.tick(1.ms()).start(move |entry| {
        // The test may already have finished.
        let _ = sender.send(entry);
    });
    let node = node.expect("a thread");
    let entries = [(); 3].map(|()| events.recv_timeout(DEADLINE).expect("an entry"));
    node.stop().expect("it ran until now");
    let written = entries.map(|[written, _]| written);
    assert!(written[0] > 0 && written[0] < written[1] && written[1] < written[2], "{entries:?}");
    assert!(entries.iter().all(|[written, read]| written <= read), "{entries:?}");
}

/// Sends itself numbers out of order, and defers each until its turn.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Sorter;

impl Protocol for Sorter {
    type State = u8;
    type Message = u8;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = u8;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        [3, 2, 1, 4].into_iter().for_each(|number| out.send(out.me(), number));
        0
    }

    fn on_message(&self, last: &mut u8, _: NodeId, number: u8, out: &mut Outbox<Self>) {
        *last = number;
        out.emit(number);
    }

    fn defers(&self, _: NodeId, last: &u8, _: NodeId, number: &u8) -> bool {
        *number != last + 1
    }
}

#[test]
fn a_message_that_a_node_defers_waits_for_its_state() {
    let (mut ports, addresses) = ports();
    let (sender, events) = channel();
    let driver = Driver::new(Sorter, NodeId(0), ports.remove(0), &addresses).expect("its place");
    let node = driver.start(move |number| sender.send(number).expect("the test waits"));
    let numbers = [(); 4].map(|()| events.recv_timeout(DEADLINE).expect("a number"));
    assert_eq!(numbers, [1, 2, 3, 4]);
    node.expect("a thread").stop().expect("it ran until now");
}

#[test]
fn node_stops_if_it_cannot_save_its_state() {
    let (mut ports, addresses) = ports();
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("n0");
    let driver = Driver::new(Raft::new(Total(0)), NodeId(0), ports.remove(0), &addresses);
    let driver = driver.expect("its place").file(&file).expect("there is no file yet");
    std::fs::create_dir(&file).expect("something in its place");
    let server = driver.start(|_| {}).expect("a thread");
    let rejects_input = |_| {
        std::thread::sleep(Duration::from_millis(10));
        !server.input(Input::Transfer(NodeId(1)))
    };
    assert!((0..6_000).any(rejects_input), "it goes on for a minute");
    let error = server.stop().expect_err("it cannot write");
    assert!(error.to_string().contains(&file.display().to_string()), "{error}");
}

/// `cargo test -p splitbrain-drive` builds the example and runs this.
#[test]
fn committed_command_survives_a_killed_leader() {
    let test = std::env::current_exe().expect("this test");
    let profile = test.ancestors().nth(2).expect("target/PROFILE/deps/THIS");
    let program = profile.join("examples/three_processes");
    let output =
        Command::new(program.with_extension(std::env::consts::EXE_EXTENSION)).output_in_time();
    let output = output.expect("`cargo test` builds examples");
    let stdout = String::from_utf8_lossy(&output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stdout}{stderr}");
    for part in ["leads term", "answers: 0 + 5 = 5", "is killed", "answers: 5 + 1 = 6"] {
        assert!(stdout.contains(part), "{part} is not in:\n{stdout}");
    }
}
