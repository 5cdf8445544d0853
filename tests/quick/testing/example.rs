//! Tests the example protocol as a user would, and checks the output and files of a failing test.

#[path = "../../../examples/primary_backup.rs"]
mod primary_backup;

use std::path::Path;

use primary_backup::{Message, PrimaryBackup, scenario};
use proptest::prelude::*;
use splitbrain::shrink::Minimality;
use splitbrain::simulate::{self, PlanStrategy};
use splitbrain::{NodeId, RawNode, Scenario, testing};
use test_support::child::in_child;
use test_support::files::read_text;
use test_support::golden::{line_with, pin, pin_lines};

use crate::REPOSITORY;

const SAVED: &str = "examples/counterexamples";

/// Resolves `folder` against the repository root.
fn assert_reproduces(folder: &str, scenarios: &[Scenario<PrimaryBackup>]) {
    testing::assert_reproduces(Path::new(REPOSITORY).join(folder), scenarios);
}

fn assert_fixed(folder: &str, scenarios: &[Scenario<PrimaryBackup>]) {
    testing::assert_fixed(Path::new(REPOSITORY).join(folder), scenarios);
}

#[test]
fn a_backup_acknowledges_the_copy() {
    let mut backup = RawNode::new(scenario(false).protocol, NodeId(1), 2);
    let output = backup.on_message(NodeId(0), Message::Copy(7));
    assert_eq!(output.sent, [(NodeId(0), Message::Copied(7))]);
    assert!(backup.state().contains(&7));
}

#[test]
fn a_confirmed_order_survives_the_primary() {
    scenario(false).explore().assert_holds();
    scenario(false).simulate(500, 1).assert_holds();
}

#[test]
fn an_eager_primary_loses_orders() {
    scenario(true).explore().assert_violates("confirmed-orders-survive");
    scenario(true).simulate(1_000, 1).assert_violates("confirmed-orders-survive");
}

#[test]
fn the_saved_counterexample_reproduces_and_is_fixed() {
    assert_reproduces("examples/counterexamples", &[scenario(true)]);
    assert_fixed("examples/counterexamples", &[scenario(false)]);
}

proptest! {
    #[test]
    fn no_fault_plan_violates_it(plan in PlanStrategy::of(&scenario(false)), seed: u64) {
        prop_assert_eq!(simulate::run(&scenario(false), &plan, seed).violation, None);
    }
}

#[test]
fn the_example_stays_short_and_does_what_it_says() {
    let text = include_str!("../../../examples/primary_backup.rs");
    assert!(text.lines().count() < 100, "{} lines", text.lines().count());
    primary_backup::main();
}

#[test]
fn both_engines_find_a_counterexample_of_two_steps() {
    let simulated = (1..=20).map(|seed| scenario(true).simulate(1_000, seed));
    for checked in simulated.chain([scenario(true).explore()]) {
        let found = checked.assert_violates("confirmed-orders-survive");
        assert_eq!(found.steps.len(), 2, "{:?}", found.steps);
        assert!(matches!(found.minimality, Minimality::Shortest { .. }), "{:?}", found.minimality);
    }
}

/// Fails on purpose. The next test runs it and inspects its output.
fn an_eager_primary_is_asserted_to_hold() {
    scenario(true).explore().assert_holds();
}

#[test]
fn a_failing_test_explains_the_violation_and_saves_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let variables = [("SPLITBRAIN_FOUND", folder.path().to_str().expect("UTF-8"))];
    let Some((code, text)) = in_child(&variables, an_eager_primary_is_asserted_to_hold) else {
        return;
    };
    assert_ne!(code, Some(0), "the assertion fails");

    let written = folder.path().join("primary-backup-confirmed-orders-survive.json");
    let written_path = written.display().to_string();
    let expected = [
        ("the place of the assertion", "tests/quick/testing/example.rs:"),
        ("the description", "A backup that takes over has every order that was confirmed."),
        ("the page", "primary-backup-confirmed-orders-survive.html"),
        ("where the file is", &written_path),
        ("how to replay it", "testing::assert_reproduces("),
    ];
    for (description, part) in expected {
        assert!(text.contains(part), "{description} is missing (`{part}`) in:\n{text}");
    }
    // The message lies between the location of the panic and the first saved file.
    let lines =
        text.lines().skip_while(|line| !line.contains("tests/quick/testing/example.rs:")).skip(1);
    pin_lines(&Vec::from_iter(lines.take_while(|line| !line.starts_with("open it:"))));
    pin(line_with(&text, "  bounds  "));

    testing::assert_reproduces(folder.path(), &[scenario(true)]);
    let committed =
        Path::new(REPOSITORY).join(SAVED).join("primary-backup-confirmed-orders-survive.json");
    let [written, committed] = [&written, &committed].map(read_text);
    assert_eq!(written, committed, "the file that is kept with the example");
}
