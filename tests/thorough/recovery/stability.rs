//! `Invariant::stabilizes`, on a failure detector that suspects after three missed heartbeats.

use splitbrain::settings::TimerBound;
use splitbrain::{
    Invariant, NodeId, Nothing, Outbox, Protocol, RecoveryConfig, Scenario, Units, data, violated,
};
use test_support::golden::pin_case;

use super::{
    CRASH, CRASH_AND_RESTART, HOLDS, INCONCLUSIVE, VIOLATED, explore_and_compare, saved_diagram,
};

const SENDER: NodeId = NodeId(0);
const MONITOR: NodeId = NodeId(1);

/// The delays are ranges of milliseconds.
#[data(Saved, Copy)]
struct Detector {
    heartbeat: (u64, u64),
    tick: (u64, u64),
    /// The monitor counts heartbeats up to this number.
    max_heard: u64,
    /// The heartbeat with this number is a second late.
    late: Option<u64>,
}

const DETECTOR: Detector =
    Detector { heartbeat: (100, 100), tick: (100, 100), max_heard: 0, late: None };

#[data(Default)]
struct State {
    missed: u8,
    heard: u64,
    sent: u64,
}

impl Detector {
    fn set_timer(&self, out: &mut Outbox<Self>) {
        let (least, most) = if out.me() == SENDER { self.heartbeat } else { self.tick };
        out.set_timer((), least.ms()..most.ms());
    }

    fn scenario(self) -> Scenario<Detector> {
        Scenario::new("detector", self, 2)
            .timer("timeouts", |_| true, TimerBound::Times(1))
            .invariant(Invariant::<Detector>::stabilizes(
                "trusted",
                "Eventually the sender is never suspected.",
                RecoveryConfig::default(),
                2.s(),
                |_, nodes| match nodes[MONITOR.index()].state.missed {
                    3 => violated("n1 suspects n0"),
                    _ => Ok(()),
                },
            ))
    }
}

impl Protocol for Detector {
    type State = State;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        self.set_timer(out);
        State::default()
    }

    fn on_timeout(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        self.set_timer(out);
        if out.me() == MONITOR {
            state.missed = 3.min(state.missed + 1);
            return;
        }
        out.send(MONITOR, ());
        if Some(state.sent) < self.late {
            state.sent += 1;
            if Some(state.sent) == self.late {
                out.set_timer((), 1.s());
            }
        }
    }

    fn on_message(&self, state: &mut State, _: NodeId, (): (), _: &mut Outbox<Self>) {
        state.missed = 0;
        state.heard = self.max_heard.min(state.heard + 1);
    }
}

#[test]
fn the_detector_is_stable_unless_three_ticks_fit_between_two_heartbeats() {
    for (heartbeat, tick, expected) in [
        ((100, 100), (100, 100), HOLDS),
        ((199, 199), (100, 100), HOLDS),
        ((200, 200), (100, 100), VIOLATED),
        ((50, 179), (90, 110), HOLDS),
        ((50, 180), (90, 110), VIOLATED),
        ((10, 10), (1_000, 1_000), HOLDS),
        ((1_000, 1_000), (10, 10), VIOLATED),
        // Ticks without a delay keep time from passing.
        ((100, 100), (0, 0), INCONCLUSIVE),
    ] {
        let verdict =
            explore_and_compare(&Detector { heartbeat, tick, ..DETECTOR }.scenario()).verdict;
        assert_eq!(verdict.exit_code(), expected, "{heartbeat:?} {tick:?}: {verdict}");
    }
}

#[test]
fn both_engines_show_the_loop_in_which_the_predicate_is_lost() {
    let scenario = Detector { heartbeat: (300, 300), ..DETECTOR }.scenario();
    for (engine, checked) in
        [("explored", scenario.explore()), ("simulated", scenario.simulate(5, 1))]
    {
        pin_case(&engine, &saved_diagram(&checked));
    }
}

#[test]
fn one_late_loss_is_no_violation() {
    let scenario = Detector { late: Some(5), ..DETECTOR }.scenario().faults(CRASH_AND_RESTART);
    pin_case(&"verdict", &explore_and_compare(&scenario).verdict.to_string());
    scenario.explore().assert_holds();
    scenario.simulate(20, 1).assert_holds();
}

#[test]
fn a_predicate_that_stays_false_is_violated() {
    let scenario = DETECTOR.scenario().faults(CRASH).may_crash([SENDER]);
    scenario.explore().assert_violates("trusted");
    scenario.simulate(20, 1).assert_violates("trusted");
}

#[test]
fn a_counter_that_grows_after_recovery_is_named() {
    let counting = Detector { max_heard: u64::MAX, ..DETECTOR };
    counting.scenario().simulate(5, 1).assert_holds();
    let unstable = Detector { heartbeat: (300, 300), ..counting }.scenario();
    for checked in [counting.scenario().explore(), unstable.simulate(1, 1)] {
        assert_eq!(checked.verdict.exit_code(), INCONCLUSIVE);
        assert_eq!(checked.facts().undecided_runs[0].growing, ["`heard` of n1"]);
    }
}

/// Counts with an event in each step, so that none is folded, and then alternates between two values.
#[data(Saved)]
struct Wanderer;

impl Protocol for Wanderer {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = u32;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 10.ms());
        0
    }

    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_timeout(&self, count: &mut u32, (): (), out: &mut Outbox<Self>) {
        *count = if *count == 90 { 89 } else { *count + 1 };
        out.emit(*count);
        out.set_timer((), 10.ms());
    }
}

#[test]
fn the_middle_of_a_long_way_to_the_loop_is_omitted() {
    let config = RecoveryConfig { timeouts: 200, ..RecoveryConfig::default() };
    let stable =
        Invariant::<Wanderer>::stabilizes("top", "It stays at 90.", config, 2.s(), |_, nodes| {
            if nodes[0].state == 90 { Ok(()) } else { violated("it is lower") }
        });
    let checked = Scenario::new("wanderer", Wanderer, 1).invariant(stable).explore();
    let diagram = checked.diagram().expect("a violation").to_text();
    assert!(diagram.contains("73 steps not shown") && diagram.lines().count() < 30, "{diagram}");
}
