//! What lines are held to: the model's messages, timers, inputs, events and states as JSON.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::rc::Rc;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;
use serde_json::{Map, Value as Json};

use super::channel::Parcel;
use super::line::{LogLine, Verb};
use super::log::NodeLines;
use crate::conformance::fields::{self, Difference, NodeNames, Side, plain};
use crate::system::untyped::{AnyProtocol, AnyState, Value, ValueRole};

/// Values with so many parts in all stay known. A search meets the same ones again and again.
const PARTS_KEPT: usize = 200_000;

/// A value of the model, as lines see it.
pub(super) struct Viewed {
    pub(super) json: Json,
    printed: OnceCell<Json>,
    /// Whether it has a line each time; a message, where it is sent.
    pub(super) logged: bool,
    pub(super) parcel: Rc<Parcel>,
}

impl Viewed {
    pub(super) fn kind(&self) -> &str {
        fields::kind(&self.json)
    }

    fn json_for(&self, printed: bool) -> &Json {
        match printed {
            true => self.printed.get_or_init(|| fields::printed(&self.parcel.message)),
            false => &self.json,
        }
    }

    pub(super) fn fits(&self, names: &NodeNames, line: &LogLine) -> bool {
        let json = self.json_for(line.printed);
        names.fits_kind(&line.kind, json) && names.fits(&line.value, json)
    }

    /// Whether the line says all of it, so that it fits no other value.
    pub(super) fn is_told_whole(&self, line: &LogLine) -> bool {
        line.value == *self.json_for(line.printed)
    }

    pub(super) fn differences(&self, names: &NodeNames, line: &LogLine) -> Vec<Difference> {
        names.differences(&line.value, self.json_for(line.printed), "")
    }
}

#[derive(Default)]
pub(super) struct Views {
    /// By verb; messages stand under `Send`.
    known: [IndexMap<Value, Rc<Viewed>, FxBuildHasher>; 6],
    parts: usize,
    /// What it has taken to write values as JSON, in calls of handlers that take as long.
    pub(super) work: u64,
    /// How many JSON values the largest new message of this round has.
    pub(super) largest: usize,
    /// The kinds that the model has shown, by their plain names.
    pub(super) kinds: BTreeMap<(Verb, String), String>,
}

impl Views {
    pub(super) fn of(
        &mut self,
        (protocol, lines): (&AnyProtocol, &NodeLines<'_>),
        verb: Verb,
        value: &Value,
    ) -> Rc<Viewed> {
        let verb = if verb == Verb::Receive { Verb::Send } else { verb };
        if let Some(known) = self.known[verb as usize].get(value) {
            return Rc::clone(known);
        }
        let json = match verb {
            Verb::Receive | Verb::Send => fields::saved(protocol, ValueRole::Message, value),
            Verb::Timeout => fields::saved(protocol, ValueRole::Timer, value),
            Verb::Input => fields::saved(protocol, ValueRole::Input, value),
            Verb::Event | Verb::Life => fields::printed(value),
        };
        let parts = parts_of(&json);
        (self.parts, self.work) = (self.parts + parts, self.work + parts as u64 / 8);
        if self.parts > PARTS_KEPT {
            (self.known, self.parts) = Default::default();
        }
        let (kind, printed) = (fields::kind(&json), OnceCell::new());
        let mut keys = Vec::new();
        if verb == Verb::Send {
            self.largest = self.largest.max(parts);
            self.note(Verb::Receive, kind);
            for ((_, is_printed), form) in &lines.forms {
                let json = match is_printed {
                    true => printed.get_or_init(|| fields::printed(value)),
                    false => &json,
                };
                keys.extend(lines.reader.names.key(form, json, Side::Model));
            }
        }
        self.note(verb, kind);
        let (digest, logged) = (FxBuildHasher.hash_one(value), lines.kinds.include(verb, kind));
        let arrives_logged = verb == Verb::Send && lines.kinds.include(Verb::Receive, kind);
        let parcel = Parcel { message: value.clone(), digest, keys, logged: arrives_logged };
        let viewed = Rc::new(Viewed { json, printed, logged, parcel: Rc::new(parcel) });
        self.known[verb as usize].insert(value.clone(), Rc::clone(&viewed));
        viewed
    }

    fn note(&mut self, verb: Verb, kind: &str) {
        self.kinds.entry((verb, plain(kind))).or_insert_with(|| kind.to_string());
    }
}

fn parts_of(value: &Json) -> usize {
    1 + match value {
        Json::Array(items) => items.iter().map(parts_of).sum(),
        Json::Object(fields) => fields.values().map(parts_of).sum(),
        _ => 0,
    }
}

/// A state as lines see it. A field is looked for in its summary first: to print all of it may take long.
pub(super) struct StateView<'a> {
    protocol: &'a AnyProtocol,
    state: &'a AnyState,
    summary: OnceCell<Json>,
    whole: OnceCell<Json>,
}

impl<'a> StateView<'a> {
    pub(super) fn of(protocol: &'a AnyProtocol, state: &'a AnyState) -> StateView<'a> {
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

    /// The field of that name. Where its parts are said, the summary must have parts there.
    fn field(&self, names: &NodeNames, name: &str, said: &Json) -> Option<&Json> {
        let short = names.field(self.summary(), name);
        let serves = short.filter(|short| short.is_object() || !said.is_object());
        serves.or_else(|| names.field(self.whole(), name)).or(short)
    }

    pub(super) fn fits(&self, names: &NodeNames, line: &LogLine) -> bool {
        match &line.state {
            None => true,
            Some(Json::Object(fields)) if self.has_summary() => {
                fields.iter().all(|(name, said)| {
                    self.field(names, name, said).is_some_and(|value| names.fits_part(said, value))
                })
            }
            Some(said) => names.fits(said, self.whole()),
        }
    }

    pub(super) fn differences(&self, names: &NodeNames, line: &LogLine) -> Vec<Difference> {
        let Some(said) = &line.state else { return Vec::new() };
        let parts = [fields::innermost(self.whole()), self.summary()];
        let parts = parts.map(|part| part.as_object().filter(|_| self.has_summary()));
        let (Json::Object(said_fields), [Some(whole), Some(summary)]) = (said, parts) else {
            return names.differences(said, self.whole(), "state");
        };
        let mut known: Map<String, Json> =
            whole.clone().into_iter().chain(summary.clone()).collect();
        for (name, said) in said_fields {
            known.extend(self.field(names, name, said).map(|it| (name.clone(), it.clone())));
        }
        names.differences(said, &Json::Object(known), "state")
    }
}
