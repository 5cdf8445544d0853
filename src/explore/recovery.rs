//! The search behind the search: whether the system recovers from everything that was reached.

use crate::explore::Limits;
use crate::explore::findings::{Ended, Search};
use crate::observer::{Observer, Progress};
use crate::scenario::invariant::{Scope, Violation};
use crate::system::calm::{Recovery, RecoveryAnswer, lost};
use crate::system::situation::Situation;
use crate::system::untyped::{AnyScenario, AnyStep, AnyWorld};
use crate::verdict::Omission;
use crate::words::many;

/// What was found out of the invariants that ask whether it recovers.
#[derive(Default)]
pub(super) struct Recovered {
    /// Those that are broken, each with the steps to where calm begins.
    pub(super) found: Vec<(Violation, Vec<AnyStep>)>,
    /// The others, each with the most timeouts until all is well.
    pub(super) within: Vec<(&'static str, u32)>,
    /// Why some have no answer.
    pub(super) unknown: Vec<Omission>,
}

/// Shows a first world of each kind, with its number and its depth, in the order found.
pub(super) type Show<'s> = dyn FnMut((usize, u32), &AnyWorld) -> Result<(), String> + 's;

/// Asks all of them, or as many as were asked for, once every state behind these steps is known.
///
/// # Errors
/// Names matter, in a search that took nodes for interchangeable.
pub(super) fn recovered<'a>(
    scenario: &AnyScenario,
    limits: &Limits,
    (search, way): (&impl Search<'a>, &[AnyStep]),
    ended: &Ended,
    observer: &mut dyn Observer,
) -> Result<Recovered, String> {
    let mut recovered = Recovered::default();
    if !matches!(ended, Ended::Exhausted) {
        return Ok(recovered);
    }
    for invariant in &scenario.invariants {
        let Scope::Recovers(calm, well) = &invariant.scope else { continue };
        let is_asked = limits.only.as_ref().is_none_or(|only| only == invariant.name);
        if !is_asked || !limits.all_invariants && !recovered.found.is_empty() {
            continue;
        }
        let mut recovery = Recovery::new(scenario, *calm, &**well);
        let mut limit = limit(search.states(), limits, observer);
        let begin = &mut |start, world: &AnyWorld| recovery.begin(start, world, &mut limit);
        let answer = match search.worlds(!scenario.loses_freely(), begin) {
            Ok(()) => recovery.answer(&mut limit),
            Err(why) => RecoveryAnswer::Unknown(why),
        };
        if !matches!(answer, RecoveryAnswer::Unknown(_)) {
            search.recovers_alike(&mut recovery)?;
        }
        let name = invariant.name;
        match answer {
            RecoveryAnswer::Within(timeouts) => recovered.within.push((name, timeouts)),
            RecoveryAnswer::Unknown(why) => {
                recovered.unknown.push(Omission::Recovery { invariant: name.to_string(), why });
            }
            RecoveryAnswer::Not(start) => {
                let trace = search.trace_to(start);
                let whole: Vec<AnyStep> = way.iter().chain(&trace).cloned().collect();
                let there = Situation::behind(scenario, &whole).0.world;
                let reason = match lost(scenario, &there, *calm, &**well) {
                    Some(lost) => lost.to_string(),
                    None => "once calm, a run does not recover, but it is too long to be told"
                        .to_string(),
                };
                recovered.found.push((Violation { invariant: name.to_string(), reason }, trace));
            }
        }
    }
    Ok(recovered)
}

/// What ends that search: as many states as may be, or the observer.
fn limit<'l>(
    states: usize,
    limits: &'l Limits,
    observer: &'l mut dyn Observer,
) -> impl FnMut(usize) -> Option<String> + 'l {
    move |worlds| {
        let states = states + worlds;
        if let Some(most) = limits.states.filter(|most| states >= *most) {
            return Some(format!("out of room: {} allowed", many(most, "state")));
        }
        let levels = &[0];
        let (transitions, depth, frontier, deepest) = (0, 0, 0, None);
        observer.look(&Progress::Exploring {
            states,
            transitions,
            depth,
            frontier,
            levels,
            deepest,
        })
    }
}
