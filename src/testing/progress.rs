//! The observer of a check in `cargo test`, which prints its progress.

use std::io::{IsTerminal, Write};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::{LimitReached, Observer, Progress};
use crate::testing::memory::{self, cores};
use crate::testing::profile::profile_advice;
use crate::testing::watch::{LimitWatcher, lock};
use crate::util::words::{pluralize, printable};

/// On a terminal, the status line appears after this time.
const STATUS_DELAY: Duration = Duration::from_secs(2);
/// Without a terminal, a progress line is printed at this interval.
const LINE_INTERVAL: Duration = Duration::from_secs(30);
/// After this time without a report, the status line is updated anyway.
const MAX_SILENCE: Duration = Duration::from_secs(5);
/// The default time limit for shrinking a counterexample.
const SHRINK_LIMIT: Duration = Duration::from_secs(60);

/// Reports the progress of a check and enforces its limits.
pub(super) struct TestObserver {
    pub(super) limits: LimitWatcher,
    status: Arc<Mutex<StatusLine>>,
    pub(super) time_limit: Duration,
    pub(super) shrink_limit: Duration,
    /// When shrinking must end, once it has started.
    shrink_deadline: Option<Duration>,
    /// Whether shrinking reached its time limit.
    pub(super) shrink_timed_out: bool,
    /// Whether to suggest a reduced search once this one is slow.
    suggests_reduce: bool,
    /// Whether this is the default check, which that advice would name.
    pub(super) is_default_check: bool,
    /// The number of threads for shrinking.
    pub(super) threads: usize,
}

impl TestObserver {
    /// Creates an observer for the check called `name`, without a time limit.
    pub(super) fn new(name: &str) -> TestObserver {
        TestObserver::with_time_limit(name, Duration::MAX)
    }

    /// Creates an observer with a time limit.
    pub(super) fn with_time_limit(name: &str, time_limit: Duration) -> TestObserver {
        let dumb = std::env::var_os("TERM").is_none_or(|term| term == "dumb");
        let is_terminal = !dumb && std::io::stderr().is_terminal();
        let status = StatusLine {
            name: name.to_string(),
            is_terminal,
            time_limit,
            last_print: None,
            latest: None,
        };
        let status = Arc::new(Mutex::new(status));

        let limits =
            LimitWatcher::new(Some(time_limit), Self::memory_limit(), || false, describe_limit);
        let shared = Arc::downgrade(&status);
        limits.on_interrupt_check(move |now| {
            shared.upgrade().inspect(|status| lock(status).show_silence(now));
        });
        TestObserver {
            limits,
            status,
            time_limit,
            shrink_limit: SHRINK_LIMIT,
            shrink_deadline: None,
            shrink_timed_out: false,
            suggests_reduce: false,
            is_default_check: false,
            threads: cores(),
        }
    }

    /// Returns the memory limit in bytes, which all checks of this process share.
    pub(super) fn memory_limit() -> Option<u64> {
        static ALLOWED: OnceLock<Option<u64>> = OnceLock::new();
        *ALLOWED.get_or_init(|| {
            let allowed = memory::allowed();
            if allowed.is_none() {
                print_uncaptured(&format!("warning: {}\n", memory::UNMEASURED));
            }
            allowed
        })
    }

    /// Like [`Observer::look`], for work that has finished `done` of `total` items.
    pub(super) fn poll_count(&mut self, done: usize, total: usize, noun: &str) -> Option<String> {
        let text = || format!("{done} of {}", pluralize(total, noun));
        self.limits.poll(|now, _| lock(&self.status).show(now, text()))
    }
}

impl Observer for TestObserver {
    fn could_reduce(&mut self) {
        self.suggests_reduce = self.shrink_deadline.is_none() && !self.is_default_check;
    }

    fn found(&mut self, violation: &str) {
        self.suggests_reduce = false;
        lock(&self.status).name += &format!(": {violation}");
        self.shrink_deadline = self.limits.elapsed().checked_add(self.shrink_limit);
    }

    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let stop = self.limits.poll(|now, recovery| {
            if now >= LINE_INTERVAL && std::mem::take(&mut self.suggests_reduce) {
                let advice = "`check()` may be much faster, and says what to bound";
                let _ = writeln!(std::io::stderr(), "\n{}: {advice}", lock(&self.status).name);
            }
            lock(&self.status).show(now, describe_progress(progress, recovery));
            self.shrink_timed_out |= self.shrink_deadline.is_some_and(|deadline| now >= deadline);
        });
        stop.or_else(|| self.shrink_timed_out.then(|| "shrinking reached its time limit".into()))
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        self.limits.interrupt(grace)
    }

    fn reached_limit(&self) -> Option<(LimitReached, String)> {
        self.limits.reached_with_reason()
    }

    fn threads(&self) -> usize {
        self.threads
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        self.limits.recovering(invariant, states);
    }
}

/// Shows progress with direct writes to stderr, which `cargo test` does not capture.
struct StatusLine {
    name: String,
    is_terminal: bool,
    time_limit: Duration,
    last_print: Option<Duration>,
    /// The latest report of an engine, and its time.
    latest: Option<(String, Duration)>,
}

impl StatusLine {
    fn show(&mut self, now: Duration, text: String) {
        self.print(now, &text);
        self.latest = Some((text, now));
    }

    /// Engines report only between batches, and one run with a storm of messages can take minutes.
    fn show_silence(&mut self, now: Duration) {
        let text = match &self.latest {
            Some((text, at)) if now >= *at + MAX_SILENCE => format!("{text}, in a long batch"),
            None if now >= MAX_SILENCE => "in a long first batch".to_string(),
            _ => return,
        };
        self.print(now, &text);
    }

    /// Prints `text` if an update is due.
    fn print(&mut self, now: Duration, text: &str) {
        if let Some(advice) = profile_advice(now) {
            let _ = writeln!(std::io::stderr(), "\n{advice}");
        }
        let mut line = printable(&format!("{}: {text}, {} s", self.name, now.as_secs()));
        if self.time_limit < Duration::MAX && now < self.time_limit {
            line += &format!(" of at most {}", self.time_limit.as_secs());
        }
        if self.is_terminal && now >= STATUS_DELAY {
            self.last_print = Some(now);
            let _ = write!(std::io::stderr(), "\r\x1b[2K{line:.100}");
        } else if now >= self.last_print.unwrap_or_default() + LINE_INTERVAL {
            self.last_print = Some(now);
            let _ = writeln!(std::io::stderr(), "{line}");
        }
    }
}

impl Drop for StatusLine {
    fn drop(&mut self) {
        if self.is_terminal && self.last_print.is_some() {
            let _ = write!(std::io::stderr(), "\r\x1b[2K");
        }
    }
}

/// Fails the test with `message`.
#[track_caller]
pub(super) fn fail(message: &str) -> ! {
    panic!("{}", printable(message))
}

/// Prints what a passing test shows only with `--nocapture`.
pub(super) fn print_captured(text: &str) {
    eprint!("{}", printable(text));
}

/// Prints even without `--nocapture`: `cargo test` captures `eprint!`, but not direct writes.
pub(super) fn print_uncaptured(text: &str) {
    let _ = std::io::stderr().write_all(printable(text).as_bytes());
}

fn describe_limit(limit: LimitReached) -> String {
    match limit {
        LimitReached::Cancelled => "cancelled".to_string(),
        LimitReached::Time(time) => format!("out of time: the limit is {time:?}"),
        LimitReached::Memory(bytes) => {
            let advice = match memory::test_processes() {
                1 => "give it more memory".to_string(),
                tests => {
                    format!("nextest may run {tests} tests at once, so give it more with `-j 1`")
                }
            };
            format!("out of memory: {} MiB are in use; {advice}", bytes >> 20)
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
        Progress::Shrinking { tries, steps } => {
            format!("shrinking, {} after {}", pluralize(steps, "step"), pluralize(tries, "attempt"))
        }
    }
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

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
        pin(&describe_progress(&exploring, None));
        pin(&describe_progress(&exploring, Some(("led", 5))));
        let shrinking = Progress::Shrinking { tries: 5, steps: 40 };
        pin(&describe_progress(&shrinking, None));
    }

    #[test]
    fn an_engine_that_only_polls_its_interrupt_still_shows_progress() {
        let observer = TestObserver::new("a storm");
        assert_eq!(observer.limits.check_interrupt_at(LINE_INTERVAL), None);
        assert_eq!(lock(&observer.status).last_print, Some(LINE_INTERVAL));
    }

    #[test]
    fn shrinking_stops_at_its_time_limit() {
        for is_late in [false, true] {
            let mut observer = TestObserver::new("a check");
            observer.found("run 3 violates `x`");
            if is_late {
                *observer.shrink_deadline.as_mut().expect("a deadline") -= SHRINK_LIMIT;
            }
            let stop = observer.look(&Progress::Shrinking { tries: 5, steps: 40 });
            assert_eq!(stop.is_some(), is_late);
            assert_eq!(observer.shrink_timed_out, is_late);
        }
    }
}
