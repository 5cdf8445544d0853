//! Nodes that run for real are held to their model, by their logs and by tests that are made from it.

use std::collections::BTreeMap;
use std::path::Path;

use splitbrain::catalog::build;
use splitbrain::conformance::{Followed, Handlers, Log, cover, log_of};
use splitbrain::{ClientId, Faults, Firing, Replay, Scenario, To, Units, replay, walk};
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::raft::{self, Input, Raft, RaftModel, Timer, Timing};

use crate::mistaken::{Mistake, Mistaken};
use crate::{Cluster, Counter, ports};

fn model(scenario: &str, commands: u64) -> Scenario<Counter> {
    build(&RaftModel, scenario, None, &BTreeMap::from([("commands".to_string(), commands)]))
        .expect("it is listed")
}

fn server(mistake: Option<Mistake>) -> Mistaken {
    let mut raft = Raft::new(Total(0));
    raft.options.timing =
        Timing { election_least: 200.ms(), election_most: 400.ms(), heartbeat: 50.ms() };
    Mistaken { raft, mistake }
}

/// Runs three servers on sockets and files. One after the other crashes, and then all do.
fn followed_for_real(mistake: Option<Mistake>, folder: &Path) -> Followed {
    let (ports, addresses) = ports();
    let start = || Cluster::of(&server(mistake), &ports, &addresses, folder);
    for crashed in 0..3 {
        let mut cluster = start();
        cluster.add(2 * crashed, 1);
        drop(cluster.servers.remove(crashed as usize));
        assert_eq!(cluster.add(2 * crashed + 1, 1), 2 * crashed + 2);
    }
    let log = Log::read(["n0", "n1", "n2"].map(|node| folder.join(node).with_extension("jsonl")));
    model("storm", 0).follow(&log.expect("the logs").always("all"))
}

#[test]
fn the_logs_of_nodes_that_crash_fit_their_model() {
    let followed = followed_for_real(None, tempfile::tempdir().expect("a folder").path());
    followed.assert_fits();
    assert!(
        followed.steps > 30 && followed.guessed.is_empty() && followed.notes.is_empty(),
        "{followed}"
    );
}

#[test]
fn those_of_nodes_with_a_mistake_do_not() {
    let folder = tempfile::tempdir().expect("a folder");
    let followed = followed_for_real(Some(Mistake::CommitIsNotSent), folder.path());
    let differs = &followed.assert_does_not_fit().could[0].differences[0];
    assert_eq!(
        (differs.field.as_str(), differs.system.as_str()),
        ("append.commit", "0"),
        "{followed}"
    );
}

/// Mistaken servers with Raft's invariants, a few timeouts, commands and crashes.
fn system(mistake: Option<Mistake>) -> Scenario<Mistaken> {
    let command =
        |serial| Request { client: ClientId(0), serial: Serial(serial), command: Add { add: 1 } };
    let invariants = [
        raft::election_safety(),
        raft::log_matching(),
        raft::leader_completeness(),
        raft::state_machine_safety(),
    ];
    let scenario = Scenario::new("mistaken", server(mistake), 3)
        .timer("elections", |timer| *timer == Timer::Election, Firing::Times(5))
        .timer("heartbeats", |timer| *timer == Timer::Heartbeat, Firing::Times(4))
        .client((0..4).map(|serial| (To::Any, Input::Command(command(serial)))))
        .faults(Faults { crashes: 1, restarts: 1, drops: 2, ..Faults::NONE });
    invariants.into_iter().fold(scenario, |scenario, it| scenario.invariant(it.seen_through()))
}

/// Whether the log of some walk does not fit.
fn shows_in_a_log(mistake: Option<Mistake>) -> bool {
    let (system, model) = (system(mistake), model("storm", 0));
    (0..150).any(|seed| {
        let run = walk(&system, (seed, 0), 60);
        let followed =
            model.follow(&Log::new("log", log_of(&system, &run).expect("a run")).always("all"));
        !followed.verdict.holds() && followed.assert_does_not_fit().line > 0
    })
}

#[test]
fn ten_mistakes_that_break_no_invariant_are_found() {
    let scenarios = [model("election", 0), model("replication", 2), model("takeover", 2)];
    let suite = cover(&scenarios, 5_000, &mut |_, _| None).expect("tests").suite;
    let replayed = |mistake| suite.replay(|test| Handlers::new(server(mistake), test.nodes));
    assert_eq!(replayed(None), []);
    assert!(!shows_in_a_log(None));
    // A log does not say which timers are set, and a follower seldom lacks only some entries.
    for (mistake, field, by_a_log) in [
        (Mistake::VoterDoesNotWait, "one of sets", false),
        (Mistake::HeartbeatsGoOn, "one of timers", true),
        (Mistake::SilentToOldCandidates, "one of sends", true),
        (Mistake::HintIsZero, "rejected.hint", false),
        (Mistake::CommitIsNotSent, "append.commit", true),
        (Mistake::TermSkips, "state.term", true),
        (Mistake::LeaderIsShy, "one of sends", true),
        (Mistake::RestartRaisesTerm, "state.term", true),
        (Mistake::CandidateIsDeaf, "state.role", true),
        (Mistake::AnswersTwice, "one of sends", true),
    ] {
        let system = system(Some(mistake));
        for run in (0..20).map(|seed| walk(&system, (seed, 0), 60)) {
            assert_eq!(replay(&system, &run, None), Replay::RanToEnd, "{mistake:?}");
        }
        let found = replayed(Some(mistake));
        let mut differences = found.iter().flat_map(|divergence| &divergence.differences);
        assert!(differences.any(|it| it.field.contains(field)), "{mistake:?}: {found:?}");
        assert!(!by_a_log || shows_in_a_log(Some(mistake)), "{mistake:?}");
    }
}
