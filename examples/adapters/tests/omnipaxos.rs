//! Decided logs disagree in omnipaxos 0.2.2. The test for the fixed version is in
//! `omnipaxos-0.2.4/`.

use splitbrain::testing::assert_reproduces;
use splitbrain_adapters::omnipaxos::v0_2_2::adapter;

#[test]
fn the_saved_counterexample_reproduces() {
    assert_reproduces("counterexamples/omnipaxos-0.2.2", &[adapter::simulated()]);
}
