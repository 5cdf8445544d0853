//! What a step changed in its node.

use std::fmt;
use std::sync::Arc;

use crate::explain::label::action;
use crate::system::untyped::{AnyNode, AnyScenario, Value};
use crate::util::changes::{Change, Diff, ParseCache, ParsedDebug, WHOLE_STATE};
use crate::util::shape::Shape;

/// The part of a node that has changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Part {
    /// Its whole state.
    State,
    /// The role that the protocol gives it, or its field `role`.
    Role,
    Field,
    /// A field that is named like the node's timers, or like its clock if it has one.
    TimersField,
    ClockField,
    Timers,
    Clock,
}

/// A change to one part of a node, which prints as `term: 1 → 2`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NodeChange {
    pub(crate) part: Part,
    /// The printed name of the part, such as `log[1].term`.
    pub(crate) path: String,
    pub(crate) diff: Diff,
}

impl NodeChange {
    /// Classifies a change to the state of a node.
    pub(super) fn of_state(Change { path, diff }: Change, has_clock: bool) -> NodeChange {
        let (part, path) = match path.as_str() {
            "" => (Part::State, WHOLE_STATE.to_string()),
            "role" => (Part::Role, path),
            "timers" => (Part::TimersField, format!("{WHOLE_STATE}.{path}")),
            "clock" if has_clock => (Part::ClockField, format!("{WHOLE_STATE}.{path}")),
            _ => (Part::Field, path),
        };
        NodeChange { part, path, diff }
    }

    /// Returns a change that shows only the new value of the whole state.
    pub(super) fn whole_state(state: Shape) -> NodeChange {
        NodeChange::of_state(Change { path: String::new(), diff: Diff::Set(state) }, false)
    }

    /// Returns the user's name for the part, unless it is the node's timers or its clock.
    pub(super) fn field(&self) -> Option<&str> {
        match self.part {
            Part::Timers | Part::Clock => None,
            Part::TimersField => Some("timers"),
            Part::State | Part::Role | Part::Field | Part::ClockField => Some(&self.path),
        }
    }

    /// Applies `rewrite` to the path and to the text in the values.
    pub(super) fn map_text(&self, rewrite: &dyn Fn(&str) -> String) -> NodeChange {
        let diff = self.diff.map(&|value| value.map_text(rewrite));
        NodeChange { part: self.part, path: rewrite(&self.path), diff }
    }
}

impl fmt::Display for NodeChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path, self.diff)
    }
}

/// Returns the changes to a node's state, with values of at most `width` columns.
///
/// `state` caches the node's printed state after its last change. Only the node's own steps change
/// it.
pub(super) fn state_changes(
    state: &mut Option<Arc<ParsedDebug>>,
    cache: Option<&ParseCache>,
    (before, after): (&AnyNode, &AnyNode),
    width: usize,
) -> Vec<NodeChange> {
    if before.state == after.state {
        return Vec::new();
    }
    let old = state.take().unwrap_or_else(|| printout(cache, &before.state));
    let changes = old.changes_within(state.insert(printout(cache, &after.state)), width);
    changes.into_iter().map(|it| NodeChange::of_state(it, after.clock.is_some())).collect()
}

/// Returns the changes to a node's clock and timers. It omits the timer that just fired, the wake-ups
/// of a program that crashes, and changes in which actions are enabled.
pub(super) fn timer_changes(
    scenario: &AnyScenario,
    (before, after): (&AnyNode, &AnyNode),
    fired: Option<&Value>,
) -> Vec<NodeChange> {
    let mut found = Vec::new();
    if let (Some(old), Some(new)) = (before.clock, after.clock)
        && old != new
    {
        let [old, new] = [old, new].map(|time| Shape::Atom(time.to_string()));
        let diff = Diff::Replaced { old, new };
        found.push(NodeChange { part: Part::Clock, path: "clock".to_string(), diff });
    }

    let set = timers(scenario, after, &|timer| {
        !before.has_set(timer) && action(scenario, Some(after), timer).is_none()
    });
    let is_killed = !after.up && scenario.runtime_kind().is_programs();
    let cancelled = timers(scenario, before, &|timer| {
        let unset = !is_killed && !after.has_set(timer) && fired != Some(timer);
        unset && action(scenario, Some(before), timer).is_none()
    });
    let [removed, added] = [cancelled, set].map(|it| (!it.is_empty()).then_some(Shape::List(it)));
    if removed.is_some() || added.is_some() {
        let diff = Diff::Edited { removed, added };
        found.push(NodeChange { part: Part::Timers, path: "timers".to_string(), diff });
    }
    found
}

pub(super) fn printout(cache: Option<&ParseCache>, state: &impl fmt::Debug) -> Arc<ParsedDebug> {
    cache.map_or_else(|| Arc::new(ParsedDebug::new(state)), |cache| cache.parse(state))
}

/// Returns the node's timers that satisfy `predicate`, in order.
pub(super) fn timers(
    scenario: &AnyScenario,
    node: &AnyNode,
    predicate: &dyn Fn(&Value) -> bool,
) -> Vec<Shape> {
    let timers = scenario.own_timers(node).filter(|timer| predicate(timer));
    timers.map(|timer| Shape::parse_simplified(&format!("{timer:?}"))).collect()
}
