//! Published async crates, each run unmodified under splitbrain.

pub mod openraft;
pub mod yamux;

#[path = "../../src/figures.rs"]
pub mod figures;

use openraft::{Cluster, searched, simulated};
use yamux::{v0_13_3, v0_14_1};

/// Checks all of them, and prints a row of the table in examples/adapters/README.md for each
/// system.
pub fn write_rows() {
    let cluster = Cluster { forgets_votes: false, patient: false };
    let mut two_elections = searched(cluster, &[0, 1], 0);
    two_elections.protocol.merge();
    figures::explore("openraft 0.9.25", "2 timeouts, merged", &two_elections);
    figures::simulate("openraft 0.9.25", &simulated(cluster), 1_000);
    figures::explore("yamux 0.13.3", "2 letters", &v0_13_3::adapter::scenario(2));
    figures::simulate("yamux 0.13.3", &v0_13_3::adapter::scenario(5), 1_000);
    figures::explore("yamux 0.14.1", "4 letters", &v0_14_1::adapter::scenario(4));
    figures::simulate("yamux 0.14.1", &v0_14_1::adapter::scenario(5), 1_000);
}
