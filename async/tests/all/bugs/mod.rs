//! Async bugs from real projects, each as a small service with a one-line fix.

mod cancelled;
mod late_response;
mod leaked_task;
mod lock;
mod lost_wakeup;
mod queues;
mod restarted_timer;
mod retry;
mod stale_check;
mod task_panic;

use std::time::Duration;

use splitbrain::Scenario;
use splitbrain::engine::Saved;
use splitbrain_async::{Async, Service};
use test_support::effort::by_size;

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// Asserts that both engines find the bug, and that its shortest counterexample has `steps` steps.
#[track_caller]
fn assert_found<S: Service>(scenario: &Scenario<Async<S>>, invariant: &str, steps: usize)
where
    Async<S>: Saved,
{
    let explored = scenario.explore();
    println!("{}", explored.render().expect("a counterexample").steps_in_words().join("\n"));
    assert_eq!(explored.assert_violates(invariant).length(), steps);
    scenario.simulate(200, 1).assert_violates(invariant);
}

/// Asserts that neither engine finds a bug.
#[track_caller]
fn assert_holds<S: Service>(scenario: &Scenario<Async<S>>)
where
    Async<S>: Saved,
{
    scenario.explore().assert_holds();
    scenario.simulate(by_size(40, 200, 200), 1).assert_holds();
}
