//! The steadiest order of the steps of a trace: the one that is easiest to follow.
//!
//! Steps at different nodes often may come in either order. A reader follows a trace best that stays at one
//! node as long as it can. So all orders are looked at in which the steps of each node keep their order,
//! all of them can happen within the bounds, and the same invariant breaks.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::protocol::{NodeId, Protocol, step};
use crate::scenario::invariant::{NO_PANIC, Violation, Watch};
use crate::system::replay::{Replay, go_on, replay};
use crate::system::situation::Situation;
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep};

/// The most situations that are looked at, all of them. Where a long trace has more, only a few of the steadiest
/// are followed from there on.
const MOST: usize = 20_000;
const FEW: usize = 100;

/// Longer traces keep their order, because the work grows with the square of the length.
const LONGEST: usize = 2_000;

/// How often the node changes on a way, and the nodes of its steps in order. The least is the steadiest; of
/// equally steady ones, the one whose nodes come first.
type Steadiness = (usize, Vec<NodeId>);

/// How many steps of each node have been taken, and what the monitors remember. All else in a situation
/// follows from the first.
type StepsOfNodes = (Vec<usize>, Arc<Vec<Watch<AnyProtocol>>>);

/// The steadiest order of a trace that breaks an invariant, and why it does not hold there: for the same reason
/// as before, if an order as steady has that. The first steps, `fixed` in number, stay where they are. There is
/// none where no order was found that breaks it and is as steady.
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
    let order = steadiest_way(scenario, &own, Situation::behind(scenario, begun).0, like)?;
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

/// How often the node changes.
fn changes<P: Protocol>(steps: &[step::Step<P>]) -> usize {
    steps.windows(2).filter(|pair| pair[0].node != pair[1].node).count()
}

/// The scenario with that invariant alone.
fn watching(scenario: &AnyScenario, invariant: &str) -> AnyScenario {
    let mut scenario = scenario.clone();
    scenario.invariants.retain(|one| one.name == invariant);
    if invariant != NO_PANIC {
        scenario.goals.clear();
    }
    scenario
}

/// Goes on from all situations that so many steps lead to, to those behind one more: of the ways to each,
/// only the steadiest that ends at each node can be the beginning of the steadiest of all.
fn steadiest_way(
    scenario: &AnyScenario,
    own: &[Vec<AnyStep>],
    first: Situation,
    like: &Violation,
) -> Option<Vec<NodeId>> {
    let mut out = scenario.outbox();
    let start = (vec![0; own.len()], Arc::clone(&first.watches));
    let mut layer = BTreeMap::from([(start, (first, vec![(0, Vec::new())]))]);
    let (mut seen, mut best) = (0, None::<(usize, bool, Vec<NodeId>)>);
    while best.is_none() && !layer.is_empty() {
        seen += layer.len();
        if seen > MOST {
            let mut kept: Vec<_> = layer.into_iter().collect();
            kept.sort_by(|(_, (_, one)), (_, (_, other))| {
                one.iter().min().cmp(&other.iter().min())
            });
            kept.truncate(FEW);
            layer = kept.into_iter().collect();
        }
        let mut next: BTreeMap<StepsOfNodes, (Situation, Vec<Steadiness>)> = BTreeMap::new();
        for ((taken, _), (here, ways)) in layer {
            let acts = here.acts(scenario, &mut Default::default());
            for (node, steps) in scenario.node_ids().zip(own) {
                let Some(step) = steps.get(taken[node.index()]) else { continue };
                let mut there = here.clone();
                if !acts.iter().any(|act| act.node == node && act.act == step.act)
                    || go_on(scenario, &mut there, step, &mut out).is_err()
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

/// The way on to a step of that node.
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
    use crate::observer::Undisturbed;
    use crate::scenario::Clocks;
    use crate::scenario::budget::Faults;
    use crate::system::replay::{Replay, replay};

    /// Every order in which the steps of each node keep theirs.
    fn orders(own: &[Vec<Step<Naive>>]) -> Vec<Vec<Step<Naive>>> {
        let mut all = if own.iter().all(Vec::is_empty) { vec![Vec::new()] } else { Vec::new() };
        for (node, steps) in own.iter().enumerate() {
            let Some((first, rest)) = steps.split_first() else { continue };
            let mut others = own.to_vec();
            others[node] = rest.to_vec();
            let behind = orders(&others).into_iter();
            all.extend(behind.map(|order| [vec![first.clone()], order].concat()));
        }
        all
    }

    #[test]
    fn no_order_that_breaks_the_same_invariant_is_steadier() {
        let small = scenario(3)
            .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
            .clocks(Clocks::none())
            .inputs_if(|_, _, _| false);
        let found = explore(&small, &Limits::default(), &mut Undisturbed).expect("sound").found;
        let plain = reference::explore(&small, &Limits::default(), &mut Undisturbed);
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
