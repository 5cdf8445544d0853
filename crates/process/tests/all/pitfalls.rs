//! Behaviour of Linux that programs often get wrong, and that a simpler kernel would hide.

use std::fs;
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread::{park, sleep, spawn};
use std::time::Duration;

use splitbrain::settings::Firing;
use splitbrain::simulate::Storm;
use splitbrain::{Faults, Invariant, NodeId, Nothing, Scenario, Units, broken, data};
use splitbrain_process::{Host, Process, Program};

const BUFFER: usize = 8;

#[data(Copy, Saved)]
enum Case {
    /// The server uses a new `BufReader` for each line, which drops what it has read ahead.
    ReaderPerLine,
    /// The server exits without reading, and the client reads.
    ExitUnread,
    /// The server never reads, and the client writes more than fits. After a crash it exits.
    NeverReads,
    Listing,
    LongWrite,
    OwnHook,
    BusyLoop,
    Clocks,
    Assumed,
}

type Report = Result<String, String>;

fn expect(is_right: bool, seen: impl std::fmt::Debug) -> Report {
    if is_right { Ok(format!("{seen:?}")) } else { Err(format!("{seen:?}")) }
}

fn accept() -> TcpStream {
    TcpListener::bind("0.0.0.0:1").unwrap().accept().unwrap().0
}

fn serve(case: Case) -> Option<Report> {
    match case {
        Case::ReaderPerLine => {
            let stream = accept();
            let line = || BufReader::new(&stream).lines().next();
            let lines = std::iter::from_fn(line).count();
            Some(expect(lines == 4, lines))
        }
        Case::ExitUnread => {
            let stream = accept();
            stream.peek(&mut [0]).unwrap();
            std::process::exit(0)
        }
        Case::NeverReads if fs::exists("/accepted").unwrap() => None,
        Case::NeverReads => {
            let _stream = accept();
            fs::write("/accepted", "").unwrap();
            fs::File::open("/").unwrap().sync_all().unwrap();
            loop {
                park();
            }
        }
        Case::Listing => {
            // There are more than one call returns, and each is removed as soon as it is listed.
            let names: Vec<_> = (0..200).map(|it| format!("/tmp/{it:0200}")).collect();
            names.iter().for_each(|it| fs::write(it, "").unwrap());
            let paths = fs::read_dir("/tmp").unwrap().map(|it| it.unwrap().path());
            let paths: Vec<_> = paths.inspect(|it| fs::remove_file(it).unwrap()).collect();
            assert_eq!(paths.len(), names.len());
            Some(expect(!paths.is_sorted(), "the order"))
        }
        Case::LongWrite => {
            let mut bytes = [0; 3 * BUFFER];
            let mut stream = accept();
            stream.read_exact(&mut bytes).unwrap();
            assert!(bytes.iter().copied().eq(0..bytes.len() as u8));
            loop {
                park();
            }
        }
        Case::OwnHook => {
            let previous = std::panic::take_hook();
            std::panic::set_hook(Box::new(move |panic| previous(panic)));
            std::panic::set_hook(Box::new(|_| {}));
            Some(expect(spawn(|| panic!("hidden")).join().is_err(), "joined"))
        }
        Case::BusyLoop => {
            let listener = TcpListener::bind("0.0.0.0:1").unwrap();
            listener.set_nonblocking(true).unwrap();
            let mut stream = listener.incoming().find_map(Result::ok).unwrap();
            stream.set_nonblocking(true).unwrap();
            while stream.read(&mut [0]).is_err() {}
            Some(Ok("read".into()))
        }
        Case::Clocks => {
            let clocks = crate::foreign::read_c_clocks();
            Some(expect(clocks == (1_704_067_200, 0), clocks))
        }
        Case::Assumed => {
            // On Linux the connection keeps the port, and the reset may discard the answer.
            let mut stream = accept();
            let socket = tokio::net::TcpSocket::new_v4().unwrap();
            socket.bind(([0, 0, 0, 0], 1).into()).unwrap();
            stream.peek(&mut [0]).unwrap();
            stream.write_all(b"answer").unwrap();
            None
        }
    }
}

fn call(case: Case) -> Option<Report> {
    if matches!(case, Case::Listing | Case::OwnHook | Case::Clocks) {
        return None;
    }
    let mut stream = TcpStream::connect("server:1").ok()?;
    match case {
        Case::ReaderPerLine => {
            for _ in 0..4 {
                stream.write_all(b"a\n").unwrap();
                sleep(Duration::from_micros(100));
            }
            None
        }
        Case::ExitUnread => {
            stream.write_all(b"?").unwrap();
            let read = stream.read(&mut [0]).map_err(|it| it.kind());
            Some(expect(read == Err(ErrorKind::ConnectionReset), read))
        }
        Case::NeverReads => {
            let written = stream.write_all(&[0; 2 * BUFFER]);
            Some(expect(written.is_err(), written))
        }
        Case::LongWrite => {
            let bytes: Vec<u8> = (0..3 * BUFFER as u8).collect();
            let all = stream.write(&bytes).unwrap();
            if all != bytes.len() {
                return Some(expect(false, all));
            }
            // The server has stopped reading, so the timeout ends this write.
            stream.set_write_timeout(Some(Duration::from_secs(1))).unwrap();
            let part = stream.write(&bytes).ok()?;
            Some(expect(part <= BUFFER, part))
        }
        Case::Assumed => {
            stream.write_all(b"?").unwrap();
            let read = stream.read_exact(&mut [0; 6]);
            Some(expect(read.is_ok(), read))
        }
        _ => stream.write_all(b"?").err().map(|it| expect(false, it)),
    }
}

impl Program for Case {
    type Input = Nothing;
    type Event = Report;

    fn run(self, host: Host<Self>) {
        if let Some(report) = if host.name() == "server" { serve(self) } else { call(self) } {
            host.emit(report);
        }
    }
}

fn case(case: Case) -> Scenario<Process<Case>> {
    let mut scenario = crate::scenario(case, &["server", "client"])
        .timer("timeouts", |_| true, Firing::Times(4))
        .storm(Storm::default().lasts(3.s(), 1.s()));
    scenario.protocol.socket_buffer(BUFFER as u32).cpu_seconds(1).late_deliveries(0);
    scenario
}

#[test]
fn simulations_merge_writes_and_searches_say_that_they_do_not() {
    let scenario = case(Case::ReaderPerLine);
    scenario.simulate(100, 1).assert_violates("correct");
    scenario.explore().assert_holds();
    assert!(scenario.in_words().concat().contains("never merged for a waiting reader"));
}

#[test]
fn an_exit_with_unread_data_resets_the_connection() {
    case(Case::ExitUnread).explore().assert_holds();
}

#[test]
fn a_blocked_writer_fails_after_either_kind_of_crash() {
    let sentence = "The client ends once the server has.";
    let woken = Invariant::<Process<Case>>::quiescent("woken", sentence, |_, nodes| {
        let has_ended = nodes[0].up && !nodes[0].state.is_running();
        let is_stuck = has_ended && nodes[1].state.is_running();
        if is_stuck { broken("the client still waits") } else { Ok(()) }
    });
    let scenario = case(Case::NeverReads)
        .faults(Faults { crashes: 2, restarts: 2, ..Faults::NONE })
        .may_crash([NodeId(0)])
        .invariant(woken);
    scenario.explore().assert_holds();
    let lossy = Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE };
    scenario.faults(lossy).simulate(50, 1).assert_holds();
}

#[test]
fn directories_are_listed_completely_and_unsorted() {
    case(Case::Listing).explore().assert_holds();
}

#[test]
fn a_blocking_write_is_short_only_after_a_timeout() {
    case(Case::LongWrite).explore().assert_holds();
}

#[test]
fn a_panic_hook_of_the_program_hides_no_panic() {
    let checked = case(Case::OwnHook).explore();
    assert!(checked.assert_violates("no-panic").reason.contains("hidden"));
}

#[test]
fn a_busy_loop_on_a_non_blocking_socket_makes_progress() {
    case(Case::BusyLoop).explore().assert_holds();
}

#[test]
fn the_clocks_of_c_are_virtual() {
    case(Case::Clocks).explore().assert_holds();
}

#[test]
fn what_is_not_simulated_is_printed_as_an_assumption() {
    let scenario = case(Case::Assumed);
    scenario.explore().assert_holds();
    let lines = scenario.in_words();
    let assumed = lines.iter().find(|it| it.starts_with("assuming")).unwrap();
    for gap in ["a reset", "`SO_REUSEADDR`", "ICMP", "all its threads wait", "panic hook", "pipe"] {
        assert!(assumed.contains(gap), "{assumed}");
    }
}
