//! Replays traces on the reference semantics, and generates random walks.

use std::borrow::Cow;
use std::collections::BTreeSet;

use rand_chacha::ChaCha8Rng;

use crate::protocol::{Act, NodeId, Outbox, Panic, Protocol, Step};
use crate::scenario::bounds::Assumption;
use crate::scenario::rebuilding::rebuilding;
use crate::scenario::{
    Bound, DETERMINISTIC, Faults, InvalidScenario, Scenario, TimerBound, Violation,
};
use crate::system::starts::{
    check_start_count, initial_step_count, system_start, system_start_count,
};
use crate::system::untyped::{
    AnyOutbox, AnyProtocol, AnyScenario, AnyStep, typed_steps, untyped_steps,
};
use crate::system::{Answer, ImpossibleStep, LastStep, LivenessViolation, SearchState, Start};
use crate::util::lists::distinct;
use crate::util::random::{Purpose, below, stream};
use crate::util::words::pluralize;

/// The result of replaying a trace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Replay<P: Protocol = AnyProtocol> {
    /// An invariant is violated after the first `steps` steps.
    Breaks {
        /// The number of steps up to the violation.
        steps: usize,
        /// The invariant and the reason.
        violation: Violation,
    },
    /// Every step was taken, and the invariant held throughout.
    RanToEnd,
    /// A step was not enabled, so the system diverged from the trace.
    WentAnotherWay(Box<ReplayDivergence<P>>),
}

/// The point at which a replay diverged from its trace.
#[doc(alias = "divergence")]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplayDivergence<P: Protocol = AnyProtocol> {
    /// The zero-based index of the step that could not happen.
    pub at: usize,
    /// The step.
    pub step: Step<P>,
    /// Why it could not happen.
    pub why: String,
    /// The steps that were enabled instead.
    pub enabled: Vec<Step<P>>,
}

/// Replays a trace exactly, until the named invariant is violated. If `invariant` is `None`, any
/// violation ends the replay.
///
/// Fault budgets are ignored: a trace may contain any enabled step.
///
/// A [liveness property](Scenario::temporal) is checked only if it is named. The trace violates it
/// if it ends in a fair loop that does, or in a state in which it is fair to stutter forever.
pub fn replay<P: Protocol>(
    scenario: &Scenario<P>,
    steps: &[Step<P>],
    invariant: Option<&str>,
) -> Replay<P> {
    replayed(&scenario.erased(), &untyped_steps(steps), invariant).typed()
}

/// Like [`replay`], for untyped steps.
pub(crate) fn replayed(
    scenario: &AnyScenario,
    steps: &[AnyStep],
    invariant: Option<&str>,
) -> Replay {
    replay_with(scenario, steps, invariant, &mut |_, _| {})
}

/// Like [`replayed`], but calls `on_state` with each state and the step that led to it.
pub(crate) fn replay_with(
    scenario: &AnyScenario,
    steps: &[AnyStep],
    invariant: Option<&str>,
    on_state: &mut dyn FnMut(Option<&AnyStep>, &SearchState),
) -> Replay {
    match replay_steps(scenario, steps, invariant, on_state) {
        Ok(state) => judge_end(scenario, steps, invariant, &state),
        Err(replay) => replay,
    }
}

/// Like [`replay_with`], but returns the last state in place of judging what follows it.
///
/// # Errors
/// A step violates the invariant, or cannot happen.
pub(crate) fn replay_steps(
    scenario: &AnyScenario,
    steps: &[AnyStep],
    invariant: Option<&str>,
    on_state: &mut dyn FnMut(Option<&AnyStep>, &SearchState),
) -> Result<SearchState, Replay> {
    let diverges = |at: usize, why, enabled| {
        let step = steps[at].clone();
        Err(Replay::WentAnotherWay(Box::new(ReplayDivergence { at, step, why, enabled })))
    };

    let initial_steps = initial_step_count(steps);
    let Start { mut state, observations, .. } = match Start::from_trace_strict(scenario, steps) {
        Ok(start) => start,
        Err((index, why)) => {
            let all = check_start_count(scenario).map_or(Vec::new(), |()| Start::all(scenario));
            return diverges(index, why, distinct(all.into_iter().flat_map(|start| start.steps)));
        }
    };
    on_state(None, &state);
    if let Some(violation) = state.failure(scenario, LastStep::start(&observations), invariant) {
        return Err(Replay::Breaks { steps: initial_steps, violation });
    }

    let mut out = scenario.outbox();
    for (index, step) in steps.iter().enumerate().skip(initial_steps) {
        // Nondeterminism shows only when a handler is called twice.
        let before = (invariant == Some(DETERMINISTIC)).then(|| state.clone());
        let panic = match step_in_place(scenario, &mut state, step, &mut out) {
            Ok(panic) => panic,
            Err(ImpossibleStep(why)) => {
                let before = replay_all(scenario, &steps[..index]).unwrap_or(state);
                return diverges(index, why, enabled_steps(scenario, &before));
            }
        };
        on_state(Some(step), &state);

        if let Some(mut repeated) = before {
            let first = handler_result(&state, step, panic.as_ref(), &out);
            let panic = repeated.take(scenario, step, &mut out).panicked;
            let second = handler_result(&repeated, step, panic.as_ref(), &out);
            if first != second {
                let violation = Violation::of_nondeterminism(step, &first.diff(&second));
                return Err(Replay::Breaks { steps: index + 1, violation });
            }
        }

        let last = LastStep::at(step.node, panic.as_ref());
        if let Some(violation) = state.failure(scenario, last, invariant) {
            return Err(Replay::Breaks { steps: index + 1, violation });
        }
    }
    Ok(state)
}

/// Judges a trace that ends in `state`. It may be a lasso, and otherwise faults stop there.
pub(crate) fn judge_end(
    scenario: &AnyScenario,
    steps: &[AnyStep],
    invariant: Option<&str>,
    state: &SearchState,
) -> Replay {
    let lasso = LivenessViolation::find(scenario, steps, invariant).map(|found| found.violation);
    match lasso.or_else(|| Some(state.recovery_violation(scenario, invariant)?.0)) {
        Some(violation) => Replay::Breaks { steps: steps.len(), violation },
        None => Replay::RanToEnd,
    }
}

/// If equal changes give a document two views within `steps`, returns that failure and the number
/// of its steps. An engine sees such a bug as a nondeterministic handler.
pub(crate) fn find_two_views(
    scenario: &AnyScenario,
    steps: &[AnyStep],
) -> Option<(Violation, usize)> {
    let invariant = scenario.document_invariant()?.name;
    match replayed(&rebuilding(Cow::Borrowed(scenario)), steps, Some(invariant)) {
        Replay::Breaks { steps, violation } if violation.has_two_views() => {
            Some((violation, steps))
        }
        _ => None,
    }
}

/// Returns the result of the handler call that led to `state`.
fn handler_result(
    state: &SearchState,
    step: &AnyStep,
    panic: Option<&Panic>,
    out: &AnyOutbox,
) -> Answer {
    Answer::capture(&state.world.nodes[step.node.index()], panic, out)
}

/// Takes a step exactly as recorded, and returns its panic, if any. If it cannot happen, returns the
/// reason and leaves `state` unchanged.
pub(crate) fn try_step<P: Protocol>(
    scenario: &Scenario<P>,
    state: &mut SearchState<P>,
    step: &Step<P>,
    out: &mut Outbox<P>,
) -> Result<Option<Panic>, ImpossibleStep> {
    let mut next = state.clone();
    let panic = step_in_place(scenario, &mut next, step, out)?;
    *state = next;
    Ok(panic)
}

/// Like [`try_step`], but may leave `state` changed on failure.
pub(crate) fn step_in_place<P: Protocol>(
    scenario: &Scenario<P>,
    state: &mut SearchState<P>,
    step: &Step<P>,
    out: &mut Outbox<P>,
) -> Result<Option<Panic>, ImpossibleStep> {
    if let Some((node, _)) = &state.panicked {
        return Err(ImpossibleStep(format!("{node}'s handler panicked before it")));
    }
    state.world.possible(scenario, step)?;
    let panic = state.take(scenario, step, out).panicked;
    let taken: Vec<u32> = out.choices.taken();
    if state.panicked.is_none() && taken != step.choices {
        return Err(ImpossibleStep(format!(
            "its handler chooses {taken:?}, but the step records {:?}",
            step.choices
        )));
    }
    Ok(panic)
}

/// Returns the enabled steps, ignoring budgets. Faults are limited to the kinds that the scenario
/// allows.
pub(crate) fn enabled_steps(scenario: &AnyScenario, state: &SearchState) -> Vec<AnyStep> {
    let mut unbounded = scenario.clone();
    let any = |allowed: u16| if allowed > 0 { Faults::ANY } else { 0 };
    let Faults { crashes, restarts, wipes, drops, duplicates } = scenario.faults;
    unbounded.faults = Faults {
        crashes: any(crashes),
        restarts: any(restarts),
        wipes: any(wipes),
        drops: any(drops),
        duplicates: any(duplicates),
    };
    unbounded.clocks.until = u64::MAX;
    for rule in &mut unbounded.timers {
        rule.firing = TimerBound::Any;
    }
    state.acts(&unbounded, &mut BTreeSet::new())
}

/// Returns the steps of the scenario's prefix, after checking that they can happen.
pub(crate) fn prefix(scenario: &AnyScenario) -> Result<Vec<AnyStep>, InvalidScenario> {
    let Some((name, steps)) = &scenario.prefix else { return Ok(Vec::new()) };
    match replay(scenario, steps, None) {
        Replay::RanToEnd => Ok(steps.clone()),
        Replay::Breaks { steps, violation } => Err(InvalidScenario(format!(
            "the prefix `{name}` breaks `{}` after {}: {}",
            violation.invariant,
            pluralize(steps, "step"),
            violation.reason
        ))),
        Replay::WentAnotherWay(divergence) => Err(InvalidScenario(format!(
            "step {} of the prefix `{name}` ({}) cannot happen: {}",
            divergence.at + 1,
            divergence.step,
            divergence.why
        ))),
    }
}

/// Returns whether a search of the scenario can take the steps of a trace: they follow the client
/// scripts, and stay within the budgets, the depth and the state constraint. The last step may
/// leave the constraint, and the scenario's prefix is exempt.
pub(crate) fn is_within_bounds(scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
    let prefix = scenario.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
    let scripted = if trace.starts_with(prefix) { prefix.len() } else { 0 };
    let (start, rest) = trace.split_at(scripted.max(initial_step_count(trace)));
    // With an outline, the depth counts from each waypoint.
    let max_depth = scenario.depth.filter(|_| !scenario.has_outline());
    let Ok(mut state) = replay_all(scenario, start) else { return false };
    let mut out = scenario.outbox();
    max_depth.is_none_or(|max| rest.len() <= max as usize + prefix.len() - scripted)
        && rest.iter().enumerate().all(|(index, step)| {
            // A search expands its only initial state even outside the constraint.
            let is_only_start = index == 0 && start.len() == scripted;
            (is_only_start || scenario.includes(&state.world))
                && state.allows(scenario, step)
                && step_in_place(scenario, &mut state, step, &mut out).is_ok()
        })
}

/// Returns the bounds of a search that a simulated trace exceeds.
pub(crate) fn exceeded_bounds(scenario: &AnyScenario, trace: &[AnyStep]) -> Vec<Assumption> {
    let (start, rest) = trace.split_at(initial_step_count(trace));
    let (mut state, _) = SearchState::after_trace(scenario, start);
    let mut out = scenario.outbox();
    let mut bounds = BTreeSet::new();
    let mut follows_scripts = true;
    for step in rest {
        bounds.extend(state.check_budget(scenario, step).err());
        follows_scripts &= !matches!(step.act, Act::Input { .. }) || state.allows(scenario, step);
        state.take(scenario, step, &mut out);
    }
    bounds.extend(scenario.depth.filter(|max| rest.len() > *max as usize).map(|_| Bound::Depth));
    let mut exceeded = scenario.exploration_bounds();
    // A run starts with the prefix, but shrinking may remove steps of it.
    let keeps_prefix = scenario.prefix.as_ref().is_none_or(|(_, steps)| trace.starts_with(steps));
    exceeded.retain(|bound| match bound {
        Assumption::Inputs { .. } | Assumption::SampledInputs { .. } => !follows_scripts,
        Assumption::Prefix { .. } => !keeps_prefix,
        _ => false,
    });
    exceeded.extend(bounds.into_iter().map(|bound| scenario.assumption(bound)));
    exceeded
}

/// Returns the nodes that are down after a trace.
pub(crate) fn down_after(trace: &[AnyStep]) -> Vec<NodeId> {
    let mut down = Vec::new();
    for step in trace {
        match step.act {
            Act::Crash => down.push(step.node),
            Act::Restart | Act::Wiped => down.retain(|node| *node != step.node),
            _ => {}
        }
    }
    down
}

/// Applies all steps of a trace, and returns the final state.
///
/// # Errors
/// Returns the reason why a step cannot happen.
pub fn replay_all<P: Protocol>(
    scenario: &Scenario<P>,
    steps: &[Step<P>],
) -> Result<SearchState<P>, ImpossibleStep> {
    let mut out = scenario.outbox();
    let mut state =
        Start::from_trace_strict(scenario, steps).map_err(|(_, why)| ImpossibleStep(why))?.state;
    let mut rest = steps[initial_step_count(steps)..].iter();
    rest.try_for_each(|step| step_in_place(scenario, &mut state, step, &mut out).map(drop))?;
    Ok(state)
}

/// Returns the scenario without invariants and goals, whose monitors take much memory in a long
/// run.
pub(crate) fn without_monitors<P: Protocol>(scenario: &Scenario<P>) -> Scenario<P> {
    let mut bare = scenario.clone();
    bare.retain_invariants(|_| false);
    bare.goals.clear();
    bare
}

/// Generates a random walk of up to `max` steps from one of the initial states.
///
/// Each step is sampled uniformly from the enabled steps that the budgets allow. `seed` and `run`
/// determine the result. The walk ends early if no step is enabled.
#[doc(alias = "random_walk")]
pub fn walk<P: Protocol>(
    scenario: &Scenario<P>,
    (seed, run): (u64, u64),
    max: usize,
) -> Vec<Step<P>> {
    typed_steps(&random_walk(&scenario.erased(), (seed, run), max))
}

fn random_walk(scenario: &AnyScenario, (seed, run): (u64, u64), max: usize) -> Vec<AnyStep> {
    let mut rng = stream(seed, run, Purpose::Run);
    let mut out = scenario.outbox();
    let Start { mut steps, mut state, .. } = sample_start(scenario, &mut rng);
    let max = max + steps.len();
    while steps.len() < max
        && let Some((step, after)) = sample_step(scenario, &state, &mut rng, &mut out)
    {
        steps.push(step);
        state = after;
    }
    steps
}

fn sample_start(scenario: &AnyScenario, rng: &mut ChaCha8Rng) -> Start {
    let mut index = |count: usize| if count == 1 { 0 } else { below(rng, count as u64) };
    if let Some(count) = system_start_count(scenario) {
        return Start::of_trace(scenario, &system_start(index(count) as u32, count));
    }
    let first = |_| vec![Start::of_trace(scenario, &[])];
    let mut starts = check_start_count(scenario).map_or_else(first, |()| Start::all(scenario));
    starts.swap_remove(index(starts.len()) as usize)
}

/// Samples a step uniformly from the enabled steps that the budgets allow, and returns it with the
/// next state. Returns `None` if there is no such step.
pub(crate) fn sample_step(
    scenario: &AnyScenario,
    state: &SearchState,
    rng: &mut ChaCha8Rng,
    out: &mut AnyOutbox,
) -> Option<(AnyStep, SearchState)> {
    let mut next = Vec::new();
    for act in state.acts(scenario, &mut BTreeSet::new()) {
        state.outcomes(scenario, &act, out, |step, after, _| next.push((step, after)));
    }
    let within = |after: &SearchState| after.panicked.is_some() || scenario.includes(&after.world);
    next.retain(|(_, after)| within(after));
    match next.len() {
        0 => None,
        possible => Some(next.swap_remove(below(rng, possible as u64) as usize)),
    }
}

impl Replay {
    pub(crate) fn violation(self) -> Option<Violation> {
        match self {
            Replay::Breaks { violation, .. } => Some(violation),
            Replay::RanToEnd | Replay::WentAnotherWay(_) => None,
        }
    }

    /// Gives its steps their type.
    pub(crate) fn typed<P: Protocol>(self) -> Replay<P> {
        match self {
            Replay::Breaks { steps, violation } => Replay::Breaks { steps, violation },
            Replay::RanToEnd => Replay::RanToEnd,
            Replay::WentAnotherWay(divergence) => {
                let ReplayDivergence { at, step, why, enabled } = *divergence;
                let (step, enabled) = (typed_steps(&[step]).remove(0), typed_steps(&enabled));
                Replay::WentAnotherWay(Box::new(ReplayDivergence { at, step, why, enabled }))
            }
        }
    }
}
