//! Decodes the calls for a guest's mappings.

use std::ops::Range;
use std::rc::Rc;

use libc::*;

use super::pages::READ_WRITE;
use super::region::{Backing, Region};
use super::spaces::{Space, with_space};
use super::{mutexes, rdrand};
use crate::contents::PAGE_SIZE;
use crate::kernel::views::{self, Source, UNBOUNDED, View};
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::pointer::Pointer;

const PROTECTIONS: i32 = READ_WRITE | PROT_EXEC;
/// Linux refuses to commit far more memory than it has.
const MAX_COMMITTED: usize = 1 << 40;
const SHM_EXEC: i32 = 0o100000;

pub(in crate::sys) fn mmap(
    kernel: &mut Kernel,
    hint: usize,
    length: usize,
    protection: i32,
    flags: i32,
    fd: i32,
    offset: usize,
) -> Result {
    let protection = protection & PROTECTIONS;
    let (is_shared, writes) = (flags & MAP_SHARED != 0, protection & PROT_WRITE != 0);
    let is_exact = kernel.model.has_mapping_details();
    if length == 0 || !offset.is_multiple_of(PAGE_SIZE) {
        return errno(EINVAL);
    }
    match flags & MAP_TYPE {
        _ if flags & MAP_HUGETLB != 0 => return errno(ENOMEM),
        _ if !is_exact => {}
        MAP_SHARED_VALIDATE if flags & MAP_SYNC != 0 => return errno(EOPNOTSUPP),
        MAP_PRIVATE if writes && flags & MAP_NORESERVE == 0 && length > MAX_COMMITTED => {
            return errno(ENOMEM);
        }
        MAP_PRIVATE | MAP_SHARED | MAP_SHARED_VALIDATE => {}
        _ => return errno(EINVAL),
    }
    let range = with_space(|space| space.place(hint, length, flags))?;
    let backing = if flags & MAP_ANONYMOUS != 0 || kernel.is_zero_device(fd) {
        let size = if is_exact { range.len() } else { UNBOUNDED };
        let memory = is_shared.then(|| views::allocate(size)).transpose()?;
        memory.map_or(Backing::Anonymous, |memory| {
            Backing::Shared(View::new(memory, true, Source::Anonymous))
        })
    } else if isize::try_from(offset.saturating_add(range.len())).is_err() {
        return errno(EOVERFLOW);
    } else if let Some(file) = kernel.map_real_file(fd, is_shared) {
        if is_shared && writes {
            return errno(EACCES);
        }
        Backing::Real(file, offset)
    } else if is_shared {
        Backing::Shared(View { offset, ..kernel.view_file(fd, writes)? })
    } else {
        return map_copy(kernel, range, protection, fd, offset);
    };
    let is_code = protection & PROT_EXEC != 0 && matches!(backing, Backing::Real(..));
    let denies_writes = is_exact && is_shared && matches!(backing, Backing::Real(..));
    with_space(|space| {
        space.map(range.clone(), protection, backing).inspect(|start| {
            space.regions.entry(*start).and_modify(|region| region.denies_writes = denies_writes);
        })
    })?;
    if is_code {
        if let Some(path) = kernel.lower_path(fd).filter(|_| kernel.model.counts_locks()) {
            with_space(|space| mutexes::intercept(space, range.start, path))?;
        }
        let status = kernel.status((fd, ""), AT_EMPTY_PATH)?;
        let end = range.start + length.min(status.size.saturating_sub(offset));
        with_space(|space| {
            rdrand::intercept(kernel, space, range.start..end, Some((status.inode, offset)))
        })?;
    }
    Ok(range.start)
}

/// Maps a simulated file privately. POSIX leaves open whether such a mapping sees later writes.
fn map_copy(
    kernel: &mut Kernel,
    range: Range<usize>,
    protection: i32,
    fd: i32,
    offset: usize,
) -> Result {
    match kernel.read_file(fd, &mut [], Some(0)) {
        Err(Stop::Errno(_)) if kernel.model.has_mapping_details() => {
            return errno(if kernel.flags(fd)? & O_ACCMODE == O_WRONLY { EACCES } else { ENODEV });
        }
        result => result?,
    };
    let original = kernel.original(fd).filter(|_| kernel.model.has_mapping_details());
    let backing = original.map_or(Backing::Anonymous, |file| Backing::Copy(Rc::new(file), offset));
    let start = with_space(|space| space.map(range.clone(), READ_WRITE, backing))?;
    Pointer::guest(start)
        .with_buffer(range.len(), |pages| kernel.read_file(fd, pages, Some(offset)))?;
    with_space(|space| {
        space.protect(range.clone(), protection)?;
        rdrand::intercept(kernel, space, range, None).and(Ok(start))
    })
}

/// Gives new or discarded pages of private file mappings what `mmap` would: the bytes of a
/// simulated file, and the patches of code.
fn reload(kernel: &Kernel, space: &mut Space, range: Range<usize>) -> Result<()> {
    let parts = space.overlapping(range).filter(|(_, part, region)| {
        part.start < part.end && matches!(region.backing, Backing::Real(..) | Backing::Copy(..))
    });
    let parts = parts.map(|(start, part, region)| (region.tail(part.start - start), part));
    for (region, part) in Vec::from_iter(parts) {
        if let Backing::Copy(original, offset) = &region.backing {
            space.protect(part.clone(), READ_WRITE)?;
            // SAFETY: the pages are the guest's (invariant 6), and writable.
            let pages = unsafe { std::slice::from_raw_parts_mut(part.start as _, part.len()) };
            kernel.read_original(original, *offset, pages);
            space.protect(part.clone(), region.protection)?;
        }
        rdrand::intercept(kernel, space, part, None)?;
    }
    Ok(())
}

pub(in crate::sys) fn munmap(_: &mut Kernel, start: usize, length: usize) -> Result<()> {
    with_space(|space| match space.pages(start, length) {
        Ok(range) if length > 0 => space.unmap(range),
        _ => errno(EINVAL),
    })
}

pub(in crate::sys) fn mprotect(
    kernel: &mut Kernel,
    start: usize,
    length: usize,
    protection: i32,
) -> Result<()> {
    with_space(|space| {
        let range = space.mapped(start, length)?;
        let mut new_code = Vec::new();
        for (_, part, region) in space.overlapping(range.clone()) {
            if region.denies_writes && protection & PROT_WRITE != 0 {
                return errno(EACCES);
            }
            // Runtimes reserve large ranges for code, which are empty until they are writable.
            let is_reserved =
                matches!(region.backing, Backing::Anonymous) && region.protection == PROT_NONE;
            if protection & PROT_EXEC != 0 && protection != region.protection && !is_reserved {
                new_code.push(part);
            }
            match region.view().filter(|_| protection & PROT_WRITE != 0) {
                Some(View { write_permit: None, .. }) if kernel.model.has_mapping_details() => {
                    return errno(EACCES);
                }
                Some(View { source: Source::Disk(inode, _), .. }) => {
                    kernel.mapped_files().entry(*inode).and_modify(|file| file.is_writable = true);
                }
                _ => {}
            }
        }
        space.protect(range, protection & PROTECTIONS)?;
        new_code.into_iter().try_for_each(|part| rdrand::intercept(kernel, space, part, None))
    })
}

pub(in crate::sys) fn mremap(
    kernel: &mut Kernel,
    start: usize,
    length: usize,
    wanted: usize,
    flags: i32,
    target: usize,
) -> Result {
    let [may_move, is_fixed, keeps_old] =
        [MREMAP_MAYMOVE, MREMAP_FIXED, MREMAP_DONTUNMAP].map(|flag| flags & flag != 0);
    let must_move = is_fixed || keeps_old;
    let is_exact = kernel.model.has_mapping_details();
    if flags & !(MREMAP_MAYMOVE | MREMAP_FIXED | MREMAP_DONTUNMAP) != 0
        || must_move && !may_move
        || keeps_old && length != wanted
        || (is_exact || must_move || length == 0)
            && (wanted == 0 || !start.is_multiple_of(PAGE_SIZE))
    {
        return errno(EINVAL);
    }
    with_space(|space| {
        let mut old = space.mapped(start, length).map_err(|_| Stop::Errno(EFAULT))?;
        let (first, region) = space.find(start).ok_or(Stop::Errno(EFAULT))?;
        let Region { protection, backing, .. } = region.tail(start - first);
        let fixed = is_fixed.then(|| space.mappable(target, wanted)).transpose()?;
        if fixed.as_ref().is_some_and(|new| new.start < old.end && start < new.end)
            || length == 0 && region.view().is_none()
        {
            return errno(EINVAL);
        }
        if wanted <= old.len() {
            let end = start + wanted.next_multiple_of(PAGE_SIZE);
            space.unmap(end..std::mem::replace(&mut old.end, end))?;
            if !must_move {
                return Ok(start);
            }
        } else if is_exact
            && !must_move
            && let Ok(new) = space.mappable(start, wanted)
            && space.is_free(&(old.end..new.end))
            && let Some((&last, region)) = space.regions.range_mut(..old.end).next_back()
        {
            region.relocate(last, last..new.end)?;
            return reload(kernel, space, old.end..new.end).and(Ok(start));
        }
        let is_anonymous = matches!(backing, Backing::Anonymous);
        if !may_move || is_exact && is_anonymous && wanted - old.len() > MAX_COMMITTED {
            return errno(ENOMEM);
        }
        let new = fixed.map_or_else(
            || space.free_pages(wanted, if is_anonymous { MAP_ANONYMOUS } else { 0 }),
            Ok,
        )?;
        if length == 0 {
            return space.map(new, protection, backing);
        }
        space.relocate(old.clone(), new.clone(), keeps_old)?;
        let fresh = if keeps_old { old } else { new.start + old.len()..new.end };
        reload(kernel, space, fresh).and(Ok(new.start))
    })
}

pub(in crate::sys) fn brk(_: &mut Kernel, wanted: usize) -> Result {
    with_space(|space| space.set_break(wanted))
}

pub(in crate::sys) fn madvise(
    kernel: &mut Kernel,
    start: usize,
    length: usize,
    advice: i32,
) -> Result<()> {
    let is_exact = kernel.model.has_mapping_details();
    with_space(|space| {
        let range = space.pages(start, length)?;
        let is_anonymous = space
            .overlapping(range.clone())
            .all(|(.., region)| matches!(region.backing, Backing::Anonymous));
        match advice {
            MADV_FREE | MADV_WIPEONFORK if is_exact && !is_anonymous => return errno(EINVAL),
            // With `MADV_FREE`, the real kernel would decide when a page becomes zero.
            MADV_DONTNEED | MADV_FREE => discard(kernel, space, range)?,
            MADV_NORMAL..=MADV_WILLNEED | MADV_DONTFORK..=MADV_DODUMP if !is_exact => return Ok(()),
            _ if !is_exact => return errno(EINVAL),
            MADV_DONTNEED_LOCKED => discard(kernel, space, range)?,
            MADV_REMOVE => punch_holes(space, range)?,
            MADV_DONTFORK | MADV_DOFORK => {
                space
                    .within(range)
                    .for_each(|(_, region)| region.skips_fork = advice == MADV_DONTFORK);
            }
            MADV_WIPEONFORK | MADV_KEEPONFORK => {
                space
                    .within(range)
                    .for_each(|(_, region)| region.wipes_on_fork = advice == MADV_WIPEONFORK);
            }
            MADV_POPULATE_READ | MADV_POPULATE_WRITE => {
                let needed = if advice == MADV_POPULATE_READ { PROT_READ } else { PROT_WRITE };
                if space.overlapping(range).any(|(.., region)| region.protection & needed == 0) {
                    return errno(EINVAL);
                }
            }
            // Hints.
            MADV_NORMAL..=MADV_WILLNEED
            | MADV_MERGEABLE..=MADV_DODUMP
            | MADV_COLD
            | MADV_PAGEOUT => {}
            _ => return errno(EINVAL),
        }
        space.mapped(start, length).map(drop)
    })
}

fn clear(view: &View, start: usize, part: Range<usize>) {
    view.memory.clear(part.start - start + view.offset..part.end - start + view.offset);
}

fn discard(kernel: &Kernel, space: &mut Space, range: Range<usize>) -> Result<()> {
    let keeps_shared = kernel.model.has_mapping_details();
    for (start, part, region) in space.overlapping(range.clone()) {
        match region.view() {
            Some(view @ View { source: Source::Anonymous, .. }) if !keeps_shared => {
                clear(view, start, part)
            }
            _ => drop(region.discard(part)?),
        }
    }
    reload(kernel, space, range)
}

fn punch_holes(space: &mut Space, range: Range<usize>) -> Result<()> {
    for (start, part, region) in space.overlapping(range) {
        match &region.backing {
            Backing::Anonymous => return errno(EINVAL),
            Backing::Real(..)
            | Backing::Copy(..)
            | Backing::Shared(View { write_permit: None, .. }) => {
                return errno(EACCES);
            }
            Backing::Shared(View { source: Source::Disk(..), .. }) => {
                return unsupported("`MADV_REMOVE` of a file on the disk");
            }
            Backing::Shared(view) => clear(view, start, part),
        }
    }
    Ok(())
}

/// Reports every page as resident. Which ones really are depends on snapshots.
pub(in crate::sys) fn mincore(
    _: &mut Kernel,
    start: usize,
    length: usize,
    resident: Pointer,
) -> Result<()> {
    let range = with_space(|space| space.mapped(start, length))?;
    resident.write_array(&vec![1u8; range.len() / PAGE_SIZE])
}

/// Handles `mlock`, `mlock2` and `munlock`. Nothing is ever swapped out.
pub(in crate::sys) fn mlock(_: &mut Kernel, address: usize, length: usize) -> Result<()> {
    let padding = address % PAGE_SIZE;
    if length == 0 {
        return Ok(());
    }
    with_space(|space| space.mapped(address - padding, length.saturating_add(padding)).map(drop))
}

pub(in crate::sys) fn msync(
    kernel: &mut Kernel,
    start: usize,
    length: usize,
    flags: i32,
) -> Result {
    if !matches!(flags & !MS_INVALIDATE, 0 | MS_SYNC | MS_ASYNC) || !start.is_multiple_of(PAGE_SIZE)
    {
        return errno(EINVAL);
    }
    let is_exact = kernel.model.has_mapping_details();
    if length == 0 || flags & MS_SYNC == 0 && !is_exact {
        return Ok(0);
    }
    let mut inodes = Vec::new();
    let covered = with_space(|space| {
        let length = if is_exact { length } else { 1 };
        for (.., region) in space.overlapping(space.pages(start, length)?) {
            if let Some(View { source: Source::Disk(inode, _), .. }) = region.view() {
                inodes.push(*inode);
            }
        }
        space.mapped(start, length)
    });
    inodes.dedup();
    match inodes[..] {
        [inode] if flags & MS_SYNC != 0 => drop(kernel.sync_mapped(inode)?),
        [_, _, ..] if flags & MS_SYNC != 0 => return unsupported("one `msync` of several files"),
        _ => {}
    }
    covered.and(Ok(0))
}

pub(in crate::sys) fn shmat(kernel: &mut Kernel, id: i32, address: usize, flags: i32) -> Result {
    let has = |flag| flags & flag != 0;
    let address = if has(SHM_RND) { address - address % PAGE_SIZE } else { address };
    let protection = if has(SHM_RDONLY) { PROT_READ } else { READ_WRITE }
        | if has(SHM_EXEC) { PROT_EXEC } else { 0 };
    let (view, size) = kernel.view_segment(id, protection)?;
    let start = with_space(|space| {
        let range = match (address, has(SHM_REMAP)) {
            (0, false) => space.free_pages(size, MAP_SHARED)?,
            (_, true) => space.place(address, size, MAP_FIXED).or(errno(EINVAL))?,
            (_, false) => space.place(address, size, MAP_FIXED_NOREPLACE).or(errno(EINVAL))?,
        };
        space.map(range, protection, Backing::Shared(view))
    })?;
    kernel.note_attachment(id, true).and(Ok(start))
}

pub(in crate::sys) fn shmdt(kernel: &mut Kernel, address: usize) -> Result<()> {
    with_space(|space| {
        let parts =
            Vec::from_iter(space.regions.range(address..).filter_map(|(&start, region)| {
                let &View { source: Source::Segment(id), offset, .. } = region.view()? else {
                    return None;
                };
                (start - address == offset).then_some((id, start..start + region.length))
            }));
        let (id, _) = *parts.first().ok_or(Stop::Errno(EINVAL))?;
        kernel.note_attachment(id, false)?;
        parts
            .into_iter()
            .filter(|(other, _)| *other == id)
            .try_for_each(|(_, part)| space.unmap(part))
    })
}
