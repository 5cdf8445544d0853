//! Computes the steps from a batch of states in parallel, before the recovery search adds them.
//!
//! The threads only read the tables, and call no handler. A state that needs a missing entry is
//! left to the search, which then adds the same edges and states as it would have on one thread.

use std::ops::Range;

use crate::parallel::for_each;
use crate::protocol::node::try_user_code;
use crate::recovery::FIRST_ANALYSIS;
use crate::recovery::graph::{Graph, QueuedWorld, RecoveryStatus};
use crate::recovery::interned::RecoveryAction;
use crate::recovery::terms::{TermAssumptions, TermTables};

/// The number of states in a batch, and in the part of it that a thread takes at a time.
const BATCH: usize = 2_048;
const CHUNK: usize = 32;
/// The same sizes when tests force small batches.
const FORCED_BATCH: usize = 16;
const FORCED_CHUNK: usize = 2;
/// The fewest states for which waking the threads pays off.
const MIN_BATCH: usize = 128;

/// How a recovery search uses threads.
#[derive(Clone, Copy)]
pub(crate) struct Batching {
    pub(crate) threads: usize,
    /// Whether small batches are used from the start, for tests.
    pub(crate) is_forced: bool,
}

impl Batching {
    /// Returns the size of the batch after `expanded` states. It must not depend on `threads`.
    pub(super) fn size(self, expanded: usize) -> usize {
        if self.is_forced {
            FORCED_BATCH
        } else if expanded >= FIRST_ANALYSIS {
            BATCH
        } else {
            1
        }
    }
}

/// A step from a state of the batch.
pub(super) struct CachedStep {
    pub(super) target: CachedTarget,
    pub(super) fires: bool,
    /// Whether the step depends on the absolute values of terms.
    pub(super) is_absolute: bool,
    /// Whether the target represents a state with higher terms.
    pub(super) is_merged: bool,
    /// The tuples of nodes in which the invariant had to be evaluated, with the result.
    pub(super) statuses: Vec<(Box<[u32]>, RecoveryStatus)>,
}

pub(super) enum CachedTarget {
    Recovered,
    Stored(u32),
    /// A state in normal form that was not stored when the batch began.
    New {
        key: Box<[u32]>,
        in_flight: usize,
    },
}

/// The steps from consecutive states of the batch. The alignment keeps threads from writing to the
/// same cache line.
#[derive(Default)]
#[repr(align(128))]
struct LookaheadChunk {
    steps: Vec<CachedStep>,
    /// By state: the range of its steps, unless it is left to the search.
    ranges: Vec<Option<Range<usize>>>,
}

/// The steps from the states of a batch.
#[derive(Default)]
pub(super) struct Lookahead {
    chunks: Vec<LookaheadChunk>,
    chunk_size: usize,
    /// What the steps depend on, or `None` if none were computed.
    assumptions: Option<TermAssumptions>,
}

impl Lookahead {
    /// Computes the steps from `batch`, if the graph has several threads and the batch is large.
    pub(super) fn compute(&mut self, graph: &Graph<'_>, batch: &[QueuedWorld]) {
        self.assumptions = None;
        let Some(Batching { threads: threads @ 2.., is_forced }) = graph.batching else { return };
        if batch.len() < MIN_BATCH && !is_forced {
            return;
        }
        self.chunk_size = if is_forced { FORCED_CHUNK } else { CHUNK };
        let parts = batch.chunks(self.chunk_size);
        self.chunks.resize_with(parts.len().max(self.chunks.len()), LookaheadChunk::default);
        for_each("recovery", threads, parts.zip(&mut self.chunks), &|_, (states, chunk)| {
            let LookaheadChunk { steps, ranges } = chunk;
            steps.clear();
            ranges.clear();
            for &state in states {
                let first = steps.len();
                // After a panic, the search takes the steps again and reports it.
                let is_done = graph.cuts_off(state).is_none()
                    && try_user_code(|| add_steps(graph, state.world, steps)) == Ok(Some(()));
                ranges.push(is_done.then_some(first..steps.len()));
            }
        });
        self.assumptions = Some(graph.parts.terms.assumptions());
    }

    /// Returns the steps from the state with this index in the batch, if they are known and still
    /// valid.
    pub(super) fn steps_of(
        &mut self,
        index: usize,
        terms: &TermTables,
    ) -> Option<&mut [CachedStep]> {
        self.assumptions.filter(|assumptions| *assumptions == terms.assumptions())?;
        let chunk = &mut self.chunks[index / self.chunk_size];
        Some(&mut chunk.steps[chunk.ranges[index % self.chunk_size].clone()?])
    }
}

/// Appends the steps from a state. Returns `None` if they would change the tables.
fn add_steps(graph: &Graph<'_>, world: u32, steps: &mut Vec<CachedStep>) -> Option<()> {
    let key = &graph.worlds[world as usize];
    graph.parts.cached_steps(key, |(node, action), next| {
        let mut statuses = Vec::new();
        let (target, is_merged) = target_of(graph, next, &mut statuses)?;
        let fires = matches!(action, RecoveryAction::Timeout(_));
        let is_absolute = graph.parts.terms.is_absolute(key[node], action);
        steps.push(CachedStep { target, fires, is_absolute, is_merged, statuses });
        Some(())
    })
}

/// Looks up the state after a step, and returns whether it was merged with another one.
fn target_of(
    graph: &Graph<'_>,
    key: &[u32],
    statuses: &mut Vec<(Box<[u32]>, RecoveryStatus)>,
) -> Option<(CachedTarget, bool)> {
    let stored = |key: &[u32]| Some(CachedTarget::Stored(graph.worlds.get_index_of(key)? as u32));
    if let Some(target) = stored(key) {
        return Some((target, false));
    }
    let mut status_of = |key: &[u32]| {
        let nodes = &key[..graph.parts.scenario.nodes];
        graph.statuses.get(nodes).copied().unwrap_or_else(|| {
            let status = graph.status(key);
            statuses.push((nodes.into(), status));
            status
        })
    };
    let normal = graph.parts.cached_normal(key)?;
    let status = status_of(key);
    if normal.as_ref().is_some_and(|normal| status_of(normal) != status) {
        return None;
    }
    let target = if status == RecoveryStatus::Recovered {
        CachedTarget::Recovered
    } else {
        normal.as_deref().and_then(stored).unwrap_or_else(|| CachedTarget::New {
            key: normal.as_deref().unwrap_or(key).into(),
            in_flight: graph.parts.in_flight(key).len(),
        })
    };
    Some((target, normal.is_some()))
}
