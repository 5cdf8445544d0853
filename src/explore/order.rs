//! Reorders a trace to switch between nodes as rarely as possible, which makes it easier to read.
//!
//! Steps at different nodes often commute. This module considers every interleaving that keeps the
//! order of each node's steps, stays within the bounds, and violates the same invariant. The one
//! with the fewest switches is called the *steadiest*.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::protocol::{NodeId, Protocol, step};
use crate::scenario::{MonitorState, NO_PANIC, Violation};
use crate::system::replay::{replayed, step_in_place};
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep};
use crate::system::{LastStep, Replay, SearchState};
use crate::util::lists::{SharedSort, collect_by_insert};

/// The number of states up to which the search is exhaustive. After that, it keeps only the `BEAM_WIDTH`
/// steadiest in each layer.
const MAX_EXHAUSTIVE: usize = 20_000;
const BEAM_WIDTH: usize = 100;

/// Longer traces keep their order, because the work grows with the square of the length.
const MAX_TRACE_LEN: usize = 2_000;

/// The number of node switches on a path, and the node of each step. The least value is the
/// steadiest; ties go to lower node ids.
type Schedule = (usize, Vec<NodeId>);

/// The number of steps taken by each node, and the monitors. The former determines the rest of the
/// state.
type LayerKey = (Vec<usize>, Arc<Vec<MonitorState<AnyProtocol>>>);

/// Returns the steadiest order of a counterexample, with its violation. Among equally steady
/// orders, prefers one with the same reason as `original`.
///
/// The first `fixed` steps stay in place. Returns `None` if no violating order was found that is at
/// least as steady as `trace`.
pub(crate) fn minimize_switches(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    fixed: usize,
    original: &Violation,
) -> Option<(Vec<AnyStep>, Violation)> {
    let (prefix, rest) = trace.split_at(fixed);
    let steps_of = |node| rest.iter().filter(move |step| step.node == node).cloned().collect();
    let per_node: Vec<Vec<AnyStep>> = scenario.node_ids().map(steps_of).collect();
    if rest.len() > MAX_TRACE_LEN || per_node.iter().filter(|steps| !steps.is_empty()).count() < 2 {
        return None;
    }
    let scenario = &with_only_invariant(scenario, &original.invariant);
    let order =
        best_schedule(scenario, &per_node, SearchState::after_trace(scenario, prefix).0, original)?;
    let mut per_node: Vec<_> = per_node.into_iter().map(Vec::into_iter).collect();
    let steps = order.into_iter().filter_map(|node| per_node[node.index()].next());
    let steps: Vec<AnyStep> = steps.collect();
    if switches(&steps) > switches(rest) {
        return None;
    }
    let trace = [prefix, &steps].concat();
    match replayed(scenario, &trace, Some(&original.invariant)) {
        Replay::Breaks { steps, violation } if steps == trace.len() => Some((trace, violation)),
        _ => None,
    }
}

/// Returns the number of node switches.
fn switches<P: Protocol>(steps: &[step::Step<P>]) -> usize {
    steps.windows(2).filter(|pair| pair[0].node != pair[1].node).count()
}

/// Returns the scenario with only the named invariant.
fn with_only_invariant(scenario: &AnyScenario, invariant: &str) -> AnyScenario {
    let mut scenario = scenario.clone();
    scenario.retain_invariants(|one| one.name == invariant);
    if invariant != NO_PANIC {
        scenario.goals.clear();
    }
    scenario
}

/// Searches the interleavings layer by layer. For each state and last node, only the steadiest path
/// can begin the steadiest order, so the others are dropped.
fn best_schedule(
    scenario: &AnyScenario,
    per_node: &[Vec<AnyStep>],
    first: SearchState,
    original: &Violation,
) -> Option<Vec<NodeId>> {
    let mut out = scenario.outbox();
    let start = (vec![0; per_node.len()], Arc::clone(&first.watches));
    let mut layer = BTreeMap::new();
    layer.insert(start, (first, vec![(0, Vec::new())]));
    let mut seen = 0;
    let mut best = None::<(usize, bool, Vec<NodeId>)>;
    while best.is_none() && !layer.is_empty() {
        seen += layer.len();
        if seen > MAX_EXHAUSTIVE {
            let mut kept: Vec<_> = layer.into_iter().collect();
            kept.shared_sort_by(|(_, (_, one)), (_, (_, other))| {
                one.iter().min().cmp(&other.iter().min())
            });
            kept.truncate(BEAM_WIDTH);
            layer = collect_by_insert(kept);
        }
        let mut next: BTreeMap<LayerKey, (SearchState, Vec<Schedule>)> = BTreeMap::new();
        for ((taken, _), (state, paths)) in layer {
            let acts = state.acts(scenario, &mut Default::default());
            for (node, steps) in scenario.node_ids().zip(per_node) {
                let Some(step) = steps.get(taken[node.index()]) else { continue };
                let mut successor = state.clone();
                if !acts.iter().any(|act| act.node == node && act.act == step.act) {
                    continue;
                }
                let Ok(panic) = step_in_place(scenario, &mut successor, step, &mut out) else {
                    continue;
                };
                let path = paths.iter().map(|path| extended(path, node)).min().expect("a path");
                let last = LastStep::at(node, panic.as_ref());
                if let Some(found) = successor.failure(scenario, last, Some(&original.invariant)) {
                    let path = (path.0, found.reason != original.reason, path.1);
                    best = best.into_iter().chain([path]).min();
                } else if successor.panicked.is_none() && scenario.includes(&successor.world) {
                    let mut taken = taken.clone();
                    taken[node.index()] += 1;
                    let key = (taken, Arc::clone(&successor.watches));
                    let (_, paths) = next.entry(key).or_insert((successor, Vec::new()));
                    match paths.iter_mut().find(|(_, nodes)| nodes.last() == Some(&node)) {
                        Some(known) => *known = path.min(known.clone()),
                        None => paths.push(path),
                    }
                }
            }
        }
        layer = next;
    }
    best.map(|(.., nodes)| nodes)
}

/// Extends a path by a step of `node`.
fn extended((switches, nodes): &Schedule, node: NodeId) -> Schedule {
    let switches = switches + usize::from(nodes.last().is_some_and(|last| *last != node));
    (switches, nodes.iter().copied().chain([node]).collect())
}

#[cfg(test)]
mod tests {
    use super::switches;
    use crate::Step;
    use crate::explain::toy::{Naive, scenario};
    use crate::explore::{Limits, explore, reference};
    use crate::observer::NoObserver;
    use crate::scenario::Clocks;
    use crate::scenario::budget::Faults;
    use crate::system::replay::{Replay, replay};

    /// Returns every interleaving that keeps the order of each node's steps.
    fn orders(per_node: &[Vec<Step<Naive>>]) -> Vec<Vec<Step<Naive>>> {
        let mut all =
            if per_node.iter().all(Vec::is_empty) { vec![Vec::new()] } else { Vec::new() };
        for (node, steps) in per_node.iter().enumerate() {
            let Some((first, rest)) = steps.split_first() else { continue };
            let mut others = per_node.to_vec();
            others[node] = rest.to_vec();
            let after = orders(&others).into_iter();
            all.extend(after.map(|order| [vec![first.clone()], order].concat()));
        }
        all
    }

    #[test]
    fn counterexample_has_the_fewest_node_switches() {
        let small = scenario(3)
            .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
            .clocks(Clocks::none())
            .input_guard(|_, _, _| false);
        let found = explore(&small, &Limits::default(), &mut NoObserver).expect("sound").found;
        let expected = reference::explore(&small, &Limits::default(), &mut NoObserver);
        assert_eq!(found[0].trace, expected.expect("sound").found[0].trace);

        let trace = &found[0].trace;
        let steps_of = |node| trace.iter().filter(|step| step.node == node).cloned().collect();
        let orders = orders(&small.node_ids().map(steps_of).collect::<Vec<_>>());
        assert!(orders.len() > 100, "{} orders", orders.len());
        let violates = |order: &&Vec<Step<Naive>>| {
            matches!(replay(&small, order, Some(&found[0].invariant)), Replay::Breaks { .. })
        };
        let least = orders.iter().filter(violates).map(|order| switches(order)).min();
        assert_eq!(least, Some(switches(trace)));
    }
}
