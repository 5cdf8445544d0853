//! The visited states of a transition system.

use crate::protocol::transitions::place_index::PlaceIndex;
use crate::protocol::transitions::state_expander::StateExpander;
use crate::protocol::transitions::storage::StateList;

/// The number of places at which a search ends. It leaves room for the successors of one state.
const MOST_PLACES: usize = 3_000_000_000;

/// The visited states, numbered in order of discovery. Several threads can look states up at once.
pub struct StoredStates {
    list: StateList,
    /// The place of each state in `list`.
    places: Vec<u32>,
    index: PlaceIndex,
    /// The inverse of `places`, if it is needed.
    numbers: Option<PlaceNumbers>,
}

impl StoredStates {
    /// Creates an empty set. [`number_of`](Self::number_of) works only if `is_numbered` is set.
    pub(crate) fn new(expander: &dyn StateExpander, is_numbered: bool) -> StoredStates {
        let (list, numbers) = (expander.new_list(), is_numbered.then(PlaceNumbers::default));
        StoredStates { list, places: Vec::new(), index: PlaceIndex::with_room_for(0), numbers }
    }

    #[inline]
    pub(crate) fn list(&self) -> &StateList {
        &self.list
    }

    /// Returns the place of the state with this number.
    #[inline]
    pub(crate) fn place(&self, state: usize) -> u32 {
        self.places[state]
    }

    /// Returns the place of the state that has this hash and passes the test.
    #[inline]
    pub(super) fn find(&self, hash: u32, is_it: impl Fn(u32) -> bool) -> Option<u32> {
        self.index.find(hash, is_it)
    }

    /// Touches the memory that lookups of these hashes will read, so that their cache misses
    /// overlap.
    #[inline]
    pub(super) fn prefetch(&self, hashes: impl Iterator<Item = u32> + Clone) {
        hashes.clone().for_each(|hash| self.index.prefetch(hash));
        for hash in hashes {
            if let Some(place) = self.find(hash, |_| true) {
                self.list.prefetch(place);
            }
        }
    }

    /// Whether a successor is stored with the number `from` or a higher one.
    #[inline]
    pub(crate) fn has(&self, expander: &dyn StateExpander, successor: usize, from: usize) -> bool {
        let found = expander.place_of(self, successor);
        found.is_some_and(|place| self.places.get(from).is_some_and(|least| place >= *least))
    }

    /// Returns the number of a successor, if it is stored.
    pub(crate) fn number_of(
        &self,
        expander: &dyn StateExpander,
        successor: usize,
    ) -> Option<usize> {
        let numbers = self.numbers.as_ref().expect("the states are numbered");
        expander.place_of(self, successor).map(|place| numbers.of(place))
    }

    /// Stores a successor that is new.
    pub(crate) fn store(&mut self, expander: &mut dyn StateExpander, successor: usize) {
        self.push(&mut |list| expander.move_to(successor, list));
    }

    /// Stores a new state, which `write` appends to the list. `write` returns its hash.
    pub(super) fn push(&mut self, write: &mut dyn FnMut(&mut StateList) -> u32) {
        let place = self.next_place();
        let hash = write(&mut self.list);
        self.add_place(place);
        self.index.make_room_for(self.places.len(), 1);
        self.index.insert(hash, place);
    }

    /// Stores all states of `list`, which are new and have these places there. Returns the amount
    /// by which their places grow.
    ///
    /// Before the next lookup, the caller must insert them into [`index`](Self::index).
    pub(crate) fn append(
        &mut self,
        list: &mut StateList,
        places: impl Iterator<Item = u32>,
    ) -> u32 {
        let offset = self.next_place();
        self.list.append(list);
        places.for_each(|place| self.add_place(offset + place));
        offset
    }

    /// Returns the index, after making room in it for all stored states on `threads` threads.
    pub(crate) fn index(&mut self, threads: usize) -> &PlaceIndex {
        self.index.make_room_for(self.places.len(), threads);
        &self.index
    }

    fn next_place(&self) -> u32 {
        u32::try_from(self.list.next_place()).expect("a full list ends the search")
    }

    #[inline]
    fn add_place(&mut self, place: u32) {
        if let Some(numbers) = &mut self.numbers {
            numbers.add(place, self.places.len());
        }
        self.places.push(place);
    }

    /// Returns the peak memory in bytes while `more` states are added to the index.
    pub(crate) fn bytes(&self, more: usize) -> usize {
        let index = PlaceIndex::peak_bytes(self.places.len(), more);
        self.list.bytes() + size_of_val(&*self.places) + index
    }

    /// Whether the places are about to run out once `more` of them are taken.
    pub(crate) fn is_full(&self, more: usize) -> bool {
        self.list.next_place() + more > MOST_PLACES
    }
}

/// Finds the number of a state by its place. It is small enough to stay in the processor's cache.
#[derive(Default)]
struct PlaceNumbers {
    /// For each block of 32 places: the number of states before it, and a bit for each state in it.
    blocks: Vec<(u32, u32)>,
}

impl PlaceNumbers {
    /// Adds the next state.
    fn add(&mut self, place: u32, number: usize) {
        self.blocks.resize(place as usize / 32 + 1, (number as u32, 0));
        self.blocks[place as usize / 32].1 |= 1 << (place % 32);
    }

    fn of(&self, place: u32) -> usize {
        let (before, bits) = self.blocks[place as usize / 32];
        (before + (bits & ((1 << (place % 32)) - 1)).count_ones()) as usize
    }
}
