//! The warnings that follow from the scenario, and from what its check has already seen.

use crate::check::warnings::short::{Runner, Share, ShortCheck};
use crate::check::warnings::survey::Survey;
use crate::check::warnings::{Warning, WarningKind, outside};
use crate::counterexample::findings::finish_derived;
use crate::counterexample::finish::Given;
use crate::invariants::violated;
use crate::protocol::{Act, Step};
use crate::scenario::facts::name_timers;
use crate::scenario::{Faults, Invariant, InvariantKind, NO_PANIC};
use crate::system::replay::{replay, without_monitors};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{
    AnyInvariant, AnyScenario, AnyStep, DuplicatedRun, TimerStage, timer_kind,
};
use crate::system::{Replay, SearchState};
use crate::util::words::pluralize;

/// The search for a run that sets a timer which the simulated runs have only cancelled.
const SETS_TIMER: Share = Share { after_proof: 0.02, after_sample: 0.02 };
/// The search for the trace of a failure that needs drift.
const SHOWS_DRIFT: Share = Share { after_proof: 0.1, after_sample: 0.02 };

pub(super) fn warn(runner: &mut Runner<'_>) {
    let scenario = &runner.pass.scenario;
    let has_requests = !scenario.scripted_inputs().is_empty() || scenario.generates_requests();
    // The edit of a document has no answer.
    if has_requests && !checks_progress(scenario) && scenario.document_invariant().is_none() {
        runner.warn(no_progress(scenario));
    }
    unset_timers(runner);
    duplicates(runner);
    drift(runner);
}

/// Returns whether a property of the scenario says that something must happen in the end.
pub(crate) fn checks_progress(scenario: &AnyScenario) -> bool {
    use InvariantKind::{Converges, Quiescent, Recovers, Temporal};
    scenario.simulation.progress.is_some()
        || [Recovers, Converges, Quiescent, Temporal]
            .into_iter()
            .any(|it| scenario.has_invariant(it))
}

fn no_progress(scenario: &AnyScenario) -> Warning {
    let advice = match scenario.clocks.of.is_empty() {
        true => "add Invariant::responds, which pairs each request with its answer",
        // `responds` does not support clocks.
        false => "add Invariant::converges, or a progress goal (SimulationConfig::progress)",
    };
    let message = "nothing checks that requests finish".to_string();
    Warning::new(WarningKind::NoProgress, message, advice)
}

fn unset_timers(runner: &mut Runner<'_>) {
    let (pass, is_default_check) = (runner.pass, runner.request.engine.is_none());
    let cancelled = match &pass.timers {
        _ if !pass.scenario.has_model_timers() => Vec::new(),
        Some(simulated) => simulated.ending_at(TimerStage::Cancelled),
        // A model's explored scenarios each leave out a part of its protocol.
        None if is_default_check => {
            let survey =
                runner.attempt(WarningKind::UnsetTimer, |_| Ok(Survey::of(&pass.scenario)));
            survey.map_or(Vec::new(), |survey| survey.timers.ending_at(TimerStage::Cancelled))
        }
        None => Vec::new(),
    };

    let mut unset = Vec::new();
    for kind in cancelled {
        let is_set =
            runner.attempt(WarningKind::UnsetTimer, |it| can_set(it, &pass.scenario, kind));
        unset.extend((is_set == Some(false)).then_some(kind));
    }
    if !unset.is_empty() {
        let verb = if unset.len() == 1 { "is" } else { "are" };
        let message = format!("{} {verb} cancelled, but never set", name_timers(&unset));
        let advice = "add the missing `set_timer`, or the input or fault that leads to it";
        let mut warning = Warning::new(WarningKind::UnsetTimer, message, advice);
        warning.timers = unset;
        runner.warn(warning);
    }
}

/// Returns whether a short search finds a state in which a timer of this kind is set.
fn can_set(
    check: &mut ShortCheck<'_>,
    scenario: &AnyScenario,
    kind: &'static str,
) -> Result<bool, String> {
    let is_unset: AnyInvariant =
        Invariant::node_capturing("unset", "", move |_, _, node| {
            match node.timers.iter().any(|(timer, _)| timer_kind(timer) == kind) {
                true => violated("it is set"),
                false => Ok(()),
            }
        });
    let asking = without_monitors(scenario).invariant(is_unset);
    let prefix = scenario.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
    if matches!(replay(&asking, prefix, None), Replay::Breaks { .. }) {
        return Ok(true);
    }
    let report = check.explore(&asking, SETS_TIMER)?;
    Ok(report.is_some_and(|report| report.is_violated()))
}

fn duplicates(runner: &mut Runner<'_>) {
    let scenario = &runner.pass.scenario;
    let Some(DuplicatedRun { violation, trace }) = scenario.protocol.duplicated_run().get() else {
        return;
    };
    // A protocol without retries may assert that nothing arrives twice.
    if violation.invariant == NO_PANIC {
        return;
    }
    let found = runner.attempt(WarningKind::Duplicates, |check| {
        let faults = Faults { duplicates: Faults::ANY, ..scenario.faults };
        let wider = AnyScenario { faults, ..outside::variant(scenario) };
        let trace = with_duplicate_steps(&wider, trace);
        Ok(finish_derived(trace, violation, Given::new(&wider), &mut check.shrinking()).ok())
    });
    let Some(found) = found.flatten() else { return };

    let is_duplicate = |step: &&AnyStep| matches!(step.act, Act::Duplicate { .. });
    let needed = found.file.steps.iter().filter(is_duplicate).count();
    if needed <= usize::from(scenario.faults.duplicates) {
        return runner.violate(found);
    }
    let times =
        if needed == 1 { "a message is".into() } else { pluralize(needed, "message") + " are" };
    let message = format!("`{}` is violated if {times} duplicated", found.file.invariant);
    let advice = format!(
        "a retry may be a duplicate too; to check that, set `duplicates: {needed}` in the faults"
    );
    runner.warn(Warning::new(WarningKind::Duplicates, message, advice).with_trace(found));
}

fn drift(runner: &mut Runner<'_>) {
    let pass = runner.pass;
    for name in &pass.drifting {
        let Some(mut wider) = outside::variant(&pass.scenario).judging_drift(name) else {
            continue;
        };
        wider.retain_invariants(|invariant| invariant.name == *name);
        let found =
            runner.attempt(WarningKind::Drift, |it| it.search(Given::new(&wider), SHOWS_DRIFT));

        let message =
            format!("`{name}` is violated if a timer fires before one that is due earlier");
        let advice = "compare the timeouts of the trace with their delays; if the margin is too small, \
                      widen it, or make this a violation with Invariant::despite_drift";
        let warning = Warning::new(WarningKind::Drift, message, advice);
        runner.warn(match found.flatten() {
            Some(found) => warning.with_trace(found),
            None => warning,
        });
    }
}

/// Converts a trace on set links: the last copy of a message is duplicated if it arrives again later.
fn with_duplicate_steps(scenario: &AnyScenario, trace: &[AnyStep]) -> Vec<AnyStep> {
    let (start, steps) = trace.split_at(initial_step_count(trace));
    let (mut state, _) = SearchState::after_trace(scenario, start);
    let (mut out, mut converted) = (scenario.outbox(), start.to_vec());
    for (index, step) in steps.iter().enumerate() {
        let mut next = vec![step.clone()];
        if let Act::Deliver { from, message } = &step.act {
            let is_same = |later: &AnyStep| (later.node, &later.act) == (step.node, &step.act);
            let mailbox = state.world.mail[step.node.index()].messages();
            let copies = mailbox.filter(|copy| *copy == (*from, message)).count();
            if copies == 1 && steps[index + 1..].iter().any(is_same) {
                let duplicate = Act::Duplicate { from: *from, message: message.clone() };
                next.insert(0, Step::new(step.node, duplicate));
            }
        }
        for step in next {
            if state.panicked.is_none() && state.world.possible(scenario, &step).is_ok() {
                state.take(scenario, &step, &mut out);
            }
            converted.push(step);
        }
    }
    converted
}
