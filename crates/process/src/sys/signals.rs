//! The real signals of a node: trapped system calls, fatal errors, and the CPU timer.

use std::ptr::null_mut;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use libc::*;

use super::filter::real_syscall;
use super::{guest, node, spin};
use crate::kernel::Kernel;
use crate::wire::ExitReason;

const SIGNAL_STACK: usize = 64 << 10;
const TICKS_PER_SECOND: u32 = 100;
const TICK: timeval = timeval { tv_sec: 0, tv_usec: 1_000_000 / TICKS_PER_SECOND as i64 };

/// The ticks of CPU time that this step has used, and their limit in seconds.
static CPU_TICKS: AtomicU32 = AtomicU32::new(0);
static CPU_LIMIT: AtomicU32 = AtomicU32::new(u32::MAX);

pub(super) fn install() {
    let ss_sp = vec![0u8; SIGNAL_STACK].leak().as_mut_ptr().cast();
    // SAFETY: the stack is leaked, zeroed structures are valid, and each handler has the signature
    // that `SA_SIGINFO` requires.
    unsafe {
        sigaltstack(&stack_t { ss_sp, ss_flags: 0, ss_size: SIGNAL_STACK }, null_mut());
        let mut action: sigaction = std::mem::zeroed();
        action.sa_sigaction = node::on_trap as *const () as usize;
        action.sa_flags = SA_SIGINFO | SA_RESTART | SA_NODEFER;
        sigaction(SIGSYS, &action, null_mut());
        action.sa_sigaction = on_signal as *const () as usize;
        action.sa_flags = SA_SIGINFO | SA_RESTART | SA_ONSTACK;
        sigaddset(&mut action.sa_mask, SIGPROF);
        for signal in [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGPROF] {
            sigaction(signal, &action, null_mut());
        }
    }
}

/// Limits each step to `seconds` of CPU time.
pub(super) fn start_timer(seconds: u32) {
    CPU_LIMIT.store(seconds, Relaxed);
    restart_timer();
}

/// A fork does not inherit the timer.
pub(super) fn restart_timer() {
    let timer = itimerval { it_interval: TICK, it_value: TICK };
    // SAFETY: the timer is readable, and the old value is not requested.
    unsafe { real_syscall(SYS_setitimer, [ITIMER_PROF as usize, &raw const timer as usize, 0]) };
}

pub(super) fn reset_cpu_time() {
    CPU_TICKS.store(0, Relaxed);
}

extern "C" fn on_signal(signal: c_int, info: &siginfo_t, context: *mut ucontext_t) {
    // SAFETY: the kernel passes the context of the interrupted code, which lies on this stack.
    let context = unsafe { &mut (*context).uc_mcontext };
    match signal {
        SIGPROF => on_tick(context),
        SIGTRAP if info.si_code == TRAP_TRACE => spin::on_step(context),
        _ => node::end_abruptly(ExitReason::Signal(signal)),
    }
}

fn on_tick(context: &mut mcontext_t) {
    let may_trace = !guest::is_running() || (context.gregs[REG_RIP as usize] as usize) < guest::END;
    let seed = || node::inspect_kernel(Kernel::spin_seed).flatten().filter(|_| may_trace);
    if spin::on_tick(context, seed) {
        return;
    }
    let limit = CPU_LIMIT.load(Relaxed);
    let seconds = CPU_TICKS.fetch_add(1, Relaxed) / TICKS_PER_SECOND;
    if seconds < limit {
        return;
    }
    match node::inspect_kernel(|kernel| kernel.busy_waiter(node::has_skipped_pause())) {
        Some(Some(thread)) => {
            node::end_abruptly(ExitReason::BusyWait { thread, stack: node::stack() })
        }
        // The kernel is borrowed, so the ticks of the next second try again.
        None if seconds == limit => {}
        None => node::end_abruptly(ExitReason::BusyWait {
            thread: Default::default(),
            stack: Default::default(),
        }),
        Some(None) => node::end_abruptly(ExitReason::Spun(limit)),
    }
}
