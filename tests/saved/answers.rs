//! Compares the answers of `assert_reproduces` and `assert_fixed` with those in `facts.jsonl`.

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use serde_json::{Value, json};
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{Replay, Saved};
use splitbrain::testing::{CheckOptions, assert_fixed, assert_fixed_with, assert_reproduces};
use splitbrain::{Faults, Scenario};

/// Checks each file of a folder in the scenarios that it was found in (`same`), in those without
/// their faults (`faultless`), and in each of the named `edits`.
pub fn assert_answers<P: Saved>(folder: &str, same: &[Scenario<P>], edits: &[Edit<'_, P>]) {
    let saved = Path::new(env!("CARGO_MANIFEST_DIR")).join("saved");
    let facts = fs::read_to_string(saved.join("facts.jsonl")).unwrap();
    let facts = Vec::from_iter(facts.lines().map(|line| line.parse::<Value>().unwrap()));
    let faultless = Vec::from_iter(same.iter().map(|it| it.clone().faults(Faults::NONE)));
    let variants = [&[("same", same), ("faultless", &faultless)], edits].concat();

    let mut differences = String::new();
    for entry in fs::read_dir(saved.join(folder)).unwrap().map(Result::unwrap) {
        let alone = tempfile::tempdir().unwrap();
        fs::copy(entry.path(), alone.path().join(entry.file_name())).unwrap();
        let passing = |assert: fn(&Path, &[Scenario<P>])| {
            let passes = |it| catch_unwind(AssertUnwindSafe(|| assert(alone.path(), it))).is_ok();
            Vec::from_iter(variants.iter().filter(|it| passes(it.1)).map(|it| it.0))
        };
        let mut found = json!({
            "reproduces": passing(|folder, scenarios| assert_reproduces(folder, scenarios)),
        });
        if fs::read_to_string(entry.path()).unwrap().parse::<Value>().unwrap()["run"].is_null() {
            found["fixed"] = json!(passing(|folder, scenarios| assert_fixed(folder, scenarios)));
        } else {
            // The fix of a stall has no proof, so its check would use up any budget.
            found["fixed"] = json!(passing(|folder, it| assert_fixed_with(folder, it, short())));
            let sampled = passing(|at, it| assert_fixed_with(at, it, short().accept_sample()));
            if !sampled.is_empty() {
                found["sampled"] = json!(sampled);
            }
        }

        let file = format!("tests/saved/{folder}/{}", entry.file_name().display());
        let facts = facts.iter().find(|it| it["file"] == file).unwrap_or(&Value::Null);
        if facts["as_recorded"] == true && !replays_as_recorded(&entry.path(), same) {
            differences += &format!("{file} does not replay to its recorded violation\n");
        }
        let recorded = &facts["passes"];
        if found != *recorded {
            differences += &format!("{file} passes {found} instead of {recorded}\n");
        }
    }
    assert!(differences.is_empty(), "the answers have changed:\n{differences}");
}

fn short() -> CheckOptions {
    CheckOptions::new().budget(0.02)
}

fn replays_as_recorded<P: Saved>(path: &Path, scenarios: &[Scenario<P>]) -> bool {
    let file = Counterexample::<P>::load(path).unwrap();
    let scenario = scenarios.iter().find(|it| it.name == file.scenario).unwrap();
    match file.replay(&file.restore(scenario.clone())) {
        Replay::Breaks { steps, violation } => file.is_as_recorded(steps, &violation),
        _ => false,
    }
}

/// The name of an edit, and the scenarios after it.
pub type Edit<'a, P> = (&'a str, &'a [Scenario<P>]);
