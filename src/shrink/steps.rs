//! Removes steps: in chunks, singly, by causality, and in pairs.

use crate::explain::Moment;
use crate::explain::causes::{causes, contradicting, led_to};
use crate::explain::telling::Teller;
use crate::shrink::TraceShrinker;
use crate::system::replay::unwatched;
use crate::system::starts::starts_in;

/// Keeps only the causal past of the conflicting steps or, failing that, of all steps that emitted
/// events. This helps little before chunks are removed, because in a long exchange nearly every
/// step precedes the later ones causally.
pub(super) fn keep_causal_past(work: &mut TraceShrinker<'_>) {
    let scenario = work.scenario.clone();
    let bare = unwatched(&scenario);
    let begun = starts_in(&work.failing);
    let mut teller = Teller::new(&bare, &work.failing).wordless();
    // The last step may panic, but is still recorded.
    let _ = work.failing[begun..].iter().try_for_each(|step| teller.take(step));
    let moments: Vec<&Moment> = teller.steps.iter().collect();
    let nodes: Vec<String> = scenario.node_ids().map(|node| node.to_string()).collect();
    let causes = causes(&moments);
    let proof = contradicting(&moments, &nodes, &work.violation.reason);
    let heard = moments.iter().filter(|moment| !moment.events.is_empty());
    for these in [proof, heard.map(|moment| moment.number).collect()] {
        let led = led_to(&causes, (1..=begun).chain(these).chain([work.failing.len()]));
        let steps = (1..).zip(&work.failing).filter(|(number, _)| led.contains(number));
        let steps: Vec<_> = steps.map(|(_, step)| step.clone()).collect();
        if steps.len() < work.failing.len() && work.attempt(&scenario, &steps) {
            return;
        }
    }
}

/// Delta debugging (Zeller & Hildebrandt, TSE 2002): removes ever smaller chunks, from the end
/// backwards, until no single step can be removed.
pub(super) fn leave_out_chunks(work: &mut TraceShrinker<'_>) {
    let scenario = work.scenario.clone();
    let mut chunk = (work.failing.len() / 2).max(1);
    loop {
        let mut shorter = false;
        let mut end = work.failing.len();
        while end > 0 && !work.spent() {
            let start = end.saturating_sub(chunk);
            let mut steps = work.failing.clone();
            steps.drain(start..end);
            if work.attempt(&scenario, &steps) {
                shorter = true;
                end = start.min(work.failing.len());
            } else {
                end = start;
            }
        }
        if work.spent() || chunk == 1 && !shorter {
            return;
        }
        if !shorter || chunk > 1 {
            chunk = (chunk / 2).max(1);
        }
    }
}

/// The longest trace in which pairs are tried, since their number is quadratic.
const PAIRS_UP_TO: usize = 120;

/// Removes pairs of steps until no pair can be removed.
pub(super) fn leave_out_pairs(work: &mut TraceShrinker<'_>) {
    let scenario = work.scenario.clone();
    'again: while work.failing.len() <= PAIRS_UP_TO {
        for second in (1..work.failing.len()).rev() {
            for first in (0..second).rev() {
                if work.spent() {
                    return;
                }
                let mut steps = work.failing.clone();
                steps.remove(second);
                steps.remove(first);
                if work.attempt(&scenario, &steps) {
                    continue 'again;
                }
            }
        }
        return;
    }
}
