//! Finds a run that follows an outline by a shortest path from each waypoint to the next.

use crate::explore::Limits;
use crate::explore::error::{ExploreError, ReachError};
use crate::explore::findings::Search;
use crate::explore::outline::checked_start;
use crate::explore::outline::guided::{GuidedSearch, Purpose};
use crate::explore::packed::Packed;
use crate::invariants::violated;
use crate::observer::Observer;
use crate::scenario::outline::Waypoint;
use crate::scenario::{InvalidScenario, Invariant};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep};

/// The invariant that a state at the waypoint violates.
const NOT_THERE: &str = "the waypoint is not reached";

/// Returns the steps of the run; see [`path_to`](crate::explore::path_to).
pub(crate) fn path(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<AnyStep>, ReachError> {
    let mut steps = checked_start(scenario).map_err(ExploreError::from)?;
    for (index, description) in scenario.describe_waypoints().into_iter().enumerate() {
        // Until the first step, a search sees the events of `start`, which earlier waypoints may have used.
        let first = if initial_step_count(&steps) == steps.len() { 0 } else { index };
        let waypoints = &scenario.waypoints[first..=index];
        let longer = segment(scenario, limits, (&steps, waypoints), observer);
        steps = longer.map_err(ExploreError::from)?.ok_or_else(|| {
            ReachError::NotReached(format!(
                "the waypoint `{description}` was not reached after a shortest path to each earlier one"
            ))
        })?;
    }
    Ok(steps)
}

/// Returns `steps`, followed by a shortest path to the last of the waypoints. The others need no step.
fn segment(
    scenario: &AnyScenario,
    limits: &Limits,
    (steps, waypoints): (&[AnyStep], &[Waypoint<AnyProtocol>]),
    observer: &mut dyn Observer,
) -> Result<Option<Vec<AnyStep>>, InvalidScenario> {
    // The fast search sees no steps, but it finds a condition as the violation of an invariant.
    if let Some(waypoint) = waypoints.last()
        && waypoint.is_condition()
        && !limits.reference
    {
        let reached = waypoint.reached.clone();
        let avoids = Invariant::nodes_capturing(NOT_THERE, "", move |protocol, nodes| {
            if reached(protocol, nodes) { violated("it is") } else { Ok(()) }
        });
        let avoiding = &AnyScenario { waypoints: Vec::new(), ..scenario.clone() }.invariant(avoids);
        let Limits { states, bytes, threads, .. } = *limits;
        let limits = &Limits { states, bytes, threads, keep_obsolete: true, ..Limits::default() };

        if let Ok(mut search) = Packed::begin(avoiding, limits, steps)
            && search.run(observer).is_ok()
        {
            let mut found = search.finish(false).0.found.into_iter();
            let there = found.find(|(violation, _)| violation.invariant == NOT_THERE);
            return Ok(there.map(|(_, segment)| [steps, &segment].concat()));
        }
    }

    let mut search =
        GuidedSearch::begin(scenario, limits, (steps, waypoints), Purpose::ShortestRun)?;
    search.run(observer)?;
    Ok(search.has_followed().then(|| search.furthest_run().steps))
}
