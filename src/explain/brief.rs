//! Short captions for the SVG diagram. `Vote { term: 1, granted: true }` becomes a badge with a 1
//! and the text "Vote granted".

use crate::explain::highlights::Highlights;
use crate::explain::story::{Moment, StepKind, Story};
use crate::shape::{Shape, folded};

/// The maximum length of an event as a step's effect. A longer one is shown by its name alone.
const GIST: usize = 24;
/// The maximum length of a step's description and of its effect. The diagram widens to fit them.
const LETTERS: usize = 160;

/// The maximum length of an action of a transition system, and of its changes.
const LINE: usize = 80;

/// A number that orders leaders or their actions, such as a term.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Epoch {
    /// The text of its badge.
    pub(super) text: String,
    /// Selects its colour. 0 means that the first epoch has not begun.
    pub(super) hue: usize,
}

/// What the diagram shows of a node at one point, reconstructed from the node's changes.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct NodeSnapshot {
    /// The epoch, with the index of its field in [`Highlights::epochs`].
    epoch: Option<(usize, Epoch)>,
    role: String,
    pub(super) up: bool,
    pub(super) leads: bool,
}

impl NodeSnapshot {
    pub(super) fn epoch(&self) -> Option<&Epoch> {
        self.epoch.as_ref().map(|(_, epoch)| epoch)
    }
}

/// The caption of a step: its epoch, what happened, and its effect.
pub(super) struct StepCaption {
    pub(super) epoch: Option<Epoch>,
    pub(super) what: String,
    pub(super) came: String,
}

/// Writes the captions of one trace.
pub(super) struct Brief<'a> {
    pub(super) story: &'a Story,
    pub(super) highlights: &'a Highlights,
}

impl Brief<'_> {
    /// Returns a snapshot of every node before the first step and after each step.
    pub(super) fn faces(&self) -> Vec<Vec<NodeSnapshot>> {
        let first = |node: usize| {
            let mut face =
                NodeSnapshot { up: !self.story.down.contains(&node), ..NodeSnapshot::default() };
            // A field's initial value is the old value in its first change.
            let own = self.story.steps.iter().filter(|moment| moment.node == node);
            let changes = own.flat_map(|moment| &moment.changes).rev();
            for (key, was, _) in changes.filter_map(|line| replaced(line)) {
                self.note(&mut face, key, was);
            }
            face
        };
        let mut faces = vec![(0..self.story.nodes.len()).map(first).collect::<Vec<NodeSnapshot>>()];
        for moment in &self.story.steps {
            let mut next = faces[faces.len() - 1].clone();
            let face = &mut next[moment.node];
            face.up = moment.up;
            for (key, _, is) in moment.changes.iter().filter_map(|line| replaced(line)) {
                self.note(face, key, is);
            }
            face.leads &= face.up;
            faces.push(next);
        }
        faces
    }

    /// Records a field of a node, if it is highlighted.
    fn note(&self, face: &mut NodeSnapshot, key: &str, value: &str) {
        if self.highlights.roles.contains(&key) {
            face.role = name_in(value).to_string();
            face.leads = face.up && self.highlights.leading.contains(&face.role.as_str());
        }
        let is_it = |name: &&str| {
            let rest = key.strip_prefix(*name);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        let rank = self.highlights.epochs.iter().position(is_it);
        let known = face.epoch.as_ref().map_or(usize::MAX, |(rank, _)| *rank);
        if let Some(rank) = rank.filter(|rank| *rank <= known)
            && !value.contains(['[', '{', ' '])
            && let Some(epoch) = self.epoch_of(value)
        {
            face.epoch = Some((rank, epoch));
        }
    }

    /// Parses an epoch. `2.n1` is a round and a node; of any other value only the first number is
    /// used.
    fn epoch_of(&self, value: &str) -> Option<Epoch> {
        let letters: Vec<char> = value.chars().collect();
        let begins = |at: usize| {
            let follows =
                at > 0 && (letters[at - 1].is_alphanumeric() || "_.".contains(letters[at - 1]));
            letters[at].is_ascii_digit() && !follows
        };
        let from = (0..letters.len()).find(|&at| begins(at))?;
        let digits: String = letters[from..].iter().take_while(|it| it.is_ascii_digit()).collect();
        let number = digits.parse::<usize>().ok()?;
        let node = value.strip_prefix(&digits).and_then(|rest| rest.strip_prefix(".n"));
        let node = node.and_then(|node| node.parse::<usize>().ok());
        let text = if node.is_some() { self.named(value) } else { digits };
        let hue = if number == 0 { 0 } else { number.saturating_add(node.unwrap_or(0)) };
        Some(Epoch { text, hue })
    }

    /// Returns the epoch, the name and a short description of a message, timer, input or event.
    fn brief(&self, shape: &Shape) -> (Option<Epoch>, String, String) {
        let (name, fields) = parts(shape);
        if let [(key, inner)] = &fields[..]
            && key.is_empty()
            && parts(inner).1.iter().any(|(key, _)| !key.is_empty())
        {
            let (epoch, own, words) = self.brief(inner);
            return (epoch, format!("{name} {own}"), format!("{name} {words}"));
        }
        let epoch = self.highlights.epochs.iter().find_map(|epoch| {
            let (key, value) = fields.iter().find(|(key, _)| key == epoch)?;
            Some((key.clone(), self.epoch_of(&value.to_string())?))
        });
        let is_told = |key: &str| epoch.as_ref().is_none_or(|(epoch, _)| epoch != key);
        let rest = fields.iter().filter(|(key, value)| is_told(key) && !is_missing(key, value));
        let rest = rest.map(|(key, value)| match value.to_string().as_str() {
            "true" => spaced(key),
            "false" => format!("not {}", spaced(key)),
            _ => format!("{} {}", spaced(key), self.tidy(key, value)).trim().to_string(),
        });
        let rest = rest.collect::<Vec<_>>().join(", ");
        let name = self.named(&name);
        let words = format!("{name} {rest}").trim().to_string();
        (epoch.map(|(_, epoch)| epoch), name, words)
    }

    /// Formats a field's value without brackets, empty parts, or a repetition of the field's name.
    fn tidy(&self, key: &str, value: &Shape) -> String {
        let (name, fields) = parts(value);
        if fields.is_empty() {
            return self.named(&name);
        }
        let told =
            fields.iter().filter(|(key, value)| fields.len() == 1 || !is_missing(key, value));
        let told = told.map(|(key, value)| format!("{} {}", spaced(key), self.tidy(key, value)));
        let told: Vec<String> = told.map(|it| it.trim().to_string()).collect();
        let name = if key.contains(&name.to_lowercase()) || name == "Some" { "" } else { &name };
        format!("{name} {}", told.join(", ")).trim().to_string()
    }

    /// Replaces node ids with their names, and `None` with `none`.
    fn named(&self, text: &str) -> String {
        let mut named = String::new();
        for word in text.split_inclusive(|letter: char| !letter.is_alphanumeric() && letter != '_')
        {
            let end =
                word.trim_end_matches(|letter: char| !letter.is_alphanumeric() && letter != '_');
            let node = end.strip_prefix('n').and_then(|node| node.parse::<usize>().ok());
            match node.and_then(|node| self.story.nodes.get(node)) {
                Some(name) => named.push_str(&word.replacen(end, name, 1)),
                None if end == "None" => named.push_str(&word.replacen(end, "none", 1)),
                None => named.push_str(word),
            }
        }
        named
    }

    /// Returns the caption of a step. An ellipsis marks anything that was left out.
    pub(super) fn said(
        &self,
        moment: &Moment,
        before: &NodeSnapshot,
        after: &NodeSnapshot,
    ) -> StepCaption {
        if !self.story.has_nodes() {
            // A transition system has no other nodes, so the caption can use the whole row.
            let came = folded(&moment.changes.join(", "), LINE);
            return StepCaption { epoch: None, what: folded(&moment.label, LINE), came };
        }
        let shape = Shape::clear(&moment.subject);
        let (epoch, _, words) = self.brief(&shape);
        let client = || moment.client.as_deref().unwrap_or("client");
        let in_full = |words: &str| match moment.kind {
            StepKind::Deliver | StepKind::Action => words.to_string(),
            StepKind::Timeout if words.is_empty() => "timeout".to_string(),
            StepKind::Timeout => words.to_string(),
            StepKind::Input => format!("{} sends {words}", client()),
            StepKind::Tick => "clock ticks".to_string(),
            StepKind::Crash => "crashes".to_string(),
            StepKind::Restart => "restarts".to_string(),
            StepKind::Wiped => "restarts with an empty disk".to_string(),
            StepKind::Drop => format!("{words} is lost"),
            StepKind::Duplicate => format!("{words} is duplicated"),
            StepKind::Start => "starts".to_string(),
        };
        let came = folded(&self.gist(moment, before, after), LETTERS);
        let what = folded(&in_full(&words), LETTERS);
        let changed = after.epoch().filter(|epoch| Some(*epoch) != before.epoch());
        StepCaption { epoch: epoch.or(changed.cloned()), what, came }
    }

    /// Summarises a step's effect: the node's new role, or else an event, or else a changed field.
    fn gist(&self, moment: &Moment, before: &NodeSnapshot, after: &NodeSnapshot) -> String {
        let restarts = matches!(moment.kind, StepKind::Restart | StepKind::Wiped);
        if !moment.up {
            return String::new();
        }
        if before.role != after.role && !restarts {
            return format!("{}{}", if after.leads { "★ " } else { "" }, after.role);
        }
        if let Some(event) = moment.events.first() {
            let (_, name, words) = self.brief(&Shape::clear(event));
            return if words.chars().count() < GIST { words } else { name };
        }
        let is_plain = |key: &str| {
            let Highlights { epochs, roles, .. } = self.highlights;
            let known =
                ["timers", "clock"].iter().chain(*epochs).chain(*roles).any(|it| *it == key);
            !known && key.chars().all(|letter| letter.is_alphanumeric() || letter == '_')
        };
        let change = moment.changes.iter().filter_map(|line| line.split_once(": "));
        let change = change.into_iter().find(|(key, _)| is_plain(key));
        change.map_or(String::new(), |(key, how)| {
            let is = how.rsplit(" → ").next().unwrap_or(how);
            let key = if moment.kind == StepKind::Start || key == "state" { "" } else { key };
            match is {
                "true" => spaced(key),
                "false" => format!("not {}", spaced(key)),
                // A partial value would be meaningless here.
                _ if is.contains(['…', '−', '+']) => String::new(),
                _ => format!("{} {}", spaced(key), self.tidy(key, &Shape::read(is))),
            }
            .trim()
            .to_string()
        })
    }
}

/// Splits a change such as `term: 1 → 2` into its key, old value and new value.
fn replaced(line: &str) -> Option<(&str, &str, &str)> {
    let (key, how) = line.split_once(": ")?;
    let (was, is) = how.split_once(" → ")?;
    Some((key, was, is))
}

/// Returns the variant name at the start of `text`.
fn name_in(text: &str) -> &str {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').next().unwrap_or(text)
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
fn is_missing(key: &str, value: &Shape) -> bool {
    let nothing = match value {
        Shape::Atom(text) => text == "None",
        Shape::List(items) | Shape::Set(items) => items.is_empty(),
        Shape::Tuple { .. } | Shape::Struct { .. } | Shape::Map(_) => false,
    };
    nothing && !key.is_empty()
}

fn spaced(name: &str) -> String {
    name.replace(['_', '.'], " ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::tell;
    use crate::explain::toy::scenario;

    #[test]
    fn what_a_step_did_is_told_with_all_that_it_says() {
        let story = tell(&scenario(3).names(&["ann", "bob"]), &[], None);
        let brief = Brief { story: &story, highlights: &Highlights::default() };
        for (printed, told) in [
            ("LearnCommitPoint { at: 0, from: 1 }", "LearnCommitPoint at 0, from 1"),
            ("Pour(0, 0)", "Pour 0, 0"),
            ("Move(None, n1)", "Move none, bob"),
            ("Ask { of: n0, hint: None, entries: [] }", "Ask of ann"),
            ("Log { entries: [Entry { at: 0, word: 7 }] }", "Log entries Entry at 0, word 7"),
        ] {
            assert_eq!(brief.brief(&Shape::clear(printed)).2, told, "{printed}");
        }
    }
}
