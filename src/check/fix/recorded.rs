//! The first condition of a fix: the recorded run no longer violates its property.

use std::time::Duration;

use crate::check::fix::{FixRequest, Judgement};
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
        let file = file.moved_to(declared);
        let restored = file.restore(declared.clone());
        file.validate(&AnyScenario { may_crash: None, ..restored.clone() }, file_name)?;
        let (protocol, bug) = (declared.protocol.clone(), declared.bug.clone());
        Ok(KeptFile { file, restored: AnyScenario { protocol, bug, ..restored } })
    }

    /// Returns the restored scenario with the faults of the file, and with the scheduler and the
    /// Byzantine messages that its steps need. Its replays ignore the rules that merely exclude them.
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

        let is_excluded = file.meets_new_rules(&own);
        own.variant.step_rules = if is_excluded { StepRules::None } else { StepRules::OnStates };

        let facts = file.failure(&own);
        let own = facts.for_replay(&own).into_owned();
        facts.with_missing_faults(&own).unwrap_or(own)
    }
}

/// Replays a file, and then follows its run as closely as the handlers allow.
#[inline]
pub(super) fn judge(
    fix: &FixRequest<'_>,
    kept: &KeptFile,
    observer: &mut dyn Observer,
) -> Judgement {
    let KeptFile { file, restored } = kept;
    let mut judgement = Judgement::new(replay(fix, file, restored));
    if let Replay::Breaks { violation, .. } = &judgement.replay {
        judgement.evidence.violation = Some(violation.clone());
        judgement.add_drift_note(file, restored);
        return judgement;
    }

    if file.breaks_nothing() {
        judgement.evidence.covered = "as saved".to_string();
    } else if KnownViolation::find(fix.known, restored, &file.failure(restored)).is_some() {
        judgement.refuse("a known violation of the options includes that of the file".to_string());
    }

    let own = &kept.own_scenario(fix.declared);
    let divergence = match replay(fix, file, own) {
        Replay::Breaks { steps, violation } => {
            judgement.is_excluded = true;
            if let Replay::WentAnotherWay(refused) = &judgement.replay {
                let (step, why) = describe_divergence(file, restored, refused);
                judgement.notes.push(format!("{step} cannot happen in the scenario: {why}"));
            }
            judgement.confirm(file.ending_at(steps, &violation), file, own, observer);
            return judgement;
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
        judgement.refuse(why.to_string());
    }

    match (divergence, &file.run) {
        (Some(divergence), _) => follow(fix, file, own, &divergence, &mut judgement, observer),
        (None, Some(_)) if own.variant.step_rules == StepRules::None => {
            let why = "the scenario has a new input guard or timing assumption, which may only exclude \
                       the stalled run; if you have dropped that case, remove the file";
            judgement.refuse(why.to_string());
        }
        (None, Some(stall)) => repeat_plan(stall, file, own, &mut judgement, observer),
        (None, None) => continue_undecided(file, own, &mut judgement, observer),
    }
    if judgement.replay == Replay::RanToEnd && !fix.claims_repair {
        judgement.notes.extend(file.former_cause(restored));
    }
    judgement
}

/// Replays a file. After a repair, a failure counts only if its engine could still have it.
#[inline]
fn replay(fix: &FixRequest<'_>, file: &Counterexample, scenario: &AnyScenario) -> Replay {
    let replay = file.replayed(scenario);
    let (Replay::Breaks { steps, violation }, true) = (&replay, fix.claims_repair) else {
        return replay;
    };
    // The checks say that a known violation hides what would follow it.
    let is_known =
        |failure: &Violation| KnownViolation::find(fix.known, scenario, failure).is_some();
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
    judgement: &mut Judgement,
    observer: &mut dyn Observer,
) {
    if !file.is_undecided() {
        return;
    }
    match observer.interrupt(Duration::ZERO).run(|| file.undecided_trace(own)) {
        Ok(None) => {}
        Ok(Some(trace)) => {
            let (invariant, why) = (file.invariant.clone(), trace.cause(own));
            judgement.is_still_undecided = true;
            judgement.omit(Omission::Recovery { invariant, why });
        }
        Err(reason) => judgement.omit(Omission::Stopped(reason)),
    }
}

/// Judges a file with a step that cannot happen.
#[inline]
fn follow(
    fix: &FixRequest<'_>,
    file: &Counterexample,
    own: &AnyScenario,
    divergence: &ReplayDivergence,
    judgement: &mut Judgement,
    observer: &mut dyn Observer,
) {
    let (step, why) = describe_divergence(file, own, divergence);
    if file.run.is_some() {
        return judgement.refuse(format!("does not reach `{}`: {why}", file.invariant));
    }
    if file.breaks_nothing() {
        return judgement.refuse(format!("{step} cannot happen any more: {why}"));
    }

    if !has_cause(&file.steps, divergence) {
        judgement.stale = Some(format!(
            "the file is stale: {step} cannot happen, and nothing before leads to it; \
             find the violation again, or remove the file"
        ));
    }

    // A refactoring may only have renumbered the messages.
    let mut near = bounded_by(own, &file.steps);
    if !seems_within_constraint(&own.clone().configured(&file.protocol), &file.steps) {
        near.variant.ignores_constraints = true;
    }
    let walks = fix.recheck.runs_near_trace();
    let walk = || walk_near(&near, &file.steps, &file.invariant, walks);
    match observer.interrupt(Duration::ZERO).run(walk) {
        Ok(Ok(Some((steps, failure))))
            if KnownViolation::find(fix.known, own, &failure).is_none() =>
        {
            let found = Counterexample { steps, ..file.with_failure(&failure) };
            judgement.confirm(found, file, own, observer);
        }
        Ok(Ok(_)) => {}
        Ok(Err(_)) => {
            let why = "near the saved trace, a sampled schedule had not recovered at its limit \
                       (RecoveryConfig::timeouts for each node)";
            let (invariant, why) = (file.invariant.clone(), why.to_string());
            judgement.omit(Omission::Recovery { invariant, why });
        }
        Err(reason) => judgement.omit(Omission::Stopped(reason)),
    }
}

/// Names the step that cannot happen, and says why.
fn describe_divergence(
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
    file: &Counterexample,
    own: &AnyScenario,
    judgement: &mut Judgement,
    observer: &mut dyn Observer,
) {
    match observer.interrupt(Duration::ZERO).run(|| stall.still_failing(own, &file.invariant)) {
        Ok(None) => judgement.runs += Rerun::REPETITIONS,
        Ok(Some((run, failure))) => {
            let note =
                format!("that is run {}: the file's plan, with other random choices", run.run);
            judgement.notes.push(note);
            let found = Counterexample { run: Some(run), ..file.with_failure(&failure) };
            judgement.confirm(found, file, own, observer);
        }
        Err(reason) => judgement.omit(Omission::Stopped(reason)),
    }
}
