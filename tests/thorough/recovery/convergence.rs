//! `Invariant::converges`, which runs one fault-free continuation from every reachable state.

use splitbrain::explore::{Exploration, Limits};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{
    Faults, Goal, Invariant, Links, NodeId, Nothing, Outbox, Protocol, Scenario, To, Units,
    Verdict, data, violated,
};
use test_support::engine::{explore_both, require, run_search, simulate_runs};
use test_support::golden::pin;

/// n0 sends n1 one request, and optionally retries until it has the answer.
#[data]
struct Caller {
    retries: bool,
}

#[data(Copy)]
enum Call {
    Not,
    Waiting,
    Answered,
}

#[data(Copy)]
enum Say {
    Question,
    Answer,
}

impl Caller {
    fn send_request(&self, out: &mut Outbox<Self>) {
        out.send(NodeId(1), Say::Question);
        if self.retries {
            out.set_timer((), 400.ms()..600.ms());
        }
    }
}

impl Protocol for Caller {
    type State = Call;
    type Message = Say;
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Call {
        Call::Not
    }
    fn on_message(&self, state: &mut Call, from: NodeId, message: Say, out: &mut Outbox<Self>) {
        match message {
            Say::Question => out.send(from, Say::Answer),
            Say::Answer => {
                *state = Call::Answered;
                out.cancel_timer(());
            }
        }
    }
    fn on_timeout(&self, _: &mut Call, (): (), out: &mut Outbox<Self>) {
        out.mark("asks again");
        self.send_request(out);
    }
    fn on_input(&self, state: &mut Call, (): (), out: &mut Outbox<Self>) {
        *state = Call::Waiting;
        self.send_request(out);
    }
    fn restart(&self, crashed: &Call, out: &mut Outbox<Self>) -> Call {
        if *crashed == Call::Waiting {
            self.send_request(out);
        }
        *crashed
    }
}

fn scenario(retries: bool) -> Scenario<Caller> {
    Scenario::new("caller", Caller { retries }, 2)
        .client([(To::Node(NodeId(0)), ())])
        .timer("retries", |()| true, splitbrain::settings::TimerBound::Times(1))
        .invariant(Invariant::converges("answered", "Who asked is answered.", 2.s(), |_, nodes| {
            match nodes[0].state {
                Call::Waiting => violated("n0 waits for its answer"),
                Call::Not | Call::Answered => Ok(()),
            }
        }))
        .goal(Goal::nodes("answered", "n0 is answered.", |_, nodes| {
            nodes[0].state == Call::Answered
        }))
}

fn despite_loss(mut scenario: Scenario<Caller>) -> Scenario<Caller> {
    scenario.invariants = scenario.invariants.into_iter().map(Invariant::despite_loss).collect();
    scenario
}

/// Explores with both searches, which must agree.
fn explore_and_compare<P: Protocol>(scenario: &Scenario<P>) -> Exploration<P> {
    let (plain, packed) = explore_both(scenario, &Limits::default());
    assert_eq!((packed.states, packed.transitions), (plain.states, plain.transitions));
    assert_eq!(packed.marks, plain.marks);
    packed
}

#[test]
fn a_caller_that_retries_converges_despite_any_loss() {
    let found = explore_and_compare(&despite_loss(scenario(true)));
    assert!(matches!(found.verdict, Verdict::Holds { .. }), "{}", found.verdict);
}

#[test]
fn a_caller_that_does_not_retry_is_left_waiting() {
    let found = explore_and_compare(&despite_loss(scenario(false)));
    let first = &found.found[0];
    assert_eq!((first.invariant.as_str(), first.trace.len()), ("answered", 1), "one step: it asks");
    pin(&first.reason);
}

#[test]
fn on_lossless_links_convergence_is_checked_when_nothing_is_in_flight() {
    let fifo = |retries| scenario(retries).links(Links::Fifo);
    let found = explore_and_compare(&fifo(false));
    assert!(matches!(found.verdict, Verdict::Holds { .. }), "{}", found.verdict);
    let drops = Faults { drops: 1, ..Faults::NONE };
    let found = explore_and_compare(&fifo(false).faults(drops));
    assert_eq!(found.found[0].trace.len(), 2, "it asks, and the question is lost");
    let found = explore_and_compare(&fifo(true).faults(drops));
    assert!(matches!(found.verdict, Verdict::Holds { .. }), "{}", found.verdict);
}

#[test]
fn crashed_nodes_restart_if_the_scenario_has_restarts() {
    let crash = |restarts| Faults { crashes: 1, restarts, ..Faults::NONE };
    let found = explore_and_compare(&scenario(true).faults(crash(1)));
    assert!(matches!(found.verdict, Verdict::Holds { .. }), "{}", found.verdict);
    let found = explore_and_compare(&scenario(true).faults(crash(0)));
    let first = &found.found[0];
    assert_eq!(first.trace.len(), 2, "n0 asks, and n1 is gone for good: {:?}", first.trace);
}

#[test]
fn marks_in_a_continuation_that_does_not_converge_are_counted() {
    let crash = Faults { crashes: 1, ..Faults::NONE };
    let found = explore_and_compare(&scenario(true).faults(crash).may_crash([NodeId(1)]));
    assert_eq!(found.found[0].trace.len(), 2, "n0 asks, and n1 is gone for good");
    // At most once within two steps, and then every half second of the two-second continuation.
    let count = found.marks["asks again"];
    assert!((4..=6).contains(&count), "{count} times");
}

#[test]
fn simulation_checks_convergence_after_faults_stop() {
    let config = SimulationConfig::default()
        .fault_kinds(FaultKinds { loss: true, ..FaultKinds::NONE })
        .clients(1, |_, _, serial| (serial == 0).then_some((To::Node(NodeId(0)), ())))
        .lasts(5.s(), 5.s());
    let run = |retries| {
        let scenario = scenario(retries).simulation(config.clone());
        simulate_runs(&scenario, 2_000)
    };
    let passed = run(true);
    assert!(matches!(passed.verdict, Verdict::Holds { .. }), "{}", passed.verdict);
    let found = run(false);
    assert!(
        matches!(&found.verdict, Verdict::Violated { invariant, .. } if invariant == "answered"),
        "{}",
        found.verdict
    );
}

#[test]
fn simulation_checks_at_quiescence_if_loss_is_not_unlimited() {
    let config = SimulationConfig::default()
        .fault_kinds(FaultKinds { loss: true, ..FaultKinds::NONE })
        .clients(1, |_, _, serial| (serial == 0).then_some((To::Node(NodeId(0)), ())))
        .lasts(5.s(), 5.s());
    let scenario = scenario(false).simulation(config).links(Links::Fifo);
    let found = simulate_runs(&scenario, 2_000);
    assert!(
        matches!(&found.verdict, Verdict::Violated { invariant, .. } if invariant == "answered"),
        "{}",
        found.verdict
    );
}

/// n0 rings n1, which remembers the ring and ignores the echo that comes with it.
#[data]
struct Doorbell;

#[data(Copy)]
enum Sound {
    Ring,
    Echo,
}

impl Protocol for Doorbell {
    type State = bool;
    type Message = Sound;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }
    fn on_message(&self, has_rung: &mut bool, _: NodeId, sound: Sound, _: &mut Outbox<Self>) {
        *has_rung |= sound == Sound::Ring;
    }
    fn on_timeout(&self, _: &mut bool, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, _: &mut bool, (): (), out: &mut Outbox<Self>) {
        out.send(NodeId(1), Sound::Ring);
        out.send(NodeId(1), Sound::Echo);
    }
    fn ignores(&self, _: NodeId, _: &bool, _: NodeId, sound: &Sound) -> bool {
        *sound == Sound::Echo
    }
}

#[test]
fn an_ignored_message_is_still_in_flight() {
    let scenario = Scenario::new("doorbell", Doorbell, 2)
        .client([(To::Node(NodeId(0)), ())])
        .lost_only_when_down()
        .invariant(Invariant::converges("silent", "It falls silent.", 2.s(), |_, nodes| {
            require(!nodes[1].state, "n1 hears the bell")
        }));
    let found = explore_and_compare(&scenario);
    assert_eq!(found.found[0].trace.len(), 3, "the sender, the ring, and its echo");
}

/// A node that counts one number per millisecond up to a last one. Each count postpones a deadline,
/// which therefore never fires.
#[data]
struct Counting {
    last: u32,
}

#[data(Copy)]
enum Counts {
    Next,
    Deadline,
}

impl Protocol for Counting {
    type State = u32;
    type Message = Nothing;
    type Timer = Counts;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer(Counts::Next, 1.ms());
        0
    }
    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_timeout(&self, number: &mut u32, timer: Counts, out: &mut Outbox<Self>) {
        if timer == Counts::Next {
            *number += 1;
            out.set_timer(Counts::Next, 1.ms());
            out.set_timer(Counts::Deadline, 5.ms());
        }
    }
}

#[test]
fn a_continuation_runs_for_two_hundred_thousand_events() {
    let explored = |last| {
        let scenario = Scenario::new("counting", Counting { last }, 1)
            .timer("counts", |_| true, splitbrain::settings::TimerBound::Times(1))
            .invariant(Invariant::converges(
                "ends",
                "It comes to the last.",
                600.s(),
                |protocol, nodes| require(nodes[0].state >= protocol.last, "it counts"),
            ));
        run_search(&scenario, &Limits::default())
    };
    let found = explored(200_000);
    assert!(matches!(found.verdict, Verdict::Holds { .. }), "{}", found.verdict);
    let found = explored(200_001);
    assert!(found.found.is_empty());
    assert!(matches!(found.verdict, Verdict::Inconclusive { .. }), "{}", found.verdict);
}
