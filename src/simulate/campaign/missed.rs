//! What the runs of a campaign have never had, and the rows of its result.

use crate::scenario::missed::{BudgetedFault, Missed, Seen};
use crate::scenario::rows::{Method, Row, Status, Withheld};
use crate::scenario::text::intern;
use crate::scenario::{InvariantKind, NO_PANIC};
use crate::simulate::campaign::confirmation::is_required;
use crate::simulate::campaign::totals::CampaignTotals;
use crate::simulate::campaign::{Campaign, Simulation, sampled_properties};
use crate::simulate::{Plans, Tally};
use crate::system::CheckedBy;
use crate::system::quiescence::missed_by_livelock;
use crate::system::refinement::is_safety_only;
use crate::system::subjects::missed_subjects;
use crate::system::untyped::AnyScenario;

impl CampaignTotals {
    /// Returns what the scenario declares, and no run has had.
    pub(super) fn missed(&self, scenario: &AnyScenario, campaign: &Campaign) -> Vec<Missed> {
        let (results, only) = (&self.results, campaign.only.as_deref());

        let own = results.goals.iter().map(|(name, runs)| (name, runs));
        let own = own.filter(|(name, _)| is_required(scenario, &campaign.plans, name));
        let goals = own.chain(&results.counts.declared_goals).filter(|(_, runs)| **runs == 0);
        let mut missed = Vec::from_iter(goals.map(|(name, _)| Missed::Goal(intern(name))));

        missed.extend(self.missed_quiescence(scenario, campaign));
        missed.extend(self.unaccepted.missed_by_runs(scenario, only));
        if results.runs == 0 {
            missed.push(Missed::Other("a single run".to_string()));
        }
        missed.extend(missed_subjects(scenario, &results.unmoved, only));

        let is_explained = missed.iter().any(|miss| matches!(miss, Missed::Answer { .. }));
        let prefix = scenario.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
        let is_unanswered = results.measures.asked > 0 && results.measures.answered == 0;
        if is_unanswered && !is_explained && !scenario.has_answer_in(prefix) {
            missed.push(Missed::AnyAnswer);
        }
        // A plan, a preset or a list of kinds replaces the budget.
        if campaign.plans == Plans::Drawn && !scenario.has_explicit_kinds() {
            let faults = scenario.faults.kinds_after(prefix);
            let faults = faults.filter(|fault| is_missed(scenario, &results.tally, *fault));
            missed.extend(faults.map(Missed::Fault));
        }

        // The goals of an audit say more precisely what its runs have not tested.
        let is_audited = scenario.goals.iter().any(|goal| goal.required.is_some());
        if is_audited || results.runs == 0 {
            missed.retain(Missed::is_needed_by_copies);
        }
        if results.counts.known.values().any(|runs| *runs > 0) {
            let known = scenario.known_violations();
            missed.retain(|miss| {
                miss.outlasts_known(|name| known.iter().any(|it| it.invariant == name))
            });
        }
        missed
    }

    fn missed_quiescence(&self, scenario: &AnyScenario, campaign: &Campaign) -> Vec<Missed> {
        let results = &self.results;
        let mut missed = Vec::new();
        for invariant in scenario.invariants.iter().filter(|own| campaign.checks(own.name)) {
            let seen = match invariant.kind() {
                InvariantKind::Quiescent => results.quiet,
                InvariantKind::Converges | InvariantKind::Recovers => results.asked_to_settle,
                _ => continue,
            };
            if seen == 0 {
                let name = invariant.name;
                missed.push(Missed::Other(format!("a quiescent state, where `{name}` is checked")));
            }
        }

        let never_rests = results.quiet > 0 && results.tally.delivered > 0 && !results.came_to_rest;
        if never_rests && campaign.checks_quiescence(scenario) {
            missed.extend(missed_by_livelock(scenario, CheckedBy::Simulation));
        }
        missed
    }
}

/// Returns whether `tally` shows that no run has had this fault.
fn is_missed(scenario: &AnyScenario, tally: &Tally, fault: BudgetedFault) -> bool {
    match fault {
        BudgetedFault::Crash => tally.crashes == 0,
        BudgetedFault::Restart => tally.restarts == 0,
        BudgetedFault::Wipe => tally.wipes == 0,
        // A connection fails instead, and that has no count.
        BudgetedFault::Drop | BudgetedFault::Duplicate if scenario.has_connections() => false,
        BudgetedFault::Drop => tally.lost + tally.cut == 0,
        BudgetedFault::Duplicate => tally.duplicated == 0,
    }
}

impl Simulation {
    /// Returns the misses that are only warnings.
    pub(crate) fn unexercised(&self, scenario: &AnyScenario, only: Option<&str>) -> Vec<Missed> {
        match self.evidence.violation {
            Some(_) => Vec::new(),
            None => scenario.indecisive(&self.missed, Seen::Sample, only),
        }
    }

    /// Returns the rows of these runs of `scenario`, for the property `only` or for all.
    pub(crate) fn rows(&self, scenario: &AnyScenario, only: Option<&str>) -> Vec<Row> {
        let status = match self.runs > self.cut_short {
            true => Status::Sampled(self.runs + self.paced.runs + self.tail.runs),
            false => Status::NotChecked,
        };
        let row = |property| Row::new(property, Method::Simulation, status, &self.missed);

        let sampled = sampled_properties(scenario);
        let is_checked = |name| sampled.contains(&name) && only.is_none_or(|only| only == name);
        let mut rows = Vec::new();
        for invariant in scenario.invariants.iter().filter(|own| is_checked(own.name)) {
            let mut row = row(invariant.name);
            if is_safety_only(scenario, invariant, CheckedBy::Simulation) {
                row.withheld.push(Withheld::Fairness);
            }
            rows.push(row);
        }

        let progress = scenario.simulation.progress.iter().map(|goal| goal.name);
        rows.extend(progress.filter(|name| is_checked(name)).map(row));
        if rows.is_empty() {
            rows.push(row(NO_PANIC));
        }
        rows
    }
}
