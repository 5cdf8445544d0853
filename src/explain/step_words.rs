//! Describes the steps of a rendered trace, with the names of its nodes.

use crate::explain::change::NodeChange;
use crate::explain::notation::push_unique;
use crate::explain::rendered::{RenderedStep, RenderedTrace, Sent};
use crate::util::scan::{self, Id};
use crate::util::shape::Shape;
use crate::util::words::{escape_controls, to_strings};

impl RenderedTrace {
    /// Returns one line per step, with what it changed, sent and emitted: `  3  n1: deliver
    /// RequestVote { term: 1 } from n0 — term: 0 → 1; sends Vote to n0`.
    pub fn steps_in_words(&self) -> Vec<String> {
        self.steps.iter().map(|step| self.step_line(step)).collect()
    }

    /// Replaces the node ids in a printed value with the nodes' names.
    pub(super) fn with_names(&self, value: &str) -> String {
        if self.runs_programs { escape_controls(value) } else { named(value, &self.nodes) }
    }

    /// The same for a parsed value.
    pub(super) fn shape_with_names(&self, value: &Shape) -> Shape {
        value.map_text(&|text| self.with_names(text))
    }

    /// Returns a step's label with names in its subject. The rest of the label has names already.
    pub(super) fn label_of(&self, step: &RenderedStep) -> String {
        step.label_parts.around(&self.with_names(&step.subject))
    }

    /// Returns the changes that a step made to its node, with names.
    pub(super) fn changes_of(&self, step: &RenderedStep) -> Vec<NodeChange> {
        step.diffs.iter().map(|change| change.map_text(&|text| self.with_names(text))).collect()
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
        effects.extend(to_strings(&self.changes_of(step)));
        effects.extend(self.describe_sends(&step.sends));
        effects.extend(self.events_of(step));
        effects.extend(self.remarks_after(step.number).map(str::to_string));
        if !effects.is_empty() {
            line.push_str(" — ");
            line.push_str(&effects.join("; "));
        }
        line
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
}

/// Replaces the node ids in `text` with the names in `nodes`.
pub(super) fn named(text: &str, nodes: &[String]) -> String {
    scan::with_names(text, &|id| match id {
        Id::Node(node) => nodes.get(node).cloned(),
        Id::Client(_) => None,
    })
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
        push_unique(&mut parts, part);
    }
    parts.join(", ")
}
