//! Decodes the system calls for signals, and runs the handlers of a linked program.

use libc::*;

use super::{Pointer, net, read_duration, split_micros};
use crate::executable::Failure;
use crate::kernel::signals::{Delivery, ERESTARTSYS, SignalInfo, SignalSet};
use crate::kernel::threads::Wait;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::node;
use crate::wire::ExitReason;

const NANOS_PER_MICRO: u64 = 1000;

pub(super) fn dispatch(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    let [a, b, c, d, e, _] = arguments;
    match number {
        // Rust programs start with this signal ignored. By default, it would kill the process.
        SYS_rt_sigaction if a as i32 == SIGPIPE && !kernel.has_guest() => {
            if Pointer(b).read() == Some(SIG_DFL) {
                return unsupported("the default action of `SIGPIPE`");
            }
            Pointer(c).write([SIG_IGN, 0, 0, 0]);
        }
        SYS_rt_sigaction => Pointer(c).write(kernel.set_action(a as i32, Pointer(b).read())?),
        SYS_rt_sigprocmask => {
            let old = kernel.threads.current().signals.mask;
            kernel.set_mask(match (Pointer(b).read::<SignalSet>(), a as i32) {
                (None, _) => old,
                (Some(set), SIG_BLOCK) => old | set,
                (Some(set), SIG_UNBLOCK) => old & !set,
                (Some(set), SIG_SETMASK) => set,
                (Some(_), _) => return errno(EINVAL),
            });
            Pointer(c).write(old);
        }
        SYS_rt_sigpending => Pointer(a).write(kernel.pending_signals()),
        SYS_rt_sigsuspend => {
            mask_call(kernel, a);
            kernel.wait(Wait::Time, None)?;
        }
        SYS_rt_sigtimedwait => {
            let set = Pointer(a).read().ok_or(Stop::Errno(EFAULT))?;
            let info = kernel.await_signal(set, read_duration(c, NANOS_PER_MICRO))?;
            Pointer(b).write(info);
            return Ok(info.signal as usize);
        }
        SYS_sigaltstack => {
            let stack = &mut kernel.threads.current().signals.stack;
            let new = Pointer(a).read::<stack_t>();
            Pointer(b).write(stack_t {
                ss_sp: stack.as_ref().map_or(0, |stack| stack.start) as _,
                ss_flags: if stack.is_some() { 0 } else { SS_DISABLE },
                ss_size: stack.as_ref().map_or(0, |stack| stack.len()),
            });
            if let Some(stack_t { ss_sp, ss_flags, ss_size }) = new {
                let start = ss_sp as usize;
                *stack = (ss_flags != SS_DISABLE).then(|| start..start.saturating_add(ss_size));
            }
        }
        SYS_kill => return kernel.kill(a as i32, b as i32),
        SYS_tkill => return kernel.kill_thread(a as u32 as usize, b as i32),
        SYS_tgkill => return kernel.kill_thread(b as u32 as usize, c as i32),
        SYS_ppoll | SYS_epoll_pwait => {
            mask_call(kernel, if number == SYS_ppoll { d } else { e });
            return net::dispatch(kernel, number, arguments);
        }
        _ => return net::dispatch(kernel, number, arguments),
    }
    Ok(0)
}

/// Applies the mask at `address`, unless that is null, to the current call.
pub(in crate::sys) fn mask_call(kernel: &mut Kernel, address: usize) {
    if let Some(mask) = Pointer(address).read() {
        kernel.set_mask_for_call(mask);
    }
}

/// Runs a call that a signal can interrupt, with `EINTR` or [`ERESTARTSYS`].
pub(in crate::sys) fn interruptible(
    number: c_long,
    arguments: [usize; 6],
    attempt: impl Fn(&mut Kernel, c_long, [usize; 6]) -> Result,
) -> std::result::Result<usize, i32> {
    node::call(|kernel| match attempt(kernel, number, arguments) {
        Err(Stop::Blocked) => interrupt(kernel, number, arguments),
        result => result,
    })
}

fn interrupt(kernel: &mut Kernel, number: c_long, [_, b, _, d, ..]: [usize; 6]) -> Result {
    let result = kernel.interrupt_call();
    let Err(Stop::Errno(_)) = result else { return result };
    let deadline = kernel.threads.current().call.deadline.unwrap_or(u64::MAX);
    let rest = split_micros(deadline.saturating_sub(kernel.now), NANOS_PER_MICRO);
    match number {
        SYS_sched_yield => return Ok(0),
        SYS_nanosleep => Pointer(b).write(rest),
        SYS_clock_nanosleep if b as i32 != TIMER_ABSTIME => Pointer(d).write(rest),
        // Linux never restarts these.
        SYS_clock_nanosleep | SYS_pause | SYS_poll | SYS_ppoll | SYS_select | SYS_pselect6
        | SYS_epoll_wait | SYS_epoll_pwait | SYS_rt_sigsuspend | SYS_rt_sigtimedwait => {}
        _ => return result,
    }
    errno(EINTR)
}

/// Runs a call of a linked program, and then the handlers of the signals that are due.
pub(super) fn call_and_handle(number: c_long, arguments: [usize; 6]) -> isize {
    loop {
        match (interruptible(number, arguments, super::dispatch), run_handlers()) {
            (Ok(value), _) => return value as isize,
            (Err(ERESTARTSYS), true) => {}
            (Err(ERESTARTSYS), false) => return -EINTR as isize,
            (Err(error), _) => return -error as isize,
        }
    }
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
