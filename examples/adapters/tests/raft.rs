//! Nothing is found in the Raft of TiKV.

use splitbrain_adapters::raft;

#[test]
fn it_holds() {
    raft::simulated().simulate(20, 1).assert_holds();
}
