//! Validates logs against the model `raft_textbook`, which must explain the crate's unmodified
//! pipelining, probes and backtracking.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};
use splitbrain::catalog::build;
use splitbrain::conformance::{Log, LogReport, Stimulus};
use splitbrain_models::raft_textbook::RaftTextbookModel;

use crate::bridges::{FAULTS, Setup, TEXTBOOK};
use crate::logs::SEEDS;
use crate::run::{Step, run};

/// Converts a message of the model `raft`: replaces its entries by their count, and drops its hint.
fn plain(message: &Json) -> Json {
    let mut message = message.clone();
    if let Some(entries) = message.pointer_mut("/append/entries") {
        *entries = json!(entries.as_array().expect("a list").len());
    }
    if let Some(Json::Object(fields)) = message.get_mut("rejected") {
        fields.remove("hint");
    }
    message
}

/// Returns the log lines of a step, without the node.
fn lines_of((_, cause, output): &Step, number: usize) -> Vec<Json> {
    let mut lines = Vec::from_iter(match cause {
        Stimulus::Receive { from, message } => {
            Some(json!({"receive": plain(message), "from": from}))
        }
        Stimulus::Timeout(timer) => (timer == "election").then(|| json!({"timeout": timer})),
        Stimulus::Input(_) => Some(json!({"input": {"command": format!("x{number}")}})),
        life => Some(json!({"life": life})),
    });
    for sent in output.sends.iter().flatten() {
        let message = plain(&sent.message);
        if let Some(call) = message.get("append") {
            let [prev, entries, commit] =
                ["prev_index", "entries", "commit"].map(|field| &call[field]);
            lines.push(json!({"input": "replicate", "prev_index": prev, "entries": entries, "commit": commit}));
        }
        lines.push(json!({"send": message, "to": sent.to}));
    }
    lines.extend(output.state.iter().map(|state| json!({"state": state})));
    lines
}

fn check_run(setup: Setup, seed: u64) -> LogReport {
    let mut text = String::new();
    for (number, step @ (node, ..)) in run(setup, seed).iter().enumerate() {
        for mut line in lines_of(step, number) {
            line["node"] = json!(node);
            text += &format!("{line}\n");
        }
    }
    let options = ["noop", "durable-commit"].map(|name| (name.to_string(), 1));
    let scenario =
        build(&RaftTextbookModel, "storm", None, &BTreeMap::from(options)).expect("it is listed");
    scenario.check_log(&Log::new("log", text).always("receive,timeout,input,send").effort(5_000))
}

#[test]
fn logs_conform_with_the_crates_own_appends() {
    let mut lines = 0;
    for seed in SEEDS {
        let checked = check_run(Setup::TEXTBOOK, seed);
        checked.assert_conforms();
        assert_eq!((&checked.guessed, &checked.notes), (&vec![], &vec![]), "{checked}");
        lines += checked.explained;
    }
    assert_eq!(lines, 25_475);
}

#[test]
fn removed_bridges_and_injected_bugs_are_detected() {
    let lacking = TEXTBOOK.map(|bridge| Setup::TEXTBOOK.without(bridge));
    for setup in lacking.into_iter().chain(FAULTS.map(|fault| Setup::TEXTBOOK.with(fault))) {
        // A log that may show a crash between two writes of one step is inconclusive.
        let is_torn =
            |report: &LogReport| report.untried.iter().any(|kind| kind.contains("part of a step"));
        let found = SEEDS
            .map(|seed| check_run(setup, seed))
            .find(|report| !report.verdict.holds() && !is_torn(report));
        let found = found.unwrap_or_else(|| panic!("all logs conform with {setup:?}"));
        found.assert_does_not_conform();
    }
}
