//! The happened-before relation, tracked without clocks, and checks of timestamps against it.

use std::fmt::Debug;

use crate::sorted::sort;
use crate::table::Table;
use crate::{InvariantResult, Value, violated};

/// Tracks the happened-before relation and checks timestamps against it.
///
/// *Definition.* Event `a` happened before event `b` if `a` precedes `b` in one process, if `a`
/// sends a message that `b` receives, or by transitivity. Two events are concurrent if neither
/// happened before the other. Timestamps are *consistent* if `a` has a smaller timestamp than `b`
/// whenever it happened before `b` (Lamport's Clock Condition). They *characterize* the relation
/// if, in addition, the timestamps of concurrent events are unordered.
///
/// *Source.* Lamport, *Time, Clocks, and the Ordering of Events in a Distributed System* (1978).
/// The monitor keeps the causal history of every event as a set of events. Vector clocks are a
/// compact encoding of these sets (Schwarz and Mattern, *Detecting Causal Relationships in
/// Distributed Computations* (1994), §3), so they can be checked against it.
///
/// *State.* The last event of each process, and the timestamp and causal history of each event. An
/// event that happened before the last event of every process also precedes all future events, and
/// is dropped. The order in which concurrent events were observed is not recorded.
///
/// ```
/// use splitbrain_invariants::HappenedBefore;
///
/// let mut events = HappenedBefore::among(3);
/// events.happens("alice", "sends", None, 1);
/// events.happens("bob", "thinks", None, 1);
/// events.happens("bob", "receives", Some(&"sends"), 1); // the clock ignores the message
/// assert!(events.before(&"sends", &"receives"));
/// assert!(!events.before(&"sends", &"thinks"));
///
/// let broken = events.consistent(&"receives", |one, other| one < other).unwrap_err();
/// let reason = r#""sends", at 1, happened before "receives", at 1, which is not later"#;
/// assert_eq!(broken.reason(), reason);
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct HappenedBefore<P, E, T> {
    processes: usize,
    last: Table<P, E>,
    events: Table<E, Happened<E, T>>,
}

/// The record of one event.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Happened<E, T> {
    /// The events that happened before this one, sorted, except those that were dropped.
    past: Vec<E>,
    timestamp: T,
}

impl<P, E, T> HappenedBefore<P, E, T> {
    /// Creates a monitor for `processes` processes.
    pub const fn among(processes: usize) -> Self {
        HappenedBefore { processes, last: Table::new(), events: Table::new() }
    }
}

impl<P: Value, E: Value, T: Value> HappenedBefore<P, E, T> {
    /// Records `event` as the next event of `process`. If the event receives a message, `sent` is
    /// the event that sent it. Each event must have a unique name.
    pub fn happens(&mut self, process: P, event: E, sent: Option<&E>, timestamp: T) {
        let mut past = Vec::new();
        for (cause, record) in self.predecessors(&process, sent) {
            past.extend(record.past.iter().cloned());
            past.push(cause.clone());
        }
        sort(&mut past);
        past.dedup();
        self.last.remove(&process);
        self.last.insert_new(process, event.clone());
        self.events.insert_new(event, Happened { past, timestamp });
        self.prune();
    }

    /// Returns the timestamps of the direct predecessors of the next event of `process`: the last
    /// event of that process, and `sent` unless it has been dropped.
    pub fn timestamps_before<'a>(
        &'a self,
        process: &P,
        sent: Option<&'a E>,
    ) -> impl Iterator<Item = &'a T> {
        self.predecessors(process, sent).map(|(_, record)| &record.timestamp)
    }

    /// Returns whether `one` happened before `other`. At most one of them may have been dropped.
    pub fn before(&self, one: &E, other: &E) -> bool {
        match (self.events.get(one), self.events.get(other)) {
            (_, Some(other)) if other.past.binary_search(one).is_ok() => true,
            (None, Some(_)) => one != other,
            _ => false,
        }
    }

    /// Checks that every event that happened before `event`, which was just recorded, has a smaller
    /// timestamp.
    ///
    /// # Errors
    ///
    /// Fails if an earlier event's timestamp is not smaller: "n0's event 1, at 3, happened before
    /// n1's event 1, at 2, which is not later".
    pub fn consistent(&self, event: &E, smaller: impl Fn(&T, &T) -> bool) -> InvariantResult {
        let Some(this) = self.events.get(event) else { return Ok(()) };
        for (other, record) in self.past_of(this) {
            if !smaller(&record.timestamp, &this.timestamp) {
                return violated(format!(
                    "{other:?}, at {:?}, happened before {event:?}, at {:?}, which is not later",
                    record.timestamp, this.timestamp
                ));
            }
        }
        Ok(())
    }

    /// Checks that the timestamps order `event` and any other event exactly as happened-before
    /// does.
    ///
    /// # Errors
    ///
    /// Fails if the timestamps are not [`consistent`](Self::consistent), or if they order
    /// concurrent events: "n0's event 1, at 3, did not happen before n1's event 1, at 4, though it
    /// is earlier".
    pub fn characterized(&self, event: &E, smaller: impl Fn(&T, &T) -> bool) -> InvariantResult {
        self.consistent(event, &smaller)?;
        let Some(this) = self.events.get(event) else { return Ok(()) };
        let misordered = |one: &E, at: &T, other: &E, later: &T| {
            violated(format!(
                "{one:?}, at {at:?}, did not happen before {other:?}, at {later:?}, though it is \
                 earlier"
            ))
        };
        for (other, record) in self.events.iter().filter(|(other, _)| *other != event) {
            let at = &record.timestamp;
            let later = &this.timestamp;
            if smaller(later, at) && !self.before(event, other) {
                return misordered(event, later, other, at);
            }
            if smaller(at, later) && !self.before(other, event) {
                return misordered(other, at, event, later);
            }
        }
        Ok(())
    }

    /// Checks that no other retained event has the timestamp of `event`. If timestamps are
    /// consistent, a dropped event cannot have it either.
    ///
    /// # Errors
    ///
    /// Fails if two events share a timestamp: "n0's event 1 and n1's event 1 are both at 1".
    pub fn unique(&self, event: &E) -> InvariantResult {
        let Some(this) = self.events.get(event) else { return Ok(()) };
        let mut others = self.events.iter().filter(|(other, _)| *other != event);
        match others.find(|(_, record)| record.timestamp == this.timestamp) {
            Some((other, _)) => {
                violated(format!("{other:?} and {event:?} are both at {:?}", this.timestamp))
            }
            None => Ok(()),
        }
    }

    /// Returns the direct predecessors of the next event of `process`. An unknown event has been
    /// dropped, and so precedes every new event.
    fn predecessors<'a>(
        &'a self,
        process: &P,
        sent: Option<&'a E>,
    ) -> impl Iterator<Item = (&'a E, &'a Happened<E, T>)> {
        let causes = self.last.get(process).into_iter().chain(sent);
        causes.filter_map(|cause| Some((cause, self.events.get(cause)?)))
    }

    fn past_of<'a>(
        &'a self,
        event: &'a Happened<E, T>,
    ) -> impl Iterator<Item = (&'a E, &'a Happened<E, T>)> {
        event.past.iter().filter_map(|other| Some((other, self.events.get(other)?)))
    }

    /// Drops the events that happened before the last event of every process.
    fn prune(&mut self) {
        if self.last.iter().len() < self.processes {
            return;
        }
        let lasts: Vec<&Happened<E, T>> =
            self.last.iter().filter_map(|(_, event)| self.events.get(event)).collect();
        let Some((first, others)) = lasts.split_first() else { return };
        let known = |event: &&E| others.iter().all(|one| one.past.binary_search(event).is_ok());
        let stable: Vec<E> = first.past.iter().filter(known).cloned().collect();
        if stable.is_empty() {
            return;
        }
        let is_stable = |event: &E| stable.binary_search(event).is_ok();
        self.events.retain(|event, _| !is_stable(event));
        self.events.for_each_value(|record| record.past.retain(|event| !is_stable(event)));
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;
    use crate::result::assert_case;

    /// A process, an event, the send that it receives, and its timestamp.
    type Row = (char, u8, Option<u8>, (u8, u8));
    /// A description, the events, and whether `consistent` and `characterized` hold.
    type History<'a> = (&'a str, &'a [Row], bool, bool);
    type Monitor = HappenedBefore<char, u8, (u8, u8)>;

    /// Orders pairs as two-entry vector clocks.
    fn smaller(one: &(u8, u8), other: &(u8, u8)) -> bool {
        one != other && one.0 <= other.0 && one.1 <= other.1
    }

    fn run(rows: &[Row]) -> Monitor {
        let mut monitor = Monitor::among(3);
        for &(process, event, sent, timestamp) in rows {
            monitor.happens(process, event, sent.as_ref(), timestamp);
        }
        monitor
    }

    #[test]
    fn histories() {
        let table: &[History<'_>] = &[
            ("a first event comes after nothing", &[('a', 1, None, (1, 0))], true, true),
            ("a process goes on", &[('a', 1, None, (1, 0)), ('a', 2, None, (2, 0))], true, true),
            (
                "a process that goes back is named",
                &[('a', 1, None, (2, 0)), ('a', 2, None, (1, 0))],
                false,
                false,
            ),
            (
                "a message arrives after it was sent",
                &[('a', 1, None, (1, 0)), ('b', 2, Some(1), (0, 1))],
                false,
                false,
            ),
            (
                "concurrent events need no order",
                &[('a', 1, None, (1, 0)), ('b', 2, None, (0, 1))],
                true,
                true,
            ),
            (
                "an order of concurrent events is consistent, and says too much",
                &[('a', 1, None, (1, 0)), ('b', 2, None, (1, 1))],
                true,
                false,
            ),
            (
                "the other way round, too",
                &[('a', 1, None, (1, 1)), ('b', 2, None, (0, 1))],
                true,
                false,
            ),
            (
                "what happened before goes on over several processes",
                &[('a', 1, None, (5, 0)), ('b', 2, Some(1), (5, 1)), ('c', 3, Some(2), (4, 2))],
                false,
                false,
            ),
        ];
        for (description, rows, consistent, characterized) in table {
            let monitor = run(rows);
            let (_, last, ..) = rows.last().expect("an event");
            assert_case(description, monitor.consistent(last, smaller), *consistent);
            assert_case(description, monitor.characterized(last, smaller), *characterized);
        }
    }

    #[test]
    fn predecessors_are_last_local_event_and_send() {
        let monitor =
            run(&[('a', 1, None, (1, 0)), ('a', 2, None, (2, 0)), ('b', 3, None, (0, 1))]);
        let before = |process: char, sent: Option<u8>| -> Vec<(u8, u8)> {
            monitor.timestamps_before(&process, sent.as_ref()).copied().collect()
        };
        assert_eq!(before('a', None), [(2, 0)]);
        assert_eq!(before('b', Some(1)), [(0, 1), (1, 0)]);
        assert_eq!(before('c', Some(2)), [(2, 0)], "its first event");
        assert!(before('c', None).is_empty());
    }

    #[test]
    fn duplicate_timestamps_are_rejected() {
        let monitor = run(&[('a', 1, None, (1, 0)), ('b', 2, None, (1, 0))]);
        let error = monitor.unique(&2).expect_err("the same");
        pin(&error.reason());
        assert!(run(&[('a', 1, None, (1, 0)), ('b', 2, None, (0, 1))]).unique(&2).is_ok());
    }

    #[test]
    fn state_ignores_order_of_concurrent_events() {
        let one = run(&[('a', 1, None, (1, 0)), ('b', 2, None, (0, 1))]);
        let other = run(&[('b', 2, None, (0, 1)), ('a', 1, None, (1, 0))]);
        assert_eq!(one, other);
    }

    #[test]
    fn stable_events_are_dropped_and_precede_new_events() {
        let mut rows = vec![
            ('a', 1, None, (1, 0)),
            ('b', 2, Some(1), (1, 1)),
            ('c', 3, None, (0, 1)),
            ('c', 4, Some(2), (1, 2)),
        ];
        assert_eq!(run(&rows).events.iter().len(), 4, "a is at its first event");
        rows.push(('a', 5, None, (2, 0)));
        let monitor = run(&rows);
        let kept: Vec<u8> = monitor.events.keys().copied().collect();
        assert_eq!(kept, [2, 3, 4, 5], "all come after the first");
        assert!(monitor.before(&1, &5), "which is known still");
        assert!(!monitor.before(&5, &1));
        // A late copy of a forgotten message adds nothing.
        rows.push(('b', 6, Some(1), (2, 3)));
        assert!(!run(&rows).before(&5, &6));
        assert!(run(&rows).before(&2, &6));
    }
}
