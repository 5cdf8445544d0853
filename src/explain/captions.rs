//! Short captions for the SVG diagram. `Vote { term: 1, granted: true }` becomes a badge with a 1
//! and the text "Vote granted".

use crate::explain::highlights::Highlights;
use crate::explain::markers::{CHOOSING, CLOCK_FIELD, ROLE, TIMERS, field_at};
use crate::explain::notation::{Notation, split_outside};
use crate::explain::rendered::{RenderedStep, RenderedTrace, StepKind};
use crate::explain::renderer::NodeViews;
use crate::protocol::StateView;
use crate::util::changes::{ARROW, WHOLE_STATE, split_change};
use crate::util::shape::{Shape, folded};

/// The maximum length of an event as a step's effect. A longer one is shown by its name alone.
const MAX_EVENT_LEN: usize = 24;
/// The length up to which a caption lists more effects of a node that the protocol describes.
const MAX_EFFECTS_LEN: usize = 40;
/// The maximum length of a step's description and of its effect. The diagram widens to fit them.
const MAX_CHARS: usize = 160;

/// The maximum length of an action of a transition system, and of its changes.
const MAX_ACTION_LEN: usize = 80;

/// A number that orders leaders or their actions, such as a term.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Epoch {
    /// The text of its badge.
    pub(super) text: String,
    /// Selects its colour. 0 means that the first epoch has not begun.
    pub(super) hue: usize,
}

/// What the diagram shows of a node at one point: its view, or else what its changes reveal.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct NodeSnapshot {
    /// The epoch, with the index of its field in [`Highlights::epochs`].
    epoch: Option<(usize, Epoch)>,
    role: String,
    pub(super) up: bool,
    pub(super) is_leader: bool,
}

impl NodeSnapshot {
    pub(super) fn epoch(&self) -> Option<&Epoch> {
        self.epoch.as_ref().map(|(_, epoch)| epoch)
    }
}

/// The caption of a step: its epoch, what happened, and its effect.
pub(super) struct StepCaption {
    pub(super) epoch: Option<Epoch>,
    pub(super) action: String,
    pub(super) effect: String,
}

/// Writes the captions of one trace.
pub(super) struct Captioner<'a> {
    pub(super) trace: &'a RenderedTrace,
    pub(super) highlights: &'a Highlights,
    pub(super) views: &'a NodeViews,
}

impl Captioner<'_> {
    /// Returns the name of each node, with its initial role unless all roles are the same.
    pub(super) fn node_titles(&self) -> Vec<String> {
        let role = |node: usize| self.views.initial.get(node)?.as_deref()?.role_name();
        let roles = Vec::from_iter((0..self.trace.nodes.len()).filter_map(role));
        let titles = self.trace.nodes.iter().enumerate().map(|(node, name)| match role(node) {
            Some(own) if roles.iter().any(|other| *other != own) => format!("{name}: {own}"),
            _ => name.clone(),
        });
        titles.collect()
    }

    fn view_after(&self, step: &RenderedStep) -> Option<&StateView> {
        self.views.after.get(step.number - 1)?.as_deref()
    }

    fn snapshot_of(&self, view: &StateView, up: bool) -> NodeSnapshot {
        let mut snapshot = NodeSnapshot { up, ..NodeSnapshot::default() };
        for field in view.values() {
            self.record_field(&mut snapshot, &field.name, &field.value.to_string());
        }
        if let Some(role) = view.role_name() {
            (snapshot.role, snapshot.is_leader) = (role.to_string(), up && view.leads());
        }
        snapshot
    }

    /// Returns a snapshot of every node before the first step and after each step.
    pub(super) fn snapshots(&self) -> Vec<Vec<NodeSnapshot>> {
        let first = |node: usize| {
            let mut snapshot =
                NodeSnapshot { up: !self.trace.down.contains(&node), ..NodeSnapshot::default() };
            if let Some(Some(view)) = self.views.initial.get(node) {
                return self.snapshot_of(view, snapshot.up);
            }
            // A field's initial value is the old value in its first change.
            let own = self.trace.steps.iter().filter(|step| step.node == node);
            let changes = own.flat_map(|step| &step.changes).rev();
            for (key, old, _) in changes.filter_map(|line| parse_change(line)) {
                self.record_field(&mut snapshot, key, old);
            }
            snapshot
        };
        let mut snapshots =
            vec![(0..self.trace.nodes.len()).map(first).collect::<Vec<NodeSnapshot>>()];
        for step in &self.trace.steps {
            let mut next = snapshots[snapshots.len() - 1].clone();
            let snapshot = &mut next[step.node];
            snapshot.up = step.up;
            for (key, _, new) in step.changes.iter().filter_map(|line| parse_change(line)) {
                self.record_field(snapshot, key, new);
            }
            snapshot.is_leader &= snapshot.up;
            if let Some(view) = self.view_after(step) {
                *snapshot = self.snapshot_of(view, step.up);
            }
            snapshots.push(next);
        }
        snapshots
    }

    /// Records a field of a node, if it is highlighted.
    fn record_field(&self, snapshot: &mut NodeSnapshot, key: &str, value: &str) {
        if self.highlights.roles.contains(&key) {
            snapshot.role = variant_name(value).to_string();
            snapshot.is_leader =
                snapshot.up && self.highlights.leading.contains(&snapshot.role.as_str());
        }
        let is_match = |name: &&str| {
            let rest = key.strip_prefix(*name);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        let rank = self.highlights.epochs.iter().position(is_match);
        let known = snapshot.epoch.as_ref().map_or(usize::MAX, |(rank, _)| *rank);
        if let Some(rank) = rank.filter(|rank| *rank <= known)
            && !value.contains(['[', '{', ' '])
            && let Some(epoch) = self.epoch_of(value)
        {
            snapshot.epoch = Some((rank, epoch));
        }
    }

    /// Parses an epoch. `2.n1` is a round and a node; of any other value only the first number is
    /// used.
    fn epoch_of(&self, value: &str) -> Option<Epoch> {
        let chars: Vec<char> = value.chars().collect();
        let starts_number = |at: usize| {
            let follows =
                at > 0 && (chars[at - 1].is_alphanumeric() || "_.".contains(chars[at - 1]));
            chars[at].is_ascii_digit() && !follows
        };
        let from = (0..chars.len()).find(|&at| starts_number(at))?;
        let digits: String = chars[from..].iter().take_while(|ch| ch.is_ascii_digit()).collect();
        let number = digits.parse::<usize>().ok()?;
        let node = value.strip_prefix(&digits).and_then(|rest| rest.strip_prefix(".n"));
        let node = node.and_then(|node| node.parse::<usize>().ok());
        let text = if node.is_some() { self.with_names(value) } else { digits };
        // Each ballot then differs from its rivals in this round and the next.
        let hue = match node {
            Some(node) if number > 0 => number.saturating_mul(3).saturating_add(node),
            Some(_) | None => number,
        };
        Some(Epoch { text, hue })
    }

    /// Returns the epoch, the name and a short description of a message, timer, input or event.
    fn summarize(&self, shape: &Shape) -> (Option<Epoch>, String, String) {
        let (name, fields) = parts(shape);
        if let [(key, inner)] = &fields[..]
            && key.is_empty()
            && parts(inner).1.iter().any(|(key, _)| !key.is_empty())
        {
            let (epoch, own, text) = self.summarize(inner);
            return (epoch, format!("{name} {own}"), format!("{name} {text}"));
        }
        let epoch = self.highlights.epochs.iter().find_map(|epoch| {
            let (key, value) = fields.iter().find(|(key, _)| key == epoch)?;
            Some((key.clone(), self.epoch_of(&value.to_string())?))
        });
        let is_shown = |key: &str| epoch.as_ref().is_none_or(|(epoch, _)| epoch != key);
        let rest = fields.iter().filter(|(key, value)| is_shown(key) && !is_omitted(key, value));
        let rest = rest.map(|(key, value)| match value.to_string().as_str() {
            "true" => spaced(key),
            "false" => format!("not {}", spaced(key)),
            _ => format!("{} {}", spaced(key), self.format_value(key, value)).trim().to_string(),
        });
        let rest = rest.collect::<Vec<_>>().join(", ");
        let name = self.with_names(&name);
        let text = format!("{name} {rest}").trim().to_string();
        (epoch.map(|(_, epoch)| epoch), name, text)
    }

    /// Formats a field's value without brackets, empty parts, or a repetition of the field's name.
    fn format_value(&self, key: &str, value: &Shape) -> String {
        let (name, fields) = parts(value);
        if fields.is_empty() {
            return self.with_names(&name);
        }
        let shown =
            fields.iter().filter(|(key, value)| fields.len() == 1 || !is_omitted(key, value));
        let shown =
            shown.map(|(key, value)| format!("{} {}", spaced(key), self.format_value(key, value)));
        let shown: Vec<String> = shown.map(|part| part.trim().to_string()).collect();
        let name = if key.contains(&name.to_lowercase()) || name == "Some" { "" } else { &name };
        format!("{name} {}", shown.join(", ")).trim().to_string()
    }

    /// Replaces node ids with their names, and `None` with `none`.
    fn with_names(&self, text: &str) -> String {
        if self.trace.runs_programs() {
            return self.trace.with_names(text);
        }
        let mut named = String::new();
        for word in text.split_inclusive(|ch: char| !ch.is_alphanumeric() && ch != '_') {
            let end = word.trim_end_matches(|ch: char| !ch.is_alphanumeric() && ch != '_');
            let node = end.strip_prefix('n').and_then(|node| node.parse::<usize>().ok());
            match node.and_then(|node| self.trace.nodes.get(node)) {
                Some(name) => named.push_str(&word.replacen(end, name, 1)),
                None if end == "None" => named.push_str(&word.replacen(end, "none", 1)),
                None => named.push_str(word),
            }
        }
        named
    }

    /// Returns the caption of a step. An ellipsis marks anything that was left out.
    pub(super) fn caption(
        &self,
        step: &RenderedStep,
        before: &NodeSnapshot,
        after: &NodeSnapshot,
    ) -> StepCaption {
        if !self.trace.has_nodes() {
            // A transition system has no other nodes, so the caption can use the whole row.
            let effect = folded(&step.changes.join(", "), MAX_ACTION_LEN);
            return StepCaption {
                epoch: None,
                action: folded(&step.label, MAX_ACTION_LEN),
                effect,
            };
        }
        let shape = Shape::parse_simplified(&step.subject);
        let (epoch, _, mut text) = self.summarize(&shape);
        if epoch.is_none() && self.view_after(step).is_some() && !text.is_empty() {
            // Values such as sets need their brackets.
            text = self.with_names(&Notation::default().format(&shape, ""));
        }
        let describe = |text: &str| match step.kind {
            StepKind::Deliver | StepKind::Action => text.to_string(),
            StepKind::Timeout if text.is_empty() => "timeout".to_string(),
            StepKind::Timeout if self.view_after(step).is_some() => format!("{text} timeout"),
            StepKind::Timeout => text.to_string(),
            StepKind::Input => match &step.client {
                Some(client) => format!("{client} sends {text}"),
                None => text.to_string(),
            },
            // The effect names the clock.
            StepKind::Tick if self.view_after(step).is_some() => "tick".to_string(),
            StepKind::Tick => "clock ticks".to_string(),
            StepKind::Crash => "crashes".to_string(),
            StepKind::Restart => "restarts".to_string(),
            StepKind::Wiped => "restarts with an empty disk".to_string(),
            StepKind::Drop => format!("{text} is lost"),
            StepKind::Duplicate => format!("{text} is duplicated"),
            StepKind::Start => "starts".to_string(),
        };
        let effect = folded(&self.effect(step, before, after), MAX_CHARS);
        let action = folded(&describe(&text), MAX_CHARS);
        let changed = after.epoch().filter(|epoch| Some(*epoch) != before.epoch());
        StepCaption { epoch: epoch.or(changed.cloned()), action, effect }
    }

    /// Lists the first effects that the protocol has selected: a new role, events and new values.
    fn described_effect(
        &self,
        step: &RenderedStep,
        after: &NodeSnapshot,
        restarts: bool,
    ) -> String {
        let format = |value: &str| Notation::default().format(&Shape::parse(value), "");
        let mut parts = Vec::from_iter(step.events.iter().map(|event| format(event)));
        for (key, diff) in step.changes.iter().filter_map(|line| split_outside(line, ": ")) {
            let new = split_outside(diff, ARROW).map_or(diff, |(_, new)| new);
            match key {
                ROLE => {
                    parts.insert(0, format!("{}{new}", if after.is_leader { "★ " } else { "" }))
                }
                // The badge has the epoch.
                _ if key == TIMERS || self.highlights.epochs.contains(&key) => {}
                _ if new == "None" && !parts.is_empty() && !restarts => {}
                _ => {
                    let value = match new.strip_prefix("+ ") {
                        Some(added) => {
                            format!("+{}", format(&Shape::parse(added).folded(MAX_EVENT_LEN)))
                        }
                        None => format(new),
                    };
                    let key = field_at(step.kind, key).unwrap_or(key);
                    parts.push(format!("{} {value}", key.replace('_', " ")));
                }
            }
        }
        while parts.len() > 1 && parts.join(", ").chars().count() > MAX_EFFECTS_LEN {
            parts.pop();
        }
        self.with_names(&parts.join(", "))
    }

    /// Summarises a step's effect: the node's new role, or else an event, or else a changed field.
    fn effect(&self, step: &RenderedStep, before: &NodeSnapshot, after: &NodeSnapshot) -> String {
        let restarts = matches!(step.kind, StepKind::Restart | StepKind::Wiped);
        if let Some(choices) = step.choices().filter(|_| restarts || !step.up) {
            return format!("{CHOOSING} {choices}");
        }
        if !step.up {
            // Captions omit timers, except where losing one may be why a run does not recover.
            let mut changes = step.changes.iter().filter_map(|line| split_change(line));
            return match changes.find(|(path, _)| *path == TIMERS) {
                Some((_, lost)) if !self.trace.shown_remarks().is_empty() => {
                    format!("{TIMERS} {}", self.with_names(lost))
                }
                _ => String::new(),
            };
        }
        if self.view_after(step).is_some() {
            return self.described_effect(step, after, restarts);
        }
        if before.role != after.role && !restarts {
            return format!("{}{}", if after.is_leader { "★ " } else { "" }, after.role);
        }
        if let Some(event) = step.events.first() {
            let (_, name, text) = self.summarize(&Shape::parse_simplified(event));
            return if text.chars().count() < MAX_EVENT_LEN { text } else { name };
        }
        let is_plain = |key: &str| {
            let Highlights { epochs, roles, .. } = self.highlights;
            let known = epochs.iter().chain(*roles).any(|name| *name == key);
            let is_name = key.chars().all(|ch| ch.is_alphanumeric() || ch == '_');
            !known && (is_name || key == CLOCK_FIELD)
        };
        let changes = step.changes.iter().filter_map(|line| split_change(line));
        let mut fields =
            changes.filter_map(|(path, diff)| Some((field_at(step.kind, path)?, diff)));
        let change = fields.find(|(key, _)| is_plain(key));
        change.map_or(String::new(), |(key, diff)| {
            let new = diff.rsplit(ARROW).next().unwrap_or(diff);
            let key = if step.kind == StepKind::Start || key == WHOLE_STATE { "" } else { key };
            match new {
                "true" => spaced(key),
                "false" => format!("not {}", spaced(key)),
                // A partial value would be meaningless here.
                _ if new.contains(['…', '−', '+']) => String::new(),
                _ => format!("{} {}", spaced(key), self.format_value(key, &Shape::parse(new))),
            }
            .trim()
            .to_string()
        })
    }
}

/// Splits a change such as `term: 1 → 2` into its key, old value and new value.
fn parse_change(line: &str) -> Option<(&str, &str, &str)> {
    let (key, diff) = split_change(line)?;
    let (old, new) = diff.split_once(ARROW)?;
    Some((key, old, new))
}

/// Returns the variant name at the start of `text`.
fn variant_name(text: &str) -> &str {
    text.split(|ch: char| !ch.is_alphanumeric() && ch != '_').next().unwrap_or(text)
}

/// Returns the name and the fields of a value. List items have empty names, and `Leader(Leader { …
/// })` is unwrapped.
fn parts(shape: &Shape) -> (String, Vec<(String, Shape)>) {
    let bare = |items: &[Shape]| items.iter().map(|item| (String::new(), item.clone())).collect();
    match shape {
        Shape::Atom(text) => (text.clone(), Vec::new()),
        Shape::Struct { name, fields } => (name.clone(), fields.clone()),
        Shape::Tuple { name, items } => match &items[..] {
            [inner] if parts(inner).0 == *name => parts(inner),
            _ => (name.clone(), bare(items)),
        },
        Shape::List(items) | Shape::Set(items) if items.is_empty() => {
            (shape.to_string(), Vec::new())
        }
        Shape::List(items) | Shape::Set(items) => (String::new(), bare(items)),
        Shape::Map(entries) => {
            let entries = entries.iter().map(|(key, value)| (key.to_string(), value.clone()));
            (String::new(), entries.collect())
        }
    }
}

/// Returns whether a field can be omitted because it is named and empty, like `leader: None` or
/// `entries: []`. The number 0 is not empty.
fn is_omitted(key: &str, value: &Shape) -> bool {
    let is_empty = match value {
        Shape::Atom(text) => text == "None",
        Shape::List(items) | Shape::Set(items) => items.is_empty(),
        Shape::Tuple { .. } | Shape::Struct { .. } | Shape::Map(_) => false,
    };
    is_empty && !key.is_empty()
}

fn spaced(name: &str) -> String {
    name.replace(['_', '.'], " ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::render;
    use crate::explain::toy::scenario;

    #[test]
    fn captions_include_all_nonempty_fields() {
        let trace = render(&scenario(3).names(&["ann", "bob"]), &[], None);
        let captioner = Captioner {
            trace: &trace,
            highlights: &Highlights::default(),
            views: &NodeViews::default(),
        };
        for (printed, expected) in [
            ("LearnCommitPoint { at: 0, from: 1 }", "LearnCommitPoint at 0, from 1"),
            ("Pour(0, 0)", "Pour 0, 0"),
            ("Move(None, n1)", "Move none, bob"),
            ("Ask { of: n0, hint: None, entries: [] }", "Ask of ann"),
            ("Log { entries: [Entry { at: 0, word: 7 }] }", "Log entries Entry at 0, word 7"),
        ] {
            assert_eq!(
                captioner.summarize(&Shape::parse_simplified(printed)).2,
                expected,
                "{printed}"
            );
        }
    }
}
