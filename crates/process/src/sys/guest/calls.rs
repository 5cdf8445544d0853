//! Decodes the calls for a guest's process and time. Others go to `descriptors`, and from there to
//! the tables for linked programs.

use libc::*;

use super::loader::{self, CLOCK_TICKS};
use super::processes::{self, FORK, VFORK};
use super::traps::Context;
use super::{descriptors, launch, memory, refusals, trace, vdso};
use crate::executable::Failure;
use crate::kernel::alarms::INTERVAL_TIMER;
use crate::kernel::signals::check_signal;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::calls::{self, clock, interruptible, read_duration, split_micros};
use crate::sys::memory::Pointer;
use crate::sys::node;
use crate::sys::symbols::USER_ID;

/// The number of the call that loads the first program. Linux has no such call.
pub(super) const SYS_START: c_long = 0x5b1b;
const ARCH_SET_FS: usize = 0x1002;
const ARCH_GET_FS: usize = 0x1003;
const NANOS_PER_MICRO: u64 = 1000;
const MICROS_PER_SECOND: u64 = 1_000_000;
/// How long a thread that keeps reading the clock is paused, in microseconds.
const CLOCK_PAUSE: u64 = 1000;
/// What `getpriority` returns for a niceness of 0.
const DEFAULT_PRIORITY: usize = 20;
/// The default of `fs.nr_open`.
const MAX_FILE_LIMIT: usize = 1 << 20;

/// Handles the call in the registers, and returns its result or its error number.
pub(super) fn handle(context: &mut Context<'_>) -> std::result::Result<usize, i32> {
    let number = context.frame[REG_RAX] as c_long;
    let arguments = context.frame.arguments();
    if vdso::is_exhausted() {
        node::call(|kernel| kernel.pause_thread(CLOCK_PAUSE))?;
    }
    node::pause_if_busy(false);
    let result = if launch().traces_calls {
        trace::traced(number, arguments, || answer(context, number, arguments))
    } else {
        answer(context, number, arguments)
    };
    node::with_kernel(|kernel| refusals::note_call(kernel, number, arguments, result));
    result
}

/// Handles the calls that use the registers, or do not return.
fn answer(
    context: &mut Context<'_>,
    number: c_long,
    arguments: [usize; 6],
) -> std::result::Result<usize, i32> {
    let [a, b, ..] = arguments;
    match number {
        SYS_START => node::call(|kernel| loader::start(kernel, context)),
        SYS_execve => node::call(|kernel| loader::handle_execve(kernel, context)),
        SYS_clone => processes::handle_clone(context, arguments),
        SYS_fork => processes::handle_clone(context, [FORK as usize, 0, 0, 0, 0, 0]),
        SYS_vfork => processes::handle_clone(context, [VFORK as usize, 0, 0, 0, 0, 0]),
        SYS_exit if node::with_kernel(|kernel| kernel.threads.has_siblings()) => {
            node::exit_thread()
        }
        SYS_exit | SYS_exit_group => {
            processes::exit((a as u8 != 0).then_some(Failure::Code(a as u8)))
        }
        SYS_rt_sigreturn => {
            let mask = context.frame.leave_handler().ok_or(EFAULT)?;
            node::with_kernel(|kernel| kernel.set_mask(mask));
            Ok(context.frame[REG_RAX])
        }
        SYS_arch_prctl => {
            match a {
                ARCH_SET_FS if b < super::END => context.tls = b,
                ARCH_GET_FS => Pointer(b).write(context.tls),
                _ => return Err(EINVAL),
            }
            Ok(0)
        }
        _ => interruptible(number, arguments, dispatch),
    }
}

fn dispatch(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    let [a, b, c, d, ..] = arguments;
    match number {
        SYS_mmap | SYS_munmap | SYS_mprotect | SYS_mremap | SYS_brk | SYS_madvise | SYS_mincore => {
            return memory::dispatch(kernel, number, arguments);
        }
        SYS_futex if kernel.processes.all.len() > 1 && memory::is_shared(a) => {
            return unsupported("a `futex` that processes share");
        }
        SYS_wait4 => return processes::handle_wait4(kernel, arguments),
        SYS_waitid => return processes::handle_waitid(kernel, arguments),
        SYS_set_tid_address => {
            kernel.threads.current().registers.clear_tid = a;
            return Ok(kernel.threads.current().id);
        }
        // Go preempts with this signal. Its target is in a system call, where Go would ignore it.
        SYS_tgkill if c as i32 == SIGURG && kernel.process().is_go => {}
        // All processes are in one group and one session.
        SYS_getpgrp | SYS_getpgid | SYS_getsid | SYS_setsid => {
            return Ok(kernel.processes.all[0].id);
        }
        SYS_getresuid | SYS_getresgid => {
            [a, b, c].into_iter().for_each(|address| Pointer(address).write(USER_ID));
        }
        SYS_setuid | SYS_setgid if a as u32 != USER_ID => return errno(EPERM),
        SYS_setuid | SYS_setgid | SYS_setpgid | SYS_getgroups => {}

        // Servers adjust their limits as a matter of course. None is enforced.
        SYS_setrlimit => exchange_limits(kernel, a as u32, b, 0)?,
        SYS_getrlimit => exchange_limits(kernel, a as u32, 0, b)?,
        SYS_prlimit64 => exchange_limits(kernel, b as u32, c, d)?,
        SYS_getrusage => Pointer(b).fill(|_: &mut rusage| {}),
        SYS_getcpu => [a, b].into_iter().for_each(|address| Pointer(address).write(0u32)),
        SYS_getpriority => return Ok(DEFAULT_PRIORITY),
        SYS_sched_getparam => Pointer(b).write(0i32),
        SYS_sched_getscheduler | SYS_sched_get_priority_min | SYS_sched_get_priority_max => {}
        SYS_mlock | SYS_mlock2 | SYS_munlock | SYS_mlockall | SYS_munlockall => {}
        SYS_prctl if a as i32 == PR_GET_NAME => {
            Pointer(b).write(kernel.threads.current().name.unwrap_or_default());
        }
        // A kernel may lack these, so runtimes probe for them.
        SYS_prctl if !matches!(a as i32, PR_SET_NAME | PR_SET_VMA) => return errno(EINVAL),
        SYS_rseq | SYS_io_uring_setup | SYS_pkey_alloc | SYS_capget | SYS_epoll_pwait2
        | SYS_get_mempolicy | SYS_memfd_create => return errno(ENOSYS),
        _ => return dispatch_time(kernel, number, arguments),
    }
    Ok(0)
}

/// Exchanges the soft and the hard limit of a resource.
fn exchange_limits(kernel: &mut Kernel, resource: u32, new: usize, old: usize) -> Result<()> {
    let new = Pointer(new).read::<[usize; 2]>();
    match kernel.process().limits.get(&resource) {
        Some(limits) => Pointer(old).write(*limits),
        None => calls::resource_limit(resource, Pointer(0), Pointer(old))?,
    }
    let Some([soft, hard]) = new else { return Ok(()) };
    if kernel.model.reports_settings() {
        if soft > hard {
            return errno(EINVAL);
        }
        if resource == RLIMIT_NOFILE && hard > MAX_FILE_LIMIT {
            return errno(EPERM);
        }
        kernel.process().limits.insert(resource, [soft, hard]);
    }
    if resource == RLIMIT_STACK {
        kernel.process().stack_limit = soft;
        memory::CURRENT.with_borrow_mut(|space| space.grow_stack(soft, memory::READ_WRITE))?;
    }
    Ok(())
}

fn dispatch_time(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    let [a, b, c, d, ..] = arguments;
    let id = a as i32;
    match number {
        SYS_clock_gettime if !calls::is_clock(a) && kernel.model.checks_arguments() => {
            return errno(EINVAL);
        }
        SYS_clock_gettime => Pointer(b).write(vdso::read_clock(id)),
        SYS_gettimeofday => {
            Pointer(a).write(split_micros(clock(CLOCK_REALTIME), 1));
            Pointer(b).write([0i32; 2]);
        }
        SYS_time => {
            let seconds = clock(CLOCK_REALTIME) / MICROS_PER_SECOND;
            Pointer(a).write(seconds);
            return Ok(seconds as usize);
        }
        SYS_times => {
            Pointer(a).fill(|_: &mut tms| {});
            return Ok((clock(CLOCK_MONOTONIC) * CLOCK_TICKS as u64 / MICROS_PER_SECOND) as usize);
        }
        // In Go, only the scheduler makes this call. The sleeps of programs use timers.
        SYS_nanosleep if b == 0 && kernel.process().is_go => {
            kernel.back_off(read_duration(a, NANOS_PER_MICRO).ok_or(Stop::Errno(EFAULT))?)?;
        }
        SYS_alarm => {
            let new = [0, u64::from(a as u32) * MICROS_PER_SECOND];
            let [_, left] = kernel.set_alarm(INTERVAL_TIMER, Some(new))?;
            return Ok(left.div_ceil(MICROS_PER_SECOND) as usize);
        }
        SYS_setitimer if id == ITIMER_REAL => set_alarm(kernel, INTERVAL_TIMER, [b, c], 1)?,
        SYS_getitimer if id == ITIMER_REAL => set_alarm(kernel, INTERVAL_TIMER, [0, b], 1)?,
        // Computing takes no time, so timers on CPU time never fire.
        SYS_setitimer => Pointer(c).fill(|_: &mut itimerval| {}),
        SYS_timer_create if matches!(id, CLOCK_REALTIME | CLOCK_MONOTONIC) => {
            let signal = match Pointer(b).read::<sigevent>() {
                None => SIGALRM,
                Some(event) if event.sigev_notify == SIGEV_SIGNAL => event.sigev_signo,
                Some(_) => return unsupported("a POSIX timer that does not signal its process"),
            };
            check_signal(signal)?;
            Pointer(c).write(kernel.create_alarm(signal));
        }
        SYS_timer_settime if b as i32 == 0 => set_alarm(kernel, id, [c, d], NANOS_PER_MICRO)?,
        SYS_timer_gettime => set_alarm(kernel, id, [0, b], NANOS_PER_MICRO)?,
        SYS_timer_delete => return kernel.delete_alarm(id),
        _ => return descriptors::dispatch(kernel, number, arguments),
    }
    Ok(0)
}

/// Exchanges an `itimerval` or an `itimerspec`, whose fractions have `units` per microsecond.
fn set_alarm(kernel: &mut Kernel, id: i32, [new, old]: [usize; 2], units: u64) -> Result<()> {
    let new = read_duration(new, units)
        .and_then(|interval| Some([interval, read_duration(new + size_of::<timespec>(), units)?]));
    Pointer(old).write(kernel.set_alarm(id, new)?.map(|micros| split_micros(micros, units)));
    Ok(())
}
