//! The simulation of a check, which continues from job to job.

use std::mem::discriminant;
use std::sync::Arc;
use std::time::Duration;

use crate::check::batch::{Batch, MAX_STEPS, RoundEnd, Share};
use crate::check::costs::{Costs, RunsAfterProof};
use crate::check::jobs::{Budget, Quota};
use crate::check::notes::EngineNotes;
use crate::check::report::CheckSize;
use crate::check::turn::{Ending, Turn};
use crate::check::{CheckError, CheckRequest};
use crate::observer::{LimitReached, Observer, grace_for};
use crate::report::limitations::simulated_pass_notes;
use crate::scenario::facts::{Note, UndecidedRun};
use crate::scenario::missed::{Missed, Seen};
use crate::scenario::simulation::{DEFAULT_PHASE, DEFAULT_STEPS};
use crate::scenario::verdict::Omission;
use crate::scenario::{InvariantKind, Violation};
use crate::simulate::campaign::open::{OpenCampaign, ROUNDS_PER_SEED, RoundSource};
use crate::simulate::campaign::runner::check_prefix;
use crate::simulate::campaign::{Extras, left_to_search, sampled_properties, simulate};
use crate::simulate::plan::injectable::not_injected;
use crate::simulate::run::recovery_check::checks_liveness;
use crate::simulate::{Campaign, FaultKinds, Plans, Sampler, Simulation, Tally};
use crate::system::untyped::{AnyScenario, TimerUse};
use crate::util::parallel::max_threads;

/// A series counts up from its first seed. These are the distances between the first seeds of two
/// series, and of two checks with consecutive seeds. The latter is odd, so no two checks start alike.
const SERIES_SEEDS: u64 = 1_000_000;
const CHECK_SEEDS: u64 = 1_000_000_001;

/// How much longer the long runs of a transition system are.
const LONG_RUN_FACTOR: u64 = 10;

/// The runs that check one set of properties.
struct Series {
    scenario: AnyScenario,
    /// The sampled runs, once the pilot runs have been made.
    open: Option<OpenCampaign>,
    next_round: u64,
    work: u64,
    /// The number of rounds that begin with a timed run, and their work.
    timed: (u64, u64),
    /// The result of the sampled runs so far, or of the requested ones.
    result: Option<(Campaign, Simulation)>,
}

impl Series {
    fn new(scenario: AnyScenario) -> Series {
        Series { scenario, open: None, next_round: 0, work: 0, timed: (0, 0), result: None }
    }

    fn simulated(&self) -> Option<&Simulation> {
        self.result.as_ref().map(|(_, simulated)| simulated)
    }

    fn has_runs(&self) -> bool {
        self.simulated().is_some_and(|simulated| simulated.runs > simulated.cut_short)
    }
}

pub(super) struct Sampling {
    /// The first checks every property. Recovery can cost far more than a run, so a second may check
    /// the others alone. For a transition system, the second has longer runs instead.
    series: Vec<Series>,
    /// The campaign of [`CheckRequest::runs`], which replaces the sampled runs.
    requested: Option<Campaign>,
    seed: u64,
    threads: usize,
    budget: Budget,
    /// The costs as the first search has found them. They then stay the same, so that no result depends
    /// on which thread meets a wrapper.
    costs: Costs,
    /// The runs that other threads have begun for the next job.
    ahead: Option<Batch>,
    /// Why a run was first stopped, if that rules out a pass.
    stopped: Option<String>,
    /// Whether a pass needs the runs that are being made.
    is_required: bool,
    /// Whether only added runs can have reached the limit on steps, and with nothing left to judge.
    excuses_truncation: bool,
}

/// # Making runs
impl Sampling {
    pub(super) fn new(scenario: &AnyScenario, request: &CheckRequest, budget: Budget) -> Sampling {
        let mut scenario = scenario.clone();
        scenario.simulation.repeats = request.repeats_in(&scenario);
        let costs = Costs::of(&scenario);

        let mut safety = scenario.clone();
        safety.retain_invariants(|invariant| invariant.kind() != InvariantKind::Recovers);
        let has_both = (1..scenario.invariants.len()).contains(&safety.invariants.len());

        let mut series = vec![Series::new(scenario)];
        series.extend(has_both.then(|| Series::new(safety)));
        Sampling {
            series,
            requested: request.campaign(),
            seed: request.seed.wrapping_sub(1).wrapping_mul(CHECK_SEEDS).wrapping_add(1),
            threads: request.threads.min(max_threads()),
            budget,
            costs,
            ahead: None,
            stopped: None,
            is_required: true,
            excuses_truncation: false,
        }
    }

    /// Makes the requested runs. With a `limit` on work, they count only if they end within it.
    pub(super) fn run_requested(
        &mut self,
        observer: &mut dyn Observer,
        limit: Option<u64>,
    ) -> Result<(), CheckError> {
        let Some(mut campaign) = self.requested.clone().filter(|_| self.owes_runs()) else {
            return Ok(());
        };
        let mut turn = match limit {
            Some(work) => Turn::new(observer, work, Ending::Interrupt),
            None => Turn::new(observer, u64::MAX, Ending::Stop),
        };
        if limit.is_some() {
            campaign.threads = 1;
        }

        let simulated =
            simulate(self.scenario(), &campaign, Sampler::Both, Extras::default(), &mut turn)
                .map_err(CheckError::refused)?;
        if simulated.failure.is_some() || !turn.is_over() || turn.reached_limit().is_some() {
            self.series[0].result = Some((campaign, simulated));
        }
        Ok(())
    }

    /// Makes the pilot runs and those of one seed, on this thread. If a number of runs was requested,
    /// neither this nor a later job samples any.
    pub(super) fn sample_first(
        &mut self,
        observer: &mut dyn Observer,
        quota: Quota,
    ) -> Result<(), CheckError> {
        if self.requested.is_some() {
            return Ok(());
        }
        self.scenario().check_settings().map_err(CheckError::refused)?;
        check_prefix(self.scenario()).map_err(CheckError::refused)?;
        self.costs = Costs::of(self.scenario());

        let measure = || RoundSource::new(self.scenario(), self.seed, MAX_STEPS);
        match observer.interrupt(Duration::ZERO).run(measure) {
            Ok(source) => {
                for (index, series) in (0..).zip(&mut self.series) {
                    let seed = self.seed.wrapping_add(index * SERIES_SEEDS);
                    series.open = Some(OpenCampaign::new(source.for_copy(&series.scenario, seed)));
                }
            }
            Err(reason) => self.stop(reason, observer),
        }

        let batch = self.batch(observer, self.equal_shares(quota, ROUNDS_PER_SEED), 1);
        self.finish(batch, observer);
        Ok(())
    }

    /// Lets the other threads begin the next [`sample`](Self::sample), which must have this quota.
    pub(super) fn start(&mut self, observer: &dyn Observer, quota: Quota) {
        self.add_long_runs(observer);
        self.ahead = Some(self.batch(observer, self.equal_shares(quota, u64::MAX), self.threads));
    }

    /// Adds a series of [long runs](Costs::needs_long_runs), unless the user has chosen their
    /// length or lowered the limit on steps.
    fn add_long_runs(&mut self, observer: &dyn Observer) {
        let [Series { scenario, open: Some(_), .. }] = &self.series[..] else { return };
        if !self.costs.needs_long_runs
            || scenario.simulation.has_given_length()
            || scenario.simulation.steps < DEFAULT_STEPS
            || checks_liveness(scenario)
        {
            return;
        }

        let mut long = Series::new(scenario.clone());
        long.scenario.simulation.fault_phase = Some(DEFAULT_PHASE * LONG_RUN_FACTOR);
        let seed = self.seed.wrapping_add(SERIES_SEEDS);
        let measure = || RoundSource::new(&long.scenario, seed, MAX_STEPS);
        match observer.interrupt(Duration::ZERO).run(measure) {
            Ok(source) => long.open = Some(OpenCampaign::new(source)),
            Err(reason) => self.stop(reason, observer),
        }
        self.series.push(long);
    }

    /// Discards what they have begun.
    pub(super) fn cancel(&mut self) {
        self.ahead = None;
    }

    pub(super) fn sample(&mut self, observer: &mut dyn Observer, quota: Quota) {
        if self.ahead.is_none() {
            self.start(observer, quota);
        }
        let batch = self.ahead.take().expect("it has started");
        self.finish(batch, observer);
    }

    /// Samples runs with every property until they reach the minimum, or use up the quota.
    pub(super) fn sample_minimum(
        &mut self,
        observer: &mut dyn Observer,
        quota: Quota,
        is_proved: bool,
    ) {
        // A quick check starts no thread.
        let is_quick = is_proved && self.costs.after_proof != RunsAfterProof::All;
        let threads = if is_quick { 1 } else { self.threads };
        while self.stopped.is_none()
            && observer.reached_limit().is_none()
            && let missing @ 1.. = self.missing_runs(is_proved)
            && let rounds = if self.counts_every_run(is_proved) { 1 } else { missing }
            && let Some(share) = self.share(0, quota, rounds)
        {
            self.finish(self.batch(observer, vec![share], threads), observer);
        }
    }

    pub(super) fn end_required_work(&mut self) {
        self.is_required = false;
        self.excuses_truncation = self.truncated_runs() == 0 && !checks_liveness(self.scenario());
    }

    fn equal_shares(&self, quota: Quota, rounds: u64) -> Vec<Share> {
        let count = self.series.len() as u64;
        let quota = Quota { work: quota.work / count, per_run: quota.per_run / count, ..quota };
        (0..self.series.len()).filter_map(|series| self.share(series, quota, rounds)).collect()
    }

    /// Returns what a series has left of a quota, for at most this many more `rounds`.
    fn share(&self, series: usize, quota: Quota, rounds: u64) -> Option<Share> {
        let Series { ref open, next_round, work, .. } = self.series[series];
        let open = open.as_ref().filter(|open| !open.has_failed() && work < quota.work)?;
        Some(Share {
            series,
            source: Arc::clone(&open.source),
            rounds: next_round..next_round.saturating_add(rounds),
            quota: Quota { work: quota.work - work, ..quota },
            costs: self.costs,
        })
    }

    fn batch(&self, observer: &dyn Observer, shares: Vec<Share>, threads: usize) -> Batch {
        Batch::start(shares, threads, &observer.interrupt(Duration::ZERO))
    }

    /// Adds the rounds of a batch, and updates the results.
    fn finish(&mut self, batch: Batch, observer: &mut dyn Observer) {
        batch.finish(&mut |share, end, work| self.add(share, end, work, observer));

        let interrupt = observer.interrupt(grace_for(self.scenario()));
        for Series { open, result, .. } in &mut self.series {
            if let Some(open) = open
                && result.as_ref().is_none_or(|(_, simulated)| simulated.runs < open.rounds())
            {
                *result = Some(open.result(&interrupt));
            }
        }
    }

    /// Adds a round, and returns whether to continue.
    fn add(
        &mut self,
        share: &Share,
        end: RoundEnd,
        work: u64,
        observer: &mut dyn Observer,
    ) -> bool {
        let series = &mut self.series[share.series];
        let open = series.open.as_mut().expect("a series with a share");
        series.next_round += 1;
        series.work += work;
        if share.quota.sampler == Sampler::Both {
            series.timed = (series.timed.0 + 1, series.timed.1 + work);
        }

        let stop = match end {
            RoundEnd::Finished(round) => {
                open.add(*round);
                if open.has_failed() {
                    return false;
                }
                observer.look(&open.progress())
            }
            RoundEnd::Stopped(reason) => Some(reason),
        };
        stop.map(|reason| self.stop(reason, observer)).is_none()
    }

    /// Records why a run has stopped. The check itself reports the time limit, and any limit of the
    /// observer that ends only added work.
    fn stop(&mut self, reason: String, observer: &dyn Observer) {
        let is_omission = match observer.reached_limit() {
            None => true,
            Some((LimitReached::Time(_), _)) => false,
            Some(_) => self.is_required,
        };
        if is_omission {
            self.stopped.get_or_insert(reason);
        }
    }
}

/// # Results
impl Sampling {
    pub(super) fn scenario(&self) -> &AnyScenario {
        &self.series[0].scenario
    }

    fn results(&self) -> impl Iterator<Item = &Simulation> {
        self.series.iter().filter_map(Series::simulated)
    }

    /// Returns the violation of each run that has ended at a known one.
    pub(super) fn known(&self) -> impl Iterator<Item = &Violation> {
        self.results().flat_map(|simulated| &simulated.known).map(|run| &run.violation)
    }

    pub(super) fn has_failed(&self) -> bool {
        self.results().any(|simulated| simulated.failure.is_some())
    }

    /// Returns the number of timed rounds that would cost as much as it took to find the failure,
    /// unless the number of its run says that.
    pub(super) fn effort_to_find(&self) -> Option<u64> {
        let has_failed = |series: &&Series| series.open.iter().any(OpenCampaign::has_failed);
        let Series { next_round, work, timed: (rounds, their_work), .. } =
            *self.series.iter().find(has_failed)?;
        (next_round > ROUNDS_PER_SEED).then(|| work / (their_work / rounds.max(1)).max(1))
    }

    /// Returns the result with a failure, or else that of the requested runs.
    pub(super) fn final_result(&self) -> Option<(Campaign, Simulation)> {
        let has_failed =
            |series: &Series| series.simulated().is_some_and(|it| it.failure.is_some());
        let index = self.series.iter().position(has_failed).unwrap_or(0);
        self.series[index].result.clone()
    }

    /// Returns the result of the requested runs, once their campaign has ended.
    pub(super) fn requested_result(&self) -> Option<&Simulation> {
        self.series[0].simulated().filter(|_| self.requested.is_some())
    }

    pub(super) fn has_ended(&self) -> bool {
        self.requested_result().is_some()
    }

    pub(super) fn owes_runs(&self) -> bool {
        self.requested.is_some() && !self.has_ended()
    }

    pub(super) fn covered(&self) -> CheckSize {
        let mut covered = CheckSize::default();
        self.results().for_each(|simulated| covered.add_runs(simulated));
        for open in self.series.iter().filter_map(|series| series.open.as_ref()) {
            covered.runs -= open.lone_paced + open.lone_tail.runs;
            covered.steps -= open.lone_tail.steps;
            covered.paced_runs += open.lone_paced;
            covered.tail_runs += open.lone_tail.runs;
            covered.tail_steps += open.lone_tail.steps;
        }
        covered
    }

    /// Returns the kinds of fault that have occurred.
    pub(super) fn faults(&self) -> FaultKinds {
        let mut tally = Tally::default();
        self.results().for_each(|simulated| tally.add(&simulated.tally));
        tally.occurred()
    }

    /// Returns how the runs have used the timers of a model.
    pub(super) fn timers(&self) -> TimerUse {
        let mut timers = TimerUse::default();
        self.results().for_each(|simulated| timers.merge(&simulated.fitted.timers));
        timers
    }

    pub(super) fn sends_scripts_once(&self) -> bool {
        let scenario = self.scenario();
        scenario.scripted_clients() > 0 && !scenario.repeats() && !scenario.retries()
    }

    /// Returns whether a run that checks this property has ended.
    pub(super) fn has_sampled(&self, property: &str) -> bool {
        let checks = |series: &Series| sampled_properties(&series.scenario).contains(&property);
        self.series.iter().any(|series| series.has_runs() && checks(series))
    }

    pub(super) fn has_sampled_all(&self) -> bool {
        self.series[0].has_runs()
    }

    /// Returns each series that has runs, with its copy of the scenario.
    pub(super) fn with_runs(&self) -> impl Iterator<Item = (&AnyScenario, &Simulation)> {
        let series = self.series.iter().filter(|series| series.has_runs());
        series.filter_map(|series| Some((&series.scenario, series.simulated()?)))
    }

    /// Returns whether a run has reached this goal.
    pub(super) fn has_reached(&self, goal: &'static str) -> bool {
        self.results().any(|simulated| !simulated.goals.contains(&(goal, 0)))
    }

    /// Returns whether the runs with every property have exercised all else, such as their monitors.
    pub(super) fn is_exercised(&self) -> bool {
        self.series[0].simulated().is_some() && self.unexercised().is_empty()
    }

    /// Returns what the runs with every property have not reached, apart from goals.
    pub(super) fn unexercised(&self) -> Vec<Missed> {
        let Some((campaign, simulated)) = &self.series[0].result else { return Vec::new() };
        let missed =
            self.scenario().decisive(&simulated.missed, Seen::Sample, campaign.only.as_deref());
        missed.into_iter().filter(|miss| !matches!(miss, Missed::Goal(_))).cloned().collect()
    }

    fn truncated_runs(&self) -> u64 {
        self.results().map(|simulated| simulated.cut_short).sum()
    }

    /// Returns the first omission of each kind. They rule out a pass.
    pub(super) fn omitted(&self) -> Vec<Omission> {
        let temporal = left_to_search(self.scenario(), None);
        let mut omitted = Vec::from_iter(self.stopped.clone().map(Omission::Stopped));
        if self.series[0].result.is_none() {
            omitted.extend(not_injected(self.scenario(), &Plans::Drawn));
        }
        for omission in self.results().flat_map(|simulated| &simulated.evidence.omitted) {
            let is_note =
                matches!(omission, Omission::TruncatedRuns { .. }) && self.excuses_truncation;
            let is_new = omitted.iter().all(|known| discriminant(known) != discriminant(omission));
            if is_new && !is_note && !temporal.contains(omission) {
                omitted.push(omission.clone());
            }
        }
        omitted
    }

    pub(super) fn has_undecided_run(&self) -> bool {
        self.results().any(|simulated| simulated.undecided.is_some())
    }

    /// Renders the first run that left recovery undecided.
    pub(super) fn undecided_run(&self) -> Option<UndecidedRun> {
        let sample = self.results().find_map(|simulated| simulated.undecided.as_ref())?;
        Some(sample.to_report(self.scenario()))
    }

    /// Returns whether the runs that follow a timed run count toward the minimum.
    fn counts_every_run(&self, is_proved: bool) -> bool {
        is_proved && self.costs.after_proof == RunsAfterProof::Any
    }

    fn missing_runs(&self, is_proved: bool) -> u64 {
        let count =
            |it: &Simulation| if self.counts_every_run(is_proved) { all_runs(it) } else { it.runs };
        let ended = self.series[0].simulated().map_or(0, |it| count(it) - it.cut_short);
        if self.requested.is_some() { 0 } else { self.budget.min_runs.saturating_sub(ended) }
    }

    /// Returns the note that there are too few runs.
    pub(super) fn shortfall(&self, is_proved: bool) -> Option<Note> {
        let (missing, minimum) = (self.missing_runs(is_proved), self.budget.min_runs);
        (missing > 0).then_some(Note::FewRuns { runs: minimum - missing, minimum })
    }

    /// Returns the notes of each series that has runs.
    pub(super) fn engine_notes(&self) -> Vec<EngineNotes<'_>> {
        let mut engines = Vec::new();
        for Series { scenario, result, .. } in self.series.iter().filter(|it| it.has_runs()) {
            let (campaign, simulated) = result.as_ref().expect("a series with runs");
            let mut notes = match self.results().nth(1) {
                Some(second) if engines.is_empty() && self.has_sampled_all() => {
                    simulated.notes_beside(second, &self.series[1].scenario)
                }
                Some(_) | None => simulated.notes.clone(),
            };
            notes.extend(simulated_pass_notes(scenario, campaign, simulated));

            // The second series would repeat the remarks of the first, with other counts.
            notes.retain(|note| engines.is_empty() || note.is_about_unexercised());
            engines.push(EngineNotes { scenario, notes });
        }
        engines
    }

    /// Returns the note on added runs that have reached the scenario's limit on steps.
    pub(super) fn excused_truncation(&self) -> Option<Note> {
        let runs = self.truncated_runs();
        let truncated = Omission::TruncatedRuns { runs, steps: self.scenario().simulation.steps };
        (runs > 0 && self.excuses_truncation)
            .then(|| Note::Other(format!("in simulation, {truncated}")))
    }

    /// Returns the note on the goals that no series has reached.
    pub(super) fn unsampled_goals(&self) -> Option<Note> {
        let goals = self.scenario().goals.iter().map(|goal| goal.name);
        let unreached = Vec::from_iter(goals.filter(|goal| !self.has_reached(goal)));
        (self.has_sampled_all() && !unreached.is_empty()).then_some(Note::UnsampledGoals(unreached))
    }
}

fn all_runs(simulated: &Simulation) -> u64 {
    simulated.runs + simulated.paced.runs + simulated.tail.runs
}
