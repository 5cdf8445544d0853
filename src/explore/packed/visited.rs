//! The visited set: the stored states in the order found, and an index over them.
//!
//! A narrow key is stored directly, and a wide key as the root of its tree. Both are exact. If
//! fingerprints were requested and keys are wider than them, only the fingerprint is stored. A
//! state with a known fingerprint then counts as visited, and exact keys are kept only for
//! unexpanded states.

use crate::explore::packed::frontier::Frontier;
use crate::explore::packed::index::Index;
use crate::explore::packed::key::{KeyList, Layout, Word};
use crate::explore::packed::sleep::{SleepQueue, SleepSet};
use crate::explore::packed::tree::Tree;
use crate::util::parallel;

/// The states found so far, in keys of one width.
#[derive(Debug)]
pub(super) struct Visited<W: Word> {
    pub(super) layout: Layout,
    pub(super) keys: KeyStore<W>,
    /// The sleep sets of the unexpanded states.
    pub(super) sleep_sets: SleepQueue<W>,
    index: Index,
}

/// The stored form of the states.
#[derive(Debug)]
pub(super) enum KeyStore<W: Word> {
    /// Exact keys.
    Exact { stored: KeyList<W::Stored>, tree: Tree },
    /// Fingerprints of `bits` bits, and the exact keys of the unexpanded states.
    Fingerprints { bits: u32, fingerprints: KeyList<u128>, frontier: Frontier<W> },
}

impl<W: Word> KeyStore<W> {
    fn new(layout: &Layout) -> KeyStore<W> {
        KeyStore::Exact { stored: KeyList::new(W::stride(layout)), tree: Tree::default() }
    }

    /// Returns the number of states.
    pub(super) fn len(&self) -> usize {
        match self {
            KeyStore::Exact { stored, .. } => stored.len(),
            KeyStore::Fingerprints { fingerprints, .. } => fingerprints.len(),
        }
    }

    /// Returns the key of a state. With fingerprints, the state must be unexpanded.
    #[inline]
    pub(super) fn get(&self, id: usize) -> W {
        match self {
            KeyStore::Exact { stored, tree } => W::decompress(stored.get(id), tree),
            KeyStore::Fingerprints { frontier, .. } => frontier.get(id),
        }
    }

    /// Keeps only the first `len` states.
    pub(super) fn truncate(&mut self, len: usize) {
        match self {
            KeyStore::Exact { stored, .. } => stored.truncate(len),
            KeyStore::Fingerprints { fingerprints, frontier, .. } => {
                fingerprints.truncate(len);
                frontier.truncate(len);
            }
        }
    }

    fn bytes_with(&self, additional: usize) -> usize {
        match self {
            KeyStore::Exact { stored, tree } => {
                stored.bytes_with(additional) + tree.bytes_with(additional)
            }
            KeyStore::Fingerprints { fingerprints, frontier, .. } => {
                fingerprints.bytes_with(additional) + frontier.bytes() + additional * size_of::<W>()
            }
        }
    }
}

impl<W: Word> Visited<W> {
    /// Creates an empty set.
    pub(super) fn new(layout: Layout) -> Visited<W> {
        let keys = KeyStore::new(&layout);
        let sleep_sets = SleepQueue::new(&layout);
        Visited { layout, keys, sleep_sets, index: Index::default() }
    }

    /// Returns the number of states.
    pub(super) fn len(&self) -> usize {
        self.keys.len()
    }

    /// Returns the largest id count in use: of states, or of pairs in the tree.
    pub(super) fn id_count(&self) -> usize {
        match &self.keys {
            KeyStore::Exact { stored, tree } => stored.len().max(tree.id_count()),
            KeyStore::Fingerprints { fingerprints, .. } => fingerprints.len(),
        }
    }

    /// Returns the width of the fingerprints, if they are in use.
    pub(super) fn fingerprint_bits(&self) -> Option<u32> {
        match &self.keys {
            KeyStore::Exact { .. } => None,
            KeyStore::Fingerprints { bits, .. } => Some(*bits),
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
            KeyStore::Exact { stored, tree } => self.index.find(stored, key.try_compress(tree)?),
            KeyStore::Fingerprints { bits, fingerprints, .. } => {
                self.index.find(fingerprints, self.layout.fingerprint(key, *bits))
            }
        }
    }

    /// Returns whether `key` has the same stored form as state `id`.
    pub(super) fn matches(&self, id: usize, key: W) -> bool {
        match &self.keys {
            KeyStore::Exact { stored, tree } => key.try_compress(tree) == Some(stored.get(id)),
            KeyStore::Fingerprints { bits, fingerprints, .. } => {
                fingerprints.get(id) == self.layout.fingerprint(key, *bits)
            }
        }
    }

    /// Inserts a state, and returns whether it was new.
    pub(super) fn insert(&mut self, key: W) -> bool {
        let KeyStore::Exact { stored, tree } = &mut self.keys else {
            unreachable!("states are added one by one before there are fingerprints");
        };
        let key = key.compress(tree);
        self.index.insert(stored, key).is_ok()
    }

    /// Adds an initial state, with an empty sleep set.
    pub(super) fn insert_initial(&mut self, key: W) {
        let is_new = self.insert(key);
        assert!(is_new, "each is there once");
        self.sleep_sets.push(Some(&SleepSet::none()));
    }

    /// Adds a state from disk, with its sleep set unless it is already expanded. Lookups do not
    /// find it until [`Visited::index_all`] is called.
    pub(super) fn restore(&mut self, key: W, sleep: Option<&SleepSet<W>>) {
        let KeyStore::Exact { stored, tree } = &mut self.keys else {
            unreachable!("fingerprints never go to disk");
        };
        stored.push(key.compress(tree));
        self.sleep_sets.push(sleep);
    }

    /// Indexes the restored states.
    pub(super) fn index_all(&mut self, threads: usize) {
        let KeyStore::Exact { stored, .. } = &self.keys else {
            unreachable!("fingerprints never go to disk");
        };
        self.index.build_for(stored, threads);
    }

    /// Returns the size of a key and its sleep set in bytes.
    pub(super) fn bytes_per_state(&self) -> usize {
        self.layout.stride() + self.sleep_sets.bytes_per_state()
    }

    /// Inserts the new keys of all lists in order, and returns their indices in each list. Each list
    /// comes with the flags of the keys to skip, which may be empty.
    pub(super) fn insert_batch(
        &mut self,
        lists: &[(&[W], &[bool])],
        threads: usize,
    ) -> Vec<Vec<u32>> {
        match &mut self.keys {
            KeyStore::Exact { stored, tree } => {
                let mut buffers = vec![Vec::new(); lists.len()];
                let mut compressed = Vec::new();
                for (&(keys, skipped), buffer) in lists.iter().zip(&mut buffers) {
                    compressed.push((W::compress_all(keys, skipped, tree, buffer), skipped));
                }
                self.index.insert_batch(stored, &compressed, threads)
            }
            KeyStore::Fingerprints { bits, fingerprints, frontier } => {
                let mut buffers = vec![Vec::new(); lists.len()];
                let mut fingerprinted = Vec::new();
                let bits = *bits;
                let layout = &self.layout;
                parallel::for_each("fingerprints", threads, &mut buffers, &|id,
                                                                            buffer: &mut Vec<
                    u128,
                >| {
                    *buffer =
                        lists[id].0.iter().map(|&key| layout.fingerprint(key, bits)).collect();
                });
                for (buffer, &(_, skipped)) in buffers.iter().zip(lists) {
                    fingerprinted.push((&buffer[..], skipped));
                }
                let fresh = self.index.insert_batch(fingerprints, &fingerprinted, threads);
                for (fresh, (keys, _)) in fresh.iter().zip(lists) {
                    fresh.iter().for_each(|&id| frontier.push(keys[id as usize]));
                }
                fresh
            }
        }
    }

    /// Advances to the next state to expand, and frees the frontier data of earlier levels.
    pub(super) fn advance_to(&mut self, state: usize) {
        self.sleep_sets.advance_to(state);
        if let KeyStore::Fingerprints { frontier, .. } = &mut self.keys {
            frontier.advance_to(state);
        }
    }

    /// Returns the size in bytes after `additional` states are added.
    pub(super) fn bytes_with(&self, additional: usize) -> usize {
        let index = self.index.bytes_with(self.len(), additional);
        self.keys.bytes_with(additional) + self.sleep_sets.bytes_with(additional) + index
    }

    /// Converts the states to another layout.
    pub(super) fn repacked<V: Word>(mut self, layout: Layout, threads: usize) -> Visited<V> {
        self.index.clear();
        let Visited { layout: old, keys, sleep_sets, mut index } = self;
        let keys = match keys {
            KeyStore::Exact { stored, tree } => {
                let mut new = Tree::default();
                let convert = |key| old.convert::<W, V>(W::decompress(key, &tree), &layout);
                let stride = V::stride(&layout);
                let stored = if const { V::BITS <= u128::BITS } {
                    let narrow =
                        |key| convert(key).try_compress(&new).expect("a narrow key needs no tree");
                    stored.par_map(stride, threads, narrow)
                } else {
                    stored.map(stride, |key| convert(key).compress(&mut new))
                };
                index.rebuild(&stored, threads);
                KeyStore::Exact { stored, tree: new }
            }
            KeyStore::Fingerprints { bits, fingerprints, frontier } => {
                index.rebuild(&fingerprints, threads);
                let frontier = frontier.map(|key| old.convert(key, &layout));
                KeyStore::Fingerprints { bits, fingerprints, frontier }
            }
        };
        let sleep_sets = sleep_sets.repack(&old, &layout, threads);
        Visited { layout, keys, sleep_sets, index }
    }

    /// Replaces the stored keys with fingerprints of `bits` bits.
    pub(super) fn fingerprinted(self, bits: u32, threads: usize) -> Visited<W> {
        let Visited { layout, keys, sleep_sets, mut index } = self;
        let keys = match keys {
            KeyStore::Exact { stored, tree } => {
                index.clear();
                let frontier =
                    Frontier::new(sleep_sets.states(), |id| W::decompress(stored.get(id), &tree));
                let fingerprint = |key| layout.fingerprint(W::decompress(key, &tree), bits);
                let fingerprints = stored.map(bits.div_ceil(8) as usize, fingerprint);
                index.rebuild(&fingerprints, threads);
                KeyStore::Fingerprints { bits, fingerprints, frontier }
            }
            fingerprinted @ KeyStore::Fingerprints { .. } => fingerprinted,
        };
        Visited { layout, keys, sleep_sets, index }
    }
}

#[cfg(test)]
mod tests {
    use test_support::random::Rng;

    use super::*;
    use crate::explore::packed::wide::Wide;
    use std::collections::BTreeSet;

    fn random_keys(count: usize, bound: u64) -> Vec<u64> {
        let mut rng = Rng::with_increment(1, 1_442_695_040_888);
        (0..count).map(|_| rng.below_u64(bound)).collect()
    }

    /// Admits each part on its own thread, and returns the indices of the new keys among all.
    fn insert_batch<W: Word>(
        visited: &mut Visited<W>,
        parts: &[&[W]],
        skipped: &[bool],
    ) -> Vec<u32> {
        let mut lists: Vec<_> = parts.iter().map(|part| (*part, &[][..])).collect();
        lists[0].1 = skipped;
        let mut all = Vec::new();
        let mut first = 0;
        for (fresh, part) in visited.insert_batch(&lists, parts.len()).into_iter().zip(parts) {
            all.extend(fresh.into_iter().map(|id| first + id));
            first += part.len() as u32;
        }
        all
    }

    #[test]
    fn insertion_order_is_independent_of_thread_count() {
        for threads in [1, 2, 3, 7] {
            let layout = Layout::tight(&[1 << 16, 1 << 16]);
            let mut visited = Visited::<u64>::new(layout);
            let mut known = BTreeSet::new();
            let mut order = Vec::new();
            for candidates in random_keys(60_000, 30_000).chunks(777) {
                let expected: Vec<u32> = (0..candidates.len())
                    .filter(|&id| known.insert(candidates[id]))
                    .map(|id| id as u32)
                    .collect();
                order.extend(expected.iter().map(|&id| candidates[id as usize]));
                let (one, other) = candidates.split_at(candidates.len() / 3);
                let parts: Vec<_> = candidates.chunks(candidates.len().div_ceil(threads)).collect();
                assert_eq!(insert_batch(&mut visited, &parts, &[]), expected);
                assert_eq!(insert_batch(&mut visited, &[other, &[], one], &[]), [0; 0]);
            }
            let all: Vec<u64> = (0..visited.len()).map(|id| visited.keys.get(id)).collect();
            assert_eq!(all, order);
            assert!(order.iter().all(|&key| visited.contains(key)));
            assert!(!visited.contains(40_000));
            assert!(!visited.insert(order[17]));
            assert!(visited.insert(40_000));
            assert!(visited.contains(40_000));
        }
    }

    #[test]
    fn skipped_candidates_are_not_inserted() {
        let mut visited = Visited::<u128>::new(Layout::tight(&[1 << 30, 1 << 30, 1 << 30]));
        assert_eq!(insert_batch(&mut visited, &[&[5, 6, 5], &[7]], &[false, true]), [0, 3]);
        assert!(visited.contains(5) && visited.contains(7) && !visited.contains(6));
    }

    #[test]
    fn wide_states_are_stored_as_roots_and_compared_exactly() {
        let ids = |id: u32| [id % 50, id / 50, 7, id / 200];
        let layout = Layout::tight(&[1 << 32, 1 << 32, 1 << 32, 1 << 31, 1 << 32, 1 << 32]);
        let keys: Vec<Wide<4>> =
            (0..5_000).map(|id| layout.pack(&[&ids(id)[..], &[id % 3, id % 7]].concat())).collect();
        let mut visited = Visited::<Wide<4>>::new(layout.clone());
        assert!(!visited.contains(keys[0]));
        assert_eq!(insert_batch(&mut visited, &[&keys[..9], &keys[9..]], &[]).len(), 5_000);
        assert_eq!(insert_batch(&mut visited, &[&keys], &[]), [0; 0]);
        let wider = Layout::tight(&[1 << 32; 6]);
        let visited = visited.repacked::<Wide<8>>(wider.clone(), 2);
        for (id, &key) in keys.iter().enumerate() {
            let key = layout.convert(key, &wider);
            assert!(visited.contains(key) && visited.matches(id, key));
            assert_eq!(visited.keys.get(id), key);
        }
    }

    #[test]
    fn fingerprints_survive_repacking_and_narrow_ones_collide() {
        for (bits, lost) in [(128, false), (64, false), (8, true)] {
            let layout = Layout::tight(&[200, 300]);
            let keys: Vec<u64> = (0..5_000).map(|id| layout.pack(&[id % 200, id / 200])).collect();
            let mut visited = Visited::<u64>::new(layout.clone());
            visited.insert_initial(0);
            let mut visited = visited.fingerprinted(bits, 2);
            let fresh = insert_batch(&mut visited, &[&keys[..77], &keys[77..]], &[]);
            assert_eq!(fresh.len() < 4_999, lost, "{} at {bits} bits", fresh.len());
            let wide = Layout::tight(&[1 << 32, 1 << 31]);
            let visited = visited.repacked::<u128>(wide.clone(), 2);
            assert!(keys.iter().all(|&key| visited.contains(layout.convert(key, &wide))));
            for (nth, index) in fresh.into_iter().enumerate() {
                let key = layout.convert(keys[index as usize], &wide);
                assert!(visited.keys.get(nth + 1) == key && visited.matches(nth + 1, key));
            }
        }
    }

    #[test]
    fn states_survive_repacking() {
        let narrow = Layout::tight(&[200, 300]);
        let mut visited = Visited::<u64>::new(narrow.clone());
        let ids = |id: u32| [id % 200, id / 200];
        let candidates: Vec<u64> = (0..50_000).map(|id| narrow.pack(&ids(id))).collect();
        insert_batch(&mut visited, &[&candidates], &[]);
        let wide = Layout::tight(&[1 << 32, 1 << 31]);
        let visited = visited.repacked::<u128>(wide.clone(), 2);
        assert!((0..50_000).all(|id| visited.contains(wide.pack(&ids(id)))));
        assert!(!visited.contains(wide.pack(&[199, 1_000])));
    }
}
