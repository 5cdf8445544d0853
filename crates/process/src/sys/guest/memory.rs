//! The memory calls of a guest. Each updates its [`Regions`] and the real mappings alike.

use std::cell::RefCell;
use std::ops::Range;

use libc::*;

use crate::contents::PAGE_SIZE;
use crate::kernel::regions::{Backing, HEAP, MAPPABLE, Region, Regions, STACK};
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::calls::map_shared;
use crate::sys::filter;
use crate::sys::pointer::Pointer;

pub(in crate::sys) const READ_WRITE: i32 = PROT_READ | PROT_WRITE;
const MAX_STACK_SIZE: usize = 1 << 30;
const PROTECTIONS: i32 = READ_WRITE | PROT_EXEC;

/// The memory of a process.
#[derive(Clone, Default)]
pub(in crate::sys) struct Space {
    pub id: usize,
    pub regions: Regions,
    /// The number of bytes below the break.
    pub heap: usize,
}

thread_local! {
    /// The space that is in place.
    pub(in crate::sys) static CURRENT: RefCell<Space> = RefCell::default();
}

/// A real failure would not repeat, so the guest never sees one.
fn checked(result: isize) -> Result {
    usize::try_from(result).or_else(|_| unsupported("a mapping that the real kernel refuses"))
}

/// Reserves addresses outside of the guest's.
pub(super) fn reserve(length: usize) -> Result {
    let flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    // SAFETY: the kernel chooses an unused address.
    let start =
        checked(unsafe { mmap(std::ptr::null_mut(), length, PROT_NONE, flags, -1, 0) } as isize)?;
    if start < super::END {
        unsupported("more addresses than the real process has")
    } else {
        Ok(start)
    }
}

/// Creates a private mapping with the initial contents of a region.
///
/// # Safety
/// No Rust value may live in the range.
pub(super) unsafe fn map_real(start: usize, region: &Region) -> Result {
    let Region { length, protection, .. } = *region;
    let flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED;
    // SAFETY: the caller vouches for the range.
    checked(unsafe {
        match &region.backing {
            Backing::Real(file, offset) => {
                filter::map_file(start, length, protection, file.0, *offset)
            }
            _ => mmap(start as _, length, protection, flags, -1, 0) as isize,
        }
    })
}

/// # Safety
/// No Rust value may live in the range.
pub(super) unsafe fn protect_real(start: usize, length: usize, protection: i32) -> Result {
    // SAFETY: the caller vouches for the range.
    checked(unsafe { mprotect(start as _, length, protection) } as isize)
}

/// Moves and resizes a mapping. With a `length` of 0, it adds a view of a shared one.
///
/// # Safety
/// No Rust value may live in either range.
pub(super) unsafe fn move_real(from: usize, length: usize, to: Range<usize>) -> Result {
    let flags = MREMAP_MAYMOVE | MREMAP_FIXED;
    // SAFETY: the caller vouches for the ranges.
    checked(unsafe { mremap(from as _, length, to.len(), flags, to.start) } as isize)
}

/// Returns the pages of a call, if they are the guest's.
fn pages(start: usize, length: usize) -> Result<Range<usize>> {
    if !start.is_multiple_of(PAGE_SIZE) {
        return errno(EINVAL);
    }
    if start < MAPPABLE.start || start.saturating_add(length) > MAPPABLE.end {
        return errno(ENOMEM);
    }
    Ok(start..(start + length).next_multiple_of(PAGE_SIZE))
}

impl Space {
    /// Maps private memory at a fixed address.
    pub fn map(&mut self, range: Range<usize>, protection: i32, backing: Backing) -> Result {
        let length = pages(range.start, range.len())?.len();
        let was_writable = protection & PROT_WRITE != 0;
        let region = Region { length, protection, was_writable, backing };
        // SAFETY: the pages are the guest's (invariant 6).
        unsafe { map_real(range.start, &region)? };
        self.regions.insert(range.start, region);
        Ok(range.start)
    }

    /// Maps the stack of the first thread, with its default size or a larger `limit`.
    pub fn grow_stack(&mut self, limit: usize, protection: i32) -> Result<()> {
        let start =
            STACK.end - limit.clamp(STACK.len(), MAX_STACK_SIZE).next_multiple_of(PAGE_SIZE);
        let end =
            self.regions.0.range(HEAP.end..STACK.end).next().map_or(STACK.end, |(end, _)| *end);
        if start < end {
            self.map(start..end, protection, Backing::Anonymous)?;
        }
        Ok(())
    }

    pub fn unmap(&mut self, start: usize, length: usize) -> Result {
        let range = pages(start, length).ok().filter(|_| length > 0).ok_or(Stop::Errno(EINVAL))?;
        self.regions.remove(range);
        // SAFETY: the pages are the guest's (invariant 6).
        checked(unsafe { munmap(start as _, length) } as isize)
    }

    pub fn free_pages(&self, length: usize) -> Result<Range<usize>> {
        pages(self.regions.find_free(length).ok_or(Stop::Errno(ENOMEM))?, length)
    }

    fn place(&self, hint: usize, length: usize, flags: i32) -> Result<Range<usize>> {
        match pages(hint, length) {
            _ if flags & MAP_32BIT != 0 => unsupported("`MAP_32BIT`"),
            _ if flags & MAP_HUGETLB != 0 => errno(ENOMEM),
            Ok(range) if self.regions.is_free(&range) => Ok(range),
            range if flags & MAP_FIXED_NOREPLACE != 0 => range.and(errno(EEXIST)),
            range if flags & MAP_FIXED != 0 => range,
            _ => self.free_pages(length),
        }
    }

    fn map_new(
        &mut self,
        kernel: &mut Kernel,
        (hint, length): (usize, usize),
        protection: i32,
        flags: i32,
        (fd, offset): (i32, usize),
    ) -> Result {
        if length == 0 || !offset.is_multiple_of(PAGE_SIZE) {
            return errno(EINVAL);
        }
        let range = self.place(hint, length, flags)?;
        let is_shared = flags & MAP_SHARED != 0;
        let was_writable = protection & PROT_WRITE != 0;
        if flags & MAP_ANONYMOUS != 0 {
            let backing = if is_shared { Backing::SharedAnonymous } else { Backing::Anonymous };
            return self.map(range, protection, backing);
        }
        if let Some(file) = kernel.map_real_file(fd, is_shared) {
            if is_shared && was_writable {
                return errno(EACCES);
            }
            return self.map(range, protection, Backing::Real(file, offset));
        }
        let start = range.start;
        let length = range.len();
        if is_shared {
            map_shared(kernel, start, length, protection, MAP_SHARED | MAP_FIXED, fd, offset)?;
            let backing = Backing::Shared(kernel.status((fd, ""), AT_EMPTY_PATH)?.inode);
            self.regions.insert(start, Region { length, protection, was_writable, backing });
        } else {
            kernel.read_file(fd, &mut [], Some(0))?;
            self.map(range, READ_WRITE, Backing::Anonymous)?;
            // SAFETY: the pages have just been mapped.
            let pages = unsafe { std::slice::from_raw_parts_mut(start as _, length) };
            kernel.read_file(fd, pages, Some(offset))?;
            self.protect(kernel, start, length, protection)?;
        }
        Ok(start)
    }

    fn protect(&mut self, kernel: &mut Kernel, start: usize, length: usize, new: i32) -> Result {
        let range = self.mapped(start, length)?;
        for region in self.regions.within(range) {
            region.protection = new;
            region.was_writable |= new & PROT_WRITE != 0;
            if let Backing::Shared(inode) = region.backing
                && let Some(file) = kernel.mapped_files().get_mut(&inode)
            {
                file.is_writable |= region.was_writable;
            }
        }
        // SAFETY: the pages are the guest's (invariant 6).
        unsafe { protect_real(start, length, new) }
    }

    fn mapped(&mut self, start: usize, length: usize) -> Result<Range<usize>> {
        let range = pages(start, length)?;
        if self.regions.covers(range.clone()) { Ok(range) } else { errno(ENOMEM) }
    }

    fn remap(&mut self, start: usize, length: usize, wanted: usize, flags: i32) -> Result {
        if flags & !MREMAP_MAYMOVE != 0 || length == 0 {
            return unsupported("`mremap` to a fixed address or to a second view");
        }
        let old = self.mapped(start, length).map_err(|_| Stop::Errno(EFAULT))?;
        let end = pages(start, wanted)?.end;
        if end < old.end {
            self.unmap(end, old.end - end)?;
        }
        if end <= old.end {
            return Ok(start);
        }
        if flags == 0 {
            return errno(ENOMEM);
        }
        let new = self.free_pages(wanted)?;
        let mut from = start;
        while from < old.end {
            let region = self.regions.0.remove(&from).expect("the range is mapped");
            let to = new.start + (from - start);
            let length = if from + region.length == old.end { new.end - to } else { region.length };
            // SAFETY: both ranges are the guest's (invariant 6).
            unsafe { move_real(from, region.length, to..to + length)? };
            from += region.length;
            self.regions.insert(to, Region { length, ..region });
        }
        Ok(new.start)
    }

    fn set_break(&mut self, wanted: usize) -> Result {
        if HEAP.contains(&wanted) {
            let old = (HEAP.start + self.heap).next_multiple_of(PAGE_SIZE);
            let new = wanted.next_multiple_of(PAGE_SIZE);
            if new > old {
                self.map(old..new, READ_WRITE, Backing::Anonymous)?;
            } else if new < old {
                self.unmap(new, old - new)?;
            }
            self.heap = wanted - HEAP.start;
        }
        Ok(HEAP.start + self.heap)
    }
}

/// Returns how many of the `length` bytes at `start` allow an access with `PROT_READ` or
/// `PROT_WRITE`.
pub(in crate::sys) fn accessible(start: usize, length: usize, protection: i32) -> usize {
    let vdso = super::vdso::START..super::vdso::START + PAGE_SIZE;
    if protection == PROT_READ && vdso.contains(&start) {
        return length.min(vdso.end - start);
    }
    CURRENT.with_borrow(|space| {
        let mut end = start;
        while end - start < length
            && let Some((first, region)) = space.regions.0.range(..=end).next_back()
            && first + region.length > end
            && region.protection & (protection | PROT_WRITE) != 0
        {
            end = first + region.length;
        }
        length.min(end - start)
    })
}

/// Returns the inode of the file that has a shared mapping at `address`.
pub(in crate::sys) fn shared_file(address: usize) -> Option<u32> {
    CURRENT.with_borrow(|space| {
        let (start, region) = space.regions.0.range(..=address).next_back()?;
        let Backing::Shared(inode) = region.backing else { return None };
        (address - start < region.length).then_some(inode)
    })
}

pub(in crate::sys) fn handle_madvise(
    _: &mut Kernel,
    start: usize,
    length: usize,
    advice: i32,
) -> Result {
    pages(start, length)?;
    match advice {
        // With `MADV_FREE`, the real kernel would decide when a page becomes zero.
        MADV_DONTNEED | MADV_FREE => {
            // SAFETY: the pages are the guest's (invariant 6).
            let result = unsafe { madvise(start as _, length, MADV_DONTNEED) };
            if result == 0 { Ok(0) } else { errno(ENOMEM) }
        }
        // Hints.
        MADV_NORMAL..=MADV_WILLNEED | MADV_DONTFORK..=MADV_DODUMP => Ok(0),
        _ => errno(EINVAL),
    }
}

pub(in crate::sys) fn handle_mmap(
    kernel: &mut Kernel,
    address: usize,
    length: usize,
    protection: i32,
    flags: i32,
    fd: i32,
    offset: usize,
) -> Result {
    CURRENT.with_borrow_mut(|space| {
        space.map_new(kernel, (address, length), protection & PROTECTIONS, flags, (fd, offset))
    })
}

pub(in crate::sys) fn handle_munmap(_: &mut Kernel, start: usize, length: usize) -> Result {
    CURRENT.with_borrow_mut(|space| space.unmap(start, length))
}

pub(in crate::sys) fn handle_mprotect(
    kernel: &mut Kernel,
    start: usize,
    length: usize,
    protection: i32,
) -> Result {
    CURRENT.with_borrow_mut(|space| space.protect(kernel, start, length, protection & PROTECTIONS))
}

pub(in crate::sys) fn handle_mremap(
    _: &mut Kernel,
    start: usize,
    length: usize,
    wanted: usize,
    flags: i32,
) -> Result {
    CURRENT.with_borrow_mut(|space| space.remap(start, length, wanted, flags))
}

pub(in crate::sys) fn handle_brk(_: &mut Kernel, wanted: usize) -> Result {
    CURRENT.with_borrow_mut(|space| space.set_break(wanted))
}

pub(in crate::sys) fn handle_mincore(
    _: &mut Kernel,
    start: usize,
    length: usize,
    resident: Pointer,
) -> Result<()> {
    let range = CURRENT.with_borrow_mut(|space| space.mapped(start, length))?;
    resident.write_array(&vec![1u8; range.len() / PAGE_SIZE])
}
