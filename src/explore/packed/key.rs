//! A global state as one exact integer, its **key**.
//!
//! A state is a tuple of ids: a slot for each node, the budget usage and the monitors. Each id gets
//! a field just wide enough for the ids in use. Most states then fit in 64 bits, and most others in
//! 128. Wider ones use a [`Wide`](super::wide::Wide) word, and are stored as the root of a tree.
//!
//! When a table outgrows its field, the layout changes and every key is repacked; ids never change.
//! Two states are equal exactly if their keys are, so no verdict depends on a hash.

use std::fmt::Debug;
use std::mem::MaybeUninit;

use crate::explore::packed::tree::Tree;
use crate::util::parallel;

/// An integer that holds a key.
pub(super) trait Word: Copy + Eq + Default + Debug + Send + Sync + 'static {
    /// The stored form: a narrow word itself, or the tree root of a wide one.
    type Stored: Narrow;
    /// The width in bits.
    const BITS: u32;
    /// Returns the value of a field.
    fn field(self, field: Field) -> u32;
    /// Returns the key with the bits of `changed` flipped in a field.
    fn xor_field(self, field: Field, changed: u32) -> Self;
    /// Returns the lowest `low` bits of this key, combined with the higher bits of `other`.
    fn splice(self, low: u32, other: Self) -> Self;
    /// Returns a hash for lookups. It never decides equality.
    fn hash(self) -> u64;
    /// Returns the stored form, adding missing pairs to the tree.
    fn compress(self, tree: &mut Tree) -> Self::Stored;
    /// Returns the stored form, if the tree has all its pairs.
    fn try_compress(self, tree: &Tree) -> Option<Self::Stored>;
    /// Restores a word from its stored form.
    fn decompress(stored: Self::Stored, tree: &Tree) -> Self;
    /// Returns the stored forms of `words`, with arbitrary values for skipped ones. Narrow words
    /// are returned without a copy.
    fn compress_all<'a>(
        words: &'a [Self],
        skipped: &[bool],
        tree: &mut Tree,
        scratch: &'a mut Vec<Self::Stored>,
    ) -> &'a [Self::Stored];
    /// Returns the size of a stored key in bytes.
    fn stride(layout: &Layout) -> usize;
    /// Appends the lowest `bytes` bytes to `to`.
    fn put(self, bytes: usize, to: &mut Vec<u8>);
    /// Builds a word from its low bytes.
    fn from_bytes(bytes: &[u8]) -> Self;
    /// Builds a word from the first `len` bytes.
    fn from_prefix(bytes: &[u8], len: usize) -> Self {
        Self::from_bytes(&bytes[..len])
    }
}

/// A word that is stored directly, in as few bytes as its layout needs.
pub(super) trait Narrow: Word {
    /// Reads `stride` bytes from a slice that is at least as long as a word.
    fn read(bytes: &[u8], stride: usize) -> Self;
    /// Writes all bytes of the word.
    fn write(self, bytes: &mut [u8]);
}

/// The position and width of a field in a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Field {
    pub(super) shift: u32,
    pub(super) mask: u32,
}

macro_rules! word {
    ($word:ty, $hash:expr) => {
        impl Word for $word {
            type Stored = $word;
            const BITS: u32 = <$word>::BITS;
            #[inline]
            fn field(self, field: Field) -> u32 {
                (self >> field.shift) as u32 & field.mask
            }
            #[inline]
            fn xor_field(self, field: Field, changed: u32) -> Self {
                self ^ (<$word>::from(changed) << field.shift)
            }
            #[inline]
            fn splice(self, low: u32, other: Self) -> Self {
                let low = <$word>::MAX.checked_shl(low).map_or(<$word>::MAX, |high| !high);
                other ^ ((self ^ other) & low)
            }
            #[inline]
            fn hash(self) -> u64 {
                let hash: fn($word) -> u64 = $hash;
                hash(self)
            }
            #[inline]
            fn compress(self, _: &mut Tree) -> Self {
                self
            }
            #[inline]
            fn try_compress(self, _: &Tree) -> Option<Self> {
                Some(self)
            }
            #[inline]
            fn decompress(stored: Self, _: &Tree) -> Self {
                stored
            }
            #[inline]
            fn compress_all<'a>(
                words: &'a [Self],
                _: &[bool],
                _: &mut Tree,
                _: &'a mut Vec<Self>,
            ) -> &'a [Self] {
                words
            }
            #[inline]
            fn stride(layout: &Layout) -> usize {
                layout.stride()
            }
            #[inline]
            fn put(self, bytes: usize, to: &mut Vec<u8>) {
                // Copying a fixed number of bytes needs no call.
                let end = to.len() + bytes;
                to.extend_from_slice(&self.to_le_bytes());
                to.truncate(end);
            }
            #[inline]
            fn from_prefix(bytes: &[u8], len: usize) -> Self {
                match bytes.first_chunk() {
                    Some(whole) => <$word>::from_le_bytes(*whole).splice(8 * len as u32, 0),
                    None => Self::from_bytes(&bytes[..len]),
                }
            }
            #[inline]
            fn from_bytes(bytes: &[u8]) -> Self {
                let mut whole = [0; size_of::<$word>()];
                whole[..bytes.len()].copy_from_slice(bytes);
                <$word>::from_le_bytes(whole)
            }
        }

        impl Narrow for $word {
            #[inline]
            fn read(bytes: &[u8], stride: usize) -> Self {
                const BYTES: usize = size_of::<$word>();
                let whole = <$word>::from_le_bytes(bytes[..BYTES].try_into().expect("a word"));
                whole & (<$word>::MAX >> (8 * (BYTES - stride)))
            }
            #[inline]
            fn write(self, bytes: &mut [u8]) {
                bytes[..size_of::<$word>()].copy_from_slice(&self.to_le_bytes());
            }
        }
    };
}

word!(u64, |key| folded_multiply(key ^ 0x9E37_79B9_7F4A_7C15, 0xD6E8_FEB8_6659_FD93));
word!(u128, |key| {
    let low = folded_multiply(key as u64 ^ 0x9E37_79B9_7F4A_7C15, 0xD6E8_FEB8_6659_FD93);
    folded_multiply(low ^ (key >> 64) as u64, 0xA076_1D64_78BD_642F)
});

/// Multiplies two numbers, and XORs the halves of the product.
#[inline]
pub(super) fn folded_multiply(one: u64, other: u64) -> u64 {
    let product = u128::from(one) * u128::from(other);
    (product >> 64) as u64 ^ product as u64
}

/// The assignment of a key's bits to its fields.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Layout {
    fields: Vec<Field>,
    /// By field: the number of bits below it.
    offset: Vec<u32>,
    bits: u32,
}

impl Layout {
    /// Returns a layout for these id counts, with some room to grow.
    pub(super) fn with_headroom(ids: &[usize]) -> Layout {
        Layout::from_widths(ids.iter().map(|&count| width(count + count / 4)))
    }

    /// Returns a layout for these id counts that uses `bits` bits, if that is enough. Spare bits go
    /// to the fullest fields.
    pub(super) fn padded_to(ids: &[usize], bits: u32) -> Layout {
        let mut widths: Vec<u32> = ids.iter().map(|&count| width(count + count / 4)).collect();
        let fill = |(index, width): (usize, &u32)| (ids[index] << 20) >> width;
        for _ in widths.iter().sum()..bits {
            let fullest = widths.iter().enumerate().filter(|(_, width)| **width < 30);
            match fullest
                .max_by_key(|(index, width)| (fill((*index, width)), std::cmp::Reverse(*index)))
            {
                Some((fullest, _)) => widths[fullest] += 1,
                None => break,
            }
        }
        Layout::from_widths(widths.into_iter())
    }

    /// Returns the narrowest layout for these id counts.
    pub(super) fn tight(ids: &[usize]) -> Layout {
        Layout::from_widths(ids.iter().map(|&count| width(count)))
    }

    /// Returns the layout with these field widths.
    pub(super) fn from_widths(widths: impl Iterator<Item = u32>) -> Layout {
        let mut shift = 0;
        let mut offsets = Vec::new();
        let fields = widths
            .map(|width| {
                let mask = ((1_u64 << width) - 1) as u32;
                // An empty field could start past the last bit, so it gets shift 0 and reads as 0.
                let field = Field { shift: if width == 0 { 0 } else { shift }, mask };
                offsets.push(shift);
                shift += width;
                field
            })
            .collect();
        Layout { fields, offset: offsets, bits: shift }
    }

    /// Returns the width of each field.
    pub(super) fn widths(&self) -> Vec<u8> {
        self.fields.iter().map(|field| field.mask.count_ones() as u8).collect()
    }

    /// Returns whether these id counts fit.
    pub(super) fn fits(&self, ids: impl Iterator<Item = usize>) -> bool {
        self.fields.iter().zip(ids).all(|(field, count)| count <= field.mask as usize + 1)
    }

    /// Returns the size of a key in bits.
    pub(super) fn bits(&self) -> u32 {
        self.bits
    }

    /// Returns the size of a stored key in bytes.
    pub(super) fn stride(&self) -> usize {
        self.bits.div_ceil(8).max(1) as usize
    }

    /// Returns the number of bits below a field, or all bits if there is no such field.
    #[inline]
    pub(super) fn offset(&self, field: usize) -> u32 {
        self.offset.get(field).copied().unwrap_or(self.bits)
    }

    /// Returns the number of slot fields: all except the budget usage and the monitors.
    pub(super) fn nodes(&self) -> usize {
        self.fields.len().saturating_sub(2)
    }

    /// Returns all fields in order.
    pub(super) fn fields(&self) -> &[Field] {
        &self.fields
    }

    /// Returns the field with index `index`.
    #[inline]
    pub(super) fn field(&self, index: usize) -> Field {
        self.fields[index]
    }

    /// Packs ids into a key.
    pub(super) fn pack<W: Word>(&self, ids: &[u32]) -> W {
        assert!(self.fits(ids.iter().map(|&id| id as usize + 1)), "every id has room");
        let fields = self.fields.iter().zip(ids);
        fields.fold(W::default(), |key, (field, id)| key.xor_field(*field, *id))
    }

    /// Converts a key to another layout.
    #[inline]
    pub(super) fn convert<W: Word, V: Word>(&self, key: W, to: &Layout) -> V {
        let to = &to.fields[..self.fields.len()];
        let mut converted = V::default();
        for (index, &field) in to.iter().enumerate() {
            converted = converted.xor_field(field, key.field(self.fields[index]));
        }
        converted
    }

    /// Returns a fingerprint of `bits` bits that is independent of the layout: the XOR of a hash of
    /// each field's index and id.
    ///
    /// With random hashes, two different states have the same fingerprint with probability
    /// `2^-bits`, however similar they are.
    pub(super) fn fingerprint<W: Word>(&self, key: W, bits: u32) -> u128 {
        let ids = self.fields.iter().enumerate().map(|(index, &field)| (index, key.field(field)));
        let whole = ids.fold(0, |fingerprint, (index, id)| {
            fingerprint ^ mix128((index as u64) << 32 | u64::from(id))
        });
        whole & (u128::MAX >> (u128::BITS - bits))
    }

    /// Unpacks a key into `ids`.
    pub(super) fn unpack<W: Word>(&self, key: W, ids: &mut Vec<u32>) {
        ids.clear();
        ids.extend(self.fields.iter().map(|&field| key.field(field)));
    }
}

/// Hashes a number to 128 bits, with independently seeded halves.
#[inline]
fn mix128(value: u64) -> u128 {
    // The finalizer of SplitMix64, applied twice for each half with different constants.
    use crate::util::random::splitmix_finalizer as finalize;
    let low = finalize(finalize(value ^ 0x9E37_79B9_7F4A_7C15).wrapping_add(0xA076_1D64_78BD_642F));
    let high =
        finalize(finalize(value ^ 0xE703_7ED1_A0B4_28DB).wrapping_add(0x8EBC_6AF0_9C88_C6E3));
    u128::from(high) << 64 | u128::from(low)
}

/// Returns the number of bits needed for `count` ids.
fn width(count: usize) -> u32 {
    usize::BITS - count.saturating_sub(1).leading_zeros()
}

/// Keys in the order found. The list is both the visited set and the queue of the search.
#[derive(Debug)]
pub(super) struct KeyList<W> {
    /// The keys, `stride` bytes each, followed by room to write a whole word.
    bytes: Vec<u8>,
    /// The number of bytes whose pages [`reserve`](Self::reserve) has touched.
    touched: usize,
    stride: usize,
    len: usize,
    word: std::marker::PhantomData<W>,
}

impl<W: Narrow> KeyList<W> {
    const WORD: usize = size_of::<W>();

    /// Creates an empty list of keys of `stride` bytes.
    pub(super) fn new(stride: usize) -> KeyList<W> {
        assert!((1..=Self::WORD).contains(&stride), "a key fits in its word");
        KeyList { bytes: Vec::new(), touched: 0, stride, len: 0, word: std::marker::PhantomData }
    }

    /// Returns the number of keys.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the key with number `index`.
    #[inline]
    pub(super) fn get(&self, index: usize) -> W {
        assert!(index < self.len, "key {index} of {}", self.len);
        W::read(&self.bytes[index * self.stride..], self.stride)
    }

    /// Returns the first byte of the key with number `index`, or 0. Reading it prefetches the key.
    #[inline]
    pub(super) fn first_byte(&self, index: u32) -> u8 {
        self.bytes.get(index as usize * self.stride).copied().unwrap_or(0)
    }

    /// Adds a key.
    pub(super) fn push(&mut self, key: W) {
        let index = self.len * self.stride;
        if index + 2 * Self::WORD > self.bytes.len() {
            // Grow by many keys at once, because resizing costs more than writing a key.
            self.bytes.resize(index + 256 * Self::WORD, 0);
        }
        key.write(&mut self.bytes[index..]);
        self.len += 1;
    }

    /// Encodes a key for [`append`](Self::append).
    #[inline]
    pub(super) fn encode(&self, key: W, to: &mut Vec<u8>) {
        key.put(self.stride, to);
    }

    /// Reserves room for `additional` keys. Page faults take longer than appending, so the pages are
    /// touched here, in parallel.
    pub(super) fn reserve(&mut self, additional: usize, threads: usize) {
        let needed = (self.len + additional) * self.stride + Self::WORD;
        if threads > 1 && needed > self.touched.max(self.bytes.len()) {
            self.touched = needed + needed / 16;
            let additional = self.touched - self.bytes.len();
            self.bytes.reserve(additional);
            let spare = &mut self.bytes.spare_capacity_mut()[..additional];
            parallel::touch_pages(threads, spare, MaybeUninit::new(0));
        }
    }

    /// Adds encoded keys.
    pub(super) fn append(&mut self, encoded: &[u8]) {
        self.bytes.truncate(self.len * self.stride);
        self.bytes.extend_from_slice(encoded);
        self.len += encoded.len() / self.stride;
        self.bytes.resize(self.bytes.len() + Self::WORD, 0);
    }

    /// Keeps only the first `len` keys.
    pub(super) fn truncate(&mut self, len: usize) {
        self.len = self.len.min(len);
    }

    /// Maps every key to one of `stride` bytes.
    pub(super) fn map<V: Narrow>(
        self,
        stride: usize,
        mut convert: impl FnMut(W) -> V,
    ) -> KeyList<V> {
        let mut keys = KeyList::new(stride);
        (0..self.len).for_each(|index| keys.push(convert(self.get(index))));
        keys
    }

    /// Like [`map`](Self::map), on several threads.
    pub(super) fn par_map<V: Narrow>(
        self,
        stride: usize,
        threads: usize,
        convert: impl Fn(W) -> V + Sync,
    ) -> KeyList<V> {
        const PART: usize = 1 << 12;
        let mut keys = KeyList::new(stride);
        keys.len = self.len;
        keys.bytes = vec![0; self.len * stride + size_of::<V>()];
        let parts = keys.bytes[..self.len * stride].chunks_mut(PART * stride);
        parallel::for_each("repack", threads, parts, &|nth, part| {
            let mut encoded = Vec::with_capacity(part.len() + size_of::<V>());
            for index in nth * PART..self.len.min((nth + 1) * PART) {
                convert(self.get(index)).put(stride, &mut encoded);
            }
            part.copy_from_slice(&encoded);
        });
        keys
    }

    /// Returns the size in bytes after `additional` keys are added.
    pub(super) fn bytes_with(&self, additional: usize) -> usize {
        (self.len + additional) * self.stride + Self::WORD
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_round_trip_at_any_key_width() {
        for ids in [vec![1, 1], vec![2, 3, 1, 900], vec![1 << 20, 7, 1 << 24, 1, 1 << 19, 5]] {
            for layout in [Layout::tight(&ids), Layout::with_headroom(&ids)] {
                assert!(layout.fits(ids.iter().copied()));
                let last: Vec<u32> = ids.iter().map(|&count| count as u32 - 1).collect();
                let mut unpacked = Vec::new();
                layout.unpack::<u128>(layout.pack(&last), &mut unpacked);
                assert_eq!(unpacked, last);
                if layout.bits() <= 64 {
                    layout.unpack::<u64>(layout.pack(&last), &mut unpacked);
                    assert_eq!(unpacked, last);
                }
            }
        }
    }

    #[test]
    fn a_tight_layout_has_no_room_for_one_more() {
        let layout = Layout::tight(&[4, 1, 3]);
        assert_eq!(layout.bits(), 4);
        assert!(layout.fits([4, 1, 4].into_iter()));
        assert!(!layout.fits([5, 1, 4].into_iter()));
        assert!(!layout.fits([4, 2, 4].into_iter()));
    }

    #[test]
    fn spare_bits_go_to_the_fullest_fields() {
        let counts = [3, 60, 1, 200];
        let layout = Layout::padded_to(&counts, 32);
        assert_eq!(layout.bits(), 32);
        assert!(layout.fits([6, 120, 2, 400].into_iter()));
        assert_eq!(Layout::padded_to(&counts, 8), Layout::with_headroom(&counts));
    }

    #[test]
    fn keys_are_spliced_at_a_field() {
        let layout = Layout::tight(&[16, 16, 16]);
        let one = layout.pack::<u64>(&[1, 2, 3]);
        let other = layout.pack::<u64>(&[9, 8, 7]);
        for (field, expected) in [(0, [9, 8, 7]), (1, [1, 8, 7]), (2, [1, 2, 7])] {
            let splice = one.splice(layout.offset(field), other);
            assert_eq!(splice, layout.pack::<u64>(&expected), "below field {field}");
        }
        assert_eq!(one.splice(64, other), one);
        assert_eq!(1_u128.splice(0, 2), 2);
    }

    #[test]
    fn keys_survive_every_change_of_layout() {
        let small = Layout::tight(&[16, 100, 3]);
        let wide = Layout::tight(&[1 << 20, 1 << 17, 1 << 14]);
        let wider = Layout::tight(&[1 << 30, 1 << 30, 1 << 30]);
        let ids = |index: u32| [index % 16, index % 100, index % 3];
        let mut keys = KeyList::<u64>::new(small.stride());
        for index in 0..1_000 {
            keys.push(small.pack(&ids(index)));
        }
        let keys = keys.map::<u64>(wide.stride(), |key| small.convert(key, &wide));
        let keys = keys.map::<u128>(wider.stride(), |key| wide.convert(key, &wider));
        let keys = keys.map::<u128>(wide.stride(), |key| wider.convert(key, &wide));
        let mut unpacked = Vec::new();
        assert_eq!(keys.len(), 1_000);
        for index in 0..1_000 {
            wide.unpack(keys.get(index as usize), &mut unpacked);
            assert_eq!(unpacked, ids(index));
        }
    }

    #[test]
    fn a_fingerprint_is_independent_of_the_layout() {
        let narrow = Layout::tight(&[16, 100, 3]);
        let wide = Layout::tight(&[1 << 30; 3]);
        let mut fingerprints = std::collections::BTreeSet::new();
        for ids in (0..4_800).map(|index| [index % 16, index / 16 % 100, index / 1_600]) {
            let fingerprint = narrow.fingerprint::<u64>(narrow.pack(&ids), 128);
            assert_eq!(fingerprint, wide.fingerprint::<u128>(wide.pack(&ids), 128));
            assert_eq!(fingerprint as u8, wide.fingerprint::<u128>(wide.pack(&ids), 8) as u8);
            assert!(fingerprints.insert(fingerprint as u64), "{ids:?}");
        }
    }

    #[test]
    fn push_works_after_truncate() {
        let mut keys = KeyList::<u64>::new(3);
        (0..10).for_each(|key| keys.push(key));
        keys.truncate(4);
        keys.push(77);
        let all: Vec<u64> = (0..keys.len()).map(|index| keys.get(index)).collect();
        assert_eq!(all, [0, 1, 2, 3, 77]);
    }
}
