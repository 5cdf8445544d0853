//! The positions of servers in a chain.

use splitbrain::NodeId;
use splitbrain_models::parts::layout::{Epoch, Layout, Replica};

#[test]
fn neighbours() {
    let [a, b, c, d] = [1, 2, 3, 4].map(NodeId);
    let plain = Layout::of([a, b, c]);
    let joining = plain.with_joining(Replica::first(d));
    let alone = Layout::of([a]);
    let table = [
        ("the head has only a successor", &plain, a, None, Some(b)),
        ("a middle has both", &plain, b, Some(a), Some(c)),
        ("the tail has only a predecessor", &plain, c, Some(b), None),
        ("a stranger has neither", &plain, d, None, None),
        ("the last member passes on to whoever joins", &joining, c, Some(b), Some(d)),
        ("whoever joins has a predecessor", &joining, d, Some(c), None),
        ("one alone has neither", &alone, a, None, None),
    ];
    for (description, layout, of, before, after) in table {
        assert_eq!(layout.predecessor(of), before, "{description}");
        assert_eq!(layout.successor(of), after, "{description}");
    }
}

#[test]
fn each_change_makes_a_layout_of_the_next_epoch() {
    let [a, b, c] = [1, 2, 3].map(NodeId);
    let both = Layout::of([a, b]);
    let layout = |epoch, chain: &[NodeId], joining: Option<NodeId>| Layout {
        epoch: Epoch(epoch),
        chain: chain.iter().copied().map(Replica::first).collect(),
        joining: joining.map(Replica::first),
    };
    let joining = both.with_joining(Replica::first(c));
    let table = [
        ("a member leaves", both.without(a), layout(2, &[b], None)),
        ("a server joins", joining.clone(), layout(2, &[a, b], Some(c))),
        ("it has joined", joining.joined(), layout(3, &[a, b, c], None)),
        ("it left while it joined", joining.without(c), layout(3, &[a, b], None)),
        ("a member left meanwhile", joining.without(b), layout(3, &[a], Some(c))),
        ("nothing changed but the number", both.renewed(), layout(2, &[a, b], None)),
    ];
    for (description, found, expected) in table {
        assert_eq!(found, expected, "{description}");
    }
}

#[test]
fn there_is_no_tail_while_a_server_joins() {
    let layout = Layout::of([1, 2].map(NodeId));
    assert_eq!((layout.head(), layout.tail()), (Some(NodeId(1)), Some(NodeId(2))));
    assert_eq!(layout.with_joining(Replica::first(NodeId(3))).tail(), None);
    assert_eq!(Layout::default().head(), None);
}
