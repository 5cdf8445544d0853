//! The coverage criterion. An *arm* is a kind of stimulus at a node in one role. A *case* is an
//! arm, one outcome of it, and one fact about the node's prior state.

use std::collections::BTreeSet;
use std::rc::Rc;

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;
use serde_json::Value as Json;

use crate::conformance::fields::{self, kind, unwrapped};
use crate::explore::coverage::debug_fields::{parts, variant};
use crate::protocol::{Act, Chooser, NodeId, Occurrence};
use crate::system::SearchState;
use crate::system::untyped::{
    AnyNode, AnyOutbox, AnyProtocol, AnyState, AnyStep, Value, ValueRole,
};
use crate::util::lists::collect_by_insert;
use crate::util::shape::Shape;

/// A coverage target.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Case {
    Step {
        /// The stimulus, such as `receive vote`.
        stimulus: String,
        is_delivery: bool,
        /// The variants in the node's state, each with the field that has it.
        variants: Rc<Vec<(String, String)>>,
        /// The outcome and the fact.
        signature: String,
    },
    /// A message that arrives late or again.
    Late {
        delivery: Rc<DeliveryEffect>,
        lateness: Lateness,
    },
    Goal(&'static str),
}

/// How a delivery is late.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Lateness {
    Stale,
    Duplicated,
    AfterRestart,
}

/// What a message does to a node in one role.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct DeliveryEffect {
    /// The kind of message: `receive vote`.
    pub(super) stimulus: String,
    /// Whether one of its numbers is below the node's field of the same name.
    pub(super) is_outdated: bool,
    signature: String,
}

/// The fields and variants of a state.
struct StateParts {
    fields: Vec<(String, Json)>,
    variants: Rc<Vec<(String, String)>>,
}

/// Numbers the cases, and caches those of each step.
#[derive(Default)]
pub(super) struct Cases {
    pub(super) all: IndexSet<Case, FxBuildHasher>,
    calls: IndexMap<(AnyNode, AnyStep), Rc<Vec<usize>>, FxBuildHasher>,
    states: IndexMap<AnyState, Rc<StateParts>, FxBuildHasher>,
    deliveries: IndexMap<(AnyNode, AnyStep), Option<Rc<DeliveryEffect>>, FxBuildHasher>,
    /// The initial state of each node.
    initial: IndexMap<NodeId, Rc<StateParts>, FxBuildHasher>,
}

impl Cases {
    pub(super) fn intern(&mut self, case: Case) -> usize {
        self.all.insert_full(case).0
    }

    /// Records `state` as the initial state, unless one is already known.
    pub(super) fn record_initial(&mut self, protocol: &AnyProtocol, state: &SearchState) {
        for (node, index) in state.world.nodes.iter().zip(0..) {
            let parts = self.parts(protocol, &node.state);
            self.initial.entry(NodeId(index)).or_insert(parts);
        }
    }

    fn parts(&mut self, protocol: &AnyProtocol, state: &AnyState) -> Rc<StateParts> {
        Rc::clone(self.states.entry(state.clone()).or_insert_with(|| {
            let whole = fields::whole_state(state);
            let summary = fields::summary(protocol, state);
            let mut fields = fields_of(&whole);
            fields.retain(|(name, _)| !summary.contains_key(name));
            fields.extend(summary);
            let named = parts(&Shape::parse_simplified(&format!("{state:?}"))).into_iter();
            let named = named.filter(|(field, _)| !field.contains('.'));
            let is_variant = |text: &String| text.chars().all(char::is_alphanumeric);
            let named = named.filter(|(_, text)| is_variant(text));
            let variants = named.filter_map(|(field, text)| Some((field, variant(&text)?)));
            Rc::new(StateParts { fields, variants: Rc::new(variants.collect()) })
        }))
    }

    /// Returns whether two states have the same variants.
    pub(super) fn have_same_role(
        &mut self,
        protocol: &AnyProtocol,
        states: [&AnyState; 2],
    ) -> bool {
        let [one, other] = states.map(|state| self.parts(protocol, state));
        one.variants == other.variants
    }

    /// Returns the effect of a delivery at a node, or `None` if its handler panics.
    ///
    /// The effect of an outdated message includes what it would do if its numbers were the node's.
    /// A missing check for staleness shows only where that makes a difference.
    pub(super) fn delivery(
        &mut self,
        protocol: &AnyProtocol,
        node: &AnyNode,
        step: &AnyStep,
        out: &mut AnyOutbox,
    ) -> Option<Rc<DeliveryEffect>> {
        let call = (node.clone(), step.clone());
        if let Some(cached) = self.deliveries.get(&call) {
            return cached.clone();
        }
        let Act::Deliver { from, message } = &step.act else { return None };
        let old = self.parts(protocol, &node.state);
        let (stimulus, payload) = stimulus_of(protocol, step);
        let mut effect_of = |message: Value| {
            let mut after = node.clone();
            out.choices.chooser = Chooser::Script(Vec::new());
            after
                .try_handle(protocol, step.node, Occurrence::Message { from: *from, message }, out)
                .ok()?;
            Some(outcome(protocol, [&old, &self.parts(protocol, &after.state)], out))
        };
        let mut updated = payload.clone();
        raise_stale_numbers(&mut updated, &old);
        let is_outdated = updated != payload;
        let current =
            is_outdated.then(|| protocol.codec().read(ValueRole::Message, &updated.to_string()));
        let if_current = current.and_then(Result::ok).and_then(&mut effect_of);
        let effect = effect_of(message.clone()).map(|effect| {
            let signature = format!("{:?}", (&old.variants, effect, if_current));
            Rc::new(DeliveryEffect { stimulus, is_outdated, signature })
        });
        self.deliveries.insert(call, effect.clone());
        effect
    }

    /// Returns the cases of a step from `before` to `after`, and an id for this step in this state.
    pub(super) fn for_step(
        &mut self,
        protocol: &AnyProtocol,
        before: &AnyNode,
        step: &AnyStep,
        after: &AnyNode,
        out: &AnyOutbox,
    ) -> (Rc<Vec<usize>>, usize) {
        let call = (before.clone(), step.clone());
        if let Some((id, _, cached)) = self.calls.get_full(&call) {
            return (Rc::clone(cached), id);
        }
        let [old, new] = [before, after].map(|node| self.parts(protocol, &node.state));
        let (stimulus, payload) = stimulus_of(protocol, step);
        let mut facts = vec![String::new()];
        let mut signature = String::new();
        if step.act.is_handled() {
            signature = format!(
                "{:?}",
                (&step.choices, relations(&payload, &old), outcome(protocol, [&old, &new], out))
            );
            let initial = &self.initial[&step.node];
            let fact =
                |field: &(String, Json)| format!("{} {}", field.0, initial.fields.contains(field));
            facts.extend(old.fields.iter().map(fact));
        }
        let case = |fact: &String| {
            self.intern(Case::Step {
                stimulus: stimulus.clone(),
                is_delivery: matches!(step.act, Act::Deliver { .. }),
                variants: Rc::clone(&old.variants),
                signature: format!("{signature} {fact}"),
            })
        };
        let cases = Rc::new(facts.iter().map(case).collect());
        let (id, _) = self.calls.insert_full(call, Rc::clone(&cases));
        (cases, id)
    }
}

/// Raises each number of a message that is below the state's field of the same name.
fn raise_stale_numbers(message: &mut Json, state: &StateParts) {
    for (name, field) in message.as_object_mut().into_iter().flatten() {
        let own = state
            .fields
            .iter()
            .find(|(own, _)| own == name)
            .and_then(|(_, value)| unwrapped(value).as_u64());
        match field.as_u64() {
            Some(number) => *field = Json::from(number.max(own.unwrap_or(0))),
            None => raise_stale_numbers(field, state),
        }
    }
}

fn fields_of(value: &Json) -> Vec<(String, Json)> {
    match fields::innermost(value) {
        Json::Object(fields) => fields.clone().into_iter().collect(),
        other => vec![(String::new(), other.clone())],
    }
}

/// Returns the stimulus of a step, named as in a log, and its value.
fn stimulus_of(protocol: &AnyProtocol, step: &AnyStep) -> (String, Json) {
    let (verb, role, value) = match &step.act {
        Act::Deliver { message, .. } => ("receive", ValueRole::Message, message),
        Act::Timeout(timer) => ("timeout", ValueRole::Timer, timer),
        Act::Input { input, .. } => ("input", ValueRole::Input, input),
        Act::Drop { .. } => return ("lost message".to_string(), Json::Null),
        Act::Duplicate { .. } => return ("duplicated message".to_string(), Json::Null),
        Act::Wiped => return ("wipe".to_string(), Json::Null),
        other => return (other.to_string(), Json::Null),
    };
    let value = fields::serialized(protocol, role, value);
    (format!("{verb} {}", kind(&value)).trim_end().to_string(), value)
}

/// Returns the properties of a value that a handler may branch on: its booleans, the sizes of its
/// lists (0, 1 or more), and how each number compares with the state's field of the same name, or
/// else with 0.
fn relations(value: &Json, state: &StateParts) -> Vec<String> {
    let relation = |(name, field): (String, Json)| {
        let own =
            state.fields.iter().find(|(own, _)| *own == name).map(|(_, value)| unwrapped(value));
        let relation = match (unwrapped(&field), own.and_then(Json::as_i64)) {
            (Json::Bool(flag), _) => flag.to_string(),
            (Json::Array(items), _) => items.len().min(2).to_string(),
            (number, Some(own)) => format!("{:?}", number.as_i64()?.cmp(&own)),
            (number, None) => (number.as_i64()? == 0).to_string(),
        };
        Some(format!("{name} {relation}"))
    };
    fields_of(value).into_iter().filter_map(relation).collect()
}

/// Returns the outcome of a step: changed fields, messages, events, timers and marks.
fn outcome(
    protocol: &AnyProtocol,
    [old, new]: [&StateParts; 2],
    out: &AnyOutbox,
) -> BTreeSet<String> {
    let saved = |role, value: &Value| fields::serialized(protocol, role, value);
    let changed = new.fields.iter().filter(|field| !old.fields.contains(field));
    let mut effects: BTreeSet<String> =
        collect_by_insert(changed.map(|(name, _)| format!("changes {name}")));
    effects.extend(new.variants.iter().map(|(_, variant)| format!("is {variant}")));
    effects.extend(out.sends.iter().map(|(_, message)| {
        let message = saved(ValueRole::Message, message);
        format!("sends {} {:?}", kind(&message), relations(&message, new))
    }));
    effects.extend(
        out.events.iter().map(|event| format!("emits {}", kind(&fields::debug_json(event)))),
    );
    effects.extend(out.timers.iter().map(|(timer, delay)| {
        format!("sets {} {}", kind(&saved(ValueRole::Timer, timer)), delay.is_some())
    }));
    effects.extend(out.marks.iter().map(|mark| format!("marks {mark}")));
    effects
}
