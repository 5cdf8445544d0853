//! A queue without an order.

use super::Specification;
use crate::Value;

/// A queue that returns each element once, in any order.
///
/// Specifications are deterministic, so a dequeue names the element that was returned, and the
/// output says whether that was possible.
///
/// *Source.* The unordered queue model of Jepsen's tests (`knossos.model`).
///
/// ```
/// use splitbrain_invariants::{Specification, UnorderedQueue, UnorderedQueueOperation as Asked};
/// use splitbrain_invariants::UnorderedQueueOutput::{Dequeued, Empty, Enqueued, Others};
///
/// let mut queue = UnorderedQueue::default();
/// assert_eq!(queue.apply(&Asked::Enqueue('a')), Enqueued);
/// assert_eq!(queue.apply(&Asked::Enqueue('b')), Enqueued);
/// assert_eq!(queue.apply(&Asked::Dequeue('b')), Dequeued('b'));
/// assert_eq!(queue.apply(&Asked::Dequeue('b')), Others);
/// assert_eq!(queue.apply(&Asked::DequeueAny), Others);
/// assert_eq!(queue.apply(&Asked::FindEmpty), Empty);
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct UnorderedQueue<V> {
    /// A sorted multiset.
    waiting: Vec<V>,
    /// How many unidentified elements have been dequeued. Zero, or less than `waiting.len()`.
    gone: usize,
}

impl<V> UnorderedQueue<V> {
    /// Returns the elements that may still be in the queue.
    pub fn waiting(&self) -> &[V] {
        &self.waiting
    }
}

impl<V> Default for UnorderedQueue<V> {
    fn default() -> Self {
        UnorderedQueue { waiting: Vec::new(), gone: 0 }
    }
}

/// An operation on an [`UnorderedQueue`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum UnorderedQueueOperation<V> {
    /// Adds a value.
    Enqueue(V),
    /// A dequeue that returned this value.
    Dequeue(V),
    /// A dequeue of unknown outcome, which removes an unidentified value.
    DequeueAny,
    /// A dequeue that found the queue empty.
    FindEmpty,
}

/// The result of an operation on an [`UnorderedQueue`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum UnorderedQueueOutput<V> {
    /// An enqueue completed.
    Enqueued,
    /// The value was present and has been removed.
    Dequeued(V),
    /// The queue was not empty, and no named value was removed.
    Others,
    /// The queue was empty.
    Empty,
}

impl<V: Value> Specification for UnorderedQueue<V> {
    type Operation = UnorderedQueueOperation<V>;
    type Output = UnorderedQueueOutput<V>;

    fn apply(&mut self, operation: &Self::Operation) -> Self::Output {
        if let UnorderedQueueOperation::Enqueue(value) = operation {
            let at = self.waiting.partition_point(|other| other < value);
            self.waiting.insert(at, value.clone());
            return UnorderedQueueOutput::Enqueued;
        }
        if self.waiting.is_empty() {
            return UnorderedQueueOutput::Empty;
        }
        let output = match operation {
            UnorderedQueueOperation::Dequeue(value) => match self.waiting.binary_search(value) {
                Ok(at) => UnorderedQueueOutput::Dequeued(self.waiting.remove(at)),
                Err(_) => UnorderedQueueOutput::Others,
            },
            UnorderedQueueOperation::DequeueAny => {
                self.gone += 1;
                UnorderedQueueOutput::Others
            }
            UnorderedQueueOperation::FindEmpty | UnorderedQueueOperation::Enqueue(_) => {
                UnorderedQueueOutput::Others
            }
        };
        if self.waiting.len() == self.gone {
            *self = UnorderedQueue::default();
        }
        output
    }

    fn reads_only(operation: &Self::Operation) -> bool {
        matches!(operation, UnorderedQueueOperation::FindEmpty)
    }

    fn observes(operation: &Self::Operation, output: &Self::Output) -> bool {
        match output {
            UnorderedQueueOutput::Enqueued | UnorderedQueueOutput::Dequeued(_) => false,
            UnorderedQueueOutput::Others => {
                !matches!(operation, UnorderedQueueOperation::DequeueAny)
            }
            UnorderedQueueOutput::Empty => true,
        }
    }
}
