//! The hash index over the stored keys. A hash only selects the cell; keys are always compared.
//!
//! The index uses open addressing. Each 32-bit cell holds the number of a key and, in the bits that
//! numbers do not need yet, part of its hash. Lookups are batched: first all cells are read, then
//! all keys that they point to, so that the cache misses overlap.
//!
//! Several threads insert the candidates of a batch at once, without locks. A new key first gets a
//! provisional number from its position in the batch. Of two equal candidates, the lower position
//! keeps the cell. The winners are then numbered in order, so their numbers do not depend on the
//! number of threads. Every access is relaxed: a cell publishes no other data, and the threads are
//! joined between the phases.

use std::ops::Range;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use crate::explore::packed::key::{KeyList, Narrow};
use crate::util::parallel;

/// Finds keys by hash. The caller owns the keys and passes them in.
#[derive(Debug, Default)]
pub(super) struct Index {
    /// 0 for an empty cell. Otherwise the number of a key plus 1, with part of its hash in the high
    /// bits. They are allocated on first use.
    cells: Vec<AtomicU32>,
    /// The low bits of a cell, which hold the number.
    id_mask: u32,
    /// The number of keys at which it grows.
    capacity: usize,
    /// The capacity that it started with, from which all later ones follow.
    initial_capacity: usize,
}

/// The number of lookups that overlap.
const PREFETCH_LEN: usize = 32;

/// The maximum load factor, in tenths.
const MAX_LOAD_TENTHS: usize = 8;

/// The initial capacity.
const INITIAL_CAPACITY: usize = 1 << 12;

/// Below this capacity, the index grows fourfold.
const SMALL: usize = 1 << 20;

/// Below this capacity, the index doubles. Above it, it grows by half to save memory.
const LARGE: usize = 1 << 25;

/// The candidates of a batch: lists of keys, each with the flags of the keys to skip.
struct Lists<'a, S> {
    lists: &'a [(&'a [S], &'a [bool])],
    /// By list: the provisional number of its first key.
    offsets: Vec<usize>,
}

impl<S: Narrow> Lists<'_, S> {
    /// Returns the list of a provisional number, and the index in it.
    #[inline]
    fn position(&self, id: usize) -> (usize, usize) {
        let list = self.offsets.partition_point(|first| *first <= id) - 1;
        (list, id - self.offsets[list])
    }
}

/// What inserting one list has done.
#[derive(Default)]
#[repr(align(128))]
struct CellClaims {
    /// The keys that got a cell: the index of each in the list, and the cell.
    won: Vec<(u32, usize)>,
    /// The provisional numbers of the keys of later lists that lost their cells to this one.
    displaced: Vec<usize>,
    /// The indices of the keys that lost their cells to earlier lists.
    lost: Vec<u32>,
    /// The final number of its first new key.
    first: usize,
    /// The indices of its new keys, and their encoding.
    fresh: Vec<u32>,
    encoded: Vec<u8>,
}

impl Index {
    /// Returns the first cell to probe for a hash.
    #[inline]
    fn home(&self, hash: u64) -> usize {
        ((u128::from(hash) * self.cells.len() as u128) >> 64) as usize
    }

    /// Returns the cell after `pos`.
    #[inline]
    fn next(&self, pos: usize) -> usize {
        if pos + 1 == self.cells.len() { 0 } else { pos + 1 }
    }

    /// Returns the content of a key's cell. It has low bits of the hash, because the high ones
    /// select the cell.
    #[inline]
    fn cell(&self, hash: u64, id: usize) -> u32 {
        hash as u32 & !self.id_mask | (id as u32 + 1)
    }

    /// Returns the number in a cell, if it is occupied and may belong to this hash.
    #[inline]
    fn id(&self, cell: u32, hash: u64) -> Option<usize> {
        let id = cell ^ (hash as u32 & !self.id_mask);
        (cell != 0 && id <= self.id_mask).then(|| id as usize - 1)
    }

    /// Writes to a cell that was empty. Returns `false` if another thread was faster, which is
    /// possible only if the index is `shared`.
    #[inline]
    fn occupy(&self, pos: usize, cell: u32, shared: bool) -> bool {
        if shared {
            return self.cells[pos].compare_exchange(0, cell, Relaxed, Relaxed).is_ok();
        }
        self.cells[pos].store(cell, Relaxed);
        true
    }

    /// Returns the number of a key, or else the empty cell for it.
    #[inline]
    fn probe<S: Narrow>(&self, keys: &KeyList<S>, key: S) -> Result<usize, usize> {
        let hash = key.hash();
        let mut pos = self.home(hash);
        loop {
            let cell = self.cells[pos].load(Relaxed);
            if cell == 0 {
                return Err(pos);
            }
            // The key list may have been truncated.
            match self.id(cell, hash) {
                Some(id) if id < keys.len() && keys.get(id) == key => {
                    return Ok(id);
                }
                _ => pos = self.next(pos),
            }
        }
    }

    /// Returns the number of a key, if it is present.
    pub(super) fn find<S: Narrow>(&self, keys: &KeyList<S>, key: S) -> Option<usize> {
        if self.capacity == 0 { None } else { self.probe(keys, key).ok() }
    }

    /// Inserts a key. Returns its number as `Ok` if it is new, and as `Err` if it was present.
    pub(super) fn insert<S: Narrow>(
        &mut self,
        keys: &mut KeyList<S>,
        key: S,
    ) -> Result<usize, usize> {
        self.reserve(keys, 1, 1);
        match self.probe(keys, key) {
            Ok(known) => Err(known),
            Err(pos) => {
                self.occupy(pos, self.cell(key.hash(), keys.len()), false);
                keys.push(key);
                Ok(keys.len() - 1)
            }
        }
    }

    /// Inserts the new keys of all lists in order, and returns their indices in each list. Each list
    /// comes with the flags of the keys to skip, which may be empty.
    pub(super) fn insert_batch<S: Narrow>(
        &mut self,
        keys: &mut KeyList<S>,
        lists: &[(&[S], &[bool])],
        threads: usize,
    ) -> Vec<Vec<u32>> {
        let mut lists = Lists { lists, offsets: Vec::new() };
        let mut end = keys.len();
        for (list, _) in lists.lists {
            lists.offsets.push(end);
            end += list.len();
        }
        self.reserve(keys, end - keys.len(), threads);
        let mut all: Vec<CellClaims> = lists.lists.iter().map(|_| CellClaims::default()).collect();
        parallel::for_each("lookup", threads, &mut all, &|list, claims| {
            self.claim_cells(keys, &lists, list, threads > 1, claims);
        });
        let mut first = keys.len();
        for list in 0..all.len() {
            for id in std::mem::take(&mut all[list].displaced) {
                let (loser, pos) = lists.position(id);
                all[loser].lost.push(pos as u32);
            }
            all[list].first = first;
            first += all[list].won.len() - all[list].lost.len();
        }
        parallel::for_each("numbering", threads, &mut all, &|list, claims| {
            self.number_winners(keys, lists.lists[list].0, claims);
        });
        keys.reserve(first - keys.len(), threads);
        all.iter().for_each(|claims| keys.append(&claims.encoded));
        all.into_iter().map(|claims| claims.fresh).collect()
    }

    /// Gives a cell to each key of one list that is not stored, and that no earlier candidate has
    /// claimed so far.
    fn claim_cells<S: Narrow>(
        &self,
        keys: &KeyList<S>,
        lists: &Lists<'_, S>,
        list: usize,
        shared: bool,
        claims: &mut CellClaims,
    ) {
        let (candidates, skipped) = lists.lists[list];
        let first = lists.offsets[list];
        claims.won.reserve(candidates.len());
        let mut hashes = [0; PREFETCH_LEN];
        for start in (0..candidates.len()).step_by(PREFETCH_LEN) {
            let chunk = &candidates[start..candidates.len().min(start + PREFETCH_LEN)];
            for nth in 0..chunk.len() {
                hashes[nth] = chunk[nth].hash();
            }
            self.prefetch(keys, &hashes[..chunk.len()]);
            for nth in 0..chunk.len() {
                let key = chunk[nth];
                let hash = hashes[nth];
                let index = start + nth;
                if skipped.get(index) == Some(&true) {
                    continue;
                }
                let own = self.cell(hash, first + index);
                let mut pos = self.home(hash);
                loop {
                    let cell = self.cells[pos].load(Relaxed);
                    if cell == 0 {
                        if self.occupy(pos, own, shared) {
                            claims.won.push((index as u32, pos));
                            break;
                        }
                        continue;
                    }
                    match self.id(cell, hash) {
                        Some(id) if id < keys.len() && keys.get(id) == key => break,
                        Some(id) if id >= keys.len() => {
                            let (other, position) = lists.position(id);
                            if lists.lists[other].0[position] == key {
                                self.contest(pos, own, index, claims);
                                break;
                            }
                        }
                        _ => {}
                    }
                    pos = self.next(pos);
                }
            }
        }
    }

    /// Takes the cell of an equal candidate, if that comes later in the batch. The cells of equal
    /// keys differ only in their numbers.
    #[inline]
    fn contest(&self, pos: usize, own: u32, index: usize, claims: &mut CellClaims) {
        if own < self.cells[pos].load(Relaxed) {
            let other = self.cells[pos].fetch_min(own, Relaxed);
            if own < other {
                claims.displaced.push((other & self.id_mask) as usize - 1);
                claims.won.push((index as u32, pos));
            }
        }
    }

    /// Gives the final numbers to the keys of a list that have kept their cells.
    fn number_winners<S: Narrow>(&self, keys: &KeyList<S>, list: &[S], claims: &mut CellClaims) {
        let CellClaims { won, lost, first, fresh, encoded, .. } = claims;
        let mut is_lost = vec![false; if lost.is_empty() { 0 } else { list.len() }];
        lost.iter().for_each(|&index| is_lost[index as usize] = true);
        fresh.reserve(won.len());
        encoded.reserve((won.len() + 1) * size_of::<S>());
        for &(index, pos) in &*won {
            if is_lost.get(index as usize) != Some(&true) {
                let key = list[index as usize];
                self.cells[pos].store(self.cell(key.hash(), *first + fresh.len()), Relaxed);
                fresh.push(index);
                keys.encode(key, encoded);
            }
        }
    }

    /// Reads the cells of some hashes, and then the keys that they point to.
    #[inline]
    fn prefetch<S: Narrow>(&self, keys: &KeyList<S>, hashes: &[u64]) {
        let mut cells = [0; PREFETCH_LEN];
        let mut read = 0;
        for nth in 0..hashes.len() {
            cells[nth] = self.cells[self.home(hashes[nth])].load(Relaxed);
        }
        for nth in 0..hashes.len() {
            // Without a match, this reads the first key instead of taking an unpredictable branch.
            let id = (cells[nth] ^ (hashes[nth] as u32 & !self.id_mask)).wrapping_sub(1);
            read |= keys.first_byte(if (id as usize) < keys.len() { id } else { 0 });
        }
        std::hint::black_box(read);
    }

    /// Reserves room for `additional` keys.
    fn reserve<S: Narrow>(&mut self, keys: &KeyList<S>, additional: usize, threads: usize) {
        let needed = keys.len() + additional;
        if needed > self.capacity {
            self.build(keys, next_capacity(self.capacity, needed), threads);
        }
    }

    /// Returns the size in bytes after `additional` keys are added to `keys`. The candidates of a batch may
    /// make the index grow a little earlier. That is ignored, because their number depends on the
    /// threads.
    pub(super) fn bytes_with(&self, keys: usize, additional: usize) -> usize {
        next_capacity(self.initial_capacity, keys + additional) * 4 * 10 / MAX_LOAD_TENTHS
    }

    /// Frees the cells. The index is unusable until it is rebuilt.
    pub(super) fn clear(&mut self) {
        self.cells = Vec::new();
    }

    /// Rebuilds the index for changed keys, with the same capacity.
    pub(super) fn rebuild<S: Narrow>(&mut self, keys: &KeyList<S>, threads: usize) {
        self.build(keys, self.capacity, threads);
    }

    /// Builds the index for keys that were stored without it, with room for more.
    pub(super) fn build_for<S: Narrow>(&mut self, keys: &KeyList<S>, threads: usize) {
        self.initial_capacity = next_capacity(keys.len(), keys.len() + 1).max(INITIAL_CAPACITY);
        self.build(keys, self.initial_capacity, threads);
    }

    /// Builds the index with a capacity of `capacity` keys.
    fn build<S: Narrow>(&mut self, keys: &KeyList<S>, capacity: usize, threads: usize) {
        self.allocate(capacity, threads);
        let parts = parallel::parts(threads);
        let chunk_len = keys.len().div_ceil(parts);
        parallel::for_each("rehash", threads, 0..parts, &|_, part| {
            self.add_distinct(
                keys,
                part * chunk_len..keys.len().min((part + 1) * chunk_len),
                threads > 1,
            );
        });
    }

    /// Replaces the cells with empty ones for `capacity` keys.
    fn allocate(&mut self, capacity: usize, threads: usize) {
        let bits = usize::BITS - capacity.max(1).leading_zeros();
        assert!(bits <= 32, "fewer than 2^32 states");
        self.capacity = capacity;
        self.id_mask = u32::MAX >> (32 - bits);
        // Free the old cells first, to keep the peak memory low.
        self.clear();
        let mut cells = vec![0; (capacity * 10).div_ceil(MAX_LOAD_TENTHS) + 1];
        // A page that is read before it is written takes two faults, and the second stops every
        // thread.
        parallel::touch_pages(threads, &mut cells, 0);
        // This converts the vector in place.
        self.cells = cells.into_iter().map(AtomicU32::new).collect();
    }

    /// Inserts the keys with these numbers, which are distinct from all others.
    fn add_distinct<S: Narrow>(&self, keys: &KeyList<S>, ids: Range<usize>, shared: bool) {
        let mut hashes = [0; PREFETCH_LEN];
        for start in ids.clone().step_by(PREFETCH_LEN) {
            let hashes = &mut hashes[..PREFETCH_LEN.min(ids.end - start)];
            let mut read = 0;
            for (nth, hash) in hashes.iter_mut().enumerate() {
                *hash = keys.get(start + nth).hash();
            }
            for &hash in &*hashes {
                read |= self.cells[self.home(hash)].load(Relaxed);
            }
            std::hint::black_box(read);
            for (nth, &hash) in hashes.iter().enumerate() {
                let cell = self.cell(hash, start + nth);
                let mut pos = self.home(hash);
                while self.cells[pos].load(Relaxed) != 0 || !self.occupy(pos, cell, shared) {
                    pos = self.next(pos);
                }
            }
        }
    }
}

/// Returns the first capacity from `capacity` on that has room for `needed` keys.
fn next_capacity(mut capacity: usize, needed: usize) -> usize {
    while capacity < needed {
        capacity = match capacity {
            0 => INITIAL_CAPACITY,
            small if small < SMALL => small * 4,
            middle if middle < LARGE => middle * 2,
            large => large + large / 2,
        };
    }
    capacity.min(u32::MAX as usize)
}
