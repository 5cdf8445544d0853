//! Timers that are read through a descriptor (`timerfd`). Times are in microseconds.

use libc::*;

use super::alarms::TimerSetting;
use super::descriptors::Object;
use super::threads::INFINITE_TIMEOUT;
use super::{Kernel, Result, errno, unsupported};

pub(super) struct TimerFd {
    clock: clockid_t,
    /// The time of the first expiration that has not been read. It may be before the run's start.
    next: Option<i128>,
    /// The period, or 0 if the timer expires once.
    interval: u64,
    /// Whether `next` has passed. As on Linux, there is no further edge until the timer is read.
    pub has_expired: bool,
}

impl TimerFd {
    /// Returns the number of unread expirations, and the time of the one after them.
    fn expirations(&self, now: u64) -> (u64, Option<i128>) {
        match (self.next, i128::from(self.interval)) {
            (Some(_), 0) if self.has_expired => (1, None),
            (Some(next), interval) if self.has_expired => {
                let count = (i128::from(now) - next).max(0) / interval + 1;
                (count as u64, Some(next + count * interval))
            }
            (next, _) => (0, next),
        }
    }
}

impl Kernel {
    pub fn open_timer(&mut self, clock: clockid_t, flags: i32) -> Result {
        match clock {
            _ if flags & !(TFD_NONBLOCK | TFD_CLOEXEC) != 0 => errno(EINVAL),
            CLOCK_REALTIME | CLOCK_MONOTONIC | CLOCK_BOOTTIME => {
                let timer = TimerFd { clock, next: None, interval: 0, has_expired: false };
                Ok(self.table.open(Object::Timer(timer), O_RDWR | flags & O_NONBLOCK))
            }
            CLOCK_REALTIME_ALARM | CLOCK_BOOTTIME_ALARM => {
                unsupported("a `timerfd` on an alarm clock")
            }
            _ => errno(EINVAL),
        }
    }

    fn timer(&mut self, fd: i32) -> Result<&mut TimerFd> {
        match &mut self.table.get_mut(self.table.id(fd)?).object {
            Object::Timer(timer) => Ok(timer),
            _ => errno(EINVAL),
        }
    }

    pub fn timer_clock(&mut self, fd: i32) -> Result<clockid_t> {
        Ok(self.timer(fd)?.clock)
    }

    /// Returns the interval, and the time until the next expiration or 0.
    pub fn timer_setting(&mut self, fd: i32) -> Result<TimerSetting> {
        let now = self.now;
        let timer = self.timer(fd)?;
        let (_, next) = timer.expirations(now);
        let delay = next.map_or(0, |next| (next - i128::from(now)) as u64);
        Ok(TimerSetting { interval: timer.interval, delay })
    }

    /// Starts a timer, or stops it if there is no `delay`. A negative delay has passed already.
    pub fn set_timer(&mut self, fd: i32, delay: Option<i128>, interval: u64) -> Result {
        let next = delay.map(|delay| i128::from(self.now) + delay);
        let timer = self.timer(fd)?;
        *timer = TimerFd { next, interval, has_expired: false, ..*timer };
        self.update_timers();
        Ok(0)
    }

    /// Returns the number of expirations since the last read.
    pub(super) fn read_timer(&mut self, fd: i32) -> Result<u64> {
        let now = self.now;
        let timer = self.timer(fd)?;
        let (count @ 1.., next) = timer.expirations(now) else { return errno(EAGAIN) };
        *timer = TimerFd { next, has_expired: false, ..*timer };
        self.update_timers();
        Ok(count)
    }

    /// Expires the timers that are due, now that the clock may have advanced.
    pub(super) fn expire_timers(&mut self) {
        if self.net.has_stale_timeouts
            || self.threads.next_timer.is_some_and(|next| next <= self.now)
        {
            self.update_timers();
        }
    }

    /// Expires the timers that are due, and finds the next one.
    pub(super) fn update_timers(&mut self) {
        let mut shortest = self.expire_alarms().min(self.expire_connections().unwrap_or(u64::MAX));
        for id in 0..self.table.descriptions.len() {
            let Some(description) = &mut self.table.descriptions[id] else { continue };
            let Object::Timer(timer) = &mut description.object else { continue };
            let Some(next) = timer.next.filter(|_| !timer.has_expired) else { continue };
            if let left @ 1.. = next - i128::from(self.now) {
                shortest = shortest.min(left as u64);
            } else {
                timer.has_expired = true;
                self.wake(id, EPOLLIN);
            }
        }
        self.threads.next_timer = (shortest < INFINITE_TIMEOUT).then_some(self.now + shortest);
    }
}
