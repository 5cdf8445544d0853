//! Decodes `timerfd_settime` and `timerfd_gettime`.

use std::mem::offset_of;

use libc::*;

use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::calls::{Pointer, clock, read_duration, split_micros};

const NANOS_PER_MICRO: u64 = 1000;
const NANOS_PER_SECOND: i64 = 1_000_000_000;

pub(super) fn get(kernel: &mut Kernel, fd: i32, to: Pointer) -> Result {
    to.write(kernel.timer_setting(fd)?.map(|micros| split_micros(micros, NANOS_PER_MICRO)));
    Ok(0)
}

pub(super) fn set(kernel: &mut Kernel, fd: i32, flags: i32, new: Pointer, old: Pointer) -> Result {
    let Some(times) = new.read::<[timespec; 2]>() else { return errno(EFAULT) };
    let is_valid =
        |time: &timespec| time.tv_sec >= 0 && (0..NANOS_PER_SECOND).contains(&time.tv_nsec);
    if flags & TFD_TIMER_CANCEL_ON_SET != 0 {
        return unsupported("`TFD_TIMER_CANCEL_ON_SET`");
    }
    if flags & !TFD_TIMER_ABSTIME != 0 || !times.iter().all(is_valid) {
        return errno(EINVAL);
    }
    let [interval, value] = [offset_of!(itimerspec, it_interval), offset_of!(itimerspec, it_value)]
        .map(|offset| read_duration(new.0 + offset, NANOS_PER_MICRO).unwrap_or(0));
    let start = if flags == TFD_TIMER_ABSTIME { clock(kernel.timer_clock(fd)?) } else { 0 };
    get(kernel, fd, old)?;
    kernel.set_timer(fd, (value != 0).then(|| i128::from(value) - i128::from(start)), interval)
}
