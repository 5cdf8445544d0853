//! Finds distinct counterexamples to one invariant, with a search over whole states that continues
//! after a violation.

use std::collections::BTreeSet;

use crate::explore::error::{ExploreError, InvalidOptions};
use crate::explore::findings::Findings;
use crate::explore::reference::{state_bytes, weights};
use crate::explore::{Exploration, Found, Limits};
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::scenario::failure::identity::Identity;
use crate::scenario::{DETERMINISTIC, InvariantKind, Violation};
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};
use crate::system::{LastStep, LivenessViolation, ReachedBy, SearchTree, Start, replay};
use crate::util::lists::collect_by_insert;
use crate::util::shape::{Shape, simplified_debug};

/// What distinguishes counterexamples: the identity of the failure, and the kinds of step.
struct CounterexampleKind {
    identity: Identity,
    steps: BTreeSet<String>,
}

/// The distinct counterexamples found so far.
struct DistinctCounterexamples<'a> {
    scenario: &'a AnyScenario,
    kinds: Vec<CounterexampleKind>,
    found: Vec<Found>,
}

/// Adds further counterexamples after each violation of an exploration. Adds a warning where they
/// were not searched for, or the search was incomplete.
pub(crate) fn add_counterexamples(
    scenario: &AnyScenario,
    explored: &mut Exploration,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<(), ExploreError> {
    for first in std::mem::take(&mut explored.found) {
        let name = first.invariant.clone();
        let mut named = scenario.invariants.iter().filter(|invariant| invariant.name == name);
        // Checking single states finds neither liveness violations nor nondeterminism.
        let is_supported = name != DETERMINISTIC
            && named.all(|invariant| invariant.kind() != InvariantKind::Recovers)
            && LivenessViolation::find(scenario, &first.trace, Some(&name)).is_none();
        if explored.begun_at > 0 || scenario.has_outline() || !is_supported {
            explored.add_note(format!("other counterexamples to `{name}` were not searched for"));
            explored.found.push(first);
            continue;
        }
        let (found, stop_reason) = distinct_counterexamples(
            scenario,
            &name,
            Some(first),
            limits.distinct,
            limits,
            observer,
        )?;
        explored.found.extend(found);
        if let Some(reason) = stop_reason {
            let note = format!("there may be more counterexamples to `{name}`: {reason}");
            explored.add_note(note);
        }
    }
    Ok(())
}

/// See [`super::distinct_counterexamples`]. `known` is a counterexample that was already found. Also returns
/// the reason if the search stopped early.
pub(super) fn distinct_counterexamples(
    scenario: &AnyScenario,
    invariant: &str,
    known: Option<Found>,
    max: usize,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<(Vec<Found>, Option<String>), ExploreError> {
    scenario.check_settings()?;
    scenario.require_property(invariant).map_err(InvalidOptions)?;
    let kind = scenario.find_invariant(invariant).map(|found| found.kind());
    if kind == Some(InvariantKind::Temporal) {
        let reason = format!(
            "`{invariant}` is a liveness property, of which exploration finds one counterexample"
        );
        return Err(InvalidOptions(reason).into());
    }
    let prefix = replay::prefix(scenario)?;
    let mut distinct = DistinctCounterexamples { scenario, kinds: Vec::new(), found: Vec::new() };
    if let Some(found) = known {
        // Only a replay has the site of a panic.
        let failure = replay::replayed(scenario, &found.trace, Some(invariant)).violation();
        let failure = failure.unwrap_or_else(|| found.violation());
        distinct.record(&failure, found.trace);
    }
    let mut visited = SearchTree::default();
    let mut stop_reason = None;
    for Start { steps, state, observations, in_constraint, twins } in
        Start::of_search(scenario, &prefix)
    {
        let start = [&prefix[..], &steps].concat();
        match state.failure(scenario, LastStep::start(&observations), Some(invariant)) {
            Some(failure) => distinct.record(&failure, start),
            None if in_constraint => _ = visited.add(state.clone(), ReachedBy::Prefix(start)),
            None => {}
        }
        for (steps, panic) in twins {
            let last = LastStep { node: None, panic: Some(&panic) };
            if let Some(failure) = state.failure(scenario, last, Some(invariant)) {
                distinct.record(&failure, steps);
            }
        }
    }
    let mut out = scenario.outbox();
    let mut findings = Findings::<AnyStep>::new(scenario);
    let mut index = 0;
    let mut level_end = visited.len();
    while index < visited.len() && distinct.found.len() < max {
        if index == level_end {
            findings.levels.push(index);
            level_end = visited.len();
        }
        let bytes = visited.len() * (state_bytes(scenario) + size_of::<ReachedBy>());
        let too_deep = scenario.depth.is_some_and(|depth| findings.depth_of(index) >= depth);
        stop_reason = if too_deep {
            Some("the depth bound was reached".to_string())
        } else {
            limits
                .out_of_memory(bytes)
                .or_else(|| {
                    findings.check_limits(
                        scenario,
                        limits,
                        weights(scenario),
                        index,
                        visited.len(),
                        observer,
                    )
                })
                .map(|reason| reason.to_string())
        };
        if stop_reason.is_some() {
            break;
        }
        let state = visited.state(index).clone();
        for act in state.acts(scenario, &mut findings.cut) {
            state.outcomes(scenario, &act, &mut out, |step, next, (observations, _)| {
                let last = LastStep::at(step.node, observations.panicked.as_ref());
                match next.failure(scenario, last, Some(invariant)) {
                    Some(failure) => {
                        let trace = [visited.path_to(index), vec![step]].concat();
                        distinct.record(&failure, trace);
                    }
                    None if next.panicked.is_none() && scenario.includes(&next.world) => {
                        visited.add(next, ReachedBy::Step(index, step));
                    }
                    None => {}
                }
            });
        }
        index += 1;
    }
    distinct.found.truncate(max);
    Ok((distinct.found, stop_reason))
}

impl DistinctCounterexamples<'_> {
    /// Records a counterexample, unless a known one has the same kind of reason and a subset of its
    /// kinds of step.
    fn record(&mut self, failure: &Violation, trace: Vec<AnyStep>) {
        let steps: BTreeSet<String> =
            collect_by_insert(trace.iter().map(|step| self.kind_of(step)));
        let kind = CounterexampleKind { identity: failure.identity(self.scenario), steps };
        let is_known = |known: &CounterexampleKind| {
            known.identity.matches(&kind.identity) && known.steps.is_subset(&kind.steps)
        };
        if !self.kinds.iter().any(is_known) {
            self.kinds.push(kind);
            self.found.push(Found::of(failure, trace));
        }
    }

    /// Returns the kind of a step, without its node and values, such as `deliver Vote`.
    fn kind_of(&self, step: &AnyStep) -> String {
        let (kind, value) = match &step.act {
            AnyAct::Deliver { message, .. } => ("deliver", simplified_debug(message)),
            AnyAct::Drop { message, .. } => ("drop", simplified_debug(message)),
            AnyAct::Duplicate { message, .. } => ("duplicate", simplified_debug(message)),
            AnyAct::Timeout(timer) => match self.scenario.forgery_in(timer) {
                Some((_, message)) => ("lie", simplified_debug(&message)),
                None => {
                    let action = self.scenario.protocol.action(timer);
                    ("timeout", action.unwrap_or_else(|| simplified_debug(timer)))
                }
            },
            AnyAct::Input { input, .. } => ("input", simplified_debug(input)),
            act @ (AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped) => {
                return act.to_string();
            }
        };
        let name = match Shape::parse(&value) {
            Shape::Struct { name, .. } | Shape::Tuple { name, .. } => name,
            Shape::Atom(text) if text.parse::<f64>().is_err() => text,
            _ => String::new(),
        };
        format!("{kind} {name}")
    }
}
