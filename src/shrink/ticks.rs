//! Gathers clock ticks into few runs, since a diagram shows each run in one row.

use std::ops::Range;

use crate::shrink::TraceShrinker;
use crate::system::untyped::{AnyAct, AnyStep};

/// Joins neighbouring runs of ticks wherever the trace still fails.
pub(super) fn gather(shrinker: &mut TraceShrinker<'_>) {
    let mut run = 0;
    while let Some([first, second]) = runs(&shrinker.failing).get(run..run + 2)
        && !shrinker.is_exhausted()
    {
        let mut later = shrinker.failing.clone();
        later[first.start..second.start].rotate_left(first.len());
        let mut earlier = shrinker.failing.clone();
        earlier[first.end..second.end].rotate_right(second.len());
        let joined = [later, earlier].into_iter().find_map(|trace| {
            shrinker.tries += 1;
            shrinker.violation_of(&trace).map(|violation| (trace, violation))
        });
        match joined {
            Some((trace, violation)) => shrinker.accept(trace, violation),
            None => run += 1,
        }
    }
}

fn runs(trace: &[AnyStep]) -> Vec<Range<usize>> {
    let mut runs: Vec<Range<usize>> = Vec::new();
    for at in (0..trace.len()).filter(|at| trace[*at].act == AnyAct::Tick) {
        match runs.last_mut() {
            Some(run) if run.end == at => run.end += 1,
            _ => runs.push(at..at + 1),
        }
    }
    runs
}
