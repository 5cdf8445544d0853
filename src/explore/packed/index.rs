//! The hash index over the stored keys. A hash only selects the cell; keys are always compared.
//!
//! The index uses open addressing. Each 32-bit cell holds the number of a key and, in the bits that
//! numbers do not need yet, part of its hash. Lookups are batched: first all cells are read, then
//! all keys that they point to, so that the cache misses overlap.
//!
//! The index is sharded by hash, with one shard per thread. Each thread scans all candidates of a
//! batch in order, and inserts those of its shard. The new keys are then numbered in candidate
//! order, so their numbers do not depend on the number of threads.

use crate::explore::packed::key::{KeyList, Narrow};
use crate::explore::packed::team::together;

/// Finds keys by hash. The caller owns the keys and passes them in.
#[derive(Debug)]
pub(super) struct Index {
    shards: Vec<Shard>,
    /// The number of low bits of a cell that hold a key's number.
    number_bits: u32,
    /// The number of keys at which it grows.
    most: usize,
}

/// The part of the index for one range of hashes.
#[derive(Debug, Default)]
struct Shard {
    /// 0 for an empty cell. Otherwise the number of a key plus 1, with part of its hash in the high
    /// bits.
    cells: Vec<u32>,
    /// The number of occupied cells.
    len: usize,
    /// The new keys of a batch: the index of each among the candidates, and its cell.
    won: Vec<(u32, u32)>,
}

/// The number of lookups that overlap.
const AT_ONCE: usize = 16;

/// The maximum load factor, in tenths.
const FULL: usize = 8;

/// The initial capacity.
const FIRST: usize = 1 << 12;

/// Below this capacity, the index grows fourfold.
const SMALL: usize = 1 << 20;

/// Below this capacity, the index doubles. Above it, it grows by half to save memory.
const LARGE: usize = 1 << 25;

/// The split of a cell into a number and hash bits.
#[derive(Clone, Copy, Debug)]
struct Tag {
    number_bits: u32,
}

impl Tag {
    /// Returns the hash bits of a cell. These are the low bits of the hash, because the high ones
    /// select the cell.
    #[inline]
    fn of(self, hash: u64) -> u32 {
        if self.number_bits == 32 { 0 } else { (hash as u32) << self.number_bits }
    }

    #[inline]
    fn numbers(self) -> u32 {
        u32::MAX >> (32 - self.number_bits)
    }
}

/// Returns the shard of a hash, and its position within the shard.
#[inline]
fn shard_of(hash: u64, shards: usize) -> (usize, u64) {
    let product = u128::from(hash) * shards as u128;
    ((product >> 64) as usize, product as u64)
}

impl Shard {
    fn for_keys(most: usize) -> Shard {
        // Hashes are spread over the shards evenly, but not exactly so.
        let most = most + 8 * most.isqrt() + 8;
        // Write the zeros instead of allocating zeroed pages. A page that is read before it is
        // written takes two faults, and the second stops every thread.
        let mut cells = Vec::new();
        cells.reserve_exact((most * 10).div_ceil(FULL));
        cells.resize((most * 10).div_ceil(FULL), 0);
        Shard { cells, len: 0, won: Vec::new() }
    }

    /// Returns the first cell to probe for a position within the shard.
    #[inline]
    fn home(&self, within: u64) -> usize {
        ((u128::from(within) * self.cells.len() as u128) >> 64) as usize
    }

    /// Returns the number of the key that `is` accepts, or else the empty cell for it.
    #[inline]
    fn find(
        &self,
        tag: Tag,
        hash: u64,
        within: u64,
        is: impl Fn(usize) -> bool,
    ) -> Result<usize, usize> {
        let (numbers, piece) = (tag.numbers(), tag.of(hash));
        let mut at = self.home(within);
        loop {
            let cell = self.cells[at];
            if cell == 0 {
                return Err(at);
            }
            if cell & !numbers == piece {
                let number = (cell & numbers) as usize - 1;
                if is(number) {
                    return Ok(number);
                }
            }
            at += 1;
            if at == self.cells.len() {
                at = 0;
            }
        }
    }

    #[inline]
    fn fill(&mut self, tag: Tag, at: usize, hash: u64, number: usize) {
        self.cells[at] = tag.of(hash) | (number as u32 + 1);
    }
}

/// The candidates of a batch, by worker, as one list.
pub(super) struct CandidateLists<'a, S> {
    pub(super) lists: &'a [&'a [S]],
    pub(super) skipped: &'a (dyn Fn(usize) -> bool + Sync),
}

impl<S: Narrow> CandidateLists<'_, S> {
    fn len(&self) -> usize {
        self.lists.iter().map(|list| list.len()).sum()
    }

    fn key(&self, mut at: usize) -> S {
        for list in self.lists {
            match list.get(at) {
                Some(key) => return *key,
                None => at -= list.len(),
            }
        }
        unreachable!("a place among the candidates")
    }
}

impl Index {
    /// Creates an empty index with a shard for each thread. The cells are allocated on first use.
    pub(super) fn new(threads: usize) -> Index {
        let shards = (0..threads.max(1)).map(|_| Shard::default()).collect();
        Index { shards, number_bits: 1, most: 0 }
    }

    fn tag(&self) -> Tag {
        Tag { number_bits: self.number_bits }
    }

    /// Returns the number of a key, if it is present.
    pub(super) fn find<S: Narrow>(&self, keys: &KeyList<S>, key: S) -> Option<usize> {
        if self.most == 0 {
            return None;
        }
        let hash = key.hash();
        let (shard, within) = shard_of(hash, self.shards.len());
        // The key list may have been truncated.
        let is = |number| number < keys.len() && keys.get(number) == key;
        self.shards[shard].find(self.tag(), hash, within, is).ok()
    }

    /// Inserts a key. Returns its number as `Ok` if it is new, and as `Err` if it was present.
    pub(super) fn insert<S: Narrow>(
        &mut self,
        keys: &mut KeyList<S>,
        key: S,
    ) -> Result<usize, usize> {
        self.make_room(keys, 1);
        let (hash, tag, number) = (key.hash(), self.tag(), keys.len());
        let (shard, within) = shard_of(hash, self.shards.len());
        let shard = &mut self.shards[shard];
        match shard.find(tag, hash, within, |number| keys.get(number) == key) {
            Ok(known) => Err(known),
            Err(at) => {
                shard.fill(tag, at, hash, number);
                shard.len += 1;
                keys.push(key);
                Ok(number)
            }
        }
    }

    /// Inserts the new candidates in order, except skipped ones, and writes their indices to
    /// `fresh`.
    pub(super) fn admit<S: Narrow>(
        &mut self,
        keys: &mut KeyList<S>,
        lists: &CandidateLists<'_, S>,
        fresh: &mut Vec<u32>,
    ) {
        self.make_room(keys, lists.len());
        let (base, tag) = (keys.len(), self.tag());
        let shards = self.shards.len();
        let apart = lists.len() >= AT_ONCE * 16;
        let known = &*keys;
        together(apart, self.shards.iter_mut(), |at, shard: &mut Shard| {
            shard.take_in((at, shards), tag, known, base, lists);
        });
        fresh.clear();
        match &mut self.shards[..] {
            [only] => fresh.extend(only.won.iter().map(|&(place, _)| place)),
            several => number_in_order(several, lists.len(), fresh),
        }
        if shards > 1 {
            let numbers = tag.numbers();
            let fresh = &*fresh;
            together(apart, self.shards.iter_mut(), |_, shard: &mut Shard| {
                let mut number = 0;
                for &(place, cell) in &shard.won {
                    while fresh[number] != place {
                        number += 1;
                    }
                    let cell = &mut shard.cells[cell as usize];
                    *cell = (*cell & !numbers) | ((base + number) as u32 + 1);
                }
            });
        }
        fresh.iter().for_each(|&place| keys.push(lists.key(place as usize)));
    }

    /// Reserves room for `more` keys.
    fn make_room<S: Narrow>(&mut self, keys: &KeyList<S>, more: usize) {
        let needed = keys.len() + more;
        if needed > self.most || self.is_crowded(more) {
            self.build(keys, grown(self.most, needed));
        }
    }

    /// Returns whether a shard could fill up if it gets more than its share of `more` keys.
    fn is_crowded(&self, more: usize) -> bool {
        let share = more.div_ceil(self.shards.len()) + 8 * more.isqrt();
        let full = |shard: &Shard| (shard.len + share) * 20 > shard.cells.len() * 19;
        self.shards.len() > 1 && self.shards.iter().any(full)
    }

    /// Returns the size in bytes after `more` keys are added to `keys`.
    pub(super) fn bytes_with(&self, keys: usize, more: usize) -> usize {
        let needed = keys + more;
        let grows = needed > self.most || self.is_crowded(more);
        let most = if grows { grown(self.most, needed) } else { self.most };
        most * 4 * 10 / FULL
    }

    /// Frees the cells. The index is unusable until it is rebuilt.
    pub(super) fn clear(&mut self) {
        self.shards.fill_with(Shard::default);
    }

    /// Rebuilds the index for changed keys, with the same capacity.
    pub(super) fn rebuild<S: Narrow>(&mut self, keys: &KeyList<S>) {
        self.build(keys, self.most);
    }

    /// Builds the index for keys that were stored without it, with room for more.
    pub(super) fn take_over<S: Narrow>(&mut self, keys: &KeyList<S>) {
        self.build(keys, grown(keys.len(), FIRST));
    }

    /// Builds the index with a capacity of `most` keys.
    fn build<S: Narrow>(&mut self, keys: &KeyList<S>, most: usize) {
        self.most = most;
        self.number_bits = usize::BITS - most.max(1).leading_zeros();
        assert!(self.number_bits <= 32, "fewer than 2^32 states");
        let (count, tag) = (self.shards.len(), self.tag());
        // Free the old cells first, to keep the peak memory low.
        self.clear();
        let apart = keys.len() >= 1 << 12;
        together(apart, self.shards.iter_mut(), |at, shard: &mut Shard| {
            *shard = Shard::for_keys(most.div_ceil(count));
            shard.take_all((at, count), tag, keys);
        });
    }
}

impl Shard {
    /// Inserts the new candidates that belong to this shard. Until they get their final numbers,
    /// they are numbered by their position in `won`.
    fn take_in<W: Narrow>(
        &mut self,
        mine: (usize, usize),
        tag: Tag,
        keys: &KeyList<W>,
        base: usize,
        lists: &CandidateLists<'_, W>,
    ) {
        self.won.clear();
        let mut first = 0;
        let mut few = Few::new();
        for list in lists.lists {
            for (at, &key) in list.iter().enumerate() {
                let hash = key.hash();
                let (shard, within) = shard_of(hash, mine.1);
                if shard != mine.0 || (lists.skipped)(first + at) {
                    continue;
                }
                if few.add((first + at) as u32, key, hash, within) {
                    self.take_few(&mut few, tag, keys, base, lists);
                }
            }
            first += list.len();
        }
        self.take_few(&mut few, tag, keys, base, lists);
        self.len += self.won.len();
    }

    fn take_few<W: Narrow>(
        &mut self,
        few: &mut Few<W>,
        tag: Tag,
        keys: &KeyList<W>,
        base: usize,
        lists: &CandidateLists<'_, W>,
    ) {
        self.touch(few, tag, keys, base);
        for at in 0..std::mem::take(&mut few.len) {
            let (key, hash, within) = (few.keys[at], few.hashes[at], few.withins[at]);
            let won = &self.won;
            let found = self.find(tag, hash, within, |number| match number.checked_sub(base) {
                None => keys.get(number) == key,
                Some(new) => lists.key(won[new].0 as usize) == key,
            });
            if let Err(empty) = found {
                self.fill(tag, empty, hash, base + self.won.len());
                self.won.push((few.places[at], empty as u32));
            }
        }
    }

    /// Prefetches the cells of some candidates, and then the keys that they point to.
    #[inline]
    fn touch<W: Narrow>(&self, few: &Few<W>, tag: Tag, keys: &KeyList<W>, base: usize) {
        let mut cells = [0; AT_ONCE];
        for (cell, &within) in cells.iter_mut().zip(&few.withins).take(few.len) {
            *cell = self.cells[self.home(within)];
        }
        let mut read = W::default();
        for (&cell, &hash) in cells.iter().zip(&few.hashes).take(few.len) {
            if cell != 0 && cell & !tag.numbers() == tag.of(hash) {
                let number = (cell & tag.numbers()) as usize - 1;
                if number < base {
                    let key = keys.get(number);
                    if key != read {
                        read = key;
                    }
                }
            }
        }
        std::hint::black_box(read);
    }

    /// Inserts all keys that belong to this shard. The keys must be distinct.
    fn take_all<W: Narrow>(&mut self, mine: (usize, usize), tag: Tag, keys: &KeyList<W>) {
        let mut some = [(0, 0, 0); AT_ONCE];
        let (mut len, mut read) = (0, 0);
        for number in 0..keys.len() {
            let hash = keys.get(number).hash();
            let (shard, within) = shard_of(hash, mine.1);
            if shard == mine.0 {
                read |= self.cells[self.home(within)];
                some[len] = (number, hash, within);
                len += 1;
            }
            if len == AT_ONCE || number + 1 == keys.len() {
                std::hint::black_box(read);
                for &(number, hash, within) in &some[..std::mem::take(&mut len)] {
                    let empty = self.find(tag, hash, within, |_| false);
                    self.fill(tag, empty.expect_err("no key is there twice"), hash, number);
                    self.len += 1;
                }
            }
        }
    }
}

/// A few candidates that are looked up together.
struct Few<W> {
    len: usize,
    places: [u32; AT_ONCE],
    keys: [W; AT_ONCE],
    hashes: [u64; AT_ONCE],
    withins: [u64; AT_ONCE],
}

impl<W: Narrow> Few<W> {
    fn new() -> Few<W> {
        Few {
            len: 0,
            places: [0; AT_ONCE],
            keys: [W::default(); AT_ONCE],
            hashes: [0; AT_ONCE],
            withins: [0; AT_ONCE],
        }
    }

    /// Adds a candidate, and returns whether the group is full.
    #[inline]
    fn add(&mut self, place: u32, key: W, hash: u64, within: u64) -> bool {
        let at = self.len;
        self.places[at] = place;
        self.keys[at] = key;
        self.hashes[at] = hash;
        self.withins[at] = within;
        self.len += 1;
        self.len == AT_ONCE
    }
}

/// Merges the shards' lists of new candidates into `fresh` in order, using a bit set.
fn number_in_order(shards: &[Shard], places: usize, fresh: &mut Vec<u32>) {
    let mut bits = vec![0_u64; places.div_ceil(64)];
    for &(place, _) in shards.iter().flat_map(|shard| &shard.won) {
        bits[place as usize / 64] |= 1 << (place % 64);
    }
    for (word, mut bits) in bits.into_iter().enumerate() {
        while bits != 0 {
            fresh.push(word as u32 * 64 + bits.trailing_zeros());
            bits &= bits - 1;
        }
    }
}

/// Returns the next capacity.
fn grown(most: usize, needed: usize) -> usize {
    let next = match most {
        0 => FIRST,
        small if small < SMALL => small * 4,
        middle if middle < LARGE => middle * 2,
        large => large + large / 2,
    };
    next.max(needed).min(u32::MAX as usize)
}
