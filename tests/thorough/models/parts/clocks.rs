//! Logical clocks.

use splitbrain::NodeId;
use splitbrain_models::parts::clocks::{
    HybridLogicalClock, HybridStamp, LamportClock, VectorClock,
};

fn stamp(physical: u64, counter: u32) -> HybridStamp {
    HybridStamp { physical, counter }
}

#[test]
fn a_lamport_clock_exceeds_its_own_time_and_the_time_received() {
    let table = [
        ("a later message advances it", 1, 5, 6),
        ("a message of the same time counts as an event", 3, 3, 4),
        ("an old message does, too", 7, 2, 8),
    ];
    for (description, time, sent, expected) in table {
        let mut clock = LamportClock::new();
        assert_eq!((0..time).map(|_| clock.tick()).last(), Some(time));
        assert_eq!(clock.receive(sent), expected, "{description}");
        assert_eq!(clock.time(), expected);
    }
}

#[test]
fn a_vector_clock_counts_its_own_events_and_those_received() {
    let mut one = VectorClock::of(NodeId(0));
    let mut other = VectorClock::of(NodeId(1));
    let first = one.tick();
    other.tick();
    let third = other.receive(&first);
    assert_eq!(third, [(NodeId(0), 1), (NodeId(1), 2)].into_iter().collect());
    assert_eq!((one.vector(), other.vector()), (&first, &third));
    assert_eq!((one.node(), other.node()), (NodeId(0), NodeId(1)));
}

#[test]
fn a_hybrid_clock_takes_the_largest_time_and_counts_within_it() {
    let table = [
        ("physical time is ahead of all", stamp(3, 4), 5, Some(stamp(4, 9)), stamp(5, 0)),
        ("its own time is ahead", stamp(7, 4), 5, Some(stamp(6, 9)), stamp(7, 5)),
        ("the message is ahead", stamp(3, 4), 5, Some(stamp(6, 2)), stamp(6, 3)),
        ("both are at one time", stamp(6, 4), 5, Some(stamp(6, 2)), stamp(6, 5)),
        ("both are, and the message counts more", stamp(6, 1), 6, Some(stamp(6, 2)), stamp(6, 3)),
        ("time stands still", stamp(5, 0), 5, None, stamp(5, 1)),
        ("time jumps back", stamp(5, 0), 2, None, stamp(5, 1)),
        ("time goes on", stamp(5, 8), 6, None, stamp(6, 0)),
    ];
    for (description, before, now, sent, expected) in table {
        let mut clock = HybridLogicalClock::unguarded().showing(before);
        let after = match sent {
            Some(sent) => clock.receive(now, sent),
            None => Ok(clock.tick(now)),
        };
        assert_eq!(after, Ok(expected), "{description}");
        assert_eq!(clock.stamp(), expected);
    }
}

#[test]
fn a_guard_refuses_what_is_too_far_ahead_and_nothing_else() {
    let table = [(7, true), (8, true), (9, false), (u64::MAX, false)];
    for (physical, accepted) in table {
        let mut clock = HybridLogicalClock::guarded(3);
        let received = clock.receive(5, stamp(physical, 0));
        assert_eq!(received.is_ok(), accepted, "{physical} at 5");
        let expected = if accepted { stamp(physical, 1) } else { stamp(0, 0) };
        assert_eq!(clock.stamp(), expected, "what is refused leaves no trace");
    }
}
