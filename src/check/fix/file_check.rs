//! Replays a saved counterexample, runs its jobs, and joins their results.

use std::time::Duration;

use crate::check::confirmed::Confirmed;
use crate::check::fix::jobs::{Job, Near, Role, Scope, has_loop, with_scheduler_of};
use crate::check::fix::{Engines, FixRequest, Judgement, KeptFile};
use crate::check::{CheckRequest, check_scenario};
use crate::counterexample::findings::finish_again;
use crate::counterexample::{Counterexample, FoundBy};
use crate::explain::label::{describe_refusal, describe_step};
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::report::ProofAdvice;
use crate::scenario::facts::{Note, StopReason};
use crate::scenario::verdict::Omission;
use crate::shrink::FixStatus;
use crate::shrink::fix_status::{has_cause, walk_near};
use crate::simulate::Rerun;
use crate::system::Replay;
use crate::system::replay::ReplayDivergence;
use crate::system::untested::key_caveats;
use crate::system::untyped::AnyScenario;
use crate::system::waiting::{Wait, give_ups};
use crate::util::words::pluralize;

struct FileCheck<'a> {
    fix: &'a FixRequest<'a>,
    file: &'a Counterexample,
    observer: &'a mut dyn Observer,
    result: Judgement,
    progress: Progress,
}

/// What the jobs have covered.
#[derive(Default)]
struct Progress {
    /// The searches that have ended, and their states.
    proved: Vec<&'static str>,
    states: u64,
    /// The first reason why they are no proof, and what could change that.
    unproved: Option<(String, ProofAdvice)>,
    /// The number of runs and walks.
    sampled: u64,
    /// What the search of the declared scenario has left for its simulation to reach.
    missed: Option<Vec<String>>,
    /// Why the file is no run of this protocol. Only a proof or a violation overrides that.
    stale: Option<String>,
}

#[inline]
pub(super) fn check_file(
    fix: &FixRequest<'_>,
    KeptFile { file, restored }: &KeptFile,
    observer: &mut dyn Observer,
) -> Judgement {
    let replay =
        if fix.claims_repair { replay_repair(file, restored) } else { file.replayed(restored) };
    let result = Judgement::new(replay);
    let mut check = FileCheck { fix, file, observer, result, progress: Progress::default() };
    let restored = check.judge_replay(restored);
    if !check.result.passes() || file.breaks_nothing() {
        return check.result;
    }

    for job in check.within_limits(|| fix.jobs(file, &restored)).unwrap_or_default() {
        check.run(job);
    }
    let mut judgement = check.conclude();

    // A request for causal delivery may be the only fix, and no file records it.
    if fix.declared.document_invariant().is_some() {
        judgement.notes.extend(fix.declared.protocol.assumes().map(|it| format!("assuming {it}")));
    }
    judgement
}

/// Replays a file. A failure counts only if its engine could still have it.
#[inline]
fn replay_repair(file: &Counterexample, restored: &AnyScenario) -> Replay {
    let replay = file.replayed(restored);
    let Replay::Breaks { steps, .. } = replay else { return replay };
    if let Some(stall) = &file.run {
        let is_repaired = stall.is_no_longer_stuck(restored, &file.invariant);
        return if is_repaired { Replay::RanToEnd } else { replay };
    }

    let allowed = if is_simulated(file) { Wait::UntilTimeout } else { Wait::Over };
    let premature = give_ups(restored, &file.steps).into_iter().find(|it| it.wait > allowed);
    match premature.map(|it| it.step) {
        Some(at) if at < steps => {
            let (step, why) =
                (file.steps[at].clone(), "its client waits for an answer".to_string());
            Replay::WentAnotherWay(Box::new(ReplayDivergence {
                at,
                step,
                why,
                enabled: Vec::new(),
            }))
        }
        Some(_) | None => replay,
    }
}

fn is_simulated(file: &Counterexample) -> bool {
    matches!(file.found_by, FoundBy::Simulate { .. })
}

impl FileCheck<'_> {
    /// Returns the scenario in which the choices of the file mean what they meant when it was saved.
    #[inline]
    fn judge_replay(&mut self, restored: &AnyScenario) -> AnyScenario {
        let file = self.file;
        if let Replay::Breaks { violation: failure, .. } = &self.result.replay {
            self.result.evidence.violation = Some(failure.clone());
            self.result.add_drift_note(file, restored);
            return restored.clone();
        }

        let (replay, restored) = match with_scheduler_of(file, restored) {
            Some(rescheduled) => (file.replayed(&rescheduled), rescheduled),
            None => (self.result.replay.clone(), restored.clone()),
        };
        match replay {
            Replay::Breaks { steps, violation: failure } => {
                self.result.notes.push("that run has the file's bounds on scheduling".to_string());
                self.confirm(file.ending_at(steps, &failure), &restored);
            }
            Replay::RanToEnd => {
                self.result.evidence.covered = "as saved".to_string();
                if !self.fix.claims_repair {
                    self.result.notes.extend(file.former_cause(&restored));
                }
            }
            Replay::WentAnotherWay(divergence) => {
                let step = describe_step(&restored, &divergence.step, false);
                let step = format!("step {} ({step})", file.step_number(divergence.at + 1));
                let why = describe_refusal(&restored, &divergence.step, &divergence.why);
                if file.run.is_some() {
                    self.result.refuse(format!("does not reach `{}`: {why}", file.invariant));
                } else if file.breaks_nothing() {
                    self.result.refuse(format!("{step} cannot happen any more: {why}"));
                } else if !has_cause(&file.steps, &divergence) {
                    self.progress.stale = Some(format!(
                        "the file is stale: {step} cannot happen, and nothing before leads to it; \
                         find the violation again, or remove the file"
                    ));
                }
            }
        }
        restored
    }

    /// Runs a job, unless a failure or a limit has ended the work.
    #[inline]
    fn run(&mut self, job: Job) {
        let evidence = &self.result.evidence;
        let is_stopped = evidence.omitted.iter().any(|it| matches!(it, Omission::Stopped(_)));
        if evidence.violation.is_some() || is_stopped {
            return;
        }
        if let Some(reason) = self.observer.interrupt(Duration::ZERO).reason() {
            return self.result.omit(Omission::Stopped(reason));
        }

        let is_proved = self.progress.unproved.is_none();
        match job {
            Job::Search(scope, scenario, request) => self.search(scope, scenario, request),
            Job::Simulate(scope, scenario, request) => self.simulate(scope, scenario, request),
            Job::SearchNear { is_optional: true, .. } | Job::WalkNear { is_optional: true, .. }
                if is_proved => {}
            Job::SearchNear { near, .. } => self.search_near(near),
            Job::WalkNear { near, walks, .. } => self.walk(&near, walks),
            Job::RepeatPlan(restored, stall) => self.repeat(&stall, &restored),
            Job::RuleOutProof(why) => self.lack_proof(why.to_string(), ProofAdvice::default()),
            Job::RequireProof => {
                if let Some((why, _)) = &self.progress.unproved {
                    let why = format!("{why}, and a sample cannot check liveness");
                    self.result.omit(Omission::liveness(&self.file.invariant, &why));
                }
            }
            Job::Refuse(why) => self.result.refuse(why.to_string()),
        }
    }

    /// Gives a request to the default check. Returns `None` if that refuses the scenario.
    #[inline]
    fn check(&mut self, scenario: AnyScenario, mut request: CheckRequest) -> Option<Confirmed> {
        request.threads = request.threads.max(self.observer.threads());
        match check_scenario(scenario, self.fix.timer_type, request, self.observer) {
            Ok(mut report) => {
                report.simulation = self.file.check().simulation;
                Some(report.confirm(self.file.check().default_check, self.observer))
            }
            Err(error) => {
                self.result.refuse(format!("the check cannot run: {error}"));
                None
            }
        }
    }

    #[inline]
    fn search(&mut self, scope: Scope, scenario: AnyScenario, request: CheckRequest) {
        let Some(mut report) = self.check(scenario, request) else { return };
        let Some(mut violation) = report.evidence.violation.take() else {
            return self.add_search(scope, report);
        };

        // Only a lasso counts: neither `next` nor a specification need be defined out there.
        if scope == Scope::Unbounded {
            violation.reason.insert_str(0, "beyond the scenario's bounds, ");
            if !report.counterexample.iter().any(|found| has_loop(&found.file, &found.scenario)) {
                let why = format!("the bounds may hide a loop ({})", violation.reason);
                return self.lack_proof(why, ProofAdvice::default());
            }
        }
        self.result.add_failure(violation, report.counterexample, self.file);
    }

    #[inline]
    fn search_near(&mut self, Near { bounded, restored }: Near) {
        if let Err(why) = bounded.validate() {
            let why = format!("the trace's own budget cannot be searched ({why})");
            return self.lack_proof(why, ProofAdvice::default());
        }
        let Some(report) = self.check(bounded, self.fix.search(self.file)) else { return };
        match report.counterexample {
            Some(found) => self.confirm(found.file, &restored),
            None => self.add_search(Scope::TraceBudget, report),
        }
    }

    /// Adds a search that has found nothing.
    #[inline]
    fn add_search(&mut self, scope: Scope, report: Confirmed) {
        let Confirmed { mut evidence, facts, gaps, states, .. } = report;
        let is_too_large = matches!(facts.stop, Some(StopReason::StateLimit(_)));
        let delays = facts.notes.iter().filter(|note| matches!(note, Note::ReliesOnDelays(_)));
        self.result.remarks.extend(delays.map(Note::to_string));
        let is_requested = matches!(scope, Scope::Declared | Scope::FileFaults);
        for omission in evidence.omitted.iter().cloned() {
            let rules_out_sample = match omission {
                Omission::Unconfirmed { .. } => true,
                Omission::Stopped(_) => !is_too_large && scope != Scope::WiderScheduler,
                Omission::Recovery { .. } => is_requested && !facts.undecided_runs.is_empty(),
                Omission::FaultNotInjected(_) => is_requested,
                _ => false,
            };
            if rules_out_sample {
                self.result.omit(omission);
            }
        }
        if scope == Scope::TraceBudget {
            // Near a trace only safety matters, and its bounds rule out a check of fairness.
            evidence.omitted.retain(|omission| matches!(omission, Omission::Stopped(_)));
        }

        let (declared, is_complete) = (self.fix.declared, evidence.omitted.is_empty());
        if scope == Scope::Declared {
            if !is_complete {
                self.progress.missed = Some(gaps.missed_goals);
            } else {
                self.result.evidence.unreached.clone_from(&evidence.unreached);
                self.progress.missed = Some(evidence.unreached);
            }
        }

        let name = scope.describe(declared, self.file);
        if is_complete {
            self.progress.states += states;
            self.progress.proved.push(name);
        } else if scope != Scope::WiderScheduler {
            let why = format!("the search of {name} is incomplete ({})", evidence.omitted[0]);
            let more_states = is_too_large && !gaps.grows_forever;
            self.lack_proof(why, ProofAdvice { more_states, bounds: facts.suggested_bounds });
        }
    }

    #[inline]
    fn simulate(&mut self, scope: Scope, scenario: AnyScenario, request: CheckRequest) {
        let Some(report) = self.check(scenario, request) else { return };
        let Confirmed { mut evidence, counterexample, sampled, .. } = report;
        if let Some(violation) = evidence.violation {
            return self.result.add_failure(violation, counterexample, self.file);
        }
        self.progress.sampled += sampled.runs;
        evidence.omitted.into_iter().for_each(|omission| self.result.omit(omission));

        // A goal that a complete search has missed stays missed, if the scenario is made for a search.
        let FixRequest { declared, engines, .. } = *self.fix;
        let unreached = &self.result.evidence.unreached;
        let is_final = unreached.iter().any(|what| !declared.may_need_other_inputs(what))
            && engines != Engines::Simulation
            && !declared.lacks_scripts();
        if scope == Scope::Declared && !is_final {
            let missed = self.progress.missed.take();
            let is_sample = self.progress.unproved.is_some() || declared.has_random_inputs();
            evidence.unreached.retain(|what| {
                // An unfinished search says only which goals it has reached.
                let is_goal = declared.goals.iter().any(|goal| goal.name == what);
                missed.as_ref().is_none_or(|it| it.contains(what)) || (is_sample && !is_goal)
            });
            if self.fix.role_of_default_check(self.file) == Some(Role::Judges) {
                evidence.unreached.clear();
            }
            self.result.evidence.unreached = evidence.unreached;
        }
    }

    #[inline]
    fn walk(&mut self, Near { bounded, restored }: &Near, walks: u64) {
        let file @ Counterexample { steps, invariant, .. } = self.file;
        match self.within_limits(|| walk_near(bounded, steps, invariant, walks)) {
            Some(Ok(None)) => self.progress.sampled += walks,
            Some(Ok(Some((steps, failure)))) => {
                self.confirm(Counterexample { steps, ..file.with_failure(&failure) }, restored);
            }
            Some(Err(_)) => {
                let why = "near the saved trace, a sampled schedule had not recovered at its limit \
                           (RecoveryConfig::timeouts for each node)";
                let (invariant, why) = (invariant.clone(), why.to_string());
                self.result.omit(Omission::Recovery { invariant, why });
            }
            None => {}
        }
    }

    #[inline]
    fn repeat(&mut self, stall: &Rerun, restored: &AnyScenario) {
        let file = self.file;
        match self.within_limits(|| stall.still_failing(restored, &file.invariant)) {
            Some(None) => self.progress.sampled += Rerun::REPETITIONS,
            Some(Some((run, failure))) => {
                let note =
                    format!("that is run {}: the file's plan, with other random choices", run.run);
                self.result.notes.push(note);
                self.confirm(
                    Counterexample { run: Some(run), ..file.with_failure(&failure) },
                    restored,
                );
            }
            None => {}
        }
    }

    /// Records a failure if it happens in `scenario`, and an omission if not.
    #[inline]
    fn confirm(&mut self, failure: Counterexample, scenario: &AnyScenario) {
        let violation = failure.failure(scenario);
        match finish_again(failure, self.file, scenario, self.observer) {
            Ok(found) => self.result.add_failure(found.violation(), Some(found), self.file),
            Err(why) => self.result.omit(Omission::Unconfirmed { violation, why: why.to_string() }),
        }
    }

    /// Returns the result of `work`, or records the limit that has interrupted it.
    fn within_limits<T>(&mut self, work: impl FnOnce() -> T) -> Option<T> {
        let result = self.observer.interrupt(Duration::ZERO).run(work);
        result.map_err(|reason| self.result.omit(Omission::Stopped(reason))).ok()
    }

    /// Records why there is no proof. Advice remains only if it answers every such reason.
    fn lack_proof(&mut self, why: String, advice: ProofAdvice) {
        match &mut self.progress.unproved {
            Some((_, first)) => {
                first.more_states &= advice.more_states;
                first.bounds.clear();
            }
            none => *none = Some((why, advice)),
        }
    }

    #[inline]
    fn conclude(self) -> Judgement {
        let FileCheck { fix, file, mut result, progress, .. } = self;
        result.evidence.covered = progress.covered();
        if result.evidence.violation.is_some() || !result.evidence.omitted.is_empty() {
            return result;
        }

        let Some((why, advice)) = progress.unproved else {
            result.status = Some(FixStatus::Fixed { states: progress.states });
            result.notes.extend(key_caveats(fix.declared).iter().map(|note| note.to_string()));
            result.notes.extend(inputs_note(fix.declared));
            let clocks = &fix.declared.clocks;
            if !clocks.of.is_empty() {
                result.notes.push(format!(
                    "the scenario's search stops the clocks at {} (Clocks::until), and misses a \
                     violation that a longer timeout only delays",
                    pluralize(clocks.until, "tick")
                ));
            }
            return result;
        };
        if let Some(why) = progress.stale {
            result.refuse(why);
            result.status = Some(FixStatus::Stale);
            return result;
        }

        result.status = Some(FixStatus::FixedAsDrawn { runs: progress.sampled });
        result.notes.extend(fix.effort.small_sample_note(file));
        if !fix.effort.accepts_sample && result.evidence.unreached.is_empty() {
            let why = format!("only a sample says that `{}` is fixed: {why}", file.invariant);
            result.evidence.omitted.push(Omission::Pruned(why));
            result.advice = Some(advice);
            let missed = progress.missed.filter(|goals| !goals.is_empty());
            result.notes.extend(
                missed.map(|goals| format!("the search never reached {}", goals.join(", "))),
            );
        }
        result
    }
}

/// Says that a proof leaves out other inputs of the scenario's strategy.
fn inputs_note(scenario: &AnyScenario) -> Option<String> {
    let note = "a search has a few inputs, and the others of the strategy are only sampled";
    scenario.has_random_inputs().then(|| note.to_string())
}

impl Progress {
    fn covered(&self) -> String {
        let mut parts = Vec::new();
        if !self.proved.is_empty() {
            let (scopes, states) = (self.proved.join(" and "), pluralize(self.states, "state"));
            parts.push(format!("exhaustively within {scopes} ({states})"));
        }
        if self.sampled > 0 || parts.is_empty() {
            parts.push(format!("in {}", pluralize(self.sampled, "sampled run")));
        }
        parts.join(", and ")
    }
}
