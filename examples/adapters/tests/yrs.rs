//! Deleted text reappears in yrs 0.27.1, but not in 0.28.2.

use splitbrain::testing::{assert_fixed, assert_reproduces};
use splitbrain_adapters::yrs::{v0_27_1, v0_28_2};

const FOUND: &str = "counterexamples/yrs-0.27.1";

#[test]
fn deleted_text_reappears_in_the_old_version() {
    let old = v0_27_1::adapter::scenario();
    let found = old.explore();
    assert_eq!(found.assert_violates("strong-convergence").steps.len(), 6);
    old.simulate(1_000, 1).assert_violates("strong-convergence");
    assert_reproduces(FOUND, &[old]);
}

#[test]
fn the_new_version_holds_where_the_old_one_fails() {
    let new = v0_28_2::adapter::scenario();
    new.explore().assert_holds();
    new.simulate(100, 1).assert_holds();
    assert_fixed(FOUND, &[new]);
}
