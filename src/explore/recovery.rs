//! The search that follows the main search, and checks that the system recovers from every reached
//! state.

use crate::explore::Limits;
use crate::explore::findings::{Ended, Search};
use crate::observer::{Observer, Progress};
use crate::recovery::interned::InFlightFate;
use crate::recovery::{Batching, OriginVisitor, Recovery, RecoveryResult, RecoverySize};
use crate::scenario::invariant::{Scope, Violation};
use crate::system::search_state::SearchState;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::verdict::Omission;
use crate::words::pluralize;

/// The results for the recovery invariants.
#[derive(Default)]
pub(super) struct Recovered {
    /// The violated invariants, each with the steps up to the state in which faults stop.
    pub(super) found: Vec<(Violation, Vec<AnyStep>)>,
    /// The invariants that hold, each with the most timeouts that recovery takes.
    pub(super) within: Vec<(&'static str, u32)>,
    /// What was shown of each `recovers` and `converges` invariant that holds, and under which
    /// assumptions.
    pub(super) shown: Vec<String>,
    /// Whether a result relies on the declared terms being shiftable.
    pub(super) shifts_terms: bool,
    /// Why the remaining invariants are undecided.
    pub(super) unknown: Vec<Omission>,
}

/// Checks the requested recovery invariants, if the search after `way` was exhaustive.
///
/// # Errors
/// Fails if the main search used a symmetry that does not hold after faults stop.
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
        let is_asked = limits.only.as_ref().is_none_or(|only| only == invariant.name);
        if let Scope::Converges(within, _) = &invariant.scope
            && is_asked
        {
            let from = match scenario.allows_implicit_loss() {
                true => "each state, with the messages in flight lost",
                false => "each state without messages in flight",
            };
            let name = invariant.name;
            recovered.shown.push(format!("`{name}` within {within} on one timed run from {from}"));
        }
        let Scope::Recovers(rules, well) = &invariant.scope else { continue };
        if !is_asked || !limits.all_invariants && !recovered.found.is_empty() {
            continue;
        }
        let batching = Batching { threads: limits.threads, is_forced: limits.force_parallel };
        let mut recovery = Recovery::new(scenario, *rules, &**well).in_batches(batching);
        let origins = |fate, show: &mut OriginVisitor<'_>| {
            search.worlds(fate == InFlightFate::Delivered, show)
        };
        let answer = loop {
            let main = RecoverySize { states: search.states(), bytes: search.bytes() };
            let answer =
                recovery.check(&origins, &mut limit(invariant.name, main, limits, observer));
            // A counterexample is real whatever the reductions assumed. A pass needs them proved.
            if !matches!(answer, RecoveryResult::Within(_)) {
                break answer;
            }
            search.prove_recovery_symmetric(&mut recovery)?;
            if recovery.flushed_soundly() {
                break answer;
            }
        };
        let discarded = search.discarded(recovery.parts());
        if matches!(answer, RecoveryResult::Within(_))
            && !discarded.is_empty()
            && let Err(why) = recovery.parts().verify_obsolete(&discarded)
        {
            let why =
                format!("after faults stop, {why}; --keep-obsolete searches without the claim");
            recovered.unknown.push(Omission::UnsoundReduction(why));
            continue;
        }
        let name = invariant.name;
        match answer {
            RecoveryResult::Within(timeouts) => {
                recovered.shifts_terms |= recovery.parts().terms.are_declared();
                recovered.within.push((name, timeouts));
                let (most, cases) = (pluralize(timeouts, "timeout"), rules.cases(scenario));
                recovered.shown.push(format!("`{name}` within at most {most}{cases}"));
            }
            RecoveryResult::Unknown(why) => {
                recovered.unknown.push(Omission::Recovery { invariant: name.to_string(), why });
            }
            RecoveryResult::Fails(start) => {
                let witness = |start: usize| {
                    let trace = search.trace_to(start);
                    let whole: Vec<AnyStep> = way.iter().chain(&trace).cloned().collect();
                    let (violation, _) = SearchState::after_trace(scenario, &whole)
                        .0
                        .recovery_violation(scenario, Some(name))?;
                    Some((violation, trace))
                };
                let mut found = witness(start);
                if found.is_none() {
                    // The trace may lead to a permutation of the stored state, which may behave
                    // differently now.
                    search.prove_recovery_symmetric(&mut recovery)?;
                    // Or the shortest run takes more timeouts after faults stop than a replay
                    // allows.
                    found = recovery.nearest_origin().filter(|it| *it != start).and_then(witness);
                }
                if found.is_none() {
                    let why = "a run seems not to recover, but a replay does not find it again \
                               within its limits on states and timeouts (Calm::timeouts)";
                    recovered.unknown.push(Omission::Recovery {
                        invariant: name.to_string(),
                        why: why.to_string(),
                    });
                }
                recovered.found.extend(found);
            }
        }
    }
    Ok(recovered)
}

/// Returns the callback that ends a recovery search at a limit or at the observer's request. `main`
/// is the size of the main search, which counts too.
fn limit<'l>(
    invariant: &'l str,
    main: RecoverySize,
    limits: &'l Limits,
    observer: &'l mut dyn Observer,
) -> impl FnMut(RecoverySize) -> Option<String> + 'l {
    move |size| {
        if let Some(why) = limits.out_of_memory(main.bytes + size.bytes) {
            return Some(why);
        }
        let states = main.states + size.states;
        if let Some(most) = limits.states.filter(|most| states >= *most) {
            return Some(format!("state limit reached: {} allowed", pluralize(most, "state")));
        }
        observer.recovering(invariant, size.states);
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
