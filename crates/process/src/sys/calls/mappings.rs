//! Shared mappings of files.
//!
//! Each mapped file has one block of shared anonymous memory, and each mapping is a view of it, so
//! the real kernel keeps mappings coherent and handles `munmap`, `mremap` and `mprotect`. The block
//! and the simulated file are reconciled around every system call.

use std::ptr::null_mut;

use libc::*;

use super::Pointer;
use crate::contents::PAGE_SIZE;
use crate::kernel::fs::MAX_FILE_SIZE;
use crate::kernel::{Kernel, Result, errno, unsupported};

/// Runs `f` with the files and their memory in agreement, before and afterwards.
pub(in crate::sys) fn reconciled<T>(kernel: &mut Kernel, f: impl FnOnce(&mut Kernel) -> T) -> T {
    // The blocks are never unmapped, no file is larger than its block, and the program is
    // suspended.
    kernel.collect_stores(|address, length| Pointer(address).slice(length));
    let result = f(kernel);
    kernel.refresh_mappings(|address, length| Pointer(address).slice_mut(length));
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
    mapped(unsafe { mmap(null_mut(), MAX_FILE_SIZE, PROT_READ | PROT_WRITE, flags, -1, 0) })
}

pub(in crate::sys) fn map(
    kernel: &mut Kernel,
    [address, length, protection, flags, fd, offset]: [usize; 6],
) -> Result {
    const SUPPORTED: i32 = MAP_SHARED_VALIDATE | MAP_FIXED | MAP_NORESERVE | MAP_POPULATE;
    if length == 0 || !offset.is_multiple_of(PAGE_SIZE) {
        return errno(EINVAL);
    }
    if flags as i32 & !SUPPORTED != 0 || offset >= MAX_FILE_SIZE {
        return unsupported(format!(
            "a shared `mmap` with the flags {flags:#x} at offset {offset}"
        ));
    }
    let file = kernel.share_file(fd as i32, protection as i32 & PROT_WRITE != 0, allocate)?;
    let flags = MREMAP_MAYMOVE | if flags as i32 & MAP_FIXED == 0 { 0 } else { MREMAP_FIXED };
    // SAFETY: with an old size of 0, the call adds a view of the block. It replaces memory only if
    // the program asked for that address (invariant 3).
    let view = mapped(unsafe { mremap((file.memory + offset) as _, 0, length, flags, address) })?;
    // SAFETY: this is the new mapping, which nothing refers to yet.
    unsafe { mprotect(view as _, length, protection as i32) };
    file.views.insert(view, (length.min(MAX_FILE_SIZE - offset), offset));
    Ok(view)
}

pub(super) fn sync(kernel: &mut Kernel, address: usize, length: usize, flags: i32) -> Result {
    let is_valid = matches!(flags & !MS_INVALIDATE, 0 | MS_SYNC | MS_ASYNC);
    if !is_valid || !address.is_multiple_of(PAGE_SIZE) {
        return errno(EINVAL);
    }
    if flags & MS_SYNC == 0 || length == 0 {
        return Ok(0);
    }
    let found = kernel.mapped_files().iter().find(|(_, file)| {
        file.views.range(..=address).any(|(start, (length, offset))| {
            address - start < *length && is_view(address, file.memory + offset + (address - start))
        })
    });
    match found {
        Some((&inode, _)) => kernel.sync_mapped(inode),
        None => unsupported("`msync` of memory that a shared `mmap` of a file did not return"),
    }
}

/// Returns whether `address` shows the byte of a block at `original`. Another mapping may have
/// taken the address since it did.
fn is_view(address: usize, original: usize) -> bool {
    let view = address as *const u8;
    let original = original as *mut u8;
    // SAFETY: the block is writable, the address is mapped (invariant 3), and the program is
    // suspended until the byte is restored.
    unsafe {
        let byte = original.read_volatile();
        original.write_volatile(!byte);
        let changed = view.read_volatile();
        original.write_volatile(byte);
        changed != view.read_volatile()
    }
}
