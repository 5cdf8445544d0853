//! Memoised functions of two ids, `(row, column) → value`, with each row stored contiguously.
//!
//! The effect of a message on a mailbox, of a cost on the budget usage, and of an observation on
//! the monitors are all sparse functions of two small numbers. Each row is a small open-addressed
//! table, so that the lookups of one state stay within a few cache lines.

/// A partial function of two ids.
#[derive(Default, Debug, Hash)]
pub(super) struct Rows {
    rows: Vec<RowSpan>,
    cells: Cells,
}

/// A partial function of two ids, of which the second is usually small.
#[derive(Default, Debug, Hash)]
pub(super) struct DenseRows {
    /// By row, for the first [`DenseRows::DENSE_COLUMNS`] columns: the value, or [`DenseRows::NONE`].
    dense: Vec<u32>,
    overflow: Rows,
}

impl DenseRows {
    /// The number of columns that are stored densely.
    const DENSE_COLUMNS: u32 = 16;
    /// Marks an unknown value.
    const NONE: u32 = u32::MAX;

    fn offset(row: u32, column: u32) -> usize {
        row as usize * DenseRows::DENSE_COLUMNS as usize + column as usize
    }

    /// Returns the value at a position, if it is known.
    #[inline]
    pub(super) fn get(&self, row: u32, column: u32) -> Option<u32> {
        if column >= DenseRows::DENSE_COLUMNS {
            return self.overflow.get(row, column);
        }
        let value = *self.dense.get(DenseRows::offset(row, column))?;
        (value != DenseRows::NONE).then_some(value)
    }

    /// Stores the value at a position that has none.
    pub(super) fn put(&mut self, row: u32, column: u32, value: u32) {
        if column >= DenseRows::DENSE_COLUMNS {
            return self.overflow.put(row, column, value);
        }
        assert_ne!(value, DenseRows::NONE, "this value marks an unknown entry");
        let index = DenseRows::offset(row, column);
        if self.dense.len() <= index {
            self.dense.resize(DenseRows::offset(row + 1, 0), DenseRows::NONE);
        }
        self.dense[index] = value;
    }

    /// Returns the size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.dense.capacity() * 4 + self.overflow.bytes()
    }
}

/// The cells of many rows. The owner of a row keeps its [`RowSpan`] next to its other data.
#[derive(Default, Debug, Hash)]
pub(super) struct Cells {
    /// `(column + 1) << 32 | value`; 0 is empty.
    cells: Vec<u64>,
    /// By size: the start of each freed row, for reuse.
    free: [Vec<u32>; 32],
}

/// The location of a row's cells.
#[derive(Clone, Copy, Default, Debug, Hash)]
pub(super) struct RowSpan {
    first: u32,
    /// The number of occupied cells in the low 26 bits, and the log2 of the size above them. A log2
    /// of 0 means no cells.
    len_and_bits: u32,
}

/// The log2 of a row's initial size.
const INITIAL_BITS: u32 = 1;

impl RowSpan {
    fn new(first: u32, len: u32, bits: u32) -> RowSpan {
        assert!(len < 1 << 26, "fewer than 2^26 columns in a row");
        RowSpan { first, len_and_bits: len | bits << 26 }
    }

    #[inline]
    fn bits(self) -> u32 {
        self.len_and_bits >> 26
    }

    fn len(self) -> u32 {
        self.len_and_bits & ((1 << 26) - 1)
    }
}

impl Cells {
    /// Returns the value in a column of a row, if it is known.
    #[inline]
    pub(super) fn get(&self, row: RowSpan, column: u32) -> Option<u32> {
        let bits = row.bits();
        if bits == 0 {
            return None;
        }
        let cells = &self.cells[row.first as usize..][..1 << bits];
        let mut index = home(column, bits);
        loop {
            let cell = cells[index & (cells.len() - 1)];
            if (cell >> 32) as u32 == column + 1 {
                return Some(cell as u32);
            }
            if cell == 0 {
                return None;
            }
            index += 1;
        }
    }

    /// Stores the value in a column that has none.
    pub(super) fn put(&mut self, row: &mut RowSpan, column: u32, value: u32) {
        assert!(self.get(*row, column).is_none(), "each entry is written once");
        let len = row.len();
        let bits = row.bits();
        if bits == 0 {
            *row = RowSpan::new(self.allocate(INITIAL_BITS), 0, INITIAL_BITS);
        } else if (len + 1) * 4 > (1 << bits) * 3 {
            *row = self.grow(*row);
        }
        self.insert(*row, u64::from(column + 1) << 32 | u64::from(value));
        *row = RowSpan::new(row.first, len + 1, row.bits());
    }

    /// Returns the known columns of a row with their values, in no particular order.
    fn row(&self, row: RowSpan) -> impl Iterator<Item = (u32, u32)> {
        let size = if row.bits() == 0 { 0 } else { 1 << row.bits() };
        let cells = &self.cells[row.first as usize..][..size];
        let known = cells.iter().filter(|cell| **cell != 0);
        known.map(|cell| ((cell >> 32) as u32 - 1, *cell as u32))
    }

    /// Returns the size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.cells.capacity() * 8
    }

    fn insert(&mut self, row: RowSpan, cell: u64) {
        let mask = (1_usize << row.bits()) - 1;
        let mut index = home((cell >> 32) as u32 - 1, row.bits());
        while self.cells[row.first as usize + (index & mask)] != 0 {
            index += 1;
        }
        self.cells[row.first as usize + (index & mask)] = cell;
    }

    /// Moves a row to twice as many cells, and frees the old ones.
    fn grow(&mut self, old: RowSpan) -> RowSpan {
        let new = RowSpan::new(self.allocate(old.bits() + 1), old.len(), old.bits() + 1);
        for index in old.first..old.first + (1 << old.bits()) {
            let cell = std::mem::take(&mut self.cells[index as usize]);
            if cell != 0 {
                self.insert(new, cell);
            }
        }
        self.free[old.bits() as usize].push(old.first);
        new
    }

    /// Allocates `2^bits` empty cells.
    fn allocate(&mut self, bits: u32) -> u32 {
        if let Some(first) = self.free[bits as usize].pop() {
            return first;
        }
        let first = u32::try_from(self.cells.len()).expect("fewer than 2^32 memoised cells");
        self.cells.resize(self.cells.len() + (1 << bits), 0);
        first
    }
}

impl Rows {
    /// Returns the value at a position, if it is known.
    #[inline]
    pub(super) fn get(&self, row: u32, column: u32) -> Option<u32> {
        self.cells.get(*self.rows.get(row as usize)?, column)
    }

    /// Stores the value at a position that has none.
    pub(super) fn put(&mut self, row: u32, column: u32, value: u32) {
        if self.rows.len() <= row as usize {
            self.rows.resize(row as usize + 1, RowSpan::default());
        }
        self.cells.put(&mut self.rows[row as usize], column, value);
    }

    /// Returns the known columns of a row with their values, in no particular order.
    pub(super) fn row(&self, row: u32) -> impl Iterator<Item = (u32, u32)> {
        self.cells.row(self.rows.get(row as usize).copied().unwrap_or_default())
    }

    /// Returns the size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.cells.bytes() + self.rows.capacity() * size_of::<RowSpan>()
    }
}

/// Returns the first cell to probe for a column in a row of `2^bits` cells.
#[inline]
fn home(column: u32, bits: u32) -> usize {
    (column.wrapping_mul(0x9E37_79B9) >> (32 - bits)) as usize
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn rows_behave_like_a_map() {
        let mut rows = Rows::default();
        let mut known = BTreeMap::new();
        // A fixed pseudorandom sequence that fills some rows far more than others.
        let mut seed = 1_u32;
        for _ in 0..20_000 {
            seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            let row = (seed >> 8) % 37;
            let column = (seed >> 16) % (1 + (seed >> 8) % 37 * 40);
            if known.insert((row, column), seed).is_none() {
                rows.put(row, column, seed);
            } else {
                known.insert((row, column), rows.get(row, column).expect("it is known"));
            }
        }
        let len: usize = (0..40).map(|row| rows.row(row).count()).sum();
        assert_eq!(len, known.len());
        assert!(rows.row(7).all(|(column, value)| known[&(7, column)] == value));
        for row in 0..40 {
            for column in 0..1_600 {
                assert_eq!(rows.get(row, column), known.get(&(row, column)).copied());
            }
        }
    }

    #[test]
    fn dense_rows_store_small_and_large_columns() {
        let mut dense = DenseRows::default();
        let positions = [(0, 0), (3, 15), (3, 16), (1, 1_000), (7, 2)];
        for (value, (row, column)) in positions.into_iter().enumerate() {
            assert_eq!(dense.get(row, column), None);
            dense.put(row, column, value as u32);
        }
        for (value, (row, column)) in positions.into_iter().enumerate() {
            assert_eq!(dense.get(row, column), Some(value as u32));
        }
        assert_eq!([dense.get(3, 14), dense.get(900, 3), dense.get(7, 1_000)], [None; 3]);
    }

    #[test]
    fn freed_rows_are_reused() {
        let mut rows = Rows::default();
        for column in 0..1_000 {
            rows.put(0, column, column);
        }
        let cells = rows.cells.cells.len();
        for column in 0..700 {
            rows.put(1, column, column);
        }
        assert_eq!(rows.cells.cells.len(), cells, "it grows where the first row grew before");
        assert!((0..700).all(|column| rows.get(1, column) == Some(column)));
    }
}
