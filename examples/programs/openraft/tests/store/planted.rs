//! The known bugs.

use openraft_store::Bug;
use splitbrain::engine::NoObserver;
use splitbrain::simulate::{Campaign, Fault, Plan, Plans, simulate};
use splitbrain::{NodeId, Units, Verdict};

use crate::scenario;

#[test]
fn a_stale_read_is_found_and_shrunk() {
    let checked = campaign::simulate(&scenario(Some(Bug::StaleRead)), 100);
    assert!(checked.assert_violates("consistent").length() <= 200);
}

/// When a log has lost entries, either openraft panics or a client misses a write.
#[test]
fn an_unsynced_log_is_found() {
    let verdict = campaign::simulate(&scenario(Some(Bug::UnsyncedLog)), 100).verdict;
    let Verdict::Violated { invariant, .. } = &verdict else { panic!("{verdict}") };
    assert!(["no-panic", "consistent"].contains(&invariant.as_str()), "{verdict}");
}

/// A lost vote matters only if a deposed leader reaches the voter before the new leader does.
#[test]
fn an_unsynced_vote_lets_a_deposed_leader_answer() {
    let plan = Plan::fault_free(8.s())
        .fault(1.s(), 5.s(), Fault::Crash(NodeId(0)))
        .fault(6.s(), 2.s(), Fault::PowerCut(NodeId(1)))
        .fault(6.s(), 10.ms(), Fault::PowerCut(NodeId(2)));
    assert_plan_exposes(plan, Bug::UnsyncedVote);
}

fn assert_plan_exposes(plan: Plan, bug: Bug) {
    let campaign = Campaign { plans: Plans::Given(Box::new(plan)), ..Campaign::new(20, 1) };
    let [correct, broken] =
        [None, Some(bug)].map(|bug| simulate(&scenario(bug), &campaign, &mut NoObserver).unwrap());
    println!("after {} runs: {}", broken.runs, broken.verdict);
    assert!(correct.verdict.holds(), "{}", correct.verdict);
    assert_eq!(broken.failure.unwrap().violation.invariant, "consistent");
}

#[test]
fn a_restarted_leader_must_apply_its_log_before_it_answers() {
    let plan = Plan::fault_free(10.s()).crash_loop(5.s(), NodeId(0), [10.ms(), 600.ms()], 8);
    assert_plan_exposes(plan, Bug::ReadBeforeReplay);
}
