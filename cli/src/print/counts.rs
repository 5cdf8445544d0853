//! Formats counts of runs and faults.

use splitbrain::internal::{count, quantity};
use splitbrain::simulate::Tally;

/// The numbers of runs in a simulation.
#[derive(Clone, Copy)]
pub(crate) struct RunCounts {
    /// The requested number, if the campaign is limited by runs.
    pub(crate) requested: Option<u64>,
    /// The number of timed runs.
    pub(crate) timed: u64,
    /// The number of paced runs.
    pub(crate) paced: u64,
}

impl RunCounts {
    /// Returns the mean of `total` over all runs, in tenths.
    pub(crate) fn tenths_per_run(self, total: u64) -> u64 {
        (total * 10).checked_div(self.timed + self.paced).unwrap_or(0)
    }

    /// Returns a description such as `7 of 100 runs and 30 paced runs`.
    pub(crate) fn describe(self) -> String {
        let requested = |completed, noun| match self.requested.filter(|target| *target != completed)
        {
            None => quantity(completed, noun),
            Some(target) => format!("{} of {}", count(completed), quantity(target, noun)),
        };
        match (self.timed, self.paced) {
            (timed, 0) => requested(timed, "run"),
            (0, paced) => requested(paced, "paced run"),
            (timed, paced) => {
                format!("{} and {}", requested(timed, "run"), quantity(paced, "paced run"))
            }
        }
    }
}

/// Returns the count of each kind of fault, with its singular and plural names.
pub(crate) fn fault_kinds(tally: &Tally) -> Vec<(u64, &'static str, &'static str)> {
    // No `..`, so that a new field is a compile error here.
    let Tally {
        steps: _,
        delivered: _,
        lost,
        cut,
        duplicated,
        requests: _,
        partitions,
        pauses,
        crashes,
        restarts,
        wipes,
        jumps,
        slowed,
        unsynced,
        torn,
    } = *tally;
    vec![
        (partitions, "partition", "partitions"),
        (pauses, "pause", "pauses"),
        (crashes, "crash", "crashes"),
        (restarts, "restart", "restarts"),
        (wipes, "wiped disk", "wiped disks"),
        (unsynced, "unsynced record lost", "unsynced records lost"),
        (torn, "torn record", "torn records"),
        (jumps, "clock jump", "clock jumps"),
        (slowed, "node or link slowed", "nodes or links slowed"),
        (lost + cut, "lost message", "lost messages"),
        (duplicated, "duplicate", "duplicates"),
    ]
}
