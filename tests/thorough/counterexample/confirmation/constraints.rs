//! The runs that check a fix ignore a state constraint that excludes the saved trace.

use splitbrain::testing::assert_fixed;
use splitbrain::{Enabled, Invariant, Scenario, Transitions, data};
use test_support::engine::require;
use test_support::golden::{line_with, panic_message};

use super::saved;

const LAST: u32 = 30;

#[data(Saved)]
struct Counter {
    forbidden: Option<u32>,
    /// Whether `next` relies on a constraint to end at `LAST`.
    is_partial: bool,
}

impl Transitions for Counter {
    type State = u32;
    type Action = ();

    fn first(&self) -> Vec<u32> {
        vec![0]
    }

    fn next(&self, count: &u32, enabled: &mut Enabled<'_, Self>) {
        if *count < LAST {
            enabled.add((), |count| *count += 1);
        } else {
            assert!(!self.is_partial, "the count is outside the constraint");
        }
    }
}

fn counter(forbidden: Option<u32>, is_partial: bool) -> Scenario<Counter> {
    let allowed = Invariant::<Counter>::node("allowed", "Avoids a count.", |counter, _, node| {
        require(Some(node.state) != counter.forbidden, "it has that count")
    });
    Scenario::of("counter", Counter { forbidden, is_partial }).invariant(allowed)
}

fn below_two(scenario: Scenario<Counter>) -> Scenario<Counter> {
    scenario.node_constraint("below 2", |_, _, node| node.state < 2)
}

#[test]
fn a_bug_that_has_moved_beyond_a_new_constraint_is_not_fixed() {
    let folder = saved(&counter(Some(4), false).explore(), "allowed");
    assert_fixed(&folder, &[below_two(counter(None, false))]);

    // The search ends at the depth of the trace, so only a run gets this far.
    let moved = [below_two(counter(Some(20), false))];
    line_with(&panic_message(|| assert_fixed(&folder, &moved)), "it has that count");
}

#[test]
fn next_may_still_panic_outside_an_ignored_constraint() {
    let folder = saved(&counter(Some(4), true).explore(), "allowed");
    assert_fixed(&folder, &[below_two(counter(None, true))]);
}
