//! A copy of a process behaves like one that has repeated its history, and affects no other.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::process::Stdio;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use splitbrain::engine::replay_all;
use splitbrain::simulate::{Plan, record};
use splitbrain::{Act, ClientId, NodeId, Nothing, Step, To, Units, data};
use splitbrain_process::{Host, Process, Program};
use test_support::deadline::{TimedChild, TimedReader};
use test_support::golden::pin_panic;

use crate::ffi;

/// Adds up its inputs in this kind of memory, and writes each sum to `/sum`.
#[data(Copy, Saved)]
enum Sum {
    Heap,
    MappedFile,
    SharedMemory,
    WipedOnFork,
}

impl Program for Sum {
    type Input = u64;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        let file = File::create_new("/memory").unwrap();
        file.set_len(8).unwrap();
        let sum = match self {
            Sum::Heap => Box::leak(Box::default()),
            Sum::MappedFile => ffi::shared_word(Some(&file)),
            Sum::SharedMemory => ffi::shared_word(None),
            Sum::WipedOnFork => ffi::word_wiped_on_fork(),
        };
        loop {
            sum.fetch_add(host.blocking_input(), Relaxed);
            std::fs::write("/sum", sum.load(Relaxed).to_ne_bytes()).unwrap();
            if sum.load(Relaxed) == 2 {
                host.emit(Err("the sum is 2".into()));
            }
        }
    }
}

#[test]
fn branches_of_a_long_history_are_independent() {
    for memory in [Sum::Heap, Sum::MappedFile, Sum::SharedMemory, Sum::WipedOnFork] {
        let mut process = Process::new(memory, &["a"]);
        process.crash_points(0);
        let scenario = splitbrain::Scenario::new("sum", process, 1).client([(To::Any, 1)]);
        let input = |input| Step::new(NodeId(0), Act::Input { client: ClientId(0), input });
        let branches = [200, 199, 150, 150, 150, 128, 128, 64, 64, 190].into_iter();
        for (length, last) in branches.zip(1000..) {
            let mut steps = vec![input(1); length];
            steps.push(input(last));
            let state = replay_all(&scenario, &steps).unwrap();
            let machine = &state.world.nodes[0].state;
            let expected = (length as u64 + last).to_ne_bytes();
            assert_eq!(machine.file("/sum").unwrap(), expected, "{memory:?}");
            assert_eq!(machine.file("/memory").unwrap() == expected, memory == Sum::MappedFile);
        }
    }
}

/// Saves a random number at its start, and another one later.
#[data(Saved)]
struct Dice;

impl Program for Dice {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, _: Host<Self>) {
        for path in ["/first", "/later"] {
            let mut bytes = [0; 8];
            File::open("/dev/urandom").unwrap().read_exact(&mut bytes).unwrap();
            std::fs::write(path, bytes).unwrap();
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

#[test]
fn runs_share_their_starts_and_differ_afterwards() {
    for (snapshots, starts) in [(0, 20), (1, 1), (3, 3)] {
        let mut scenario = crate::scenario(Dice, &["a"]);
        scenario.protocol.snapshots(snapshots);
        let runs = Vec::from_iter((0..20).map(|run| {
            let steps = record(&scenario, &Plan::fault_free(1.s()), (1, run), None).1;
            replay_all(&scenario, &steps).unwrap().world.nodes[0].state.clone()
        }));
        let distinct = |path| BTreeSet::from_iter(runs.iter().map(|node| node.file(path))).len();
        assert_eq!([distinct("/first"), distinct("/later")], [starts, 20]);
    }
}

fn debug(host: &str, step: usize) {
    let scenario = crate::scenario(Sum::Heap, &["a", "b"]).client([(To::Node(NodeId(0)), 1); 2]);
    let checked = scenario.explore();
    splitbrain_process::debug(&scenario, checked.assert_violates("correct"), host, step);
}

#[test]
#[ignore = "run by `a_replay_waits_for_a_debugger`"]
fn stops_a_replay() {
    debug("a", std::env::var("STEP").unwrap().parse().unwrap());
}

#[test]
fn a_replay_waits_for_a_debugger() {
    for step in ["0", "2"] {
        let mut command = crate::child("snapshots::stops_a_replay");
        command.env("STEP", step).stdin(Stdio::piped()).stdout(Stdio::null());
        let mut test = command.stderr(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(TimedReader::new(test.stderr.take().unwrap()))
            .lines()
            .map(Result::unwrap);
        let pid: u32 = lines.find_map(|line| line.split_once(" -p ")?.1.parse().ok()).unwrap();
        let name = std::fs::read_to_string(format!("/proc/{pid}/comm")).unwrap();
        assert_eq!(name.trim(), "splitbrain-node");
        // This closes its stdin, so it continues.
        assert!(test.wait_in_time().unwrap().success());
    }
    for (host, step) in [("c", 1), ("a", 3), ("b", 1)] {
        pin_panic(|| debug(host, step));
    }
}
