//! The CRDT laws on random histories that are too long to search exhaustively.

use proptest::prelude::*;
use splitbrain_models::parts::crdt::{AnyCrdt, Change, Kind, Past};
use splitbrain_models::parts::dots::ReplicaId;

const REPLICAS: u8 = 3;

/// One step of a history: a replica updates, or merges an earlier copy from any replica.
#[derive(Clone, Debug)]
enum Operation {
    Update(u8, Change),
    /// A replica, and an index into all copies so far.
    Merge(u8, prop::sample::Index),
}

fn changes(kind: Kind) -> BoxedStrategy<Change> {
    let small = 0..4u8;
    match kind {
        Kind::GCounter => Just(Change::Increment).boxed(),
        Kind::PnCounter => prop_oneof![Just(Change::Increment), Just(Change::Decrement)].boxed(),
        Kind::LwwRegister | Kind::MvRegister => small.prop_map(Change::Write).boxed(),
        Kind::Flag => prop_oneof![Just(Change::Enable), Just(Change::Disable)].boxed(),
        Kind::OrSet => {
            prop_oneof![small.clone().prop_map(Change::Add), small.prop_map(Change::Remove)].boxed()
        }
        Kind::LwwMap => prop_oneof![
            (small.clone(), small.clone()).prop_map(|(key, value)| Change::Put(key, value)),
            small.prop_map(Change::Delete),
        ]
        .boxed(),
        Kind::Sequence => prop_oneof![
            (small.clone(), prop::char::range('a', 'z'))
                .prop_map(|(index, c)| Change::Insert(index, c)),
            small.prop_map(Change::Erase),
        ]
        .boxed(),
    }
}

fn histories() -> impl Strategy<Value = (Kind, Vec<Operation>)> {
    prop::sample::select(&Kind::ALL[..]).prop_flat_map(|kind| {
        let operation = prop_oneof![
            (0..REPLICAS, changes(kind))
                .prop_map(|(index, change)| Operation::Update(index, change)),
            (0..REPLICAS, any::<prop::sample::Index>())
                .prop_map(|(index, pick)| Operation::Merge(index, pick)),
        ];
        (Just(kind), prop::collection::vec(operation, 0..40))
    })
}

/// Returns every copy and delta that occurs in `history`, each with its own history.
fn replay_history(kind: Kind, history: &[Operation]) -> Vec<(AnyCrdt, Past)> {
    let fresh = |me| (AnyCrdt::new(kind, ReplicaId::new(me)), Past::default());
    let mut replicas: Vec<(AnyCrdt, Past)> = (0..REPLICAS).map(fresh).collect();
    let mut copies = replicas.clone();
    for operation in history {
        match operation {
            Operation::Update(index, change) => {
                let (value, past) = &mut replicas[usize::from(*index)];
                if value.admits(*change) {
                    let before = value.clone();
                    let delta = value.apply(*change);
                    assert_eq!(before.merged(&delta), *value, "{delta:?} carries {change:?}");
                    past.record(ReplicaId::new(*index), *change);
                    copies.push((value.clone(), past.clone()));
                }
            }
            Operation::Merge(index, pick) => {
                let (theirs, seen) = pick.get(&copies).clone();
                let (value, past) = &mut replicas[usize::from(*index)];
                value.merge(&theirs);
                past.merge(&seen);
                copies.push((value.clone(), past.clone()));
            }
        }
    }
    copies
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(300) })]

    #[test]
    fn every_copy_matches_its_history((kind, history) in histories()) {
        for (value, past) in replay_history(kind, &history) {
            prop_assert_eq!(value.value(), past.meaning(kind), "{:?} of {:?}", value, past);
        }
    }

    #[test]
    fn merging_is_a_join((kind, history) in histories(), picks in prop::array::uniform3(any::<prop::sample::Index>())) {
        let copies = replay_history(kind, &history);
        let id = ReplicaId::new(0);
        let [one, two, three] = picks.map(|pick| pick.get(&copies).0.fork(id));
        let both = one.merged(&two);
        prop_assert_eq!(&one.merged(&one), &one, "idempotent");
        prop_assert_eq!(&two.merged(&one), &both, "commutative");
        prop_assert_eq!(both.merged(&three), one.merged(&two.merged(&three)), "associative");
        prop_assert!(both.includes(&one) && both.includes(&two), "monotone");
    }

    #[test]
    fn copies_with_the_same_history_are_equal((kind, history) in histories()) {
        let copies = replay_history(kind, &history);
        for (one, first) in &copies {
            for (other, second) in &copies {
                prop_assert!(first != second || one.is_equal_to(other), "{:?} and {:?}", one, other);
                let includes = !first.includes(second) || one.includes(other);
                prop_assert!(includes, "{:?} has seen all of {:?}", one, other);
            }
        }
    }
}
