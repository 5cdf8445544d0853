//! Removes steps: in chunks, singly, by causality, and in pairs.

use crate::shrink::TraceShrinker;
use crate::system::causality::{causal_past, causal_steps, causes, conflicting_steps};
use crate::system::starts::initial_step_count;
use crate::system::untyped::AnyAct;

/// Keeps only the causal past of the conflicting steps or, failing that, of all steps that emitted
/// events. This helps little before chunks are removed, because in a long exchange nearly every
/// step precedes the later ones causally.
pub(super) fn keep_causal_past(shrinker: &mut TraceShrinker<'_>) {
    let scenario = shrinker.scenario.clone();
    let starts = initial_step_count(&shrinker.failing);
    let replayed = causal_steps(&scenario, &shrinker.failing);
    let nodes: Vec<String> = scenario.node_ids().map(|node| node.to_string()).collect();
    let causes = causes(&replayed);
    let conflicts = conflicting_steps(&replayed, &nodes, &shrinker.violation.reason);
    let emitting = replayed.iter().filter(|step| step.emits);
    for roots in [conflicts, emitting.map(|step| step.number).collect()] {
        let past = causal_past(&causes, (1..=starts).chain(roots).chain([shrinker.failing.len()]));
        let steps = (1..).zip(&shrinker.failing).filter(|(number, _)| past.contains(number));
        let steps: Vec<_> = steps.map(|(_, step)| step.clone()).collect();
        if steps.len() < shrinker.failing.len() && shrinker.attempt(&scenario, &steps) {
            return;
        }
    }
}

/// Delta debugging (Zeller & Hildebrandt, TSE 2002): removes ever smaller chunks, from the end
/// backwards, until no single step can be removed.
pub(super) fn remove_chunks(shrinker: &mut TraceShrinker<'_>) {
    remove_chunks_from(shrinker, (shrinker.failing.len() / 2).max(1));
}

/// Removes single steps until none can be removed.
pub(super) fn remove_singles(shrinker: &mut TraceShrinker<'_>) {
    remove_chunks_from(shrinker, 1);
}

fn remove_chunks_from(shrinker: &mut TraceShrinker<'_>, mut chunk: usize) {
    let scenario = shrinker.scenario.clone();
    loop {
        let mut shorter = false;
        let mut end = shrinker.failing.len();
        while end > 0 && !shrinker.is_exhausted() {
            let start = end.saturating_sub(chunk);
            let mut steps = shrinker.failing.clone();
            steps.drain(start..end);
            if shrinker.attempt(&scenario, &steps) {
                shorter = true;
                end = start.min(shrinker.failing.len());
            } else {
                end = start;
            }
        }
        if shrinker.is_exhausted() || chunk == 1 && !shorter {
            return;
        }
        chunk = (chunk / 2).max(1);
    }
}

/// The longest trace in which pairs are tried, since their number is quadratic.
const MAX_LEN_FOR_PAIRS: usize = 120;

/// Removes pairs of steps until no pair can be removed. Ticks are tried only in a short trace.
pub(super) fn remove_pairs(shrinker: &mut TraceShrinker<'_>) {
    let scenario = shrinker.scenario.clone();
    'again: while shrinker.failing.len() <= MAX_LEN_FOR_PAIRS {
        for second in (1..shrinker.failing.len()).rev() {
            for first in (0..second).rev() {
                if shrinker.is_exhausted() {
                    return;
                }
                let is_tick = |at: usize| shrinker.failing[at].act == AnyAct::Tick;
                if !shrinker.is_short() && (is_tick(first) || is_tick(second)) {
                    continue;
                }
                let mut steps = shrinker.failing.clone();
                steps.remove(second);
                steps.remove(first);
                if shrinker.attempt(&scenario, &steps) {
                    continue 'again;
                }
            }
        }
        return;
    }
}
