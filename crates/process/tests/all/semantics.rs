//! What programs see of the network, of crashes and of time, across nodes.

use std::collections::BTreeSet;
use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream, UdpSocket};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread::{sleep, spawn};
use std::time::Duration;

use splitbrain::engine::NoObserver;
use splitbrain::settings::TimerBound;
use splitbrain::shrink::{Effort, shrink};
use splitbrain::simulate::{FaultKinds, Plan, SimulationConfig, record};
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nodes, Nothing, Observed, Scenario, Units, data, violated,
};
use splitbrain_process::{Host, Output, Process, Program};
use test_support::golden::{pin, pin_lines};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

#[data(Copy, Saved)]
enum Case {
    Echo,
    Backpressure,
    Crash,
    Datagrams,
    TwoSleeps,
    Ticks,
    Environment,
}

impl Program for Case {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        let is_server = host.name() == "server";
        match self {
            Case::Echo => echo(&host, is_server),
            Case::Backpressure => backpressure(&host, is_server),
            Case::Crash => crash(&host, is_server),
            Case::Datagrams => datagrams(&host, is_server),
            Case::TwoSleeps => two_sleeps(host, is_server),
            Case::Ticks => {
                (0..20).for_each(|_| sleep(Duration::from_millis(10)));
                host.emit(Ok("done".into()));
            }
            Case::Environment => environment(&host),
        }
    }

    fn files(&self, host: &str) -> Vec<(String, Vec<u8>)> {
        vec![("/etc/name".into(), host.into())]
    }

    fn describe(port: u16, payload: &[u8]) -> Option<String> {
        (port == 2).then(|| format!("Ping({})", payload[0]))
    }
}

fn case(case: Case) -> Scenario<Process<Case>> {
    crate::scenario(case, &["server", "client"])
        .simulation(SimulationConfig::default().lasts(3.s(), 1.s()))
}

/// Returns a goal that a node reports this text.
macro_rules! reports {
    ($text:literal) => {
        Goal::event($text, "A node reports it.", |it| *it == Output::Event(Ok($text.into())))
    };
}

#[tokio::main(flavor = "current_thread")]
async fn echo(host: &Host<Case>, is_server: bool) {
    if is_server {
        let listener = tokio::net::TcpListener::bind("0.0.0.0:1").await.unwrap();
        loop {
            let (mut reader, mut writer) = listener.accept().await.unwrap().0.into_split();
            tokio::io::copy(&mut reader, &mut writer).await.unwrap();
        }
    }
    let sent: Vec<u8> = (0..200).collect();
    loop {
        let (mut reader, mut writer) =
            tokio::net::TcpStream::connect("server:1").await.unwrap().into_split();
        let mut received = Vec::new();
        let write = async { writer.write_all(&sent).await.and(writer.shutdown().await) };
        tokio::try_join!(write, reader.read_to_end(&mut received)).unwrap();
        host.emit(if received == sent {
            Ok("echoed".into())
        } else {
            Err(format!("{received:?}"))
        });
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

#[test]
fn a_stream_is_complete_and_in_order_despite_loss_duplication_and_splits() {
    let mut scenario = case(Case::Echo)
        .faults(Faults { drops: 1, duplicates: 1, ..Faults::NONE })
        .simulation(SimulationConfig::default().lasts(3.s(), 60.s()).progress(crate::progress()));
    scenario.protocol.socket_buffer(64);
    scenario.simulate(crate::effort(100, 2000), 1).assert_holds();
}

fn backpressure(host: &Host<Case>, is_server: bool) {
    if is_server {
        let (mut stream, _) = TcpListener::bind("0.0.0.0:1").unwrap().accept().unwrap();
        sleep(Duration::from_secs(1));
        let mut all = String::new();
        stream.read_to_string(&mut all).unwrap();
        return stream.write_all(all.as_bytes()).unwrap();
    }
    assert_eq!(TcpStream::connect("server:9").unwrap_err().kind(), ErrorKind::ConnectionRefused);
    let (mut stream, mut response) = (TcpStream::connect("server:1").unwrap(), String::new());
    stream.set_nonblocking(true).unwrap();
    assert_eq!(stream.write(b"abcdef").unwrap(), 4);
    assert_eq!(stream.write(b"ef").unwrap_err().kind(), ErrorKind::WouldBlock);
    stream.set_nonblocking(false).unwrap();
    stream.write_all(b"ef").unwrap();
    stream.shutdown(Shutdown::Write).unwrap();
    stream.read_to_string(&mut response).unwrap();
    host.emit(if response == "abcdef" { Ok(response) } else { Err(response) });
}

#[test]
fn writes_wait_for_the_reader_and_a_half_closed_connection_still_answers() {
    let mut scenario = case(Case::Backpressure);
    scenario.protocol.socket_buffer(4);
    scenario.explore().assert_holds();
}

fn crash(host: &Host<Case>, is_server: bool) {
    if is_server {
        let _open: Vec<_> = TcpListener::bind("0.0.0.0:1").unwrap().incoming().collect();
    }
    let Ok(mut stream) = TcpStream::connect("server:1") else { return };
    stream.set_read_timeout(Some(Duration::from_secs(1))).unwrap();
    if stream.read(&mut [0]).is_ok() {
        std::fs::write("/closed", "").unwrap();
        let is_refused = TcpStream::connect("server:1").is_err();
        return host.emit(Ok(if is_refused { "closed, refused" } else { "closed, back" }.into()));
    }
    stream.set_read_timeout(None).unwrap();
    let _ = stream.write(b"?");
    if stream.read(&mut [0]).is_err_and(|it| it.kind() == ErrorKind::ConnectionReset) {
        host.emit(Ok("silent, reset".into()));
    }
}

#[test]
fn a_kill_closes_connections_and_a_power_failure_leaves_them_half_open() {
    let scenario = case(Case::Crash)
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_crash([NodeId(0)])
        .goal(reports!("closed, refused"))
        .goal(reports!("closed, back"))
        .goal(reports!("silent, reset"));
    scenario.explore().assert_holds();
}

#[test]
fn peers_see_a_kill_while_the_node_is_down() {
    let unnoticed = |_: &Process<Case>, nodes: &Nodes<Process<Case>>| {
        let has_noticed = !nodes[0].up && nodes[1].state.file("/closed").is_some();
        if has_noticed { violated("the client has noticed") } else { Ok(()) }
    };
    let only = |kinds| SimulationConfig::default().fault_kinds(kinds).lasts(1.s(), 1.s());
    let scenario = Process::scenario("kill", Case::Crash, &["server", "client"])
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .may_crash([NodeId(0)])
        .simulation(only(FaultKinds { crashes: true, ..FaultKinds::NONE }))
        .invariant(Invariant::nodes("unnoticed", "Nobody notices.", unnoticed));
    for checked in [scenario.explore(), scenario.simulate(100, 1)] {
        // SYN, SYN-ACK, the kill, and FIN.
        assert_eq!(checked.assert_violates("unnoticed").length(), 4);
        pin(&crate::rendered_steps(&checked));
        assert!(checked.render().unwrap().to_text().contains("a kill"));
    }
    let config = only(FaultKinds { power: true, ..FaultKinds::NONE });
    scenario.simulation(config).simulate(100, 1).assert_holds();
}

fn datagrams(host: &Host<Case>, is_server: bool) {
    let socket = UdpSocket::bind("0.0.0.0:2").unwrap();
    if !is_server {
        return [1, 2].iter().for_each(|it| drop(socket.send_to(&[*it], "server:2")));
    }
    let (mut received, mut byte) = (String::new(), [0]);
    while socket.recv(&mut byte).is_ok() {
        received += &byte[0].to_string();
        host.emit(Ok(received.clone()));
    }
}

#[test]
fn datagrams_are_reordered_and_duplicated() {
    let scenario = case(Case::Datagrams).faults(Faults { duplicates: 1, ..Faults::NONE });
    scenario
        .goal(reports!("12"))
        .goal(reports!("21"))
        .goal(reports!("11"))
        .explore()
        .assert_holds();
}

/// A packet starts a sleep of 50 ms while one of 100 ms runs. Fails if the long one ends first.
#[tokio::main(flavor = "current_thread")]
async fn two_sleeps(host: Host<Case>, is_server: bool) {
    static LONG_HAS_ENDED: AtomicBool = AtomicBool::new(false);
    let socket = tokio::net::UdpSocket::bind("0.0.0.0:2").await.unwrap();
    if !is_server {
        return drop(socket.send_to(&[7], "server:2").await);
    }
    tokio::spawn(async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        LONG_HAS_ENDED.store(true, SeqCst);
    });
    socket.recv(&mut [0]).await.unwrap();
    let was_running = !LONG_HAS_ENDED.load(SeqCst);
    tokio::time::sleep(Duration::from_millis(50)).await;
    let is_overtaken = was_running && LONG_HAS_ENDED.load(SeqCst);
    host.emit(if is_overtaken { Err("overtaken".into()) } else { Ok("first".into()) });
}

#[test]
fn searches_deliver_late_by_default_and_say_so() {
    let mut scenario = case(Case::TwoSleeps).timer("timeouts", |_| true, TimerBound::Times(2));
    let checked = scenario.explore();
    assert_eq!(checked.assert_violates("correct").length(), 2);
    pin(&crate::rendered_steps(&checked));
    scenario.protocol.late_deliveries(0);
    scenario.explore().assert_holds();
    pin_lines(&scenario.exploration_bounds());
}

#[test]
fn shrinking_merges_wake_ups_that_have_no_effect() {
    let silent =
        Invariant::history("silent", "Nothing is emitted.", (), |(), observed| match observed {
            Observed::Event { .. } => violated("the ticks are over"),
            _ => Ok(()),
        });
    let scenario = Process::scenario("ticks", Case::Ticks, &["server"]).invariant(silent);
    let plan = Plan::fault_free(1.s());
    let (_, trace) = record(&scenario, &plan, (1, 0), None);
    let effort = Effort::default();
    let shrunk = shrink(&scenario, &trace, "silent", None, effort, &mut NoObserver).unwrap();
    let after_chunks = shrunk.stages.iter().find(|(stage, ..)| *stage == "steps").unwrap().2;
    assert!(trace.len() == 21 && after_chunks <= 2, "{} steps: {:?}", trace.len(), shrunk.stages);
}

#[test]
fn a_stall_report_distinguishes_first_starts_from_wipes() {
    let never = Goal::event("never", "Nothing reports it.", |_| false);
    let config = SimulationConfig::default()
        .fault_kinds(FaultKinds::NONE)
        .lasts(1.s(), 5.s())
        .progress(never);
    let text = case(Case::Echo).simulation(config).simulate(1, 1).render().unwrap().to_text();
    assert!(text.contains("2 × start") && !text.contains("wiped"), "{text}");
}

#[allow(clippy::disallowed_types, reason = "it checks that `Instant` is virtual")]
fn environment(host: &Host<Case>) {
    assert_eq!(std::fs::read_to_string("/etc/name").unwrap(), host.name());
    assert_eq!(std::fs::write("/etc/name", "").unwrap_err().kind(), ErrorKind::PermissionDenied);
    assert_eq!(std::thread::available_parallelism().unwrap().get(), 2);
    assert!(TcpStream::connect("unknown:1").is_err());
    let start = std::time::Instant::now();
    let threads = [3, 1, 2].map(|hours| spawn(move || sleep(Duration::from_secs(3600 * hours))));
    let ids: BTreeSet<_> = threads.iter().map(|it| format!("{:?}", it.thread().id())).collect();
    threads.into_iter().for_each(|it| it.join().unwrap());
    assert_eq!((ids.len(), start.elapsed()), (3, Duration::from_secs(3 * 3600)));
    host.emit(Ok("done".into()));
}

#[test]
fn nodes_have_input_files_two_processors_and_virtual_time() {
    case(Case::Environment).explore().assert_holds();
}
