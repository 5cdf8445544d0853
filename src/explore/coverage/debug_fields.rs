//! Extracts kinds, variants and fields from the `Debug` output of values.

use crate::util::lists::SharedSort;
pub(in crate::explore) use crate::util::shape::leading_name as kind;
use crate::util::shape::{Shape, as_newtype};

/// A list of values is shown only if it has fewer characters than this.
const MAX_LIST_CHARS: usize = 40;

/// The name of the part that holds a value's variant. It contains a space, so no field has this
/// name.
pub(in crate::explore) const VARIANT: &str = "its variant";

/// The name of the part that holds a value without fields.
pub(super) const VALUE: &str = "its value";

/// Returns the named parts of a value: its variant, its fields, and the fields of those that are
/// structs.
pub(crate) fn parts(value: &Shape) -> Vec<(String, String)> {
    let mut parts = Vec::new();
    let mut inner = value;
    // `Server(Server { … })` has a variant, and the fields of the inner struct.
    let mut name = String::new();
    while let Some((outer, content)) = as_newtype(inner) {
        name = if name.is_empty() { outer.to_string() } else { name };
        inner = content;
    }
    let inner_name = name_of(inner).unwrap_or_default();
    let name = if name.is_empty() { inner_name.to_string() } else { name };
    if !name.is_empty() {
        parts.push((VARIANT.to_string(), name));
    }
    match inner {
        Shape::Struct { fields, .. } => {
            for (field, value) in fields {
                field_parts(field, value, &mut parts);
            }
        }
        Shape::Tuple { items, .. } => {
            for (index, value) in items.iter().enumerate() {
                field_parts(&format!("field {index}"), value, &mut parts);
            }
        }
        Shape::Atom(text) if kind(text) == *text && !text.is_empty() => {
            // A unit variant is described by its name. Inside another variant, it is that variant's
            // value.
            if parts.iter().any(|(_, variant)| variant != text) {
                parts.push((VALUE.to_string(), text.clone()));
            }
        }
        Shape::Atom(_) | Shape::List(_) | Shape::Set(_) | Shape::Map(_) => {
            parts.push((VALUE.to_string(), inner.to_string()));
        }
    }
    parts
}

/// Appends the parts of a field: its value, or its variant and its own fields.
fn field_parts(field: &str, value: &Shape, parts: &mut Vec<(String, String)>) {
    let inner = as_newtype(value).map_or(value, |(_, content)| content);
    match (value, inner) {
        (Shape::Struct { name, .. } | Shape::Tuple { name, .. }, Shape::Struct { fields, .. }) => {
            parts.push((field.to_string(), name.clone()));
            let nested = fields.iter().filter(|(inner, _)| inner != "..");
            parts
                .extend(nested.map(|(inner, text)| (format!("{field}.{inner}"), text.to_string())));
        }
        _ => parts.push((field.to_string(), value.to_string())),
    }
}

fn name_of(value: &Shape) -> Option<&str> {
    match value {
        Shape::Struct { name, .. } | Shape::Tuple { name, .. } => Some(name),
        Shape::Atom(text) if kind(text) == *text => Some(text),
        _ => None,
    }
}

/// Returns the variant that `text` starts with, if it belongs to an enum of the protocol: `Leader`,
/// but not `true` or `Some`.
pub(crate) fn variant(text: &str) -> Option<String> {
    let kind = kind(text);
    let first = kind.chars().next().is_some_and(char::is_uppercase);
    (first && !["None", "Some", "Ok", "Err"].contains(&kind.as_str())).then_some(kind)
}

/// Summarises values as a range, a maximum length or a short list, if possible.
pub(super) fn summarise<'a>(
    values: impl Iterator<Item = &'a str> + Clone,
    absent: bool,
) -> Option<String> {
    let numbers: Option<Vec<i128>> = values.clone().map(number).collect();
    if let Some(numbers) = numbers {
        let (min, max) = (numbers.iter().min()?, numbers.iter().max()?);
        return Some(if absent {
            format!("{min} to {max} or none")
        } else {
            format!("{min} to {max}")
        });
    }
    let lengths: Option<Vec<usize>> = values.clone().map(length).collect();
    if let Some(longest) = lengths.and_then(|lengths| lengths.into_iter().max()) {
        return Some(format!("up to {longest} long"));
    }
    let mut text: Vec<&str> = values.collect();
    text.shared_sort();
    let text = text.join(", ");
    (text.chars().count() < MAX_LIST_CHARS).then_some(text)
}

/// Parses a number, ignoring newtypes around it.
fn number(text: &str) -> Option<i128> {
    let mut value = &Shape::parse(text);
    while let Some((name, content)) = as_newtype(value) {
        if name == "Some" {
            return None;
        }
        value = content;
    }
    match value {
        Shape::Atom(text) => text.parse().ok(),
        _ => None,
    }
}

/// Returns the length of a list, a set or a map.
fn length(text: &str) -> Option<usize> {
    match Shape::parse(text) {
        Shape::List(items) | Shape::Set(items) => Some(items.len()),
        Shape::Map(entries) => Some(entries.len()),
        Shape::Atom(_) | Shape::Struct { .. } | Shape::Tuple { .. } => None,
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin_case;

    use super::*;

    #[test]
    fn kind_is_the_leading_identifier() {
        for (text, expected) in [
            ("RequestVote { term: 2 }", "RequestVote"),
            ("Put(3)", "Put"),
            ("Tick", "Tick"),
            ("_1x[", "_1x"),
            ("3", ""),
            ("(1, 2)", ""),
            ("\"x\"", ""),
            ("", ""),
        ] {
            assert_eq!(kind(text), expected, "{text}");
        }
    }

    #[test]
    fn values_are_split_by_variant_and_field() {
        for text in [
            "State { term: 1, role: Follower }",
            "State { role: Leader { held: [1], at: P { x: 1 } }, vote: Some(n1) }",
            "Client(Client { at: 1 })",
            "S { a: Held(Held { x: 1 }) }",
            "Client(Waiting)",
            "Client(3)",
            "Pair(1, [2])",
            "(1, 2)",
            "Outside",
            "7",
            "[7]",
            "",
        ] {
            let parts: Vec<String> = parts(&Shape::parse(text))
                .into_iter()
                .map(|(name, text)| format!("{name}={text}"))
                .collect();
            pin_case(text, &parts.join(" "));
        }
    }

    #[test]
    fn values_are_summarised_by_range_length_or_list() {
        for (values, absent) in [
            (vec!["3", "1"], false),
            (vec!["Index(3)", "Index(10)"], false),
            (vec!["3", "1"], true),
            (vec!["[]", "[1, 2]"], false),
            (vec!["{}", "{n0: [1, 2]}"], false),
            (vec!["Some(n1)", "None"], false),
            (vec!["Some(1)", "Some(2)"], false),
            (vec!["true", "false"], false),
            (vec!["Aaaaaaaaaaaaaaaaaaaa", "Bbbbbbbbbbbbbbbbbbbb"], false),
        ] {
            let text = summarise(values.iter().copied(), absent);
            pin_case(&values.join("; "), &format!("{text:?}"));
        }
    }

    #[test]
    fn only_names_of_the_protocol_are_variants() {
        for (text, expected) in [
            ("Leader", Some("Leader")),
            ("Held(3)", Some("Held")),
            ("None", None),
            ("true", None),
            ("Some(1)", None),
            ("n1", None),
            ("3", None),
            ("[A]", None),
            ("", None),
        ] {
            assert_eq!(variant(text).as_deref(), expected, "{text}");
        }
    }
}
