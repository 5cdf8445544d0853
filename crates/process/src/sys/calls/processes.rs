//! The calls for the identity of processes, and that wait for them.

use libc::*;

use super::{Outcome, Request, signals};
use crate::executable::Failure;
use crate::kernel::signals::SignalInfo;
use crate::kernel::threads::thread_name;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::node;
use crate::sys::pointer::Pointer;
use crate::sys::symbols::USER_ID;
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

/// Returns the id of the one group and the one session that all processes are in.
pub(super) fn first_process(kernel: &mut Kernel) -> Result {
    Ok(kernel.processes.all[0].id)
}

pub(super) fn prctl(kernel: &mut Kernel, operation: i32, argument: Pointer) -> Result<()> {
    match operation {
        PR_SET_VMA => {}
        PR_SET_NAME => kernel.threads.current().name = Some(thread_name(&argument.read_string()?)),
        _ if !kernel.has_guest() => return unsupported("the system call `prctl`"),
        PR_GET_NAME => argument.write(kernel.threads.current().name.unwrap_or_default())?,
        // A kernel may lack the others, so runtimes probe for them.
        _ => return errno(EINVAL),
    }
    Ok(())
}

pub(super) fn wait4(
    kernel: &mut Kernel,
    id: i32,
    status: Pointer,
    flags: i32,
    usage: Pointer,
) -> Result {
    let wanted = (id > 0).then_some(id as u32 as usize);
    let Some(child) = kernel.wait_for_child(wanted, flags)? else { return Ok(0) };
    status.write_optional(match child.failure {
        None => 0,
        Some(Failure::Code(code)) => W_EXITCODE(code.into(), 0),
        Some(Failure::Signal(signal) | Failure::ChildSignal(signal)) => W_EXITCODE(0, signal),
    })?;
    usage.write_optional([0u8; size_of::<rusage>()])?;
    Ok(child.id)
}

pub(super) fn waitid(kernel: &mut Kernel, kind: u32, id: i32, to: Pointer, flags: i32) -> Result {
    let wanted = match kind as idtype_t {
        P_PID => Some(id as u32 as usize),
        P_ALL | P_PGID => None,
        _ => return errno(EINVAL),
    };
    let mut info = SignalInfo::default();
    if let Some(child) = kernel.wait_for_child(wanted, flags as i32)? {
        let (code, status) = match child.failure {
            None => (CLD_EXITED, 0),
            Some(Failure::Code(code)) => (CLD_EXITED, code.into()),
            Some(Failure::Signal(signal) | Failure::ChildSignal(signal)) => (CLD_KILLED, signal),
        };
        info = SignalInfo {
            signal: SIGCHLD,
            code,
            status,
            pid: child.id as i32,
            uid: USER_ID,
            ..info
        };
    }
    to.write_optional(info)?;
    Ok(0)
}
