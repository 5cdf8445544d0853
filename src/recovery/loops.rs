//! The strongly connected components of the recovery graph: where runs can loop, and how long the
//! others take.

use std::collections::BTreeMap;
use std::convert::Infallible;

use splitbrain_invariants::interrupt;

use crate::recovery::graph::{Edge, Graph};
use crate::util::graph::{Tarjan, shortest_path};

/// Whether the system can still recover from a state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum Recoverability {
    /// No path recovers.
    #[default]
    Unrecoverable,
    /// No known path recovers, but some lead to states that were not expanded, or in which the
    /// predicate of `stabilizes` holds.
    Unknown,
    /// Some path recovers.
    Recoverable,
}

#[derive(Clone, Copy, Default)]
struct Component {
    has_loop: bool,
    has_timed_loop: bool,
    recoverability: Recoverability,
    /// The most timeouts until recovery, ignoring loops.
    timeouts: u32,
}

/// The components of a graph.
pub(super) struct LoopSummary {
    /// By state: its component. A step never leads to a greater one.
    scc: Vec<u32>,
    components: Vec<Component>,
}

impl LoopSummary {
    pub(super) fn new(graph: &Graph<'_, '_>) -> LoopSummary {
        let mut components: Vec<Component> = Vec::new();
        let recovered =
            Component { recoverability: Recoverability::Recoverable, ..Component::default() };
        let summarize = |members: &[u32], scc: &[u32]| {
            let mut own = Component::default();
            for &world in members {
                let edges = graph.repeatable_edges(world);
                if edges.is_none() || graph.holds_in(world) {
                    own.recoverability = own.recoverability.max(Recoverability::Unknown);
                }
                for edge in edges.unwrap_or_default() {
                    // The successors of a component come before it, so only its own is missing.
                    let component = |to: u32| components.get(scc[to as usize] as usize);
                    if let Some(next) = edge.to().map_or(Some(&recovered), component) {
                        own.recoverability = own.recoverability.max(next.recoverability);
                        own.timeouts = own.timeouts.max(next.timeouts + u32::from(edge.fires()));
                    } else {
                        own.has_loop = true;
                        own.has_timed_loop |= edge.fires();
                    }
                }
            }
            components.push(own);
        };
        let edges = |world| graph.repeatable_edges(world).unwrap_or_default();
        let scc = find_sccs(graph.worlds.len(), edges, summarize);
        LoopSummary { scc, components }
    }

    fn component(&self, world: u32) -> Component {
        self.components[self.scc[world as usize] as usize]
    }

    pub(super) fn recoverability(&self, world: u32) -> Recoverability {
        self.component(world).recoverability
    }

    /// Returns the most timeouts on any path without loops.
    pub(super) fn timeouts(&self) -> u32 {
        self.components.iter().map(|component| component.timeouts).max().unwrap_or(0)
    }

    /// Whether a state lies on a loop on which a timer fires. Unless it withholds a deferred
    /// message, such a loop is fair, because timers fire only when nothing else is enabled.
    pub(super) fn is_on_timed_loop(&self, world: u32) -> bool {
        self.component(world).has_timed_loop
    }

    /// Notes that the timed loops through a state need not be fair.
    pub(super) fn clear_timed_loop(&mut self, world: u32) {
        self.components[self.scc[world as usize] as usize].has_timed_loop = false;
    }

    /// Returns the states of each component that has loops. Those with timeouts are left out unless
    /// `with_timed` is set.
    pub(super) fn looping_components(&self, with_timed: bool) -> Vec<Vec<u32>> {
        let mut members: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for (world, &scc) in (0..).zip(&self.scc) {
            let component = self.components[scc as usize];
            if component.has_loop && (with_timed || !component.has_timed_loop) {
                members.entry(scc).or_default().push(world);
            }
        }
        members.into_values().collect()
    }

    /// Returns the states of a shortest loop through `first` on which a timer fires, `first` first.
    pub(super) fn timed_loop(&self, graph: &Graph<'_, '_>, first: u32) -> Option<Vec<u32>> {
        let own = self.scc[first as usize];
        // A vertex is `2 * state`, plus 1 once a timer has fired.
        let edges = |vertex: usize| {
            interrupt::poll();
            let state = (vertex / 2) as u32;
            graph.edges(state).iter().filter_map(move |edge| {
                let to = edge.to().filter(|to| self.scc[*to as usize] == own)?;
                Some((state, 2 * to as usize + usize::from(vertex % 2 == 1 || edge.fires())))
            })
        };
        let start = 2 * first as usize;
        shortest_path(start, edges, |_, target| target == start + 1)
    }
}

/// Returns the components with loops that remain if only `members`, which are sorted, may be
/// visited.
pub(super) fn components_within(graph: &Graph<'_, '_>, members: &[u32]) -> Vec<Vec<u32>> {
    let inner = |world: &u32| -> Vec<Edge> {
        let indices =
            graph.edges(*world).iter().filter_map(|edge| members.binary_search(&edge.to()?).ok());
        indices.map(|index| Edge::new(index as u32, false)).collect()
    };
    let edges: Vec<Vec<Edge>> = members.iter().map(inner).collect();
    let scc = find_sccs(members.len(), |index| &edges[index as usize], |_, _| {});
    let mut components: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
    for (index, &world) in members.iter().enumerate() {
        if edges[index].iter().filter_map(|edge| edge.to()).any(|to| scc[to as usize] == scc[index])
        {
            components.entry(scc[index]).or_default().push(world);
        }
    }
    components.into_values().collect()
}

/// Returns the strongly connected component of each state. `on_component` receives the members of
/// each, and the result so far.
fn find_sccs<'e>(
    count: usize,
    edges: impl Fn(u32) -> &'e [Edge],
    mut on_component: impl FnMut(&[u32], &[u32]),
) -> Vec<u32> {
    let mut tarjan = Tarjan::new(count, |_| true);
    let mut scc = vec![0; count];
    let mut number = 0;
    let targets = |state, taken: usize| edges(state)[taken..].iter().map(|edge| edge.to());
    let poll = || {
        interrupt::poll();
        Ok::<_, Infallible>(())
    };
    for root in 0..count as u32 {
        let Ok(()) = tarjan.search(root, targets, poll, |states| {
            states.iter().for_each(|&state| scc[state as usize] = number);
            on_component(states, &scc);
            number += 1;
        });
    }
    scc
}
