//! The map of a guest's address space. It depends only on the guest's own calls.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use crate::sys::RealFile;

/// The addresses that a guest may map.
pub(crate) const MAPPABLE: Range<usize> = 0x1_0000..0x0fff_0000_0000;
/// The range of `brk`.
pub(crate) const HEAP: Range<usize> = 0x07f0_0000_0000..0x07ff_0000_0000;
/// The stack of the first thread.
pub(crate) const STACK: Range<usize> = 0x07ff_ff00_0000..0x07ff_ff80_0000;
/// The start of the addresses that `mmap` chooses.
const ARENA: usize = 0x0800_0000_0000;
/// Their alignment. It is coarse, so that a file that has grown a little moves no other mapping.
const ALIGNMENT: usize = 256 << 10;

#[derive(Clone)]
pub(crate) enum Backing {
    Anonymous,
    /// Anonymous memory that the guest wants to share with its children.
    SharedAnonymous,
    /// A private mapping of a real file, from this offset.
    Real(Rc<RealFile>, usize),
    /// A shared mapping of the simulated file with this inode.
    Shared(u32),
}

/// Pages that lie within one mapping of the real kernel, so that `mremap` can move them.
#[derive(Clone)]
pub(crate) struct Region {
    pub length: usize,
    pub protection: i32,
    /// Whether the pages may differ from their backing.
    pub was_writable: bool,
    pub backing: Backing,
}

/// The regions by address. They are split, but never merged.
#[derive(Clone, Default)]
pub(crate) struct Regions(pub BTreeMap<usize, Region>);

impl Regions {
    pub fn is_free(&self, range: &Range<usize>) -> bool {
        let last = self.0.range(..range.end).next_back();
        last.is_none_or(|(start, region)| start + region.length <= range.start)
    }

    /// Returns the lowest free address of the arena for `length` bytes.
    pub fn find_free(&self, length: usize) -> Option<usize> {
        let mut free = ARENA;
        for (&start, region) in &self.0 {
            if start >= free.checked_add(length)? {
                break;
            }
            free = free.max((start + region.length).next_multiple_of(ALIGNMENT));
        }
        (free.checked_add(length)? <= MAPPABLE.end).then_some(free)
    }

    fn split(&mut self, address: usize) {
        if let Some((start, first)) = self.0.range_mut(..address).next_back()
            && start + first.length > address
        {
            let mut second = first.clone();
            first.length = address - start;
            second.length -= first.length;
            if let Backing::Real(_, offset) = &mut second.backing {
                *offset += first.length;
            }
            self.0.insert(address, second);
        }
    }

    /// Returns the parts of the regions that lie in `range`.
    pub fn within(&mut self, range: Range<usize>) -> impl Iterator<Item = &mut Region> {
        self.split(range.start);
        self.split(range.end);
        self.0.range_mut(range).map(|(_, region)| region)
    }

    pub fn covers(&mut self, range: Range<usize>) -> bool {
        range.len() == self.within(range).map(|region| region.length).sum::<usize>()
    }

    pub fn remove(&mut self, range: Range<usize>) {
        self.split(range.start);
        self.split(range.end);
        while let Some((&start, _)) = self.0.range(range.clone()).next() {
            self.0.remove(&start);
        }
    }

    pub fn insert(&mut self, start: usize, region: Region) {
        self.remove(start..start + region.length);
        self.0.insert(start, region);
    }
}
