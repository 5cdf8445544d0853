//! Decodes the system calls for descriptors, readiness and sockets.

mod addresses;
mod locks;
mod messages;
mod options;
mod timers;

use libc::*;

use self::addresses::{read_address, write_address};
use super::{Pointer, fs, gather, milliseconds, read_duration, scatter};
use crate::kernel::sockets::Received;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::settings::Model;

pub(in crate::sys) use addresses::encode_address;

pub(super) fn dispatch(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    match number {
        // These may block on the descriptor in their first argument.
        SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg | SYS_recvmmsg | SYS_write
        | SYS_writev | SYS_sendto | SYS_sendmsg | SYS_sendfile | SYS_accept | SYS_accept4
        | SYS_connect | SYS_epoll_wait | SYS_epoll_pwait | SYS_flock | SYS_fcntl => {
            kernel.with_description(arguments[0] as i32, |kernel| decode(kernel, number, arguments))
        }
        _ => decode(kernel, number, arguments),
    }
}

fn decode(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    let [a, b, c, d, e, f] = arguments;
    let fd = a as i32;
    match number {
        SYS_read => kernel.read(fd, Pointer(b).slice_mut(c)),
        SYS_write => kernel.write(fd, Pointer(b).slice(c)),
        SYS_readv => scatter(b, c as u32 as usize, |buffer| kernel.read(fd, buffer)),
        SYS_writev => kernel.write(fd, &gather(b, c as u32 as usize)),
        SYS_close => kernel.close(fd),
        SYS_dup => kernel.duplicate(fd, 0),
        SYS_dup2 | SYS_dup3 => kernel.duplicate_onto(fd, b as i32),
        SYS_fcntl => handle_fcntl(kernel, fd, b as i32, c),
        SYS_ioctl => handle_ioctl(kernel, fd, b as u32 as c_ulong, Pointer(c)),
        SYS_eventfd2 => kernel.open_eventfd(u64::from(a as u32), b as i32),
        SYS_pipe2 if b as i32 & O_DIRECT != 0 => unsupported("`O_DIRECT`"),
        SYS_pipe | SYS_pipe2 => {
            let flags = if number == SYS_pipe { 0 } else { b as i32 & O_NONBLOCK };
            Pointer(a).write(kernel.open_pair([O_RDONLY | flags, O_WRONLY | flags]));
            Ok(0)
        }

        SYS_timerfd_create => kernel.open_timer(a as i32, b as i32),
        SYS_timerfd_settime => timers::set(kernel, fd, b as i32, Pointer(c), Pointer(d)),
        SYS_timerfd_gettime => timers::get(kernel, fd, Pointer(b)),

        SYS_epoll_create | SYS_epoll_create1 => Ok(kernel.open_epoll()),
        SYS_epoll_ctl => {
            let event =
                Pointer(if b as i32 == EPOLL_CTL_DEL { 0 } else { d }).read::<epoll_event>();
            let event = event.map_or((0, 0), |entry| (entry.events as i32, entry.u64));
            kernel.control_epoll(fd, b as i32, c as i32, event)
        }
        SYS_epoll_wait | SYS_epoll_pwait => {
            kernel.wait_epoll(fd, Pointer(b).slice_mut((c as i32).max(0) as usize), milliseconds(d))
        }
        SYS_poll => poll(kernel, Pointer(a).slice_mut(b), milliseconds(c)),
        SYS_ppoll => poll(kernel, Pointer(a).slice_mut(b), read_duration(c, 1000)),

        SYS_socket => kernel.open_socket(fd, b as i32, c as i32),
        SYS_socketpair if (fd, b as i32 & 0xf) == (AF_UNIX, SOCK_STREAM) => {
            Pointer(d).write(kernel.open_pair([O_RDWR | b as i32 & O_NONBLOCK; 2]));
            Ok(0)
        }
        SYS_bind => kernel.bind(fd, read_address(b, c as socklen_t)?),
        SYS_listen => kernel.listen(fd),
        SYS_connect => kernel.connect(fd, read_address(b, c as socklen_t)?),
        SYS_accept | SYS_accept4 => {
            let (new, peer) = kernel.accept(fd, if number == SYS_accept { 0 } else { d as i32 })?;
            write_address(peer, b, c);
            Ok(new)
        }
        SYS_shutdown => kernel.shut_down(fd, b as i32),
        SYS_getsockname | SYS_getpeername => {
            let socket = kernel.socket(fd)?;
            let is_local = number == SYS_getsockname;
            let address = if is_local { socket.local_address() } else { socket.peer_address() };
            write_address(Some(address?), b, c);
            Ok(0)
        }
        SYS_sendto => {
            let to = (e != 0).then(|| read_address(e, f as socklen_t)).transpose()?;
            kernel.send(fd, Pointer(b).slice(c), to, &[], d as i32)
        }
        SYS_recvfrom => {
            let Received { length, from, .. } =
                kernel.receive(fd, Pointer(b).slice_mut(c), d as i32)?;
            write_address(from, e, f);
            Ok(length.min(c))
        }
        SYS_sendmsg => messages::send(kernel, fd, Pointer(b), c as i32),
        SYS_recvmsg => messages::receive(kernel, fd, Pointer(b), c as i32),
        SYS_sendmmsg => messages::batch(kernel, arguments, messages::send),
        SYS_recvmmsg if e != 0 => unsupported("`recvmmsg` with a timeout"),
        SYS_recvmmsg => messages::batch(kernel, arguments, messages::receive),
        SYS_setsockopt => {
            options::set(kernel, fd, (b as i32, c as i32), Pointer(d), (e as i32).max(0) as usize)
        }
        SYS_getsockopt => options::get(kernel, fd, (b as i32, c as i32), Pointer(d), Pointer(e)),
        _ => fs::dispatch(kernel, number, arguments),
    }
}

fn handle_fcntl(kernel: &mut Kernel, fd: i32, command: i32, argument: usize) -> Result {
    let flags = kernel.flags(fd)?;
    match command {
        F_DUPFD | F_DUPFD_CLOEXEC => kernel.duplicate(fd, argument as i32),
        F_GETFL => Ok(flags as usize),
        F_SETFL if argument as i32 & O_DIRECT != 0 => unsupported("`O_DIRECT`"),
        F_SETFL => kernel.set_flags(fd, argument as i32),
        // There is no `exec`.
        F_GETFD => Ok(FD_CLOEXEC as usize),
        F_SETFD => Ok(0),
        F_GETLK | F_SETLK | F_SETLKW | F_OFD_GETLK | F_OFD_SETLK | F_OFD_SETLKW => {
            locks::lock_range(kernel, fd, command, Pointer(argument))
        }
        _ => unsupported(format!("the `fcntl` command {command}")),
    }
}

fn handle_ioctl(kernel: &mut Kernel, fd: i32, request: c_ulong, argument: Pointer) -> Result {
    let flags = kernel.flags(fd)?;
    match request {
        FIONBIO if argument.read() == Some(0i32) => kernel.set_flags(fd, flags & !O_NONBLOCK),
        FIONBIO => kernel.set_flags(fd, flags | O_NONBLOCK),
        FIONREAD if kernel.socket(fd).is_ok() => {
            argument.write(kernel.socket(fd)?.unread() as i32);
            Ok(0)
        }
        FIOCLEX => Ok(0),
        TCGETS | TCGETS2 | TIOCGWINSZ => errno(ENOTTY),
        _ => unsupported(format!("the `ioctl` request {request:#x}")),
    }
}

fn poll(kernel: &mut Kernel, entries: &mut [pollfd], timeout: Option<u64>) -> Result {
    entries.iter_mut().for_each(|entry| entry.revents = kernel.poll(entry.fd, entry.events));
    let is_closed = entries.iter().any(|entry| entry.revents == POLLNVAL);
    // Linux would not notice until something else ended the wait.
    if is_closed && kernel.threads.current().call.has_waited && kernel.model != Model::V1 {
        return unsupported("`close` of a descriptor for which another thread waits in `poll`");
    }
    match entries.iter().filter(|entry| entry.revents != 0).count() {
        0 => kernel.wait_in_poll(timeout).map(|()| 0),
        ready => Ok(ready),
    }
}

/// Writes as much of a value as fits in `size` bytes, and stores its full size there.
fn write_truncated(value: &[u8], to: Pointer, size: Pointer) {
    let length = size.read::<socklen_t>().map_or(0, |entry| value.len().min(entry as usize));
    to.slice_mut(length).copy_from_slice(&value[..length]);
    size.write(value.len() as socklen_t);
}
