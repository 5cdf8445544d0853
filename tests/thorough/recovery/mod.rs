//! `Invariant::recovers`: after faults stop, every fair schedule reaches a good state.

mod accusations;
mod assumptions;
mod brute_force;
mod convergence;
mod cuts;
mod drift;
mod extremes;
mod in_flight;
mod interactions;
mod liveness_bounds;
#[path = "../../../examples/unfair_lock.rs"]
mod lock;
mod panics;
mod protocols;
mod responses;
mod soundness;
mod stability;
pub(crate) mod undecided;
mod witnesses;

use lock::Lock;
use protocols::{Commit, FIRST, Ill, Party, Ring, StaleLog, Trap, Vote};
use splitbrain::counterexample::Counterexample;
use splitbrain::explain::render;
use splitbrain::explore::{Fingerprint, Limits};
use splitbrain::settings::TimerBound;
use splitbrain::testing::Checked;
use splitbrain::{
    Faults, Invariant, InvariantResult, Links, NodeId, Nodes, Protocol, RecoveryConfig, Scenario,
    Verdict, violated,
};
use test_support::compare::recovery::explore_and_compare;
use test_support::engine::{require, run_search};
use test_support::golden::{pin, pin_case};

const CRASH: Faults = Faults { crashes: 1, ..Faults::NONE };
const CRASH_AND_RESTART: Faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };

/// Returns the diagram of a counterexample after saving, loading and replaying it.
#[track_caller]
fn saved_diagram<P: splitbrain::Saved>(checked: &Checked<P>) -> String {
    let Some((scenario, file)) = &checked.counterexample else { panic!("{}", checked.verdict) };
    let loaded = Counterexample::<P>::parse(&file.to_json(), "saved.json").expect("a valid file");
    let diagram = loaded.diagram(scenario);
    diagram.heading() + &diagram.to_text()
}

const HOLDS: u8 = 0;
const VIOLATED: u8 = 1;
const INCONCLUSIVE: u8 = 3;

/// Pins the scenario's verdict and the length of its counterexample. Returns the exit code.
#[track_caller]
fn pin_verdict<P: Protocol>(name: impl std::fmt::Display, scenario: &Scenario<P>) -> u8 {
    let explored = explore_and_compare(scenario);
    let steps = explored.found.first().map(|found| format!("after step {}: ", found.trace.len()));
    let runs = explored.facts.undecided_runs.iter();
    let advice = String::from_iter(runs.flat_map(|run| &run.advice).map(|it| format!("\n{it}")));
    pin_case(&name, &format!("{}{}{advice}", steps.unwrap_or_default(), explored.verdict));
    explored.verdict.exit_code()
}

fn recovers<P: Protocol>(
    scenario: Scenario<P>,
    recovered: fn(&P, &Nodes<P>) -> InvariantResult,
) -> Scenario<P> {
    scenario.invariant(Invariant::recovers(
        "well",
        "All is well.",
        RecoveryConfig::default(),
        recovered,
    ))
}

#[test]
fn a_lock_that_favors_the_lowest_client_starves_the_last_of_three() {
    let locks = [
        ("first come, 2 clients", lock::scenario(Lock::FirstCome, 2)),
        ("first come, 3 clients", lock::scenario(Lock::FirstCome, 3)),
        ("lowest first, 2 clients", lock::scenario(Lock::Lowest, 2)),
        ("lowest first, 3 clients", lock::scenario(Lock::Lowest, 3)),
        ("by coin, 3 clients", lock::scenario(Lock::Drawn, 3)),
    ];
    let verdicts = locks.map(|(name, lock)| pin_verdict(name, &lock));
    assert_eq!(verdicts, [HOLDS, HOLDS, HOLDS, VIOLATED, VIOLATED]);
}

#[test]
fn a_token_ring_recovers_unless_the_token_is_lost() {
    let ring = |faults| {
        let scenario = Scenario::new("ring", Ring, 3).links(Links::Fifo).faults(faults);
        recovers(scenario.may_crash([NodeId(1)]), |_, nodes| {
            require(!nodes[2].state.wants || nodes[2].state.has, "n2 waits for the token")
        })
    };
    let verdicts =
        [Faults::NONE, CRASH_AND_RESTART].map(|faults| pin_verdict(faults, &ring(faults)));
    assert_eq!(verdicts, [HOLDS, VIOLATED]);
}

#[test]
fn two_phase_commit_blocks_while_its_coordinator_is_down() {
    let commit = |faults| {
        let scenario = Scenario::new("commit", Commit, 3).links(Links::Fifo).faults(faults);
        let scenario = scenario.timer("timeouts", |()| true, TimerBound::Times(2));
        recovers(scenario.may_crash([FIRST]), |_, nodes| {
            let waits = nodes.iter().position(|node| node.state == Party::Prepared);
            waits
                .map_or(Ok(()), |index| violated(format!("n{index} is prepared, and told nothing")))
        })
    };
    let all = [Faults::NONE, CRASH, CRASH_AND_RESTART];
    assert_eq!(all.map(|faults| pin_verdict(faults, &commit(faults))), [HOLDS, VIOLATED, HOLDS]);
}

const GOOD: Vote = Vote { odd_only: false, once: false, behind: StaleLog::No, shows: true };

fn votes(vote: Vote, nodes: usize, faults: Faults) -> Scenario<Vote> {
    let scenario = Scenario::new("votes", vote, nodes).faults(faults);
    recovers(scenario.timer("elections", |()| true, TimerBound::Times(2)), |_, nodes| {
        require(nodes.iter().any(|node| node.up && node.state.leads), "nobody leads")
    })
}

#[test]
fn elections_recover_or_loop_forever() {
    let stale_log = |stale_log| Vote { behind: stale_log, ..GOOD };
    let once = Vote { once: true, ..GOOD };
    let all = [
        ("2 nodes", votes(GOOD, 2, Faults::NONE)),
        ("3 nodes", votes(GOOD, 3, Faults::NONE)),
        ("3 nodes, a crash and a restart", votes(GOOD, 3, CRASH_AND_RESTART)),
        ("candidates never retry", votes(once, 2, Faults::NONE)),
        ("n1 is behind, others wait on", votes(stale_log(StaleLog::RunsOn), 3, Faults::NONE)),
        (
            "n1 is behind, others reset their timers",
            votes(stale_log(StaleLog::SetAnew), 3, Faults::NONE),
        ),
        (
            "the same, terms unknown",
            votes(Vote { shows: false, ..stale_log(StaleLog::SetAnew) }, 3, Faults::NONE),
        ),
        ("odd terms only", votes(Vote { odd_only: true, ..GOOD }, 2, Faults::NONE)),
    ];
    let expected = [HOLDS, HOLDS, HOLDS, VIOLATED, HOLDS, VIOLATED, INCONCLUSIVE, HOLDS];
    assert_eq!(all.map(|(name, votes)| pin_verdict(name, &votes)), expected);
}

#[test]
fn known_traps_for_liveness_checkers_are_avoided() {
    let stalled = Scenario::new("ill", Ill, 2).timer("timeouts", |_| true, TimerBound::Times(2));
    let stalled = recovers(stalled, |_, nodes| require(nodes[1].state, "n1 has not taken over"));
    assert_eq!(pin_verdict("a timer that heartbeats reset", &stalled), VIOLATED);
    for (trap, nodes, links, expected) in [
        (Trap::Joins, 1, Links::Unordered, HOLDS),
        (Trap::Cycles, 1, Links::Unordered, VIOLATED),
        (Trap::Chatters, 2, Links::Fifo, INCONCLUSIVE),
        (Trap::OnlyChatters, 2, Links::Fifo, VIOLATED),
        (Trap::CallsOnce, 2, Links::Fifo, VIOLATED),
        (Trap::CallsOnce, 2, Links::Set, VIOLATED),
        (Trap::AsksAgain, 2, Links::Unordered, HOLDS),
        (Trap::AsksAgain, 2, Links::Set, HOLDS),
    ] {
        let name = format!("{trap:?}, {links:?}");
        let scenario = Scenario::new("trap", trap, nodes).links(links);
        let scenario = scenario.timer("timeouts", |()| true, TimerBound::Times(2));
        let scenario = recovers(scenario, |trap, nodes| {
            let goal = if matches!(trap, Trap::Cycles | Trap::Chatters) { 1 } else { 3 };
            require(nodes.iter().any(|node| node.state == goal), "nobody is there")
        });
        assert_eq!(pin_verdict(&name, &scenario), expected, "{name}");
    }
}

/// A client that waits forever, because the others take turns.
const STARVES: &str = "
  1  n1: timeout Think — state: Idle → Waits; sends Ask to n0
  2  n3: timeout Think — state: Idle → Waits; sends Ask to n0; faults stop here
  3  n0: deliver Ask from n1 — held: false → true; sends Grant to n1
  4  n0: deliver Ask from n3 — queue: + [n3]; the following steps repeat forever
  5  n1: deliver Grant from n0 — state: Waits → Holds; timers: + [Work]
  6  n2: timeout Think — state: Idle → Waits; sends Ask to n0
  7  n0: deliver Ask from n2 — queue: + [n2]
  8  n1: timeout Work — state: Holds → Idle; timers: + [Think]; sends Release to n0
  9  n0: deliver Release from n1 — queue: − [n2]; sends Grant to n2
 10  n2: deliver Grant from n0 — state: Waits → Holds; timers: + [Work]
 11  n1: timeout Think — state: Idle → Waits; sends Ask to n0
 12  n0: deliver Ask from n1 — queue: + [n1]
 13  n2: timeout Work — state: Holds → Idle; timers: + [Think]; sends Release to n0
 14  n0: deliver Release from n2 — queue: − [n1]; sends Grant to n1; and again from step 5";

#[test]
fn a_loop_is_rendered_up_to_its_repetition() {
    lock::main();
    let scenario = lock::scenario(Lock::Lowest, 3);
    let trace = &explore_and_compare(&scenario).found[0].trace;
    let rendered = render(&scenario, trace, Some("last-is-served"));
    assert_eq!(rendered.steps_in_words().join("\n"), STARVES.trim_start_matches('\n'));
}

/// The simulator samples a few fault-free continuations after faults stop.
#[test]
fn simulation_finds_the_same_bugs() {
    let once = Vote { once: true, ..GOOD };
    for (name, vote, holds) in [("votes", GOOD, true), ("candidates never retry", once, false)] {
        let simulated = votes(vote, 3, CRASH_AND_RESTART).simulate(300, 1);
        assert_eq!(simulated.verdict.holds(), holds, "{name}: {}", simulated.verdict);
        if let Verdict::Violated { invariant, reason } = simulated.verdict {
            assert_eq!(invariant, "well", "{reason}");
        }
    }
}

#[test]
fn fingerprints_cannot_check_recovery() {
    let limits =
        Limits { fingerprint: Some(Fingerprint::BITS_64), at_least_bits: 65, ..Limits::default() };
    let explored = run_search(&lock::scenario(Lock::FirstCome, 2), &limits);
    pin(&explored.verdict);
}
