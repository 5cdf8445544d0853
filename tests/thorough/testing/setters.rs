//! The setters that remove a setting of a scenario, and those that limit a simulation.

use std::cell::Cell;
use std::time::Duration;

use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::SimulationOptions;
use splitbrain::{
    Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, Units, Verdict, data, violated,
};

/// A node that records the order of one message, one timeout and its inputs.
#[data(Saved)]
struct Recorder;

impl Protocol for Recorder {
    type State = String;
    type Message = ();
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> String {
        out.send(out.me(), ());
        out.set_timer((), 1.s());
        String::new()
    }

    fn on_message(&self, order: &mut String, _: NodeId, (): (), _: &mut Outbox<Self>) {
        order.push('m');
    }

    fn on_timeout(&self, order: &mut String, (): (), _: &mut Outbox<Self>) {
        order.push('t');
    }

    fn on_input(&self, order: &mut String, (): (), _: &mut Outbox<Self>) {
        order.push('i');
    }
}

fn recorder() -> Scenario<Recorder> {
    Scenario::new("recorder", Recorder, 1)
}

fn states(scenario: &Scenario<Recorder>) -> usize {
    scenario.explore().covered.states
}

/// The number of prefixes of all orders of two steps, and of three.
const TWO_STEPS: usize = 1 + 2 + 2;
const THREE_STEPS: usize = 1 + 3 + 6 + 6;

#[test]
fn a_constraint_can_be_removed() {
    let bounded = recorder().node_constraint("one step", |_, _, node| node.state.len() <= 1);
    assert_eq!(states(&bounded), 3);
    assert_eq!(states(&bounded.without_constraint()), TWO_STEPS);
}

#[test]
fn timing_assumptions_can_be_removed() {
    let timed = recorder().timers_wait_for("the message is faster", |()| true, |_, _| true);
    assert_eq!(states(&timed), 3);
    assert_eq!(states(&timed.without_timing_assumptions()), TWO_STEPS);
}

#[test]
fn an_input_guard_and_clients_can_be_removed() {
    let guarded = recorder().client([(To::Any, ())]).input_guard(|_, _, ()| false);
    assert_eq!(states(&guarded), TWO_STEPS);

    let unguarded = guarded.without_input_guard();
    assert_eq!(states(&unguarded), THREE_STEPS);
    assert_eq!(states(&unguarded.without_clients()), TWO_STEPS);
}

#[test]
fn the_settings_of_simulation_can_be_read() {
    let scenario = recorder().simulation(SimulationConfig::default().lasts(3.s(), 7.s()));
    assert_eq!(scenario.simulation_config().recovery_phase, Some(7.s()));
}

#[test]
fn a_simulation_stops_at_its_time_limit() {
    let options = SimulationOptions::new(100_000_000, 1).time(Duration::from_millis(10));
    let verdict = recorder().simulate_using(&options).verdict;
    assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{verdict}");
}

#[test]
fn one_thread_makes_the_same_runs_on_the_calling_thread() {
    thread_local!(static IS_CALLER: Cell<bool> = const { Cell::new(false) });
    IS_CALLER.set(true);
    let local = Invariant::node("local", "Runs stay on this thread.", |_, _, _| {
        if IS_CALLER.get() { Ok(()) } else { violated("this is another thread") }
    });
    let options = |threads| SimulationOptions::new(300, 1).threads(threads);

    let serial = recorder().invariant(local).simulate_using(&options(1));
    serial.assert_holds();

    let parallel = recorder().simulate_using(&options(3));
    assert_eq!(serial.covered.steps, parallel.covered.steps);
}
