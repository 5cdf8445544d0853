//! Rewrites steps and states in the protocol's own terms; see `Protocol::describe_state`.
//!
//! A description that panics must not hide a counterexample, so the `Debug` output takes its place.
//! The `play` page reports the panic of a view.

use crate::explain::change::NodeChange;
use crate::explain::notation::abbreviate;
use crate::explain::rendered::{RenderedStep, StepKind};
use crate::protocol::node::try_user_code;
use crate::protocol::state_view::ViewValue;
use crate::protocol::{Label, NodeId, Protocol, StateView};
use crate::system::untyped::{AnyAct, AnyNode, AnyScenario, Value};
use crate::util::changes::{Change, Diff, field_changes};
use crate::util::shape::{Shape, simplified_debug};

/// The name of a described state without a role. Diagrams leave it out.
pub(super) const NO_ROLE: &str = "State";

/// How the values of a trace are written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wording<'a> {
    /// As their `Debug` output, with every field.
    Debug,
    /// As the protocol describes them, in a trace that is about the invariant `violated`.
    Described { violated: Option<&'a str> },
    /// The same, but a node with a long log is only described, and only with its last entries.
    Abridged,
}

/// The values of a step that the protocol may describe.
pub(super) struct StepValues<'a> {
    pub(super) act: &'a AnyAct,
    pub(super) has_clock: bool,
    /// The views of the step's node before and after it.
    pub(super) views: Option<(&'a StateView, &'a StateView)>,
    pub(super) sends: &'a [(NodeId, Value)],
    pub(super) events: &'a [Value],
}

impl Wording<'_> {
    /// Returns the protocol's view of node `me`, if it has one.
    pub(crate) fn view(
        self,
        scenario: &AnyScenario,
        me: usize,
        node: &AnyNode,
    ) -> Option<StateView> {
        self.view_from(scenario, me, node, self.first_entry(scenario, me, node))
    }

    /// Returns the index from which the logs of node `me` are shown. It is 0 unless they are abridged.
    pub(crate) fn first_entry(self, scenario: &AnyScenario, me: usize, node: &AnyNode) -> u64 {
        if self != Wording::Abridged {
            return 0;
        }
        self.view_from(scenario, me, node, u64::MAX).map_or(0, |view| view.tail_of_logs())
    }

    pub(super) fn view_from(
        self,
        scenario: &AnyScenario,
        me: usize,
        node: &AnyNode,
        first_entry: u64,
    ) -> Option<StateView> {
        let violated = match self {
            Wording::Debug => return None,
            Wording::Described { violated } => violated,
            Wording::Abridged => None,
        };
        let mut view = StateView::of(NodeId::at(me), node.clock, violated).starting_at(first_entry);
        try_user_code(|| scenario.protocol.describe_state(&node.state, &mut view)).ok()?;
        view.into_description()
    }

    /// Returns the state of node `me`.
    pub(super) fn state(self, scenario: &AnyScenario, me: usize, node: &AnyNode) -> Shape {
        match self.view(scenario, me, node) {
            Some(view) => view_shape(&view, &Shape::clone),
            None => Shape::parse_simplified(&format!("{:?}", node.state)),
        }
    }

    pub(crate) fn message(self, scenario: &AnyScenario, message: &Value) -> String {
        let label = self.label(&|| scenario.protocol.describe_message(message));
        label.and_then(|label| label.text()).unwrap_or_else(|| {
            let shape = Shape::parse_simplified(&format!("{message:?}"));
            if self == Wording::Debug { shape } else { without_described_bytes(shape) }.to_string()
        })
    }

    /// Returns the text of an input, and its source unless that is a client.
    pub(crate) fn input(self, scenario: &AnyScenario, input: &Value) -> (String, Option<String>) {
        let label = self.label(&|| scenario.protocol.describe_input(input));
        let text = label.as_ref().and_then(Label::text).unwrap_or_else(|| simplified_debug(input));
        (text, label.as_ref().and_then(Label::source_name).map(str::to_string))
    }

    /// Returns the events that are not hidden.
    pub(super) fn events(self, scenario: &AnyScenario, events: &[Value]) -> Vec<String> {
        let text = |event| match self.label(&|| scenario.protocol.describe_event(event)) {
            Some(label) => label.text(),
            None => Some(simplified_debug(event)),
        };
        events.iter().filter_map(text).collect()
    }

    fn label(self, describe: &dyn Fn() -> Option<Label>) -> Option<Label> {
        match self {
            Wording::Debug => None,
            Wording::Described { .. } | Wording::Abridged => try_user_code(describe).ok()?,
        }
    }

    /// Rewrites a `step` that has the `Debug` output of `values`. Changes are shortened to `width`.
    pub(super) fn rewrite(
        self,
        scenario: &AnyScenario,
        step: &mut RenderedStep,
        values: &StepValues<'_>,
        width: usize,
    ) {
        self.rewrite_subject(scenario, step, values.act);
        for (sent, (_, message)) in step.sends.iter_mut().zip(values.sends) {
            sent.message = self.message(scenario, message);
        }

        let (mut of_state, of_node): (Vec<_>, Vec<_>) =
            step.diffs.iter().cloned().partition(|change| change.field().is_some());
        if let Some((before, after)) = values.views {
            let changes = view_changes(before, after, step.kind, width).into_iter();
            of_state = changes.map(|it| NodeChange::of_state(it, values.has_clock)).collect();
        }
        let events = self.events(scenario, values.events);

        // A step must not seem to have no effect because the description leaves all of it out.
        if !of_state.is_empty() || !events.is_empty() || !step.sends.is_empty() {
            (step.diffs, step.events) = ([of_state, of_node].concat(), events);
        }
    }

    fn rewrite_subject(self, scenario: &AnyScenario, step: &mut RenderedStep, act: &AnyAct) {
        match act {
            AnyAct::Deliver { message, .. }
            | AnyAct::Drop { message, .. }
            | AnyAct::Duplicate { message, .. } => {
                // The subject may also name a connection.
                let described = self.message(scenario, message);
                step.subject = step.subject.replacen(&simplified_debug(message), &described, 1);
            }
            AnyAct::Input { input, .. } => match self.input(scenario, input) {
                (text, Some(source)) => {
                    step.subject = format!("{} from {source}", abbreviate(&text));
                    step.label_parts.party.clear();
                    step.client = None;
                }
                (text, None) => step.subject = text,
            },
            AnyAct::Timeout(_) | AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped => {
            }
        }
    }
}

/// Removes the bytes from each `Packet("ack", [1, 2])`, whose string describes them. In a type of
/// another name, they may be the value of a key.
fn without_described_bytes(shape: Shape) -> Shape {
    let is_byte = |item: &Shape| matches!(item, Shape::Atom(text) if text.parse::<u8>().is_ok());
    match shape {
        Shape::Tuple { name, mut items } => {
            if let [Shape::Atom(label), Shape::List(bytes)] = items.as_slice()
                && name == "Packet"
                && label.starts_with('"')
                && bytes.iter().all(is_byte)
            {
                items.pop();
            }
            Shape::Tuple { name, items: items.into_iter().map(without_described_bytes).collect() }
        }
        Shape::Struct { name, fields } => {
            let fields = fields.into_iter().map(|(field, it)| (field, without_described_bytes(it)));
            Shape::Struct { name, fields: fields.collect() }
        }
        Shape::Atom(_) | Shape::List(_) | Shape::Set(_) | Shape::Map(_) => shape,
    }
}

/// Returns a view as a struct with the name of its role. `convert` is applied to each value.
pub(super) fn view_shape(view: &StateView, convert: &dyn Fn(&Shape) -> Shape) -> Shape {
    let shown = view.values().into_iter().filter(|field| field.is_shown);
    let fields = Vec::from_iter(shown.map(|field| (field.name, convert(&field.value))));
    match view.role_name() {
        role if fields.is_empty() => Shape::Atom(role.unwrap_or("empty").to_string()),
        role => Shape::Struct { name: role.unwrap_or(NO_ROLE).to_string(), fields },
    }
}

/// Returns the differences between two views of a node.
fn view_changes(
    before: &StateView,
    after: &StateView,
    kind: StepKind,
    width: usize,
) -> Vec<Change> {
    let mut changes = Vec::new();
    if before == after {
        return changes;
    }
    let has_new_role = before.role_name() != after.role_name();
    if has_new_role {
        let [old, new] =
            [before, after].map(|view| Shape::Atom(view.role_name().unwrap_or("None").to_string()));
        changes.push(Change { path: "role".to_string(), diff: Diff::Replaced { old, new } });
    }

    let mut old_values = before.values_beside(after);
    for ViewValue { name, value, is_shown } in after.values_beside(before) {
        match old_values.iter().position(|old| old.name == name) {
            Some(at) => {
                changes.extend(field_changes(&name, &old_values.remove(at).value, &value, width))
            }
            None if is_shown => {
                changes.push(Change { path: name, diff: Diff::Set(value.folded(width)) })
            }
            None => {}
        }
    }

    // The fields of a former role go without saying, unless a restart loses them.
    if !has_new_role || matches!(kind, StepKind::Restart | StepKind::Wiped) {
        for old in old_values.iter().filter(|old| old.is_shown) {
            changes.extend(field_changes(&old.name, &old.value, &Shape::parse("None"), width));
        }
    }
    changes
}
