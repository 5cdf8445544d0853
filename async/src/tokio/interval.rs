//! `tokio::time::Interval`.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use super::time::{Duration, Instant, MissedTickBehavior, Sleep};
use crate::shared::current_node;
use crate::sleeps::FOREVER;

/// A tick that is at most this late does not count as missed, as on tokio.
const MISSED_TICK_TOLERANCE: Duration = Duration::from_millis(5);

/// Ticks periodically.
#[derive(Debug)]
pub struct Interval {
    period: Duration,
    next: Sleep,
    missed: MissedTickBehavior,
}

/// Creates an interval that ticks every `period`, the first time at once.
///
/// # Panics
/// When `period` is zero.
#[track_caller]
pub fn interval(period: Duration) -> Interval {
    interval_at(Instant::now(), period)
}

/// Creates an interval that ticks every `period`, the first time at `start`.
///
/// # Panics
/// When `period` is zero.
#[track_caller]
pub fn interval_at(start: Instant, period: Duration) -> Interval {
    assert!(!period.is_zero(), "`period` must be non-zero");
    let next = Sleep::until(start, "interval");
    Interval { period: period.min(FOREVER), next, missed: MissedTickBehavior::default() }
}

impl Interval {
    /// Waits for the next tick, and returns when it was due. It is cancel safe.
    pub async fn tick(&mut self) -> Instant {
        poll_fn(|context| self.poll_tick(context)).await
    }

    /// Polls for the next tick.
    pub fn poll_tick(&mut self, context: &mut Context<'_>) -> Poll<Instant> {
        ready!(Pin::new(&mut self.next).poll(context));
        let due = self.next.deadline();
        let now = Instant::now();
        // Of two equal instants, the one from this step orders more sleeps.
        let next = if due == now { now } else { due } + self.period;
        self.reset_at(match self.missed {
            _ if now <= due + MISSED_TICK_TOLERANCE => next,
            _ if current_node().is_some_and(|node| node.inner().skips_missed_ticks) => {
                now + self.period
            }
            MissedTickBehavior::Burst => next,
            MissedTickBehavior::Delay => now + self.period,
            MissedTickBehavior::Skip => {
                let since = (now - due).as_nanos() % self.period.as_nanos();
                now + self.period - Duration::from_nanos(since as u64)
            }
        });
        Poll::Ready(due)
    }

    /// Moves the next tick to one period from now.
    pub fn reset(&mut self) {
        self.reset_after(self.period);
    }

    /// Moves the next tick to now.
    pub fn reset_immediately(&mut self) {
        self.reset_at(Instant::now());
    }

    /// Moves the next tick to `after` from now.
    pub fn reset_after(&mut self, after: Duration) {
        self.reset_at(Instant::now() + after.min(FOREVER));
    }

    /// Moves the next tick to `due`.
    pub fn reset_at(&mut self, due: Instant) {
        Pin::new(&mut self.next).reset(due);
    }

    /// Returns what happens when a tick is missed.
    pub fn missed_tick_behavior(&self) -> MissedTickBehavior {
        self.missed
    }

    /// Sets what happens when a tick is missed.
    pub fn set_missed_tick_behavior(&mut self, behavior: MissedTickBehavior) {
        self.missed = behavior;
    }

    /// Returns when the next tick is due.
    pub fn deadline(&self) -> Instant {
        self.next.deadline()
    }

    /// Returns the period.
    pub fn period(&self) -> Duration {
        self.period
    }
}
