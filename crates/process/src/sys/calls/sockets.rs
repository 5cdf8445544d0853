//! The calls for sockets.

pub(super) mod addresses;
pub(super) mod messages;
pub(super) mod options;

use libc::*;

use self::addresses::{read_address, write_address};
use super::descriptors::{opened, opened_pair};
use super::signals::raise_sigpipe;
use crate::kernel::names::{IOCTL_REQUESTS, name_of};
use crate::kernel::sockets::Received;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::pointer::Pointer;

pub(super) fn socket(kernel: &mut Kernel, family: i32, kind: i32, protocol: i32) -> Result {
    let is_guest = kernel.has_guest();
    // Runtimes probe for these, and do without them. Servers look for syslog and journald.
    match (family, kind & !(SOCK_CLOEXEC | SOCK_NONBLOCK), protocol) {
        (AF_NETLINK, ..) if is_guest => errno(EAFNOSUPPORT),
        (AF_UNIX, SOCK_DGRAM, _) if is_guest => errno(ESOCKTNOSUPPORT),
        (.., IPPROTO_MPTCP) if is_guest => errno(EPROTONOSUPPORT),
        _ => kernel.open_socket(family, kind, protocol).and_then(|fd| opened(kernel, fd, kind)),
    }
}

pub(super) fn socketpair(
    kernel: &mut Kernel,
    family: i32,
    kind: i32,
    _protocol: i32,
    ends: Pointer,
) -> Result<()> {
    if (family, kind & 0xf) != (AF_UNIX, SOCK_STREAM) {
        return unsupported("the system call `socketpair`");
    }
    let pair = kernel.open_pair([O_RDWR | kind & O_NONBLOCK; 2]);
    opened_pair(kernel, pair, kind, ends)
}

pub(super) fn bind(kernel: &mut Kernel, fd: i32, address: Pointer, size: socklen_t) -> Result {
    kernel.bind(fd, read_address(address, size)?)
}

pub(super) fn listen(kernel: &mut Kernel, fd: i32) -> Result {
    kernel.listen(fd)
}

pub(super) fn connect(kernel: &mut Kernel, fd: i32, address: Pointer, size: socklen_t) -> Result {
    kernel.connect(fd, read_address(address, size)?)
}

pub(super) fn accept(kernel: &mut Kernel, fd: i32, address: Pointer, size: Pointer) -> Result {
    accept4(kernel, fd, address, size, 0)
}

pub(super) fn accept4(
    kernel: &mut Kernel,
    fd: i32,
    address: Pointer,
    size: Pointer,
    flags: i32,
) -> Result {
    let (new, peer) = kernel.accept(fd, flags)?;
    match write_address(peer, address, size) {
        Ok(()) => opened(kernel, new, flags),
        Err(error) => kernel.close(new as i32).and(Err(error)),
    }
}

pub(super) fn shutdown(kernel: &mut Kernel, fd: i32, how: i32) -> Result {
    kernel.shut_down(fd, how)
}

pub(super) fn getsockname(
    kernel: &mut Kernel,
    fd: i32,
    address: Pointer,
    size: Pointer,
) -> Result<()> {
    write_address(Some(kernel.socket(fd)?.local_address()?), address, size)
}

pub(super) fn getpeername(
    kernel: &mut Kernel,
    fd: i32,
    address: Pointer,
    size: Pointer,
) -> Result<()> {
    write_address(Some(kernel.socket(fd)?.peer_address()?), address, size)
}

pub(super) fn sendto(
    kernel: &mut Kernel,
    fd: i32,
    bytes: Pointer,
    length: usize,
    flags: i32,
    address: Option<Pointer>,
    size: socklen_t,
) -> Result {
    let to = address.map(|address| read_address(address, size)).transpose()?;
    let result = bytes.with_bytes(length, |bytes| kernel.send(fd, bytes, to, &[], flags));
    raise_sigpipe(kernel, result, flags)
}

pub(super) fn recvfrom(
    kernel: &mut Kernel,
    fd: i32,
    buffer: Pointer,
    capacity: usize,
    flags: i32,
    address: Pointer,
    size: Pointer,
) -> Result {
    let Received { length, from, .. } =
        buffer.with_buffer(capacity, |buffer| kernel.receive(fd, buffer, flags))?;
    write_address(from, address, size)?;
    Ok(length.min(capacity))
}

/// Handles the requests that do not apply to all descriptors.
pub(super) fn ioctl(kernel: &mut Kernel, _fd: i32, request: c_ulong, argument: Pointer) -> Result {
    match request {
        // No interface is listed, so libuuid uses a random address.
        SIOCGIFCONF if kernel.has_guest() => argument.write(0i32).map(|()| 0),
        _ => unsupported(format!("the `ioctl` request {}", name_of(request, IOCTL_REQUESTS))),
    }
}

/// Writes as much of a value as fits in `size` bytes, and stores its full size there.
fn write_truncated(value: &[u8], to: Pointer, size: Pointer) -> Result<()> {
    let capacity = size.read_optional::<socklen_t>()?.unwrap_or(0);
    to.write_array(&value[..value.len().min(capacity as usize)])?;
    size.write(value.len() as socklen_t)
}
