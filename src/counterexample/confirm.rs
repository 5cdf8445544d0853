//! Decides whether a failure is one of the user's scenario, and which faults it needs there.

use crate::counterexample::finish::{Candidate, FailingRun, Given};
use crate::observer::{GRACE, Observer};
use crate::protocol::cuts::Cuts;
use crate::scenario::audit::KnownViolation;
use crate::scenario::failure::needs::LaterFaults;
use crate::scenario::rebuilding::rebuilding;
use crate::scenario::{DETERMINISTIC, Invariant, InvariantKind, NO_PANIC, Violation};
use crate::simulate::plan::permanent_cuts;
use crate::simulate::{Rerun, RunId};
use crate::system::Replay;
use crate::system::replay::{down_after, replay_with, replayed};
use crate::system::untyped::{AnyScenario, AnyStep};

/// Why a failure does not count.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("it has a fault that the scenario does not allow ({0})")]
    Fault(String),
    #[error("it needs the cut {0}, which the scenario does not allow")]
    Cuts(Cuts),
    #[error("step {number} of the trace ({step}) cannot happen: {why}")]
    Diverges { number: usize, step: String, why: String },
    #[error("the trace does not break `{0}`")]
    Holds(String),
    #[error("{} of seed {seed} does not break `{goal}`", RunId::of(*run))]
    Progresses { seed: u64, run: u64, goal: String },
    #[error("it is a known violation")]
    Known,
    #[error("{0}")]
    Ambiguous(String),
}

impl Refusal {
    /// Returns whether a replay has contradicted the engine.
    pub(super) fn is_by_replay(&self) -> bool {
        matches!(self, Refusal::Diverges { .. } | Refusal::Holds(_) | Refusal::Progresses { .. })
    }
}

/// Returns the failure as the user's scenario shows it. Its reason may be another one there.
pub(super) fn confirm(
    mut failure: Candidate,
    given: Given<'_>,
    observer: &dyn Observer,
) -> Result<Candidate, Refusal> {
    if failure.facts.is_ambiguity() {
        return Err(Refusal::Ambiguous(failure.facts.describe(given.scenario)));
    }
    let scenario = &given.scenario.with_nodes(failure.nodes);
    check_faults(&failure, scenario)?;

    // A nondeterministic handler need not repeat. And a limit that ends the replay must not hide a
    // failure, which its engine has seen under the same rules.
    let Candidate { facts, run, .. } = &mut failure;
    if facts.invariant != DETERMINISTIC
        && let Ok(repeated) = observer.interrupt(GRACE).run(|| repeat(run, facts, scenario))
    {
        *facts = repeated?;
    }

    // Shrinking may change the values in a reason to those of a known violation.
    match KnownViolation::find(given.known, scenario, facts) {
        Some(_) => Err(Refusal::Known),
        None => Ok(failure),
    }
}

/// Refuses the faults that the user has not allowed. A replay would take any.
fn check_faults(failure: &Candidate, scenario: &AnyScenario) -> Result<(), Refusal> {
    let Candidate { facts, run, origin, extra_faults, .. } = failure;
    let FailingRun::Trace(steps) = run else { return Ok(()) };
    if let Some(step) = extra_faults.first_forbidden(scenario, steps) {
        return Err(Refusal::Fault(step.to_string()));
    }

    // The failure may come before the last permanent partition of its plan.
    let faults = origin.as_ref().map_or(&[][..], |origin| &origin.plan.faults);
    let is_planned = || {
        permanent_cuts(faults.iter(), scenario.nodes).is_some_and(|all| all.includes(facts.cuts()))
    };
    if facts.lacks_cuts(scenario) && !is_planned() {
        return Err(Refusal::Cuts(facts.cuts()));
    }
    Ok(())
}

/// Repeats a run, ends it at its violation, and returns that.
fn repeat(
    run: &mut FailingRun,
    facts: &Violation,
    scenario: &AnyScenario,
) -> Result<Violation, Refusal> {
    let invariant = facts.invariant.as_str();
    let trace = match run {
        FailingRun::Trace(trace) => trace,
        FailingRun::Stall(stall) => {
            let Rerun { seed, run, .. } = *stall;
            let (repeated, violation) =
                Rerun::failing(scenario, &stall.plan, stall.key(), invariant).ok_or_else(|| {
                    Refusal::Progresses { seed, run, goal: invariant.to_string() }
                })?;
            stall.steps = repeated.steps;
            return Ok(violation);
        }
    };

    // Two replicas of a document may have differed by chance.
    let mut scenario = rebuilding(facts.with_own_case(scenario));
    // Unlike an engine, a replay evaluates the goals that were already reached, and they may panic.
    if invariant != NO_PANIC {
        scenario.to_mut().goals.clear();
    }
    let mut ambiguity = None;
    let replay = replay_with(&scenario, trace, Some(invariant), &mut |_, state| {
        ambiguity = state.watches.iter().find_map(|it| it.ambiguity()).map(ToString::to_string);
    });
    if let Some(reason) = ambiguity {
        return Err(Refusal::Ambiguous(reason));
    }

    match replay {
        Replay::Breaks { steps, violation: failure } => {
            trace.truncate(steps);
            Ok(failure)
        }
        Replay::RanToEnd => Err(Refusal::Holds(invariant.to_string())),
        Replay::WentAnotherWay(divergence) => Err(Refusal::Diverges {
            number: divergence.at + 1,
            step: divergence.step.to_string(),
            why: divergence.why,
        }),
    }
}

/// Returns the faults of `scenario` that a failure needs after the last of its `steps`.
pub(super) fn later_faults(
    facts: &Violation,
    steps: &[AnyStep],
    scenario: &AnyScenario,
    observer: &dyn Observer,
) -> LaterFaults {
    if !leaves_a_node_down(scenario, &facts.invariant, steps) {
        return LaterFaults::None;
    }
    let down = down_after(steps).into_iter().collect();
    let needed = scenario.down_limit().needed_by(down);
    if scenario.faults.restarts == 0 {
        return LaterFaults::StayDown(needed);
    }

    let scenario = &*facts.with_own_case(scenario);
    let fails = || replayed(&scenario.staying_down(needed), steps, Some(&facts.invariant));
    if scenario.down_limit().admits(down) {
        match observer.interrupt(GRACE).run(fails) {
            Ok(Replay::RanToEnd) => {}
            Ok(_) => return LaterFaults::StayDown(needed),
            // A replay then tries both cases.
            Err(_) => return LaterFaults::None,
        }
    }

    let needs_loss = || {
        let mut lossless = facts.without_later_loss(scenario);
        lossless.restart_every_node();
        replayed(&lossless, steps, Some(&facts.invariant)) == Replay::RanToEnd
    };
    if facts.has_later_loss(scenario) && observer.interrupt(GRACE).run(needs_loss).unwrap_or(true) {
        LaterFaults::LossAndRestart
    } else {
        LaterFaults::Restart
    }
}

/// Returns whether a violation of a property that must hold despite drift needs that drift.
pub(super) fn needs_drift(
    facts: &Violation,
    steps: &[AnyStep],
    scenario: &AnyScenario,
    observer: &dyn Observer,
) -> bool {
    let name = &facts.invariant;
    let holds_without = || {
        let exact = facts.with_own_case(scenario).without_drift(name);
        exact.is_some_and(|exact| replayed(&exact, steps, Some(name)).violation().is_none())
    };
    scenario.find_invariant(name).is_some_and(|it| it.despite_drift)
        && observer.interrupt(GRACE).run(holds_without).unwrap_or(true)
}

/// Returns whether a violation of `converges` needs the loss of the messages in flight after `steps`.
pub(super) fn needs_implicit_loss(
    facts: &Violation,
    steps: &[AnyStep],
    scenario: &AnyScenario,
    observer: &dyn Observer,
) -> bool {
    let scenario = &*facts.with_own_case(scenario);
    let rules = scenario.find_invariant(&facts.invariant).and_then(Invariant::convergence_rules);
    let needs_loss = || {
        let lossless = AnyScenario { lost_only_when_down: true, ..scenario.clone() };
        replayed(&lossless, steps, Some(&facts.invariant)).violation().is_none()
    };
    rules.is_some_and(|rules| rules.loses_all(scenario))
        && observer.interrupt(GRACE).run(needs_loss).unwrap_or(true)
}

/// Returns whether liveness is checked from a state in which a node is down. The steps then do not
/// say whether it restarts.
pub(crate) fn leaves_a_node_down(
    scenario: &AnyScenario,
    invariant: &str,
    steps: &[AnyStep],
) -> bool {
    let kind = scenario.find_invariant(invariant).map(Invariant::kind);
    matches!(kind, Some(InvariantKind::Recovers | InvariantKind::Converges))
        && !down_after(steps).is_empty()
}
