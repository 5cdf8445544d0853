//! Describes how a step departed from the default schedule, for traces.

use std::fmt;
use std::time::Duration;

use crate::tasks::{Origin, name};

/// The most departures of one step that a trace lists.
pub(crate) const MAX_LISTED: usize = 4;

/// A scheduling decision other than the default. A task is given by its number and origin.
#[derive(Clone, Copy)]
pub(crate) enum Deviation {
    /// This task ran before the one whose turn it was.
    Order(usize, Origin),
    /// A `select!` polled the branch with this index first.
    Branch(u32),
    /// The node waited for other events where it could have continued.
    Delay,
    /// The step ended while a task could still run.
    Pause,
    /// The node began to collect messages and inputs before it runs its tasks.
    Burst,
    /// The node's clock had advanced by a long time, to this reading.
    LateTime(Duration),
    /// This task lost its turn at a ready await.
    Preemption(usize, Origin),
    /// The step stopped before a `save`.
    SlowSave,
    /// The crash came before the last saves of a step.
    LostSave,
}

impl fmt::Display for Deviation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Deviation::Order(task, origin) => write!(f, "{} out of turn", name(task, origin)),
            Deviation::Branch(index) => write!(f, "`select!` branch {} first", index + 1),
            Deviation::Delay => f.write_str("a delay"),
            Deviation::Pause => f.write_str("a pause before the next poll"),
            Deviation::Preemption(task, origin) => {
                write!(f, "to preempt {} at a ready await", name(task, origin))
            }
            Deviation::Burst => f.write_str("to collect a burst"),
            Deviation::LateTime(clock) => write!(f, "the time {}s", clock.as_secs()),
            Deviation::SlowSave => f.write_str("to stop before a save"),
            Deviation::LostSave => f.write_str("a crash before the last save"),
        }
    }
}

/// Returns the words that follow "choosing" in a trace.
pub(crate) fn describe(deviations: &[Deviation]) -> String {
    let listed = deviations.iter().take(MAX_LISTED).map(Deviation::to_string);
    let more = (deviations.len() > MAX_LISTED).then(|| "…".to_string());
    listed.chain(more).collect::<Vec<_>>().join(", ")
}
