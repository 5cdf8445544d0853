//! A rendered trace, as plain data and as text.
//!
//! These types are released and exhaustive. `markers` converts the facts that have no field.

use serde::Serialize;

use crate::explain::markers::{self, NodeKind, Remarks, TIMERS, has_no_remarks, serialize_remarks};
use crate::explain::notation::add;
use crate::protocol::NodeId;
use crate::scenario::reason_format::escape_controls;
use crate::simulate::StallKind;
use crate::system::causality::CausalStep;
use crate::system::untyped::AnyScenario;
use crate::util::changes::split_change;
use crate::util::shape::split_at_quotes;
use crate::util::words::pluralize;

/// The most nodes that a diagram shows even if they are idle.
const SMALL_CLUSTER: usize = 5;
/// The most enabled steps that are listed where a replay diverges.
const MAX_ALTERNATIVES: usize = 12;
/// The most kinds of omitted step that are listed by name.
const MAX_KINDS: usize = 9;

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
    /// A trace of real programs says so in a first one, which is neither drawn nor serialized.
    #[serde(skip_serializing_if = "has_no_remarks", serialize_with = "serialize_remarks")]
    pub remarks: Vec<(usize, String)>,
    /// How the trace ended.
    pub ending: Ending,
}

/// One step of a [`RenderedTrace`].
///
/// Values are their one-line `Debug` output, without newtype names that only repeat the field's
/// name: `term: 2` for `term: Term(2)`. Nodes inside values appear by id (`n0`); the rendering
/// methods of `RenderedTrace` replace ids with names.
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
}

impl RenderedStep {
    /// Returns the protocol's description of the choices that the step made, if it gave one.
    pub fn choices(&self) -> Option<&str> {
        markers::described_choices(&self.label, &self.subject)
    }

    /// Returns whether the step set or cancelled a timer.
    pub fn changes_timers(&self) -> bool {
        self.changes.iter().any(|line| matches!(split_change(line), Some((TIMERS, _))))
    }

    /// Returns the facts that determine the step's causes, as far as they are rendered.
    pub(crate) fn causality(&self) -> CausalStep {
        let emits = !self.events.is_empty();
        let has_effect = emits || !self.changes.is_empty() || !self.sends.is_empty();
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
        let node_kind =
            if scenario.profile().has_timeline() { NodeKind::Program } else { NodeKind::Model };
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
            remarks: Remarks { node_kind, shown: &[] }.encode(),
            ending,
        }
    }

    /// Returns one line per step, with what it changed, sent and emitted: `  3  n1: deliver
    /// RequestVote { term: 1 } from n0 — term: 0 → 1; sends Vote to n0`.
    pub fn steps_in_words(&self) -> Vec<String> {
        self.steps.iter().map(|step| self.step_line(step)).collect()
    }

    /// Describes the length of a trace that does not recover, if it continues after the `saved` steps
    /// of its file. `minimality` applies only to those.
    #[doc(hidden)]
    #[inline]
    pub fn describe_continuation(&self, saved: usize, minimality: &str) -> Option<String> {
        let total = self.number_of(self.steps.len());
        let stalls = matches!(self.ending, Ending::Stalls { .. });
        (total > saved && !stalls && !has_no_remarks(&self.remarks)).then(|| {
            format!(
                "{}: {saved} to a bad state ({minimality}), then {} without recovery",
                pluralize(total, "step"),
                total - saved
            )
        })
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

    /// Returns whether the values are the text of real programs, in which `n1` is not a node id.
    pub(super) fn runs_programs(&self) -> bool {
        Remarks::decode(&self.remarks).node_kind == NodeKind::Program
    }

    /// Replaces the node ids in a printed value with the nodes' names. Inside a string, `n1` is kept
    /// if a node has that name.
    pub(super) fn with_names(&self, value: &str) -> String {
        if self.runs_programs() {
            return escape_controls(value);
        }
        let parts = split_at_quotes(value).enumerate().map(|(index, part)| {
            let is_quoted = index % 2 == 1;
            NodeId::replace_ids(part, &|node| match node.to_string() {
                name if is_quoted && self.nodes.contains(&name) => name,
                _ => self.nodes.get(node.index()).cloned().unwrap_or_default(),
            })
        });
        Vec::from_iter(parts).join("\"")
    }

    /// Returns a step's label with names in its subject. The rest of the label has names already.
    pub(super) fn label_of(&self, step: &RenderedStep) -> String {
        step.label.replacen(&step.subject, &self.with_names(&step.subject), 1)
    }

    /// Returns one line for each change that a step made to its node.
    pub(super) fn changes_of(&self, step: &RenderedStep) -> Vec<String> {
        step.changes.iter().map(|change| self.with_names(change)).collect()
    }

    /// Returns one line for each event that a step emitted.
    pub(super) fn events_of(&self, step: &RenderedStep) -> Vec<String> {
        step.events.iter().map(|event| format!("emits {}", self.with_names(event))).collect()
    }

    fn step_line(&self, step: &RenderedStep) -> String {
        let text = at_node(&self.nodes[step.node], &self.describe_step(step));
        format!("{:>3}  {text}", self.number_of(step.number))
    }

    /// Describes a step and its effects, without its number or node.
    pub(super) fn describe_step(&self, step: &RenderedStep) -> String {
        let mut line = self.label_of(step);
        // Remarks on the initial state are attached to the first step.
        let first = self.remarks_after(0).filter(|_| step.number == 1);
        let mut effects: Vec<String> = first.map(str::to_string).collect();
        effects.extend(self.changes_of(step));
        effects.extend(self.describe_sends(&step.sends));
        effects.extend(self.events_of(step));
        effects.extend(self.remarks_after(step.number).map(str::to_string));
        if !effects.is_empty() {
            line.push_str(" — ");
            line.push_str(&effects.join("; "));
        }
        line
    }

    /// Returns the remarks without the mark of real programs.
    pub(super) fn shown_remarks(&self) -> &[(usize, String)] {
        Remarks::decode(&self.remarks).shown
    }

    /// Returns the remarks that follow step `number`.
    pub(super) fn remarks_after(&self, number: usize) -> impl Iterator<Item = &str> {
        let matching = self.shown_remarks().iter().filter(move |(after, _)| *after == number);
        matching.map(|(_, remark)| remark.as_str())
    }

    /// Lists each distinct message once, with its receivers: `sends Ping to n1, n2`.
    pub(super) fn describe_sends(&self, sends: &[Sent]) -> Vec<String> {
        let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
        for sent in sends {
            let to = self.nodes[sent.to].as_str();
            match groups.iter_mut().find(|(message, _)| *message == sent.message) {
                Some((_, receivers)) => receivers.push(to),
                None => groups.push((&sent.message, vec![to])),
            }
        }
        groups
            .into_iter()
            .map(|(message, receivers)| {
                format!("sends {} to {}", self.with_names(message), list_receivers(&receivers))
            })
            .collect()
    }

    /// Returns a title such as `counter, three-nodes, with the bug counts-twice`.
    pub(super) fn title(&self) -> String {
        let mut title = self.model.clone();
        if self.scenario != self.model {
            title.push_str(&format!(", {}", self.scenario));
        }
        if let Some(bug) = &self.bug {
            title.push_str(&format!(", with the bug {bug}"));
        }
        title
    }

    /// Describes the ending in one line, and says if steps are omitted.
    pub(super) fn summary(&self) -> String {
        match self.left_out {
            0 => self.outcome(),
            _ => format!("{}; these are the last {}", self.outcome(), self.steps.len()),
        }
    }

    /// Describes the ending.
    pub(super) fn outcome(&self) -> String {
        let steps = |number: usize| pluralize(number, "step");
        let all = self.number_of(self.steps.len());
        match &self.ending {
            Ending::Breaks { step: 0, invariant, .. } => {
                format!("{invariant} is violated in the initial state")
            }
            Ending::Breaks { step, invariant, .. } if self.number_of(*step) == 0 => {
                format!("{invariant} is violated as soon as all nodes have started")
            }
            Ending::Breaks { step, invariant, .. } => {
                format!("{invariant} is violated after {}", steps(self.number_of(*step)))
            }
            Ending::RanToEnd => format!("{}, without a violation", steps(all)),
            Ending::Stalls { invariant, .. } => {
                format!("{invariant} is not reached after faults stop, in a run of {}", steps(all))
            }
            Ending::WentAnotherWay { at, .. } => format!("the replay diverges at step {at}"),
        }
    }

    /// Returns the heading and the unwrapped lines of the box below the diagram.
    pub(super) fn footer(&self) -> Option<(String, Vec<String>)> {
        match &self.ending {
            Ending::Breaks { invariant, sentence: description, reason, .. } => {
                let lines = [("expected", description), ("found", reason)].into_iter();
                let lines = lines
                    .filter(|(_, text)| !text.is_empty())
                    .map(|(label, text)| format!("{label}: {text}"));
                Some((format!("✗ {invariant}"), lines.collect()))
            }
            Ending::RanToEnd => None,
            Ending::Stalls { later, plan, before, nodes, invariant, reason, .. } => {
                let mut lines = vec![reason.clone(), later.in_words().to_string()];
                lines.extend_from_slice(plan);
                lines.push(summarize_kinds(before));
                lines.retain(|line| !line.is_empty());
                lines.extend_from_slice(nodes);
                Some((format!("✗ {invariant}"), lines))
            }
            Ending::WentAnotherWay { at, step, why, enabled } => {
                let mut lines = vec![step.clone(), format!("cannot happen here: {why}")];
                let shown = enabled.len().min(MAX_ALTERNATIVES);
                if shown > 0 {
                    lines.push("What could happen instead:".to_string());
                }
                lines.extend(enabled[..shown].iter().map(|step| format!("  {step}")));
                if enabled.len() > shown {
                    lines.push(format!("  … and {} more", enabled.len() - shown));
                }
                Some((format!("the replay diverges at step {at}"), lines))
            }
        }
    }

    /// Returns the diagram's description for screen readers.
    pub(super) fn description(&self) -> String {
        let mut lines = vec![format!("{}.", self.summary())];
        match &self.ending {
            Ending::Breaks { sentence: description, reason, .. } => {
                lines.push(format!("Expected: {description} Found: {reason}."));
            }
            Ending::Stalls { reason, .. } => lines.push(reason.clone()),
            Ending::RanToEnd | Ending::WentAnotherWay { .. } => {}
        }
        lines.extend(self.steps_in_words());
        lines.join("\n")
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

/// Prefixes `text` with the node's name, if it has one.
pub(super) fn at_node(name: &str, text: &str) -> String {
    if name.is_empty() { text.to_string() } else { format!("{name}: {text}") }
}

/// Lists each receiver of a message once: `n1, n2 (2 times)`.
pub(super) fn list_receivers(receivers: &[&str]) -> String {
    let mut parts = Vec::new();
    for name in receivers {
        let part = match receivers.iter().filter(|other| *other == name).count() {
            1 => name.to_string(),
            times => format!("{name} ({times} times)"),
        };
        add(&mut parts, part);
    }
    parts.join(", ")
}

/// Summarises the omitted steps by kind.
fn summarize_kinds(before: &[(String, usize)]) -> String {
    let parts = before.iter().take(MAX_KINDS).map(|(kind, count)| format!("{count} × {kind}"));
    let mut parts: Vec<String> = parts.collect();
    match before.iter().skip(MAX_KINDS).map(|(_, count)| count).sum() {
        0 => {}
        1 => parts.push("1 other".to_string()),
        others => parts.push(format!("{others} others")),
    }
    if parts.is_empty() {
        String::new()
    } else {
        format!("before the last steps: {}", parts.join(", "))
    }
}
