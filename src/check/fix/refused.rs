//! Finds out whether only an input guard or a timing assumption keeps a recorded run from failing.
//!
//! A new or a tighter rule only excludes the run. But a repair may change what an old rule sees: it may
//! send the message for which a timer has always waited. A file cannot hold a closure, so the user decides.

use std::time::Duration;

use crate::check::fix::FixRequest;
use crate::check::fix::recorded::{describe_divergence, replay};
use crate::counterexample::Counterexample;
use crate::observer::Observer;
use crate::protocol::Act;
use crate::scenario::StepRules;
use crate::scenario::verdict::Omission;
use crate::shrink::fix_status::{bounded_by, walk_near};
use crate::system::Replay;
use crate::system::replay::{replay_steps, without_monitors};
use crate::system::untyped::{AnyScenario, AnyStep};

/// Returns why the check of a file is inconclusive, if its run fails without the rules of `own`.
#[inline]
pub(super) fn find(
    fix: &FixRequest<'_>,
    file: &Counterexample,
    own: &AnyScenario,
    observer: &mut dyn Observer,
) -> Option<Omission> {
    if file.breaks_nothing() || own.input_guards.is_empty() && own.timing_assumptions.is_empty() {
        return None;
    }
    let steps = match observer.interrupt(Duration::ZERO).run(|| failing_steps(fix, file, own)) {
        Ok(steps) => steps?,
        Err(reason) => return Some(Omission::Stopped(reason)),
    };

    let refusal = match replay_steps(&without_monitors(own), &steps, None, &mut |_, _| {}) {
        Err(Replay::WentAnotherWay(refused)) => {
            let (step, why) = describe_divergence(file, own, &refused);
            match refused.step.act {
                Act::Input { .. } => format!("an input guard refuses {step}"),
                _ => format!("a timing assumption refuses {step}: {why}"),
            }
        }
        // A simulated client waits for its guard, so the other steps of a run may change first.
        _ if file.run.is_some() => {
            "an input guard or a timing assumption delays its steps".to_string()
        }
        _ => return None,
    };
    Some(Omission::Unchecked(format!(
        "its run still violates `{}`, but {refusal}; if your repair is what makes that rule refuse, \
         remove the file",
        file.invariant
    )))
}

/// Returns the steps of the recorded run without the rules, if it then fails.
fn failing_steps(
    fix: &FixRequest<'_>,
    file: &Counterexample,
    own: &AnyScenario,
) -> Option<Vec<AnyStep>> {
    let mut free = own.clone();
    if let Some(stall) = &file.run {
        free.keep_only_detector_rule();
        if free.input_guards.len() == own.input_guards.len() && own.timing_assumptions.is_empty() {
            return None;
        }
        let failing = match replay(fix, file, &free) {
            Replay::Breaks { .. } => stall.clone(),
            _ => stall.still_failing(&free, &file.invariant)?.0,
        };
        return Some(failing.record(&free, &file.invariant).1.steps);
    }

    free.variant.step_rules = StepRules::None;
    match replay(fix, file, &free) {
        Replay::Breaks { steps, .. } => Some(file.steps[..steps].to_vec()),
        Replay::RanToEnd => None,
        // A refactoring may only have renumbered the messages. The first walk adds no step.
        Replay::WentAnotherWay(_) => {
            let near = bounded_by(&free, &file.steps);
            Some(walk_near(&near, &file.steps, &file.invariant, 1).ok()??.0)
        }
    }
}
