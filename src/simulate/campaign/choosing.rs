//! The main loop of a campaign, shared by unguided and guided campaigns.

use std::time::Duration;

use crate::observer::{Observer, Progress};
use crate::scenario::invariant::{DETERMINISTIC, Violation};
use crate::simulate::campaign::kinds::Kinds;
use crate::simulate::campaign::totals::CampaignTotals;
use crate::simulate::campaign::{BATCH, Campaign, Failure, Simulation, Source, Until, run_batch};
use crate::simulate::plan::strategy::Storms;
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::outcome::Outcome;
use crate::system::untested::untested;
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::Listener;
use crate::words;

/// A strategy that chooses the runs of a campaign and observes their results.
pub(in crate::simulate) trait Choosing {
    /// The source of a batch's runs.
    type Source: Source;
    /// What the strategy collects during each run.
    type Observed: Send;
    /// Whether run numbers determine the runs, so that the campaign can be saved and resumed.
    const IS_RESUMABLE: bool;

    /// Returns the source, first number and count of the next batch of at most `many` runs. `made`
    /// is the number of runs so far.
    ///
    /// # Errors
    ///
    /// There are no more runs.
    fn next(&mut self, made: u64, many: u64) -> Result<(Self::Source, u64, u64), String>;

    /// Returns an empty collector for a run with `nodes` nodes.
    fn begins(nodes: usize) -> Self::Observed;

    /// Returns the run's listener, if any.
    fn listener(heard: &mut Self::Observed) -> Option<&mut dyn Listener>;

    /// Records a finished run.
    fn note(&mut self, from: &Self::Source, run: u64, outcome: &Outcome, heard: Self::Observed);

    /// Records the first failing run of a kind.
    fn failed(&mut self, from: &Self::Source, run: u64, violation: &Violation);

    /// Returns the number of distinct features seen, if the strategy counts them.
    fn shown(&self) -> Option<u64>;
}

/// The unguided strategy: a run depends only on its number.
pub(in crate::simulate) struct Unguided<'a> {
    pub(in crate::simulate) storms: &'a Storms,
    /// The number of the first run.
    pub(in crate::simulate) first: u64,
    /// Receives the fingerprint of each run, in order.
    pub(in crate::simulate) on_digest: &'a mut dyn FnMut(u64),
    /// Receives the first failing run of each kind.
    pub(in crate::simulate) on_failure: &'a mut dyn FnMut(u64, &Violation),
}

impl<'a> Choosing for Unguided<'a> {
    type Source = &'a Storms;
    type Observed = ();
    const IS_RESUMABLE: bool = true;

    fn next(&mut self, made: u64, many: u64) -> Result<(&'a Storms, u64, u64), String> {
        Ok((self.storms, self.first + made, many))
    }

    fn begins(_: usize) {}

    fn listener((): &mut ()) -> Option<&mut dyn Listener> {
        None
    }

    fn note(&mut self, _: &&'a Storms, _: u64, outcome: &Outcome, (): ()) {
        (self.on_digest)(outcome.digest);
    }

    fn failed(&mut self, _: &&'a Storms, run: u64, violation: &Violation) {
        (self.on_failure)(run, violation);
    }

    fn shown(&self) -> Option<u64> {
        None
    }
}

impl CampaignTotals {
    /// Executes runs until the campaign is over. Returns the reason if it stopped early.
    pub(in crate::simulate) fn make<C: Choosing>(
        &mut self,
        ready: &PreparedScenario<'_>,
        campaign: &Campaign,
        choosing: &mut C,
        kinds: &mut Kinds,
        observer: &mut dyn Observer,
    ) -> Option<String> {
        let (mut stopped, interrupt) = (None, observer.interrupt(Duration::ZERO));
        while stopped.is_none() && !campaign.is_over(&self.results) {
            // A resumed campaign may already be done.
            if campaign.until == Until::Enough && self.results.runs > 0 && observer.enough() {
                break;
            }
            let most = BATCH.min(campaign.end() - campaign.first - self.results.runs);
            let (source, first, many) = match choosing.next(self.results.runs, most) {
                Ok(next) => next,
                Err(why) => {
                    stopped = Some(why);
                    break;
                }
            };
            let lasted = self.results.virtual_micros;
            let (finished, interrupted) =
                run_batch::<C>(ready, &source, campaign, (first, many), &interrupt);
            for (run, outcome, heard) in finished {
                self.add(&outcome);
                if let Some(violation) = &outcome.violation
                    && kinds.note(run, violation, 1)
                {
                    choosing.failed(&source, run, violation);
                }
                choosing.note(&source, run, &outcome, heard);
                if campaign.is_over(&self.results) {
                    break;
                }
            }
            if C::IS_RESUMABLE {
                observer.keep(&|| self.to_save(kinds), false);
            }
            if campaign.is_over(&self.results) {
                break;
            }
            stopped =
                interrupted.or_else(|| observer.look(&self.progress(campaign, choosing.shown())));
            if self.results.virtual_micros == lasted && campaign.until != Until::Runs {
                stopped.get_or_insert(format!(
                    "no virtual time passes in {}",
                    words::many(many, "run")
                ));
            }
        }
        if C::IS_RESUMABLE {
            observer.keep(&|| self.to_save(kinds), true);
        }
        stopped
    }

    /// Returns the result of a finished campaign.
    pub(in crate::simulate) fn close(
        mut self,
        scenario: &AnyScenario,
        campaign: &Campaign,
        failures: Vec<Failure>,
        kinds: &Kinds,
        stopped: Option<String>,
    ) -> Simulation {
        let alike = kinds.kept.iter().map(|kept| kept.alike);
        let mut failures =
            failures.into_iter().zip(alike).map(|(failure, alike)| Failure { alike, ..failure });
        let (failure, others) = (failures.next(), failures.collect::<Vec<_>>());
        let broken = failure.as_ref().map(|failure| &failure.violation);
        let evidence = self.judge(scenario, campaign, broken, stopped);
        let results = &mut self.results;
        let mut untested = untested(scenario, &results.unmoved, results.came_to_rest);
        for failure in failure.iter().chain(&others) {
            if !failure.replays && !failure.stalls && failure.violation.invariant != DETERMINISTIC {
                untested.push(format!(
                    "a limit was reached before the steps of run {} were recorded; repeat that run \
                     to get a counterexample",
                    failure.run
                ));
            }
        }
        if let Some(boundary) = scenario.boundary.as_ref().filter(|_| results.at_boundary > 0) {
            untested.push(format!(
                "{} of {} ended at the state constraint: {}",
                results.at_boundary,
                words::many(results.runs, "run"),
                boundary.sentence
            ));
        }
        // Tolerate a few such runs: severe faults can leave no majority for a long time.
        if results.unserved * 5 <= results.runs {
            results.one_unserved = None;
        } else {
            untested.push(format!(
                "in {} of {} clients were answered in less than a tenth of the seconds in which they \
                 waited",
                results.unserved,
                words::many(results.runs, "run")
            ));
        }
        Simulation { failure, others, ..self.simulation(scenario, evidence, untested) }
    }

    fn progress(&self, campaign: &Campaign, shown: Option<u64>) -> Progress<'static> {
        let results = &self.results;
        Progress::Simulating {
            runs: results.runs,
            of: (campaign.until == Until::Runs).then_some(campaign.runs),
            steps: results.tally.steps,
            lasted: results.lasted(),
            of_time: match campaign.until {
                Until::Lasted(asked) => Some(asked),
                Until::Runs | Until::Enough => None,
            },
            reached: results.goals.iter().filter(|(_, runs)| *runs > 0).count(),
            goals: results.goals.len(),
            failures: results.failures,
            faults: results.tally.kinds_of_fault(),
            shown,
        }
    }
}
