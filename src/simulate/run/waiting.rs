//! The timers that are due, but that a timing assumption holds back while a message is in flight.
//!
//! Such a timer fires as if it were polled at a fixed interval, on which saved runs depend. Only another
//! event can release it, so it stays out of the queue until one occurs.

use std::cmp::Reverse;

use crate::protocol::NodeId;
use crate::simulate::run::Run;
use crate::simulate::run::event_queue::SimEvent;
use crate::util::lists::SharedSort;

pub(super) struct WaitingTimer {
    node: NodeId,
    timer: u32,
    next_poll: u64,
}

impl Run<'_> {
    /// Returns the interval in microseconds. In a tail run, a message may take seconds.
    pub(super) fn poll_interval(&self) -> u64 {
        if self.traits.has_tail && self.in_fault_phase { 10_000 } else { 1_000 }
    }

    /// Whether a timing assumption keeps a timer from firing.
    pub(super) fn is_timer_blocked(&self, node: NodeId, timer: u32) -> bool {
        self.cluster.is_timer_blocked(node, timer, self.plan.rules.waits_for_down_nodes)
    }

    /// Sets `event` aside if it is a timer that must wait, and returns whether it did. Any other event
    /// wakes the timers that wait.
    #[inline(never)]
    pub(super) fn sets_aside(&mut self, event: SimEvent) -> bool {
        // An audit and a handshake depend on the time of each poll.
        if let SimEvent::Fire { node, timer } = event
            && !self.is_suspended(node)
            && !self.has_audit()
            && !(self.network.has_tcp && self.cluster.connection_work(node, timer).is_some())
            && self.is_timer_blocked(node, timer)
        {
            let next_poll = self.now + self.poll_interval();
            self.waiting.push(WaitingTimer { node, timer, next_poll });
            return true;
        }
        if !self.waiting.is_empty() {
            self.wake_timers();
        }
        false
    }

    /// Schedules the first poll of each waiting timer that is not in the past.
    fn wake_timers(&mut self) {
        let (mut waiting, interval) = (std::mem::take(&mut self.waiting), self.poll_interval());
        // A timer that was set aside later was already in the queue when the others were polled. So it
        // comes first if their polls coincide.
        waiting.shared_sort_by_key(|waiting| Reverse(waiting.next_poll));
        for WaitingTimer { node, timer, next_poll } in waiting.drain(..) {
            let skipped = self.now.saturating_sub(next_poll).next_multiple_of(interval);
            self.schedule_timer(node, timer, next_poll + skipped);
        }
        self.waiting = waiting;
    }
}
