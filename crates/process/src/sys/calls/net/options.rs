//! Decodes `setsockopt` and `getsockopt`.

use libc::*;

use super::{Pointer, write_truncated};
use crate::kernel::options::{OptionId, check_supported};
use crate::kernel::sockets::Domain;
use crate::kernel::threads::PID;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::settings::Model;
use crate::sys::calls::{read_duration, split_micros};
use crate::sys::symbols::USER_ID;

fn read_value<T: Copy>(value: Pointer, size: usize) -> Result<T> {
    if size < size_of::<T>() { errno(EINVAL) } else { value.read().ok_or(Stop::Errno(EFAULT)) }
}

pub(super) fn set(
    kernel: &mut Kernel,
    fd: i32,
    option: OptionId,
    value: Pointer,
    size: usize,
) -> Result {
    let model = kernel.model;
    let socket = kernel.socket(fd)?;
    let timeout = || {
        read_value::<timeval>(value, size)
            .map(|_| read_duration(value.0, 1).filter(|micros| *micros > 0))
    };
    match option {
        (SOL_SOCKET, SO_RCVTIMEO) => socket.receive_timeout = timeout()?,
        (SOL_SOCKET, SO_SNDTIMEO) => socket.send_timeout = timeout()?,
        (SOL_SOCKET, SO_LINGER) => {
            let linger { l_onoff, l_linger } = read_value(value, size)?;
            // `close` would wait for acknowledgements, which a node does not see.
            if l_onoff != 0 && l_linger != 0 && model != Model::V1 {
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

pub(super) fn get(
    kernel: &mut Kernel,
    fd: i32,
    option: OptionId,
    to: Pointer,
    size: Pointer,
) -> Result {
    let model = kernel.model;
    let socket = kernel.socket(fd)?;
    let timeout =
        |micros: Option<u64>| split_micros(micros.unwrap_or(0), 1).map(u64::to_ne_bytes).concat();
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
    write_truncated(&value, to, size);
    Ok(0)
}
