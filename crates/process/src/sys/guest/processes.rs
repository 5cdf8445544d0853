//! Decodes the calls that start and end a guest's threads and processes, or use its registers.

use libc::*;

use super::spaces;
use super::traps::{self, Context};
use crate::executable::Failure;
use crate::kernel::names::{flag_names, names};
use crate::kernel::signals::check_signal;
use crate::kernel::{Kernel, Result, Stop, unsupported};
use crate::sys::calls::{Outcome, exchange_stack, pidfd_open, reconciled, release_robust_locks};
use crate::sys::node;
use crate::sys::pointer::Pointer;

const THREAD: i32 = CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD;
const FORK: i32 = 0;
const VFORK: i32 = CLONE_VM | CLONE_VFORK;
/// The flags that may be added to each of those.
const OPTIONS: i32 = CSIGNAL
    | CLONE_PIDFD
    | CLONE_SETTLS
    | CLONE_PARENT_SETTID
    | CLONE_CHILD_SETTID
    | CLONE_CHILD_CLEARTID
    | CLONE_SYSVSEM
    | CLONE_DETACHED;
/// The bits of the signal that the parent gets.
const CSIGNAL: i32 = 0xff;
#[rustfmt::skip]
const FLAG_NAMES: &[(i32, &str)] = names![
    CLONE_VM, CLONE_FS, CLONE_FILES, CLONE_SIGHAND, CLONE_PIDFD, CLONE_PTRACE, CLONE_VFORK,
    CLONE_PARENT, CLONE_THREAD, CLONE_UNTRACED, CLONE_IO, CLONE_NEWNS, CLONE_NEWCGROUP,
    CLONE_NEWUTS, CLONE_NEWIPC, CLONE_NEWUSER, CLONE_NEWPID, CLONE_NEWNET,
];
const ARCH_SET_FS: i32 = 0x1002;
const ARCH_GET_FS: i32 = 0x1003;

pub(in crate::sys) fn fork(parent: &mut Context<'_>) -> Outcome {
    clone(parent, FORK | SIGCHLD, 0, 0, 0, 0)
}

pub(in crate::sys) fn vfork(parent: &mut Context<'_>) -> Outcome {
    clone(parent, VFORK | SIGCHLD, 0, 0, 0, 0)
}

pub(in crate::sys) fn clone(
    parent: &mut Context<'_>,
    flags: i32,
    stack: usize,
    parent_tid: usize,
    child_tid: usize,
    tls: usize,
) -> Outcome {
    let with = |flag, value| (flags & flag != 0).then_some(value);
    let mut frame = *parent.frame;
    frame[REG_RAX] = 0;
    if stack != 0 {
        frame[REG_RSP] = stack;
    }
    let child = Context { frame: &mut frame, tls: with(CLONE_SETTLS, tls).unwrap_or(parent.tls) };
    let id = node::call(|kernel| {
        kernel.check_task_limit()?;
        if flags & CLONE_PIDFD != 0 && flags & (CLONE_THREAD | CLONE_PARENT_SETTID) != 0 {
            return Err(Stop::Errno(EINVAL));
        }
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
            other => {
                return unsupported(format!("`clone` with {}", flag_names(other, FLAG_NAMES)));
            }
        };
        kernel.fork(registers, space)
    })?;
    node::with_kernel(|kernel| finish_clone(kernel, id, flags, Pointer::guest(parent_tid)))?;
    // Linux ignores a bad address here.
    let _ = Pointer::guest(with(CLONE_PARENT_SETTID, parent_tid).unwrap_or(0)).write(id as i32);
    if flags & CLONE_VFORK == 0 { Ok(id) } else { node::call(|kernel| kernel.await_vfork(id)) }
}

fn finish_clone(kernel: &mut Kernel, id: usize, flags: i32, pidfd: Pointer) -> Result<()> {
    if kernel.model.has_task_settings() {
        kernel.named_thread(id)?.name = kernel.threads.current().name;
    }
    if let Some(child) = kernel.processes.find(id)
        && check_signal(flags & CSIGNAL).is_ok()
    {
        child.ties.exit_signal = flags & CSIGNAL;
    }
    if flags & CLONE_PIDFD != 0 {
        pidfd.write(pidfd_open(kernel, id as i32, 0)? as i32)?;
    }
    Ok(())
}

/// Ends the current process.
pub(super) fn exit(failure: Option<Failure>) -> ! {
    let crash = node::with_kernel(|kernel| kernel.child_crash(failure?));
    if crash.is_some() || node::with_kernel(Kernel::is_first_process) {
        node::end(node::with_kernel(|kernel| {
            reconciled(kernel, |kernel| kernel.end_guest(crash.or(failure)))
        }));
    }
    node::with_kernel(|kernel| release_robust_locks(kernel, Pointer::guest(0), true));
    node::with_kernel(|kernel| reconciled(kernel, |kernel| kernel.end_child(failure)));
    node::exit_thread()
}

pub(in crate::sys) fn exit_thread(context: &mut Context<'_>, code: i32) -> Outcome {
    if node::with_kernel(|kernel| kernel.threads.has_siblings()) {
        node::with_kernel(Kernel::leave_children);
        node::exit_thread()
    }
    exit_group(context, code)
}

pub(in crate::sys) fn exit_group(_: &mut Context<'_>, code: i32) -> Outcome {
    exit((code as u8 != 0).then_some(Failure::Code(code as u8)))
}

pub(in crate::sys) fn rt_sigreturn(context: &mut Context<'_>) -> Outcome {
    let Ok(mask) = context.frame.leave_handler() else { exit(Some(Failure::Signal(SIGSEGV))) };
    node::with_kernel(|kernel| kernel.set_mask(mask));
    Ok(context.frame[REG_RAX])
}

pub(in crate::sys) fn sigaltstack(
    context: &mut Context<'_>,
    new: Pointer,
    old: Pointer,
) -> Outcome {
    node::call(|kernel| exchange_stack(kernel, new, old, context.frame[REG_RSP])).map(|()| 0)
}

pub(in crate::sys) fn arch_prctl(
    context: &mut Context<'_>,
    operation: i32,
    argument: Pointer,
) -> Outcome {
    match operation {
        ARCH_SET_FS if argument.address() < super::END => context.tls = argument.address(),
        ARCH_GET_FS => argument.write(context.tls)?,
        _ => return Err(EINVAL),
    }
    Ok(0)
}
