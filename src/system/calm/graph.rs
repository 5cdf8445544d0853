//! The graph of the states after faults stop in which the system has not recovered yet.
//!
//! States are expanded by fewest timeouts, then by fewest messages in flight. If terms grow, an
//! unfair schedule can pile up messages without bound. This order reaches the fair loops, which
//! keep few messages in flight, before it is lost in the piles.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;
use splitbrain_invariants::{Held, interrupt};

use crate::protocol::node::asked;
use crate::scenario::calm::RecoveryRules;
use crate::scenario::invariant::{OfNodes, held};
use crate::system::calm::numbered::{InFlightFate, Key, NumberedParts};
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyWorld};

/// The target of a step, and whether a timer fires in it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Edge(u32);

impl Edge {
    /// The target of a step after which the system has recovered.
    const RECOVERED: u32 = u32::MAX >> 1;

    pub(super) fn new(to: u32, fires: bool) -> Edge {
        Edge(to << 1 | u32::from(fires))
    }

    /// Returns the target state, or `None` if the system has recovered there.
    pub(super) fn to(self) -> Option<u32> {
        (self.0 >> 1 != Edge::RECOVERED).then_some(self.0 >> 1)
    }

    pub(super) fn fires(self) -> bool {
        self.0 & 1 == 1
    }
}

/// A state of the main search in which faults stop.
#[derive(Clone, Copy, Debug)]
pub(super) struct RecoveryOrigin {
    /// The state of this graph in which recovery then starts.
    pub(super) world: u32,
    /// Its number in the main search.
    pub(super) state: u32,
    /// Its depth there.
    pub(super) depth: u32,
}

/// The limit that cut off a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum CutOff {
    Timeouts,
    Steps,
}

pub(super) struct Graph<'a> {
    pub(super) parts: NumberedParts<'a>,
    well: &'a OfNodes<AnyProtocol, Held>,
    /// Whether the invariant holds, cached by the ids of the nodes.
    pub(super) judged: IndexMap<Box<[u32]>, bool, FxBuildHasher>,
    pub(super) worlds: IndexSet<Box<[u32]>, FxBuildHasher>,
    /// The origins of the case that is being searched, by increasing depth.
    pub(super) origins: Vec<RecoveryOrigin>,
    /// The states to expand, by timeouts and messages in flight, each with the steps that led to
    /// it.
    frontier: BTreeMap<(u16, usize), VecDeque<(u32, u32)>>,
    /// By state: the range of its edges, or `UNEXPANDED`.
    ranges: Vec<Range<u32>>,
    edges: Vec<Edge>,
    /// By state: whether it also represents one with higher terms.
    is_merged: Vec<bool>,
    /// The states with a step that depends on the absolute values of terms.
    absolute: Vec<u32>,
    /// The number of states that were taken from the frontier.
    pub(super) expanded: usize,
    /// The limit that first kept a state from being expanded.
    pub(super) cut_off: Option<CutOff>,
    /// The states in which a handler panics, with its message.
    pub(super) panics: BTreeMap<u32, String>,
}

const UNEXPANDED: Range<u32> = u32::MAX..u32::MAX;

/// The most states and edges that 32-bit numbers can address, with room for one more expansion.
const CAPACITY: usize = 2_000_000_000;

impl<'a> Graph<'a> {
    pub(super) fn new(
        scenario: &'a AnyScenario,
        rules: RecoveryRules,
        well: &'a OfNodes<AnyProtocol, Held>,
    ) -> Graph<'a> {
        Graph {
            parts: NumberedParts::new(scenario, rules),
            well,
            judged: IndexMap::default(),
            worlds: IndexSet::default(),
            origins: Vec::new(),
            frontier: BTreeMap::new(),
            ranges: Vec::new(),
            edges: Vec::new(),
            is_merged: Vec::new(),
            absolute: Vec::new(),
            expanded: 0,
            cut_off: None,
            panics: BTreeMap::new(),
        }
    }

    /// Returns a new graph for the same invariant.
    pub(super) fn empty_like(&self) -> Graph<'a> {
        Graph::new(self.parts.scenario, self.parts.rules, self.well)
    }

    /// Removes all states, and keeps the cached handler results.
    pub(super) fn clear(&mut self) {
        self.worlds.clear();
        self.origins.clear();
        self.frontier.clear();
        self.ranges.clear();
        self.edges.clear();
        self.is_merged.clear();
        self.absolute.clear();
        self.panics.clear();
        (self.expanded, self.cut_off) = (0, None);
    }

    /// Evaluates the invariant in a state.
    pub(super) fn wrong(&self, key: &[u32]) -> Held {
        let nodes = self.parts.nodes(key);
        held(asked(|| (self.well)(&self.parts.scenario.protocol, &nodes)))
    }

    fn is_recovered(&mut self, key: &[u32]) -> bool {
        let nodes = &key[..self.parts.scenario.nodes];
        if let Some(known) = self.judged.get(nodes) {
            return *known;
        }
        let well = self.wrong(key).is_ok();
        self.judged.insert(nodes.into(), well);
        well
    }

    /// Returns the number of a state that is in the graph.
    pub(super) fn find(&mut self, key: &[u32]) -> Option<u32> {
        let normal = self.parts.normal(key);
        self.worlds.get_index_of(normal.as_deref().unwrap_or(key)).map(|number| number as u32)
    }

    /// Returns the number of a state, or `None` if the system has recovered there. A new state
    /// joins the frontier.
    fn number(&mut self, key: Key, steps: u32, timeouts: u16) -> Option<u32> {
        // Every stored state is in normal form.
        if let Some(number) = self.worlds.get_index_of(&*key) {
            return Some(number as u32);
        }
        let normal = self.parts.normal(&key);
        let is_recovered = self.is_recovered(&key);
        if normal.as_ref().is_some_and(|normal| self.is_recovered(normal) != is_recovered) {
            self.parts.terms.invariant_differs();
        }
        if is_recovered {
            return None;
        }
        let (in_flight, is_merged) = (self.parts.mail(&key).len(), normal.is_some());
        let (number, is_new) = self.worlds.insert_full(normal.unwrap_or(key).into());
        if is_new {
            self.ranges.push(UNEXPANDED);
            self.is_merged.push(false);
            let queue = self.frontier.entry((timeouts, in_flight)).or_default();
            queue.push_back((number as u32, steps));
        }
        self.is_merged[number] |= is_merged;
        Some(number as u32)
    }

    /// Adds a state of the main search, given with its number and depth, as an origin.
    pub(super) fn begin(
        &mut self,
        (state, depth): (usize, u32),
        world: &AnyWorld,
        fate: InFlightFate,
    ) {
        let nodes = self.parts.number_nodes(world);
        if self.is_recovered(&nodes) {
            return;
        }
        let (mut key, known) = (self.parts.begin(world, fate), self.worlds.len());
        self.parts.flush(&mut key, |_, _| true);
        if let Some(world) = self.number(key, 0, 0).filter(|world| *world as usize >= known) {
            self.origins.push(RecoveryOrigin { world, state: state as u32, depth });
        }
    }

    /// Whether no state is left to expand.
    pub(super) fn is_complete(&self) -> bool {
        self.frontier.is_empty()
    }

    /// Expands up to `count` states. `limit` is called periodically with the number of states.
    ///
    /// # Errors
    /// Returns the reason for which `limit` ended the search.
    pub(super) fn expand(
        &mut self,
        count: usize,
        limit: &mut dyn FnMut(usize) -> Option<String>,
    ) -> Result<(), String> {
        let calm = self.parts.rules.calm;
        let mut reached = Vec::new();
        for _ in 0..count {
            if self.is_complete() || self.parts.terms.merged_wrongly() {
                break;
            }
            if self.expanded.is_multiple_of(1_024) {
                limit(self.worlds.len()).map_or(Ok(()), Err)?;
            }
            if self.edges.len().max(self.worlds.len()) > CAPACITY {
                return Err("the recovery search has more states than it can index".to_string());
            }
            let mut queue = self.frontier.first_entry().expect("the frontier is not empty");
            let (timeouts, _) = *queue.key();
            let (at, steps) = queue.get_mut().pop_front().expect("empty queues are removed");
            if queue.get().is_empty() {
                queue.remove();
            }
            interrupt::poll();
            self.expanded += 1;
            if timeouts >= calm.timeouts || steps >= calm.steps() {
                let limit = if steps >= calm.steps() { CutOff::Steps } else { CutOff::Timeouts };
                self.cut_off.get_or_insert(limit);
                continue;
            }
            let first = self.edges.len();
            self.parts.steps(&self.worlds[at as usize], |taken, next| reached.push((taken, next)));
            for (taken, next) in reached.drain(..) {
                let fires = taken.fires();
                if self.parts.terms.is_absolute(taken.before, taken.action) {
                    self.absolute.push(at);
                }
                if let Some(message) = taken.panicked {
                    self.panics.entry(at).or_insert(message);
                    continue;
                }
                let to = self.number(next, steps + 1, timeouts + u16::from(fires));
                let edge = Edge::new(to.unwrap_or(Edge::RECOVERED), fires);
                if !self.edges[first..].contains(&edge) {
                    self.edges.push(edge);
                }
            }
            self.ranges[at as usize] = first as u32..self.edges.len() as u32;
        }
        self.check_merges();
        Ok(())
    }

    /// Stops merging if a merged state leads to a step that depends on the absolute values of
    /// terms.
    fn check_merges(&mut self) {
        if self.absolute.is_empty() {
            return;
        }
        let mut is_merged = std::mem::take(&mut self.is_merged);
        let mut work: Vec<u32> = (0..).zip(&is_merged).filter(|it| *it.1).map(|it| it.0).collect();
        while let Some(world) = work.pop() {
            let next = self.edges(world).iter().filter_map(|edge| edge.to());
            work.extend(next.filter(|to| !std::mem::replace(&mut is_merged[*to as usize], true)));
        }
        if self.absolute.iter().any(|world| is_merged[*world as usize]) {
            self.parts.terms.stop_merging();
        }
        self.is_merged = is_merged;
    }

    /// Whether the invariant holds in a merged state once its terms are raised. A loop through such
    /// a state may end by itself.
    pub(super) fn recovers_with_higher_terms(&mut self, world: u32) -> bool {
        let mut nodes = self.worlds[world as usize][..self.parts.scenario.nodes].to_vec();
        while self.is_merged[world as usize] && self.parts.raise(&mut nodes) {
            if self.wrong(&nodes).is_ok() {
                return true;
            }
        }
        false
    }

    /// Whether the steps from a state are known.
    pub(super) fn is_expanded(&self, world: u32) -> bool {
        self.ranges[world as usize] != UNEXPANDED
    }

    /// Returns the known steps from a state.
    pub(super) fn edges(&self, world: u32) -> &[Edge] {
        let Range { start, end } = self.ranges[world as usize];
        self.edges.get(start as usize..end as usize).unwrap_or_default()
    }

    /// Whether a run can end in a state: no step is enabled, or a handler panics.
    pub(super) fn is_end(&self, world: u32) -> bool {
        self.is_expanded(world) && self.edges(world).is_empty() || self.panics.contains_key(&world)
    }
}
