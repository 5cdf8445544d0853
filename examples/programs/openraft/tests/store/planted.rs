//! The planted bugs.

use openraft_store::Bug;

use crate::scenario;

#[test]
fn a_stale_read_is_found_and_shrunk() {
    let checked = campaign::simulate(&scenario(Some(Bug::StaleRead)), 100);
    assert!(checked.assert_violates("consistent").length() <= 200);
}
