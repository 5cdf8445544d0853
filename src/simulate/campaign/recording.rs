//! Repeats a failing run to record its steps, and confirms them by a replay.

use std::borrow::Cow;

use splitbrain_invariants::interrupt::Interrupt;

use crate::protocol::Act;
use crate::protocol::panic_site::{RecordedPanic, recording};
use crate::scenario::unreplayable::UnreplayableRun;
use crate::scenario::{DETERMINISTIC, NO_PANIC, Violation};
use crate::simulate::campaign::Failure;
use crate::simulate::campaign::entry::Entry;
use crate::simulate::campaign::runner::Runner;
use crate::simulate::campaign::sampler::RunId;
use crate::system::Replay;
use crate::system::replay::{
    ReplayDivergence, find_two_views, replay_all, replayed, without_monitors,
};
use crate::system::untyped::numbered_cluster::RecordLevel;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::util::changes::difference;

/// The steps for making a nondeterministic run fail again, and the least that one attempt counts as.
const RETRY_STEPS: usize = 1_000_000;
const MIN_RETRY_COST: usize = 100;

/// Repeats a failing run to record its steps. If that is interrupted, the failure has no steps, and
/// its seed and number are the witness.
pub(super) fn record_failure(
    runner: &Runner<'_>,
    entry: &Entry,
    failed: &Violation,
    interrupt: &Interrupt,
) -> Failure {
    // The inner call catches only what the scenario abandons.
    let record = || Interrupt::default().run(|| record_and_confirm(runner, entry, failed));
    let violation = match interrupt.run(record) {
        Ok(Ok(failure)) => return failure,
        Ok(Err(why)) if runner.prepared.scenario.runtime_kind().is_programs() => {
            unrepeatable(entry.run, failed, &why)
        }
        Ok(Err(_)) | Err(_) => failed.clone(),
    };
    unreplayed(entry, &violation, Vec::new())
}

/// Repeats a failing run to record its steps, but does not replay them. Returns `None` unless it
/// violates the same invariant again.
pub(super) fn repeat_failure(
    runner: &Runner<'_>,
    entry: &Entry,
    failed: &Violation,
) -> Option<Failure> {
    let (violation, trace) = record(runner, entry, failed);
    Some(unreplayed(entry, &violation.filter(|it| it.invariant == failed.invariant)?, trace))
}

fn unreplayed(entry: &Entry, failure: &Violation, trace: Vec<AnyStep>) -> Failure {
    let (Entry { seed, run, plan }, violation) = (entry.clone(), failure.clone());
    Failure { seed, run, plan, violation, trace, replays: false, stalls: false, alike: 1 }
}

/// Returns the violation and the steps of a failing run. A known violation does not hide `failed`.
fn record(
    runner: &Runner<'_>,
    entry: &Entry,
    failed: &Violation,
) -> (Option<Violation>, Vec<AnyStep>) {
    let run = |only| runner.prepared.run_recorded(&entry.plan, entry.key(), only, RecordLevel::All);
    let (mut outcome, mut journal) = run(runner.campaign.only.as_deref());
    if outcome.violation.as_ref().is_some_and(|found| runner.find_known(found).is_some()) {
        (outcome, journal) = run(Some(&failed.invariant));
    }
    (outcome.violation, journal.steps)
}

/// Describes a failure of real programs that could not be repeated.
fn unrepeatable(run: u64, failed: &Violation, why: &str) -> Violation {
    let (run, invariant, reason) = (RunId::of(run), &failed.invariant, &failed.reason);
    nondeterministic(format!("{run} failed `{invariant}` ({reason}), but does not repeat: {why}"))
}

fn nondeterministic(reason: String) -> Violation {
    Violation::new(DETERMINISTIC, reason)
}

/// What the replay of a recorded run has shown.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Confirmation {
    /// It has the failure.
    Replays,
    /// It takes all steps of a run that misses its progress goal.
    Stalls,
    Unconfirmed,
}

/// Repeats a failing run to record it, and confirms the trace by a strict replay.
fn record_and_confirm(runner: &Runner<'_>, entry: &Entry, failed: &Violation) -> Failure {
    let scenario = runner.prepared.scenario;
    let is_same =
        |it: &&Failure| (it.seed, it.run, &it.plan) == (entry.seed, entry.run, &entry.plan);
    let ((recorded, mut trace), panics) =
        recording(|| match runner.announced.get().filter(is_same) {
            Some(announced) => (Some(announced.violation.clone()), announced.trace.clone()),
            None => record(runner, entry, failed),
        });

    let name = format!("{} of seed {}", entry.key().id, entry.seed);
    let (mut failure, mut confirmation) = match &recorded {
        _ if failed.invariant == DETERMINISTIC => (failed.clone(), Confirmation::Unconfirmed),
        Some(found) => confirm(scenario, found, &mut trace).unwrap_or_else(|difference| {
            (nondeterministic(format!("{name} {difference}")), Confirmation::Unconfirmed)
        }),
        None => {
            let (invariant, reason) = (&failed.invariant, &failed.reason);
            let reason =
                format!("{name} broke `{invariant}` ({reason}), and not when it was made again");
            (nondeterministic(reason), Confirmation::Unconfirmed)
        }
    };

    if failure.invariant == DETERMINISTIC
        && runner.campaign.only.as_deref() != Some(DETERMINISTIC)
        && let Some((divergence, steps)) = find_two_views(scenario, &trace)
        && runner.find_known(&divergence).is_none()
    {
        trace.truncate(steps);
        (failure, confirmation) = (divergence, Confirmation::Replays);
    }

    if scenario.runtime_kind().is_programs() {
        // A signed reason quotes the program's output, which must repeat too.
        let is_same = if failed.is_signed() {
            failure == *failed
        } else {
            failure.invariant != DETERMINISTIC || failed.invariant == DETERMINISTIC
        };
        if !is_same {
            let why = "a program may use `rdrand` or `rdseed`, as C++'s `std::random_device` does";
            failure = unrepeatable(entry.run, failed, why);
        }
    } else if failure.invariant == DETERMINISTIC {
        if failed.invariant != DETERMINISTIC && runner.unreplayable.get().is_none() {
            let first = recorded.map(|found| ((found, trace.clone()), panics));
            keep_unreplayable(runner, first.or_else(|| fail_again(runner, entry, failed)));
        }
        (failure, confirmation) = find_handler(scenario, &failure, &mut trace);
    }

    Failure {
        replays: confirmation == Confirmation::Replays,
        stalls: confirmation == Confirmation::Stalls,
        ..unreplayed(entry, &failure, trace)
    }
}

/// Replays the trace of a run that has `found` a failure, and ends it there. The error says how the
/// replay differs from the run.
fn confirm(
    scenario: &AnyScenario,
    found: &Violation,
    trace: &mut Vec<AnyStep>,
) -> Result<(Violation, Confirmation), String> {
    // No step of a stall violates anything and the trace may be long, so replay it without invariants.
    if scenario.progress_named(&found.invariant).is_some() {
        return match replay_all(&without_monitors(scenario), trace) {
            Ok(state) if state.panicked.is_none() => Ok((found.clone(), Confirmation::Stalls)),
            Ok(_) => Err("makes no progress, and a handler panics when it is replayed".to_string()),
            Err(why) => Err(format!(
                "makes no progress, and a step of it cannot happen when it is replayed: {why}"
            )),
        };
    }

    let summary = format!("broke `{}` ({})", found.invariant, found.reason);
    match replayed(&replay_scenario(scenario, found), trace, Some(&found.invariant)) {
        // A replay also checks the ticks that a run has skipped, so it may end earlier.
        Replay::Breaks { steps, violation } => {
            trace.truncate(steps);
            Ok((violation, Confirmation::Replays))
        }
        Replay::RanToEnd => Err(format!("{summary}, and its replay does not")),
        Replay::WentAnotherWay(divergence) => Err(format!(
            "{summary}, and when it is replayed, step {} ({}) cannot happen: {}",
            divergence.at + 1,
            divergence.step,
            divergence.why
        )),
    }
}

/// Ends a trace at its first nondeterministic handler, and adds that to how it was `noticed`.
fn find_handler(
    scenario: &AnyScenario,
    noticed: &Violation,
    trace: &mut Vec<AnyStep>,
) -> (Violation, Confirmation) {
    // This replay calls each handler twice.
    let difference = match replayed(&without_monitors(scenario), trace, Some(DETERMINISTIC)) {
        Replay::Breaks { steps, violation } if violation.invariant == DETERMINISTIC => {
            trace.truncate(steps);
            return (violation.noticed_by(noticed), Confirmation::Replays);
        }
        Replay::WentAnotherWay(divergence) => changed_message(&divergence),
        Replay::Breaks { .. } | Replay::RanToEnd => None,
    };

    let message = difference.map(|it| format!("; a message differs ({it})")).unwrap_or_default();
    let reason = format!(
        "{}{message}: a handler depends on something besides its arguments",
        noticed.reason.clone()
    );
    (nondeterministic(reason), Confirmation::Unconfirmed)
}

/// A failure and its steps, with the panics of the run.
type Recorded = ((Violation, Vec<AnyStep>), Vec<RecordedPanic>);

fn keep_unreplayable(runner: &Runner<'_>, recorded: Option<Recorded>) {
    let Some(((found, steps), panics)) = recorded else { return };
    let panic = panics.iter().rfind(|panic| Some(&panic.site) == found.site());
    let run = UnreplayableRun::new(runner.prepared.scenario, &found, &steps);
    let panic_site = panic.map(RecordedPanic::to_string);
    runner.unreplayable.get_or_init(|| UnreplayableRun { panic_site, ..run });
}

/// Repeats a run of nondeterministic handlers until it fails, or the budget is spent.
fn fail_again(runner: &Runner<'_>, entry: &Entry, failed: &Violation) -> Option<Recorded> {
    let attempts = || {
        let mut steps = 0;
        while steps < RETRY_STEPS {
            match recording(|| record(runner, entry, failed)) {
                ((Some(violation), trace), panics) => return Some(((violation, trace), panics)),
                ((None, trace), _) => steps += trace.len().max(MIN_RETRY_COST),
            }
        }
        None
    };
    // At a limit, the verdict must still say that the run does not repeat.
    Interrupt::current().run(attempts).ok()?
}

/// If a replay has sent another message in place of a recorded one, returns how they differ.
fn changed_message(ReplayDivergence { step, enabled, .. }: &ReplayDivergence) -> Option<String> {
    let (Act::Deliver { from, message }
    | Act::Drop { from, message }
    | Act::Duplicate { from, message }) = &step.act
    else {
        return None;
    };
    let differences = enabled.iter().filter_map(|other| match &other.act {
        Act::Deliver { from: sender, message: sent }
            if (other.node, sender) == (step.node, from) =>
        {
            sent.is_same_variant(message).then(|| difference(message, sent))
        }
        _ => None,
    });
    differences.min_by_key(String::len)
}

/// Returns the scenario in which to replay a violation. Unlike a run, a replay evaluates goals that
/// were already reached. They are removed so that they cannot cause an unrelated panic.
pub(super) fn replay_scenario<'a>(
    scenario: &'a AnyScenario,
    violation: &Violation,
) -> Cow<'a, AnyScenario> {
    let mut scenario = violation.with_own_case(scenario);
    if violation.invariant != NO_PANIC {
        scenario.to_mut().goals.clear();
    }
    scenario
}
