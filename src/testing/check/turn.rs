//! Stops an engine once it has done the work of its turn.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::{Observer, Progress};
use crate::testing::LimitReached;
use crate::testing::progress::TestObserver;

pub(super) const OUT_OF_BUDGET: &str = "the search did not end within the budget";

/// The work of a simulation between two evaluations of its interrupt.
const POLLS_WORK: u64 = 32 * 10;

/// Values grow along a path, so a step at this depth counts twice, and so on up to the maximum.
const COSTLY_DEPTH: u32 = 100;
const MAX_DEPTH_FACTOR: u32 = 10;

/// The observer of a search.
pub(super) struct SearchTurn<'a> {
    observer: &'a mut TestObserver,
    work_left: u64,
    depth: u32,
    wants_hint: bool,
}

impl<'a> SearchTurn<'a> {
    pub(super) fn new(observer: &'a mut TestObserver, work: u64, wants_hint: bool) -> Self {
        SearchTurn { observer, work_left: work, depth: 0, wants_hint }
    }

    pub(super) fn work_left(&self) -> u64 {
        self.work_left
    }
}

impl Observer for SearchTurn<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        if let Progress::Exploring { depth, .. } = *progress {
            self.depth = depth;
        }
        self.observer.look(progress).or_else(|| (self.work_left == 0).then(|| OUT_OF_BUDGET.into()))
    }

    fn worked(&mut self, units: u64, _: usize) {
        let factor = MAX_DEPTH_FACTOR.min(1 + self.depth / COSTLY_DEPTH);
        self.work_left = self.work_left.saturating_sub(units * u64::from(factor));
    }

    fn wants_growth_hint(&self) -> bool {
        self.wants_hint
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        self.observer.interrupt(grace)
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        self.observer.recovering(invariant, states);
    }
}

/// The observer of a simulation on one thread.
///
/// Steps are a poor measure of its work, because a monitor or a check of recovery can cost more
/// than the run. But they all poll the interrupt, equally often every time, so this counts polls.
pub(super) struct SimulationTurn<'a> {
    observer: &'a mut TestObserver,
    work: u64,
    done: Arc<AtomicU64>,
}

impl<'a> SimulationTurn<'a> {
    pub(super) fn new(observer: &'a mut TestObserver, work: u64) -> Self {
        SimulationTurn { observer, work, done: Arc::default() }
    }

    pub(super) fn is_over(&self) -> bool {
        self.done.load(Ordering::Relaxed) > self.work
    }

    /// Whether the time is up after which the whole budget counts as spent.
    pub(super) fn is_out_of_time(&self) -> bool {
        matches!(self.observer.limits.reached(), Some(LimitReached::Time(_)))
    }
}

impl Observer for SimulationTurn<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        self.observer.look(progress)
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        let limits = self.observer.interrupt(grace);
        // Work with a grace period records a failure, which may outlast the turn.
        if !grace.is_zero() {
            return limits;
        }
        let (work, done) = (self.work, Arc::clone(&self.done));
        Interrupt::when(move || {
            let is_over = done.fetch_add(POLLS_WORK, Ordering::Relaxed) > work;
            limits.reason().or_else(|| is_over.then(|| "its turn has ended".to_string()))
        })
    }
}
