//! Trace validation and generated tests.

mod byzantine;
mod counter;
mod diary;
mod formats;
mod generated_tests;
mod lines;
mod random;
mod saved_suites;
mod simulated_runs;
mod verdicts;

use std::collections::BTreeMap;

use serde_json::Value;
use splitbrain::Scenario;
use splitbrain::catalog::build;
use splitbrain_models::parts::machine::Total;
use splitbrain_models::raft::{Raft, RaftModel};

fn raft(scenario: &str, bug: Option<&str>) -> Scenario<Raft<Total>> {
    build(&RaftModel, scenario, bug, &BTreeMap::new()).expect("it is listed")
}

/// Parses the lines of a log.
fn lines_of(log: &str) -> Vec<Value> {
    log.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

fn text_of(lines: &[Value]) -> String {
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// Reduces a complete log to the `kept` verbs, `state` and `clock`. Restarts are always kept.
fn reduced(full: &str, kept: &[&str]) -> Vec<Value> {
    let verbs = ["receive", "timeout", "input", "send", "event"];
    let thin = |mut line: Value| {
        let fields = line.as_object_mut().expect("an object");
        let verb = verbs.into_iter().find(|verb| fields.contains_key(*verb));
        fields.retain(|name, _| {
            !["state", "clock"].contains(&name.as_str()) || kept.contains(&name.as_str())
        });
        if verb.is_some_and(|verb| !kept.contains(&verb)) {
            fields.retain(|name, _| ["node", "state"].contains(&name.as_str()));
        }
        (fields.len() > 1).then_some(line)
    };
    lines_of(full).into_iter().filter_map(thin).collect()
}

/// Groups the lines by node.
fn by_node(mut lines: Vec<Value>) -> Vec<Value> {
    lines.sort_by_key(|line| std::cmp::Reverse(line["node"].to_string()));
    lines
}
