//! Finds a trace to a goal, for [`Checked::trace_to`](super::Checked::trace_to).

use std::time::Duration;

use crate::counterexample::findings::finish_simulation;
use crate::counterexample::finish::Given;
use crate::explain::{RenderedTrace, render};
use crate::explore::reach::with_goal_as_invariant;
use crate::explore::{Limits, reach};
use crate::shrink::Effort;
use crate::simulate::campaign::{Extras, simulate};
use crate::simulate::{Campaign, Sampler};
use crate::system::replay::without_monitors;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::testing::memory::cores;
use crate::testing::progress::TestObserver;

/// The state limit of the search, unless the check itself has had more states.
const STATES: usize = 200_000;
/// The number of runs for a goal that is beyond the search.
const RUNS: u64 = 1_000;

/// Returns a shortest trace to `goal`, or else a shrunk simulated one. The check has covered this many
/// `states`, and had this `time` limit.
///
/// # Errors
/// The scenario has no such goal.
#[inline]
pub(super) fn trace_to_goal(
    scenario: &AnyScenario,
    goal: &str,
    (states, time): (usize, Duration),
) -> Result<Option<RenderedTrace>, String> {
    let derived = with_goal_as_invariant(scenario, goal)?;
    let observer = &mut TestObserver::with_time_limit(&scenario.name, time);

    let limits = Limits {
        states: Some(states.saturating_mul(2).max(STATES)),
        bytes: TestObserver::memory_limit().map(|bytes| bytes as usize),
        threads: cores(),
        ..Limits::default()
    };
    let searched = reach(scenario, goal, &limits, observer).ok().map(|it| (scenario.nodes, it));
    let found = searched.or_else(|| simulate_to(&derived, goal, observer));
    let bare = without_monitors(scenario);
    let rendered = found.map(|(nodes, steps)| render(&bare.with_nodes(nodes), &steps, None));
    Ok(rendered.map(|trace| RenderedTrace { goal: Some(goal.to_string()), ..trace }))
}

/// Returns the nodes and the steps that remain of the first run that violates the invariant `goal`.
#[inline]
fn simulate_to(
    derived: &AnyScenario,
    goal: &str,
    observer: &mut TestObserver,
) -> Option<(usize, Vec<AnyStep>)> {
    let campaign = Campaign { threads: cores(), ..Campaign::new(RUNS, 1) };
    let mut simulated =
        simulate(derived, &campaign, Sampler::Both, Extras::default(), observer).ok()?;
    let (given, effort) = (Given::new(derived), Some(Effort::default()));
    let found = finish_simulation(
        &mut simulated,
        &campaign.plans,
        given,
        effort,
        &mut |_, _, _| {},
        observer,
    )?;

    let is_goal = found.file.invariant == goal && !found.violation().is_panic();
    is_goal.then_some((found.file.nodes, found.file.steps))
}
