//! Decodes `setsockopt` and `getsockopt`.

use libc::*;

use super::{Pointer, write_truncated};
use crate::kernel::options::check_supported;
use crate::kernel::sockets::Domain;
use crate::kernel::threads::PID;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::calls::time::{TIMEVAL, read_duration, split_micros};
use crate::sys::symbols::USER_ID;

fn read_value<T: Copy>(value: Pointer, size: usize) -> Result<T> {
    if size < size_of::<T>() { errno(EINVAL) } else { value.read() }
}

pub(in crate::sys) fn setsockopt(
    kernel: &mut Kernel,
    fd: i32,
    level: i32,
    name: i32,
    value: Pointer,
    size: i32,
) -> Result {
    let option = (level, name);
    let size = size.max(0) as usize;
    let is_guest = kernel.has_guest();
    let model = kernel.model;
    let socket = kernel.socket(fd)?;
    let timeout = || -> Result<_> {
        read_value::<timeval>(value, size)?;
        Ok(read_duration(value, TIMEVAL)?.filter(|micros| *micros > 0))
    };
    match option {
        (SOL_SOCKET, SO_REUSEPORT) if is_guest => {
            socket.set_reuse_port(value.read_optional()?.unwrap_or(0))
        }
        // Runtimes set these on every UDP socket. Sending to such an address stays unsupported.
        (SOL_SOCKET, SO_BROADCAST) | (SOL_IP, IP_MULTICAST_ALL) if is_guest => {}
        (SOL_SOCKET, SO_RCVTIMEO) => socket.receive_timeout = timeout()?,
        (SOL_SOCKET, SO_SNDTIMEO) => socket.send_timeout = timeout()?,
        (SOL_SOCKET, SO_LINGER) => {
            let linger { l_onoff, l_linger } = read_value(value, size)?;
            // `close` would wait for acknowledgements, which a node does not see.
            if l_onoff != 0 && l_linger != 0 && model.checks_socket_options() {
                return unsupported("`SO_LINGER` with a timeout other than 0");
            }
            socket.resets_on_close = l_onoff != 0 && l_linger == 0 && socket.domain != Domain::Unix;
        }
        (SOL_IP, _) if size < size_of::<c_int>() => {
            return kernel.set_option(fd, option, read_value(value, size).unwrap_or(0u8).into());
        }
        _ => {
            // An unsupported option may have a shorter value, such as a name.
            check_supported(option)?;
            return kernel.set_option(fd, option, read_value(value, size)?);
        }
    }
    Ok(0)
}

pub(in crate::sys) fn getsockopt(
    kernel: &mut Kernel,
    fd: i32,
    level: i32,
    name: i32,
    to: Pointer,
    size: Pointer,
) -> Result<()> {
    let option = (level, name);
    if option == (SOL_SOCKET, SO_REUSEPORT) && kernel.has_guest() {
        return errno(ENOPROTOOPT);
    }
    let model = kernel.model;
    let socket = kernel.socket(fd)?;
    let timeout = |micros: Option<u64>| {
        split_micros(micros.unwrap_or(0), TIMEVAL).map(u64::to_ne_bytes).concat()
    };
    let value = match option {
        (SOL_SOCKET, SO_RCVTIMEO) => timeout(socket.receive_timeout),
        (SOL_SOCKET, SO_SNDTIMEO) => timeout(socket.send_timeout),
        (SOL_SOCKET, SO_LINGER) => {
            [socket.resets_on_close.into(), 0].map(c_int::to_ne_bytes).concat()
        }
        (SOL_SOCKET, SO_PEERCRED)
            if socket.domain == Domain::Unix && socket.peer_address().is_ok() =>
        {
            let pid = if model.reports_settings() { socket.peer_pid } else { PID };
            [pid as u32, USER_ID, USER_ID].map(u32::to_ne_bytes).concat()
        }
        _ => kernel.option(fd, option)?.to_ne_bytes().to_vec(),
    };
    write_truncated(&value, to, size)
}
