//! The scripts of a scenario that also generates requests.

use splitbrain::simulate::SimulationConfig;
use splitbrain::strategies::Just;
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::*;
use test_support::engine::require;

/// A store that loses its data if it is reconfigured too often.
#[data(Saved)]
struct Store {
    safe_changes: u8,
    has_strategy: bool,
}

#[data(Saved, Copy)]
enum Input {
    Write,
    Reconfigure,
}

#[data(Default)]
struct State {
    is_written: bool,
    changes: u8,
    restarts: u8,
}

impl Protocol for Store {
    type State = State;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Input;
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State::default()
    }

    fn restart(&self, crashed: &State, _: &mut Outbox<Self>) -> State {
        State { restarts: crashed.restarts.saturating_add(1), ..crashed.clone() }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        match input {
            Input::Write => {
                state.is_written = true;
                out.emit(());
            }
            Input::Reconfigure => state.changes = state.changes.saturating_add(1),
        }
    }

    fn on_message(&self, _: &mut State, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn random_inputs(&self) -> Option<RandomInputs<Input>> {
        self.has_strategy.then(|| RandomInputs::new(Just(Input::Reconfigure)))
    }
}

const FRAGILE: Store = Store { safe_changes: 0, has_strategy: false };
const ROBUST: Store = Store { safe_changes: 1, ..FRAGILE };

fn writers() -> SimulationConfig<Store> {
    let write = |_: &Store, _, number| (number < 3).then_some((To::Any, Input::Write));
    SimulationConfig::default().clients(2, write)
}

fn store(protocol: Store, scripted: Input, config: SimulationConfig<Store>) -> Scenario<Store> {
    let kept = Invariant::<Store>::node("kept", "No data is lost.", |store, _, node| {
        require(node.state.changes <= store.safe_changes, "it is lost")
    });
    Scenario::new("store", protocol, 1)
        .client([(To::Any, scripted)])
        .simulation(config)
        .invariant(kept)
}

fn advises_strategy(checked: &Checked<Store>) -> bool {
    checked.to_string().contains("Protocol::random_inputs")
}

#[test]
fn a_script_is_sent_although_requests_are_generated() {
    let operations = SimulationConfig::default().operations(2, &["write"], 1, |_, sampled| {
        (sampled.number < 3).then_some((To::Any, Input::Write))
    });
    for config in [SimulationConfig::default(), writers(), operations] {
        let checked = store(FRAGILE, Input::Reconfigure, config).simulate(20, 1);
        assert_eq!(checked.assert_violates("kept").steps.len(), 1);
    }
}

#[test]
fn a_check_sends_it_with_more_faults_than_its_search_has() {
    let steady = Invariant::<Store>::node("steady", "A change survives.", |_, _, node| {
        require(node.state.changes == 0 || node.state.restarts < 2, "it does not")
    });
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let scenario = store(ROBUST, Input::Reconfigure, writers()).faults(faults).invariant(steady);

    let options = CheckOptions::new().budget(0.02).no_warnings();
    scenario.check_using(&options).assert_violates("steady");
    scenario.check_using(&options.no_simulation()).assert_holds();
}

#[test]
fn a_pass_says_that_the_two_never_meet() {
    let apart = Invariant::<Store>::node("apart", "Not both happen.", |_, _, node| {
        require(node.state.changes == 0 || !node.state.is_written, "they do")
    });
    let scenario = store(ROBUST, Input::Reconfigure, writers()).invariant(apart);

    let options = CheckOptions::new().budget(0.002);
    for checked in [scenario.simulate(20, 1), scenario.check_using(&options)] {
        checked.assert_holds();
        assert!(advises_strategy(&checked), "{checked}");
    }
}

#[test]
fn a_script_that_the_generator_also_sends_needs_no_note() {
    let checked = store(FRAGILE, Input::Write, writers()).simulate(20, 1);
    checked.assert_holds();
    assert!(!advises_strategy(&checked), "{checked}");
}

#[test]
fn the_settings_for_generated_requests_do_not_repeat_a_script() {
    let written = Goal::event("written", "A write succeeds.", |(): &()| true);
    let endless = SimulationConfig::default().clients(1, |_, _, _| Some((To::Any, Input::Write)));
    let endless = endless.lasts(1.s(), 1.s());
    for config in [endless.clone().progress(written), endless.answered(|()| None)] {
        let checked = store(ROBUST, Input::Reconfigure, config).simulate(20, 1);
        assert!(!matches!(checked.verdict, Verdict::Violated { .. }), "{checked}");
    }
}

#[test]
fn a_strategy_that_the_generator_replaces_stays_unused() {
    let protocol = Store { has_strategy: true, ..ROBUST };
    store(protocol, Input::Reconfigure, writers()).simulate(20, 1).assert_holds();
}
