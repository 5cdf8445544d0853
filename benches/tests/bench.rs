//! Checks that splitbrain and the other checkers reproduce the published counts of the workloads.

use std::process::Command;

use clap::Parser;
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Exploration, Limits, explore};
use splitbrain::{Protocol, Scenario};
use splitbrain_workshop::engines::{Engine, search};
use splitbrain_workshop::measure::Outcome;
use splitbrain_workshop::protocols::cluster::History;
use splitbrain_workshop::protocols::{paxos, register, two_phase};
use splitbrain_workshop::rows::{Row, differences};
use splitbrain_workshop::workloads::{Size, Subject, WORKLOADS, find};
use splitbrain_workshop::{CommandLine, execute};
use test_support::deadline::TimedCommand;
use test_support::golden::{golden, pin_case};

/// Returns the states, transitions and depth of a scenario, which must hold and reach its goals.
fn explore_counts<P: Protocol>(scenario: &Scenario<P>) -> (usize, u64, u32) {
    let exploration: Exploration<P> =
        explore(scenario, &Limits::default(), &mut NoObserver).expect("a valid scenario");
    assert_eq!(exploration.verdict.exit_code(), 0, "{:?}", exploration.verdict);
    (exploration.states, exploration.transitions, exploration.depth())
}

#[test]
fn two_phase_commit_has_the_counts_of_its_specification() {
    // TLC reports 1,146 and depth 11, because it counts the initial state in both.
    assert_eq!(explore_counts(&two_phase::scenario(3)), (288, 1_145, 10));
    assert_eq!(explore_counts(&two_phase::scenario(5)), (8_832, 58_145, 16));
}

/// Computes the states and transitions of two-phase commit. Each resource manager has 4 possible
/// states before the decision, 2 after a commit, and 6 after an abort.
fn expected_counts(resources: u32) -> (u64, u64) {
    let n = u64::from(resources);
    let before = 4_u64.pow(resources);
    let committed = 2_u64.pow(resources);
    let aborted = 6_u64.pow(resources);
    // Before the decision, abort is enabled in every state and commit in one. Of a resource
    // manager's 4 states, one has two steps, two have one, and one has none. After the decision,
    // each can receive it repeatedly, and one that is still working can prepare or abort.
    let transitions = before + 1 + n * before + n * committed + n * aborted + 2 * n * (aborted / 6);
    (before + committed + aborted, transitions)
}

#[test]
fn two_phase_commit_has_the_counts_that_a_formula_gives() {
    for workload in WORKLOADS {
        if let Subject::TwoPhase { resources } = workload.subject {
            let counts = workload.counts.expect("they are published");
            let expected = expected_counts(u32::from(resources));
            assert_eq!((counts.states, counts.transitions), expected, "{}", workload.name);
        }
    }
}

#[test]
fn paxos_has_the_counts_of_stateright() {
    assert_eq!(explore_counts(&paxos::scenario(2, History::Whole)), (16_668, 32_970, 20));
    // With two clients, the canonical history distinguishes the same states as the whole one.
    assert_eq!(explore_counts(&paxos::scenario(2, History::Canonical)), (16_668, 32_970, 20));
}

#[test]
fn the_register_has_the_counts_of_stateright() {
    assert_eq!(explore_counts(&register::scenario(2, 2, History::Whole)), (544, 874, 24));
    assert_eq!(explore_counts(&register::scenario(2, 2, History::Canonical)), (465, 808, 24));
}

#[test]
fn every_engine_counts_the_same_in_the_small_sizes() {
    for workload in WORKLOADS.iter().filter(|workload| workload.size == Size::Short) {
        // These are too slow in a debug build, and `bench` checks them itself.
        if matches!(workload.subject, Subject::Raft(_) | Subject::TwoPhase { resources: 7 }) {
            continue;
        }
        let others = workload
            .engines(true, false)
            .into_iter()
            .filter(|engine| !matches!(engine, Engine::Spin | Engine::TwoThreads));
        // The table uses two threads only on large workloads, but the counts must agree on all.
        let engines = others.chain([Engine::TwoThreads]);
        let rows: Vec<Row> =
            engines.map(|engine| Row::new(engine, search(workload.subject, engine))).collect();
        for row in &rows {
            assert!(row.measured().is_some(), "{}: {row:?}", workload.name);
        }
        assert_eq!(differences(workload, &rows), [""; 0]);
    }
}

#[test]
fn spin_counts_the_same_where_it_is_installed() {
    let engine = Engine::Spin;
    let workload = find("two-phase-5").expect("a workload");
    let row = Row::new(engine, search(workload.subject, engine));
    match &row.outcome {
        Outcome::Measured(_) => assert_eq!(differences(workload, &[row]), [""; 0]),
        Outcome::Unavailable { why } => assert!(why.contains("apt-get install"), "{why}"),
        Outcome::Failed { why } => panic!("{why}"),
    }
}

#[test]
fn the_command_measures_each_row_in_its_own_process() {
    let bench = |arguments: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain-workshop"));
        command.args(arguments.split(' ')).env_remove("RUST_LOG").output_in_time().expect("it runs")
    };
    let output = bench("bench two-phase-5 --only-ours --repeat 2 --json");
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let value: serde_json::Value = serde_json::from_slice(&output.stdout).expect("one document");
    for (pointer, expected) in [
        ("/works/0/work", "two-phase-5".into()),
        ("/works/0/rows/0/engine", "splitbrain".into()),
        ("/works/0/rows/0/states", 8_832.into()),
        ("/works/0/rows/0/slower", 1.0.into()),
        ("/works/0/rows/1/transitions", 58_145.into()),
        ("/works/0/differences", serde_json::json!([])),
    ] {
        assert_eq!(value.pointer(pointer), Some(&expected), "{pointer}: {value}");
    }
    let output = bench("bench --row paxos-2 splitbrain-2");
    let row: Row = serde_json::from_slice(&output.stdout).expect("a row");
    assert_eq!(row.engine, Engine::TwoThreads);
    assert_eq!(row.seconds(), row.measured().map(|measured| measured.clock));
    let output = bench("bench register-2x2 --no-progress");
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!((output.status.code(), output.stderr.len()), (Some(0), 0), "{text}");
    assert!(text.contains(Engine::AdapterBfs.name()), "{text}");
    pin_case("legend", text.trim_end().rsplit("\n\n").next().expect("a last paragraph"));
}

/// Runs a command line, and returns its standard output, standard error and exit code.
fn run_command(arguments: &str) -> (String, String, u8) {
    let args = ["workshop"].into_iter().chain(arguments.split(' '));
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let code = execute(&CommandLine::parse_from(args), &mut out, &mut err);
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (text(out), text(err), code)
}

#[test]
fn the_list_matches_its_golden() {
    let (out, _, code) = run_command("bench --list");
    assert_eq!(code, 0);
    golden("benches/tests/goldens/bench-list.txt", &out);
}

#[test]
fn invalid_requests_get_a_one_line_error() {
    for arguments in ["bench paxo", "bench register-whole", "bench --row paxos-2 none"] {
        let (out, err, code) = run_command(arguments);
        assert_eq!((out.as_str(), code, err.lines().count()), ("", 2, 1), "{arguments}: {err}");
        pin_case(arguments, err.trim_end());
    }
}
