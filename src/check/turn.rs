//! Counts the work of a turn. Time is never counted, so no result depends on the machine.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::{LimitReached, Observer, POLLS_PER_EVALUATION, PollBudget, Progress};
use crate::scenario::verdict::OUT_OF_BUDGET;

/// The work that one poll of an interrupt stands for.
const POLL_COST: u64 = 10;
/// The work between two evaluations of an interrupt.
pub(super) const EVALUATION_WORK: u64 = POLLS_PER_EVALUATION * POLL_COST;

/// If states get larger along a path, a step at this depth counts twice, and so on up to the maximum.
pub(super) const COSTLY_DEPTH: u32 = 100;
const MAX_DEPTH_FACTOR: u32 = 10;

/// What happens to an engine that has done the work of its turn.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    /// Nothing, because the caller pauses it.
    Pause,
    /// It stops at its next progress report.
    Stop,
    /// It is interrupted, and polls count as work. Simulations, monitors and checks of recovery
    /// report none, but they all poll. They do so equally often every time only on one thread.
    Interrupt,
}

/// The observer of one turn.
pub(super) struct Turn<'a> {
    observer: &'a mut dyn Observer,
    ending: Ending,
    /// The work that the turn may do.
    work: u64,
    /// The work so far, to which its interrupts add.
    done: Arc<AtomicU64>,
    /// The depth that the search has reached.
    pub(super) depth: u32,
    /// Whether deep steps cost more; see [`COSTLY_DEPTH`].
    pub(super) has_growing_states: bool,
    /// Whether the search should say what makes it large, and whether it could be reduced.
    pub(super) wants_growth_hint: bool,
}

impl<'a> Turn<'a> {
    pub(super) fn new(observer: &'a mut dyn Observer, work: u64, ending: Ending) -> Self {
        Turn {
            observer,
            ending,
            work,
            done: Arc::default(),
            depth: 0,
            has_growing_states: true,
            wants_growth_hint: false,
        }
    }

    pub(super) fn done(&self) -> u64 {
        self.done.load(Relaxed)
    }

    pub(super) fn is_over(&self) -> bool {
        self.done() >= self.work
    }
}

impl Observer for Turn<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        if let Progress::Exploring { depth, .. } = *progress {
            self.depth = depth;
        }
        let stops = self.ending != Ending::Pause && self.is_over();
        self.observer.look(progress).or_else(|| stops.then(|| OUT_OF_BUDGET.into()))
    }

    fn worked(&mut self, units: u64, _: usize) {
        let factor = if self.has_growing_states { 1 + self.depth / COSTLY_DEPTH } else { 1 };
        self.done.fetch_add(units * u64::from(factor.min(MAX_DEPTH_FACTOR)), Relaxed);
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        let limits = self.observer.interrupt(grace);
        if self.ending != Ending::Interrupt {
            return limits;
        }
        // Work with a grace period records a failure, or stops at its next progress report.
        counting(limits, Arc::clone(&self.done), if grace.is_zero() { self.work } else { u64::MAX })
    }

    fn reached_limit(&self) -> Option<(LimitReached, String)> {
        self.observer.reached_limit()
    }

    fn wants_growth_hint(&self) -> bool {
        self.wants_growth_hint
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        self.observer.recovering(invariant, states);
    }

    fn could_reduce(&mut self) {
        if self.wants_growth_hint {
            self.observer.could_reduce();
        }
    }
}

/// Extends `limits` to add its polls to `done`, and to fire once they have reached `work`.
pub(super) fn counting(limits: Interrupt, done: Arc<AtomicU64>, work: u64) -> Interrupt {
    PollBudget { spent: done, limit: work, poll_cost: POLL_COST, reason: OUT_OF_BUDGET }
        .interrupt(limits)
}
