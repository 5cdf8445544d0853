//! Reorders a trace to switch between nodes as rarely as possible, which makes it easier to read.
//!
//! Steps at different nodes often commute. This module considers every interleaving that keeps the
//! order of each node's steps, stays within the bounds, and violates the same invariant. The one
//! with the fewest switches is called the *steadiest*.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::lists::{SharedSort, collect_by_insert};
use crate::protocol::{NodeId, Protocol, step};
use crate::scenario::invariant::{MonitorState, NO_PANIC, Violation};
use crate::system::replay::{Replay, replay, step_in_place};
use crate::system::search_state::SearchState;
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep};

/// The number of states up to which the search is exhaustive. After that, it keeps only the `FEW`
/// steadiest in each layer.
const MOST: usize = 20_000;
const FEW: usize = 100;

/// Longer traces keep their order, because the work grows with the square of the length.
const LONGEST: usize = 2_000;

/// The number of node switches on a path, and the node of each step. The least value is the
/// steadiest; ties go to lower node ids.
type Steadiness = (usize, Vec<NodeId>);

/// The number of steps taken by each node, and the monitors. The former determines the rest of the
/// state.
type StepsOfNodes = (Vec<usize>, Arc<Vec<MonitorState<AnyProtocol>>>);

/// Returns the steadiest order of a counterexample, with its violation. Among equally steady
/// orders, prefers one with the same reason as `like`.
///
/// The first `fixed` steps stay in place. Returns `None` if no violating order was found that is at
/// least as steady as `trace`.
pub(crate) fn steadiest(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    fixed: usize,
    like: &Violation,
) -> Option<(Vec<AnyStep>, Violation)> {
    let (begun, rest) = trace.split_at(fixed);
    let of = |node| rest.iter().filter(move |step| step.node == node).cloned().collect();
    let own: Vec<Vec<AnyStep>> = scenario.node_ids().map(of).collect();
    if rest.len() > LONGEST || own.iter().filter(|steps| !steps.is_empty()).count() < 2 {
        return None;
    }
    let scenario = &watching(scenario, &like.invariant);
    let order = steadiest_path(scenario, &own, SearchState::after_trace(scenario, begun).0, like)?;
    let mut own: Vec<_> = own.into_iter().map(Vec::into_iter).collect();
    let steps = order.into_iter().filter_map(|node| own[node.index()].next());
    let steps: Vec<AnyStep> = steps.collect();
    if changes(&steps) > changes(rest) {
        return None;
    }
    let trace = [begun, &steps].concat();
    match replay(scenario, &trace, Some(&like.invariant)) {
        Replay::Breaks { steps, violation } if steps == trace.len() => Some((trace, violation)),
        _ => None,
    }
}

/// Returns the number of node switches.
fn changes<P: Protocol>(steps: &[step::Step<P>]) -> usize {
    steps.windows(2).filter(|pair| pair[0].node != pair[1].node).count()
}

/// Returns the scenario with only the named invariant.
fn watching(scenario: &AnyScenario, invariant: &str) -> AnyScenario {
    let mut scenario = scenario.clone();
    scenario.invariants.retain(|one| one.name == invariant);
    if invariant != NO_PANIC {
        scenario.goals.clear();
    }
    scenario
}

/// Searches the interleavings layer by layer. For each state and last node, only the steadiest path
/// can begin the steadiest order, so the others are dropped.
fn steadiest_path(
    scenario: &AnyScenario,
    own: &[Vec<AnyStep>],
    first: SearchState,
    like: &Violation,
) -> Option<Vec<NodeId>> {
    let mut out = scenario.outbox();
    let start = (vec![0; own.len()], Arc::clone(&first.watches));
    let mut layer = BTreeMap::new();
    layer.insert(start, (first, vec![(0, Vec::new())]));
    let (mut seen, mut best) = (0, None::<(usize, bool, Vec<NodeId>)>);
    while best.is_none() && !layer.is_empty() {
        seen += layer.len();
        if seen > MOST {
            let mut kept: Vec<_> = layer.into_iter().collect();
            kept.shared_sort_by(|(_, (_, one)), (_, (_, other))| {
                one.iter().min().cmp(&other.iter().min())
            });
            kept.truncate(FEW);
            layer = collect_by_insert(kept);
        }
        let mut next: BTreeMap<StepsOfNodes, (SearchState, Vec<Steadiness>)> = BTreeMap::new();
        for ((taken, _), (here, ways)) in layer {
            let acts = here.acts(scenario, &mut Default::default());
            for (node, steps) in scenario.node_ids().zip(own) {
                let Some(step) = steps.get(taken[node.index()]) else { continue };
                let mut there = here.clone();
                if !acts.iter().any(|act| act.node == node && act.act == step.act)
                    || step_in_place(scenario, &mut there, step, &mut out).is_err()
                {
                    continue;
                }
                let way = ways.iter().map(|way| longer(way, node)).min().expect("a way to here");
                if let Some(found) = there.violation(scenario, Some(node), Some(&like.invariant)) {
                    let way = (way.0, found.reason != like.reason, way.1);
                    best = best.into_iter().chain([way]).min();
                } else if there.panicked.is_none() && scenario.includes(&there.world) {
                    let mut taken = taken.clone();
                    taken[node.index()] += 1;
                    let place = (taken, Arc::clone(&there.watches));
                    let (_, ways) = next.entry(place).or_insert((there, Vec::new()));
                    match ways.iter_mut().find(|(_, nodes)| nodes.last() == Some(&node)) {
                        Some(known) => *known = way.min(known.clone()),
                        None => ways.push(way),
                    }
                }
            }
        }
        layer = next;
    }
    best.map(|(.., nodes)| nodes)
}

/// Extends a path by a step of `node`.
fn longer((changes, nodes): &Steadiness, node: NodeId) -> Steadiness {
    let changes = changes + usize::from(nodes.last().is_some_and(|last| *last != node));
    (changes, nodes.iter().copied().chain([node]).collect())
}

#[cfg(test)]
mod tests {
    use super::changes;
    use crate::Step;
    use crate::explain::toy::{Naive, scenario};
    use crate::explore::{Limits, explore, reference};
    use crate::observer::NoObserver;
    use crate::scenario::Clocks;
    use crate::scenario::budget::Faults;
    use crate::system::replay::{Replay, replay};

    /// Returns every interleaving that keeps the order of each node's steps.
    fn orders(own: &[Vec<Step<Naive>>]) -> Vec<Vec<Step<Naive>>> {
        let mut all = if own.iter().all(Vec::is_empty) { vec![Vec::new()] } else { Vec::new() };
        for (node, steps) in own.iter().enumerate() {
            let Some((first, rest)) = steps.split_first() else { continue };
            let mut others = own.to_vec();
            others[node] = rest.to_vec();
            let after = orders(&others).into_iter();
            all.extend(after.map(|order| [vec![first.clone()], order].concat()));
        }
        all
    }

    #[test]
    fn no_order_that_breaks_the_same_invariant_is_steadier() {
        let small = scenario(3)
            .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
            .clocks(Clocks::none())
            .input_guard(|_, _, _| false);
        let found = explore(&small, &Limits::default(), &mut NoObserver).expect("sound").found;
        let plain = reference::explore(&small, &Limits::default(), &mut NoObserver);
        assert_eq!(found[0].trace, plain.expect("sound").found[0].trace);

        let trace = &found[0].trace;
        let of = |node| trace.iter().filter(|step| step.node == node).cloned().collect();
        let orders = orders(&small.node_ids().map(of).collect::<Vec<_>>());
        assert!(orders.len() > 100, "{} orders", orders.len());
        let breaks = |order: &&Vec<Step<Naive>>| {
            matches!(replay(&small, order, Some(&found[0].invariant)), Replay::Breaks { .. })
        };
        let least = orders.iter().filter(breaks).map(|order| changes(order)).min();
        assert_eq!(least, Some(changes(trace)));
    }
}
