//! The hash tables of the recovery search: a set of bit-packed keys, and a map from pairs of ids.

use std::hint::black_box;

use crate::util::offset_index::OffsetIndex;

/// An odd constant whose products mix all bits into the upper half.
const MIX: u64 = 0x9e37_79b9_7f4a_7c15;

/// A set of keys, each with a value. That is either its number in the order of insertion
/// ([`push`](Self::push)), or the caller's own ([`insert`](Self::insert)).
///
/// A packed key is a header, and then the ids of its head and its tail, each with as many bits as
/// the greatest id of that part needs. The header has the two widths and the length of the tail.
pub(super) struct KeySet {
    /// The number of ids in the head of every key.
    head: usize,
    len: usize,
    /// For each key: its value, and then its packed form.
    words: Vec<u32>,
    /// By number: the offset in `words`.
    offsets: Vec<u32>,
    index: OffsetIndex,
}

/// A packed key and its hash.
#[derive(Clone, Copy)]
pub(super) struct PackedKey<'w> {
    pub(super) words: &'w [u32],
    pub(super) hash: u32,
}

#[inline]
fn highest_bit(ids: &[u32]) -> u32 {
    let mut all = 1;
    for id in ids {
        all |= id;
    }
    all.ilog2()
}

impl KeySet {
    pub(super) fn new(head: usize) -> KeySet {
        KeySet {
            head,
            len: 0,
            words: Vec::new(),
            offsets: Vec::new(),
            index: OffsetIndex::with_capacity(0),
        }
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Whether the offsets are about to overflow.
    #[inline]
    pub(super) fn is_full(&self) -> bool {
        self.words.len() > 4_000_000_000
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&*self.words)
            + size_of_val(&*self.offsets)
            + OffsetIndex::peak_bytes(self.len(), self.len() / 16)
    }

    /// Appends the packed form of a key to `words`.
    pub(super) fn pack<'w>(&self, key: &[u32], words: &'w mut Vec<u32>) -> PackedKey<'w> {
        let first = words.len();
        let (head, tail) = key.split_at(self.head);
        assert!(tail.len() < 1 << 22, "millions of messages are in flight");
        let (head_bit, tail_bit) = (highest_bit(head), highest_bit(tail));
        let header = head_bit | tail_bit << 5 | (tail.len() as u32) << 10;
        let parts = [(head, head_bit + 1), (tail, tail_bit + 1)];
        let bits = head.len() * parts[0].1 as usize + tail.len() * parts[1].1 as usize;
        if bits <= 128 {
            // The usual case needs no branch for each id.
            let prepend = |all: u128, (ids, width): (&[u32], u32)| {
                ids.iter().rfold(all, |all, id| all << (width % 64) | u128::from(*id))
            };
            let all = prepend(prepend(0, parts[1]), parts[0]);
            let word = |index: u32| (all >> (32 * index)) as u32;
            words.extend_from_slice(&[header, word(0), word(1), word(2), word(3)]);
        } else {
            words.push(header);
            let (mut pending, mut used) = (0_u64, 0);
            for (ids, width) in parts {
                for &id in ids {
                    pending |= u64::from(id) << used;
                    used += width;
                    if used >= 32 {
                        words.push(pending as u32);
                        pending >>= 32;
                        used -= 32;
                    }
                }
            }
            words.push(pending as u32);
        }
        words.truncate(first + 1 + bits.div_ceil(32));
        let mut hash = 0_u64;
        for &word in &words[first..] {
            hash = (hash.rotate_left(32) ^ u64::from(word)).wrapping_mul(MIX);
        }
        PackedKey { words: &words[first..], hash: (hash >> 32) as u32 }
    }

    /// Replaces `key` with the key of this number.
    pub(super) fn unpack(&self, number: u32, key: &mut Vec<u32>) {
        let mut words = self.words[self.offsets[number as usize] as usize + 1..].iter();
        let mut next = || *words.next().expect("a whole key");
        let header = next();
        let (mut pending, mut bits) = (0_u64, 0);
        key.clear();
        for (count, highest_bit) in [(self.head as u32, header), (header >> 10, header >> 5)] {
            let width = highest_bit % 32 + 1;
            for _ in 0..count {
                if bits < width {
                    pending |= u64::from(next()) << bits;
                    bits += 32;
                }
                key.push((pending & ((1 << width) - 1)) as u32);
                pending >>= width;
                bits -= width;
            }
        }
    }

    /// Returns the key of this number.
    pub(super) fn key(&self, number: u32) -> Vec<u32> {
        let mut key = Vec::new();
        self.unpack(number, &mut key);
        key
    }

    /// Loads the keys of these numbers into the processor's cache.
    #[inline]
    pub(super) fn prefetch_keys(&self, numbers: impl Iterator<Item = u32>) {
        numbers
            .for_each(|number| _ = black_box(self.words[self.offsets[number as usize] as usize]));
    }

    /// Loads what lookups of these hashes will read, so that their cache misses overlap.
    #[inline]
    pub(super) fn prefetch(&self, hashes: impl Iterator<Item = u32> + Clone) {
        for hash in hashes.clone() {
            self.index.prefetch(hash);
        }
        for hash in hashes {
            if let Some(offset) = self.index.find(hash, |_| true) {
                black_box(self.words[offset as usize + 1]);
            }
        }
    }

    /// Returns the value of a key.
    #[inline]
    pub(super) fn find(&self, key: PackedKey<'_>) -> Option<u32> {
        // Equal headers imply equal lengths.
        let is_equal = |offset: u32| {
            let stored = &self.words[offset as usize + 1..];
            (0..key.words.len()).all(|index| stored[index] == key.words[index])
        };
        self.index.find(key.hash, is_equal).map(|offset| self.words[offset as usize])
    }

    /// Adds a key that is not in the set, and returns its number.
    pub(super) fn push(&mut self, key: PackedKey<'_>) -> u32 {
        let number = self.len as u32;
        let offset = self.insert(key, number);
        self.offsets.push(offset);
        number
    }

    /// Adds a key that is not in the set, and returns its entry.
    pub(super) fn insert(&mut self, key: PackedKey<'_>, value: u32) -> u32 {
        let offset = u32::try_from(self.words.len()).expect("the search ends when the set is full");
        self.len += 1;
        self.index.ensure_capacity(self.len, 1);
        self.index.insert(key.hash, offset);
        self.words.push(value);
        self.words.extend_from_slice(key.words);
        offset
    }

    #[inline]
    pub(super) fn set_value(&mut self, entry: u32, value: u32) {
        self.words[entry as usize] = value;
    }
}

/// Marks a free cell of a [`PairMap`].
const FREE: u32 = u32::MAX;

/// A map from pairs of ids to ids. Each first id has a small table of its own, because consecutive
/// lookups mostly share it.
#[derive(Default)]
pub(super) struct PairMap {
    rows: Vec<Row>,
    len: usize,
}

/// A table with linear probing that is at most half full.
#[derive(Default)]
struct Row {
    cells: Box<[(u32, u32)]>,
    len: usize,
}

impl Row {
    /// Returns the cell that has `column`, or the free one in which it belongs.
    #[inline]
    fn cell(&self, column: u32) -> usize {
        let mask = self.cells.len().wrapping_sub(1);
        let mut cell = (u64::from(column).wrapping_mul(MIX) >> 32) as usize & mask;
        while self.cells.get(cell).is_some_and(|entry| entry.0 != column && entry.0 != FREE) {
            cell = (cell + 1) & mask;
        }
        cell
    }
}

impl PairMap {
    #[inline]
    pub(super) fn get(&self, row: u32, column: u32) -> Option<u32> {
        let row = self.rows.get(row as usize)?;
        row.cells.get(row.cell(column)).filter(|entry| entry.0 == column).map(|entry| entry.1)
    }

    /// Adds a pair that is not in the map, and returns its value.
    pub(super) fn insert(&mut self, row: u32, column: u32, value: u32) -> u32 {
        self.rows.resize_with(self.rows.len().max(row as usize + 1), Row::default);
        let row = &mut self.rows[row as usize];
        self.len += 1;
        row.len += 1;
        if 2 * row.len > row.cells.len() {
            let grown = vec![(FREE, 0); (2 * row.cells.len()).max(4)];
            let old = std::mem::replace(&mut row.cells, grown.into());
            for entry in old.into_iter().filter(|entry| entry.0 != FREE) {
                row.cells[row.cell(entry.0)] = entry;
            }
        }
        row.cells[row.cell(column)] = (column, value);
        value
    }

    /// Returns each pair with its value.
    pub(super) fn entries(&self) -> impl Iterator<Item = ((u32, u32), u32)> {
        (0..).zip(&self.rows).flat_map(|(number, row)| {
            let taken = row.cells.iter().filter(|entry| entry.0 != FREE);
            taken.map(move |&(column, value)| ((number, column), value))
        })
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&*self.rows) + 3 * self.len * size_of::<(u32, u32)>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_of_every_width_and_length_stay_distinct() {
        let mut set = KeySet::new(2);
        for bits in 0..32 {
            for tail in 0..40 {
                let key = [vec![u32::MAX >> bits, 0], vec![(1 << bits) - 1; tail]].concat();
                let mut words = Vec::new();
                let packed = set.pack(&key, &mut words);
                assert_eq!(set.find(packed), None);
                let number = set.push(packed);
                assert_eq!((set.find(packed), set.key(number)), (Some(number), key));
            }
        }
    }
}
