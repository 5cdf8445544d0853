//! Raft.

mod invariants;
mod log;
mod members;

use splitbrain::catalog::Model;
use splitbrain::report::ReplayOutcome;
use splitbrain_models::raft::{Bug, RaftExtensionsModel, RaftMembershipModel, RaftModel};
use test_support::files::read_text;

/// One enum has the bugs of Raft itself, of membership changes and of the extensions.
#[test]
fn bug_names_round_trip() {
    let listed =
        [RaftModel.bugs(), RaftMembershipModel.bugs(), RaftExtensionsModel.bugs()].concat();
    assert!(listed.iter().map(|info| info.name).eq(Bug::ALL.map(Bug::name)));
    for bug in Bug::ALL {
        assert_eq!(Bug::named(bug.name()), Some(bug));
        assert_eq!(serde_json::json!(bug), bug.name());
    }
    assert_eq!(Bug::named("no-such-bug"), None);
}

#[test]
fn a_file_from_before_the_model_changed_its_inputs_replays_as_recorded() {
    let path = format!("{}/raft-candidate-never-retries.json", crate::COUNTEREXAMPLES);
    let text = read_text(&path);
    let catalog = crate::catalog();
    for prefix in ["without further faults, not within 20s: ", ""] {
        let older = crate::testing::ring::in_format_1(&text, &format!("{prefix}nobody leads"));
        let model = catalog.model_of(&older, &path).expect("a model of the catalog");
        let replayed = model.replay(&older, &path, false).expect("a valid file").outcome;
        let is_as_recorded = matches!(replayed, ReplayOutcome::Breaks { as_recorded: true, .. });
        assert!(is_as_recorded, "{replayed:?}");
    }
}
