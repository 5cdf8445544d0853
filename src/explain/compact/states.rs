//! The final states that a violated invariant read.

use super::effects::MAX_VALUE_LEN;
use crate::explain::notation::Notation;
use crate::explain::rendered::{Ending, RenderedTrace};
use crate::protocol::Protocol;
use crate::scenario::InvariantKind;
use crate::shape::{Shape, simplified_debug};
use crate::system::untyped::{AnyScenario, AnyWorld};

/// The number of items that are shown of each collection in a very large state.
const MAX_ITEMS: usize = 8;

/// A node after the last step, as `Debug` output.
#[derive(Clone, Debug)]
pub(super) struct FinalState {
    pub(super) node: usize,
    up: bool,
    state: String,
    clock: Option<u64>,
    /// Its timers, if the invariant is about what happens next.
    timers: Option<Vec<String>>,
    /// The senders and contents of the messages on their way to it, if the invariant reads them.
    incoming: Vec<(usize, String)>,
}

/// Returns the nodes that an invariant of `kind` read. If it sees one node at a time, those are the
/// node of the last step and the nodes that the reason names.
#[inline]
pub(super) fn final_states(
    scenario: &AnyScenario,
    trace: &RenderedTrace,
    world: &AnyWorld,
    kind: Option<InvariantKind>,
) -> Vec<FinalState> {
    let Ending::Breaks { reason, .. } = &trace.ending else { return Vec::new() };
    let named =
        Vec::from_iter(reason.split(|ch: char| !ch.is_alphanumeric() && !"_-".contains(ch)));
    let last = trace.steps.last().map(|step| step.node);
    let is_read = |node: usize| match kind {
        None | Some(InvariantKind::Node | InvariantKind::History) => {
            last.is_none_or(|last| last == node) || named.contains(&trace.nodes[node].as_str())
        }
        Some(_) => true,
    };
    let has_timers = is_recovery(kind) && trace.has_nodes();
    let nodes = world.nodes.iter().zip(&world.mail).enumerate().filter(|(at, _)| is_read(*at));
    let states = nodes.map(|(at, (node, mailbox))| {
        let timers =
            scenario.own_timers(node).filter(|timer| scenario.protocol.action(timer).is_none());
        let mut incoming = Vec::new();
        if kind == Some(InvariantKind::World) {
            for envelope in mailbox.envelopes() {
                let message = scenario.with_client_names(simplified_debug(&envelope.message));
                incoming.push((envelope.from.index(), message));
            }
        }
        FinalState {
            node: at,
            up: node.up,
            state: scenario.with_client_names(simplified_debug(&node.state)),
            clock: node.clock,
            timers: (has_timers && node.up).then(|| timers.map(simplified_debug).collect()),
            incoming,
        }
    });
    states.collect()
}

/// Returns whether an invariant is about what happens after faults stop.
#[inline]
pub(super) fn is_recovery(kind: Option<InvariantKind>) -> bool {
    matches!(kind, Some(InvariantKind::Recovers | InvariantKind::Converges))
}

impl FinalState {
    #[inline]
    pub(super) fn describe(&self, trace: &RenderedTrace, notation: &Notation) -> String {
        let format = |value: &String| notation.format(&Shape::parse(&trace.with_names(value)), "");
        let mut state = Shape::parse(&trace.with_names(&self.state));
        if self.state.len() > MAX_VALUE_LEN {
            state = state.abridged(MAX_ITEMS);
        }
        let mut parts = Vec::from_iter((!self.up).then(|| "down".to_string()));
        parts.push(match notation.unwrap(&state) {
            state @ Shape::Struct { name, .. } if name == "State" => notation.contents(state, ""),
            state => notation.format(state, ""),
        });
        parts.extend(self.clock.map(|clock| format!("clock {clock}")));
        parts.extend(self.timers.as_ref().map(|timers| match &timers[..] {
            [] => "no timer is set".to_string(),
            _ => format!("timers [{}]", Vec::from_iter(timers.iter().map(format)).join(", ")),
        }));
        for (from, message) in &self.incoming {
            parts.push(format!("{} from {} is in flight", format(message), trace.nodes[*from]));
        }
        parts.join("; ")
    }
}
