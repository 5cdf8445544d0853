use splitbrain_models::multi_paxos::{Slot, Slots};

#[test]
fn slots_are_kept_in_order_with_their_holes() {
    let mut slots = Slots::new();
    assert_eq!(slots.last(), Slot(0), "without slots the last is the one before the first");
    for (slot, value) in [(3, 'c'), (1, 'x'), (1, 'a')] {
        slots.set(Slot(slot), value);
    }
    assert_eq!(slots.iter().collect::<Vec<_>>(), [(Slot(1), &'a'), (Slot(3), &'c')]);
    assert_eq!((slots.has(Slot(2)), slots.get(Slot(3))), (false, Some(&'c')), "a hole");
    assert_eq!(slots.from(Slot(2)).into_iter().collect::<Vec<_>>(), [(Slot(3), 'c')]);
    assert_eq!((slots.take(Slot(3)), slots.take(Slot(3))), (Some('c'), None), "taken once");
    assert_eq!(slots.last(), Slot(1));
}
