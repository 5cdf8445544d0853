//! The observer of a check in `cargo test`. It prints progress, and stops the check at its time
//! limit or before memory runs out. No other part of the library uses a clock or a terminal.

use std::io::{IsTerminal, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::{Observer, Progress};
use crate::testing::memory;
use crate::testing::memory::cores;
use crate::words::pluralize;

#[expect(clippy::disallowed_types, reason = "only for progress and limits")]
type Stopwatch = std::time::Instant;

/// The interval at which memory is read and the status line is updated.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// On a terminal, the status line appears after this time.
const STATUS_DELAY: Duration = Duration::from_secs(2);
/// Without a terminal, a progress line is printed at this interval.
const LINE_INTERVAL: Duration = Duration::from_secs(30);
/// The time limit for shrinking a counterexample.
const SHRINK_LIMIT: Duration = Duration::from_secs(60);

/// A [`Cutoff`] evaluates its limits this often.
const CUTOFF_INTERVAL: Duration = Duration::from_millis(50);

/// Turns limits that are costly to evaluate into the interrupts of an [`Observer`]. The command
/// line uses it too.
pub struct Cutoff {
    exceeded: Box<dyn Fn() -> Option<String> + Send + Sync>,
    started: Stopwatch,
    /// When the limits are next evaluated, in milliseconds since `started`.
    next_check: AtomicU64,
    /// When a limit was first seen to be exceeded. All grace periods start then.
    since: Mutex<Option<Duration>>,
}

impl Cutoff {
    /// `exceeded` returns the reason to stop, if there is one.
    pub fn new(exceeded: impl Fn() -> Option<String> + Send + Sync + 'static) -> Arc<Cutoff> {
        let (next_check, since) = (AtomicU64::new(0), Mutex::new(None));
        Arc::new(Cutoff {
            exceeded: Box::new(exceeded),
            started: Stopwatch::now(),
            next_check,
            since,
        })
    }

    /// Returns an interrupt that fires once a limit has been exceeded for `grace`.
    pub fn interrupt(self: &Arc<Self>, grace: Duration) -> Interrupt {
        let cutoff = Arc::clone(self);
        Interrupt::when(move || cutoff.reason(cutoff.started.elapsed(), grace))
    }

    fn reason(&self, now: Duration, grace: Duration) -> Option<String> {
        if (now.as_millis() as u64) < self.next_check.load(Ordering::Relaxed) {
            return None;
        }
        let mut since = self.since.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(reason) = (self.exceeded)() else {
            // Memory may have been freed.
            *since = None;
            self.next_check.store((now + CUTOFF_INTERVAL).as_millis() as u64, Ordering::Relaxed);
            return None;
        };
        (now.saturating_sub(*since.get_or_insert(now)) >= grace).then_some(reason)
    }
}

/// Reports the progress of a check and enforces its limits.
pub(super) struct TestObserver {
    name: String,
    started: Stopwatch,
    time_limit: Duration,
    cutoff: Arc<Cutoff>,
    /// The invariant whose recovery is searched, and its states if the next look belongs to that
    /// search.
    recovery: (String, Option<usize>),
    last_poll: Stopwatch,
    /// When the last progress line was printed.
    last_print: Stopwatch,
    /// When shrinking started.
    shrink_started: Option<Stopwatch>,
    /// Whether shrinking reached its time limit.
    pub(super) shrink_timed_out: bool,
    is_terminal: bool,
    /// Whether the status line is on the screen.
    status_shown: bool,
}

impl TestObserver {
    /// Creates an observer for the check called `name`, without a time limit.
    pub(super) fn new(name: &str) -> TestObserver {
        TestObserver::with_time_limit(name, Duration::MAX)
    }

    /// Creates an observer with a time limit.
    pub(super) fn with_time_limit(name: &str, time_limit: Duration) -> TestObserver {
        let now = Stopwatch::now();
        let dumb = std::env::var_os("TERM").is_none_or(|term| term == "dumb");
        TestObserver {
            name: name.to_string(),
            started: now,
            time_limit,
            cutoff: Cutoff::new(move || out_of_time(now, time_limit).or_else(out_of_memory)),
            recovery: (String::new(), None),
            last_poll: now,
            last_print: now,
            shrink_started: None,
            shrink_timed_out: false,
            is_terminal: !dumb && std::io::stderr().is_terminal(),
            status_shown: false,
        }
    }

    /// Returns the memory limit in bytes, which all checks of this process share.
    pub(super) fn memory_limit() -> Option<u64> {
        static ALLOWED: OnceLock<Option<u64>> = OnceLock::new();
        *ALLOWED.get_or_init(memory::allowed)
    }

    /// Prints the progress if an update is due.
    fn show(&mut self, describe: impl FnOnce() -> String, now: Stopwatch) {
        let seconds = now.duration_since(self.started).as_secs();
        // `cargo test` captures `eprint!`, but not direct writes to stderr.
        if self.is_terminal && now.duration_since(self.started) >= STATUS_DELAY {
            self.status_shown = true;
            let line: String =
                format!("{}: {}, {seconds} s", self.name, describe()).chars().take(100).collect();
            let _ = write!(std::io::stderr(), "\r\x1b[2K{line}");
        } else if !self.is_terminal && now.duration_since(self.last_print) >= LINE_INTERVAL {
            self.last_print = now;
            let _ = writeln!(std::io::stderr(), "{}: {}, {seconds} s", self.name, describe());
        }
    }
}

impl Observer for TestObserver {
    fn found(&mut self, what: &str) {
        self.name = format!("{}: {what}", self.name);
        self.shrink_started = Some(Stopwatch::now());
    }

    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let (invariant, states) = std::mem::take(&mut self.recovery);
        let stop = self
            .poll_with(|| describe_progress(progress, states.map(|states| (&*invariant, states))));
        self.recovery.0 = invariant;
        stop
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        self.cutoff.interrupt(grace)
    }

    fn threads(&self) -> usize {
        cores()
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        invariant.clone_into(&mut self.recovery.0);
        self.recovery.1 = Some(states);
    }
}

impl TestObserver {
    /// Like [`Observer::look`], for work that has finished `done` of `total` items.
    pub(super) fn poll_count(&mut self, done: usize, total: usize, noun: &str) -> Option<String> {
        self.poll_with(|| format!("{done} of {}", pluralize(total, noun)))
    }

    fn poll_with(&mut self, describe: impl FnOnce() -> String) -> Option<String> {
        let now = Stopwatch::now();
        if now.duration_since(self.started) >= self.time_limit {
            return out_of_time(self.started, self.time_limit);
        }
        if now.duration_since(self.last_poll) < POLL_INTERVAL {
            return None;
        }
        self.last_poll = now;
        self.show(describe, now);
        if self.shrink_started.is_some_and(|since| now.duration_since(since) >= SHRINK_LIMIT) {
            self.shrink_timed_out = true;
            return Some("shrinking reached its time limit".to_string());
        }
        out_of_memory()
    }
}

fn out_of_time(started: Stopwatch, limit: Duration) -> Option<String> {
    (started.elapsed() >= limit).then(|| format!("out of time: the limit is {limit:?}"))
}

fn out_of_memory() -> Option<String> {
    let (used, allowed) = (memory::resident()?, TestObserver::memory_limit()?);
    (used >= allowed).then(|| {
        let mebibytes = allowed >> 20;
        format!("out of memory: {mebibytes} MiB are in use; give it more memory")
    })
}

impl Drop for TestObserver {
    fn drop(&mut self) {
        if self.status_shown {
            let _ = write!(std::io::stderr(), "\r\x1b[2K");
        }
    }
}

/// `recovery` is the invariant and the number of states of the recovery search, if that is running.
fn describe_progress(progress: &Progress<'_>, recovery: Option<(&str, usize)>) -> String {
    if let Some((invariant, states)) = recovery {
        return format!("checking recovery (`{invariant}`), {}", pluralize(states, "state"));
    }
    match progress {
        Progress::Exploring { states, frontier, depth, .. } => {
            format!("{}, {frontier} queued, depth {depth}", pluralize(states, "state"))
        }
        Progress::Simulating { runs, of, .. } => match of {
            Some(of) => format!("{runs} of {}", pluralize(of, "run")),
            None => pluralize(runs, "run"),
        },
        Progress::Shrinking { steps, .. } => {
            let seconds = SHRINK_LIMIT.as_secs();
            format!("shrinking for up to {seconds} s, {} so far", pluralize(steps, "step"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_described() {
        let exploring = Progress::Exploring {
            states: 7,
            transitions: 9,
            depth: 2,
            frontier: 3,
            levels: &[0],
            deepest: None,
        };
        assert_eq!(describe_progress(&exploring, None), "7 states, 3 queued, depth 2");
        assert_eq!(
            describe_progress(&exploring, Some(("led", 5))),
            "checking recovery (`led`), 5 states"
        );
        let mut observer = TestObserver::new("a check");
        observer.recovering("led", 5);
        assert_eq!(observer.recovery, ("led".to_string(), Some(5)));
        observer.look(&exploring);
        assert_eq!(observer.recovery.1, None, "the next look may belong to another search");
        let shrinking = Progress::Shrinking { tries: 5, steps: 40 };
        assert_eq!(
            describe_progress(&shrinking, None),
            "shrinking for up to 60 s, 40 steps so far"
        );
    }

    #[test]
    fn a_grace_period_starts_when_a_limit_is_first_seen_exceeded() {
        let cutoff = Cutoff::new(|| Some("late".to_string()));
        let fires = |now, grace| {
            cutoff.reason(Duration::from_millis(now), Duration::from_millis(grace)).is_some()
        };
        assert!(!fires(5_000, 700) && fires(5_000, 0));
        assert!(!fires(5_699, 700) && fires(5_700, 700));
    }

    #[test]
    fn shrinking_stops_at_its_time_limit() {
        let mut observer = TestObserver::new("a check");
        observer.found("run 3 breaks `x`");
        let shrinking = Progress::Shrinking { tries: 5, steps: 40 };
        let first = observer.look(&shrinking);
        let long_ago = Stopwatch::now().checked_sub(SHRINK_LIMIT + SHRINK_LIMIT).expect("a moment");
        (observer.shrink_started, observer.last_poll) = (Some(long_ago), long_ago);
        assert_eq!(first, None);
        assert!(observer.look(&shrinking).is_some_and(|why| why.contains("time limit")));
        assert!(observer.shrink_timed_out);
    }
}
