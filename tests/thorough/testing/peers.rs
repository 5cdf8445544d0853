//! Situations that users have reported to the trackers of other model checkers.

use std::panic::{AssertUnwindSafe, catch_unwind};

use splitbrain::engine::NoObserver;
use splitbrain::explore::{ExploreOptions, Limits, distinct_counterexamples};
use splitbrain::*;

/// A number that moves along the given edges, or else counts up.
#[data(Saved)]
struct Graph {
    edges: Vec<(i64, i64)>,
}

#[data(Saved)]
enum Move {
    ToOne,
    ToTwo,
    ToThree,
    Onward,
}

fn action(to: i64) -> Move {
    match to {
        1 => Move::ToOne,
        2 => Move::ToTwo,
        3 => Move::ToThree,
        _ => Move::Onward,
    }
}

impl Transitions for Graph {
    type State = i64;
    type Action = Move;

    fn first(&self) -> Vec<i64> {
        vec![0]
    }

    fn next(&self, at: &i64, enabled: &mut Enabled<'_, Self>) {
        if self.edges.is_empty() {
            enabled.add(Move::Onward, |at| *at += 1);
        }
        for &(_, to) in self.edges.iter().filter(|(from, _)| from == at) {
            enabled.add(action(to), |at| *at = to);
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("Move", |_, _| true)]
    }
}

fn fails(assertion: impl FnOnce()) -> bool {
    catch_unwind(AssertUnwindSafe(assertion)).is_err()
}

fn counter() -> Scenario<Graph> {
    Scenario::of("counter", Graph { edges: vec![] })
}

fn diamond() -> Scenario<Graph> {
    Scenario::of("diamond", Graph { edges: vec![(0, 1), (0, 2), (0, 3), (1, 4), (2, 4), (3, 4)] })
}

/// quint-co/quint#1501: a false property of an unbounded counter must not pass.
#[test]
fn endless_counter_does_not_pass() {
    let options = testing::CheckOptions::new().budget(0.02);
    let checked = counter()
        .eventually("negative", "It becomes negative.", |_, at| *at < 0)
        .check_using(&options);
    assert!(fails(|| checked.assert_holds()));
    assert!(fails(|| checked.assert_no_violation()));
}

/// fizzbee-io/fizzbee#91: a bound on the depth is no deadlock.
#[test]
fn a_bound_is_no_deadlock() {
    counter().never_deadlocks().depth(4).check().assert_holds();
}

/// tlaplus/tlaplus#690: three paths lead to 4.
#[test]
fn three_paths() {
    let scenario = diamond().always("not-four", "It is never 4.", |_, at| *at != 4);
    let found =
        distinct_counterexamples(&scenario, "not-four", 5, &Limits::default(), &mut NoObserver);
    assert_eq!(found.unwrap().len(), 3);
}

fn two_invariants() -> Scenario<Graph> {
    diamond().always("not-four", "It is never 4.", |_, at| *at != 4).always(
        "below-four",
        "It stays below 4.",
        |_, at| *at < 4,
    )
}

fn failure(checked: &testing::Checked<Graph>) -> String {
    let failure = catch_unwind(AssertUnwindSafe(|| checked.assert_holds()));
    *failure.unwrap_err().downcast::<String>().unwrap()
}

/// quint-co/quint#1573: a failure names every invariant that its last state violates.
#[test]
fn check_names_both_invariants() {
    assert!(failure(&two_invariants().check()).contains("below-four"));
}

#[test]
fn all_invariants_names_both() {
    let checked = two_invariants().explore_using(&ExploreOptions::new().all_invariants());
    assert!(failure(&checked).contains("below-four"));
}

#[test]
fn all_invariants_violates_the_second() {
    two_invariants()
        .explore_using(&ExploreOptions::new().all_invariants())
        .assert_violates("below-four");
}

/// tlaplus/tlaplus#860: a goal that cannot be reached fails the test.
#[test]
fn an_unreachable_goal_fails_and_has_no_trace() {
    let five = diamond().goal(Goal::node("five", "It is 5.", |node| node.state == 5)).check();
    assert!(fails(|| five.assert_holds()));
    assert_eq!(five.trace_to("five"), None);
}

#[test]
fn all_invariants_reports_violations_in_different_states() {
    let scenario = diamond().always("not-one", "It is never 1.", |_, at| *at != 1).always(
        "not-four",
        "It is never 4.",
        |_, at| *at != 4,
    );
    assert!(!failure(&scenario.explore()).contains("not-four"));

    let checked = scenario.explore_using(&ExploreOptions::new().all_invariants());
    assert!(failure(&checked).contains("`not-four` is also violated, after 2 steps"));
    assert_eq!(checked.assert_violates("not-one").steps.len(), 1);
    assert_eq!(checked.assert_violates("not-four").steps.len(), 2);
}

#[test]
fn a_pass_has_the_trace_to_a_goal() {
    let checked = diamond().goal(Goal::node("four", "It is 4.", |node| node.state == 4)).check();
    checked.assert_holds();
    let trace = checked.trace_to("four").unwrap().to_string();
    assert!(trace.contains("the goal `four` is reached after 2 steps"), "{trace}");
    assert!(fails(|| _ = checked.trace_to("fuor")));
}
