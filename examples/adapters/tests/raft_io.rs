//! A leader of raft-io 1.0.0 can lack committed entries after a membership change.

use splitbrain::testing::assert_reproduces;
use splitbrain_adapters::raft_io;

#[test]
fn the_saved_counterexample_reproduces() {
    assert_reproduces("counterexamples/raft-io-1.0.0", &[raft_io::simulated()]);
}
