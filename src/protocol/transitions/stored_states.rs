//! The visited states of a transition system.

use std::hint::black_box;

use crate::protocol::{StateExpander, StateList};
use crate::util::offset_index::OffsetIndex;

/// The number of places at which a search ends. It leaves room for the successors of one state.
const MAX_OFFSET: usize = 3_000_000_000;
const ENDS_WHEN_FULL: &str = "a full list ends the search";

/// The visited states, numbered in order of discovery. Several threads can look states up at once.
pub struct StoredStates {
    list: StateList,
    /// The place of each state in `list`.
    offsets: Vec<u32>,
    index: OffsetIndex,
    /// The inverse of `offsets`, if it is needed.
    numbers: Option<OffsetNumbers>,
    hashes_texts: bool,
}

impl StoredStates {
    /// Creates an empty set. [`number_of`](Self::number_of) works only if `is_numbered` is set.
    pub(crate) fn new(expander: &dyn StateExpander, is_numbered: bool) -> StoredStates {
        let list = expander.new_list();
        let numbers = is_numbered.then(OffsetNumbers::default);
        let index = OffsetIndex::with_capacity(0);
        StoredStates { list, offsets: Vec::new(), index, numbers, hashes_texts: false }
    }

    /// Includes the `Debug` output of a state in its hash from now on. That is slow, but a lookup
    /// compares all states with the same hash.
    pub(crate) fn hash_texts(&mut self, expander: &mut dyn StateExpander) {
        self.hashes_texts = true;
        self.index.reset(self.offsets.len());
        for &offset in &self.offsets {
            self.index.insert(expander.hash_with_text(&self.list, offset), offset);
        }
    }

    #[inline]
    pub(crate) fn hashes_texts(&self) -> bool {
        self.hashes_texts
    }

    pub(super) fn offsets(&self) -> &[u32] {
        &self.offsets
    }

    #[inline]
    pub(crate) fn list(&self) -> &StateList {
        &self.list
    }

    /// Returns the place of the state with this number.
    #[inline]
    pub(crate) fn offset(&self, state: usize) -> u32 {
        self.offsets[state]
    }

    /// Returns the place of the state that has this hash and passes the test.
    #[inline]
    pub(super) fn find(&self, hash: u32, matches: impl Fn(u32) -> bool) -> Option<u32> {
        self.index.find(hash, matches)
    }

    /// Touches the memory that lookups of these hashes will read, so that their cache misses
    /// overlap.
    #[inline]
    pub(super) fn prefetch(&self, hashes: impl Iterator<Item = u32> + Clone) {
        hashes.clone().for_each(|hash| self.index.prefetch(hash));
        // Most of a whole state is behind pointers.
        let StateList::Words(words) = &self.list else { return };
        for hash in hashes {
            if let Some(offset) = self.find(hash, |_| true) {
                black_box(words[offset as usize]);
            }
        }
    }

    /// Whether a successor is stored with the number `from` or a higher one.
    #[inline]
    pub(crate) fn contains(
        &self,
        expander: &dyn StateExpander,
        successor: usize,
        from: usize,
    ) -> bool {
        let found = expander.offset_of(self, successor);
        found.is_some_and(|offset| self.offsets.get(from).is_some_and(|min| offset >= *min))
    }

    /// Returns the number of a successor, if it is stored.
    pub(crate) fn number_of(
        &self,
        expander: &dyn StateExpander,
        successor: usize,
    ) -> Option<usize> {
        let numbers = self.numbers.as_ref().expect("the states are numbered");
        expander.offset_of(self, successor).map(|offset| numbers.get(offset))
    }

    /// Stores a successor that is new.
    pub(crate) fn store(&mut self, expander: &mut dyn StateExpander, successor: usize) {
        self.push(&mut |list| expander.move_to(successor, list).0);
    }

    /// Stores a new state, which `write` appends to the list. `write` returns its hash.
    pub(super) fn push(&mut self, write: &mut dyn FnMut(&mut StateList) -> u32) {
        let offset = self.next_offset();
        let hash = write(&mut self.list);
        self.add_offset(offset);
        self.index.ensure_capacity(self.offsets.len(), 1);
        self.index.insert_alone(hash, offset);
    }

    /// Stores all states of `list`, which are new and have these places there. Returns the amount
    /// by which their places grow.
    ///
    /// Before the next lookup, the caller must insert them into [`index`](Self::index).
    pub(crate) fn append(
        &mut self,
        list: &mut StateList,
        offsets: impl Iterator<Item = u32>,
    ) -> u32 {
        let base = u32::try_from(self.list.append(list)).expect(ENDS_WHEN_FULL);
        offsets.for_each(|offset| self.add_offset(base + offset));
        base
    }

    /// Returns the index, after making room in it for all stored states on `threads` threads.
    pub(crate) fn index(&mut self, threads: usize) -> &OffsetIndex {
        self.index.ensure_capacity(self.offsets.len(), threads);
        &self.index
    }

    /// Drops the states on up to `threads` threads.
    pub(crate) fn drop_on(self, threads: usize) {
        if let StateList::Whole(mut states) = self.list {
            states.drop_all(threads);
        }
    }

    fn next_offset(&self) -> u32 {
        u32::try_from(self.list.next_offset()).expect(ENDS_WHEN_FULL)
    }

    #[inline]
    fn add_offset(&mut self, offset: u32) {
        if let Some(numbers) = &mut self.numbers {
            numbers.add(offset, self.offsets.len());
        }
        self.offsets.push(offset);
    }

    /// Returns the peak memory in bytes while `additional` states are added to the index.
    pub(crate) fn bytes(&self, additional: usize) -> usize {
        let index = OffsetIndex::peak_bytes(self.offsets.len(), additional);
        self.list.bytes() + size_of_val(&*self.offsets) + index
    }

    /// Whether the places are about to run out once `additional` of them are taken.
    pub(crate) fn is_full(&self, additional: usize) -> bool {
        self.list.next_offset() + additional > MAX_OFFSET
    }
}

/// Finds the number of a state by its place. It is small enough to stay in the processor's cache.
#[derive(Default)]
struct OffsetNumbers {
    /// For each block of 32 places: the number of states before it, and a bit for each state in it.
    blocks: Vec<(u32, u32)>,
}

impl OffsetNumbers {
    /// Adds the next state.
    fn add(&mut self, offset: u32, number: usize) {
        self.blocks.resize(offset as usize / 32 + 1, (number as u32, 0));
        self.blocks[offset as usize / 32].1 |= 1 << (offset % 32);
    }

    fn get(&self, offset: u32) -> usize {
        let (before, bits) = self.blocks[offset as usize / 32];
        (before + (bits & ((1 << (offset % 32)) - 1)).count_ones()) as usize
    }
}
