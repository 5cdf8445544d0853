//! Replays traces on the reference semantics, and generates random walks.

use std::collections::BTreeSet;

use rand_chacha::ChaCha8Rng;

use crate::lists::distinct;
use crate::protocol::step::Step;
use crate::protocol::{Outbox, Protocol};
use crate::random::{Purpose, below, stream};
use crate::scenario::Scenario;
use crate::scenario::budget::{Faults, Firing};
use crate::scenario::invariant::{DETERMINISTIC, Violation};
use crate::system::answer::Answer;
use crate::system::behaviour::LivenessViolation;
use crate::system::situation::Situation;
use crate::system::starts::{Start, can_try_all, starts_in};
use crate::system::untyped::{
    AnyOutbox, AnyProtocol, AnyScenario, AnyStep, typed_steps, untyped_steps,
};
use crate::words::many;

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
    WentAnotherWay(Box<Detour<P>>),
}

/// The point at which a replay diverged from its trace.
#[doc(alias = "divergence")]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Detour<P: Protocol = AnyProtocol> {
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
    replay_watching(&scenario.system(), &untyped_steps(steps), invariant, &mut |_, _| {}).typed()
}

/// Like [`replay`], but calls `watch` with each state and the step that led to it.
pub(crate) fn replay_watching(
    scenario: &AnyScenario,
    steps: &[AnyStep],
    invariant: Option<&str>,
    watch: &mut dyn FnMut(Option<&AnyStep>, &Situation),
) -> Replay {
    let mut out = scenario.outbox();
    let begun = starts_in(steps);
    let mut here = match Start::exactly(scenario, steps) {
        Ok(start) => start.here,
        Err((at, why)) => {
            let all = can_try_all(scenario).map_or(Vec::new(), |()| Start::all(scenario));
            let enabled = distinct(all.into_iter().flat_map(|start| start.steps));
            let step = steps[at].clone();
            return Replay::WentAnotherWay(Box::new(Detour { at, step, why, enabled }));
        }
    };
    let sought = |here: &Situation, changed| here.violation(scenario, changed, invariant);
    watch(None, &here);
    if let Some(violation) = sought(&here, None) {
        return Replay::Breaks { steps: begun, violation };
    }
    for (at, step) in steps.iter().enumerate().skip(begun) {
        // Nondeterminism shows only when a handler is called twice.
        let before = (invariant == Some(DETERMINISTIC)).then(|| here.clone());
        if let Err(why) = go_on(scenario, &mut here, step, &mut out) {
            let before = follow_all(scenario, &steps[..at]).unwrap_or(here);
            let enabled = possible_acts(scenario, &before);
            return Replay::WentAnotherWay(Box::new(Detour {
                at,
                step: step.clone(),
                why,
                enabled,
            }));
        }
        watch(Some(step), &here);
        if let Some(mut again) = before {
            let first = answered(&here, step, &out);
            again.take(scenario, step, &mut out);
            let second = answered(&again, step, &out);
            if first != second {
                let violation = Violation::of_purity(step, &first.beside(&second));
                return Replay::Breaks { steps: at + 1, violation };
            }
        }
        if let Some(violation) = sought(&here, Some(step.node)) {
            return Replay::Breaks { steps: at + 1, violation };
        }
    }
    if let Some(LivenessViolation { violation, .. }) =
        LivenessViolation::of(scenario, steps, invariant)
    {
        return Replay::Breaks { steps: steps.len(), violation };
    }
    // Faults stop at the end of the trace.
    match here.lost(scenario, invariant) {
        Some((violation, _)) => Replay::Breaks { steps: steps.len(), violation },
        None => Replay::RanToEnd,
    }
}

/// Returns the result of the handler call that led to `here`.
fn answered(here: &Situation, step: &AnyStep, out: &AnyOutbox) -> Answer {
    let panicked = here.panicked.as_ref().map(|(_, panicked)| panicked);
    Answer::of(&here.world.nodes[step.node.index()], panicked, out)
}

/// Takes a step exactly as recorded. If it cannot happen, returns the reason and leaves `here`
/// unchanged.
pub(crate) fn follow<P: Protocol>(
    scenario: &Scenario<P>,
    here: &mut Situation<P>,
    step: &Step<P>,
    out: &mut Outbox<P>,
) -> Result<(), String> {
    let mut next = here.clone();
    go_on(scenario, &mut next, step, out)?;
    *here = next;
    Ok(())
}

/// Like [`follow`], but may leave `here` changed on failure.
pub(crate) fn go_on<P: Protocol>(
    scenario: &Scenario<P>,
    here: &mut Situation<P>,
    step: &Step<P>,
    out: &mut Outbox<P>,
) -> Result<(), String> {
    if let Some((node, _)) = &here.panicked {
        return Err(format!("{node}'s handler panicked before it"));
    }
    here.world.possible(scenario, step)?;
    here.take(scenario, step, out);
    let taken: Vec<u32> = out.choices.taken();
    if here.panicked.is_none() && taken != step.choices {
        return Err(format!(
            "its handler chooses {taken:?}, but the step records {:?}",
            step.choices
        ));
    }
    Ok(())
}

/// Returns the enabled steps, ignoring budgets. Faults are limited to the kinds that the scenario
/// allows.
pub(crate) fn possible_acts(scenario: &AnyScenario, here: &Situation) -> Vec<AnyStep> {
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
        rule.firing = Firing::Any;
    }
    here.acts(&unbounded, &mut BTreeSet::new())
}

/// Returns the steps of the scenario's prefix, after checking that they can happen.
pub(crate) fn prefix(scenario: &AnyScenario) -> Result<Vec<AnyStep>, String> {
    let Some((name, steps)) = &scenario.prefix else { return Ok(Vec::new()) };
    match replay(scenario, steps, None) {
        Replay::RanToEnd => Ok(steps.clone()),
        Replay::Breaks { steps, violation } => Err(format!(
            "the prefix `{name}` breaks `{}` after {}: {}",
            violation.invariant,
            many(steps, "step"),
            violation.reason
        )),
        Replay::WentAnotherWay(detour) => Err(format!(
            "step {} of the prefix `{name}` ({}) cannot happen: {}",
            detour.at + 1,
            detour.step,
            detour.why
        )),
    }
}

/// Applies all steps of a trace, and returns the final state.
///
/// # Errors
/// Returns the reason why a step cannot happen.
pub fn follow_all<P: Protocol>(
    scenario: &Scenario<P>,
    steps: &[Step<P>],
) -> Result<Situation<P>, String> {
    let mut out = scenario.outbox();
    let mut here = Start::exactly(scenario, steps).map_err(|(_, why)| why)?.here;
    let mut rest = steps[starts_in(steps)..].iter();
    rest.try_for_each(|step| go_on(scenario, &mut here, step, &mut out))?;
    Ok(here)
}

/// Returns the scenario without invariants and goals, whose monitors take much memory in a long
/// run.
pub(crate) fn unwatched<P: Protocol>(scenario: &Scenario<P>) -> Scenario<P> {
    let mut bare = scenario.clone();
    bare.invariants.clear();
    bare.goals.clear();
    bare
}

/// Generates a random walk of up to `most` steps from one of the initial states.
///
/// Each step is sampled uniformly from the enabled steps that the budgets allow. `seed` and `run`
/// determine the result. The walk ends early if no step is enabled.
#[doc(alias = "random_walk")]
pub fn walk<P: Protocol>(
    scenario: &Scenario<P>,
    (seed, run): (u64, u64),
    most: usize,
) -> Vec<Step<P>> {
    typed_steps(&walked(&scenario.system(), (seed, run), most))
}

fn walked(scenario: &AnyScenario, (seed, run): (u64, u64), most: usize) -> Vec<AnyStep> {
    let mut random = stream(seed, run, Purpose::Run);
    let mut out = scenario.outbox();
    let first = |_| vec![Start::of_trace(scenario, &[])];
    let mut starts = can_try_all(scenario).map_or_else(first, |()| Start::all(scenario));
    let index = match starts.len() {
        1 => 0,
        several => below(&mut random, several as u64) as usize,
    };
    let Start { mut steps, mut here, .. } = starts.swap_remove(index);
    let most = most + steps.len();
    while steps.len() < most
        && let Some((step, after)) = drawn_step(scenario, &here, &mut random, &mut out)
    {
        steps.push(step);
        here = after;
    }
    steps
}

/// Samples a step uniformly from the enabled steps that the budgets allow, and returns it with the
/// next state. Returns `None` if there is no such step.
pub(crate) fn drawn_step(
    scenario: &AnyScenario,
    here: &Situation,
    random: &mut ChaCha8Rng,
    out: &mut AnyOutbox,
) -> Option<(AnyStep, Situation)> {
    let mut next = Vec::new();
    for act in here.acts(scenario, &mut BTreeSet::new()) {
        here.outcomes(scenario, &act, out, |step, after, _| next.push((step, after)));
    }
    let within = |after: &Situation| after.panicked.is_some() || scenario.includes(&after.world);
    next.retain(|(_, after)| within(after));
    match next.len() {
        0 => None,
        possible => Some(next.swap_remove(below(random, possible as u64) as usize)),
    }
}

impl Replay {
    pub(crate) fn typed<P: Protocol>(self) -> Replay<P> {
        let one = |step: AnyStep| typed_steps(&[step]).remove(0);
        match self {
            Replay::Breaks { steps, violation } => Replay::Breaks { steps, violation },
            Replay::RanToEnd => Replay::RanToEnd,
            Replay::WentAnotherWay(detour) => {
                let Detour { at, step, why, enabled } = *detour;
                let enabled = typed_steps(&enabled);
                Replay::WentAnotherWay(Box::new(Detour { at, step: one(step), why, enabled }))
            }
        }
    }
}
