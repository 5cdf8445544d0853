//! The shape of a value: its enum variants and its first few numbers.

use std::hash::Hasher;

use crate::system::untyped::numbered_cluster::Hashes;

/// The number of variants that make up a value's kind. With more, nearly every run would show
/// something new.
const VARIANTS: u32 = 4;

/// The number of integers kept per value.
pub(in crate::simulate) const NUMBERS: usize = 4;

/// The shape of a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(in crate::simulate) struct ValueLook {
    /// A hash of its variants, outermost first.
    pub(in crate::simulate) kind: u64,
    /// Its first numbers and lengths, in the order of its fields.
    pub(in crate::simulate) numbers: [u64; NUMBERS],
}

impl ValueLook {
    /// Computes the shape through [`Hash`], which writes an enum's variant as an `isize`, a length
    /// as a `usize`, and integers in their own widths.
    pub(in crate::simulate) fn of(value: &dyn Hashes) -> ValueLook {
        let mut reader = Reader { shape: ValueLook::default(), variants: 0, numbers: 0 };
        value.hash_into(&mut reader);
        reader.shape
    }
}

/// Hashes integers (FNV-1a with a final mixing step).
pub(in crate::simulate) fn mix(parts: &[u64]) -> u64 {
    let step = |totals: u64, part: &u64| (totals ^ part).wrapping_mul(0x0100_0000_01b3);
    let mixed = parts.iter().fold(0xcbf2_9ce4_8422_2325, step);
    (mixed ^ (mixed >> 32)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// A hasher that records a value's shape.
struct Reader {
    shape: ValueLook,
    variants: u32,
    numbers: usize,
}

impl Reader {
    fn number(&mut self, number: u64) {
        if let Some(place) = self.shape.numbers.get_mut(self.numbers) {
            *place = number;
            self.numbers += 1;
        }
    }
}

impl Hasher for Reader {
    fn finish(&self) -> u64 {
        self.shape.kind
    }

    /// Text and bytes are ignored.
    fn write(&mut self, _: &[u8]) {}

    fn write_u8(&mut self, number: u8) {
        self.number(u64::from(number));
    }

    fn write_u16(&mut self, number: u16) {
        self.number(u64::from(number));
    }

    fn write_u32(&mut self, number: u32) {
        self.number(u64::from(number));
    }

    fn write_u64(&mut self, number: u64) {
        self.number(number);
    }

    fn write_usize(&mut self, length: usize) {
        self.number(length as u64);
    }

    fn write_isize(&mut self, variant: isize) {
        if self.variants < VARIANTS {
            self.shape.kind = mix(&[self.shape.kind, variant as u64]);
            self.variants += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Hash)]
    enum Role {
        Idle,
        Busy { since: u32, with: Vec<u8> },
    }

    #[test]
    fn the_kind_of_a_value_is_its_variants_and_not_its_numbers() {
        let kind = |value: &(u32, Role, Option<u16>)| ValueLook::of(value).kind;
        let busy = |since, with: &[u8]| Role::Busy { since, with: with.to_vec() };
        let one = kind(&(1, busy(1, &[]), None));
        assert_eq!(one, kind(&(2, busy(7, &[1, 2]), None)), "numbers make no difference");
        assert_ne!(one, kind(&(1, Role::Idle, None)), "the variant does");
        assert_ne!(one, kind(&(1, busy(1, &[]), Some(0))), "and that of what is inside");
    }

    #[test]
    fn its_numbers_are_the_first_ones_and_the_lengths_of_lists() {
        let value = (7_u32, Role::Busy { since: 9, with: vec![] }, 5_u16);
        assert_eq!(ValueLook::of(&value).numbers, [7, 9, 0, 5]);
        let long: Vec<Option<u64>> = (1..100).map(Some).collect();
        assert_eq!(ValueLook::of(&long).numbers, [99, 1, 2, 3]);
        // A list of plain integers is hashed as bytes, so only its length is seen.
        assert_eq!(ValueLook::of(&vec![5_u64; 3]).numbers, [3, 0, 0, 0]);
    }
}
