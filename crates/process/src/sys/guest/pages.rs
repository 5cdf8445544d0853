//! The calls that change real mappings, and the addresses at which pages are parked.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

use libc::*;

use crate::contents::{PAGE_SIZE, blocks};
use crate::kernel::regions::MAPPABLE;
use crate::kernel::{Result, unsupported};
use crate::sys::RealFile;

pub(in crate::sys) const READ_WRITE: i32 = PROT_READ | PROT_WRITE;
pub(super) const ANONYMOUS: i32 = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
/// Linux puts programs above these addresses, and starts their mappings terabytes away.
pub(super) const PARKING: Range<usize> = 0x3000_0000_0000..0x5400_0000_0000;
/// What one page table maps. The real kernel moves whole tables if the addresses allow it.
const TABLE_SIZE: usize = 2 << 20;

/// The bits of an entry in `/proc/self/pagemap`.
const PRESENT_OR_SWAPPED: u64 = 0b11 << 62;
const FILE_PAGE: u64 = 1 << 61;
pub(super) const ENTRY_SIZE: usize = size_of::<u64>();
pub(super) const ENTRIES_PER_READ: usize = 4096;

thread_local! {
    /// The end of each [`Parking`], by its start.
    static TAKEN: RefCell<BTreeMap<usize, usize>> = const { RefCell::new(BTreeMap::new()) };
}

/// A real failure would not repeat, so the guest never sees one.
pub(super) fn checked(result: isize) -> Result {
    usize::try_from(result).or_else(|_| unsupported("a mapping that the real kernel refuses"))
}

/// Reserves addresses outside of the guest's.
pub(super) fn reserve(length: usize) -> Result {
    // SAFETY: the kernel chooses an unused address.
    let start = checked(
        unsafe { mmap(std::ptr::null_mut(), length, PROT_NONE, ANONYMOUS, -1, 0) } as isize,
    )?;
    if start < MAPPABLE.end || PARKING.contains(&start) {
        return unsupported("more addresses than the real process has");
    }
    Ok(start)
}

/// # Safety
/// No Rust value may live in the range.
pub(super) unsafe fn map_zeros(start: usize, length: usize, protection: i32) -> Result {
    // SAFETY: the caller vouches for the range.
    checked(unsafe { mmap(start as _, length, protection, ANONYMOUS | MAP_FIXED, -1, 0) } as isize)
}

/// # Safety
/// No Rust value may live in the range.
pub(super) unsafe fn unmap_real(start: usize, length: usize) -> Result {
    // SAFETY: the caller vouches for the range.
    checked(unsafe { munmap(start as _, length) } as isize)
}

/// # Safety
/// No Rust value may live in the range.
pub(super) unsafe fn protect_real(start: usize, length: usize, protection: i32) -> Result {
    // SAFETY: the caller vouches for the range.
    checked(unsafe { mprotect(start as _, length, protection) } as isize)
}

/// Moves or resizes a mapping.
///
/// # Safety
/// No Rust value may live in either range.
pub(super) unsafe fn move_real(from: usize, length: usize, to: Range<usize>) -> Result {
    let flags = if from == to.start { 0 } else { MREMAP_MAYMOVE | MREMAP_FIXED };
    // SAFETY: the caller vouches for the ranges.
    checked(unsafe { mremap(from as _, length, to.len(), flags, to.start) } as isize)
}

/// Returns whether the page with this entry in the page map may differ from a new mapping.
pub(super) fn is_private(entry: &[u8; ENTRY_SIZE]) -> bool {
    let entry = u64::from_ne_bytes(*entry);
    entry & PRESENT_OR_SWAPPED != 0 && entry & FILE_PAGE == 0
}

/// Copies the pages that may differ from a new mapping. Runtimes reserve far more than they use.
///
/// # Safety
/// The first range must be readable, and the second writable and without Rust values.
pub(super) unsafe fn copy_private_pages(
    page_map: &RealFile,
    from: usize,
    to: usize,
    length: usize,
) -> Result<()> {
    for pages in blocks(from / PAGE_SIZE..(from + length) / PAGE_SIZE, ENTRIES_PER_READ) {
        let mut entries = vec![[0; ENTRY_SIZE]; pages.len()];
        let read = page_map.read_at(entries.as_flattened_mut(), pages.start * ENTRY_SIZE);
        if read != Ok(pages.len() * ENTRY_SIZE) {
            return no_page_map();
        }
        let mut source = pages.start * PAGE_SIZE;
        for run in entries.chunk_by(|first, second| is_private(first) == is_private(second)) {
            let (target, size) = ((to + (source - from)) as *mut u8, run.len() * PAGE_SIZE);
            if is_private(&run[0]) {
                // SAFETY: the caller vouches for the ranges. The advice only saves page faults.
                unsafe {
                    madvise(target.cast(), size, MADV_POPULATE_WRITE);
                    target.copy_from_nonoverlapping(source as *const u8, size);
                }
            }
            source += size;
        }
    }
    Ok(())
}

pub(super) fn no_page_map<T>() -> Result<T> {
    unsupported("`fork` on a machine without /proc/self/pagemap")
}

/// Addresses that hold the pages of a region while another process has its own.
pub(super) struct Parking {
    pub range: Range<usize>,
    pub is_occupied: bool,
}

impl Parking {
    /// Finds room for the region at `start`.
    pub fn new(start: usize, length: usize) -> Result<Parking> {
        let alignment = if length < TABLE_SIZE { PAGE_SIZE } else { TABLE_SIZE };
        // The gap keeps the real kernel from merging neighbours, and splitting them again.
        let after = |end: usize| (end + PAGE_SIZE).next_multiple_of(alignment) + start % alignment;
        TAKEN.with_borrow_mut(|taken| {
            let mut free = after(PARKING.start);
            for (&other, &end) in taken.iter() {
                if free + length < other {
                    break;
                }
                free = after(end);
            }
            if free + length > PARKING.end {
                return unsupported("more addresses than the real process has");
            }
            taken.insert(free, free + length);
            Ok(Parking { range: free..free + length, is_occupied: false })
        })
    }
}

impl Drop for Parking {
    fn drop(&mut self) {
        TAKEN.with_borrow_mut(|taken| taken.remove(&self.range.start));
        if self.is_occupied {
            // SAFETY: only this value uses the range. After a failure, the pages merely leak.
            let _ = unsafe { unmap_real(self.range.start, self.range.len()) };
        }
    }
}
