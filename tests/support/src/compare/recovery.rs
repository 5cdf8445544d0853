//! Compares the results of recovery checks between the searches.

use splitbrain::explain::{RenderedTrace, render};
use splitbrain::explore::{Exploration, Found, Limits};
use splitbrain::{Protocol, Scenario};

use crate::compare::threads::explore_on_any_threads;
use crate::engine::run_search;

/// Explores with both searches, with symmetry reduction and on several threads, all of which must
/// agree.
pub fn explore_and_compare<P: Protocol>(scenario: &Scenario<P>) -> Exploration<P> {
    let search = |plain: bool, threshold: usize| {
        let limits =
            Limits { reference: plain, symmetry_from: Some(threshold), ..Limits::default() };
        run_search(scenario, &limits)
    };
    let (plain, fast) = (search(true, usize::MAX), search(false, usize::MAX));
    assert_eq!(fast.verdict, plain.verdict);
    let rendered = |found: &Found<P>| render(scenario, &found.trace, Some(&found.invariant));
    // A fair loop is built greedily, so a renamed one may be longer and lose to another run.
    let loops = fast.found.first().is_some_and(|found| ends_in_loop(&rendered(found)));
    let found = |explored: &Exploration<P>| {
        let ends = explored.found.iter().filter(|_| !loops);
        let traces: Vec<usize> = ends.map(|found| rendered(found).steps.len()).collect();
        (explored.verdict.exit_code(), explored.recovers.clone(), traces, explored.states)
    };
    assert_eq!(found(&search(false, 0)), found(&fast));
    for threshold in [Some(usize::MAX), Some(0)] {
        // Batches change the order of the search, and so perhaps the run that it reports.
        let batched = explore_on_any_threads(
            scenario,
            &Limits { symmetry_from: threshold, ..Limits::default() },
        );
        assert_eq!(batched.verdict.exit_code(), fast.verdict.exit_code(), "{}", batched.verdict);
        assert_eq!(batched.recovers, fast.recovers);
    }
    fast
}

/// Returns whether a trace ends in a loop: only then does its last remark have a step number.
pub fn ends_in_loop(trace: &RenderedTrace) -> bool {
    trace.remarks.last().is_some_and(|(_, remark)| remark.contains(char::is_numeric))
}
