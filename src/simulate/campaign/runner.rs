//! Executes the runs of a campaign. Each depends only on the seed and its number.

use std::sync::{Arc, OnceLock};

use splitbrain_invariants::interrupt::{Interrupt, abandon};

use crate::protocol::Span;
use crate::recovery::UndecidedTrace;
use crate::scenario::audit::KnownViolation;
use crate::scenario::facts::TailRuns;
use crate::scenario::unreplayable::UnreplayableRun;
use crate::scenario::{InvalidScenario, Violation};
use crate::simulate::campaign::abandoned::AbandonedRound;
use crate::simulate::campaign::determinism::run_twice;
use crate::simulate::campaign::entry::Entry;
use crate::simulate::campaign::kinds::WriteFile;
use crate::simulate::campaign::sampler::{PACED_PER_TIMED, PacedRuns, RunId, RunKey, Sampler};
use crate::simulate::campaign::undecided::MAX_UNDECIDED;
use crate::simulate::campaign::{Campaign, Failure};
use crate::simulate::counts::raise;
use crate::simulate::plan::Plan;
use crate::simulate::plan::fitted::FittedStrategies;
use crate::simulate::plan::sampled::SampledRun;
use crate::simulate::plan::strategy::PlanStrategy;
use crate::simulate::plan::time_scale::Fit;
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::allowance::Allowance;
use crate::simulate::run::outcome::{Outcome, RunResult};
use crate::simulate::run::recovery_check::checks_liveness;
use crate::simulate::{SimulateError, UnsuitablePlans};
use crate::system::Replay;
use crate::system::Unaccepted;
use crate::system::replay::{prefix, replay};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::{Listener, RecordLevel};
use crate::util::random::chain_digest;

/// A run that has ended at the known violation `name`.
#[derive(Clone, Debug)]
pub(crate) struct KnownRun {
    pub(crate) id: RunId,
    pub(crate) name: &'static str,
    pub(crate) violation: Violation,
}

/// What one sampled run has cost and found, by its rows in the table of runs.
pub(super) struct RunCost {
    kind: &'static str,
    scale: &'static str,
    steps: u64,
    failed: bool,
}

impl RunCost {
    fn of(run: SampledRun<'_>, outcome: &Outcome) -> RunCost {
        RunCost {
            kind: run.kind.name,
            scale: run.scale.name(),
            steps: outcome.tally.steps,
            failed: outcome.violation.is_some(),
        }
    }

    /// Logs a run that counts. The guard adds up these events.
    pub(super) fn log(&self) {
        let RunCost { kind, scale, steps, failed } = *self;
        tracing::trace!(target: "splitbrain::runs", kind, scale, steps, failed);
    }
}

/// A campaign with the state that its runs share.
pub(super) struct Runner<'a> {
    pub(super) prepared: PreparedScenario<'a>,
    pub(super) campaign: &'a Campaign,
    /// The violations that end only their own run.
    pub(super) known: Vec<&'a KnownViolation>,
    /// The first failure that was recorded, but did not replay.
    pub(super) unreplayable: OnceLock<UnreplayableRun>,
    pub(super) strategy: PlanStrategy,
    /// Whether paced runs follow each timed run.
    pub(super) adds_paced: bool,
    /// Whether tail runs follow some timed runs.
    pub(super) adds_tail: bool,
    /// Whether some runs have added time scales or shifting partitions.
    varies: bool,
    /// Gives a saved campaign the steps of its failures.
    pub(super) write_file: Option<WriteFile>,
    /// Measured by the first run, so that a time limit can interrupt it.
    pub(super) fitted: OnceLock<Arc<FittedStrategies>>,
    /// The failure that was recorded for its announcement, and need not be recorded again.
    pub(super) announced: OnceLock<Failure>,
}

/// A requested run and the paced and tail runs that follow it, up to the first failure.
pub(super) struct Round {
    /// Its first run that left recovery undecided.
    pub(super) undecided: Option<Entry>,
    /// The number of its runs in which a search for recovery has ended without an answer.
    pub(super) undecided_searches: u64,
    /// The combined outcome.
    pub(super) outcome: Outcome,
    pub(super) unaccepted: Unaccepted,
    /// The fingerprint of the requested run alone.
    pub(super) first_digest: u64,
    pub(super) paced: PacedRuns,
    pub(super) tail: TailRuns,
    /// The run that failed, or else the requested run.
    pub(super) entry: Entry,
    /// The runs that ended at a known violation. They are not failures in `outcome`.
    pub(super) known: Vec<KnownRun>,
    pub(super) runs: Vec<RunCost>,
}

impl<'a> Runner<'a> {
    /// Validates the campaign against the scenario.
    pub(super) fn new(
        scenario: &'a AnyScenario,
        campaign: &'a Campaign,
        sampler: Sampler,
    ) -> Result<Runner<'a>, SimulateError> {
        scenario.check_settings()?;
        check_prefix(scenario)?;
        if let Some(only) = &campaign.only {
            scenario.require_property(only).map_err(SimulateError::UnknownProperty)?;
        }

        let strategy = PlanStrategy::of(scenario).under(&campaign.plans, scenario)?;
        if sampler == Sampler::Paced && !campaign.plans.allow_pacing() {
            let why = "a written plan and the presets `calm` and `jepsen` fix when faults occur, so \
                       their runs cannot be paced";
            return Err(UnsuitablePlans(why.to_string()).into());
        }
        if sampler == Sampler::Tail && !strategy.has_tail_runs() {
            let why = "tail runs need a model that allows pauses or slow links, and neither a \
                       written plan nor a preset";
            return Err(UnsuitablePlans(why.to_string()).into());
        }

        let adds_paced =
            sampler.adds_paced() && campaign.plans.allow_pacing() && strategy.has_paced_faults();
        let adds_tail = sampler == Sampler::Both && strategy.has_tail_runs();
        let varies = strategy.can_vary(scenario);

        let prepared = PreparedScenario::new(scenario);
        Ok(Runner {
            prepared,
            campaign,
            known: scenario
                .protocol
                .set_aside()
                .iter()
                .chain(scenario.known_violations())
                .collect(),
            unreplayable: OnceLock::new(),
            strategy,
            adds_paced,
            adds_tail,
            varies,
            write_file: None,
            fitted: OnceLock::new(),
            announced: OnceLock::new(),
        })
    }

    /// Repeats a run up to its first undecided check of recovery.
    pub(super) fn record_undecided(
        &self,
        entry: &Entry,
        interrupt: &Interrupt,
    ) -> Option<UndecidedTrace> {
        let only = self.campaign.only.as_deref();
        interrupt.run(|| self.prepared.record_undecided(&entry.plan, entry.key(), only)).ok()?
    }

    pub(super) fn fitted(&self) -> &FittedStrategies {
        self.fitted.get_or_init(|| {
            let scenario = self.prepared.scenario;
            let fit = Fit::of(scenario, &self.strategy);
            Arc::new(FittedStrategies::new(scenario, &self.strategy, &fit))
        })
    }

    /// Gives a run its kind and its scale.
    pub(super) fn look_up(&self, key: RunKey) -> SampledRun<'_> {
        self.fitted().run(&self.prepared, key)
    }

    /// Returns the inputs that reproduce a run. That may execute it or the pilot runs; if they are
    /// interrupted, the plan is empty.
    pub(super) fn entry_within(&self, key: RunKey, interrupt: &Interrupt) -> Entry {
        let unknown = |_| Entry::new(key, Plan::fault_free(Span::ZERO));
        let entry = || Entry::new(key, self.look_up(key).sample(self.campaign.only.as_deref()).0);
        interrupt.run(entry).unwrap_or_else(unknown)
    }

    /// Executes one run, and returns the inputs that reproduce it.
    pub(super) fn execute(&self, run: SampledRun<'_>) -> (Entry, RunResult) {
        let key = run.key;
        let (plan, result) = run.sample(self.campaign.only.as_deref());
        let Some(result) = result else { return self.repeat(key, plan) };
        if !self.campaign.twice || run.is_paced() && result.outcome.violation.is_some() {
            return self.conclude(key, plan, result);
        }

        let (entry, mut repeated) = self.repeat(key, plan);
        // The recorded plan does not show that its sampling was cut off.
        repeated.outcome.counts.cut_off_failovers += result.outcome.counts.cut_off_failovers;
        (entry, repeated)
    }

    /// Executes a run whose plan is known.
    fn repeat(&self, key: RunKey, plan: Plan) -> (Entry, RunResult) {
        let only = self.campaign.only.as_deref();
        let once = |listener: Option<&mut dyn Listener>| {
            self.prepared.execute(&plan, key, only, RecordLevel::Nothing, listener).0
        };
        let result = if self.campaign.twice { run_twice(key, once) } else { once(None) };
        self.conclude(key, plan, result)
    }

    /// Completes the result of a run with what depends on its time scale.
    fn conclude(&self, key: RunKey, mut plan: Plan, mut result: RunResult) -> (Entry, RunResult) {
        let is_stopped = result.stopped_at.is_some();
        if is_stopped {
            result = self.with_shorter_fault_phase(key, &mut plan, result);
        }

        if self.varies {
            let outcome = &mut result.outcome;
            let is_partial = outcome.cut_short || outcome.at_constraint;
            let length = if is_partial { plan.stormy.min(outcome.lasted) } else { plan.stormy };
            raise(&mut outcome.counts.longest_fault_phase_micros, length.as_micros().max(1));
            let is_short = self.fitted().of(key.id).full_length() > Some(plan.stormy);
            outcome.counts.shortened_fault_phases += u64::from(is_short && !is_stopped);
        }
        result.outcome.counts.spent_allowances += u64::from(is_stopped);
        (Entry::new(key, plan), result)
    }

    /// Ends the faults of `plan` where its allowance has stopped a run, and returns the result of that
    /// plan. It needs no allowance to be repeated.
    fn with_shorter_fault_phase(
        &self,
        key: RunKey,
        plan: &mut Plan,
        mut result: RunResult,
    ) -> RunResult {
        let (scenario, only) = (self.prepared.scenario, self.campaign.only.as_deref());
        let mut prepared = PreparedScenario::new(scenario);
        prepared.allowance.clone_from(&self.prepared.allowance);

        // A run also depends on the length of its plan, so the shorter one may cost more.
        while let Some(end) = result.stopped_at.take() {
            plan.stop_faults_at(end);
            if scenario.simulation.progress.is_some() {
                plan.drop_slow_links_near(end);
            }
            if checks_liveness(scenario) {
                prepared.allowance = prepared.allowance.map(Allowance::doubled);
                (result, _) = prepared.execute(plan, key, only, RecordLevel::Nothing, None);
            }
        }
        result
    }

    /// Executes the campaign's requested run `index`, from 0, and the runs that follow it.
    pub(super) fn round(&self, index: u64) -> Round {
        self.sampled_round(RunKey::decode(
            self.campaign.seed,
            self.campaign.first.wrapping_add(index),
        ))
    }

    /// Executes a sampled run, and the runs that follow it.
    pub(super) fn sampled_round(&self, key: RunKey) -> Round {
        let run = self.look_up(key);
        let (entry, result) = self.execute(run);
        let cost = RunCost::of(run, &result.outcome);
        let mut round = self.begin_round(entry, result, run.is_paced());
        round.runs.push(cost);
        if run.is_paced() || key.id.is_tail() {
            return round;
        }

        if self.adds_paced
            && round.outcome.violation.is_none()
            && let Err(why) = Interrupt::default().run(|| self.add_paced(&mut round, run))
        {
            AbandonedRound::add_earlier(&round);
            abandon(why);
        }
        // Latency matters only to a protocol that sends messages.
        if self.adds_tail && round.outcome.violation.is_none() && round.outcome.tally.delivered > 0
        {
            self.add_tail(&mut round, key);
        }
        round
    }

    fn begin_round(&self, entry: Entry, mut result: RunResult, is_paced: bool) -> Round {
        let known = Vec::from_iter(self.take_known(&entry, &mut result));
        let RunResult { outcome, unaccepted, has_undecided_search, .. } = result;
        let paced = is_paced.then_some(PacedRuns { runs: 1, steps: outcome.tally.steps });
        Round {
            undecided: outcome.recovery_undecided.then(|| entry.clone()),
            undecided_searches: u64::from(has_undecided_search),
            first_digest: outcome.digest,
            paced: paced.unwrap_or_default(),
            tail: TailRuns::default(),
            outcome,
            unaccepted,
            entry,
            known,
            runs: Vec::new(),
        }
    }

    /// Executes the campaign's run with this number, without the runs that follow it.
    pub(super) fn outcome_of(&self, run: u64) -> (Entry, Outcome) {
        let (entry, result) = self.execute(self.look_up(RunKey::decode(self.campaign.seed, run)));
        (entry, result.outcome)
    }

    pub(super) fn find_known(&self, found: &Violation) -> Option<&KnownViolation> {
        KnownViolation::find(self.known.iter().copied(), self.prepared.scenario, found)
    }

    fn take_known(&self, entry: &Entry, result: &mut RunResult) -> Option<KnownRun> {
        let outcome = &mut result.outcome;
        let name = self.find_known(outcome.violation.as_ref()?)?.name();
        let violation = outcome.violation.take()?;
        outcome.counts.known.insert(name.to_string(), 1);
        outcome.violation = self.hidden_by(&violation, entry, outcome.tally.steps);
        // As for any failed run, a check of convergence is not missing.
        outcome.asked_to_settle = 1;
        Some(KnownRun { id: entry.key().id, name, violation })
    }

    /// Returns a new violation in the same step as a known one, since a run reports only the first.
    fn hidden_by(&self, known: &Violation, entry: &Entry, steps: u64) -> Option<Violation> {
        let mut scenario = self.prepared.scenario.clone();
        scenario.simulation.steps = steps;
        let mut found = known.clone();
        while self.find_known(&found).is_some() {
            scenario.find_invariant(&found.invariant).filter(|_| self.campaign.only.is_none())?;
            scenario.invariants.retain(|other| other.name != found.invariant);
            found =
                PreparedScenario::new(&scenario).run(&entry.plan, entry.key(), None).violation?;
        }
        Some(found)
    }

    /// Adds paced runs, at least one, until they have about as many steps as the timed run, unless
    /// the runtime has a fixed number.
    fn add_paced(&self, round: &mut Round, timed: SampledRun<'_>) {
        let (runs, budget) = match self.fitted().paced_runs(timed) {
            Some(runs) => (runs, u64::MAX),
            None => (PACED_PER_TIMED, round.outcome.tally.steps),
        };
        let mut spent = 0;
        for index in 0..runs {
            let mut run = self.look_up(timed.key.followed_by(RunId::Paced, index));
            run.may_end_early = index > 0;
            let (entry, result) = self.execute(run);
            let outcome = &result.outcome;
            round.runs.push(RunCost::of(run, outcome));
            round.paced.runs += 1;
            round.paced.steps += outcome.tally.steps;
            // Starting a node costs as much as a step.
            spent += outcome.tally.steps + self.prepared.scenario.nodes as u64;
            round.outcome.tally.add(&outcome.tally);
            round.outcome.digest = chain_digest(round.outcome.digest, outcome.digest);
            self.add_findings(round, entry, result);
            if round.outcome.violation.is_some() {
                return;
            }
            // Stop if an average run would take the total further from the budget.
            if spent + spent / (2 * round.paced.runs) >= budget {
                return;
            }
        }
    }

    /// Adds tail runs until they have used their budget of steps, or too many are undecided.
    fn add_tail(&self, round: &mut Round, timed: RunKey) {
        let budget = self.strategy.tail_budget(timed.id.timed(), round.outcome.tally.steps);
        while round.tail.need_more(budget)
            && round.outcome.violation.is_none()
            && round.undecided_searches < MAX_UNDECIDED
        {
            let run = self.look_up(timed.followed_by(RunId::Tail, round.tail.runs));
            let (entry, result) = self.execute(run);
            round.runs.push(RunCost::of(run, &result.outcome));
            round.tail.runs += 1;
            round.tail.steps += result.outcome.tally.steps;
            self.add_findings(round, entry, result);
        }
    }

    /// Adds what a paced run or a tail run has found to its round.
    fn add_findings(&self, round: &mut Round, entry: Entry, mut result: RunResult) {
        round.known.extend(self.take_known(&entry, &mut result));
        let RunResult { outcome, unaccepted, has_undecided_search, .. } = result;
        round.undecided_searches += u64::from(has_undecided_search);
        if outcome.recovery_undecided {
            round.undecided.get_or_insert_with(|| entry.clone());
        }
        if outcome.violation.is_some() {
            round.entry = entry;
        }
        round.outcome.add_findings(outcome);
        round.unaccepted.intersect(&unaccepted);
    }
}

/// Returns an error if a run cannot take the steps of the prefix. A violation among them fails the run.
pub(crate) fn check_prefix(scenario: &AnyScenario) -> Result<(), InvalidScenario> {
    match scenario.prefix.as_ref().map(|(_, steps)| replay(scenario, steps, None)) {
        Some(Replay::WentAnotherWay(_)) => prefix(scenario).map(drop),
        Some(Replay::RanToEnd | Replay::Breaks { .. }) | None => Ok(()),
    }
}

/// Returns the plan of a run. A paced run is executed for that, and no invariant ends it early.
pub(in crate::simulate) fn sampled_plan(
    scenario: &AnyScenario,
    strategy: &PlanStrategy,
    key: RunKey,
) -> Plan {
    let fit = Fit::of(scenario, strategy);
    let fitted = FittedStrategies::new(scenario, strategy, &fit);
    fitted.run(&PreparedScenario::new(scenario), key).whole_plan()
}

impl Outcome {
    /// Adds the results of a run, without its tally and digest, to the timed run that it follows.
    fn add_findings(&mut self, added: Outcome) {
        // No `..`, so that a new field is a compile error here. Virtual time and client metrics
        // describe timed runs: under constant faults they say nothing about a protocol.
        let Outcome {
            violation,
            tally: _,
            counts,
            goals,
            marks,
            lasted: _,
            quiet,
            came_to_rest: was_quiescent,
            unmoved: idle_monitors,
            asked_to_settle: convergence_checks,
            recovery_undecided,
            cut_short: truncated,
            at_constraint,
            measures: _,
            digest: _,
        } = added;
        self.violation = violation;
        self.counts.merge(&counts);
        self.goals.iter_mut().zip(goals).for_each(|(reached, also)| *reached |= also);
        for (mark, times) in marks {
            *self.marks.entry(mark).or_default() += times;
        }
        self.quiet += quiet;
        self.came_to_rest |= was_quiescent;
        self.unmoved.retain(|monitor| idle_monitors.contains(monitor));
        // The round counts as checked only if each of its runs was.
        self.asked_to_settle = self.asked_to_settle.min(convergence_checks);
        self.recovery_undecided |= recovery_undecided;
        self.cut_short |= truncated;
        self.at_constraint |= at_constraint;
    }
}
