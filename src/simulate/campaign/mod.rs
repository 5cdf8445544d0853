//! Many runs, on all cores, with the same result for any number of threads.
//!
//! - `choosing` is how runs are chosen, and the loop that makes them; `guide` chooses by what earlier
//!   ones showed;
//! - `books` are what a campaign came to, to go on from; `kinds` says which failures are alike;
//! - `shards` divides a campaign among machines;
//! - `rerun` is a run that is kept to be made again; `twice` makes each run twice, and compares them.

pub(crate) mod books;
pub(crate) mod choosing;
pub(crate) mod guide;
pub(crate) mod kinds;
pub(crate) mod rerun;
pub(crate) mod shards;
mod twice;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::{GRACE, Observer};
use crate::protocol::Protocol;
use crate::protocol::step::Step;
use crate::protocol::time::Span;
use crate::random::{Purpose, stream};
use crate::scenario::Scenario;
use crate::scenario::invariant::{DETERMINISTIC, NO_PANIC, Violation};
use crate::simulate::campaign::books::{Books, SoFar, chained};
use crate::simulate::campaign::choosing::{Blindly, Choosing};
use crate::simulate::campaign::guide::{Guidance, Guided};
use crate::simulate::campaign::kinds::Kinds;
use crate::simulate::campaign::twice::twice;
use crate::simulate::plan::Plan;
use crate::simulate::plan::preset::Plans;
use crate::simulate::plan::strategy::Storms;
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::measures::Measures;
use crate::simulate::run::outcome::{Outcome, Tally};
use crate::system::replay::{Replay, follow_all, replay, unwatched};
use crate::system::untyped::numbered_cluster::{Listener, RecordLevel};
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep, ConvertSteps};
use crate::verdict::{Evidence, Omission, Verdict};
use crate::words::many;

/// Which runs to make.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Campaign {
    /// How many, if `until` says so.
    pub runs: u64,
    /// What ends it.
    pub until: Until,
    /// The seed they all draw from.
    pub seed: u64,
    /// The number of the first.
    pub first: u64,
    /// How many threads share the work; it changes nothing but the time.
    pub threads: usize,
    /// Go on after a failing run, to count how many there are.
    pub keep_going: bool,
    /// How many different failures are kept, each by its first run; at least one is.
    pub keeps: usize,
    /// Look for violations of this invariant only. A handler that panics ends it all the same.
    pub only: Option<String>,
    /// Make every run twice and compare them: where they differ, a handler depends on something
    /// beside its arguments, and that is a violation. Without it only failing runs are made again.
    pub twice: bool,
    /// Where the runs' plans come from.
    pub plans: Plans,
    /// The books of an earlier part of the same campaign, to go on from: its runs are not made again.
    /// A guided campaign has none, for its corpus is what it goes on from.
    pub from: Option<Box<Books>>,
    /// Whether and how runs are made from earlier ones that showed something rare.
    pub guided: Option<Guidance>,
}

/// What ends a campaign, if no failure does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Until {
    /// It has made as many runs as asked.
    Runs,
    /// Its runs have lasted that long in virtual time, all together: it ends with the first run, in
    /// order, at which they have.
    Lasted(Span),
    /// Its observer has enough ([`Observer::enough`]).
    Enough,
}

impl Campaign {
    /// That many runs from that seed, on one thread, to the first failure.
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

    /// Checks that it fits the scenario, and prepares what all its runs share.
    fn prepare<'a>(
        &self,
        scenario: &'a AnyScenario,
    ) -> Result<(PreparedScenario<'a>, Storms), String> {
        scenario.validate()?;
        self.only.as_deref().map_or(Ok(()), |only| scenario.promised(only))?;
        let storms = Storms::of(scenario).under(&self.plans, scenario)?;
        Ok((PreparedScenario::of(scenario), storms))
    }

    /// The number behind that of its last run, if that is known beforehand.
    pub(in crate::simulate) fn end(&self) -> u64 {
        match self.until {
            Until::Runs => self.first.saturating_add(self.runs),
            Until::Lasted(_) | Until::Enough => u64::MAX,
        }
    }

    /// Whether a campaign that has come so far is over by itself.
    pub(in crate::simulate) fn is_over(&self, so_far: &Books) -> bool {
        let failed = so_far.failures > 0 && !self.keep_going;
        let lasted = matches!(self.until, Until::Lasted(asked) if so_far.lasted() >= asked);
        failed || lasted || so_far.runs >= self.end() - self.first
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
    /// The first failing run of each other kind, as many as are kept.
    pub others: Vec<Failure<P>>,
    /// How many runs were made.
    pub runs: u64,
    /// How many of them failed.
    pub failures: u64,
    /// How many took so many steps that they were cut short.
    pub cut_short: u64,
    /// How many ended at the scenario's boundary.
    pub at_boundary: u64,
    /// How often nothing was on its way to a live node, over all runs.
    pub quiet: u64,
    /// Whether that was ever so after a message had arrived.
    pub came_to_rest: bool,
    /// The monitors that noted nothing in any run, by their places among the history invariants.
    pub unmoved: Vec<usize>,
    /// What may not have been put to the test, in words: invariants that seem to have had nothing to
    /// look at.
    pub untested: Vec<String>,
    /// How often it was asked whether the protocol settles, over all runs.
    pub asked_to_settle: u64,
    /// In how many runs clients were hardly ever answered.
    pub unserved: u64,
    /// One of these runs, by how many came before it.
    pub(crate) one_unserved: Option<u64>,
    /// How often each kind of thing happened, over all runs.
    pub tally: Tally,
    /// Each goal in the scenario's order, with the number of runs that reached it.
    pub goals: Vec<(&'static str, u64)>,
    /// Each marked line: in how many runs it ran, and how often in all.
    pub marks: BTreeMap<String, (u64, u64)>,
    /// What clients saw, over all runs.
    pub measures: Measures,
    /// Virtual time, over all runs.
    pub lasted: Span,
    /// A fingerprint of everything that happened in all runs.
    pub digest: u64,
    /// What guidance did, in a guided campaign.
    pub guided: Option<Guided>,
}

/// A run that failed.
#[derive(Clone, Debug)]
pub struct Failure<P: Protocol = AnyProtocol> {
    /// The seed of its campaign.
    pub seed: u64,
    /// Its number in it.
    pub run: u64,
    /// What it drew.
    pub plan: Plan,
    /// The invariant that does not hold, and why.
    pub violation: Violation,
    /// Every step up to there, as `World` takes them. Empty if recording them was interrupted.
    pub trace: Vec<Step<P>>,
    /// Whether replaying the steps breaks the invariant.
    pub replays: bool,
    /// Whether it is the run as a whole that fails: all its steps replay, none breaks anything, and
    /// no progress is made in time.
    pub stalls: bool,
    /// How many failing runs of the campaign are of its kind, itself among them.
    pub alike: u64,
}

/// How many runs are shared out at a time. The result of a campaign does not depend on it.
pub(in crate::simulate) const BATCH: u64 = 32;

/// What a run is made of: its plan, and the seed and number that all else is drawn from.
#[derive(Clone)]
pub(in crate::simulate) struct Planned {
    pub(in crate::simulate) seed: u64,
    pub(in crate::simulate) run: u64,
    pub(in crate::simulate) plan: Plan,
}

/// Where the runs of a campaign come from.
pub(in crate::simulate) trait Source: Sync {
    /// What the run with that number is made of.
    fn planned(&self, campaign: &Campaign, run: u64) -> Planned;
}

impl Source for Storms {
    fn planned(&self, campaign: &Campaign, run: u64) -> Planned {
        let plan = self.draw(&mut stream(campaign.seed, run, Purpose::Plan));
        Planned { seed: campaign.seed, run, plan }
    }
}

impl<S: Source> Source for &S {
    fn planned(&self, campaign: &Campaign, run: u64) -> Planned {
        (*self).planned(campaign, run)
    }
}

/// Makes many runs of a scenario; see [`simulate`](crate::simulate::simulate).
pub(in crate::simulate) fn simulate(
    scenario: &AnyScenario,
    campaign: &Campaign,
    observer: &mut dyn Observer,
) -> Result<Simulation, String> {
    if let Some(books) = campaign.from.as_deref()
        && !scenario.names_kinds()
        && !books.as_allowed
        && !matches!(campaign.plans, Plans::Given(_))
    {
        return look_back(scenario, (campaign, books), observer);
    }
    let (ready, storms) = campaign.prepare(scenario)?;
    if let Some(guidance) = &campaign.guided {
        return Ok(guide::simulate(&ready, &storms, campaign, guidance, observer));
    }
    let mut so_far = SoFar::none(scenario);
    let mut kinds = Kinds::none(scenario, campaign.keeps);
    let mut stopped = None;
    if let Some(books) = &campaign.from {
        let interrupt = observer.interrupt(Duration::ZERO);
        stopped = so_far.go_on(books, (&ready, &storms), campaign, &mut kinds, &interrupt)?;
    }
    // Failures are recorded as they are found: at a time limit it would be too late.
    let (mut failures, interrupt) = (Vec::new(), observer.interrupt(GRACE));
    let on_failure = &mut |run, violation: &Violation| {
        failures.push(record_failure(&ready, &storms, campaign, (run, violation), &interrupt));
    };
    kinds.kept.iter().for_each(|kept| on_failure(kept.run, &kept.violation()));
    if stopped.is_none() {
        let (first, on_digest) = (campaign.first, &mut |_| {});
        let mut blindly = Blindly { storms: &storms, first, on_digest, on_failure };
        stopped = so_far.make(&ready, campaign, &mut blindly, &mut kinds, observer);
    }
    Ok(so_far.close(scenario, campaign, failures, &kinds, stopped))
}

/// What a campaign came to whose runs drew every plain kind of fault, for its scenario names none. It
/// is told as it was, and not gone on with: further runs would draw something else.
fn look_back(
    scenario: &AnyScenario,
    (campaign, books): (&Campaign, &Books),
    observer: &mut dyn Observer,
) -> Result<Simulation, String> {
    if !(campaign.is_over(books) || campaign.until == Until::Enough && observer.enough()) {
        return Err(format!(
            "its {} drew every kind of fault, and further ones draw only what the scenario allows \
             ({}): ask for no more than it has, or name another file",
            many(books.runs, "run"),
            scenario.storm_kinds().in_words()
        ));
    }
    let mut then = scenario.clone();
    then.storm.named = true;
    simulate(&then, campaign, observer)
}

/// One run; see [`run`](crate::simulate::run()).
pub(in crate::simulate) fn run(scenario: &AnyScenario, plan: &Plan, seed: u64) -> Outcome {
    PreparedScenario::of(scenario).run(plan, (seed, 0), None)
}

/// One run, recorded; see [`record`](crate::simulate::record).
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

/// The plan that run number `run` of a campaign from that seed draws.
pub fn plan_of<P: Protocol>(scenario: &Scenario<P>, seed: u64, run: u64) -> Plan {
    Storms::of(scenario).draw(&mut stream(seed, run, Purpose::Plan))
}

/// Makes the run with that number.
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

/// A run's number, its outcome, and what its listener heard.
type FinishedRun<H> = (u64, Outcome, H);

/// Makes the runs `first..first + many`, on as many threads as asked, and returns them in order, each
/// with what its listener heard. Those behind a failing one are left out where that ends the campaign.
///
/// If a run is interrupted, returns only the runs before it, and the reason. The result is therefore
/// always a prefix of the uninterrupted result.
pub(in crate::simulate) fn run_batch<C: Choosing>(
    ready: &PreparedScenario<'_>,
    source: &C::Source,
    campaign: &Campaign,
    (first, many): (u64, u64),
    interrupt: &Interrupt,
) -> (Vec<FinishedRun<C::Heard>>, Option<String>) {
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
    let mut outcomes: Vec<(u64, Result<Outcome, String>, C::Heard)> = if campaign.threads <= 1 {
        work()
    } else {
        thread::scope(|scope| {
            let threads: Vec<_> = (0..campaign.threads).map(|_| scope.spawn(work)).collect();
            threads.into_iter().flat_map(|thread| thread.join().expect("a run")).collect()
        })
    };
    outcomes.sort_unstable_by_key(|(run, ..)| *run);
    let mut finished = Vec::new();
    for (run, outcome, heard) in outcomes {
        match outcome {
            Ok(outcome) => finished.push((run, outcome, heard)),
            Err(why) => return (finished, Some(why)),
        }
    }
    (finished, None)
}

/// Repeats a failing run to record its steps. If that is interrupted, the failure has no steps, and its
/// seed and number are the witness.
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

/// Makes a failing run again, recorded, and follows its record strictly on `World`.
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
            // It breaks at no step, and may be long: nobody watches.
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
                // `World` looks at recorded ticks one by one, and may see it earlier.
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
        // Whoever asks each handler twice finds the first that is no function.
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

/// The scenario as it is replayed for a violation. Runs ask no goal twice that was reached, and replays
/// do: there it may panic, which is another matter.
fn sought<'a>(scenario: &'a AnyScenario, violation: &Violation) -> Cow<'a, AnyScenario> {
    match violation.invariant == NO_PANIC {
        true => Cow::Borrowed(scenario),
        false => Cow::Owned(AnyScenario { goals: Vec::new(), ..scenario.clone() }),
    }
}

impl SoFar {
    /// Adds another run.
    pub(in crate::simulate) fn add(&mut self, outcome: &Outcome) {
        let books = &mut self.books;
        if books.runs == 0 {
            self.first_digest = outcome.digest;
        }
        if outcome.measures.is_hardly_served() {
            books.unserved += 1;
            books.one_unserved.get_or_insert(books.runs);
        }
        books.runs += 1;
        books.failures += u64::from(outcome.violation.is_some());
        books.cut_short += u64::from(outcome.cut_short);
        books.recovery_undecided += u64::from(outcome.recovery_undecided);
        books.at_boundary += u64::from(outcome.at_boundary);
        books.quiet += outcome.quiet;
        books.came_to_rest |= outcome.came_to_rest;
        books.unmoved.retain(|monitor| outcome.unmoved.contains(monitor));
        books.asked_to_settle += outcome.asked_to_settle;
        books.tally.add(&outcome.tally);
        for ((_, runs), reached) in books.goals.iter_mut().zip(&outcome.goals) {
            *runs += u64::from(*reached);
        }
        for (mark, times) in &outcome.marks {
            let (runs, all) = books.marks.entry((*mark).to_string()).or_default();
            *runs += 1;
            *all += times;
        }
        books.measures.add(&outcome.measures);
        books.virtual_micros = (books.lasted() + outcome.lasted).as_micros();
        self.digest = chained(self.digest, outcome.digest);
    }

    /// Returns what the first failing run broke, if one failed, and what all runs covered and left out.
    pub(in crate::simulate) fn judge(
        &self,
        scenario: &AnyScenario,
        campaign: &Campaign,
        broken: Option<&Violation>,
        stopped: Option<String>,
    ) -> Evidence {
        let books = &self.books;
        let seconds = books.virtual_micros / 1_000_000;
        let covered = format!(
            "in {}{}{} (seed {}), {}, {}",
            many(books.runs, "run"),
            campaign.plans.in_words().map_or(String::new(), |plans| format!(" {plans}")),
            match (campaign.guided.is_some(), campaign.twice) {
                (true, true) => ", guided, each made twice",
                (true, false) => ", guided",
                (false, true) => ", each made twice",
                (false, false) => "",
            },
            campaign.seed,
            many(books.tally.steps, "step"),
            many(seconds, "virtual second")
        );
        let missing = books.goals.iter().filter(|(_, runs)| *runs == 0);
        let mut missing: Vec<String> = missing.map(|(name, _)| name.clone()).collect();
        for held in &scenario.invariants {
            let seen = match held.looks_at() {
                "quiet" => books.quiet,
                "settles" | "recovers" => books.asked_to_settle,
                _ => continue,
            };
            if seen == 0 {
                missing.push(format!("a quiet world, where `{}` is checked", held.name));
            }
        }
        if books.runs == 0 {
            missing.push("a single run".to_string());
        }
        let mut omitted: Vec<Omission> = stopped.map(Omission::Stopped).into_iter().collect();
        if books.cut_short > 0 {
            let (runs, steps) = (books.cut_short, scenario.storm.steps);
            omitted.push(Omission::TruncatedRuns { runs, steps });
        }
        if books.recovery_undecided > 0 {
            let recovers = scenario.invariants.iter().filter(|it| it.looks_at() == "recovers");
            let invariant = recovers.map(|it| it.name).collect::<Vec<_>>().join("` or `");
            let why = format!(
                "after {}, a sampled schedule had not recovered at its limit (Calm::timeouts for \
                 each node); if terms or counters grow for ever, name them in Protocol::terms_in_state",
                many(books.recovery_undecided, "run")
            );
            omitted.push(Omission::Recovery { invariant, why });
        }
        Evidence { violation: broken.cloned(), omitted, unreached: missing, covered }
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
    /// The same, with its steps in the words of another protocol.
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
