//! The `ioctl` requests for sockets and interfaces, and the commands for signal-driven I/O.

use std::mem::offset_of;

use libc::*;

use super::Pointer;
use crate::kernel::interfaces::Request;
use crate::kernel::names::{IOCTL_REQUESTS, name_of};
use crate::kernel::sigio::{F_OWNER_PGRP, F_OWNER_PID, Owner};
use crate::kernel::{Kernel, Result, errno, unsupported};

const FIOSETOWN: c_ulong = 0x8901;
const SIOCSPGRP: c_ulong = 0x8902;
const FIOGETOWN: c_ulong = 0x8903;
const SIOCGPGRP: c_ulong = 0x8904;
const SIOCATMARK: c_ulong = 0x8905;
const SIOCGSTAMP: c_ulong = 0x8906;
const SIOCOUTQ: c_ulong = TIOCOUTQ;
const LAST_SOCKET_REQUEST: c_ulong = 0x89ff;

const F_SETSIG: i32 = 10;
const F_GETSIG: i32 = 11;
const F_SETOWN_EX: i32 = 15;
const F_GETOWN_EX: i32 = 16;
pub(in crate::sys) const OWNER_COMMANDS: [i32; 6] =
    [F_SETOWN, F_GETOWN, F_SETSIG, F_GETSIG, F_SETOWN_EX, F_GETOWN_EX];

/// Handles the requests that do not apply to all descriptors.
pub(in crate::sys) fn ioctl(
    kernel: &mut Kernel,
    fd: i32,
    request: c_ulong,
    argument: Pointer,
) -> Result {
    let is_socket = kernel.socket(fd).is_ok_and(|socket| socket.local_address().is_ok());
    match request {
        FIOASYNC => return kernel.set_async(fd, argument.read::<i32>()? != 0),
        SIOCOUTQ | FIOSETOWN..=LAST_SOCKET_REQUEST if !is_socket => return errno(ENOTTY),
        FIOSETOWN | SIOCSPGRP => return set_owner(kernel, fd, argument.read()?),
        FIOGETOWN | SIOCGPGRP => argument.write(fcntl(kernel, fd, F_GETOWN, argument)? as i32)?,
        // There is no urgent data.
        SIOCATMARK => argument.write(0i32)?,
        SIOCOUTQ => argument.write(kernel.queued_output(fd)? as i32)?,
        SIOCOUTQNSD => argument.write(kernel.socket(fd)?.unsent() as i32)?,
        SIOCGIFCONF => list_interfaces(kernel, argument)?,
        SIOCGIFNAME
        | SIOCGIFFLAGS..=SIOCSIFMETRIC
        | SIOCGIFMTU..=SIOCSIFHWADDR
        | SIOCGIFHWADDR
        | SIOCGIFINDEX
        | SIOCGIFTXQLEN
        | SIOCSIFTXQLEN
        | SIOCGIFMAP
        | SIOCETHTOOL => {
            let mut value = argument.read()?;
            kernel.query_interface(request, &mut value)?;
            argument.write(value)?;
        }
        SIOCGSTAMP => return unsupported("the `ioctl` request `SIOCGSTAMP`"),
        _ => {
            return unsupported(format!(
                "the `ioctl` request {}",
                name_of(request, IOCTL_REQUESTS)
            ));
        }
    }
    Ok(0)
}

fn list_interfaces(kernel: &Kernel, list: Pointer) -> Result<()> {
    let mut entries = kernel.list_interfaces();
    let buffer = list.follow(list.offset(offset_of!(ifconf, ifc_ifcu)).read()?);
    if !buffer.is_null() {
        entries.truncate(list.read::<i32>()?.max(0) as usize / size_of::<Request>());
        buffer.write_array(&entries)?;
    }
    list.write(size_of_val(&entries[..]) as i32)
}

/// A negative `id` is that of a process group.
fn set_owner(kernel: &mut Kernel, fd: i32, id: i32) -> Result {
    kernel.set_io_owner(fd, [if id < 0 { F_OWNER_PGRP } else { F_OWNER_PID }, id.wrapping_abs()])
}

/// Handles the [`OWNER_COMMANDS`].
pub(in crate::sys) fn fcntl(
    kernel: &mut Kernel,
    fd: i32,
    command: i32,
    argument: Pointer,
) -> Result {
    let Owner { kind, id, signal, .. } = *kernel.io_owner(fd)?;
    match command {
        F_SETOWN => set_owner(kernel, fd, argument.address() as i32),
        F_GETOWN => Ok((if kind == F_OWNER_PGRP { -id } else { id }) as usize),
        F_SETOWN_EX => kernel.set_io_owner(fd, argument.read()?),
        F_GETOWN_EX => argument.write([kind, id]).map(|()| 0),
        F_SETSIG => kernel.set_io_signal(fd, argument.address() as i32),
        F_GETSIG => Ok(signal as usize),
        _ => unreachable!("a command for owners"),
    }
}
