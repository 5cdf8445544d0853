//! The timers of one node and their deadlines.
//!
//! Most timers are reset long before they fire: every heartbeat resets an election timer. A reset
//! therefore only records the new deadline. The queued event stays, and is postponed when it comes
//! due. Each setting keeps its sequence number, so timers with the same deadline fire in the order
//! in which they were set.

/// The timers of one node, by number.
#[derive(Clone, Default)]
pub(in crate::simulate) struct Alarms {
    all: Vec<Alarm>,
}

#[derive(Clone, Copy, Default)]
struct Alarm {
    /// The deadline and sequence number, if the timer is set.
    set: Option<(u64, u64)>,
    /// The time and sequence number of its queued event.
    pending: Option<(u64, u64)>,
}

/// What to do when a timer's event comes due.
pub(in crate::simulate) enum Ring {
    /// Nothing: the timer was cancelled, or another event replaced this one.
    Stale,
    /// Queue the event again with this time and sequence number.
    PutOff(u64, u64),
    /// Fire the timer.
    Due,
}

impl Alarms {
    /// Sets a timer. Returns whether an event must be queued for it.
    #[must_use]
    #[inline]
    pub(in crate::simulate) fn set(&mut self, timer: u32, at: u64, number: u64) -> bool {
        let place = timer as usize;
        if place >= self.all.len() {
            self.all.resize(place + 1, Alarm::default());
        }
        let alarm = &mut self.all[place];
        alarm.set = Some((at, number));
        let comes_up_in_time = alarm.pending.is_some_and(|pending| pending <= (at, number));
        if !comes_up_in_time {
            alarm.pending = alarm.set;
        }
        !comes_up_in_time
    }

    /// Cancels a timer.
    pub(in crate::simulate) fn cancel(&mut self, timer: u32) {
        if let Some(alarm) = self.all.get_mut(timer as usize) {
            alarm.set = None;
        }
    }

    /// Cancels all timers.
    pub(in crate::simulate) fn clear(&mut self) {
        self.all.clear();
    }

    /// Returns whether `number` is the timer's current setting.
    pub(in crate::simulate) fn is_set(&self, timer: u32, number: u64) -> bool {
        let alarm = self.all.get(timer as usize);
        alarm.is_some_and(|alarm| alarm.set.is_some_and(|(_, set)| set == number))
    }

    /// Returns whether the timer is set or has a queued event.
    pub(in crate::simulate) fn is_known(&self, timer: u32) -> bool {
        let alarm = self.all.get(timer as usize);
        alarm.is_some_and(|alarm| alarm.set.is_some() || alarm.pending.is_some())
    }

    /// Handles the timer's queued event with sequence number `number`.
    #[inline]
    pub(in crate::simulate) fn ring(&mut self, timer: u32, number: u64) -> Ring {
        let Some(alarm) = self.all.get_mut(timer as usize) else { return Ring::Stale };
        if alarm.pending.is_none_or(|(_, pending)| pending != number) {
            return Ring::Stale;
        }
        match alarm.set {
            Some((_, set)) if set == number => {
                alarm.pending = None;
                Ring::Due
            }
            Some((at, set)) => {
                alarm.pending = alarm.set;
                Ring::PutOff(at, set)
            }
            None => {
                alarm.pending = None;
                Ring::Stale
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An event queue that holds only timers.
    struct Clockwork {
        alarms: Alarms,
        agenda: Vec<(u64, u64, u32)>,
        number: u64,
    }

    impl Clockwork {
        fn new() -> Self {
            Clockwork { alarms: Alarms::default(), agenda: Vec::new(), number: 0 }
        }

        fn set(&mut self, timer: u32, at: u64) {
            self.number += 1;
            if self.alarms.set(timer, at, self.number) {
                self.put(at, self.number, timer);
            }
        }

        fn put(&mut self, at: u64, number: u64, timer: u32) {
            self.agenda.push((at, number, timer));
            self.agenda.sort_unstable();
        }

        /// Returns the timers that fire up to `end`, with their times.
        fn until(&mut self, end: u64) -> Vec<(u32, u64)> {
            let mut gone_off = Vec::new();
            while self.agenda.first().is_some_and(|(at, ..)| *at <= end) {
                let (now, number, timer) = self.agenda.remove(0);
                match self.alarms.ring(timer, number) {
                    Ring::Stale => {}
                    Ring::PutOff(at, number) => self.put(at, number, timer),
                    Ring::Due => {
                        self.alarms.cancel(timer);
                        gone_off.push((timer, now));
                    }
                }
            }
            gone_off
        }
    }

    const E: u32 = 0;
    const H: u32 = 3;

    #[test]
    fn a_timer_goes_off_when_it_was_set_for_last() {
        let mut clockwork = Clockwork::new();
        (0..5).for_each(|k| clockwork.set(E, 100 + 10 * k));
        assert_eq!(clockwork.agenda.len(), 1, "a reset queues no event");
        assert_eq!(clockwork.until(139), []);
        assert_eq!(clockwork.until(140), [(E, 140)]);
        assert_eq!(clockwork.until(1_000), []);
        assert!(!clockwork.alarms.is_known(E), "nothing is kept of it");
    }

    #[test]
    fn a_timer_set_for_an_earlier_moment_goes_off_then_and_once() {
        let mut clockwork = Clockwork::new();
        clockwork.set(E, 100);
        clockwork.set(E, 50);
        assert_eq!(clockwork.until(1_000), [(E, 50)]);
    }

    #[test]
    fn a_timer_that_is_cancelled_does_not_go_off_until_it_is_set_again() {
        let mut clockwork = Clockwork::new();
        clockwork.set(E, 100);
        clockwork.alarms.cancel(E);
        clockwork.set(H, 60);
        assert_eq!(clockwork.until(80), [(H, 60)]);
        clockwork.set(E, 90);
        assert_eq!(clockwork.until(1_000), [(E, 90)]);
        clockwork.set(E, 2_000);
        clockwork.alarms.clear();
        clockwork.set(E, 3_000);
        assert_eq!(clockwork.until(9_000), [(E, 3_000)]);
    }

    #[test]
    fn what_is_set_first_goes_off_first_though_it_was_put_off() {
        let mut clockwork = Clockwork::new();
        clockwork.set(0, 10);
        clockwork.set(0, 100);
        clockwork.set(1, 100);
        assert_eq!(clockwork.until(100), [(0, 100), (1, 100)]);
    }
}
