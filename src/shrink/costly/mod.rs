//! Shrinks traces whose steps are costly, such as those of real processes.
//!
//! Only about a thousand attempts are affordable, and a trace may have more steps than that. So:
//!
//! - `cause` simulates again with less time and fewer faults, clients and requests.
//! - `prune` removes groups of steps, and `baseline` replays what remains. `delays` finds the
//!   messages that may not need to be late.
//! - The stages for plain state machines follow only if the trace has become short. `timing`
//!   rejects their results if those depend on impossible times, and `crashes` on other faults.
//!
//! `stall` shrinks the plan of a run that makes no progress, and `whole_runs` that of a trace from
//! which no step may be removed. `workers` spreads the attempts over threads.

mod baseline;
mod cause;
mod crashes;
mod delays;
mod prune;
pub(super) mod stall;
mod timing;
mod whole_runs;
mod workers;

pub(super) use workers::Workers;

use crate::protocol::Protocol;
use crate::shrink::{EarlyStop, Effort, Minimality, Origin, TraceShrinker, steps};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};

/// The default budget in steps, for each state that a search can afford: the least and the most.
const STEPS_PER_STATE: [u64; 2] = [12, 60];
/// Within these limits, the budget pays for this many attempts of the original length.
const FULL_ATTEMPTS: u64 = 60;
/// The budget for an audited run of up to the given length. Each further step adds its full attempts.
/// The steps of executables are slower, and a timeline shows only the relevant ones.
const AUDITED_STEPS: u64 = 32_000;
const AUDITED_LEN: usize = 3_000;
/// The percentage of that budget for simulating again. A rare failure seldom recurs in another run.
const AUDITED_RERUN_PERCENT: u64 = 30;
/// Starting or restoring a node counts as this many steps.
const STEPS_PER_NODE: u64 = 10;
/// Likewise for a restart in an audited run, which loads an executable.
const STEPS_PER_RESTART: u64 = 150;
/// The longest trace from which all pairs of steps are removed in turn.
const MAX_LEN_FOR_PAIRS: usize = 28;
/// The longest trace for which a search has a chance to finish.
const MAX_LEN_FOR_SEARCH: usize = 20;

pub(crate) fn has_costly_steps(scenario: &AnyScenario) -> bool {
    scenario.runs_programs()
}

/// Returns the number of steps that all attempts may take, for a failure of `length` steps. There
/// is no such limit if steps are cheap, or if the user has set the number of attempts.
pub(super) fn step_budget(scenario: &AnyScenario, effort: Effort, length: usize) -> u64 {
    match scenario.protocol.runtime().affordable_states() {
        Some(states) if effort.has_default_tries() => {
            let [min, max] = STEPS_PER_STATE.map(|steps| steps.saturating_mul(states as u64));
            (FULL_ATTEMPTS * length as u64).clamp(min, max)
        }
        Some(_) | None => u64::MAX,
    }
}

/// Returns what an attempt of `steps` steps takes from the budget.
pub(super) fn cost(scenario: &AnyScenario, steps: u64) -> u64 {
    steps + STEPS_PER_NODE * scenario.nodes as u64
}

/// Returns the number of steps that the restarts among `steps` count as.
fn restart_cost<'a>(scenario: &AnyScenario, steps: impl IntoIterator<Item = &'a AnyStep>) -> u64 {
    let restarts = steps.into_iter().filter(|it| matches!(it.act, AnyAct::Restart | AnyAct::Wiped));
    scenario.failure_policy().map_or(0, |_| STEPS_PER_RESTART * restarts.count() as u64)
}

pub(super) fn shrink(shrinker: &mut TraceShrinker<'_>, origin: Option<&Origin>) -> Minimality {
    if whole_runs::are_needed(shrinker) {
        return match origin {
            Some(origin) => whole_runs::shrink(shrinker, origin),
            None => shrinker.stop(EarlyStop::Unsupported),
        };
    }
    // The last stages ignore times, on which the nodes of an audited run depend.
    if is_audited(&shrinker.scenario) {
        return shrink_audited(shrinker, origin);
    }
    if let Some(origin) = origin {
        shrinker.with_optional_budget(|shrinker| cause::shrink(shrinker, origin));
        shrinker.stage("fault plan");
    }
    if length(shrinker) > MAX_LEN_FOR_SEARCH {
        prune::shrink(shrinker);
        shrinker.stage("groups");
    }
    // The remaining stages count only attempts.
    let affordable = shrinker.steps_left / cost(&shrinker.scenario, length(shrinker) as u64);
    shrinker.effort.tries = shrinker.effort.tries.min(shrinker.tries.saturating_add(affordable));
    if (MAX_LEN_FOR_SEARCH + 1..=MAX_LEN_FOR_PAIRS).contains(&length(shrinker)) {
        steps::remove_chunks(shrinker);
        if length(shrinker) > MAX_LEN_FOR_SEARCH {
            steps::remove_pairs(shrinker);
        }
        shrinker.stage("pairs");
    }
    if length(shrinker) > MAX_LEN_FOR_SEARCH || shrinker.is_exhausted() {
        return Minimality::LocallyMinimal;
    }
    if let Some(states) = shrinker.scenario.protocol.runtime().affordable_states()
        && shrinker.effort.states == Effort::default().states
    {
        shrinker.effort.states = states;
    }
    shrinker.minimize()
}

fn shrink_audited(shrinker: &mut TraceShrinker<'_>, origin: Option<&Origin>) -> Minimality {
    if shrinker.effort.has_default_tries() {
        let further = length(shrinker).saturating_sub(AUDITED_LEN) as u64;
        let steps = AUDITED_STEPS + FULL_ATTEMPTS * further;
        shrinker.steps_left = shrinker.steps_left.min(steps);
    }
    if let Some(origin) = origin {
        shrinker.with_optional_share(AUDITED_RERUN_PERCENT, |it| cause::shrink(it, origin));
        shrinker.stage("fault plan");
    }
    prune::shrink_audited(shrinker);
    shrinker.stage("groups");
    Minimality::LocallyMinimal
}

/// Returns whether the scenario is that of a cluster file.
fn is_audited(scenario: &AnyScenario) -> bool {
    scenario.failure_policy().is_some()
}

fn length(shrinker: &TraceShrinker<'_>) -> usize {
    shrinker.failing.len() - initial_step_count(&shrinker.failing)
}
