//! The invariants and goals of clocks and broadcasts.

use splitbrain::invariants::{CausalOrder, HappenedBefore, InvariantResult, Monotonic};
use splitbrain::{
    Goal, Invariant, InvariantError, Node, NodeId, Observed, RecoveryConfig, violated,
};

use super::{Clock, Clocks, Event, EventId, Kind, Stamp, State};
use crate::parts::clocks::HybridStamp;
use crate::parts::version_vector::Causality;

/// The happened-before relation, derived from the events alone, with their timestamps.
type History = HappenedBefore<NodeId, EventId, Stamp>;

/// Records an observation in the history, and returns its event, if any.
fn record(history: &mut History, observed: &Observed<'_, Clocks>) -> Option<EventId> {
    match observed {
        Observed::Event { node, event: Event::Happens { event, received, stamp }, .. } => {
            history.happens(*node, *event, received.as_ref(), stamp.clone());
            Some(*event)
        }
        _ => None,
    }
}

/// The clock condition: a → b implies that a's timestamp is smaller.
pub(super) fn clock_condition(processes: usize) -> Invariant<Clocks> {
    Invariant::history(
        "clock-condition",
        "If one event happened before another, it has a smaller timestamp.",
        History::among(processes),
        |history, observed| {
            let Some(event) = record(history, observed) else { return Ok(()) };
            history.consistent(&event, Stamp::is_before)
        },
    )
}

/// Timestamps order all events.
pub(super) fn total_order(processes: usize) -> Invariant<Clocks> {
    Invariant::history(
        "total-order",
        "No two events have the same timestamp, so the order is total.",
        History::among(processes),
        |history, observed| {
            let Some(event) = record(history, observed) else { return Ok(()) };
            history.unique(&event)
        },
    )
}

/// Vector order is exactly the happened-before relation.
pub(super) fn vectors_capture_causality(processes: usize) -> Invariant<Clocks> {
    Invariant::history(
        "vectors-tell-causality",
        "An event has an earlier vector than another if, and only if, it happened before.",
        History::among(processes),
        |history, observed| {
            let Some(event) = record(history, observed) else { return Ok(()) };
            history.characterized(&event, Stamp::is_before)
        },
    )
}

/// Processes compare vectors correctly.
pub(super) fn comparisons_are_correct(processes: usize) -> Invariant<Clocks> {
    Invariant::history(
        "judgements-are-right",
        "A process that uses vectors to compare a message's send event with its own last event \
         gets the true causal relation.",
        History::among(processes),
        |history, observed| {
            if let Observed::Event { event: Event::Judges { sent, own, found }, .. } = observed {
                check_comparison(history, sent, own, *found)
            } else {
                record(history, observed);
                Ok(())
            }
        },
    )
}

fn check_comparison(
    history: &History,
    sent: &EventId,
    own: &EventId,
    found: Causality,
) -> InvariantResult {
    let actual = match (history.before(sent, own), history.before(own, sent)) {
        (true, _) => Causality::Before,
        (_, true) => Causality::After,
        (false, false) => Causality::Concurrent,
    };
    if actual == found {
        Ok(())
    } else {
        violated(format!("{sent} is judged {found:?} {own}, and is {actual:?}"))
    }
}

/// A hybrid time stays close to physical time.
pub(super) fn near_physical_time() -> Invariant<Clocks> {
    Invariant::node(
        "near-physical-time",
        "No clock is ahead of its process's physical clock by more than the allowed bound.",
        |clocks, me, node| match hybrid(node) {
            Some((physical, now)) if physical > now + clocks.ahead => violated(format!(
                "the clock of {me} is at {physical}, which is {} ahead of physical time, and not \
                 {} at most",
                physical - now,
                clocks.ahead
            )),
            _ => Ok(()),
        },
    )
}

/// A hybrid time is not behind the physical one.
pub(super) fn not_behind_physical_time() -> Invariant<Clocks> {
    Invariant::history(
        "not-behind-physical-time",
        "No event's hybrid time is earlier than its process's physical clock.",
        (),
        |(), observed| match observed {
            Observed::Event { event: Event::Dates { event, time, physical }, .. }
                if time.physical < *physical =>
            {
                violated(format!(
                    "{event} has the time {time}, and the physical clock there shows {physical}"
                ))
            }
            _ => Ok(()),
        },
    )
}

/// A counter is no larger than necessary.
///
/// This checks the induction step of the paper's Corollary 2: an event with a positive counter
/// directly follows one with the same *l* and a counter that is one less.
pub(super) fn counter_counts_causes(processes: usize) -> Invariant<Clocks> {
    Invariant::history(
        "counter-counts-causes",
        "An event's counter is not larger than the number of events at the same *l* that happened \
         before. The start counts as one, at 0.",
        History::among(processes),
        |history, observed| {
            let Observed::Event { node, event: Event::Happens { event, received, stamp }, .. } =
                observed
            else {
                return Ok(());
            };
            let Stamp::Hybrid(time) = stamp else { return Ok(()) };
            let before = history.timestamps_before(node, received.as_ref());
            let hybrids = before.filter_map(|stamp| match stamp {
                Stamp::Hybrid(stamp) => Some(*stamp),
                Stamp::Lamport(_) | Stamp::Vector(_) => None,
            });
            let same = hybrids
                .chain([HybridStamp::default()])
                .filter(|stamp| stamp.physical == time.physical);
            let max_counter = same.map(|stamp| stamp.counter + 1).max().unwrap_or(0);
            record(history, observed);
            if time.counter <= max_counter {
                Ok(())
            } else {
                violated(format!(
                    "{event} has the time {time}, where a counter of {max_counter} is enough"
                ))
            }
        },
    )
}

/// Returns the physical part of a node's hybrid time, and its physical clock.
fn hybrid(node: &Node<Clocks>) -> Option<(u64, u64)> {
    match &node.state {
        State::Process(process) => match process.clock {
            Clock::Hybrid(clock) => Some((clock.stamp().physical, node.clock?)),
            Clock::Lamport(_) | Clock::Vector(_) => None,
        },
        State::Member(_) => None,
    }
}

/// No effect before its cause.
pub(super) fn causal_delivery(members: usize) -> Invariant<Clocks> {
    Invariant::history(
        "causal-delivery",
        "A broadcast is delivered only after every broadcast that its sender had previously sent \
         or delivered.",
        CausalOrder::<NodeId, EventId>::among(members),
        |order, observed| match observed {
            Observed::Event { node, event: Event::Broadcasts(sent), .. } => {
                order.send(*node, *sent);
                Ok(())
            }
            Observed::Event { node, event: Event::Delivers(sent), .. } => {
                order.deliver(*node, *sent)
            }
            _ => Ok(()),
        },
    )
}

/// Nothing is delivered twice.
pub(super) fn delivered_once() -> Invariant<Clocks> {
    Invariant::history(
        "delivered-once",
        "A member delivers each sender's broadcasts in order, exactly once.",
        Monotonic::<(NodeId, NodeId), u32>::new(),
        |numbers, observed| match observed {
            Observed::Event { node, event: Event::Delivers(sent), .. } => {
                let last = numbers.last(&(*node, sent.node)).copied();
                numbers.observe_strictly((*node, sent.node), sent.number).map_err(|_| {
                    InvariantError::new(format!(
                        "{node} is delivered {sent} after {}#{}",
                        sent.node,
                        last.unwrap_or_default()
                    ))
                })
            }
            _ => Ok(()),
        },
    )
}

/// Every broadcast is eventually delivered.
pub(super) fn all_delivered() -> Invariant<Clocks> {
    Invariant::recovers(
        "all-delivered",
        "Eventually no member has buffered broadcasts, and all have delivered the same ones.",
        RecoveryConfig::default(),
        |_, nodes| {
            let members = nodes.iter().enumerate().filter_map(|(index, node)| match &node.state {
                State::Member(member) => Some((NodeId::at(index), member)),
                State::Process(_) => None,
            });
            let mut first = None;
            for (me, member) in members {
                if let Some(buffered) = member.held.first() {
                    return violated(format!(
                        "{me} still holds {}#{}",
                        buffered.from, buffered.number
                    ));
                }
                let (other, delivered) = *first.get_or_insert((me, &member.delivered));
                if *delivered != member.delivered {
                    return violated(format!(
                        "{other} was delivered {delivered}, and {me} {}",
                        member.delivered
                    ));
                }
            }
            Ok(())
        },
    )
    .despite_loss()
}

/// A message is received.
pub(super) fn received() -> Goal<Clocks> {
    Goal::event("received", "A process receives a message.", |event| {
        matches!(event, Event::Happens { received: Some(_), .. })
    })
}

/// A clock advances beyond its own event count.
pub(super) fn advanced_by_message() -> Goal<Clocks> {
    Goal::seen(
        "taken-along",
        "A received message advances a clock beyond its own event count.",
        |_, observed| match observed {
            Observed::Event {
                event: Event::Happens { .. },
                state: State::Process(process),
                ..
            } => {
                let Clock::Lamport(clock) = process.clock else { return false };
                clock.time() > u64::from(process.events)
            }
            _ => false,
        },
    )
}

/// A clock survives its process's crash.
pub(super) fn survives_restart() -> Goal<Clocks> {
    Goal::seen("goes-on", "A process restarts, and its clock continues.", |_, observed| {
        matches!(
            observed,
            Observed::Restart { state: State::Process(process), .. } if process.events > 0
        )
    })
}

/// A process finds that a sender knew of its last event.
pub(super) fn found_ordered() -> Goal<Clocks> {
    Goal::event(
        "judged-known",
        "A process finds that the sender of a message knew of its last event.",
        |event| matches!(event, Event::Judges { found: Causality::After, .. }),
    )
}

/// A process finds that a sender did not know of its last event.
pub(super) fn found_concurrent() -> Goal<Clocks> {
    Goal::event(
        "judged-concurrent",
        "A process finds that a message and its own last event are concurrent.",
        |event| matches!(event, Event::Judges { found: Causality::Concurrent, .. }),
    )
}

/// A hybrid clock is as far ahead of physical time as allowed.
pub(super) fn maximally_ahead() -> Goal<Clocks> {
    Goal::nodes(
        "as-far-ahead-as-may-be",
        "A clock is ahead of its process's physical clock by the maximum allowed.",
        |clocks, nodes| {
            let mut hybrids = nodes.iter().filter_map(|node| hybrid(node));
            hybrids.any(|(physical, now)| physical == now + clocks.ahead)
        },
    )
}

/// Physical time catches up with a clock whose counter was running.
pub(super) fn caught_up() -> Goal<Clocks> {
    Goal::event(
        "caught-up",
        "A process has an event at a later physical time, and its counter resets.",
        |event| {
            matches!(event, Event::Happens { event, stamp: Stamp::Hybrid(stamp), .. }
                if event.number > 1 && stamp.counter == 0)
        },
    )
}

/// The guard rejects a message.
pub(super) fn refused() -> Goal<Clocks> {
    Goal::event("refused", "A clock rejects a message from the future.", |event| {
        matches!(event, Event::Refuses(_))
    })
}

/// A broadcast is delivered.
pub(super) fn delivered() -> Goal<Clocks> {
    Goal::event("delivered", "A broadcast is delivered.", |event| {
        matches!(event, Event::Delivers(_))
    })
}

/// A broadcast waits for its cause, and is delivered after it.
pub(super) fn delivered_after_wait() -> Goal<Clocks> {
    Goal::node(
        "waits-for-its-cause",
        "A broadcast that arrives before its cause is buffered.",
        |node| match &node.state {
            // It is its sender's next broadcast, so it waits for one from another sender.
            State::Member(member) => member.held.iter().any(|buffered| {
                buffered.stamp.get(buffered.from) == member.delivered.get(buffered.from) + 1
            }),
            State::Process(_) => false,
        },
    )
}

/// Returns the invariants of a kind of clock.
pub(super) fn for_kind(kind: Kind, processes: usize) -> Vec<Invariant<Clocks>> {
    match kind {
        Kind::Lamport => vec![clock_condition(processes), total_order(processes)],
        Kind::Vector => {
            vec![vectors_capture_causality(processes), comparisons_are_correct(processes)]
        }
        Kind::Hybrid | Kind::Guarded => {
            vec![
                clock_condition(processes),
                near_physical_time(),
                not_behind_physical_time(),
                counter_counts_causes(processes),
            ]
        }
        Kind::Broadcast => vec![causal_delivery(processes), delivered_once(), all_delivered()],
    }
}
