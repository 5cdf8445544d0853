//! The report of the engines: what they found, what they proved and what they sampled.
//!
//! `engines` chooses one of the findings here, and [`CheckState::report`] completes it. `gaps`
//! decides whether a result without a proof may pass.

use crate::check::advice::search_within;
use crate::check::gaps::Gaps;
use crate::check::jobs::Basis;
use crate::check::known::Occurrences;
use crate::check::sampling::Sampling;
use crate::check::search::{Search, is_stop};
use crate::check::state::CheckState;
use crate::check::turn::OUT_OF_BUDGET;
use crate::explore::Exploration;
use crate::observer::Observer;
use crate::scenario::facts::{Facts, Note, PropertyStatus, UndecidedRun};
use crate::scenario::failure::needs::SimulationSetting;
use crate::scenario::summary::Summary;
use crate::scenario::verdict::{Evidence, Omission, Verdict};
use crate::simulate::campaign::sampled_properties;
use crate::simulate::{Campaign, Simulation};
use crate::system::untyped::{AnyInvariant, AnyScenario, TimerUse};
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
    /// What a result without a violation lacks, apart from a proof.
    pub(crate) gaps: Gaps,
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
    /// The result of a search. If the request names no engine, it covers the simulation too.
    Explored(Box<Exploration>),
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

/// Whether a result covers all the requested work.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Completeness {
    Complete,
    Incomplete,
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
            gaps: Gaps::default(),
            effort_to_find: None,
            known: Vec::new(),
            timers: None,
            is_proved: false,
            summary: None,
        }
    }

    /// Returns whether the result is inconclusive only because no search of the whole scenario has ended.
    pub(crate) fn lacks_only_proof(&self) -> bool {
        matches!(self.finding, Finding::Explored(_)) && !self.is_violated() && self.gaps.is_empty()
    }

    pub(super) fn verdict(&self) -> Option<&Verdict> {
        match &self.finding {
            Finding::Explored(explored) => Some(&explored.verdict),
            Finding::Simulated(_, simulated) => Some(&simulated.verdict),
            Finding::Unfinished(_) => None,
        }
    }

    pub(crate) fn holds(&self) -> bool {
        self.verdict().is_some_and(Verdict::holds)
    }

    pub(super) fn is_violated(&self) -> bool {
        match &self.finding {
            Finding::Explored(explored) => !explored.found.is_empty(),
            Finding::Simulated(_, simulated) => simulated.failure.is_some(),
            Finding::Unfinished(_) => false,
        }
    }
}

impl CheckState {
    /// Completes a conclusion with what the other engines have covered.
    pub(super) fn report(&self, conclusion: Conclusion, observer: &dyn Observer) -> EngineReport {
        let Conclusion { scenario, finding } = conclusion;
        let sampled = self.sampling.as_ref().map(Sampling::covered).unwrap_or_default();
        let (gaps, effort_to_find) = match &finding {
            Finding::Explored(explored) => (self.gaps_of(explored, observer), None),
            Finding::Simulated(..) | Finding::Unfinished(_) => {
                (Gaps::default(), self.sampling.as_ref().and_then(Sampling::effort_to_find))
            }
        };
        let simulation = match &finding {
            Finding::Simulated(..) => {
                SimulationSetting::overriding(&self.scenario, scenario.repeats())
            }
            Finding::Explored(_) | Finding::Unfinished(_) => self.request.simulation_setting(),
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
            gaps,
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

        let mut result = self.joined_result(self.unsearchable(), observer);
        if !result.evidence.omitted.is_empty() {
            result.searched.facts.notes.extend(self.gaps().map(Note::Other));
        }
        explored(&self.scenario, result)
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
        let undecided = self.undecided_search().into_iter().flat_map(undecided_runs);
        let mut facts = Facts { undecided_runs: undecided.collect(), ..Facts::default() };
        self.add_findings(&mut facts, Completeness::Incomplete, observer);
        let finding = Finding::Unfinished(Box::new(facts));
        Conclusion { scenario: self.scenario.clone(), finding }
    }

    /// Returns the result of a declared search at a limit. The search must have been stopped.
    pub(super) fn stopped_finding(&self, observer: &mut dyn Observer) -> Conclusion {
        let mut result = self.joined_result(Vec::new(), observer);
        result.verdict = result.evidence.verdict();
        explored(&self.scenario, result)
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
        result.searched.facts.notes.push(Note::Other(note));
        Some(explored(&probe.search.scenario, result))
    }

    /// Returns the result of the stopped main search, joined with those of the other engines.
    fn joined_result(&self, unchecked: Vec<Omission>, observer: &mut dyn Observer) -> Exploration {
        let mut result = self.main.result.clone().expect("a search that has had a turn");
        if result.found.is_empty() {
            self.add_evidence(&mut result, unchecked, observer);
            let completeness = if result.evidence.omitted.is_empty() {
                Completeness::Complete
            } else {
                Completeness::Incomplete
            };
            self.add_findings(&mut result.searched.facts, completeness, observer);
        }
        result
    }

    /// Returns the note on a limit that has not changed the verdict.
    fn limit_note(&self, observer: &dyn Observer) -> Option<Note> {
        let is_harmless = self.is_required_work_done || self.main.is_complete();
        let reached = observer.reached_limit().filter(|_| is_harmless).map(|(_, reason)| reason);
        let of_search = self.searches().find_map(|search| search.added_limit.as_ref());
        let reason = reached.or(of_search.map(ToString::to_string))?;
        Some(Note::Other(format!("a part of the budget was not used: {reason}")))
    }

    /// Adds the reason for which the search has stopped, and what the simulation has covered.
    fn add_evidence(
        &self,
        explored: &mut Exploration,
        unchecked: Vec<Omission>,
        observer: &dyn Observer,
    ) {
        let Exploration { evidence, searched, .. } = explored;
        if !self.main.has_ended || self.sampling.iter().any(Sampling::owes_runs) {
            // The search itself knows only that its turn has ended.
            searched.facts.stop = None;
            evidence.omitted.retain(|omission| !is_stop(omission, &searched.facts));
            let reason = self.required_limit(observer).unwrap_or(OUT_OF_BUDGET.into());
            evidence.omitted.push(Omission::Stopped(reason));
        }
        evidence.omitted.extend(unchecked);

        if let Some(result) = self.undecided_search() {
            evidence.omitted.extend(result.evidence.omitted.iter().cloned());
            searched.facts.undecided_runs.extend(undecided_runs(result));
        }
        if let Some(sampling) = &self.sampling {
            add_sampled_evidence(sampling, evidence, &mut searched.facts);
        }
        if self.scenario.has_random_inputs() {
            // A goal may need inputs that only the strategy has.
            for what in evidence.unreached.extract_if(.., |what| self.is_left_to_runs(what)) {
                let note = format!(
                    "left to the simulated runs, which have other inputs than the search: {what}"
                );
                searched.facts.notes.push(Note::Other(note));
            }
            // No search makes up for runs that have not tested the strategy's inputs.
            for what in self.sampling.iter().flat_map(Sampling::unexercised) {
                if !evidence.unreached.contains(&what) {
                    evidence.unreached.push(what);
                }
            }
        }

        if explored.completed.is_none()
            && !explored.levels.is_empty()
            && !evidence.omitted.is_empty()
        {
            evidence.covered.insert_str(0, "the rest was searched ");
        }
    }

    /// Adds what was proved and what was sampled, followed by the advice.
    fn add_findings(
        &self,
        facts: &mut Facts,
        completeness: Completeness,
        observer: &mut dyn Observer,
    ) {
        let is_incomplete = completeness == Completeness::Incomplete;
        facts.properties = self.properties();
        if is_incomplete {
            facts.notes.extend(self.property_notes());
        }
        self.join_notes(&mut facts.notes);
        facts.notes.extend(self.drops_note());
        facts.notes.extend(self.limit_note(observer));
        facts.notes.extend(self.wider.iter().filter(|_| !self.lacks_scripts()).map(|it| it.note()));
        if let Some(sampling) = &self.sampling {
            facts.notes.extend(sampling.shortfall(self.is_proved()));
            facts.notes.extend(sampling.excused_truncation());
            facts.notes.extend(sampling.unsampled_goals());
        }

        let ended = self.searches().find(|search| search.has_ended && is_incomplete);
        if let Some(explored) = ended.and_then(|search| search.result.as_ref()) {
            let unreached = explored.evidence.unreached.iter();
            let notes = unreached.map(|goal| format!("no run within the bounds reaches {goal}"));
            facts.notes.extend(notes.map(Note::Other));
        }
        self.advise(facts, observer);
    }

    fn property_notes(&self) -> Vec<Note> {
        let (mut properties, failed) = (self.properties(), self.known_to_fail());
        properties.retain(|(name, _)| !failed.iter().any(|it| it == name));
        properties.iter().map(describe_property).map(Note::Detail).collect()
    }

    /// Returns whether a search of the whole scenario has checked `invariant` to the end.
    pub(super) fn has_searched(&self, invariant: &AnyInvariant) -> bool {
        !self.lacks_scripts() && self.searches().any(|search| search.proves(invariant))
    }

    /// Returns how well each invariant and the progress goal are covered.
    pub(super) fn properties(&self) -> Vec<(&'static str, PropertyStatus)> {
        let sampled = |name| {
            if self.is_sampled_elsewhere && sampled_properties(&self.scenario).contains(&name)
                || self.sampling.as_ref().is_some_and(|it| it.has_sampled(name))
            {
                PropertyStatus::Sampled
            } else {
                PropertyStatus::Unproved
            }
        };
        let status = |invariant: &AnyInvariant| {
            match self.has_searched(invariant) {
                // The search has tried one run from each state.
                true if invariant.convergence_rules().is_some() => PropertyStatus::Sampled,
                true => PropertyStatus::Proved,
                false => sampled(invariant.name),
            }
        };
        let invariants = self.scenario.invariants.iter().map(|one| (one.name, status(one)));
        invariants
            .chain(
                self.scenario
                    .simulation
                    .progress
                    .iter()
                    .map(|goal| (goal.name, sampled(goal.name))),
            )
            .collect()
    }
}

/// Adds what the simulation has left out and covered to the evidence and facts of a search.
fn add_sampled_evidence(sampling: &Sampling, evidence: &mut Evidence, facts: &mut Facts) {
    // One undecided run is enough, and that of the search comes first.
    let mut omitted = sampling.omitted();
    omitted.retain(|omission| match omission {
        Omission::Recovery { .. } => facts.undecided_runs.is_empty(),
        omission => !evidence.omitted.contains(omission),
    });
    evidence.omitted.extend(omitted);
    if facts.undecided_runs.is_empty() {
        facts.undecided_runs.extend(sampling.undecided_run());
    }

    // Requested runs must reach the goals by themselves.
    if let Some(simulated) = sampling.requested_result() {
        let mut unreached = simulated.evidence.unreached.clone();
        unreached.retain(|goal| !evidence.unreached.contains(goal));
        evidence.unreached.extend(unreached.iter().map(|goal| format!("{goal} (in simulation)")));
    }

    evidence.covered += &format!("; also simulated {}", sampling.covered().describe_runs());
    if sampling.sends_scripts_once() {
        evidence.covered += ", sending each input once (CheckOptions::repeats changes that)";
    }
}

fn explored(scenario: &AnyScenario, result: Exploration) -> Conclusion {
    let finding = Finding::Explored(Box::new(result));
    Conclusion { scenario: scenario.clone(), finding }
}

fn undecided_runs(result: &Exploration) -> Vec<UndecidedRun> {
    result.searched.facts.undecided_runs.clone()
}

fn describe_property((name, status): &(&str, PropertyStatus)) -> String {
    match status {
        PropertyStatus::Proved => format!("`{name}` is proved within the bounds"),
        PropertyStatus::Sampled => {
            format!("`{name}` was sampled, and not proved for the whole scenario")
        }
        PropertyStatus::Unproved => {
            format!("`{name}` was neither sampled nor proved for the whole scenario")
        }
    }
}
