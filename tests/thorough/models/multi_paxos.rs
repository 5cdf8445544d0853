//! Multi-Paxos.

mod invariants;
mod state;

use splitbrain_models::multi_paxos::MultiPaxosModel;

use super::common;

#[test]
fn answers_reveal_a_lost_command() {
    let limits = common::only("linearizability", 100_000);
    let steps = common::shortest(&MultiPaxosModel, "takeover", "ignore-promised-log", &[], &limits);
    assert_eq!(steps, Some(12));
}
