//! The first condition of a fix: the recorded run no longer violates its property.

use std::borrow::Cow;
use std::time::Duration;

use crate::check::fix::{FixRequest, Inquiry, Judgement, refused};
use crate::counterexample::confirm::leaves_a_node_down;
use crate::counterexample::{Counterexample, FileError, FoundBy};
use crate::explain::label::{describe_refusal, describe_step};
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::scenario::audit::KnownViolation;
use crate::scenario::failure::needs::LaterFaults;
use crate::scenario::verdict::Omission;
use crate::scenario::{StepRules, Violation};
use crate::shrink::fix_status::{bounded_by, has_cause, seems_within_constraint, walk_near};
use crate::simulate::Rerun;
use crate::system::Replay;
use crate::system::replay::ReplayDivergence;
use crate::system::untyped::AnyScenario;
use crate::system::waiting::{Wait, give_ups};

/// A file has only the requests that were generated until its run stalled, and a repair may need more.
const MAY_HAVE_RUN_OUT: &str = "the scenario generates other requests than the stalled run had. With the \
    file's, a run still stalls, but perhaps only because they run out: keep the clients, or remove the file";

/// A saved counterexample, and the fixed scenario with its cluster and links.
pub(crate) struct KeptFile {
    pub(crate) file: Counterexample,
    pub(crate) restored: AnyScenario,
}

impl KeptFile {
    /// Adapts a file to the protocol, the links and the added nodes of a fixed scenario.
    #[inline]
    pub(crate) fn after_fix(
        file: &Counterexample,
        declared: &AnyScenario,
        file_name: &str,
    ) -> Result<KeptFile, FileError> {
        let mut file = file.moved_to(declared);
        // A repair may decide a run whose steps stay the same.
        if file.is_undecided() {
            file.continuation = None;
        }
        let restored = file.restore(declared.clone());
        let any_crash = AnyScenario { may_crash: None, ..restored.clone() };
        file.validate(&any_crash, file_name).or_else(|error| {
            match file.with_own_requests(&any_crash) {
                // The plan of a stall may suit only the clients that it had.
                Some(own) if file.for_own_requests().validate(&own, file_name).is_ok() => Ok(()),
                _ => Err(error),
            }
        })?;
        let (protocol, bug) = (declared.protocol.clone(), declared.bug.clone());
        Ok(KeptFile { file, restored: AnyScenario { protocol, bug, ..restored } })
    }

    /// Returns the restored scenario with the faults of the file, and with the scheduler and the
    /// Byzantine messages that its steps need. Its replays ignore the bound on clock skew.
    #[inline]
    pub(super) fn own_scenario(&self, declared: &AnyScenario) -> AnyScenario {
        let KeptFile { file, restored } = self;
        let mut own = file.with_own_faults(restored.clone(), declared);
        own.protocol =
            own.protocol.runtime().scheduled_like(&file.protocol).unwrap_or(own.protocol);

        if file.has_forgeries() {
            own.protocol =
                own.protocol.runtime().forging_like(&file.protocol).unwrap_or(own.protocol);
        }
        file.allow_its_crashes(&mut own);

        own.variant.step_rules = StepRules::OnStates;

        let facts = file.failure(&own);
        let own = facts.for_replay(&own).into_owned();
        facts.with_missing_faults(&own).unwrap_or(own)
    }
}

/// Replays a file, and then follows its run as closely as the handlers allow.
#[inline]
pub(super) fn judge(fix: &FixRequest<'_>, kept: &KeptFile, observer: &mut dyn Observer) -> Inquiry {
    let KeptFile { file, restored } = kept;
    let needs_own_clients =
        file.with_own_requests(restored).is_some() && file.validate(restored, "").is_err();
    let mut inquiry = Inquiry::new(if needs_own_clients {
        Replay::RanToEnd
    } else {
        replay(fix, file, restored)
    });
    if let Replay::Breaks { violation, .. } = &inquiry.replay {
        inquiry.judgement = Judgement::Reproduces(violation.clone());
        let outdated = violation.outdated_run();
        inquiry.notes.extend(outdated.map(|why| {
            format!(
                "the file's run after faults stop does not apply: {why}; a search has found another"
            )
        }));
        inquiry.add_drift_note(file, restored);
        return inquiry;
    }

    if file.breaks_nothing() {
        inquiry.covered = "as saved".to_string();
    } else if KnownViolation::find(&fix.settings.request.known, restored, &file.failure(restored))
        .is_some()
    {
        inquiry.refuse("a known violation of the options includes that of the file".to_string());
    }

    let mut own = kept.own_scenario(fix.declared);
    let (mut file, mut may_run_out) = (Cow::Borrowed(file), false);
    if let Some(with_requests) = file.with_own_requests(&own) {
        (own, file) = (with_requests, Cow::Owned(file.for_own_requests()));
        (inquiry.is_excluded, may_run_out) = (true, file.has_generated_requests());
    } else if file.lacks_clients_in(&own) {
        let why = "the scenario has fewer clients than the stalled run, and the file is too old to have \
                   their requests: keep the clients, or remove the file";
        inquiry.refuse(why.to_string());
    }
    let (file, own) = (&*file, &own);
    let divergence = match replay(fix, file, own) {
        Replay::Breaks { steps, .. } if may_run_out && steps != file.length() => {
            inquiry.refuse(MAY_HAVE_RUN_OUT.to_string());
            return inquiry;
        }
        Replay::Breaks { steps, violation } => {
            inquiry.is_excluded = true;
            if let (Replay::WentAnotherWay(divergence), None) = (&inquiry.replay, &file.run) {
                let (step, why) = describe_divergence(file, restored, divergence);
                inquiry.notes.push(format!("{step} cannot happen in the scenario: {why}"));
            }
            inquiry.confirm(file.ending_at(steps, &violation), file, own, observer);
            return inquiry;
        }
        Replay::RanToEnd => None,
        Replay::WentAnotherWay(divergence) => Some(divergence),
    };

    let has_crashes = fix.declared.faults.crashes > 0 || fix.declared.simulated_faults().crashes;
    if !has_crashes
        && file.needs().later == LaterFaults::None
        && leaves_a_node_down(own, &file.invariant, &file.steps)
    {
        let why = "the file ends with a node down, and is too old to say whether it restarts: keep \
                   the scenario's crashes and restarts, or remove the file";
        inquiry.refuse(why.to_string());
    }

    match (divergence, &file.run) {
        (Some(divergence), _) => follow(fix, file, own, &divergence, &mut inquiry, observer),
        (None, Some(stall)) => repeat_plan(stall, may_run_out, file, own, &mut inquiry, observer),
        (None, None) => continue_undecided(file, own, &mut inquiry, observer),
    }
    // The checks may still find a violation, so they come first.
    if inquiry.passes() {
        inquiry.is_excluded = false;
        inquiry.refusal = refused::find(fix, file, own, observer);
    }
    if inquiry.replay == Replay::RanToEnd && !fix.claims_repair {
        inquiry.notes.extend(file.former_cause(restored));
    }
    inquiry
}

/// Replays a file. After a repair, a failure counts only if its engine could still have it.
#[inline]
pub(super) fn replay(
    fix: &FixRequest<'_>,
    file: &Counterexample,
    scenario: &AnyScenario,
) -> Replay {
    let replay = file.replayed(scenario);
    let (Replay::Breaks { steps, violation }, true) = (&replay, fix.claims_repair) else {
        return replay;
    };
    // The checks say that a known violation hides what would follow it.
    let is_known = |failure: &Violation| {
        KnownViolation::find(&fix.settings.request.known, scenario, failure).is_some()
    };
    if is_known(violation) && !is_known(&file.failure(scenario)) && !file.has_same_words(violation)
    {
        return Replay::RanToEnd;
    }
    if let Some(stall) = &file.run {
        let is_repaired = stall.is_no_longer_stuck(scenario, &file.invariant);
        return if is_repaired { Replay::RanToEnd } else { replay };
    }

    let is_simulated = matches!(file.found_by, FoundBy::Simulate { .. });
    let allowed = if is_simulated { Wait::UntilTimeout } else { Wait::Over };
    let premature = give_ups(scenario, &file.steps).into_iter().find(|it| it.wait > allowed);
    let Some(at) = premature.map(|it| it.step).filter(|at| at < steps) else { return replay };
    let (step, why) = (file.steps[at].clone(), "its client waits for an answer".to_string());
    Replay::WentAnotherWay(Box::new(ReplayDivergence { at, step, why, enabled: Vec::new() }))
}

/// If the file is that of an undecided run, finds out whether that is decided now.
#[inline]
fn continue_undecided(
    file: &Counterexample,
    own: &AnyScenario,
    inquiry: &mut Inquiry,
    observer: &mut dyn Observer,
) {
    if !file.is_undecided() {
        return;
    }
    match observer.interrupt(Duration::ZERO).run(|| file.undecided_trace(own)) {
        Ok(None) => {}
        Ok(Some(trace)) => {
            let (invariant, why) = (file.invariant.clone(), trace.cause(own));
            inquiry.omit(Omission::Recovery { invariant, why });
            inquiry.judgement =
                Judgement::StillUndecided(inquiry.judgement.evidence(String::new()).omitted);
        }
        Err(reason) => inquiry.omit(Omission::Stopped(reason)),
    }
}

/// Judges a file with a step that cannot happen.
#[inline]
fn follow(
    fix: &FixRequest<'_>,
    file: &Counterexample,
    own: &AnyScenario,
    divergence: &ReplayDivergence,
    inquiry: &mut Inquiry,
    observer: &mut dyn Observer,
) {
    let (step, why) = describe_divergence(file, own, divergence);
    if file.run.is_some() {
        return inquiry.refuse(format!("does not reach `{}`: {why}", file.invariant));
    }
    if file.breaks_nothing() {
        return inquiry.refuse(format!("{step} cannot happen any more: {why}"));
    }

    if !has_cause(&file.steps, divergence) {
        inquiry.stale = Some(format!(
            "the file is stale: {step} cannot happen, and nothing before leads to it; \
             find the violation again, or remove the file"
        ));
    }

    // A refactoring may only have renumbered the messages.
    let mut near = bounded_by(own, &file.steps);
    if !seems_within_constraint(&own.clone().configured(&file.protocol), &file.steps) {
        near.variant.ignores_constraints = true;
    }
    let walks = fix.settings.effort.runs_near_trace();
    let walk = || walk_near(&near, &file.steps, &file.invariant, walks);
    match observer.interrupt(Duration::ZERO).run(walk) {
        Ok(Ok(Some((steps, failure))))
            if KnownViolation::find(&fix.settings.request.known, own, &failure).is_none() =>
        {
            let found = Counterexample { steps, ..file.with_failure(&failure) };
            inquiry.confirm(found, file, own, observer);
        }
        Ok(Ok(_)) => {}
        Ok(Err(_)) => {
            let why = "near the saved trace, a sampled schedule had not recovered at its limit \
                       (RecoveryConfig::timeouts for each node)";
            let (invariant, why) = (file.invariant.clone(), why.to_string());
            inquiry.omit(Omission::Recovery { invariant, why });
        }
        Err(reason) => inquiry.omit(Omission::Stopped(reason)),
    }
}

/// Names the step that cannot happen, and says why.
pub(super) fn describe_divergence(
    file: &Counterexample,
    scenario: &AnyScenario,
    ReplayDivergence { at, step, why, .. }: &ReplayDivergence,
) -> (String, String) {
    let (number, label) = (file.step_number(at + 1), describe_step(scenario, step, false));
    (format!("step {number} ({label})"), describe_refusal(scenario, step, why))
}

/// Repeats the plan of a stalled run. Any change to the protocol may have shifted the random numbers
/// that the stall depended on.
#[inline]
fn repeat_plan(
    stall: &Rerun,
    may_run_out: bool,
    file: &Counterexample,
    own: &AnyScenario,
    inquiry: &mut Inquiry,
    observer: &mut dyn Observer,
) {
    match observer.interrupt(Duration::ZERO).run(|| stall.still_failing(own, &file.invariant)) {
        Ok(None) => inquiry.runs += Rerun::REPETITIONS,
        Ok(Some(_)) if may_run_out => inquiry.refuse(MAY_HAVE_RUN_OUT.to_string()),
        Ok(Some((run, failure))) => {
            let note =
                format!("that is run {}: the file's plan, with other random choices", run.run);
            inquiry.notes.push(note);
            let found = Counterexample { run: Some(run), ..file.with_failure(&failure) };
            inquiry.confirm(found, file, own, observer);
        }
        Err(reason) => inquiry.omit(Omission::Stopped(reason)),
    }
}
