//! The calls that wait for child processes.

use libc::*;

use crate::kernel::waits::{Change, Children};
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::pointer::Pointer;

const COMMON_OPTIONS: i32 = WNOHANG | WSTOPPED | WCONTINUED | __WALL | __WCLONE | __WNOTHREAD;

pub(super) fn wait4(
    kernel: &mut Kernel,
    id: i32,
    status: Pointer,
    options: i32,
    usage: Pointer,
) -> Result {
    if options & !COMMON_OPTIONS != 0 && kernel.model.checks_arguments() {
        return errno(EINVAL);
    }
    let wanted = match id {
        1.. => Children::One(id as usize),
        -1 => Children::Any,
        _ => in_group(kernel, id.unsigned_abs()),
    };
    let Some((child, change)) = wait(kernel, wanted, options | WEXITED, usage)? else {
        return Ok(0);
    };
    status.write_optional(change.status()).map(|()| child)
}

pub(super) fn waitid(
    kernel: &mut Kernel,
    kind: idtype_t,
    id: i32,
    info: Pointer,
    options: i32,
    usage: Pointer,
) -> Result<()> {
    let is_valid = options & !(COMMON_OPTIONS | WEXITED | WNOWAIT) == 0
        && options & (WEXITED | WSTOPPED | WCONTINUED) != 0;
    let wanted = match kind {
        _ if !is_valid && kernel.model.checks_arguments() => return errno(EINVAL),
        P_ALL => Children::Any,
        P_PID if id > 0 => Children::One(id as usize),
        P_PGID if id >= 0 => in_group(kernel, id as u32),
        P_PIDFD if kernel.model.has_process_groups() => Children::One(kernel.watched_process(id)?),
        _ => return errno(EINVAL),
    };
    let mode = if kind == P_PIDFD && kernel.flags(id)? & O_NONBLOCK != 0 { WNOHANG } else { 0 };
    match wait(kernel, wanted, options | mode, usage)? {
        None if options & WNOHANG == 0 => errno(EAGAIN),
        found => {
            info.write_optional(found.map(|(child, change)| change.info(child)).unwrap_or_default())
        }
    }
}

fn in_group(kernel: &mut Kernel, group: u32) -> Children {
    match group {
        _ if !kernel.model.has_process_groups() => Children::Any,
        0 => Children::InGroup(kernel.process().group),
        _ => Children::InGroup(group as usize),
    }
}

fn wait(
    kernel: &mut Kernel,
    wanted: Children,
    mut options: i32,
    usage: Pointer,
) -> Result<Option<(usize, Change)>> {
    if !kernel.model.has_process_groups() {
        options |= WEXITED | __WALL;
    } else if options & __WNOTHREAD != 0 && kernel.threads.has_siblings() {
        return unsupported("`__WNOTHREAD`");
    }
    let found = kernel.wait_for_child(wanted, options)?;
    if found.is_some() {
        usage.write_optional([0u8; size_of::<rusage>()])?;
    }
    Ok(found)
}
