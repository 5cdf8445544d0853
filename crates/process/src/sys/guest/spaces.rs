//! Several address spaces in one real process. Switching between them moves page tables with
//! `mremap`, and copies no memory.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::memory::{CURRENT, READ_WRITE, Space, map_real, move_real, protect_real, reserve};
use crate::contents::{PAGE_SIZE, blocks};
use crate::kernel::regions::{Backing, MAPPABLE, Region};
use crate::kernel::{Kernel, Result, unsupported};
use crate::sys::RealFile;

/// The bits of an entry in `/proc/self/pagemap`.
const PRESENT_OR_SWAPPED: u64 = 0b11 << 62;
const FILE_PAGE: u64 = 1 << 61;
const ENTRY_SIZE: usize = size_of::<u64>();
const ENTRIES_PER_READ: usize = 4096;

thread_local! {
    /// The spaces that are not in place, by id, with the address at which their regions follow
    /// each other.
    static PARKED: RefCell<BTreeMap<usize, (Space, usize)>> = RefCell::default();
}

impl Space {
    fn size(&self) -> usize {
        self.regions.0.values().map(|region| region.length).sum()
    }

    /// Returns each region with its own address, and its address when it is parked at `base`.
    fn layout(&self, mut base: usize) -> impl Iterator<Item = (usize, usize, &Region)> {
        self.regions.0.iter().map(move |(start, region)| {
            base += region.length;
            (*start, base - region.length, region)
        })
    }
}

/// Puts the descriptors and the memory of the current thread's process in place (invariant 8).
pub(in crate::sys) fn activate(kernel: &mut Kernel) {
    kernel.switch_descriptors();
    let wanted = kernel.process().space;
    let old = CURRENT.with_borrow(|space| space.id);
    if old != wanted {
        let is_used = kernel.processes.all.iter().any(|process| process.space == old);
        switch(wanted, is_used).expect("the real kernel moves the memory of a process");
    }
}

fn switch(id: usize, keeps_old: bool) -> Result<()> {
    let mut old = CURRENT.replace(Space { id, ..Space::default() });
    if keeps_old {
        let base = reserve(old.size())?;
        for (start, parked, region) in old.layout(base) {
            // SAFETY: one range is the guest's (invariant 6), and the other has just been reserved.
            unsafe { move_real(start, region.length, parked..parked + region.length)? };
        }
        PARKED.with_borrow_mut(|spaces| spaces.insert(old.id, (old, base)));
    } else {
        old.unmap(MAPPABLE.start, MAPPABLE.len())?;
    }
    if let Some((new, base)) = PARKED.with_borrow_mut(|spaces| spaces.remove(&id)) {
        for (start, parked, region) in new.layout(base) {
            // SAFETY: only this space uses the parked range, and the other is the guest's.
            unsafe { move_real(parked, region.length, start..start + region.length)? };
        }
        CURRENT.set(new);
    }
    Ok(())
}

/// Parks a copy of the current space under a new id.
pub(super) fn copy_current(id: usize) -> Result<()> {
    let copy = Space { id, ..CURRENT.with_borrow(Space::clone) };
    let Ok(page_map) = RealFile::open("/proc/self/pagemap") else { return no_page_map() };
    let base = reserve(copy.size())?;
    for (start, parked, region) in copy.layout(base) {
        let Region { length, protection, .. } = *region;
        // SAFETY: one range is the guest's (invariant 6), and the other has just been reserved.
        unsafe {
            match region.backing {
                Backing::SharedAnonymous => {
                    return unsupported("anonymous memory that is shared with a child process");
                }
                Backing::Shared(_) => move_real(start, 0, parked..parked + length)?,
                _ if !region.was_writable => map_real(parked, region)?,
                _ => {
                    map_real(parked, &Region { protection: READ_WRITE, ..region.clone() })?;
                    protect_real(start, length, protection | libc::PROT_READ)?;
                    copy_private_pages(&page_map, start, parked, length)?;
                    protect_real(start, length, protection)?;
                    protect_real(parked, length, protection)?
                }
            };
        }
    }
    PARKED.with_borrow_mut(|spaces| spaces.insert(id, (copy, base)));
    Ok(())
}

/// Copies the pages that may differ from a new mapping. Runtimes reserve far more than they use.
///
/// # Safety
/// The first range must be readable. The second must be writable, and hold no Rust value.
unsafe fn copy_private_pages(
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
        for (page, entry) in pages.zip(entries.into_iter().map(u64::from_ne_bytes)) {
            if entry & PRESENT_OR_SWAPPED != 0 && entry & FILE_PAGE == 0 {
                let copy = (to + (page * PAGE_SIZE - from)) as *mut u8;
                // SAFETY: the caller vouches for the ranges.
                unsafe { copy.copy_from((page * PAGE_SIZE) as _, PAGE_SIZE) };
            }
        }
    }
    Ok(())
}

fn no_page_map() -> Result<()> {
    unsupported("`fork` on a machine without /proc/self/pagemap")
}
