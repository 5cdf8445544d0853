//! A kill can come between any two system calls, and keeps exactly what came before it.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::thread::sleep;
use std::time::Duration;

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nodes, Nothing, Observed, Scenario, Units, data, violated,
};
use splitbrain_process::{Host, Output, Process, Program};

const PAUSE: Duration = Duration::from_secs(1);

#[data(Copy, Saved)]
enum Case {
    Replace {
        in_place: bool,
    },
    Message {
        writes: usize,
    },
    Broadcast,
    /// Stores a record in a mapping, and then a pointer to it on an earlier page.
    Mapped,
    /// Records each number in a file, and only then sends and emits it.
    WriteAhead,
}

impl Case {
    fn server(self, host: &Host<Case>) {
        let accept = || TcpListener::bind("0.0.0.0:1").unwrap().accept().unwrap().0;
        match self {
            Case::Replace { in_place } => {
                if let Ok(text) = fs::read_to_string("/file") {
                    host.emit(if text == "text" { Ok(text) } else { Err(text) });
                }
                let path = if in_place { "/file" } else { "/next" };
                fs::write(path, "text").unwrap();
                fs::rename(path, "/file").unwrap();
                sleep(PAUSE);
            }
            Case::Message { writes } => {
                let mut stream = accept();
                let message = b"headbody";
                message.chunks(message.len() / writes).for_each(|part| drop(stream.write(part)));
                sleep(PAUSE);
            }
            Case::Mapped => {
                const RECORD: usize = 5000;
                if let Ok([1, .., record]) = fs::read("/file").as_deref() {
                    return host.emit(if *record == 1 {
                        Ok("kept".into())
                    } else {
                        Err("lost".into())
                    });
                }
                let Ok(file) = fs::File::create_new("/file") else { return };
                file.set_len(RECORD as u64 + 1).unwrap();
                let mapping = crate::ffi::Mapping::new(&file, 0..RECORD + 1).unwrap();
                mapping.store(RECORD, 1);
                mapping.store(0, 1);
                sleep(PAUSE);
            }
            Case::Broadcast => {
                let socket = UdpSocket::bind("0.0.0.0:1").unwrap();
                socket.send_to(b"commit", "a:1").unwrap();
                socket.send_to(b"commit", "b:1").unwrap();
            }
            Case::WriteAhead => {
                let mut stream = accept();
                for number in ["1", "2", "3"] {
                    fs::write(number, number).unwrap();
                    let _ = stream.write(number.as_bytes());
                    host.emit(Ok(number.into()));
                }
                sleep(PAUSE);
            }
        }
    }

    fn client(self, host: &Host<Case>) {
        if self == Case::Broadcast {
            UdpSocket::bind("0.0.0.0:1").unwrap().recv(&mut [0]).unwrap();
            return host.emit(Ok("committed".into()));
        }
        let Ok(mut stream) = TcpStream::connect("server:1") else { return };
        let mut text = String::new();
        if stream.read_to_string(&mut text).is_ok() {
            let is_expected = text == "headbody" || "123".starts_with(&text);
            host.emit(if is_expected { Ok(text) } else { Err(text) });
        }
    }
}

impl Program for Case {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        if host.name() == "server" { self.server(&host) } else { self.client(&host) }
    }
}

fn case(case: Case, hosts: &[&'static str]) -> Scenario<Process<Case>> {
    let kinds = FaultKinds { crashes: true, ..FaultKinds::NONE };
    crate::scenario(case, hosts)
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .may_crash([NodeId(0)])
        .simulation(SimulationConfig::default().fault_kinds(kinds).lasts(300.ms(), 2.s()))
}

#[test]
fn a_kill_separates_file_writes() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let replace = |in_place| case(Case::Replace { in_place }, &["server"]).faults(faults);
    replace(true).simulate(100, 1).assert_violates("correct");
    replace(false).simulate(50, 1).assert_holds();
}

#[test]
fn a_kill_cuts_a_message_between_its_writes() {
    let message = |writes| case(Case::Message { writes }, &["server", "client"]);
    for checked in [message(2).explore(), message(2).simulate(2000, 1)] {
        assert_eq!(checked.assert_violates("correct").reason, "head");
    }
    test_support::golden::pin(&crate::rendered_steps(&message(2).explore()));
    let mut uncut = message(2);
    uncut.protocol.crash_points(0);
    uncut.explore().assert_holds();
    message(1).explore().assert_holds();
    message(1).simulate(crate::effort(20, 200), 1).assert_holds();
}

#[test]
fn only_a_crash_cuts_a_broadcast() {
    let agree = |_: &Process<Case>, nodes: &Nodes<Process<Case>>| {
        let agree = nodes[1].state.is_running() == nodes[2].state.is_running();
        if agree { Ok(()) } else { violated("only one has committed") }
    };
    let scenario = case(Case::Broadcast, &["server", "a", "b"]).invariant(Invariant::quiescent(
        "atomic",
        "All or none commit.",
        agree,
    ));
    scenario.explore().assert_violates("atomic");
    scenario.faults(Faults::NONE).explore().assert_holds();
}

#[test]
fn no_event_or_packet_outlives_an_earlier_write() {
    /// The highest number that any node has reported, and the number of files at the restart.
    type Counts = (u8, Option<u8>);
    let kept = |(reported, files): &mut Counts, seen: &Observed<'_, Process<Case>>| {
        match seen {
            Observed::Event { event: Output::Event(Ok(text)), .. } if files.is_none() => {
                *reported = text.bytes().map(|digit| digit - b'0').fold(*reported, u8::max);
            }
            Observed::Restart { state, .. } if !state.is_running() && files.is_none() => {
                // Only after a kill does the process start later than its node.
                let written = state.files().into_values().filter(|bytes| !bytes.is_empty());
                *files = Some(written.count() as u8);
            }
            _ => {}
        }
        let is_lost = files.is_some_and(|files| files < *reported);
        if is_lost { violated("a reported number is lost") } else { Ok(()) }
    };
    let scenario = case(Case::WriteAhead, &["server", "client"])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::history("kept", "Reported numbers are kept.", (0, None), kept));
    scenario.simulate(crate::effort(20, 200), 1).assert_holds();
    let cut = Goal::event("cut", "The stream is cut.", |output| {
        *output == Output::Event(Ok("12".into()))
    });
    scenario.goal(cut).explore().assert_holds();
}

#[test]
fn a_kill_does_not_reorder_stores_to_a_mapping() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    case(Case::Mapped, &["server"]).faults(faults).simulate(100, 1).assert_holds();
}
