//! What a simulated run and the runtime of its programs tell each other, besides steps.

use crate::protocol::{NodeId, Span};

/// The state that a run shares with its handlers. A trace does not record it, so a handler must
/// pass what it uses through [`Choices::imposed`](crate::engine::Choices::imposed).
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Pacing {
    /// What the current step has done.
    pub step: StepSummary,
    /// The stall that each node has yet to pass to its process.
    pub stalls: Vec<Option<ThreadStall>>,
    /// Whether a server stalls before its first message after a change of a file. A commit and its
    /// reply are often in one step, and a fault can only follow a step.
    pub stalls_replies: bool,
    /// The number of threads that have stalled.
    pub stalled: u64,
    /// The duration of the crash from which a node restarts.
    pub downtime: Span,
    /// Selects the shared starts of servers. It depends only on the seed.
    pub server_starts: u32,
    /// Likewise for clients. It also changes every few runs.
    pub client_starts: u32,
}

/// A hash of a step or a message without its values, so that all heartbeats have the same one.
pub type Shape = u64;

/// What a program has done in a step.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct StepSummary {
    /// Its shape, unless it has had no effect.
    pub shape: Option<Shape>,
    /// The receiver and the shape of each message with data.
    pub sends: Vec<(NodeId, Shape)>,
    /// Whether it has changed a file.
    pub has_written: bool,
    /// Whether it has stalled between such a change and its next message.
    pub withholds_reply: bool,
    /// Whether an operation has succeeded.
    pub has_succeeded: bool,
    /// Whether that operation is known to be an update.
    pub has_updated: bool,
}

/// Suspends the thread that makes a certain system call.
#[derive(Clone, Copy, Debug)]
pub struct ThreadStall {
    /// The number of the call among the next ones for files and sockets, from 1.
    pub call: u8,
    /// When the thread continues.
    pub until: Span,
}

/// The connection to which a message belongs.
#[derive(Clone, Copy, Debug)]
pub struct Flow {
    /// Distinguishes the connections between two nodes.
    pub connection: u64,
    /// Whether the message has data of the program.
    pub has_data: bool,
}
