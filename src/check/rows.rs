//! The rows of all engines.

use crate::check::climb::{Climb, Probe};
use crate::check::sampling::Sampling;
use crate::check::state::CheckState;
use crate::scenario::NO_PANIC;
use crate::scenario::rows::{PropertyStatus, Row, Status};
use crate::simulate::campaign::sampled_properties;
use crate::system::untyped::AnyInvariant;

impl CheckState {
    /// Returns the rows of the searches and the simulation, in the order of the properties.
    pub(super) fn rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        for search in self.searches() {
            rows.extend(
                search.result.iter().flat_map(|result| result.rows(&search.scenario, None)),
            );
        }
        if let Some(climb) = self.climb.as_ref().filter(|_| self.main.is_too_large()) {
            for probe in climb.proofs() {
                rows.extend(self.narrower_rows(climb, probe));
            }
        }
        // A search without any request shows nothing of what the scenario is for.
        if self.lacks_scripts() {
            rows.iter_mut().for_each(|row| row.status = Status::NotChecked);
        }

        for (scenario, simulated) in self.sampling.iter().flat_map(Sampling::with_runs) {
            rows.extend(simulated.rows(scenario, None));
        }

        let names = match self.own_properties() {
            names if names.is_empty() => vec![NO_PANIC],
            names => names,
        };
        let rows_of = |name| rows.iter().filter(move |row| row.property == name).cloned();
        names.into_iter().flat_map(rows_of).collect()
    }

    fn narrower_rows(&self, climb: &Climb, probe: &Probe) -> Vec<Row> {
        let mut rows = probe.result().rows(&probe.search.scenario, None);
        rows.retain(|row| {
            let invariant = self.scenario.find_invariant(row.property);
            invariant.is_some_and(|invariant| self.proves_within(probe, invariant))
        });
        for row in &mut rows {
            row.within = climb.added(probe).bounds;
            row.narrower = Some(climb.describe(probe));
        }
        rows
    }

    /// Returns the names of the invariants and of the progress goal.
    fn own_properties(&self) -> Vec<&'static str> {
        let progress = self.scenario.simulation.progress.iter().map(|goal| goal.name);
        self.scenario.invariants.iter().map(|invariant| invariant.name).chain(progress).collect()
    }

    /// Returns how well the `rows` cover each invariant and the progress goal.
    pub(super) fn properties(&self, rows: &[Row]) -> Vec<(&'static str, PropertyStatus)> {
        let is_sampled_elsewhere =
            |name| self.is_sampled_elsewhere && sampled_properties(&self.scenario).contains(&name);
        let status = |name| match PropertyStatus::of(rows, name) {
            PropertyStatus::Unproved if is_sampled_elsewhere(name) => PropertyStatus::Sampled,
            status => status,
        };
        self.own_properties().into_iter().map(|name| (name, status(name))).collect()
    }

    /// Returns whether a search of the whole scenario has checked `invariant` to the end.
    pub(super) fn has_searched(&self, invariant: &AnyInvariant) -> bool {
        !self.lacks_scripts() && self.searches().any(|search| search.proves(invariant))
    }

    /// Returns whether a search of the climb has. For a temporal property that says nothing, because a
    /// bound removes the cycles that could violate it.
    pub(super) fn proves_within(&self, probe: &Probe, invariant: &AnyInvariant) -> bool {
        !self.lacks_scripts()
            && !invariant.has_claims(&self.scenario.protocol)
            && probe.search.proves(invariant)
    }
}
