//! The model's messages, timers, inputs, events and states as JSON, for comparison with lines.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write};
use std::hash::BuildHasher;
use std::rc::Rc;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;
use serde_json::{Map, Value as Json};

use super::channel::Payload;
use super::line::{LOGGER_FIELDS, LogLine, LoggerField, Verb};
use super::log::{LoggedKinds, NodeLines};
use crate::conformance::fields::{self, Difference, NodeNames, Side, normalize};
use crate::system::untyped::{AnyProtocol, AnyState, Value, ValueRole};

/// The size of the cache in JSON values. A search meets the same values repeatedly.
const CACHE_SIZE: usize = 200_000;
/// Serializing this many JSON values counts as the work of one handler call.
const VALUES_PER_CALL: u64 = 8;

/// A value of the model, prepared for comparison with lines.
pub(super) struct ValueView {
    pub(super) json: Json,
    /// The parsed `Debug` output, for lines in that format.
    debug_json: OnceCell<Json>,
    /// Whether it is logged every time. For a message, this refers to sending.
    pub(super) logged: bool,
    pub(super) payload: Rc<Payload>,
}

impl ValueView {
    fn new(lines: &NodeLines<'_>, verb: Verb, value: &Value, json: Json) -> ValueView {
        let debug_json = OnceCell::new();
        let mut keys = Vec::new();
        if verb == Verb::Send {
            for ((_, is_debug), shape) in &lines.shapes {
                let parse = || fields::debug_json(value);
                let json = if *is_debug { debug_json.get_or_init(parse) } else { &json };
                keys.extend(lines.reader.names.key(shape, json, Side::Model));
            }
        }
        let kind = fields::kind(&json);
        let logged = lines.kinds.include(verb, kind);
        let delivery_logged = verb == Verb::Send && lines.kinds.include(Verb::Receive, kind);
        let digest = FxBuildHasher.hash_one(value);
        let payload = Rc::new(Payload { message: value.clone(), digest, keys, delivery_logged });
        ValueView { json, debug_json, logged, payload }
    }

    pub(super) fn kind(&self) -> &str {
        fields::kind(&self.json)
    }

    fn json_for(&self, is_debug: bool) -> &Json {
        let parse = || fields::debug_json(&self.payload.message);
        if is_debug { self.debug_json.get_or_init(parse) } else { &self.json }
    }

    pub(super) fn matches(&self, names: &NodeNames, line: &LogLine) -> bool {
        let json = self.json_for(line.is_debug);
        names.matches_kind(&line.kind, json) && names.matches(&line.value, json)
    }

    /// Returns whether the line gives the whole value, so that it matches no other.
    pub(super) fn matches_exactly(&self, line: &LogLine) -> bool {
        line.value == *self.json_for(line.is_debug)
    }

    pub(super) fn differences(&self, names: &NodeNames, line: &LogLine) -> Vec<Difference> {
        names.differences(&line.value, self.json_for(line.is_debug), "")
    }
}

/// A cache of [`ValueView`]s, with statistics on all values that it has converted.
#[derive(Default)]
pub(super) struct Views {
    /// The cache by verb. Messages are stored under `Send`.
    cache: [IndexMap<Value, Rc<ValueView>, FxBuildHasher>; Verb::ALL.len()],
    size: usize,
    /// The cost of serialization so far, in equivalent handler calls.
    pub(super) work: u64,
    /// How many JSON values the largest new message of this round has.
    pub(super) largest: usize,
    /// The kinds that the model has produced, by normalized name.
    pub(super) kinds: BTreeMap<(Verb, String), String>,
    /// The fields of the model's values that have the name of a logger's field.
    pub(super) shadowed: BTreeSet<LoggerField>,
    /// Whether some value has the same plain JSON as another.
    pub(super) is_lossy: bool,
}

impl Views {
    /// Returns the view of `value`, and creates it if it is not cached. A full cache is emptied.
    pub(super) fn get_or_insert(
        &mut self,
        protocol: &AnyProtocol,
        lines: &NodeLines<'_>,
        verb: Verb,
        value: &Value,
    ) -> Rc<ValueView> {
        let verb = if verb == Verb::Receive { Verb::Send } else { verb };
        if let Some(cached) = self.cache[verb as usize].get(value) {
            return Rc::clone(cached);
        }
        let json = self.serialize(protocol, verb, value);
        let json = match fields::split_wrapper(&json) {
            // With Byzantine nodes, the model wraps the protocol's timers. A log does not.
            Some(("own", timer)) if verb == Verb::Timeout && !lines.reader.byzantine.is_empty() => {
                timer.clone()
            }
            _ => json,
        };
        let size = json_size(&json);
        self.size += size;
        self.work += size as u64 / VALUES_PER_CALL;
        if self.size > CACHE_SIZE {
            self.cache = Default::default();
            self.size = 0;
        }
        if verb == Verb::Send {
            self.largest = self.largest.max(size);
            self.record(Verb::Receive, &json);
        }
        self.record(verb, &json);
        let view = Rc::new(ValueView::new(lines, verb, value, json));
        self.cache[verb as usize].insert(value.clone(), Rc::clone(&view));
        view
    }

    fn serialize(&mut self, protocol: &AnyProtocol, verb: Verb, value: &Value) -> Json {
        let role = match verb {
            Verb::Receive | Verb::Send => ValueRole::Message,
            Verb::Timeout => ValueRole::Timer,
            Verb::Input => ValueRole::Input,
            Verb::Event | Verb::Lifecycle => return fields::debug_json(value),
        };
        let json = fields::serialized(protocol, role, value);
        self.is_lossy |= fields::explicit(protocol, role, value, &json).is_some();
        json
    }

    /// Records the kind of `value`, and those of its fields that a logger's fields shadow.
    fn record(&mut self, verb: Verb, value: &Json) {
        let kind = fields::kind(value);
        self.kinds.entry((verb, normalize(kind))).or_insert_with(|| kind.to_string());
        let object = fields::split_wrapper(value)
            .and_then(|(_, inner)| inner.as_object())
            .or(value.as_object());
        for (name, _) in
            object.into_iter().flatten().filter(|(name, _)| LOGGER_FIELDS.contains(&name.as_str()))
        {
            // A line need not name a kind.
            self.shadowed
                .extend([normalize(kind), String::new()].map(|kind| (verb, kind, name.clone())));
        }
    }
}

/// Returns the events of a step, without repetitions of a kind that no log line can match.
///
/// A node that applies its whole log after each restart emits far more events than the log has
/// lines.
pub(super) fn relevant_events<'v>(
    events: &'v [Value],
    kinds: &LoggedKinds,
) -> impl Iterator<Item = &'v Value> {
    let mut head = VariantName::default();
    let mut skipped = String::new();
    events.iter().filter(move |event| {
        let Some(name) = head.capture(event).filter(|_| events.len() > 1) else { return true };
        if name == skipped {
            return false;
        }
        if !kinds.include(Verb::Event, name)
            && ![name, ""].iter().any(|kind| kinds.has_lines(Verb::Event, kind))
        {
            name.clone_into(&mut skipped);
        }
        true
    })
}

/// Captures the name with which a derived `Debug` starts, and stops it there.
#[derive(Default)]
struct VariantName {
    name: String,
    has_fields: bool,
}

impl VariantName {
    fn capture(&mut self, value: &Value) -> Option<&str> {
        self.name.clear();
        self.has_fields = false;
        let is_unit = write!(self, "{value:?}").is_ok();
        let is_name =
            self.name.starts_with(char::is_uppercase) && !["Some", "None"].contains(&&*self.name);
        (is_name && (is_unit || self.has_fields)).then_some(&self.name)
    }
}

impl Write for VariantName {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if text.chars().all(char::is_alphanumeric) {
            self.name.push_str(text);
            return Ok(());
        }
        self.has_fields = text.starts_with('(') || text.starts_with(" {");
        Err(fmt::Error)
    }
}

fn json_size(value: &Json) -> usize {
    1 + match value {
        Json::Array(items) => items.iter().map(json_size).sum(),
        Json::Object(fields) => fields.values().map(json_size).sum(),
        _ => 0,
    }
}

/// A state, prepared for comparison with lines. Fields are looked up in the summary first, because
/// formatting the whole state may be slow.
pub(super) struct StateView<'a> {
    protocol: &'a AnyProtocol,
    state: &'a AnyState,
    summary: OnceCell<Json>,
    whole: OnceCell<Json>,
}

impl<'a> StateView<'a> {
    pub(super) fn new(protocol: &'a AnyProtocol, state: &'a AnyState) -> StateView<'a> {
        StateView { protocol, state, summary: OnceCell::new(), whole: OnceCell::new() }
    }

    fn summary(&self) -> &Json {
        self.summary.get_or_init(|| Json::Object(fields::summary(self.protocol, self.state)))
    }

    fn has_summary(&self) -> bool {
        self.summary().as_object().is_some_and(|fields| !fields.is_empty())
    }

    fn whole(&self) -> &Json {
        self.whole.get_or_init(|| fields::whole_state(self.state))
    }

    /// Returns the field `name`. If `actual` is an object, the summary is used only if its field is
    /// one too.
    pub(super) fn field(&self, names: &NodeNames, name: &str, actual: &Json) -> Option<&Json> {
        let summarized = names.field(self.summary(), name);
        let usable = summarized.filter(|summarized| summarized.is_object() || !actual.is_object());
        usable.or_else(|| names.field(self.whole(), name)).or(summarized)
    }

    pub(super) fn matches(&self, names: &NodeNames, line: &LogLine) -> bool {
        match &line.state {
            None => true,
            Some(Json::Object(fields)) if self.has_summary() => {
                fields.iter().all(|(name, actual)| {
                    self.field(names, name, actual)
                        .is_some_and(|value| names.matches_nested(actual, value))
                })
            }
            Some(actual) => names.matches(actual, self.whole()),
        }
    }

    pub(super) fn differences(&self, names: &NodeNames, line: &LogLine) -> Vec<Difference> {
        let Some(actual) = &line.state else { return Vec::new() };
        let parts = [fields::innermost(self.whole()), self.summary()];
        let parts = parts.map(|part| part.as_object().filter(|_| self.has_summary()));
        let (Json::Object(actual_fields), [Some(whole), Some(summary)]) = (actual, parts) else {
            return names.differences(actual, self.whole(), "state");
        };
        let mut merged: Map<String, Json> = whole.clone();
        merged.extend(summary.clone());
        for (name, actual) in actual_fields {
            merged
                .extend(self.field(names, name, actual).map(|value| (name.clone(), value.clone())));
        }
        names.differences(actual, &Json::Object(merged), "state")
    }
}
