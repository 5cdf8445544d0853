//! Lets the full search take turns with a reduced one that may never end.
//!
//! Both get the same amount of work, so together they cost about twice as much as the faster one.

use crate::explore::error::Fallback;
use crate::explore::paused::{PausedSearch, TAKEN_OVER};
use crate::explore::{Exploration, Limits, packed};
use crate::observer::{DiskUse, Observer, Progress};
use crate::system::untyped::AnyScenario;

/// The work that the reduced search does before the first turn of the full one.
const HEAD_START: i64 = 50_000;

/// The observer of the reduced search, which stops it once the full search has an answer.
pub(super) struct Race<'a> {
    observer: &'a mut dyn Observer,
    /// How much more work the reduced search has done.
    lead: i64,
    /// The size of the full search, and the size from which it waits for the reduced one to end.
    full_bytes: usize,
    max_full_bytes: usize,
    full: PausedSearch,
}

impl<'a> Race<'a> {
    /// Prepares the full search of a scenario. The error says why it has no thread.
    pub(super) fn new(
        scenario: &AnyScenario,
        limits: Limits,
        observer: &'a mut dyn Observer,
    ) -> Result<Race<'a>, Fallback> {
        let max_full_bytes = limits.bytes.map_or(usize::MAX, |bytes| bytes / 3);
        let scenario = scenario.clone();
        let search = move |pausing: &mut dyn Observer| packed::explore(&scenario, &limits, pausing);
        let full = PausedSearch::new(0, search)
            .map_err(|error| Fallback::Unsupported(error.to_string()))?;
        Ok(Race { observer, lead: -HEAD_START, full_bytes: 0, max_full_bytes, full })
    }

    /// Returns whether the full search has ended by itself, and not at a limit.
    pub(super) fn full_has_won(&self) -> bool {
        matches!(&self.full.result, Some(Ok(full)) if full.completed.is_none())
    }

    /// Runs the full search alone, and returns its result.
    pub(super) fn finish_full(mut self) -> Option<Exploration> {
        let mut stop = None;
        while let Some(pause) = self.full.resume(stop, self.observer) {
            stop = pause.show(self.observer);
        }
        self.stop_full()
    }

    /// Stops the full search, and returns what it has found, if it had a turn.
    pub(super) fn stop_full(mut self) -> Option<Exploration> {
        self.full.stop();
        self.full.result.take()?.ok()
    }
}

impl Observer for Race<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let mut stop = self.observer.look(progress);
        while stop.is_none()
            && self.lead > 0
            && self.full_bytes < self.max_full_bytes
            && let Some(pause) = self.full.resume(None, self.observer)
        {
            self.full_bytes = pause.bytes;
            self.lead -= pause.work as i64;
            stop = self.observer.look(progress);
        }
        stop.or_else(|| self.full_has_won().then(|| TAKEN_OVER.to_string()))
    }

    fn worked(&mut self, units: u64, bytes: usize) {
        self.lead += units as i64;
        self.observer.worked(units, bytes);
    }

    fn wants_growth_hint(&self) -> bool {
        !self.full_has_won() && self.observer.wants_growth_hint()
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
