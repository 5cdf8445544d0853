//! Linearization without a search, for histories whose values identify their writes ([`Origins`]).
//!
//! A write, the appends to its value and the reads of these values form a *block*. A block is
//! contiguous in any linearization, because another write or append in between would be visible.
//! The values determine the order within a block. A write that is never read is its own block.
//!
//! - A block *lasts* if one of its operations ended before another began. It then covers at least
//!   the time from its first response to its last invocation, and no other block can take effect
//!   during that time.
//! - In any other block, all operations are open from the last invocation to the first response. It
//!   can take effect at any instant of that interval that no lasting block covers.
//!
//! The history is linearizable exactly if these conditions hold, with the blocks in time order.

use super::super::Specification;
use super::history::{History, Outcome, Recorded};
use super::origins::{Origins, Told};
use super::{Placement, Unplaceable};
use std::collections::{BTreeMap, BTreeSet};

/// Checks a history without a search, or returns `None` if its values are ambiguous.
pub(super) fn by_origins<S: Specification>(
    initial: &S,
    history: &History<S::Operation, S::Output>,
) -> Option<Placement<S>> {
    let happened = history.operations().iter().enumerate();
    let happened = happened.filter(|(_, one)| one.outcome != Outcome::NeverHappened);
    let told = happened.map(|(number, one)| {
        let Recorded { operation, invoked, outcome, .. } = one;
        Told { number, operation, invoked: *invoked, outcome }
    });
    let told: Vec<Told<'_, S>> = told.collect();
    let origins = initial.origins(&told)?;
    let times = history.operations().iter();
    // Time 0 is reserved for the initial value.
    let times = times.map(|one| (one.invoked + 1, one.ended().map_or(usize::MAX, |at| at + 1)));
    let blocks = Blocks { origins, times: times.collect() };
    if let Some(order) = blocks.order(usize::MAX)? {
        return Some(Placement::Found { order });
    }
    let ends = blocks.times.iter().enumerate().map(|(number, (_, end))| (*end, number));
    let mut ends: Vec<(usize, usize)> = ends.filter(|(end, _)| *end < usize::MAX).collect();
    ends.sort_unstable();
    let mut known = true;
    let explained = ends.partition_point(|(end, _)| {
        let order = blocks.order(end + 1);
        known &= order.is_some();
        order.flatten().is_some()
    });
    if !known {
        return None;
    }
    let (end, operation) = ends[explained];
    let placed = blocks.order(end)?.expect("it was explained until then");
    let situations = blocks.situations(initial, history, operation, &placed);
    Some(Placement::Impossible(Unplaceable { operation, placed, situations }))
}

/// The maximum number of combinations to try when several operations may have produced a value.
const MOST: usize = 200;

/// Enumerates the combinations of choices among operations that may have produced a value.
#[derive(Default)]
struct Picks {
    /// Each choice, with its number of alternatives.
    taken: Vec<(usize, usize)>,
    next: usize,
}

impl Picks {
    fn pick(&mut self, of: usize) -> usize {
        if self.next == self.taken.len() {
            self.taken.push((0, of));
        }
        self.next += 1;
        self.taken[self.next - 1].0
    }

    /// Turns to the next combination, if there is one.
    fn turn(&mut self) -> bool {
        self.next = 0;
        while let Some((taken, of)) = self.taken.pop() {
            if taken + 1 < of {
                self.taken.push((taken + 1, of));
                return true;
            }
        }
        false
    }
}

struct Blocks {
    origins: Origins,
    /// When each operation began and ended, from 1.
    times: Vec<(usize, usize)>,
}

/// A contiguous sequence of operations in the linearization.
#[derive(Default)]
struct Block {
    operations: Vec<usize>,
    first_end: usize,
    last_beginning: usize,
}

impl Block {
    fn lasts(&self) -> bool {
        self.first_end < self.last_beginning
    }
}

impl Blocks {
    /// Returns an order that explains the history before `until`, `Some(None)` if there is none, or
    /// `None` if there are too many combinations to try.
    fn order(&self, until: usize) -> Option<Option<Vec<usize>>> {
        let mut picks = Picks::default();
        for _ in 0..MOST {
            let order = self.order_with(until, &mut picks);
            if order.is_some() || !picks.turn() {
                return Some(order);
            }
        }
        None
    }

    fn order_with(&self, until: usize, picks: &mut Picks) -> Option<Vec<usize>> {
        let blocks = self.blocks(until, picks)?.into_iter();
        let (mut lasting, mut others): (Vec<Block>, Vec<Block>) = blocks.partition(Block::lasts);
        lasting.sort_unstable_by_key(|block| block.first_end);
        if lasting.windows(2).any(|two| two[1].first_end < two[0].last_beginning) {
            return None;
        }
        // Times are doubled, so that a block fits between a lasting block and the next event.
        let mut moments: Vec<(usize, Vec<usize>)> =
            Vec::with_capacity(lasting.len() + others.len());
        for block in &mut others {
            let before = lasting.partition_point(|one| one.first_end < block.last_beginning);
            let around = before.checked_sub(1).map(|at| &lasting[at]);
            let moment = match around.filter(|one| block.last_beginning < one.last_beginning) {
                Some(one) if block.first_end < one.last_beginning => return None,
                Some(one) => 2 * one.last_beginning + 1,
                None => 2 * block.last_beginning,
            };
            moments.push((moment, std::mem::take(&mut block.operations)));
        }
        moments.extend(lasting.into_iter().map(|block| (2 * block.first_end, block.operations)));
        moments.sort_unstable();
        let mut order: Vec<usize> = moments.into_iter().flat_map(|(_, one)| one).collect();
        for &number in self.origins.silent.iter().filter(|one| self.times[**one].1 < until) {
            order.insert(self.earliest(number, &order), number);
        }
        Some(order)
    }

    /// Returns the earliest position in `order` that real time allows for an operation.
    fn earliest(&self, number: usize, order: &[usize]) -> usize {
        let begun = self.times[number].0;
        order.iter().rposition(|one| self.times[*one].1 < begun).map_or(0, |before| before + 1)
    }

    /// Returns the blocks of the history before `until`, or `None` if the values contradict each
    /// other or the times.
    fn blocks(&self, until: usize, picks: &mut Picks) -> Option<Vec<Block>> {
        let links = &self.origins.links;
        let mut shown_by: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for &(number, link) in &self.origins.shown {
            if self.times[number].1 < until {
                shown_by.entry(link?).or_default().push(number);
            }
        }
        // Each observed value has at most one successor.
        let mut next: BTreeMap<usize, usize> = BTreeMap::new();
        let (mut needed, mut first) = (BTreeSet::new(), Vec::new());
        for &link in shown_by.keys() {
            let mut at = link;
            while needed.insert(at) {
                let Some(before) = links[at].behind else {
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
            let behind = std::iter::successors(Some(link), |link| next.get(link).copied());
            let chain: Vec<usize> = behind.collect();
            blocks.push(self.block(&chain, &shown_by, &mut used, picks)?);
        }
        for &number in &self.origins.changes {
            if self.times[number].1 < until && !used.contains(&number) {
                let (last_beginning, first_end) = self.times[number];
                blocks.push(Block { operations: vec![number], first_end, last_beginning });
            }
        }
        Some(blocks)
    }

    /// Builds the block of the writers and readers of a chain of values.
    fn block(
        &self,
        chain: &[usize],
        shown_by: &BTreeMap<usize, Vec<usize>>,
        used: &mut BTreeSet<usize>,
        picks: &mut Picks,
    ) -> Option<Block> {
        // The latest time by which each value existed: it or an extension of it had been read.
        let mut there = vec![usize::MAX; chain.len()];
        let mut earliest = usize::MAX;
        for (at, link) in chain.iter().enumerate().rev() {
            let readers = shown_by.get(link).into_iter().flatten();
            earliest = readers.map(|one| self.times[*one].1).fold(earliest, usize::min);
            there[at] = earliest;
        }
        let mut block = Block { first_end: usize::MAX, ..Block::default() };
        for (link, there) in chain.iter().zip(there) {
            let makers = &self.origins.links[*link].makers;
            if makers.is_empty() {
                block.first_end = 0;
            } else {
                let possible = |one: &&usize| {
                    let (begun, ended) = self.times[**one];
                    begun < there && ended > block.last_beginning && !used.contains(*one)
                };
                let possible: Vec<usize> = makers.iter().filter(possible).copied().collect();
                let maker = match possible.as_slice() {
                    [] => return None,
                    [one] => *one,
                    several => several[picks.pick(several.len())],
                };
                used.insert(maker);
                self.add(&mut block, &[maker])?;
            }
            if let Some(readers) = shown_by.get(link) {
                self.add(&mut block, readers)?;
            }
        }
        Some(block)
    }

    /// Appends mutually unordered operations to the block.
    fn add(&self, block: &mut Block, operations: &[usize]) -> Option<()> {
        let mut last_beginning = block.last_beginning;
        for &number in operations {
            let (begun, ended) = self.times[number];
            if ended < block.last_beginning {
                return None;
            }
            last_beginning = last_beginning.max(begun);
            block.first_end = block.first_end.min(ended);
        }
        block.last_beginning = last_beginning;
        block.operations.extend_from_slice(operations);
        Some(())
    }

    /// Returns the states in which `operation` could take effect within `placed`, with its outputs.
    fn situations<S: Specification>(
        &self,
        initial: &S,
        history: &History<S::Operation, S::Output>,
        operation: usize,
        placed: &[usize],
    ) -> Vec<(S, S::Output)> {
        let earliest = self.earliest(operation, placed);
        let mut state = initial.clone();
        let mut situations: Vec<(S, S::Output)> = Vec::new();
        for at in 0..=placed.len() {
            if at >= earliest && situations.iter().all(|(known, _)| *known != state) {
                let output = state.clone().apply(&history.operations()[operation].operation);
                situations.push((state.clone(), output));
            }
            if let Some(next) = placed.get(at) {
                state.apply(&history.operations()[*next].operation);
            }
        }
        situations
    }
}
