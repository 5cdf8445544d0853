//! Generates tests from the model. The crate must respond to each step as the model does.

use std::sync::LazyLock;

use serde_json::{Value as Json, from_value};
use splitbrain::conformance::{
    GeneratedTests, Response, Stimulus, System, TestStep, generate_tests,
};
use splitbrain::serde::de::DeserializeOwned;
use splitbrain_models::raft::{Input, Timer};

use crate::bridged::Bridged;
use crate::bridges::{BRIDGES, FAULTS, Setup};
use crate::convert::from_model;
use crate::model;
use crate::server::{leads, response, timer};

/// The number of states of each scenario that are searched for test cases.
const STATES: usize = 2_000;

static GENERATED: LazyLock<GeneratedTests> = LazyLock::new(|| {
    let scenarios = [
        model("election", &[]),
        model("replication", &[("crashes", 1)]),
        model("takeover", &[]),
        // It takes three elections for a candidate's log to be as long as a voter's, but older.
        model("rivals", &[("turns", 121)]),
        model("any-retry", &[]),
    ];
    let mut generated = generate_tests(&scenarios, STATES, &mut |_, _| None).expect("tests");
    // The crate reports only applied entries, so drop the model's other events.
    let steps = generated.suite.tests.iter_mut().flat_map(|test| &mut test.steps);
    for events in steps.filter_map(|step| step.expect.events.as_mut()) {
        events.retain(|event| event.get("applied").is_some());
    }
    generated
});

struct Cluster(Vec<Bridged>);

fn typed<T: DeserializeOwned>(value: &Json) -> T {
    from_value(value.clone()).expect("a value of the model")
}

impl System for Cluster {
    fn step(&mut self, step: &TestStep) -> Result<Response, String> {
        let node = &mut self.0[step.node.index()];
        let output = match &step.feed {
            Stimulus::Start | Stimulus::Restart => node.start(),
            Stimulus::Crash => return Ok(Response::default()),
            Stimulus::Receive { from, message } => {
                node.receive(from_model(*from, step.node, &typed(message)))
            }
            Stimulus::Timeout(fired) if typed::<Timer>(fired) == timer(&node.server) => {
                node.time_out()
            }
            Stimulus::Input(input) => match typed(input) {
                Input::Command(request) if leads(&node.server) => node.propose(&request),
                _ => return Err("only commands to a leader are supported".into()),
            },
            Stimulus::Timeout(_) | Stimulus::Tick | Stimulus::Wipe => {
                return Err("the crate does not support this step here".into());
            }
        };
        Ok(response(&node.server, &output))
    }
}

/// Returns the step and the differences of each failing test.
fn failures(setup: Setup) -> Vec<String> {
    let found = GENERATED.suite.replay(|_| Cluster(Bridged::cluster(setup)));
    let reports = found.into_iter().map(|mut divergence| {
        divergence.before.clear();
        divergence.to_string()
    });
    reports.collect()
}

#[test]
fn the_crate_passes_every_generated_test() {
    GENERATED.suite.assert_passes(|_| Cluster(Bridged::cluster(Setup::BRIDGED)));
    assert!(GENERATED.goals.iter().all(|(_, reached)| *reached), "{:?}", GENERATED.goals);
    assert_eq!((GENERATED.suite.tests.len(), GENERATED.suite.steps()), (117, 3_738));
}

#[test]
fn removing_a_bridge_is_detected() {
    for (bridge, _, symptom) in BRIDGES {
        let found = failures(Setup::BRIDGED.without(bridge));
        let as_listed = match symptom {
            Some(part) => found.iter().any(|failure| failure.contains(part)),
            None => found.is_empty(),
        };
        assert!(as_listed, "{bridge:?} should show {symptom:?}:\n{}", found.concat());
    }
}

#[test]
fn injected_bugs_are_detected() {
    for fault in FAULTS {
        let found = failures(Setup::BRIDGED.with(fault));
        assert!(found.iter().any(|failure| failure.contains("state.voted_for")), "{fault:?}");
    }
}
