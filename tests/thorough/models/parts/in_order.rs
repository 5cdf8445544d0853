//! The buffer that delivers items in order, however they arrive.

use splitbrain_models::parts::in_order::{InOrder, Sequence};

type Row<'a> = (&'a str, &'a [u32], &'a [usize], &'a [u32]);

#[test]
fn items_are_delivered_in_the_order_of_their_numbers() {
    let table: &[Row<'_>] = &[
        ("in order, each is taken as it comes", &[1, 2, 3], &[1, 1, 1], &[1, 2, 3]),
        ("what is early waits", &[2, 3], &[0, 0], &[]),
        ("the missing item releases it", &[3, 2, 1], &[0, 0, 3], &[1, 2, 3]),
        ("a gap further on stays one", &[4, 2, 1], &[0, 0, 2], &[1, 2]),
        ("what comes again is known", &[1, 1, 3, 3, 2, 2], &[1, 0, 0, 0, 2, 0], &[1, 2, 3]),
    ];
    for (description, numbers, takes, taken) in table {
        let mut history = InOrder::default();
        let offer = |number: &u32| history.offer(Sequence(*number), *number);
        assert_eq!(numbers.iter().map(offer).collect::<Vec<_>>(), *takes, "{description}");
        assert_eq!(history.taken(), *taken, "{description}");
    }
}

#[test]
fn an_appended_item_gets_the_next_number() {
    let mut history = InOrder::default();
    assert_eq!(history.last(), Sequence(0));
    assert_eq!(history.append('a'), Sequence(1));
    assert_eq!(history.append('b'), Sequence(2));
    for (number, after) in [(0, &['a', 'b'][..]), (1, &['b']), (2, &[]), (9, &[])] {
        assert_eq!(history.after(Sequence(number)), after, "after {number}");
    }
}

#[test]
fn early_items_can_be_discarded() {
    let mut history = InOrder::default();
    history.offer(Sequence(2), 'b');
    history.forget_early();
    assert_eq!(history, InOrder::default());
    history.offer(Sequence(2), 'b');
    history.replace(vec!['x']);
    assert_eq!((history.taken(), history.last()), (&['x'][..], Sequence(1)));
    assert_eq!(history.offer(Sequence(3), 'c'), 0, "2 was forgotten");
}
