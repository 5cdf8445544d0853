//! Parses one line of a log.

use std::collections::BTreeSet;

use serde_json::{Map, Value as Json};

use super::log_records::{LogTime, not_json};
use super::repeated_keys;
use crate::conformance::fields::{self, NodeNames, plain, scalar, shown, too_deep};
use crate::lists::inserted;
use crate::names::choose_among;
use crate::protocol::NodeId;
use crate::shape::MAX_DEPTH;

/// Fields that loggers add to every line.
pub(super) const ENVELOPE: [&str; 17] = [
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

/// A field with a name in [`ENVELOPE`]: the verb and the plain kind of its line, and the name.
pub(super) type EnvelopeField = (Verb, String, String);

/// Common wrong names of fields, each with the correct one.
const NEAR_NAMES: [(&str, &str); 5] = [
    ("recv", "receive"),
    ("deliver", "receive"),
    ("sent", "send"),
    ("timer", "timeout"),
    ("status", "state"),
];

/// The type of a line: a stimulus or an effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Verb {
    Receive,
    Timeout,
    Input,
    Life,
    Send,
    Event,
}

impl Verb {
    pub(super) const ALL: [Verb; 6] =
        [Verb::Receive, Verb::Timeout, Verb::Input, Verb::Life, Verb::Send, Verb::Event];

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
    pub(super) as_written: Option<Json>,
    /// The variant of the value; empty if it names none.
    pub(super) kind: String,
    /// Whether part of the value is `Debug` output. It is then compared with the model's `Debug`
    /// output.
    pub(super) printed: bool,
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
        self.verb == Some(Verb::Life)
    }
}

/// Parses the lines of a cluster's log.
pub(super) struct LineReader {
    pub(super) names: NodeNames,
    pub(super) nodes: usize,
    /// The fields to ignore.
    pub(super) ignored: Vec<String>,
    /// Fields that have the name of a logger's field, but are compared with the model's.
    pub(super) compared: BTreeSet<EnvelopeField>,
    /// The Byzantine nodes.
    pub(super) liars: Vec<NodeId>,
}

impl LineReader {
    /// Parses a line. Returns `None` if it is not relevant to the model.
    pub(super) fn read(&self, text: &str) -> Result<Option<LogLine>, String> {
        let Some(mut line) = self.parse(text, true)? else { return Ok(None) };
        if line.verb == Some(Verb::Input) {
            line.as_written = self.parse(text, false).ok().flatten().map(|line| line.value);
        }
        Ok(Some(line))
    }

    fn parse(&self, text: &str, tidies: bool) -> Result<Option<LogLine>, String> {
        let (mut fields, mut repeated) = object(text)?;
        let mut unwanted = self.ignored.iter().filter_map(|it| it.split_once('='));
        if unwanted.any(|(name, value)| has(&fields, name, value)) {
            return Ok(None);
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
            other => fields.extend(other.map(|it| ("fields".to_string(), it))),
        }
        let is_ignored = |name: &String| self.ignored.contains(name);
        let mut times = ENVELOPE[..3].iter().filter_map(|name| fields.get_key_value(*name));
        let time = times.find(|(name, _)| !is_ignored(name)).map(|(_, time)| LogTime::of(time));
        let mut ignored = self.take_ignored(&mut fields);
        fields.values_mut().filter(|_| tidies).try_for_each(tidy)?;
        let mut fields = nested(fields)?;
        let node = fields.remove("node").or(in_span);
        let verb = verb_of(&fields, node.is_some())?;
        let mut state = fields.remove("state").map(|state| opened(state, "state", &mut false));
        if verb.is_none() && state.is_none() {
            return Ok(None);
        }
        if let Some(path) = repeated.iter().find(|path| self.is_read(path)) {
            return Err(format!("it has `{path}` twice, with different values; keep one"));
        }
        let node = match node {
            Some(name) => self.node(&name)?,
            None if self.nodes == 1 => NodeId(0),
            None => return Err("it has no field `node`; say at which node it happened".to_string()),
        };
        let peer = match verb {
            Some(Verb::Receive) => fields.remove("from"),
            Some(Verb::Send) => fields.remove("to"),
            _ => None,
        };
        let peer = peer.map(|name| self.node(&name)).transpose()?;
        let clock = fields.remove("clock").map(|clock| {
            let ticks = clock.as_u64();
            ticks.ok_or_else(|| format!("its `clock` is {}; expected ticks", shown(&clock)))
        });
        let clock = clock.transpose()?;
        let own = verb.and_then(|verb| fields.get(verb.name()));
        let (is_flat, mut printed) =
            (own.is_some_and(|it| it.is_string() || it.is_boolean()), false);
        let (mut value, mut kind) = value_of(verb, fields, &mut printed)?;
        if state.iter().chain([&value]).any(|it| fields::reaches_depth(it, MAX_DEPTH - 1)) {
            return Err(too_deep());
        }
        if let (Some(Verb::Timeout), false, Some(own)) =
            (verb, self.liars.is_empty(), value.get("own"))
        {
            (kind, value) = (fields::kind(own).to_string(), own.clone());
        }
        for path in self.ignored.iter().filter(|it| it.contains('.') && !it.contains('=')) {
            let is_found = match (path.strip_prefix("state."), &mut state) {
                (Some(field), Some(state)) => leave_out(state, field),
                (Some(_), None) => false,
                (None, _) => leave_out(&mut value, path),
            };
            ignored.extend(is_found.then(|| path.clone()));
        }
        let is_flat = is_flat && !printed;
        Ok(Some(LogLine {
            node,
            verb,
            value,
            as_written: None,
            kind,
            printed,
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
        !ENVELOPE.iter().any(|name| is_within(path, name)) && !self.ignored.iter().any(is_ignored)
    }

    /// Removes the top-level fields that are not compared, and returns their names.
    fn take_ignored(&self, fields: &mut Map<String, Json>) -> Vec<String> {
        let is_compared = |name: &String| {
            self.compared.iter().filter(|(.., field)| field == name).any(|(verb, kind, _)| {
                let own = fields.get(verb.name()).filter(|it| it.is_string() || it.is_boolean());
                own.is_some_and(|it| plain(fields::kind(it)) == *kind && !has_parts(it))
            })
        };
        let is_ignored = |name: &&String| {
            self.ignored.contains(name) || ENVELOPE.contains(&name.as_str()) && !is_compared(name)
        };
        let names: Vec<String> = fields.keys().filter(is_ignored).cloned().collect();
        fields.retain(|name, _| !names.contains(name));
        names
    }

    fn node(&self, name: &Json) -> Result<NodeId, String> {
        scalar(name).and_then(|name| self.names.node(&name)).ok_or_else(|| {
            let known = self.names.0[..self.nodes].iter().map(|(name, _)| name.as_str());
            format!(
                "there is no node {}; the nodes are {}. Say what the log calls them (--names), or \
                 how many there are (--nodes)",
                shown(name),
                known.collect::<Vec<_>>().join(", ")
            )
        })
    }
}

/// Returns the fields of a line, and the paths of those that it repeats with another value.
fn object(text: &str) -> Result<(Map<String, Json>, Vec<String>), String> {
    match repeated_keys::parse(text) {
        Ok((Json::Object(fields), repeated)) => Ok((fields, repeated)),
        Ok(_) => Err("it is not a JSON object; write one object on each line".to_string()),
        Err(error) if fields::is_too_deep(&error) => Err(too_deep()),
        Err(error) => Err(format!(
            "{}; write one object on each line, and take other lines out (grep '{{\"')",
            not_json(&error)
        )),
    }
}

/// Returns whether a field `name` has `value`, at any depth.
fn has(fields: &Map<String, Json>, name: &str, value: &str) -> bool {
    fields.iter().any(|(own, it)| {
        own == name && scalar(it).is_some_and(|it| it == value)
            || it.as_object().is_some_and(|inner| has(inner, name, value))
    })
}

/// Removes a field such as `peers.down`, looking through wrappers and lists. Returns whether it was
/// there.
fn leave_out(value: &mut Json, path: &str) -> bool {
    let fields = match value {
        Json::Object(fields) => fields,
        Json::Array(items) => {
            return items.iter_mut().map(|it| leave_out(it, path)).filter(|it| *it).count() > 0;
        }
        _ => return false,
    };
    let (name, rest) = path.split_once('.').unwrap_or((path, ""));
    let is_found = match (fields.contains_key(name), rest, fields.len()) {
        (true, "", _) => fields.remove(name).is_some(),
        (true, ..) => leave_out(&mut fields[name], rest),
        (false, _, 1) => fields.values_mut().any(|inner| leave_out(inner, path)),
        (false, ..) => false,
    };
    // Remove an emptied parent, since `{}` would claim that it is empty.
    fields.retain(|own, it| {
        !is_found || own != name || it.as_object().is_none_or(|it| !it.is_empty())
    });
    is_found
}

/// Returns the node named by the innermost `tracing` span that has one.
fn node_of_spans(fields: &Map<String, Json>) -> Option<Json> {
    let outer = fields.get("spans").and_then(Json::as_array).into_iter().flatten().rev();
    fields.get("span").into_iter().chain(outer).find_map(|span| span.get("node").cloned())
}

/// Expands dotted names such as `state.term` into nested objects.
fn nested(flat: Map<String, Json>) -> Result<Map<String, Json>, String> {
    let mut fields = Map::new();
    for (path, value) in flat {
        if path.matches('.').count() + 1 >= MAX_DEPTH {
            return Err(too_deep());
        }
        let (mut within, mut name) = (&mut fields, path.as_str());
        while let Some((outer, rest)) = name.split_once('.') {
            let inner = within.entry(outer).or_insert_with(|| Json::Object(Map::new()));
            within = inner.as_object_mut().ok_or(format!("it has `{outer}` and `{path}`"))?;
            name = rest;
        }
        let value = if name == path { value } else { opened(value, name, &mut false) };
        if within.insert(name.to_string(), value).is_some() {
            return Err(format!("it has `{path}` twice"));
        }
    }
    Ok(fields)
}

/// Normalizes `3.0` and `"3"` to `3`.
fn tidy(value: &mut Json) -> Result<(), String> {
    match value {
        Json::Object(fields) => fields.values_mut().try_for_each(tidy)?,
        Json::Array(items) => items.iter_mut().try_for_each(tidy)?,
        Json::String(text) => *value = fields::number(text).unwrap_or_else(|| value.take()),
        Json::Number(number) if number.is_f64() => match number.as_f64().unwrap_or_default() {
            float if float.abs() >= crate::exact::ROUNDED_FROM as f64 => {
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
fn has_parts(value: &Json) -> bool {
    value.as_str().is_some_and(|text| {
        text.starts_with(|it: char| it.is_uppercase() || "([{".contains(it))
            && text.ends_with([')', ']', '}'])
    })
}

/// Parses a text that [has parts](has_parts). Returns any other value unchanged.
fn opened(value: Json, field: &str, printed: &mut bool) -> Json {
    let Some(text) = value.as_str().filter(|_| has_parts(&value)) else { return value };
    serde_json::from_str(text).unwrap_or_else(|_| {
        *printed = true;
        fields::read_printed(text, field)
    })
}

fn verb_of(fields: &Map<String, Json>, has_node: bool) -> Result<Option<Verb>, String> {
    let mut verbs = Verb::ALL.into_iter().filter(|verb| fields.contains_key(verb.name()));
    match (verbs.next(), verbs.next()) {
        (Some(one), Some(other)) => Err(format!(
            "it has `{}` and `{}`; give each a line of its own",
            one.name(),
            other.name()
        )),
        (None, _) if has_node || fields.keys().any(|it| plain(it) == "node") => {
            match fields.keys().filter(|it| *it != "state").find_map(|it| Some((it, meant_by(it)?)))
            {
                Some((near, meant)) => Err(format!(
                    "it has a field `{near}`; write `{meant}`, or leave the field out (--ignore {near})"
                )),
                None => Ok(None),
            }
        }
        (verb, _) => Ok(verb),
    }
}

/// Returns the field that a misspelt name probably means.
fn meant_by(name: &str) -> Option<&'static str> {
    let name = name.trim().to_lowercase();
    let mut long = ["receive", "timeout", "input", "event", "state"].into_iter();
    let misspelt = long.find(|known| strsim::damerau_levenshtein(known, &name) == 1);
    let mut exact = Verb::ALL.map(Verb::name).into_iter().chain(["state"]);
    let misspelt = misspelt.or(exact.find(|it| *it == name));
    misspelt.or(NEAR_NAMES.iter().find(|(near, _)| *near == name).map(|(_, meant)| *meant))
}

/// Builds a line's value from its verb and remaining fields, and returns it with its kind.
fn value_of(
    verb: Option<Verb>,
    mut rest: Map<String, Json>,
    printed: &mut bool,
) -> Result<(Json, String), String> {
    let own = verb.and_then(|verb| rest.remove(verb.name())).unwrap_or_default();
    let own = opened(own, "", printed);
    let kind = fields::kind(&own).to_string();
    let lives = ["start", "crash", "restart", "wipe"];
    if verb == Some(Verb::Life) && !own.as_str().is_some_and(|it| lives.contains(&it)) {
        return Err(format!("its `life` is {}; {}", shown(&own), choose_among(&lives, &kind)));
    }
    let first = rest.keys().next().cloned();
    let beside = rest.into_iter().map(|(name, value)| {
        let value = opened(value, &name, printed);
        (name, value)
    });
    let beside = Json::Object(inserted(beside));
    match (own, first) {
        (Json::Bool(true), _) => Ok((beside, kind)),
        (own, None) => Ok((own, kind)),
        (Json::String(name), Some(_)) if verb != Some(Verb::Life) => {
            Ok((Json::Object(inserted([(name, beside)])), kind))
        }
        (_, Some(field)) => Err(format!(
            "unexpected field `{field}`; put it into `{}`, or leave it out (--ignore {field})",
            verb.filter(|verb| *verb != Verb::Life).map_or("state", Verb::name)
        )),
    }
}
