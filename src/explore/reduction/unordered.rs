//! Reduces a search on unordered links by trying set links, which allow every run of theirs.
//!
//! An invariant that holds on set links therefore holds. A violation, a goal or a
//! [declaration](super::witnesses) may need a duplicate that cannot happen, so each is confirmed on the
//! real links. Duplicates can also make a finite state space infinite, so the full search
//! [takes turns](super::race) with the reduced one.

use splitbrain_invariants::interrupt::Interrupt;

use crate::explore::error::Fallback;
use crate::explore::packed::reduced::Rules;
use crate::explore::reach::reach;
use crate::explore::reduction::race::Race;
use crate::explore::reduction::{self, ENDED_FIRST, not_reduced, witnesses};
use crate::explore::{Exploration, Limits, ObsoleteMessages, packed};
use crate::observer::Observer;
use crate::protocol::node::try_user_code;
use crate::protocol::{Links, Panic};
use crate::scenario::facts::StopReason;
use crate::system::replay::{replay, walk};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, DuplicatedRun};
use crate::system::{Replay, SearchState};

/// The number and the length of the random runs in which deliveries are repeated, and the number of
/// copies.
const WALKS: u64 = 16;
const WALK_STEPS: usize = 24;
const COPIES: usize = 8;

/// Explores a scenario on set links. The error says why its own links are needed.
pub(super) fn explore(
    scenario: &AnyScenario,
    limits: &Limits,
    rules: Rules,
    observer: &mut dyn Observer,
) -> Result<Exploration, Fallback> {
    let walks = (0..WALKS).map(|run| walk(scenario, (0, run), WALK_STEPS));
    if with_duplicates(|| Ok(walks.into_iter().any(|trace| counts_copies(scenario, &trace))))? {
        return Err(Fallback::unsupported(
            "each copy of a duplicated message would change its receiver",
        ));
    }
    let on_sets = AnyScenario { links: Links::Set, ..scenario.clone() };
    let half = Limits { bytes: limits.bytes.map(|bytes| bytes / 2), ..limits.clone() };
    let mut race = Race::new(scenario, limits.for_auxiliary_search(), observer)?;
    let reduced = with_duplicates(|| packed::explore_reduced(&on_sets, &half, rules, &mut race));
    let reason = match reduced.and_then(|reduced| confirm_violations(scenario, reduced)) {
        _ if race.full_has_won() => Fallback::unsupported(ENDED_FIRST),
        Ok(explored) => {
            return match race.stop_full() {
                _ if !explored.facts.is_reduced() => Ok(explored),
                // If the observer has stopped both searches, this may be the only violation.
                Some(full) if explored.found.is_empty() && !full.found.is_empty() => {
                    Ok(not_reduced(scenario, full, ENDED_FIRST))
                }
                full => {
                    let full = full.as_ref();
                    let explored = confirm_goals(scenario, limits, explored, full, observer)?;
                    witnesses::confirm(scenario, limits, explored, full, observer)
                }
            };
        }
        // A search with checkpoints must start again to write them.
        Err(reason) if limits.checkpoint.is_some() => return Err(reason),
        Err(reason) => reason,
    };
    race.finish_full().map(|full| not_reduced(scenario, full, &reason.to_string())).ok_or(reason)
}

/// Runs work on set links. It may reach states that the scenario's own links cannot, and in which
/// any function of the user may panic or give up.
fn with_duplicates<T>(work: impl FnOnce() -> Result<T, Fallback>) -> Result<T, Fallback> {
    match Interrupt::default().run(|| try_user_code(work)) {
        Ok(Ok(result)) => result,
        Ok(Err(Panic { message: reason, .. })) | Err(reason) => Err(Fallback::unsupported(
            format!("the model fails if messages are duplicated: {reason}"),
        )),
    }
}

/// Returns whether a trace has a delivery whose copies keep leading to new states. Set links would
/// then only cost time and memory.
fn counts_copies(scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
    let (start, steps) = trace.split_at(initial_step_count(trace));
    let on_sets = &AnyScenario { links: Links::Set, ..scenario.clone() };
    let (mut state, _) = SearchState::after_trace(scenario, start);
    let mut out = scenario.outbox();
    for step in steps {
        if state.panicked.is_some() || state.world.possible(scenario, step).is_err() {
            break;
        }
        let mut copy = state.clone();
        let mut seen = Vec::new();
        while matches!(step.act, AnyAct::Deliver { .. })
            && copy.panicked.is_none()
            && copy.world.possible(on_sets, step).is_ok()
            && !seen.contains(&copy.world.nodes)
        {
            if seen.len() == COPIES {
                return true;
            }
            seen.push(copy.world.nodes.clone());
            copy.take(on_sets, step, &mut out);
        }
        state.take(scenario, step, &mut out);
    }
    false
}

/// Checks that the result of set links applies to the scenario's own links, apart from its goals.
fn confirm_violations(
    scenario: &AnyScenario,
    explored: Exploration,
) -> Result<Exploration, Fallback> {
    if matches!(explored.searched.obsolete_messages, ObsoleteMessages::Refuted { .. }) {
        return Err(Fallback::unsupported("Protocol::ignores is wrong if messages are duplicated"));
    }
    if let Some(
        StopReason::MemoryLimit(_) | StopReason::StateLimit(_) | StopReason::TooManyStates,
    ) = explored.facts.stop
    {
        return Err(Fallback::unsupported("there are too many states if messages are duplicated"));
    }
    if explored.exhausted && explored.transitions == 0 {
        return Err(Fallback::unsupported("only faults of the links can happen"));
    }
    for found in &explored.found {
        let name = &found.invariant;
        if !matches!(replay(scenario, &found.trace, Some(name)), Replay::Breaks { .. }) {
            let violation = found.violation();
            let run = || DuplicatedRun { violation, trace: found.trace.clone() };
            scenario.protocol.duplicated_run().get_or_init(run);
            return Err(Fallback::unsupported(format!(
                "`{name}` is violated if messages are duplicated"
            )));
        }
    }
    Ok(explored)
}

/// Reaches each goal again on the scenario's own links, unless the `full` search has done so.
fn confirm_goals(
    scenario: &AnyScenario,
    limits: &Limits,
    mut explored: Exploration,
    full: Option<&Exploration>,
    observer: &mut dyn Observer,
) -> Result<Exploration, Fallback> {
    for (index, (goal, depth)) in explored.goals.iter_mut().enumerate() {
        // The initial state has the same nodes on both kinds of link.
        if *depth <= Some(0) || full.is_some_and(|full| full.goals[index].1.is_some()) {
            continue;
        }
        // The goals of an unfinished search decide nothing, and stay unconfirmed.
        if !explored.exhausted {
            *depth = None;
            continue;
        }
        let limits = Limits { only: Some((*goal).to_string()), ..limits.for_auxiliary_search() };
        let run = reach(scenario, goal, &mut |mut derived| {
            derived.invariants[0].only_within_constraint = true;
            reduction::explore(&derived, &limits, observer)
        });
        // A state inside the prefix reaches no goal.
        if !run.is_ok_and(|run| run.len() > explored.begun_at) {
            return Err(Fallback::unsupported(format!(
                "the goal `{goal}` was not confirmed without duplicated messages"
            )));
        }
    }
    Ok(explored)
}
