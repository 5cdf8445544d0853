//! Quorum systems and their intersections.

use QuorumSystem::{Columns, Count, Rows, Weights};
use splitbrain::NodeId;
use splitbrain_models::parts::quorum::{Phases, QuorumSystem};
use test_support::golden::{pin, pin_case};

fn nodes(of: &[u8]) -> Vec<NodeId> {
    of.iter().copied().map(NodeId).collect()
}

fn weights(of: &[u32], least: u32) -> QuorumSystem {
    Weights { weights: of.to_vec(), least }
}

const ROWS: QuorumSystem = Rows { rows: 2, columns: 3 };
const COLUMNS: QuorumSystem = Columns { rows: 2, columns: 3 };

#[test]
fn majorities() {
    for (of, least) in [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4)] {
        assert_eq!(QuorumSystem::majority(of), Count { of, least }, "of {of} nodes");
    }
}

#[test]
fn quorums() {
    let table: &[(&str, QuorumSystem, &[u8], bool)] = &[
        ("two of three are enough", Count { of: 3, least: 2 }, &[2, 0], true),
        ("one of three is not", Count { of: 3, least: 2 }, &[1], false),
        ("a repeated node counts once", Count { of: 3, least: 2 }, &[1, 1], false),
        ("an outside node does not count", Count { of: 3, least: 2 }, &[1, 7], false),
        ("nobody is enough where none is asked for", Count { of: 3, least: 0 }, &[], true),
        ("weights add up", weights(&[2, 1, 1, 1], 3), &[0, 3], true),
        ("the light ones need each other", weights(&[2, 1, 1, 1], 3), &[1, 2, 3], true),
        ("two light ones are too light", weights(&[2, 1, 1, 1], 3), &[1, 2], false),
        ("weight is not counted twice", weights(&[2, 1], 3), &[0, 0], false),
        ("weights do not overflow", weights(&[u32::MAX, 1], u32::MAX), &[0, 1], true),
        ("a whole row", ROWS, &[5, 4, 3], true),
        ("a row with a gap", ROWS, &[0, 1, 3, 4], false),
        ("a column is not a row", ROWS, &[1, 4], false),
        ("a whole column", COLUMNS, &[1, 4], true),
        ("a row is not a column", COLUMNS, &[0, 1, 2], false),
        ("more than a quorum is one", COLUMNS, &[0, 1, 2, 5], true),
    ];
    for (description, system, votes, is_quorum) in table {
        assert_eq!(system.is_quorum(&nodes(votes)), *is_quorum, "{description}");
    }
}

#[test]
fn minimal_quorums_come_smallest_first() {
    let table: &[(QuorumSystem, &[&[u8]])] = &[
        (Count { of: 3, least: 2 }, &[&[0, 1], &[0, 2], &[1, 2]]),
        (Count { of: 2, least: 0 }, &[&[]]),
        (Count { of: 2, least: 3 }, &[]),
        (weights(&[2, 1, 1, 1], 3), &[&[0, 1], &[0, 2], &[0, 3], &[1, 2, 3]]),
        (weights(&[1, 3], 3), &[&[1]]),
        (ROWS, &[&[0, 1, 2], &[3, 4, 5]]),
        (COLUMNS, &[&[0, 3], &[1, 4], &[2, 5]]),
    ];
    for (system, expected) in table {
        let expected: Vec<Vec<NodeId>> = expected.iter().map(|quorum| nodes(quorum)).collect();
        assert_eq!(system.minimal_quorums(), expected, "{system}");
    }
}

#[test]
fn whether_quorums_intersect() {
    type Pair<'a> = (&'a [u8], &'a [u8]);
    let count = |of, least| Count { of, least };
    let table: &[(&str, QuorumSystem, QuorumSystem, Option<Pair<'_>>)] = &[
        ("majorities meet", count(3, 2), count(3, 2), None),
        ("all of them meet any of them", count(4, 4), count(4, 1), None),
        ("halves do not", count(4, 2), count(4, 2), Some((&[0, 1], &[2, 3]))),
        ("a row meets every column", ROWS, COLUMNS, None),
        ("a row does not meet the other", ROWS, ROWS, Some((&[0, 1, 2], &[3, 4, 5]))),
        ("nor do columns", COLUMNS, COLUMNS, Some((&[0, 3], &[1, 4]))),
        ("weights of more than half meet", weights(&[2, 1, 1], 3), weights(&[2, 1, 1], 3), None),
        (
            "the smallest pair is named",
            weights(&[1, 1, 2], 2),
            weights(&[1, 1, 2], 1),
            Some((&[2], &[0])),
        ),
        ("nobody meets nobody", count(2, 0), count(2, 2), Some((&[], &[0, 1]))),
    ];
    for (description, one, other, disjoint) in table {
        let disjoint = disjoint.map(|(mine, theirs)| (nodes(mine), nodes(theirs)));
        assert_eq!(one.disjoint_from(other), disjoint, "{description}");
    }
}

#[test]
fn phases_that_do_not_intersect_are_refused() {
    let count = |of, least| Count { of, least };
    let table = [
        ("majorities", count(3, 2), count(3, 2), true),
        ("a small quorum accepts where a large one promises", count(4, 3), count(4, 2), true),
        ("rows promise, columns accept", ROWS, COLUMNS, true),
        ("two and two of four", count(4, 2), count(4, 2), false),
        ("more than there are", count(3, 4), count(3, 2), false),
        ("other nodes", count(3, 3), count(4, 3), false),
        ("too many nodes", count(17, 9), count(17, 9), false),
    ];
    for (description, prepare, accept, holds) in table {
        let unchecked = Phases::unchecked(prepare.clone(), accept.clone());
        let result =
            Phases::checked(prepare, accept).inspect_err(|error| pin_case(description, error));
        assert_eq!(result.ok(), holds.then_some(unchecked), "{description}");
    }
    assert_eq!(
        Phases::checked(QuorumSystem::majority(5), QuorumSystem::majority(5)),
        Ok(Phases::majority(5))
    );
}

#[test]
fn systems_are_displayed() {
    let table = [
        Count { of: 3, least: 2 },
        weights(&[2, 1, 1, 1], 3),
        Rows { rows: 2, columns: 2 },
        COLUMNS,
    ];
    for system in table {
        pin(&system);
    }
}
