//! Reads real files from within a node. Callers decide which paths a guest may see.

use std::collections::BTreeMap;
use std::ffi::{CStr, CString};
use std::mem::offset_of;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use libc::*;

use super::filter::{OPEN_FLAGS, RealFd, real_syscall};

const LISTING_BUFFER: usize = 32 << 10;

/// Whether each descriptor has been opened since [`RealFile::mark_open_files`].
static IS_NEW: [AtomicBool; 1024] = [const { AtomicBool::new(false) }; 1024];
/// Whether an earlier file has been closed since, or a new one has too high a descriptor.
static IS_MARK_LOST: AtomicBool = AtomicBool::new(false);

/// A real file that is open for reading.
pub(crate) struct RealFile(pub(crate) RealFd);

fn to_result(result: isize) -> Result<usize, i32> {
    usize::try_from(result).map_err(|_| -result as i32)
}

impl RealFile {
    /// Opens a file, unless it is a symbolic link.
    pub fn open(path: &str) -> Result<RealFile, i32> {
        let path = CString::new(path).map_err(|_| EINVAL)?;
        // SAFETY: the path ends with a NUL.
        let fd = unsafe { real_syscall(SYS_open, [path.as_ptr() as usize, OPEN_FLAGS as usize]) };
        IS_NEW.get(to_result(fd)?).unwrap_or(&IS_MARK_LOST).store(true, Relaxed);
        Ok(RealFile(RealFd(fd as i32)))
    }

    /// Records which files are open, for a checkpoint.
    pub fn mark_open_files() {
        IS_NEW.iter().chain([&IS_MARK_LOST]).for_each(|flag| flag.store(false, Relaxed));
    }

    /// Closes all later files. Returns whether exactly the marked ones are open now.
    pub fn close_since_mark() -> bool {
        let new = (0..).zip(&IS_NEW).filter(|(_, is_new)| is_new.load(Relaxed));
        new.for_each(|(fd, _)| RealFd(fd).close());
        !IS_MARK_LOST.load(Relaxed)
    }

    /// Returns the result of `lstat`.
    pub fn status(path: &str) -> Option<stat> {
        let path = CString::new(path).ok()?;
        // SAFETY: the path ends with a NUL, and all zeros is a valid `stat`.
        unsafe {
            let mut status: stat = std::mem::zeroed();
            let result =
                real_syscall(SYS_lstat, [path.as_ptr() as usize, &raw mut status as usize]);
            (result == 0).then_some(status)
        }
    }

    pub fn link_target(path: &str) -> Option<String> {
        let path = CString::new(path).ok()?;
        let mut target = [0u8; PATH_MAX as usize];
        let arguments = [path.as_ptr() as usize, target.as_mut_ptr() as usize, target.len()];
        // SAFETY: the path ends with a NUL, and the buffer is writable for its length.
        let length = to_result(unsafe { real_syscall(SYS_readlink, arguments) }).ok()?;
        str::from_utf8(&target[..length]).ok().map(String::from)
    }

    /// Returns the UTF-8 names in a directory with their types, without `.` and `..`.
    pub fn list(path: &str) -> Option<BTreeMap<String, u8>> {
        let directory = RealFile::open(path).ok()?;
        let mut names = BTreeMap::new();
        let mut buffer = vec![0u8; LISTING_BUFFER];
        loop {
            let arguments = [directory.0.0 as usize, buffer.as_mut_ptr() as usize, buffer.len()];
            // SAFETY: the buffer is writable for its length.
            let length = to_result(unsafe { real_syscall(SYS_getdents64, arguments) }).ok()?;
            if length == 0 {
                return Some(names);
            }
            let mut records = &buffer[..length];
            while !records.is_empty() {
                let name = CStr::from_bytes_until_nul(&records[offset_of!(dirent64, d_name)..]);
                let name = name.ok()?.to_str().ok().filter(|name| ![".", ".."].contains(name));
                names.extend(name.map(|name| (name.into(), records[offset_of!(dirent64, d_type)])));
                let size = records[offset_of!(dirent64, d_reclen)..].first_chunk()?;
                records = &records[u16::from_ne_bytes(*size).into()..];
            }
        }
    }

    pub fn read_at(&self, buffer: &mut [u8], offset: usize) -> Result<usize, i32> {
        self.0.read_at(buffer, offset)
    }
}

impl Drop for RealFile {
    fn drop(&mut self) {
        if !IS_NEW.get(self.0.0 as usize).is_some_and(|is_new| is_new.swap(false, Relaxed)) {
            IS_MARK_LOST.store(true, Relaxed);
        }
        self.0.close();
    }
}
