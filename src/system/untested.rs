//! Finds invariants that may hold vacuously, because the check gave them nothing to examine.

use std::collections::BTreeSet;

use crate::protocol::Protocol;
use crate::protocol::adapters::usage::AdapterUse;
use crate::scenario::facts::Note;
use crate::scenario::verdict::Evidence;
use crate::scenario::{InvariantKind, MonitorState, RefinementKind, Scenario};
use crate::system::refinement::is_safety_only;
use crate::system::search_state::initial_monitors;
use crate::system::search_tree::{ReachedBy, SearchTree};
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep};
use crate::system::{CheckedBy, SearchState, Start};

/// Tracks the monitors that are still in their initial state, by index among the history
/// invariants.
#[derive(Clone, Debug)]
pub(crate) struct UnchangedMonitors<P: Protocol> {
    initial: std::sync::Arc<[MonitorState<P>]>,
    pub(crate) indices: Vec<usize>,
}

impl<P: Protocol> UnchangedMonitors<P> {
    /// Starts with every monitor that has state.
    pub(crate) fn initial(scenario: &Scenario<P>) -> UnchangedMonitors<P> {
        let initial = initial_monitors(scenario);
        let indices =
            (0..initial.len()).filter(|&index| initial[index].monitor.is_stateful()).collect();
        UnchangedMonitors { initial: initial.into(), indices }
    }

    /// Removes the monitors that have left their initial state, or observed a visible action. A
    /// refinement mapping counts as moved only when its abstract state changes, which
    /// [`remove`](Self::remove) records.
    pub(crate) fn update(&mut self, monitors: &[MonitorState<P>]) {
        let initial = &self.initial;
        self.indices.retain(|&index| {
            !monitors[index].monitor.has_seen_action()
                && (monitors[index] == initial[index] || initial[index].monitor.maps_states())
        });
    }

    /// Removes these monitors.
    pub(crate) fn remove(&mut self, changed: &[usize]) {
        self.indices.retain(|index| !changed.contains(index));
    }
}

/// Returns those of the `monitors` that are checked if `only` names an invariant.
pub(crate) fn checked_monitors(
    scenario: &AnyScenario,
    monitors: &[usize],
    only: Option<&str>,
) -> Vec<usize> {
    let is_checked = |at: &usize| only.is_none_or(|only| scenario.monitor_index(only) == Some(*at));
    monitors.iter().copied().filter(is_checked).collect()
}

/// Returns warnings about what may not have been tested. `unchanged` lists the monitors that never
/// changed. `was_quiescent` is whether a delivery ever made the system quiescent.
pub(crate) fn untested<P: Protocol>(
    scenario: &Scenario<P>,
    unchanged: &[usize],
    was_quiescent: bool,
) -> Vec<Note> {
    let mut untested = Vec::new();
    if scenario.invariants.is_empty() {
        untested.push(Note::NoInvariant);
    }
    // A refinement that never moves makes the verdict vacuous, like a goal that is never reached.
    let refines =
        |name| scenario.find_invariant(name).is_some_and(|found| found.refinement().is_some());
    if scenario.goals.is_empty()
        && scenario.simulation.progress.is_none()
        && !scenario.history_names().any(refines)
        && !scenario.has_invariant(InvariantKind::Temporal)
    {
        untested.push(Note::NoGoal);
    }
    let idle = scenario.history_names().enumerate().filter(|(index, _)| unchanged.contains(index));
    let idle: Vec<&str> = idle.map(|(_, name)| name).filter(|name| !refines(name)).collect();
    untested.extend((!idle.is_empty()).then_some(Note::IdleMonitors(idle)));
    untested.extend(
        scenario.quiescent_invariant().filter(|_| !was_quiescent).map(Note::NeverQuiescent),
    );
    untested
}

/// Adds the [`caveats`] to `evidence`. A refinement whose monitor is in `unchanged`
/// never changed its abstract state, which makes the verdict vacuous. So does a `responds`
/// invariant that never opened an obligation.
pub(crate) fn qualify(
    scenario: &AnyScenario,
    by: CheckedBy,
    unchanged: &[usize],
    evidence: &mut Evidence,
) {
    let monitors = scenario.invariants.iter().filter(|invariant| invariant.has_monitor());
    for (index, invariant) in monitors.enumerate() {
        let name = invariant.name;
        if unchanged.contains(&index) && invariant.responses.is_some() {
            evidence.unreached.push(format!("a step that opens an obligation of `{name}`"));
        } else if unchanged.contains(&index) && invariant.refinement().is_some() {
            evidence.unreached.push(format!("a step that changes the abstract state of `{name}`"));
        }
    }
    for caveat in caveats(scenario, by) {
        evidence.covered += &format!("; {caveat}");
    }
}

/// Returns what a search has assumed about state keys and the wrappers of adapters.
pub(crate) fn key_caveats(scenario: &AnyScenario) -> Vec<Note> {
    let usage = scenario.protocol.usage();
    let keys = [
        (AdapterUse::CustomKey, "Keyed::by; Scenario::assert_keys tests that"),
        (AdapterUse::MachineKey, "Machine::state_key; Scenario::assert_keys tests that"),
    ];
    let keys =
        keys.into_iter().filter(|(used, _)| usage.has(*used)).map(|(_, why)| why.to_string());
    let of_system = scenario.protocol.as_transitions().and_then(|system| system.key_reason());

    let mut caveats = Vec::from_iter(of_system.into_iter().chain(keys).map(Note::StateKey));
    caveats.extend(usage.has(AdapterUse::DebugKey).then_some(Note::DebugKey));
    let is_stopped = usage.has(AdapterUse::ClockRead) && !usage.has(AdapterUse::ClockSet);
    caveats.extend(is_stopped.then_some(Note::StoppedClock));
    caveats.extend(usage.has(AdapterUse::UnknownLife).then_some(Note::SharedEntropy));
    caveats
}

/// Returns what a verdict must state about state keys, refinements and liveness.
pub(crate) fn caveats(scenario: &AnyScenario, by: CheckedBy) -> Vec<Note> {
    let mut caveats = Vec::new();
    if by == CheckedBy::Exploration {
        caveats.extend(key_caveats(scenario));
    }
    for invariant in &scenario.invariants {
        let name = invariant.name;
        caveats.extend(is_safety_only(scenario, invariant, by).then_some(Note::SafetyOnly(name)));
        let maps_states = invariant.refinement().is_some_and(RefinementKind::maps_states);
        if by == CheckedBy::Exploration && maps_states && scenario.nodes > 1 {
            let note = format!("`{name}`: its mapping turns off symmetry reduction and sleep sets");
            caveats.push(Note::Detail(note));
        }
    }
    let recovers = scenario.has_invariant(InvariantKind::Recovers)
        || scenario.has_invariant(InvariantKind::Converges);
    caveats.extend((recovers && scenario.assumes_restarts()).then_some(Note::NodesRestart));
    caveats
}

/// Names what a check has not reached if messages never stop, and an invariant needs them to. A
/// simulated run can check `converges` at its end instead.
pub(crate) fn missed_by_livelock(scenario: &AnyScenario, by: CheckedBy) -> Option<String> {
    let needs_quiescence = |invariant: &&AnyInvariant| match invariant.convergence_rules() {
        Some(rules) => by == CheckedBy::Exploration && !rules.loses_all(scenario),
        None => invariant.kind() == InvariantKind::Quiescent,
    };
    let name = scenario.invariants.iter().find(needs_quiescence)?.name;
    Some(format!("a quiescent state after a delivery, where `{name}` is checked (a livelock?)"))
}

/// The most states in which [`returns_to_quiescence`] looks for its step.
const MAX_STATES: usize = 20_000;

/// Looks for a step after `prefix`, other than a crash, that makes the system quiescent.
///
/// A search notices such a step only if it leads to a new state. This distinguishes a livelock from
/// a protocol that always returns to a known state, such as its initial one.
pub(crate) fn returns_to_quiescence(scenario: &AnyScenario, prefix: &[AnyStep]) -> bool {
    let starts = match prefix {
        [] => Start::all(scenario).into_iter().map(|start| start.state).collect(),
        _ => vec![SearchState::after_trace(scenario, prefix).0],
    };
    let mut tree = SearchTree::default();
    for state in starts {
        tree.add(state, ReachedBy::Prefix(Vec::new()));
    }
    let mut out = scenario.outbox();
    let (mut current, mut returns) = (0, false);
    while !returns && current < tree.len() {
        let state = tree.state(current).clone();
        if scenario.depth.is_some_and(|max| tree.path_to(current).len() >= max as usize) {
            break;
        }
        let is_busy = !state.world.is_idle(scenario);
        for step in state.acts(scenario, &mut BTreeSet::new()) {
            state.outcomes(scenario, &step, &mut out, |step, next, _| {
                let is_up = next.world.nodes[step.node.index()].up;
                returns |= is_busy && is_up && next.world.is_idle(scenario);
                if tree.len() < MAX_STATES && scenario.includes(&next.world) {
                    tree.add(next, ReachedBy::Step(current, step));
                }
            });
        }
        current += 1;
    }
    returns
}
