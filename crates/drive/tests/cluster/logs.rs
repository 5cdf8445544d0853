//! Checks real nodes against their model, by trace validation and by generated tests.

use std::collections::BTreeMap;
use std::path::Path;

use splitbrain::catalog::build;
use splitbrain::conformance::{Handlers, Log, LogReport, generate_tests, log_of};
use splitbrain::engine::{Replay, replay, walk};
use splitbrain::settings::TimerBound;
use splitbrain::{ClientId, Faults, Scenario, To, Units};
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::raft::{self, Input, Raft, RaftModel, Timer, Timing};

use crate::buggy::{Bug, Buggy};
use crate::{Cluster, Counter, ports};

fn model(scenario: &str, commands: u64) -> Scenario<Counter> {
    build(&RaftModel, scenario, None, &BTreeMap::from([("commands".to_string(), commands)]))
        .expect("it is listed")
}

fn server(bug: Option<Bug>) -> Buggy {
    let mut raft = Raft::new(Total(0));
    raft.options.timing =
        Timing { election_least: 200.ms(), election_most: 400.ms(), heartbeat: 50.ms() };
    Buggy { raft, bug }
}

/// Runs three servers on sockets and files. One after the other crashes, and then all do.
fn check_real_logs(bug: Option<Bug>, dir: &Path) -> LogReport {
    let (ports, addresses) = ports();
    let start = || Cluster::with_protocol(&server(bug), &ports, &addresses, dir);
    for crashed in 0..3 {
        let mut cluster = start();
        // With two commands, a leader sends an append after a commit even if it then crashes.
        cluster.add(3 * crashed, 1);
        cluster.add(3 * crashed + 1, 1);
        drop(cluster.servers.remove(crashed as usize));
        assert_eq!(cluster.add(3 * crashed + 2, 1), 3 * crashed + 3);
    }
    let log = Log::read(["n0", "n1", "n2"].map(|node| dir.join(node).with_extension("jsonl")));
    model("storm", 0).check_log(&log.expect("the logs").always("all"))
}

#[test]
fn logs_of_crashing_nodes_conform() {
    let report = check_real_logs(None, tempfile::tempdir().expect("a folder").path());
    report.assert_conforms();
    assert!(report.steps > 30 && report.guessed.is_empty() && report.notes.is_empty(), "{report}");
}

#[test]
fn logs_of_buggy_nodes_do_not_conform() {
    let dir = tempfile::tempdir().expect("a folder");
    let report = check_real_logs(Some(Bug::CommitIsNotSent), dir.path());
    let difference = &report.assert_does_not_conform().could[0].differences[0];
    assert_eq!(
        (difference.field.as_str(), difference.system.as_str()),
        ("append.commit", "0"),
        "{report}"
    );
}

/// Returns a scenario of buggy servers with Raft's invariants and a few timeouts, commands and
/// crashes.
fn system(bug: Option<Bug>) -> Scenario<Buggy> {
    let command =
        |serial| Request { client: ClientId(0), serial: Serial(serial), command: Add { add: 1 } };
    let invariants = [
        raft::election_safety(),
        raft::log_matching(),
        raft::leader_completeness(),
        raft::state_machine_safety(),
    ];
    let scenario = Scenario::new("buggy", server(bug), 3)
        .timer("elections", |timer| *timer == Timer::Election, TimerBound::Times(5))
        .timer("heartbeats", |timer| *timer == Timer::Heartbeat, TimerBound::Times(4))
        .client((0..4).map(|serial| (To::Any, Input::Command(command(serial)))))
        .faults(Faults { crashes: 1, restarts: 1, drops: 2, ..Faults::NONE });
    invariants
        .into_iter()
        .fold(scenario, |scenario, invariant| scenario.invariant(invariant.seen_through()))
}

/// Returns whether the log of some random walk fails to conform.
fn is_detected_in_logs(bug: Option<Bug>) -> bool {
    let system = system(bug);
    let model = model("storm", 0);
    (0..150).any(|seed| {
        let run = walk(&system, (seed, 0), 60);
        let report =
            model.check_log(&Log::new("log", log_of(&system, &run).expect("a run")).always("all"));
        !report.verdict.holds() && report.assert_does_not_conform().line > 0
    })
}

#[test]
fn ten_bugs_that_break_no_invariant_are_found() {
    let scenarios = [model("election", 0), model("replication", 2), model("takeover", 2)];
    let suite = generate_tests(&scenarios, 5_000, &mut |_, _| None).expect("tests").suite;
    let run_suite = |bug| suite.replay(|test| Handlers::new(server(bug), test.nodes));
    assert_eq!(run_suite(None), []);
    assert!(!is_detected_in_logs(None));
    // A log does not say which timers are set, and a follower seldom lacks only some entries.
    for (bug, field, found_by_log) in [
        (Bug::VoterDoesNotWait, "one of sets", false),
        (Bug::HeartbeatsGoOn, "one of timers", true),
        (Bug::SilentToOldCandidates, "one of sends", true),
        (Bug::HintIsZero, "rejected.hint", false),
        (Bug::CommitIsNotSent, "append.commit", true),
        (Bug::TermSkips, "state.term", true),
        (Bug::LeaderIsShy, "one of sends", true),
        (Bug::RestartRaisesTerm, "state.term", true),
        (Bug::CandidateIsDeaf, "state.role", true),
        (Bug::AnswersTwice, "one of sends", true),
    ] {
        let system = system(Some(bug));
        for run in (0..20).map(|seed| walk(&system, (seed, 0), 60)) {
            assert_eq!(replay(&system, &run, None), Replay::RanToEnd, "{bug:?}");
        }
        let found = run_suite(Some(bug));
        let mut differences = found.iter().flat_map(|divergence| &divergence.differences);
        assert!(
            differences.any(|difference| difference.field.contains(field)),
            "{bug:?}: {found:?}"
        );
        assert!(!found_by_log || is_detected_in_logs(Some(bug)), "{bug:?}");
    }
}
