//! Logs of simulated runs: complete and partial logs of Raft, and one log of every model.

use serde_json::{Value, json};
use splitbrain::catalog::{Engine, Request};
use splitbrain::conformance::{Log, LogReport, log_of};
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::simulate::Campaign;
use splitbrain::{Invariant, Verdict, violated};
use test_support::each::with_each;
use test_support::engine::run_campaign;
use test_support::golden::{pin, pin_lines};

use super::{by_node, lines_of, raft, reduced, text_of};
use crate::catalog;

/// Returns the log of a simulated run, up to the first `events` events and inputs.
fn simulated_log(seed: u64, events: u32) -> String {
    let mut scenario = raft("storm", None);
    scenario.invariants = vec![Invariant::history("ends", "It goes on.", events, |left, _| {
        *left = left.saturating_sub(1);
        if *left == 0 { violated("enough") } else { Ok(()) }
    })];
    let simulated = run_campaign(&scenario, &Campaign::new(100, seed));
    let run = simulated.failure.expect("a long run").trace;
    log_of(&scenario, &run).expect("a run")
}

fn validate(lines: &[Value]) -> LogReport {
    raft("storm", None).check_log(&Log::new("log", text_of(lines)).effort(100_000))
}

#[test]
fn a_complete_log_conforms_regardless_of_its_timestamps() {
    for seed in 1..=3 {
        let mut lines = lines_of(&simulated_log(seed, 200));
        let found = validate(&by_node(lines.clone()));
        found.assert_conforms();
        assert_eq!(
            (found.explained, &found.guessed, &found.notes),
            (lines.len(), &vec![], &vec![])
        );
        for (line, time) in lines.iter_mut().zip(0..) {
            line["time"] = json!(if line["node"] == "n1" { time - 700 } else { time });
        }
        validate(&lines).assert_conforms();
    }
}

#[test]
fn a_partial_log_conforms_too() {
    let full = simulated_log(1, 100);
    for kept in [
        &["receive", "timeout", "input"][..],
        &["send", "event"],
        &["input", "event", "state"],
        &["state"],
        &["timeout", "input", "event"],
    ] {
        let found = validate(&reduced(&full, kept));
        assert!(found.verdict.holds(), "{kept:?}: {found}");
    }
}

#[test]
fn a_leader_hears_from_a_follower_though_no_line_needs_that() {
    let mut lines = vec![json!({"node": "n0", "event": "elected"})];
    for serial in 0..100 {
        let command = json!({"client": "c0", "serial": serial, "command": {"add": 1}});
        lines.push(json!({"node": "n0", "input": {"command": command}}));
        lines.extend(["n0", "n1", "n2"].map(|node| json!({"node": node, "event": "stored"})));
        lines.push(json!({"node": "n0", "event": "replied"}));
    }
    let found = validate(&lines);
    found.assert_conforms();
    // One response per command would explain the log, but the other follower would then be sent all
    // entries each time.
    let answers = found.guessed.iter().find(|(kind, _)| kind == "receive appended");
    assert!(answers.is_some_and(|(_, times)| *times > 101), "{found}");
}

#[test]
fn one_wrong_field_in_a_long_log_is_reported_with_its_line() {
    let mut lines = lines_of(&simulated_log(2, 200));
    // The log shows only the number of entries in each message.
    for line in &mut lines {
        for verb in ["send", "receive"] {
            let entries = line.pointer_mut(&format!("/{verb}/append/entries"));
            entries
                .into_iter()
                .for_each(|list| *list = json!(list.as_array().expect("a list").len()));
        }
    }
    let is_late = |(index, line): &(usize, &Value)| {
        *index > lines.len() / 2 && line["send"].get("appended").is_some()
    };
    let (index, _) = lines.iter().enumerate().find(is_late).expect("an answer");
    let matched = std::mem::replace(&mut lines[index]["send"]["appended"]["matched"], json!(999));

    let found = validate(&lines);
    let mismatch = found.assert_does_not_conform();
    assert_eq!(mismatch.line as usize, index + 1, "{found}");
    let [difference] = &mismatch.could[0].differences[..] else { panic!("{found}") };
    assert!(difference.to_string().contains(&format!(" {matched} ")), "{difference}");
    pin(difference);
}

#[test]
fn a_log_with_too_little_detail_gets_a_hint() {
    let lines = [
        json!({"node": "n0", "event": "elected", "term": 1}),
        json!({"node": "n1", "event": "elected", "term": 1}),
        json!({"node": "n2", "life": "start"}),
    ];
    let found = validate(&lines);
    assert!(matches!(found.verdict, Verdict::Inconclusive { .. }), "{found}");
    assert_eq!(
        (found.explained, found.mismatch.as_ref().map(|mismatch| mismatch.line)),
        (2, Some(2))
    );
    pin_lines(&found.advice);

    // A bound on unlogged steps makes the search finish.
    let bounded = Log::new("log", text_of(&lines)).always("input").unlogged(3);
    raft("storm", None).check_log(&bounded).assert_does_not_conform();
}

#[test]
fn the_log_of_a_simulated_run_conforms_to_its_model() {
    with_each(catalog().models(), |model| {
        let scenario = model.first_for(Engine::Explore).expect("it has one").name.to_string();
        let request = Request { scenario, ..Request::default() };
        for (goal, _) in model.describe(&request).expect("it is listed").goals {
            let run =
                model.run_to(&request, &goal, &Limits::default(), &mut NoObserver).expect("a run");
            let lines = by_node(lines_of(&model.to_log(&run, "run").expect("a log")));
            let log = Log::new("log", text_of(&lines)).always("all");
            let found = model.check_log(&request, &log, &mut |_, _| None).expect("a log");
            let is_violated = matches!(found.verdict, Verdict::Violated { .. });
            assert!(
                found.explained == lines.len() && !is_violated,
                "{} {goal}: {found}",
                model.name()
            );
        }
    });
}

#[test]
fn a_log_with_a_bug_conforms_only_to_the_buggy_model_and_violates_its_invariant() {
    let buggy = raft("election", Some("forgot-vote"));
    let explored = buggy.explore();
    let run = &explored.assert_violates("election-safety").steps;
    let log = Log::new("log", log_of(&buggy, run).expect("a run")).always("all");

    let found = raft("election", None).check_log(&log);
    let mismatch = found.assert_does_not_conform();
    assert!(mismatch.text.contains("restart"), "{found}");
    assert_eq!(mismatch.could[0].differences[0].field, "state.voted_for");
    pin(&buggy.check_log(&log).headline());
}
