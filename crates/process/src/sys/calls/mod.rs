//! Decodes system calls. This file has those for time, threads and the process; `signals`, `net`
//! and `fs` have the rest. A call that no table knows is unsupported.

mod fs;
mod mappings;
mod net;
mod signals;

use libc::*;

use super::memory::Pointer;
use super::node;
use super::spin::SYS_SPIN;
use crate::executable::Failure;
use crate::files::Timestamp;
use crate::kernel::descriptors::MAX_OPEN_FILES;
use crate::kernel::threads::{Wait, thread_name};
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::wire::ExitReason;

pub(super) use fs::path_at;
pub(super) use mappings::{map as map_shared, reconciled};
pub(super) use net::encode_address;
pub(super) use signals::{interruptible, mask_call, run_handlers};

/// The wall clock at the start of a run, in microseconds.
const REALTIME_START: u64 = Timestamp::START.seconds as u64 * 1_000_000;
/// The monotonic clock at power-on. It is large so that programs can subtract from it.
const MONOTONIC_START: u64 = 1_000_000_000_000;
/// The memory that every node reports, whatever the real machine has. Half of it is free.
const MEMORY_BYTES: u64 = 8 << 30;

/// Returns the result of a system call, or the negative error number.
pub(super) fn handle_syscall(number: c_long, arguments: [usize; 6]) -> isize {
    let [a, b, c, ..] = arguments;
    // This call may come from the allocator, so it must not pause. The other advice that is trapped
    // concerns child processes, and a linked program has none.
    if number == SYS_madvise {
        // SAFETY: the program has given up the contents of these pages (invariant 3).
        let has_failed = c as i32 == MADV_FREE && unsafe { madvise(a as _, b, MADV_DONTNEED) } != 0;
        return if has_failed { -EINVAL as isize } else { 0 };
    }
    node::pause_if_busy(matches!(number, SYS_clock_gettime | SYS_gettimeofday | SYS_time));
    if number == SYS_clock_gettime
        && !is_clock(a)
        && node::with_kernel(|kernel| kernel.model.checks_arguments())
    {
        return -EINVAL as isize;
    }
    // These do not borrow the kernel.
    match number {
        SYS_clock_gettime => Pointer(b).write(split_micros(clock(a as i32), 1000)),
        SYS_gettimeofday => Pointer(a).write(split_micros(clock(CLOCK_REALTIME), 1)),
        SYS_time => {
            let seconds = clock(CLOCK_REALTIME) / 1_000_000;
            Pointer(a).write(seconds);
            return seconds as isize;
        }
        SYS_exit => node::exit_thread(),
        SYS_exit_group if a as u8 == 0 => node::end(ExitReason::Exited),
        SYS_exit_group => signals::fail(Failure::Code(a as u8)),
        SYS_tgkill if c as i32 == SIGABRT => {
            node::end(ExitReason::Failed("the process aborted".into()))
        }
        _ => return signals::call_and_handle(number, arguments),
    }
    0
}

/// Returns whether Linux has a clock with this id. Negative ids are for the CPU time of a task.
pub(super) fn is_clock(id: usize) -> bool {
    matches!(id as clockid_t, clockid_t::MIN..=CLOCK_BOOTTIME_ALARM | CLOCK_TAI)
}

/// Reads a clock, in microseconds.
pub(super) fn clock(id: clockid_t) -> u64 {
    match id {
        CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_TAI => {
            (REALTIME_START + node::now()).saturating_add_signed(node::clock_offset())
        }
        // Computing takes no time.
        CLOCK_PROCESS_CPUTIME_ID | CLOCK_THREAD_CPUTIME_ID => 0,
        _ => MONOTONIC_START + node::uptime(),
    }
}

/// Returns a `timespec` or a `timeval`, whose fraction has `units` per microsecond.
pub(super) fn split_micros(micros: u64, units: u64) -> [u64; 2] {
    [micros / 1_000_000, micros % 1_000_000 * units]
}

/// Reads a `timespec` or a `timeval` as microseconds, rounded up.
pub(super) fn read_duration(address: usize, units: u64) -> Option<u64> {
    let [seconds, fraction]: [u64; 2] = Pointer(address).read()?;
    Some(seconds.saturating_mul(1_000_000).saturating_add(fraction.div_ceil(units)))
}

fn is_valid_time(address: usize) -> bool {
    const NANOS_PER_SECOND: i64 = 1_000_000_000;
    matches!(Pointer(address).read::<[i64; 2]>(), Some([0..=i64::MAX, 0..NANOS_PER_SECOND]))
}

/// Reads a timeout in milliseconds. A negative one never ends.
fn milliseconds(argument: usize) -> Option<u64> {
    u64::try_from(argument as i32).ok().map(|it| it * 1000)
}

pub(super) fn dispatch(kernel: &mut Kernel, number: c_long, arguments: [usize; 6]) -> Result {
    let [a, b, c, d, ..] = arguments;
    match number {
        SYS_futex => return futex(kernel, arguments),
        SYS_getrandom => return Ok(kernel.fill_random(Pointer(a).slice_mut(b))),
        SYS_sched_yield => kernel.yield_thread()?,
        SYS_SPIN => kernel.wait_in_spin()?,
        SYS_clock_getres | SYS_clock_nanosleep
            if !is_clock(a) && kernel.model.checks_arguments() =>
        {
            return errno(EINVAL);
        }
        SYS_nanosleep if !is_valid_time(a) => return errno(EINVAL),
        SYS_clock_nanosleep if !is_valid_time(c) => return errno(EINVAL),
        SYS_nanosleep => kernel.wait(Wait::Time, read_duration(a, 1000))?,
        SYS_clock_nanosleep => {
            let start = if b as i32 == TIMER_ABSTIME { clock(a as i32) } else { 0 };
            kernel.wait(Wait::Time, read_duration(c, 1000).map(|it| it.saturating_sub(start)))?;
        }
        SYS_clock_getres => Pointer(b).write(split_micros(1, 1000)),
        SYS_pause => kernel.wait(Wait::Time, None)?,
        SYS_getpid => return Ok(kernel.process().id),
        SYS_gettid => return Ok(kernel.threads.current().id),
        SYS_getppid => return Ok(kernel.process().parent),
        SYS_getuid | SYS_geteuid | SYS_getgid | SYS_getegid => return Ok(1000),
        // Every node has two processors, whatever the real machine has.
        SYS_sched_getaffinity => {
            Pointer(c).write(0b11u64);
            return Ok(8);
        }
        SYS_uname => Pointer(a).fill(|it: &mut utsname| {
            let fields = [&mut it.sysname, &mut it.nodename, &mut it.release, &mut it.machine];
            let texts = ["Linux", &kernel.names[kernel.me.index()], "6.1.0", "x86_64"];
            for (field, text) in fields.into_iter().zip(texts) {
                field[..64].iter_mut().zip(text.bytes()).for_each(|(to, byte)| *to = byte as _);
            }
        }),
        SYS_sysinfo => Pointer(a).fill(|info: &mut sysinfo| {
            info.uptime = split_micros(clock(CLOCK_BOOTTIME), 1)[0] as i64;
            info.totalram = MEMORY_BYTES;
            info.freeram = MEMORY_BYTES / 2;
            info.mem_unit = 1;
            info.procs = 1;
        }),
        SYS_prlimit64 => resource_limit(b as u32, Pointer(c), Pointer(d))?,
        // Hints to a real scheduler, and names for debuggers.
        SYS_set_robust_list | SYS_rseq | SYS_sched_setaffinity | SYS_setpriority => {}
        SYS_prctl if a as i32 == PR_SET_VMA => {}
        SYS_prctl if a as i32 == PR_SET_NAME => {
            kernel.threads.current().name = Some(thread_name(Pointer(b).c_str().to_bytes()));
        }
        // An old kernel lacks these, so callers fall back to calls that are simulated.
        SYS_clone3 | SYS_membarrier | SYS_copy_file_range | SYS_splice | SYS_faccessat2
        | SYS_openat2 | SYS_pidfd_open => return errno(ENOSYS),
        SYS_clone | SYS_fork | SYS_vfork | SYS_execve => return unsupported("a child process"),
        _ => return signals::dispatch(kernel, number, arguments),
    }
    Ok(0)
}

/// Reports a limit. None is enforced, so a program cannot change one, except that on core dumps.
pub(super) fn resource_limit(resource: u32, new: Pointer, old: Pointer) -> Result<()> {
    let limits = match resource {
        RLIMIT_NOFILE => [MAX_OPEN_FILES as u64; 2],
        RLIMIT_STACK => [8 << 20, RLIM_INFINITY],
        _ => [RLIM_INFINITY; 2],
    };
    if resource != RLIMIT_CORE && new.read::<u64>().is_some_and(|soft| soft != limits[0]) {
        return unsupported(format!("`setrlimit` with a new limit for resource {resource}"));
    }
    old.write(limits);
    Ok(())
}

fn futex(kernel: &mut Kernel, [address, operation, value, timeout, _, mask]: [usize; 6]) -> Result {
    let (operation, value) = (operation as i32, value as u32);
    let matches_all = mask as i32 == FUTEX_BITSET_MATCH_ANY;
    let start = match operation & !(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME) {
        FUTEX_WAKE => return Ok(kernel.wake_futex(address, value as usize)),
        FUTEX_WAIT => 0,
        FUTEX_WAIT_BITSET if matches_all && operation & FUTEX_CLOCK_REALTIME != 0 => {
            clock(CLOCK_REALTIME)
        }
        FUTEX_WAIT_BITSET if matches_all => clock(CLOCK_MONOTONIC),
        other => return unsupported(format!("the `futex` operation {other}")),
    };
    let timeout = read_duration(timeout, 1000).map(|it| it.saturating_sub(start));
    kernel.wait_futex(address, Pointer(address).read() == Some(value), timeout)
}

fn unknown(number: c_long) -> Result {
    match syscalls::Sysno::new(number as usize) {
        Some(call) => unsupported(format!("the system call `{}`", call.name())),
        None => unsupported(format!("the system call {number}")),
    }
}

/// Joins the buffers of an `iovec` array.
fn gather(parts: usize, count: usize) -> Vec<u8> {
    let parts = Pointer(parts).slice::<iovec>(count).iter();
    parts.map(|it| Pointer(it.iov_base as usize).slice(it.iov_len)).collect::<Vec<_>>().concat()
}

/// Lets `read` fill one buffer, and spreads it over an `iovec` array.
fn scatter(parts: usize, count: usize, read: impl FnOnce(&mut [u8]) -> Result) -> Result {
    let parts = Pointer(parts).slice::<iovec>(count);
    let mut buffer = vec![0; parts.iter().map(|it| it.iov_len).sum()];
    let length = read(&mut buffer)?.min(buffer.len());
    let mut rest = &buffer[..length];
    for part in parts {
        let (first, after) = rest.split_at(part.iov_len.min(rest.len()));
        Pointer(part.iov_base as usize).slice_mut(first.len()).copy_from_slice(first);
        rest = after;
    }
    Ok(length)
}
