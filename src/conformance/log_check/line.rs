//! Parses one line of a log.

use std::collections::BTreeSet;

use serde_json::{Map, Value as Json};

use super::log_records::{LogTime, syntax_error};
use super::repeated_keys;
use super::unrelated::{self, Skipped};
use super::vocabulary::Vocabulary;
use crate::conformance::fields::{self, NodeNames, abbreviate, normalize, scalar, too_deep};
use crate::counterexample::error::is_too_deep;
use crate::protocol::NodeId;
use crate::util::lists::collect_by_insert;
use crate::util::names::choose_among;
use crate::util::shape::MAX_DEPTH;

/// Fields that loggers add to every line.
pub(super) const LOGGER_FIELDS: [&str; 17] = [
    "timestamp",
    "time",
    "ts",
    "level",
    "target",
    "message",
    "msg",
    "logger",
    "caller",
    "span",
    "spans",
    "filename",
    "line_number",
    "threadName",
    "threadId",
    "pid",
    "hostname",
];

/// A field with a name in [`LOGGER_FIELDS`]: the verb and the plain kind of its line, and the name.
pub(super) type LoggerField = (Verb, String, String);

/// The type of a line: a stimulus or an effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Verb {
    Receive,
    Timeout,
    Input,
    Lifecycle,
    Send,
    Event,
}

impl Verb {
    pub(super) const ALL: [Verb; 6] =
        [Verb::Receive, Verb::Timeout, Verb::Input, Verb::Lifecycle, Verb::Send, Verb::Event];

    pub(super) fn name(self) -> &'static str {
        ["receive", "timeout", "input", "life", "send", "event"][self as usize]
    }

    /// Returns whether the verb starts a step.
    pub(super) fn is_cause(self) -> bool {
        !matches!(self, Verb::Send | Verb::Event)
    }
}

/// A parsed line.
#[derive(Debug)]
pub(super) struct LogLine {
    pub(super) node: NodeId,
    /// `None` if the line gives only the state.
    pub(super) verb: Option<Verb>,
    /// The message, timer, input or event, which may be partial.
    pub(super) value: Json,
    /// For an input, the value without numeric strings converted to numbers.
    pub(super) raw_value: Option<Json>,
    /// The variant of the value; empty if it names none.
    pub(super) kind: String,
    /// Whether part of the value is `Debug` output. It is then compared with the model's `Debug`
    /// output.
    pub(super) is_debug: bool,
    /// The sender of a received message, or the receiver of a sent one.
    pub(super) peer: Option<NodeId>,
    pub(super) state: Option<Json>,
    pub(super) clock: Option<u64>,
    /// When it was written, by the clock of its machine.
    pub(super) time: Option<LogTime>,
    /// The names of its fields that are not compared.
    pub(super) ignored: Vec<String>,
    /// Whether the value's fields are at the top level, next to the logger's.
    pub(super) is_flat: bool,
}

impl LogLine {
    /// Returns whether it says that the node starts, with or without its disk.
    pub(super) fn is_restart(&self) -> bool {
        self.is_lifecycle() && self.kind != "crash"
    }

    /// Returns whether the line is a lifecycle event: a start, crash, restart or wipe.
    pub(super) fn is_lifecycle(&self) -> bool {
        self.verb == Some(Verb::Lifecycle)
    }
}

/// A line, or why it is not compared with the model.
pub(super) type Reading = Result<LogLine, Skipped>;

/// Parses the lines of a cluster's log.
pub(super) struct LineReader {
    pub(super) names: NodeNames,
    pub(super) nodes: usize,
    pub(super) vocabulary: Vocabulary,
    /// The fields to ignore.
    pub(super) ignored: Vec<String>,
    /// Fields that have the name of a logger's field, but are compared with the model's.
    pub(super) compared: BTreeSet<LoggerField>,
    /// The Byzantine nodes.
    pub(super) byzantine: Vec<NodeId>,
}

impl LineReader {
    /// Parses a line.
    pub(super) fn read(&self, text: &str) -> Result<Reading, String> {
        let mut reading = self.parse(text, true)?;
        if let Ok(line @ LogLine { verb: Some(Verb::Input), .. }) = &mut reading {
            line.raw_value = self.parse(text, false).ok().and_then(|raw| Some(raw.ok()?.value));
        }
        Ok(reading)
    }

    fn parse(&self, text: &str, normalizes: bool) -> Result<Reading, String> {
        let (mut fields, mut repeated) = parse_object(text)?;
        let mut filters = self.ignored.iter().filter_map(|filter| filter.split_once('='));
        if filters.any(|(name, value)| has_field(&fields, name, value)) {
            return Ok(Err(Skipped::Unrelated));
        }
        let in_span = node_of_spans(&fields);
        match fields.remove("fields") {
            Some(Json::Object(inner)) => {
                let differs = |(name, value): &(&String, &Json)| {
                    fields.get(*name).is_some_and(|outer| outer != *value)
                };
                repeated.extend(inner.iter().filter(differs).map(|(name, _)| name.clone()));
                fields.extend(inner);
            }
            other => fields.extend(other.map(|value| ("fields".to_string(), value))),
        }
        let is_ignored = |name: &String| self.ignored.contains(name);
        let mut times = LOGGER_FIELDS[..3].iter().filter_map(|name| fields.get_key_value(*name));
        let time = times.find(|(name, _)| !is_ignored(name)).map(|(_, time)| LogTime::parse(time));
        let source = ["target", "logger"]
            .into_iter()
            .find_map(|name| Some((name, fields.get(name)?.clone())));
        let mut ignored = self.take_ignored(&mut fields);
        // With only one node, a `timeout` needs none to be the protocol's.
        let has_node = in_span.is_some() || self.nodes == 1 && fields.contains_key("timeout");
        if let Some(skipped) = unrelated::classify(&fields, has_node, &self.vocabulary)? {
            return Ok(Err(skipped));
        }

        fields.values_mut().filter(|_| normalizes).try_for_each(normalize_numbers)?;
        let mut fields = expand_dotted(fields)?;
        let node = fields.remove("node").or(in_span);
        let verb = verb_of(&fields)?;
        let mut state =
            fields.remove("state").map(|state| parse_embedded(state, "state", &mut false));
        if let Some(path) = repeated.iter().find(|path| self.is_read(path)) {
            return Err(format!("it has `{path}` twice, with different values; keep one"));
        }
        let node = match node {
            Some(name) => self.node(&name)?,
            None if self.nodes == 1 => NodeId(0),
            None => return Err(missing_node(source)),
        };
        let peer = match verb {
            Some(Verb::Receive) => fields.remove("from"),
            Some(Verb::Send) => fields.remove("to"),
            _ => None,
        };
        let peer = peer.map(|name| self.node(&name)).transpose()?;
        let clock = fields.remove("clock").map(|clock| {
            let ticks = clock.as_u64();
            ticks.ok_or_else(|| format!("its `clock` is {}; expected ticks", abbreviate(&clock)))
        });
        let clock = clock.transpose()?;
        let payload = verb.and_then(|verb| fields.get(verb.name()));
        let is_flat = payload.is_some_and(|value| value.is_string() || value.is_boolean());
        let mut is_debug = false;
        let (mut value, mut kind) = value_of(verb, fields, &mut is_debug)?;
        if state.iter().chain([&value]).any(|value| fields::reaches_depth(value, MAX_DEPTH - 1)) {
            return Err(too_deep());
        }
        if let (Some(Verb::Timeout), false, Some(payload)) =
            (verb, self.byzantine.is_empty(), value.get("own"))
        {
            kind = fields::kind(payload).to_string();
            value = payload.clone();
        }
        for path in self.ignored.iter().filter(|path| path.contains('.') && !path.contains('=')) {
            let is_found = match (path.strip_prefix("state."), &mut state) {
                (Some(field), Some(state)) => remove_path(state, field),
                (Some(_), None) => false,
                (None, _) => remove_path(&mut value, path),
            };
            ignored.extend(is_found.then(|| path.clone()));
        }
        let is_flat = is_flat && !is_debug;
        Ok(Ok(LogLine {
            node,
            verb,
            value,
            raw_value: None,
            kind,
            is_debug,
            peer,
            state,
            clock,
            time,
            ignored,
            is_flat,
        }))
    }

    /// Returns whether the field with this dotted path is neither the logger's nor ignored.
    fn is_read(&self, path: &str) -> bool {
        let path = path.strip_prefix("fields.").unwrap_or(path);
        let in_value = path.split_once('.').map_or(path, |(_, rest)| rest);
        let is_within = |path: &str, outer: &str| {
            path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        let is_ignored = |name: &String| {
            is_within(path, name) || name.contains('.') && is_within(in_value, name)
        };
        !LOGGER_FIELDS.iter().any(|name| is_within(path, name))
            && !self.ignored.iter().any(is_ignored)
    }

    /// Removes the top-level fields that are not compared, and returns their names.
    fn take_ignored(&self, fields: &mut Map<String, Json>) -> Vec<String> {
        let is_compared = |name: &String| {
            self.compared.iter().filter(|(.., field)| field == name).any(|(verb, kind, _)| {
                let payload =
                    fields.get(verb.name()).filter(|value| value.is_string() || value.is_boolean());
                payload.is_some_and(|value| {
                    normalize(fields::kind(value)) == *kind && !is_structured(value)
                })
            })
        };
        let is_ignored = |name: &&String| {
            self.ignored.contains(name)
                || LOGGER_FIELDS.contains(&name.as_str()) && !is_compared(name)
        };
        let names: Vec<String> = fields.keys().filter(is_ignored).cloned().collect();
        fields.retain(|name, _| !names.contains(name));
        names
    }

    pub(super) fn node(&self, name: &Json) -> Result<NodeId, String> {
        scalar(name).and_then(|name| self.names.node(&name)).ok_or_else(|| {
            let known = self.names.0[..self.nodes].iter().map(|(name, _)| name.as_str());
            format!(
                "there is no node {}; the nodes are {}. Say what the log calls them (--names), or \
                 how many there are (--nodes)",
                abbreviate(name),
                known.collect::<Vec<_>>().join(", ")
            )
        })
    }
}

/// Returns the error message for a line without a node. `source` is the field that says who wrote it.
fn missing_node(source: Option<(&str, Json)>) -> String {
    let filter = source.and_then(|(name, value)| {
        Some(format!(", or skip the lines of a library (--ignore {name}={})", value.as_str()?))
    });
    format!("it has no field `node`; say at which node it happened{}", filter.unwrap_or_default())
}

/// Returns the fields of a line, and the paths of those that it repeats with another value.
fn parse_object(text: &str) -> Result<(Map<String, Json>, Vec<String>), String> {
    match repeated_keys::parse(text) {
        Ok((Json::Object(fields), repeated)) => Ok((fields, repeated)),
        Ok(_) => Err("it is not a JSON object; write one object on each line".to_string()),
        Err(error) if is_too_deep(&error) => Err(too_deep()),
        Err(error) => Err(format!(
            "{}; write one object on each line, and take other lines out (grep '{{\"')",
            syntax_error(text, &error)
        )),
    }
}

/// Returns whether a field `name` has `value`, at any depth.
fn has_field(fields: &Map<String, Json>, name: &str, value: &str) -> bool {
    fields.iter().any(|(key, field)| {
        key == name && scalar(field).is_some_and(|text| text == value)
            || field.as_object().is_some_and(|inner| has_field(inner, name, value))
    })
}

/// Removes a field such as `peers.down`, looking through wrappers and lists. Returns whether it was
/// there.
fn remove_path(value: &mut Json, path: &str) -> bool {
    let fields = match value {
        Json::Object(fields) => fields,
        Json::Array(items) => {
            return items
                .iter_mut()
                .map(|item| remove_path(item, path))
                .filter(|removed| *removed)
                .count()
                > 0;
        }
        _ => return false,
    };
    let (name, rest) = path.split_once('.').unwrap_or((path, ""));
    let is_found = match (fields.contains_key(name), rest, fields.len()) {
        (true, "", _) => fields.remove(name).is_some(),
        (true, ..) => remove_path(&mut fields[name], rest),
        (false, _, 1) => fields.values_mut().any(|inner| remove_path(inner, path)),
        (false, ..) => false,
    };
    // Remove an emptied parent, since `{}` would claim that it is empty.
    fields.retain(|key, field| {
        !is_found || key != name || field.as_object().is_none_or(|object| !object.is_empty())
    });
    is_found
}

/// Returns the node named by the innermost `tracing` span that has one.
fn node_of_spans(fields: &Map<String, Json>) -> Option<Json> {
    let outer = fields.get("spans").and_then(Json::as_array).into_iter().flatten().rev();
    fields.get("span").into_iter().chain(outer).find_map(|span| span.get("node").cloned())
}

/// Expands dotted names such as `state.term` into nested objects.
fn expand_dotted(flat: Map<String, Json>) -> Result<Map<String, Json>, String> {
    let mut fields = Map::new();
    for (path, value) in flat {
        if path.matches('.').count() + 1 >= MAX_DEPTH {
            return Err(too_deep());
        }
        let mut parent = &mut fields;
        let mut name = path.as_str();
        while let Some((outer, rest)) = name.split_once('.') {
            let inner = parent.entry(outer).or_insert_with(|| Json::Object(Map::new()));
            parent = inner.as_object_mut().ok_or(format!("it has `{outer}` and `{path}`"))?;
            name = rest;
        }
        let value = if name == path { value } else { parse_embedded(value, name, &mut false) };
        if parent.insert(name.to_string(), value).is_some() {
            return Err(format!("it has `{path}` twice"));
        }
    }
    Ok(fields)
}

/// Normalizes `3.0` and `"3"` to `3`.
fn normalize_numbers(value: &mut Json) -> Result<(), String> {
    match value {
        Json::Object(fields) => fields.values_mut().try_for_each(normalize_numbers)?,
        Json::Array(items) => items.iter_mut().try_for_each(normalize_numbers)?,
        Json::String(text) => *value = fields::number(text).unwrap_or_else(|| value.take()),
        Json::Number(number) if number.is_f64() => match number.as_f64().unwrap_or_default() {
            float if float.abs() >= crate::util::exact::ROUNDED_FROM as f64 => {
                return Err(format!("the number {number} has lost digits; write it as text"));
            }
            float if float.fract() == 0.0 => *value = Json::from(float as i64),
            _ => {}
        },
        Json::Number(_) | Json::Bool(_) | Json::Null => {}
    }
    Ok(())
}

/// Returns whether a value is a string that holds JSON or `Debug` output.
fn is_structured(value: &Json) -> bool {
    value.as_str().is_some_and(|text| {
        text.starts_with(|ch: char| ch.is_uppercase() || "([{".contains(ch))
            && text.ends_with([')', ']', '}'])
    })
}

/// Parses a text that [has parts](is_structured). Returns any other value unchanged.
pub(super) fn parse_embedded(value: Json, field: &str, is_debug: &mut bool) -> Json {
    let Some(text) = value.as_str().filter(|_| is_structured(&value)) else { return value };
    serde_json::from_str(text).unwrap_or_else(|_| {
        *is_debug = true;
        fields::parse_debug(text, field)
    })
}

fn verb_of(fields: &Map<String, Json>) -> Result<Option<Verb>, String> {
    let mut verbs = Verb::ALL.into_iter().filter(|verb| fields.contains_key(verb.name()));
    match (verbs.next(), verbs.next()) {
        (Some(one), Some(other)) => Err(format!(
            "it has `{}` and `{}`; give each a line of its own",
            one.name(),
            other.name()
        )),
        (verb, _) => Ok(verb),
    }
}

/// Builds a line's value from its verb and remaining fields, and returns it with its kind.
fn value_of(
    verb: Option<Verb>,
    mut rest: Map<String, Json>,
    is_debug: &mut bool,
) -> Result<(Json, String), String> {
    let payload = verb.and_then(|verb| rest.remove(verb.name())).unwrap_or_default();
    let mut payload = parse_embedded(payload, "", is_debug);
    let lifecycle = ["start", "crash", "restart", "wipe"];
    if verb == Some(Verb::Lifecycle)
        && let Some(word) = payload.as_str().map(normalize)
        && lifecycle.contains(&word.as_str())
    {
        payload = word.into();
    }
    let kind = fields::kind(&payload).to_string();
    if verb == Some(Verb::Lifecycle)
        && !payload.as_str().is_some_and(|word| lifecycle.contains(&word))
    {
        return Err(format!(
            "its `life` is {}; {}",
            abbreviate(&payload),
            choose_among(&lifecycle, &kind)
        ));
    }
    let first = rest.keys().next().cloned();
    let siblings = rest.into_iter().map(|(name, value)| {
        let value = parse_embedded(value, &name, is_debug);
        (name, value)
    });
    let siblings = Json::Object(collect_by_insert(siblings));
    match (payload, first) {
        (Json::Bool(true), _) => Ok((siblings, kind)),
        (payload, None) => Ok((payload, kind)),
        (Json::String(name), Some(_)) if verb != Some(Verb::Lifecycle) => {
            Ok((Json::Object(collect_by_insert([(name, siblings)])), kind))
        }
        (_, Some(field)) => Err(format!(
            "unexpected field `{field}`; put it into `{}`, or leave it out (--ignore {field})",
            verb.filter(|verb| *verb != Verb::Lifecycle).map_or("state", Verb::name)
        )),
    }
}
