//! Derives the [`Summary`] of a result: the size of its work, and what it assumes.

use crate::check::report::CheckSize;
use crate::check::sampling::Sampling;
use crate::check::state::CheckState;
use crate::explore::Exploration;
use crate::report::limitations::scenario_notes;
use crate::scenario::InvariantKind;
use crate::scenario::facts::Note;
use crate::scenario::summary::Summary;
use crate::scenario::verdict::Verdict;
use crate::simulate::{Campaign, FaultKinds, Simulation};
use crate::system::CheckedBy;
use crate::system::caveats::caveats;
use crate::system::untyped::AnyScenario;
use crate::util::words::{count, quantity};

impl Summary {
    /// Adds the summary of a search that stands by itself.
    pub(super) fn add_search(&mut self, scenario: &AnyScenario, explored: &Exploration) {
        self.searched = Some(describe_search(scenario, explored));
        self.caveats = assumptions(scenario, CheckedBy::Exploration);
        self.progress_goal = scenario.simulation.progress.as_ref().map(|goal| goal.name);
    }

    /// Summarizes a simulation that stands by itself.
    pub(super) fn of_simulation(
        scenario: &AnyScenario,
        campaign: &Campaign,
        simulated: &Simulation,
    ) -> Summary {
        let mut runs = quantity(simulated.runs, "run");
        if let added @ 1.. = simulated.paced.runs + simulated.tail.runs {
            runs += &format!(" and {}", quantity(added, "paced or tail run"));
        }
        Summary {
            unexercised: simulated.unexercised(scenario, campaign.only.as_deref()),
            simulated: Some(describe_runs(scenario, &runs, simulated.tally.occurred())),
            caveats: assumptions(scenario, CheckedBy::Simulation),
            ..Summary::default()
        }
    }
}

impl CheckState {
    /// Summarizes the work of all engines. Its cause is what keeps the search from ending.
    pub(super) fn summary(&self) -> Summary {
        let simulated = self.sampling.as_ref().filter(|sampling| sampling.covered().runs > 0);
        let describe = |sampling: &Sampling| {
            let CheckSize { runs, paced_runs, tail_runs, .. } = sampling.covered();
            let runs = quantity(runs + paced_runs + tail_runs, "run");
            describe_runs(&self.scenario, &runs, sampling.faults())
        };
        let growth = self.growth().into_iter().next().filter(|_| self.main.is_too_large());
        let unended = match self.searches().any(|search| search.has_ended) {
            true => "one of the searches has not ended",
            false => "no search has ended",
        };
        Summary {
            cause: growth.map(|it| format!("{unended}, because {it}")),
            simulated: simulated.map(describe),
            caveats: assumptions(&self.scenario, CheckedBy::Exploration),
            ..Summary::default()
        }
    }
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
    let reduced = if explored.facts.is_reduced() { " of the reduced search" } else { "" };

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
