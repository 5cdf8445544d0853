//! Simulation finds no bug in TiKV's raft.

use splitbrain_adapters::raft;

#[test]
fn it_holds() {
    raft::simulated().simulate(20, 1).assert_holds();
}
