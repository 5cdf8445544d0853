//! The notes that qualify a pass: what its scenario lacks, and what it has assumed.

use crate::protocol::Protocol;
use crate::protocol::adapters::usage::AdapterUse;
use crate::scenario::facts::Note;
use crate::scenario::{InvariantKind, RefinementKind};
use crate::system::CheckedBy;
use crate::system::refinement::is_safety_only;
use crate::system::untyped::AnyScenario;

/// Returns notes on a scenario without invariants or goals. `was_quiescent` is whether a delivery ever
/// made the system quiescent.
pub(crate) fn weaknesses(scenario: &AnyScenario, was_quiescent: bool) -> Vec<Note> {
    let mut notes = Vec::new();
    if scenario.invariants.is_empty() {
        notes.push(Note::NoInvariant);
    }

    // A refinement that never moves makes the verdict vacuous, like a goal that is never reached.
    if scenario.goals.is_empty()
        && scenario.simulation.progress.is_none()
        && scenario.invariants.iter().all(|invariant| invariant.refinement().is_none())
        && !scenario.has_invariant(InvariantKind::Temporal)
    {
        notes.push(Note::NoGoal);
    }

    if !was_quiescent {
        notes.extend(scenario.quiescent_invariant().map(Note::NeverQuiescent));
    }
    notes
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
