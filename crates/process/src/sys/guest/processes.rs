//! Decodes the calls that start, end and wait for a guest's threads and processes.

use libc::*;

use super::spaces;
use super::traps::{self, Context};
use crate::executable::Failure;
use crate::kernel::signals::SignalInfo;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::calls::reconciled;
use crate::sys::memory::Pointer;
use crate::sys::node;
use crate::sys::symbols::USER_ID;

const THREAD: i32 = CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD;
pub(super) const FORK: i32 = SIGCHLD;
pub(super) const VFORK: i32 = CLONE_VM | CLONE_VFORK | SIGCHLD;
/// The flags that may be added to each of those.
const OPTIONS: i32 = CLONE_SETTLS
    | CLONE_PARENT_SETTID
    | CLONE_CHILD_SETTID
    | CLONE_CHILD_CLEARTID
    | CLONE_SYSVSEM
    | CLONE_DETACHED;

pub(super) fn handle_clone(
    parent: &Context<'_>,
    [flags, stack, parent_tid, child_tid, tls, _]: [usize; 6],
) -> std::result::Result<usize, i32> {
    let flags = flags as i32;
    let with = |flag, value| (flags & flag != 0).then_some(value);
    let mut frame = *parent.frame;
    frame[REG_RAX] = 0;
    if stack != 0 {
        frame[REG_RSP] = stack;
    }
    let child = Context { frame: &mut frame, tls: with(CLONE_SETTLS, tls).unwrap_or(parent.tls) };
    let id = node::call(|kernel| {
        let set_tid = with(CLONE_CHILD_SETTID, child_tid).unwrap_or(0);
        let mut registers = traps::new_thread(kernel, &child, set_tid)?;
        registers.clear_tid = with(CLONE_CHILD_CLEARTID, child_tid).unwrap_or(0);
        let space = match flags & !OPTIONS {
            THREAD => return Ok(kernel.threads.spawn(registers)),
            VFORK => kernel.process().space,
            FORK => {
                let space = kernel.processes.new_space();
                spaces::copy_current(space)?;
                space
            }
            _ => return unsupported(format!("`clone` with the flags {flags:#x}")),
        };
        kernel.fork(registers, space)
    })?;
    Pointer(with(CLONE_PARENT_SETTID, parent_tid).unwrap_or(0)).write(id as i32);
    if flags & CLONE_VFORK == 0 { Ok(id) } else { node::call(|kernel| kernel.await_vfork(id)) }
}

/// Ends the current process.
pub(super) fn exit(failure: Option<Failure>) -> ! {
    let crash = node::with_kernel(|kernel| kernel.child_crash(failure?));
    if crash.is_some() || node::with_kernel(Kernel::is_first_process) {
        node::end(node::with_kernel(|kernel| {
            reconciled(kernel, |kernel| kernel.end_guest(crash.or(failure)))
        }));
    }
    node::with_kernel(|kernel| reconciled(kernel, |kernel| kernel.end_child(failure)));
    node::exit_thread()
}

pub(super) fn handle_wait4(
    kernel: &mut Kernel,
    [id, status, flags, usage, ..]: [usize; 6],
) -> Result {
    let wanted = (id as i32 > 0).then_some(id as u32 as usize);
    let Some(child) = kernel.wait_for_child(wanted, flags as i32)? else { return Ok(0) };
    Pointer(status).write(match child.failure {
        None => 0,
        Some(Failure::Code(code)) => W_EXITCODE(code.into(), 0),
        Some(Failure::Signal(signal) | Failure::ChildSignal(signal)) => W_EXITCODE(0, signal),
    });
    Pointer(usage).fill(|_: &mut rusage| {});
    Ok(child.id)
}

pub(super) fn handle_waitid(kernel: &mut Kernel, [kind, id, to, flags, ..]: [usize; 6]) -> Result {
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
    Pointer(to).write(info);
    Ok(0)
}
