//! Words of more than 128 bits.
//!
//! They hold candidates and the bases of sleep sets during expansion. A state is *stored* as the
//! root of a [`Tree`], which has 64 bits for any width.

use crate::explore::packed::key::{Field, Layout, Word, folded_multiply};
use crate::explore::packed::tree::Tree;

/// An integer of `N` 64-bit limbs, lowest first. `N` is a power of two, and at least 4.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Wide<const N: usize>([u64; N]);

impl<const N: usize> Default for Wide<N> {
    fn default() -> Self {
        Wide([0; N])
    }
}

/// Returns the limb that contains a bit, and the bit's position in it.
#[inline]
fn locate(bit: u32) -> (usize, u32) {
    ((bit / u64::BITS) as usize, bit % u64::BITS)
}

impl<const N: usize> Word for Wide<N> {
    type Stored = u64;
    const BITS: u32 = u64::BITS * N as u32;

    #[inline]
    fn field(self, field: Field) -> u32 {
        let (limb, bit) = locate(field.shift);
        // A field may straddle two limbs. Shifting in two steps also works for bit 0.
        let above = self.0.get(limb + 1).map_or(0, |above| above << 1 << (63 - bit));
        (self.0[limb] >> bit | above) as u32 & field.mask
    }

    #[inline]
    fn xor_field(mut self, field: Field, changed: u32) -> Self {
        let (limb, bit) = locate(field.shift);
        self.0[limb] ^= u64::from(changed) << bit;
        if let Some(above) = self.0.get_mut(limb + 1) {
            *above ^= u64::from(changed) >> 1 >> (63 - bit);
        }
        self
    }

    #[inline]
    fn splice(self, low: u32, mut other: Self) -> Self {
        let (limb, bit) = locate(low);
        let whole = limb.min(N);
        other.0[..whole].copy_from_slice(&self.0[..whole]);
        if let Some(part) = other.0.get_mut(limb) {
            *part ^= (*part ^ self.0[limb]) & ((1 << bit) - 1);
        }
        other
    }

    #[inline]
    fn hash(self) -> u64 {
        self.0.iter().fold(0x9E37_79B9_7F4A_7C15, |hash, &limb| {
            // Mix the hash in again, so that no limb can cancel the earlier ones.
            folded_multiply(hash ^ limb, 0xD6E8_FEB8_6659_FD93) ^ hash.rotate_left(23)
        })
    }

    fn compress(self, tree: &mut Tree) -> u64 {
        tree.fold(&self.0)
    }

    fn try_compress(self, tree: &Tree) -> Option<u64> {
        tree.find(&self.0)
    }

    #[inline]
    fn decompress(root: u64, tree: &Tree) -> Self {
        let mut limbs = [0; N];
        tree.unfold(root, &mut limbs);
        Wide(limbs)
    }

    fn compress_all<'a>(
        words: &'a [Self],
        skipped: &[bool],
        tree: &mut Tree,
        scratch: &'a mut Vec<u64>,
    ) -> &'a [u64] {
        let words = words.iter().enumerate();
        scratch.extend(words.map(|(index, word)| {
            if skipped.get(index) == Some(&true) { 0 } else { tree.fold(&word.0) }
        }));
        scratch
    }

    fn stride(_: &Layout) -> usize {
        size_of::<u64>()
    }

    fn put(self, bytes: usize, to: &mut Vec<u8>) {
        to.extend(self.0.iter().flat_map(|limb| limb.to_le_bytes()).take(bytes));
    }

    fn from_bytes(bytes: &[u8]) -> Self {
        let mut wide = Wide([0; N]);
        for (index, &byte) in bytes.iter().enumerate() {
            wide.0[index / 8] |= u64::from(byte) << (index % 8 * 8);
        }
        wide
    }
}

#[cfg(test)]
mod tests {
    use test_support::random::Rng;

    use super::*;

    struct TestRandom(Rng);

    impl TestRandom {
        fn new(seed: u64) -> TestRandom {
            TestRandom(Rng::with_increment(seed, 1_442_695_040_889))
        }

        /// Returns random id counts whose fields take at most `bits` bits in total.
        fn counts(&mut self, bits: u64) -> Vec<usize> {
            let mut counts = Vec::new();
            let mut left = bits;
            while left > 0 && counts.len() < 40 {
                let width = self.0.below_u64(32.min(left) + 1);
                counts.push(1_usize << width);
                left -= width;
            }
            counts
        }

        fn ids(&mut self, counts: &[usize]) -> Vec<u32> {
            counts.iter().map(|&count| self.0.below_u64(count as u64) as u32).collect()
        }
    }

    #[test]
    fn a_wide_word_behaves_like_an_integer() {
        let mut random = TestRandom::new(1);
        for _ in 0..2_000 {
            let counts = random.counts(128);
            let layout = Layout::tight(&counts);
            let (ids, others) = (random.ids(&counts), random.ids(&counts));
            let (one, other) = (layout.pack::<u128>(&ids), layout.pack::<u128>(&others));
            let wide = [layout.pack::<Wide<4>>(&ids), layout.pack::<Wide<4>>(&others)];
            let limbs = |key: u128| Wide([key as u64, (key >> 64) as u64, 0, 0]);
            assert_eq!(wide, [limbs(one), limbs(other)], "{counts:?}");
            for index in 0..counts.len() {
                let field = layout.field(index);
                assert_eq!(wide[0].field(field), one.field(field));
                let changed = ids[index] ^ others[index];
                assert_eq!(wide[0].xor_field(field, changed), limbs(one.xor_field(field, changed)));
                let low = layout.offset(index);
                assert_eq!(wide[0].splice(low, wide[1]), limbs(one.splice(low, other)));
            }
        }
    }

    #[test]
    fn ids_round_trip_in_any_layout() {
        let mut random = TestRandom::new(2);
        let mut unpacked = Vec::new();
        for _ in 0..1_000 {
            let counts = random.counts(512);
            let layout = Layout::tight(&counts);
            let (ids, others) = (random.ids(&counts), random.ids(&counts));
            let key = layout.pack::<Wide<8>>(&ids);
            layout.unpack(key, &mut unpacked);
            assert_eq!(unpacked, ids, "{counts:?}");
            let index = random.0.below_u64(counts.len() as u64) as usize;
            layout.unpack(key.splice(layout.offset(index), layout.pack(&others)), &mut unpacked);
            assert_eq!((&unpacked[..index], &unpacked[index..]), (&ids[..index], &others[index..]));
        }
        let all = Wide::<4>([u64::MAX; 4]);
        assert_eq!(all.splice(256, Wide::default()), all);
        assert_eq!(all.splice(0, Wide::default()), Wide::default());
    }

    #[test]
    fn wide_words_that_differ_a_little_have_different_hashes() {
        let mut hashes = std::collections::BTreeSet::new();
        for bit in 0..512 {
            for other in 0..bit {
                let mut limbs = [0; 8];
                limbs[bit / 64] |= 1 << (bit % 64);
                limbs[other / 64] |= 1 << (other % 64);
                assert!(hashes.insert(Wide(limbs).hash()), "bits {bit} and {other}");
            }
        }
    }
}
