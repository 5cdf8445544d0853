//! The visited set: the stored states in the order found, and an index over them.
//!
//! A narrow key is stored directly, and a wide key as the root of its tree. Both are exact. If
//! fingerprints were requested and keys are wider than them, only the fingerprint is stored. A
//! state with a known fingerprint then counts as visited, and exact keys are kept only for
//! unexpanded states.

use crate::explore::packed::frontier::Ahead;
use crate::explore::packed::index::Index;
use crate::explore::packed::key::{KeyList, Layout, Word};
use crate::explore::packed::sleep::{Asleep, Sleep};
use crate::explore::packed::tree::Tree;
use crate::parallel;

/// The states found so far, in keys of one width.
#[derive(Debug)]
pub(super) struct Visited<W: Word> {
    pub(super) layout: Layout,
    pub(super) keys: StoredAs<W>,
    /// The sleep sets of the unexpanded states.
    pub(super) asleep: Asleep<W>,
    index: Index,
}

/// The stored form of the states.
#[derive(Debug)]
pub(super) enum StoredAs<W: Word> {
    /// Exact keys.
    Exact { stored: KeyList<W::Stored>, tree: Tree },
    /// Fingerprints of `bits` bits, and the exact keys of the unexpanded states.
    Prints { bits: u32, prints: KeyList<u128>, ahead: Ahead<W> },
}

impl<W: Word> StoredAs<W> {
    fn new(layout: &Layout) -> StoredAs<W> {
        StoredAs::Exact { stored: KeyList::new(W::stride(layout)), tree: Tree::default() }
    }

    /// Returns the number of states.
    pub(super) fn len(&self) -> usize {
        match self {
            StoredAs::Exact { stored, .. } => stored.len(),
            StoredAs::Prints { prints, .. } => prints.len(),
        }
    }

    /// Returns the key of a state. With fingerprints, the state must be unexpanded.
    #[inline]
    pub(super) fn get(&self, at: usize) -> W {
        match self {
            StoredAs::Exact { stored, tree } => W::unfolded(stored.get(at), tree),
            StoredAs::Prints { ahead, .. } => ahead.of(at),
        }
    }

    /// Keeps only the first `len` states.
    pub(super) fn truncate(&mut self, len: usize) {
        match self {
            StoredAs::Exact { stored, .. } => stored.truncate(len),
            StoredAs::Prints { prints, ahead, .. } => {
                prints.truncate(len);
                ahead.truncate(len);
            }
        }
    }

    fn bytes_with(&self, more: usize) -> usize {
        match self {
            StoredAs::Exact { stored, tree } => stored.bytes_with(more) + tree.bytes_with(more),
            StoredAs::Prints { prints, ahead, .. } => {
                prints.bytes_with(more) + ahead.bytes() + more * size_of::<W>()
            }
        }
    }
}

impl<W: Word> Visited<W> {
    /// Creates an empty set.
    pub(super) fn new(layout: Layout) -> Visited<W> {
        let keys = StoredAs::new(&layout);
        let asleep = Asleep::new(&layout);
        Visited { layout, keys, asleep, index: Index::default() }
    }

    /// Returns the number of states.
    pub(super) fn len(&self) -> usize {
        self.keys.len()
    }

    /// Returns the largest id count in use: of states, or of pairs in the tree.
    pub(super) fn numbers(&self) -> usize {
        match &self.keys {
            StoredAs::Exact { stored, tree } => stored.len().max(tree.numbers()),
            StoredAs::Prints { prints, .. } => prints.len(),
        }
    }

    /// Returns the width of the fingerprints, if they are in use.
    pub(super) fn fingerprint_bits(&self) -> Option<u32> {
        match &self.keys {
            StoredAs::Exact { .. } => None,
            StoredAs::Prints { bits, .. } => Some(*bits),
        }
    }

    /// Returns whether a state was visited.
    pub(super) fn contains(&self, key: W) -> bool {
        self.find(key).is_some()
    }

    /// Returns the number of a state, if it was visited.
    #[inline]
    pub(super) fn find(&self, key: W) -> Option<usize> {
        match &self.keys {
            StoredAs::Exact { stored, tree } => self.index.find(stored, key.known(tree)?),
            StoredAs::Prints { bits, prints, .. } => {
                self.index.find(prints, self.layout.print(key, *bits))
            }
        }
    }

    /// Returns whether `key` has the same stored form as state `at`.
    pub(super) fn looks_like(&self, at: usize, key: W) -> bool {
        match &self.keys {
            StoredAs::Exact { stored, tree } => key.known(tree) == Some(stored.get(at)),
            StoredAs::Prints { bits, prints, .. } => {
                prints.get(at) == self.layout.print(key, *bits)
            }
        }
    }

    /// Inserts a state, and returns whether it was new.
    pub(super) fn insert(&mut self, key: W) -> bool {
        let StoredAs::Exact { stored, tree } = &mut self.keys else {
            unreachable!("states are added one by one before there are fingerprints");
        };
        let key = key.folded(tree);
        self.index.insert(stored, key).is_ok()
    }

    /// Adds an initial state, with an empty sleep set.
    pub(super) fn begin_with(&mut self, key: W) {
        let is_new = self.insert(key);
        assert!(is_new, "each is there once");
        self.asleep.begin_with(Some(&Sleep::none()));
    }

    /// Adds a state from disk, with its sleep set unless it is already expanded. Lookups do not
    /// find it until [`Visited::index_all`] is called.
    pub(super) fn restore(&mut self, key: W, sleep: Option<&Sleep<W>>) {
        let StoredAs::Exact { stored, tree } = &mut self.keys else {
            unreachable!("fingerprints never go to disk");
        };
        stored.push(key.folded(tree));
        self.asleep.begin_with(sleep);
    }

    /// Indexes the restored states.
    pub(super) fn index_all(&mut self, threads: usize) {
        let StoredAs::Exact { stored, .. } = &self.keys else {
            unreachable!("fingerprints never go to disk");
        };
        self.index.take_over(stored, threads);
    }

    /// Returns the size of a key and its sleep set in bytes.
    pub(super) fn bytes_of_a_state(&self) -> usize {
        self.layout.stride() + self.asleep.bytes_of_a_state()
    }

    /// Inserts the new keys of all lists in order, and returns their indices in each list. Each list
    /// comes with the flags of the keys to skip, which may be empty.
    pub(super) fn admit(&mut self, lists: &[(&[W], &[bool])], threads: usize) -> Vec<Vec<u32>> {
        match &mut self.keys {
            StoredAs::Exact { stored, tree } => {
                let (mut rooms, mut folded) = (vec![Vec::new(); lists.len()], Vec::new());
                for (&(keys, skipped), room) in lists.iter().zip(&mut rooms) {
                    folded.push((W::all_folded(keys, skipped, tree, room), skipped));
                }
                self.index.admit(stored, &folded, threads)
            }
            StoredAs::Prints { bits, prints, ahead } => {
                let (mut rooms, mut printed) = (vec![Vec::new(); lists.len()], Vec::new());
                let (bits, layout) = (*bits, &self.layout);
                parallel::for_each(
                    "fingerprints",
                    threads,
                    &mut rooms,
                    &|at, room: &mut Vec<u128>| {
                        *room = lists[at].0.iter().map(|&key| layout.print(key, bits)).collect();
                    },
                );
                for (room, &(_, skipped)) in rooms.iter().zip(lists) {
                    printed.push((&room[..], skipped));
                }
                let fresh = self.index.admit(prints, &printed, threads);
                for (fresh, (keys, _)) in fresh.iter().zip(lists) {
                    fresh.iter().for_each(|&at| ahead.push(keys[at as usize]));
                }
                fresh
            }
        }
    }

    /// Advances to the next state to expand, and frees the frontier data of earlier levels.
    pub(super) fn go_to(&mut self, state: usize) {
        self.asleep.go_to(state);
        if let StoredAs::Prints { ahead, .. } = &mut self.keys {
            ahead.go_to(state);
        }
    }

    /// Returns the size in bytes after `more` states are added.
    pub(super) fn bytes_with(&self, more: usize) -> usize {
        let index = self.index.bytes_with(self.len(), more);
        self.keys.bytes_with(more) + self.asleep.bytes_with(more) + index
    }

    /// Converts the states to another layout.
    pub(super) fn repacked<V: Word>(mut self, layout: Layout, threads: usize) -> Visited<V> {
        self.index.clear();
        let Visited { layout: old, keys, asleep, mut index } = self;
        let keys = match keys {
            StoredAs::Exact { stored, tree } => {
                let mut new = Tree::default();
                let again = |key| old.again::<W, V>(W::unfolded(key, &tree), &layout);
                let stride = V::stride(&layout);
                let stored = if const { V::BITS <= u128::BITS } {
                    let narrow = |key| again(key).known(&new).expect("a narrow key needs no tree");
                    stored.changed_in_parallel(stride, threads, narrow)
                } else {
                    stored.changed(stride, |key| again(key).folded(&mut new))
                };
                index.rebuild(&stored, threads);
                StoredAs::Exact { stored, tree: new }
            }
            StoredAs::Prints { bits, prints, ahead } => {
                index.rebuild(&prints, threads);
                let ahead = ahead.changed(|key| old.again(key, &layout));
                StoredAs::Prints { bits, prints, ahead }
            }
        };
        let asleep = asleep.again(&old, &layout, threads);
        Visited { layout, keys, asleep, index }
    }

    /// Replaces the stored keys with fingerprints of `bits` bits.
    pub(super) fn printed(self, bits: u32, threads: usize) -> Visited<W> {
        let Visited { layout, keys, asleep, mut index } = self;
        let keys = match keys {
            StoredAs::Exact { stored, tree } => {
                index.clear();
                let ahead = Ahead::new(asleep.states(), |at| W::unfolded(stored.get(at), &tree));
                let print = |key| layout.print(W::unfolded(key, &tree), bits);
                let prints = stored.changed(bits.div_ceil(8) as usize, print);
                index.rebuild(&prints, threads);
                StoredAs::Prints { bits, prints, ahead }
            }
            printed @ StoredAs::Prints { .. } => printed,
        };
        Visited { layout, keys, asleep, index }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explore::packed::wide::Wide;
    use std::collections::BTreeSet;

    fn walk(count: usize, of: u64) -> Vec<u64> {
        let mut seed = 1_u64;
        let step = |_| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888);
            (seed >> 33) % of
        };
        (0..count).map(step).collect()
    }

    /// Admits each part on its own thread, and returns the indices of the new keys among all.
    fn admit<W: Word>(visited: &mut Visited<W>, parts: &[&[W]], skipped: &[bool]) -> Vec<u32> {
        let mut lists: Vec<_> = parts.iter().map(|part| (*part, &[][..])).collect();
        lists[0].1 = skipped;
        let (mut all, mut first) = (Vec::new(), 0);
        for (fresh, part) in visited.admit(&lists, parts.len()).into_iter().zip(parts) {
            all.extend(fresh.into_iter().map(|at| first + at));
            first += part.len() as u32;
        }
        all
    }

    #[test]
    fn each_state_is_admitted_once_in_the_order_it_came_whatever_the_threads() {
        for threads in [1, 2, 3, 7] {
            let layout = Layout::tight(&[1 << 16, 1 << 16]);
            let mut visited = Visited::<u64>::new(layout);
            let (mut known, mut order) = (BTreeSet::new(), Vec::new());
            for candidates in walk(60_000, 30_000).chunks(777) {
                let expected: Vec<u32> = (0..candidates.len())
                    .filter(|&at| known.insert(candidates[at]))
                    .map(|at| at as u32)
                    .collect();
                order.extend(expected.iter().map(|&at| candidates[at as usize]));
                let (one, other) = candidates.split_at(candidates.len() / 3);
                let parts: Vec<_> = candidates.chunks(candidates.len().div_ceil(threads)).collect();
                assert_eq!(admit(&mut visited, &parts, &[]), expected);
                assert_eq!(admit(&mut visited, &[other, &[], one], &[]), [0; 0]);
            }
            let all: Vec<u64> = (0..visited.len()).map(|at| visited.keys.get(at)).collect();
            assert_eq!(all, order);
            assert!(order.iter().all(|&key| visited.contains(key)));
            assert!(!visited.contains(40_000));
            assert!(!visited.insert(order[17]));
            assert!(visited.insert(40_000));
            assert!(visited.contains(40_000));
        }
    }

    #[test]
    fn skipped_candidates_stay_out() {
        let mut visited = Visited::<u128>::new(Layout::tight(&[1 << 30, 1 << 30, 1 << 30]));
        assert_eq!(admit(&mut visited, &[&[5, 6, 5], &[7]], &[false, true]), [0, 3]);
        assert!(visited.contains(5) && visited.contains(7) && !visited.contains(6));
    }

    #[test]
    fn wide_states_are_stored_as_roots_and_compared_exactly() {
        let ids = |at: u32| [at % 50, at / 50, 7, at / 200];
        let layout = Layout::tight(&[1 << 32, 1 << 32, 1 << 32, 1 << 31, 1 << 32, 1 << 32]);
        let keys: Vec<Wide<4>> =
            (0..5_000).map(|at| layout.pack(&[&ids(at)[..], &[at % 3, at % 7]].concat())).collect();
        let mut visited = Visited::<Wide<4>>::new(layout.clone());
        assert!(!visited.contains(keys[0]));
        assert_eq!(admit(&mut visited, &[&keys[..9], &keys[9..]], &[]).len(), 5_000);
        assert_eq!(admit(&mut visited, &[&keys], &[]), [0; 0]);
        let wider = Layout::tight(&[1 << 32; 6]);
        let visited = visited.repacked::<Wide<8>>(wider.clone(), 2);
        for (at, &key) in keys.iter().enumerate() {
            let key = layout.again(key, &wider);
            assert!(visited.contains(key) && visited.looks_like(at, key));
            assert_eq!(visited.keys.get(at), key);
        }
    }

    #[test]
    fn fingerprints_stay_when_the_layout_changes_and_narrow_ones_lose_states() {
        for (bits, lost) in [(128, false), (64, false), (8, true)] {
            let layout = Layout::tight(&[200, 300]);
            let keys: Vec<u64> = (0..5_000).map(|at| layout.pack(&[at % 200, at / 200])).collect();
            let mut visited = Visited::<u64>::new(layout.clone());
            visited.begin_with(0);
            let mut visited = visited.printed(bits, 2);
            let fresh = admit(&mut visited, &[&keys[..77], &keys[77..]], &[]);
            assert_eq!(fresh.len() < 4_999, lost, "{} at {bits} bits", fresh.len());
            let wide = Layout::tight(&[1 << 32, 1 << 31]);
            let visited = visited.repacked::<u128>(wide.clone(), 2);
            assert!(keys.iter().all(|&key| visited.contains(layout.again(key, &wide))));
            for (nth, place) in fresh.into_iter().enumerate() {
                let key = layout.again(keys[place as usize], &wide);
                assert!(visited.keys.get(nth + 1) == key && visited.looks_like(nth + 1, key));
            }
        }
    }

    #[test]
    fn states_stay_known_in_another_layout() {
        let narrow = Layout::tight(&[200, 300]);
        let mut visited = Visited::<u64>::new(narrow.clone());
        let ids = |at: u32| [at % 200, at / 200];
        let candidates: Vec<u64> = (0..50_000).map(|at| narrow.pack(&ids(at))).collect();
        admit(&mut visited, &[&candidates], &[]);
        let wide = Layout::tight(&[1 << 32, 1 << 31]);
        let visited = visited.repacked::<u128>(wide.clone(), 2);
        assert!((0..50_000).all(|at| visited.contains(wide.pack(&ids(at)))));
        assert!(!visited.contains(wide.pack(&[199, 1_000])));
    }
}
