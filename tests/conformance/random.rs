//! On random protocols, `follow` is held to `World` both ways: it never refutes the log of a run, and the run
//! that it finds writes the log.

use proptest::prelude::*;
use proptest::sample::{Index, subsequence};
use proptest::test_runner::TestCaseResult;
use serde_json::Value;
use splitbrain::conformance::{Followed, Handlers, Log, cover, log_of};
use splitbrain::counterexample::Counterexample;
use splitbrain::{Scenario, Verdict, walk};

use super::{by_node, lines_of, text_of, thinned};
use crate::random_protocols::table::{Table, scenarios};

const ALL: [&str; 7] = ["receive", "timeout", "input", "send", "event", "state", "clock"];

/// A scenario that asks for nothing but its steps, and the log of a walk through it.
fn walked(mut scenario: Scenario<Table>, seed: u64) -> (Scenario<Table>, String) {
    scenario.invariants.clear();
    let log = log_of(&scenario, &walk(&scenario, (seed, 0), 14)).expect("a run");
    (scenario, log)
}

/// The lines without those of messages that nobody receives, where their node dies right behind them.
fn with_sudden_deaths(mut lines: Vec<Value>) -> Vec<Value> {
    for at in (0..lines.len()).rev() {
        let (line, later) = (&lines[at], &lines[at + 1..]);
        let Some(message) = line.get("send") else { continue };
        let is_heard = later.iter().any(|it| {
            (&it["node"], &it["from"], &it["receive"]) == (&line["to"], &line["node"], message)
        });
        let mut own = later.iter().filter(|it| it["node"] == line["node"]);
        let next = own.find(|it| it.get("send").or(it.get("event")).is_none());
        if !is_heard && next.is_none_or(|it| it.get("life").is_some()) {
            lines.remove(at);
        }
    }
    lines
}

fn config(cases: u32) -> ProptestConfig {
    let (cases, usual) = (crate::cases(cases), ProptestConfig::default());
    ProptestConfig { cases, max_global_rejects: cases * 100, failure_persistence: None, ..usual }
}

fn followed(scenario: &Scenario<Table>, lines: &[Value]) -> Followed {
    scenario.follow(&Log::new("log", text_of(lines)).effort(5_000))
}

fn is_refuted(followed: &Followed) -> bool {
    matches!(followed.verdict, Verdict::Violated { .. })
}

/// The run is one of `World`, and each node writes these lines in it. A line that tells only the state stands
/// for no step, and a crash may undo one.
fn its_run_writes(
    scenario: &Scenario<Table>,
    followed: &Followed,
    lines: &[Value],
    kept: &[&str],
) -> TestCaseResult {
    let is_excused = |note: &String| {
        note.contains("undone")
            || note.contains("an assumption")
                && (note.contains("slowest")
                    || note.contains("held back")
                    || note.contains("offered"))
    };
    if followed.notes.iter().any(is_excused) {
        return Ok(());
    }
    prop_assert!(followed.notes.iter().all(|note| note.contains("lacks lines")), "{followed}");
    let run = Counterexample::<Table>::parse(&followed.run, "run").expect("a file").steps;
    let mut written = thinned(&log_of(scenario, &run).expect("a run"), kept);
    let is_step = |line: &&Value| ALL[..5].iter().any(|verb| line.get(verb).is_some());
    for line in lines.iter().filter(is_step) {
        let place = written.iter().position(|own| own == line);
        // A node passes over an input that it does not take.
        prop_assert!(
            place.is_some() || line.get("input").is_some(),
            "{line} is not written\n{followed}"
        );
        place.map(|place| written.remove(place));
    }
    Ok(())
}

proptest! {
    #![proptest_config(config(600))]

    #[test]
    fn the_whole_log_of_a_run_fits_in_any_order(scenario in scenarios(), seed: u64) {
        let (scenario, log) = walked(scenario, seed);
        prop_assume!(!log.is_empty());
        let lines = by_node(lines_of(&log));
        let followed = scenario.follow(&Log::new("log", text_of(&lines)).always("all"));
        prop_assert!(followed.explained == lines.len() && !is_refuted(&followed), "{followed}\n{log}");
        its_run_writes(&scenario, &followed, &lines, &ALL)?;
    }

    #[test]
    fn a_part_of_it_is_never_refuted(
        scenario in scenarios(), seed: u64, kept in subsequence(&ALL[..], 1..7), apart: bool,
    ) {
        let (scenario, log) = walked(scenario, seed);
        prop_assume!(!log.is_empty());
        let lines = if apart { by_node(thinned(&log, &kept)) } else { thinned(&log, &kept) };
        let followed = followed(&scenario, &lines);
        prop_assert!(!is_refuted(&followed), "{followed}\n{log}");
        if followed.verdict.holds() {
            its_run_writes(&scenario, &followed, &lines, &kept)?;
        }
    }

    #[test]
    fn lines_that_name_no_value_are_never_refuted(
        scenario in scenarios(), seed: u64, apart: bool, dies: bool, peers: bool,
    ) {
        let (scenario, log) = walked(scenario, seed);
        prop_assume!(!log.is_empty());
        let lines = if dies { with_sudden_deaths(lines_of(&log)) } else { lines_of(&log) };
        let mut lines = if apart { by_node(lines) } else { lines };
        for line in &mut lines {
            let fields = line.as_object_mut().expect("an object");
            fields.retain(|name, _| peers || !["from", "to"].contains(&name.as_str()));
            for verb in ["receive", "timeout", "send"] {
                line.get_mut(verb).into_iter().for_each(|value| *value = Value::Bool(true));
            }
        }
        let followed = followed(&scenario, &lines);
        prop_assert!(!is_refuted(&followed), "{followed}\n{log}");
    }

    #[test]
    fn a_changed_log_fits_only_a_run_that_writes_it(
        scenario in scenarios(), seed: u64, kept in subsequence(&ALL[..], 3..=7), place: Index,
    ) {
        let (scenario, log) = walked(scenario, seed);
        let mut lines = thinned(&log, &kept);
        let mut values: Vec<&mut Value> = lines
            .iter_mut()
            .flat_map(|line| line.as_object_mut().expect("an object"))
            .filter(|(name, _)| ALL[..5].contains(&name.as_str()))
            .map(|(_, value)| value)
            .collect();
        prop_assume!(!values.is_empty());
        let value = place.get_mut(&mut values);
        **value = Value::from((value.as_u64().expect("a number") + 1) % 3);
        let followed = followed(&scenario, &lines);
        if followed.verdict.holds() {
            its_run_writes(&scenario, &followed, &lines, &kept)?;
        }
    }
}

proptest! {
    #![proptest_config(config(60))]

    #[test]
    fn a_protocol_passes_the_tests_that_are_made_from_it(scenario in scenarios()) {
        let covering = cover(std::slice::from_ref(&scenario), 200, &mut |_, _| None);
        let suite = covering.expect("a scenario that makes sense").suite;
        prop_assume!(!suite.tests.is_empty());
        suite.assert_passes(|test| Handlers::new(scenario.protocol.clone(), test.nodes));
    }
}
