//! The two ways to store the states of a transition system: whole, or as bits.

use std::fmt::Debug;
use std::hash::{BuildHasher, Hash};
use std::hint::black_box;

use rustc_hash::FxBuildHasher;

use crate::protocol::Data;
use crate::protocol::transitions::compact::{BitReader, BitWriter, Compact};

/// How exploration stores states: the value of
/// [`Transitions::STORAGE`](crate::Transitions::STORAGE). Both options are exact, and give the same
/// counts and traces.
#[derive(Debug)]
pub struct StateStorage<S> {
    /// Creates an empty store. The argument is any state, for use as scratch space.
    pub(super) open: fn(&S) -> Box<dyn StateStore<S>>,
    /// A large search expands one in this many states twice, to check that `next` is pure.
    pub(super) repeats_every: usize,
}

impl<S: Data> StateStorage<S> {
    /// Stores each state as it is, and clones it for each action. This works for any state.
    pub const WHOLE: StateStorage<S> =
        StateStorage { open: |_| Box::new(WholeStates::new()), repeats_every: 1 };
}

impl<S: Compact> StateStorage<S> {
    /// Stores each state as a few bits, and applies all actions to one reused copy. Write
    /// `#[data(Compact)]` on the state and on the types in it.
    ///
    /// To check that `next` is pure, the search expands the first 10,000 states twice, and then one
    /// in 64.
    pub const COMPACT: StateStorage<S> = StateStorage {
        open: |state| {
            let (stored, drafts, ends) = (Vec::new(), Vec::new(), vec![0]);
            Box::new(CompactStates { stored, drafts, ends, copy: state.clone() })
        },
        repeats_every: 64,
    };
}

/// Holds the stored states, each at a *place*, and the *drafts*: the successors of one state,
/// numbered from 0, which may be stored or not.
pub(super) trait StateStore<S>: Debug + Send + Sync {
    fn clear_drafts(&mut self);
    /// Lends a copy of a state, for an action to change.
    fn begin_draft(&mut self, from: &S) -> &mut S;
    /// Turns that copy into a draft, and returns its number and hash.
    fn end_draft(&mut self) -> StateDraft;
    fn are_equal(&self, one: StateDraft, other: StateDraft) -> bool;
    fn is_at(&self, draft: StateDraft, place: u32) -> bool;
    /// Brings a stored state into the processor's cache.
    fn prefetch(&self, _place: u32) {}
    fn read_draft(&self, draft: StateDraft, into: &mut S);
    fn read(&self, place: u32, into: &mut S);
    /// Moves a draft to the next place.
    fn store(&mut self, draft: StateDraft);
    fn next_place(&self) -> usize;
    /// Returns the size of the stored states in bytes, without their heap allocations.
    fn bytes(&self) -> usize;
}

/// A successor that is not stored yet.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StateDraft {
    pub(super) number: u32,
    /// Used only for lookup. Equality is always checked on the state itself.
    pub(super) hash: u32,
}

impl StateDraft {
    fn new(number: usize, value: impl Hash) -> StateDraft {
        // Without a seed, leading zeros would not affect the hash.
        let hash = FxBuildHasher.hash_one((0x9e37_79b9_u32, value));
        StateDraft { number: number as u32, hash: (hash ^ hash >> 32) as u32 }
    }
}

#[derive(Debug)]
pub(super) struct WholeStates<S> {
    stored: Vec<S>,
    drafts: Vec<Option<S>>,
}

impl<S> WholeStates<S> {
    pub(super) fn new() -> Self {
        WholeStates { stored: Vec::new(), drafts: Vec::new() }
    }

    pub(super) fn take_draft(&mut self, draft: StateDraft) -> S {
        self.drafts[draft.number as usize].take().expect("a draft is taken once")
    }

    fn draft(&self, draft: StateDraft) -> &S {
        self.drafts[draft.number as usize].as_ref().expect("it is not stored yet")
    }
}

impl<S: Data> StateStore<S> for WholeStates<S> {
    fn clear_drafts(&mut self) {
        self.drafts.clear();
    }
    fn begin_draft(&mut self, from: &S) -> &mut S {
        self.drafts.push(None);
        self.drafts.last_mut().expect("it was just added").insert(from.clone())
    }
    fn end_draft(&mut self) -> StateDraft {
        StateDraft::new(self.drafts.len() - 1, self.drafts.last())
    }
    fn are_equal(&self, one: StateDraft, other: StateDraft) -> bool {
        self.draft(one) == self.draft(other)
    }
    fn is_at(&self, draft: StateDraft, place: u32) -> bool {
        *self.draft(draft) == self.stored[place as usize]
    }
    fn read_draft(&self, draft: StateDraft, into: &mut S) {
        into.clone_from(self.draft(draft));
    }
    fn read(&self, place: u32, into: &mut S) {
        into.clone_from(&self.stored[place as usize]);
    }
    fn store(&mut self, draft: StateDraft) {
        self.stored.extend(self.drafts[draft.number as usize].take());
    }
    fn next_place(&self) -> usize {
        self.stored.len()
    }
    fn bytes(&self) -> usize {
        size_of_val(&*self.stored)
    }
}

#[derive(Debug)]
struct CompactStates<S> {
    /// The words of all states, one after the other. A place is the index of a first word.
    stored: Vec<u64>,
    drafts: Vec<u64>,
    /// A zero, and then where each draft ends.
    ends: Vec<usize>,
    /// Every action changes this one value, so its memory is reused.
    copy: S,
}

impl<S> CompactStates<S> {
    fn range(&self, draft: StateDraft) -> std::ops::Range<usize> {
        self.ends[draft.number as usize]..self.ends[draft.number as usize + 1]
    }
}

impl<S: Compact> StateStore<S> for CompactStates<S> {
    fn clear_drafts(&mut self) {
        self.drafts.clear();
        self.ends.truncate(1);
    }
    fn begin_draft(&mut self, from: &S) -> &mut S {
        self.copy.reset_to(from);
        &mut self.copy
    }
    fn end_draft(&mut self) -> StateDraft {
        let (number, start) = (self.ends.len() - 1, self.drafts.len());
        BitWriter::write(&self.copy, &mut self.drafts);
        self.ends.push(self.drafts.len());
        StateDraft::new(number, &self.drafts[start..])
    }
    fn are_equal(&self, one: StateDraft, other: StateDraft) -> bool {
        self.drafts[self.range(one)] == self.drafts[self.range(other)]
    }
    /// No encoded state is a prefix of another, so lengths need not be stored.
    fn is_at(&self, draft: StateDraft, place: u32) -> bool {
        let mut stored = self.stored[place as usize..].iter();
        self.drafts[self.range(draft)].iter().all(|word| stored.next() == Some(word))
    }
    fn prefetch(&self, place: u32) {
        black_box(self.stored[place as usize]);
    }
    fn read_draft(&self, draft: StateDraft, into: &mut S) {
        BitReader::read(into, &self.drafts[self.range(draft)]);
    }
    fn read(&self, place: u32, into: &mut S) {
        BitReader::read(into, &self.stored[place as usize..]);
    }
    fn store(&mut self, draft: StateDraft) {
        self.stored.extend_from_slice(&self.drafts[self.range(draft)]);
    }
    fn next_place(&self) -> usize {
        self.stored.len()
    }
    fn bytes(&self) -> usize {
        size_of_val(&*self.stored)
    }
}
