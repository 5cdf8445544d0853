//! Searches the runs that follow an [outline](crate::Scenario::outline).
//!
//! - [`guided`]: the search; [`visits`]: how far along each state is.
//! - [`agenda`]: which state it expands next; [`walk`]: the random steps that it adds.
//! - [`liveness`]: recovery, while it has not ended.
//! - [`run`]: the run that it shows; [`path`](mod@path): a run for an example.
//!
//! Any steps may come between two waypoints, so a search that ends has seen every state that the
//! bounds allow. Only its order differs from that of a full search.

mod agenda;
mod guided;
mod liveness;
mod path;
mod run;
mod visits;
mod walk;

use crate::explore::conclusion::conclude;
use crate::explore::error::ExploreError;
use crate::explore::findings::{SearchEnd, checked_prefix};
use crate::explore::recovery::check_recovery;
use crate::explore::reference::ReferenceSearch;
use crate::explore::{Exploration, Limits};
use crate::observer::Observer;
use crate::scenario::InvalidScenario;
use crate::scenario::missed::Missed;
use crate::scenario::outline::FurthestRun;
use crate::scenario::verdict::Omission;
use crate::system::untyped::{AnyScenario, AnyStep};
use guided::{GuidedSearch, Purpose};
pub(super) use path::path;
use run::Run;

/// Checks the properties during and after the runs that follow the scenario's outline.
pub(super) fn explore(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration, InvalidScenario> {
    let prefix = &checked_start(scenario)?;
    let outline = (&prefix[..], &scenario.waypoints[..]);
    let mut search = GuidedSearch::begin(scenario, limits, outline, Purpose::Check)?;
    let ended = search.run(observer)?;
    result_of(scenario, limits, prefix, (search, ended), observer)
}

/// Lets `search` begin after one run that follows the outline. It is for the options that only the
/// fast search has.
pub(super) fn explore_after_one_run(
    scenario: &AnyScenario,
    limits: &Limits,
    observer: &mut dyn Observer,
    search: &dyn Fn(&AnyScenario, &mut dyn Observer) -> Result<Exploration, ExploreError>,
) -> Result<Exploration, ExploreError> {
    let prefix = &checked_start(scenario)?;
    let outline = (&prefix[..], &scenario.waypoints[..]);
    let mut first = GuidedSearch::begin(scenario, limits, outline, Purpose::AnyRun)?;
    let ended = first.run(observer)?;
    if !first.has_followed() {
        return Ok(result_of(scenario, limits, prefix, (first, ended), observer)?);
    }
    let mut run = first.furthest_run();
    drop(first);
    run.shorten(scenario);

    let prefix = Some(("a run that follows the outline", run.steps.clone()));
    let after = AnyScenario { prefix, waypoints: Vec::new(), ..scenario.clone() };
    let mut explored = search(&after, observer)?;
    explored.amend(|evidence| evidence.omitted.push(Omission::Waypoints));
    explored.completed = explored.completed.map(|_| 0);
    explored.add_run(scenario, &run);
    Ok(explored)
}

/// Returns the prefix of a scenario that is valid.
fn checked_start(scenario: &AnyScenario) -> Result<Vec<AnyStep>, InvalidScenario> {
    scenario.check_outline()?;
    checked_prefix::<ReferenceSearch<'_>>(scenario)
}

fn result_of(
    scenario: &AnyScenario,
    limits: &Limits,
    prefix: &[AnyStep],
    (search, ended): (GuidedSearch<'_>, SearchEnd),
    observer: &mut dyn Observer,
) -> Result<Exploration, InvalidScenario> {
    let (mut run, levels) = (search.furthest_run(), search.visits.levels());
    run.shorten(scenario);
    let GuidedSearch { store, recovery, .. } = search;
    let is_exhausted = matches!(ended, SearchEnd::Exhausted);
    let recovered = if is_exhausted {
        check_recovery(scenario, limits, &store, prefix, &ended, observer)?
    } else {
        recovery.results
    };

    let mut explored =
        conclude(scenario, limits, store, recovered, &ended, prefix.to_vec(), observer);
    explored.levels = levels;
    explored.add_run(scenario, &run);

    let missed = explored.facts.furthest_run.as_ref().and_then(FurthestRun::unreached);
    if let Some(missed) = missed.filter(|_| is_exhausted) {
        explored.miss(Missed::Other(missed));
    }
    Ok(explored)
}

impl Exploration {
    /// Records how far `run` has followed the outline.
    fn add_run(&mut self, scenario: &AnyScenario, run: &Run) {
        let mut previous = scenario.prefix.as_ref().map_or(0, |(_, steps)| steps.len());
        for (waypoint, &end) in scenario.waypoints.iter().zip(&run.ends) {
            self.waypoints.push((waypoint.sentence, end - std::mem::replace(&mut previous, end)));
        }
        if self.found.is_empty() {
            self.facts.furthest_run = Some(FurthestRun::of(scenario, &run.steps, &run.ends));
        }
    }
}
