//! The result of a handler call. Comparing the results of two identical calls detects a
//! nondeterministic handler.

use crate::protocol::{Delay, NodeId, Panicked};
use crate::scenario::reason_format::NONDETERMINISM;
use crate::scenario::{DETERMINISTIC, Violation};
use crate::system::untyped::{AnyNode, AnyOutbox, AnyState, AnyStep, Value};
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
    pub(crate) fn capture(node: &AnyNode, panicked: Option<&Panicked>, out: &AnyOutbox) -> Answer {
        Answer {
            state: node.state.clone(),
            timers: out.timers.clone(),
            sends: out.sends.clone(),
            tells: out.events.clone(),
            chooses: out.choices.taken(),
            panics: panicked.map(|Panicked(message)| message.clone()),
        }
    }

    /// Describes the fields that differ, each as the first value, an arrow and the second value.
    pub(crate) fn diff(&self, second: &Answer) -> String {
        difference(self, second)
    }
}

impl Violation {
    /// Returns the violation for a handler whose second result `diff` from its first.
    pub(crate) fn nondeterminism(step: &AnyStep, diff: &str) -> Violation {
        let reason =
            format!("{NONDETERMINISM}{step}` answered differently the second time: {diff}");
        Violation { invariant: DETERMINISTIC.to_string(), reason }
    }
}
