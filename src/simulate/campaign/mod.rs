//! A campaign: many runs in parallel, with the same result for any number of threads.
//!
//! - `batches` is the main loop, and `runner` executes the runs, which `sampler` numbers.
//!   `pool` spreads them over threads.
//! - `recording` records a failing run, and `confirmation` decides whether it counts.
//!   `announcement` reports it before that. `abandoned` counts a run that is inconclusive.
//! - `entry` has what repeats a run, and `undecided` ends a campaign whose runs keep ending undecided.
//! - `totals` holds the results, and `kinds` groups failures. `state` is their saved form, and
//!   `format1` reads that of earlier releases.
//! - `fitted` says how well the runs have fitted the timers, and `missed` what they never had.
//! - `shards` divides a campaign among machines, and `open` leaves its rounds to the default check.
//! - `rerun` is a saved run, `sequel` has the runs after a failure, and `determinism` checks determinism.

pub(super) mod abandoned;
mod announcement;
mod batches;
mod confirmation;
mod determinism;
pub(crate) mod entry;
pub(crate) mod fitted;
pub(crate) mod format1;
pub(crate) mod kinds;
mod missed;
pub(crate) mod open;
pub(crate) mod pool;
mod recording;
pub(crate) mod rerun;
pub(crate) mod runner;
pub(crate) mod sampler;
pub(crate) mod sequel;
pub(crate) mod shards;
pub(crate) mod state;
pub(crate) mod totals;
mod undecided;

use std::collections::BTreeMap;
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::{Observer, grace_for};
use crate::protocol::{Protocol, Span, Step};
use crate::recovery::UndecidedTrace;
use crate::scenario::audit::KnownViolation;
use crate::scenario::facts::{Note, ProgramCounts, TailRuns};
use crate::scenario::missed::{Missed, Seen};
use crate::scenario::unreplayable::UnreplayableRun;
use crate::scenario::verdict::{Evidence, Omission, Verdict};
use crate::scenario::{InvariantKind, Scenario, Violation};
use crate::simulate::SimulateError;
use crate::simulate::campaign::announcement::Announcement;
pub(crate) use crate::simulate::campaign::announcement::Preview;
use crate::simulate::campaign::fitted::Fitted;
use crate::simulate::campaign::kinds::{FailureKinds, WriteFile};
use crate::simulate::campaign::recording::record_failure;
use crate::simulate::campaign::runner::{KnownRun, Round, RunCost, Runner, sampled_plan};
use crate::simulate::campaign::sampler::{PacedRuns, RunKey, Sampler};
use crate::simulate::campaign::sequel::Sequel;
use crate::simulate::campaign::state::CampaignState;
use crate::simulate::campaign::totals::{CampaignTotals, Resumed};
use crate::simulate::plan::Plan;
use crate::simulate::plan::injectable::not_injected;
use crate::simulate::plan::preset::Plans;
use crate::simulate::plan::strategy::PlanStrategy;
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::convergence_check::unconverged;
use crate::simulate::run::measures::Measures;
use crate::simulate::run::outcome::{Outcome, Tally};
use crate::simulate::run::recovery_check::RecoveryCheck;
use crate::system::CheckedBy;
use crate::system::caveats::caveats;
use crate::system::untyped::numbered_cluster::RecordLevel;
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep, ConvertSteps};
use crate::util::random::chain_digest;
use crate::util::words::{pluralize, to_strings};

/// The settings of a campaign: a series of simulated runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Campaign {
    /// The number of runs, if `until` is [`Until::Runs`]. Other runs are added; see [`Sampler`].
    pub runs: u64,
    /// When the campaign ends.
    pub until: Until,
    /// The random seed.
    pub seed: u64,
    /// The number of the first run; see [`RunId`](crate::simulate::RunId).
    pub first: u64,
    /// The number of threads. It does not affect the result.
    pub threads: usize,
    /// Whether to continue after a failing run, to count all failures. It also continues after
    /// many runs have left recovery undecided.
    pub keep_going: bool,
    /// How many kinds of failure to keep the first run of. At least one is kept, although with 0
    /// the saved state lacks its steps.
    pub keeps: usize,
    /// If set, the only invariant that is checked. A panic in a handler is still a failure.
    pub only: Option<String>,
    /// Whether to execute every run twice and report any difference as a violation of determinism.
    /// Otherwise only failing runs are repeated.
    pub twice: bool,
    /// Where the runs' plans come from.
    pub plans: Plans,
    /// The saved state to resume from. Its runs are not executed again. It must be from
    /// [this build](CampaignState::build_conflict), and have the kinds of run that the campaign makes.
    pub from: Option<Box<CampaignState>>,
}

/// When a campaign ends, unless a failure ends it first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Until {
    /// After [`Campaign::runs`] runs.
    Runs,
    /// After the first run at which the total virtual time reaches this duration.
    Lasted(Span),
    /// When [`Observer::enough`] returns true.
    Enough,
}

impl Campaign {
    /// Creates a single-threaded campaign of `runs` runs that stops at the first failure.
    pub fn new(runs: u64, seed: u64) -> Campaign {
        Campaign {
            runs,
            until: Until::Runs,
            seed,
            first: 0,
            threads: 1,
            keep_going: false,
            keeps: 5,
            only: None,
            twice: false,
            plans: Plans::Drawn,
            from: None,
        }
    }

    /// Returns the campaign with the run numbers of `sampler`.
    pub(crate) fn numbered_for(&self, sampler: Sampler) -> Campaign {
        Campaign { first: sampler.run_number(self.first), ..self.clone() }
    }

    /// Returns one past the last run number, or `u64::MAX` if that is not known in advance.
    pub(in crate::simulate) fn end(&self) -> u64 {
        match self.until {
            Until::Runs => self.first.saturating_add(self.runs),
            Until::Lasted(_) | Until::Enough => u64::MAX,
        }
    }

    /// Returns whether the invariant or the progress goal of this name is checked.
    fn checks(&self, name: &str) -> bool {
        self.only.as_ref().is_none_or(|only| only == name)
    }

    /// Returns whether a checked invariant is evaluated only in quiescent states.
    fn checks_quiescence(&self, scenario: &AnyScenario) -> bool {
        let mut checked = scenario.invariants.iter().filter(|it| self.checks(it.name));
        self.only.is_none() || checked.any(|it| it.kind() == InvariantKind::Quiescent)
    }

    /// Returns whether the campaign is over after these runs.
    pub(in crate::simulate) fn is_over(&self, totals: &CampaignState) -> bool {
        let failed = totals.failures > 0 && !self.keep_going;
        let elapsed = matches!(self.until, Until::Lasted(asked) if totals.elapsed() >= asked);
        failed || elapsed || totals.runs >= self.end() - self.first
    }
}

/// What a campaign found and covered.
///
/// In the counts of runs, a timed run and the runs that follow it are one run. They end at
/// their first failure.
#[derive(Clone, Debug)]
pub struct Simulation<P: Protocol = AnyProtocol> {
    /// The verdict that follows from [`evidence`](Self::evidence).
    pub verdict: Verdict,
    /// What the runs found, covered and left out.
    pub evidence: Evidence,
    /// The first failing run.
    pub failure: Option<Failure<P>>,
    /// The first failing run of each other kind, up to [`Campaign::keeps`] in all.
    pub others: Vec<Failure<P>>,
    /// The number of requested runs that were executed.
    pub runs: u64,
    /// The number of paced runs, and their share of the steps.
    pub paced: PacedRuns,
    /// The added tail runs, which `tally` and `digest` do not include.
    pub tail: TailRuns,
    /// The counts that only programs have.
    pub(crate) programs: ProgramCounts,
    pub(crate) fitted: Fitted,
    /// The number of runs that failed.
    pub failures: u64,
    /// The number of runs truncated at the step limit.
    pub cut_short: u64,
    /// The number of runs that ended at the scenario's state constraint.
    pub at_constraint: u64,
    /// How often the system was quiescent: no message was in flight to a live node.
    pub quiet: u64,
    /// Whether the system was ever quiescent after a delivery.
    pub came_to_rest: bool,
    /// The monitors that saw their subject in no run, as indices into the history invariants.
    pub unmoved: Vec<usize>,
    /// Notes on what may not have been tested, such as invariants that had nothing to check.
    pub untested: Vec<String>,
    /// The values that `untested` describes.
    pub(crate) notes: Vec<Note>,
    /// What the scenario declares, and no run has had.
    pub(crate) missed: Vec<Missed>,
    /// The first run that left recovery undecided.
    pub(crate) undecided: Option<UndecidedTrace>,
    /// The runs that ended at a known violation. No other field counts them as failed.
    pub(crate) known: Vec<KnownRun>,
    /// The first failure that did not replay.
    pub(crate) unreplayable: Option<UnreplayableRun>,
    /// Where shrinking may look for other failures.
    pub(crate) sequel: Option<Box<Sequel>>,
    /// How often convergence was checked.
    pub asked_to_settle: u64,
    /// The number of runs in which clients were almost never answered.
    pub unserved: u64,
    /// One such run, as an offset from the first run.
    pub(crate) one_unserved: Option<u64>,
    /// Counts of steps, messages and faults over the requested and the paced runs.
    pub tally: Tally,
    /// Each goal in the scenario's order, with the number of runs that reached it.
    pub goals: Vec<(&'static str, u64)>,
    /// For each marked line, the number of runs that executed it and the total count.
    pub marks: BTreeMap<String, (u64, u64)>,
    /// Client metrics of the requested runs.
    pub measures: Measures,
    /// The virtual time of the requested runs.
    pub lasted: Span,
    /// A fingerprint of everything that happened in the requested and the paced runs.
    pub digest: u64,
}

/// A run that failed.
#[derive(Clone, Debug)]
pub struct Failure<P: Protocol = AnyProtocol> {
    /// The campaign's seed.
    pub seed: u64,
    /// The run number; see [`RunId`](crate::simulate::RunId).
    pub run: u64,
    /// The run's plan.
    pub plan: Plan,
    /// The invariant that does not hold, and why.
    pub violation: Violation,
    /// The steps up to the violation. Empty if recording them was interrupted.
    pub trace: Vec<Step<P>>,
    /// Whether replaying the steps breaks the invariant.
    pub replays: bool,
    /// Whether the failure is a lack of progress: all steps replay and none violates an invariant,
    /// but the progress goal is not reached in time.
    pub stalls: bool,
    /// The number of failing runs of this kind in the campaign, including this one.
    pub alike: u64,
}

/// The settings of a campaign that only the engine's own callers have.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Extras<'a> {
    /// Violations that are added to the scenario's known ones.
    pub(crate) known: &'a [KnownViolation],
    /// A number of steps that ends a run before the scenario's limit does.
    pub(crate) max_steps: Option<u64>,
    /// If set, the first failure of programs is announced with its steps.
    pub(crate) preview: Option<Preview>,
    /// If set, the saved state has the steps of its failures.
    pub(crate) write_file: Option<WriteFile>,
}

/// Implements [`simulate_with`](crate::simulate::simulate_with).
pub(crate) fn simulate(
    scenario: &AnyScenario,
    campaign: &Campaign,
    sampler: Sampler,
    Extras { known, max_steps, preview, write_file }: Extras<'_>,
    observer: &mut dyn Observer,
) -> Result<Simulation, SimulateError> {
    let campaign = &campaign.numbered_for(sampler);
    let mut runner = Runner::new(scenario, campaign, sampler)?;
    runner.known.splice(..0, known);
    runner.write_file = write_file;
    runner.prepared.ends_storms = campaign.from.is_none();
    runner.prepared.max_steps = scenario.simulation.steps.min(max_steps.unwrap_or(u64::MAX));
    let mut totals = CampaignTotals::new(scenario);
    let mut kinds = FailureKinds::new(scenario, campaign.keeps);
    let mut stopped = None;
    if let Some(results) = &campaign.from
        && let Resumed::Interrupted(why) = totals
            .resume(results, &runner, &mut kinds, &observer.interrupt(Duration::ZERO))
            .map_err(SimulateError::CannotResume)?
    {
        stopped = Some(why);
    }
    // Failures are recorded as they are found: at a time limit it would be too late.
    let mut failures = Vec::new();
    let mut known = Vec::new();
    let mut undecided = None;
    let interrupt = observer.interrupt(grace_for(scenario));
    for kept in &kinds.kept {
        let entry = runner.entry_within(RunKey::decode(campaign.seed, kept.run), &interrupt);
        failures.push(record_failure(&runner, &entry, &kept.failure, &interrupt));
    }
    let on_round = &mut |round: Round, is_new_failure: bool| {
        if let Some(violation) = round.outcome.violation.filter(|_| is_new_failure) {
            failures.push(record_failure(&runner, &round.entry, &violation, &interrupt));
        }
        known.extend(round.known);
        undecided = undecided.take().or(round.undecided);
    };
    let mut announcement = Announcement::new(preview);
    let stopped = stopped
        .or_else(|| totals.run_batches(&runner, &mut kinds, on_round, &mut announcement, observer));
    if let Some((entry, violation)) = totals.later_failure.take() {
        totals.results.failures += 1;
        if kinds.record(&entry, &violation) {
            failures.push(record_failure(&runner, &entry, &violation, &interrupt));
        }
    }
    let abandoned = totals.abandoned.take();
    abandoned.iter().for_each(|round| round.count_in(&mut totals));
    let mut simulation = totals.finish(scenario, campaign, failures, &kinds, stopped);
    simulation.qualify(&runner, &interrupt);
    announcement.correct(&simulation, observer);
    if let Some(entry) = undecided.filter(|_| simulation.failure.is_none()) {
        simulation.undecided = runner.record_undecided(&entry, &interrupt);
    }
    if let Some(note) = abandoned.map(|round| round.describe()) {
        simulation.untested.insert(0, note.clone());
        simulation.notes.insert(0, Note::Other(note));
    }
    let sequel = Sequel::of(campaign, sampler).map(Box::new);
    Ok(Simulation { known, sequel, ..simulation })
}

impl Simulation {
    /// Adds how the runs have fitted the timers, and confirms the failures of programs.
    fn qualify(&mut self, runner: &Runner<'_>, interrupt: &Interrupt) {
        let scenario = runner.prepared.scenario;
        self.unreplayable = runner.unreplayable.get().cloned();
        self.fitted.is_scaled = runner.fitted.get().is_some_and(|fitted| fitted.is_scaled());
        if self.failure.is_none() {
            self.untested.extend(to_strings(&self.fitted.untested(scenario)));
            self.notes.extend(self.fitted.notes(scenario));
        }
        if scenario.runtime_kind().is_programs() {
            self.confirm(&runner.prepared, interrupt);
        }
    }

    /// Returns the notes, in which the lengths and timers of runs also cover an `other` campaign.
    pub(crate) fn notes_beside(&self, other: &Simulation, scenario: &AnyScenario) -> Vec<Note> {
        let (mut fitted, replaced) = (self.fitted.clone(), self.fitted.notes(scenario));
        fitted.merge(&other.fitted);
        let kept = self.notes.iter().filter(|note| !replaced.contains(note));
        kept.cloned().chain(fitted.notes(scenario)).collect()
    }
}

/// Implements [`run`](crate::simulate::run()).
pub(in crate::simulate) fn run(scenario: &AnyScenario, plan: &Plan, seed: u64) -> Outcome {
    let (result, _) = PreparedScenario::new(scenario).execute(
        plan,
        RunKey::decode(seed, 0),
        None,
        RecordLevel::Nothing,
        None,
    );
    result.outcome
}

/// Implements [`record`](crate::simulate::record).
pub(in crate::simulate) fn record(
    scenario: &AnyScenario,
    plan: &Plan,
    (seed, run): (u64, u64),
    only: Option<&str>,
) -> (Outcome, Vec<AnyStep>) {
    let (result, journal) = PreparedScenario::new(scenario).execute(
        plan,
        RunKey::decode(seed, run),
        only,
        RecordLevel::All,
        None,
    );
    (result.outcome, journal.steps)
}

/// Returns the plan that run number `run` of a campaign with `seed` samples. A paced run is
/// executed to record its faults.
pub fn plan_of<P: Protocol>(scenario: &Scenario<P>, seed: u64, run: u64) -> Plan {
    sampled_plan(&scenario.erased(), &PlanStrategy::of(scenario), RunKey::decode(seed, run))
}

impl CampaignTotals {
    /// Adds a round to the totals.
    fn add(&mut self, round: &Round) {
        let Round { outcome, unaccepted, first_digest, paced, tail, .. } = round;
        round.runs.iter().for_each(RunCost::log);
        if self.results.runs == 0 {
            self.first_digest = *first_digest;
        }
        let results = &mut self.results;
        if paced.runs > 0 {
            results.add_paced(*paced);
        }
        if tail.runs > 0 {
            results.add_tail(*tail);
        }
        if outcome.measures.is_starved() {
            results.unserved += 1;
            results.one_unserved.get_or_insert(results.runs);
        }
        results.runs += 1;
        results.failures += u64::from(outcome.violation.is_some());
        results.cut_short += u64::from(outcome.cut_short);
        results.recovery_undecided += u64::from(outcome.recovery_undecided);
        results.at_constraint += u64::from(outcome.at_constraint);
        results.quiet += outcome.quiet;
        results.came_to_rest |= outcome.came_to_rest;
        results.unmoved.retain(|monitor| outcome.unmoved.contains(monitor));
        results.asked_to_settle += outcome.asked_to_settle;
        results.tally.add(&outcome.tally);
        for ((_, runs), reached) in results.goals.iter_mut().zip(&outcome.goals) {
            *runs += u64::from(*reached);
        }
        for (mark, times) in &outcome.marks {
            let (runs, all) = results.marks.entry((*mark).to_string()).or_default();
            *runs += 1;
            *all += times;
        }
        let counts = &outcome.counts;
        results.counts.add_round(counts);
        self.unaccepted.intersect(unaccepted);
        results.measures.add(&outcome.measures);
        results.virtual_micros = (results.elapsed() + outcome.lasted).as_micros();
        self.digest = chain_digest(self.digest, outcome.digest);
    }

    /// Returns the evidence for a verdict: the first violation, and what the runs covered and
    /// omitted.
    pub(in crate::simulate) fn evidence(
        &self,
        scenario: &AnyScenario,
        campaign: &Campaign,
        violated: Option<&Violation>,
        stopped: Option<String>,
    ) -> Evidence {
        let results = &self.results;
        let seconds = results.virtual_micros / 1_000_000;
        let tail = match results.tail() {
            Some(TailRuns { runs: runs @ 1.., steps }) => {
                format!(", and {} with {}", pluralize(runs, "tail run"), pluralize(steps, "step"))
            }
            Some(_) | None => String::new(),
        };
        let extent = format!(
            "in {}{}{} (seed {}), {}, {}{tail}",
            results.paced().unwrap_or_default().describe_with(campaign.first, results.runs),
            campaign.plans.in_words().map_or(String::new(), |plans| format!(" {plans}")),
            if campaign.twice { ", each executed twice" } else { "" },
            campaign.seed,
            pluralize(results.tally.steps, "step"),
            pluralize(seconds, "virtual second")
        );
        let caveats = to_strings(&caveats(scenario, CheckedBy::Simulation));
        let covered = [vec![extent], caveats].concat().join("; ");

        let only = campaign.only.as_deref();
        let checks_progress =
            scenario.simulation.progress.iter().any(|goal| campaign.checks(goal.name));
        let mut omitted: Vec<Omission> = stopped.map(Omission::Stopped).into_iter().collect();
        if results.cut_short > 0 {
            let steps = scenario.simulation.steps;
            omitted.push(Omission::TruncatedRuns { runs: results.cut_short, steps });
        }
        if self.has_only_known(campaign.first) {
            omitted.push(Omission::Unchecked("every run ended at a known violation".to_string()));
        }
        omitted.extend(not_injected(scenario, &campaign.plans));
        omitted.extend(scenario.missing_schedules(false));
        let may_lose = scenario.allows_loss() || results.tally.lost + results.tally.cut > 0;
        omitted.extend(scenario.impossible_loss(only).filter(|_| !may_lose));
        let down = match &campaign.plans {
            Plans::Given(plan) => plan.lost_nodes(),
            Plans::Drawn | Plans::Preset(_) => Vec::new(),
        };
        omitted.extend(scenario.impossible_cuts(only, &down));
        omitted.extend(results.counts.omission(&campaign.plans));
        if let Some(goal) = &scenario.simulation.progress
            && checks_progress
            && results.at_constraint > 0
        {
            let goal = goal.name.to_string();
            omitted.push(Omission::ConstrainedRuns { runs: results.at_constraint, goal });
        }
        if let Some(goal) = &scenario.simulation.progress
            && let Some(why) = results.counts.undecided_progress()
        {
            omitted.push(Omission::Recovery { invariant: goal.name.to_string(), why });
        }
        // Files of earlier releases do not count these runs as undecided.
        let unchecked =
            results.runs.saturating_sub(results.failures).saturating_sub(results.asked_to_settle);
        if results.cut_short + results.at_constraint == 0
            && RecoveryCheck::new(scenario, campaign.only.as_deref()) == RecoveryCheck::Due
            && let Some(omission) = unconverged(scenario, unchecked)
        {
            omitted.push(omission);
        } else if results.recovery_undecided > 0 {
            let is_constrained = results.at_constraint > 0;
            let recovers = scenario.invariants.iter().filter(|invariant| {
                invariant.kind() == InvariantKind::Recovers
                    || invariant.kind() == InvariantKind::Converges
                        && (is_constrained || unchecked > 0)
            });
            let invariant =
                recovers.map(|invariant| invariant.name).collect::<Vec<_>>().join("` or `");
            let mut why = format!(
                "{} had not recovered at the limit (RecoveryConfig::timeouts for each node)",
                pluralize(results.recovery_undecided, "run")
            );
            if scenario.invariants.iter().any(|invariant| invariant.is_stability()) {
                why.push_str(
                    ", or had not become stable in ten times the time for which it is sampled",
                );
            }
            if is_constrained {
                why.push_str("; or a run left the state constraint before it could be checked");
            }
            omitted.push(Omission::Recovery { invariant, why });
        }
        omitted.extend(left_to_search(scenario, only));

        let missed = self.missed(scenario, campaign);
        let unreached = to_strings(&scenario.decisive(&missed, Seen::Sample, only));
        Evidence { violation: violated.cloned(), omitted, unreached, covered }
    }
}

/// Returns the properties that a run checks in full. Of a refinement with fairness, it checks only
/// the safety part.
pub(crate) fn sampled_properties(scenario: &AnyScenario) -> Vec<&'static str> {
    let (mut names, temporal) = (scenario.property_names(), scenario.temporal_names(None));
    names.retain(|name| !temporal.contains(name));
    names
}

/// Returns the omissions of the temporal property `only`, or of all.
pub(crate) fn left_to_search(scenario: &AnyScenario, only: Option<&str>) -> Vec<Omission> {
    let temporal = scenario.invariants.iter().filter(|invariant| {
        invariant.kind() == InvariantKind::Temporal
            && only.is_none_or(|only| only == invariant.name)
    });
    let why = "a simulation cannot check it; use exploration";
    temporal.map(|invariant| Omission::liveness(invariant.name, why)).collect()
}

impl<P: Protocol> Failure<P> {
    fn map_steps<Q: Protocol>(self, convert: ConvertSteps<P, Q>) -> Failure<Q> {
        Failure {
            seed: self.seed,
            run: self.run,
            plan: self.plan,
            violation: self.violation,
            trace: convert(&self.trace),
            replays: self.replays,
            stalls: self.stalls,
            alike: self.alike,
        }
    }
}

impl<P: Protocol> Simulation<P> {
    /// Converts the steps to another protocol type.
    pub(crate) fn map_steps<Q: Protocol>(self, convert: ConvertSteps<P, Q>) -> Simulation<Q> {
        Simulation {
            verdict: self.verdict,
            evidence: self.evidence,
            failure: self.failure.map(|failure| failure.map_steps(convert)),
            others: self.others.into_iter().map(|failure| failure.map_steps(convert)).collect(),
            runs: self.runs,
            paced: self.paced,
            tail: self.tail,
            programs: self.programs,
            fitted: self.fitted,
            failures: self.failures,
            cut_short: self.cut_short,
            at_constraint: self.at_constraint,
            quiet: self.quiet,
            came_to_rest: self.came_to_rest,
            unmoved: self.unmoved,
            untested: self.untested,
            notes: self.notes,
            missed: self.missed,
            undecided: self.undecided,
            known: self.known,
            unreplayable: self.unreplayable,
            sequel: self.sequel,
            asked_to_settle: self.asked_to_settle,
            unserved: self.unserved,
            one_unserved: self.one_unserved,
            tally: self.tally,
            goals: self.goals,
            marks: self.marks,
            measures: self.measures,
            lasted: self.lasted,
            digest: self.digest,
        }
    }
}
