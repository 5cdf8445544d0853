//! Multi-Paxos.

mod invariants;
mod state;

use splitbrain_models::multi_paxos::MultiPaxosModel;
use test_support::catalog::typed;

#[test]
fn answers_reveal_a_lost_command() {
    let limits = typed::only("linearizability", 100_000);
    let steps = typed::shortest(&MultiPaxosModel, "takeover", "ignore-promised-log", &[], &limits);
    assert_eq!(steps, Some(12));
}
