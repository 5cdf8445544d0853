//! A campaign: many runs in parallel, with the same result for any number of threads.
//!
//! - `choosing` is the main loop, and `guide` adds coverage guidance.
//! - `totals` holds the results and saved state, and `kinds` groups failures.
//! - `shards` divides a campaign among machines.
//! - `rerun` is a saved run, and `twice` checks determinism.

pub(crate) mod choosing;
pub(crate) mod guide;
pub(crate) mod kinds;
pub(crate) mod rerun;
pub(crate) mod shards;
pub(crate) mod totals;
mod twice;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::lists::SharedSort;
use crate::observer::{GRACE, Observer};
use crate::protocol::Protocol;
use crate::protocol::step::Step;
use crate::protocol::time::Span;
use crate::random::{Purpose, stream};
use crate::scenario::Scenario;
use crate::scenario::invariant::{DETERMINISTIC, InvariantKind, NO_PANIC, Violation};
use crate::simulate::campaign::choosing::{Choosing, Unguided};
use crate::simulate::campaign::guide::{Guidance, Guided};
use crate::simulate::campaign::kinds::Kinds;
use crate::simulate::campaign::totals::{Books, CampaignTotals, chained};
use crate::simulate::campaign::twice::twice;
use crate::simulate::plan::Plan;
use crate::simulate::plan::injectable::not_injected;
use crate::simulate::plan::preset::Plans;
use crate::simulate::plan::strategy::Storms;
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::measures::Measures;
use crate::simulate::run::outcome::{Outcome, Tally};
use crate::simulate::run::recovery_check::{RecoveryCheck, unconverged};
use crate::system::refinement::{CheckedBy, qualify_refinements};
use crate::system::replay::{Replay, follow_all, replay, unwatched};
use crate::system::untyped::numbered_cluster::{Listener, RecordLevel};
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep, ConvertSteps};
use crate::verdict::{Evidence, Omission, Verdict};
use crate::words::many;

/// The settings of a campaign: a series of simulated runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Campaign {
    /// The number of runs, if `until` is [`Until::Runs`].
    pub runs: u64,
    /// When the campaign ends.
    pub until: Until,
    /// The random seed.
    pub seed: u64,
    /// The number of the first run.
    pub first: u64,
    /// The number of threads. It does not affect the result.
    pub threads: usize,
    /// Whether to continue after a failing run, to count all failures.
    pub keep_going: bool,
    /// How many kinds of failure to keep the first run of. At least one is kept.
    pub keeps: usize,
    /// If set, the only invariant that is checked. A panic in a handler is still a failure.
    pub only: Option<String>,
    /// Whether to execute every run twice and report any difference as a violation of determinism.
    /// Otherwise only failing runs are repeated.
    pub twice: bool,
    /// Where the runs' plans come from.
    pub plans: Plans,
    /// The saved state to resume from. Its runs are not executed again. A guided campaign resumes
    /// from its corpus instead.
    pub from: Option<Box<Books>>,
    /// The settings for coverage guidance, if it is enabled.
    pub guided: Option<Guidance>,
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
            guided: None,
        }
    }

    /// Validates the campaign against the scenario, and prepares what its runs share.
    fn prepare<'a>(
        &self,
        scenario: &'a AnyScenario,
    ) -> Result<(PreparedScenario<'a>, Storms), String> {
        scenario.validate()?;
        self.only.as_deref().map_or(Ok(()), |only| scenario.promised(only))?;
        let storms = Storms::of(scenario).under(&self.plans, scenario)?;
        Ok((PreparedScenario::of(scenario), storms))
    }

    /// Returns one past the last run number, or `u64::MAX` if that is not known in advance.
    pub(in crate::simulate) fn end(&self) -> u64 {
        match self.until {
            Until::Runs => self.first.saturating_add(self.runs),
            Until::Lasted(_) | Until::Enough => u64::MAX,
        }
    }

    /// Returns whether the campaign is over after these runs.
    pub(in crate::simulate) fn is_over(&self, totals: &Books) -> bool {
        let failed = totals.failures > 0 && !self.keep_going;
        let lasted = matches!(self.until, Until::Lasted(asked) if totals.lasted() >= asked);
        failed || lasted || totals.runs >= self.end() - self.first
    }
}

/// What a campaign found and covered.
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
    /// The number of runs executed.
    pub runs: u64,
    /// The number of runs that failed.
    pub failures: u64,
    /// The number of runs truncated at the step limit.
    pub cut_short: u64,
    /// The number of runs that ended at the scenario's state constraint.
    pub at_boundary: u64,
    /// How often the system was quiescent: no message was in flight to a live node.
    pub quiet: u64,
    /// Whether the system was ever quiescent after a delivery.
    pub came_to_rest: bool,
    /// The monitors whose state never changed in any run, as indices into the history invariants.
    pub unmoved: Vec<usize>,
    /// Notes on what may not have been tested, such as invariants that had nothing to check.
    pub untested: Vec<String>,
    /// How often convergence was checked.
    pub asked_to_settle: u64,
    /// The number of runs in which clients were almost never answered.
    pub unserved: u64,
    /// One such run, as an offset from the first run.
    pub(crate) one_unserved: Option<u64>,
    /// Counts of steps, messages and faults over all runs.
    pub tally: Tally,
    /// Each goal in the scenario's order, with the number of runs that reached it.
    pub goals: Vec<(&'static str, u64)>,
    /// For each marked line, the number of runs that executed it and the total count.
    pub marks: BTreeMap<String, (u64, u64)>,
    /// Client metrics over all runs.
    pub measures: Measures,
    /// Virtual time, over all runs.
    pub lasted: Span,
    /// A fingerprint of everything that happened in all runs.
    pub digest: u64,
    /// Statistics of the guidance, if the campaign was guided.
    pub guided: Option<Guided>,
}

/// A run that failed.
#[derive(Clone, Debug)]
pub struct Failure<P: Protocol = AnyProtocol> {
    /// The campaign's seed.
    pub seed: u64,
    /// The run number.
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

/// The number of runs distributed to the threads at a time.
pub(in crate::simulate) const BATCH: u64 = 32;

/// The inputs of a run: its plan, and the seed and number of its random streams.
#[derive(Clone)]
pub(in crate::simulate) struct Planned {
    pub(in crate::simulate) seed: u64,
    pub(in crate::simulate) run: u64,
    pub(in crate::simulate) plan: Plan,
}

/// Where the runs of a campaign come from.
pub(in crate::simulate) trait Source: Sync {
    /// Returns the inputs of run `run`.
    fn planned(&self, campaign: &Campaign, run: u64) -> Planned;
}

impl Source for Storms {
    fn planned(&self, campaign: &Campaign, run: u64) -> Planned {
        let plan = self.sample(&mut stream(campaign.seed, run, Purpose::Plan));
        Planned { seed: campaign.seed, run, plan }
    }
}

impl<S: Source> Source for &S {
    fn planned(&self, campaign: &Campaign, run: u64) -> Planned {
        (*self).planned(campaign, run)
    }
}

/// Implements [`simulate`](crate::simulate::simulate).
pub(in crate::simulate) fn simulate(
    scenario: &AnyScenario,
    campaign: &Campaign,
    observer: &mut dyn Observer,
) -> Result<Simulation, String> {
    if let Some(results) = campaign.from.as_deref()
        && !scenario.names_kinds()
        && !results.as_allowed
        && !matches!(campaign.plans, Plans::Given(_))
    {
        return report_legacy_campaign(scenario, (campaign, results), observer);
    }
    let (ready, storms) = campaign.prepare(scenario)?;
    if let Some(guidance) = &campaign.guided {
        return Ok(guide::simulate(&ready, &storms, campaign, guidance, observer));
    }
    let mut totals = CampaignTotals::none(scenario, campaign);
    let mut kinds = Kinds::none(scenario, campaign.keeps);
    let mut stopped = None;
    if let Some(results) = &campaign.from {
        let interrupt = observer.interrupt(Duration::ZERO);
        stopped = totals.resume(results, (&ready, &storms), campaign, &mut kinds, &interrupt)?;
    }
    // Failures are recorded as they are found: at a time limit it would be too late.
    let (mut failures, interrupt) = (Vec::new(), observer.interrupt(GRACE));
    let on_failure = &mut |run, violation: &Violation| {
        failures.push(record_failure(&ready, &storms, campaign, (run, violation), &interrupt));
    };
    kinds.kept.iter().for_each(|kept| on_failure(kept.run, &kept.violation()));
    if stopped.is_none() {
        let (first, on_digest) = (campaign.first, &mut |_| {});
        let mut unguided = Unguided { storms: &storms, first, on_digest, on_failure };
        stopped = totals.make(&ready, campaign, &mut unguided, &mut kinds, observer);
    }
    Ok(totals.close(scenario, campaign, failures, &kinds, stopped))
}

/// Reports a campaign saved by an older release, which sampled every basic fault kind if the
/// scenario named none. It cannot be extended, because new runs would sample differently.
fn report_legacy_campaign(
    scenario: &AnyScenario,
    (campaign, results): (&Campaign, &Books),
    observer: &mut dyn Observer,
) -> Result<Simulation, String> {
    if !(campaign.is_over(results) || campaign.until == Until::Enough && observer.enough()) {
        return Err(format!(
            "its {} sampled every kind of fault, but new runs sample only what the scenario \
             allows ({}): request no more runs than it has, or name another file",
            many(results.runs, "run"),
            scenario.storm_kinds().in_words()
        ));
    }
    let mut then = scenario.clone();
    then.storm.named = true;
    simulate(&then, campaign, observer)
}

/// Implements [`run`](crate::simulate::run()).
pub(in crate::simulate) fn run(scenario: &AnyScenario, plan: &Plan, seed: u64) -> Outcome {
    PreparedScenario::of(scenario).run(plan, (seed, 0), None)
}

/// Implements [`record`](crate::simulate::record).
pub(in crate::simulate) fn record(
    scenario: &AnyScenario,
    plan: &Plan,
    (seed, run): (u64, u64),
    only: Option<&str>,
) -> (Outcome, Vec<AnyStep>) {
    let (outcome, journal) =
        PreparedScenario::of(scenario).recorded(plan, (seed, run), only, RecordLevel::All, None);
    (outcome, journal.steps)
}

/// Returns the plan that run number `run` of a campaign with `seed` samples.
pub fn plan_of<P: Protocol>(scenario: &Scenario<P>, seed: u64, run: u64) -> Plan {
    Storms::of(scenario).sample(&mut stream(seed, run, Purpose::Plan))
}

/// Executes run number `run`.
pub(in crate::simulate) fn one(
    ready: &PreparedScenario<'_>,
    source: &impl Source,
    campaign: &Campaign,
    run: u64,
    listener: Option<&mut dyn Listener>,
) -> (Planned, Outcome) {
    let planned = source.planned(campaign, run);
    let (streams, only) = ((planned.seed, planned.run), campaign.only.as_deref());
    let (outcome, _) = ready.recorded(&planned.plan, streams, only, RecordLevel::Nothing, listener);
    (planned, outcome)
}

/// A run's number, its outcome, and what its listener collected.
type FinishedRun<H> = (u64, Outcome, H);

/// Executes the runs `first..first + many` in parallel and returns them in order. Runs after a
/// failure that ends the campaign may be omitted.
///
/// If a run is interrupted, returns only the runs before it, and the reason. The result is
/// therefore always a prefix of the uninterrupted result.
pub(in crate::simulate) fn run_batch<C: Choosing>(
    ready: &PreparedScenario<'_>,
    source: &C::Source,
    campaign: &Campaign,
    (first, many): (u64, u64),
    interrupt: &Interrupt,
) -> (Vec<FinishedRun<C::Observed>>, Option<String>) {
    let taken = AtomicUsize::new(0);
    let end = AtomicU64::new(first + many);
    let work = || {
        let mut done = Vec::new();
        loop {
            let run = first + taken.fetch_add(1, Ordering::Relaxed) as u64;
            if run >= end.load(Ordering::Relaxed) {
                return done;
            }
            let mut heard = C::begins(ready.scenario.nodes);
            let outcome = interrupt.run(|| match campaign.twice {
                true => twice(ready, source, campaign, run, C::listener(&mut heard)),
                false => one(ready, source, campaign, run, C::listener(&mut heard)).1,
            });
            let ends = |outcome: &Outcome| outcome.violation.is_some() && !campaign.keep_going;
            if outcome.as_ref().map_or(true, ends) {
                end.fetch_min(run + 1, Ordering::Relaxed);
            }
            done.push((run, outcome, heard));
        }
    };
    let mut outcomes: Vec<(u64, Result<Outcome, String>, C::Observed)> = if campaign.threads <= 1 {
        work()
    } else {
        thread::scope(|scope| {
            let threads: Vec<_> = (0..campaign.threads).map(|_| scope.spawn(work)).collect();
            threads.into_iter().flat_map(|thread| thread.join().expect("a run")).collect()
        })
    };
    outcomes.shared_sort_by_key(|(run, ..)| *run);
    let mut finished = Vec::new();
    for (run, outcome, heard) in outcomes {
        match outcome {
            Ok(outcome) => finished.push((run, outcome, heard)),
            Err(why) => return (finished, Some(why)),
        }
    }
    (finished, None)
}

/// Repeats a failing run to record its steps. If that is interrupted, the failure has no steps, and
/// its seed and number are the witness.
pub(in crate::simulate) fn record_failure(
    ready: &PreparedScenario<'_>,
    source: &impl Source,
    campaign: &Campaign,
    (run, failed): (u64, &Violation),
    interrupt: &Interrupt,
) -> Failure {
    let planned = source.planned(campaign, run);
    interrupt.run(|| recorded(ready, planned.clone(), campaign, failed)).unwrap_or_else(|_| {
        let (Planned { seed, run, plan }, violation) = (planned, failed.clone());
        let (trace, replays, stalls) = (Vec::new(), false, false);
        Failure { seed, run, plan, violation, trace, replays, stalls, alike: 1 }
    })
}

/// Repeats a failing run to record it, and confirms the trace by a strict replay.
fn recorded(
    ready: &PreparedScenario<'_>,
    Planned { seed, run, plan }: Planned,
    campaign: &Campaign,
    failed: &Violation,
) -> Failure {
    let scenario = ready.scenario;
    let (outcome, journal) =
        ready.recorded(&plan, (seed, run), campaign.only.as_deref(), RecordLevel::All, None);
    let mut trace = journal.steps;
    let not_same = |reason: String| Violation { invariant: DETERMINISTIC.to_string(), reason };
    let (mut replays, mut stalls) = (false, false);
    let mut violation = match outcome.violation {
        _ if failed.invariant == DETERMINISTIC => failed.clone(),
        None => not_same(format!(
            "run {run} of seed {seed} broke `{}` ({}), and not when it was made again",
            failed.invariant, failed.reason
        )),
        Some(violation) if scenario.progress_named(&violation.invariant).is_some() => {
            // No step violates anything and the trace may be long, so replay it without invariants.
            match follow_all(&unwatched(scenario), &trace) {
                Ok(there) if there.panicked.is_none() => {
                    stalls = true;
                    violation
                }
                Ok(_) => not_same(format!(
                    "run {run} of seed {seed} makes no progress, and a handler panics when it is \
                     replayed"
                )),
                Err(why) => not_same(format!(
                    "run {run} of seed {seed} makes no progress, and a step of it cannot happen when \
                     it is replayed: {why}"
                )),
            }
        }
        Some(Violation { invariant, reason }) => {
            let broke = format!("run {run} of seed {seed} broke `{invariant}` ({reason})");
            let violation = Violation { invariant, reason };
            match replay(&sought(scenario, &violation), &trace, Some(&violation.invariant)) {
                // A replay checks after every clock tick, and may find the violation earlier.
                Replay::Breaks { steps, violation } => {
                    trace.truncate(steps);
                    replays = true;
                    violation
                }
                Replay::RanToEnd => not_same(format!("{broke}, and its replay does not")),
                Replay::WentAnotherWay(detour) => not_same(format!(
                    "{broke}, and when it is replayed, step {} ({}) cannot happen: {}",
                    detour.at + 1,
                    detour.step,
                    detour.why
                )),
            }
        }
    };
    if violation.invariant == DETERMINISTIC {
        // This replay calls each handler twice, and so finds the first nondeterministic one.
        match replay(&unwatched(scenario), &trace, Some(DETERMINISTIC)) {
            Replay::Breaks { steps, violation: found } if found.invariant == DETERMINISTIC => {
                trace.truncate(steps);
                replays = true;
                violation.reason = format!("{}; {}", violation.reason, found.reason);
            }
            _ => violation.reason.push_str(": a handler depends on something beside its arguments"),
        }
    }
    Failure { seed, run, plan, violation, trace, replays, stalls, alike: 1 }
}

/// Returns the scenario in which to replay a violation. Unlike a run, a replay evaluates goals that
/// were already reached. They are removed so that they cannot cause an unrelated panic.
fn sought<'a>(scenario: &'a AnyScenario, violation: &Violation) -> Cow<'a, AnyScenario> {
    match violation.invariant == NO_PANIC {
        true => Cow::Borrowed(scenario),
        false => Cow::Owned(AnyScenario { goals: Vec::new(), ..scenario.clone() }),
    }
}

impl CampaignTotals {
    /// Adds a run to the totals.
    pub(in crate::simulate) fn add(&mut self, outcome: &Outcome) {
        if self.results.runs == 0 {
            self.first_digest = self.stamped(outcome.digest);
        }
        let results = &mut self.results;
        if outcome.measures.is_hardly_served() {
            results.unserved += 1;
            results.one_unserved.get_or_insert(results.runs);
        }
        results.runs += 1;
        results.failures += u64::from(outcome.violation.is_some());
        results.cut_short += u64::from(outcome.cut_short);
        results.recovery_undecided += u64::from(outcome.recovery_undecided);
        results.at_boundary += u64::from(outcome.at_boundary);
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
        results.measures.add(&outcome.measures);
        results.virtual_micros = (results.lasted() + outcome.lasted).as_micros();
        self.digest = chained(self.digest, outcome.digest);
    }

    /// Returns the evidence for a verdict: the first violation, and what the runs covered and
    /// omitted.
    pub(in crate::simulate) fn judge(
        &self,
        scenario: &AnyScenario,
        campaign: &Campaign,
        broken: Option<&Violation>,
        stopped: Option<String>,
    ) -> Evidence {
        let results = &self.results;
        let seconds = results.virtual_micros / 1_000_000;
        let covered = format!(
            "in {}{}{} (seed {}), {}, {}",
            many(results.runs, "run"),
            campaign.plans.in_words().map_or(String::new(), |plans| format!(" {plans}")),
            match (campaign.guided.is_some(), campaign.twice) {
                (true, true) => ", guided, each executed twice",
                (true, false) => ", guided",
                (false, true) => ", each executed twice",
                (false, false) => "",
            },
            campaign.seed,
            many(results.tally.steps, "step"),
            many(seconds, "virtual second")
        );
        let missing = results.goals.iter().filter(|(_, runs)| *runs == 0);
        let mut missing: Vec<String> = missing.map(|(name, _)| name.clone()).collect();
        for invariant in &scenario.invariants {
            let seen = match invariant.kind() {
                InvariantKind::Quiescent => results.quiet,
                InvariantKind::Converges | InvariantKind::Recovers => results.asked_to_settle,
                _ => continue,
            };
            if seen == 0 {
                missing.push(format!("a quiescent state, where `{}` is checked", invariant.name));
            }
        }
        if results.runs == 0 {
            missing.push("a single run".to_string());
        }
        let mut omitted: Vec<Omission> = stopped.map(Omission::Stopped).into_iter().collect();
        if results.cut_short > 0 {
            let (runs, steps) = (results.cut_short, scenario.storm.steps);
            omitted.push(Omission::TruncatedRuns { runs, steps });
        }
        omitted.extend(not_injected(scenario, &campaign.plans));
        let is_asked = |name: &str| campaign.only.as_ref().is_none_or(|only| only == name);
        if let Some(goal) = &scenario.storm.progress
            && is_asked(goal.name)
            && results.at_boundary > 0
        {
            let (runs, goal) = (results.at_boundary, goal.name.to_string());
            omitted.push(Omission::ConstrainedRuns { runs, goal });
        }
        if results.recovery_undecided > 0 {
            let is_constrained = results.at_boundary > 0;
            let recovers = scenario.invariants.iter().filter(|it| {
                it.kind() == InvariantKind::Recovers
                    || it.kind() == InvariantKind::Converges && is_constrained
            });
            let invariant = recovers.map(|it| it.name).collect::<Vec<_>>().join("` or `");
            let mut why = format!(
                "after {}, a sampled schedule had not recovered at its limit (Calm::timeouts for \
                 each node); if terms or counters grow for ever, name them in Protocol::terms_in_state",
                many(results.recovery_undecided, "run")
            );
            if is_constrained {
                why.push_str("; or a run left the state constraint before it could be checked");
            }
            omitted.push(Omission::Recovery { invariant, why });
        } else if results.cut_short == 0
            && RecoveryCheck::of(scenario, campaign.only.as_deref()) == RecoveryCheck::Due
        {
            let unchecked =
                (results.runs - results.failures).saturating_sub(results.asked_to_settle);
            omitted.extend(unconverged(scenario, unchecked));
        }
        for invariant in &scenario.invariants {
            if is_asked(invariant.name) && invariant.kind() == InvariantKind::Temporal {
                let why = "a simulation cannot check it; use exploration";
                omitted.push(Omission::liveness(invariant.name, why));
            }
        }
        let violation = broken.cloned();
        let mut evidence = Evidence { violation, omitted, unreached: missing, covered };
        qualify_refinements(scenario, (CheckedBy::Simulation, &results.unmoved), &mut evidence);
        evidence
    }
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
            failures: self.failures,
            cut_short: self.cut_short,
            at_boundary: self.at_boundary,
            quiet: self.quiet,
            came_to_rest: self.came_to_rest,
            unmoved: self.unmoved,
            untested: self.untested,
            asked_to_settle: self.asked_to_settle,
            unserved: self.unserved,
            one_unserved: self.one_unserved,
            tally: self.tally,
            goals: self.goals,
            marks: self.marks,
            measures: self.measures,
            lasted: self.lasted,
            digest: self.digest,
            guided: self.guided,
        }
    }
}
