//! Decodes a guest's calls for descriptors, files and sockets, where a linked program has no use
//! for them or gets another answer.

use libc::*;

use crate::kernel::{Kernel, Result, Stop, errno};
use crate::sys::calls::{self, mask_call, path_at, read_duration, split_micros};
use crate::sys::memory::Pointer;

const NANOS_PER_MICRO: u64 = 1000;
const BITS_PER_WORD: usize = u64::BITS as usize;
/// The JVM would map a file of counters here, and change it at every step.
const JVM_COUNTERS: &[u8] = b"/tmp/hsperfdata_";

pub(super) fn dispatch(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    let result = decode(kernel, number, arguments);
    match result {
        Ok(value) => note_new_descriptors(kernel, number, arguments, value as i32),
        Err(Stop::Errno(EPIPE)) if raises_sigpipe(number, arguments) => {
            let thread = kernel.threads.current().id;
            kernel.kill_thread(thread, SIGPIPE)?;
        }
        Err(_) => {}
    }
    result
}

fn raises_sigpipe(number: c_long, [_, _, c, d, ..]: [usize; 6]) -> bool {
    match number {
        SYS_sendmsg => c as i32 & MSG_NOSIGNAL == 0,
        SYS_sendto => d as i32 & MSG_NOSIGNAL == 0,
        _ => matches!(number, SYS_write | SYS_writev | SYS_sendfile),
    }
}

fn decode(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    let [a, b, c, d, e, f] = arguments;
    let fd = a as i32;
    let cwd_path = |path| path_at(AT_FDCWD as usize, path);
    match (number, b as i32) {
        (SYS_fcntl, F_GETFD) => {
            kernel.flags(fd).map(|_| kernel.process().close_on_exec.contains(&fd).into())
        }
        (SYS_fcntl, F_SETFD) => set_close_on_exec(kernel, fd, c as i32 & FD_CLOEXEC != 0),
        (SYS_fcntl, F_GETLK | F_SETLK | F_SETLKW) => {
            kernel.claim_process_locks()?;
            calls::dispatch(kernel, number, arguments)
        }
        (SYS_ioctl, request) => match request as u32 as c_ulong {
            request @ (FIOCLEX | FIONCLEX) => set_close_on_exec(kernel, fd, request == FIOCLEX),
            FIONREAD => {
                Pointer(c).write(kernel.unread(fd)? as i32);
                Ok(0)
            }
            // No interface is listed, so libuuid uses a random address.
            SIOCGIFCONF => {
                Pointer(c).write(0i32);
                Ok(0)
            }
            TIOCGPGRP => errno(ENOTTY),
            FICLONE => errno(EOPNOTSUPP),
            _ => calls::dispatch(kernel, number, arguments),
        },
        (SYS_close_range, last) => close_range(kernel, a as u32..=last as u32, c as u32),
        (SYS_select, _) => handle_select(kernel, fd, [b, c, d], e, 1),
        (SYS_pselect6, _) => {
            mask_call(kernel, Pointer(f).read().unwrap_or(0));
            handle_select(kernel, fd, [b, c, d], e, NANOS_PER_MICRO)
        }

        (SYS_chdir, _) => kernel.enter_directory(cwd_path(a)?),
        (SYS_fchdir, _) => kernel.enter_directory((fd, ".")),
        (SYS_creat, _) => kernel.open(cwd_path(a)?, O_CREAT | O_WRONLY | O_TRUNC, b as u32),
        (SYS_mkdir, _) if Pointer(a).c_str().to_bytes().starts_with(JVM_COUNTERS) => errno(EACCES),
        (SYS_truncate, _) => {
            let fd = kernel.open(cwd_path(a)?, O_WRONLY, 0)? as i32;
            let result = kernel.truncate(fd, b as isize);
            kernel.close(fd).and(result)
        }
        // Owners and extended attributes are not stored.
        (SYS_fchown, _) => kernel.flags(fd).map(|_| 0),
        (SYS_chown, _) => kernel.status(cwd_path(a)?, 0).map(|_| 0),
        (SYS_fchownat, _) => kernel.status(path_at(a, b)?, 0).map(|_| 0),
        (SYS_setxattr..=SYS_fremovexattr, _) => errno(EOPNOTSUPP),

        // Runtimes probe for these, and do without them.
        (SYS_socket, _) if fd == AF_NETLINK => errno(EAFNOSUPPORT),
        // Servers look for syslog and journald.
        (SYS_socket, kind)
            if fd == AF_UNIX && kind & !(SOCK_CLOEXEC | SOCK_NONBLOCK) == SOCK_DGRAM =>
        {
            errno(ESOCKTNOSUPPORT)
        }
        (SYS_socket, _) if c as i32 == IPPROTO_MPTCP => errno(EPROTONOSUPPORT),
        (SYS_getsockopt, SOL_SOCKET) if c as i32 == SO_REUSEPORT => errno(ENOPROTOOPT),
        (SYS_setsockopt, SOL_SOCKET) if c as i32 == SO_REUSEPORT => {
            kernel.socket(fd)?.set_reuse_port(Pointer(d).read().unwrap_or(0));
            Ok(0)
        }
        // Runtimes set these on every UDP socket. Sending to such an address stays unsupported.
        (SYS_setsockopt, level)
            if matches!(
                (level, c as i32),
                (SOL_SOCKET, SO_BROADCAST) | (SOL_IP, IP_MULTICAST_ALL)
            ) =>
        {
            kernel.socket(fd).map(|_| 0)
        }
        _ => calls::dispatch(kernel, number, arguments),
    }
}

fn set_close_on_exec(kernel: &mut Kernel, fd: i32, closes: bool) -> Result {
    kernel.flags(fd)?;
    if closes {
        kernel.process().close_on_exec.insert(fd);
    } else {
        kernel.process().close_on_exec.remove(&fd);
    }
    Ok(0)
}

/// Records whether `execve` closes the descriptors that a call has opened. All calls use the bit
/// of `O_CLOEXEC` for that.
fn note_new_descriptors(kernel: &mut Kernel, number: c_long, arguments: [usize; 6], result: i32) {
    let [a, b, c, d, ..] = arguments;
    let flags = match number {
        SYS_creat | SYS_dup | SYS_accept | SYS_pipe | SYS_epoll_create => 0,
        SYS_dup2 if a as i32 != result => 0,
        SYS_fcntl if b as i32 == F_DUPFD => 0,
        SYS_fcntl if b as i32 == F_DUPFD_CLOEXEC => O_CLOEXEC as usize,
        SYS_epoll_create1 => a,
        SYS_open | SYS_socket | SYS_socketpair | SYS_pipe2 | SYS_eventfd2 | SYS_timerfd_create => b,
        SYS_openat | SYS_dup3 => c,
        SYS_accept4 => d,
        _ => return,
    };
    let opened = match number {
        SYS_pipe | SYS_pipe2 => Pointer(a).slice(2),
        SYS_socketpair => Pointer(d).slice(2),
        _ => &[result][..],
    };
    for fd in opened {
        set_close_on_exec(kernel, *fd, flags as i32 & O_CLOEXEC != 0).expect("a new descriptor");
    }
}

fn close_range(kernel: &mut Kernel, range: std::ops::RangeInclusive<u32>, flags: u32) -> Result {
    for fd in kernel.open_descriptors().into_iter().filter(|fd| range.contains(&(*fd as u32))) {
        if flags & CLOSE_RANGE_CLOEXEC == 0 {
            kernel.close(fd)?;
        } else {
            set_close_on_exec(kernel, fd, true)?;
        }
    }
    Ok(0)
}

/// The fraction of the `timeout` has `units` per microsecond.
fn handle_select(
    kernel: &mut Kernel,
    count: i32,
    sets: [usize; 3],
    timeout: usize,
    units: u64,
) -> Result {
    const EVENTS: [i16; 3] = [POLLIN | POLLHUP | POLLERR, POLLOUT | POLLERR, POLLPRI];
    let count = usize::try_from(count).map_err(|_| Stop::Errno(EINVAL))?;
    // As on Linux, a count beyond the table is cut. The sets are then often shorter.
    let table = kernel.open_descriptors().last().map_or(0, |last| *last as usize + 1);
    let count = count.min(table.next_multiple_of(BITS_PER_WORD));
    let words = count.div_ceil(BITS_PER_WORD);
    let mut results = Vec::new();
    for (set, events) in sets.into_iter().zip(EVENTS).filter(|(set, _)| *set != 0) {
        let wanted = Pointer(set).slice::<u64>(words);
        let mut ready = vec![0u64; words];
        for fd in 0..count {
            let bit = wanted[fd / BITS_PER_WORD] & 1 << (fd % BITS_PER_WORD);
            let found = if bit == 0 { 0 } else { kernel.poll(fd as i32, events) };
            if found == POLLNVAL {
                return errno(EBADF);
            }
            ready[fd / BITS_PER_WORD] |= if found & events == 0 { 0 } else { bit };
        }
        results.push((set, ready));
    }
    if let Some(deadline) = kernel.threads.current().call.deadline {
        Pointer(timeout).write(split_micros(deadline.saturating_sub(kernel.now), units));
    }
    let total: u32 =
        results.iter().flat_map(|(_, ready)| ready).map(|word| word.count_ones()).sum();
    if total == 0 {
        kernel.wait_in_poll(read_duration(timeout, units))?;
    }
    results.iter().for_each(|(set, ready)| Pointer(*set).slice_mut(words).copy_from_slice(ready));
    Ok(total as usize)
}
