//! A hash table that several threads can fill at once.

use std::hint::black_box;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use crate::parallel::for_each;

/// Finds the places of states by hash, with linear probing. Unlike hashbrown's table, it exposes
/// where a lookup starts, so that cells can be prefetched.
///
/// The cell that an entry gets depends on the timing of threads, but the result of a lookup does
/// not. Relaxed ordering is enough, because the states that entries refer to are written before the
/// threads start.
pub(crate) struct PlaceIndex {
    /// Each has a hash in its upper half and a place in its lower. Their number is a power of two.
    cells: Vec<AtomicU64>,
}

const FREE: u64 = u64::MAX;

/// The number of cells that a thread moves at a time when the table grows.
const MOVED_AT_ONCE: usize = 1 << 14;

/// Returns the number of cells for `entries` entries. At most three quarters of them are taken.
#[inline]
fn cells_for(entries: usize) -> usize {
    (4 * entries).div_ceil(3).next_power_of_two().max(16)
}

impl PlaceIndex {
    pub(crate) fn with_room_for(entries: usize) -> PlaceIndex {
        let mut index = PlaceIndex { cells: Vec::new() };
        index.reset(entries);
        index
    }

    /// Removes all entries, and makes room for `entries` new ones.
    pub(crate) fn reset(&mut self, entries: usize) {
        self.cells.clear();
        self.cells.resize_with(cells_for(entries), || AtomicU64::new(FREE));
    }

    /// Returns the peak size of a table with `entries` entries while `more` are added.
    pub(super) fn peak_bytes(entries: usize, more: usize) -> usize {
        let (now, later) = (cells_for(entries), cells_for(entries + more));
        // While the table doubles, the old one is still there.
        size_of::<AtomicU64>() * if later == now { now } else { later + later / 2 }
    }

    /// Grows the table on `threads` threads, unless it has room for `entries` entries in total.
    #[inline]
    pub(super) fn make_room_for(&mut self, entries: usize, threads: usize) {
        if entries > self.cells.len() / 4 * 3 {
            self.grow(entries, threads);
        }
    }

    fn grow(&mut self, entries: usize, threads: usize) {
        let old = std::mem::replace(self, PlaceIndex::with_room_for(entries));
        for_each("rehash", threads, old.cells.chunks(MOVED_AT_ONCE), &|_, cells| {
            let taken = cells.iter().map(|cell| cell.load(Relaxed)).filter(|cell| *cell != FREE);
            taken.for_each(|cell| self.insert((cell >> 32) as u32, cell as u32));
        });
    }

    pub(crate) fn cells(&self) -> usize {
        self.cells.len()
    }

    /// Returns the place in a cell.
    pub(crate) fn place_in(&self, cell: usize) -> u32 {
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

    /// Returns the first place with this hash that passes the test.
    #[inline]
    pub(super) fn find(&self, hash: u32, is_it: impl Fn(u32) -> bool) -> Option<u32> {
        let mut at = self.wrapped(hash as usize);
        loop {
            match self.cells[at].load(Relaxed) {
                FREE => return None,
                cell if (cell >> 32) as u32 == hash && is_it(cell as u32) => {
                    return Some(cell as u32);
                }
                _ => at = self.wrapped(at + 1),
            }
        }
    }

    /// Inserts the place of a state that is not in the table.
    pub(crate) fn insert(&self, hash: u32, place: u32) {
        self.keep_least(hash, place, |_| false);
    }

    /// Inserts a place and returns its cell. Of the places whose states are equal according to
    /// `is_equal`, the table keeps the least, in whatever order they are inserted.
    #[inline]
    pub(crate) fn keep_least(
        &self,
        hash: u32,
        place: u32,
        is_equal: impl Fn(u32) -> bool,
    ) -> usize {
        let entry = u64::from(hash) << 32 | u64::from(place);
        let mut at = self.wrapped(hash as usize);
        loop {
            let mut cell = self.cells[at].load(Relaxed);
            if cell == FREE {
                match self.cells[at].compare_exchange(FREE, entry, Relaxed, Relaxed) {
                    Ok(_) => return at,
                    Err(taken) => cell = taken,
                }
            }
            if (cell >> 32) as u32 == hash && is_equal(cell as u32) {
                if entry < cell {
                    self.cells[at].fetch_min(entry, Relaxed);
                }
                return at;
            }
            at = self.wrapped(at + 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_of_equal_places_is_kept_in_any_order() {
        // Places are equal modulo 100, and ten different states share each hash.
        let hash = |place: u32| place % 10;
        for threads in [1, 4] {
            let index = PlaceIndex::with_room_for(100);
            for_each("test", threads, (0..5_000).rev(), &|_, place| {
                index.keep_least(hash(place), place, |other| other % 100 == place % 100);
            });
            for state in 0..100 {
                assert_eq!(index.find(hash(state), |other| other % 100 == state), Some(state));
            }
        }
    }

    #[test]
    fn entries_survive_growth_on_several_threads() {
        let hash = |place: u32| place.wrapping_mul(0x9e37_79b9);
        let mut index = PlaceIndex::with_room_for(0);
        for place in 0..100_000 {
            index.make_room_for(place as usize + 1, 3);
            index.insert(hash(place), place);
            assert_eq!(index.cells() * 8, PlaceIndex::peak_bytes(place as usize + 1, 0));
        }
        assert!((0..100_000).all(|place| index.find(hash(place), |it| it == place).is_some()));
    }
}
