//! Bugs that need particular values are found, and shrunk to the smallest ones.

use serde_json::{Value, json};
use splitbrain::catalog::{AnyModel, Scenarios};
use splitbrain::engine::NoObserver;
use splitbrain::report::Assumption;
use splitbrain::shrink::Effort;
use splitbrain::simulate::Campaign;
use splitbrain::testing::{SimulationOptions, assert_fixed, assert_fixed_with, assert_reproduces};
use splitbrain::{NodeId, Scenario, To};
use test_support::engine::run_campaign;
use test_support::golden::{panic_message, pin};
use test_support::protocols::mirror::Write::{Add, Put};
use test_support::protocols::mirror::{Bug, Mirror, Write, scenario};

use super::{brief, inputs};

fn smallest() -> [(Bug, Vec<Write>); 7] {
    [
        (Bug::ShortLength, vec![Put(0, vec![0; 128])]),
        (Bug::FullFragment, vec![Put(0, vec![0; 100])]),
        (Bug::Unescaped, vec![Put(0, vec![0x7e])]),
        (Bug::KeepsFirst, vec![Put(0, vec![]), Put(0, vec![0])]),
        (Bug::LosesSign, vec![Add(-1)]),
        (Bug::Truncates, vec![Add(65_536)]),
        (Bug::ComparesAmounts, vec![Add(1), Add(1)]),
    ]
}

/// Its script shows none of the bugs.
fn scripted(bug: Option<Bug>) -> Scenario<Mirror> {
    scenario(bug).client([(To::Node(NodeId(0)), Add(7))])
}

#[test]
fn each_bug_is_shrunk_to_its_smallest_values() {
    for (bug, expected) in smallest() {
        for seed in 1..=3 {
            for scenario in [scenario(Some(bug)), scripted(Some(bug))] {
                let mut found = inputs(&scenario.check_using(&brief().seed(seed)));
                // The sign of an amount does not shrink.
                if bug == Bug::ComparesAmounts && found == [Add(-1), Add(-1)] {
                    continue;
                }
                found.sort();
                assert_eq!(found, expected, "{bug:?}, seed {seed}");
            }
        }
    }
}

#[test]
fn a_file_keeps_the_seeds_with_which_its_values_shrink() {
    let buggy = scenario(Some(Bug::Truncates));
    let checked = buggy.simulate_using(&SimulationOptions::new(20, 1).shrink_tries(2));
    let mut file: Value =
        serde_json::from_str(&checked.assert_violates("equal").to_json()).unwrap();
    // Its run can then not be repeated for them.
    file["found_by"] = json!({ "engine": "hand" });

    let model: &dyn AnyModel =
        &Scenarios::new(String::leak(buggy.model.clone())).check(buggy.clone());
    let has_smallest_value = |file: &Value| {
        let shrunk = model.shrink(&file.to_string(), "bug", Effort::default(), &mut NoObserver);
        shrunk.unwrap().counterexample.file.contains(r#"{"Add":65536}"#)
    };
    assert!(has_smallest_value(&file));
    file.as_object_mut().unwrap().remove("input_seeds").expect("they were saved");
    assert!(!has_smallest_value(&file));
}

#[test]
fn the_correct_protocol_holds_and_the_verdict_lists_the_inputs_of_the_search() {
    let checked = scenario(None).check_using(&brief());
    checked.assert_holds();
    assert!(checked.covered.requests > 1_000, "{:?}", checked.covered);
    let bounds = scenario(None).exploration_bounds();
    pin(bounds.iter().find(|it| matches!(it, Assumption::SampledInputs { .. })).unwrap());
    pin(scenario(None).simulation_bounds().last().unwrap());

    // A script replaces them.
    let bounds = scripted(None).exploration_bounds();
    assert!(bounds.contains(&Assumption::Inputs { clients: 1, inputs: 1 }));
    scripted(Some(Bug::LosesSign)).explore().assert_holds();
}

#[test]
fn a_file_reproduces_and_only_a_repair_passes() {
    for (bug, _) in smallest() {
        for build in [scenario, scripted] {
            let (checked, folder) =
                (build(Some(bug)).check_using(&brief()), tempfile::tempdir().unwrap());
            checked.assert_violates("equal").save(&folder.path().join("bug.json")).unwrap();
            assert_reproduces(&folder, &[build(Some(bug))]);
            assert_fixed_with(&folder, &[build(None)], brief());

            // This passes the file's own steps, and has another bug that needs other values.
            let other = if bug == Bug::Truncates { Bug::Unescaped } else { Bug::Truncates };
            let objection = panic_message(|| assert_fixed(&folder, &[build(Some(other))]));
            assert!(objection.contains("violate"), "{bug:?}: {objection}");
        }
    }
}

#[test]
fn the_threads_change_neither_the_runs_nor_the_file() {
    let digest = |threads, seed| {
        run_campaign(&scenario(None), &Campaign { threads, ..Campaign::new(50, seed) }).digest
    };
    assert_eq!(digest(1, 1), digest(3, 1));
    assert_ne!(digest(1, 1), digest(1, 2));

    let file = |threads| {
        let checked = scripted(Some(Bug::KeepsFirst)).check_using(&brief().threads(threads));
        checked.assert_violates("equal").to_json()
    };
    assert_eq!(file(1), file(3));
}
