//! A short notation for `Debug` output: `Raft(Vote { term: Term(1), granted: true })` becomes
//! `Vote(term 1, granted)`. It keeps every value, and drops only names that say nothing.

use crate::explain::rendered::RenderedStep;
use crate::util::changes::Diff;
use crate::util::scan::{group_len, head, tokens};
use crate::util::shape::{Shape, as_newtype};

/// Field names that add nothing to the name of the variant that they hold.
const GENERIC_FIELDS: [&str; 8] =
    ["command", "payload", "op", "operation", "request", "message", "output", "answer"];
/// The length from which the contents of a value are not repeated within a step.
const MIN_REPEAT_LEN: usize = 16;

/// What a trace reveals about the types of its values.
#[derive(Default)]
pub(super) struct Notation {
    /// The variants that only wrap the messages of an inner protocol, such as `Raft`.
    pub(super) wrappers: Vec<String>,
    /// The last words of numeric fields. After `last_index: 1`, `Index(2)` is taken for a newtype.
    units: Vec<String>,
}

impl Notation {
    /// Learns the notation from the subjects, messages and events of `steps`.
    pub(super) fn of(steps: &[RenderedStep]) -> Notation {
        let mut notation = Notation::default();
        let mut outermost: Vec<String> = Vec::new();
        // An outer name, the name inside it, and whether that has named fields.
        let mut nested: Vec<(String, String, bool)> = Vec::new();
        for step in steps {
            for change in &step.diffs {
                let has_numbers = match &change.diff {
                    Diff::Replaced { old, new } => is_number(old) && is_number(new),
                    Diff::Set(value) => is_number(value),
                    Diff::Edited { .. } => false,
                };
                if has_numbers {
                    push_unique(&mut notation.units, last_word(&change.path));
                }
            }
            let sends = step.sends.iter().map(|sent| &sent.message);
            for text in sends.chain(&step.events).chain([&step.subject]) {
                let shape = Shape::parse(text);
                push_unique(&mut outermost, name_of(&shape).to_string());
                let mut outer = &shape;
                while let Some((name, inner)) = as_newtype(outer) {
                    let is_struct = matches!(inner, Shape::Struct { .. });
                    push_unique(
                        &mut nested,
                        (name.to_string(), name_of(inner).to_string(), is_struct),
                    );
                    outer = inner;
                }
                let Shape::Struct { fields, .. } = outer else { continue };
                for (field, _) in fields.iter().filter(|(_, value)| is_number(value)) {
                    push_unique(&mut notation.units, last_word(field));
                }
            }
        }
        // `Vote(Yes)` and `Write(Fence { .. })` are no wrappers. Nor is `Forward(Put { .. })`, if a
        // `Put` also occurs elsewhere.
        for (name, ..) in nested.iter().filter(|(.., is_struct)| *is_struct) {
            let is_own = |inner: &String| {
                !inner.is_empty()
                    && !outermost.contains(inner)
                    && nested.iter().all(|(outer, other, _)| other != inner || outer == name)
            };
            let mut inside = nested.iter().filter(|(outer, ..)| outer == name);
            if inside.clone().count() > 1
                && inside.all(|(_, inner, _)| is_own(inner))
                && !["Ok", "Err", "Some"].contains(&name.as_str())
            {
                push_unique(&mut notation.wrappers, name.clone());
            }
        }
        notation.units.retain(|unit| !outermost.iter().any(|name| name.eq_ignore_ascii_case(unit)));
        notation
    }

    /// Removes wrappers, `Some`, and a variant that repeats the name of its contents.
    pub(super) fn unwrap<'s>(&self, mut shape: &'s Shape) -> &'s Shape {
        while let Some((name, inner)) = as_newtype(shape) {
            let is_redundant = match name {
                "Some" => !["Some", "None"].contains(&name_of(inner)),
                _ => name == name_of(inner) || self.wrappers.iter().any(|known| known == name),
            };
            if !is_redundant {
                break;
            }
            shape = inner;
        }
        shape
    }

    /// Returns the name of a printed value inside its wrappers. It may be empty.
    pub(super) fn name(&self, value: &str) -> String {
        head(&self.unwrap(&Shape::parse(value)).to_string()).to_string()
    }

    /// Formats a value. Long contents that occur in the text `shown` become `…`.
    pub(super) fn format(&self, shape: &Shape, shown: &str) -> String {
        let shape = self.unwrap(shape);
        if let Some((name, inner)) = as_newtype(shape) {
            if self.is_unit(shape) {
                return format!("{} {inner}", name.to_lowercase());
            } else if let Some((unit, number)) = as_newtype(self.unwrap(inner))
                && is_number(number)
                && !unit.chars().skip(1).any(char::is_uppercase)
            {
                return format!("{name}({} {number})", unit.to_lowercase());
            } else if matches!(self.unwrap(inner), Shape::Struct { .. }) {
                return format!("{name} {}", self.format(inner, shown));
            }
        }
        let contents = self.contents(shape, shown);
        match shape {
            Shape::Atom(_) => contents,
            Shape::List(_) => format!("[{contents}]"),
            Shape::Set(_) | Shape::Map(_) => format!("{{{contents}}}"),
            Shape::Struct { name, .. } | Shape::Tuple { name, .. } => {
                let whole = if shown.is_empty() { String::new() } else { self.contents(shape, "") };
                let repeats =
                    whole.len() >= MIN_REPEAT_LEN && shown.contains(&format!("({whole})"));
                format!("{name}({})", if repeats { "…" } else { &contents })
            }
        }
    }

    /// Formats the value of a field, whose name makes that of a newtype redundant.
    pub(super) fn format_labelled(&self, shape: &Shape, shown: &str) -> String {
        let shape = self.unwrap(shape);
        if self.is_unit(shape) { self.contents(shape, "") } else { self.format(shape, shown) }
    }

    /// Formats what is between the brackets of a value.
    pub(super) fn contents(&self, shape: &Shape, shown: &str) -> String {
        let mut parts = Vec::new();
        match shape {
            Shape::Atom(text) => return text.clone(),
            Shape::Struct { name, fields } => {
                for (field, value) in fields {
                    parts.push(self.format_field(name, field, value, shown));
                }
            }
            Shape::Tuple { items, .. } | Shape::List(items) | Shape::Set(items) => {
                for item in items {
                    parts.push(self.format(item, shown));
                }
            }
            Shape::Map(entries) => {
                for (key, value) in entries {
                    parts.push(format!("{}: {}", self.format(key, ""), self.format(value, shown)));
                }
            }
        }
        parts.join(", ")
    }

    fn format_field(&self, owner: &str, field: &str, value: &Shape, shown: &str) -> String {
        // `Some(false)` must not read like `None`.
        let is_bare = matches!(value, Shape::Atom(_));
        let value = self.unwrap(value);
        let text = self.format_labelled(value, shown);
        let is_named = text.starts_with(char::is_uppercase) && text != "None";
        let is_implied = is_named
            && (GENERIC_FIELDS.contains(&field) || field.eq_ignore_ascii_case(name_of(value)))
            || field == "client" && text.starts_with(char::is_lowercase)
            || field.eq_ignore_ascii_case(owner)
            || field == "..";
        match text.as_str() {
            "true" if is_bare => field.to_string(),
            "false" if is_bare => format!("not {field}"),
            _ if is_implied => text,
            _ => format!("{field} {text}"),
        }
    }

    fn is_unit(&self, shape: &Shape) -> bool {
        as_newtype(shape).is_some_and(|(name, inner)| {
            is_number(inner) && self.units.iter().any(|unit| unit.eq_ignore_ascii_case(name))
        })
    }
}

/// Rewrites the `Debug` output within `text` in the notation of compact diagrams:
/// `Put { key: Key(1), value: Some(2) }` becomes `Put(key 1, value 2)`. An invariant can use it to
/// name values as the diagram does.
pub fn abbreviate(text: &str) -> String {
    let mut short = String::new();
    let mut done = 0;
    for (start, token) in tokens(text) {
        if start < done || !token.starts_with(char::is_uppercase) {
            continue;
        }
        let value = &text[start..];
        let mut end = value.find(|ch: char| !ch.is_alphanumeric()).unwrap_or(value.len());
        let open = end + usize::from(value[end..].starts_with(" {"));
        if value[open..].starts_with(['(', '{']) {
            end = group_len(&value[open..]).map_or(end, |len| open + len);
        }
        short += &text[done..start];
        short += &Notation::default().format(&Shape::parse_simplified(&value[..end]), "");
        done = start + end;
    }
    short + &text[done..]
}

/// Returns the name of a value's type or variant, or an empty string.
pub(super) fn name_of(shape: &Shape) -> &str {
    match shape {
        Shape::Struct { name, .. } | Shape::Tuple { name, .. } => name,
        Shape::Atom(text) if text.starts_with(char::is_uppercase) => text,
        Shape::Atom(_) | Shape::List(_) | Shape::Set(_) | Shape::Map(_) => "",
    }
}

fn last_word(path: &str) -> String {
    path.rsplit(['_', '.']).next().unwrap_or(path).to_string()
}

fn is_number(shape: &Shape) -> bool {
    matches!(shape, Shape::Atom(text) if text.parse::<u64>().is_ok())
}

/// Appends `item` unless the list has it.
pub(super) fn push_unique<T: PartialEq>(list: &mut Vec<T>, item: T) {
    if !list.contains(&item) {
        list.push(item);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::toy::rendered_step;

    #[test]
    fn abbreviation_keeps_every_value() {
        for (text, expected) in [
            ("Vote { term: Term(1), granted: false }", "Vote(term 1, not granted)"),
            ("c0: Add { add: 0 } → Holds(Some(7)).", "c0: Add(0) → Holds(7)."),
            ("Promise { accepted: None, log: [] }", "Promise(accepted None, log [])"),
            ("Ballot { vote: Some(false) }", "Ballot(vote false)"),
            ("\"Some(1)\" or Some(1)", "\"Some(1)\" or 1"),
            ("Renew(Token(1))", "Renew(token 1)"),
            ("Read(Some(None))", "Read(Some(None))"),
            ("Leader(Leader { next: {n1: 2} })", "Leader(next {n1: 2})"),
            ("Put { key: \"a }\\\"\" } Über(", "Put(key \"a }\\\"\") Über("),
        ] {
            assert_eq!(abbreviate(text), expected);
        }
    }

    #[test]
    fn only_variants_around_an_inner_protocol_are_wrappers() {
        for (subjects, expected) in [
            (&["Raft(Vote { term: 1 })", "Raft(Election)"][..], "Vote"),
            (&["Vote(Yes)", "Vote(No)"], "Vote"),
            (&["Write(Fence { token: 1 })", "Write(Fence { token: 2 })"], "Write"),
            (&["Forward(Put { key: 1 })", "Forward(Get { key: 1 })", "Put { key: 1 }"], "Forward"),
            (&["Left(Ask { id: 1 })", "Left(Done)", "Right(Done)"], "Left"),
            (&["Err(Stale { term: 1 })", "Err(Busy)"], "Err"),
        ] {
            let steps =
                Vec::from_iter(subjects.iter().map(|subject| rendered_step(subject, "", "")));
            assert_eq!(Notation::of(&steps).name(subjects[0]), expected, "{subjects:?}");
        }
    }
}
