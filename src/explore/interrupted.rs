//! Ending a search early: for another search, or if it does not return to its observer in time.
//!
//! A search consults its observer between batches of states, where it can stop with all its
//! findings. If slow handlers or monitors hold up a batch for the whole grace period, the search is
//! abandoned.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::explore::Exploration;
use crate::explore::error::ExploreError;
use crate::explore::paused::TAKEN_OVER;
use crate::observer::{DiskUse, GRACE, Observer, Progress};
use crate::scenario::verdict::{Evidence, Omission};
use crate::util::words::pluralize;

/// Runs a search. If the observer's interrupt ends it, the result has the counts that it last
/// reported.
pub(super) fn or_interrupted(
    observer: &mut dyn Observer,
    search: impl FnOnce(&mut dyn Observer) -> Result<Exploration, ExploreError>,
) -> Result<Exploration, ExploreError> {
    let overdue = observer.interrupt(GRACE);
    let stopping = Arc::new(AtomicBool::new(false));
    let states = 0;
    let transitions = 0;
    let recovering = false;
    let mut last =
        LastProgress { observer, stopping: Arc::clone(&stopping), states, transitions, recovering };
    // A search that was asked to stop is writing its report, which is worth waiting for.
    let interrupt =
        Interrupt::when(move || (!stopping.load(Ordering::Relaxed)).then(|| overdue.reason())?);
    interrupt.run(|| search(&mut last)).unwrap_or_else(|reason| {
        let LastProgress { states, transitions, .. } = last;
        let covered = format!("at least {}", pluralize(states, "state"));
        let omitted = vec![Omission::Stopped(reason)];
        let evidence = Evidence { omitted, covered, ..Evidence::default() };
        Ok(Exploration { states, transitions, ..Exploration::from_evidence(evidence) })
    })
}

/// Forwards to an observer, and remembers how far the main search has come.
struct LastProgress<'a> {
    observer: &'a mut dyn Observer,
    /// Whether the observer's last answer was to stop.
    stopping: Arc<AtomicBool>,
    states: usize,
    transitions: u64,
    /// Whether the next progress report belongs to the recovery search.
    recovering: bool,
}

impl Observer for LastProgress<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        if !std::mem::take(&mut self.recovering)
            && let Progress::Exploring { states, transitions, .. } = *progress
        {
            self.states = states;
            self.transitions = transitions;
        }
        let stop = self.observer.look(progress);
        self.stopping.store(stop.is_some(), Ordering::Relaxed);
        stop
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        self.observer.interrupt(grace)
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        self.recovering = true;
        self.observer.recovering(invariant, states);
    }

    fn found(&mut self, what: &str) {
        self.observer.found(what);
    }

    fn worked(&mut self, units: u64, bytes: usize) {
        self.observer.worked(units, bytes);
    }

    fn wants_growth_hint(&self) -> bool {
        self.observer.wants_growth_hint()
    }

    fn wants_checkpoint(&mut self, level_ended: bool) -> bool {
        self.observer.wants_checkpoint(level_ended)
    }

    fn stored(&mut self, how: DiskUse, states: usize) {
        self.observer.stored(how, states);
    }

    fn lost_checkpoint(&mut self, error: &std::io::Error) {
        self.observer.lost_checkpoint(error);
    }
}

/// Forwards to an observer, until `stops` is true for the number of states.
pub(super) struct StopWhen<'a> {
    pub(super) observer: &'a mut dyn Observer,
    pub(super) stops: &'a mut dyn FnMut(usize) -> bool,
}

impl Observer for StopWhen<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        match *progress {
            Progress::Exploring { states, .. } if (self.stops)(states) => {
                Some(TAKEN_OVER.to_string())
            }
            _ => self.observer.look(progress),
        }
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        self.observer.recovering(invariant, states);
    }

    fn worked(&mut self, units: u64, bytes: usize) {
        self.observer.worked(units, bytes);
    }

    fn wants_growth_hint(&self) -> bool {
        self.observer.wants_growth_hint()
    }

    fn wants_checkpoint(&mut self, level_ended: bool) -> bool {
        self.observer.wants_checkpoint(level_ended)
    }

    fn stored(&mut self, disk_use: DiskUse, states: usize) {
        self.observer.stored(disk_use, states);
    }

    fn lost_checkpoint(&mut self, error: &std::io::Error) {
        self.observer.lost_checkpoint(error);
    }
}
