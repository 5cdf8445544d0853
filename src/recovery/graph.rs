//! The graph of the states after faults stop in which the system has not recovered yet.
//!
//! States are expanded by fewest timeouts, then by fewest messages in flight. If terms grow, an
//! unfair schedule can pile up messages without bound. This order reaches the fair loops, which
//! keep few messages in flight, before it is lost in the piles.
//!
//! A large search takes states from the frontier in batches, so that `lookahead` can compute their
//! steps in parallel. The batches are the same for any number of threads.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;
use splitbrain_invariants::{InvariantResult, interrupt};

use crate::protocol::node::try_user_code;
use crate::recovery::interned::{InFlightFate, InternedParts, Key, WorldStep};
use crate::recovery::lookahead::{Batching, CachedStep, CachedTarget, Lookahead};
use crate::recovery::{RecoveryLimit, RecoverySize};
use crate::scenario::invariant::panic_as_violation;
use crate::scenario::{NodesFn, RecoveryRules};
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

/// What the invariant says of a state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RecoveryStatus {
    Recovered,
    Pending,
    /// The invariant panics, which ends the run as a violation.
    Panics,
}

/// The limit that cut off a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum CutOff {
    Timeouts,
    Steps,
}

/// A state in the frontier, with the length of the path on which it was found.
#[derive(Clone, Copy)]
pub(super) struct QueuedWorld {
    pub(super) world: u32,
    steps: u32,
    timeouts: u16,
}

pub(super) struct Graph<'a> {
    /// Without it, states are taken from the frontier one at a time.
    pub(super) batching: Option<Batching>,
    pub(super) parts: InternedParts<'a>,
    predicate: &'a NodesFn<AnyProtocol, InvariantResult>,
    /// What the invariant says, cached by the ids of the nodes.
    pub(super) statuses: IndexMap<Box<[u32]>, RecoveryStatus, FxBuildHasher>,
    pub(super) worlds: IndexSet<Box<[u32]>, FxBuildHasher>,
    /// The total size of the keys in `worlds`.
    key_bytes: usize,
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
    /// A buffer for the steps from one state.
    reached: Vec<(WorldStep, Key)>,
}

const UNEXPANDED: Range<u32> = u32::MAX..u32::MAX;

/// The most states and edges that 32-bit numbers can address, with room for one more expansion.
const CAPACITY: usize = 2_000_000_000;

impl<'a> Graph<'a> {
    pub(super) fn new(
        scenario: &'a AnyScenario,
        rules: RecoveryRules,
        predicate: &'a NodesFn<AnyProtocol, InvariantResult>,
    ) -> Graph<'a> {
        Graph {
            batching: None,
            parts: InternedParts::new(scenario, rules),
            predicate,
            statuses: IndexMap::default(),
            worlds: IndexSet::default(),
            key_bytes: 0,
            origins: Vec::new(),
            frontier: BTreeMap::new(),
            ranges: Vec::new(),
            edges: Vec::new(),
            is_merged: Vec::new(),
            absolute: Vec::new(),
            expanded: 0,
            cut_off: None,
            panics: BTreeMap::new(),
            reached: Vec::new(),
        }
    }

    /// Returns a new graph for the same invariant.
    pub(super) fn empty_like(&self) -> Graph<'a> {
        Graph {
            batching: self.batching,
            ..Graph::new(self.parts.scenario, self.parts.rules, self.predicate)
        }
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
        self.expanded = 0;
        self.key_bytes = 0;
        self.cut_off = None;
    }

    /// Returns the number of states, and the approximate memory of the graph and its analysis.
    pub(super) fn size(&self) -> RecoverySize {
        // An entry of an index with its allocation, and what the search and the analysis add.
        const ENTRY: usize = 56;
        const PER_STATE: usize = ENTRY + 64;
        let states = self.worlds.len();
        let nodes = self.parts.scenario.nodes;
        let bytes = self.key_bytes
            + states * PER_STATE
            + self.statuses.len() * (ENTRY + nodes * size_of::<u32>())
            + size_of_val(&*self.edges)
            + size_of_val(&*self.origins)
            + self.parts.bytes();
        RecoverySize { states, bytes }
    }

    /// Evaluates the invariant in a state.
    pub(super) fn check(&self, key: &[u32]) -> InvariantResult {
        let nodes = self.parts.nodes(key);
        panic_as_violation(try_user_code(|| {
            (self.predicate)(&self.parts.scenario.protocol, &nodes)
        }))
    }

    /// Like [`check`](Self::check), but distinguishes a panic.
    pub(super) fn status(&self, key: &[u32]) -> RecoveryStatus {
        let nodes = self.parts.nodes(key);
        match try_user_code(|| (self.predicate)(&self.parts.scenario.protocol, &nodes)) {
            Ok(Ok(())) => RecoveryStatus::Recovered,
            Ok(Err(_)) => RecoveryStatus::Pending,
            Err(_) => RecoveryStatus::Panics,
        }
    }

    /// Whether the invariant panics in a state of the graph.
    fn invariant_panics(&self, world: u32) -> bool {
        let nodes = &self.worlds[world as usize][..self.parts.scenario.nodes];
        self.statuses.get(nodes) == Some(&RecoveryStatus::Panics)
    }

    fn cached_status(&mut self, key: &[u32]) -> RecoveryStatus {
        let nodes = &key[..self.parts.scenario.nodes];
        if let Some(cached) = self.statuses.get(nodes) {
            return *cached;
        }
        let status = self.status(key);
        self.statuses.insert(nodes.into(), status);
        status
    }

    /// Returns the number of a state that is in the graph.
    pub(super) fn find(&mut self, key: &[u32]) -> Option<u32> {
        let normal = self.parts.normal(key);
        self.worlds.get_index_of(normal.as_deref().unwrap_or(key)).map(|number| number as u32)
    }

    /// Returns the number of a state, or `None` if the system has recovered there. A new state
    /// joins the frontier.
    fn intern(&mut self, key: Key, steps: u32, timeouts: u16) -> Option<u32> {
        // Every stored state is in normal form.
        if let Some(number) = self.worlds.get_index_of(&*key) {
            return Some(number as u32);
        }
        let normal = self.parts.normal(&key);
        let status = self.cached_status(&key);
        if normal.as_ref().is_some_and(|normal| self.cached_status(normal) != status) {
            self.parts.terms.invariant_differs();
        }
        if status == RecoveryStatus::Recovered {
            return None;
        }
        let in_flight = self.parts.in_flight(&key).len();
        let is_merged = normal.is_some();
        let key = normal.unwrap_or(key).into();
        Some(self.insert(key, is_merged, (timeouts, in_flight), steps))
    }

    /// Returns the number of a state in normal form. A new one joins the frontier at `rank`.
    fn insert(&mut self, key: Box<[u32]>, is_merged: bool, rank: (u16, usize), steps: u32) -> u32 {
        let (number, is_new) = self.worlds.insert_full(key);
        if is_new {
            self.key_bytes += size_of_val(&*self.worlds[number]);
            self.ranges.push(UNEXPANDED);
            self.is_merged.push(false);
            self.frontier.entry(rank).or_default().push_back((number as u32, steps));
        }
        self.is_merged[number] |= is_merged;
        number as u32
    }

    /// Adds a state of the main search, given with its number and depth, as an origin.
    pub(super) fn add_origin(
        &mut self,
        state: usize,
        depth: u32,
        world: &AnyWorld,
        fate: InFlightFate,
    ) {
        let nodes = self.parts.intern_nodes(world);
        if self.cached_status(&nodes) == RecoveryStatus::Recovered {
            return;
        }
        let mut key = self.parts.initial_key(world, fate);
        let known = self.worlds.len();
        self.parts.flush(&mut key, |_, _| true);
        if let Some(world) = self.intern(key, 0, 0).filter(|world| *world as usize >= known) {
            self.origins.push(RecoveryOrigin { world, state: state as u32, depth });
        }
    }

    /// Whether no state is left to expand.
    pub(super) fn is_complete(&self) -> bool {
        self.frontier.is_empty()
    }

    /// Expands up to `count` states. `limit` is called periodically.
    ///
    /// # Errors
    /// Returns the reason for which `limit` ended the search.
    pub(super) fn expand(
        &mut self,
        count: usize,
        limit: &mut RecoveryLimit<'_>,
    ) -> Result<(), String> {
        let end = self.expanded + count;
        let mut batch = Vec::new();
        let mut lookahead = Lookahead::default();
        while self.expanded < end && !self.is_complete() && !self.parts.terms.merged_wrongly() {
            let size = self.batching.map_or(1, |batching| batching.size(self.expanded));
            self.take_batch(size.min(end - self.expanded), &mut batch);
            lookahead.compute(self, &batch);
            for (index, &from) in batch.iter().enumerate() {
                if self.parts.terms.merged_wrongly() {
                    break;
                }
                if self.expanded.is_multiple_of(1_024) {
                    limit(self.size()).map_or(Ok(()), Err)?;
                }
                if self.edges.len().max(self.worlds.len()) > CAPACITY {
                    return Err("the recovery search has more states than it can index".to_string());
                }
                interrupt::poll();
                self.expanded += 1;
                if self.invariant_panics(from.world) {
                    self.ranges[from.world as usize] = 0..0;
                    continue;
                }
                if let Some(limit) = self.cuts_off(from) {
                    self.cut_off.get_or_insert(limit);
                    continue;
                }
                let first = self.edges.len();
                match lookahead.steps_of(index, &self.parts.terms) {
                    Some(steps) => self.add_cached_steps(from, steps),
                    None => self.add_steps(from),
                }
                self.ranges[from.world as usize] = first as u32..self.edges.len() as u32;
            }
        }
        self.check_merges();
        Ok(())
    }

    /// Moves up to `size` states with the same number of timeouts from the frontier to `batch`.
    fn take_batch(&mut self, size: usize, batch: &mut Vec<QueuedWorld>) {
        batch.clear();
        while batch.len() < size
            && let Some(mut queue) = self.frontier.first_entry()
            && let (timeouts, _) = *queue.key()
            && batch.first().is_none_or(|first| first.timeouts == timeouts)
        {
            let (world, steps) = queue.get_mut().pop_front().expect("empty queues are removed");
            batch.push(QueuedWorld { world, steps, timeouts });
            if queue.get().is_empty() {
                queue.remove();
            }
        }
    }

    /// Returns the limit that keeps a state from being expanded, if any.
    pub(super) fn cuts_off(&self, state: QueuedWorld) -> Option<CutOff> {
        let config = self.parts.rules.config;
        if state.steps >= config.steps() {
            Some(CutOff::Steps)
        } else {
            (state.timeouts >= config.timeouts).then_some(CutOff::Timeouts)
        }
    }

    /// Takes every step from a state, and adds the edges.
    fn add_steps(&mut self, QueuedWorld { world, steps, timeouts }: QueuedWorld) {
        let first = self.edges.len();
        let mut reached = std::mem::take(&mut self.reached);
        self.parts.steps(&self.worlds[world as usize], |taken, next| reached.push((taken, next)));
        for (taken, next) in reached.drain(..) {
            let fires = taken.fires();
            if self.parts.terms.is_absolute(taken.before, taken.action) {
                self.absolute.push(world);
            }
            if let Some(message) = taken.panicked {
                self.panics.entry(world).or_insert(message);
                continue;
            }
            let to = self.intern(next, steps + 1, timeouts + u16::from(fires));
            self.add_edge(first, to, fires);
        }
        self.reached = reached;
    }

    /// Has the same effect as [`add_steps`](Self::add_steps), for steps that are computed already.
    fn add_cached_steps(&mut self, from: QueuedWorld, steps: &mut [CachedStep]) {
        let first = self.edges.len();
        for step in steps {
            if step.is_absolute {
                self.absolute.push(from.world);
            }
            for (nodes, status) in step.statuses.drain(..) {
                self.statuses.entry(nodes).or_insert(status);
            }
            let to = match &mut step.target {
                CachedTarget::Recovered => None,
                CachedTarget::Stored(world) => {
                    if step.is_merged {
                        self.is_merged[*world as usize] = true;
                    }
                    Some(*world)
                }
                CachedTarget::New { key, in_flight } => {
                    let rank = (from.timeouts + u16::from(step.fires), *in_flight);
                    Some(self.insert(std::mem::take(key), step.is_merged, rank, from.steps + 1))
                }
            };
            self.add_edge(first, to, step.fires);
        }
    }

    /// Adds an edge, unless it is among those from `first` on.
    fn add_edge(&mut self, first: usize, to: Option<u32>, fires: bool) {
        let edge = Edge::new(to.unwrap_or(Edge::RECOVERED), fires);
        if !self.edges[first..].contains(&edge) {
            self.edges.push(edge);
        }
    }

    /// Stops merging if a merged state leads to a step that depends on the absolute values of
    /// terms.
    fn check_merges(&mut self) {
        if self.absolute.is_empty() {
            return;
        }
        let mut is_merged = std::mem::take(&mut self.is_merged);
        let mut work: Vec<u32> =
            (0..).zip(&is_merged).filter(|entry| *entry.1).map(|entry| entry.0).collect();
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
            if self.check(&nodes).is_ok() {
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

    /// Whether a run can end in a state: no step is enabled, or a handler or the invariant panics.
    pub(super) fn is_end(&self, world: u32) -> bool {
        self.is_expanded(world) && self.edges(world).is_empty() || self.panics.contains_key(&world)
    }
}
