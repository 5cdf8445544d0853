//! The runs that a campaign would have made after a failure.

use crate::scenario::Failure;
use crate::simulate::campaign::recording::repeat_failure;
use crate::simulate::campaign::runner::Runner;
use crate::simulate::campaign::{Campaign, FailedRun};
use crate::simulate::{RunId, RunKey, Sampler};
use crate::system::untyped::AnyScenario;

/// The settings with which a campaign samples its runs.
#[derive(Clone, Debug)]
pub(crate) struct Sequel {
    campaign: Campaign,
    sampler: Sampler,
}

impl Sequel {
    /// Returns `None` if the user has chosen the runs: a single one, or those of a corpus.
    pub(super) fn of(campaign: &Campaign, sampler: Sampler) -> Option<Sequel> {
        let is_chosen = campaign.guided.is_some() || campaign.end() - campaign.first == 1;
        let campaign = || Campaign { from: None, twice: false, ..campaign.clone() };
        (!is_chosen).then(|| Sequel { campaign: campaign(), sampler })
    }

    /// Executes the rounds after that of `failure`. Yields the failure of each, if it is wanted. Its
    /// steps are recorded, but not yet replayed.
    pub(crate) fn rounds_after<'a>(
        &'a self,
        scenario: &'a AnyScenario,
        failure: &FailedRun,
        is_wanted: &'a dyn Fn(&Failure) -> bool,
    ) -> impl Iterator<Item = Option<FailedRun>> + use<'a> {
        let runner = Runner::new(scenario, &self.campaign, self.sampler).ok();
        let (seed, last) = (failure.seed, RunId::of(failure.run).timed());
        (last.saturating_add(1)..u64::MAX).map_while(move |run| {
            let runner = runner.as_ref()?;
            let round = runner.sampled_round(RunKey::decode(seed, self.sampler.run_number(run)));
            let violation = round.outcome.failure.filter(is_wanted);
            Some(violation.and_then(|found| repeat_failure(runner, &round.entry, &found)))
        })
    }
}
