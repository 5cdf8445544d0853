//! Timers that send a signal: `alarm`, `setitimer` and `timer_create`. Times are in microseconds.

use libc::{EINVAL, SIGALRM};

use super::threads::INFINITE_TIMEOUT;
use super::{Kernel, Result, Stop};

/// The id of `ITIMER_REAL`, which every process has.
pub(crate) const INTERVAL_TIMER: i32 = -1;

#[derive(Clone, Copy)]
pub(super) struct Alarm {
    signal: i32,
    next: Option<u64>,
    interval: u64,
}

impl Kernel {
    pub fn create_alarm(&mut self, signal: i32) -> i32 {
        let alarms = &mut self.process().alarms;
        let id = alarms.last_key_value().map_or(0, |(last, _)| last + 1);
        alarms.insert(id, Alarm { signal, next: None, interval: 0 });
        id
    }

    pub fn delete_alarm(&mut self, id: i32) -> Result {
        self.process().alarms.remove(&id).ok_or(Stop::Errno(EINVAL))?;
        self.update_timers();
        Ok(0)
    }

    /// Returns the interval and the remaining time, and replaces them with `new`. A time of 0
    /// means that the timer is stopped.
    pub fn set_alarm(&mut self, id: i32, new: Option<[u64; 2]>) -> Result<[u64; 2]> {
        let now = self.now;
        let alarms = &mut self.process().alarms;
        alarms.entry(INTERVAL_TIMER).or_insert(Alarm { signal: SIGALRM, next: None, interval: 0 });
        let alarm = alarms.get_mut(&id).ok_or(Stop::Errno(EINVAL))?;
        let old = [alarm.interval, alarm.next.map_or(0, |next| next.saturating_sub(now))];
        if let Some([interval, delay]) = new {
            alarm.interval = interval;
            alarm.next = (delay > 0).then(|| now.saturating_add(delay));
            self.update_timers();
        }
        Ok(old)
    }

    /// Sends the signals that are due, and returns the time until the next one.
    pub(super) fn expire_alarms(&mut self) -> u64 {
        let now = self.now;
        let mut shortest = INFINITE_TIMEOUT;
        let mut due = Vec::new();
        for process in &mut self.processes.all {
            for alarm in process.alarms.values_mut() {
                if let Some(late) = alarm.next.and_then(|next| now.checked_sub(next)) {
                    due.push((process.id, alarm.signal));
                    let phase = late.checked_rem(alarm.interval);
                    alarm.next = phase.map(|phase| (now - phase).saturating_add(alarm.interval));
                }
                shortest = alarm.next.map_or(shortest, |next| shortest.min(next - now));
            }
        }
        due.into_iter().for_each(|(process, signal)| self.signal_process(process, signal));
        shortest
    }
}
