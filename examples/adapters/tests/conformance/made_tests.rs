//! The model makes tests, and the crate must answer each step as the model does.

use std::sync::LazyLock;

use serde_json::{Value as Json, from_value};
use splitbrain::conformance::{Covering, Response, Stimulus, System, TestStep, cover};
use splitbrain::serde::de::DeserializeOwned;
use splitbrain_models::raft::{Input, Timer};

use crate::bridged::Bridged;
use crate::bridges::{BRIDGES, FAULTS, Setup};
use crate::model;
use crate::server::{leads, response, timer};
use crate::words::of_words;

/// So many states of each scenario are searched for cases.
const STATES: usize = 2_000;

static MADE: LazyLock<Covering> = LazyLock::new(|| {
    let scenarios = [
        model("election", &[]),
        model("replication", &[("crashes", 1)]),
        model("takeover", &[]),
        // Only a third election has a candidate whose log is as long as a voter's, and older.
        model("rivals", &[("turns", 121)]),
        model("any-retry", &[]),
    ];
    let mut made = cover(&scenarios, STATES, &mut |_, _| None).expect("tests");
    // Of the model's events, the crate tells only what it applies.
    let steps = made.suite.tests.iter_mut().flat_map(|test| &mut test.steps);
    for events in steps.filter_map(|step| step.expect.events.as_mut()) {
        events.retain(|event| event.get("applied").is_some());
    }
    made
});

struct Cluster(Vec<Bridged>);

fn typed<T: DeserializeOwned>(value: &Json) -> T {
    from_value(value.clone()).expect("a value of the model")
}

impl System for Cluster {
    fn step(&mut self, step: &TestStep) -> Result<Response, String> {
        let node = &mut self.0[step.node.index()];
        let did = match &step.feed {
            Stimulus::Start | Stimulus::Restart => node.start(),
            Stimulus::Crash => return Ok(Response::default()),
            Stimulus::Receive { from, message } => {
                node.receive(of_words(*from, step.node, &typed(message)))
            }
            Stimulus::Timeout(fired) if typed::<Timer>(fired) == timer(&node.server) => {
                node.time_out()
            }
            Stimulus::Input(input) => match typed(input) {
                Input::Command(request) if leads(&node.server) => node.propose(&request),
                _ => return Err("only a leader is asked, and only for commands".into()),
            },
            Stimulus::Timeout(_) | Stimulus::Tick | Stimulus::Wipe => {
                return Err("that cannot happen to the crate now".into());
            }
        };
        Ok(response(&node.server, &did))
    }
}

/// The step and the differences of each test that fails.
fn failures(setup: Setup) -> Vec<String> {
    let found = MADE.suite.replay(|_| Cluster(Bridged::cluster(setup)));
    let told = found.into_iter().map(|mut divergence| {
        divergence.before.clear();
        divergence.to_string()
    });
    told.collect()
}

#[test]
fn the_crate_passes_every_test_to_its_end() {
    MADE.suite.assert_passes(|_| Cluster(Bridged::cluster(Setup::BRIDGED)));
    assert!(MADE.goals.iter().all(|(_, reached)| *reached), "{:?}", MADE.goals);
    assert_eq!((MADE.suite.tests.len(), MADE.suite.steps()), (117, 3_738));
}

#[test]
fn they_fail_without_a_bridge() {
    for (bridge, _, shows) in BRIDGES {
        let found = failures(Setup::BRIDGED.without(bridge));
        let as_listed = match shows {
            Some(part) => found.iter().any(|failure| failure.contains(part)),
            None => found.is_empty(),
        };
        assert!(as_listed, "{bridge:?} should show {shows:?}:\n{}", found.concat());
    }
}

#[test]
fn they_fail_with_a_fault() {
    for fault in FAULTS {
        let found = failures(Setup::BRIDGED.with(fault));
        assert!(found.iter().any(|failure| failure.contains("state.voted_for")), "{fault:?}");
    }
}
