//! What a handler did, at the level of the program that it runs. Timelines are built from this.

#![allow(missing_docs, reason = "each variant describes its fields")]

use crate::protocol::{NodeId, Span};

/// A fact that a handler [records](crate::engine::Choices::record) about its step.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Activity {
    /// The time of the step. The last one counts.
    Time(Span),
    /// An injected fault.
    Fault(String),
    /// An event, such as the start or the result of a client's operation.
    Event(String),
    /// A log line.
    Log(String),
    /// A log line that is more important than most, such as a warning.
    Notice(String),
    /// Something that is shown if there is room, such as a write to a file.
    Detail(String),
    /// A detail that is shown only if the step has an output, such as a timer.
    Trigger(String),
    /// A remark on the whole trace, which is shown however many rows are left out.
    Note(String),
    /// A whole message is sent. One without a text, such as a handshake, has no row.
    Send { to: NodeId, transfer: Transfer, text: Option<String> },
    /// A message, or a part of a stream, reaches the program.
    Receive { from: NodeId, transfer: Transfer },
    /// The activities up to the next `Time` wait for `Resume`. A crash discards them.
    Suspend,
    /// The suspended activities of the node happen.
    Resume,
    /// Among suspended activities: unless they resume, the last message on the stream `id` has only
    /// this length and text.
    Truncated { to: NodeId, id: Vec<u8>, length: usize, text: Option<String> },
    /// The program starts to run, or stops. A node without a program is not expected to receive.
    Running(bool),
}

/// Matches what a node receives with what another has sent to it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Transfer {
    /// A message with this content.
    Datagram(Vec<u8>),
    /// The next `length` bytes of the stream `id`.
    Stream { id: Vec<u8>, length: usize },
}

impl Activity {
    /// Returns the sending of a message that its text identifies.
    pub fn send(to: NodeId, text: String) -> Activity {
        Activity::Send { to, transfer: Transfer::Datagram(text.clone().into()), text: Some(text) }
    }

    /// Returns the counterpart of [`send`](Activity::send).
    pub fn receive(from: NodeId, text: String) -> Activity {
        Activity::Receive { from, transfer: Transfer::Datagram(text.into()) }
    }
}
