//! Derives the [`Summary`] of a result: the claim about each property, and the size of the work.

use crate::check::report::CheckSize;
use crate::check::sampling::Sampling;
use crate::check::state::CheckState;
use crate::explore::Exploration;
use crate::explore::proof::Proof;
use crate::report::limitations::scenario_notes;
use crate::scenario::facts::{Note, PropertyStatus};
use crate::scenario::summary::{Claim, Sampled, Searched, Summary};
use crate::scenario::verdict::Verdict;
use crate::scenario::{InvariantKind, NO_PANIC};
use crate::simulate::campaign::sampled_properties;
use crate::simulate::{Campaign, FaultKinds, Simulation};
use crate::system::CheckedBy;
use crate::system::refinement::is_safety_only;
use crate::system::untested::caveats;
use crate::system::untyped::{AnyInvariant, AnyScenario};
use crate::util::words::{count, quantity};

impl Summary {
    /// Summarizes a search that stands by itself.
    pub(super) fn of_search(
        scenario: &AnyScenario,
        explored: &Exploration,
        only: Option<&str>,
    ) -> Summary {
        let mut claims = Vec::new();
        for invariant in &scenario.invariants {
            if only.is_none_or(|only| only == invariant.name) {
                claims.push(searched_claim(scenario, invariant, &[(scenario, explored)]));
            }
        }
        if claims.is_empty() && explored.verdict.holds() {
            let searched = Searched::Everything;
            claims.push(Claim { name: NO_PANIC, searched, ..Claim::default() });
        }

        if let (Some(goal), None) = (&scenario.simulation.progress, only) {
            claims.push(Claim { name: goal.name, is_progress_goal: true, ..Claim::default() });
        }

        Summary {
            claims,
            searched: Some(describe_search(scenario, explored)),
            caveats: assumptions(scenario, CheckedBy::Exploration),
            ..Summary::default()
        }
    }

    /// Summarizes a simulation that stands by itself.
    pub(super) fn of_simulation(
        scenario: &AnyScenario,
        campaign: &Campaign,
        simulated: &Simulation,
    ) -> Summary {
        let claim = |name| Claim {
            name,
            sampled: Sampled::AllRuns,
            is_safety_only: scenario
                .find_invariant(name)
                .is_some_and(|it| is_safety_only(scenario, it, CheckedBy::Simulation)),
            ..Claim::default()
        };
        let sampled = sampled_properties(scenario);
        let is_checked = |name: &&str| {
            sampled.contains(name) && campaign.only.as_deref().is_none_or(|only| only == *name)
        };
        let mut claims = Vec::from_iter(own_properties(scenario).filter(is_checked).map(claim));
        if claims.is_empty() {
            claims.push(claim(NO_PANIC));
        }

        let mut runs = quantity(simulated.runs, "run");
        if let added @ 1.. = simulated.paced.runs + simulated.tail.runs {
            runs += &format!(" and {}", quantity(added, "paced or tail run"));
        }
        Summary {
            claims,
            simulated: Some(describe_runs(scenario, &runs, simulated.tally.occurred())),
            caveats: assumptions(scenario, CheckedBy::Simulation),
            ..Summary::default()
        }
    }
}

impl CheckState {
    /// Summarizes the work of all engines. Its cause is what keeps the search from ending.
    pub(super) fn summary(&self) -> Summary {
        let mut claims = Vec::from_iter(self.properties().into_iter().map(|it| self.claim(it)));
        if claims.is_empty() {
            claims.push(self.claim_on_panics());
        }

        let simulated = self.sampling.as_ref().filter(|sampling| sampling.covered().runs > 0);
        let describe = |sampling: &Sampling| {
            let CheckSize { runs, paced_runs, tail_runs, .. } = sampling.covered();
            let runs = quantity(runs + paced_runs + tail_runs, "run");
            describe_runs(&self.scenario, &runs, sampling.faults())
        };
        let growth = self.growth().into_iter().next().filter(|_| self.main.is_too_large());
        Summary {
            claims,
            cause: growth.map(|it| format!("no search has ended, because {it}")),
            simulated: simulated.map(describe),
            caveats: assumptions(&self.scenario, CheckedBy::Exploration),
            ..Summary::default()
        }
    }

    fn claim(&self, (name, status): (&'static str, PropertyStatus)) -> Claim {
        let mut claim = Claim { name, ..Claim::default() };
        if let Some(invariant) = self.scenario.find_invariant(name)
            && !self.lacks_scripts()
        {
            let results =
                self.searches().filter_map(|it| Some((&it.scenario, it.result.as_ref()?)));
            claim = searched_claim(&self.scenario, invariant, &Vec::from_iter(results));
            claim.narrower = self.narrower_proof(invariant);
        }

        if let Some(sampling) = &self.sampling
            && status != PropertyStatus::Unproved
            && sampling.has_sampled(name)
        {
            claim.sampled = match sampling.partly_sampled() {
                Some((names, runs)) if names.contains(&name) => Sampled::Runs(runs),
                Some(_) | None => Sampled::AllRuns,
            };
        }
        claim
    }

    /// Returns the claim of a scenario without properties.
    fn claim_on_panics(&self) -> Claim {
        Claim {
            name: NO_PANIC,
            searched: if self.is_proved() { Searched::Everything } else { Searched::Nothing },
            sampled: if self.has_sampled_all() { Sampled::AllRuns } else { Sampled::NoRun },
            ..Claim::default()
        }
    }

    /// Describes the best narrower bounds within which `invariant` is proved. A note has the others.
    fn narrower_proof(&self, invariant: &AnyInvariant) -> Option<String> {
        if !self.main.is_too_large() || invariant.convergence_rules().is_some() {
            return None;
        }
        let climb = self.climb.as_ref()?;
        let mut probes = climb.suggested().into_iter().chain(climb.chosen());
        Some(climb.describe(probes.find(|probe| self.proves_within(probe, invariant))?))
    }
}

/// Returns the most that some searches have shown of an invariant. Each has its copy of `scenario`.
fn searched_claim(
    scenario: &AnyScenario,
    invariant: &AnyInvariant,
    searches: &[(&AnyScenario, &Exploration)],
) -> Claim {
    let mut claim = Claim { name: invariant.name, ..Claim::default() };
    claim.is_safety_only = is_safety_only(scenario, invariant, CheckedBy::Exploration);
    let is_reached = |name: &'static str| {
        let mut goals = searches.iter().flat_map(|(_, explored)| &explored.goals);
        goals.any(|(goal, depth)| *goal == name && depth.is_some())
    };
    claim.misses_goal = !scenario.goals.iter().all(|goal| is_reached(goal.name));
    let converges = invariant.convergence_rules().is_some();

    for (copy, explored) in searches {
        match (explored.proof_of(copy, invariant.name), claim.searched) {
            (Some(Proof::AllStates), _) if converges => claim.searched = Searched::OneSchedule,
            (Some(Proof::AllStates), _) => claim.searched = Searched::Everything,
            (Some(Proof::AllBehaviours), _) => {
                claim.searched = Searched::Everything;
                claim.has_cut_behaviours = explored.cuts_behaviours();
            }
            (Some(Proof::UpToDepth(depth)), Searched::Nothing) if !converges => {
                claim.searched = Searched::UpToDepth(depth);
            }
            (Some(Proof::UpToDepth(depth)), Searched::UpToDepth(other)) => {
                claim.searched = Searched::UpToDepth(depth.max(other));
            }
            (Some(Proof::UpToDepth(_)) | None, _) => {}
        }
    }
    claim
}

/// Returns the names of the invariants and of the progress goal.
fn own_properties(scenario: &AnyScenario) -> impl Iterator<Item = &'static str> {
    let progress = scenario.simulation.progress.iter().map(|goal| goal.name);
    scenario.invariants.iter().map(|invariant| invariant.name).chain(progress)
}

fn assumptions(scenario: &AnyScenario, by: CheckedBy) -> Vec<Note> {
    let mut notes = [caveats(scenario, by), scenario_notes(scenario)].concat();
    if !scenario.input_guards.is_empty() {
        notes.push(Note::assumed("inputs obey the input guard"));
    }
    notes
}

fn describe_search(scenario: &AnyScenario, explored: &Exploration) -> String {
    let mut states = quantity(explored.states as u64, "state");
    if scenario.has_invariant(InvariantKind::Quiescent) {
        states += &format!(" ({} with no message in flight)", count(explored.quiet));
    }
    let transitions = quantity(explored.transitions, "transition");
    let reduced = if explored.searched.facts.is_reduced() { " of the reduced search" } else { "" };

    let end = match (&explored.verdict, explored.completed) {
        _ if explored.exhausted => "every schedule within the bounds".to_string(),
        (Verdict::Violated { .. }, _) => "up to the violation".to_string(),
        (_, Some(depth @ 1..)) => {
            let steps = quantity(depth.into(), "step");
            format!("incomplete, but includes every schedule of up to {steps}")
        }
        (_, Some(0) | None) => "incomplete".to_string(),
    };
    format!("{states}, {transitions}, depth {}{reduced}: {end}", explored.depth())
}

fn describe_runs(scenario: &AnyScenario, runs: &str, faults: FaultKinds) -> String {
    let inputs = if scenario.has_random_inputs() {
        "; they had random inputs, about which nothing is proved"
    } else if scenario.lacks_scripts() {
        "; they had generated requests, which no search sends"
    } else {
        ""
    };
    format!("{runs} with {}{inputs}", faults.describe())
}
