//! Decodes `sendmsg`, `recvmsg` and their batched forms.

use std::mem::offset_of;

use libc::*;

use super::{Pointer, gather, read_address, scatter, write_address};
use crate::kernel::control::ControlMessage;
use crate::kernel::sockets::Received;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};

const HEADER_SIZE: usize = size_of::<cmsghdr>();
const ALIGNMENT: usize = align_of::<cmsghdr>();

pub(super) fn send(kernel: &mut Kernel, fd: i32, header: Pointer, flags: i32) -> Result {
    let Some(header) = header.read::<msghdr>() else { return errno(EFAULT) };
    let has_name = !header.msg_name.is_null() && header.msg_namelen != 0;
    let to =
        has_name.then(|| read_address(header.msg_name as usize, header.msg_namelen)).transpose()?;
    let bytes = gather(header.msg_iov as usize, header.msg_iovlen);
    kernel.send(fd, &bytes, to, &read_control(&header)?, flags)
}

pub(super) fn receive(kernel: &mut Kernel, fd: i32, ptr: Pointer, flags: i32) -> Result {
    let Some(mut header) = ptr.read::<msghdr>() else { return errno(EFAULT) };
    let msghdr { msg_iov, msg_iovlen, .. } = header;
    let read = |buffer: &mut [u8]| {
        let Received { length, from, control } = kernel.receive(fd, buffer, flags)?;
        write_address(from, header.msg_name as usize, &raw mut header.msg_namelen as usize);
        header.msg_flags = if length > buffer.len() { MSG_TRUNC } else { 0 };
        write_control(&control, &mut header);
        Ok(length)
    };
    let length = scatter(msg_iov as usize, msg_iovlen, read)?;
    ptr.write(header);
    Ok(length)
}

/// Applies `send` or `receive` to an array of `mmsghdr`, and returns the number of messages.
pub(super) fn batch(
    kernel: &mut Kernel,
    [fd, headers, count, flags, ..]: [usize; 6],
    transfer: fn(&mut Kernel, i32, Pointer, i32) -> Result,
) -> Result {
    if !kernel.socket(fd as i32)?.is_udp() {
        return unsupported("`sendmmsg` or `recvmmsg` on a stream");
    }
    let count = (count as u32).min(UIO_MAXIOV as u32) as usize;
    let flags = flags as i32;
    // A call that has blocked continues after the messages that it has transferred.
    for index in kernel.threads.current().call.written..count {
        let header = headers + index * size_of::<mmsghdr>();
        let mode = if index > 0 && flags & MSG_WAITFORONE != 0 { MSG_DONTWAIT } else { 0 };
        match transfer(kernel, fd as i32, Pointer(header), flags & !MSG_WAITFORONE | mode) {
            Err(Stop::Errno(_)) if index > 0 => return Ok(index),
            length => Pointer(header + offset_of!(mmsghdr, msg_len)).write(length? as c_uint),
        }
        // The next message has a timeout of its own, which is zero with `MSG_WAITFORONE`.
        let call = &mut kernel.threads.current().call;
        *call = Default::default();
        call.written = index + 1;
    }
    Ok(count)
}

fn read_control(header: &msghdr) -> Result<Vec<ControlMessage>> {
    let mut messages = Vec::new();
    let mut offset = 0;
    while offset + HEADER_SIZE <= header.msg_controllen {
        let start = header.msg_control as usize + offset;
        let Some(next) = Pointer(start).read::<cmsghdr>() else { return errno(EFAULT) };
        if !(HEADER_SIZE..=header.msg_controllen - offset).contains(&next.cmsg_len) {
            return errno(EINVAL);
        }
        let data = Pointer(start + HEADER_SIZE).slice(next.cmsg_len - HEADER_SIZE).to_vec();
        messages.push(ControlMessage { kind: (next.cmsg_level, next.cmsg_type), data });
        offset += next.cmsg_len.next_multiple_of(ALIGNMENT);
    }
    Ok(messages)
}

/// Writes as much of the messages as fits, and updates the header's length and flags.
fn write_control(messages: &[ControlMessage], header: &mut msghdr) {
    let capacity = if header.msg_control.is_null() { 0 } else { header.msg_controllen };
    let mut used = 0;
    for &ControlMessage { kind: (cmsg_level, cmsg_type), ref data } in messages {
        let cmsg_len = (HEADER_SIZE + data.len()).min(capacity - used);
        if cmsg_len < HEADER_SIZE + data.len() {
            header.msg_flags |= MSG_CTRUNC;
        }
        let Some(length) = cmsg_len.checked_sub(HEADER_SIZE) else { break };
        let start = header.msg_control as usize + used;
        Pointer(start).write(cmsghdr { cmsg_len, cmsg_level, cmsg_type });
        Pointer(start + HEADER_SIZE).slice_mut(length).copy_from_slice(&data[..length]);
        used = capacity.min(used + cmsg_len.next_multiple_of(ALIGNMENT));
    }
    header.msg_controllen = used;
}
