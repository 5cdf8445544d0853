//! Decodes `sendmsg`, `recvmsg` and their batched forms.

use std::mem::offset_of;

use libc::*;

use super::{Pointer, opened, raise_sigpipe, read_address, write_address};
use crate::kernel::control::ControlMessage;
use crate::kernel::sockets::Received;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::calls::time::{TIMESPEC, read_duration};

const HEADER_SIZE: usize = size_of::<cmsghdr>();
const ALIGNMENT: usize = align_of::<cmsghdr>();

pub(in crate::sys) fn sendmsg(
    kernel: &mut Kernel,
    fd: i32,
    message: Pointer,
    flags: i32,
) -> Result {
    let header = message.read::<msghdr>()?;
    let name = message.follow(header.msg_name as usize);
    let has_name = !name.is_null() && header.msg_namelen != 0;
    let to = has_name.then(|| read_address(name, header.msg_namelen)).transpose()?;
    let bytes = message.follow(header.msg_iov as usize).gather(header.msg_iovlen)?;
    let result = kernel.send(fd, &bytes, to, &read_control(message, &header)?, flags);
    raise_sigpipe(kernel, result, flags)
}

pub(in crate::sys) fn recvmsg(
    kernel: &mut Kernel,
    fd: i32,
    message: Pointer,
    flags: i32,
) -> Result {
    let mut header = message.read::<msghdr>()?;
    let mut length = 0;
    message.follow(header.msg_iov as usize).scatter(header.msg_iovlen, |buffer| {
        let mut received = kernel.receive_with_rights(fd, buffer, flags)?;
        length = if flags & MSG_TRUNC != 0 {
            received.length
        } else {
            received.length.min(buffer.len())
        };
        header.msg_flags = if received.length > buffer.len() { MSG_TRUNC } else { 0 };
        if kernel.model.checks_arguments() {
            header.msg_flags |= flags & MSG_CMSG_CLOEXEC;
        }
        if header.msg_control.is_null() {
            header.msg_controllen = 0;
        }
        open_rights(kernel, &mut received, &mut header, flags)?;
        write_control(&received.control, message, &mut header)?;
        message.offset(offset_of!(msghdr, msg_flags)).write(header.msg_flags)?;
        message.offset(offset_of!(msghdr, msg_controllen)).write(header.msg_controllen)?;
        let size = message.offset(offset_of!(msghdr, msg_namelen));
        write_address(received.from, message.follow(header.msg_name as usize), size)?;
        Ok(if received.is_discarded { 0 } else { length })
    })?;
    Ok(length)
}

/// Adds `SCM_RIGHTS` to the control messages, with as many descriptors as fit after the others.
fn open_rights(
    kernel: &mut Kernel,
    received: &mut Received,
    header: &mut msghdr,
    flags: i32,
) -> Result<()> {
    let sizes = received.control.iter().map(|message| HEADER_SIZE + message.data.len());
    let used: usize = sizes.map(|size| size.next_multiple_of(ALIGNMENT)).sum();
    let count = header.msg_controllen.saturating_sub(used + HEADER_SIZE) / size_of::<c_int>();
    let count = kernel.free_descriptors(0, count.min(received.rights.len()));
    if count < received.rights.len() {
        header.msg_flags |= MSG_CTRUNC;
    }
    let mut data = Vec::new();
    for fd in kernel.accept_rights(std::mem::take(&mut received.rights), count) {
        opened(kernel, fd, if flags & MSG_CMSG_CLOEXEC != 0 { O_CLOEXEC } else { 0 })?;
        data.extend((fd as c_int).to_ne_bytes());
    }
    if !data.is_empty() {
        received.control.push(ControlMessage { kind: (SOL_SOCKET, SCM_RIGHTS), data });
    }
    Ok(())
}

pub(in crate::sys) fn sendmmsg(
    kernel: &mut Kernel,
    fd: i32,
    headers: Pointer,
    count: u32,
    flags: i32,
) -> Result {
    if kernel.socket(fd)?.kind == SOCK_STREAM {
        return unsupported("`sendmmsg` on a stream");
    }
    batch(kernel, fd, headers, count, flags | MSG_NOSIGNAL, sendmsg)
}

pub(in crate::sys) fn recvmmsg(
    kernel: &mut Kernel,
    fd: i32,
    headers: Pointer,
    count: u32,
    flags: i32,
    timeout: Pointer,
) -> Result {
    // Linux looks at the timeout only after each message.
    let may_wait = flags & MSG_DONTWAIT == 0 && kernel.flags(fd)? & O_NONBLOCK == 0;
    let count = match read_duration(timeout, TIMESPEC)? {
        Some(0) => count.min(1),
        Some(_) if may_wait => return unsupported("a blocking `recvmmsg` with a timeout"),
        _ => count,
    };
    batch(kernel, fd, headers, count, flags, recvmsg)
}

/// Applies `transfer` to an array of `mmsghdr`, and returns the number of messages.
fn batch(
    kernel: &mut Kernel,
    fd: i32,
    headers: Pointer,
    count: u32,
    flags: i32,
    transfer: fn(&mut Kernel, i32, Pointer, i32) -> Result,
) -> Result {
    let count = count.min(UIO_MAXIOV as u32) as usize;
    // A call that has blocked continues after the messages that it has transferred.
    for index in kernel.threads.current().call.written..count {
        let header = headers.offset(index * size_of::<mmsghdr>());
        let mode = if index > 0 && flags & MSG_WAITFORONE != 0 { MSG_DONTWAIT } else { 0 };
        match transfer(kernel, fd, header, flags & !MSG_WAITFORONE | mode) {
            Err(Stop::Errno(_)) if index > 0 => return Ok(index),
            length => header.offset(offset_of!(mmsghdr, msg_len)).write(length? as c_uint)?,
        }
        // The next message has a timeout of its own, which is zero with `MSG_WAITFORONE`.
        let call = &mut kernel.threads.current().call;
        *call = Default::default();
        call.written = index + 1;
    }
    Ok(count)
}

fn read_control(message: Pointer, header: &msghdr) -> Result<Vec<ControlMessage>> {
    let mut messages = Vec::new();
    let mut offset = 0;
    while offset + HEADER_SIZE <= header.msg_controllen {
        let start = message.follow(header.msg_control as usize).offset(offset);
        let next = start.read::<cmsghdr>()?;
        if !(HEADER_SIZE..=header.msg_controllen - offset).contains(&next.cmsg_len) {
            return errno(EINVAL);
        }
        let data = start.offset(HEADER_SIZE).read_array(next.cmsg_len - HEADER_SIZE)?;
        messages.push(ControlMessage { kind: (next.cmsg_level, next.cmsg_type), data });
        offset += next.cmsg_len.next_multiple_of(ALIGNMENT);
    }
    Ok(messages)
}

/// Writes as much of the messages as fits, and updates the header's length and flags.
fn write_control(messages: &[ControlMessage], message: Pointer, header: &mut msghdr) -> Result<()> {
    let capacity = header.msg_controllen;
    let mut used = 0;
    for &ControlMessage { kind: (cmsg_level, cmsg_type), ref data } in messages {
        let cmsg_len = (HEADER_SIZE + data.len()).min(capacity - used);
        if cmsg_len < HEADER_SIZE + data.len() {
            header.msg_flags |= MSG_CTRUNC;
        }
        let Some(length) = cmsg_len.checked_sub(HEADER_SIZE) else { break };
        let start = message.follow(header.msg_control as usize).offset(used);
        start.write(cmsghdr { cmsg_len, cmsg_level, cmsg_type })?;
        start.offset(HEADER_SIZE).write_array(&data[..length])?;
        used = capacity.min(used + cmsg_len.next_multiple_of(ALIGNMENT));
    }
    header.msg_controllen = used;
    Ok(())
}
