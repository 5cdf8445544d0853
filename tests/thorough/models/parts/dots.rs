//! Dots, which identify updates, and sets of dots.

use std::collections::BTreeSet;

use splitbrain::NodeId;
use splitbrain_models::parts::dots::{Dot, DotContext, ReplicaId};

fn dot(by: u8, number: u32) -> Dot {
    Dot { by: ReplicaId::new(by), number }
}

#[test]
fn a_set_has_one_representation_regardless_of_insertion_order() {
    let table: [(&[(u8, u32)], &str); 5] = [
        (&[], ""),
        (&[(0, 1), (0, 2), (0, 3)], "n0:3"),
        (&[(0, 3), (0, 1)], "n0:1 n0.3"),
        (&[(1, 2), (0, 1), (0, 3), (0, 2)], "n0:3 n1.2"),
        (&[(0, 4), (0, 2)], "n0.2 n0.4"),
    ];
    for (dots, expected) in table {
        let forwards: DotContext = dots.iter().map(|&(by, number)| dot(by, number)).collect();
        let mut backwards = DotContext::new();
        dots.iter().rev().for_each(|&(by, number)| backwards.insert(dot(by, number)));
        assert_eq!(forwards, backwards);
        assert_eq!(forwards.to_string(), expected);
        assert_eq!(forwards.dots().count(), dots.len(), "{expected}");
        assert!(forwards.dots().all(|dot| forwards.contains(dot)));
    }
}

/// Compares with plain sets, on all pairs of sets of three dots of one replica and one of another.
#[test]
fn it_is_a_set() {
    let all = [dot(0, 1), dot(0, 2), dot(0, 3), dot(1, 1)];
    let chosen = |bits: usize| -> BTreeSet<Dot> {
        all.iter()
            .enumerate()
            .filter(|(at, _)| bits & (1 << at) != 0)
            .map(|(_, dot)| *dot)
            .collect()
    };
    for one in 0..16 {
        let set = chosen(one);
        let context: DotContext = set.iter().copied().collect();
        let next = 1 + set
            .iter()
            .filter(|dot| dot.by == ReplicaId::new(0))
            .map(|dot| dot.number)
            .max()
            .unwrap_or(0);
        assert_eq!(context.next(ReplicaId::new(0)), dot(0, next));
        for removed in all {
            let (mut without, mut expected) = (context.clone(), set.clone());
            without.remove(removed);
            expected.remove(&removed);
            assert_eq!(without, expected.into_iter().collect(), "{context} without {removed}");
        }
        for other in 0..16 {
            let others: DotContext = chosen(other).into_iter().collect();
            let mut both = context.clone();
            both.merge(&others);
            assert_eq!(both, set.union(&chosen(other)).copied().collect());
            assert_eq!(context.includes(&others), set.is_superset(&chosen(other)));
            let beyond: BTreeSet<Dot> = context.dots_beyond(&others).collect();
            assert_eq!(beyond, set.difference(&chosen(other)).copied().collect());
        }
    }
}

#[test]
fn names_are_read_as_they_are_written() {
    for replica in [ReplicaId::new(3), ReplicaId::with_incarnation(NodeId(1), 2)] {
        assert_eq!(replica.to_string().parse(), Ok(replica));
        let dot = Dot { by: replica, number: 7 };
        assert_eq!(dot.to_string().parse(), Ok(dot));
    }
    for invalid in ["", "n", "n0'", "x1", "n0.x", "n0."] {
        assert!(invalid.parse::<Dot>().is_err(), "{invalid}");
    }
    assert!("n0'x".parse::<ReplicaId>().is_err());
}
