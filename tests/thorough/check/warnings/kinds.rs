//! Each kind of warning is given if it applies, and only then.

use splitbrain::adapters::{Machine, Replayed};
use splitbrain::report::Note;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{WarningKind, assert_fixed};
use splitbrain::*;
use test_support::engine::require;
use test_support::golden::{pin, pin_panic};
use test_support::protocols::counter::{
    CLIENT, Flaw, SERVER, answered, counted, scenario, unchecked,
};

use super::{assert_replays, brief, kinds, warning};

#[test]
fn a_correct_protocol_with_a_complete_scenario_has_no_warning() {
    let options = brief().knockouts().deny_warnings();
    scenario(None).check_using(&options).assert_holds();
}

#[test]
fn a_failure_has_no_warning() {
    let checked = unchecked(Some(Flaw::NeverRetries)).invariant(answered()).check_using(&brief());
    checked.assert_violates("answered");
    assert_eq!(kinds(&checked), []);
}

#[test]
fn requests_need_a_property_on_progress() {
    let checked = unchecked(None).invariant(counted()).check_using(&brief());
    assert_eq!(kinds(&checked), [WarningKind::NoProgress]);
    pin(&checked.warnings()[0]);
}

#[test]
fn a_timer_that_is_only_cancelled_is_not_reported_as_set() {
    let lossless = scenario(Some(Flaw::NeverRetries)).faults(Faults::NONE);
    for options in [brief(), brief().no_simulation()] {
        let checked = lossless.check_using(&options);
        checked.assert_holds();
        assert!(!checked.facts().notes.iter().any(|note| matches!(note, Note::UnfiredTimers(_))));
        let unset = warning(&checked, WarningKind::UnsetTimer);
        assert_eq!(unset.timers(), ["Retry"]);
        pin(unset);
    }
}

#[test]
fn a_script_is_sent_twice_unless_inputs_occur_once() {
    let flawed = scenario(Some(Flaw::ReusesIds));
    let checked = flawed.check_using(&brief());
    checked.assert_holds();
    assert_eq!(kinds(&checked), [WarningKind::RepeatedInputs]);
    pin(&checked.warnings()[0]);
    pin(&checked.warnings()[0].diagram().unwrap().to_text());
    assert_fixed(assert_replays(&checked.warnings()[0], &flawed), &[scenario(None)]);

    assert_eq!(kinds(&flawed.check_using(&brief().repeats(false))), []);
    let once = flawed.simulation(SimulationConfig::default().repeats(false));
    assert_eq!(kinds(&once.check_using(&brief())), []);
}

#[test]
fn an_excluded_node_crashes() {
    let flawed = scenario(Some(Flaw::ForgetsIds));
    let checked = flawed.check_using(&brief());
    checked.assert_holds();
    assert_eq!(kinds(&checked), [WarningKind::ExcludedCrash]);
    assert_eq!(checked.warnings()[0].nodes(), [CLIENT]);
    pin(&checked.warnings()[0]);
    assert_fixed(assert_replays(&checked.warnings()[0], &flawed), &[scenario(None)]);

    // That is what the advice leads to.
    flawed.may_crash([CLIENT, SERVER]).check_using(&brief()).assert_violates("counted");
}

#[test]
fn an_input_must_be_accepted_again_unless_nodes_stay_down() {
    let safe = |flaw| unchecked(flaw).invariant(counted());
    let flawed = safe(Some(Flaw::NeverRetries));
    let checked = flawed.check_using(&brief());
    checked.assert_holds();
    let stuck = warning(&checked, WarningKind::StuckInput);
    pin(stuck);
    assert_fixed(assert_replays(stuck, &flawed), &[safe(None)]);

    let stays_down = safe(None).faults(Faults { crashes: 1, ..Faults::NONE });
    assert_eq!(kinds(&stays_down.check_using(&brief())), [WarningKind::NoProgress]);
}

/// Only the first node takes commands, and it takes each once.
#[data(Saved)]
struct Leader;

impl Protocol for Leader {
    type State = u8;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u8;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }

    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn accepts(&self, me: NodeId, last: &u8, command: &u8) -> bool {
        me == NodeId(0) && (*command == 0 || *command == last + 1)
    }

    fn on_input(&self, last: &mut u8, command: u8, _: &mut Outbox<Self>) {
        *last = command.max(*last);
    }
}

#[test]
fn neither_a_follower_nor_an_input_that_is_valid_once_is_stuck() {
    let few = Invariant::<Leader>::node("few", "", |_, _, node| require(node.state < 3, "many"));
    let scenario = Scenario::new("leader", Leader, 3).invariant(few);
    let checked = scenario.client([0, 1, 2].map(|it| (To::Any, it))).check_using(&brief());
    assert_eq!(kinds(&checked), [WarningKind::NoProgress]);
}

#[test]
fn a_knockout_that_no_property_notices_is_reported_on_request() {
    let lossless = scenario(None).faults(Faults::NONE);
    assert_eq!(kinds(&lossless.check_using(&brief())), []);
    let checked = lossless.check_using(&brief().knockouts());
    assert_eq!(kinds(&checked), [WarningKind::UnneededTimer]);
    assert_eq!(checked.warnings()[0].timers(), ["Retry"]);
    pin(&checked.warnings()[0]);

    let checked = unchecked(None).invariant(answered()).check_using(&brief().knockouts());
    assert_eq!(kinds(&checked), [WarningKind::UnneededState]);
    assert_eq!(checked.warnings()[0].nodes(), [SERVER]);
    pin(&checked.warnings()[0]);
}

#[test]
fn a_warning_can_be_allowed_by_name_or_fail_the_test() {
    let (flawed, strict) = (scenario(Some(Flaw::ReusesIds)), brief().deny_warnings());
    let denied = flawed.check_using(&strict);
    assert!(denied.verdict.holds());
    pin_panic(|| denied.assert_holds());
    pin_panic(|| denied.assert_no_violation());

    assert_eq!(kinds(&flawed.check_using(&brief().allow("no-progress"))), kinds(&denied));
    flawed.check_using(&strict.allow("repeated-inputs")).assert_holds();
    assert_eq!(kinds(&flawed.check_using(&brief().no_warnings())), []);
    pin_panic(|| brief().allow("repeated-input"));
}

/// Accepts a third request, although it has room for two.
struct Slots(u8);

impl Machine for Slots {
    type Start = ();
    type Event = ();
    type Answer = ();
    type View = u8;

    fn start((): &()) -> Slots {
        Slots(0)
    }
    fn step(&mut self, (): &()) {
        self.0 += 1;
    }
    fn view(&self) -> u8 {
        self.0
    }
}

#[data(Saved)]
struct Adapter;

impl Protocol for Adapter {
    type State = Replayed<Slots>;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Self::State {
        Replayed::new(())
    }
    fn on_message(&self, _: &mut Self::State, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, slots: &mut Self::State, (): (), _: &mut Outbox<Self>) {
        slots.step(());
    }
}

#[test]
fn an_adapter_gets_short_checks() {
    let fits =
        Invariant::<Adapter>::node("fits", "", |_, _, it| require(*it.state.view() < 3, "no"));
    let scenario = Scenario::new("slots", Adapter, 1).client([(To::Any, ()); 2]).invariant(fits);
    let checked = scenario.check_using(&brief());
    assert_replays(warning(&checked, WarningKind::RepeatedInputs), &scenario);
}
