//! Raft.

mod invariants;
mod log;
mod members;

use splitbrain::catalog::Model;
use splitbrain::explore::Limits;
use splitbrain::report::ReplayOutcome;
use splitbrain_models::raft::{Bug, RaftExtensionsModel, RaftMembershipModel, RaftModel};

use super::common;

#[test]
fn small_scenarios_hold_exhaustively() {
    // States, transitions and depth, with and without obsolete messages.
    let table = [
        ("election", (110_324, 1_380_222, 18), (11_699, 103_305, 15)),
        ("crash", (221_123, 998_250, 20), (30_218, 124_350, 16)),
        ("replication", (3_137, 40_345, 16), (3_137, 36_169, 16)),
        ("takeover", (56_612, 1_021_315, 23), (3_774, 50_869, 19)),
        ("rivals", (672, 12_208, 10), (132, 1_972, 7)),
        ("retry", (279, 2_240, 12), (279, 1_964, 12)),
    ];
    common::assert_small_scenarios_hold(&RaftModel, &table, &Limits::default());
}

#[test]
fn the_protocol_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&RaftModel, 20_000, |_| false);
}

/// One enum has the bugs of Raft itself, of membership changes and of the extensions.
#[test]
fn bug_names_round_trip() {
    let listed =
        [RaftModel.bugs(), RaftMembershipModel.bugs(), RaftExtensionsModel.bugs()].concat();
    common::assert_bug_names(&listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn parameters_must_name_existing_nodes() {
    let expected = "names nodes by digits from 1 to 3";
    common::assert_refused(
        &RaftModel,
        &[
            ("deep", &[("turns", 14), ("commands", 1)], expected),
            ("deep", &[("turns", 101), ("commands", 1)], expected),
            ("deep", &[("at", 4), ("commands", 1)], expected),
        ],
    );
}

#[test]
fn a_file_from_before_the_model_changed_its_inputs_replays_as_recorded() {
    let path = format!("{}/raft-candidate-never-retries.json", crate::COUNTEREXAMPLES);
    let text = std::fs::read_to_string(&path).expect("a file");
    let catalog = splitbrain_models::catalog();
    for prefix in ["without further faults, not within 20s: ", ""] {
        let older = text.replace("once calm, a run ends: ", prefix);
        assert_ne!(older, text);
        let model = catalog.model_of(&older, &path).expect("a model of the catalog");
        let replayed = model.replay(&older, &path, false).expect("a valid file").outcome;
        let is_as_recorded = matches!(replayed, ReplayOutcome::Breaks { as_recorded: true, .. });
        assert!(is_as_recorded, "{replayed:?}");
    }
}
