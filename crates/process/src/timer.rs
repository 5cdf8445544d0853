//! The timers of a node.

use splitbrain::data;

/// A timer of a node. [`Scenario::timer`](splitbrain::Scenario::timer) counts only
/// [`Wake`](Timer::Wake).
#[data(Copy, Saved)]
pub enum Timer {
    /// The earliest sleep or timeout of the process ends.
    Wake,
    /// One of the pending `fsync` calls completes.
    Fsync,
    /// A killed process starts again, or one that has stalled between two system calls continues.
    Boot,
    /// TCP acknowledges and retransmits. Only simulations set it.
    Tcp,
}
