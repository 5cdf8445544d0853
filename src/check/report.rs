//! The report of the engines: a violation, or else what they have shown together.
//!
//! `engines` chooses one of the findings here, and [`CheckState::report`] completes it.

use crate::check::advice::search_within;
use crate::check::gaps::Gaps;
use crate::check::jobs::Basis;
use crate::check::joined::Joined;
use crate::check::known::Occurrences;
use crate::check::sampling::Sampling;
use crate::check::search::Search;
use crate::check::state::CheckState;
use crate::explore::Exploration;
use crate::observer::Observer;
use crate::scenario::facts::{Facts, Note};
use crate::scenario::failure::needs::SimulationSetting;
use crate::scenario::summary::Summary;
use crate::scenario::verdict::{Evidence, Omission, Verdict};
use crate::simulate::{Campaign, Simulation};
use crate::system::untyped::{AnyScenario, TimerUse};
use crate::util::words::pluralize;

/// How much of a scenario a check covered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct CheckSize {
    /// The number of distinct states; 0 for a simulation.
    pub states: usize,
    /// The number of transitions; 0 for a simulation.
    pub transitions: u64,
    /// The greatest depth reached; 0 for a simulation.
    pub depth: u32,
    /// The number of requested runs that were executed; 0 for an exploration.
    pub runs: u64,
    /// The number of paced runs; see [`Sampler`](crate::simulate::Sampler).
    pub paced_runs: u64,
    /// The number of added tail runs.
    pub tail_runs: u64,
    /// The number of their steps.
    pub tail_steps: u64,
    /// The number of steps in the requested and the paced runs; 0 for an exploration.
    pub steps: u64,
    /// The number of requests that nodes accepted in those runs; 0 for an exploration.
    pub requests: u64,
}

impl CheckSize {
    pub(super) fn describe_runs(self) -> String {
        let runs = pluralize(self.runs + self.paced_runs + self.tail_runs, "run");
        format!("{runs} with {}", pluralize(self.steps + self.tail_steps, "step"))
    }

    /// Combines these counts of runs with the size of a search.
    pub(crate) fn with_search(self, explored: &Exploration) -> CheckSize {
        let Exploration { states, transitions, .. } = *explored;
        CheckSize { states, transitions, depth: explored.depth(), ..self }
    }

    pub(crate) fn add_runs(&mut self, simulated: &Simulation) {
        self.runs += simulated.runs;
        self.paced_runs += simulated.paced.runs;
        self.tail_runs += simulated.tail.runs;
        self.tail_steps += simulated.tail.steps;
        self.steps += simulated.tally.steps;
        self.requests += simulated.tally.requests;
    }
}

/// What the engines have found. [`finish`](Self::finish) turns it into the report that users get.
pub(crate) struct EngineReport {
    /// The user's scenario, with the scheduler's bounds of the finding.
    pub(crate) declared: AnyScenario,
    /// How the request has changed the simulation of that scenario.
    pub(crate) simulation: SimulationSetting,
    /// The copy of the scenario in which the finding was made.
    pub(crate) scenario: AnyScenario,
    pub(crate) finding: Finding,
    /// The counts of all simulated runs.
    pub(crate) sampled: CheckSize,
    /// See [`Given::effort_to_find`](crate::counterexample::finish::Given::effort_to_find).
    pub(crate) effort_to_find: Option<u64>,
    /// Where the violations that were set aside have occurred. `finding` ignores them.
    pub(crate) known: Vec<Occurrences>,
    /// How the simulated runs have used the timers, if the check simulates.
    pub(super) timers: Option<TimerUse>,
    /// Whether the search has left nothing to the simulation.
    pub(super) is_proved: bool,
    /// What the engines have shown together, if the verdict covers them all.
    pub(super) summary: Option<Summary>,
}

/// The result on which a report is based.
pub(crate) enum Finding {
    /// The result of a search that has found a violation, or that stands by itself.
    Explored(Box<Exploration>),
    /// The result of several engines, none of which has found a violation.
    Joined(Box<Joined>),
    /// The result of a simulation that has failed, or that a model declares.
    Simulated(Campaign, Box<Simulation>),
    /// The findings and the advice so far. The search continues.
    Unfinished(Box<Facts>),
}

/// A finding, with the copy of the scenario in which it was made.
pub(super) struct Conclusion {
    scenario: AnyScenario,
    pub(super) finding: Finding,
}

impl Finding {
    /// Returns the result of the main search, or of the one that has found a violation.
    pub(crate) fn searched(&self) -> Option<&Exploration> {
        match self {
            Finding::Explored(explored) => Some(explored),
            Finding::Joined(joined) => Some(&joined.searched),
            Finding::Simulated(..) | Finding::Unfinished(_) => None,
        }
    }

    /// Returns the facts that a search has given, before the report is finished.
    pub(super) fn searched_facts(&self) -> Option<&Facts> {
        match self {
            Finding::Explored(explored) => Some(&explored.facts),
            Finding::Joined(joined) => Some(&joined.facts),
            Finding::Simulated(..) | Finding::Unfinished(_) => None,
        }
    }

    /// Returns its evidence, unless the search continues.
    pub(super) fn evidence(&self) -> Option<&Evidence> {
        match self {
            Finding::Explored(explored) => Some(&explored.evidence),
            Finding::Simulated(_, simulated) => Some(&simulated.evidence),
            Finding::Joined(joined) => Some(&joined.evidence),
            Finding::Unfinished(_) => None,
        }
    }

    /// Returns the omissions that no sample makes up for.
    pub(super) fn cut_off_work(&self) -> impl Iterator<Item = &Omission> {
        let omitted = self.evidence().into_iter().flat_map(|evidence| &evidence.omitted);
        omitted.filter(|omission| !omission.is_only_proof())
    }

    /// Returns what no engine has covered, if there are several.
    pub(super) fn gaps(&self) -> Option<&Gaps> {
        let Finding::Joined(joined) = self else { return None };
        Some(&joined.gaps)
    }

    /// Returns whether it is inconclusive only because no search of the whole scenario has ended.
    pub(super) fn lacks_only_proof(&self) -> bool {
        matches!(self, Finding::Joined(joined) if joined.lacks_only_proof())
    }
}

impl EngineReport {
    /// Returns the report of a search that stands by itself.
    pub(super) fn of_search(scenario: &AnyScenario, explored: Exploration) -> EngineReport {
        EngineReport::of_one_engine(scenario, Finding::Explored(Box::new(explored)))
    }

    /// Returns the report of a simulation that stands by itself.
    pub(crate) fn of_simulation(
        scenario: &AnyScenario,
        campaign: &Campaign,
        simulated: Simulation,
    ) -> EngineReport {
        let mut sampled = CheckSize::default();
        sampled.add_runs(&simulated);
        let finding = Finding::Simulated(campaign.clone(), Box::new(simulated));
        EngineReport { sampled, ..EngineReport::of_one_engine(scenario, finding) }
    }

    fn of_one_engine(scenario: &AnyScenario, finding: Finding) -> EngineReport {
        EngineReport {
            declared: scenario.clone(),
            simulation: SimulationSetting::AsDeclared,
            scenario: scenario.clone(),
            finding,
            sampled: CheckSize::default(),
            effort_to_find: None,
            known: Vec::new(),
            timers: None,
            is_proved: false,
            summary: None,
        }
    }

    pub(super) fn verdict(&self) -> Option<Verdict> {
        self.finding.evidence().map(Evidence::verdict)
    }

    pub(crate) fn holds(&self) -> bool {
        self.verdict().is_some_and(|verdict| verdict.holds())
    }

    pub(super) fn is_violated(&self) -> bool {
        match &self.finding {
            Finding::Explored(explored) => !explored.found.is_empty(),
            Finding::Simulated(_, simulated) => simulated.failure.is_some(),
            Finding::Joined(_) | Finding::Unfinished(_) => false,
        }
    }
}

impl CheckState {
    /// Completes a conclusion with what the other engines have covered.
    pub(super) fn report(&self, conclusion: Conclusion) -> EngineReport {
        let Conclusion { scenario, finding } = conclusion;
        let sampled = self.sampling.as_ref().map(Sampling::covered).unwrap_or_default();
        let (effort_to_find, simulation) = match &finding {
            Finding::Simulated(..) => (
                self.sampling.as_ref().and_then(Sampling::effort_to_find),
                SimulationSetting::overriding(&self.scenario, scenario.repeats()),
            ),
            _ => (None, self.request.simulation_setting()),
        };

        // The choices in a trace depend on the bounds of the scheduler that has made them.
        let wider = self.wider.as_ref().map(|wider| &wider.search);
        let found_in = wider.filter(|search| search.violation().is_some());
        let declared = found_in.map_or(&self.scenario, |search| &search.scenario).clone();

        let has_all_engines = self.schedule.basis == Basis::AllEngines;
        EngineReport {
            declared,
            simulation,
            scenario,
            finding,
            sampled,
            effort_to_find,
            known: self.known_occurrences(),
            timers: self.sampling.as_ref().map(Sampling::timers),
            is_proved: self.is_proved(),
            summary: has_all_engines.then(|| self.summary()),
        }
    }

    /// Returns the result of a simulation that has failed, or has made its requested runs.
    pub(super) fn simulated_finding(&self) -> Conclusion {
        let sampling = self.sampling.as_ref().expect("a check that simulates");
        let (campaign, simulated) = sampling.final_result().expect("a campaign that has ended");
        let finding = Finding::Simulated(campaign, Box::new(simulated));
        Conclusion { scenario: sampling.scenario().clone(), finding }
    }

    /// Returns a violation of any engine, or else one result that covers them all. The searches
    /// must have been stopped, because a paused one has no current result.
    pub(super) fn combined_finding(&self, observer: &mut dyn Observer) -> Conclusion {
        if self.sampling.iter().any(Sampling::has_failed) {
            return self.simulated_finding();
        }
        if let Some(violation) = self.searched_violation() {
            return violation;
        }

        self.joined_finding(self.unsearchable(), observer)
    }

    /// Returns the main search's result if it has a violation, or if it has ended and no engine
    /// has one.
    pub(super) fn final_search_finding(&self) -> Option<Conclusion> {
        let is_final =
            self.main.violation().is_some() || (self.main.has_ended && !self.is_violated());
        let result = self.main.result.as_ref().filter(|_| is_final)?.clone();
        Some(explored(&self.scenario, result))
    }

    /// Returns the findings and the advice for a declared search that continues.
    pub(super) fn unfinished_finding(&self, observer: &mut dyn Observer) -> Conclusion {
        let finding = Finding::Unfinished(Box::new(self.unfinished_facts(observer)));
        Conclusion { scenario: self.scenario.clone(), finding }
    }

    /// Returns the result of a declared search at a limit. The search must have been stopped.
    pub(super) fn stopped_finding(&self, observer: &mut dyn Observer) -> Conclusion {
        self.searched_violation().unwrap_or_else(|| self.joined_finding(Vec::new(), observer))
    }

    fn joined_finding(
        &self,
        unsearchable: Vec<Omission>,
        observer: &mut dyn Observer,
    ) -> Conclusion {
        let finding = Finding::Joined(Box::new(self.join(unsearchable, observer)));
        Conclusion { scenario: self.scenario.clone(), finding }
    }

    /// Returns the violation that a search has found.
    pub(super) fn searched_violation(&self) -> Option<Conclusion> {
        if let Some(result) = self.searches().find_map(Search::violation) {
            return Some(explored(&self.scenario, result.clone()));
        }

        if let Some(wider) = &self.wider
            && let Some(result) = wider.violation()
        {
            return Some(explored(&wider.search.scenario, result));
        }

        let climb = self.climb.as_ref()?;
        let probe = climb.violation()?;
        let mut result = probe.result().clone();
        let note = format!("found by {}", search_within(&climb.added(probe).bounds));
        result.facts.notes.push(Note::Other(note));
        Some(explored(&probe.search.scenario, result))
    }
}

fn explored(scenario: &AnyScenario, result: Exploration) -> Conclusion {
    let finding = Finding::Explored(Box::new(result));
    Conclusion { scenario: scenario.clone(), finding }
}
