//! The calls for directories and links.

use libc::*;

use super::handler::Argument;
use crate::kernel::fs::Path;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::pointer::Pointer;

/// The JVM would map a file of counters here, and change it at every step.
const JVM_COUNTERS: &str = "/tmp/hsperfdata_";

/// A copy of an argument that is a path. Null is the empty path.
pub(in crate::sys) struct PathName(pub String);

impl Argument for PathName {
    fn decode(register: Pointer) -> Result<Self> {
        let bytes = if register.is_null() { Vec::new() } else { register.read_string()? };
        String::from_utf8(bytes).map(PathName).or_else(|_| unsupported("a path that is not UTF-8"))
    }
}

impl PathName {
    pub fn at(&self, directory: i32) -> Path<'_> {
        (directory, &self.0)
    }

    pub fn in_cwd(&self) -> Path<'_> {
        self.at(AT_FDCWD)
    }
}

pub(super) fn getdents64(kernel: &mut Kernel, fd: i32, buffer: Pointer, length: u32) -> Result {
    buffer.with_buffer(length as usize, |buffer| list(kernel, fd, buffer))
}

/// Fills `buffer` with `linux_dirent64` records.
fn list(kernel: &mut Kernel, fd: i32, buffer: &mut [u8]) -> Result {
    const NAME_OFFSET: usize = 19;
    let (mut used, mut is_full) = (0, false);
    kernel.list(fd, |name, inode, kind| {
        let length = (NAME_OFFSET + name.len() + 1).next_multiple_of(8);
        let Some(record) = buffer.get_mut(used..used + length) else {
            is_full = true;
            return false;
        };
        record.fill(0);
        record[..4].copy_from_slice(&inode.to_le_bytes());
        record[16..18].copy_from_slice(&(length as u16).to_le_bytes());
        record[18] = kind;
        record[NAME_OFFSET..NAME_OFFSET + name.len()].copy_from_slice(name.as_bytes());
        used += length;
        true
    })?;
    if used == 0 && is_full { errno(EINVAL) } else { Ok(used) }
}

pub(super) fn mkdir(kernel: &mut Kernel, path: PathName, mode: u32) -> Result {
    if kernel.has_guest() && path.0.starts_with(JVM_COUNTERS) {
        return errno(EACCES);
    }
    kernel.make_directory(path.in_cwd(), mode)
}

pub(super) fn mkdirat(kernel: &mut Kernel, directory: i32, path: PathName, mode: u32) -> Result {
    kernel.make_directory(path.at(directory), mode)
}

pub(super) fn rmdir(kernel: &mut Kernel, path: PathName) -> Result {
    kernel.remove(path.in_cwd(), true)
}

pub(super) fn unlink(kernel: &mut Kernel, path: PathName) -> Result {
    kernel.remove(path.in_cwd(), false)
}

pub(super) fn unlinkat(kernel: &mut Kernel, directory: i32, path: PathName, flags: i32) -> Result {
    kernel.remove(path.at(directory), flags & AT_REMOVEDIR != 0)
}

pub(super) fn link(kernel: &mut Kernel, old: PathName, new: PathName) -> Result {
    kernel.link(old.in_cwd(), new.in_cwd(), 0)
}

pub(super) fn linkat(
    kernel: &mut Kernel,
    old_directory: i32,
    old: PathName,
    new_directory: i32,
    new: PathName,
    flags: i32,
) -> Result {
    kernel.link(old.at(old_directory), new.at(new_directory), flags)
}

pub(super) fn symlink(kernel: &mut Kernel, target: PathName, path: PathName) -> Result {
    kernel.make_symlink(&target.0, path.in_cwd())
}

pub(super) fn symlinkat(
    kernel: &mut Kernel,
    target: PathName,
    directory: i32,
    path: PathName,
) -> Result {
    kernel.make_symlink(&target.0, path.at(directory))
}

pub(super) fn readlink(
    kernel: &mut Kernel,
    path: PathName,
    buffer: Pointer,
    length: usize,
) -> Result {
    readlinkat(kernel, AT_FDCWD, path, buffer, length)
}

pub(super) fn readlinkat(
    kernel: &mut Kernel,
    directory: i32,
    path: PathName,
    buffer: Pointer,
    length: usize,
) -> Result {
    buffer.with_buffer(length, |buffer| kernel.read_link(path.at(directory), buffer))
}

pub(super) fn rename(kernel: &mut Kernel, old: PathName, new: PathName) -> Result {
    kernel.rename(old.in_cwd(), new.in_cwd(), 0)
}

pub(super) fn renameat(
    kernel: &mut Kernel,
    old_directory: i32,
    old: PathName,
    new_directory: i32,
    new: PathName,
) -> Result {
    kernel.rename(old.at(old_directory), new.at(new_directory), 0)
}

pub(super) fn renameat2(
    kernel: &mut Kernel,
    old_directory: i32,
    old: PathName,
    new_directory: i32,
    new: PathName,
    flags: u32,
) -> Result {
    kernel.rename(old.at(old_directory), new.at(new_directory), flags)
}

pub(super) fn chdir(kernel: &mut Kernel, path: PathName) -> Result {
    if kernel.has_guest() {
        kernel.enter_directory(path.in_cwd())
    } else {
        kernel.change_directory(&path.0)
    }
}

pub(super) fn fchdir(kernel: &mut Kernel, fd: i32) -> Result {
    kernel.enter_directory((fd, "."))
}

pub(super) fn getcwd(kernel: &mut Kernel, buffer: Pointer, length: usize) -> Result {
    let path = kernel.working_directory()? + "\0";
    if path.len() > length {
        return errno(ERANGE);
    }
    buffer.write_array(path.as_bytes()).map(|()| path.len())
}
