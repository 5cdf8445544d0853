//! `flock`, and the `fcntl` commands for byte-range locks.

use libc::*;

use crate::kernel::locks::{Owner, RangeLock};
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::pointer::Pointer;

pub(super) fn flock(kernel: &mut Kernel, fd: i32, operation: i32) -> Result {
    kernel.lock(fd, operation)
}

pub(super) fn lock_range(kernel: &mut Kernel, fd: i32, command: i32, argument: Pointer) -> Result {
    let mut lock = argument.read::<flock>()?;
    let is_of_process = matches!(command, F_GETLK | F_SETLK | F_SETLKW);
    if is_of_process && kernel.has_guest() && !kernel.model.has_lock_owners() {
        kernel.claim_process_locks()?;
    }
    if is_of_process && !kernel.model.has_process_locks() {
        if command == F_GETLK {
            argument.write(F_UNLCK as c_short)?;
        }
        return Ok(0);
    }
    let owner =
        if is_of_process { kernel.process_owner() } else { kernel.description_owner(fd)? };
    let l_pid = if is_of_process { 0 } else { lock.l_pid };
    let request = kernel.range_request(fd, &flock { l_pid, ..lock })?;
    match (command, request.kind) {
        (F_GETLK, F_UNLCK) => return errno(EINVAL),
        // The result depends on the version of Linux.
        (F_OFD_GETLK, F_UNLCK) => return unsupported("`F_OFD_GETLK` with `F_UNLCK`"),
        (F_GETLK | F_OFD_GETLK, _) => {}
        _ => {
            return kernel.lock_range(
                fd,
                owner,
                request,
                matches!(command, F_SETLKW | F_OFD_SETLKW),
            );
        }
    }
    match kernel.range_conflict(fd, owner, &request)? {
        Some((holder, RangeLock { kind, bytes })) => {
            lock = flock {
                l_type: kind as _,
                l_whence: SEEK_SET as _,
                l_start: bytes.start as _,
                l_len: if bytes.end == u64::MAX { 0 } else { (bytes.end - bytes.start) as _ },
                l_pid: if let Owner::Process(id) = holder { id as _ } else { -1 },
            };
        }
        None => lock.l_type = F_UNLCK as _,
    }
    argument.write(lock)?;
    Ok(0)
}
