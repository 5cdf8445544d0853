//! Tracks the properties whose subject has not occurred.

use std::sync::Arc;

use crate::protocol::Protocol;
use crate::scenario::missed::{Missed, Subject};
use crate::scenario::{MonitorState, Scenario};
use crate::system::search_state::initial_monitors;
use crate::system::untyped::AnyScenario;

/// The monitors that have not seen their subject, by index among the history invariants.
#[derive(Clone, Debug)]
pub(crate) struct UnchangedMonitors<P: Protocol> {
    /// By monitor: its initial state, if any other shows that the subject has occurred.
    initial: Arc<[Option<MonitorState<P>>]>,
    pub(crate) indices: Vec<usize>,
}

impl<P: Protocol> UnchangedMonitors<P> {
    /// Starts with every monitor that can show its subject.
    pub(crate) fn initial(scenario: &Scenario<P>) -> UnchangedMonitors<P> {
        let (mut initial, mut indices) = (Vec::new(), Vec::new());
        for (index, state) in initial_monitors(scenario).into_iter().enumerate() {
            let monitor = &state.monitor;
            let reports = monitor.subject().is_some_and(|subject| subject != Subject::Record);
            if reports || monitor.is_stateful() {
                indices.push(index);
            }
            initial.push((!reports && !monitor.maps_states()).then_some(state));
        }
        UnchangedMonitors { initial: initial.into(), indices }
    }

    /// Removes the monitors that have seen their subject. That of a refinement mapping is a change of
    /// its abstract state, which [`remove`](Self::remove) records.
    pub(crate) fn update(&mut self, monitors: &[MonitorState<P>]) {
        let initial = &self.initial;
        self.indices.retain(|&index| {
            !monitors[index].monitor.has_seen_action()
                && initial[index].as_ref().is_none_or(|initial| monitors[index] == *initial)
        });
    }

    /// Removes these monitors.
    pub(crate) fn remove(&mut self, changed: &[usize]) {
        self.indices.retain(|index| !changed.contains(index));
    }
}

/// Returns the subjects of the `unchanged` monitors, for the property `only` or for all.
pub(crate) fn missed_subjects(
    scenario: &AnyScenario,
    unchanged: &[usize],
    only: Option<&str>,
) -> Vec<Missed> {
    let mut missed = Vec::new();
    let with_monitor = scenario.invariants.iter().filter(|invariant| invariant.has_monitor());
    for (index, invariant) in with_monitor.enumerate() {
        if unchanged.contains(&index)
            && only.is_none_or(|only| only == invariant.name)
            && let Some(subject) = invariant.subject()
        {
            missed.push(Missed::Subject { property: invariant.name, subject });
        }
    }
    missed
}
