//! Finds invariants that may hold vacuously, because the check gave them nothing to examine.

use crate::facts::Note;
use crate::protocol::Protocol;
use crate::scenario::{InvariantKind, MonitorState, Scenario};
use crate::system::search_state::initial_monitors;

/// Tracks the monitors that are still in their initial state, by index among the history
/// invariants.
#[derive(Debug)]
pub(crate) struct UnchangedMonitors<P: Protocol> {
    initial: Vec<MonitorState<P>>,
    pub(crate) indices: Vec<usize>,
}

impl<P: Protocol> UnchangedMonitors<P> {
    /// Starts with every monitor that has state.
    pub(crate) fn initial(scenario: &Scenario<P>) -> UnchangedMonitors<P> {
        let initial = initial_monitors(scenario);
        let indices =
            (0..initial.len()).filter(|&index| initial[index].monitor.is_stateful()).collect();
        UnchangedMonitors { initial, indices }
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
        && scenario.storm.progress.is_none()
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
