//! Finds invariants that may hold vacuously, because the check gave them nothing to examine.

use crate::protocol::Protocol;
use crate::scenario::Scenario;
use crate::scenario::invariant::{InvariantKind, Watch};
use crate::system::situation::first_watches;

/// Tracks the monitors that are still in their initial state, by index among the history
/// invariants.
#[derive(Debug)]
pub(crate) struct Unmoved<P: Protocol> {
    first: Vec<Watch<P>>,
    pub(crate) left: Vec<usize>,
}

impl<P: Protocol> Unmoved<P> {
    /// Starts with every monitor that has state.
    pub(crate) fn first(scenario: &Scenario<P>) -> Unmoved<P> {
        let first = first_watches(scenario);
        let left = (0..first.len()).filter(|&at| first[at].monitor.remembers()).collect();
        Unmoved { first, left }
    }

    /// Removes the monitors that have left their initial state, or observed a visible action. A
    /// refinement mapping counts as moved only when its abstract state changes, which
    /// [`remove`](Self::remove) records.
    pub(crate) fn look(&mut self, watches: &[Watch<P>]) {
        let first = &self.first;
        self.left.retain(|&at| {
            !watches[at].monitor.has_seen_action()
                && (watches[at] == first[at] || first[at].monitor.maps_states())
        });
    }

    /// Removes these monitors.
    pub(crate) fn remove(&mut self, moved: &[usize]) {
        self.left.retain(|at| !moved.contains(at));
    }
}

/// Returns warnings about what may not have been tested. `unmoved` lists the monitors that never
/// changed. `came_to_rest` is whether a delivery ever made the system quiescent.
pub(crate) fn untested<P: Protocol>(
    scenario: &Scenario<P>,
    unmoved: &[usize],
    came_to_rest: bool,
) -> Vec<String> {
    let mut untested = Vec::new();
    if scenario.invariants.is_empty() {
        untested.push("there is no invariant: only goals and panics were checked".to_string());
    }
    // A refinement that never moves makes the verdict vacuous, like a goal that is never reached.
    let refines = |name| scenario.find_invariant(name).is_some_and(|it| it.refinement().is_some());
    if scenario.goals.is_empty()
        && scenario.storm.progress.is_none()
        && !scenario.histories().any(refines)
        && !scenario.has_invariant(InvariantKind::Temporal)
    {
        let hint =
            "there is no goal: a protocol that does nothing would pass, too (Scenario::goal)";
        untested.push(hint.to_string());
    }
    let idle = scenario.histories().enumerate().filter(|(at, _)| unmoved.contains(at));
    let idle: Vec<&str> = idle.map(|(_, name)| name).filter(|name| !refines(name)).collect();
    match &idle[..] {
        [] => {}
        [one] => untested.push(format!("perhaps not tested: {one} (its monitor recorded nothing)")),
        several => untested.push(format!(
            "perhaps not tested: {} (their monitors recorded nothing)",
            several.join(", ")
        )),
    }
    if let Some(name) = scenario.waits_for_quiet().filter(|_| !came_to_rest) {
        untested.push(format!(
            "{name} is checked only in quiescent states, and no delivery led to a new one"
        ));
    }
    untested
}
