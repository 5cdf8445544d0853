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

use super::mistyped::Mistyped;
use crate::lists::inserted;
use crate::protocol::{NodeId, Protocol, Summary};
use crate::shape::{MAX_DEPTH, Shape, folded, unquoted};
use crate::system::untyped::{AnyProtocol, EXPLICIT, Value, ValueRole};

/// The column limit for displayed values.
const WIDEST: usize = 160;

/// Serializes a message, timer or input as in saved files.
pub(super) fn saved(protocol: &AnyProtocol, role: ValueRole, value: &Value) -> Json {
    let text = protocol.files().write(role, value).ok();
    text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_else(|| printed(value))
}

/// The note for a comparison of values that plain JSON loses.
pub(super) const LOSSY: &str = "values are compared as plain JSON, in which `Some(None)` is `None`";

/// Returns a value in the explicit encoding, if its `plain` JSON would be read back as another.
pub(super) fn explicit(
    protocol: &AnyProtocol,
    role: ValueRole,
    value: &Value,
    plain: &Json,
) -> Option<Json> {
    let text = has_null(plain).then(|| protocol.files().save(role, value))?.ok()?;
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
pub(super) fn printed(value: &impl Debug) -> Json {
    read_printed(&format!("{value:?}"), "")
}

/// Parses the `Debug` output of the field `field`.
pub(super) fn read_printed(text: &str, field: &str) -> Json {
    of_shape(Shape::read(text), field)
}

/// Converts a whole state to JSON through `Debug`.
pub(super) fn whole_state(state: &impl Debug) -> Json {
    read_printed(&format!("{state:?}"), "state")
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

fn of_shape(shape: Shape, field: &str) -> Json {
    let all = |items: Vec<Shape>| items.into_iter().map(|item| of_shape(item, "")).collect();
    // Drop a type name that only repeats the field's name.
    let named = |name: &str, inner: Json| match plain(field).contains(&plain(name)) {
        true => inner,
        false => Json::Object(inserted([(snake_case(name), inner)])),
    };
    match shape {
        Shape::Atom(text) => of_atom(&text),
        Shape::Struct { name, fields } => {
            let fields = fields.into_iter().filter(|(field, _)| field != "..");
            let fields = fields.map(|(field, value)| {
                let value = of_shape(value, &field);
                (field, value)
            });
            named(&name, Json::Object(inserted(fields)))
        }
        Shape::Tuple { name, mut items } => match (name.as_str(), items.len()) {
            ("", 0) => Json::Null,
            ("", _) => all(items),
            ("Some", 1) => of_shape(items.remove(0), field),
            (_, 1) => named(&name, of_shape(items.remove(0), &name)),
            (_, _) => named(&name, all(items)),
        },
        Shape::List(items) | Shape::Set(items) => all(items),
        Shape::Map(entries) => {
            let entry = |(key, value): (Shape, Shape)| {
                let key = key.to_string();
                (unquoted(&key).unwrap_or(key), of_shape(value, ""))
            };
            Json::Object(inserted(entries.into_iter().map(entry)))
        }
    }
}

fn of_atom(text: &str) -> Json {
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
    for letter in name.chars() {
        if letter.is_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.extend(letter.to_lowercase());
    }
    snake
}

fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|it| !matches!(it, '_' | '-')).map(|it| it.to_ascii_lowercase())
}

/// Normalizes a name: lowercase, without `_` and `-`.
pub(super) fn plain(name: &str) -> String {
    letters(name).collect()
}

/// Returns whether `text` may be a name. Other strings are compared exactly.
fn is_word(text: &str) -> bool {
    text.starts_with(char::is_alphabetic) && letters(text).all(char::is_alphanumeric)
}

fn same_word(one: &str, other: &str) -> bool {
    one == other || is_word(one) && is_word(other) && letters(one).eq(letters(other))
}

/// Splits `{"name": inner}` into its name and inner value.
pub(super) fn wrapped(value: &Json) -> Option<(&str, &Json)> {
    let fields = value.as_object().filter(|fields| fields.len() == 1)?;
    fields
        .iter()
        .next()
        .filter(|(name, _)| !is_key(name))
        .map(|(name, inner)| (name.as_str(), inner))
}

/// Returns whether `name` is a map key and not a field name.
fn is_key(name: &str) -> bool {
    name.starts_with(|it: char| it.is_ascii_digit()) || NodeId::printed(name).is_some()
}

fn is_empty(value: &Json) -> bool {
    value.is_null()
        || value.as_array().is_some_and(Vec::is_empty)
        || value.as_object().is_some_and(Map::is_empty)
}

/// Removes all wrapper names.
pub(super) fn bare(value: &Json) -> &Json {
    wrapped(value).map_or(value, |(_, inner)| bare(inner))
}

/// Removes wrapper names, but keeps the name of a single scalar field.
pub(super) fn innermost(value: &Json) -> &Json {
    match wrapped(value) {
        Some((_, inner)) if inner.is_object() || inner.is_array() => innermost(inner),
        Some(_) | None => value,
    }
}

/// Returns the name of a value's variant, or an empty string.
pub(super) fn kind(value: &Json) -> &str {
    let name = value.as_str().or(wrapped(value).map(|(name, _)| name));
    name.filter(|name| is_word(name)).unwrap_or("")
}

/// Returns a scalar as text.
pub(super) fn scalar(value: &Json) -> Option<Cow<'_, str>> {
    match value {
        Json::String(text) => Some(Cow::Borrowed(text)),
        Json::Number(number) => Some(Cow::Owned(number.to_string())),
        Json::Bool(is) => Some(Cow::Borrowed(if *is { "true" } else { "false" })),
        Json::Null => Some(Cow::Borrowed("none")),
        Json::Array(_) | Json::Object(_) => None,
    }
}

/// Returns the object or array that the text `value` holds as JSON, if `said` is an object or array
/// too.
fn in_text(said: &Json, value: &Json) -> Option<Json> {
    let text = value.as_str().filter(|_| said.is_object() || said.is_array())?;
    text.starts_with(['{', '[']).then(|| serde_json::from_str(text).ok())?
}

/// Returns the error message for input that exceeds the limit on nesting.
pub(super) fn too_deep() -> String {
    format!("it reaches the limit of {MAX_DEPTH} levels of nesting")
}

/// Returns whether parsing failed at `serde_json`'s limit on nesting, which equals [`MAX_DEPTH`].
pub(super) fn is_too_deep(error: &serde_json::Error) -> bool {
    error.to_string().starts_with("recursion limit exceeded")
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
pub(super) fn shown(value: &Json) -> String {
    folded(&value.to_string(), WIDEST)
}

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
    pub(super) mistyped: Option<Mistyped>,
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
        self.0.iter().find(|(known, _)| same_word(known, name)).map(|(_, node)| *node)
    }

    fn same(&self, said: &str, known: &str) -> bool {
        match NodeId::printed(known).and_then(|node| Some((node, self.node(said)?))) {
            Some((node, named)) => node == named,
            None => same_word(said, known),
        }
    }

    /// Returns a field of a value, looking through wrappers.
    pub(super) fn field<'v>(&self, value: &'v Json, name: &str) -> Option<&'v Json> {
        let Json::Object(fields) = value else {
            return value.as_str().filter(|it| same_word(name, it)).map(|_| &Json::Null);
        };
        let own = fields.iter().find(|(known, _)| self.same(name, known)).map(|(_, it)| it);
        own.or_else(|| self.field(wrapped(value)?.1, name))
    }

    /// Returns whether a value may be of the kind `said`. Check this in addition to `fits`, which
    /// would also match the name against a field.
    pub(super) fn fits_kind(&self, said: &str, value: &Json) -> bool {
        said.is_empty() || kind(value).is_empty() || self.same(said, kind(value))
    }

    /// Returns whether the partial value `said` matches `value`.
    pub(super) fn fits(&self, said: &Json, value: &Json) -> bool {
        let is_silent = |said: &Json| said.as_object().is_some_and(Map::is_empty);
        let names_it = |(name, fields)| is_silent(fields) && same_word(name, kind(value));
        is_silent(said) || wrapped(said).is_some_and(names_it) || self.fits_part(said, value)
    }

    /// Like `fits`, but for a nested value, where `{}` means empty.
    pub(super) fn fits_part(&self, said: &Json, value: &Json) -> bool {
        if let Some(parsed) = in_text(said, value) {
            return self.fits_part(said, &parsed);
        }
        match (said, value, wrapped(value)) {
            (Json::Object(fields), ..) if fields.is_empty() => is_empty(bare(value)),
            (Json::Object(fields), ..) => {
                !self.lacks_keys(fields, value)
                    && fields.iter().all(|(name, said)| {
                        self.field(value, name).is_some_and(|value| self.fits_part(said, value))
                    })
            }
            (Json::String(said), _, Some((name, _))) => self.same(said, name),
            (_, _, Some((_, inner))) => self.fits_part(said, inner),
            (Json::Array(said), Json::Array(items), _) => {
                said.len() == items.len()
                    && said.iter().zip(items).all(|(said, item)| self.fits_part(said, item))
            }
            (Json::Number(many), Json::Array(items), _) => {
                many.as_u64() == Some(items.len() as u64)
            }
            _ => scalar(said).zip(scalar(value)).is_some_and(|(said, it)| self.same(&said, &it)),
        }
    }

    /// Returns whether `value` is a map with more keys than `said`.
    fn lacks_keys(&self, said: &Map<String, Json>, value: &Json) -> bool {
        match (wrapped(value), value.as_object()) {
            (Some((name, inner)), _) => {
                !said.keys().any(|it| self.same(it, name)) && self.lacks_keys(said, inner)
            }
            (None, Some(map)) => map.len() > said.len() && map.keys().all(|key| is_key(key)),
            (None, None) => false,
        }
    }

    /// Returns the fields in which `said` differs from `value`, whose path is `called`.
    pub(super) fn differences(&self, said: &Json, value: &Json, called: &str) -> Vec<Difference> {
        if self.fits(said, value) { Vec::new() } else { self.in_part(said, value, called) }
    }

    fn in_part(&self, said: &Json, value: &Json, called: &str) -> Vec<Difference> {
        if self.fits_part(said, value) {
            return Vec::new();
        }
        let differs = |field: &str, said: &Json, model: Option<String>, fields| Difference {
            field: if field.is_empty() { "the value".to_string() } else { field.to_string() },
            system: shown(said),
            model,
            fields,
            mistyped: None,
        };
        match (said, innermost(value)) {
            (Json::Object(fields), Json::Object(known)) if self.share_a_field(fields, value) => {
                let of_field = |(name, said): (&String, &Json)| {
                    let path = [called, name].join(if called.is_empty() { "" } else { "." });
                    match self.field(value, name) {
                        Some(value) => self.in_part(said, value, &path),
                        None => vec![differs(&path, said, None, known.keys().cloned().collect())],
                    }
                };
                fields.iter().flat_map(of_field).collect()
            }
            (Json::Array(said), Json::Array(items)) if said.len() == items.len() => {
                let items = said.iter().zip(items).enumerate();
                let of_item =
                    |(at, (said, item))| self.in_part(said, item, &format!("{called}[{at}]"));
                items.flat_map(of_item).collect()
            }
            (Json::Number(_), Json::Array(items)) => {
                let field = format!("the length of {called}");
                vec![differs(&field, said, Some(items.len().to_string()), Vec::new())]
            }
            _ => {
                let node = value.as_str().and_then(NodeId::printed);
                let own = self.0.iter().find(|(_, named)| Some(*named) == node);
                let own = own.map(|(name, _)| name).filter(|name| *name != value);
                let model = shown(value)
                    + &own.map(|name| format!(" (the log's {name})")).unwrap_or_default();
                let mistyped = Mistyped::of(said, value, self);
                vec![Difference { mistyped, ..differs(called, said, Some(model), Vec::new()) }]
            }
        }
    }

    /// Returns whether both are the same variant, so that their fields can be compared.
    fn share_a_field(&self, said: &Map<String, Json>, value: &Json) -> bool {
        let shares =
            wrapped(value).is_none() || said.keys().any(|it| self.field(value, it).is_some());
        shares && !said.is_empty() && !self.lacks_keys(said, value)
    }

    /// Hashes the fields of `value` that `form` has. A partial value has the same key as every
    /// value that it matches. Returns `None` if a field is missing.
    pub(super) fn key(&self, form: &Json, value: &Json, whose: Side) -> Option<u64> {
        let mut hasher = FxHasher::default();
        hasher.write_u64(form_of(form));
        self.hash(form, value, whose, &mut hasher)?;
        Some(hasher.finish())
    }

    fn hash(&self, form: &Json, value: &Json, whose: Side, into: &mut FxHasher) -> Option<()> {
        if let Some(parsed) = in_text(form, value) {
            return self.hash(form, &parsed, whose, into);
        }
        let text = match (form, wrapped(value), bare(value)) {
            (Json::Object(fields), ..) => {
                return fields.iter().try_for_each(|(name, form)| {
                    let field = match whose {
                        Side::System => value.get(name),
                        Side::Model => self.field(value, name),
                    };
                    self.hash(form, field?, whose, into)
                });
            }
            (Json::String(_), Some((name, _)), _) => Cow::Borrowed(name),
            (_, _, Json::Array(items)) => Cow::Owned(items.len().to_string()),
            (_, _, bare) => scalar(bare)?,
        };
        let (named, printed) = (self.node(&text), NodeId::printed(&text));
        match if whose == Side::Model { printed.or(named) } else { named.or(printed) } {
            Some(node) => node.hash(into),
            None => letters(&text).for_each(|letter| letter.hash(into)),
        }
        into.write_u8(0xff);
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
pub(super) fn form_of(value: &Json) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write_u8(1 + u8::from(value.is_string()) + 2 * u8::from(value.is_object()));
    for (name, inner) in value.as_object().into_iter().flatten() {
        (name, form_of(inner)).hash(&mut hasher);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn names() -> NodeNames {
        NodeNames(vec![("1".to_string(), NodeId(0)), ("n1".to_string(), NodeId(2))])
    }

    #[test]
    fn what_debug_prints_becomes_json() {
        for (text, json) in [
            ("Elected { term: Term(2) }", json!({"elected": {"term": 2}})),
            ("V { by: Some(n1), to: None }", json!({"v": {"by": "n1", "to": null}})),
            ("Leader(Leader { next: Index(-1) })", json!({"leader": {"next": {"index": -1}}})),
            ("Put(\"a b\", [true], ())", json!({"put": ["a b", [true], null]})),
            ("{n0: {1, 2}}", json!({"n0": [1, 2]})),
            ("RolledBack", json!("rolled_back")),
        ] {
            assert_eq!(read_printed(text, ""), json, "{text}");
        }
    }

    #[test]
    fn what_fits_a_value_has_its_key_and_nothing_false_fits() {
        let value = json!({"append": {"term": 1, "by": "n0", "entries": [{"term": 1}],
            "next": {"index": 5}, "role": {"pre_candidate": {"votes": []}}, "vote": null,
            "counts": {"n0": 1, "n2": 1}, "command": "add -3"}});
        for (said, fits) in [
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
            assert_eq!(names.fits(&said, &value), fits, "{said}");
            assert_eq!(names.differences(&said, &value, "").is_empty(), fits, "{said}");
            let keys = [(&said, Side::System), (&value, Side::Model)];
            let [own, models] = keys.map(|(of, whose)| names.key(&said, of, whose));
            assert!(!fits || own.is_some() && own == models, "{said}");
        }
    }

    #[test]
    fn a_difference_names_its_field() {
        let value = json!({"append": {"term": 1, "entries": [{"term": 1, "at": 1}]}});
        let said = json!({"append": {"trem": 1, "entries": [{"term": 2}]}});
        let found = names().differences(&said, &value, "");
        let found: Vec<String> = found.iter().map(ToString::to_string).collect();
        assert!(
            found.contains(&"append.entries[0].term is 2 in the system, 1 in the model".into())
        );
        assert!(found.iter().any(|it| it.starts_with("the model has no field append.trem; it")));
    }
}
