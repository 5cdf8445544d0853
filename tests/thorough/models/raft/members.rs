//! Quorums of a cluster configuration.

use splitbrain::NodeId;
use splitbrain_models::raft::{Configuration, Index};

fn members(count: u8) -> Configuration {
    Configuration::of((0..count).map(NodeId))
}

#[test]
fn majorities() {
    for (count, majority) in [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4)] {
        assert_eq!(members(count).majority(), majority, "of {count} members");
    }
}

#[test]
fn votes_decide() {
    let table: &[(&str, u8, &[u8], bool)] = &[
        ("one member decides alone", 1, &[0], true),
        ("nobody decides nothing", 1, &[], false),
        ("half of the members are no majority", 4, &[0, 1], false),
        ("two of three decide", 3, &[2, 0], true),
        ("a non-member does not count", 3, &[0, 7], false),
        ("a repeated vote counts once", 3, &[1, 1], false),
    ];
    for (description, count, votes, decided) in table {
        let votes: Vec<NodeId> = votes.iter().copied().map(NodeId).collect();
        assert_eq!(members(*count).decided_by(&votes), *decided, "{description}");
    }
}

#[test]
fn logs_are_held_by_a_majority() {
    let table: &[(&str, &[u32], u32)] = &[
        ("one member holds what it has", &[4], 4),
        ("two members hold what both have", &[4, 1], 1),
        ("of three, the middle one counts", &[5, 0, 3], 3),
        ("of four, the third counts", &[5, 4, 3, 0], 3),
        ("what a minority has is not held", &[9, 9, 1, 1, 1], 1),
    ];
    for (description, matched, expected) in table {
        let members = members(matched.len() as u8);
        let matched = members.quorum_index(|node| Index(matched[node.index()]));
        assert_eq!(matched, Index(*expected), "{description}");
    }
}

fn nodes(ids: &[u8]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

fn joint(old: &[u8], new: &[u8]) -> Configuration {
    Configuration { next: Some(nodes(new)), ..Configuration::of(nodes(old)) }
}

#[test]
fn in_joint_consensus_both_majorities_decide() {
    let five = joint(&[0, 1, 2], &[2, 3, 4]);
    let table: &[(&str, &Configuration, &[u8], bool)] = &[
        ("a majority of the old is not enough", &five, &[0, 1, 2], false),
        ("nor one of the new", &five, &[2, 3, 4], false),
        ("nor one of all together", &five, &[0, 3, 4], false),
        ("one of each is", &five, &[0, 2, 3], true),
        ("whoever is in both counts in both", &joint(&[0, 1], &[0, 2]), &[0, 1, 2], true),
        ("a single old voter has a veto", &joint(&[0], &[1, 2, 3]), &[1, 2, 3], false),
    ];
    for (description, members, votes, decided) in table {
        assert_eq!(members.decided_by(&nodes(votes)), *decided, "{description}");
    }
    let matched = five.quorum_index(|node| Index([4, 1, 0, 7, 9][node.index()]));
    assert_eq!(matched, Index(1), "the old hold up to 1, the new up to 7");
}

#[test]
fn learners_get_the_log_but_do_not_vote() {
    let members = Configuration { learners: nodes(&[1, 4]), ..joint(&[0, 2], &[2, 3]) };
    assert_eq!(members.all(), nodes(&[0, 1, 2, 3, 4]));
    assert_eq!(members.electors(), nodes(&[0, 2, 3]));
    let votes = |node| members.votes(NodeId(node));
    assert!(votes(0) && votes(3) && !votes(1) && !votes(4), "both sets vote, learners do not");
    assert!(!members.decided_by(&nodes(&[1, 2, 4])), "learners do not count");
}

#[test]
fn configurations_intersect_if_no_two_quorums_are_disjoint() {
    let config = |voters: &[u8]| Configuration::of(nodes(voters));
    let table = [
        ("one more of three", config(&[0, 1, 2]), config(&[0, 1, 2, 3]), true),
        ("one less of four", config(&[0, 1, 2, 3]), config(&[0, 1, 3]), true),
        ("one less of two", config(&[0, 1]), config(&[1]), true),
        ("two more of three: Figure 10", config(&[0, 1, 2]), config(&[0, 1, 2, 3, 4]), false),
        ("one for another of three", config(&[0, 1, 2]), config(&[0, 1, 3]), false),
        ("one for another of two", config(&[0, 1]), config(&[0, 2]), true),
        ("others altogether", config(&[0, 1, 2]), config(&[3, 4]), false),
        ("by joint consensus, in", config(&[0, 1, 2]), joint(&[0, 1, 2], &[3, 4]), true),
        ("by joint consensus, out", joint(&[0, 1, 2], &[3, 4]), config(&[3, 4]), true),
    ];
    for (description, one, other, intersect) in table {
        assert_eq!(one.meets(&other), intersect, "{description}");
        assert_eq!(other.meets(&one), intersect, "{description}, the other way round");
    }
}
