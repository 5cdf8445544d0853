//! Replaces short windows of steps with shorter sequences found by search.

use std::collections::BTreeSet;

use crate::lists::inserted;
use crate::shrink::TraceShrinker;
use crate::shrink::fit::{Following, Rewriting, Texts, fails_from};
use crate::shrink::shorter::within_budget_of;
use crate::system::situation::Situation;
use crate::system::starts::{Start, starts_in};
use crate::system::untyped::{AnyScenario, AnyStep, Value};

/// The longest window that is replaced.
const WIDEST: usize = 4;

/// The state limit of the search for one window's replacement.
const MOST_SITUATIONS: usize = 1_500;

/// Replaces windows of two to four steps by fewer, as long as that helps.
pub(super) fn replace(work: &mut TraceShrinker<'_>) {
    let mut width = 2;
    while width <= WIDEST {
        let shorter = replace_some(work, width);
        if work.spent() {
            return;
        }
        width = if shorter { 2 } else { width + 1 };
    }
}

/// Replaces the first window of `width` steps that can be shortened. Returns whether there was one.
fn replace_some(work: &mut TraceShrinker<'_>, width: usize) -> bool {
    let mut texts = std::mem::replace(&mut work.texts, Texts::new());
    let replaced = replace_one(work, width, &mut texts);
    work.texts = texts;
    replaced
}

fn replace_one(work: &mut TraceShrinker<'_>, width: usize, texts: &mut Texts<Value>) -> bool {
    let scenario = within_budget_of(&work.scenario, &work.failing);
    let mut out = scenario.outbox();
    let mut following = Following::new(&scenario, Rewriting::MostSimilar, texts);
    let mut here = Start::of_trace(&scenario, &work.failing).here;
    for start in starts_in(&work.failing)..work.failing.len().saturating_sub(width - 1) {
        let rest = work.failing[start + width..].to_vec();
        let path = work.failing[..start].to_vec();
        for (steps, there) in detours(&scenario, &here, width - 1) {
            if work.spent() {
                return false;
            }
            work.tries += 1;
            let taken: Vec<AnyStep> = path.iter().cloned().chain(steps).collect();
            let like = &work.violation;
            if let Some((trace, violation)) =
                fails_from(&scenario, (there, taken), &rest, like, &mut following)
                && trace.len() < work.failing.len()
                && work.breaks(&trace)
            {
                (work.failing, work.violation) = (trace, violation);
                return true;
            }
        }
        here.take(&scenario, &work.failing[start].clone(), &mut out);
    }
    false
}

/// Returns the states within `most` steps of `here`, nearest first, each with a shortest path.
fn detours(
    scenario: &AnyScenario,
    here: &Situation,
    most: usize,
) -> Vec<(Vec<AnyStep>, Situation)> {
    let mut out = scenario.outbox();
    let mut known: BTreeSet<Situation> = inserted([here.clone()]);
    let mut found = vec![(Vec::new(), here.clone())];
    let mut next = 0;
    while next < found.len() && found.len() < MOST_SITUATIONS {
        let (path, there) = found[next].clone();
        next += 1;
        if path.len() >= most {
            break;
        }
        for act in there.acts(scenario, &mut BTreeSet::new()) {
            there.outcomes(scenario, &act, &mut out, |step, after, _| {
                if known.insert(after.clone()) {
                    found.push((path.iter().cloned().chain([step]).collect(), after));
                }
            });
        }
    }
    found
}
