//! The progress of a run, for the command line to display.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// How far the current run is. An [`Observer`](splitbrain::engine::Observer) is called only between
/// runs, but its interrupt can read this during one.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct RunProgress(Arc<RequestCounts>);

#[derive(Debug, Default)]
struct RequestCounts {
    completed: AtomicUsize,
    scheduled: AtomicUsize,
}

impl RunProgress {
    /// Returns the numbers of completed and of scheduled requests.
    pub fn requests(&self) -> [usize; 2] {
        [self.0.completed.load(Relaxed), self.0.scheduled.load(Relaxed)]
    }

    pub(super) fn start(&self, requests: usize) {
        self.0.completed.store(0, Relaxed);
        self.0.scheduled.store(requests, Relaxed);
    }

    pub(super) fn advance(&self) {
        self.0.completed.fetch_add(1, Relaxed);
    }
}
