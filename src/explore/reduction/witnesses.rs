//! Confirms that the subjects, inputs and answers which a search has seen on set links need no duplicate.
//!
//! Each becomes an invariant that fails as soon as it occurs. A few random walks on the scenario's own
//! links usually violate them all, and a search looks for the others.

use std::any::Any;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use crate::explore::error::Fallback;
use crate::explore::{Exploration, Limits, reduction};
use crate::invariants::{InvariantResult, violated};
use crate::observer::Observer;
use crate::protocol::{Act, ClientId, NodeId};
use crate::scenario::Scope;
use crate::scenario::invariant::{Earlier, Monitor, MonitorState, Observed, downcast};
use crate::scenario::missed::{Missed, Subject};
use crate::scenario::tracker::Cause;
use crate::system::SearchState;
use crate::system::search_state::initial_monitors;
use crate::system::untyped::{AnyInvariant, AnyNode, AnyProtocol, AnyScenario, AnyStep};
use crate::util::random::{Purpose, below, stream};

const WITNESS: &str = "(witness)";
const WALKS: u64 = 64;
const WALK_STEPS: usize = 100;

/// An invariant that fails when something occurs, and what is missed if it holds.
struct Witness {
    invariant: AnyInvariant,
    otherwise: Missed,
}

/// Confirms what `explored` has seen, with the help of the `full` search. If that is unfinished, it
/// misses the subjects that nothing confirms.
pub(super) fn confirm(
    scenario: &AnyScenario,
    limits: &Limits,
    mut explored: Exploration,
    full: Option<&Exploration>,
    observer: &mut dyn Observer,
) -> Result<Exploration, Fallback> {
    let only = limits.only.as_deref();
    if !explored.found.is_empty() || only == Some(WITNESS) {
        return Ok(explored);
    }

    let mut witnesses = of_subjects(scenario, only);
    if let Some(full) = full.filter(|full| !full.levels.is_empty()) {
        witnesses.retain(|witness| full.facts.missed.contains(&witness.otherwise));
    }
    if explored.exhausted {
        witnesses.extend(of_requests(scenario, &explored.facts.missed));
    }
    witnesses.retain(|witness| !explored.facts.missed.contains(&witness.otherwise));
    remove_walked(scenario, &mut witnesses);

    let limits = Limits { only: Some(WITNESS.to_string()), ..limits.for_auxiliary_search() };
    for witness in witnesses {
        if !explored.exhausted {
            explored.facts.missed.push(witness.otherwise);
            continue;
        }

        let derived = with_only(scenario, std::slice::from_ref(&witness));
        let searched = reduction::explore(&derived, &limits, observer);
        if !searched.is_ok_and(|it| it.found.iter().any(|found| found.invariant == WITNESS)) {
            return Err(Fallback::unsupported(format!(
                "{} was not confirmed without duplicated messages",
                witness.otherwise
            )));
        }
    }
    Ok(explored)
}

fn fail_if(has_occurred: bool) -> InvariantResult {
    if has_occurred { violated("it has occurred") } else { Ok(()) }
}

/// A monitor that fails once another has seen its subject.
#[derive(Clone, Debug)]
struct Watching {
    state: MonitorState<AnyProtocol>,
    initial: Arc<MonitorState<AnyProtocol>>,
}

impl Watching {
    fn result(&self) -> InvariantResult {
        let monitor = &self.state.monitor;
        let is_recorded = monitor.subject() == Some(Subject::Record) && self.state != *self.initial;
        fail_if(monitor.has_seen_action() || is_recorded)
    }
}

impl Monitor<AnyProtocol> for Watching {
    fn observe(&mut self, observed: &Observed<'_, AnyProtocol>) -> InvariantResult {
        self.state.observe(observed);
        self.result()
    }
    fn follows_nodes(&self) -> bool {
        self.state.monitor.follows_nodes()
    }
    fn sees_change(&self, me: NodeId, before: &AnyNode, after: &AnyNode) -> bool {
        self.state.monitor.sees_change(me, before, after)
    }
    fn observe_node(
        &mut self,
        me: NodeId,
        earlier: Earlier<'_, AnyProtocol>,
        node: &AnyNode,
        cause: Cause,
    ) -> InvariantResult {
        self.state.observe_node(me, earlier, node, cause);
        self.result()
    }
    fn clone_box(&self) -> Box<dyn Monitor<AnyProtocol>> {
        Box::new(self.clone())
    }
    fn dyn_cmp(&self, other: &dyn Monitor<AnyProtocol>) -> Ordering {
        self.state.cmp(&downcast::<_, Self>(other).state)
    }
    fn dyn_eq(&self, other: &dyn Monitor<AnyProtocol>) -> bool {
        self.state == downcast::<_, Self>(other).state
    }
    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.state.hash(&mut hasher);
    }
    fn is_stateful(&self) -> bool {
        self.state.monitor.is_stateful()
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
}

/// Returns a witness for the subject of each monitor that is checked.
fn of_subjects(scenario: &AnyScenario, only: Option<&str>) -> Vec<Witness> {
    let with_monitor = scenario.invariants.iter().filter(|invariant| invariant.has_monitor());
    let witness = |(invariant, initial): (&AnyInvariant, MonitorState<AnyProtocol>)| {
        let property = invariant.name;
        let subject = invariant.subject().filter(|_| only.is_none_or(|only| only == property))?;

        let monitor = Watching { state: initial.clone(), initial: Arc::new(initial) };
        Some(Witness {
            invariant: AnyInvariant::new(WITNESS, "", Scope::History(Box::new(monitor))),
            otherwise: Missed::Subject { property, subject },
        })
    };
    with_monitor.zip(initial_monitors(scenario)).filter_map(witness).collect()
}

/// Returns a witness for the last input of each client that is not among the `missed`, and one for an answer.
fn of_requests(scenario: &AnyScenario, missed: &[Missed]) -> Vec<Witness> {
    let mut witnesses = Vec::new();
    for (script, client) in scenario.scripts.iter().zip((0..=u8::MAX).map(ClientId)) {
        let first_missed = missed.iter().find_map(|miss| match miss {
            Missed::Inputs { client: own, first, .. } if *own == client => Some(*first),
            _ => None,
        });
        let Some(last) = first_missed.unwrap_or(script.inputs.len()).checked_sub(1) else {
            continue;
        };

        let count = move |sent: &mut usize, observed: &Observed<'_, _>| {
            let is_own = matches!(observed, Observed::Input { client: own, .. } if *own == client);
            *sent += usize::from(is_own);
            fail_if(*sent > last)
        };
        let inputs = vec![format!("{:?}", script.inputs[last].1)];
        witnesses.push(Witness {
            invariant: AnyInvariant::history_capturing(WITNESS, "", 0, count),
            otherwise: Missed::Inputs { client, first: last, inputs, is_guarded: false },
        });
    }

    if scenario.waits_without_retries() && !witnesses.is_empty() {
        let protocol = scenario.protocol.clone();
        let watch = move |(): &mut (), observed: &Observed<'_, AnyProtocol>| match observed {
            Observed::Event { event, .. } => fail_if(protocol.answered_by(event).is_some()),
            _ => Ok(()),
        };
        let invariant = AnyInvariant::history_capturing(WITNESS, "", (), watch);
        witnesses.push(Witness { invariant, otherwise: Missed::AnyAnswer });
    }
    witnesses
}

/// Returns the scenario whose only properties are the `witnesses`.
fn with_only(scenario: &AnyScenario, witnesses: &[Witness]) -> AnyScenario {
    let mut derived = AnyScenario { goals: Vec::new(), ..scenario.clone() };
    derived.retain_invariants(|_| false);
    derived.invariants.extend(witnesses.iter().map(|witness| witness.invariant.clone()));
    derived
}

/// Removes the witnesses that a random walk violates.
fn remove_walked(scenario: &AnyScenario, witnesses: &mut Vec<Witness>) {
    for run in 0..WALKS {
        if witnesses.is_empty() {
            return;
        }
        let end = walk(&with_only(scenario, witnesses), run);
        let mut monitors = end.watches.iter();
        witnesses.retain(|_| monitors.next().is_some_and(|state| state.violation.is_none()));
    }
}

/// Returns the state at the end of a random walk. Every other one avoids faults, which often end all progress.
fn walk(scenario: &AnyScenario, run: u64) -> SearchState {
    let (mut random, mut out) = (stream(0, run, Purpose::Run), scenario.outbox());
    let mut pick = |count: usize| below(&mut random, count as u64) as usize;
    let prefix = scenario.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
    let (mut state, _) = SearchState::after_trace(scenario, prefix);

    let is_fault = |step: &AnyStep| matches!(step.act, Act::Crash | Act::Drop { .. });
    for _ in 0..WALK_STEPS {
        let mut steps = state.acts(scenario, &mut BTreeSet::new());
        if run.is_multiple_of(2) && !steps.iter().all(is_fault) {
            steps.retain(|step| !is_fault(step));
        }
        if steps.is_empty() || state.watches.iter().all(|state| state.violation.is_some()) {
            break;
        }

        let mut next = Vec::new();
        state.outcomes(scenario, &steps[pick(steps.len())], &mut out, |_, after, _| {
            next.push(after)
        });
        let next = next.swap_remove(pick(next.len()));
        if next.panicked.is_none() && scenario.includes(&next.world) {
            state = next;
        }
    }
    state
}
