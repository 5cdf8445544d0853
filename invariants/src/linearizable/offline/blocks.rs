//! Linearization without a search, for histories whose values identify their writes ([`Origins`]).
//!
//! A write, the appends to its value and the reads of these values form a *block*. A block is
//! contiguous in any linearization, because another write or append in between would be visible.
//! The values determine the order within a block. A write that is never read is its own block.
//!
//! - A block is *extended* if one of its operations ended before another began. It then covers at
//!   least the time from its first response to its last invocation, and no other block can take
//!   effect during that time.
//! - In any other block, all operations are open from the last invocation to the first response. It
//!   can take effect at any instant of that interval that no extended block covers.
//!
//! The history is linearizable exactly if these conditions hold, with the blocks in time order.

use super::super::Specification;
use super::history::{History, Outcome, Recorded};
use super::origins::{OperationRef, Origins};
use super::{Placement, Unplaceable};
use std::collections::{BTreeMap, BTreeSet};

/// Checks a history without a search, or returns `None` if its values are ambiguous.
pub(super) fn by_origins<S: Specification>(
    initial: &S,
    history: &History<S::Operation, S::Output>,
) -> Option<Placement<S>> {
    let happened = history.operations().iter().enumerate();
    let happened = happened.filter(|(_, op)| op.outcome != Outcome::NeverHappened);
    let ops = happened.map(|(number, op)| {
        let Recorded { operation, invoked, outcome, .. } = op;
        OperationRef { number, operation, invoked: *invoked, outcome }
    });
    let ops: Vec<OperationRef<'_, S>> = ops.collect();
    let origins = initial.origins(&ops)?;
    let times = history.operations().iter();
    // Time 0 is reserved for the initial value.
    let times = times.map(|op| Interval {
        start: op.invoked + 1,
        end: op.ended().map_or(usize::MAX, |at| at + 1),
    });
    let blocks = Blocks { origins, times: times.collect() };
    if let Some(order) = blocks.order(usize::MAX).ok()? {
        return Some(Placement::Found { order });
    }
    let ends = blocks.times.iter().enumerate().map(|(number, time)| (time.end, number));
    let mut ends: Vec<(usize, usize)> = ends.filter(|(end, _)| *end < usize::MAX).collect();
    ends.sort_unstable();
    let mut decided = true;
    let explained = ends.partition_point(|(end, _)| {
        let order = blocks.order(end + 1);
        decided &= order.is_ok();
        matches!(order, Ok(Some(_)))
    });
    if !decided {
        return None;
    }
    let (end, operation) = ends[explained];
    let placed = blocks.order(end).ok()?.expect("it was explained until then");
    let candidates = blocks.candidates(initial, history, operation, &placed);
    Some(Placement::Impossible(Unplaceable { operation, placed, situations: candidates }))
}

/// The maximum number of combinations to try when several operations may have produced a value.
const MAX_COMBINATIONS: usize = 200;

/// No order was found within [`MAX_COMBINATIONS`], and more combinations remain.
struct TooManyCombinations;

/// Enumerates the combinations of choices among operations that may have produced a value.
#[derive(Default)]
struct Choices {
    /// Each choice, with its number of alternatives.
    taken: Vec<(usize, usize)>,
    next: usize,
}

impl Choices {
    fn pick(&mut self, count: usize) -> usize {
        if self.next == self.taken.len() {
            self.taken.push((0, count));
        }
        self.next += 1;
        self.taken[self.next - 1].0
    }

    /// Turns to the next combination, if there is one.
    fn advance(&mut self) -> bool {
        self.next = 0;
        while let Some((taken, count)) = self.taken.pop() {
            if taken + 1 < count {
                self.taken.push((taken + 1, count));
                return true;
            }
        }
        false
    }
}

/// When an operation began and ended, counted from 1.
#[derive(Clone, Copy)]
struct Interval {
    start: usize,
    /// `usize::MAX` if the operation never ended.
    end: usize,
}

struct Blocks {
    origins: Origins,
    /// Indexed by operation number.
    times: Vec<Interval>,
}

/// A contiguous sequence of operations in the linearization.
#[derive(Default)]
struct Block {
    operations: Vec<usize>,
    first_end: usize,
    last_start: usize,
}

impl Block {
    fn is_extended(&self) -> bool {
        self.first_end < self.last_start
    }
}

impl Blocks {
    /// Returns an order that explains the history before `until`, or `None` if there is none.
    fn order(&self, until: usize) -> Result<Option<Vec<usize>>, TooManyCombinations> {
        let mut choices = Choices::default();
        for _ in 0..MAX_COMBINATIONS {
            let order = self.order_with(until, &mut choices);
            if order.is_some() || !choices.advance() {
                return Ok(order);
            }
        }
        Err(TooManyCombinations)
    }

    fn order_with(&self, until: usize, choices: &mut Choices) -> Option<Vec<usize>> {
        let blocks = self.blocks(until, choices)?.into_iter();
        let (mut extended, mut others): (Vec<Block>, Vec<Block>) =
            blocks.partition(Block::is_extended);
        extended.sort_unstable_by_key(|block| block.first_end);
        if extended.windows(2).any(|pair| pair[1].first_end < pair[0].last_start) {
            return None;
        }
        // Times are doubled, so that a block fits between an extended block and the next event.
        let mut schedule: Vec<(usize, Vec<usize>)> =
            Vec::with_capacity(extended.len() + others.len());
        for block in &mut others {
            let before = extended.partition_point(|other| other.first_end < block.last_start);
            let enclosing = before.checked_sub(1).map(|at| &extended[at]);
            let time = match enclosing.filter(|outer| block.last_start < outer.last_start) {
                Some(outer) if block.first_end < outer.last_start => return None,
                Some(outer) => 2 * outer.last_start + 1,
                None => 2 * block.last_start,
            };
            schedule.push((time, std::mem::take(&mut block.operations)));
        }
        schedule.extend(extended.into_iter().map(|block| (2 * block.first_end, block.operations)));
        schedule.sort_unstable();
        let mut order: Vec<usize> = schedule.into_iter().flat_map(|(_, numbers)| numbers).collect();
        for &number in self.origins.blind_reads.iter().filter(|read| self.times[**read].end < until)
        {
            order.insert(self.earliest(number, &order), number);
        }
        Some(order)
    }

    /// Returns the earliest position in `order` that real time allows for an operation.
    fn earliest(&self, number: usize, order: &[usize]) -> usize {
        let start = self.times[number].start;
        order.iter().rposition(|op| self.times[*op].end < start).map_or(0, |before| before + 1)
    }

    /// Returns the blocks of the history before `until`, or `None` if the values contradict each
    /// other or the times.
    fn blocks(&self, until: usize, choices: &mut Choices) -> Option<Vec<Block>> {
        let links = &self.origins.links;
        let mut readers_of: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for &(number, link) in &self.origins.reads {
            if self.times[number].end < until {
                readers_of.entry(link?).or_default().push(number);
            }
        }
        // Each observed value has at most one successor.
        let mut next: BTreeMap<usize, usize> = BTreeMap::new();
        let mut needed = BTreeSet::new();
        let mut first = Vec::new();
        for &link in readers_of.keys() {
            let mut at = link;
            while needed.insert(at) {
                let Some(before) = links[at].parent else {
                    first.push(at);
                    break;
                };
                if next.insert(before, at).is_some() {
                    return None;
                }
                at = before;
            }
        }
        let mut used: BTreeSet<usize> = BTreeSet::new();
        let mut blocks = Vec::new();
        for link in first {
            let successors = std::iter::successors(Some(link), |link| next.get(link).copied());
            let chain: Vec<usize> = successors.collect();
            blocks.push(self.block(&chain, &readers_of, &mut used, choices)?);
        }
        for &number in &self.origins.changes {
            if self.times[number].end < until && !used.contains(&number) {
                let Interval { start, end } = self.times[number];
                blocks.push(Block { operations: vec![number], first_end: end, last_start: start });
            }
        }
        Some(blocks)
    }

    /// Builds the block of the writers and readers of a chain of values.
    fn block(
        &self,
        chain: &[usize],
        readers_of: &BTreeMap<usize, Vec<usize>>,
        used: &mut BTreeSet<usize>,
        choices: &mut Choices,
    ) -> Option<Block> {
        // The latest time by which each value existed: it or an extension of it had been read.
        let mut deadline = vec![usize::MAX; chain.len()];
        let mut earliest = usize::MAX;
        for (at, link) in chain.iter().enumerate().rev() {
            let readers = readers_of.get(link).into_iter().flatten();
            earliest = readers.map(|op| self.times[*op].end).fold(earliest, usize::min);
            deadline[at] = earliest;
        }
        let mut block = Block { first_end: usize::MAX, ..Block::default() };
        for (link, deadline) in chain.iter().zip(deadline) {
            let producers = &self.origins.links[*link].producers;
            if producers.is_empty() {
                block.first_end = 0;
            } else {
                let possible = |op: &&usize| {
                    let Interval { start, end } = self.times[**op];
                    start < deadline && end > block.last_start && !used.contains(*op)
                };
                let possible: Vec<usize> = producers.iter().filter(possible).copied().collect();
                let producer = match possible.as_slice() {
                    [] => return None,
                    [op] => *op,
                    several => several[choices.pick(several.len())],
                };
                used.insert(producer);
                self.add(&mut block, &[producer])?;
            }
            if let Some(readers) = readers_of.get(link) {
                self.add(&mut block, readers)?;
            }
        }
        Some(block)
    }

    /// Appends mutually unordered operations to the block.
    fn add(&self, block: &mut Block, operations: &[usize]) -> Option<()> {
        let mut last_start = block.last_start;
        for &number in operations {
            let Interval { start, end } = self.times[number];
            if end < block.last_start {
                return None;
            }
            last_start = last_start.max(start);
            block.first_end = block.first_end.min(end);
        }
        block.last_start = last_start;
        block.operations.extend_from_slice(operations);
        Some(())
    }

    /// Returns the states in which `operation` could take effect within `placed`, with its outputs.
    fn candidates<S: Specification>(
        &self,
        initial: &S,
        history: &History<S::Operation, S::Output>,
        operation: usize,
        placed: &[usize],
    ) -> Vec<(S, S::Output)> {
        let earliest = self.earliest(operation, placed);
        let mut state = initial.clone();
        let mut candidates: Vec<(S, S::Output)> = Vec::new();
        for at in 0..=placed.len() {
            if at >= earliest && candidates.iter().all(|(seen, _)| *seen != state) {
                let output = state.clone().apply(&history.operations()[operation].operation);
                candidates.push((state.clone(), output));
            }
            if let Some(next) = placed.get(at) {
                state.apply(&history.operations()[*next].operation);
            }
        }
        candidates
    }
}
