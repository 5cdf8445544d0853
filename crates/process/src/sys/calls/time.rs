//! The calls that read clocks and sleep.

use libc::*;

use super::{Outcome, Request};
use crate::files::Timestamp;
use crate::kernel::threads::Wait;
use crate::kernel::usage::{KIND_BITS, is_cpu_clock};
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::guest::loader::CLOCK_TICKS;
use crate::sys::guest::vdso;
use crate::sys::node;
use crate::sys::pointer::Pointer;

/// The units per microsecond in the fraction of a `timespec` and of a `timeval`.
pub(super) const TIMESPEC: u64 = 1000;
pub(super) const TIMEVAL: u64 = 1;
pub(super) const MICROS_PER_SECOND: u64 = 1_000_000;
/// The wall clock at the start of a run, in microseconds.
const REALTIME_START: u64 = Timestamp::START.seconds as u64 * 1_000_000;
/// The monotonic clock at power-on. It is large so that programs can subtract from it.
const MONOTONIC_START: u64 = 1_000_000_000_000;

/// Returns whether Linux has a clock with this id. Negative ids are for the CPU time of a task.
fn is_clock(id: clockid_t) -> bool {
    matches!(id, clockid_t::MIN..=CLOCK_BOOTTIME_ALARM | CLOCK_TAI)
}

/// Reads a clock, in microseconds.
pub(in crate::sys) fn clock(id: clockid_t) -> u64 {
    match id {
        CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_TAI => {
            (REALTIME_START + node::now()).saturating_add_signed(node::clock_offset())
        }
        CLOCK_PROCESS_CPUTIME_ID => node::process_cpu_time(),
        CLOCK_THREAD_CPUTIME_ID => node::thread_cpu_time(),
        _ => MONOTONIC_START + node::uptime(),
    }
}

/// Returns a `timespec` or a `timeval`, whose fraction has `units` per microsecond.
pub(in crate::sys) fn split_micros(micros: u64, units: u64) -> [u64; 2] {
    [micros / MICROS_PER_SECOND, micros % MICROS_PER_SECOND * units]
}

/// Reads a `timespec` or a `timeval` as microseconds, rounded up, unless the pointer is null.
pub(super) fn read_duration(time: Pointer, units: u64) -> Result<Option<u64>> {
    Ok(time.read_optional()?.map(|[seconds, fraction]: [u64; 2]| {
        seconds.saturating_mul(MICROS_PER_SECOND).saturating_add(fraction.div_ceil(units))
    }))
}

/// Does the same for a time that must be neither null, negative nor denormalized.
pub(super) fn read_valid_duration(time: Pointer, units: u64) -> Result<u64> {
    let [seconds, fraction] = time.read::<[i64; 2]>()?;
    let is_valid = seconds >= 0 && (fraction as u64) < units * MICROS_PER_SECOND;
    read_duration(time, units)?.filter(|_| is_valid).ok_or(Stop::Errno(EINVAL))
}

pub(super) fn check_clock(kernel: &mut Kernel, id: clockid_t) -> Result<()> {
    let exists = match !(id >> KIND_BITS) {
        task @ 1.. => kernel.named_thread(task as usize).is_ok(),
        _ => is_clock(id),
    };
    if exists || !kernel.model.checks_arguments() { Ok(()) } else { errno(EINVAL) }
}

pub(super) fn clock_gettime(kernel: &mut Kernel, id: clockid_t, time: Pointer) -> Result<()> {
    check_clock(kernel, id)?;
    time.write(if is_cpu_clock(id) && kernel.model.has_cpu_timers() {
        split_micros(kernel.cpu_time(id), TIMESPEC)
    } else {
        vdso::read_clock(id)
    })
}

pub(super) fn service_clock_gettime(_: &Request, id: clockid_t, time: Pointer) -> Outcome {
    if !is_clock(id) {
        node::with_kernel(|kernel| check_clock(kernel, id))?;
    }
    time.write(split_micros(clock(id), TIMESPEC))?;
    Ok(0)
}

pub(super) fn gettimeofday(_: &mut Kernel, time: Pointer, zone: Pointer) -> Result<()> {
    time.write_optional(split_micros(clock(CLOCK_REALTIME), TIMEVAL))?;
    zone.write_optional([0i32; 2])
}

pub(super) fn service_gettimeofday(_: &Request, time: Pointer) -> Outcome {
    time.write_optional(split_micros(clock(CLOCK_REALTIME), TIMEVAL))?;
    Ok(0)
}

pub(super) fn time(_: &mut Kernel, dest: Pointer) -> Result {
    write_seconds(dest)
}

pub(super) fn service_time(_: &Request, dest: Pointer) -> Outcome {
    Ok(write_seconds(dest)?)
}

fn write_seconds(dest: Pointer) -> Result {
    let seconds = clock(CLOCK_REALTIME) / MICROS_PER_SECOND;
    dest.write_optional(seconds).map(|()| seconds as usize)
}

pub(super) fn clock_getres(kernel: &mut Kernel, id: clockid_t, resolution: Pointer) -> Result<()> {
    check_clock(kernel, id)?;
    resolution.write_optional(split_micros(1, TIMESPEC))
}

/// Reports a synchronized clock.
pub(super) fn adjtimex(_: &mut Kernel, state: Pointer) -> Result<()> {
    if ![0, ADJ_OFFSET_SS_READ].contains(&state.read()?) {
        return errno(EPERM);
    }
    state.fill(|state: &mut timex| {
        [state.time.tv_sec, state.time.tv_usec] =
            split_micros(clock(CLOCK_REALTIME), TIMEVAL).map(|part| part as i64);
        state.precision = 1;
        state.tick = MICROS_PER_SECOND as i64 / CLOCK_TICKS as i64;
    })
}

pub(super) fn clock_adjtime(kernel: &mut Kernel, id: clockid_t, state: Pointer) -> Result<()> {
    check_clock(kernel, id)?;
    if id == CLOCK_REALTIME { adjtimex(kernel, state) } else { errno(EOPNOTSUPP) }
}

pub(super) fn clock_settime(_: &mut Kernel, id: clockid_t) -> Result {
    errno(if id <= CLOCK_REALTIME { EPERM } else { EINVAL })
}

pub(super) fn times(_: &mut Kernel, used: Pointer) -> Result {
    let ticks = |id| clock(id) * CLOCK_TICKS as u64 / MICROS_PER_SECOND;
    used.write_optional([ticks(CLOCK_PROCESS_CPUTIME_ID), 0, 0, 0])?;
    Ok(ticks(CLOCK_MONOTONIC) as usize)
}

pub(super) fn nanosleep(kernel: &mut Kernel, time: Pointer, rest: Option<Pointer>) -> Result<()> {
    // In Go, only the scheduler makes this call. The sleeps of programs use timers.
    if rest.is_none() && kernel.process().is_go {
        let micros = read_valid_duration(time, TIMESPEC)?;
        return kernel.back_off(micros).or_else(|_| interrupt_sleep(kernel, None));
    }
    clock_nanosleep(kernel, CLOCK_MONOTONIC, 0, time, rest)
}

pub(super) fn clock_nanosleep(
    kernel: &mut Kernel,
    id: clockid_t,
    flags: i32,
    time: Pointer,
    rest: Option<Pointer>,
) -> Result<()> {
    check_clock(kernel, id)?;
    if is_cpu_clock(id) && kernel.model.has_cpu_timers() {
        return unsupported("a sleep on a clock of CPU time");
    }
    let (start, rest) = if flags == TIMER_ABSTIME { (clock(id), None) } else { (0, rest) };
    let micros = read_valid_duration(time, TIMESPEC)?.saturating_sub(start);
    kernel.wait(Wait::Time, Some(micros)).or_else(|_| interrupt_sleep(kernel, rest))
}

/// Ends a sleep that has blocked if a signal is due, and reports the rest of its time.
fn interrupt_sleep(kernel: &mut Kernel, rest: Option<Pointer>) -> Result<()> {
    if let Err(Stop::Blocked) = kernel.interrupt_call() {
        return Err(Stop::Blocked);
    }
    if let Some(rest) = rest {
        let deadline = kernel.threads.current().call.deadline.unwrap_or(u64::MAX);
        rest.write(split_micros(deadline.saturating_sub(kernel.now), TIMESPEC))?;
    }
    errno(EINTR)
}
