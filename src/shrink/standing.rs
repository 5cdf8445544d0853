//! The schedules in which to look for a violation that a saved trace no longer shows.

use serde::Serialize;

use crate::protocol::Protocol;
use crate::protocol::choices::Chooser;
use crate::protocol::node::Node;
use crate::random::{Purpose, below, stream};
use crate::scenario::budget::{Faults, Ledger};
use crate::scenario::invariant::{InvariantKind, Violation};
use crate::shrink::fit::{Following, Rewriting, Texts, fitting};
use crate::shrink::shorter::within_budget_of;
use crate::system::calm::Undecided;
use crate::system::replay::{drawn_step, go_on, replay_watching, unwatched};
use crate::system::situation::Situation;
use crate::system::starts::{Start, starts_in};
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep};

/// The result of searching again for the violation of a saved counterexample. See
/// [`Recheck`](crate::report::Recheck).
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[doc(alias("regression status"))]
pub enum Standing {
    /// Another run violates the same invariant.
    StillBreaks {
        /// How many steps it takes.
        steps: usize,
        /// Why the invariant does not hold then.
        reason: String,
    },
    /// Exhaustive searches found no violation, neither in the whole scenario nor within bounds that
    /// contain the saved trace.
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
    let steps = &trace[starts_in(trace)..];
    let mut ledger = Ledger::open(scenario);
    let mut ticks = vec![0; scenario.nodes];
    let mut affordable = |step: &AnyStep| {
        let allowed = match &step.act {
            AnyAct::Input { client, input } => {
                let given = ledger.lanes.get(usize::from(client.0));
                let next = given.and_then(|given| scenario.next_input(*client, *given));
                next.is_some_and(|(to, next)| next == input && to.admits(step.node))
            }
            AnyAct::Tick => ticks.get_mut(step.node.index()).is_some_and(|ticks| {
                *ticks += 1;
                *ticks <= scenario.clocks.until
            }),
            _ => true,
        };
        let Ok(after) = ledger.after(scenario, step) else { return false };
        if let Some(after) = after {
            ledger = after;
        }
        allowed
    };
    let prefix = scenario.prefix.as_ref().map_or(&[][..], |(_, prefix)| prefix);
    scenario.waypoints.is_empty()
        && trace.starts_with(prefix)
        && scenario.depth.is_none_or(|depth| steps.len() <= depth as usize)
        && steps.iter().all(&mut affordable)
        && stays_within_boundary(scenario, trace)
}

/// Returns whether the trace may depend on a [sample](crate::Outbox::sample) other than the first
/// alternative, which no search takes.
///
/// A trace does not record which of its choices are samples, so only a replay can distinguish them.
/// If the protocol samples at all, the choices of steps that no longer replay count as samples.
pub(crate) fn may_depend_on_samples(scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
    let departs = |step: &AnyStep| step.choices.iter().any(|taken| *taken > 0);
    let Some(last) = trace.iter().rposition(departs) else { return false };
    let mut out = scenario.outbox();
    let mut here = Start::of_trace(scenario, trace).here;
    let mut samples = scenario.protocol.scheduled_like(&scenario.protocol).is_some();
    let starts = starts_in(trace);
    for (at, step) in trace[..=last].iter().enumerate() {
        let replays = if at < starts {
            out.choices.chooser = Chooser::Script(step.choices.clone());
            let clock = scenario.first_clock(step.node);
            Node::start(&scenario.protocol, step.node, clock, &mut out).is_ok()
                && out.choices.taken() == step.choices
        } else {
            go_on(scenario, &mut here, step, &mut out).is_ok()
        };
        let made = &out.choices.made;
        samples |= made.iter().any(|choice| choice.of == 0);
        if !replays {
            return samples;
        }
        if made.iter().any(|choice| choice.of == 0 && choice.taken > 0) {
            return true;
        }
    }
    false
}

/// Returns whether the trace, as far as it still replays, takes no step from beyond the state
/// constraint.
fn stays_within_boundary(scenario: &AnyScenario, trace: &[AnyStep]) -> bool {
    let (mut was_within, mut stays) = (true, true);
    if scenario.boundary.is_some() {
        replay_watching(&unwatched(scenario), trace, None, &mut |_, here| {
            stays &= was_within;
            was_within = here.panicked.is_some() || scenario.includes(&here.world);
        });
    }
    stays
}

/// Returns the scenario with the inputs, timeouts, faults and ticks that the trace spent, and no
/// limit on depth: after a refactoring, the same bug may take more steps.
pub(crate) fn around(scenario: &AnyScenario, trace: &[AnyStep]) -> AnyScenario {
    let mut bounded = within_budget_of(scenario, trace);
    // The scenario's own rules still apply, unless they would exclude the trace.
    for rule in &scenario.timers {
        bounded.timers.push(rule.clone());
        if !contains(&bounded, trace) {
            bounded.timers.pop();
        }
    }
    if stays_within_boundary(scenario, trace) {
        bounded.boundary.clone_from(&scenario.boundary);
    }
    // What happens after faults stop depends on which kinds of fault there are.
    if scenario.has_invariant(InvariantKind::Recovers)
        || scenario.has_invariant(InvariantKind::Converges)
    {
        let (spent, allowed) = (bounded.faults, scenario.faults);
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

/// Returns whether the node that causes a step did anything before it, such as send the message.
pub(crate) fn is_led_to(steps: &[AnyStep], at: usize) -> bool {
    let by = match &steps[at].act {
        AnyAct::Deliver { from, .. }
        | AnyAct::Drop { from, .. }
        | AnyAct::Duplicate { from, .. } => *from,
        _ => steps[at].node,
    };
    steps[..at].iter().any(|step| step.node == by)
}

/// Whether the budget allows a step of the trace. A random step may have spent its fault or sent
/// its request.
fn is_unspent(scenario: &AnyScenario, here: &Situation, step: &AnyStep) -> bool {
    let AnyAct::Input { client, input } = &step.act else {
        return here.affordable(scenario, step).is_ok();
    };
    let sent = here.ledger.lanes[usize::from(client.0)];
    scenario.next_input(*client, sent).is_some_and(|(_, next)| next == input)
}

/// Samples `runs` walks that follow the trace as well as they can, with random steps in between and
/// after it. Returns the first that violates the invariant, with its steps.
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
    if let Some(found) = start.here.seems_lost(scenario, Some(invariant))? {
        return Ok(Some((start.steps, found)));
    }
    let mut texts = Texts::new();
    for run in 0..runs {
        let mut draws = stream(0, run, Purpose::Run);
        let mut following = Following::new(scenario, Rewriting::MostSimilar, &mut texts);
        let Start { mut here, steps: mut taken, .. } = Start::of_trace(scenario, steps);
        let mut rest = steps[starts_in(steps)..].iter();
        for _ in 0..steps.len() + steps.len() / 4 {
            let follows = below(&mut draws, 8) > 0;
            let next = match follows {
                true => rest.find_map(|step| {
                    fitting(scenario, &here, step, &mut following)
                        .filter(|step| is_unspent(scenario, &here, step))
                }),
                false => None,
            };
            let step = match next {
                Some(mut step) => {
                    here.take(scenario, &step, &mut following.out);
                    step.choices = following.out.choices.taken();
                    step
                }
                None => match drawn_step(scenario, &here, &mut draws, &mut following.out) {
                    Some((step, after)) => {
                        here = after;
                        step
                    }
                    None => break,
                },
            };
            let found = match here.violation(scenario, Some(step.node), Some(invariant)) {
                None => here.seems_lost(scenario, Some(invariant))?,
                found => found,
            };
            taken.push(step);
            if let Some(found) = found {
                return Ok(Some((taken, found)));
            }
            if here.panicked.is_some() {
                break;
            }
        }
    }
    Ok(None)
}
