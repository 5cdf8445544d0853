//! Repeats a failing run to record its steps, and confirms them by a replay.

use std::borrow::Cow;

use splitbrain_invariants::interrupt::Interrupt;

use crate::scenario::{DETERMINISTIC, NO_PANIC, Violation};
use crate::simulate::campaign::corpus::Entry;
use crate::simulate::campaign::runner::Runner;
use crate::simulate::campaign::sampler::RunId;
use crate::simulate::campaign::{Failure, Simulation};
use crate::system::Replay;
use crate::system::replay::{replay, replay_all, without_monitors};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::RecordLevel;
use crate::verdict::Omission;

/// Repeats a failing run to record its steps. If that is interrupted, the failure has no steps, and
/// its seed and number are the witness.
pub(super) fn record_failure(
    runner: &Runner<'_>,
    entry: &Entry,
    failed: &Violation,
    interrupt: &Interrupt,
) -> Failure {
    interrupt.run(|| record_and_confirm(runner, entry.clone(), failed)).unwrap_or_else(|_| {
        let Entry { seed, run, plan } = entry.clone();
        let trace = Vec::new();
        let replays = false;
        let stalls = false;
        Failure { seed, run, plan, violation: failed.clone(), trace, replays, stalls, alike: 1 }
    })
}

impl Simulation {
    /// Turns a failure that no replay has confirmed into an omission. A model that does not repeat
    /// has a bug, but a real program has only met a limit of the simulator.
    pub(crate) fn discard_unrepeatable(&mut self) {
        let is_unconfirmed = |failure: &mut Failure| {
            failure.violation.invariant == DETERMINISTIC || !failure.replays && !failure.stalls
        };
        if let Some(Failure { run, violation, .. }) = self.failure.take_if(is_unconfirmed) {
            self.evidence.violation = None;
            self.evidence.omitted.push(Omission::Unchecked(format!(
                "{} failed `{}` ({}), but repeating it gave another result or was interrupted",
                RunId::of(run),
                violation.invariant,
                violation.reason
            )));
            self.verdict = self.evidence.verdict();
        }
    }
}

/// Repeats a failing run to record it, and confirms the trace by a strict replay.
fn record_and_confirm(
    runner: &Runner<'_>,
    Entry { seed, run, plan }: Entry,
    failed: &Violation,
) -> Failure {
    let scenario = runner.prepared.scenario;
    let record =
        |only| runner.prepared.run_recorded(&plan, (seed, run), only, RecordLevel::All, None);
    let (mut outcome, mut journal) = record(runner.campaign.only.as_deref());
    if outcome.violation.as_ref().is_some_and(runner.is_known) {
        (outcome, journal) = record(Some(&failed.invariant));
    }
    let name = format!("{} of seed {seed}", RunId::of(run));
    let mut trace = journal.steps;
    let nondeterministic =
        |reason: String| Violation { invariant: DETERMINISTIC.to_string(), reason };
    let mut replays = false;
    let mut stalls = false;
    let mut violation = match outcome.violation {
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
                // A replay checks after every clock tick, and may find the violation earlier.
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
    if violation.invariant == DETERMINISTIC {
        // This replay calls each handler twice, and so finds the first nondeterministic one.
        match replay(&without_monitors(scenario), &trace, Some(DETERMINISTIC)) {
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
fn replay_scenario<'a>(scenario: &'a AnyScenario, violation: &Violation) -> Cow<'a, AnyScenario> {
    if violation.invariant == NO_PANIC {
        Cow::Borrowed(scenario)
    } else {
        Cow::Owned(AnyScenario { goals: Vec::new(), ..scenario.clone() })
    }
}
