//! Limits, reductions and simulated faults must not turn a recovery check into a wrong verdict.

use splitbrain::explore::Limits;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Faults, Goal, Invariant, InvariantResult, Links, NodeId, Nodes, Nothing, Outbox, Protocol,
    RecoveryConfig, Scenario, Terms, Units, Verdict, data,
};
use test_support::compare::threads::explore_on_any_threads;
use test_support::engine::{assert_verdict, require, run_search, simulate_runs, without_faults};

use super::protocols::{FIRST, Trap};
use super::{CRASH, CRASH_AND_RESTART, INCONCLUSIVE, pin_verdict, recovers};

/// Keeps timers from firing before faults stop, so that only the recovery search sees their
/// effects.
fn without_timeouts<P: Protocol>(scenario: Scenario<P>) -> Scenario<P> {
    // Without a goal, a search that takes no step is vacuous.
    let starts = Goal::nodes("starts", "The nodes start.", |_, _| true);
    scenario.timer("timeouts", |_| true, TimerBound::Times(0)).goal(starts)
}

fn explore_verdict<P: Protocol>(scenario: &Scenario<P>, limits: &Limits) -> Verdict {
    explore_on_any_threads(scenario, limits);
    run_search(scenario, limits).verdict
}

fn simulated<P: Protocol>(scenario: &Scenario<P>, runs: u64) -> Verdict {
    simulate_runs(scenario, runs).verdict
}

/// Counts its timeouts forever, starting at 1.
#[data]
struct Counter {
    /// Whether the count is declared as a term.
    is_term: bool,
    /// The count that the invariant waits for.
    last: u32,
}

impl Protocol for Counter {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 1.s());
        1
    }

    fn on_timeout(&self, count: &mut u32, (): (), out: &mut Outbox<Self>) {
        *count += 1;
        out.set_timer((), 1.s());
    }

    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn terms_in_state(&self, count: &mut u32, terms: &mut Terms<'_>) {
        if self.is_term {
            terms.current(count);
        }
    }
}

/// A counter that has recovered once it has counted to `last`.
fn counts_to(last: u32) -> Scenario<Counter> {
    let config = RecoveryConfig { timeouts: u16::MAX, ..RecoveryConfig::default() };
    let done = Invariant::<Counter>::recovers("done", "It counts.", config, |counter, nodes| {
        require(nodes[0].state == counter.last, "it is counting")
    });
    without_timeouts(Scenario::new("counter", Counter { is_term: false, last }, 1)).invariant(done)
}

#[test]
fn every_recovery_invariant_is_checked() {
    let scenario = recovers(counts_to(3), |_, _| require(false, "it never recovers"));
    assert_verdict(&explore_verdict(&scenario, &Limits::default()), "inconclusive");
}

#[test]
fn a_limit_that_ends_the_recovery_search_is_inconclusive() {
    let verdict =
        explore_verdict(&counts_to(5_000), &Limits { states: Some(100), ..Limits::default() });
    assert_verdict(&verdict, "inconclusive");
}

/// The search first looks for a failing run after 32,768 states.
#[test]
fn the_recovery_search_continues_after_its_first_analysis() {
    let verdict = explore_verdict(&counts_to(33_001), &Limits::default());
    assert_verdict(&verdict, "holds");
}

#[test]
fn terms_are_not_merged_if_the_invariant_reads_their_values() {
    let scenario = Scenario::new("counter", Counter { is_term: true, last: 2 }, 1);
    let scenario = scenario.timer("timeouts", |()| true, TimerBound::Times(2));
    // Term 3 never recovers, but term 1, with which it would be merged, does.
    let scenario =
        recovers(scenario, |counter, nodes| require(nodes[0].state == counter.last, "it is not 2"));
    assert_eq!(pin_verdict("counter", &scenario), INCONCLUSIVE);
}

/// Sends itself rising terms, two at a time, until one overtakes the other.
#[data]
struct Leapfrog;

impl Protocol for Leapfrog {
    /// The term that is expected next, if none was overtaken.
    type State = Option<u32>;
    type Message = u32;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Option<u32> {
        out.send(FIRST, 1);
        out.send(FIRST, 2);
        Some(1)
    }

    fn on_message(&self, next: &mut Option<u32>, _: NodeId, term: u32, out: &mut Outbox<Self>) {
        *next = (*next == Some(term)).then_some(term + 1);
        if next.is_some() {
            out.send(FIRST, term + 2);
        }
    }

    fn terms_in_state(&self, next: &mut Option<u32>, terms: &mut Terms<'_>) {
        if let Some(term) = next {
            terms.current(term);
        }
    }

    fn terms_in_message(&self, term: &mut u32, terms: &mut Terms<'_>) {
        terms.current(term);
    }
}

/// With merged terms, the loop always delivers term 1 and seems to withhold term 2 forever.
#[test]
fn a_loop_that_renumbers_its_messages_is_fair() {
    let scenario = Scenario::new("leapfrog", Leapfrog, 1)
        .node_constraint("terms up to 2", |_, _, node| node.state <= Some(2));
    let scenario = recovers(scenario, |_, nodes| require(nodes[0].state.is_none(), "it goes on"));
    assert_verdict(&explore_verdict(&scenario, &Limits::default()), "violated");
}

#[test]
fn recovering_after_loss_does_not_excuse_the_case_without_loss() {
    let recovered =
        Invariant::<Trap>::recovers("well", "It is.", RecoveryConfig::default(), |_, nodes| {
            require(nodes[0].state == 1, "the timer has not fired")
        })
        .despite_loss();
    let scenario = Scenario::new("chatter", Trap::Chatters, 2).invariant(recovered);
    assert_verdict(&explore_verdict(&scenario, &Limits::default()), "inconclusive");
}

/// Ways in which node 1 wrongly claims to ignore the message `false`. When the timer of node 0
/// fires, it sends `true`, which node 1 returns.
#[data]
enum FalseClaim {
    /// `false` is sent instead of `true`, and has the same effect.
    ActsAtOnce,
    /// `false` is sent with `true`. Node 1 panics if it arrives second.
    ActsLater,
    /// `false` is sent at the start, so the main search discards it. The claim ends when `true`
    /// arrives.
    Lapses,
}

impl Protocol for FalseClaim {
    type State = bool;
    type Message = bool;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() == FIRST {
            out.set_timer((), 1.s());
            if *self == FalseClaim::Lapses {
                out.send(NodeId(1), false);
            }
        }
        false
    }

    fn on_timeout(&self, _: &mut bool, (): (), out: &mut Outbox<Self>) {
        if *self != FalseClaim::Lapses {
            out.send(NodeId(1), false);
        }
        if *self != FalseClaim::ActsAtOnce {
            out.send(NodeId(1), true);
        }
    }

    fn on_message(&self, received: &mut bool, from: NodeId, message: bool, out: &mut Outbox<Self>) {
        assert!(message || !*received);
        if message || *self == FalseClaim::ActsAtOnce {
            *received = true;
            if from == FIRST {
                out.send(from, true);
            }
        }
    }

    fn ignores(&self, _: NodeId, received: &bool, _: NodeId, message: &bool) -> bool {
        !(*message || *self == FalseClaim::Lapses && *received)
    }
}

#[test]
fn false_claims_about_obsolete_messages_decide_no_verdict() {
    for (claim, kind) in [
        (FalseClaim::ActsAtOnce, "holds"),
        (FalseClaim::ActsLater, "violated"),
        (FalseClaim::Lapses, "holds"),
    ] {
        let scenario = without_timeouts(Scenario::new("claim", claim, 2));
        let scenario = recovers(scenario, |_, nodes| require(nodes[0].state, "n0 waits"));
        assert_verdict(&explore_verdict(&scenario, &Limits::default()), kind);
    }
}

/// Two nodes that pass a message back and forth forever. Faults stop before any timer is due.
fn chatter(trap: Trap) -> Scenario<Trap> {
    let config = without_faults(1.ms(), 5.ms());
    Scenario::new("chatter", trap, 2).links(Links::Fifo).simulation(config)
}

#[test]
fn a_simulation_with_a_starved_timer_is_inconclusive() {
    let scenario = recovers(chatter(Trap::Chatters), |_, nodes| require(nodes[0].state == 1, "no"));
    assert_verdict(&simulated(&scenario, 1), "inconclusive");
}

#[test]
fn a_simulation_that_never_evaluates_an_invariant_is_vacuous() {
    let unchecked =
        Invariant::quiescent("unchecked", "Nothing.", |_, _| require(false, "it is checked"));
    let verdict = simulated(&chatter(Trap::OnlyChatters).invariant(unchecked), 1);
    assert_verdict(&verdict, "vacuous");
}

#[test]
fn a_simulation_leaves_no_more_nodes_down_than_may_crash() {
    let crashes = FaultKinds { crashes: true, ..FaultKinds::NONE };
    let scenario = Scenario::new("joins", Trap::Joins, 2).may_crash([FIRST]);
    let scenario = scenario.simulation(
        SimulationConfig::default().lasts(200.ms(), 1.s()).fault_kinds(crashes).repeats(false),
    );
    let scenario = recovers(scenario, |_, nodes| require(nodes[0].up, "n0 is down"));
    assert_verdict(&simulated(&scenario.clone().faults(Faults::NONE), 50), "holds");
    assert_verdict(&simulated(&scenario.faults(CRASH), 50), "violated");
}

/// Node 0 sends one message to node 1 after 50 ms. Node 2 does nothing.
#[data]
struct Handover {
    /// Whether node 1 defers the message until its own timer has fired, after a second.
    defers: bool,
}

#[data]
enum Stage {
    Busy,
    Ready,
    Received,
}

impl Protocol for Handover {
    type State = Stage;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Stage {
        match out.me().0 {
            0 => out.set_timer((), 50.ms()),
            1 if self.defers => out.set_timer((), 1.s()),
            _ => return Stage::Ready,
        }
        Stage::Busy
    }

    fn on_timeout(&self, stage: &mut Stage, (): (), out: &mut Outbox<Self>) {
        *stage = Stage::Ready;
        if out.me() == FIRST {
            out.send(NodeId(1), ());
        }
    }

    fn on_message(&self, stage: &mut Stage, _: NodeId, (): (), _: &mut Outbox<Self>) {
        *stage = Stage::Received;
    }

    fn defers(&self, _: NodeId, stage: &Stage, _: NodeId, (): &()) -> bool {
        *stage == Stage::Busy
    }

    fn restart(&self, crashed: &Stage, _: &mut Outbox<Self>) -> Stage {
        crashed.clone()
    }
}

fn has_received(_: &Handover, nodes: &Nodes<Handover>) -> InvariantResult {
    require(nodes[1].state == Stage::Received, "n1 waits")
}

#[test]
fn a_message_to_a_node_that_is_down_is_lost_only_where_loss_is_allowed() {
    let scenario = Scenario::new("handover", Handover { defers: false }, 2)
        .links(Links::Fifo)
        .faults(CRASH_AND_RESTART)
        .may_crash([NodeId(1)]);
    let verdict = explore_verdict(&recovers(scenario.clone(), has_received), &Limits::default());
    assert_verdict(&verdict, "holds");
    let lossy = Invariant::recovers("well", "It is.", RecoveryConfig::default(), has_received)
        .despite_loss();
    let verdict = explore_verdict(&scenario.invariant(lossy), &Limits::default());
    assert_verdict(&verdict, "violated");
}

#[test]
fn a_simulation_delivers_messages_that_wait_at_a_deferring_or_paused_node() {
    // Recovery is checked before the crashed node restarts, while the receiver may still be paused.
    let pauses = FaultKinds { pauses: true, crashes: true, ..FaultKinds::NONE };
    for (defers, kinds) in [(true, FaultKinds::NONE), (false, pauses)] {
        let scenario = Scenario::new("handover", Handover { defers }, 3)
            .faults(CRASH)
            .may_crash([NodeId(2)])
            .simulation(
                SimulationConfig::default()
                    .lasts(400.ms(), 2.s())
                    .fault_kinds(kinds)
                    .repeats(false),
            );
        let scenario = recovers(scenario, has_received);
        assert_verdict(&simulated(&scenario, 300), "holds");
    }
}
