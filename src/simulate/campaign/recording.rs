//! Repeats a failing run to record its steps, and confirms them by a replay.

use std::borrow::Cow;

use splitbrain_invariants::interrupt::Interrupt;

use crate::protocol::Act;
use crate::protocol::panic_site::{PanicSite, recording};
use crate::scenario::failure::FailureFacts;
use crate::scenario::reason_format::{split_signature, without_signature};
use crate::scenario::unreplayable::UnreplayableRun;
use crate::scenario::{DETERMINISTIC, NO_PANIC, Violation};
use crate::simulate::campaign::Failure;
use crate::simulate::campaign::corpus::Entry;
use crate::simulate::campaign::runner::Runner;
use crate::simulate::campaign::sampler::RunId;
use crate::system::Replay;
use crate::system::replay::{
    ReplayDivergence, find_two_views, replay, replay_all, without_monitors,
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
        Ok(Err(why)) if runner.prepared.scenario.runs_programs() => {
            unrepeatable(entry.run, failed, &why)
        }
        Ok(Err(_)) | Err(_) => failed.clone(),
    };
    unreplayed(entry, violation, Vec::new())
}

/// Repeats a failing run to record its steps, but does not replay them. Returns `None` unless it
/// violates the same invariant again.
pub(super) fn repeat_failure(
    runner: &Runner<'_>,
    entry: &Entry,
    failed: &Violation,
) -> Option<Failure> {
    let (violation, trace) = record(runner, entry, failed);
    Some(unreplayed(entry, violation.filter(|it| it.invariant == failed.invariant)?, trace))
}

fn unreplayed(entry: &Entry, violation: Violation, trace: Vec<AnyStep>) -> Failure {
    let Entry { seed, run, plan } = entry.clone();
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
fn unrepeatable(run: u64, Violation { invariant, reason }: &Violation, why: &str) -> Violation {
    let (run, reason) = (RunId::of(run), without_signature(reason));
    let reason = format!("{run} failed `{invariant}` ({reason}), but does not repeat: {why}");
    Violation { invariant: DETERMINISTIC.to_string(), reason }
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
    let first_violation = recorded.clone();
    let name = format!("{} of seed {}", entry.key().id, entry.seed);
    let nondeterministic =
        |reason: String| Violation { invariant: DETERMINISTIC.to_string(), reason };
    let mut replays = false;
    let mut stalls = false;
    let mut violation = match recorded {
        _ if failed.invariant == DETERMINISTIC => failed.clone(),
        None => nondeterministic(format!(
            "{name} broke `{}` ({}), and not when it was made again",
            failed.invariant, failed.reason
        )),
        Some(violation) if scenario.progress_named(&violation.invariant).is_some() => {
            // No step violates anything and the trace may be long, so replay it without invariants.
            match replay_all(&without_monitors(scenario), &trace) {
                Ok(state) if state.panicked.is_none() => {
                    stalls = true;
                    violation
                }
                Ok(_) => nondeterministic(format!(
                    "{name} makes no progress, and a handler panics when it is \
                     replayed"
                )),
                Err(why) => nondeterministic(format!(
                    "{name} makes no progress, and a step of it cannot happen when \
                     it is replayed: {why}"
                )),
            }
        }
        Some(Violation { invariant, reason }) => {
            let summary = format!("{name} broke `{invariant}` ({reason})");
            let violation = Violation { invariant, reason };
            match replay(&replay_scenario(scenario, &violation), &trace, Some(&violation.invariant))
            {
                // A replay also checks the ticks that a run has skipped, so it may end earlier.
                Replay::Breaks { steps, violation } => {
                    trace.truncate(steps);
                    replays = true;
                    violation
                }
                Replay::RanToEnd => nondeterministic(format!("{summary}, and its replay does not")),
                Replay::WentAnotherWay(divergence) => nondeterministic(format!(
                    "{summary}, and when it is replayed, step {} ({}) cannot happen: {}",
                    divergence.at + 1,
                    divergence.step,
                    divergence.why
                )),
            }
        }
    };
    if violation.invariant == DETERMINISTIC
        && runner.campaign.only.as_deref() != Some(DETERMINISTIC)
        && let Some((divergence, steps)) = find_two_views(scenario, &trace)
        && runner.find_known(&divergence).is_none()
    {
        trace.truncate(steps);
        (violation, replays) = (divergence, true);
    }
    if scenario.runs_programs() {
        // A signed reason quotes the program's output, which must repeat too.
        let is_same = match split_signature(&failed.reason) {
            Some(_) => violation == *failed,
            None => violation.invariant != DETERMINISTIC || failed.invariant == DETERMINISTIC,
        };
        if !is_same {
            let why = "a program may use `rdrand` or `rdseed`, as C++'s `std::random_device` does";
            violation = unrepeatable(entry.run, failed, why);
        }
    } else if violation.invariant == DETERMINISTIC {
        if failed.invariant != DETERMINISTIC && runner.unreplayable.get().is_none() {
            let first = first_violation.map(|found| ((found, trace.clone()), panics));
            if let Some(((found, steps), panics)) =
                first.or_else(|| fail_again(runner, entry, failed))
            {
                let site = panics.iter().rfind(|site| found.reason.contains(&site.message));
                let panic_site = site.map(PanicSite::to_string);
                let run = UnreplayableRun::new(scenario, found, &steps);
                runner.unreplayable.get_or_init(|| UnreplayableRun { panic_site, ..run });
            }
        }

        // This replay calls each handler twice, and so finds the first nondeterministic one.
        match replay(&without_monitors(scenario), &trace, Some(DETERMINISTIC)) {
            Replay::Breaks { steps, violation: found } if found.invariant == DETERMINISTIC => {
                trace.truncate(steps);
                replays = true;
                violation.reason = format!("{}; {}", violation.reason, found.reason);
            }
            replayed => {
                if let Replay::WentAnotherWay(divergence) = replayed
                    && let Some(difference) = changed_message(&divergence)
                {
                    violation.reason += &format!("; a message differs ({difference})");
                }
                violation.reason += ": a handler depends on something besides its arguments";
            }
        }
    }
    Failure { replays, stalls, ..unreplayed(entry, violation, trace) }
}

/// A violation and its steps, with the panics of the run.
type Recorded = ((Violation, Vec<AnyStep>), Vec<PanicSite>);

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
fn replay_scenario<'a>(scenario: &'a AnyScenario, violation: &Violation) -> Cow<'a, AnyScenario> {
    let mut scenario = FailureFacts::of(scenario, violation).with_cuts(scenario);
    if violation.invariant != NO_PANIC {
        scenario.to_mut().goals.clear();
    }
    scenario
}
