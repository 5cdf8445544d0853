//! Deciding whether the violation of a saved counterexample is gone.

use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

use crate::counterexample::findings::{finish_file, finish_run};
use crate::counterexample::finish::{Finished, Given};
use crate::counterexample::{Counterexample, FoundBy};
use crate::explain::renderer::{describe_refusal, describe_step};
use crate::explore::{Exploration, Found, Limits, explore};
use crate::observer::{Observer, StopRecorder};
use crate::protocol::Protocol;
use crate::scenario::facts::StopReason;
use crate::scenario::failure::{FailureFacts, SimulationSetting};
use crate::scenario::verdict::{Evidence, Omission};
use crate::scenario::{DETERMINISTIC, InvariantKind, NO_PANIC, Scenario, Violation};
use crate::shrink::fix_status::{
    bounded_by, contains, has_cause, may_depend_on_samples, walk_near,
};
use crate::shrink::{Effort, FixStatus, Minimality};
use crate::simulate::{Campaign, Failure, Plans, Rerun, RunId, simulate};
use crate::system::replay::replay;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::system::{LivenessViolation, Replay};
use crate::util::words::pluralize;

/// A simulation makes this many times the runs that first found the violation,
const RUNS_FACTOR: u64 = 20;
/// but by default no fewer and no more than these.
const DEFAULT_RUNS: (u64, u64) = (1_000, 100_000);
/// The default state limit of a search.
const DEFAULT_STATES: usize = 1_000_000;
/// The same for the search of a service with wider bounds, which need not end.
const WIDER_STATES: usize = 20_000;
/// The least budget of the default check. With less, it would hardly finish a run.
const MIN_BUDGET: f64 = 0.01;
/// The most walks that are sampled near the saved trace, if a simulation follows.
const MAX_WALKS: u64 = 1_000;

/// How hard to look for a violation that its saved counterexample no longer shows.
///
/// Any violation of the same invariant counts. It is looked for in this order:
///
/// 1. The whole scenario is searched. If it lacks the cuts, losses or restarts that the file needs
///    after its last step, it is also searched with those.
/// 2. The saved trace may lie outside that search: it may have other nodes, or more requests, timeouts or
///    faults. Then, or if the first search did not end, every schedule is searched that spends no more of
///    these than the trace did. An async service gets the scheduler and the bounds of the file there.
///    If the file is from a simulation or has such bounds, the whole service is also searched with one
///    reordering and one preemption.
/// 3. If a search did not end, random walks near the trace are sampled.
/// 4. If a simulation found the violation, the scenario is simulated with the same seed, for 20 times
///    the runs that it took then: at least 1,000 and at most 100,000. Clients send their inputs as
///    often as they did then.
///
/// The violation is fixed only if the searches end, and if the trace does not depend on a
/// [sample](crate::Outbox::sample) that no search takes. Otherwise the result is a sample, and inconclusive
/// unless you [accept](Recheck::accept_sample) it. A stalled run has no steps to search, so it can only be
/// sampled: its plan is repeated with 100 other random streams, followed by step 4.
///
/// For a lasso, step 1 must end. If a depth limit, a state constraint or a prefix cuts behaviours
/// off, the search is repeated without them, because they may merely hide the loop. If that search
/// does not end, the result counts as a sample.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[must_use]
pub struct Recheck {
    states: Option<usize>,
    runs: Option<u64>,
    accepts_sample: bool,
}

impl Default for Recheck {
    /// Searches of up to a million states, or 20,000 for an unmodified program, whose steps cost
    /// much more. A sample is not accepted.
    fn default() -> Recheck {
        Recheck { states: None, runs: None, accepts_sample: false }
    }
}

impl Recheck {
    /// Searches of up to 20,000 states, and samples of 200 runs.
    pub const QUICK: Recheck =
        Recheck { states: Some(20_000), runs: Some(200), accepts_sample: false };

    /// Sets the number of states at which a search gives up.
    pub fn states(self, states: usize) -> Recheck {
        Recheck { states: Some(states), ..self }
    }

    /// Sets the number of runs in a sample, which is at least one.
    pub fn runs(self, runs: u64) -> Recheck {
        Recheck { runs: Some(runs.max(1)), ..self }
    }

    /// Counts the violation as fixed if a search does not end and no sampled run shows it. A sample can
    /// miss a bug that is still there.
    ///
    /// Before a sample is accepted, the [default check](crate::Scenario::check) runs once for each
    /// scenario, for the invariants of its files. It need not prove them, but it must find no
    /// violation and no undecided run, and only its budget may stop it. That budget is scaled by
    /// `states` or `runs`, whichever is the smaller multiple of its default.
    pub fn accept_sample(self) -> Recheck {
        Recheck { accepts_sample: true, ..self }
    }

    /// Returns the budget of the default check, as a multiple of its own.
    pub(crate) fn budget(&self, scenario: &AnyScenario) -> f64 {
        let default_states = scenario.profile().search_states.unwrap_or(DEFAULT_STATES);
        let states = self.states.map(|states| states as f64 / default_states as f64);
        let runs = self.runs.map(|runs| runs as f64 / DEFAULT_RUNS.0 as f64);
        states.into_iter().chain(runs).reduce(f64::min).unwrap_or(1.0).max(MIN_BUDGET)
    }
}

/// The run in which a violation was found again, or one that hides it.
pub(crate) enum Witness {
    /// A counterexample, and the scenario that it replays in.
    File(AnyScenario, Counterexample),
    /// A simulated run that is yet to be shrunk.
    Simulated(AnyScenario, Failure),
}

impl Witness {
    /// Returns the witness of a file whose replay in `scenario` has a violation after `steps`.
    pub(crate) fn replayed(
        file: &Counterexample,
        scenario: &AnyScenario,
        steps: usize,
        violation: &Violation,
    ) -> Witness {
        let taken = file.steps.get(..steps).unwrap_or_default();
        let found_by = file.found_by.clone();
        let run = file.run.clone().map(|run| Rerun { steps: steps as u64, ..run });
        Witness::of(scenario, taken, run, violation, found_by)
    }

    fn of(
        scenario: &AnyScenario,
        steps: &[AnyStep],
        run: Option<Rerun>,
        violation: &Violation,
        found_by: FoundBy,
    ) -> Witness {
        let (steps, violation) = (steps.to_vec(), violation.clone());
        let file = Counterexample::new(scenario, steps, violation, found_by, Minimality::AsFound);
        Witness::File(scenario.clone(), Counterexample { run, ..file })
    }

    fn explored(scenario: &AnyScenario, found: &Found) -> Witness {
        Witness::of(scenario, &found.trace, None, &found.violation(), FoundBy::Explore)
    }

    /// Returns the counterexample, unless a nondeterministic handler prevents that.
    #[inline]
    pub(crate) fn finish(
        self,
        simulation: SimulationSetting,
        observer: &mut dyn Observer,
    ) -> Option<Finished> {
        let given = |scenario| Given { simulation, ..Given::new(scenario) };
        match &self {
            Witness::File(scenario, file) => {
                finish_file(file.clone(), given(scenario), None, observer).ok()
            }
            Witness::Simulated(scenario, failure) => {
                let effort = Some(Effort::default());
                finish_run(failure, &Plans::Drawn, None, given(scenario), effort, observer).ok()?
            }
        }
    }
}

/// Judges a file, given its replay in `restored`: the scenario with the file's cluster and links.
/// `declared` is the same scenario and protocol as the user declares them.
///
/// If the evidence has a violation, its `covered` says where that was found. `witness` is set to
/// a run that violates something, if one is found other than `replay`.
pub(crate) fn recheck(
    file: &Counterexample,
    replay: &Replay,
    restored: &AnyScenario,
    declared: &AnyScenario,
    effort: &Recheck,
    observer: &mut dyn Observer,
    witness: &mut Option<Witness>,
) -> (Option<FixStatus>, Evidence) {
    let unchecked =
        |why| Evidence { omitted: vec![Omission::Unchecked(why)], ..Evidence::default() };
    // The choices in a file mean what they meant to the scheduler that saved it.
    let rescheduled =
        with_scheduler_of(file, restored).filter(|_| !matches!(replay, Replay::Breaks { .. }));
    let replayed = rescheduled.as_ref().map(|scenario| file.replay(scenario));
    if let Some(Replay::Breaks { steps, violation }) = replayed {
        *witness = rescheduled.map(|it| Witness::replayed(file, &it, steps, &violation));
        let reason = declared.with_node_names(&violation.reason);
        let covered =
            format!("it still violates `{}` with the file's scheduler", violation.invariant);
        let steps = file.step_number(steps);
        let status = FixStatus::StillBreaks { steps, reason: reason.clone() };
        let violation = Some(Violation { reason, ..violation });
        return (Some(status), Evidence { violation, covered, ..Evidence::default() });
    }
    let restored = rescheduled.as_ref().unwrap_or(restored);
    let replay = replayed.as_ref().unwrap_or(replay);
    let mut stale = None;
    match replay {
        Replay::Breaks { violation, .. } => {
            return (None, Evidence { violation: Some(violation.clone()), ..Evidence::default() });
        }
        Replay::RanToEnd if file.breaks_nothing() => {
            return (None, Evidence { covered: "as saved".to_string(), ..Evidence::default() });
        }
        Replay::RanToEnd => {}
        Replay::WentAnotherWay(divergence) => {
            let step = describe_step(restored, &divergence.step, false);
            let step = format!("step {} ({step})", file.step_number(divergence.at + 1));
            let why = describe_refusal(restored, &divergence.step, &divergence.why);
            if file.run.is_some() {
                return (None, unchecked(format!("does not reach `{}`: {why}", file.invariant)));
            } else if file.breaks_nothing() {
                return (None, unchecked(format!("{step} cannot happen any more: {why}")));
            } else if !has_cause(&file.steps, divergence.at) {
                stale = Some(format!(
                    "the file is stale: {step} cannot happen, and nothing before leads \
                     to it; find the violation again, or remove the file"
                ));
            }
        }
    }
    let restored = &file.with_own_faults(restored.clone(), declared);
    let restored = &with_only_invariant(&file.facts(restored).for_replay(restored), file);
    let declared = &with_only_invariant(declared, file);
    let interrupt = observer.interrupt(Duration::ZERO);
    let mut rechecker = Rechecker::new(file, restored, declared, effort, observer);
    let end = interrupt.run(|| match &file.run {
        Some(run) => rechecker.after_stalled_run(run),
        None => rechecker.after_trace(),
    });
    let end = end.unwrap_or_else(|why| Break(RecheckEnd::Blocked(Omission::Stopped(why))));
    *witness = rechecker.witness.take();
    match (end, stale) {
        (Break(RecheckEnd::Found { violation, .. }), Some(why)) if !rechecker.is_near_trace => {
            let Violation { invariant, reason } = violation;
            let why = format!("{why}. The scenario still violates `{invariant}`: {reason}");
            (Some(FixStatus::Stale), unchecked(why))
        }
        (Break(RecheckEnd::Found { violation, steps, context }), _) => {
            let reason = declared.with_node_names(&violation.reason);
            let status = FixStatus::StillBreaks { steps, reason: reason.clone() };
            let violation = Some(Violation { reason, ..violation });
            (Some(status), Evidence { violation, covered: context, ..Evidence::default() })
        }
        (Break(RecheckEnd::Blocked(omission)), _) => {
            let omitted = vec![omission];
            let covered = rechecker.covered();
            (None, Evidence { omitted, covered, ..Evidence::default() })
        }
        (Continue(()), Some(why)) if rechecker.unproved.is_some() => {
            (Some(FixStatus::Stale), unchecked(why))
        }
        (Continue(()), _) => rechecker.conclude(),
    }
}

/// Returns the scenario with the scheduler and the search bounds of the file, if those differ.
fn with_scheduler_of(file: &Counterexample, scenario: &AnyScenario) -> Option<AnyScenario> {
    let protocol = scenario.protocol.runtime().scheduled_like(&file.protocol)?;
    (protocol != scenario.protocol).then(|| Scenario { protocol, ..scenario.clone() })
}

/// Returns whether the trace may depend on samples. A fix can change what its steps choose, so it is
/// also replayed with the file's own configuration of the protocol.
pub(crate) fn is_beyond_search(file: &Counterexample, restored: &AnyScenario) -> bool {
    let rescheduled = with_scheduler_of(file, restored);
    let restored = rescheduled.as_ref().unwrap_or(restored);
    file.found_by != FoundBy::Explore
        && may_depend_on_samples(restored, &file.steps)
        && may_depend_on_samples(&restored.clone().configured(&file.protocol), &file.steps)
}

/// Returns the scenario with only the file's invariant.
fn with_only_invariant(scenario: &AnyScenario, file: &Counterexample) -> AnyScenario {
    let mut scenario = scenario.clone();
    scenario.retain_invariants(|invariant| invariant.name == file.invariant);
    scenario
}

/// Why looking for a violation ended early.
enum RecheckEnd {
    /// It is still there. `context` is a clause that says in which run.
    Found { violation: Violation, steps: usize, context: String },
    /// Something prevented an answer, and accepting a sample would not help.
    Blocked(Omission),
}

/// What has been done so far to find a violation again.
struct Rechecker<'a> {
    file: &'a Counterexample,
    facts: FailureFacts,
    restored: &'a AnyScenario,
    declared: &'a AnyScenario,
    effort: &'a Recheck,
    observer: StopRecorder<'a>,
    /// Whether the current stage stays within what the trace spent.
    is_near_trace: bool,
    /// The states of the searches that ended, and what they covered.
    states: u64,
    proved: Vec<&'static str>,
    /// Why the searches are no proof.
    unproved: Option<String>,
    /// The runs and walks that were sampled.
    sampled: u64,
    /// What was left out, and no sample makes up for.
    omitted: Vec<Omission>,
    /// The goals that no complete search or simulation of the scenario reached, once there was one.
    unreached: Option<Vec<String>>,
    witness: Option<Witness>,
}

impl<'a> Rechecker<'a> {
    fn new(
        file: &'a Counterexample,
        restored: &'a AnyScenario,
        declared: &'a AnyScenario,
        effort: &'a Recheck,
        observer: &'a mut dyn Observer,
    ) -> Rechecker<'a> {
        Rechecker {
            file,
            facts: file.facts(declared),
            restored,
            declared,
            effort,
            observer: StopRecorder::new(observer),
            is_near_trace: false,
            states: 0,
            proved: Vec::new(),
            unproved: None,
            sampled: 0,
            omitted: Vec::new(),
            unreached: None,
            witness: None,
        }
    }

    fn after_trace(&mut self) -> ControlFlow<RecheckEnd> {
        let Rechecker { file, restored, declared, .. } = *self;
        let trace = &file.steps;
        let mut is_cut = false;
        if let Some(full) = self.search(declared, "the whole scenario")? {
            is_cut = full.cuts_behaviours();
            self.intersect_unreached(full.evidence.unreached);
        }
        if self.is_liveness() {
            return self.after_lasso(is_cut);
        }
        if let Some(wider) = self.file.with_missing_faults(declared) {
            self.search(&wider, "the scenario with the file's faults")?;
        }
        let same_cluster = (declared.nodes, declared.links) == (restored.nodes, restored.links);
        let is_same = same_cluster && with_scheduler_of(file, declared).is_none();
        if is_beyond_search(file, restored) {
            let why = "the trace may depend on random choices that no search makes";
            self.unproved.get_or_insert(why.to_string());
        }
        if self.unproved.is_some() || !is_same || !contains(declared, trace) {
            self.is_near_trace = true;
            let mut bounded = bounded_by(restored, trace);
            if file.invariant != NO_PANIC {
                bounded.goals.clear();
            }
            self.search(&bounded, "the trace's own budget")?;
            if !contains(&bounded, trace) {
                self.unproved.get_or_insert("no search could contain the trace".to_string());
            }
            if self.unproved.is_some() {
                let walks = self.walks();
                let Ok(walked) = walk_near(&bounded, trace, &file.invariant, walks) else {
                    let invariant = file.invariant.clone();
                    let why = "near the saved trace, a sampled schedule had not recovered at its \
                               limit (RecoveryConfig::timeouts for each node)";
                    return Break(RecheckEnd::Blocked(Omission::Recovery {
                        invariant,
                        why: why.to_string(),
                    }));
                };
                if let Some((steps, _)) = walked {
                    self.confirm(&steps)?;
                    let why = "a walk violates the invariant only within the trace's own budget";
                    return Break(RecheckEnd::Blocked(Omission::Unchecked(why.to_string())));
                }
                self.sampled += walks;
            }
            self.is_near_trace = false;
        }
        self.search_wider()?;
        match file.found_by {
            FoundBy::Simulate { seed, .. } => self.simulate(seed),
            // The scenario may not be made for simulation, which ignores its budgets.
            FoundBy::Explore | FoundBy::Hand => Continue(()),
        }
    }

    /// Looks for a lasso beyond the scenario's bounds, after a search within them has found none.
    /// `is_cut` is whether the depth limit or the state constraint excluded a step.
    fn after_lasso(&mut self, is_cut: bool) -> ControlFlow<RecheckEnd> {
        let Rechecker { file, declared, .. } = *self;
        if let Some(why) = &self.unproved {
            let why = format!("{why}, and a sample cannot check liveness");
            return Break(RecheckEnd::Blocked(Omission::liveness(&file.invariant, &why)));
        }
        let mut unbounded = Scenario { depth: None, boundary: None, ..declared.clone() };
        let other_prefix = unbounded.prefix.take_if(|(_, steps)| !file.steps.starts_with(steps));
        if !is_cut && other_prefix.is_none() {
            return Continue(());
        }
        // Only a lasso counts: neither `next` nor a specification need be defined out there.
        let why = match self.explore(&unbounded) {
            Ok(explored) => {
                let is_lasso = |found: &&Found| {
                    found.invariant == file.invariant
                        && LivenessViolation::find(&unbounded, &found.trace, Some(&found.invariant))
                            .is_some_and(|lasso| lasso.prefix.is_some())
                };
                if let Some(found) = explored.found.iter().find(is_lasso) {
                    self.witness = Some(Witness::explored(&unbounded, found));
                    let reason = format!("beyond the scenario's bounds, {}", found.reason);
                    let violation = Violation { invariant: file.invariant.clone(), reason };
                    return Break(found_in(&found.trace, violation));
                }
                if explored.found.is_empty() && explored.evidence.omitted.is_empty() {
                    self.states += explored.states as u64;
                    self.proved.push("all behaviours beyond its bounds");
                    return Continue(());
                }
                if explored.found.is_empty() {
                    check_stop(&explored)?;
                }
                explored.verdict.to_string()
            }
            Err(why) => why,
        };
        self.check_interrupt()?;
        self.unproved = Some(format!(
            "the bounds may hide a loop, and a search without them does not rule that out ({why})"
        ));
        Continue(())
    }

    /// Returns whether the file violates a temporal property, or the fairness of a specification.
    fn is_liveness(&self) -> bool {
        let Rechecker { file, restored, declared, .. } = *self;
        // An old file has no `violation`, and its reason may have been edited.
        let is_lasso = || {
            let original = restored.clone().configured(&file.protocol);
            LivenessViolation::find(&original, &file.steps, Some(&file.invariant))
                .is_some_and(|lasso| lasso.prefix.is_some())
        };
        declared.find_invariant(&file.invariant).is_some_and(|invariant| {
            invariant.kind() == InvariantKind::Temporal
                || invariant.refinement().is_some() && (self.facts.kind().is_some() || is_lasso())
        })
    }

    /// Searches a service with the wider bounds of the default check, unless a search within narrower
    /// ones has found the file. As in that check, the search need not end.
    fn search_wider(&mut self) -> ControlFlow<RecheckEnd> {
        let Rechecker { file, declared, .. } = *self;
        let Some((protocol, _)) = declared.protocol.runtime().widened() else {
            return Continue(());
        };
        let was_wide = file.protocol.runtime().widened().is_some_and(|it| it.0 == file.protocol);
        if protocol == declared.protocol || file.found_by == FoundBy::Explore && !was_wide {
            return Continue(());
        }

        let wider = Scenario { protocol, ..declared.clone() };
        let states = Some(self.effort.states.unwrap_or(WIDER_STATES));
        let limits = Limits { states, only: Some(file.invariant.clone()), ..Limits::default() };
        let Ok(explored) = explore(&wider, &limits, &mut self.observer) else {
            return Continue(());
        };
        if let Some(found) = explored.found.iter().find(|found| found.invariant == file.invariant) {
            self.witness = Some(Witness::explored(&wider, found));
            return Break(found_in(&found.trace, found.violation()));
        }
        if explored.found.is_empty() && explored.evidence.omitted.is_empty() {
            self.states += explored.states as u64;
            self.proved.push("the default check's bounds on scheduling");
        }
        self.check_interrupt()
    }

    fn after_stalled_run(&mut self, run: &Rerun) -> ControlFlow<RecheckEnd> {
        let goal = &self.file.invariant;
        self.unproved = Some("a search cannot check progress within a time".to_string());
        // Any change to the protocol may have shifted the random numbers that the stall depended on.
        if let Some((run, violation)) = run.still_failing(self.restored, goal) {
            let context =
                format!("its plan still fails `{goal}` with the random choices of run {}", run.run);
            let steps = run.steps as usize;
            let found_by = self.file.found_by.clone();
            self.witness = Some(Witness::of(self.restored, &[], Some(run), &violation, found_by));
            return Break(RecheckEnd::Found { violation, steps, context });
        }
        self.sampled += Rerun::REPETITIONS;
        self.simulate(match self.file.found_by {
            FoundBy::Simulate { seed, .. } => seed,
            FoundBy::Explore | FoundBy::Hand => run.seed,
        })
    }

    /// Explores a scenario for the file's invariant, up to the limit on states.
    fn explore(&mut self, scenario: &AnyScenario) -> Result<Exploration, String> {
        let states = self.effort.states.or(scenario.profile().search_states);
        let states = Some(states.unwrap_or(DEFAULT_STATES));
        let only = Some(self.file.invariant.clone());
        let limits = Limits { states, only, threads: self.observer.threads(), ..Limits::default() };
        explore(scenario, &limits, &mut self.observer)
    }

    /// Searches a scenario, and returns the search if it was exhaustive.
    fn search(
        &mut self,
        scenario: &AnyScenario,
        scope: &'static str,
    ) -> ControlFlow<RecheckEnd, Option<Exploration>> {
        let invariant = &self.file.invariant;
        let explored = match self.explore(scenario) {
            Ok(explored) => explored,
            Err(why) => {
                self.unproved.get_or_insert(format!("{scope} cannot be searched ({why})"));
                return Continue(None);
            }
        };
        let shown = if self.is_near_trace { self.restored } else { scenario };
        if let Some(found) = explored.found.iter().find(|found| found.invariant == *invariant) {
            // Within another budget, other things may happen after faults stop.
            let recovery = [InvariantKind::Recovers, InvariantKind::Converges]
                .into_iter()
                .any(|kind| scenario.has_invariant(kind));
            if self.is_near_trace && recovery {
                self.confirm(&found.trace)?;
                let why = format!("the invariant is violated only within {scope}");
                self.unproved.get_or_insert(why);
                return Continue(None);
            }
            self.witness = Some(Witness::explored(shown, found));
            let violation =
                Violation { invariant: invariant.clone(), reason: found.reason.clone() };
            return Break(found_in(&found.trace, violation));
        }
        if let Some(other) = explored.found.first() {
            self.witness = Some(Witness::explored(scenario, other));
            return Break(masked_by(&other.invariant, &other.reason));
        }
        self.check_interrupt()?;
        check_stop(&explored)?;
        if !self.is_near_trace {
            let has_undecided_run = !explored.searched.facts.undecided_runs.is_empty();
            let omitted = explored.evidence.omitted.iter().filter(|omission| match omission {
                Omission::Recovery { .. } => has_undecided_run,
                omission => matches!(omission, Omission::FaultNotInjected(_)),
            });
            self.omitted.extend(omitted.cloned());
        }
        // Near a trace only safety matters, and its timer bounds rule out a check of fairness.
        let is_complete = self.is_near_trace && explored.exhausted;
        if let Some(omission) = explored.evidence.omitted.first().filter(|_| !is_complete) {
            self.unproved
                .get_or_insert(format!("the search of {scope} is incomplete ({omission})"));
            return Continue(None);
        }
        self.states += explored.states as u64;
        self.proved.push(scope);
        Continue(Some(explored))
    }

    /// Ends the recheck if these steps violate the invariant outside the trace's own budget too.
    fn confirm(&mut self, steps: &[AnyStep]) -> ControlFlow<RecheckEnd> {
        match replay(self.restored, steps, Some(&self.file.invariant)) {
            Replay::Breaks { steps: taken, violation } => {
                let (steps, found_by) = (&steps[..taken], self.file.found_by.clone());
                self.witness = Some(Witness::of(self.restored, steps, None, &violation, found_by));
                Break(found_in(steps, violation))
            }
            Replay::RanToEnd | Replay::WentAnotherWay(_) => Continue(()),
        }
    }

    /// Simulates the declared scenario, and the file's cluster unless that is only a smaller one. If
    /// the scenario lacks faults of the file, it is also simulated with those.
    fn simulate(&mut self, seed: u64) -> ControlFlow<RecheckEnd> {
        let declared = self.declared;
        let restored = self.restored;
        let invariant = &self.file.invariant;
        let differs = restored.nodes > declared.nodes || restored.links != declared.links;
        let campaign = Campaign {
            threads: std::thread::available_parallelism().map_or(1, usize::from),
            only: Some(invariant.clone()),
            twice: invariant == DETERMINISTIC,
            ..Campaign::new(self.runs(), seed)
        };
        let wider = self.file.with_missing_faults(declared);
        for scenario in
            [Some(declared), differs.then_some(restored), wider.as_ref()].into_iter().flatten()
        {
            let scenario = &self.facts.simulation().applied_to(scenario);
            let simulated = match simulate(scenario, &campaign, &mut self.observer) {
                Ok(simulated) => simulated,
                Err(why) => return Break(RecheckEnd::Blocked(Omission::Unchecked(why))),
            };
            if let Some(failure) = simulated.failure {
                let violation = failure.violation.clone();
                let (run, steps) = (RunId::of(failure.run), failure.trace.len());
                self.witness = Some(Witness::Simulated(scenario.clone(), failure));
                if violation.invariant != *invariant {
                    return Break(masked_by(&violation.invariant, &violation.reason));
                }
                let context = format!("{run} of seed {seed} still violates `{invariant}`");
                return Break(RecheckEnd::Found { violation, steps, context });
            }
            self.sampled += simulated.runs;
            for omission in simulated.evidence.omitted {
                match omission {
                    Omission::Stopped(_) => return Break(RecheckEnd::Blocked(omission)),
                    _ if self.omitted.contains(&omission) => {}
                    _ => self.omitted.push(omission),
                }
            }
            self.intersect_unreached(simulated.evidence.unreached);
        }
        Continue(())
    }

    /// Ends the recheck if the observer has stopped it, for example at a limit on time or memory.
    fn check_interrupt(&self) -> ControlFlow<RecheckEnd> {
        match self.observer.stop_reason() {
            Some(why) => Break(RecheckEnd::Blocked(Omission::Stopped(why))),
            None => Continue(()),
        }
    }

    fn intersect_unreached(&mut self, mut unreached: Vec<String>) {
        if let Some(before) = &self.unreached {
            unreached.retain(|goal| before.contains(goal));
        }
        self.unreached = Some(unreached);
    }

    /// Returns the number of runs in a sample.
    fn runs(&self) -> u64 {
        let needed = match self.file.found_by {
            FoundBy::Simulate { run, .. } => RunId::of(run).timed().saturating_add(1),
            FoundBy::Explore | FoundBy::Hand => 0,
        };
        let (min, max) = DEFAULT_RUNS;
        self.effort.runs.unwrap_or(needed.saturating_mul(RUNS_FACTOR).clamp(min, max))
    }

    /// Returns the number of walks near the trace. Without a simulation, they are the whole sample.
    fn walks(&self) -> u64 {
        match self.file.found_by {
            FoundBy::Simulate { .. } => self.runs().min(MAX_WALKS),
            FoundBy::Explore | FoundBy::Hand => self.runs(),
        }
    }

    fn covered(&self) -> String {
        let mut parts = Vec::new();
        if !self.proved.is_empty() {
            let scope = self.proved.join(" and ");
            let states = pluralize(self.states, "state");
            parts.push(format!("exhaustively within {scope} ({states})"));
        }
        if self.sampled > 0 || parts.is_empty() {
            parts.push(format!("in {}", pluralize(self.sampled, "sampled run")));
        }
        parts.join(", and ")
    }

    /// Returns the result of a recheck that found nothing.
    fn conclude(self) -> (Option<FixStatus>, Evidence) {
        let covered = self.covered();
        let unreached = self.unreached.unwrap_or_default();
        let mut evidence = Evidence { covered, unreached, ..Evidence::default() };
        if !self.omitted.is_empty() {
            evidence.omitted = self.omitted;
            return (None, evidence);
        }
        let Some(why) = self.unproved else {
            return (Some(FixStatus::Fixed { states: self.states }), evidence);
        };
        if !self.effort.accepts_sample {
            let invariant = &self.file.invariant;
            let why = format!("only a sample says that `{invariant}` is fixed: {why}");
            evidence.omitted.push(Omission::Pruned(why));
        }
        (Some(FixStatus::FixedAsDrawn { runs: self.sampled }), evidence)
    }
}

/// Ends the recheck if a search was stopped, for example at a step that is not modelled. Only the limit
/// on states leads to a sample.
fn check_stop(explored: &Exploration) -> ControlFlow<RecheckEnd> {
    let is_too_large = matches!(explored.searched.facts.stop, Some(StopReason::StateLimit(_)));
    match explored.evidence.omitted.iter().find(|it| matches!(it, Omission::Stopped(_))) {
        Some(stop) if !is_too_large => Break(RecheckEnd::Blocked(stop.clone())),
        _ => Continue(()),
    }
}

fn found_in(trace: &[AnyStep], violation: Violation) -> RecheckEnd {
    let steps = trace.len() - initial_step_count(trace);
    let context = format!(
        "another run of {} still violates `{}`",
        pluralize(steps, "step"),
        violation.invariant
    );
    RecheckEnd::Found { violation, steps, context }
}

/// A handler that panics, or is not deterministic, hides whatever would have happened after it.
fn masked_by(invariant: &str, reason: &str) -> RecheckEnd {
    let why = format!("a violation of `{invariant}` may hide it: {reason}");
    RecheckEnd::Blocked(Omission::Unchecked(why))
}
