//! A confirmed trace within the scenario is a violation.

use super::*;

/// Picks a random port, which can be 0.
#[data(Saved)]
struct Port;

impl Protocol for Port {
    type State = u32;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        1
    }
    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, port: &mut u32, request: u32, out: &mut Outbox<Self>) {
        *port = 65_535 - out.sample(65_536);
        out.emit(request)
    }
}

#[test]
fn a_proof_with_samples_does_not_end_the_simulation() {
    let valid = Invariant::<Port>::node("valid", "", |_, _, node| {
        require(node.state != 0, "the port is 0")
    });
    let scenario = Scenario::new("port", Port, 1).client([(at(0), 1)]).goal(any_event());
    let scenario = scenario.invariant(answered()).invariant(valid);
    scenario.check_using(&options().no_warnings()).assert_violates("valid");
}

/// Fails with one of many random numbers, which no search samples.
#[data(Saved)]
struct Rare;

impl Protocol for Rare {
    type State = ();
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_message(&self, _: &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, _: &mut (), request: u32, out: &mut Outbox<Self>) {
        assert!(out.sample(500) != 1, "bad luck");
        out.emit(request)
    }
}

#[test]
fn a_trace_of_a_short_check_within_the_scenario_is_a_violation() {
    let scenario = Scenario::new("rare", Rare, 1).client([(at(0), 1)]).goal(any_event());
    let few_runs = options().runs(1);
    scenario.check_using(&few_runs.clone().no_warnings()).assert_holds();
    for checked in [scenario.check_using(&few_runs), sample(&scenario, 10)] {
        assert!(checked.warnings().is_empty());
        assert!(checked.facts().notes[0].to_string().contains("short checks"));
        assert_eq!(checked.assert_violates("no-panic").steps.len(), 1);
        let folder = keep("rare", checked, "no-panic");
        splitbrain::testing::assert_reproduces(&folder, std::slice::from_ref(&scenario));
    }
}

/// Answers, and refuses requests until the store has confirmed. It never retries.
#[data(Saved)]
struct WriteBehind;

impl Protocol for WriteBehind {
    type State = bool;
    type Message = ();
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }
    fn accepts(&self, _: NodeId, busy: &bool, _: &u32) -> bool {
        !busy
    }
    fn on_input(&self, busy: &mut bool, request: u32, out: &mut Outbox<Self>) {
        *busy = true;
        out.emit(request);
        out.send(NodeId(1), ())
    }
    fn on_message(&self, busy: &mut bool, from: NodeId, _: (), out: &mut Outbox<Self>) {
        if out.me() == NodeId(1) { out.send(from, ()) } else { *busy = false }
    }
}

#[test]
fn the_advice_on_a_refusal_names_no_property_that_the_scenario_has() {
    let scenario = Scenario::new("behind", WriteBehind, 2).client([(at(0), 1), (at(0), 2)]);
    let checked = check(&scenario.faults(DROP).goal(any_event()).invariant(answered()));
    checked.assert_holds();
    let is_stuck = |warning: &&splitbrain::testing::Warning| warning.kind().name() == "stuck-input";
    let advice = checked.warnings().iter().find(is_stuck).unwrap().advice();
    assert!(advice.contains("retry") && !advice.contains("responds"), "{advice}");
}
