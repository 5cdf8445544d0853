//! The bytes of a sparse file. Zeros take no memory, and copies share their unchanged pages.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::packet::Bytes;

pub(crate) const PAGE_SIZE: usize = 4096;

/// The pages by index. None is empty or ends in a zero, so equal files have equal pages.
type Pages = BTreeMap<usize, Arc<Bytes>>;

#[derive(Debug, Default)]
pub(crate) struct Contents {
    length: usize,
    pages: Pages,
    /// The cached result of [`Contents::as_slice`].
    contiguous: OnceLock<Vec<u8>>,
}

/// Splits `range` at the multiples of `size`.
pub(crate) fn blocks(range: Range<usize>, size: usize) -> impl Iterator<Item = Range<usize>> {
    (range.start / size..range.end.div_ceil(size))
        .map(move |index| range.start.max(index * size)..range.end.min((index + 1) * size))
        .filter(|block| !block.is_empty())
}

impl Contents {
    pub fn new(bytes: &[u8]) -> Contents {
        let mut contents = Contents::default();
        contents.write(0, bytes);
        contents
    }

    pub fn len(&self) -> usize {
        self.length
    }

    pub fn as_slice(&self) -> &[u8] {
        self.contiguous.get_or_init(|| {
            let mut bytes = vec![0; self.length];
            for (index, page) in &self.pages {
                bytes[index * PAGE_SIZE..][..page.0.len()].copy_from_slice(&page.0);
            }
            bytes
        })
    }

    /// Returns the bytes of a range within one page, without some of its trailing zeros.
    fn stored(&self, block: &Range<usize>) -> &[u8] {
        let page = self.pages.get(&(block.start / PAGE_SIZE));
        let rest = page.and_then(|page| page.0.get(block.start % PAGE_SIZE..)).unwrap_or_default();
        &rest[..rest.len().min(block.len())]
    }

    /// Returns the offset and the bytes of each of the [extents](Contents::extents).
    pub fn pieces(&self, range: Range<usize>) -> impl Iterator<Item = (usize, &[u8])> {
        self.extents(range).map(|extent| (extent.start, self.stored(&extent)))
    }

    /// Fills `buffer` from `offset` up to the end of the file, and returns the number of bytes.
    pub fn read(&self, offset: usize, buffer: &mut [u8]) -> usize {
        let offset = offset.min(self.length);
        let length = buffer.len().min(self.length - offset);
        buffer[..length].fill(0);
        for block in blocks(offset..offset + length, PAGE_SIZE) {
            let stored = self.stored(&block);
            buffer[block.start - offset..][..stored.len()].copy_from_slice(stored);
        }
        length
    }

    /// Returns whether the file has `bytes` at `offset`. Past its end, it counts as zeros.
    pub fn matches(&self, offset: usize, bytes: &[u8]) -> bool {
        blocks(offset..offset + bytes.len(), PAGE_SIZE).all(|block| {
            let rest =
                bytes[block.start - offset..block.end - offset].strip_prefix(self.stored(&block));
            rest.is_some_and(|rest| *rest == [0; PAGE_SIZE][..rest.len()])
        })
    }

    pub fn write(&mut self, offset: usize, bytes: &[u8]) {
        self.grow(offset + bytes.len());
        for block in blocks(offset..offset + bytes.len(), PAGE_SIZE) {
            let start = block.start % PAGE_SIZE;
            let part = &bytes[block.start - offset..block.end - offset];
            if !self.matches(block.start, part) {
                self.edit_page(block.start / PAGE_SIZE, |page| {
                    page.resize(page.len().max(start + part.len()), 0);
                    page[start..][..part.len()].copy_from_slice(part);
                });
            }
        }
    }

    /// Returns the parts of `range` outside of which it has only zeros.
    pub fn extents(&self, range: Range<usize>) -> impl Iterator<Item = Range<usize>> {
        let pages = self.pages.range(range.start / PAGE_SIZE..range.end.div_ceil(PAGE_SIZE));
        pages
            .map(|(index, page)| (index * PAGE_SIZE, page.0.len()))
            .map(move |(start, length)| range.start.max(start)..range.end.min(start + length))
            .filter(|extent| !extent.is_empty())
    }

    /// Makes the file at least `length` bytes long.
    pub fn grow(&mut self, length: usize) {
        self.resize(self.length.max(length));
    }

    pub fn resize(&mut self, length: usize) {
        if length < self.length {
            self.pages.split_off(&length.div_ceil(PAGE_SIZE));
            self.edit_page(length / PAGE_SIZE, |page| page.truncate(length % PAGE_SIZE));
        }
        self.length = length;
        self.contiguous.take();
    }

    fn edit_page(&mut self, index: usize, edit: impl FnOnce(&mut Vec<u8>)) {
        let Bytes(page) = Arc::make_mut(self.pages.entry(index).or_default());
        edit(page);
        match page.iter().rposition(|byte| *byte != 0) {
            Some(last) => page.truncate(last + 1),
            None => drop(self.pages.remove(&index)),
        }
    }

    fn key(&self) -> (usize, &Pages) {
        (self.length, &self.pages)
    }
}

impl Clone for Contents {
    fn clone(&self) -> Contents {
        Contents { length: self.length, pages: self.pages.clone(), contiguous: OnceLock::new() }
    }
}

impl PartialEq for Contents {
    fn eq(&self, other: &Contents) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Contents {}

impl PartialOrd for Contents {
    fn partial_cmp(&self, other: &Contents) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Contents {
    fn cmp(&self, other: &Contents) -> Ordering {
        self.key().cmp(&other.key())
    }
}

impl Hash for Contents {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.key().hash(hasher);
    }
}

impl Serialize for Contents {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let pages: Vec<_> = self.pages.iter().map(|(index, page)| (index, &**page)).collect();
        (self.length, pages).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Contents {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Contents, D::Error> {
        let (length, pages) = <(usize, Vec<(usize, Bytes)>)>::deserialize(deserializer)?;
        let pages = pages.into_iter().map(|(index, page)| (index, Arc::new(page))).collect();
        Ok(Contents { length, pages, contiguous: OnceLock::new() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[test]
    fn contents_behave_like_a_vector() {
        let mut random = Random::default();
        let mut contents = Contents::default();
        let mut expected = Vec::new();
        for _ in 0..500 {
            let [offset, length, start] =
                [(); 3].map(|()| (random.below(3) * PAGE_SIZE + random.below(5)).saturating_sub(2));
            if random.below(3) == 0 {
                contents.resize(offset);
                expected.resize(offset, 0);
            } else {
                let bytes = vec![random.below(3) as u8; length];
                contents.write(offset, &bytes);
                expected.resize(expected.len().max(offset + length), 0);
                expected[offset..][..length].copy_from_slice(&bytes);
            }
            assert_eq!(contents.as_slice(), expected);
            assert_eq!(contents, Contents::new(&expected));
            let mut buffer = vec![u8::MAX; length];
            let read = contents.read(start, &mut buffer);
            let rest = expected.get(start..).unwrap_or_default();
            assert_eq!(buffer[..read], rest[..rest.len().min(length)]);
        }
    }

    #[test]
    fn holes_take_no_space() {
        let mut contents = Contents::new(b"start");
        contents.resize(64 << 20);
        contents.write(32 << 20, b"middle");
        assert!(postcard::to_allocvec(&contents).unwrap().len() < 32);
    }
}
