//! The text of a reason is the user's, whatever it looks like. `all/recovery/random/reason_law.rs` has the law.

use std::panic::{AssertUnwindSafe, catch_unwind};

use splitbrain::testing::{CheckOptions, assert_reproduces};
use splitbrain::{Invariant, Scenario, violated};
use test_support::protocols::counter::{self, Counter};

use crate::testing::ring::saved;

fn failing_with(reason: &'static str) -> Scenario<Counter> {
    let mut scenario = counter::scenario(None);
    scenario.invariants =
        vec![Invariant::nodes_capturing("safe", "", move |_, _| violated(reason))];
    scenario
}

fn passes(assertion: impl FnOnce()) -> bool {
    catch_unwind(AssertUnwindSafe(assertion)).is_ok()
}

#[test]
fn a_file_reproduces_only_with_its_own_reason() {
    for (recorded, now, is_same) in [
        ("n0 has {1} and n1 has {2}", "n1 has lost write 2", false),
        ("n0 has {1}, and n1 has {2}", "n1 has lost write 2", false),
        ("n0 has Entry { term: Term(2) }", "n0 has lost 2", false),
        ("write 2 is lost [with restarts]", "write 2 is lost [with restarts]", true),
        ("write 2 is lost [with restarts]", "write 2 is lost", false),
        ("write 2 is lost", "write 2 is lost [with restarts]", false),
        ("lost at log.rs:7", "lost at log.rs:12", true),
    ] {
        let folder = saved(&failing_with(recorded), "safe");
        let reproduces = passes(|| assert_reproduces(&folder, &[failing_with(now)]));
        assert_eq!(reproduces, is_same, "{recorded} / {now}");
    }
}

#[test]
fn a_known_line_is_no_part_of_another_line_in_a_reason() {
    let scenario = failing_with("task 2 at lib.rs:31: empty");
    for (known, matches) in
        [("lib.rs:31", true), ("at lib.rs:31", true), ("lib.rs:3", false), ("b.rs:31", false)]
    {
        let checked =
            scenario.check_using(&CheckOptions::new().budget(0.01).known_violation("safe", known));
        assert_eq!(checked.counterexample.is_none(), matches, "{known}");
    }
}

#[test]
fn a_known_panic_does_not_excuse_an_invariant_that_mentions_one() {
    let options = CheckOptions::new().budget(0.01).known_violation("no-panic", "");
    for reason in
        ["job 7 was not requeued", "job 7's handler panicked: lost", "n0's handler panicked: lost"]
    {
        let checked = failing_with(reason).check_using(&options);
        assert!(!passes(|| checked.assert_no_violation_except_known()), "{reason}");
    }
}
