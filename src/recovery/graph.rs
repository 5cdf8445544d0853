//! The graph of the states after faults stop in which the system has not recovered yet. For
//! `stabilizes`, it also has those in which it has.
//!
//! States are expanded by fewest timeouts, then by fewest messages in flight. If terms grow, an
//! unfair schedule can pile up messages without bound. This order reaches the fair loops, which
//! keep few messages in flight, before it is lost in the piles.
//!
//! A large search takes states from the frontier in batches, so that `lookahead` can compute their
//! steps in parallel. The batches are the same for any number of threads.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use splitbrain_invariants::interrupt;

use crate::recovery::forced::ForcedStates;
use crate::recovery::interned::{InFlightFate, InternedParts, Key};
use crate::recovery::lookahead::{Batching, Lookahead, Lookups, StepLabel};
use crate::recovery::statuses::RecoveryStatus;
use crate::recovery::tables::{KeySet, PackedKey};
use crate::recovery::timing::TimerModel;
use crate::recovery::{FIRST_ANALYSIS, Origins, RecoveryLimit, RecoverySize};
use crate::scenario::Reason;
use crate::scenario::recovery::RecoveryConfig;
use crate::util::errors::Stopped;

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
    #[inline]
    pub(super) fn to(self) -> Option<u32> {
        (self.0 >> 1 != Edge::RECOVERED).then_some(self.0 >> 1)
    }

    #[inline]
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

/// A state in the frontier, with the length of the path on which it was found.
#[derive(Clone, Copy)]
pub(super) struct QueuedWorld {
    pub(super) world: u32,
    steps: u32,
    timeouts: u16,
}

/// One search. It adds to the handler calls in `parts`, which outlive it.
pub(super) struct Graph<'g, 'a> {
    /// Without it, states are taken from the frontier one at a time.
    pub(super) batching: Option<Batching>,
    pub(super) parts: &'g mut InternedParts<'a>,
    /// By input of the invariant: the fewest timeouts after which a state had it.
    fewest_timeouts: Vec<u16>,
    pub(super) worlds: KeySet,
    /// By state: what the invariant says.
    statuses: Vec<RecoveryStatus>,
    /// The origins of the case that is being searched, by increasing depth.
    pub(super) origins: Vec<RecoveryOrigin>,
    /// The states to expand, by timeouts and messages in flight, each with the steps that led to
    /// it.
    frontier: BTreeMap<(u16, usize), VecDeque<(u32, u32)>>,
    /// By state: the range of its edges, or `UNEXPANDED`.
    ranges: Vec<Range<u32>>,
    edges: Vec<Edge>,
    /// By state: whether it also represents one with higher terms.
    pub(super) is_merged: Vec<bool>,
    pub(super) forced: ForcedStates,
    /// The limits of a run under the current model of timers.
    pub(super) config: RecoveryConfig,
    /// The states with a step that depends on the absolute values of terms.
    absolute: Vec<u32>,
    /// The number of states that were taken from the frontier.
    pub(super) expanded: usize,
    /// The limit that first kept a state from being expanded, and that state.
    pub(super) cut_off: Option<(CutOff, u32)>,
    /// The states in which a handler panics, with its message.
    pub(super) panics: BTreeMap<u32, Reason>,
    /// A state on a loop that does not repeat with random samples.
    pub(super) zero_loop: Option<u32>,
    /// Once there is such a loop, by state: whether a step from it takes a sample.
    pub(super) is_sampling: Vec<bool>,
    /// A buffer for one packed key.
    words: Vec<u32>,
}

const UNEXPANDED: Range<u32> = u32::MAX..u32::MAX;

/// The number of origins that a large search looks up together.
pub(super) const ORIGIN_BATCH: usize = 128;

/// The most states and edges that 32-bit numbers can address, with room for more expansions.
const CAPACITY: usize = 2_000_000_000;

impl<'g, 'a> Graph<'g, 'a> {
    /// Begins a search with these rules for timers.
    pub(super) fn new(
        parts: &'g mut InternedParts<'a>,
        model: TimerModel,
        batching: Option<Batching>,
    ) -> Self {
        let (config, forced) = (parts.use_model(model), ForcedStates::new(parts));
        Graph::empty(parts, config, forced, batching)
    }

    /// Begins the same search again, after it has learnt that terms must be treated differently.
    pub(super) fn again(self) -> Self {
        Graph::empty(self.parts, self.config, self.forced, self.batching)
    }

    fn empty(
        parts: &'g mut InternedParts<'a>,
        config: RecoveryConfig,
        forced: ForcedStates,
        batching: Option<Batching>,
    ) -> Self {
        Graph {
            batching,
            config,
            forced,
            worlds: parts.key_set(),
            parts,
            fewest_timeouts: Vec::new(),
            statuses: Vec::new(),
            origins: Vec::new(),
            frontier: BTreeMap::new(),
            ranges: Vec::new(),
            edges: Vec::new(),
            is_merged: Vec::new(),
            absolute: Vec::new(),
            expanded: 0,
            cut_off: None,
            panics: BTreeMap::new(),
            zero_loop: None,
            is_sampling: Vec::new(),
            words: Vec::new(),
        }
    }

    /// Returns the number of states, and the approximate memory of the graph and its analysis.
    pub(super) fn size(&self) -> RecoverySize {
        // What the search and the analysis add to a key.
        const PER_STATE: usize = 40;
        let states = self.worlds.len();
        let bytes = self.worlds.bytes()
            + states * PER_STATE
            + self.forced.states.bytes()
            + size_of_val(&*self.fewest_timeouts)
            + size_of_val(&*self.edges)
            + size_of_val(&*self.origins)
            + self.parts.bytes();
        RecoverySize { states, bytes }
    }

    /// Whether the predicate is true in a state of the graph, which needs `stabilizes`.
    #[inline]
    pub(super) fn holds_in(&self, world: u32) -> bool {
        self.parts.rules.is_stability()
            && self.statuses[world as usize] == RecoveryStatus::Recovered
    }

    /// Returns the number of a state that is in the graph.
    pub(super) fn find(&mut self, key: &[u32]) -> Option<u32> {
        let normal = self.parts.normal(key);
        self.words.clear();
        self.worlds.find(self.worlds.pack(normal.as_deref().unwrap_or(key), &mut self.words))
    }

    /// Returns the number of a state, or `None` if a run need not be followed from there. A new
    /// state joins the frontier.
    fn intern(
        &mut self,
        (key, packed): (&[u32], PackedKey<'_>),
        steps: u32,
        mut timeouts: u16,
    ) -> Option<u32> {
        // Every stored state is in normal form.
        if let Some(number) = self.worlds.find(packed) {
            return Some(number);
        }
        let normal = self.parts.normal(key);
        let (status, input) = self.parts.merged_status(key, normal.as_deref());
        if self.parts.rules.is_stability() {
            // Timers that drift against each other pass through many zones with the same nodes.
            // There are finitely many of those, so they do not count toward the limit.
            let known = self.fewest_timeouts.len();
            self.fewest_timeouts.resize(known.max(input + 1), u16::MAX);
            timeouts = timeouts.min(self.fewest_timeouts[input]);
            self.fewest_timeouts[input] = timeouts;
        } else if status == RecoveryStatus::Recovered {
            return None;
        }
        let mut packed = packed;
        if let Some(normal) = &normal {
            self.words.clear();
            packed = self.worlds.pack(normal, &mut self.words);
            if let Some(number) = self.worlds.find(packed) {
                self.is_merged[number as usize] = true;
                return Some(number);
            }
        }
        let number = self.worlds.push(packed);
        self.ranges.push(UNEXPANDED);
        self.statuses.push(status);
        self.is_merged.push(normal.is_some());
        let rank = (timeouts, self.parts.in_flight(key).len());
        self.frontier.entry(rank).or_default().push_back((number, steps));
        Some(number)
    }

    /// Replaces the origins. No failing run passes through the states of earlier ones.
    ///
    /// # Errors
    /// Returns the reason for which `origins` or `limit` ended the search.
    pub(super) fn set_origins(
        &mut self,
        origins: &Origins<'_>,
        fate: InFlightFate,
        limit: &mut RecoveryLimit<'_>,
    ) -> Result<(), Stopped> {
        self.origins.clear();
        let mut batch = Lookups::default();
        let mut key = Key::new();
        let mut visited = 0_usize;
        origins(&mut |(state, depth), origin| {
            if self.parts.origin_key(origin, fate, &mut key) {
                batch.push(&self.worlds, &key, (state as u32, depth));
            }
            visited += 1;
            if visited < FIRST_ANALYSIS || batch.entries.len() == ORIGIN_BATCH {
                self.add_origins(&mut batch);
            }
            if visited.is_multiple_of(4_096) { self.check_size(limit) } else { Ok(()) }
        })?;
        self.add_origins(&mut batch);
        Ok(())
    }

    /// Empties a batch of states of the main search, each labelled with its number and depth.
    fn add_origins(&mut self, batch: &mut Lookups<(u32, u32)>) {
        batch.look_up(&self.worlds, 0);
        for entry in batch.entries.iter().filter(|entry| entry.stored.is_none()) {
            let world = self.worlds.len() as u32;
            if self.intern(batch.key(entry), 0, 0) == Some(world) {
                let (state, depth) = entry.label;
                self.origins.push(RecoveryOrigin { world, state, depth });
            }
        }
        batch.truncate(0);
    }

    fn check_size(&self, limit: &mut RecoveryLimit<'_>) -> Result<(), Stopped> {
        if self.edges.len().max(self.worlds.len()) > CAPACITY
            || self.worlds.is_full()
            || self.parts.statuses.is_full()
        {
            return Err(Stopped(
                "the recovery search has more states than it can index".to_string(),
            ));
        }
        limit(self.size()).map_or(Ok(()), |reason| Err(Stopped(reason)))
    }

    /// Whether no state is left to expand.
    pub(super) fn is_complete(&self) -> bool {
        self.frontier.is_empty()
    }

    /// Whether the system has recovered after some known step.
    pub(super) fn has_recovering_step(&self) -> bool {
        self.edges.iter().any(|edge| edge.to().is_none())
    }

    /// Expands up to `count` states. `limit` is called periodically.
    ///
    /// # Errors
    /// Returns the reason for which `limit` ended the search.
    pub(super) fn expand(
        &mut self,
        count: usize,
        limit: &mut RecoveryLimit<'_>,
    ) -> Result<(), Stopped> {
        let end = self.expanded + count;
        let mut batch = Vec::new();
        let mut lookahead = Lookahead::default();
        let mut uncached = Lookups::default();
        while self.expanded < end && !self.is_complete() && !self.parts.terms.merged_wrongly() {
            let size = self.batching.map_or(1, |batching| batching.size(self.expanded));
            self.take_batch(size.min(end - self.expanded), &mut batch);
            let mut computed = 0..0;
            for (index, &from) in batch.iter().enumerate() {
                if self.parts.terms.merged_wrongly() {
                    break;
                }
                if self.expanded.is_multiple_of(1_024) {
                    self.check_size(limit)?;
                }
                interrupt::poll();
                self.expanded += 1;
                if self.statuses[from.world as usize] == RecoveryStatus::Panics {
                    self.ranges[from.world as usize] = 0..0;
                    continue;
                }
                if let Some(limit) = self.cuts_off(from) {
                    self.cut_off.get_or_insert((limit, from.world));
                    continue;
                }
                if index >= computed.end {
                    computed = index..index + lookahead.compute(self, &batch[index..]);
                }
                if let Some((steps, range)) = lookahead.steps_of(index - computed.start) {
                    self.add_edges(from, steps, range);
                } else {
                    self.take_steps(from.world, &mut uncached);
                    self.add_edges(from, &uncached, 0..uncached.entries.len());
                }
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
    fn cuts_off(&self, state: QueuedWorld) -> Option<CutOff> {
        let config = self.config;
        if state.steps >= config.steps() {
            Some(CutOff::Steps)
        } else {
            (state.timeouts >= config.timeouts).then_some(CutOff::Timeouts)
        }
    }

    /// Replaces `steps` with those from a state, and fills the tables that they need.
    fn take_steps(&mut self, world: u32, steps: &mut Lookups<StepLabel>) {
        steps.truncate(0);
        let key = self.worlds.key(world);
        if let Some((message, is_absolute)) = steps.push_taken(self.parts, &self.worlds, &key) {
            self.absolute.extend(is_absolute.then_some(world));
            self.panics.insert(world, message);
        }
    }

    /// Adds a range of `steps` as the edges of a state.
    fn add_edges(&mut self, from: QueuedWorld, steps: &Lookups<StepLabel>, range: Range<usize>) {
        let first = self.edges.len();
        for step in &steps.entries[range] {
            let StepLabel { fires, is_absolute } = step.label;
            if is_absolute {
                self.absolute.push(from.world);
            }
            let timeouts = from.timeouts + u16::from(fires);
            let to = step.stored.or_else(|| self.intern(steps.key(step), from.steps + 1, timeouts));
            let edge = Edge::new(to.unwrap_or(Edge::RECOVERED), fires);
            if !self.edges[first..].contains(&edge) {
                self.edges.push(edge);
            }
        }
        self.ranges[from.world as usize] = first as u32..self.edges.len() as u32;
        if self.parts.timings.model() == TimerModel::Counted
            && self.edges[first..].iter().any(|edge| edge.fires())
        {
            self.forced.record(self.parts, &self.worlds.key(from.world));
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

    /// Whether each state with actual terms has a normal form in this set, with the same status.
    pub(super) fn is_represented_by(&mut self, normal_forms: &KeySet) -> bool {
        self.parts.terms.keeps_actual = false;
        let is_represented = (0..self.worlds.len() as u32).all(|world| {
            let key = self.worlds.key(world);
            let normal = self.parts.normal(&key).unwrap_or_else(|| key.clone());
            self.parts.merged_status(&key, Some(&normal));
            self.words.clear();
            !self.parts.terms.merged_wrongly()
                && normal_forms.find(normal_forms.pack(&normal, &mut self.words)).is_some()
        });
        self.parts.terms.keeps_actual = true;
        is_represented
    }

    /// Whether the predicate of `stabilizes` is lost in a merged state once its terms are raised.
    pub(super) fn is_lost_with_higher_terms(&mut self) -> bool {
        let nodes = self.parts.scenario.nodes;
        let mut known = BTreeSet::new();
        for world in 0..self.is_merged.len() as u32 {
            if self.is_merged[world as usize] && self.holds_in(world) {
                let mut key = self.worlds.key(world);
                while known.insert(key[..nodes].to_vec()) && self.parts.raise(&mut key[..nodes]) {
                    if self.parts.check(&key).is_err() {
                        return true;
                    }
                }
            }
        }
        false
    }

    /// Whether the steps from a state are known.
    #[inline]
    pub(super) fn is_expanded(&self, world: u32) -> bool {
        self.ranges[world as usize] != UNEXPANDED
    }

    /// Returns the known steps from a state.
    #[inline]
    pub(super) fn edges(&self, world: u32) -> &[Edge] {
        let Range { start, end } = self.ranges[world as usize];
        self.edges.get(start as usize..end as usize).unwrap_or_default()
    }

    /// Returns the steps from a state that count for loops, or `None` if they are unknown or do not.
    #[inline]
    pub(super) fn repeatable_edges(&self, world: u32) -> Option<&[Edge]> {
        let is_sampling = self.is_sampling.get(world as usize) == Some(&true);
        (self.is_expanded(world) && !is_sampling).then(|| self.edges(world))
    }

    /// Whether a run can end in a state without having recovered: no step is enabled, or a handler
    /// or the invariant panics.
    #[inline]
    pub(super) fn is_end(&self, world: u32) -> bool {
        self.is_expanded(world) && self.edges(world).is_empty() && !self.holds_in(world)
            || self.panics.contains_key(&world)
    }
}
