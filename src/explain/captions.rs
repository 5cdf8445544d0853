//! Short captions for the SVG diagram. `Vote { term: 1, granted: true }` becomes a badge with a 1
//! and the text "Vote granted".

use crate::explain::change::{NodeChange, Part};
use crate::explain::highlights::Highlights;
use crate::explain::notation::Notation;
use crate::explain::rendered::{RenderedStep, RenderedTrace, StepKind};
use crate::protocol::StateView;
use crate::util::changes::{Diff, WHOLE_STATE};
use crate::util::columns::{folded, width};
use crate::util::scan::{is_literal, outside_literals, replace_words, tokens};
use crate::util::shape::Shape;
use crate::util::words::to_strings;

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
}

impl Captioner<'_> {
    /// Returns the name of each node, with its initial role unless all roles are the same.
    pub(super) fn node_titles(&self) -> Vec<String> {
        let role = |node: usize| self.trace.initial_views.get(node)?.as_deref()?.role_name();
        let roles = Vec::from_iter((0..self.trace.nodes.len()).filter_map(role));
        let titles = self.trace.nodes.iter().enumerate().map(|(node, name)| match role(node) {
            Some(own) if roles.iter().any(|other| *other != own) => format!("{name}: {own}"),
            _ => name.clone(),
        });
        titles.collect()
    }

    fn snapshot_of(&self, view: &StateView, up: bool) -> NodeSnapshot {
        let mut snapshot = NodeSnapshot { up, ..NodeSnapshot::default() };
        for field in view.values() {
            self.record_field(&mut snapshot, &field.name, &field.value);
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
            if let Some(Some(view)) = self.trace.initial_views.get(node) {
                return self.snapshot_of(view, snapshot.up);
            }
            // A field's initial value is the old value in its first change.
            let own = self.trace.steps.iter().filter(|step| step.node == node);
            for change in own.flat_map(|step| &step.diffs).rev() {
                if let Diff::Replaced { old, .. } = &change.diff {
                    self.record_field(&mut snapshot, &change.path, old);
                }
            }
            snapshot
        };
        let mut snapshots =
            vec![(0..self.trace.nodes.len()).map(first).collect::<Vec<NodeSnapshot>>()];
        for step in &self.trace.steps {
            let mut next = snapshots[snapshots.len() - 1].clone();
            let snapshot = &mut next[step.node];
            snapshot.up = step.up;
            for change in &step.diffs {
                if let Diff::Replaced { new, .. } = &change.diff {
                    self.record_field(snapshot, &change.path, new);
                }
            }
            snapshot.is_leader &= snapshot.up;
            if let Some(view) = &step.view {
                *snapshot = self.snapshot_of(view, step.up);
            }
            snapshots.push(next);
        }
        snapshots
    }

    /// Records a field of a node, if it is highlighted.
    fn record_field(&self, snapshot: &mut NodeSnapshot, key: &str, value: &Shape) {
        let value = &value.to_string();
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
    /// used. A badge cannot stand for a string.
    fn epoch_of(&self, value: &str) -> Option<Epoch> {
        if tokens(value).any(|(_, token)| is_literal(token)) {
            return None;
        }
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
        let rest = rest.map(|(key, value)| self.format_field(key, value));
        let rest = rest.collect::<Vec<_>>().join(", ");
        let name = self.with_names(&name);
        let text = format!("{name} {rest}").trim().to_string();
        (epoch.map(|(_, epoch)| epoch), name, text)
    }

    /// Formats a field with its name: `at 2`, `not granted`.
    fn format_field(&self, key: &str, value: &Shape) -> String {
        let name = self.key_words(key);
        let text = match value.to_string().as_str() {
            "true" => name,
            "false" => format!("not {name}"),
            _ => format!("{name} {}", self.format_value(key, value)),
        };
        text.trim().to_string()
    }

    /// Formats a field's value without brackets, empty parts, or a repetition of the field's name.
    fn format_value(&self, key: &str, value: &Shape) -> String {
        let (name, fields) = parts(value);
        if fields.is_empty() {
            return self.with_names(&name);
        }
        let shown =
            fields.iter().filter(|(key, value)| fields.len() == 1 || !is_omitted(key, value));
        let shown = shown.map(|(key, value)| {
            format!("{} {}", self.key_words(key), self.format_value(key, value))
        });
        let shown: Vec<String> = shown.map(|part| part.trim().to_string()).collect();
        let name = if key.contains(&name.to_lowercase()) || name == "Some" { "" } else { &name };
        format!("{name} {}", shown.join(", ")).trim().to_string()
    }

    /// Replaces node ids with their names, and `None` with `none`.
    fn with_names(&self, text: &str) -> String {
        let lower = |[_, word, _]: [&str; 3]| {
            (word == "None" && !self.trace.runs_programs).then(|| "none".to_string())
        };
        self.trace.with_names(&replace_words(text, &lower))
    }

    /// Returns the name of a field or the key of a map as words.
    fn key_words(&self, key: &str) -> String {
        self.trace.with_names(&outside_literals(key, &|part| part.replace(['_', '.'], " ")))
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
            let effect = folded(&to_strings(&step.diffs).join(", "), MAX_ACTION_LEN);
            return StepCaption {
                epoch: None,
                action: folded(&self.trace.label_of(step), MAX_ACTION_LEN),
                effect,
            };
        }
        let shape = Shape::parse_simplified(&step.subject);
        let (epoch, _, mut text) = self.summarize(&shape);
        if epoch.is_none() && step.view.is_some() && !text.is_empty() {
            // Values such as sets need their brackets.
            text = self.with_names(&Notation::default().format(&shape, ""));
        }
        let describe = |text: &str| match step.kind {
            StepKind::Deliver | StepKind::Action => text.to_string(),
            StepKind::Timeout if text.is_empty() => "timeout".to_string(),
            StepKind::Timeout if step.view.is_some() => format!("{text} timeout"),
            StepKind::Timeout => text.to_string(),
            StepKind::Input => match &step.client {
                Some(client) => format!("{client} sends {text}"),
                None => text.to_string(),
            },
            // The effect names the clock.
            StepKind::Tick if step.view.is_some() => "tick".to_string(),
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
        let format = |value: &Shape| Notation::default().format(value, "");
        let mut parts = Vec::from_iter(step.events.iter().map(|it| format(&Shape::parse(it))));
        for change in step.diffs.iter().filter(|change| change.part != Part::Timers) {
            let value = match &change.diff {
                Diff::Replaced { new, .. } | Diff::Set(new) if change.part == Part::Role => {
                    parts.insert(0, format!("{}{new}", if after.is_leader { "★ " } else { "" }));
                    continue;
                }
                // The badge has the epoch.
                _ if self.highlights.epochs.contains(&change.path.as_str()) => continue,
                Diff::Replaced { new, .. } | Diff::Set(new) => {
                    if is_none(new) && !parts.is_empty() && !restarts {
                        continue;
                    }
                    format(new)
                }
                Diff::Edited { removed: None, added: Some(added) } => {
                    format!("+{}", format(&added.folded(MAX_EVENT_LEN)))
                }
                edit @ Diff::Edited { .. } => edit.to_string(),
            };
            let key = change.field().unwrap_or(&change.path);
            parts.push(format!("{} {value}", outside_literals(key, &|it| it.replace('_', " "))));
        }
        while parts.len() > 1 && width(&parts.join(", ")) > MAX_EFFECTS_LEN {
            parts.pop();
        }
        Vec::from_iter(parts.iter().map(|part| self.with_names(part))).join(", ")
    }

    /// Summarises a step's effect: the node's new role, or else an event, or else a changed field.
    fn effect(&self, step: &RenderedStep, before: &NodeSnapshot, after: &NodeSnapshot) -> String {
        let restarts = matches!(step.kind, StepKind::Restart | StepKind::Wiped);
        if let Some(choices) = step.choices().filter(|_| restarts || !step.up) {
            return format!("choosing {choices}");
        }
        if !step.up {
            // Captions omit timers, except where losing one may be why a run does not recover.
            return match step.diffs.iter().find(|change| change.part == Part::Timers) {
                Some(lost) if !self.trace.remarks.is_empty() => {
                    format!("timers {}", self.with_names(&lost.diff.to_string()))
                }
                _ => String::new(),
            };
        }
        if step.view.is_some() {
            return self.described_effect(step, after, restarts);
        }
        if before.role != after.role && !restarts {
            return format!("{}{}", if after.is_leader { "★ " } else { "" }, after.role);
        }
        if let Some(event) = step.events.first() {
            let (_, name, text) = self.summarize(&Shape::parse_simplified(event));
            return if width(&text) < MAX_EVENT_LEN { text } else { name };
        }
        let is_plain = |(change, key): &(&NodeChange, &str)| {
            let Highlights { epochs, roles, .. } = self.highlights;
            let known = epochs.iter().chain(*roles).any(|name| name == key);
            let is_name = key.chars().all(|ch| ch.is_alphanumeric() || ch == '_');
            !known && (is_name || change.part == Part::ClockField)
        };
        let mut fields = step.diffs.iter().filter_map(|change| Some((change, change.field()?)));
        let Some((change, key)) = fields.find(is_plain) else { return String::new() };
        // A partial value would be meaningless here.
        match change.diff.new_value().filter(|new| !new.to_string().contains('…')) {
            Some(new) => self.format_field(if key == WHOLE_STATE { "" } else { key }, new),
            None => String::new(),
        }
    }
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

fn is_none(value: &Shape) -> bool {
    matches!(value, Shape::Atom(text) if text == "None")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::render;
    use crate::explain::toy::scenario;

    #[test]
    fn captions_include_all_nonempty_fields() {
        let trace = render(&scenario(3).names(&["ann", "bob"]), &[], None);
        let captioner = Captioner { trace: &trace, highlights: &Highlights::default() };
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
