//! Mappings, shared memory and futexes.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use splitbrain::{NodeId, Protocol, RawNode};
use splitbrain_process::executable::Command;
use splitbrain_process::{Output, Process, Timer};
use test_support::deadline::{TimedChild, TimedReader};

use crate::{Printer, compare, compile, in_host};

#[test]
fn mappings() {
    compare("mappings");
}

#[test]
fn shared_memory() {
    compare("shared_memory");
}

#[test]
fn system_v_ipc() {
    compare("system_v");
}

#[test]
fn futexes() {
    compare("futexes");
}

#[test]
fn each_process_keeps_its_own_memory() {
    compare("switches");
    compare("turns");
}

#[test]
fn a_loop_that_polls_under_a_mutex_lets_others_run() {
    compare("polling");
}

#[test]
fn hardware_random_numbers_repeat() {
    let lines = in_host("rdrand", &[]).unwrap();
    assert_eq!(lines, in_host("rdrand", &[]).unwrap());
    assert_ne!(lines[0], lines[1]);
    let starts = [
        "1 ",
        "1 ",
        "1 00000000",
        "1 ffffffffffff",
        "0 0000000090f0c70f",
        "1 ",
        "tables c7 c7",
        "bare",
        "discarded",
        "generated",
    ];
    assert_eq!(lines.len(), starts.len());
    for (line, start) in lines.iter().zip(starts) {
        assert!(line.starts_with(start) && !line.ends_with("ffff"), "{lines:?}");
    }
}

#[test]
fn a_host_reaches_no_real_shared_memory() {
    let folder = compile("real_memory");
    let file = tempfile::NamedTempFile::new_in("/dev/shm").unwrap();
    let mut owner = std::process::Command::new(folder.path().join("program"));
    let mut owner = owner.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines =
        BufReader::new(TimedReader::new(owner.stdout.take().unwrap())).lines().map(Result::unwrap);
    let seen = in_host("real_memory", &[&lines.next().unwrap(), file.path().to_str().unwrap()]);
    assert!(owner.wait_in_time().unwrap().success());
    assert_eq!(seen.unwrap(), ["-1 -1 -1 -1", "1 1 0"]);
    assert_eq!(lines.next().unwrap(), "0 0 -1");
    assert_eq!(std::fs::read(file).unwrap(), b"");
}

#[test]
fn shared_memory_is_copied_for_snapshots_and_lost_in_crashes() {
    let folder = compile("counters");
    let program = Command::new("./program").folder(folder.path()).resolve().unwrap();
    let mut process = Process::new(Printer(program), &["a"]);
    assert!(process.assumes().unwrap().contains("a kill clears /dev/shm and System V objects"));
    process.crash_points(0).late_deliveries(0);
    let assumed = process.assumes().unwrap();
    assert!(assumed.contains("switch only at system calls") && !assumed.contains("/dev/shm"));
    let mut node = RawNode::new(process, NodeId(0), 1);
    node.on_input(());
    let states = Vec::from_iter((0..100).map(|_| {
        let state = node.state().clone();
        node.on_timeout(Timer::Wake);
        state
    }));
    // The first return leaves a snapshot, and the others each continue a copy of it.
    for index in [70, 80, 90] {
        *node.state_mut() = states[index].clone();
        let events = node.on_timeout(Timer::Wake).events;
        assert_eq!(events, [Output::Event(format!("{} ", index + 2).repeat(5))]);
    }
    node.restart();
    node.on_timeout(Timer::Boot);
    assert_eq!(node.on_input(()).events, [Output::Event("1 1 1 1 93 ".into())]);
}
