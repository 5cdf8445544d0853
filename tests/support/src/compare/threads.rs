//! Compares the results of a search on different numbers of threads.

use std::fmt::Debug;

use splitbrain::Protocol;
use splitbrain::Scenario;
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Exploration, Limits, explore};

/// Runs a search with 1, 2, 3 and 8 threads, which divide even the smallest batches. Asserts that
/// the results are equal, and returns the first.
pub fn on_any_threads<T: Debug>(name: &str, limits: &Limits, search: impl Fn(&Limits) -> T) -> T {
    let on = |threads| search(&Limits { threads, force_parallel: true, ..limits.clone() });
    let first = on(1);
    let expected = format!("{first:?}");
    for threads in [2, 3, 8] {
        assert_eq!(format!("{:?}", on(threads)), expected, "{name}, {threads} threads");
    }
    first
}

/// Explores a scenario with [`on_any_threads`].
pub fn explore_on_any_threads<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
) -> Exploration<P> {
    on_any_threads(&scenario.name, limits, |limits| {
        explore(scenario, limits, &mut NoObserver).expect("a valid scenario")
    })
}
