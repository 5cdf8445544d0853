//! Finds a shortest run to a goal, by searching for a violation of "the goal is not reached".

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::Hasher;
use std::sync::Arc;

use crate::explore::Exploration;
use crate::explore::error::{ExploreError, ReachError};
use crate::invariants::{InvariantResult, violated};
use crate::scenario::Scope;
use crate::scenario::invariant::{Goal, GoalCondition, Monitor, Observed, ObservedFn};
use crate::system::Replay;
use crate::system::replay::{is_within_bounds, replay};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyInvariant, AnyProtocol, AnyScenario, AnyStep};
use crate::util::names::choose_among;

/// Returns the run to a goal that `search` finds; see [`reach`](fn@super::reach).
pub(crate) fn reach(
    scenario: &AnyScenario,
    goal: &str,
    search: &mut dyn FnMut(AnyScenario) -> Result<Exploration, ExploreError>,
) -> Result<Vec<AnyStep>, ReachError> {
    let derived = with_goal_as_invariant(scenario, goal)?;
    let goal = find_goal(scenario, goal)?;
    if let Some((_, prefix)) = &derived.prefix
        && let Replay::Breaks { steps, violation } = replay(&derived, prefix, Some(goal.name))
        && violation.reason == goal.sentence
    {
        return Ok(prefix[..steps].to_vec());
    }
    let explored = search(derived.clone())?;
    let run = explored.found.into_iter().find(|found| found.invariant == goal.name);
    run.filter(|found| found.reason == goal.sentence)
        .map(|found| with_early_crash(&derived, goal, found.trace))
        .ok_or_else(|| ReachError::NotReached(format!("it was not reached ({})", explored.verdict)))
}

/// Returns the scenario whose only property is that `goal` is not reached.
///
/// # Errors
/// It has no such goal.
pub(crate) fn with_goal_as_invariant(
    scenario: &AnyScenario,
    goal: &str,
) -> Result<AnyScenario, ReachError> {
    let mut derived = AnyScenario { goals: Vec::new(), ..scenario.clone() };
    derived.retain_invariants(|_| false);
    derived.invariants.push(unreached_invariant(&scenario.protocol, find_goal(scenario, goal)?));
    // The progress goal may be the same goal.
    derived.simulation.progress = None;
    Ok(derived)
}

fn find_goal<'s>(
    scenario: &'s AnyScenario,
    name: &str,
) -> Result<&'s Goal<AnyProtocol>, ReachError> {
    scenario.goals.iter().find(|goal| goal.name == name).ok_or_else(|| {
        let names = Vec::from_iter(scenario.goals.iter().map(|goal| goal.name));
        ReachError::UnknownGoal(format!("it has no goal `{name}`; {}", choose_among(&names, name)))
    })
}

/// Moves a final crash as far back as possible. A goal such as "a node is down and suspected" holds
/// in either order, but a reader expects the cause first.
fn with_early_crash(
    scenario: &AnyScenario,
    goal: &Goal<AnyProtocol>,
    run: Vec<AnyStep>,
) -> Vec<AnyStep> {
    // Another order might miss a waypoint.
    if run.last().is_none_or(|last| last.act != AnyAct::Crash) || scenario.has_outline() {
        return run;
    }

    let scripted = scenario.prefix.as_ref().map_or(0, |(_, steps)| steps.len());
    for position in scripted.max(initial_step_count(&run))..run.len() - 1 {
        let mut moved = run.clone();
        moved[position..].rotate_right(1);
        if let Replay::Breaks { steps, violation } = replay(scenario, &moved, Some(goal.name))
            && steps == moved.len()
            && violation.reason == goal.sentence
            && is_within_bounds(scenario, &moved)
        {
            return moved;
        }
    }
    run
}

/// Returns the invariant that a goal is not reached.
fn unreached_invariant(protocol: &AnyProtocol, goal: &Goal<AnyProtocol>) -> AnyInvariant {
    let name = goal.name;
    let description = goal.sentence;
    let scope = match &goal.condition {
        GoalCondition::Nodes(reached) => {
            let reached = Arc::clone(reached);
            Scope::Nodes(Arc::new(move |protocol, nodes| {
                if reached(protocol, nodes) { violated(description) } else { Ok(()) }
            }))
        }
        GoalCondition::Observed(reached) => {
            let protocol = protocol.clone();
            let reached = Arc::clone(reached);
            Scope::History(Box::new(GoalMonitor { protocol, reached, description }))
        }
    };
    AnyInvariant::new(name, description, scope)
}

/// A monitor that fails when a goal is observed. It is stateless, so it adds no states.
struct GoalMonitor {
    protocol: AnyProtocol,
    reached: Arc<ObservedFn<AnyProtocol, bool>>,
    description: &'static str,
}

impl Debug for GoalMonitor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "not yet: {}", self.description)
    }
}

impl Monitor<AnyProtocol> for GoalMonitor {
    fn observe(&mut self, observed: &Observed<'_, AnyProtocol>) -> InvariantResult {
        if (self.reached)(&self.protocol, observed) { violated(self.description) } else { Ok(()) }
    }
    fn clone_box(&self) -> Box<dyn Monitor<AnyProtocol>> {
        let protocol = self.protocol.clone();
        let reached = Arc::clone(&self.reached);
        Box::new(GoalMonitor { protocol, reached, description: self.description })
    }
    fn dyn_cmp(&self, _: &dyn Monitor<AnyProtocol>) -> Ordering {
        Ordering::Equal
    }
    fn dyn_eq(&self, _: &dyn Monitor<AnyProtocol>) -> bool {
        true
    }
    fn dyn_hash(&self, _: &mut dyn Hasher) {}
    fn is_stateful(&self) -> bool {
        false
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
}
