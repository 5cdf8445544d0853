//! The values that votes choose.

use splitbrain::NodeId;
use splitbrain_models::parts::ballot::Ballot;
use splitbrain_models::parts::quorum::QuorumSystem;
use splitbrain_models::paxos::{Value, Vote, Votes};

#[test]
fn votes_count_within_a_ballot() {
    /// Voter, round, value.
    type Cast = (u8, u32, u8);
    let table: &[(&str, &[Cast], &[u8])] = &[
        ("one vote of three chooses nothing", &[(0, 1, 1)], &[]),
        ("two of three choose", &[(0, 1, 1), (2, 1, 1)], &[1]),
        ("one voter counts once", &[(0, 1, 1), (0, 1, 1)], &[]),
        ("votes of different ballots do not add up", &[(0, 1, 1), (1, 2, 1)], &[]),
        ("nor do votes for different values", &[(0, 1, 1), (1, 1, 2)], &[]),
        (
            "a late vote counts for the ballot it was cast in",
            &[(0, 1, 1), (1, 2, 2), (2, 1, 1)],
            &[1],
        ),
        ("a second value is chosen, too", &[(0, 1, 1), (1, 1, 1), (1, 2, 2), (2, 2, 2)], &[1, 2]),
        (
            "a value that is chosen again is chosen once",
            &[(0, 1, 1), (1, 1, 1), (1, 2, 1), (2, 2, 1)],
            &[1],
        ),
    ];
    for (description, cast, chosen) in table {
        let mut votes = Votes::new(QuorumSystem::majority(3));
        for (voter, round, value) in *cast {
            let ballot = Ballot { round: *round, proposer: NodeId(3) };
            votes.cast(NodeId(*voter), Vote { ballot, value: Value(*value) });
        }
        let chosen: Vec<Value> = chosen.iter().copied().map(Value).collect();
        assert_eq!(votes.chosen(), chosen, "{description}");
    }
}

#[test]
fn a_chosen_value_keeps_no_votes() {
    let vote = |value| Vote { ballot: Ballot::first_of(NodeId(3)), value: Value(value) };
    let by = |voters: [u8; 2]| {
        let mut votes = Votes::new(QuorumSystem::majority(3));
        voters.into_iter().for_each(|voter| votes.cast(NodeId(voter), vote(1)));
        votes
    };
    let mut votes = by([0, 1]);
    assert_eq!(votes.chosen(), [Value(1)]);
    assert_eq!(votes, by([1, 2]), "it does not matter who chose it");
    let chosen = votes.clone();
    votes.cast(NodeId(2), vote(1));
    assert_eq!(votes, chosen, "a vote beyond the quorum leaves no trace");
}
