//! The lock service replicated with Raft.

mod machine;
mod state;

use splitbrain::catalog::Model;
use splitbrain::engine::NoObserver;
use splitbrain::shrink::Effort;
use splitbrain::simulate::{Campaign, Plan, Plans};
use splitbrain_models::replicated_lock::ReplicatedLockModel;
use test_support::catalog::typed::{self, only};
use test_support::engine::request;

#[test]
fn raft_bugs_are_visible_through_the_lock() {
    let bug = "redlock-restart";
    let (scenario, settings) = ReplicatedLockModel.bugs()[3].explored;
    let table = [
        ("election-safety", 13),
        ("leader-completeness", 14),
        ("log-matching", 16),
        ("state-machine-safety", 18),
        ("linearizability", 19),
    ];
    for (invariant, steps) in table {
        let limits = only(invariant, 400_000);
        let found = typed::shortest(&ReplicatedLockModel, scenario, bug, settings, &limits);
        assert_eq!(found, Some(steps), "{invariant}");
    }

    // The scenario lacks this one, because only the bug makes a second grant.
    let granted = typed::scenario(&ReplicatedLockModel, scenario, Some(bug), settings)
        .invariant(splitbrain::properties::fencing::one_holder_per_token());
    let name = "one-holder-per-token";
    let found = test_support::engine::run_search(&granted, &only(name, 400_000)).found;
    assert_eq!(found.iter().find(|it| it.invariant == name).map(|it| it.trace.len()), Some(19));
}

#[test]
fn a_store_without_a_fence_is_not_linearizable() {
    let reads = &[("reads", 1)];
    let limits = only("store-linearizable", 400_000);
    let found = typed::shortest(&ReplicatedLockModel, "release", "no-fencing", reads, &limits);
    assert_eq!(found, Some(32));
}

#[test]
fn compact_diagrams_show_a_reset_counter_and_the_run_that_does_not_converge() {
    let model: &dyn splitbrain::catalog::AnyModel = &ReplicatedLockModel;
    for text in [
        include_str!("../../../counterexamples/replicated_lock-token-reset-on-failover.json"),
        include_str!("../../../counterexamples/replicated_lock-asks-one-server.json"),
    ] {
        let diagram = model.diagram(text, "the file").expect("a valid file");
        test_support::golden::pin(&(diagram.heading() + &diagram.to_text()));
    }
}

/// The run fails after 19,081 steps. Its shortest traces fail only because a client skips requests.
#[test]
fn a_late_failure_shrinks_like_an_early_one() {
    let plan = Plan::from_toml(include_str!("replicated_lock/late-failure.toml")).unwrap();
    let campaign =
        Campaign { first: 6, plans: Plans::Given(plan.into()), ..Campaign::new(1, 60_413) };
    let (catalog, request) =
        (splitbrain_models::catalog(), request("storm", Some("reads-unfenced")));
    let model = catalog.model("replicated_lock").unwrap();
    let report = model.simulate(&request, &campaign, Some(Effort::default()), &mut NoObserver);
    let failure = report.unwrap().failure.expect("the run fails");
    assert_eq!((&*failure.invariant, failure.steps), ("updates-add-up", 19_081));
    let steps = failure.counterexample.unwrap().steps;
    assert!(steps <= 60, "{steps}");
}
