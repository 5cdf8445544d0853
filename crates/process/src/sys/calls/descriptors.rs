//! The calls that work on all kinds of descriptors.

use libc::*;

use super::signals::raise_sigpipe;
use super::{locks, sockets};
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::pointer::Pointer;

/// Records whether `execve` closes a new descriptor, and returns it. All calls use the bit of
/// `O_CLOEXEC` for that.
pub(in crate::sys) fn opened(kernel: &mut Kernel, fd: usize, flags: i32) -> Result {
    set_close_on_exec(kernel, fd as i32, flags & O_CLOEXEC != 0).map(|_| fd)
}

/// Does the same for two descriptors, and writes them to `ends`.
pub(super) fn opened_pair(
    kernel: &mut Kernel,
    pair: [i32; 2],
    flags: i32,
    ends: Pointer,
) -> Result<()> {
    let result = ends.write(pair);
    for fd in pair {
        if result.is_ok() {
            opened(kernel, fd as usize, flags)?
        } else {
            kernel.close(fd)?
        };
    }
    result
}

fn set_close_on_exec(kernel: &mut Kernel, fd: i32, closes: bool) -> Result {
    kernel.flags(fd)?;
    if closes && kernel.has_guest() {
        kernel.process().close_on_exec.insert(fd);
    } else {
        kernel.process().close_on_exec.remove(&fd);
    }
    Ok(0)
}

pub(super) fn read(kernel: &mut Kernel, fd: i32, buffer: Pointer, length: usize) -> Result {
    kernel.check_buffer(fd, buffer.address(), length)?;
    buffer.with_buffer(length, |buffer| kernel.read_at((fd, None), buffer))
}

pub(super) fn write(kernel: &mut Kernel, fd: i32, bytes: Pointer, length: usize) -> Result {
    kernel.check_buffer(fd, bytes.address(), length)?;
    let result = bytes.with_bytes(length, |bytes| kernel.write(fd, bytes));
    raise_sigpipe(kernel, result, 0)
}

pub(super) fn readv(kernel: &mut Kernel, fd: i32, parts: Pointer, count: u32) -> Result {
    parts.scatter(count as usize, |buffer| kernel.read_at((fd, None), buffer))
}

pub(super) fn writev(kernel: &mut Kernel, fd: i32, parts: Pointer, count: u32) -> Result {
    let result = kernel.write(fd, &parts.gather(count as usize)?);
    raise_sigpipe(kernel, result, 0)
}

pub(super) fn close(kernel: &mut Kernel, fd: i32) -> Result {
    kernel.linger(fd)?;
    kernel.close(fd)
}

pub(super) fn close_range(kernel: &mut Kernel, first: u32, last: u32, flags: u32) -> Result {
    let range = first..=last;
    let is_valid = !range.is_empty() && flags & !(CLOSE_RANGE_CLOEXEC | CLOSE_RANGE_UNSHARE) == 0;
    if !is_valid && kernel.model.checks_arguments() {
        return errno(EINVAL);
    }
    if flags & CLOSE_RANGE_UNSHARE != 0
        && kernel.threads.has_siblings()
        && kernel.model.checks_arguments()
    {
        return unsupported("`CLOSE_RANGE_UNSHARE` in a process with several threads");
    }
    for fd in kernel.open_descriptors().into_iter().filter(|fd| range.contains(&(*fd as u32))) {
        if flags & CLOSE_RANGE_CLOEXEC == 0 {
            kernel.close(fd)?;
        } else {
            set_close_on_exec(kernel, fd, true)?;
        }
    }
    Ok(0)
}

pub(super) fn dup(kernel: &mut Kernel, fd: i32) -> Result {
    kernel.duplicate(fd, 0).and_then(|new| opened(kernel, new, 0))
}

pub(super) fn dup2(kernel: &mut Kernel, fd: i32, target: i32) -> Result {
    if fd == target { kernel.duplicate_onto(fd, target) } else { dup3(kernel, fd, target, 0) }
}

pub(super) fn dup3(kernel: &mut Kernel, fd: i32, target: i32, flags: i32) -> Result {
    if (fd == target || flags & !O_CLOEXEC != 0) && kernel.model.checks_arguments() {
        return errno(EINVAL);
    }
    kernel.duplicate_onto(fd, target).and_then(|new| opened(kernel, new, flags))
}

pub(super) fn pipe(kernel: &mut Kernel, ends: Pointer) -> Result<()> {
    pipe2(kernel, ends, 0)
}

pub(super) fn pipe2(kernel: &mut Kernel, ends: Pointer, flags: i32) -> Result<()> {
    kernel.require_descriptors(0, 2)?;
    let pair = if !kernel.model.has_paged_pipes() && flags & O_DIRECT == 0 {
        kernel.open_pair([O_RDONLY, O_WRONLY].map(|mode| mode | flags & O_NONBLOCK))
    } else if flags & !(O_CLOEXEC | O_NONBLOCK | O_DIRECT) == 0 {
        kernel.open_pipe(flags)
    } else {
        return errno(EINVAL);
    };
    opened_pair(kernel, pair, flags, ends)
}

pub(super) fn eventfd(kernel: &mut Kernel, count: u32) -> Result {
    eventfd2(kernel, count, 0)
}

pub(super) fn eventfd2(kernel: &mut Kernel, count: u32, flags: i32) -> Result {
    kernel.open_eventfd(count.into(), flags).and_then(|fd| opened(kernel, fd, flags))
}

pub(super) fn fcntl(kernel: &mut Kernel, fd: i32, command: i32, argument: Pointer) -> Result {
    let flags = kernel.flags(fd)?;
    let value = argument.address() as i32;
    match command {
        F_DUPFD => kernel.duplicate(fd, value).and_then(|new| opened(kernel, new, 0)),
        F_DUPFD_CLOEXEC => {
            kernel.duplicate(fd, value).and_then(|new| opened(kernel, new, O_CLOEXEC))
        }
        _ if sockets::OWNER_COMMANDS.contains(&command) => {
            sockets::fcntl(kernel, fd, command, argument)
        }
        F_GETFL => Ok(flags as usize),
        F_GETPIPE_SZ => kernel.pipe_size(fd, None),
        F_SETPIPE_SZ => kernel.pipe_size(fd, Some(value as u32)),
        F_GETLEASE => Ok(F_UNLCK as usize),
        F_SETLEASE => unsupported("`F_SETLEASE`"),
        F_NOTIFY => unsupported("`F_NOTIFY`"),
        F_SETFL => kernel.set_flags(fd, value),
        // A linked program has no `execve`.
        F_GETFD => Ok((!kernel.has_guest() || kernel.process().close_on_exec.contains(&fd)).into()),
        F_SETFD => set_close_on_exec(kernel, fd, value & FD_CLOEXEC != 0),
        F_GET_SEALS => kernel.seals(fd),
        F_ADD_SEALS => kernel.add_seals(fd, value),
        F_GETLK | F_SETLK | F_SETLKW | F_OFD_GETLK | F_OFD_SETLK | F_OFD_SETLKW => {
            locks::lock_range(kernel, fd, command, argument)
        }
        _ => unsupported(format!("the `fcntl` command {command}")),
    }
}

pub(super) fn ioctl(kernel: &mut Kernel, fd: i32, request: u32, argument: Pointer) -> Result {
    let flags = kernel.flags(fd);
    match request.into() {
        FIONBIO if argument.read_optional()? == Some(0i32) => {
            kernel.set_flags(fd, flags? & !O_NONBLOCK)
        }
        FIONBIO => kernel.set_flags(fd, flags? | O_NONBLOCK),
        FIONREAD => argument.write(kernel.unread(fd)? as i32).map(|()| 0),
        FIOCLEX => set_close_on_exec(kernel, fd, true),
        FIONCLEX if kernel.has_guest() => set_close_on_exec(kernel, fd, false),
        TIOCGPGRP if !kernel.model.checks_arguments() => errno(ENOTTY),
        // These are the sizes of the kernel's structures, with which libraries detect a terminal.
        TCGETS if kernel.is_terminal(fd) => argument.write([0u8; 36]).map(|()| 0),
        TCGETS2 if kernel.is_terminal(fd) => argument.write([0u8; 44]).map(|()| 0),
        TIOCGWINSZ if kernel.is_terminal(fd) => argument.write([0u8; 8]).map(|()| 0),
        TCGETS..=TIOCSPGRP
        | TCGETS2
        | TIOCGWINSZ
        | TIOCSWINSZ
        | TIOCNOTTY
        | TIOCGSID
        | TIOCGPTN
        | TIOCSPTLCK
        | TIOCGPTPEER => flags.and(errno(ENOTTY)),
        FICLONE | FICLONERANGE => errno(EOPNOTSUPP),
        // As on a file system without inode flags.
        FS_IOC_GETFLAGS | FS_IOC_SETFLAGS | BLKSSZGET | BLKPBSZGET => flags.and(errno(ENOTTY)),
        request => flags.and_then(|_| sockets::ioctl(kernel, fd, request, argument)),
    }
}
