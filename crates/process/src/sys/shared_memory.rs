//! Separates the shared mappings of a linked program's copy from those of its original.
//!
//! Only the real kernel knows where the views of a mapped file are, because `munmap`, `mremap` and
//! `mprotect` pass the filter. So the harness reads them from `/proc`, and sends them to the node.

use std::io;
use std::ptr::null_mut;

use libc::*;

use crate::kernel::fs::MAX_FILE_SIZE;

/// A process with more shared mappings is not copied.
const MAX_VIEWS: usize = 32;
/// Nor is one with a larger mapped file, which each snapshot would hold in full.
const MAX_COPIED: usize = 64 << 20;

/// The address, length, protection, offset and inode of a shared mapping, as bytes.
type View = [[u8; size_of::<usize>()]; 5];
/// Unused entries are zeros.
pub(super) type Views = [View; MAX_VIEWS];

/// Returns the shared mappings of a process.
pub(super) fn list(pid: u32) -> io::Result<Views> {
    let maps = std::fs::read_to_string(format!("/proc/{pid}/maps"))?;
    let is_shared = |line: &&str| line.split(' ').nth(1).is_some_and(|mode| mode.ends_with('s'));
    // A guest knows its own views.
    let label = super::memory_files::LABEL.to_string_lossy();
    let mut views = Views::default();
    for (index, line) in
        maps.lines().filter(is_shared).filter(|line| !line.contains(&*label)).enumerate()
    {
        *views.get_mut(index).ok_or(io::ErrorKind::Unsupported)? =
            parse(line).ok_or(io::ErrorKind::InvalidData)?;
    }
    Ok(views)
}

fn parse(line: &str) -> Option<View> {
    let [range, mode, offset, _device, inode, ..] = line.split(' ').collect::<Vec<_>>()[..] else {
        return None;
    };
    let hex = |text| usize::from_str_radix(text, 16).ok();
    let (start, end) = range.split_once('-')?;
    let rights = [('r', PROT_READ), ('w', PROT_WRITE), ('x', PROT_EXEC)].into_iter();
    let protection =
        rights.filter_map(|(letter, bit)| mode.contains(letter).then_some(bit as usize));
    let length = hex(end)? - hex(start)?;
    Some(
        [hex(start)?, length, protection.sum(), hex(offset)?, inode.parse().ok()?]
            .map(usize::to_ne_bytes),
    )
}

/// Replaces the block of each mapped file, given by its address and the file's length, with a copy,
/// and redirects its views. Returns `false` if any memory is still shared.
pub(super) fn unshare(views: &Views, blocks: impl Iterator<Item = (usize, usize)>) -> bool {
    let views = views.iter().map(|view| view.map(usize::from_ne_bytes));
    let views = views.filter(|[_, length, ..]| *length > 0);
    let mut replaced = 0;
    for (block, used) in blocks {
        let Some([.., inode]) = views.clone().find(|[start, ..]| *start == block) else {
            return false;
        };
        if used > MAX_COPIED {
            return false;
        }
        // SAFETY: the program is suspended, and the original waits until this returns. Each view
        // gets the same contents and protection at the same address. After a failure, the caller
        // exits.
        unsafe {
            let flags = MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE;
            let copy = mmap(null_mut(), MAX_FILE_SIZE, PROT_READ | PROT_WRITE, flags, -1, 0);
            if copy == MAP_FAILED {
                return false;
            }
            copy.cast::<u8>().copy_from_nonoverlapping(block as *const u8, used);
            for [start, length, protection, offset, _] in
                views.clone().filter(|[.., other]| *other == inode)
            {
                let flags = MREMAP_MAYMOVE | MREMAP_FIXED;
                let is_replaced = offset < MAX_FILE_SIZE
                    && mremap(copy.byte_add(offset), 0, length, flags, start) != MAP_FAILED
                    && mprotect(start as _, length, protection as i32) == 0;
                replaced += usize::from(is_replaced);
            }
            munmap(copy, MAX_FILE_SIZE);
        }
    }
    replaced == views.count()
}
