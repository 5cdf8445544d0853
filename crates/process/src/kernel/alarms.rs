//! Timers that send a signal: `alarm`, `setitimer` and `timer_create`. Times are in microseconds.

use libc::*;

use super::signals::{SignalInfo, Target};
use super::threads::INFINITE_TIMEOUT;
use super::usage::is_cpu_clock;
use super::{Kernel, Result, Stop};

/// The id of `ITIMER_REAL`. The other timers of `setitimer` have lower ids, and those of
/// `timer_create` have higher ones.
pub(crate) const INTERVAL_TIMER: i32 = -1;

/// When a timer expires, as in an `itimerspec`.
#[derive(Clone, Copy)]
pub(crate) struct TimerSetting {
    /// The period, or 0 if the timer expires only once.
    pub interval: u64,
    /// The time until the next expiration, or 0 if the timer is stopped.
    pub delay: u64,
}

impl TimerSetting {
    pub const STOPPED: TimerSetting = TimerSetting { interval: 0, delay: 0 };
}

/// The signal that a timer sends when it expires.
#[derive(Clone, Copy)]
struct Notification {
    target: Target,
    info: SignalInfo,
}

/// A timer of a process.
#[derive(Clone, Copy)]
pub(crate) struct Alarm {
    pub clock: clockid_t,
    /// `None` for a timer that is only polled (`SIGEV_NONE`).
    notification: Option<Notification>,
    /// The time of the next expiration, unless the timer is stopped.
    deadline: Option<u64>,
    /// As [`TimerSetting::interval`].
    interval: u64,
    /// The expirations that were merged into the last signal that was taken.
    pub overruns: u32,
}

impl Alarm {
    fn new(clock: clockid_t, notification: Option<Notification>) -> Alarm {
        Alarm { clock, notification, deadline: None, interval: 0, overruns: 0 }
    }

    /// If the timer is due, stops it or starts its next period, and returns the signal to send.
    fn expire(&mut self, now: u64) -> Option<Notification> {
        let late = now.checked_sub(self.deadline?)?;
        if self.interval == 0 {
            self.deadline = None;
            return self.notification;
        }

        // The timer keeps its phase, and sends one signal for all the periods that have passed.
        let last_expiration = now - late % self.interval;
        self.deadline = Some(last_expiration.saturating_add(self.interval));
        let overruns = (late / self.interval) as u32;
        let Notification { target, info } = self.notification?;
        Some(Notification { target, info: info.with_overruns(overruns) })
    }
}

impl Kernel {
    /// Creates a stopped timer, and returns its id. Its signal carries `value`, or else that id.
    pub fn create_alarm(
        &mut self,
        clock: clockid_t,
        signal: Option<(Target, i32)>,
        value: Option<usize>,
    ) -> i32 {
        let clock = self.resolve_clock(clock);
        let alarms = &mut self.process().alarms;
        let id = alarms.last_key_value().map_or(0, |(last, _)| (last + 1).max(0));

        let value = value.unwrap_or(id as usize);
        let notification = signal.map(|(target, signal)| Notification {
            target,
            info: SignalInfo::from_timer(signal, id).with_value(value),
        });
        alarms.insert(id, Alarm::new(clock, notification));
        id
    }

    /// Returns a timer of `timer_create`.
    pub fn alarm(&mut self, id: i32) -> Result<&mut Alarm> {
        self.process()
            .alarms
            .get_mut(&id)
            .filter(|_| id > INTERVAL_TIMER)
            .ok_or(Stop::Errno(EINVAL))
    }

    /// Returns the id of a timer of `setitimer`, which is created on first use.
    pub fn interval_timer(&mut self, which: i32) -> Result<i32> {
        let (clock, signal) = match which {
            ITIMER_REAL => (CLOCK_MONOTONIC, SIGALRM),
            ITIMER_VIRTUAL => (CLOCK_PROCESS_CPUTIME_ID, SIGVTALRM),
            ITIMER_PROF => (CLOCK_PROCESS_CPUTIME_ID, SIGPROF),
            _ => return Err(Stop::Errno(EINVAL)),
        };
        let clock = self.resolve_clock(clock);

        let id = INTERVAL_TIMER - which;
        let process = self.process();
        let target = Target::Process(process.id);
        let notification = Notification { target, info: SignalInfo::from_kernel(signal) };
        process.alarms.entry(id).or_insert(Alarm::new(clock, Some(notification)));
        Ok(id)
    }

    /// Deletes a timer of `timer_create`.
    pub fn delete_alarm(&mut self, id: i32) -> Result {
        self.alarm(id)?;
        self.process().alarms.remove(&id);
        self.update_timers();
        Ok(0)
    }

    /// Returns a timer's setting, and replaces it if there is a `new` one.
    pub fn set_alarm(&mut self, id: i32, new: Option<TimerSetting>) -> Result<TimerSetting> {
        let clock = self.process().alarms.get(&id).ok_or(Stop::Errno(EINVAL))?.clock;
        let now = if is_cpu_clock(clock) { self.cpu_time(clock) } else { self.now };
        let alarm = self.process().alarms.get_mut(&id).expect("it has just been found");

        let remaining = alarm.deadline.map_or(0, |deadline| deadline.saturating_sub(now));
        let old = TimerSetting { interval: alarm.interval, delay: remaining };
        if let Some(TimerSetting { interval, delay }) = new {
            alarm.interval = interval;
            alarm.deadline = (delay > 0).then(|| now.saturating_add(delay));
            self.update_timers();
        }
        Ok(old)
    }

    /// Sends the signals that are due, and returns the time until the next one, or
    /// [`INFINITE_TIMEOUT`].
    pub(super) fn expire_alarms(&mut self) -> u64 {
        let mut shortest = INFINITE_TIMEOUT;
        let mut due = Vec::new();
        for process in &mut self.processes.all {
            for alarm in process.alarms.values_mut() {
                let used = self.processes.cpu_times.get(&alarm.clock).copied().unwrap_or(0);
                let now = if is_cpu_clock(alarm.clock) { used } else { self.now };
                due.extend(alarm.expire(now).map(|it| (it, is_cpu_clock(alarm.clock))));

                // Waiting does not advance a CPU clock.
                if let Some(deadline) = alarm.deadline
                    && !is_cpu_clock(alarm.clock)
                {
                    shortest = shortest.min(deadline - now);
                }
            }
        }

        for (Notification { target, info }, counts_cpu) in due {
            self.send_signal_via(counts_cpu.then(|| self.threads.running().id), target, info);
        }
        shortest
    }
}
