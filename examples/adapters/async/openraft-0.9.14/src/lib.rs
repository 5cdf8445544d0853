//! openraft 0.9.14. A node that does not grant its vote answers with the highest vote it has seen,
//! and a candidate mistakes its own vote in such an answer for a grant. So a leader may lack
//! committed entries.
//! [The fix](https://github.com/databendlabs/openraft/commit/94b1e843)
//! is in 0.9.15.

// The versions share the adapter. The field for a granted vote is deprecated in this version only.
#![allow(deprecated)]

#[path = "../../src/openraft/mod.rs"]
pub mod openraft;

#[path = "../../../src/figures.rs"]
pub mod figures;

use openraft::{Cluster, searched, simulated};

const SOUND: Cluster = Cluster { forgets_votes: false, patient: false };

/// Checks it, and prints its rows of the table.
pub fn write_rows(version: &str) {
    figures::explore(version, "2 timeouts", &searched(SOUND, &[0, 1], 0));
    figures::simulate(version, &simulated(SOUND), 1_000);
}

#[cfg(test)]
mod tests {
    use splitbrain::testing::assert_reproduces;

    use super::*;

    #[test]
    fn a_leader_lacks_a_committed_entry_after_ten_steps() {
        let explored = searched(SOUND, &[0, 1], 0).explore();
        assert_eq!(explored.assert_violates("leader-completeness").length(), 10);
        simulated(SOUND).simulate(200, 1).assert_violates("leader-completeness");
    }

    #[test]
    fn the_saved_counterexample_reproduces() {
        assert_reproduces("../../counterexamples/openraft-0.9.14", &[searched(SOUND, &[0, 1], 0)]);
    }
}
