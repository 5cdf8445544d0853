//! The calls that open files, and that read and change their contents.

use libc::*;

use super::descriptors::{opened, readv, writev};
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
    kernel.check_buffer(fd, buffer.address(), length)?;
    buffer.with_buffer(length, |buffer| kernel.read_at((fd, position(kernel, offset)?), buffer))
}

pub(super) fn pwrite64(
    kernel: &mut Kernel,
    fd: i32,
    bytes: Pointer,
    length: usize,
    offset: isize,
) -> Result {
    kernel.check_buffer(fd, bytes.address(), length)?;
    bytes.with_bytes(length, |bytes| kernel.write_at((fd, position(kernel, offset)?), bytes))
}

pub(super) fn preadv(
    kernel: &mut Kernel,
    fd: i32,
    parts: Pointer,
    count: u32,
    offset: isize,
) -> Result {
    parts.scatter(count as usize, |buffer| kernel.read_at((fd, position(kernel, offset)?), buffer))
}

pub(super) fn pwritev(
    kernel: &mut Kernel,
    fd: i32,
    parts: Pointer,
    count: u32,
    offset: isize,
) -> Result {
    kernel.write_at((fd, position(kernel, offset)?), &parts.gather(count as usize)?)
}

pub(super) fn preadv2(
    kernel: &mut Kernel,
    fd: i32,
    parts: Pointer,
    count: u32,
    offset: isize,
    _high: usize,
    flags: i32,
) -> Result {
    call_flags(kernel, fd, flags, POLLIN)?;
    if offset == -1 {
        readv(kernel, fd, parts, count)
    } else {
        preadv(kernel, fd, parts, count, offset)
    }
}

pub(super) fn pwritev2(
    kernel: &mut Kernel,
    fd: i32,
    parts: Pointer,
    count: u32,
    offset: isize,
    _high: usize,
    flags: i32,
) -> Result {
    kernel.with_flags(fd, call_flags(kernel, fd, flags, POLLOUT)?, |kernel| {
        if offset == -1 {
            writev(kernel, fd, parts, count)
        } else {
            pwritev(kernel, fd, parts, count, offset)
        }
    })
}

/// Returns the flags of `open` for those of one call. Only reads support `RWF_NOWAIT`.
fn call_flags(kernel: &Kernel, fd: i32, flags: i32, event: i16) -> Result<i32> {
    const FLAGS: [(i32, i32); 3] =
        [(RWF_DSYNC, O_DSYNC), (RWF_SYNC, O_SYNC), (RWF_APPEND, O_APPEND)];
    match flags & !(RWF_HIPRI | RWF_DSYNC | RWF_SYNC | RWF_APPEND) {
        0 => Ok(FLAGS.iter().filter(|(flag, _)| flags & flag != 0).fold(0, |all, it| all | it.1)),
        RWF_NOWAIT if kernel.poll(fd, event) == 0 => errno(EAGAIN),
        RWF_NOWAIT if event == POLLIN => Ok(0),
        _ => errno(EOPNOTSUPP),
    }
}

/// Makes a transfer from and to the offsets that are not null, and advances them.
fn transfer<const N: usize>(
    kernel: &mut Kernel,
    offsets: [Pointer; N],
    attempt: impl FnOnce(&mut Kernel, [Option<usize>; N]) -> Result,
) -> Result {
    let mut starts = [None; N];
    for (start, offset) in starts.iter_mut().zip(offsets) {
        *start = offset.read_optional()?.map_or(Ok(None), |offset| position(kernel, offset))?;
    }
    let result = attempt(kernel, starts);
    let length = raise_sigpipe(kernel, result, 0)?;
    for (start, offset) in starts.iter().zip(offsets) {
        offset.write_optional(start.unwrap_or(0) + length)?;
    }
    Ok(length)
}

pub(super) fn copy_file_range(
    kernel: &mut Kernel,
    from: i32,
    from_offset: Pointer,
    to: i32,
    to_offset: Pointer,
    length: usize,
    flags: u32,
) -> Result {
    if flags != 0 {
        return errno(EINVAL);
    }
    transfer(kernel, [from_offset, to_offset], |kernel, [source, target]| {
        kernel.copy_range((from, source), (to, target), length)
    })
}

/// Checks the flags of `splice`, and returns whether they let it wait for a pipe.
fn may_wait(flags: u32) -> Result<bool> {
    match flags & !(SPLICE_F_MOVE | SPLICE_F_MORE | SPLICE_F_GIFT) {
        0 => Ok(true),
        SPLICE_F_NONBLOCK => Ok(false),
        _ => errno(EINVAL),
    }
}

pub(super) fn splice(
    kernel: &mut Kernel,
    from: i32,
    from_offset: Pointer,
    to: i32,
    to_offset: Pointer,
    length: usize,
    flags: u32,
) -> Result {
    transfer(kernel, [from_offset, to_offset], |kernel, [source, target]| {
        kernel.splice((from, source), (to, target), length, may_wait(flags)?)
    })
}

pub(super) fn tee(kernel: &mut Kernel, from: i32, to: i32, length: usize, flags: u32) -> Result {
    transfer(kernel, [], |kernel, []| kernel.tee(from, to, length, may_wait(flags)?))
}

pub(super) fn sendfile(
    kernel: &mut Kernel,
    to: i32,
    from: i32,
    offset: Pointer,
    length: usize,
) -> Result {
    transfer(kernel, [offset], |kernel, [start]| kernel.send_file(to, (from, start), length))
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

pub(super) fn sync(kernel: &mut Kernel) -> Result {
    kernel.sync_disk()
}

pub(super) fn syncfs(kernel: &mut Kernel, fd: i32) -> Result {
    kernel.sync_file_system(fd)
}

/// It writes no metadata and flushes no disk cache, so it makes nothing durable.
pub(super) fn sync_file_range(
    kernel: &mut Kernel,
    fd: i32,
    offset: i64,
    length: i64,
    flags: u32,
) -> Result<()> {
    let known = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    hint(kernel, fd, offset >= 0 && length >= 0 && flags & !known == 0)
}

pub(super) fn truncate(kernel: &mut Kernel, path: PathName, length: isize) -> Result {
    if kernel.model.has_lock_owners() {
        return kernel.truncate_path(path.in_cwd(), length);
    }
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
    if ((offset as isize) < 0 || length as isize <= 0) && kernel.model.checks_arguments() {
        return errno(EINVAL);
    }
    kernel.allocate(fd, mode, offset..offset.saturating_add(length))
}

pub(super) fn fadvise64(
    kernel: &mut Kernel,
    fd: i32,
    _offset: i64,
    length: i64,
    advice: i32,
) -> Result<()> {
    hint(kernel, fd, length >= 0 && (POSIX_FADV_NORMAL..=POSIX_FADV_NOREUSE).contains(&advice))
}

pub(super) fn readahead(kernel: &mut Kernel, fd: i32) -> Result<()> {
    hint(kernel, fd, kernel.descriptor_status(fd)?.kind == S_IFREG)
}

/// Accepts advice about caching.
fn hint(kernel: &Kernel, fd: i32, is_valid: bool) -> Result<()> {
    match kernel.usable(fd)? {
        _ if !kernel.model.checks_arguments() => Ok(()),
        _ if !is_valid => errno(EINVAL),
        id if kernel.pipe_inode(id).is_some() => errno(ESPIPE),
        _ => Ok(()),
    }
}
