//! Finds a livelock that keeps an invariant on quiescent states from being checked.

use std::collections::BTreeSet;

use crate::scenario::InvariantKind;
use crate::scenario::missed::Missed;
use crate::system::search_tree::{ReachedBy, SearchTree};
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep};
use crate::system::{CheckedBy, SearchState, Start};

/// Names what a check has not reached if messages never stop, and an invariant needs them to. A
/// simulated run can check `converges` at its end instead.
pub(crate) fn missed_by_livelock(scenario: &AnyScenario, by: CheckedBy) -> Option<Missed> {
    let needs_quiescence = |invariant: &&AnyInvariant| match invariant.convergence_rules() {
        Some(rules) => by == CheckedBy::Exploration && !rules.loses_all(scenario),
        None => invariant.kind() == InvariantKind::Quiescent,
    };
    let name = scenario.invariants.iter().find(needs_quiescence)?.name;
    let state =
        format!("a quiescent state after a delivery, where `{name}` is checked (a livelock?)");
    Some(Missed::Other(state))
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
