//! The result of a handler call. Comparing the results of two identical calls detects a
//! nondeterministic handler.

use crate::protocol::{Delay, NodeId, Panic};
use crate::system::untyped::{AnyNode, AnyOutbox, AnyState, Value};
use crate::util::changes::difference;

/// The new state and the output of one handler call. Its field names appear in saved violation
/// reasons.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Answer {
    state: AnyState,
    timers: Vec<(Value, Option<Delay>)>,
    sends: Vec<(NodeId, Value)>,
    tells: Vec<Value>,
    chooses: Vec<u32>,
    panics: Option<String>,
}

impl Answer {
    /// Captures the result of the handler that was just called.
    pub(crate) fn capture(node: &AnyNode, panicked: Option<&Panic>, out: &AnyOutbox) -> Answer {
        Answer {
            state: node.state.clone(),
            timers: out.timers.clone(),
            sends: out.sends.clone(),
            tells: out.events.clone(),
            chooses: out.choices.taken(),
            panics: panicked.map(|panic| panic.message.clone()),
        }
    }

    /// Describes the fields that differ, each as the first value, an arrow and the second value.
    pub(crate) fn diff(&self, second: &Answer) -> String {
        difference(self, second)
    }
}
