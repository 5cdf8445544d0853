//! Compares the answers of `assert_reproduces` and `assert_fixed` with those in `facts.jsonl`.

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use serde_json::{Value, json};
use splitbrain::engine::Saved;
use splitbrain::testing::{assert_fixed, assert_reproduces};
use splitbrain::{Faults, Scenario};

/// Checks each file of a folder in the scenarios that it was found in (`same`), in those without
/// their faults (`faultless`), and in each of the named `edits`.
pub fn assert_answers<P: Saved>(folder: &str, same: &[Scenario<P>], edits: &[Edit<'_, P>]) {
    let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let saved = folders.find_map(|it| it.join("tests/saved").canonicalize().ok()).unwrap();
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
        let found = json!({
            "reproduces": passing(|folder, scenarios| assert_reproduces(folder, scenarios)),
            "fixed": passing(|folder, scenarios| assert_fixed(folder, scenarios)),
        });

        let file = format!("tests/saved/{folder}/{}", entry.file_name().display());
        let recorded = facts.iter().find(|it| it["file"] == file);
        let recorded = recorded.map_or(&Value::Null, |it| &it["passes"]);
        if found != *recorded {
            differences += &format!("{file} passes {found} instead of {recorded}\n");
        }
    }
    assert!(differences.is_empty(), "the answers have changed:\n{differences}");
}

/// The name of an edit, and the scenarios after it.
pub type Edit<'a, P> = (&'a str, &'a [Scenario<P>]);
