//! The real signals of a node: trapped system calls, fatal errors, and the CPU timer.

use std::ptr::null_mut;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use libc::*;

use super::filter::real_syscall;
use super::{calls, guest, node, spin};
use crate::kernel::Kernel;
use crate::wire::{ExitReason, Stack, ThreadName};

const SIGNAL_STACK_SIZE: usize = 64 << 10;
const TICKS_PER_SECOND: u32 = 100;
const TICK: timeval = timeval { tv_sec: 0, tv_usec: 1_000_000 / TICKS_PER_SECOND as i64 };

/// The ticks of CPU time that this step has used.
static CPU_TICKS: AtomicU32 = AtomicU32::new(0);
/// The seconds of CPU time that a step may use.
static CPU_LIMIT: AtomicU32 = AtomicU32::new(u32::MAX);

/// Installs the signal handlers, which every fork inherits.
pub(super) fn install() {
    let ss_sp = vec![0u8; SIGNAL_STACK_SIZE].leak().as_mut_ptr().cast();
    // SAFETY: the stack is leaked, zeroed structures are valid, and each handler has the signature
    // that `SA_SIGINFO` requires.
    unsafe {
        sigaltstack(&stack_t { ss_sp, ss_flags: 0, ss_size: SIGNAL_STACK_SIZE }, null_mut());
        let mut action: sigaction = std::mem::zeroed();

        // A trapped call may switch to a thread that traps too. So its handler stays on the
        // thread's own stack, and does not block the signal.
        action.sa_sigaction = on_trap as *const () as usize;
        action.sa_flags = SA_SIGINFO | SA_RESTART | SA_NODEFER;
        sigaction(SIGSYS, &action, null_mut());

        // These use the alternate stack, because the thread's own may have overflowed.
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

/// Starts the CPU timer with the current limit. A fork does not inherit the timer.
pub(super) fn restart_timer() {
    let timer = itimerval { it_interval: TICK, it_value: TICK };
    // SAFETY: the timer is readable, and the old value is not requested.
    unsafe { real_syscall(SYS_setitimer, [ITIMER_PROF as usize, &raw const timer as usize, 0]) };
}

/// Starts counting the CPU time of a new step.
pub(super) fn reset_cpu_time() {
    CPU_TICKS.store(0, Relaxed);
}

/// Simulates a system call that the filter has trapped.
extern "C" fn on_trap(_: c_int, _: *mut siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes the context of the interrupted code, which lies on this stack.
    let context = unsafe { &mut (*context.cast::<ucontext_t>()).uc_mcontext };
    let registers = &mut context.gregs;
    let arguments = [REG_RDI, REG_RSI, REG_RDX, REG_R10, REG_R8, REG_R9];
    let arguments = arguments.map(|register| registers[register as usize] as usize);

    registers[REG_RAX as usize] = match registers[REG_RAX as usize] {
        SYS_clone if arguments[0] & CLONE_THREAD as usize != 0 => {
            // SAFETY: the floating-point state is part of that context.
            node::start_thread(registers, unsafe { &*context.fpregs }, arguments)
        }
        // SAFETY: invariant 3.
        number => unsafe { calls::handle_service(number, arguments) },
    } as i64;
}

/// Handles the CPU timer, the single steps of a traced loop, and fatal errors.
extern "C" fn on_signal(signal: c_int, info: &siginfo_t, context: *mut ucontext_t) {
    // SAFETY: the kernel passes the context of the interrupted code, which lies on this stack.
    let context = unsafe { &mut (*context).uc_mcontext };
    match signal {
        SIGPROF => on_tick(context),
        SIGTRAP if info.si_code == TRAP_TRACE => spin::on_step(context),
        _ => node::end_abruptly(ExitReason::Signal(signal)),
    }
}

/// Why a step has used up its CPU time.
enum Diagnosis {
    /// The thread may be waiting for another thread or the clock, which stand still while it runs.
    BusyWait(ThreadName),
    /// The thread has nothing to wait for, so the program is at fault.
    Computing,
    /// The tick has interrupted the simulated kernel, whose state cannot be read.
    InKernel,
}

fn diagnose() -> Diagnosis {
    let of_current_thread = |kernel: &Kernel| match kernel.busy_waiter(node::has_skipped_pause()) {
        Some(thread) => Diagnosis::BusyWait(thread),
        None => Diagnosis::Computing,
    };
    node::inspect_kernel(of_current_thread).unwrap_or(Diagnosis::InKernel)
}

/// Looks for a spin loop to interrupt, and ends the node if the step has used up its CPU time.
fn on_tick(context: &mut mcontext_t) {
    // While a guest runs, only its own code is traced.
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

    let reason = match diagnose() {
        Diagnosis::BusyWait(thread) => ExitReason::BusyWait { thread, stack: node::stack() },
        Diagnosis::Computing => ExitReason::Spun(limit),
        // For one more second, a later tick may find the program's own code running.
        Diagnosis::InKernel if seconds == limit => return,
        Diagnosis::InKernel => {
            ExitReason::BusyWait { thread: ThreadName::default(), stack: Stack::default() }
        }
    };
    node::end_abruptly(reason)
}
