//! A hash table that several threads can fill at once.

use std::hint::black_box;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use crate::util::parallel::for_each;

/// Finds the offsets of states by hash, with linear probing. Unlike hashbrown's table, it exposes
/// where a lookup starts, so that cells can be prefetched.
///
/// The cell that an entry gets depends on the timing of threads, but the result of a lookup does
/// not. Relaxed ordering is enough, because the states that entries refer to are written before the
/// threads start.
pub(crate) struct OffsetIndex {
    /// Each has a hash in its upper half and an offset in its lower. Their number is a power of two.
    cells: Vec<AtomicU64>,
}

const FREE: u64 = u64::MAX;

/// The number of cells that a thread moves at a time when the table grows.
const REHASH_CHUNK: usize = 1 << 14;

/// Returns the number of cells for `entries` entries. At most three quarters of them are taken.
#[inline]
fn cells_for(entries: usize) -> usize {
    (4 * entries).div_ceil(3).next_power_of_two().max(16)
}

impl OffsetIndex {
    pub(crate) fn with_capacity(entries: usize) -> OffsetIndex {
        let mut index = OffsetIndex { cells: Vec::new() };
        index.reset(entries);
        index
    }

    /// Removes all entries, and makes room for `entries` new ones.
    pub(crate) fn reset(&mut self, entries: usize) {
        self.cells.clear();
        self.cells.resize_with(cells_for(entries), || AtomicU64::new(FREE));
    }

    /// Returns the peak size of a table with `entries` entries while `additional` are added.
    pub(crate) fn peak_bytes(entries: usize, additional: usize) -> usize {
        let current = cells_for(entries);
        let grown = cells_for(entries + additional);
        // While the table doubles, the old one is still there.
        size_of::<AtomicU64>() * if grown == current { current } else { grown + grown / 2 }
    }

    /// Grows the table on `threads` threads, unless it has room for `entries` entries in total.
    #[inline]
    pub(crate) fn ensure_capacity(&mut self, entries: usize, threads: usize) {
        if entries > self.cells.len() / 4 * 3 {
            self.grow(entries, threads);
        }
    }

    fn grow(&mut self, entries: usize, threads: usize) {
        let old = std::mem::replace(self, OffsetIndex::with_capacity(entries));
        if threads <= 1 {
            let occupied =
                old.cells.into_iter().map(AtomicU64::into_inner).filter(|it| *it != FREE);
            return occupied.for_each(|cell| self.insert_alone((cell >> 32) as u32, cell as u32));
        }
        for_each("rehash", threads, old.cells.chunks(REHASH_CHUNK), &|_, cells| {
            let occupied = cells.iter().map(|cell| cell.load(Relaxed)).filter(|cell| *cell != FREE);
            occupied.for_each(|cell| self.insert((cell >> 32) as u32, cell as u32));
        });
    }

    /// Returns the offset in a cell.
    pub(crate) fn offset_in(&self, cell: usize) -> u32 {
        self.cells[cell].load(Relaxed) as u32
    }

    #[inline]
    fn wrapped(&self, cell: usize) -> usize {
        cell & (self.cells.len() - 1)
    }

    /// Brings the cell at which a lookup starts into the processor's cache.
    #[inline]
    pub(crate) fn prefetch(&self, hash: u32) {
        black_box(self.cells[self.wrapped(hash as usize)].load(Relaxed));
    }

    /// Returns the first offset with this hash that passes the test.
    #[inline]
    pub(crate) fn find(&self, hash: u32, matches: impl Fn(u32) -> bool) -> Option<u32> {
        let mut index = self.wrapped(hash as usize);
        loop {
            match self.cells[index].load(Relaxed) {
                FREE => return None,
                cell if (cell >> 32) as u32 == hash && matches(cell as u32) => {
                    return Some(cell as u32);
                }
                _ => index = self.wrapped(index + 1),
            }
        }
    }

    /// Inserts the offset of a state that is not in the table.
    pub(crate) fn insert(&self, hash: u32, offset: u32) {
        self.insert_min(hash, offset, |_| false);
    }

    /// Like [`insert`](Self::insert), but without an atomic operation, which would wait for all
    /// earlier writes to memory.
    #[inline]
    pub(crate) fn insert_alone(&mut self, hash: u32, offset: u32) {
        let mut index = self.wrapped(hash as usize);
        while *self.cells[index].get_mut() != FREE {
            index = self.wrapped(index + 1);
        }
        *self.cells[index].get_mut() = u64::from(hash) << 32 | u64::from(offset);
    }

    /// Inserts an offset and returns its cell. Of the offsets whose states are equal according to
    /// `is_equal`, the table keeps the least, in whatever order they are inserted.
    #[inline]
    pub(crate) fn insert_min(
        &self,
        hash: u32,
        offset: u32,
        is_equal: impl Fn(u32) -> bool,
    ) -> usize {
        let entry = u64::from(hash) << 32 | u64::from(offset);
        let mut index = self.wrapped(hash as usize);
        loop {
            let mut cell = self.cells[index].load(Relaxed);
            if cell == FREE {
                match self.cells[index].compare_exchange(FREE, entry, Relaxed, Relaxed) {
                    Ok(_) => return index,
                    Err(occupied) => cell = occupied,
                }
            }
            if (cell >> 32) as u32 == hash && is_equal(cell as u32) {
                if entry < cell {
                    self.cells[index].fetch_min(entry, Relaxed);
                }
                return index;
            }
            index = self.wrapped(index + 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_of_equal_offsets_is_kept_in_any_order() {
        // Places are equal modulo 100, and ten different states share each hash.
        let hash = |offset: u32| offset % 10;
        for threads in [1, 4] {
            let index = OffsetIndex::with_capacity(100);
            for_each("test", threads, (0..5_000).rev(), &|_, offset| {
                index.insert_min(hash(offset), offset, |other| other % 100 == offset % 100);
            });
            for state in 0..100 {
                assert_eq!(index.find(hash(state), |other| other % 100 == state), Some(state));
            }
        }
    }

    #[test]
    fn entries_survive_growth_on_several_threads() {
        let hash = |offset: u32| offset.wrapping_mul(0x9e37_79b9);
        let mut index = OffsetIndex::with_capacity(0);
        for offset in 0..100_000 {
            index.ensure_capacity(offset as usize + 1, 3);
            index.insert(hash(offset), offset);
            assert_eq!(index.cells.len() * 8, OffsetIndex::peak_bytes(offset as usize + 1, 0));
        }
        assert!(
            (0..100_000).all(|offset| index.find(hash(offset), |found| found == offset).is_some())
        );
    }
}
