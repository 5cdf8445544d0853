//! The result of a check that has found no violation.

use crate::facts::{Note, PropertyStatus};
use crate::scenario::InvariantKind;
use crate::system::growth::keep_growing;
use crate::system::untyped::AnyInvariant;
use crate::testing::check::advice::Trial;
use crate::testing::check::drivers::Diagnosis;
use crate::testing::check::turn::OUT_OF_BUDGET;
use crate::testing::check::{Check, TRIAL};
use crate::testing::checked::from_exploration;
use crate::testing::progress::describe_limit;
use crate::testing::{CheckSize, Checked};
use crate::verdict::Omission;
use crate::words::pluralize;

impl Check<'_> {
    /// Returns what the scenario asks for, and no search checks.
    pub(super) fn unsearchable(&self) -> Vec<Omission> {
        let progress = self.scenario.storm.progress.iter().map(|goal| {
            format!(
                "no search checks the progress goal `{}`: state it with Invariant::responds or \
                 Invariant::recovers, or call `simulate`",
                goal.name
            )
        });
        let requests = "no search sends generated requests: add a script with Scenario::client";
        let requests = self.lacks_scripts().then(|| requests.to_string());
        progress.chain(requests).map(Omission::Unchecked).collect()
    }

    fn lacks_scripts(&self) -> bool {
        self.scenario.storm.generates_requests() && self.scenario.lanes.is_empty()
    }

    pub(super) fn summarize(mut self, diagnosis: &Diagnosis, trial: Option<Trial>) -> Checked {
        let mut explored = self.main_search().result().clone();
        let evidence = &mut explored.evidence;
        // The last search may have been the shallow one, whose limit on states is not the user's.
        if !self.main_search().has_ended {
            let limit = self.observer.limits.reached().map(describe_limit);
            evidence.omitted.retain(|omission| !matches!(omission, Omission::Stopped(_)));
            if limit.is_some() || evidence.omitted.is_empty() {
                evidence.omitted.push(Omission::Stopped(limit.unwrap_or(OUT_OF_BUDGET.into())));
            }
        }
        evidence.omitted.extend(self.unsearchable());
        let mut in_simulation = self.sampling.omitted.clone();
        let is_undecided = !explored.searched.facts.undecided_runs.is_empty();
        in_simulation.retain(|omission| match omission {
            Omission::Recovery { .. } => !is_undecided,
            omission => !evidence.omitted.contains(omission),
        });
        evidence.omitted.extend(in_simulation);
        if explored.completed.is_none()
            && !explored.levels.is_empty()
            && !evidence.omitted.is_empty()
        {
            evidence.covered.insert_str(0, "the rest was searched ");
        }
        let sampled = self.sampling.covered;
        if self.options.simulates {
            let runs = pluralize(sampled.runs + sampled.paced_runs + sampled.tail_runs, "run");
            let steps = pluralize(sampled.steps + sampled.tail_steps, "step");
            evidence.covered += &format!("; also simulated {runs} with {steps}");
            if self.sampling.sends_scripts_once() {
                evidence.covered += ", sending each input once";
            }
        }
        let mut checked = from_exploration(self.scenario, &explored, None, &mut self.observer);
        let CheckSize { states, transitions, depth, .. } = checked.covered;
        checked.covered = CheckSize { states, transitions, depth, ..sampled };

        let facts = &mut checked.facts;
        facts.properties = self.properties();
        if facts.undecided_runs.is_empty() {
            facts.undecided_runs.extend(self.sampling.undecided.take());
        }
        let mut notes = Vec::new();
        if !facts.omitted.is_empty() {
            notes.extend(facts.properties.iter().map(describe_property));
        }
        notes.extend(
            self.sampling.cut_off.iter().map(|omission| format!("in simulation, {omission}")),
        );
        if self.scenario.prefix.is_some() {
            notes.push("a scenario with a prefix is not simulated".to_string());
        }
        if self.options.simulates && !self.sampling.has_sampled_all() {
            notes.push("no simulated run with all its checks ended within the budget".to_string());
        }
        for search in self
            .searches
            .iter()
            .filter(|search| search.has_ended && !facts.omitted.is_empty())
            .take(1)
        {
            let unreached = search.result().evidence.unreached.iter();
            notes.extend(unreached.map(|goal| format!("no run within the bounds reaches {goal}")));
        }
        for (driver, growing) in &diagnosis.growing {
            notes.push(format!("{} {}", keep_growing(growing), driver.describe()));
        }
        if let Some(Trial { calls, search, .. }) = trial {
            let explored = search.result();
            notes.push(format!(
                "add these bounds{}; a trial search with them {} after {}:\n    {}",
                if self.options.simulates {
                    ", which leave longer runs to the simulation"
                } else {
                    ""
                },
                if explored.verdict.holds() { "passed" } else { "ended without a verdict" },
                pluralize(explored.states, "state"),
                calls.join("\n    ")
            ));
            facts.suggested_bounds = calls;
        } else if self.main_search().is_too_large() && self.observer.limits.reached().is_none() {
            if diagnosis.growing.is_empty() {
                let work = self.work(TRIAL);
                let main = self.searches.last().expect("a search");
                facts.growth_hint = main.growth_hint(&mut self.observer, work);
                notes.extend(facts.growth_hint.clone());
            }
            let advice = "bounds on timeouts and faults did not let a short search end and reach the \
                          goals: split the scenario into several, each with fewer nodes, requests or \
                          kinds of fault, or raise CheckOptions::budget";
            notes.push(advice.to_string());
        }
        facts.notes.extend(notes.into_iter().map(Note::Other));
        checked
    }

    fn properties(&self) -> Vec<(&'static str, PropertyStatus)> {
        let sampled = |name| {
            if self.sampling.has_sampled(name) {
                PropertyStatus::Sampled
            } else {
                PropertyStatus::Unproved
            }
        };
        let status = |invariant: &AnyInvariant| {
            if !self.lacks_scripts() && self.searches.iter().any(|search| search.proves(invariant))
            {
                PropertyStatus::Proved
            } else if invariant.kind() == InvariantKind::Temporal {
                PropertyStatus::Unproved
            } else {
                sampled(invariant.name)
            }
        };
        let invariants = self.scenario.invariants.iter().map(|one| (one.name, status(one)));
        invariants
            .chain(self.scenario.storm.progress.iter().map(|goal| (goal.name, sampled(goal.name))))
            .collect()
    }
}

fn describe_property((name, status): &(&str, PropertyStatus)) -> String {
    match status {
        PropertyStatus::Proved => format!("`{name}` is proved within the bounds"),
        PropertyStatus::Sampled => format!("`{name}` was only sampled"),
        PropertyStatus::Unproved => format!("`{name}` was neither proved nor sampled"),
    }
}
