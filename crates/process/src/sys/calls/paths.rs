//! The calls for directories and links.

use libc::*;

use super::descriptors::opened;
use super::handler::Argument;
use crate::kernel::fs::{Path, encoding};
use crate::kernel::{Kernel, Result, errno};
use crate::sys::pointer::Pointer;

/// The JVM would map a file of counters here, and change it at every step.
const JVM_COUNTERS: &str = "/tmp/hsperfdata_";

/// A copy of an argument that is a path. Null is the empty path.
pub(in crate::sys) struct PathName(pub String);

impl Argument for PathName {
    fn decode(register: Pointer) -> Result<Self> {
        let bytes = if register.is_null() { Vec::new() } else { register.read_string()? };
        Ok(PathName(encoding::decode(bytes)))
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
    let has_offsets = kernel.model.has_optional_file_calls();
    let mut offset = kernel.seek(fd, 0, SEEK_CUR).unwrap_or(0);
    kernel.list(fd, |name, inode, kind| {
        let name = encoding::encode(name);
        let length = (NAME_OFFSET + name.len() + 1).next_multiple_of(8);
        let Some(record) = buffer.get_mut(used..used + length) else {
            is_full = true;
            return false;
        };
        record.fill(0);
        record[..4].copy_from_slice(&inode.to_le_bytes());
        offset += 1;
        if has_offsets {
            record[8..16].copy_from_slice(&offset.to_le_bytes());
        }
        record[16..18].copy_from_slice(&(length as u16).to_le_bytes());
        record[18] = kind;
        record[NAME_OFFSET..NAME_OFFSET + name.len()].copy_from_slice(&name);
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

pub(super) fn mknod(kernel: &mut Kernel, path: PathName, mode: u32) -> Result {
    kernel.make_node(path.in_cwd(), mode)
}

pub(super) fn mknodat(kernel: &mut Kernel, directory: i32, path: PathName, mode: u32) -> Result {
    kernel.make_node(path.at(directory), mode)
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
    kernel.change_directory(path.in_cwd())
}

pub(super) fn fchdir(kernel: &mut Kernel, fd: i32) -> Result {
    kernel.change_directory((fd, "."))
}

pub(super) fn getcwd(kernel: &mut Kernel, buffer: Pointer, length: usize) -> Result {
    let path = encoding::encode(&(kernel.working_directory()? + "\0"));
    if path.len() > length {
        return errno(ERANGE);
    }
    buffer.write_array(&path).map(|()| path.len())
}

pub(super) fn inotify_init(kernel: &mut Kernel) -> Result {
    inotify_init1(kernel, 0)
}

pub(super) fn inotify_init1(kernel: &mut Kernel, flags: i32) -> Result {
    if flags & !(IN_CLOEXEC | IN_NONBLOCK) != 0 {
        return errno(EINVAL);
    }
    let fd = kernel.open_inotify(flags);
    opened(kernel, fd, flags)
}

pub(super) fn inotify_add_watch(kernel: &mut Kernel, fd: i32, path: PathName, mask: u32) -> Result {
    kernel.add_watch(fd, path.in_cwd(), mask)
}

pub(super) fn inotify_rm_watch(kernel: &mut Kernel, fd: i32, watch: i32) -> Result {
    kernel.remove_watch(fd, watch)
}
