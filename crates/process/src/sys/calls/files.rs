//! The calls that open files, and that read and change their contents.

use libc::*;

use super::descriptors::opened;
use super::paths::PathName;
use super::signals::raise_sigpipe;
use crate::kernel::{Kernel, Result, errno};
use crate::sys::pointer::Pointer;
use crate::wire::SyncScope;

pub(super) fn open(kernel: &mut Kernel, path: PathName, flags: i32, mode: u32) -> Result {
    openat(kernel, AT_FDCWD, path, flags, mode)
}

pub(super) fn openat(
    kernel: &mut Kernel,
    directory: i32,
    path: PathName,
    flags: i32,
    mode: u32,
) -> Result {
    kernel.open(path.at(directory), flags, mode).and_then(|fd| opened(kernel, fd, flags))
}

pub(super) fn creat(kernel: &mut Kernel, path: PathName, mode: u32) -> Result {
    open(kernel, path, O_CREAT | O_WRONLY | O_TRUNC, mode)
}

fn position(kernel: &Kernel, offset: isize) -> Result<Option<usize>> {
    if offset < 0 && kernel.model.checks_arguments() {
        errno(EINVAL)
    } else {
        Ok(Some(offset as usize))
    }
}

pub(super) fn pread64(
    kernel: &mut Kernel,
    fd: i32,
    buffer: Pointer,
    length: usize,
    offset: isize,
) -> Result {
    buffer.with_buffer(length, |buffer| kernel.read_file(fd, buffer, position(kernel, offset)?))
}

pub(super) fn pwrite64(
    kernel: &mut Kernel,
    fd: i32,
    bytes: Pointer,
    length: usize,
    offset: isize,
) -> Result {
    bytes.with_bytes(length, |bytes| kernel.write_file(fd, bytes, position(kernel, offset)?))
}

pub(super) fn preadv(
    kernel: &mut Kernel,
    fd: i32,
    parts: Pointer,
    count: u32,
    offset: isize,
) -> Result {
    parts.scatter(count as usize, |buffer| kernel.read_file(fd, buffer, position(kernel, offset)?))
}

pub(super) fn pwritev(
    kernel: &mut Kernel,
    fd: i32,
    parts: Pointer,
    count: u32,
    offset: isize,
) -> Result {
    kernel.write_file(fd, &parts.gather(count as usize)?, position(kernel, offset)?)
}

pub(super) fn sendfile(
    kernel: &mut Kernel,
    to: i32,
    from: i32,
    offset: Pointer,
    length: usize,
) -> Result {
    let start = offset.read_optional()?.map_or(Ok(None), |offset| position(kernel, offset))?;
    let result = kernel.send_file(to, from, start, length);
    let sent = raise_sigpipe(kernel, result, 0)?;
    offset.write_optional(start.unwrap_or(0) + sent)?;
    Ok(sent)
}

pub(super) fn lseek(kernel: &mut Kernel, fd: i32, offset: isize, whence: i32) -> Result {
    kernel.seek(fd, offset, whence)
}

pub(super) fn fsync(kernel: &mut Kernel, fd: i32) -> Result {
    kernel.sync(fd, SyncScope::All, 0)
}

pub(super) fn fdatasync(kernel: &mut Kernel, fd: i32) -> Result {
    kernel.sync(fd, SyncScope::Data, 0)
}

pub(super) fn truncate(kernel: &mut Kernel, path: PathName, length: isize) -> Result {
    let fd = kernel.open(path.in_cwd(), O_WRONLY, 0)? as i32;
    let result = kernel.truncate(fd, length);
    kernel.close(fd).and(result)
}

pub(super) fn ftruncate(kernel: &mut Kernel, fd: i32, length: isize) -> Result {
    kernel.truncate(fd, length)
}

pub(super) fn fallocate(
    kernel: &mut Kernel,
    fd: i32,
    mode: i32,
    offset: usize,
    length: usize,
) -> Result {
    kernel.allocate(fd, mode, offset.saturating_add(length))
}

/// Accepts advice about caching.
pub(super) fn hint(kernel: &mut Kernel, fd: i32) -> Result<()> {
    kernel.flags(fd).map(drop)
}
