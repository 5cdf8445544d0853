//! Validates the crate's logs against the model: everything with bridges, and terms, votes and log
//! positions without them.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::{Value as Json, json};
use splitbrain::Verdict;
use splitbrain::conformance::{Log, LogReport, Response, Stimulus};
use splitbrain_models::raft::Timer;

use crate::bridges::{BRIDGES, FAULTS, Fault, Setup};
use crate::model;
use crate::run::{Step, run};

pub const SEEDS: Range<u64> = 0..20;

/// Checks a log that has every cause, message, applied entry and state, so nothing is inferred.
fn check_full_log(steps: &[Step]) -> LogReport {
    let lines = steps.iter().map(|(node, cause, output)| output.to_log(*node, cause, None));
    let log = Log::new("log", lines.collect::<String>());
    model("storm", &[]).check_log(&log.always("receive,timeout,input,send,event:applied"))
}

/// Checks a log that has only election timeouts, inputs, crashes, restarts and state changes. It
/// omits the commit index, and the role if that equals `hidden`.
fn check_state_log(steps: &[Step], hidden: Option<&str>) -> LogReport {
    let mut text = String::new();
    let mut last_logged = BTreeMap::new();
    for (node, cause, output) in steps {
        let mut state = output.state.clone();
        if let Some(Json::Object(fields)) = &mut state {
            fields.retain(|name, value| {
                name != "commit" && hidden.is_none_or(|hidden| value != hidden)
            });
        }
        let changed = last_logged.insert(node, state.clone()).as_ref() != Some(&state);
        let is_guessed = matches!(cause, Stimulus::Receive { .. })
            || *cause == Stimulus::Timeout(json!(Timer::Heartbeat));
        if !is_guessed {
            text += &Response { state, ..Response::default() }.to_log(*node, cause, None);
        } else if changed {
            text += &format!("{}\n", json!({"node": node, "state": state}));
        }
    }
    model("storm", &[]).check_log(&Log::new("log", text).always("input").effort(500))
}

/// The crate's candidate steps down when a majority refuses it, and the model's does not.
const HIDDEN_ROLE: Option<&str> = Some("Follower");

/// Returns whether the search stops at a line whose report contains `part`.
fn stops_at(checked: &LogReport, part: &str) -> bool {
    checked.mismatch.as_ref().is_some_and(|mismatch| {
        let nearest = &mismatch.could[0];
        let differences = nearest.differences.iter().map(ToString::to_string);
        differences
            .chain([mismatch.text.clone(), nearest.to_string()])
            .any(|text| text.contains(part))
    })
}

/// Returns whether the model refutes one of the logs, with a report that contains `part`.
fn is_refuted(setup: Setup, part: &str) -> bool {
    let mut all = SEEDS.map(|seed| check_full_log(&run(setup, seed)));
    // A log that may show a crash between two writes of one step is inconclusive.
    let is_torn =
        |checked: &LogReport| checked.untried.iter().any(|text| text.contains("part of a step"));
    let found = all.find(|checked| stops_at(checked, part) && !is_torn(checked));
    found.inspect(|checked| _ = checked.assert_does_not_conform()).is_some()
}

#[test]
fn logs_conform_with_all_bridges() {
    let (mut lines, mut all_steps) = (0, 0);
    for seed in SEEDS {
        let steps = run(Setup::BRIDGED, seed);
        let max = |field| {
            steps
                .iter()
                .filter_map(|(.., output)| output.state.as_ref()?.get(field)?.as_u64())
                .max()
        };
        assert!(max("term") >= Some(10), "seed {seed}");
        assert!(max("commit") >= Some(5), "seed {seed}");
        assert!(steps.iter().filter(|step| step.1 == Stimulus::Crash).count() >= 5, "seed {seed}");

        let checked = check_full_log(&steps);
        checked.assert_conforms();
        assert_eq!((&checked.guessed, &checked.notes), (&vec![], &vec![]), "{checked}");
        lines += checked.explained;
        all_steps += checked.steps;
    }
    assert_eq!((lines, all_steps), (16_406, 7_112));
}

#[test]
fn removing_a_bridge_is_detected() {
    for (bridge, symptom, _) in BRIDGES {
        let setup = Setup::BRIDGED.without(bridge);
        match symptom {
            Some(part) => assert!(is_refuted(setup, part), "{bridge:?} should show {part}"),
            None => SEEDS.for_each(|seed| check_full_log(&run(setup, seed)).assert_conforms()),
        }
    }
}

#[test]
fn injected_bugs_are_detected() {
    for fault in FAULTS {
        assert!(is_refuted(Setup::BRIDGED.with(fault), "state.voted_for"), "{fault:?}");
    }
}

/// The search must infer every message here, and does not always find a matching run.
#[test]
fn without_bridges_most_state_logs_conform_and_none_is_refuted() {
    let mut lines = 0;
    let mut undecided = Vec::new();
    for seed in SEEDS {
        let checked = check_state_log(&run(Setup::BARE, seed), HIDDEN_ROLE);
        if matches!(checked.verdict, Verdict::Inconclusive { .. }) {
            undecided.push(seed);
            continue;
        }
        checked.assert_conforms();
        assert!(checked.notes.is_empty(), "{checked}");
        lines += checked.explained;
    }
    assert_eq!((lines, undecided), (1_624, vec![12, 13, 14, 16, 17, 18, 19]));
}

/// These logs have too little detail to be refuted, so the search only stops making progress.
#[test]
fn without_bridges_the_search_stops_at_a_forgotten_vote_and_at_a_candidate_that_gives_up() {
    let forgetful = check_state_log(&run(Setup::BARE.with(Fault::ForgetsVote), 0), HIDDEN_ROLE);
    assert!(stops_at(&forgetful, "state.voted_for is null"), "{forgetful}");
    let with_roles = check_state_log(&run(Setup::BARE, 0), None);
    let gives_up = r#"state.role is "Follower" in the system, "candidate" in the model"#;
    assert!(stops_at(&with_roles, gives_up), "{with_roles}");
}
