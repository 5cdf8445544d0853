//! Merging and comparing version vectors.

use splitbrain::NodeId;
use splitbrain_models::parts::version_vector::{Causality, VersionVector};

/// A vector of the first nodes, in order.
fn vector(seen: &[u32]) -> VersionVector {
    (0..).map(NodeId).zip(seen.iter().copied()).collect()
}

/// All vectors of three nodes with entries up to 2.
fn all() -> impl Iterator<Item = VersionVector> {
    (0..27).map(|n| vector(&[n % 3, n / 3 % 3, n / 9]))
}

#[test]
fn vectors_are_ordered_entry_by_entry() {
    let table: [(&str, &[u32], &[u32], Causality); 7] = [
        ("nothing is equal to nothing", &[], &[], Causality::Equal),
        ("no entry and an entry of 0 are the same", &[0, 1, 0], &[0, 1], Causality::Equal),
        ("a smaller entry comes before", &[1, 1], &[1, 2], Causality::Before),
        ("a missing entry is smaller than any", &[1], &[1, 1], Causality::Before),
        ("a larger entry comes after", &[2, 1], &[1, 1], Causality::After),
        ("one larger and one smaller are concurrent", &[2, 1], &[1, 2], Causality::Concurrent),
        ("entries of different nodes are concurrent", &[1], &[0, 1], Causality::Concurrent),
    ];
    for (description, one, other, expected) in table {
        assert_eq!(vector(one).compare(&vector(other)), expected, "{description}");
    }
}

#[test]
fn incrementing_gives_the_next_greater_vector() {
    for before in all() {
        let mut after = before.clone();
        assert_eq!(after.increment(NodeId(1)), before.get(NodeId(1)) + 1);
        assert!(before.happened_before(&after));
        assert!(!after.happened_before(&before));
    }
}

#[test]
fn merging_gives_the_least_upper_bound() {
    for one in all() {
        for other in all() {
            let mut both = one.clone();
            both.merge(&other);
            assert!(both.includes(&one));
            assert!(both.includes(&other));
            let min = all().filter(|any| any.includes(&one) && any.includes(&other));
            assert!(min.into_iter().all(|any| any.includes(&both)), "{one} and {other}");
            assert_eq!(one.concurrent(&other), both != one && both != other);
        }
    }
}

#[test]
fn equal_vectors_are_equal_values_however_they_were_built() {
    let entries = [(NodeId(2), 1), (NodeId(0), 3), (NodeId(2), 4), (NodeId(1), 0)];
    let one: VersionVector = entries.into_iter().collect();
    assert_eq!(one, vector(&[3, 0, 4]));
    assert_eq!(one.to_string(), "[n0:3 n2:4]");
    assert_eq!(VersionVector::new().to_string(), "[]");
    assert!(VersionVector::from_iter([(NodeId(1), 0)]).is_empty());
}
