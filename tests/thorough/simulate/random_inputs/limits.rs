//! A strategy neither hides that nothing was tested, nor gets a correct protocol accused.

use std::collections::BTreeSet;

use splitbrain::conformance::Log;
use splitbrain::proptest::prelude::*;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{assert_fixed, assert_fixed_with};
use splitbrain::*;
use test_support::engine::require;
use test_support::golden::{panic_message, pin};

use super::{brief, inputs, saved};

/// A server that answers each input at once.
#[data(Saved, Copy)]
enum Server {
    /// Its invariant allows only inputs below this.
    Limited(u32),
    AcceptsATenth,
    /// It accepts no input of its strategy.
    AcceptsLarge,
    AcceptsOne,
    /// Each client sends one input. With the flag, the invariant allows only two clients.
    OneEach(bool),
    /// Its strategy panics for its simplest value.
    Divides,
}

impl Protocol for Server {
    type State = Vec<u32>;
    type Message = u32;
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;

    fn random_inputs(&self) -> Option<RandomInputs<u32>> {
        let inputs = match self {
            Server::OneEach(_) => {
                let id = |client: ClientId, number| Just(u32::from(client.0) * 10 + number);
                RandomInputs::numbered(id).per_client(1)
            }
            Server::Divides => RandomInputs::new((0..100_000_u32).prop_map(|it| 1_000_000 / it)),
            _ => RandomInputs::new(0..1_000_u32),
        };
        Some(inputs.to([NodeId(0)]))
    }

    fn start(&self, _: &mut Outbox<Self>) -> Vec<u32> {
        Vec::new()
    }

    fn accepts(&self, _: NodeId, accepted: &Vec<u32>, input: &u32) -> bool {
        match self {
            Server::AcceptsATenth => input % 10 == 9,
            Server::AcceptsLarge => *input >= 1_000,
            Server::AcceptsOne => accepted.is_empty(),
            _ => true,
        }
    }

    fn on_input(&self, accepted: &mut Vec<u32>, input: u32, out: &mut Outbox<Self>) {
        if *self != Server::AcceptsATenth {
            accepted.push(input);
        }
        out.emit(input);
    }

    fn on_message(&self, _: &mut Vec<u32>, _: NodeId, _: u32, _: &mut Outbox<Self>) {}
}

fn scenario(server: Server) -> Scenario<Server> {
    let valid = Invariant::<Server>::node("valid", "", |server, _, node| {
        let accepted = &node.state;
        let is_valid = match *server {
            Server::Limited(limit) => accepted.iter().all(|input| *input < limit),
            Server::OneEach(is_small) => {
                let clients = BTreeSet::from_iter(accepted.iter().map(|input| input / 10));
                clients.len() == accepted.len() && !(is_small && accepted.len() == 3)
            }
            Server::Divides => accepted.is_empty(),
            _ => true,
        };
        require(is_valid, "an input is invalid")
    });
    Scenario::new("server", server, 1).invariant(valid)
}

#[track_caller]
fn assert_is_vacuous(scenario: &Scenario<Server>) {
    let simulated = scenario.simulate(20, 1).verdict;
    for verdict in [&scenario.check_using(&brief()).verdict, &simulated] {
        assert!(matches!(verdict, Verdict::Vacuous { .. }), "{verdict}");
    }
    pin(&simulated);
}

#[test]
fn a_client_samples_until_its_input_is_accepted() {
    let progress = SimulationConfig::default().progress(Goal::event("served", "", |_| true));
    scenario(Server::AcceptsATenth).simulation(progress).simulate(100, 1).assert_holds();
}

#[test]
fn a_check_without_an_accepted_input_is_vacuous_and_no_fix() {
    assert_is_vacuous(&scenario(Server::AcceptsLarge));
    let scripted = scenario(Server::AcceptsLarge).client([(To::Any, 1_000)]);
    scripted.explore().assert_holds();
    assert_is_vacuous(&scripted);

    let folder = saved(&scenario(Server::Limited(1)).explore(), "valid");
    assert_fixed_with(&folder, &[scenario(Server::Limited(1_000))], brief());
    let objection =
        panic_message(|| assert_fixed_with(&folder, &[scenario(Server::AcceptsLarge)], brief()));
    assert!(objection.contains("vacuous"), "{objection}");
}

#[test]
fn responds_is_vacuous_if_a_node_stays_busy() {
    let config = RecoveryConfig::default();
    let answered =
        Invariant::<Server>::responds("answered", "", config, |open, seen| match *seen {
            Observed::Input { input, .. } => open.open(*input),
            Observed::Event { event, .. } => open.close(event),
            _ => {}
        });
    scenario(Server::Limited(1_000))
        .invariant(answered.clone())
        .check_using(&brief())
        .assert_holds();

    let busy = scenario(Server::AcceptsOne).invariant(answered);
    assert_is_vacuous(&busy);
    assert_is_vacuous(&busy.client([(To::Any, 1), (To::Any, 2)]));
}

#[test]
fn shrinking_gives_no_client_more_inputs_than_a_run_does() {
    for seed in 1..=10 {
        let checked = scenario(Server::OneEach(true)).simulate(100, seed);
        let mut found = inputs(&checked);
        found.sort();
        assert_eq!(found, [0, 10, 20]);
        assert_fixed_with(saved(&checked, "valid"), &[scenario(Server::OneEach(false))], brief());
    }
}

#[test]
fn the_verdict_describes_the_shrunk_trace() {
    let small = Invariant::<Server>::node("small", "", |_, _, node| {
        require(node.state.iter().all(|input| *input < 500), format!("it has {:?}", node.state))
    });
    let scenario = scenario(Server::Limited(1_000)).invariant(small);
    let scripted = scenario.clone().client([(To::Any, 1)]);
    for checked in [scenario.explore(), scenario.simulate(20, 1), scripted.check_using(&brief())] {
        assert_eq!(checked.verdict.to_string(), "violated: small: it has [500]");
    }
}

#[test]
fn a_strategy_that_panics_in_shrinking_loses_no_violation() {
    scenario(Server::Divides).simulate(20, 1).assert_violates("valid");
}

#[test]
fn the_check_of_a_fix_after_a_prefix_samples_the_strategy() {
    let first = Step::new(NodeId(0), Act::Input { client: ClientId(0), input: 0 });
    let after = |limit| scenario(Server::Limited(limit)).after("an input", vec![first.clone()]);
    let folder = saved(&after(1).explore(), "valid");
    let message = panic_message(|| assert_fixed(&folder, &[after(995)]));
    assert!(message.contains("another run still violates `valid`"), "{message}");
}

#[test]
fn a_log_that_needs_an_unlogged_input_of_the_strategy_is_undecided() {
    let check = |text| scenario(Server::Limited(1_000)).check_log(&Log::new("log", text));
    check("{\"node\":0,\"input\":5}\n{\"node\":0,\"event\":5}").assert_conforms();
    let verdict = check("{\"node\":0,\"event\":5}").verdict;
    assert!(matches!(verdict, Verdict::Inconclusive { .. }), "{verdict}");
}

#[test]
fn a_byzantine_target_is_an_error_beside_a_script_too() {
    let mut two = scenario(Server::Limited(1_000)).client([(To::Any, 1)]);
    two.nodes = 2;
    pin(&two.with_byzantine([(NodeId(0), vec![1])]).validate().unwrap_err());
}
