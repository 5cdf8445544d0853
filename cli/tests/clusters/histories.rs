//! Histories that are long, or have many timeouts.

use std::fs;

use serde_json::json;

use super::{Project, exit};

/// Returns a project whose client reports these operations on a counter, and exits.
fn counter(operations: impl Iterator<Item = (&'static str, &'static str, u32)>) -> Project {
    let project = Project::new(&[
        ("./register request n1", "cat history"),
        (r#""kill""#, ""),
        (r#""register""#, "'counter'\nprogress = 'exit'\nlocal_operations = true"),
    ]);
    let lines = operations.flat_map(|(outcome, f, value)| {
        ["invoke", outcome]
            .map(|kind| format!("{}\n", json!({"type": kind, "f": f, "value": value})))
    });
    fs::write(project.path("history"), String::from_iter(lines)).unwrap();
    project
}

const RUN: &str = "run cluster.toml --runs 1 --threads 1 --no-shrink";

#[test]
fn a_counter_is_checked_after_an_outage() {
    let ending_with = |total| {
        let outage = (0..40).map(|index| ("info", "add", 51 + 20 * index));
        counter(outage.chain([("ok", "read", 2_946), ("ok", "add", 4), ("ok", "read", total)]))
    };
    ending_with(2_950).expect(exit::HOLDS, RUN);
    let report = ending_with(2_946).expect(exit::VIOLATED, RUN);
    let reason = report["reason"].as_str().unwrap();
    assert!(reason.contains("(c1: read → 2946; valid answers include 2950)"), "{reason}");
}

#[test]
fn a_run_may_have_thousands_of_operations() {
    let operations = (1..=1_100).flat_map(|total| [("ok", "add", 1), ("ok", "read", total)]);
    counter(operations).expect(exit::HOLDS, RUN);
}
