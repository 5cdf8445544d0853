//! A trace as text: nodes, the steps taken and the steps enabled next. `data` converts it for the page.

use serde::Serialize;

use super::logs::Fork;
use crate::explain::folds::Fold;
use crate::explain::{Highlights, RenderedStep, Sent};
use crate::protocol::asides::Aside;
use crate::protocol::{Shared, StateView};
use crate::system::untyped::{AnyNode, AnyScenario};
use crate::util::shape::{Shape, simplified_debug};

/// The steps taken so far and the steps enabled next.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct View {
    /// The model.
    pub model: String,
    /// The scenario's name within the model.
    pub scenario: String,
    /// The injected bug, if any.
    pub bug: Option<String>,
    /// Which fields are shown first.
    pub highlights: Highlights,
    /// The node names, in order.
    pub nodes: Vec<String>,
    /// The name and description of each invariant.
    pub invariants: Vec<(String, String)>,
    /// The invariants about recovery and liveness, which no single step violates.
    #[serde(rename = "once_calm")]
    pub after_faults_stop: Vec<String>,
    /// The name and description of each goal.
    pub goals: Vec<(String, String)>,
    /// The codes of the recorded run, if there is one.
    pub recorded: Vec<String>,
    /// The codes of the steps taken. The requested path is truncated at its first invalid code.
    pub way: Vec<String>,
    /// The initial state of each node.
    pub cards: Vec<Card>,
    /// The messages that each node sent at startup.
    pub greetings: Vec<Vec<Sent>>,
    /// The name and reason of each invariant that the initial state violates.
    pub broken: Vec<(String, String)>,
    /// The steps that happened.
    pub steps: Vec<Effect>,
    /// Notes on a recorded run that fails to recover: where faults stop, which steps loop, and how
    /// it ends. Each follows the step with its number, or precedes the first step if that is 0.
    pub remarks: Vec<(usize, String)>,
    /// What can happen next.
    #[serde(flatten)]
    pub menu: Menu,
    /// For each step, the numbers of its causal predecessors.
    pub causes: Vec<Vec<usize>>,
    /// The conflicting steps of the first violation.
    pub proof: Vec<usize>,
    /// The first step at which the injected bug has an effect, if any.
    pub mistake: Option<BuggyStep>,
}

/// What the page needs in addition to a [`View`], which is exhaustive.
pub(super) struct Annotations {
    /// The view of each node before the first step, and where their logs diverge.
    pub initial_views: Vec<StateView>,
    pub initial_fork: Option<Fork>,
    pub aftermaths: Vec<Aftermath>,
    /// The numbers of steps before and after the loop, if the path completes one.
    pub cycle: Option<(usize, usize)>,
    /// The steps that share a row.
    pub folds: Vec<Fold>,
}

/// What the page needs in addition to an [`Effect`].
pub(super) struct Aftermath {
    /// The view of the step's node.
    pub view: StateView,
    /// The step as `Debug` output, if the protocol describes it differently.
    pub in_full: Option<RenderedStep>,
    pub asides: Vec<Aside>,
    /// The first entry that the step has replaced.
    pub replaced: Option<Fork>,
    pub fork: Option<Fork>,
}

/// A path found by [`Play::find`](super::Play::find).
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[doc(alias("path"))]
pub struct FoundPath {
    /// Its codes, from the first step on.
    pub way: Vec<String>,
    /// The path as a counterexample file, if the violation is one of liveness. Opening the file
    /// also shows the steps after faults stop, or the loop.
    pub file: Option<String>,
}

/// A trace with the alternatives at each step, from which a page can work without a server.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Recording {
    /// The whole run.
    #[serde(flatten)]
    pub view: View,
    /// The enabled steps before each step of the trace.
    pub menus: Vec<Menu>,
    /// The trace as a counterexample file, if the protocol is serializable.
    pub file: Option<String>,
}

/// What can happen next.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Menu {
    /// All enabled steps, including those outside the bounds.
    pub next: Vec<PossibleStep>,
    /// The messages in flight that cannot be delivered now.
    pub held: Vec<BlockedMessage>,
}

/// A message that cannot arrive now.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
pub struct BlockedMessage {
    /// The receiver.
    pub node: usize,
    /// Why it cannot arrive: `n1 defers for now`.
    pub why: String,
    /// The sender.
    pub from: usize,
    /// The formatted message.
    pub message: String,
}

/// A snapshot of a node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Card {
    /// The name of its state's type or variant.
    pub name: String,
    /// The names and formatted values of its state's fields.
    pub fields: Vec<(String, String)>,
    /// The timers that are set.
    pub timers: Vec<String>,
    /// Its clock reading, if it has a clock.
    pub clock: Option<u64>,
    /// Whether the node is up.
    pub up: bool,
}

/// A step and its effects.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Effect {
    /// The step as it appears in a rendered trace.
    #[serde(flatten)]
    pub moment: RenderedStep,
    /// The node after the step.
    pub card: Card,
    /// The name and reason of each invariant violated after the step. A failure of liveness is
    /// reported by the last step of its recorded run.
    pub broken: Vec<(String, String)>,
    /// The goals that are reached there, by name.
    pub reached: Vec<String>,
}

/// An enabled step.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct PossibleStep {
    /// The code that selects the step.
    pub code: String,
    /// The bound that excludes the step from exploration, if any.
    pub beyond: Option<String>,
    /// The effects that the step would have.
    #[serde(flatten)]
    pub effect: Effect,
}

/// The first step that behaves differently without the injected bug.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[doc(alias("bug"))]
pub struct BuggyStep {
    /// The number of the step, from 1.
    pub step: usize,
    /// The effects that occur only with the bug, one per line.
    pub does: Vec<String>,
    /// The effects that occur only without it.
    pub should: Vec<String>,
}

impl Card {
    pub(super) fn new(scenario: &AnyScenario, node: &Shared<AnyNode>, state: Shape) -> Card {
        let (name, fields) = fields(state);
        let fields = fields
            .into_iter()
            .map(|(field, value)| (field, scenario.with_client_names(value)))
            .collect();
        let timers = scenario.own_timers(node).map(simplified_debug).collect();
        Card { name, fields, timers, clock: node.clock, up: node.up }
    }
}

/// The name of a state and its fields; `Server(State { … })` is a `Server`.
fn fields(state: Shape) -> (String, Vec<(String, String)>) {
    match state {
        Shape::Struct { name, fields } => {
            let fields = fields.into_iter().map(|(field, value)| (field, value.to_string()));
            (name, fields.collect())
        }
        Shape::Tuple { name, mut items } if items.len() == 1 => {
            let (inner, fields) = fields(items.remove(0));
            (if name.is_empty() { inner } else { name }, fields)
        }
        other => (String::new(), vec![("state".to_string(), other.to_string())]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_keeps_its_name_whatever_it_holds() {
        for (printed, name, field) in [
            ("Server(State { term: Term(2) })", "Server", ("term", "2")),
            ("Door(Open)", "Door", ("state", "Open")),
            ("State { term: 2 }", "State", ("term", "2")),
            ("7", "", ("state", "7")),
        ] {
            let field = (field.0.to_string(), field.1.to_string());
            assert_eq!(fields(Shape::parse_simplified(printed)), (name.to_string(), vec![field]));
        }
    }
}
