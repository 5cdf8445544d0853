//! A linked program's mappings of files, and `memfd_create`.
//!
//! Each shared file has one block of shared anonymous memory, and each mapping is a view of it, so
//! the real kernel keeps mappings coherent and handles `munmap`, `mremap` and `mprotect`. The block
//! and the simulated file are reconciled around every system call.

use std::ptr::null_mut;
use std::slice::{from_raw_parts, from_raw_parts_mut};

use libc::*;

use super::{Outcome, Request};
use crate::contents::PAGE_SIZE;
use crate::kernel::fs::MAX_FILE_SIZE;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::filter::real_syscall;
use crate::sys::pointer::Pointer;

/// Runs `f` with the files and their memory in agreement, before and afterwards.
pub(in crate::sys) fn reconciled<T>(kernel: &mut Kernel, f: impl FnOnce(&mut Kernel) -> T) -> T {
    // SAFETY: the blocks are never unmapped, no file is larger than its block, and the program is
    // suspended.
    kernel.collect_stores(|address, length| unsafe { from_raw_parts(address as _, length) });
    let result = f(kernel);
    // SAFETY: as above, and the kernel holds one slice at a time.
    kernel.refresh_mappings(|address, length| unsafe { from_raw_parts_mut(address as _, length) });
    result
}

fn mapped(address: *mut c_void) -> Result {
    if address == MAP_FAILED {
        return unsupported("a shared `mmap` that the real kernel refuses");
    }
    Ok(address as usize)
}

fn allocate() -> Result {
    let flags = MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE;
    // SAFETY: the kernel chooses an unused address.
    mapped(unsafe { libc::mmap(null_mut(), MAX_FILE_SIZE, PROT_READ | PROT_WRITE, flags, -1, 0) })
}

/// Maps a file for a linked program. A private mapping is a copy: POSIX leaves open whether it sees
/// later writes.
pub(super) fn mmap(
    kernel: &mut Kernel,
    address: usize,
    length: usize,
    protection: i32,
    flags: i32,
    fd: i32,
    offset: usize,
) -> Result {
    if flags & MAP_SHARED != 0 {
        return map_shared(kernel, address, length, protection, flags, fd, offset);
    }
    if kernel.flags(fd)? & O_ACCMODE == O_WRONLY {
        return errno(EACCES);
    }
    kernel.read_file(fd, &mut [], Some(0))?;
    let (flags, writable) = (flags | MAP_ANONYMOUS, PROT_READ | PROT_WRITE);
    // SAFETY: the program asked for a mapping at this address (invariant 3).
    let mapped = unsafe { libc::mmap(address as _, length, writable, flags, -1, 0) };
    if mapped == MAP_FAILED {
        return errno(std::io::Error::last_os_error().raw_os_error().unwrap_or(ENOMEM));
    }
    // SAFETY: this is the new mapping, which nothing refers to yet.
    kernel.read_file(fd, unsafe { from_raw_parts_mut(mapped.cast(), length) }, Some(offset))?;
    // SAFETY: this is the new mapping, which nothing refers to yet.
    unsafe { mprotect(mapped, length, protection) };
    Ok(mapped as usize)
}

/// Handles the advice that the filter traps. Except for `MADV_FREE`, it concerns child processes,
/// and a linked program has none.
pub(super) fn madvise(_: &Request, address: usize, length: usize, advice: i32) -> Outcome {
    // SAFETY: the program has given up the contents of these pages (invariant 3).
    if advice == MADV_FREE && unsafe { libc::madvise(address as _, length, MADV_DONTNEED) } != 0 {
        return Err(EINVAL);
    }
    Ok(0)
}

fn map_shared(
    kernel: &mut Kernel,
    address: usize,
    length: usize,
    protection: i32,
    flags: i32,
    fd: i32,
    offset: usize,
) -> Result {
    const SUPPORTED: i32 = MAP_SHARED_VALIDATE | MAP_FIXED | MAP_NORESERVE | MAP_POPULATE;
    if length == 0 || !offset.is_multiple_of(PAGE_SIZE) {
        return errno(EINVAL);
    }
    if flags & !SUPPORTED != 0 || offset >= MAX_FILE_SIZE {
        return unsupported(format!(
            "a shared `mmap` with the flags {flags:#x} at offset {offset}"
        ));
    }
    let file = kernel.share_file(fd, protection & PROT_WRITE != 0, allocate)?;
    let flags = MREMAP_MAYMOVE | if flags & MAP_FIXED == 0 { 0 } else { MREMAP_FIXED };
    // SAFETY: with an old size of 0, the call adds a view of the block. It replaces memory only if
    // the program asked for that address (invariant 3).
    let view = mapped(unsafe { mremap((file.memory + offset) as _, 0, length, flags, address) })?;
    // SAFETY: this is the new mapping, which nothing refers to yet.
    unsafe { mprotect(view as _, length, protection) };
    file.views.insert(view, (length.min(MAX_FILE_SIZE - offset), offset));
    Ok(view)
}

pub(super) fn msync(kernel: &mut Kernel, address: usize, length: usize, flags: i32) -> Result {
    let is_valid = matches!(flags & !MS_INVALIDATE, 0 | MS_SYNC | MS_ASYNC);
    if !is_valid || !address.is_multiple_of(PAGE_SIZE) {
        return errno(EINVAL);
    }
    if flags & MS_SYNC == 0 || length == 0 {
        return Ok(0);
    }
    match viewed_file(kernel, address) {
        Some(inode) => kernel.sync_mapped(inode),
        None => unsupported("`msync` of memory that a shared `mmap` of a file did not return"),
    }
}

/// Returns the inode of the file that a linked program has mapped at `address`.
fn viewed_file(kernel: &mut Kernel, address: usize) -> Option<u32> {
    let found = kernel.mapped_files().iter().find(|(_, file)| {
        file.views.range(..=address).any(|(start, (length, offset))| {
            address - start < *length && is_view(address, file.memory + offset + (address - start))
        })
    });
    found.map(|(inode, _)| *inode)
}

/// Returns whether `address` shows the byte of a block at `original`. Another mapping may have
/// taken the address since it did.
fn is_view(address: usize, original: usize) -> bool {
    // The program may have unmapped or protected the page. The real kernel finds that out when it
    // reads a signal's action from there, which it does before it rejects the signal 0.
    // SAFETY: the call changes nothing.
    if unsafe { real_syscall(SYS_rt_sigaction, [0, address, 0, size_of::<u64>()]) }
        == -EFAULT as isize
    {
        return false;
    }
    let view = address as *const u8;
    let original = original as *mut u8;
    // SAFETY: the block is writable, the address is readable, and the program is
    // suspended until the byte is restored.
    unsafe {
        let byte = original.read_volatile();
        original.write_volatile(!byte);
        let changed = view.read_volatile();
        original.write_volatile(byte);
        changed != view.read_volatile()
    }
}

pub(super) fn memfd_create(kernel: &mut Kernel, name: Pointer, flags: u32) -> Result {
    const MAX_NAME: usize = 249;
    if name.read_string()?.len() > MAX_NAME {
        return errno(EINVAL);
    }
    let fd = kernel.open_memfd(flags)?;
    super::descriptors::opened(kernel, fd, if flags & MFD_CLOEXEC == 0 { 0 } else { O_CLOEXEC })
}
