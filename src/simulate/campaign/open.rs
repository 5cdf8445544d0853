//! A campaign without a number of runs. Its caller executes rounds on any thread, and decides which
//! of them count.

use std::cell::Cell;
use std::sync::Arc;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::Progress;
use crate::recovery::UndecidedTrace;
use crate::scenario::Violation;
use crate::scenario::facts::TailRuns;
use crate::simulate::campaign::entry::Entry;
use crate::simulate::campaign::kinds::FailureKinds;
use crate::simulate::campaign::recording::record_failure;
use crate::simulate::campaign::runner::{KnownRun, Round, Runner};
use crate::simulate::campaign::sequel::Sequel;
use crate::simulate::campaign::totals::CampaignTotals;
use crate::simulate::campaign::{Campaign, Simulation, Until};
use crate::simulate::plan::fitted::FittedStrategies;
use crate::simulate::plan::time_scale::Fit;
use crate::simulate::run::allowance::Allowance;
use crate::simulate::{PacedRuns, PlanStrategy, RunId, RunKey, Sampler};
use crate::system::untyped::{AnyScenario, TimerUse};

/// The first runs of a seed have the most tail runs, which find most bugs of a small protocol. So the
/// seed changes after this many rounds.
pub(crate) const ROUNDS_PER_SEED: u64 = 100;

/// What the rounds of an open campaign depend on.
pub(crate) struct RoundSource {
    scenario: AnyScenario,
    campaign: Campaign,
    fitted: Arc<FittedStrategies>,
}

impl RoundSource {
    /// Makes the pilot runs of a valid scenario, whose fault phases will have at most `max_steps`.
    pub(crate) fn new(scenario: &AnyScenario, seed: u64, max_steps: u64) -> RoundSource {
        // The scales decide only which runs are tried, so they may depend on that limit.
        let mut limited = scenario.clone();
        limited.simulation.steps = max_steps.min(scenario.simulation.steps);
        let fit = Fit::of(&limited, &PlanStrategy::of(&limited));
        let fitted = FittedStrategies::new(scenario, &PlanStrategy::of(scenario), &fit);
        if !scenario.runtime_kind().is_programs() {
            // Otherwise their work would count for whichever round needs them first.
            fitted.measure_profiles(scenario);
        }

        RoundSource {
            scenario: scenario.clone(),
            campaign: Campaign { until: Until::Enough, ..Campaign::new(0, seed) },
            fitted: Arc::new(fitted),
        }
    }

    /// Returns the source for a copy of the scenario with other invariants.
    pub(crate) fn for_copy(&self, scenario: &AnyScenario, seed: u64) -> RoundSource {
        RoundSource {
            scenario: scenario.clone(),
            campaign: Campaign { seed, ..self.campaign.clone() },
            fitted: Arc::clone(&self.fitted),
        }
    }

    /// Returns a function that executes the round with a given index. Call it in increasing order,
    /// because each result includes the timers of the earlier calls.
    pub(crate) fn executor(&self, sampler: Sampler) -> impl Fn(u64, Allowance) -> OpenRound {
        let idle = Cell::new(None);
        move |index, allowance| {
            // An interrupted round does not put it back, so its timers count for no other.
            let mut runner = idle.take().unwrap_or_else(|| self.runner());
            runner.prepared.allowance = Some(allowance);
            let key = self.key(&runner, sampler, index);
            let mut round = runner.sampled_round(key);
            if key.id.is_paced() {
                // It is the round's first run, and none follows it.
                round.paced = PacedRuns::default();
            }

            let timers = runner.prepared.clusters.timer_use();
            idle.set(Some(runner));
            OpenRound { first: key.id, round, timers }
        }
    }

    /// Returns the first run of a round. It is timed if the scenario has no runs of this `sampler`.
    fn key(&self, runner: &Runner<'_>, sampler: Sampler, index: u64) -> RunKey {
        let (seeds, run) = (index / ROUNDS_PER_SEED, index % ROUNDS_PER_SEED);
        let id = match sampler {
            Sampler::Paced if runner.adds_paced => RunId::Paced(run, 0),
            Sampler::Tail if runner.adds_tail => RunId::Tail(run, 0),
            _ if self.fitted.is_in_check(run, seeds) => RunId::Timed(run),
            _ => RunId::Timed(run + ROUNDS_PER_SEED),
        };
        RunKey { seed: self.campaign.seed.wrapping_add(seeds), id }
    }

    fn runner(&self) -> Runner<'_> {
        let runner = Runner::new(&self.scenario, &self.campaign, Sampler::Both);
        let mut runner = runner.expect("the scenario is valid");
        runner.fitted = Arc::clone(&self.fitted).into();
        runner
    }
}

/// The result of a run and, if it is timed, of the runs that follow it.
pub(crate) struct OpenRound {
    first: RunId,
    round: Round,
    timers: TimerUse,
}

impl OpenRound {
    pub(crate) fn has_failed(&self) -> bool {
        self.round.outcome.violation.is_some()
    }

    pub(crate) fn runs(&self) -> u64 {
        1 + self.round.paced.runs + self.round.tail.runs
    }

    pub(crate) fn steps(&self) -> u64 {
        self.round.outcome.tally.steps + self.round.tail.steps
    }
}

/// The rounds that count.
pub(crate) struct OpenCampaign {
    pub(crate) source: Arc<RoundSource>,
    totals: CampaignTotals,
    /// The paced runs and the tail runs that follow no timed run. A result counts them as requested.
    pub(crate) lone_paced: u64,
    pub(crate) lone_tail: TailRuns,
    failure: Option<(Entry, Violation)>,
    known: Vec<KnownRun>,
    /// The first run that left recovery undecided, and its steps once they are recorded.
    undecided: Option<Entry>,
    undecided_sample: Option<Option<UndecidedTrace>>,
}

impl OpenCampaign {
    pub(crate) fn new(source: RoundSource) -> OpenCampaign {
        OpenCampaign {
            totals: CampaignTotals::new(&source.scenario),
            source: Arc::new(source),
            lone_paced: 0,
            lone_tail: TailRuns::default(),
            failure: None,
            known: Vec::new(),
            undecided: None,
            undecided_sample: None,
        }
    }

    pub(crate) fn add(&mut self, OpenRound { first, round, timers }: OpenRound) {
        self.lone_paced += u64::from(first.is_paced());
        if first.is_tail() {
            self.lone_tail.runs += 1;
            self.lone_tail.steps += round.outcome.tally.steps;
        }

        let unserved = self.totals.results.unserved;
        self.totals.add(&round);
        if first.is_paced() || first.is_tail() {
            // Under constant faults, no protocol serves its clients.
            self.totals.results.unserved = unserved;
        }

        self.totals.timers.merge(&timers);
        self.known.extend(round.known);
        self.undecided = self.undecided.take().or(round.undecided);
        self.failure = round.outcome.violation.map(|violation| (round.entry, violation));
    }

    /// Returns whether the last round has failed, even if that is not confirmed.
    pub(crate) fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    pub(crate) fn rounds(&self) -> u64 {
        self.totals.results.runs
    }

    pub(crate) fn progress(&self) -> Progress<'static> {
        self.totals.progress(&self.source.campaign)
    }

    /// Returns the result so far, and settings with the seed of its failure. `interrupt` limits the
    /// recording of a run.
    pub(crate) fn result(&mut self, interrupt: &Interrupt) -> (Campaign, Simulation) {
        let (scenario, runner) = (&self.source.scenario, self.source.runner());
        let mut campaign = Campaign::new(self.totals.results.runs, self.source.campaign.seed);
        let (mut kinds, mut failures) = (FailureKinds::new(scenario, 1), Vec::new());
        if let Some((entry, violation)) = &self.failure {
            campaign.seed = entry.seed;
            kinds.record(entry, violation);
            failures.push(record_failure(&runner, entry, violation, interrupt));
        }

        let mut simulation =
            self.totals.clone().finish(scenario, &campaign, failures, &kinds, None);
        simulation.qualify(&runner, interrupt);
        simulation.known.clone_from(&self.known);
        simulation.sequel = Sequel::of(&self.source.campaign, Sampler::Both).map(Box::new);
        if let Some(entry) = self.undecided.as_ref().filter(|_| simulation.failure.is_none()) {
            let record = || runner.record_undecided(entry, interrupt);
            simulation.undecided.clone_from(self.undecided_sample.get_or_insert_with(record));
        }
        (campaign, simulation)
    }
}
