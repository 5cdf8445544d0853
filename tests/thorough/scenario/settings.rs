//! A setting counts as set even if it equals its default, or follows another setting.

use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Goal, NodeId, Nothing, Outbox, Protocol, Scenario, Span, Units, data};

use super::rules::counter;

#[test]
fn check_repeats_inputs_on_request_beside_fault_kinds() {
    let config = SimulationConfig::default;
    for repeating in [
        config().repeats(true),
        config().fault_kinds(FaultKinds::NONE).repeats(true),
        config().repeats(true).fault_kinds(FaultKinds::NONE),
    ] {
        counter(1).simulation(repeating).check().assert_violates("small");
    }
    counter(1).simulation(config().fault_kinds(FaultKinds::NONE)).check().assert_holds();
}

#[test]
fn the_reason_is_the_text_of_the_predicate() {
    assert_eq!(counter(3).check().assert_violates("small").reason, "it is 3");
}

#[test]
fn all_kinds_of_fault_are_a_setting_however_they_are_given() {
    let by_field = SimulationConfig { kinds: Some(FaultKinds::ALL), ..SimulationConfig::default() };
    assert_eq!(counter(1).simulation(by_field).simulated_faults(), FaultKinds::ALL);
    assert!(!counter(1).simulated_faults().crashes);
}

/// Ticks once a second, and is ready after 100 ticks.
#[data(Saved)]
struct Slow;

impl Protocol for Slow {
    type State = u32;
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u32 {
        out.set_timer((), 1.s());
        0
    }
    fn on_message(&self, _: &mut u32, _: NodeId, message: Nothing, _: &mut Outbox<Self>) {
        match message {}
    }
    fn on_timeout(&self, ticks: &mut u32, (): (), out: &mut Outbox<Self>) {
        *ticks += 1;
        out.set_timer((), 1.s());
    }
}

#[test]
fn a_recovery_phase_of_any_length_is_a_deadline() {
    let simulate = |recovery: Option<Span>| {
        let ready = Goal::<Slow>::node("ready", "It is ready.", |node| node.state >= 100);
        let config = SimulationConfig::default().progress(ready);
        let config = recovery.into_iter().fold(config, |it, time| it.lasts(20.s(), time));
        Scenario::new("slow", Slow, 1).simulation(config).simulate(5, 1)
    };
    simulate(Some(20.s())).assert_violates("ready");
    simulate(Some(21.s())).assert_violates("ready");
    simulate(None).assert_holds();
}
