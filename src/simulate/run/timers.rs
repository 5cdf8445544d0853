//! The timers of one node and their deadlines.
//!
//! Most timers are reset long before they fire: every heartbeat resets an election timer. A reset
//! therefore only records the new deadline. The queued event stays, and is postponed when it comes
//! due. Each setting keeps its sequence number, so timers with the same deadline fire in the order
//! in which they were set.

/// The timers of one node, by number.
#[derive(Clone, Default)]
pub(in crate::simulate) struct NodeTimers {
    slots: Vec<TimerSlot>,
}

#[derive(Clone, Copy, Default)]
struct TimerSlot {
    /// The deadline and sequence number, if the timer is set.
    set: Option<(u64, u64)>,
    /// The time and sequence number of its queued event.
    pending: Option<(u64, u64)>,
    /// The first deadline of this setting, if the timer has had to wait since.
    overdue_since: Option<u64>,
}

impl TimerSlot {
    fn first_deadline(&self) -> Option<u64> {
        self.set.map(|(at, _)| self.overdue_since.unwrap_or(at))
    }
}

/// What to do when a timer's event comes due.
pub(in crate::simulate) enum TimerAction {
    /// Nothing: the timer was cancelled, or another event replaced this one.
    Stale,
    /// Queue the event again with this time and sequence number.
    Postpone(u64, u64),
    /// Fire the timer.
    Fire,
}

impl NodeTimers {
    /// Sets a timer. Returns whether an event must be queued for it.
    #[must_use]
    #[inline]
    pub(in crate::simulate) fn set(&mut self, timer: u32, at: u64, seq: u64) -> bool {
        let index = timer as usize;
        if index >= self.slots.len() {
            self.slots.resize(index + 1, TimerSlot::default());
        }
        let slot = &mut self.slots[index];
        (slot.set, slot.overdue_since) = (Some((at, seq)), None);
        let is_queued = slot.pending.is_some_and(|pending| pending <= (at, seq));
        if !is_queued {
            slot.pending = slot.set;
        }
        !is_queued
    }

    /// Like [`set`](Self::set), for a timer that is due but has to wait.
    #[must_use]
    pub(in crate::simulate) fn delay(&mut self, timer: u32, at: u64, seq: u64) -> bool {
        let first = self.slots.get(timer as usize).and_then(TimerSlot::first_deadline);
        let needs_event = self.set(timer, at, seq);
        self.slots[timer as usize].overdue_since = first;
        needs_event
    }

    /// Returns the delayed timers that came due before `timer`, each with its sequence number.
    pub(in crate::simulate) fn delayed_before(
        &self,
        timer: u32,
    ) -> impl Iterator<Item = (u32, u64)> {
        let own = self.slots[timer as usize].first_deadline();
        (0..).zip(&self.slots).filter_map(move |(other, slot)| {
            let (since, (_, seq)) = (slot.overdue_since?, slot.set?);
            (Some(since) < own).then_some((other, seq))
        })
    }

    /// Cancels a timer.
    pub(in crate::simulate) fn cancel(&mut self, timer: u32) {
        if let Some(slot) = self.slots.get_mut(timer as usize) {
            slot.set = None;
        }
    }

    /// Cancels all timers.
    pub(in crate::simulate) fn clear(&mut self) {
        self.slots.clear();
    }

    /// Returns whether `seq` is the timer's current setting.
    pub(in crate::simulate) fn is_set(&self, timer: u32, seq: u64) -> bool {
        let slot = self.slots.get(timer as usize);
        slot.is_some_and(|slot| slot.set.is_some_and(|(_, set)| set == seq))
    }

    /// Returns whether the timer is set or has a queued event.
    pub(in crate::simulate) fn is_known(&self, timer: u32) -> bool {
        let slot = self.slots.get(timer as usize);
        slot.is_some_and(|slot| slot.set.is_some() || slot.pending.is_some())
    }

    /// Handles the timer's queued event with sequence number `seq`.
    #[inline]
    pub(in crate::simulate) fn on_due(&mut self, timer: u32, seq: u64) -> TimerAction {
        let Some(slot) = self.slots.get_mut(timer as usize) else { return TimerAction::Stale };
        if slot.pending.is_none_or(|(_, pending)| pending != seq) {
            return TimerAction::Stale;
        }
        match slot.set {
            Some((_, set)) if set == seq => {
                slot.pending = None;
                TimerAction::Fire
            }
            Some((at, set)) => {
                slot.pending = slot.set;
                TimerAction::Postpone(at, set)
            }
            None => {
                slot.pending = None;
                TimerAction::Stale
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An event queue that holds only timers.
    struct Harness {
        timers: NodeTimers,
        queue: Vec<(u64, u64, u32)>,
        seq: u64,
    }

    impl Harness {
        fn new() -> Self {
            Harness { timers: NodeTimers::default(), queue: Vec::new(), seq: 0 }
        }

        fn set(&mut self, timer: u32, at: u64) {
            self.seq += 1;
            if self.timers.set(timer, at, self.seq) {
                self.push(at, self.seq, timer);
            }
        }

        fn push(&mut self, at: u64, seq: u64, timer: u32) {
            self.queue.push((at, seq, timer));
            self.queue.sort_unstable();
        }

        /// Returns the timers that fire up to `end`, with their times.
        fn until(&mut self, end: u64) -> Vec<(u32, u64)> {
            let mut fired = Vec::new();
            while self.queue.first().is_some_and(|(at, ..)| *at <= end) {
                let (now, seq, timer) = self.queue.remove(0);
                match self.timers.on_due(timer, seq) {
                    TimerAction::Stale => {}
                    TimerAction::Postpone(at, seq) => self.push(at, seq, timer),
                    TimerAction::Fire => {
                        self.timers.cancel(timer);
                        fired.push((timer, now));
                    }
                }
            }
            fired
        }
    }

    const E: u32 = 0;
    const H: u32 = 3;

    #[test]
    fn a_timer_fires_at_its_latest_deadline() {
        let mut harness = Harness::new();
        (0..5).for_each(|k| harness.set(E, 100 + 10 * k));
        assert_eq!(harness.queue.len(), 1, "a reset queues no event");
        assert_eq!(harness.until(139), []);
        assert_eq!(harness.until(140), [(E, 140)]);
        assert_eq!(harness.until(1_000), []);
        assert!(!harness.timers.is_known(E), "nothing is kept of it");
    }

    #[test]
    fn a_timer_reset_to_an_earlier_deadline_fires_once() {
        let mut harness = Harness::new();
        harness.set(E, 100);
        harness.set(E, 50);
        assert_eq!(harness.until(1_000), [(E, 50)]);
    }

    #[test]
    fn a_cancelled_timer_does_not_fire() {
        let mut harness = Harness::new();
        harness.set(E, 100);
        harness.timers.cancel(E);
        harness.set(H, 60);
        assert_eq!(harness.until(80), [(H, 60)]);
        harness.set(E, 90);
        assert_eq!(harness.until(1_000), [(E, 90)]);
        harness.set(E, 2_000);
        harness.timers.clear();
        harness.set(E, 3_000);
        assert_eq!(harness.until(9_000), [(E, 3_000)]);
    }

    #[test]
    fn postponed_timers_keep_their_order() {
        let mut harness = Harness::new();
        harness.set(0, 10);
        harness.set(0, 100);
        harness.set(1, 100);
        assert_eq!(harness.until(100), [(0, 100), (1, 100)]);
    }
}
