//! The calls for signals, and the signal handlers of a linked program.

use libc::*;

use super::descriptors::opened;
use super::time::{TIMESPEC, read_duration};
use super::{Outcome, Request};
use crate::executable::Failure;
use crate::kernel::signals::{Delivery, SignalInfo, SignalSet, Target};
use crate::kernel::threads::Wait;
use crate::kernel::watches::Watch;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::node;
use crate::sys::pointer::Pointer;
use crate::wire::ExitReason;

pub(super) fn rt_sigaction(
    kernel: &mut Kernel,
    signal: i32,
    new: Pointer,
    old: Pointer,
) -> Result<()> {
    if signal == SIGPIPE && kernel.inherits_ignored_sigpipe() {
        if kernel.model.has_signal_details() {
            kernel.set_action(signal, new.read_optional()?)?;
        } else if new.read_optional()? == Some(SIG_DFL) {
            return unsupported("the default action of `SIGPIPE`");
        }
        return old.write_optional([SIG_IGN, 0, 0, 0]);
    }
    old.write_optional(kernel.set_action(signal, new.read_optional()?)?)
}

pub(super) fn rt_sigprocmask(
    kernel: &mut Kernel,
    how: i32,
    set: Pointer,
    previous: Pointer,
) -> Result<()> {
    let old = kernel.threads.current().signals.mask;
    kernel.set_mask(match (set.read_optional::<SignalSet>()?, how) {
        (None, _) => old,
        (Some(set), SIG_BLOCK) => old | set,
        (Some(set), SIG_UNBLOCK) => old & !set,
        (Some(set), SIG_SETMASK) => set,
        (Some(_), _) => return errno(EINVAL),
    });
    previous.write_optional(old)
}

pub(super) fn rt_sigpending(kernel: &mut Kernel, set: Pointer) -> Result<()> {
    let mask = kernel.threads.current().signals.mask;
    let reported = if kernel.model.routes_signals() { mask } else { SignalSet::MAX };
    set.write(kernel.pending_signals() & reported)
}

pub(super) fn rt_sigsuspend(kernel: &mut Kernel, mask: Pointer) -> Result<()> {
    mask_call(kernel, mask)?;
    pause(kernel)
}

pub(super) fn pause(kernel: &mut Kernel) -> Result<()> {
    kernel.wait(Wait::Time, None)
}

pub(super) fn rt_sigtimedwait(
    kernel: &mut Kernel,
    set: Pointer,
    dest: Pointer,
    timeout: Pointer,
) -> Result {
    let info = kernel.await_signal(set.read()?, read_duration(timeout, TIMESPEC)?)?;
    dest.write_optional(info).map(|()| info.signal as usize)
}

pub(super) fn sigaltstack(kernel: &mut Kernel, new: Pointer, old: Pointer) -> Result<()> {
    exchange_stack(kernel, new, old, 0)
}

/// Handles `sigaltstack` for a thread that has this stack pointer.
pub(in crate::sys) fn exchange_stack(
    kernel: &mut Kernel,
    new: Pointer,
    old: Pointer,
    stack_pointer: usize,
) -> Result<()> {
    const SS_AUTODISARM: i32 = 1 << 31;
    let has_details = kernel.model.has_signal_details();
    let stack = &mut kernel.threads.current().signals.stack;
    let new = new.read_optional::<stack_t>()?;
    let is_in_use =
        has_details && stack.as_ref().is_some_and(|stack| stack.contains(&stack_pointer));
    match new.filter(|_| has_details).map(|new| (new.ss_flags, new.ss_size)) {
        Some(_) if is_in_use => return errno(EPERM),
        Some((0 | SS_ONSTACK, 0..MINSIGSTKSZ)) => return errno(ENOMEM),
        None | Some((0 | SS_ONSTACK | SS_DISABLE, _)) => {}
        Some((SS_AUTODISARM, _)) => return unsupported("`SS_AUTODISARM`"),
        Some(_) => return errno(EINVAL),
    }
    old.write_optional(stack_t {
        ss_sp: stack.as_ref().map_or(0, |stack| stack.start) as _,
        ss_flags: if is_in_use {
            SS_ONSTACK
        } else if stack.is_some() {
            0
        } else {
            SS_DISABLE
        },
        ss_size: stack.as_ref().map_or(0, |stack| stack.len()),
    })?;
    if let Some(stack_t { ss_sp, ss_flags, ss_size }) = new {
        let start = ss_sp as usize;
        *stack = (ss_flags != SS_DISABLE).then(|| start..start.saturating_add(ss_size));
    }
    Ok(())
}

pub(super) fn kill(kernel: &mut Kernel, target: i32, signal: i32) -> Result {
    kernel.kill(target, signal)
}

pub(super) fn tkill(kernel: &mut Kernel, thread: u32, signal: i32) -> Result {
    kernel.kill_thread(thread as usize, signal)
}

pub(super) fn tgkill(kernel: &mut Kernel, process: u32, thread: u32, signal: i32) -> Result {
    if kernel.model.has_signal_details() {
        thread_of(kernel, process, thread)?;
    }
    // Go preempts with this signal. Its target is in a system call, where Go would ignore it.
    if signal == SIGURG && kernel.process().is_go { Ok(0) } else { tkill(kernel, thread, signal) }
}

pub(super) fn tgkill_or_abort(
    request: &Request,
    _process: u32,
    thread: u32,
    signal: i32,
) -> Outcome {
    if signal == SIGABRT {
        node::end(ExitReason::Failed("the process aborted".into()))
    }
    request.attempt(&|kernel| tkill(kernel, thread, signal))
}

fn thread_of(kernel: &mut Kernel, process: u32, thread: u32) -> Result<Target> {
    if process as i32 <= 0 || thread as i32 <= 0 {
        return errno(EINVAL);
    }
    let thread = kernel.named_thread(thread as usize)?;
    if thread.process == process as usize { Ok(Target::Thread(thread.id)) } else { errno(ESRCH) }
}

pub(super) fn rt_sigqueueinfo(
    kernel: &mut Kernel,
    process: u32,
    signal: i32,
    info: Pointer,
) -> Result {
    queue(kernel, Target::Process(process as usize), signal, info)
}

pub(super) fn rt_tgsigqueueinfo(
    kernel: &mut Kernel,
    process: u32,
    thread: u32,
    signal: i32,
    info: Pointer,
) -> Result {
    thread_of(kernel, process, thread).and_then(|target| queue(kernel, target, signal, info))
}

fn queue(kernel: &mut Kernel, target: Target, signal: i32, info: Pointer) -> Result {
    let info = SignalInfo { signal, ..info.read()? };
    // Only to itself may a thread pose as the kernel or as `kill`.
    let me = kernel.threads.current().id;
    if (info.code >= 0 || info.code == SI_TKILL)
        && !matches!(target, Target::Thread(id) | Target::Process(id) if id == me)
    {
        return errno(EPERM);
    }
    kernel.send_own_signal(target, info)
}

pub(super) fn pidfd_send_signal(
    kernel: &mut Kernel,
    fd: i32,
    signal: i32,
    info: Pointer,
    flags: u32,
) -> Result {
    if flags != 0 {
        return errno(EINVAL);
    }
    kernel.flags(fd)?;
    if kernel.status((fd, ""), AT_EMPTY_PATH)?.mode() & S_IFMT == S_IFDIR {
        return unsupported("`pidfd_send_signal` with a directory of /proc");
    }
    let id = kernel.watched_process(fd)?;
    match info.read_optional::<i32>()? {
        None => kernel.kill(id as i32, signal),
        Some(other) if other != signal => errno(EINVAL),
        Some(_) => queue(kernel, Target::Process(id), signal, info),
    }
}

pub(super) fn signalfd(kernel: &mut Kernel, fd: i32, set: Pointer, size: usize) -> Result {
    signalfd4(kernel, fd, set, size, 0)
}

pub(super) fn signalfd4(
    kernel: &mut Kernel,
    fd: i32,
    set: Pointer,
    size: usize,
    flags: i32,
) -> Result {
    if size != size_of::<SignalSet>() || flags & !(SFD_CLOEXEC | SFD_NONBLOCK) != 0 {
        return errno(EINVAL);
    }
    if fd != -1 {
        return kernel.set_watched_signals(fd, set.read()?).map(|()| fd as usize);
    }
    kernel.require_descriptors(0, 1)?;
    let fd = kernel.open_watch(Watch::Signals(set.read()?), flags);
    opened(kernel, fd, flags)
}

/// Applies a mask, unless the pointer is null, to the current call.
pub(super) fn mask_call(kernel: &mut Kernel, mask: Pointer) -> Result<()> {
    if let Some(mask) = mask.read_optional()? {
        kernel.set_mask_for_call(mask);
    }
    Ok(())
}

/// Passes on the result of a write with the `flags` of `send`, and sends `SIGPIPE` if it is due.
pub(super) fn raise_sigpipe(kernel: &mut Kernel, result: Result, flags: i32) -> Result {
    if matches!(result, Err(Stop::Errno(EPIPE)))
        && flags & MSG_NOSIGNAL == 0
        && kernel.raises_sigpipe()
        && !kernel.inherits_ignored_sigpipe()
    {
        let thread = kernel.threads.current().id;
        let info = kernel.own_signal(SIGPIPE, SI_USER);
        kernel.send_signal(Target::Thread(thread), info);
    }
    result
}

/// Runs the handlers that are due on the current stack. Returns whether all have `SA_RESTART`.
pub(in crate::sys) fn run_handlers() -> bool {
    type Handler = unsafe extern "C" fn(c_int, *mut SignalInfo, *mut ucontext_t);
    let mut restarts = true;
    while let Some(Delivery { mut info, action, mask }) = node::with_kernel(Kernel::take_signal) {
        if action.handler == SIG_DFL {
            fail(Failure::Signal(info.signal));
        }
        // SAFETY: the program has registered this function (invariant 3). One that takes only the
        // signal ignores the other arguments, and all zeros is a valid `ucontext_t`.
        unsafe {
            let handler = std::mem::transmute::<usize, Handler>(action.handler);
            handler(info.signal, &mut info, &mut std::mem::zeroed());
        }
        node::with_kernel(|kernel| kernel.set_mask(mask));
        restarts &= action.has(SA_RESTART);
    }
    restarts
}

/// Ends a linked program.
pub(super) fn fail(failure: Failure) -> ! {
    if node::inspect_kernel(|kernel| kernel.is_shutdown(failure)) == Some(true) {
        node::end(ExitReason::Exited)
    }
    node::end(ExitReason::Failed(format!("the process {failure}")))
}
