//! Repeats a failing run to record its steps, and confirms them by a replay.

use std::borrow::Cow;

use splitbrain_invariants::interrupt::Interrupt;

use crate::scenario::invariant::{DETERMINISTIC, NO_PANIC, Violation};
use crate::simulate::campaign::Failure;
use crate::simulate::campaign::corpus::Entry;
use crate::simulate::campaign::runner::Runner;
use crate::simulate::campaign::sampler::RunId;
use crate::system::replay::{Replay, follow_all, replay, unwatched};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::RecordLevel;

/// Repeats a failing run to record its steps. If that is interrupted, the failure has no steps, and
/// its seed and number are the witness.
pub(super) fn record_failure(
    runner: &Runner<'_>,
    entry: &Entry,
    failed: &Violation,
    interrupt: &Interrupt,
) -> Failure {
    interrupt.run(|| recorded(runner, entry.clone(), failed)).unwrap_or_else(|_| {
        let (Entry { seed, run, plan }, violation) = (entry.clone(), failed.clone());
        let (trace, replays, stalls) = (Vec::new(), false, false);
        Failure { seed, run, plan, violation, trace, replays, stalls, alike: 1 }
    })
}

/// Repeats a failing run to record it, and confirms the trace by a strict replay.
fn recorded(runner: &Runner<'_>, Entry { seed, run, plan }: Entry, failed: &Violation) -> Failure {
    let (scenario, only) = (runner.prepared.scenario, runner.campaign.only.as_deref());
    let (outcome, journal) =
        runner.prepared.recorded(&plan, (seed, run), only, RecordLevel::All, None);
    let name = format!("{} of seed {seed}", RunId::of(run));
    let mut trace = journal.steps;
    let not_same = |reason: String| Violation { invariant: DETERMINISTIC.to_string(), reason };
    let (mut replays, mut stalls) = (false, false);
    let mut violation = match outcome.violation {
        _ if failed.invariant == DETERMINISTIC => failed.clone(),
        None => not_same(format!(
            "{name} broke `{}` ({}), and not when it was made again",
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
                    "{name} makes no progress, and a handler panics when it is \
                     replayed"
                )),
                Err(why) => not_same(format!(
                    "{name} makes no progress, and a step of it cannot happen when \
                     it is replayed: {why}"
                )),
            }
        }
        Some(Violation { invariant, reason }) => {
            let broke = format!("{name} broke `{invariant}` ({reason})");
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
