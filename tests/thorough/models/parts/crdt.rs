//! The merge laws on all small values, and tables of each type's special cases.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_models::parts::crdt::{
    AnyCrdt, Change, DeltaBuffer, Due, GCounter, Kind, Past, Reading, Sequence,
};
use splitbrain_models::parts::dots::ReplicaId;

const ALICE: ReplicaId = ReplicaId::new(0);
const BOB: ReplicaId = ReplicaId::new(1);

/// Returns the updates that apply to a type.
fn changes(kind: Kind) -> &'static [Change] {
    match kind {
        Kind::GCounter => &[Change::Increment],
        Kind::PnCounter => &[Change::Increment, Change::Decrement],
        Kind::LwwRegister | Kind::MvRegister => &[Change::Write(1), Change::Write(2)],
        Kind::Flag => &[Change::Enable, Change::Disable],
        Kind::OrSet => &[Change::Add(1), Change::Add(2), Change::Remove(1)],
        Kind::LwwMap => &[Change::Put(1, 1), Change::Put(1, 2), Change::Delete(1)],
        Kind::Sequence => &[Change::Insert(0, 'a'), Change::Insert(1, 'b'), Change::Erase(0)],
    }
}

/// A value with its history.
type Replica = (AnyCrdt, Past);

/// Returns every value that two replicas can reach with `updates` updates and any merges in
/// between.
fn small_values(kind: Kind, updates: usize) -> BTreeSet<Replica> {
    let fresh = [ALICE, BOB].map(|me| (AnyCrdt::new(kind, me), Past::default()));
    let mut seen = BTreeSet::from([fresh.clone()]);
    let mut stack = vec![fresh];
    while let Some(pair) = stack.pop() {
        let mut reached = Vec::new();
        for (index, me) in [(0, ALICE), (1, BOB)] {
            let mut merged = pair.clone();
            merged[index].0.merge(&pair[1 - index].0);
            merged[index].1.merge(&pair[1 - index].1);
            reached.push(merged);
            let mut all = pair[0].1.clone();
            all.merge(&pair[1].1);
            for &change in changes(kind) {
                if all.updates().len() < updates && pair[index].0.admits(change) {
                    let mut updated = pair.clone();
                    updated[index].0.apply(change);
                    updated[index].1.record(me, change);
                    reached.push(updated);
                }
            }
        }
        stack.extend(reached.into_iter().filter(|pair| seen.insert(pair.clone())));
    }
    seen.into_iter().flatten().collect()
}

#[test]
fn every_small_value_matches_its_history() {
    let mut counts = Vec::new();
    for kind in Kind::ALL {
        let values = small_values(kind, 3);
        for (value, history) in &values {
            assert_eq!(value.value(), history.meaning(kind), "{value:?} of {history:?}");
        }
        counts.push((kind.name(), values.len()));
    }
    let expected = [
        ("g-counter", 44),
        ("pn-counter", 274),
        ("lww-register", 274),
        ("mv-register", 274),
        ("flag", 104),
        ("or-set", 402),
        ("lww-map", 490),
        ("sequence", 204),
    ];
    assert_eq!(counts, expected, "values of each type");
}

/// Returns whether two values can occur in the same history. Otherwise they may use one stamp for
/// two writes, and need not merge.
fn are_compatible(one: &Replica, other: &Replica) -> bool {
    let updates: BTreeMap<_, _> = one.1.updates().collect();
    other.1.updates().all(|(dot, update)| updates.get(dot).is_none_or(|same| *same == update))
}

#[test]
fn merging_obeys_its_laws_on_all_small_values() {
    for kind in Kind::ALL {
        let all: BTreeSet<Replica> = small_values(kind, 3)
            .into_iter()
            .map(|(value, history)| (value.fork(ALICE), history))
            .collect();
        for one in &all {
            let compatible: Vec<&AnyCrdt> =
                all.iter().filter(|two| are_compatible(one, two)).map(|two| &two.0).collect();
            let first = &one.0;
            assert_eq!(first.merged(first), *first, "idempotent");
            for two in &compatible {
                let joined = first.merged(two);
                assert_eq!(joined, two.merged(first), "commutative: {one:?}, {two:?}");
                assert!(joined.includes(first), "monotone: {one:?}, {two:?}");
                assert!(joined.includes(two), "monotone: {two:?}, {one:?}");
            }
        }
    }
}

#[test]
fn merging_is_associative_on_all_small_values() {
    for kind in Kind::ALL {
        let all: BTreeSet<Replica> = small_values(kind, 2)
            .into_iter()
            .map(|(value, history)| (value.fork(ALICE), history))
            .collect();
        for one in &all {
            for two in all.iter().filter(|two| are_compatible(one, two)) {
                let joined = one.0.merged(&two.0);
                let compatible = all
                    .iter()
                    .filter(|three| are_compatible(one, three) && are_compatible(two, three));
                for three in compatible {
                    let right = one.0.merged(&two.0.merged(&three.0));
                    assert_eq!(joined.merged(&three.0), right, "{one:?}, {two:?}, {three:?}");
                }
            }
        }
    }
}

/// Merging a delta equals merging the updated value, and an update only adds information.
#[test]
fn a_delta_carries_its_whole_update() {
    for kind in Kind::ALL {
        let values = small_values(kind, 2);
        for (value, _) in &values {
            for &change in changes(kind).iter().filter(|change| value.admits(**change)) {
                let mut updated = value.clone();
                let delta = updated.apply(change);
                assert!(updated.includes(value), "{change:?} only adds to {value:?}");
                assert_eq!(value.merged(&delta), updated, "{change:?} of {value:?}");
            }
        }
    }
}

#[test]
fn concurrent_updates_resolve_as_each_type_specifies() {
    let (one, two) = (Change::Write(1), Change::Write(2));
    let values = |values: &[u8]| Reading::Values(values.to_vec());
    type Row<'a> = (&'a str, Kind, &'a [Change], &'a [Change], &'a [Change], Reading);
    let table: [Row<'_>; 10] = [
        (
            "all count",
            Kind::GCounter,
            &[],
            &[Change::Increment],
            &[Change::Increment],
            Reading::Number(2),
        ),
        (
            "up and down",
            Kind::PnCounter,
            &[],
            &[Change::Decrement; 2],
            &[Change::Increment],
            Reading::Number(-1),
        ),
        (
            "of a tie the higher replica's stands",
            Kind::LwwRegister,
            &[],
            &[two],
            &[one],
            values(&[1]),
        ),
        ("a later write stands", Kind::LwwRegister, &[], &[two, two], &[one], values(&[2])),
        ("all are kept", Kind::MvRegister, &[one], &[one], &[two], values(&[1, 2])),
        (
            "enable wins",
            Kind::Flag,
            &[Change::Enable],
            &[Change::Enable],
            &[Change::Disable],
            Reading::Flag(true),
        ),
        (
            "add wins",
            Kind::OrSet,
            &[Change::Add(1)],
            &[Change::Add(1)],
            &[Change::Remove(1)],
            values(&[1]),
        ),
        (
            "the later key stands",
            Kind::LwwMap,
            &[Change::Put(1, 1)],
            &[Change::Put(1, 2)],
            &[Change::Delete(1)],
            Reading::Map([].into()),
        ),
        (
            "neighbours stay together",
            Kind::Sequence,
            &[Change::Insert(0, 'm')],
            &[Change::Insert(0, 'b'), Change::Insert(1, 'a')],
            &[Change::Insert(0, 'd'), Change::Insert(1, 'c')],
            Reading::Text("dcbam".to_string()),
        ),
        (
            "who has erased does not insert later for that",
            Kind::Sequence,
            &[Change::Insert(0, 'a')],
            &[Change::Insert(1, 'j'), Change::Insert(0, 'i')],
            &[Change::Erase(0), Change::Insert(0, 'q'), Change::Insert(1, 'r')],
            Reading::Text("iqrj".to_string()),
        ),
    ];
    for (description, kind, before, at_alice, at_bob, expected) in table {
        let mut alice = (AnyCrdt::new(kind, ALICE), Past::default());
        let update = |to: &mut Replica, me, changes: &[Change]| {
            for &change in changes {
                to.0.apply(change);
                to.1.record(me, change);
            }
        };
        update(&mut alice, ALICE, before);
        let mut bob = (alice.0.fork(BOB), alice.1.clone());
        update(&mut alice, ALICE, at_alice);
        update(&mut bob, BOB, at_bob);
        alice.0.merge(&bob.0);
        alice.1.merge(&bob.1);
        assert!(alice.1.is_concurrent(), "{description}");
        assert_eq!(alice.0.value(), expected, "{description}");
        assert_eq!(alice.1.meaning(kind), expected, "{description}, by its definition");
    }
}

/// This is why `fork` exists.
#[test]
fn a_copy_under_the_same_id_loses_increments() {
    let mut alice = GCounter::new(ALICE);
    alice.increment(1);
    let mut copy = alice.clone();
    alice.increment(1);
    copy.increment(1);
    alice.merge(&copy);
    assert_eq!(alice.value(), 2, "one of three is lost");
}

#[test]
fn a_delta_buffer_sends_what_is_missing() {
    use splitbrain::NodeId;
    let others = [NodeId(1), NodeId(2)];
    let mut deltas = DeltaBuffer::new();
    ["a", "b", "c"].into_iter().for_each(|delta| deltas.push(delta));
    deltas.acknowledge(NodeId(1), 2, &others);
    deltas.acknowledge(NodeId(1), 1, &others);
    let table = [
        ("what was acknowledged stays so", NodeId(1), Due::Deltas(vec![&"c"])),
        ("each is missing something else", NodeId(2), Due::Deltas(vec![&"a", &"b", &"c"])),
    ];
    for (description, to, due) in table {
        assert_eq!(deltas.due(to), due, "{description}");
    }
    deltas.acknowledge(NodeId(2), 2, &others);
    assert_eq!(deltas.due(NodeId(3)), Due::Everything, "the first two are forgotten");
    deltas.acknowledge(NodeId(2), deltas.end(), &others);
    assert_eq!(deltas.due(NodeId(2)), Due::Nothing);
}

#[test]
fn a_message_waits_for_its_predecessor() {
    let mut alice = Sequence::new(ALICE);
    let first = alice.insert(0, 'a');
    let second = alice.insert(1, 'b');
    let mut bob = Sequence::new(BOB);
    bob.merge(&second);
    assert!(bob.is_empty());
    bob.merge(&first);
    assert_eq!(bob.value(), ['a', 'b']);
    let removed = alice.remove(0);
    bob.merge(&removed);
    bob.merge(&first);
    assert_eq!((bob.value(), bob.len()), (vec!['b'], 1), "a late copy brings nothing back");
}
