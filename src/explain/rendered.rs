//! A rendered trace, as plain data. `step_words` and `ending` describe it in words.

use std::sync::Arc;

use serde::Serialize;

use crate::explain::change::{NodeChange, Part};
use crate::explain::label::{Choices, StepLabel};
use crate::explain::undecided::Undecided;
use crate::protocol::StateView;
use crate::protocol::asides::Aside;
use crate::simulate::StallKind;
use crate::system::causality::CausalStep;
use crate::system::untyped::AnyScenario;
use crate::util::shape::Shape;
use crate::util::words::to_strings;

/// The most nodes that a diagram shows even if they are idle.
const SMALL_CLUSTER: usize = 5;

/// A rendered trace: what each step did, and how the trace ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct RenderedTrace {
    /// The model's name.
    pub model: String,
    /// The scenario's name within the model.
    pub scenario: String,
    /// The enabled bug, if any.
    pub bug: Option<String>,
    /// The names of the nodes, in order.
    pub nodes: Vec<String>,
    /// The length and the description of the scenario's prefix, if the trace starts with it.
    pub prefix: Option<(usize, String)>,
    /// The number of steps that precede the first one in [`RenderedTrace::steps`].
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub left_out: usize,
    /// The indices of the nodes that are down before the first step.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub down: Vec<usize>,
    /// The messages that each node sent when it started.
    pub greetings: Vec<Vec<Sent>>,
    /// The steps that happened, in order.
    pub steps: Vec<RenderedStep>,
    /// Annotations on a run that does not recover: where faults stop, which steps repeat forever,
    /// and how it ends. Each follows the step with the given number; 0 means before the first step.
    /// Those of a stalled run mark its last progress and its faults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub remarks: Vec<(usize, String)>,
    /// How the trace ended.
    pub ending: Ending,
    /// Whether the values are the text of real programs, in which `n1` is not a node id.
    #[serde(skip)]
    pub(crate) runs_programs: bool,
    /// The protocol's view of each node before the first step, if it is described.
    #[serde(skip)]
    pub(crate) initial_views: Vec<Option<Arc<StateView>>>,
    /// Set if the check has given up at the last step.
    #[serde(skip)]
    pub(crate) undecided: Option<Undecided>,
    /// The goal that the last step reaches, if the trace was made to show that.
    #[serde(skip)]
    pub(crate) goal: Option<String>,
}

/// One step of a [`RenderedTrace`].
///
/// Values are their one-line `Debug` output, without newtype names that only repeat the field's
/// name: `term: 2` for `term: Term(2)`. Nodes inside values appear by id (`n0`); the rendering
/// methods of `RenderedTrace` replace ids with names, except within strings.
///
/// `label` and `changes` are printed for readers. Diagrams do not read them, so editing them changes
/// no diagram.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct RenderedStep {
    /// The step's position in [`RenderedTrace::steps`], counted from 1.
    pub number: usize,
    /// The index in [`RenderedTrace::nodes`] of the node that took the step.
    pub node: usize,
    /// The kind of step.
    pub kind: StepKind,
    /// A description of the step: `deliver RequestVote { term: 1 } from n0`.
    pub label: String,
    /// The step's message, timer, action or input, or `start`. Empty for other kinds.
    pub subject: String,
    /// The client that sent the input.
    pub client: Option<String>,
    /// The sender of the step's message.
    pub from: Option<usize>,
    /// The number of the step that sent the message, or 0 if it was sent when its node started.
    /// `None` for a message forged by a Byzantine node, and for the loss of a connection.
    pub sent_at: Option<usize>,
    /// The messages that the step sent, in order.
    pub sends: Vec<Sent>,
    /// The events that the step emitted.
    pub events: Vec<String>,
    /// The changes to the node, one per line: `term: 1 → 2`.
    pub changes: Vec<String>,
    /// Whether the node is up after the step.
    pub up: bool,
    /// The place of the step's message among the sends of the step `sent_at`.
    #[serde(skip)]
    pub(crate) sent_index: Option<usize>,
    #[serde(skip)]
    pub(crate) label_parts: StepLabel,
    /// The changes to the node, which `changes` prints.
    #[serde(skip)]
    pub(crate) diffs: Vec<NodeChange>,
    /// The protocol's view of the node after the step, if it is described.
    #[serde(skip)]
    pub(crate) view: Option<Arc<StateView>>,
    #[serde(skip)]
    pub(crate) asides: Vec<Aside>,
    /// The running timers that the step has set again.
    #[serde(skip)]
    pub(crate) resets: Vec<Shape>,
    /// Whether a timer has fired and is not set again.
    #[serde(skip)]
    pub(crate) expires: bool,
    /// Whether the step's handler has panicked.
    #[serde(skip)]
    pub(crate) panics: bool,
}

impl RenderedStep {
    /// Returns a step without effects, whose texts are not written yet.
    pub(crate) fn new(
        number: usize,
        node: usize,
        kind: StepKind,
        subject: String,
        label_parts: StepLabel,
    ) -> RenderedStep {
        RenderedStep {
            number,
            node,
            kind,
            label: String::new(),
            subject,
            client: None,
            from: None,
            sent_at: None,
            sent_index: None,
            sends: Vec::new(),
            events: Vec::new(),
            changes: Vec::new(),
            up: true,
            label_parts,
            diffs: Vec::new(),
            view: None,
            asides: Vec::new(),
            resets: Vec::new(),
            expires: false,
            panics: false,
        }
    }

    /// Replaces the client ids with the names that the protocol has for them, and writes the texts.
    pub(super) fn finish(&mut self, scenario: &AnyScenario) {
        let named = |text: &str| scenario.with_client_names(text.to_string());
        let mut texts = vec![&mut self.subject, &mut self.label_parts.party];
        if let Choices::Described(choices) = &mut self.label_parts.choices {
            texts.push(choices);
        }
        texts.extend(self.client.iter_mut().chain(&mut self.events));
        texts.extend(self.sends.iter_mut().map(|sent| &mut sent.message));
        texts.into_iter().for_each(|text| *text = named(text));
        self.diffs.iter_mut().for_each(|change| *change = change.map_text(&named));
        self.write_texts();
    }

    /// Prints `label` and `changes`.
    pub(super) fn write_texts(&mut self) {
        self.label = self.label_parts.around(&self.subject);
        self.changes = to_strings(&self.diffs);
    }

    /// Returns the protocol's description of the choices that the step made, if it gave one.
    pub fn choices(&self) -> Option<&str> {
        match &self.label_parts.choices {
            Choices::Described(text) => Some(text),
            Choices::Hidden | Choices::Numbered(_) => None,
        }
    }

    /// Returns whether the step set or cancelled a timer.
    pub fn changes_timers(&self) -> bool {
        self.diffs.iter().any(|change| change.part == Part::Timers)
    }

    /// Returns the facts that determine the step's causes, as far as they are rendered.
    pub(crate) fn causality(&self) -> CausalStep {
        let emits = !self.events.is_empty();
        let has_effect = emits || !self.diffs.is_empty() || !self.sends.is_empty();
        let is_idle = self.kind == StepKind::Deliver && !has_effect;
        CausalStep { number: self.number, node: self.node, sent_at: self.sent_at, is_idle, emits }
    }
}

/// The kinds of steps.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum StepKind {
    /// A message arrives.
    Deliver,
    /// A message or a connection is lost.
    Drop,
    /// A message in flight is duplicated.
    Duplicate,
    /// A timer fires.
    Timeout,
    /// A client sends a request.
    Input,
    /// The clock advances.
    Tick,
    /// The node crashes.
    Crash,
    /// The node restarts.
    Restart,
    /// The node restarts with an empty disk.
    Wiped,
    /// The node starts and makes a nondeterministic choice.
    Start,
    /// An action of a transition system is taken.
    Action,
}

/// A message that was sent.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Sent {
    /// The index of the receiver.
    pub to: usize,
    /// The message.
    pub message: String,
    /// The numbers of the steps that delivered or dropped it. Empty if it is still in flight;
    /// several if it was duplicated or the links keep messages after delivery.
    pub ends: Vec<usize>,
}

/// How a trace ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(tag = "ending", rename_all = "snake_case")]
pub enum Ending {
    /// An invariant is violated.
    Breaks {
        /// The number of the violating step, or 0 if the initial state violates it.
        step: usize,
        /// The invariant's name.
        invariant: String,
        /// The invariant's description.
        sentence: String,
        /// Why it is violated, with the offending values.
        reason: String,
    },
    /// Every step was taken without a violation.
    RanToEnd,
    /// The run continues without meeting its progress goal.
    Stalls {
        /// What happens with ten times the timeout.
        later: StallKind,
        /// The run's fault plan, one line per entry.
        plan: Vec<String>,
        /// The number of omitted steps of each kind: faults first, then the most frequent kinds.
        before: Vec<(String, usize)>,
        /// The final state of each node, one line each.
        nodes: Vec<String>,
        /// The goal's name.
        invariant: String,
        /// The goal's description.
        sentence: String,
        /// How long the run waited for the goal.
        reason: String,
    },
    /// A step was not enabled, so the replay diverged from the trace.
    WentAnotherWay {
        /// The number of that step.
        at: usize,
        /// A description of the step.
        step: String,
        /// Why it was not enabled.
        why: String,
        /// The steps that were enabled instead, within the scenario's budgets.
        enabled: Vec<String>,
    },
}

impl RenderedTrace {
    /// Returns a trace of `scenario` without steps.
    pub(crate) fn empty(scenario: &AnyScenario, ending: Ending) -> RenderedTrace {
        RenderedTrace {
            model: scenario.model.clone(),
            scenario: scenario.name.clone(),
            bug: scenario.bug.clone(),
            nodes: scenario.node_ids().map(|node| scenario.node_name(node)).collect(),
            prefix: None,
            left_out: 0,
            down: Vec::new(),
            greetings: vec![Vec::new(); scenario.nodes],
            steps: Vec::new(),
            remarks: Vec::new(),
            ending,
            runs_programs: scenario.runtime_kind().is_programs(),
            initial_views: Vec::new(),
            undecided: None,
            goal: None,
        }
    }

    /// Returns `false` for a transition system, which has no nodes.
    pub(super) fn has_nodes(&self) -> bool {
        self.nodes.iter().any(|name| !name.is_empty())
    }

    /// Returns the displayed number of a step, which counts omitted steps. Start steps are number
    /// 0.
    pub(super) fn number_of(&self, number: usize) -> usize {
        let starts = self.steps.iter().take_while(|step| step.kind == StepKind::Start).count();
        (self.left_out + number).saturating_sub(starts)
    }

    /// Returns the remarks that follow step `number`.
    pub(super) fn remarks_after(&self, number: usize) -> impl Iterator<Item = &str> {
        let matching = self.remarks.iter().filter(move |(after, _)| *after == number);
        matching.map(|(_, remark)| remark.as_str())
    }

    /// Returns the nodes to draw: all of a small cluster, or else those that take a step or send a
    /// message that arrives.
    pub(super) fn visible_nodes(&self) -> Vec<usize> {
        let all = 0..self.nodes.len();
        if self.nodes.len() <= SMALL_CLUSTER {
            return all.collect();
        }
        let acts = |node: usize| {
            self.steps.iter().any(|step| step.node == node || step.from == Some(node))
        };
        let visible: Vec<usize> = all.clone().filter(|&node| acts(node)).collect();
        if visible.is_empty() { all.collect() } else { visible }
    }

    /// Lists the nodes that [`visible_nodes`](RenderedTrace::visible_nodes) omits.
    pub(super) fn hidden_nodes(&self) -> Option<String> {
        let visible = self.visible_nodes();
        let names: Vec<&str> = (0..self.nodes.len())
            .filter(|node| !visible.contains(node))
            .map(|node| self.nodes[node].as_str())
            .collect();
        (!names.is_empty()).then(|| format!("idle nodes, not shown: {}", names.join(", ")))
    }
}
