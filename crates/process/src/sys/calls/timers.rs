//! The calls for timers, which send a signal or are read through a descriptor.

use libc::*;

use super::descriptors::opened;
use super::time::{
    MICROS_PER_SECOND, TIMESPEC, TIMEVAL, check_clock, clock, read_duration, read_valid_duration,
    split_micros,
};
use crate::kernel::alarms::TimerSetting;
use crate::kernel::signals::{Target, check_signal};
use crate::kernel::usage::is_cpu_clock;
use crate::kernel::{Kernel, Result, Stop, errno, unsupported};
use crate::sys::pointer::Pointer;

/// Reads the interval and the value of an `itimerspec` or an `itimerval`.
fn read_setting(setting: Pointer, units: u64) -> Result<TimerSetting> {
    let value = setting.offset(size_of::<timespec>());
    Ok(TimerSetting {
        interval: read_valid_duration(setting, units)?,
        delay: read_valid_duration(value, units)?,
    })
}

fn write_setting(dest: Pointer, setting: TimerSetting, units: u64) -> Result<()> {
    dest.write_optional([setting.interval, setting.delay].map(|micros| split_micros(micros, units)))
}

/// Reads the setting of a timer that sends a signal, unless the pointer is null.
fn read_alarm(kernel: &Kernel, setting: Pointer, units: u64) -> Result<Option<TimerSetting>> {
    if !setting.is_null() && kernel.model.checks_arguments() {
        let setting = read_setting(setting, units)?;
        return Ok(Some(if setting.delay == 0 { TimerSetting::STOPPED } else { setting }));
    }
    let Some(interval) = read_duration(setting, units)? else { return Ok(None) };
    Ok(read_duration(setting.offset(size_of::<timespec>()), units)?
        .map(|delay| TimerSetting { interval, delay }))
}

pub(super) fn alarm(kernel: &mut Kernel, seconds: u32) -> Result {
    let new = TimerSetting { interval: 0, delay: u64::from(seconds) * MICROS_PER_SECOND };
    let id = kernel.interval_timer(ITIMER_REAL)?;
    let left = kernel.set_alarm(id, Some(new))?.delay;
    Ok(left.div_ceil(MICROS_PER_SECOND) as usize)
}

pub(super) fn setitimer(kernel: &mut Kernel, which: i32, new: Pointer, old: Pointer) -> Result<()> {
    if which != ITIMER_REAL && !kernel.model.has_cpu_timers() {
        return write_setting(old, TimerSetting::STOPPED, TIMEVAL);
    }
    let id = kernel.interval_timer(which)?;
    let new = read_alarm(kernel, new, TIMEVAL)?
        .or(kernel.model.checks_arguments().then_some(TimerSetting::STOPPED));
    write_setting(old, kernel.set_alarm(id, new)?, TIMEVAL)
}

pub(super) fn getitimer(kernel: &mut Kernel, which: i32, old: Pointer) -> Result<()> {
    let id = kernel.interval_timer(which)?;
    write_setting(old, kernel.set_alarm(id, None)?, TIMEVAL)
}

pub(super) fn timer_create(
    kernel: &mut Kernel,
    clock: clockid_t,
    event: Pointer,
    id: Pointer,
) -> Result<()> {
    match clock {
        CLOCK_REALTIME_ALARM | CLOCK_BOOTTIME_ALARM => return errno(EPERM),
        CLOCK_MONOTONIC_RAW | CLOCK_REALTIME_COARSE | CLOCK_MONOTONIC_COARSE => {
            return errno(EOPNOTSUPP);
        }
        _ => check_clock(kernel, clock)?,
    }
    let me = kernel.process().id;
    let Some(event) = event.read_optional::<sigevent>()? else {
        return id.write(kernel.create_alarm(clock, Some((Target::Process(me), SIGALRM)), None));
    };
    let thread = Target::Thread(event.sigev_notify_thread_id as usize);
    let target = match event.sigev_notify {
        SIGEV_NONE => return id.write(kernel.create_alarm(clock, None, None)),
        SIGEV_SIGNAL | SIGEV_THREAD => Target::Process(me),
        SIGEV_THREAD_ID if kernel.recipients(thread) == [me] => thread,
        _ => return errno(EINVAL),
    };
    check_signal(event.sigev_signo)?;
    let value = event.sigev_value.sival_ptr as usize;
    id.write(kernel.create_alarm(clock, Some((target, event.sigev_signo)), Some(value)))
}

pub(super) fn timer_settime(
    kernel: &mut Kernel,
    id: i32,
    flags: i32,
    new: Pointer,
    old: Pointer,
) -> Result<()> {
    let base = kernel.alarm(id)?.clock;
    let TimerSetting { interval, mut delay } =
        read_alarm(kernel, new, TIMESPEC)?.ok_or(Stop::Errno(EINVAL))?;
    if flags & TIMER_ABSTIME != 0 && delay > 0 {
        let now = if is_cpu_clock(base) { kernel.cpu_time(base) } else { clock(base) };
        // A time in the past is due at once.
        delay = delay.saturating_sub(now).max(1);
    }
    write_setting(old, kernel.set_alarm(id, Some(TimerSetting { interval, delay }))?, TIMESPEC)
}

pub(super) fn timer_gettime(kernel: &mut Kernel, id: i32, old: Pointer) -> Result<()> {
    kernel.alarm(id)?;
    write_setting(old, kernel.set_alarm(id, None)?, TIMESPEC)
}

pub(super) fn timer_getoverrun(kernel: &mut Kernel, id: i32) -> Result {
    Ok(kernel.alarm(id)?.overruns as usize)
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
    let TimerSetting { interval, delay: value } = read_setting(new, TIMESPEC)?;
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
