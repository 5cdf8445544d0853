//! Converts a model's values to JSON, and matches a system's values against them.
//!
//! A system's value may be partial. It may omit fields and wrapper names, and give a list's length
//! in place of the list. Names are compared without regard to case.

use std::borrow::Cow;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};

use rustc_hash::FxHasher;
use serde::Serialize;
use serde_json::{Map, Value as Json};

use super::type_mismatch::TypeMismatch;
use crate::protocol::{NodeId, Protocol, Summary};
use crate::system::untyped::{AnyProtocol, EXPLICIT, Value, ValueRole, normalized_chars};
use crate::util::columns::folded;
use crate::util::lists::collect_by_insert;
use crate::util::scan::unquoted;
use crate::util::shape::{MAX_DEPTH, Shape};

/// The column limit for displayed values.
const MAX_WIDTH: usize = 160;

/// Serializes a message, timer or input as in saved files.
pub(super) fn serialized(protocol: &AnyProtocol, role: ValueRole, value: &Value) -> Json {
    let text = protocol.codec().write(role, value).ok();
    text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_else(|| debug_json(value))
}

/// The note for a comparison of values that plain JSON loses.
pub(super) const LOSSY_NOTE: &str =
    "values are compared as plain JSON, in which `Some(None)` is `None`";

/// Returns a value in the explicit encoding, if its `plain` JSON would be read back as another.
pub(super) fn explicit(
    protocol: &AnyProtocol,
    role: ValueRole,
    value: &Value,
    plain: &Json,
) -> Option<Json> {
    let text = has_null(plain).then(|| protocol.codec().save(role, value))?.ok()?;
    serde_json::from_str(&text).ok().filter(is_explicit)
}

pub(super) fn is_explicit(value: &Json) -> bool {
    value.get(EXPLICIT).is_some()
}

fn has_null(value: &Json) -> bool {
    match value {
        Json::Array(items) => items.iter().any(has_null),
        Json::Object(fields) => fields.values().any(has_null),
        _ => value.is_null(),
    }
}

/// Converts `Debug` output to JSON: `Elected { term: Term(2) }` becomes `{"elected": {"term": 2}}`.
pub(super) fn debug_json(value: &impl Debug) -> Json {
    parse_debug(&format!("{value:?}"), "")
}

/// Parses the `Debug` output of the field `field`.
pub(super) fn parse_debug(text: &str, field: &str) -> Json {
    from_shape(Shape::parse(text), field)
}

/// Converts a whole state to JSON through `Debug`.
pub(super) fn whole_state(state: &impl Debug) -> Json {
    parse_debug(&format!("{state:?}"), "state")
}

/// Returns the fields of a state's [summary](Protocol::summarize), which may be empty.
pub(super) fn summary<P: Protocol>(protocol: &P, state: &P::State) -> Map<String, Json> {
    let mut summary = Summary::default();
    protocol.summarize(state, &mut summary);
    summary.0
}

/// Returns a state's summary, or the whole state if it has none.
pub(super) fn state<P: Protocol>(protocol: &P, state: &P::State) -> Json {
    let fields = summary(protocol, state);
    if fields.is_empty() { whole_state(state) } else { Json::Object(fields) }
}

fn from_shape(shape: Shape, field: &str) -> Json {
    let all = |items: Vec<Shape>| items.into_iter().map(|item| from_shape(item, "")).collect();
    // Drop a type name that only repeats the field's name.
    let named = |name: &str, inner: Json| {
        if normalize(field).contains(&normalize(name)) {
            inner
        } else {
            Json::Object(collect_by_insert([(snake_case(name), inner)]))
        }
    };
    match shape {
        Shape::Atom(text) => from_atom(&text),
        Shape::Struct { name, fields } => {
            let fields = fields.into_iter().filter(|(field, _)| field != "..");
            let fields = fields.map(|(field, value)| {
                let value = from_shape(value, &field);
                (field, value)
            });
            named(&name, Json::Object(collect_by_insert(fields)))
        }
        Shape::Tuple { name, mut items } => match (name.as_str(), items.len()) {
            ("", 0) => Json::Null,
            ("", _) => all(items),
            ("Some", 1) => from_shape(items.remove(0), field),
            (_, 1) => named(&name, from_shape(items.remove(0), &name)),
            (_, _) => named(&name, all(items)),
        },
        Shape::List(items) | Shape::Set(items) => all(items),
        Shape::Map(entries) => {
            let entry = |(key, value): (Shape, Shape)| {
                let key = key.to_string();
                (unquoted(&key).unwrap_or(key), from_shape(value, ""))
            };
            Json::Object(collect_by_insert(entries.into_iter().map(entry)))
        }
    }
}

fn from_atom(text: &str) -> Json {
    let is_name = text.starts_with(char::is_uppercase) && text.chars().all(char::is_alphanumeric);
    match text {
        "None" => Json::Null,
        "true" | "false" => Json::Bool(text == "true"),
        _ if is_name => Json::from(snake_case(text)),
        _ => number(text).unwrap_or_else(|| Json::from(unquoted(text).unwrap_or(text.to_string()))),
    }
}

/// Parses an integer in canonical form.
pub(super) fn number(text: &str) -> Option<Json> {
    let number = text.parse::<u64>().map(Json::from).or(text.parse::<i64>().map(Json::from));
    number.ok().filter(|number| scalar(number).is_some_and(|digits| digits == text))
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for ch in name.chars() {
        if ch.is_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.extend(ch.to_lowercase());
    }
    snake
}

/// Normalizes a name: lowercase, without `_` and `-`.
pub(super) fn normalize(name: &str) -> String {
    normalized_chars(name).collect()
}

/// Returns whether `text` may be a name. Other strings are compared exactly.
fn is_word(text: &str) -> bool {
    text.starts_with(char::is_alphabetic) && normalized_chars(text).all(char::is_alphanumeric)
}

fn same_word(one: &str, other: &str) -> bool {
    one == other
        || is_word(one) && is_word(other) && normalized_chars(one).eq(normalized_chars(other))
}

/// Splits `{"name": inner}` into its name and inner value.
pub(super) fn split_wrapper(value: &Json) -> Option<(&str, &Json)> {
    let fields = value.as_object().filter(|fields| fields.len() == 1)?;
    fields
        .iter()
        .next()
        .filter(|(name, _)| !is_key(name))
        .map(|(name, inner)| (name.as_str(), inner))
}

/// Returns whether `name` is a map key and not a field name.
fn is_key(name: &str) -> bool {
    name.starts_with(|ch: char| ch.is_ascii_digit()) || NodeId::parse_exact(name).is_some()
}

fn is_empty(value: &Json) -> bool {
    value.is_null()
        || value.as_array().is_some_and(Vec::is_empty)
        || value.as_object().is_some_and(Map::is_empty)
}

/// Removes all wrapper names.
pub(super) fn unwrapped(value: &Json) -> &Json {
    split_wrapper(value).map_or(value, |(_, inner)| unwrapped(inner))
}

/// Removes wrapper names, but keeps the name of a single scalar field.
pub(super) fn innermost(value: &Json) -> &Json {
    match split_wrapper(value) {
        Some((_, inner)) if inner.is_object() || inner.is_array() => innermost(inner),
        Some(_) | None => value,
    }
}

/// Returns the name of a value's variant, or an empty string.
pub(super) fn kind(value: &Json) -> &str {
    let name = value.as_str().or(split_wrapper(value).map(|(name, _)| name));
    name.filter(|name| is_word(name)).unwrap_or("")
}

/// Returns a scalar as text.
pub(super) fn scalar(value: &Json) -> Option<Cow<'_, str>> {
    match value {
        Json::String(text) => Some(Cow::Borrowed(text)),
        Json::Number(number) => Some(Cow::Owned(number.to_string())),
        Json::Bool(flag) => Some(Cow::Borrowed(if *flag { "true" } else { "false" })),
        Json::Null => Some(Cow::Borrowed("none")),
        Json::Array(_) | Json::Object(_) => None,
    }
}

/// Returns the object or array that the text `value` holds as JSON, if `actual` is an object or array
/// too.
fn embedded_json(actual: &Json, value: &Json) -> Option<Json> {
    let text = value.as_str().filter(|_| actual.is_object() || actual.is_array())?;
    text.starts_with(['{', '[']).then(|| serde_json::from_str(text).ok())?
}

/// Returns the error message for input that exceeds the limit on nesting.
pub(super) fn too_deep() -> String {
    format!("it reaches the limit of {MAX_DEPTH} levels of nesting")
}

/// Returns whether a value has `levels` or more levels of arrays and objects.
pub(super) fn reaches_depth(value: &Json, levels: usize) -> bool {
    let is_deep = |part| reaches_depth(part, levels - 1);
    match value {
        Json::Array(items) => levels <= 1 || items.iter().any(is_deep),
        Json::Object(fields) => levels <= 1 || fields.values().any(is_deep),
        _ => false,
    }
}

/// Formats a value, shortened for a message.
pub(super) fn abbreviate(value: &Json) -> String {
    folded(&value.to_string(), MAX_WIDTH)
}

/// The [`Difference::field`] of a value that differs as a whole.
pub(super) const WHOLE_VALUE: &str = "the value";

/// A field in which a system and its model differ.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Difference {
    /// The path of the field, such as `append.entries[0].term`.
    pub field: String,
    /// The system's value, as JSON.
    pub system: String,
    /// The model's value as JSON, or `None` if it has no such field.
    pub model: Option<String>,
    /// The fields that the model has there, if it lacks this one.
    pub fields: Vec<String>,
    /// Whether the two values differ in their types.
    #[serde(skip)]
    pub(super) mistyped: Option<TypeMismatch>,
}

impl Difference {
    pub(super) fn new(field: &str, system: String, model: Option<String>) -> Difference {
        let field = if field.is_empty() { WHOLE_VALUE } else { field }.to_string();
        Difference { field, system, model, fields: Vec::new(), mistyped: None }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Difference { field, system, fields, .. } = self;
        match &self.model {
            Some(model) => write!(f, "{field} is {system} in the system, {model} in the model"),
            None => write!(f, "the model has no field {field}; it has {}", fields.join(", ")),
        }
    }
}

/// The system's names for its nodes. Comparisons need them, because values contain node names.
#[derive(Default)]
pub(super) struct NodeNames(pub(super) Vec<(String, NodeId)>);

impl NodeNames {
    /// Returns the node called `name`.
    pub(super) fn node(&self, name: &str) -> Option<NodeId> {
        self.0.iter().find(|(expected, _)| same_word(expected, name)).map(|(_, node)| *node)
    }

    fn same(&self, actual: &str, expected: &str) -> bool {
        match NodeId::parse_exact(expected).and_then(|node| Some((node, self.node(actual)?))) {
            Some((node, named)) => node == named,
            None => same_word(actual, expected),
        }
    }

    /// Returns a field of a value, looking through wrappers.
    pub(super) fn field<'v>(&self, value: &'v Json, name: &str) -> Option<&'v Json> {
        let Json::Object(fields) = value else {
            return value.as_str().filter(|word| same_word(name, word)).map(|_| &Json::Null);
        };
        let own =
            fields.iter().find(|(expected, _)| self.same(name, expected)).map(|(_, field)| field);
        own.or_else(|| self.field(split_wrapper(value)?.1, name))
    }

    /// Returns whether a value may be of the kind `actual`. Check this in addition to `matches`, which
    /// would also match the name against a field.
    pub(super) fn matches_kind(&self, actual: &str, value: &Json) -> bool {
        actual.is_empty() || kind(value).is_empty() || self.same(actual, kind(value))
    }

    /// Returns whether the partial value `actual` matches `value`.
    pub(super) fn matches(&self, actual: &Json, value: &Json) -> bool {
        let is_wildcard = |actual: &Json| actual.as_object().is_some_and(Map::is_empty);
        let names_variant = |(name, fields)| is_wildcard(fields) && same_word(name, kind(value));
        is_wildcard(actual)
            || split_wrapper(actual).is_some_and(names_variant)
            || self.matches_nested(actual, value)
    }

    /// Like `matches`, but for a nested value, where `{}` means empty.
    pub(super) fn matches_nested(&self, actual: &Json, value: &Json) -> bool {
        if let Some(parsed) = embedded_json(actual, value) {
            return self.matches_nested(actual, &parsed);
        }
        match (actual, value, split_wrapper(value)) {
            (Json::Object(fields), ..) if fields.is_empty() => is_empty(unwrapped(value)),
            (Json::Object(fields), ..) => {
                !self.lacks_keys(fields, value)
                    && fields.iter().all(|(name, actual)| {
                        self.field(value, name)
                            .is_some_and(|value| self.matches_nested(actual, value))
                    })
            }
            (Json::String(actual), _, Some((name, _))) => self.same(actual, name),
            (_, _, Some((_, inner))) => self.matches_nested(actual, inner),
            (Json::Array(actual), Json::Array(items), _) => {
                actual.len() == items.len()
                    && actual
                        .iter()
                        .zip(items)
                        .all(|(actual, item)| self.matches_nested(actual, item))
            }
            (Json::Number(len), Json::Array(items), _) => len.as_u64() == Some(items.len() as u64),
            _ => scalar(actual)
                .zip(scalar(value))
                .is_some_and(|(actual, expected)| self.same(&actual, &expected)),
        }
    }

    /// Returns whether `value` is a map with more keys than `actual`.
    fn lacks_keys(&self, actual: &Map<String, Json>, value: &Json) -> bool {
        match (split_wrapper(value), value.as_object()) {
            (Some((name, inner)), _) => {
                !actual.keys().any(|key| self.same(key, name)) && self.lacks_keys(actual, inner)
            }
            (None, Some(map)) => map.len() > actual.len() && map.keys().all(|key| is_key(key)),
            (None, None) => false,
        }
    }

    /// Returns the fields in which `actual` differs from `value`, whose path is `path`.
    pub(super) fn differences(&self, actual: &Json, value: &Json, path: &str) -> Vec<Difference> {
        if self.matches(actual, value) { Vec::new() } else { self.diff_nested(actual, value, path) }
    }

    fn diff_nested(&self, actual: &Json, value: &Json, called: &str) -> Vec<Difference> {
        if self.matches_nested(actual, value) {
            return Vec::new();
        }
        match (actual, innermost(value)) {
            (Json::Object(fields), Json::Object(expected)) if self.share_a_field(fields, value) => {
                let diff_field = |(name, actual): (&String, &Json)| {
                    let path = [called, name].join(if called.is_empty() { "" } else { "." });
                    match self.field(value, name) {
                        Some(value) => self.diff_nested(actual, value, &path),
                        None => vec![Difference {
                            fields: expected.keys().cloned().collect(),
                            ..Difference::new(&path, abbreviate(actual), None)
                        }],
                    }
                };
                fields.iter().flat_map(diff_field).collect()
            }
            (Json::Array(actual), Json::Array(items)) if actual.len() == items.len() => {
                let items = actual.iter().zip(items).enumerate();
                let diff_item = |(index, (actual, item))| {
                    self.diff_nested(actual, item, &format!("{called}[{index}]"))
                };
                items.flat_map(diff_item).collect()
            }
            (Json::Number(_), Json::Array(items)) => {
                let field = format!("the length of {called}");
                vec![Difference::new(&field, abbreviate(actual), Some(items.len().to_string()))]
            }
            _ => {
                let node = value.as_str().and_then(NodeId::parse_exact);
                let own = self.0.iter().find(|(_, named)| Some(*named) == node);
                let own = own.map(|(name, _)| name).filter(|name| *name != value);
                let model = abbreviate(value)
                    + &own.map(|name| format!(" (the log's {name})")).unwrap_or_default();
                let mistyped = TypeMismatch::detect(actual, value, self);
                let difference = Difference::new(called, abbreviate(actual), Some(model));
                vec![Difference { mistyped, ..difference }]
            }
        }
    }

    /// Returns whether both are the same variant, so that their fields can be compared.
    fn share_a_field(&self, actual: &Map<String, Json>, value: &Json) -> bool {
        let shares = split_wrapper(value).is_none()
            || actual.keys().any(|key| self.field(value, key).is_some());
        shares && !actual.is_empty() && !self.lacks_keys(actual, value)
    }

    /// Hashes the fields of `value` that `shape` has. A partial value has the same key as every
    /// value that it matches. Returns `None` if a field is missing.
    pub(super) fn key(&self, shape: &Json, value: &Json, side: Side) -> Option<u64> {
        let mut hasher = FxHasher::default();
        hasher.write_u64(shape_hash(shape));
        self.hash(shape, value, side, &mut hasher)?;
        Some(hasher.finish())
    }

    fn hash(&self, shape: &Json, value: &Json, side: Side, hasher: &mut FxHasher) -> Option<()> {
        if let Some(parsed) = embedded_json(shape, value) {
            return self.hash(shape, &parsed, side, hasher);
        }
        let text = match (shape, split_wrapper(value), unwrapped(value)) {
            (Json::Object(fields), ..) => {
                return fields.iter().try_for_each(|(name, shape)| {
                    let field = match side {
                        Side::System => value.get(name),
                        Side::Model => self.field(value, name),
                    };
                    self.hash(shape, field?, side, hasher)
                });
            }
            (Json::String(_), Some((name, _)), _) => Cow::Borrowed(name),
            (_, _, Json::Array(items)) => Cow::Owned(items.len().to_string()),
            (_, _, bare) => scalar(bare)?,
        };
        let named = self.node(&text);
        let printed = NodeId::parse_exact(&text);
        match if side == Side::Model { printed.or(named) } else { named.or(printed) } {
            Some(node) => node.hash(hasher),
            None => normalized_chars(&text).for_each(|ch| ch.hash(hasher)),
        }
        hasher.write_u8(0xff);
        Some(())
    }
}

/// Which side a value comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    System,
    Model,
}

/// Hashes the structure of a value: its field names, and which fields are strings or objects.
pub(super) fn shape_hash(value: &Json) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write_u8(1 + u8::from(value.is_string()) + 2 * u8::from(value.is_object()));
    for (name, inner) in value.as_object().into_iter().flatten() {
        (name, shape_hash(inner)).hash(&mut hasher);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use test_support::golden::pin_lines;

    use super::*;

    fn names() -> NodeNames {
        NodeNames(vec![("1".to_string(), NodeId(0)), ("n1".to_string(), NodeId(2))])
    }

    #[test]
    fn debug_output_converts_to_json() {
        for (text, json) in [
            ("Elected { term: Term(2) }", json!({"elected": {"term": 2}})),
            ("V { by: Some(n1), to: None }", json!({"v": {"by": "n1", "to": null}})),
            ("Leader(Leader { next: Index(-1) })", json!({"leader": {"next": {"index": -1}}})),
            ("Put(\"a b\", [true], ())", json!({"put": ["a b", [true], null]})),
            ("{n0: {1, 2}}", json!({"n0": [1, 2]})),
            ("RolledBack", json!("rolled_back")),
        ] {
            assert_eq!(parse_debug(text, ""), json, "{text}");
        }
    }

    #[test]
    fn partial_values_match_and_share_keys() {
        let value = json!({"append": {"term": 1, "by": "n0", "entries": [{"term": 1}],
            "next": {"index": 5}, "role": {"pre_candidate": {"votes": []}}, "vote": null,
            "counts": {"n0": 1, "n2": 1}, "command": "add -3"}});
        for (actual, matches) in [
            (json!({}), true),
            (json!("Append"), true),
            (json!({"append": {}}), true),
            (json!("vote"), false),
            (json!({"term": 1}), true),
            (json!({"vote": {"term": 1}}), false),
            (json!({"append": {"term": 1, "by": 1}}), true),
            (json!({"append": {"by": "n0"}}), true),
            (json!({"append": {"by": "n1"}}), false),
            (json!({"append": {"term": -1}}), false),
            (json!({"append": {"trem": 1}}), false),
            (json!({"entries": 1, "next": 5}), true),
            (json!({"entries": 2}), false),
            (json!({"entries": [{"term": 1}]}), true),
            (json!({"entries": [{"term": 2}]}), false),
            (json!({"role": "PreCandidate", "vote": null}), true),
            (json!({"role": "candidate"}), false),
            (json!({"role": {"votes": 0}}), true),
            (json!({"vote": "None"}), true),
            (json!({"term": null}), false),
            (json!({"term": {}}), false),
            (json!({"counts": {"1": 1, "n1": 1}}), true),
            (json!({"counts": {"n0": 1}}), false),
            (json!({"counts": {}}), false),
            (json!({"command": "add -3"}), true),
            (json!({"command": "add 3"}), false),
        ] {
            let names = names();
            assert_eq!(names.matches(&actual, &value), matches, "{actual}");
            assert_eq!(names.differences(&actual, &value, "").is_empty(), matches, "{actual}");
            let keys = [(&actual, Side::System), (&value, Side::Model)];
            let [own, models] = keys.map(|(of, side)| names.key(&actual, of, side));
            assert!(!matches || own.is_some() && own == models, "{actual}");
        }
    }

    #[test]
    fn a_difference_names_its_field() {
        let value = json!({"append": {"term": 1, "entries": [{"term": 1, "at": 1}]}});
        let actual = json!({"append": {"trem": 1, "entries": [{"term": 2}]}});
        let found = names().differences(&actual, &value, "");
        pin_lines(&found);
    }
}
