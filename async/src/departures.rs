//! Describes how a step departed from the default schedule, for traces.

use std::fmt;

use crate::tasks::{Origin, name};

/// The most departures of one step that a trace lists.
pub(crate) const LISTED: usize = 4;

/// A scheduling decision other than the default. A task is given by its number and origin.
#[derive(Clone, Copy)]
pub(crate) enum Departure {
    /// This task ran before the one whose turn it was.
    Order(usize, Origin),
    /// A `select!` polled the branch with this index first.
    Branch(u32),
    /// The node waited for other events where it could have continued.
    Delay,
    /// The step ended while a task could still run.
    Pause,
    /// This task lost its turn at a ready await.
    Preemption(usize, Origin),
    /// The step stopped before a `save`.
    SlowSave,
    /// The crash came before the last saves of a step.
    LostSave,
}

impl fmt::Display for Departure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Departure::Order(task, origin) => write!(f, "{} out of turn", name(task, origin)),
            Departure::Branch(index) => write!(f, "`select!` branch {} first", index + 1),
            Departure::Delay => f.write_str("a delay"),
            Departure::Pause => f.write_str("a pause before the next poll"),
            Departure::Preemption(task, origin) => {
                write!(f, "to preempt {} at a ready await", name(task, origin))
            }
            Departure::SlowSave => f.write_str("to stop before a save"),
            Departure::LostSave => f.write_str("a crash before the last save"),
        }
    }
}

/// Returns the words that follow "choosing" in a trace.
pub(crate) fn in_words(departures: &[Departure]) -> String {
    let listed = departures.iter().take(LISTED).map(Departure::to_string);
    let more = (departures.len() > LISTED).then(|| "…".to_string());
    listed.chain(more).collect::<Vec<_>>().join(", ")
}
