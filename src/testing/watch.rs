//! Enforces the time and memory limits of tests and of the command line. No other part of the
//! library reads a clock.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::LimitReached;
use crate::protocol::{NodeId, watchdog};
use crate::testing::memory::{has_reached, resident};

#[expect(clippy::disallowed_types, reason = "only for progress and limits")]
type Clock = std::time::Instant;

/// The interval at which progress is shown and memory is read.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The interval at which interrupts evaluate the limits.
const INTERRUPT_INTERVAL: Duration = Duration::from_millis(50);
/// Work that starts above its memory limit is stopped at its first progress report. It is
/// interrupted before that only if it grows by this many bytes.
const GROWTH_ALLOWANCE: u64 = 256 << 20;
/// A step needs room for this many copies of a state: it is cloned, handled twice, and may double.
const STATE_COPIES: u64 = 8;

/// The part of an [`Observer`](crate::engine::Observer) that decides when to stop the work and when
/// to show its progress.
pub struct LimitWatcher {
    shared: Arc<SharedLimits>,
    next_poll: Duration,
    /// The invariant whose recovery was last searched.
    recovery_invariant: String,
    /// The number of states of that search, if the next poll belongs to it.
    recovery_states: Option<usize>,
}

/// The state that a watcher shares with its interrupts. Times are relative to `started`.
struct SharedLimits {
    started: Clock,
    time: Option<Duration>,
    memory: Option<u64>,
    /// The memory use at which interrupts fire.
    interrupt_memory: Option<u64>,
    is_cancelled: fn() -> bool,
    describe: Box<dyn Fn(LimitReached) -> String + Send + Sync>,
    /// When an interrupt next evaluates the limits, in milliseconds.
    next_check: AtomicU64,
    on_check: OnceLock<Box<dyn Fn(Duration) + Send + Sync>>,
    /// When an interrupt first saw a limit exceeded. All grace periods start then.
    exceeded_since: Mutex<Option<Duration>>,
    reached: Mutex<Option<LimitReached>>,
    /// The memory for states, in bytes.
    state_memory: AtomicU64,
    /// The largest state that was measured, if it is large: its node, and its size in bytes.
    largest_state: Mutex<Option<(NodeId, u64)>>,
}

impl LimitWatcher {
    /// Starts the clock. `memory` is in bytes, and `describe` words the reason for the engine.
    pub fn new(
        time: Option<Duration>,
        memory: Option<u64>,
        is_cancelled: fn() -> bool,
        describe: impl Fn(LimitReached) -> String + Send + Sync + 'static,
    ) -> LimitWatcher {
        watchdog::start();
        let interrupt_memory = memory
            .zip(resident())
            .map(|(limit, used)| if used < limit { limit } else { used + GROWTH_ALLOWANCE });
        let shared = Arc::new(SharedLimits {
            started: Clock::now(),
            time,
            memory,
            interrupt_memory,
            is_cancelled,
            describe: Box::new(describe),
            next_check: AtomicU64::new(0),
            on_check: OnceLock::new(),
            exceeded_since: Mutex::new(None),
            reached: Mutex::new(None),
            state_memory: AtomicU64::new(memory.unwrap_or(u64::MAX)),
            largest_state: Mutex::new(None),
        });
        LimitWatcher {
            shared,
            next_poll: Duration::ZERO,
            recovery_invariant: String::new(),
            recovery_states: None,
        }
    }

    /// Lowers the memory for states to that of a search, which cannot see their heap memory.
    pub(super) fn limit_states(&self, bytes: Option<usize>) {
        let bytes = bytes.map_or(u64::MAX, |bytes| bytes as u64);
        self.shared.state_memory.fetch_min(bytes, Ordering::Relaxed);
    }

    /// Calls `show` with the elapsed time whenever an interrupt evaluates the limits, on any thread.
    pub(super) fn on_interrupt_check(&self, show: impl Fn(Duration) + Send + Sync + 'static) {
        self.shared.on_check.get_or_init(|| Box::new(show));
    }

    #[cfg(test)]
    pub(super) fn check_interrupt_at(&self, now: Duration) -> Option<String> {
        self.shared.interrupt_reason(now, Duration::ZERO)
    }

    /// Returns the time since the start.
    pub fn elapsed(&self) -> Duration {
        self.shared.started.elapsed()
    }

    /// Returns the limit that a poll or an interrupt last reported, if any.
    pub fn reached(&self) -> Option<LimitReached> {
        *lock(&self.shared.reached)
    }

    /// Implements [`Observer::reached_limit`](crate::engine::Observer::reached_limit).
    pub fn reached_with_reason(&self) -> Option<(LimitReached, String)> {
        self.reached().map(|limit| (limit, self.shared.reason(limit)))
    }

    /// Records that the next poll belongs to the recovery search for `invariant`.
    pub fn recovering(&mut self, invariant: &str, states: usize) {
        invariant.clone_into(&mut self.recovery_invariant);
        self.recovery_states = Some(states);
    }

    /// Returns the reason to stop, if there is one. If a progress update is due, calls `show` with
    /// the elapsed time and, during a recovery search, its invariant and number of states.
    pub fn poll(&mut self, show: impl FnOnce(Duration, Option<(&str, usize)>)) -> Option<String> {
        let now = self.elapsed();
        let recovery =
            self.recovery_states.take().map(|states| (&*self.recovery_invariant, states));
        let is_due = now >= self.next_poll;
        if is_due {
            show(now, recovery);
        }
        let limit = self.shared.exceeded(now, self.shared.memory.filter(|_| is_due));
        if is_due {
            // On Windows, reading the memory lists all processes.
            self.next_poll = now + POLL_INTERVAL.max((self.elapsed() - now) * 10);
        }
        Some(self.shared.report(limit?))
    }

    /// Returns an interrupt that fires once a limit has been exceeded for `grace`.
    pub fn interrupt(&self, grace: Duration) -> Interrupt {
        let shared = Arc::clone(&self.shared);
        Interrupt::when(move || shared.interrupt_reason(shared.started.elapsed(), grace))
    }
}

impl SharedLimits {
    /// Returns the limit that is exceeded. Memory is read only if there is a `memory_threshold`.
    fn exceeded(&self, now: Duration, memory_threshold: Option<u64>) -> Option<LimitReached> {
        if (self.is_cancelled)() {
            Some(LimitReached::Cancelled)
        } else if let Some(bytes) = self.outgrown_memory() {
            Some(LimitReached::Memory(bytes))
        } else if let Some(time) = self.time.filter(|time| now >= *time) {
            Some(LimitReached::Time(time))
        } else {
            has_reached(memory_threshold?).then_some(LimitReached::Memory(self.memory?))
        }
    }

    fn report(&self, limit: LimitReached) -> String {
        *lock(&self.reached) = Some(limit);
        self.reason(limit)
    }

    /// Returns the memory for states, if a single state has become too large for it.
    fn outgrown_memory(&self) -> Option<u64> {
        let (_, bytes) = (*lock(&self.largest_state))?;
        Some(self.state_memory.load(Ordering::Relaxed)).filter(|max| bytes > max / STATE_COPIES)
    }

    fn reason(&self, limit: LimitReached) -> String {
        let Some((node, bytes)) = *lock(&self.largest_state) else { return (self.describe)(limit) };
        let state = format!("the state of {node} has grown to {} MiB", bytes >> 20);
        match limit {
            LimitReached::Memory(max) if self.outgrown_memory().is_some() => format!(
                "out of memory: {state}, and a step needs several copies of it within {} MiB; look \
                 for a collection that keeps growing",
                max >> 20
            ),
            LimitReached::Cancelled => (self.describe)(limit),
            _ => format!("{} ({state})", (self.describe)(limit)),
        }
    }

    fn interrupt_reason(&self, now: Duration, grace: Duration) -> Option<String> {
        if let Some((node, bytes)) = watchdog::large_state() {
            let mut largest = lock(&self.largest_state);
            *largest = largest.filter(|(_, most)| *most >= bytes).or(Some((node, bytes)));
            self.next_check.store(0, Ordering::Relaxed);
        }
        if (now.as_millis() as u64) < self.next_check.load(Ordering::Relaxed) {
            return None;
        }
        self.on_check.get().inspect(|show| show(now));
        let mut since = lock(&self.exceeded_since);
        let Some(limit) = self.exceeded(now, self.interrupt_memory) else {
            // Memory may have been freed.
            *since = None;
            // Measuring many large hosts is slow.
            let spent = self.started.elapsed().saturating_sub(now);
            let interval = INTERRUPT_INTERVAL.max(spent * 5);
            self.next_check.store((now + interval).as_millis() as u64, Ordering::Relaxed);
            return None;
        };
        // A state that doubles cannot be given more time.
        let grace = if self.outgrown_memory().is_some() { Duration::ZERO } else { grace };
        (now.saturating_sub(*since.get_or_insert(now)) >= grace).then(|| self.report(limit))
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grace_period_starts_when_a_limit_is_first_seen_exceeded() {
        let watcher = LimitWatcher::new(None, None, || true, |_| String::new());
        let millis = Duration::from_millis;
        let fires =
            |now, grace| watcher.shared.interrupt_reason(millis(now), millis(grace)).is_some();
        assert!(!fires(5_000, 700) && watcher.reached().is_none());
        assert!(fires(5_000, 0) && !fires(5_699, 700) && fires(5_700, 700));
        assert_eq!(watcher.reached(), Some(LimitReached::Cancelled));
    }

    #[test]
    fn a_poll_records_the_limit_that_it_reports() {
        for (time, memory, expected) in [
            (None, None, None),
            (Some(Duration::ZERO), Some(1), Some(LimitReached::Time(Duration::ZERO))),
            (None, Some(1), resident().map(|_| LimitReached::Memory(1))),
        ] {
            let mut watcher = LimitWatcher::new(time, memory, || false, |_| String::new());
            watcher.recovering("has-leader", 5);
            let stop = watcher.poll(|_, recovery| assert_eq!(recovery, Some(("has-leader", 5))));
            assert_eq!(stop.is_some(), expected.is_some());
            assert_eq!(watcher.reached(), expected);
            assert_eq!(watcher.recovery_states, None, "the next poll may belong to another search");
        }
    }
}
