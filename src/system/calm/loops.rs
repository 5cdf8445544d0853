//! The strongly connected components of the recovery graph: where runs can loop, and how long the
//! others take.

use std::collections::{BTreeMap, VecDeque};

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;
use splitbrain_invariants::interrupt;

use crate::system::calm::graph::{Edge, Graph};

/// Whether the system can still recover from a state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum Prospect {
    /// No path recovers.
    #[default]
    Hopeless,
    /// No known path recovers, but some lead to states that were not expanded.
    Unknown,
    /// Some path recovers.
    Open,
}

#[derive(Clone, Copy, Default)]
struct Component {
    has_loop: bool,
    has_timed_loop: bool,
    prospect: Prospect,
    /// The most timeouts until recovery, ignoring loops.
    timeouts: u32,
}

/// The components of a graph.
pub(super) struct LoopSummary {
    /// By state: its component. A step never leads to a greater one.
    part: Vec<u32>,
    components: Vec<Component>,
}

impl LoopSummary {
    pub(super) fn of(graph: &Graph<'_>) -> LoopSummary {
        let (part, order) = parts(graph.worlds.len(), |world| graph.edges(world));
        let count = part.iter().max().map_or(0, |last| *last as usize + 1);
        let mut components = vec![Component::default(); count];
        let recovered = Component { prospect: Prospect::Open, ..Component::default() };
        // The successors of a component come before it.
        for world in order {
            let number = part[world as usize];
            let mut own = components[number as usize];
            if !graph.is_expanded(world) {
                own.prospect = Prospect::Unknown;
            }
            for edge in graph.edges(world) {
                let to = edge.to().map(|to| part[to as usize]);
                if to == Some(number) {
                    own.has_loop = true;
                    own.has_timed_loop |= edge.fires();
                } else {
                    let next = to.map_or(recovered, |to| components[to as usize]);
                    own.prospect = own.prospect.max(next.prospect);
                    own.timeouts = own.timeouts.max(next.timeouts + u32::from(edge.fires()));
                }
            }
            components[number as usize] = own;
        }
        LoopSummary { part, components }
    }

    fn component(&self, world: u32) -> Component {
        self.components[self.part[world as usize] as usize]
    }

    pub(super) fn prospect(&self, world: u32) -> Prospect {
        self.component(world).prospect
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
    pub(super) fn distrust_timed_loops(&mut self, world: u32) {
        self.components[self.part[world as usize] as usize].has_timed_loop = false;
    }

    /// Returns the states of each component that has loops. Those with timeouts are left out unless
    /// `with_timed` is set.
    pub(super) fn looping_components(&self, with_timed: bool) -> Vec<Vec<u32>> {
        let mut members: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for (world, &part) in (0..).zip(&self.part) {
            let component = self.components[part as usize];
            if component.has_loop && (with_timed || !component.has_timed_loop) {
                members.entry(part).or_default().push(world);
            }
        }
        members.into_values().collect()
    }

    /// Returns the states of a shortest loop through `first` on which a timer fires, `first` first.
    pub(super) fn timed_loop(&self, graph: &Graph<'_>, first: u32) -> Option<Vec<u32>> {
        let own = self.part[first as usize];
        let mut ways: IndexMap<(u32, bool), (u32, bool), FxBuildHasher> = IndexMap::default();
        let mut queue = VecDeque::from([(first, false)]);
        while let Some(at) = queue.pop_front() {
            interrupt::poll();
            let within = |edge: &&Edge| edge.to().is_some_and(|to| self.part[to as usize] == own);
            for edge in graph.edges(at.0).iter().filter(within) {
                let next =
                    (edge.to().expect("a state of the same component"), at.1 || edge.fires());
                if next == (first, true) {
                    let mut found = vec![at.0];
                    let mut back = at;
                    while back != (first, false) {
                        back = ways[&back];
                        found.push(back.0);
                    }
                    found.reverse();
                    return Some(found);
                }
                if next != (first, false) && !ways.contains_key(&next) {
                    ways.insert(next, at);
                    queue.push_back(next);
                }
            }
        }
        None
    }
}

/// Returns the components with loops that remain if only `members`, which are sorted, may be
/// visited.
pub(super) fn components_within(graph: &Graph<'_>, members: &[u32]) -> Vec<Vec<u32>> {
    let inner = |world: &u32| -> Vec<Edge> {
        let places =
            graph.edges(*world).iter().filter_map(|it| members.binary_search(&it.to()?).ok());
        places.map(|place| Edge::new(place as u32, false)).collect()
    };
    let edges: Vec<Vec<Edge>> = members.iter().map(inner).collect();
    let (part, _) = parts(members.len(), |place| &edges[place as usize]);
    let mut components: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
    for (place, &world) in members.iter().enumerate() {
        if edges[place].iter().filter_map(|it| it.to()).any(|to| part[to as usize] == part[place]) {
            components.entry(part[place]).or_default().push(world);
        }
    }
    components.into_values().collect()
}

/// Finds the strongly connected components of a graph (Tarjan, "Depth-first search and linear graph
/// algorithms", 1972). Returns the component of each state, and all states ordered by component.
fn parts<'e>(count: usize, edges: impl Fn(u32) -> &'e [Edge]) -> (Vec<u32>, Vec<u32>) {
    const NEW: u32 = u32::MAX;
    let (mut number, mut low) = (vec![NEW; count], vec![0; count]);
    let (mut part, mut order) = (vec![NEW; count], Vec::with_capacity(count));
    let (mut stack, mut way, mut next, mut parts) = (Vec::new(), Vec::new(), 0, 0);
    for root in 0..count as u32 {
        if number[root as usize] != NEW {
            continue;
        }
        way.push((root, 0));
        while let Some((world, edge)) = way.pop() {
            interrupt::poll();
            let at = world as usize;
            if number[at] == NEW {
                (number[at], low[at]) = (next, next);
                next += 1;
                stack.push(world);
            }
            let mut rest = edges(world).iter().enumerate().skip(edge);
            let deeper = rest.find_map(|(edge, to)| {
                let to = to.to()?;
                if number[to as usize] == NEW {
                    return Some((edge, to));
                }
                if part[to as usize] == NEW {
                    low[at] = low[at].min(low[to as usize]);
                }
                None
            });
            if let Some((edge, to)) = deeper {
                // This edge is examined again after its target has been visited.
                way.extend([(world, edge), (to, 0)]);
                continue;
            }
            if low[at] == number[at] {
                let first = stack.iter().rposition(|other| *other == world).expect("on the stack");
                for member in stack.drain(first..) {
                    part[member as usize] = parts;
                    order.push(member);
                }
                parts += 1;
            }
        }
    }
    (part, order)
}
