//! The default view of a run: what it shows, folds and leaves out.

#![allow(clippy::disallowed_types, reason = "clocks are virtual in a node")]

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread::{sleep, spawn};
use std::time::{Duration, Instant};

use splitbrain::explain::{RowKind, Timeline};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::testing::{Checked, SimulationOptions};
use splitbrain::{Faults, Goal, NodeId, Nothing, Scenario, Span, Units, data};
use splitbrain_process::{Host, Process, Program};
use test_support::golden::pin;

const FIRST_VALUE: u32 = 1000;
const LOST_VALUE: u32 = 1007;
const RETRIED_VALUES: [u32; 2] = [1003, 1005];
const RIVAL_VALUE: u32 = 3000;
const SESSION_INTERVAL: Duration = Duration::from_secs(1);

#[data(Copy, Saved)]
enum Case {
    /// The client sends this many values, which a chatty server echoes.
    Echo(u32),
    /// The client then reports that one was lost.
    Lose(u32),
    Heartbeats,
    UnsyncedFile,
    Panic,
    TwoWrites,
    /// The server reads a request whole, and then complains if that took several reads.
    SplitRead,
    ExitedReceiver,
    /// The client writes to connections that have been idle.
    IdleConnections,
    UnsyncedRename,
    /// The client adds values in sessions, sends two of them twice, and reports a wrong sum.
    Retries,
    /// Two clients add values in sessions, and once do so at the same time.
    Race,
    /// The server writes many files without a sync, and hangs after a restart.
    StuckRecovery,
}

impl Program for Case {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        match (self, host.name()) {
            (Case::SplitRead, "server") => {
                let stream = TcpListener::bind("0.0.0.0:7").unwrap().accept().unwrap().0;
                let (mut stream, mut line) = (BufReader::new(stream), String::new());
                let first = stream.fill_buf().unwrap().len();
                let is_whole = stream.read_line(&mut line).unwrap() == first;
                host.emit(if is_whole { Ok(line) } else { Err("a short read".into()) });
            }
            (Case::SplitRead, _) => {
                TcpStream::connect("server:7").unwrap().write_all(b"one request\n").unwrap();
            }
            (Case::Echo(_) | Case::Lose(_), "server") => serve(),
            (Case::Echo(count) | Case::Lose(count), _) => {
                let mut stream = BufReader::new(TcpStream::connect("server:7").unwrap());
                for value in FIRST_VALUE..FIRST_VALUE + count {
                    writeln!(stream.get_mut(), "{} {value}", "padding ".repeat(30)).unwrap();
                    stream.read_line(&mut String::new()).unwrap();
                    host.emit(Ok(format!("stored {value}")));
                }
                if self == Case::Lose(count) {
                    host.emit(Err(format!("{LOST_VALUE} is lost")));
                }
            }
            (Case::Retries | Case::Race, "server") => serve_sessions(),
            (Case::Retries | Case::Race, "client") => {
                for value in FIRST_VALUE..FIRST_VALUE + 20 {
                    let is_retried = self == Case::Retries && RETRIED_VALUES.contains(&value);
                    add(&host, value, 1 + usize::from(is_retried));
                }
                let error =
                    if self == Case::Race { RIVAL_VALUE } else { RETRIED_VALUES.iter().sum() };
                host.emit(Err(format!("the sum is 50000, not {}", 50000 + error)));
            }
            (Case::Retries | Case::Race, _) => {
                sleep(SESSION_INTERVAL * (LOST_VALUE - FIRST_VALUE));
                add(&host, RIVAL_VALUE, 1);
            }
            (Case::StuckRecovery, "server") => {
                for name in 'a'..='z' {
                    std::fs::write(format!("/tmp/{name}"), "1").unwrap();
                    eprintln!("opening {name} in start {}", host.restarts());
                }
                std::fs::File::open("/tmp").unwrap().sync_all().unwrap();
                sleep(Duration::from_secs(100));
            }
            (Case::StuckRecovery, _) => {
                for name in 'a'..='z' {
                    sleep(Duration::from_millis(200));
                    host.emit(Ok(format!("no answer for {name}")));
                }
            }
            (Case::TwoWrites, "server") => {
                let (stream, _) = TcpListener::bind("0.0.0.0:8").unwrap().accept().unwrap();
                if std::io::read_to_string(stream).is_ok_and(|text| text == "head") {
                    host.emit(Err("no body".to_string()));
                }
            }
            (Case::TwoWrites, _) => {
                let mut stream = TcpStream::connect("server:8").unwrap();
                stream.write_all(b"head").unwrap();
                stream.write_all(b"body").unwrap();
            }
            (Case::ExitedReceiver, "server") => {}
            (Case::Heartbeats | Case::ExitedReceiver, name) => {
                let socket = UdpSocket::bind("0.0.0.0:9").unwrap();
                loop {
                    sleep(Duration::from_millis(100));
                    if name == "client" {
                        socket.send_to(b"beat", "server:9").unwrap();
                    }
                }
            }
            (Case::UnsyncedFile, "server") => match std::fs::read("/tmp/state") {
                Ok(bytes) if bytes.is_empty() => host.emit(Err("the file is empty".to_string())),
                _ => {
                    std::fs::write("/tmp/state", "1").unwrap();
                    std::fs::File::open("/tmp").unwrap().sync_all().unwrap();
                }
            },
            (Case::Panic, "server") => {
                std::io::stderr().write_all(b"<last> \x1b[2Jwords\n").unwrap();
                panic!("gives up");
            }
            (Case::IdleConnections, "server") => {
                for stream in TcpListener::bind("0.0.0.0:8").unwrap().incoming().flatten() {
                    _ = std::io::read_to_string(stream);
                }
            }
            (Case::IdleConnections, _) => loop {
                if let Ok(mut stream) = TcpStream::connect("server:8") {
                    sleep(Duration::from_secs(2));
                    _ = stream.write_all(b"late");
                }
                sleep(Duration::from_secs(1));
            },
            (Case::UnsyncedRename, "server") if host.restarts() == 0 => {
                std::fs::write("/tmp/old", "").unwrap();
                std::fs::rename("/tmp/old", "/tmp/new").unwrap();
            }
            (Case::UnsyncedRename, "server") if std::fs::exists("/tmp/old").unwrap() => {
                host.emit(Err("the old name is back".to_string()));
            }
            (Case::UnsyncedFile | Case::UnsyncedRename | Case::Panic, _) => {}
        }
    }

    fn describe(port: u16, payload: &[u8]) -> Option<String> {
        let line = str::from_utf8(payload).ok()?.strip_suffix('\n');
        (port == 7).then(|| line.unwrap_or("a fragment").to_string())
    }
}

fn serve() {
    let (mut stream, _) = TcpListener::bind("0.0.0.0:7").unwrap().accept().unwrap();
    spawn(|| {
        for round in 0.. {
            eprintln!("compacting segment s{round}");
            sleep(Duration::from_millis(200));
        }
    });
    for line in BufReader::new(stream.try_clone().unwrap()).lines().map_while(Result::ok) {
        eprintln!("handling a request");
        writeln!(stream, "{line}").unwrap();
    }
}

/// Greets each connection with another challenge, and acknowledges its lines.
fn serve_sessions() {
    let listener = TcpListener::bind("0.0.0.0:7").unwrap();
    for (mut stream, challenge) in listener.incoming().flatten().zip('a'..) {
        spawn(move || {
            writeln!(stream, "hello {challenge}").unwrap();
            for _ in BufReader::new(&stream).lines().map_while(Result::ok) {
                writeln!(&stream, "done").unwrap();
            }
        });
    }
}

fn add(host: &Host<Case>, value: u32, copies: usize) {
    let start = Instant::now();
    host.emit(Ok(format!("adding {value}")));
    for _ in 0..copies {
        let mut stream = BufReader::new(TcpStream::connect("server:7").unwrap());
        for line in ["hello server", &format!("add {value}"), "commit", "quit"] {
            stream.read_line(&mut String::new()).unwrap();
            writeln!(stream.get_mut(), "{line}").unwrap();
        }
        stream.read_line(&mut String::new()).unwrap();
    }
    host.emit(Ok(format!("added {value}")));
    sleep(SESSION_INTERVAL.saturating_sub(start.elapsed()));
}

/// Returns settings under which a run continues for `time` after its faults.
fn endless(time: Span) -> SimulationConfig<Process<Case>> {
    let never = Goal::event("never", "Nothing reports it.", |_| false);
    SimulationConfig::default().lasts(3.s(), time).progress(never)
}

fn scenario(case: Case) -> Scenario<Process<Case>> {
    crate::scenario(case, &["server", "client"]).simulation(endless(30.s()))
}

fn texts(timeline: &Timeline, kind: RowKind) -> Vec<&str> {
    timeline.rows().iter().filter(|row| row.kind == kind).map(|row| row.text.as_str()).collect()
}

fn timeline(checked: &Checked<Process<Case>>) -> Timeline {
    let (scenario, file) = checked.counterexample.as_ref().expect("a violation");
    file.timeline(scenario).expect("processes have timelines")
}

#[test]
fn each_message_of_a_run_is_shown_once_and_whole() {
    let lossy = scenario(Case::Echo(8)).faults(Faults { drops: 1, duplicates: 1, ..Faults::NONE });
    let line = |index: u32| format!("{} {}", "padding ".repeat(30), FIRST_VALUE + index / 2);
    for run in 0..10 {
        let timeline = lossy.timeline_of_run(1, run);
        assert_eq!(texts(&timeline, RowKind::Message), Vec::from_iter((0..16).map(line)));
        assert_eq!(texts(&timeline, RowKind::Event).len(), 8);
        assert_eq!(texts(&timeline, RowKind::Undelivered), [""; 0]);
    }
}

#[test]
fn a_summary_keeps_the_rows_with_the_offending_value() {
    let full = scenario(Case::Lose(300)).simulation(endless(600.s())).timeline_of_run(1, 0);
    assert!(full.rows().len() > 1000);
    let short = full.abridged(15);
    assert_eq!(short.rows().len(), 15);
    for kind in [RowKind::Message, RowKind::Event] {
        let texts = texts(&short, kind);
        let mentions = texts.iter().filter(|text| text.contains(&LOST_VALUE.to_string()));
        assert_eq!(mentions.count(), 2, "{short}");
    }
    assert!(short.rows().iter().any(|row| row.repeats > 100), "{short}");
    let last_step = full.rows().last().unwrap().step;
    let rows = full.abridged(100).rows().to_vec();
    assert!(rows.iter().all(|row| row.kind != RowKind::Detail || row.step == last_step));
    assert_eq!(full.abridged(0).rows(), []);
}

#[test]
fn a_summary_shows_the_requests_that_explain_a_wrong_sum_and_no_handshakes() {
    for (case, hosts, values, copies) in [
        (Case::Retries, &["server", "client"][..], RETRIED_VALUES, 2),
        (Case::Race, &["server", "client", "rival"], [LOST_VALUE, RIVAL_VALUE], 1),
    ] {
        let calm = endless(30.s()).fault_kinds(FaultKinds::NONE);
        let mut sessions = crate::scenario(case, hosts).simulation(calm);
        sessions.protocol.network_latency(10.ms());
        let summary = sessions.timeline_of_run(1, 0).summary();
        let messages = texts(&summary, RowKind::Message);
        for value in values {
            let shown = messages.iter().filter(|text| **text == format!("add {value}"));
            assert_eq!(shown.count(), copies, "{summary}");
        }
        assert!(!messages.iter().any(|text| text.starts_with("hello")), "{summary}");
    }
}

#[test]
fn a_summary_shortens_a_restart_and_shows_the_last_line_of_a_silent_node() {
    let config = endless(3.s()).fault_kinds(FaultKinds { power: true, ..FaultKinds::NONE });
    let mut stuck = scenario(Case::StuckRecovery).may_crash([NodeId(0)]).simulation(config);
    stuck.protocol.crash_points(0);
    let has_long_restart =
        |timeline: &Timeline| texts(timeline, RowKind::Restart).iter().any(|text| text.len() > 500);
    let full = (0..20).map(|run| stuck.timeline_of_run(1, run)).find(has_long_restart).unwrap();
    let summary = full.abridged(2 * texts(&full, RowKind::Restart).len() + 8);
    assert!(!has_long_restart(&summary), "{summary}");
    assert_eq!(
        texts(&summary, RowKind::Log).last(),
        texts(&full, RowKind::Log).last(),
        "{summary}"
    );
}

#[test]
fn only_faults_cause_silences() {
    let is_silent = |kinds, run| {
        let config = SimulationConfig::default().fault_kinds(kinds).lasts(10.s(), 1.s());
        let timeline = scenario(Case::Heartbeats).simulation(config).timeline_of_run(1, run);
        !texts(&timeline, RowKind::Silence).is_empty()
    };
    assert!((0..20).any(|run| is_silent(FaultKinds { partitions: true, ..FaultKinds::NONE }, run)));
    assert!(!(0..5).any(|run| is_silent(FaultKinds::NONE, run)));
}

#[test]
fn a_reset_connection_is_no_silence() {
    let kinds = FaultKinds { power: true, ..FaultKinds::NONE };
    let config = SimulationConfig::default().fault_kinds(kinds).lasts(20.s(), 1.s());
    let mut idle = scenario(Case::IdleConnections).may_crash([NodeId(0)]).simulation(config);
    idle.protocol.network_latency(1.ms());
    let runs = Vec::from_iter((0..20).map(|run| idle.timeline_of_run(1, run)));
    assert!(runs.iter().any(|timeline| !texts(timeline, RowKind::Undelivered).is_empty()));
    for timeline in runs {
        assert_eq!(texts(&timeline, RowKind::Silence), [""; 0], "{timeline}");
    }
}

#[test]
fn a_lost_rename_is_named_and_regression_tests_number_steps_like_the_timeline() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let mut renames = crate::scenario(Case::UnsyncedRename, &["server", "client"]).faults(faults);
    renames.protocol.crash_points(0);
    let checked = renames.simulate_using(&SimulationOptions::new(200, 1).shrink_tries(0));
    let timeline = timeline(&checked);
    pin(&timeline);

    let folder = tempfile::tempdir().unwrap();
    let file = checked.assert_violates("correct");
    assert!(file.length() > timeline.rows().last().unwrap().step, "the file includes the starts");
    file.save(&folder.path().join("rename.json")).unwrap();
    test_support::golden::pin_panic(|| splitbrain::testing::assert_fixed(&folder, &[renames]));
}

#[test]
fn a_node_that_has_exited_is_not_cut_off() {
    let timeline = scenario(Case::ExitedReceiver).simulation(endless(2.s())).timeline_of_run(1, 0);
    assert!(!texts(&timeline, RowKind::Undelivered).is_empty());
    assert_eq!(texts(&timeline, RowKind::Silence), [""; 0]);
}

#[test]
fn a_message_has_only_the_bytes_that_were_written_before_a_kill() {
    let faults = Faults { crashes: 1, ..Faults::NONE };
    let timeline =
        timeline(&scenario(Case::TwoWrites).faults(faults).may_crash([NodeId(1)]).explore());
    assert_eq!(texts(&timeline, RowKind::Message), [r#""head""#], "{timeline}");
    assert_eq!(texts(&timeline, RowKind::Undelivered), [""; 0]);
}

#[test]
fn all_formats_show_the_same_rows() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let mut unsynced = scenario(Case::UnsyncedFile).faults(faults);
    unsynced.protocol.crash_points(0);
    let timeline = timeline(&unsynced.explore());
    assert!(include_str!("../../../../docs/debugging.md").contains(&timeline.to_string()));
    pin(&timeline.abridged(3).to_diagram());
    for text in [RowKind::Crash, RowKind::Restart].map(|kind| texts(&timeline, kind)[0]) {
        assert!(timeline.to_svg().contains(&format!("{text}</text>")), "{text}");
    }
}

#[test]
fn the_last_lines_of_a_failing_process_are_shown_and_escaped() {
    let checked = scenario(Case::Panic).explore();
    let timeline = timeline(&checked);
    assert_eq!(texts(&timeline, RowKind::Log).len(), 1);
    assert!(!timeline.to_string().contains('\x1b'));
    assert!(!timeline.to_html(&checked.render().unwrap()).contains("<last>"));
}

#[test]
fn a_failure_fits_on_a_screen() {
    let checked = scenario(Case::Heartbeats).simulation(endless(3.s())).simulate(1, 1);
    let panic = catch_unwind(AssertUnwindSafe(|| checked.assert_holds())).unwrap_err();
    let message = panic.downcast_ref::<String>().unwrap();
    assert!(message.lines().count() <= 40, "{message}");
    assert!(message.contains(&timeline(&checked).summary().to_string()));
    pin(&timeline(&checked).summary().to_string());
}

#[test]
fn a_message_that_arrives_in_parts_says_so() {
    let scenario = crate::scenario(Case::SplitRead, &["server", "client"]);
    let checked = scenario.simulate(100, 1);
    let timeline = checked.assert_violates("correct").timeline(&scenario).unwrap().to_string();
    assert!(timeline.contains("(in 2 parts, first "), "{timeline}");
}
