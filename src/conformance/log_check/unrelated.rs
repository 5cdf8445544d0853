//! Recognises the lines that are not the protocol's, such as those of an access log.

use serde_json::{Map, Value as Json};

use super::line::{Verb, parse_embedded};
use super::vocabulary::Vocabulary;
use crate::conformance::fields::{kind, normalize};

/// Common wrong names of fields, each with the correct one.
const COMMON_MISNAMES: [(&str, &str); 5] = [
    ("recv", "receive"),
    ("deliver", "receive"),
    ("sent", "send"),
    ("timer", "timeout"),
    ("status", "state"),
];

/// Why a line is left out.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Skipped {
    /// The user ignores it, or it has no field of the format.
    Unrelated,
    /// The name of a field resembles this one of the format, but its value does not.
    Resembles(String, &'static str),
    /// It has no node, and a `timeout` that names no timer.
    OtherTimeout,
    Byzantine,
    CutOff,
}

/// The fields that make a line the protocol's.
pub(super) const FORMAT_FIELDS: &str =
    "`receive`, `timeout`, `input`, `life`, `send`, `event` or `state`";

impl Skipped {
    /// Returns the words that follow "left out".
    pub(super) fn describe(&self) -> String {
        match self {
            Skipped::Unrelated => format!("as ignored, or without {FORMAT_FIELDS}"),
            Skipped::Resembles(name, field) => {
                format!("with `{name}`, which is not read as `{field}`")
            }
            Skipped::OtherTimeout => {
                "without a node, and with a `timeout` that names no timer".into()
            }
            Skipped::Byzantine => "as written by a Byzantine node, or sent to one".into(),
            Skipped::CutOff => "as cut off by a crash".into(),
        }
    }
}

/// Returns why a line with these fields is left out, if it is.
///
/// # Errors
///
/// The line seems to be the protocol's, but misspells a field.
pub(super) fn classify(
    fields: &Map<String, Json>,
    has_node: bool,
    vocabulary: &Vocabulary,
) -> Result<Option<Skipped>, String> {
    let has = |name: &str| fields.keys().any(|path| root(path) == name);
    let has_node = has_node || fields.keys().any(|key| normalize(key) == "node");
    let verbs = Vec::from_iter(Verb::ALL.into_iter().filter(|verb| has(verb.name())));
    if !verbs.is_empty() {
        let is_duration = fields.get("timeout").is_some_and(|value| {
            value.is_number() || value.as_str().is_some_and(|it| it.starts_with(char::is_numeric))
        });
        let is_alone = verbs == [Verb::Timeout] && !has("state") && !has_node;
        let is_other = is_alone && is_duration && vocabulary.variants(Verb::Timeout).is_some();
        return Ok(is_other.then_some(Skipped::OtherTimeout));
    }

    let mut skipped = Skipped::Unrelated;
    for (path, value) in fields.iter().filter(|_| has_node) {
        let name = root(path);
        let Some(field) = suggest_field(name).filter(|_| name != "state") else { continue };
        let has_peer = field == "receive" && has("from") || field == "send" && has("to");
        let is_respelt = name.trim().eq_ignore_ascii_case(field);
        if is_respelt || has("state") || name != path || suits(field, value, has_peer, vocabulary) {
            return Err(format!(
                "it has a field `{name}`; write `{field}`, or leave the field out (--ignore {path})"
            ));
        }
        skipped = Skipped::Resembles(name.to_string(), field);
    }
    Ok((!has("state")).then_some(skipped))
}

/// Returns the first part of a dotted name.
fn root(path: &str) -> &str {
    path.split_once('.').map_or(path, |(root, _)| root)
}

/// Returns whether `value` looks like one of the format's `field`, and not like a count or a status.
fn suits(field: &str, value: &Json, has_peer: bool, vocabulary: &Vocabulary) -> bool {
    let value = parse_embedded(value.clone(), "", &mut false);
    let Some(verb) = Verb::ALL.into_iter().find(|verb| verb.name() == field) else {
        return value.is_object();
    };
    match vocabulary.variants(verb) {
        _ if value.is_object() || value == true || has_peer && value.is_string() => true,
        Some((_, known)) => known.iter().any(|name| normalize(name) == normalize(kind(&value))),
        None => has_peer || !value.is_number(),
    }
}

/// Returns the field that a misspelt name probably means.
fn suggest_field(name: &str) -> Option<&'static str> {
    let name = name.trim().to_lowercase();
    let mut long = ["receive", "timeout", "input", "event", "state"].into_iter();
    let misspelt = long.find(|known| strsim::damerau_levenshtein(known, &name) == 1);
    let mut exact = Verb::ALL.map(Verb::name).into_iter().chain(["state"]);
    let misspelt = misspelt.or(exact.find(|known| *known == name));
    misspelt.or(COMMON_MISNAMES
        .iter()
        .find(|(near, _)| *near == name)
        .map(|(_, suggestion)| *suggestion))
}
