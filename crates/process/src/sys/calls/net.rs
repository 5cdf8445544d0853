//! Decodes the system calls for descriptors, readiness and sockets.

use std::net::SocketAddrV4;

use libc::*;

use super::{Pointer, fs, gather, milliseconds, read_duration, scatter, split_micros};
use crate::kernel::{Kernel, Result, errno, unsupported};

pub(super) fn dispatch(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    let ([a, b, c, d, e, f], fd) = (arguments, arguments[0] as i32);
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

        SYS_epoll_create | SYS_epoll_create1 => Ok(kernel.open_epoll()),
        SYS_epoll_ctl => {
            let event =
                Pointer(if b as i32 == EPOLL_CTL_DEL { 0 } else { d }).read::<epoll_event>();
            let event = event.map_or((0, 0), |it| (it.events as i32, it.u64));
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
        SYS_bind => kernel.bind(fd, read_address(b)?),
        SYS_listen => kernel.listen(fd),
        SYS_connect => kernel.connect(fd, read_address(b)?),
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
            let to = (e != 0).then(|| read_address(e)).transpose()?;
            kernel.send(fd, Pointer(b).slice(c), to, d as i32)
        }
        SYS_recvfrom => {
            let (length, from) = kernel.receive(fd, Pointer(b).slice_mut(c), d as i32)?;
            write_address(from, e, f);
            Ok(length.min(c))
        }
        SYS_sendmsg => send_message(kernel, fd, Pointer(b), c as i32),
        SYS_recvmsg => receive_message(kernel, fd, Pointer(b), c as i32),
        SYS_setsockopt => set_option(kernel, fd, (b as i32, c as i32), d),
        SYS_getsockopt => get_option(kernel, fd, (b as i32, c as i32), Pointer(d), Pointer(e)),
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
        // There is no `exec`, and no other process that could hold a record lock.
        F_GETFD => Ok(FD_CLOEXEC as usize),
        F_SETFD | F_SETLK | F_SETLKW => Ok(0),
        F_GETLK => {
            Pointer(argument).write(F_UNLCK as c_short);
            Ok(0)
        }
        F_OFD_GETLK | F_OFD_SETLK | F_OFD_SETLKW => {
            super::fs::lock_range(kernel, fd, command, argument)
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
    entries.iter_mut().for_each(|it| it.revents = kernel.poll(it.fd, it.events));
    match entries.iter().filter(|it| it.revents != 0).count() {
        0 => kernel.wait_in_poll(timeout).map(|()| 0),
        ready => Ok(ready),
    }
}

fn send_message(kernel: &mut Kernel, fd: i32, header: Pointer, flags: i32) -> Result {
    let Some(header) = header.read::<msghdr>() else { return errno(EFAULT) };
    if header.msg_controllen != 0 {
        return unsupported("`sendmsg` with control messages");
    }
    let to =
        (header.msg_namelen != 0).then(|| read_address(header.msg_name as usize)).transpose()?;
    kernel.send(fd, &gather(header.msg_iov as usize, header.msg_iovlen), to, flags)
}

fn receive_message(kernel: &mut Kernel, fd: i32, ptr: Pointer, flags: i32) -> Result {
    let Some(mut header) = ptr.read::<msghdr>() else { return errno(EFAULT) };
    let length = scatter(header.msg_iov as usize, header.msg_iovlen, |buffer| {
        let (length, from) = kernel.receive(fd, buffer, flags)?;
        write_address(from, header.msg_name as usize, &raw mut header.msg_namelen as usize);
        header.msg_flags = if length > buffer.len() { MSG_TRUNC } else { 0 };
        Ok(length)
    })?;
    ptr.write(msghdr { msg_controllen: 0, ..header });
    Ok(length)
}

fn set_option(kernel: &mut Kernel, fd: i32, option: (i32, i32), value: usize) -> Result {
    let socket = kernel.socket(fd)?;
    let timeout = || read_duration(value, 1).filter(|it| *it > 0);
    match option {
        (SOL_SOCKET, SO_RCVTIMEO) => socket.receive_timeout = timeout(),
        (SOL_SOCKET, SO_SNDTIMEO) => socket.send_timeout = timeout(),
        (SOL_SOCKET, SO_LINGER) => {
            let linger = Pointer(value).read::<linger>();
            socket.resets_on_close = linger.is_some_and(|it| it.l_onoff != 0 && it.l_linger == 0);
        }
        _ => return kernel.set_option(fd, option, Pointer(value).read().unwrap_or(0)),
    }
    Ok(0)
}

fn get_option(
    kernel: &mut Kernel,
    fd: i32,
    option: (i32, i32),
    to: Pointer,
    size: Pointer,
) -> Result {
    let socket = kernel.socket(fd)?;
    let timeout = match option {
        (SOL_SOCKET, SO_RCVTIMEO) => socket.receive_timeout,
        (SOL_SOCKET, SO_SNDTIMEO) => socket.send_timeout,
        _ => {
            write_truncated(&kernel.option(fd, option)?.to_ne_bytes(), to, size);
            return Ok(0);
        }
    };
    write_truncated(
        split_micros(timeout.unwrap_or(0), 1).map(u64::to_ne_bytes).as_flattened(),
        to,
        size,
    );
    Ok(0)
}

/// Writes as much of a value as fits in `size` bytes, and stores its full size there.
fn write_truncated(value: &[u8], to: Pointer, size: Pointer) {
    let length = size.read::<socklen_t>().map_or(0, |it| value.len().min(it as usize));
    to.slice_mut(length).copy_from_slice(&value[..length]);
    size.write(value.len() as socklen_t);
}

fn read_address(ptr: usize) -> Result<SocketAddrV4> {
    if Pointer(ptr).read() != Some(AF_INET as sa_family_t) {
        return unsupported("a socket address that is not IPv4");
    }
    let [_, _, high, low, a, b, c, d] = Pointer(ptr).read().unwrap_or([0u8; 8]);
    Ok(SocketAddrV4::new([a, b, c, d].into(), u16::from_be_bytes([high, low])))
}

/// Returns the bytes of a `sockaddr_in`.
pub(in crate::sys) fn encode_address(address: SocketAddrV4) -> [u8; 16] {
    let [high, low] = address.port().to_be_bytes();
    let [a, b, c, d] = address.ip().octets();
    [AF_INET as u8, 0, high, low, a, b, c, d, 0, 0, 0, 0, 0, 0, 0, 0]
}

fn write_address(address: Option<SocketAddrV4>, ptr: usize, size: usize) {
    if ptr != 0 {
        let bytes = address.map(encode_address);
        write_truncated(bytes.as_slice().as_flattened(), Pointer(ptr), Pointer(size));
    }
}
