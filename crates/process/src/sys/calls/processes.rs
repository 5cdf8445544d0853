//! The calls for the identity of processes, and their groups.

use libc::*;

use super::descriptors::opened;
use super::{Outcome, Request, signals};
use crate::executable::Failure;
use crate::kernel::watches::Watch;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::node;
use crate::wire::ExitReason;

pub(super) fn refuse_child(_: &mut Kernel) -> Result {
    unsupported("a child process")
}

pub(super) fn exit(_: &Request) -> Outcome {
    node::exit_thread()
}

pub(super) fn exit_group(_: &Request, code: i32) -> Outcome {
    match code as u8 {
        0 => node::end(ExitReason::Exited),
        code => signals::fail(Failure::Code(code)),
    }
}

pub(super) fn set_tid_address(kernel: &mut Kernel, address: usize) -> Result {
    kernel.threads.current().registers.clear_tid = address;
    gettid(kernel)
}

pub(super) fn getpid(kernel: &mut Kernel) -> Result {
    Ok(kernel.process().id)
}

pub(super) fn gettid(kernel: &mut Kernel) -> Result {
    Ok(kernel.threads.current().id)
}

pub(super) fn getppid(kernel: &mut Kernel) -> Result {
    Ok(kernel.process().parent)
}

/// Returns the id of the one group and the one session of a kernel that has no others.
pub(super) fn first_process(kernel: &mut Kernel) -> Result {
    Ok(kernel.processes.all[0].id)
}

pub(super) fn getpgrp(kernel: &mut Kernel) -> Result {
    Ok(kernel.process().group)
}

pub(super) fn getpgid(kernel: &mut Kernel, id: i32) -> Result {
    Ok(kernel.member(id)?.group)
}

pub(super) fn getsid(kernel: &mut Kernel, id: i32) -> Result {
    Ok(kernel.member(id)?.session)
}

pub(super) fn setpgid(kernel: &mut Kernel, id: i32, group: i32) -> Result<()> {
    kernel.join_group(id, group)
}

pub(super) fn setsid(kernel: &mut Kernel) -> Result {
    kernel.start_session()
}

pub(in crate::sys) fn pidfd_open(kernel: &mut Kernel, id: i32, flags: i32) -> Result {
    if id <= 0 || flags & !O_NONBLOCK != 0 {
        return errno(EINVAL);
    }
    let watch = Watch::Process(kernel.member(id)?.id);
    let fd = kernel.open_watch(watch, flags);
    opened(kernel, fd, O_CLOEXEC)
}

pub(super) fn personality(_: &mut Kernel, persona: i32) -> Result {
    if matches!(persona, -1 | 0) { Ok(0) } else { unsupported("a change of `personality`") }
}
