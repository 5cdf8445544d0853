//! The memory that a guest's mappings share. It is in real files without names, which no other
//! process has open.

use std::cell::{Cell, RefCell};
use std::ffi::CStr;
use std::ops::Range;
use std::rc::{Rc, Weak};

use libc::*;

use super::filter::{RealFd, real_syscall};

/// What `/proc` shows for these files.
pub(crate) const LABEL: &CStr = c"splitbrain-shared";
/// The real kernel rejects a range that ends after this offset.
const MAX_END: usize = off_t::MAX as usize;

thread_local! {
    static ALL: RefCell<Vec<Weak<MemoryFile>>> = const { RefCell::new(Vec::new()) };
    static LAST_ID: Cell<usize> = const { Cell::new(0) };
}

/// Sparse memory. If the real machine runs out of it, the methods panic.
pub(crate) struct MemoryFile {
    pub id: usize,
    pub(crate) fd: Cell<RealFd>,
}

fn create() -> Option<RealFd> {
    // SAFETY: the label ends with a NUL.
    let fd = unsafe { real_syscall(SYS_memfd_create, [LABEL.as_ptr() as usize, 0]) };
    (fd >= 0).then_some(RealFd(fd as i32))
}

fn seek(fd: RealFd, offset: usize, whence: c_int) -> Option<usize> {
    // SAFETY: the call takes no pointer.
    unsafe { real_syscall(SYS_lseek, [fd.0 as usize, offset, whence as usize]) }.try_into().ok()
}

fn truncate(fd: RealFd, length: usize) -> Option<()> {
    // SAFETY: the call takes no pointer.
    (unsafe { real_syscall(SYS_ftruncate, [fd.0 as usize, length]) } == 0).then_some(())
}

impl MemoryFile {
    pub fn new(length: usize) -> Option<Rc<MemoryFile>> {
        let id = LAST_ID.replace(LAST_ID.get() + 1);
        let file = Rc::new(MemoryFile { id, fd: Cell::new(create()?) });
        truncate(file.fd.get(), length)?;
        ALL.with_borrow_mut(|all| {
            all.retain(|other| other.strong_count() > 0);
            all.push(Rc::downgrade(&file));
        });
        Some(file)
    }

    fn number(&self) -> usize {
        self.fd.get().0 as usize
    }

    pub fn resize(&self, length: usize) {
        truncate(self.fd.get(), length).expect("the real kernel resizes shared memory");
    }

    /// Fills `buffer` up to the end of the memory, and returns the number of bytes.
    pub fn read(&self, offset: usize, buffer: &mut [u8]) -> usize {
        let offset = offset.min(MAX_END);
        let wanted = buffer.len().min(MAX_END - offset);
        let arguments = [self.number(), buffer.as_mut_ptr() as usize, wanted, offset];
        // SAFETY: the buffer is writable for its length.
        let length = unsafe { real_syscall(SYS_pread64, arguments) };
        length.try_into().expect("the real kernel reads shared memory")
    }

    pub fn write(&self, offset: usize, bytes: &[u8]) {
        let arguments = [self.number(), bytes.as_ptr() as usize, bytes.len(), offset];
        // SAFETY: the bytes are readable for their length.
        let length = unsafe { real_syscall(SYS_pwrite64, arguments) };
        assert_eq!(length, bytes.len() as isize, "the real kernel writes shared memory");
    }

    /// Sets a range to zeros, which take no memory.
    pub fn clear(&self, range: Range<usize>) {
        let range = range.start..range.end.min(MAX_END);
        let mode = (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE) as usize;
        // SAFETY: the call takes no pointer.
        let result =
            unsafe { real_syscall(SYS_fallocate, [self.number(), mode, range.start, range.len()]) };
        assert!(result == 0 || range.is_empty(), "the real kernel frees shared memory");
    }

    /// Replaces the real file with a copy of the pages that have been touched.
    fn unshare(&self) -> Option<()> {
        let new = create()?;
        let old = self.fd.replace(new);
        truncate(new, seek(old, 0, SEEK_END)?)?;
        let mut offset = 0;
        while let Some(start) = seek(old, offset, SEEK_DATA) {
            offset = seek(new, start, SEEK_SET)?;
            let length = seek(old, start, SEEK_HOLE)? - start;
            let arguments = [new.0 as usize, old.0 as usize, &raw mut offset as usize, length];
            // SAFETY: the offset is writable.
            if unsafe { real_syscall(SYS_sendfile, arguments) } <= 0 {
                return None;
            }
        }
        old.close();
        Some(())
    }
}

impl Drop for MemoryFile {
    fn drop(&mut self) {
        self.fd.get().close();
    }
}

/// Returns whether the process has ever had such a file.
pub(crate) fn are_used() -> bool {
    LAST_ID.get() > 0
}

/// Gives the copy of a node its own files, without allocating, and returns whether that has
/// succeeded. Its mappings still show the old ones.
pub(crate) fn unshare_all() -> bool {
    // The first use of `ALL` allocates.
    !are_used()
        || ALL.with_borrow(|all| {
            all.iter().filter_map(Weak::upgrade).all(|file| file.unshare().is_some())
        })
}
