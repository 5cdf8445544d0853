//! The schedules in which to look for a violation that a saved trace no longer shows.

use std::mem::discriminant;

use serde::Serialize;

use crate::protocol::{Chooser, Node, Protocol};
use crate::recovery::Undecided;
use crate::scenario::{BudgetUsage, Faults, InvariantKind, Violation};
use crate::shrink::lenient::{DebugCache, Replayer, RewriteStrategy, adapt_step};
use crate::shrink::search::within_budget_of;
use crate::system::replay::{
    ReplayDivergence, replay_with, sample_step, step_in_place, without_monitors,
};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};
use crate::system::waiting::{Wait, give_ups};
use crate::system::{LastStep, SearchState, Start};
use crate::util::random::{Purpose, below, stream};

/// The result of searching again for the violation of a saved counterexample. See
/// [`assert_fixed`](crate::testing::assert_fixed).
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[doc(alias("regression status"))]
pub enum FixStatus {
    /// Another run violates the same invariant.
    StillBreaks {
        /// How many steps it takes.
        steps: usize,
        /// Why the invariant does not hold then.
        reason: String,
    },
    /// The default check holds in the whole scenario, and with whatever else the file needs.
    Fixed {
        /// How many states they covered.
        states: u64,
    },
    /// No search could rule the violation out, and no sampled run shows it. This is not a proof.
    FixedAsDrawn {
        /// How many runs were sampled.
        runs: u64,
    },
    /// Nothing in the trace leads to the step that cannot happen. So it is not a run of this
    /// protocol, with or without the bug.
    Stale,
}

/// Returns whether a search of the scenario could contain the trace: the trace fits its budgets,
/// client scripts, prefix, depth and state constraint.
pub(crate) fn contains(scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
    let steps = &trace[initial_step_count(trace)..];
    let mut usage = BudgetUsage::new(scenario);
    let mut ticks = vec![0; scenario.nodes];
    let mut affordable = |step: &AnyStep| {
        let allowed = match &step.act {
            AnyAct::Input { client, input } => {
                let sent = usage.scripts.get(usize::from(client.0));
                let next = sent.and_then(|sent| scenario.next_input(*client, *sent));
                next.is_some_and(|(to, next)| next == input && to.admits(step.node))
            }
            AnyAct::Tick => ticks.get_mut(step.node.index()).is_some_and(|ticks| {
                *ticks += 1;
                *ticks <= scenario.clocks.until
            }),
            _ => true,
        };
        let Ok(after) = usage.after(scenario, step) else { return false };
        if let Some(after) = after {
            usage = after;
        }
        allowed
    };
    let prefix = scenario.prefix.as_ref().map_or(&[][..], |(_, prefix)| prefix);
    !scenario.has_outline()
        && trace.starts_with(prefix)
        && scenario.depth.is_none_or(|depth| steps.len() <= depth as usize)
        && steps.iter().all(&mut affordable)
        && stays_within_constraint(scenario, trace)
        && give_ups(scenario, trace).iter().all(|it| it.wait != Wait::UntilTimeout)
}

/// Returns whether the trace may depend on a [sample](crate::Outbox::sample) other than the first
/// alternative, which no search takes.
///
/// A trace does not record which of its choices are samples, so only a replay can distinguish them.
/// If the protocol samples at all, the choices of steps that no longer replay count as samples.
pub(crate) fn may_depend_on_samples(scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
    let deviates = |step: &AnyStep| step.choices.iter().any(|taken| *taken > 0);
    let Some(last) = trace.iter().rposition(deviates) else { return false };
    let mut out = scenario.outbox();
    let mut state = Start::of_trace(scenario, trace).state;
    let mut samples = scenario.protocol.runtime().scheduled_like(&scenario.protocol).is_some();
    let starts = initial_step_count(trace);
    for (at, step) in trace[..=last].iter().enumerate() {
        let replays = if at < starts {
            out.choices.chooser = Chooser::Script(step.choices.clone());
            let clock = scenario.initial_clock(step.node);
            Node::try_init(&scenario.protocol, step.node, clock, &mut out).is_ok()
                && out.choices.taken() == step.choices
        } else {
            step_in_place(scenario, &mut state, step, &mut out).is_ok()
        };
        let choices = &out.choices.recorded;
        samples |= choices.iter().any(|choice| choice.of == 0);
        if !replays {
            return samples;
        }
        if choices.iter().any(|choice| choice.of == 0 && choice.taken > 0) {
            return true;
        }
    }
    false
}

/// Returns whether the trace, as far as it still replays, takes no step from beyond the state
/// constraint.
pub(crate) fn stays_within_constraint(scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
    let mut was_within = true;
    let mut stays = true;
    if scenario.has_constraint() {
        replay_with(&without_monitors(scenario), trace, None, &mut |_, state| {
            stays &= was_within;
            was_within = state.panicked.is_some() || scenario.includes(&state.world);
        });
    }
    stays
}

/// The same for a lenient replay, which guesses how a change to the code has renumbered messages.
pub(crate) fn seems_within_constraint(scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
    if !scenario.has_constraint() {
        return true;
    }
    let scenario = &without_monitors(scenario);
    let mut cache = DebugCache::new();
    let mut replayer = Replayer::new(scenario, RewriteStrategy::MostSimilar, &mut cache);
    let mut state = Start::of_trace(scenario, trace).state;
    for step in &trace[initial_step_count(trace)..] {
        if state.panicked.is_some() {
            break;
        }
        let Some(step) = adapt_step(scenario, &state, step, &mut replayer) else { continue };
        if !scenario.includes(&state.world) {
            return false;
        }
        state.take(scenario, &step, &mut replayer.out);
    }
    true
}

/// Returns the scenario with the inputs, timeouts, faults and ticks that the trace spent. Deliveries
/// have no limit: after a refactoring, the same bug may take more of them.
pub(crate) fn bounded_by(scenario: &AnyScenario, trace: &[AnyStep]) -> AnyScenario {
    let mut bounded = within_budget_of(scenario, trace);
    // Each action of a transition system is a timeout, and bounds on those rule out its own search.
    if scenario.protocol.as_transitions().is_some() {
        bounded.timers.clear();
        bounded.depth = Some((trace.len() - initial_step_count(trace)) as u32);
    }
    // The scenario's own rules still apply, unless they would exclude the trace.
    for rule in &scenario.timers {
        bounded.timers.push(rule.clone());
        if !contains(&bounded, trace) {
            bounded.timers.pop();
        }
    }
    if stays_within_constraint(scenario, trace) {
        bounded.variant.ignores_constraints = scenario.variant.ignores_constraints;
    }
    // What happens after faults stop depends on which kinds of fault there are.
    if scenario.has_invariant(InvariantKind::Recovers)
        || scenario.has_invariant(InvariantKind::Converges)
    {
        let spent = bounded.faults;
        let allowed = scenario.faults;
        bounded.faults = Faults {
            crashes: spent.crashes.max(allowed.crashes.min(1)),
            restarts: spent.restarts.max(allowed.restarts.min(1)),
            wipes: spent.wipes.max(allowed.wipes.min(1)),
            drops: spent.drops.max(allowed.drops.min(1)),
            duplicates: spent.duplicates.max(allowed.duplicates.min(1)),
        };
    }
    bounded
}

/// Returns whether something could have led to the step at which a replay diverges: its source has
/// acted before, or has caused a similar step by starting.
pub(crate) fn has_cause(steps: &[AnyStep], divergence: &ReplayDivergence) -> bool {
    let source = |step: &AnyStep| match &step.act {
        AnyAct::Deliver { from, .. }
        | AnyAct::Drop { from, .. }
        | AnyAct::Duplicate { from, .. } => *from,
        _ => step.node,
    };
    let outline = |step: &AnyStep| (source(step), step.node, discriminant(&step.act));
    let ReplayDivergence { at, step, enabled, .. } = divergence;
    steps[..*at].iter().any(|earlier| earlier.node == source(step))
        || enabled.iter().any(|other| outline(other) == outline(step))
}

/// Whether the budget allows a step of the trace. A random step may have spent its fault or sent
/// its request.
fn is_within_budget(scenario: &AnyScenario, state: &SearchState, step: &AnyStep) -> bool {
    let AnyAct::Input { client, input } = &step.act else {
        return state.check_budget(scenario, step).is_ok();
    };
    let sent = state.budget_usage.scripts[usize::from(client.0)];
    !state.waiting.contains(*client)
        && scenario.next_input(*client, sent).is_some_and(|(_, next)| next == input)
}

/// Samples `runs` walks that follow the trace as well as they can, with random steps in between and
/// after it. The first has no random step. Returns the first that violates the invariant, with its steps.
///
/// # Errors
/// A walk reached a state of which it is not known whether the system recovers.
pub(crate) fn walk_near(
    scenario: &AnyScenario,
    steps: &[AnyStep],
    invariant: &str,
    runs: u64,
) -> Result<Option<(Vec<AnyStep>, Violation)>, Undecided> {
    let start = Start::of_trace(scenario, steps);
    if let Some(found) = start.state.sample_failure(scenario, Some(invariant))? {
        return Ok(Some((start.steps, found)));
    }
    let mut cache = DebugCache::new();
    for run in 0..runs {
        let mut rng = stream(0, run, Purpose::Run);
        let mut replayer = Replayer::new(scenario, RewriteStrategy::MostSimilar, &mut cache);
        let Start { mut state, steps: mut taken, .. } = Start::of_trace(scenario, steps);
        let mut rest = steps[initial_step_count(steps)..].iter();
        for _ in 0..steps.len() + steps.len() / 4 {
            let follows = run == 0 || below(&mut rng, 8) > 0;
            let next = if follows {
                rest.find_map(|step| {
                    adapt_step(scenario, &state, step, &mut replayer)
                        .filter(|step| is_within_budget(scenario, &state, step))
                })
            } else {
                None
            };
            let step = match next {
                Some(mut step) => {
                    state.take(scenario, &step, &mut replayer.out);
                    step.choices = replayer.out.choices.taken();
                    step
                }
                None if run == 0 => break,
                None => match sample_step(scenario, &state, &mut rng, &mut replayer.out) {
                    Some((step, after)) => {
                        state = after;
                        step
                    }
                    None => break,
                },
            };
            let found =
                match state.failure(scenario, LastStep::at(step.node, None), Some(invariant)) {
                    None => state.sample_failure(scenario, Some(invariant))?,
                    found => found,
                };
            taken.push(step);
            match found {
                Some(found) => return Ok(Some((taken, found))),
                None if state.panicked.is_none() => {}
                None => break,
            }
        }
    }
    Ok(None)
}
