//! Steps: the transitions that all engines and traces share.

use std::fmt;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::protocol::{ClientId, NodeId, Occurrence, Protocol};

/// One transition of the system, at one node. A step identifies a message by its content and not by
/// a position, so a trace stays meaningful when other steps are removed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(
    bound(
        serialize = "P::Message: Serialize, P::Timer: Serialize, P::Input: Serialize",
        deserialize = "P::Message: DeserializeOwned, P::Timer: DeserializeOwned, \
                       P::Input: DeserializeOwned"
    ),
    deny_unknown_fields
)]
pub struct Step<P: Protocol> {
    /// The node at which the step happens.
    pub node: NodeId,
    /// What happens.
    pub act: Act<P>,
    /// The results of the handler's [choices](crate::Outbox::choose), in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<u32>,
}

/// The action of a [`Step`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(
    bound(
        serialize = "P::Message: Serialize, P::Timer: Serialize, P::Input: Serialize",
        deserialize = "P::Message: DeserializeOwned, P::Timer: DeserializeOwned, \
                       P::Input: DeserializeOwned"
    ),
    rename_all = "snake_case",
    deny_unknown_fields
)]
pub enum Act<P: Protocol> {
    /// A message in flight is delivered to the node.
    Deliver {
        /// The sender.
        from: NodeId,
        /// The message.
        message: P::Message,
    },
    /// A message in flight to the node is lost.
    Drop {
        /// The sender.
        from: NodeId,
        /// The message.
        message: P::Message,
    },
    /// A message in flight to the node is duplicated.
    Duplicate {
        /// The sender.
        from: NodeId,
        /// The message.
        message: P::Message,
    },
    /// A pending timer fires.
    Timeout(P::Timer),
    /// A client sends an input to the node.
    Input {
        /// The client.
        client: ClientId,
        /// The input.
        input: P::Input,
    },
    /// The node's clock advances by one tick.
    Tick,
    /// The node crashes. Its timers are cancelled, and the messages that it sent stay in flight.
    Crash,
    /// The node restarts with its durable state.
    Restart,
    /// The node restarts with an empty disk. At the start of a trace, this records the choices that
    /// the node made in [`Protocol::start`].
    Wiped,
}

impl<P: Protocol> Step<P> {
    /// Creates a step without choices.
    pub fn new(node: NodeId, act: Act<P>) -> Step<P> {
        Step { node, act, choices: Vec::new() }
    }
}

impl<P: Protocol> Act<P> {
    /// Returns what the node handles, or `None` if only the messages in flight change.
    pub(crate) fn occurrence(&self) -> Option<Occurrence<P>> {
        Some(match self.clone() {
            Act::Drop { .. } | Act::Duplicate { .. } => return None,
            Act::Deliver { from, message } => Occurrence::Message { from, message },
            Act::Timeout(timer) => Occurrence::Timeout(timer),
            Act::Input { input, .. } => Occurrence::Input(input),
            Act::Tick => Occurrence::Tick,
            Act::Crash => Occurrence::Crash,
            Act::Restart => Occurrence::Restart,
            Act::Wiped => Occurrence::Wiped,
        })
    }

    /// Converts the message, timer or input.
    pub(crate) fn map<Q: Protocol>(
        &self,
        message: impl Fn(&P::Message) -> Q::Message,
        timer: impl Fn(&P::Timer) -> Q::Timer,
        input: impl Fn(&P::Input) -> Q::Input,
    ) -> Act<Q> {
        match self {
            Act::Deliver { from, message: value } => {
                Act::Deliver { from: *from, message: message(value) }
            }
            Act::Drop { from, message: value } => {
                Act::Drop { from: *from, message: message(value) }
            }
            Act::Duplicate { from, message: value } => {
                Act::Duplicate { from: *from, message: message(value) }
            }
            Act::Timeout(value) => Act::Timeout(timer(value)),
            Act::Input { client, input: value } => {
                Act::Input { client: *client, input: input(value) }
            }
            Act::Tick => Act::Tick,
            Act::Crash => Act::Crash,
            Act::Restart => Act::Restart,
            Act::Wiped => Act::Wiped,
        }
    }

    /// Whether it calls a handler.
    pub(crate) fn is_handled(&self) -> bool {
        match self {
            Act::Deliver { .. } | Act::Timeout(_) | Act::Input { .. } => true,
            Act::Restart | Act::Wiped => true,
            Act::Drop { .. } | Act::Duplicate { .. } | Act::Tick | Act::Crash => false,
        }
    }
}

/// Formats as `n1: deliver RequestVote { term: 2 } from n0`.
impl<P: Protocol> fmt::Display for Step<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.node, self.act)?;
        if !self.choices.is_empty() {
            write!(f, " (choosing {:?})", self.choices)?;
        }
        Ok(())
    }
}

impl<P: Protocol> fmt::Display for Act<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Act::Deliver { from, message } => write!(f, "deliver {message:?} from {from}"),
            Act::Drop { from, message } => write!(f, "drop {message:?} from {from}"),
            Act::Duplicate { from, message } => write!(f, "duplicate {message:?} from {from}"),
            Act::Timeout(timer) => write!(f, "timeout {timer:?}"),
            Act::Input { client, input } => write!(f, "input {input:?} of {client}"),
            Act::Tick => write!(f, "tick"),
            Act::Crash => write!(f, "crash"),
            Act::Restart => write!(f, "restart"),
            Act::Wiped => write!(f, "restart with a wiped disk"),
        }
    }
}
