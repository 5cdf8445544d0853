//! The services of the labs: their sequential specifications, and the operations of their clients.

use splitbrain::data;
use splitbrain::engine::Choices;
use splitbrain::invariants::{self, Counter, CounterOperation, RegisterOperation, Specification};

use crate::lab::stages::{self, Lab};

/// The object that a lab's clients use. It starts with its default value.
pub trait Service: Specification + Default {
    /// The lab that asks for this service.
    #[doc(hidden)]
    const LAB: Lab;

    /// Chooses the operation of the request `id`. Only a stage with few values repeats an id.
    #[doc(hidden)]
    fn operation(id: u32, choices: &mut Choices) -> Self::Operation;
}

/// Returns a value to write. Most are unique, so that a stale read shows, and they are in no order.
/// Some are equal, so that a value cannot stand for its request.
fn value(id: u32, choices: &mut Choices) -> u32 {
    if choices.sample(5) == 4 { 1 } else { 2 + (617 + 383 * id) % 997 }
}

impl Service for Counter {
    const LAB: Lab = stages::EXACTLY_ONCE;

    fn operation(_: u32, choices: &mut Choices) -> CounterOperation {
        match choices.choose(3) {
            0 | 1 => CounterOperation::Increment,
            _ => CounterOperation::Read,
        }
    }
}

/// A register that holds a number, at first 0.
pub type Register = invariants::Register<u32>;

impl Service for Register {
    const LAB: Lab = stages::REGISTER;

    fn operation(id: u32, choices: &mut Choices) -> RegisterOperation<u32> {
        match choices.choose(2) {
            0 => RegisterOperation::Write(value(id, choices)),
            _ => RegisterOperation::Read,
        }
    }
}

/// A log of numbers, at first empty.
#[data(Default)]
pub struct Log {
    entries: Vec<u32>,
}

/// An operation on a [`Log`].
#[data(Copy, Saved)]
pub enum LogOperation {
    /// Adds an entry at the end, and returns [`LogOutput::Index`].
    Append(u32),
    /// Reads the entry with this index, and returns [`LogOutput::Entry`].
    Get(usize),
    /// Returns [`LogOutput::Length`].
    Length,
}

/// The result of a [`LogOperation`].
#[data(Copy, Saved)]
pub enum LogOutput {
    /// The index of the new entry, from 0.
    Index(usize),
    /// The entry, unless the log is too short.
    Entry(Option<u32>),
    /// The number of entries.
    Length(usize),
}

impl Specification for Log {
    type Operation = LogOperation;
    type Output = LogOutput;

    fn apply(&mut self, operation: &LogOperation) -> LogOutput {
        match *operation {
            LogOperation::Append(entry) => {
                self.entries.push(entry);
                LogOutput::Index(self.entries.len() - 1)
            }
            LogOperation::Get(index) => LogOutput::Entry(self.entries.get(index).copied()),
            LogOperation::Length => LogOutput::Length(self.entries.len()),
        }
    }

    fn reads_only(operation: &LogOperation) -> bool {
        !matches!(operation, LogOperation::Append(_))
    }
}

impl Service for Log {
    const LAB: Lab = stages::LOG;

    fn operation(id: u32, choices: &mut Choices) -> LogOperation {
        match choices.choose(3) {
            0 | 1 => LogOperation::Append(value(id, choices)),
            _ if choices.sample(2) == 0 => LogOperation::Length,
            // Most indices exist by now.
            _ => LogOperation::Get(choices.sample(id * 3 / 4 + 1) as usize),
        }
    }
}
