//! Timers that send a signal: `alarm`, `setitimer` and `timer_create`. Times are in microseconds.

use libc::*;

use super::signals::{SignalInfo, Target};
use super::threads::INFINITE_TIMEOUT;
use super::usage::is_cpu_clock;
use super::{Kernel, Result, Stop};

/// The id of `ITIMER_REAL`, which every process has. Those of the other two are below it.
pub(crate) const INTERVAL_TIMER: i32 = -1;

#[derive(Clone, Copy)]
pub(crate) struct Alarm {
    pub clock: clockid_t,
    notice: Option<(Target, SignalInfo)>,
    next: Option<u64>,
    interval: u64,
    /// The expirations that were merged into the last signal that was taken.
    pub overruns: u32,
}

impl Alarm {
    fn new(clock: clockid_t, notice: Option<(Target, SignalInfo)>) -> Alarm {
        Alarm { clock, notice, next: None, interval: 0, overruns: 0 }
    }
}

impl Kernel {
    /// Creates a timer that sends a signal with `value`, or else with its id.
    pub fn create_alarm(
        &mut self,
        clock: clockid_t,
        signal: Option<(Target, i32)>,
        value: Option<usize>,
    ) -> i32 {
        let clock = self.resolve_clock(clock);
        let alarms = &mut self.process().alarms;
        let id = alarms.last_key_value().map_or(0, |(last, _)| (last + 1).max(0));
        let info = SignalInfo { code: SI_TIMER, pid: id, ..Default::default() }
            .with_value(value.unwrap_or(id as usize));
        alarms.insert(
            id,
            Alarm::new(
                clock,
                signal.map(|(target, signal)| (target, SignalInfo { signal, ..info })),
            ),
        );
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

    /// Returns the id of a timer of `setitimer`.
    pub fn interval_timer(&mut self, which: i32) -> Result<i32> {
        let (clock, signal) = match which {
            ITIMER_REAL => (CLOCK_MONOTONIC, SIGALRM),
            ITIMER_VIRTUAL => (CLOCK_PROCESS_CPUTIME_ID, SIGVTALRM),
            ITIMER_PROF => (CLOCK_PROCESS_CPUTIME_ID, SIGPROF),
            _ => return Err(Stop::Errno(EINVAL)),
        };
        let clock = self.resolve_clock(clock);
        let process = self.process();
        let alarm =
            Alarm::new(clock, Some((Target::Process(process.id), SignalInfo::from_kernel(signal))));
        process.alarms.entry(INTERVAL_TIMER - which).or_insert(alarm);
        Ok(INTERVAL_TIMER - which)
    }

    pub fn delete_alarm(&mut self, id: i32) -> Result {
        self.alarm(id)?;
        self.process().alarms.remove(&id);
        self.update_timers();
        Ok(0)
    }

    /// Returns the interval and the remaining time, and replaces them with `new`. A time of 0
    /// means that the timer is stopped.
    pub fn set_alarm(&mut self, id: i32, new: Option<[u64; 2]>) -> Result<[u64; 2]> {
        let clock = self.process().alarms.get(&id).ok_or(Stop::Errno(EINVAL))?.clock;
        let now = if is_cpu_clock(clock) { self.cpu_time(clock) } else { self.now };
        let alarm = self.process().alarms.get_mut(&id).expect("it has just been found");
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
        let mut shortest = INFINITE_TIMEOUT;
        let mut due = Vec::new();
        for process in &mut self.processes.all {
            for alarm in process.alarms.values_mut() {
                let used = self.processes.cpu_times.get(&alarm.clock).copied().unwrap_or(0);
                let now = if is_cpu_clock(alarm.clock) { used } else { self.now };
                if let Some(late) = alarm.next.and_then(|next| now.checked_sub(next)) {
                    due.extend(alarm.notice.map(|(target, mut info)| {
                        if info.code == SI_TIMER {
                            info.uid = late.checked_div(alarm.interval).unwrap_or(0) as u32;
                        }
                        (target, info)
                    }));
                    let phase = late.checked_rem(alarm.interval);
                    alarm.next = phase.map(|phase| (now - phase).saturating_add(alarm.interval));
                }
                let deadline = alarm.next.filter(|_| !is_cpu_clock(alarm.clock));
                shortest = deadline.map_or(shortest, |next| shortest.min(next - now));
            }
        }
        due.into_iter().for_each(|(target, info)| self.send_signal(target, info));
        shortest
    }
}
