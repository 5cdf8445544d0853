//! FIFO queues. Unique values allow a direct check, while a search for a linearization would try
//! every order of the operations whose outcome is unknown.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::invariants::InvariantResult;
use splitbrain::{data, violated};

use super::Outcome;
use super::model::{ClientId, Model};

/// An operation on a FIFO queue.
#[data(Copy, Saved)]
pub enum Queue {
    /// Removes and returns the oldest value, or `None` if the queue is empty.
    Dequeue,
    /// Appends a value.
    Enqueue(u64),
}

/// A position in the history.
type Time = u64;

#[data(Default)]
pub struct Monitor {
    now: Time,
    /// The values that may be in the queue.
    elements: BTreeMap<u64, Element>,
    /// When each pending dequeue started.
    pending: BTreeMap<ClientId, Time>,
    /// When each dequeue with an unknown outcome started.
    unknown: BTreeSet<Time>,
}

#[data]
struct Element {
    invoked: Time,
    acknowledged: Option<Time>,
    /// When a dequeue first showed that the value had left the queue.
    missed: Option<Time>,
}

impl Monitor {
    fn dequeued(&mut self, started: Time, value: Option<u64>) -> InvariantResult {
        // All values that were acknowledged before this time have left the queue.
        let mut horizon = started;
        if let Some(value) = value {
            let Some(element) = self.elements.remove(&value) else {
                return violated(format!(
                    "{value} was dequeued twice, or its enqueue failed or never started"
                ));
            };
            if element.missed.is_some_and(|missed| missed < started) {
                return violated(format!("{value} was dequeued after another dequeue skipped it"));
            }
            horizon = element.invoked;
        }
        for element in self.elements.values_mut() {
            if element.acknowledged.is_some_and(|acknowledged| acknowledged < horizon) {
                element.missed.get_or_insert(self.now);
            }
        }
        Ok(())
    }

    /// Checks that each missing value has a dequeue of its own that may have removed it in time.
    fn check_missing(&self) -> InvariantResult {
        let missing: BTreeSet<_> = self
            .elements
            .iter()
            .filter_map(|(value, element)| Some((element.missed?, value)))
            .collect();
        let mut dequeues: BTreeSet<_> = self.pending.values().chain(&self.unknown).collect();
        for (missed, value) in missing {
            if dequeues.pop_first().is_none_or(|started| *started > missed) {
                return violated(format!("{value} was enqueued, and then lost or skipped"));
            }
        }
        Ok(())
    }
}

impl Model for Queue {
    type Reply = Option<u64>;
    type Monitor = Monitor;

    const GUARANTEE: &'static str =
        "Values are dequeued once and in order. A dequeue with an unknown outcome may remove one.";
    const DRAINS: bool = true;

    fn read(_: u32) -> Self {
        Queue::Dequeue
    }

    fn write(_: u32, value: u64) -> Self {
        Queue::Enqueue(value)
    }

    fn is_write(self) -> bool {
        self != Queue::Dequeue
    }

    fn invoke(self, client: ClientId, monitor: &mut Monitor) {
        monitor.now += 1;
        if let Queue::Enqueue(value) = self {
            let element = Element { invoked: monitor.now, acknowledged: None, missed: None };
            monitor.elements.insert(value, element);
        } else {
            monitor.pending.insert(client, monitor.now);
        }
    }

    fn complete(
        self,
        client: ClientId,
        outcome: &Outcome,
        monitor: &mut Monitor,
    ) -> InvariantResult {
        monitor.now += 1;
        let started = monitor.pending.remove(&client);
        match (self, outcome) {
            (Queue::Enqueue(value), Outcome::Ok(_)) => {
                if let Some(element) = monitor.elements.get_mut(&value) {
                    element.acknowledged = Some(monitor.now);
                }
            }
            (Queue::Enqueue(value), Outcome::Failed) => {
                let Some(_) = monitor.elements.remove(&value) else {
                    return violated(format!("{client:?}: {self:?} failed, but was dequeued"));
                };
            }
            (Queue::Dequeue, Outcome::Ok(value)) => {
                monitor.dequeued(started.expect("the dequeue is pending"), *value)?
            }
            (Queue::Dequeue, Outcome::Unknown) => monitor.unknown.extend(started),
            _ => {}
        }
        monitor.check_missing()
    }
}
