//! Exhaustive model checking: a breadth-first search of every schedule of a small cluster.
//!
//! In a test, call [`Scenario::explore`], or [`Scenario::explore_using`] with [`ExploreOptions`].
//! The rest of this module is for building tools:
//!
//! - [`explore`] checks a scenario with the fastest search that suits it, within [`Limits`].
//!   [`ExploreOptions`] does so with the reductions of `--reduce`.
//! - [`reach`](fn@reach) finds a shortest run to a goal, and [`path_to`] one that follows an outline.
//! - [`distinct_counterexamples`] finds distinct counterexamples to one invariant.
//! - [`reference`](mod@reference) is the simple search over [`World`](crate::World), with which
//!   tests compare the others.
//! - [`coverage`] reports which messages, timers, inputs and faults occurred, and what makes the
//!   state space large.
//! - `oracle` turns any scenario into a `stateright::Model` (feature `stateright`).
//!
#![doc = include_str!("details.md")]

mod conclusion;
pub mod coverage;
mod distinct;
mod error;
mod estimate;
mod findings;
mod interrupted;
mod known;
mod limits;
mod liveness;
mod mapped_steps;
mod options;
#[cfg(feature = "stateright")]
pub mod oracle;
pub(crate) mod order;
mod outline;
pub(crate) mod packed;
pub(crate) mod paused;
mod peers;
mod pending;
pub(crate) mod reach;
mod recovery;
mod reduction;
pub mod reference;
mod results;
mod rows;
mod threads;
mod timer_order;
mod transition_batch;
mod transition_search;
mod transition_worker;

use crate::explore::findings::explore_with;
use crate::explore::liveness::separate_search::add_liveness;
use crate::explore::transition_search::TransitionSearch;
use crate::observer::Observer;
use crate::protocol::{Protocol, Step};
use crate::scenario::OrderUse;
use crate::scenario::Scenario;
use crate::scenario::facts::Reduction;
use crate::scenario::verdict::{Evidence, Omission};
use crate::system::replay::{Replay, prefix, replay};
use crate::system::untyped::{AnyScenario, typed_steps};

pub(crate) use distinct::add_counterexamples;
pub(crate) use reduction::reducible_part;

pub use error::{ExploreError, InvalidOptions, ReachError};
pub use estimate::estimate;
pub use limits::{Fingerprint, Limits};
pub use options::ExploreOptions;
pub use peers::Peers;
pub use results::{Exploration, Found, ObsoleteMessages, SearchStats, Symmetry};

/// Checks a scenario on every schedule within its bounds.
///
/// The counterexample for each invariant is a shortest one. The search covers the same behaviour as
/// [`reference::explore`], much faster.
///
/// States are compared exactly, unless [`Limits::fingerprint`] is set and states are wider than a
/// fingerprint. The verdict then gives the probability that a state was missed.
///
/// # Errors
/// Returns an error if:
///
/// - the scenario is invalid, or its prefix cannot happen;
/// - [`Limits::only`] names an invariant that the scenario does not have;
/// - [`ExploreOptions::reference`] is combined with fingerprints;
/// - a checkpoint or another worker belongs to a different search.
#[doc(alias = "model_check", alias = "bfs")]
pub fn explore<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration<P>, ExploreError> {
    ExploreOptions::from(limits.clone()).explore(scenario, observer)
}

/// Validates the names in `limits`, and searches until the end or an interrupt.
fn explore_erased(
    scenario: &AnyScenario,
    limits: &Limits,
    reduce: bool,
    observer: &mut dyn Observer,
) -> Result<Exploration, ExploreError> {
    if let Some(only) = &limits.only {
        scenario.require_property(only).map_err(InvalidOptions)?;
    }
    scenario.nodes_named(&limits.symmetric).map_err(InvalidOptions)?;

    let limits = &known::restrict(limits.for_protocol(&scenario.protocol), scenario);
    if !reduce && reduction::qualify(scenario, limits).is_ok() {
        observer.could_reduce();
    }

    let search = |observer: &mut dyn Observer| {
        timer_order::explore(scenario, limits, observer, &|scenario, limits, observer| {
            let reduce = reduce && scenario.variant.timer_order != OrderUse::Enforced;
            run_best_search(scenario, limits, reduce, observer)
        })
    };
    // A checkpoint, or another worker, needs the search to end between two batches.
    if limits.needs_packed_search() {
        search(observer)
    } else {
        interrupted::or_interrupted(observer, search)
    }
}

/// Returns the violation that a valid scenario's prefix has by itself, and otherwise `error`.
fn violation_in_prefix(
    scenario: &AnyScenario,
    error: ExploreError,
) -> Result<Exploration, ExploreError> {
    match error {
        ExploreError::InvalidScenario(_) => {
            broken_prefix(scenario).filter(|explored| !explored.found.is_empty()).ok_or(error)
        }
        _ => Err(error),
    }
}

/// Returns the result of a valid scenario whose prefix violates an invariant or cannot happen.
fn broken_prefix(scenario: &AnyScenario) -> Option<Exploration> {
    let (_, steps) = scenario.prefix.as_ref()?;
    scenario.check_settings().ok()?;
    let reason = prefix(scenario).err()?;

    let omission = Omission::Unchecked(format!("the handlers do not follow the script: {reason}"));
    let covered = "nothing after the prefix".to_string();
    let mut explored = Exploration::from_evidence(Evidence {
        omitted: vec![omission],
        covered,
        ..Evidence::default()
    });

    if let Replay::Breaks { steps: length, violation } = replay(scenario, steps, None) {
        explored.amend(|evidence| evidence.violation = Some(violation.clone()));
        let trace = steps[..length].to_vec();
        explored.found.push(Found::of(&violation, trace));
        explored.begun_at = length;
    }
    Some(explored)
}

/// Runs the fastest search that suits the scenario and the limits.
fn run_best_search(
    scenario: &AnyScenario,
    limits: &Limits,
    reduce: bool,
    observer: &mut dyn Observer,
) -> Result<Exploration, ExploreError> {
    if scenario.has_outline() && (limits.coverage || limits.needs_packed_search()) {
        return outline::explore_after_one_run(scenario, limits, observer, &|after, observer| {
            run_best_search(after, limits, false, observer)
        });
    }

    // After an error here, the general search takes over.
    if transition_search::is_used(scenario, limits)
        && let Ok(mut explored) = explore_with::<TransitionSearch<'_>>(scenario, limits, observer)
    {
        if reduce && let Err(reason) = reduction::qualify(scenario, limits) {
            explored.set_reduction(Reduction::NotApplied(reason.to_string()));
        }
        return Ok(explored);
    }

    let search = if limits.needs_packed_search() { packed::large::explore } else { packed_search };
    let mut explored = search(scenario, limits, reduce, observer)?;
    add_liveness(scenario, limits, &mut explored, observer);
    Ok(explored)
}

/// Runs the fast search, and records an omission if the declared symmetry was not proved.
fn packed_search(
    scenario: &AnyScenario,
    limits: &Limits,
    reduce: bool,
    observer: &mut dyn Observer,
) -> Result<Exploration, ExploreError> {
    let search = if reduce { reduction::explore } else { packed::explore };
    let mut explored = search(scenario, limits, observer)?;

    if !limits.symmetric.is_empty()
        && explored.verdict.holds()
        && !matches!(explored.searched.symmetry, Symmetry::Found { .. })
    {
        let reason = match &explored.searched.symmetry {
            Symmetry::None { why: reason } => reason,
            Symmetry::Unsought | Symmetry::Found { .. } => {
                "this search does not use symmetry reduction"
            }
        };
        let omission = Omission::Symmetry(reason.to_string());
        explored.amend(|evidence| evidence.omitted.push(omission));
    }
    Ok(explored)
}

/// Returns a run that follows a scenario's [outline](Scenario::outline), including its prefix. Use it
/// to construct an example for [`explain::render`](crate::explain::render) to render.
///
/// It takes one shortest path from each waypoint to the next, so it can end in a dead end that a check
/// would avoid.
///
/// # Errors
/// Returns an error if the scenario is invalid or a waypoint is not reached.
#[doc(alias = "path")]
pub fn path_to<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Step<P>>, ReachError> {
    let limits = &limits.for_protocol(&scenario.protocol);
    Ok(typed_steps(&outline::path(&scenario.erased(), limits, observer)?))
}

/// Returns a shortest run that reaches the named goal, as `splitbrain reach` does.
///
/// The run begins with the scenario's prefix, or with the part of it that reaches the goal.
/// Invariants are not checked.
///
/// # Errors
/// Returns an error if the scenario is invalid, has no such goal, or does not reach it
/// within its bounds and `limits`.
#[doc(alias = "witness")]
pub fn reach<P: Protocol>(
    scenario: &Scenario<P>,
    goal: &str,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Step<P>>, ReachError> {
    let limits = limits.for_auxiliary_search();
    let mut search = |derived| explore_erased(&derived, &limits, false, observer);
    Ok(typed_steps(&reach::reach(&scenario.erased(), goal, &mut search)?))
}

/// Returns up to `max` distinct counterexamples to an invariant, each with a shortest trace.
///
/// Two counterexamples are distinct if their reasons differ in more than numbers and node names, or
/// if they contain different kinds of message, timer, action, input or fault. One is left out if a
/// shorter one has the same reason and a subset of its kinds of step.
///
/// The search stores whole states, like [`reference`](mod@reference), and stops at `limits`.
///
/// # Errors
/// Returns an error if the scenario is invalid or has no such invariant.
#[doc(alias = "counterexamples")]
pub fn distinct_counterexamples<P: Protocol>(
    scenario: &Scenario<P>,
    invariant: &str,
    max: usize,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Found<P>>, ExploreError> {
    let (found, _) = distinct::distinct_counterexamples(
        &scenario.erased(),
        invariant,
        None,
        max,
        limits,
        observer,
    )?;
    Ok(found.into_iter().map(|found| found.map_steps(typed_steps)).collect())
}
