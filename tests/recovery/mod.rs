//! `Invariant::recovers`: after faults stop, every fair schedule reaches a good state.

mod in_flight;
#[path = "../../examples/unfair_lock.rs"]
mod lock;
mod protocols;
mod random;
mod soundness;
mod witnesses;

use lock::Lock;
use protocols::{Commit, FIRST, Ill, Party, Ring, StaleLog, Trap, Vote};
use splitbrain::engine::NoObserver;
use splitbrain::explain::render;
use splitbrain::explore::{Exploration, Fingerprint, Limits, explore};
use splitbrain::settings::TimerBound;
use splitbrain::{
    Faults, Invariant, InvariantResult, Links, NodeId, Nodes, Protocol, RecoveryConfig, Scenario,
    Verdict, violated,
};

use crate::threads::explore_on_any_threads;

const CRASH: Faults = Faults { crashes: 1, ..Faults::NONE };
const CRASH_AND_RESTART: Faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };

/// Explores with both searches, with symmetry reduction and on several threads, all of which must
/// agree.
fn explore_and_compare<P: Protocol>(scenario: &Scenario<P>) -> Exploration<P> {
    let search = |plain: bool, threshold: usize| {
        let limits = Limits { plain, by_name: Some(threshold), ..Limits::default() };
        explore(scenario, &limits, &mut NoObserver).expect("a valid scenario")
    };
    let (plain, fast) = (search(true, usize::MAX), search(false, usize::MAX));
    assert_eq!(fast.verdict, plain.verdict);
    let found = |explored: &Exploration<P>| {
        // A fair loop is built greedily, so a renamed one may be longer and lose to another run.
        let ends =
            explored.found.iter().filter(|_| !fast.verdict.to_string().contains(" for ever "));
        let traces = ends.map(|it| render(scenario, &it.trace, Some(&it.invariant)).steps.len());
        let traces: Vec<usize> = traces.collect();
        (explored.verdict.exit_code(), explored.recovers.clone(), traces, explored.states)
    };
    assert_eq!(found(&search(false, 0)), found(&fast));
    for threshold in [Some(usize::MAX), Some(0)] {
        // Batches change the order of the search, and so perhaps the run that it reports.
        let batched =
            explore_on_any_threads(scenario, &Limits { by_name: threshold, ..Limits::default() });
        assert_eq!(batched.verdict.exit_code(), fast.verdict.exit_code(), "{}", batched.verdict);
        assert_eq!(batched.recovers, fast.recovers);
    }
    fast
}

/// Summarizes whether the scenario recovers.
fn summary<P: Protocol>(scenario: &Scenario<P>) -> String {
    let explored = explore_and_compare(scenario);
    match explored.verdict {
        Verdict::Holds { covered } => {
            let (_, within) = covered.split_once("after faults stop: ").expect("it is said");
            within.split(", with the messages").next().expect("a first part").to_string()
        }
        Verdict::Violated { reason, .. } => {
            format!("behind {}: {reason}", explored.found[0].trace.len())
        }
        Verdict::Inconclusive { why: error, .. } => error,
        Verdict::Vacuous { missing } => missing.join(", "),
    }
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

fn require(holds: bool, reason: &str) -> InvariantResult {
    if holds { Ok(()) } else { violated(reason) }
}

/// Compares the summaries with those expected, one per line.
fn assert_summaries(summary: &[(String, String)], expected: &[&str]) {
    let summary: Vec<String> =
        summary.iter().map(|(name, summary)| format!("{name}: {summary}")).collect();
    assert_eq!(summary, expected, "\n{}", summary.join("\n"));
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
    assert_summaries(
        &locks.map(|(name, lock)| (name.to_string(), summary(&lock))),
        &[
            "first come, 2 clients: `last-is-served` within at most 1 timeout",
            "first come, 3 clients: `last-is-served` within at most 3 timeouts",
            "lowest first, 2 clients: `last-is-served` within at most 1 timeout",
            "lowest first, 3 clients: behind 2: after faults stop, a run can loop for ever (10 steps): the last client waits; it could recover, but nothing forces it to",
            "by coin, 3 clients: behind 2: after faults stop, a run can loop for ever (10 steps): the last client waits; it could recover, but nothing forces it to",
        ],
    );
}

#[test]
fn a_token_ring_recovers_unless_the_token_is_lost() {
    let ring = |faults| {
        let scenario = Scenario::new("ring", Ring, 3).links(Links::Fifo).faults(faults);
        recovers(scenario.may_crash([NodeId(1)]), |_, nodes| {
            require(!nodes[2].state.wants || nodes[2].state.has, "n2 waits for the token")
        })
    };
    let all = [Faults::NONE, CRASH_AND_RESTART]
        .map(|faults| (faults.to_string(), summary(&ring(faults))));
    assert_summaries(
        &all,
        &[
            "no faults: `well` within at most 4 timeouts",
            "1 crash, 1 restart: behind 5: after faults stop, a run ends: n2 waits for the token",
        ],
    );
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
    assert_summaries(
        &all.map(|faults| (faults.to_string(), summary(&commit(faults)))),
        &[
            "no faults: `well` within at most 0 timeouts",
            "1 crash: behind 2: after faults stop, a run ends: n1 is prepared, and told nothing",
            "1 crash, 1 restart: `well` within at most 0 timeouts",
        ],
    );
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
    assert_summaries(
        &all.map(|(name, votes)| (name.to_string(), summary(&votes))),
        &[
            "2 nodes: `well` within at most 1 timeout",
            "3 nodes: `well` within at most 1 timeout",
            "3 nodes, a crash and a restart: `well` within at most 1 timeout",
            "candidates never retry: behind 2: after faults stop, a run ends: nobody leads",
            "n1 is behind, others wait on: `well` within at most 4 timeouts",
            "n1 is behind, others reset their timers: behind 0: after faults stop, a run can loop for ever (3 steps): nobody leads; it could recover, but nothing forces it to",
            "the same, terms unknown: recovery is undecided: `well`: a run has not recovered after 30 timeouts (Calm::timeouts); if terms or counters grow for ever, name them in Protocol::terms_in_state",
            "odd terms only: recovery is undecided: `well`: the protocol does more with terms than compare and increment them: `n1: deliver Ask(1) from n0` behaves differently in Voter { term: 0, votes: {}, leads: false, follows: false } with higher terms",
        ],
    );
}

#[test]
fn known_traps_for_liveness_checkers_are_avoided() {
    let stalled = Scenario::new("ill", Ill, 2).timer("timeouts", |_| true, TimerBound::Times(2));
    let stalled = recovers(stalled, |_, nodes| require(nodes[1].state, "n1 has not taken over"));
    let mut all = vec![("a timer that heartbeats reset".to_string(), summary(&stalled))];
    for (trap, nodes, links) in [
        (Trap::Joins, 1, Links::Unordered),
        (Trap::Cycles, 1, Links::Unordered),
        (Trap::Chatters, 2, Links::Fifo),
        (Trap::OnlyChatters, 2, Links::Fifo),
        (Trap::CallsOnce, 2, Links::Fifo),
        (Trap::CallsOnce, 2, Links::Set),
        (Trap::AsksAgain, 2, Links::Unordered),
        (Trap::AsksAgain, 2, Links::Set),
    ] {
        let name = format!("{trap:?}, {links:?}");
        let scenario = Scenario::new("trap", trap, nodes).links(links);
        let scenario = scenario.timer("timeouts", |()| true, TimerBound::Times(2));
        let scenario = recovers(scenario, |trap, nodes| {
            let goal = if matches!(trap, Trap::Cycles | Trap::Chatters) { 1 } else { 3 };
            require(nodes.iter().any(|node| node.state == goal), "nobody is there")
        });
        all.push((name, summary(&scenario)));
    }
    assert_summaries(
        &all,
        &[
            "a timer that heartbeats reset: behind 0: after faults stop, a run loops for ever (2 steps): n1 has not taken over",
            "Joins, Unordered: `well` within at most 2 timeouts",
            "Cycles, Unordered: behind 0: after faults stop, a run loops for ever (2 steps): nobody is there",
            "Chatters, Fifo: recovery is undecided: `well`: messages can flow for ever while a timer stays set, and timers fire only when no message is in flight",
            "OnlyChatters, Fifo: behind 0: after faults stop, a run loops for ever (2 steps): nobody is there",
            "CallsOnce, Fifo: behind 0: after faults stop, a run ends: nobody is there",
            "CallsOnce, Set: behind 0: after faults stop, a run ends: nobody is there",
            "AsksAgain, Unordered: `well` within at most 0 timeouts",
            "AsksAgain, Set: `well` within at most 1 timeout",
        ],
    );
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
    let explored = explore(&lock::scenario(Lock::FirstCome, 2), &limits, &mut NoObserver);
    let verdict = explored.expect("a valid scenario").verdict.to_string();
    assert!(verdict.contains("only fingerprints of the states are kept"), "{verdict}");
}
