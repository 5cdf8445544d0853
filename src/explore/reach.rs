//! Finds a shortest run to a goal, by searching for a violation of "the goal is not reached".

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::Hasher;
use std::sync::Arc;

use crate::explore::{Limits, explore};
use crate::invariants::{InvariantResult, violated};
use crate::names::choose_among;
use crate::observer::Observer;
use crate::scenario::invariant::{Goal, GoalCondition, Monitor, Observed, ObservedFn, Scope};
use crate::system::replay::{Replay, replay};
use crate::system::untyped::{AnyInvariant, AnyProtocol, AnyScenario, AnyStep};

/// Returns a shortest run that reaches a goal; see [`reach`](fn@super::reach).
pub(super) fn reach(
    scenario: &AnyScenario,
    goal: &str,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<AnyStep>, String> {
    let Some(goal) = scenario.goals.iter().find(|one| one.name == goal) else {
        let names: Vec<&str> = scenario.goals.iter().map(|one| one.name).collect();
        return Err(format!("it has no goal `{goal}`; {}", choose_among(&names, goal)));
    };
    let invariants = vec![not_yet(&scenario.protocol, goal)];
    let mut sought = AnyScenario { invariants, goals: Vec::new(), ..scenario.clone() };
    // The progress goal may be the same goal.
    sought.storm.progress = None;
    if let Some((_, given)) = &sought.prefix
        && let Replay::Breaks { steps, violation } = replay(&sought, given, Some(goal.name))
        && violation.reason == goal.sentence
    {
        return Ok(given[..steps].to_vec());
    }
    let explored = explore(&sought, limits, observer)?;
    let run = explored.found.into_iter().find(|found| found.invariant == goal.name);
    run.filter(|found| found.reason == goal.sentence)
        .map(|found| found.trace)
        .ok_or_else(|| format!("it was not reached ({})", explored.verdict))
}

/// Returns the invariant that a goal is not reached.
fn not_yet(protocol: &AnyProtocol, goal: &Goal<AnyProtocol>) -> AnyInvariant {
    let (name, sentence) = (goal.name, goal.sentence);
    let scope = match &goal.condition {
        GoalCondition::Nodes(reached) => {
            let reached = Arc::clone(reached);
            Scope::Nodes(Arc::new(move |protocol, nodes| match reached(protocol, nodes) {
                true => violated(sentence),
                false => Ok(()),
            }))
        }
        GoalCondition::Observed(reached) => {
            let (protocol, reached) = (protocol.clone(), Arc::clone(reached));
            Scope::History(Box::new(NotYet { protocol, reached, sentence }))
        }
    };
    AnyInvariant::new(name, sentence, scope)
}

/// A monitor that fails when a goal is observed. It is stateless, so it adds no states.
struct NotYet {
    protocol: AnyProtocol,
    reached: Arc<ObservedFn<AnyProtocol, bool>>,
    sentence: &'static str,
}

impl Debug for NotYet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "not yet: {}", self.sentence)
    }
}

impl Monitor<AnyProtocol> for NotYet {
    fn observe(&mut self, observed: &Observed<'_, AnyProtocol>) -> InvariantResult {
        match (self.reached)(&self.protocol, observed) {
            true => violated(self.sentence),
            false => Ok(()),
        }
    }
    fn clone_box(&self) -> Box<dyn Monitor<AnyProtocol>> {
        let (protocol, reached) = (self.protocol.clone(), Arc::clone(&self.reached));
        Box::new(NotYet { protocol, reached, sentence: self.sentence })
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
