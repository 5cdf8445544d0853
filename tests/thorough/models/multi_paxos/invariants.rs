//! The invariants on chosen values, executions and leaders.

use splitbrain::{ClientId, NodeId};
use splitbrain_models::multi_paxos::{Executions, Proposal, Slot, Value, Votes, is_led_by};
use splitbrain_models::parts::ballot::Ballot;
use splitbrain_models::parts::machine::{Request, Serial};
use splitbrain_models::parts::quorum::QuorumSystem;
use test_support::golden::{pin, pin_case};

/// The command of that client.
fn command(client: u8) -> Value<()> {
    Value::Command(Request { client: ClientId(client), serial: Serial(0), command: () })
}

#[test]
fn chosen_values_follow_from_accepted_ones() {
    // The acceptor, round and client of each vote, all in slot 1 and under ballots of n0.
    type Row<'a> = (&'a str, &'a [(u8, u32, u8)], bool);
    let table: &[Row<'_>] = &[
        ("a quorum in one ballot", &[(0, 1, 7), (1, 1, 7)], true),
        ("minorities choose nothing", &[(0, 1, 7), (1, 2, 8), (2, 3, 9)], true),
        ("nor do acceptances in different ballots", &[(0, 1, 7), (1, 2, 7), (2, 3, 8)], true),
        ("the same again", &[(0, 1, 7), (1, 1, 7), (1, 2, 7), (2, 2, 7)], true),
        ("another later", &[(0, 1, 7), (1, 1, 7), (1, 2, 8), (2, 2, 8)], false),
        ("another earlier", &[(1, 2, 8), (2, 2, 8), (0, 1, 7), (1, 1, 7)], false),
        ("two in one ballot", &[(0, 1, 7), (1, 1, 7), (1, 1, 8), (2, 1, 8)], false),
    ];
    for (description, accepted, agrees) in table {
        let mut votes = Votes::new(QuorumSystem::majority(3));
        let result = accepted.iter().try_for_each(|&(acceptor, round, client)| {
            let ballot = Ballot { round, proposer: NodeId(0) };
            let proposal = Proposal { ballot, value: command(client) };
            votes.accept(NodeId(acceptor), Slot(1), &proposal)
        });
        assert_eq!(result.is_ok(), *agrees, "{description}: {result:?}");
    }
}

#[test]
fn votes_for_a_chosen_value_are_discarded() {
    let ballot = Ballot { round: 1, proposer: NodeId(0) };
    let proposal = Proposal { ballot, value: command(0) };
    let mut some = Votes::new(QuorumSystem::majority(3));
    let mut all = some.clone();
    for acceptor in [2, 0] {
        assert_eq!(some.accept(NodeId(acceptor), Slot(1), &proposal), Ok(()));
    }
    for acceptor in [0, 1, 2] {
        assert_eq!(all.accept(NodeId(acceptor), Slot(1), &proposal), Ok(()));
    }
    assert_eq!(some, all);
    assert!(some.choose(Slot(1), &Value::NoOp, || "n1 executed it".into()).is_err());
}

#[test]
fn executions_are_in_order_and_agree() {
    // The node, slot and client of each execution.
    type Row<'a> = (&'a str, &'a [(u8, u32, u8)], bool);
    let table: &[Row<'_>] = &[
        ("one may be ahead", &[(0, 1, 7), (0, 2, 8), (1, 1, 7)], true),
        ("one may overtake", &[(0, 1, 7), (1, 1, 7), (1, 2, 8), (0, 2, 8)], true),
        ("a gap", &[(0, 2, 8)], false),
        ("once more", &[(0, 1, 7), (0, 1, 7)], false),
        ("another", &[(0, 1, 7), (1, 1, 8)], false),
    ];
    for (description, executed, holds) in table {
        let mut executions = Executions::new();
        let result = executed.iter().try_for_each(|&(node, slot, client)| {
            executions.execute(NodeId(node), Slot(slot), &command(client))
        });
        let result = result.inspect_err(|error| pin_case(description, error.reason()));
        assert_eq!(result.is_ok(), *holds, "{description}: {result:?}");
    }
}

#[test]
fn only_its_proposer_leads_a_ballot() {
    let ballot = Ballot { round: 3, proposer: NodeId(1) };
    assert_eq!(is_led_by(ballot, NodeId(1)), Ok(()));
    let error = is_led_by(ballot, NodeId(0)).expect_err("another's");
    pin(error.reason());
}
