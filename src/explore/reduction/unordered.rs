//! Reduces a search on unordered links by trying set links, which allow every run of theirs.
//!
//! An invariant that holds on set links therefore holds. A violation or a goal may need a duplicate
//! that cannot happen, so each is confirmed on the real links.

use crate::explore::interrupted::StopWhen;
use crate::explore::packed::reduced::Rules;
use crate::explore::reach::reach;
use crate::explore::reduction::{self, ended_first, has_target};
use crate::explore::{Exploration, Limits, ObsoleteMessages, packed};
use crate::facts::StopReason;
use crate::observer::Observer;
use crate::protocol::Links;
use crate::system::replay::{replay, walk};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};
use crate::system::{Replay, SearchState};

/// Duplicates can make a finite state space infinite. So from this many states on, the full search
/// gets a turn whenever the reduced one has grown by [`GROWTH`], with that many times its states.
const FIRST_TURN: usize = 500;
const GROWTH: usize = 4;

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
) -> Result<Exploration, String> {
    if (0..WALKS).any(|run| counts_copies(scenario, &walk(scenario, (0, run), WALK_STEPS))) {
        return Err("each copy of a duplicated message would change its receiver".to_string());
    }
    let mut full = None;
    let mut next_turn = FIRST_TURN;
    let mut full_search_ends = |states, observer: &mut dyn Observer| {
        if full.is_none() && states >= next_turn {
            next_turn = states * GROWTH;
            let observer = &mut StopWhen { observer, stops: &mut |states, _| states > next_turn };
            let explored = packed::explore(scenario, &limits.for_auxiliary_search(), observer);
            full =
                explored.ok().filter(|full| full.completed.is_none() || has_target(full, limits));
        }
        full.is_some()
    };
    let on_sets = AnyScenario { links: Links::Set, ..scenario.clone() };
    let racing = &mut StopWhen { observer, stops: &mut full_search_ends };
    let explored = packed::explore_reduced(&on_sets, limits, rules, racing);
    match full {
        Some(full) => Ok(ended_first(full)),
        None => confirm(scenario, limits, explored?, observer),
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

/// Confirms the result of set links on the scenario's own links.
fn confirm(
    scenario: &AnyScenario,
    limits: &Limits,
    mut explored: Exploration,
    observer: &mut dyn Observer,
) -> Result<Exploration, String> {
    if matches!(explored.searched.dead_mail, ObsoleteMessages::Refuted { .. }) {
        return Err("Protocol::ignores is wrong if messages are duplicated".to_string());
    }
    if let Some(
        StopReason::MemoryLimit(_) | StopReason::StateLimit(_) | StopReason::TooManyStates,
    ) = explored.searched.facts.stop
    {
        return Err("there are too many states if messages are duplicated".to_string());
    }
    if explored.exhausted && explored.transitions == 0 {
        return Err("only faults of the links can happen".to_string());
    }
    for found in &explored.found {
        let name = &found.invariant;
        if !matches!(replay(scenario, &found.trace, Some(name)), Replay::Breaks { .. }) {
            return Err(format!("`{name}` is violated if messages are duplicated"));
        }
    }
    // The initial state has the same nodes on both kinds of link.
    for (goal, depth) in explored.goals.iter_mut().filter(|(_, depth)| *depth > Some(0)) {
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
            return Err(format!("the goal `{goal}` was not confirmed without duplicated messages"));
        }
    }
    Ok(explored)
}
