//! What a cluster had covered when one of its runs was abandoned as inconclusive.
//!
//! Abandoning unwinds with only a reason, so the run and its round leave their counts in the thread.

use std::cell::Cell;

use splitbrain_invariants::interrupt::Interrupt;

use crate::protocol::Span;
use crate::simulate::campaign::runner::Round;
use crate::simulate::campaign::sampler::{PacedRuns, RunKey};
use crate::simulate::campaign::totals::CampaignTotals;
use crate::simulate::counts::Counts;
use crate::simulate::run::outcome::Tally;
use crate::util::words::pluralize;

thread_local! {
    static UNWINDING: Cell<Option<Box<AbandonedRound>>> = const { Cell::new(None) };
}

/// Why a round has no result.
pub(super) struct Unfinished {
    pub(super) why: String,
    /// `None` if a limit has interrupted it.
    pub(super) abandoned: Option<Box<AbandonedRound>>,
}

/// Executes a round until it ends, is interrupted or is abandoned.
pub(super) fn attempt(
    interrupt: &Interrupt,
    round: impl FnOnce() -> Round,
) -> Result<Round, Unfinished> {
    UNWINDING.set(None);
    interrupt.run(round).map_err(|why| Unfinished { why, abandoned: UNWINDING.take() })
}

/// A round up to the step at which it was abandoned.
#[derive(Clone)]
pub(in crate::simulate) struct AbandonedRound {
    /// The last run, and its steps.
    key: RunKey,
    steps: u64,
    tally: Tally,
    counts: Counts,
    paced: PacedRuns,
    /// The virtual time of the requested run.
    lasted: Span,
}

impl AbandonedRound {
    /// Records the run that this thread is about to unwind from.
    pub(in crate::simulate) fn begin(key: RunKey, tally: Tally, counts: Counts, lasted: Span) {
        let steps = tally.steps;
        let paced =
            if key.id.is_paced() { PacedRuns { runs: 1, steps } } else { PacedRuns::default() };
        UNWINDING.set(Some(Box::new(AbandonedRound { key, steps, tally, counts, paced, lasted })));
    }

    /// Adds the runs that came before it in its round.
    pub(super) fn add_earlier(earlier: &Round) {
        let Some(mut round) = UNWINDING.take() else { return };
        round.tally.add(&earlier.outcome.tally);
        round.counts.merge(&earlier.outcome.counts);
        round.paced.runs += earlier.paced.runs;
        round.paced.steps += earlier.paced.steps;
        round.lasted = earlier.outcome.lasted;
        UNWINDING.set(Some(round));
    }

    /// Counts the round in totals that are no longer saved, since resuming must repeat it.
    pub(super) fn count_in(&self, totals: &mut CampaignTotals) {
        let results = &mut totals.results;
        results.counts.add_round(&self.counts);
        results.runs += 1;
        results.tally.add(&self.tally);
        results.virtual_micros = (results.elapsed() + self.lasted).as_micros();
        if self.paced.runs > 0 {
            results.add_paced(self.paced);
        }
    }

    /// Names the run.
    pub(super) fn describe(&self) -> String {
        let (RunKey { seed, id }, steps) = (self.key, pluralize(self.steps, "step"));
        format!("{id} of seed {seed} is inconclusive after {steps}; --first-run repeats it")
    }
}
