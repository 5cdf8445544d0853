//! Limits one attempt of `check` at a scenario. It counts work rather than time, so the output does
//! not depend on the machine.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use splitbrain::engine::Interrupt;
use splitbrain::invariants::interrupt::poll_now;

/// The work of a first look, in transitions of a search. It takes a few tenths of a second.
const BRIEF_WORK: u64 = 2_000_000;
/// The work after which a search lets the other checks go first. It takes several seconds.
const LONG_WORK: u64 = 100_000_000;
/// The work between two evaluations of an interrupt. Simulations, monitors and checks of recovery
/// report no work, but they all poll.
const POLLS_WORK: u64 = 100;
/// The same in a simulation, whose polls stand for all of its work.
const SIMULATED_POLLS_WORK: u64 = 300;

/// How much work an attempt may do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Length {
    /// A first look. It must use one thread, because the number of polls varies on several.
    Brief,
    /// Limits only a search.
    Long,
    Unlimited,
}

/// One attempt at a scenario.
#[derive(Debug)]
pub(crate) struct Turn {
    pub(crate) length: Length,
    work: AtomicU64,
    has_violation: AtomicBool,
    was_cut_off: AtomicBool,
}

impl Turn {
    pub(crate) fn start(length: Length) -> Arc<Turn> {
        // Resets this thread's count of polls, which depends on the earlier checks.
        poll_now();
        Arc::new(Turn {
            length,
            work: 0.into(),
            has_violation: false.into(),
            was_cut_off: false.into(),
        })
    }

    pub(crate) fn count(&self, work: u64) {
        self.work.fetch_add(work, Relaxed);
    }

    /// Lifts the limit, so that a violation is shrunk as usual.
    pub(crate) fn found_violation(&self) {
        self.has_violation.store(true, Relaxed);
    }

    /// Returns the reason to stop the engine, if the work of the turn is done.
    pub(crate) fn stop(&self) -> Option<String> {
        let limit = match self.length {
            Length::Brief => BRIEF_WORK,
            Length::Long => LONG_WORK,
            Length::Unlimited => return None,
        };
        (self.work.load(Relaxed) > limit && !self.has_violation.load(Relaxed)).then(|| {
            self.was_cut_off.store(true, Relaxed);
            "the other scenarios go first".to_string()
        })
    }

    pub(crate) fn was_cut_off(&self) -> bool {
        self.was_cut_off.load(Relaxed)
    }

    /// Returns an interrupt that fires with `limits`, and counts the polls of a brief turn. Work with
    /// a `grace` period is not abandoned: it records a failure, or stops at its next progress report.
    pub(crate) fn interrupt(self: Arc<Turn>, limits: Interrupt, grace: Duration) -> Interrupt {
        if self.length != Length::Brief {
            return limits;
        }
        Interrupt::when(move || {
            self.count(if grace.is_zero() { SIMULATED_POLLS_WORK } else { POLLS_WORK });
            limits.reason().or_else(|| if grace.is_zero() { self.stop() } else { None })
        })
    }
}
