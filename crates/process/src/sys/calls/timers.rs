//! The calls for timers, which send a signal or are read through a descriptor.

use libc::*;

use super::descriptors::opened;
use super::time::{
    MICROS_PER_SECOND, TIMESPEC, TIMEVAL, clock, read_duration, read_valid_duration, split_micros,
};
use crate::kernel::alarms::INTERVAL_TIMER;
use crate::kernel::signals::check_signal;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::pointer::Pointer;

/// Reads the interval and the value of an `itimerspec` or an `itimerval`.
fn read_setting(setting: Pointer, units: u64) -> Result<[u64; 2]> {
    let value = setting.offset(size_of::<timespec>());
    Ok([read_valid_duration(setting, units)?, read_valid_duration(value, units)?])
}

fn write_setting(dest: Pointer, setting: [u64; 2], units: u64) -> Result<()> {
    dest.write_optional(setting.map(|micros| split_micros(micros, units)))
}

/// Reads the setting of a timer that sends a signal, unless the pointer is null.
fn read_alarm(setting: Pointer, units: u64) -> Result<Option<[u64; 2]>> {
    let Some(interval) = read_duration(setting, units)? else { return Ok(None) };
    Ok(read_duration(setting.offset(size_of::<timespec>()), units)?.map(|value| [interval, value]))
}

pub(super) fn alarm(kernel: &mut Kernel, seconds: u32) -> Result {
    let new = [0, u64::from(seconds) * MICROS_PER_SECOND];
    let [_, left] = kernel.set_alarm(INTERVAL_TIMER, Some(new))?;
    Ok(left.div_ceil(MICROS_PER_SECOND) as usize)
}

pub(super) fn setitimer(kernel: &mut Kernel, which: i32, new: Pointer, old: Pointer) -> Result<()> {
    // Computing takes no time, so timers on CPU time never fire.
    if which != ITIMER_REAL {
        return write_setting(old, [0; 2], TIMEVAL);
    }
    write_setting(old, kernel.set_alarm(INTERVAL_TIMER, read_alarm(new, TIMEVAL)?)?, TIMEVAL)
}

pub(super) fn getitimer(kernel: &mut Kernel, which: i32, old: Pointer) -> Result<()> {
    if which != ITIMER_REAL {
        return unsupported("a timer on CPU time");
    }
    write_setting(old, kernel.set_alarm(INTERVAL_TIMER, None)?, TIMEVAL)
}

pub(super) fn timer_create(
    kernel: &mut Kernel,
    clock: clockid_t,
    event: Pointer,
    id: Pointer,
) -> Result<()> {
    if !matches!(clock, CLOCK_REALTIME | CLOCK_MONOTONIC) {
        return unsupported("a timer on CPU time");
    }
    let signal = match event.read_optional::<sigevent>()? {
        None => SIGALRM,
        Some(event) if event.sigev_notify == SIGEV_SIGNAL => event.sigev_signo,
        Some(_) => return unsupported("a POSIX timer that does not signal its process"),
    };
    check_signal(signal)?;
    id.write(kernel.create_alarm(signal))
}

pub(super) fn timer_settime(
    kernel: &mut Kernel,
    id: i32,
    flags: i32,
    new: Pointer,
    old: Pointer,
) -> Result<()> {
    if flags != 0 {
        return unsupported("`TIMER_ABSTIME`");
    }
    write_setting(old, kernel.set_alarm(id, read_alarm(new, TIMESPEC)?)?, TIMESPEC)
}

pub(super) fn timer_gettime(kernel: &mut Kernel, id: i32, old: Pointer) -> Result<()> {
    write_setting(old, kernel.set_alarm(id, None)?, TIMESPEC)
}

pub(super) fn timer_delete(kernel: &mut Kernel, id: i32) -> Result {
    kernel.delete_alarm(id)
}

pub(super) fn timerfd_create(kernel: &mut Kernel, clock: clockid_t, flags: i32) -> Result {
    kernel.open_timer(clock, flags).and_then(|fd| opened(kernel, fd, flags))
}

pub(super) fn timerfd_settime(
    kernel: &mut Kernel,
    fd: i32,
    flags: i32,
    new: Pointer,
    old: Pointer,
) -> Result {
    let [interval, value] = read_setting(new, TIMESPEC)?;
    if flags & TFD_TIMER_CANCEL_ON_SET != 0 {
        return unsupported("`TFD_TIMER_CANCEL_ON_SET`");
    }
    if flags & !TFD_TIMER_ABSTIME != 0 {
        return errno(EINVAL);
    }
    let start = if flags == TFD_TIMER_ABSTIME { clock(kernel.timer_clock(fd)?) } else { 0 };
    timerfd_gettime(kernel, fd, old)?;
    kernel.set_timer(fd, (value != 0).then(|| i128::from(value) - i128::from(start)), interval)
}

pub(super) fn timerfd_gettime(kernel: &mut Kernel, fd: i32, old: Pointer) -> Result<()> {
    write_setting(old, kernel.timer_setting(fd)?, TIMESPEC)
}
