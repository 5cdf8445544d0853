//! What a search has shown of each property.

use crate::explore::Exploration;
use crate::protocol::adapters::usage::AdapterUse;
use crate::scenario::rows::{Method, Row, Status, Withheld};
use crate::scenario::verdict::Omission;
use crate::scenario::{InvariantKind, NO_PANIC};
use crate::system::CheckedBy;
use crate::system::refinement::is_safety_only;
use crate::system::untyped::{AnyInvariant, AnyScenario};

impl Exploration {
    /// Returns the rows of this search of `scenario`, for the property `only` or for all.
    pub(crate) fn rows(&self, scenario: &AnyScenario, only: Option<&str>) -> Vec<Row> {
        let row = |property, status| Row {
            withheld: self.withheld(scenario),
            ..Row::new(property, Method::Search, status, &self.facts.missed)
        };

        let mut rows = Vec::new();
        for invariant in &scenario.invariants {
            if only.is_some_and(|only| only != invariant.name) {
                continue;
            }
            let mut row = row(invariant.name, self.extent_of(scenario, invariant.name));
            // A bound removes the cycles that could violate it.
            if invariant.has_claims(&scenario.protocol) && self.cuts_behaviours() {
                row.withheld.push(Withheld::CutBehaviours);
            }
            if is_safety_only(scenario, invariant, CheckedBy::Exploration) {
                row.withheld.push(Withheld::Fairness);
            }
            rows.push(row);
        }

        if rows.is_empty() {
            rows.push(row(NO_PANIC, self.extent_of_safety(self.has_finished(None))));
        }
        if let (Some(goal), None) = (&scenario.simulation.progress, only) {
            rows.push(row(goal.name, Status::NotChecked));
        }
        rows
    }

    /// Returns what the scenario allows, and this search has left out for every property.
    fn withheld(&self, scenario: &AnyScenario) -> Vec<Withheld> {
        let has_samples = self.facts.has_samples;
        let withheld = [
            (Withheld::Samples, has_samples),
            (Withheld::Seeds, has_samples && scenario.protocol.usage().has(AdapterUse::Sealed)),
            (Withheld::RandomInputs, scenario.has_random_inputs()),
            (Withheld::GeneratedRequests, scenario.lacks_scripts()),
            (Withheld::RunsOutsideOutline, scenario.has_outline()),
        ];
        withheld.into_iter().filter(|(_, applies)| *applies).map(|(what, _)| what).collect()
    }

    /// Returns in which runs this search of `scenario` has checked the invariant `name`, whether or not
    /// its subject has occurred.
    pub(crate) fn extent_of(&self, scenario: &AnyScenario, name: &str) -> Status {
        let Some(invariant) = scenario.find_invariant(name) else { return Status::NotChecked };
        let is_finished = self.has_finished(Some(invariant));

        // Fairness and recovery are decided only once a search has ended.
        let if_finished = |status| if is_finished { status } else { Status::NotChecked };
        match invariant.kind() {
            _ if invariant.has_claims(&scenario.protocol) => if_finished(Status::Proved),
            InvariantKind::Converges => if_finished(Status::OneSchedule),
            InvariantKind::Recovers => {
                let recovers = self.facts.recovery.iter().any(|(other, _)| *other == name);
                if recovers { if_finished(Status::Proved) } else { Status::NotChecked }
            }
            _ => self.extent_of_safety(is_finished),
        }
    }

    fn extent_of_safety(&self, is_finished: bool) -> Status {
        match self.completed {
            _ if is_finished => Status::Proved,
            Some(depth @ 1..) => Status::ProvedToDepth(depth),
            Some(0) | None => Status::NotChecked,
        }
    }

    /// Returns whether the search has left out nothing that concerns `invariant`, or a panic.
    fn has_finished(&self, invariant: Option<&AnyInvariant>) -> bool {
        // Recovery is checked after everything else, and for each invariant separately.
        let is_unrelated = |omission: &Omission| match (omission, invariant) {
            (Omission::FaultNotInjected(_), Some(invariant)) => {
                !invariant.is_despite_loss() && invariant.max_cuts() == 0
            }
            (Omission::Recovery { invariant: other, .. }, Some(invariant)) => {
                other != invariant.name
            }
            _ => false,
        };
        self.missed_goals() == 0 && self.evidence.omitted.iter().all(is_unrelated)
    }
}
