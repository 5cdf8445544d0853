//! What a node sends and saves arrives as it was, and its files survive a failing disk.

use std::fs;
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};

use splitbrain::{NodeId, Nothing, Outbox, Protocol, data};
use splitbrain_drive::{Driver, Running};
use test_support::deadline::DEADLINE;

use crate::ports;

/// `Some(None)` is an accepted no-op.
type Vote = Option<Option<u8>>;

#[data(Saved)]
struct Accepted {
    vote: Vote,
}

/// Saves and broadcasts its input. Emits what it receives, and what it restarts with.
#[data]
struct Acceptor;

impl Protocol for Acceptor {
    type State = Accepted;
    type Message = Vote;
    type Timer = Nothing;
    type Input = Vote;
    type Event = Vote;

    fn start(&self, _: &mut Outbox<Self>) -> Accepted {
        Accepted { vote: None }
    }

    fn restart(&self, crashed: &Accepted, out: &mut Outbox<Self>) -> Accepted {
        out.emit(crashed.vote);
        crashed.clone()
    }

    fn on_input(&self, state: &mut Accepted, vote: Vote, out: &mut Outbox<Self>) {
        state.vote = vote;
        out.broadcast(vote);
    }

    fn on_message(&self, _: &mut Accepted, _: NodeId, vote: Vote, out: &mut Outbox<Self>) {
        out.emit(vote);
    }
}

/// The driver of a cluster of one node.
fn single_node() -> Driver<Acceptor> {
    let (mut ports, addresses) = ports();
    Driver::new(Acceptor, NodeId(0), ports.remove(0), &addresses[..1]).expect("its place")
}

fn start(driver: Driver<Acceptor>) -> (Running<Acceptor>, Receiver<Vote>) {
    let (emit, events) = channel();
    (driver.start(move |vote| emit.send(vote).unwrap_or_default()).expect("a thread"), events)
}

fn restarts_with(file: &Path) -> Vote {
    let (_node, events) = start(single_node().file(file).expect("its file"));
    events.recv_timeout(DEADLINE).expect("a restart")
}

#[test]
fn an_accepted_no_op_survives_the_wire() {
    let (ports, addresses) = ports();
    let drivers = ports.into_iter().zip(0..).map(|(port, me)| {
        start(Driver::new(Acceptor, NodeId(me), port, &addresses).expect("its place"))
    });
    let nodes: Vec<_> = drivers.collect();
    for vote in [Some(None), None, Some(Some(1))] {
        nodes[0].0.input(vote);
        assert_eq!(nodes[1].1.recv_timeout(DEADLINE), Ok(vote));
    }
}

#[test]
fn an_accepted_no_op_survives_a_restart() {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("state");
    let (node, _events) = start(single_node().file(&file).expect("no file yet"));
    node.input(Some(None));
    node.stop().expect("it ran until now");
    assert_eq!(restarts_with(&file), Some(None));
}

#[test]
fn a_file_in_plain_json_opens_and_one_of_an_older_type_suggests_an_attribute() {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("state");
    fs::write(&file, r#"[["n0",1],{"vote":7}]"#).expect("written");
    assert_eq!(restarts_with(&file), Some(Some(7)));
    fs::write(&file, r#"[["n0",1],[]]"#).expect("written");
    let error = single_node().file(&file).expect_err("a field was added");
    assert!(error.to_string().contains("#[serde(default)]"), "{error}");
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn the_state_and_the_log_survive_every_error() {
    use test_support::deadline::TimedCommand;
    use test_support::disk_errors::{EACCES, EBUSY, ENOSPC, Errors, FAILURES, FailingDisk};

    let disk = FailingDisk::compile();
    let dir = tempfile::tempdir().expect("a folder");
    let irreplaceable: [Errors; 2] = [&[("FAIL_RENAME", EBUSY)], &[("FAIL_CREATE", EACCES)]];
    let state_cases = FAILURES.into_iter().chain(irreplaceable).map(|errors| ("state", errors));
    let full: Errors = &[("FAIL_WRITE", ENOSPC)];
    for (file, errors) in state_cases.chain([("log", full)]) {
        let path = dir.path().join(file);
        let old = "[[\"n0\",1],{\"vote\":7}]\n";
        fs::write(&path, old).expect("written");
        let mut child = disk.command(std::env::current_exe().expect("this program"), errors);
        child.args(["--ignored", "--exact", "saved::a_node_stops_on_a_failing_disk"]);
        let output = child.env("FAILING_FILE", file).current_dir(dir.path()).output_in_time();
        let out = String::from_utf8(output.expect("it runs").stdout).expect("text");
        assert_eq!(fs::read_to_string(&path).expect("text"), old, "{file}, {errors:?}");
        assert!(out.contains("ok. 1 passed"), "{file}, {errors:?}: {out}");
    }
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
#[ignore = "run by `the_state_and_the_log_survive_every_error`"]
fn a_node_stops_on_a_failing_disk() {
    let file = std::env::var("FAILING_FILE").expect("FAILING_FILE is set");
    let driver = if file == "log" { single_node().log(file) } else { single_node().file(file) };
    let (node, _events) = start(driver.expect("its file"));
    node.input(Some(Some(200)));
    assert!(node.stop().is_err());
}
