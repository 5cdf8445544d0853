//! Decides whether a search can be reduced, and runs the full one otherwise. The rules themselves
//! are in [`packed::reduced`].

mod race;
mod unordered;
mod witnesses;

use crate::explore::error::{ExploreError, Fallback};
use crate::explore::packed::reduced::Rules;
use crate::explore::{Exploration, Limits, packed};
use crate::observer::Observer;
use crate::protocol::{Links, Protocol};
use crate::scenario::InvariantKind;
use crate::scenario::facts::{Note, Reduction};
use crate::scenario::invariant::GoalCondition;
use crate::system::untyped::{AnyInvariant, AnyScenario};

/// The full search first tries this many states. So no rule delays a shallow violation, and its
/// trace is a shortest one.
const SHALLOW_STATES: usize = 2_000;

const ENDED_FIRST: &str = "the full search ended first";

/// Explores a scenario with the reductions that apply to it.
pub(super) fn explore(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, ExploreError> {
    let reduced = qualify(scenario, limits).and_then(|()| {
        scenario.check_settings()?;
        // Only invariants that `Limits::only` leaves out can need the full search.
        let is_kept = |invariant: &AnyInvariant| needs_full_search(scenario, invariant).is_none();
        let mut reducible = scenario.clone();
        reducible.retain_invariants(is_kept);
        let mut explored = try_reduced(&reducible, limits, observer)?;
        for AnyInvariant { name, .. } in scenario.invariants.iter().filter(|one| !is_kept(one)) {
            explored.facts.caveats.push(Note::Detail(format!("`{name}` was not checked")));
        }
        explored.derive();
        Ok(explored)
    });
    reduced.or_else(|reason| {
        Ok(not_reduced(scenario, packed::explore(scenario, limits, observer)?, &reason.to_string()))
    })
}

/// Returns the scenario with only the invariants that a reduced search checks, if it qualifies then.
pub(crate) fn reducible_part(scenario: &AnyScenario, limits: &Limits) -> Option<AnyScenario> {
    let mut part = scenario.clone();
    part.retain_invariants(|invariant| needs_full_search(scenario, invariant).is_none());
    qualify(&part, limits).is_ok().then_some(part)
}

/// Explores a scenario that qualifies. The error says why the full search is needed after all.
fn try_reduced(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, Fallback> {
    // A search for all violations only needs to learn whether any step is possible.
    let shallow_states = if limits.all_invariants { 2 } else { SHALLOW_STATES };
    let states = Some(limits.states.unwrap_or(usize::MAX).min(shallow_states));
    let shallow_limits = Limits { states, ..limits.for_auxiliary_search() };
    let shallow = packed::explore(scenario, &shallow_limits, observer)?;
    let as_set_links = scenario.links != Links::Set;
    if has_target(&shallow, limits) || shallow.exhausted && as_set_links {
        return Ok(not_reduced(scenario, shallow, ENDED_FIRST));
    }
    let without_lazy = reads_several_nodes(scenario);
    let rules = if without_lazy.is_some() { Rules::Eager } else { Rules::EagerAndLazy };
    let search = if as_set_links { unordered::explore } else { packed::explore_reduced };
    let mut explored = search(scenario, limits, rules, observer)?;
    if let Some(&Reduction::Applied { gave_up_lazy, .. }) = explored.reduction() {
        explored.set_reduction(Reduction::Applied { without_lazy, as_set_links, gave_up_lazy });
    }
    Ok(explored)
}

/// Returns whether a search has found the violation that ends it.
fn has_target(explored: &Exploration, limits: &Limits) -> bool {
    explored.found.iter().any(|found| match &limits.only {
        Some(only) => found.invariant == *only,
        None => !limits.all_invariants,
    })
}

fn not_reduced(scenario: &AnyScenario, mut full: Exploration, reason: &str) -> Exploration {
    full.set_reduction(Reduction::NotApplied(scenario.with_node_names(reason)));
    full
}

/// Checks the conditions that are known before the search. The error names one that fails.
pub(super) fn qualify(scenario: &AnyScenario, limits: &Limits) -> Result<(), Fallback> {
    let protocol = &scenario.protocol;
    let runtime = protocol.runtime();
    let obstacles = [
        (protocol.as_transitions().is_some(), "a transition system has no messages"),
        (
            runtime.kind().needs_one_thread() || runtime.learns().is_some(),
            "the nodes run services or programs",
        ),
        (scenario.links == Links::Fifo, "the links are FIFO"),
        (scenario.depth.is_some(), "a depth bound counts every step"),
        (scenario.has_outline(), "an outline depends on the order of steps"),
        (!scenario.timing_assumptions.is_empty(), "timers wait for messages in flight"),
        (scenario.has_global_constraint(), "the state constraint reads messages in flight"),
        (scenario.guard_reads_messages(), "clients depend on messages in flight"),
        (scenario.has_waiting_scripts(), "clients wait for their answers"),
        (!protocol.set_aside().is_empty(), "a known violation could hide another"),
        (limits.reference, "the reference search takes every step"),
        (limits.coverage, "coverage counts every step"),
        (limits.fingerprint.is_some(), "fingerprints were requested"),
        (!limits.symmetric.is_empty(), "symmetry is checked at every step"),
        (limits.peers.is_some(), "the search runs on several machines"),
    ];
    if let Some((_, reason)) = obstacles.iter().find(|(applies, _)| *applies) {
        return Err(Fallback::unsupported(*reason));
    }
    for invariant in &scenario.invariants {
        if limits.only.as_ref().is_none_or(|only| only == invariant.name)
            && let Some(reason) = needs_full_search(scenario, invariant)
        {
            return Err(Fallback::unsupported(format!(
                "`{}` {reason} (--only can select another invariant)",
                invariant.name
            )));
        }
    }
    Ok(())
}

fn needs_full_search(scenario: &AnyScenario, invariant: &AnyInvariant) -> Option<&'static str> {
    let is_set = scenario.links == Links::Set;
    match invariant.kind() {
        InvariantKind::Node | InvariantKind::Nodes | InvariantKind::Tracking => None,
        // It loses the messages in flight, and so reads only the nodes.
        InvariantKind::Converges if is_set && scenario.allows_implicit_loss() => None,
        InvariantKind::Converges | InvariantKind::Recovers => Some("checks recovery"),
        InvariantKind::World => Some("reads messages in flight"),
        InvariantKind::Quiescent => Some("applies to quiescent states"),
        InvariantKind::Temporal => Some("checks liveness"),
        // A refinement is vacuous unless it observes an action, which set links could add.
        InvariantKind::History => {
            let refinement = invariant.refinement()?;
            (refinement.maps_states() || !is_set).then_some("checks a refinement")
        }
    }
}

/// Returns what reads several nodes at once, or another node than the one that takes a step.
fn reads_several_nodes(scenario: &AnyScenario) -> Option<String> {
    let invariant = scenario.invariants.iter().find(|invariant| match invariant.kind() {
        InvariantKind::Node | InvariantKind::History => false,
        InvariantKind::Tracking => invariant.checks_monitor(),
        _ => true,
    });
    let goal = scenario.goals.iter().find(|goal| matches!(goal.condition, GoalCondition::Nodes(_)));
    let name = invariant.map(|invariant| invariant.name).or(goal.map(|goal| goal.name));
    let guard = scenario.input_guards.first().map(|_| "the input guard".to_string());
    name.map(|name| format!("`{name}`")).or(guard)
}
