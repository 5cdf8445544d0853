//! The calls for sockets.

pub(super) mod addresses;
pub(super) mod messages;
mod requests;

use libc::*;

use self::addresses::{read_address, write_address};
pub(super) use self::requests::{OWNER_COMMANDS, fcntl, ioctl};
use super::descriptors::{opened, opened_pair};
use super::signals::raise_sigpipe;
use crate::kernel::sockets::Received;
use crate::kernel::{Kernel, Result, errno};
use crate::sys::pointer::Pointer;

/// No option that is simulated has a longer value.
const MAX_OPTION_SIZE: i32 = 16;

pub(super) fn socket(kernel: &mut Kernel, family: i32, kind: i32, protocol: i32) -> Result {
    kernel.open_socket(family, kind, protocol).and_then(|fd| opened(kernel, fd, kind))
}

pub(super) fn socketpair(
    kernel: &mut Kernel,
    family: i32,
    kind: i32,
    protocol: i32,
    ends: Pointer,
) -> Result<()> {
    let pair = kernel.open_socket_pair(family, kind, protocol)?;
    opened_pair(kernel, pair, kind, ends)
}

pub(super) fn bind(kernel: &mut Kernel, fd: i32, address: Pointer, size: socklen_t) -> Result {
    kernel.bind(fd, read_address(address, size)?)
}

pub(super) fn listen(kernel: &mut Kernel, fd: i32, backlog: u32) -> Result {
    kernel.listen(fd, backlog)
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
    let address = address.filter(|_| size != 0 || !kernel.model.checks_arguments());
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
    Ok(if flags & MSG_TRUNC != 0 { length } else { length.min(capacity) })
}

pub(super) fn setsockopt(
    kernel: &mut Kernel,
    fd: i32,
    level: i32,
    name: i32,
    value: Pointer,
    size: i32,
) -> Result<()> {
    kernel.socket(fd)?;
    kernel.set_option(
        fd,
        (level, name),
        &value.read_array(size.clamp(0, MAX_OPTION_SIZE) as usize)?,
    )
}

pub(super) fn getsockopt(
    kernel: &mut Kernel,
    fd: i32,
    level: i32,
    name: i32,
    to: Pointer,
    size: Pointer,
) -> Result<()> {
    let mut value = kernel.option(fd, (level, name))?;
    if kernel.model.has_exact_options() {
        value.truncate(size.read::<i32>()?.try_into().or(errno(EINVAL))?);
    }
    write_truncated(&value, to, size)
}

/// Writes as much of a value as fits in `size` bytes, and stores its full size there.
fn write_truncated(value: &[u8], to: Pointer, size: Pointer) -> Result<()> {
    let capacity = size.read_optional::<socklen_t>()?.unwrap_or(0);
    to.write_array(&value[..value.len().min(capacity as usize)])?;
    size.write(value.len() as socklen_t)
}
