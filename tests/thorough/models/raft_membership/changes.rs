//! The effect of a change on a configuration.

use splitbrain::NodeId;
use splitbrain_models::raft::{Change, Configuration};

fn nodes(of: &[u8]) -> Vec<NodeId> {
    of.iter().copied().map(NodeId).collect()
}

/// Voters, next voters, learners.
fn members(voters: &[u8], next: Option<&[u8]>, learners: &[u8]) -> Configuration {
    Configuration { voters: nodes(voters), next: next.map(nodes), learners: nodes(learners) }
}

#[test]
fn changes() {
    let three = members(&[0, 1, 2], None, &[]);
    let learning = members(&[0, 1], None, &[2]);
    let one = members(&[0], None, &[]);
    let table = [
        (
            "a learner is added",
            &three,
            Change::Learner(NodeId(3)),
            Some(members(&[0, 1, 2], None, &[3])),
        ),
        ("a voter cannot become a learner", &three, Change::Learner(NodeId(1)), None),
        (
            "a new server votes",
            &learning,
            Change::Voter(NodeId(3)),
            Some(members(&[0, 1, 3], None, &[2])),
        ),
        ("a learner is promoted", &learning, Change::Voter(NodeId(2)), Some(three.clone())),
        ("an existing voter stays", &three, Change::Voter(NodeId(2)), None),
        ("a voter leaves", &three, Change::Remove(NodeId(1)), Some(members(&[0, 2], None, &[]))),
        (
            "a learner leaves",
            &learning,
            Change::Remove(NodeId(2)),
            Some(members(&[0, 1], None, &[])),
        ),
        ("a non-member cannot leave", &three, Change::Remove(NodeId(7)), None),
        ("the last voter stays", &one, Change::Remove(NodeId(0)), None),
        (
            "others vote, and learners among them learn no more",
            &learning,
            Change::Joint(nodes(&[2, 3])),
            Some(members(&[0, 1], Some(&[2, 3]), &[])),
        ),
        ("nothing changes", &three, Change::Joint(nodes(&[0, 1, 2])), None),
        ("somebody must vote", &three, Change::Joint(nodes(&[])), None),
    ];
    for (description, before, change, after) in table {
        assert_eq!(before.after(&change), after, "{description}");
    }
}

#[test]
fn joint_consensus_ends_with_the_next_voters() {
    let joint = members(&[0, 1], Some(&[1, 2]), &[3]);
    assert_eq!(joint.next_alone(), Some(members(&[1, 2], None, &[3])));
    assert_eq!(members(&[0, 1], None, &[3]).next_alone(), None);
}
