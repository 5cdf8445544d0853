//! Recorded histories of operations.

use super::super::Specification;
use crate::{InvariantResult, violated};
use std::fmt::Debug;

/// The outcome of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome<R> {
    /// The operation completed with a known output.
    Answered {
        /// The index of its completion event.
        at: usize,
        /// The output.
        output: R,
    },
    /// The operation completed, but its output is unknown or is not compared.
    Ended {
        /// The index of its completion event.
        at: usize,
    },
    /// The client timed out or crashed, or the history ended first. The operation may take effect
    /// once at any time after its invocation, or never.
    Unknown,
    /// The operation had no effect and never will.
    NeverHappened,
}

impl<R> Outcome<R> {
    /// Returns the output, if it is known.
    pub const fn output(&self) -> Option<&R> {
        match self {
            Outcome::Answered { output, .. } => Some(output),
            Outcome::Ended { .. } | Outcome::Unknown | Outcome::NeverHappened => None,
        }
    }

    /// Returns the index of the completion event, if there is one.
    pub const fn ended(&self) -> Option<usize> {
        match self {
            Outcome::Answered { at, .. } | Outcome::Ended { at } => Some(*at),
            Outcome::Unknown | Outcome::NeverHappened => None,
        }
    }
}

/// One operation of a [`History`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Recorded<O, R> {
    /// The process that invoked the operation.
    pub process: u64,
    /// The operation.
    pub operation: O,
    /// The index of its invocation event.
    pub invoked: usize,
    /// Its outcome.
    pub outcome: Outcome<R>,
}

impl<O, R> Recorded<O, R> {
    /// Returns the index of the completion event, if there is one.
    pub const fn ended(&self) -> Option<usize> {
        self.outcome.ended()
    }
}

/// A sequence of invocations and completions, in the order in which they were observed.
///
/// Operations are numbered from 0 in order of invocation, and are completed by number. An operation
/// that is never completed has an unknown outcome.
///
/// ```
/// use splitbrain_invariants::{History, RegisterOperation, RegisterOutput};
///
/// let mut history = History::new();
/// let write = history.invoke(0, RegisterOperation::Write(1));
/// let read = history.invoke(1, RegisterOperation::Read);
/// history.answer(read, RegisterOutput::Holds(1));
/// history.answer(write, RegisterOutput::Written);
/// assert_eq!(history.operations()[read].invoked, 1);
/// assert_eq!(history.operations()[write].ended(), Some(3));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct History<O, R> {
    operations: Vec<Recorded<O, R>>,
    events: usize,
}

impl<O, R> Default for History<O, R> {
    fn default() -> Self {
        History::new()
    }
}

impl<O, R> History<O, R> {
    /// Creates an empty history.
    pub const fn new() -> Self {
        History { operations: Vec::new(), events: 0 }
    }

    /// Returns the operations in order of invocation.
    pub fn operations(&self) -> &[Recorded<O, R>] {
        &self.operations
    }

    /// Returns the number of invocation and completion events.
    pub const fn events(&self) -> usize {
        self.events
    }

    /// Records that `process` invokes `operation`, and returns the operation's number.
    pub fn invoke(&mut self, process: u64, operation: O) -> usize {
        let invoked = self.next_event();
        self.operations.push(Recorded { process, operation, invoked, outcome: Outcome::Unknown });
        self.operations.len() - 1
    }

    /// Records that operation `number` completed with `output`.
    ///
    /// # Panics
    /// Panics if the operation does not exist or already has an outcome.
    pub fn answer(&mut self, number: usize, output: R) {
        let at = self.next_event();
        self.set_outcome(number, Outcome::Answered { at, output });
    }

    /// Records that operation `number` completed with an unknown output.
    ///
    /// # Panics
    /// Panics if the operation does not exist or already has an outcome.
    pub fn end(&mut self, number: usize) {
        let at = self.next_event();
        self.set_outcome(number, Outcome::Ended { at });
    }

    /// Records that operation `number` had no effect and never will.
    ///
    /// # Panics
    /// Panics if the operation does not exist or already has an outcome.
    pub fn never_happened(&mut self, number: usize) {
        self.set_outcome(number, Outcome::NeverHappened);
    }

    fn next_event(&mut self) -> usize {
        self.events += 1;
        self.events - 1
    }

    fn set_outcome(&mut self, number: usize, outcome: Outcome<R>) {
        let operation = &mut self.operations[number];
        assert!(
            matches!(operation.outcome, Outcome::Unknown),
            "operation {number} has an outcome already"
        );
        operation.outcome = outcome;
    }
}

impl<O: Clone, R: Clone> History<O, R> {
    /// Returns the sub-history of the given operations, keeping their event indices.
    pub(super) fn project(&self, numbers: &[usize]) -> Self {
        let operations = numbers.iter().map(|&number| self.operations[number].clone());
        History { operations: operations.collect(), events: self.events }
    }
}

impl<O, R: PartialEq + Debug> History<O, R> {
    /// Checks that `order`, a list of operation numbers, is a linearization of the history.
    ///
    /// It must contain every completed operation, none that never happened, and none twice. It must
    /// respect real-time order, and applying it to `initial` must give the observed outputs.
    ///
    /// # Errors
    /// Returns the first problem with the order, and the number of the operation.
    ///
    /// # Panics
    /// Panics if `order` contains an unknown operation number.
    pub fn is_explained_by<S>(&self, initial: &S, order: &[usize]) -> InvariantResult
    where
        S: Specification<Operation = O, Output = R>,
    {
        self.is_explained_until(self.events, initial, order)
    }

    /// Like [`is_explained_by`](History::is_explained_by), for the prefix of the history before
    /// `event`. Operations invoked later must not appear. Those that completed later may appear,
    /// but only with their recorded outputs.
    ///
    /// # Errors
    /// Returns the first problem with the order, and the number of the operation.
    ///
    /// # Panics
    /// Panics if `order` contains an unknown operation number.
    pub fn is_explained_until<S>(
        &self,
        event: usize,
        initial: &S,
        order: &[usize],
    ) -> InvariantResult
    where
        S: Specification<Operation = O, Output = R>,
    {
        let mut placed = vec![false; self.operations.len()];
        let mut state = initial.clone();
        let mut latest_start = 0;
        for &number in order {
            let op = &self.operations[number];
            if std::mem::replace(&mut placed[number], true) {
                return violated(format!("operation {number} is in the order twice"));
            }
            if op.ended().is_some_and(|at| at < latest_start) {
                return violated(format!(
                    "operation {number} comes behind one that began after its end"
                ));
            }
            if op.invoked >= event {
                return violated(format!("operation {number} had not begun"));
            }
            latest_start = latest_start.max(op.invoked);
            let output = state.apply(&op.operation);
            match &op.outcome {
                Outcome::Answered { output: seen, .. } if *seen != output => {
                    return violated(format!(
                        "operation {number} answered {seen:?}, and in this order it is {output:?}"
                    ));
                }
                Outcome::NeverHappened => {
                    return violated(format!("operation {number} never happened"));
                }
                Outcome::Answered { .. } | Outcome::Ended { .. } | Outcome::Unknown => {}
            }
        }
        let missing = |at: &usize| {
            !placed[*at] && self.operations[*at].ended().is_some_and(|end| end < event)
        };
        match (0..placed.len()).find(missing) {
            Some(number) => violated(format!("operation {number} ended and is not in the order")),
            None => Ok(()),
        }
    }
}
