//! The report of a check: what it found, what it proved and what it sampled.

use crate::catalog::Engine;
use crate::check::CheckRequest;
use crate::check::advice::{Trial, Trials};
use crate::check::engines::Check;
use crate::check::search::Search;
use crate::check::turn::OUT_OF_BUDGET;
use crate::explore::Exploration;
use crate::facts::{Facts, Note, PropertyStatus};
use crate::observer::Observer;
use crate::scenario::InvariantKind;
use crate::simulate::{Campaign, Simulation};
use crate::system::growth::keep_growing;
use crate::system::untyped::{AnyInvariant, AnyScenario};
use crate::verdict::Omission;
use crate::words::pluralize;

/// The number of trials of bounds that take as much work as the budget.
const TRIALS_PER_BUDGET: u64 = 9;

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
    pub(crate) fn add_runs(&mut self, simulated: &Simulation) {
        self.runs += simulated.runs;
        self.paced_runs += simulated.paced.runs;
        self.tail_runs += simulated.tail.runs;
        self.tail_steps += simulated.tail.steps;
        self.steps += simulated.tally.steps;
        self.requests += simulated.tally.requests;
    }
}

/// The report of a check. Its counterexample is not yet shrunk.
pub(crate) struct Report {
    /// The scenario in which the finding was made.
    pub(crate) scenario: AnyScenario,
    pub(crate) only: Option<String>,
    pub(crate) finding: Finding,
    /// The counts of all simulated runs.
    pub(crate) sampled: CheckSize,
}

pub(crate) enum Finding {
    /// The result of a search. If the request names no engine, it covers the simulation too.
    Explored(Box<Exploration>),
    Simulated(Campaign, Box<Simulation>),
    /// The findings and the advice so far. The search continues.
    Unfinished(Box<Facts>),
}

impl Report {
    pub(super) fn is_violated(&self) -> bool {
        match &self.finding {
            Finding::Explored(explored) => !explored.found.is_empty(),
            Finding::Simulated(_, simulated) => simulated.failure.is_some(),
            Finding::Unfinished(_) => false,
        }
    }
}

impl Check {
    /// Returns what the scenario asks for, and neither a search nor the requested runs check.
    pub(super) fn unsearchable(&self) -> Vec<Omission> {
        if self.sampling.is_some() && self.request.runs.is_some() {
            return Vec::new();
        }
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

    /// Returns the report, after trials of bounds if the search is too large.
    pub(super) fn report(&mut self, observer: &mut dyn Observer) -> Report {
        let (scenario, finding) = self.finding(observer);
        if !matches!(finding, Finding::Unfinished(_)) {
            self.main.stop();
        }
        let sampled = self.sampling.as_ref().map(|sampling| sampling.covered).unwrap_or_default();
        Report { scenario, only: self.request.only.clone(), finding, sampled }
    }

    fn finding(&mut self, observer: &mut dyn Observer) -> (AnyScenario, Finding) {
        let engine = self.request.engine;
        if let Some(sampling) = &mut self.sampling
            && (sampling.has_failed() || engine == Some(Engine::Simulate))
        {
            let (campaign, simulated) = sampling.ended.take().expect("a campaign that has ended");
            return (
                sampling.scenario().clone(),
                Finding::Simulated(campaign, Box::new(simulated)),
            );
        }
        self.part.iter_mut().for_each(Search::stop);
        if engine.is_none() {
            self.main.stop();
        }
        let explored = |scenario: &AnyScenario, explored: &Exploration| {
            (scenario.clone(), Finding::Explored(Box::new(explored.clone())))
        };
        let declared =
            self.main.result.as_ref().filter(|_| engine.is_some() && self.main.has_ended);
        if let Some(result) = declared.or(self.searches().find_map(Search::violation)) {
            return explored(&self.scenario, result);
        }
        let mut advice = Facts::default();
        if let Some(Trial { scenario, search, .. }) = self.advise(&mut advice, observer)
            && let Some(violation) = search.violation()
        {
            // A run within narrower bounds is a run of the scenario.
            return explored(&scenario, violation);
        }
        if engine.is_some() && observer.reached_limit().is_none() {
            let mut facts = Facts::default();
            self.add_findings(&mut facts, true, advice);
            return (self.scenario.clone(), Finding::Unfinished(Box::new(facts)));
        }
        self.main.stop();
        let mut result = self.main.result.clone().expect("a search that has had a turn");
        if result.found.is_empty() {
            self.add_evidence(&mut result, observer);
            let is_incomplete = !result.evidence.omitted.is_empty();
            self.add_findings(&mut result.searched.facts, is_incomplete, advice);
        }
        explored(&self.scenario, &result)
    }

    /// Adds the reason for which the search has stopped, and what the simulation has covered.
    fn add_evidence(&self, explored: &mut Exploration, observer: &dyn Observer) {
        let Exploration { evidence, searched, .. } = explored;
        let limit = observer.reached_limit().map(|(_, reason)| reason);
        let owes_runs = self.sampling.as_ref().is_some_and(|sampling| sampling.owes_runs());
        if !self.main.has_ended || owes_runs {
            // The search itself knows only that its turn has ended.
            searched.facts.stop = None;
            evidence.omitted.retain(|omission| !matches!(omission, Omission::Stopped(_)));
            evidence.omitted.push(Omission::Stopped(limit.unwrap_or(OUT_OF_BUDGET.into())));
        }
        if self.request.engine.is_none() {
            evidence.omitted.extend(self.unsearchable());
        }
        if let Some(sampling) = &self.sampling {
            let mut omitted = sampling.omitted.clone();
            omitted.retain(|omission| match omission {
                Omission::Recovery { .. } => searched.facts.undecided_runs.is_empty(),
                omission => !evidence.omitted.contains(omission),
            });
            evidence.omitted.extend(omitted);
            if let Some((_, simulated)) = &sampling.ended {
                let mut unreached = simulated.evidence.unreached.clone();
                unreached.retain(|goal| !evidence.unreached.contains(goal));
                evidence
                    .unreached
                    .extend(unreached.iter().map(|it| format!("{it} (in simulation)")));
            }
            let sampled = sampling.covered;
            let runs = pluralize(sampled.runs + sampled.paced_runs + sampled.tail_runs, "run");
            let steps = pluralize(sampled.steps + sampled.tail_steps, "step");
            evidence.covered += &format!("; also simulated {runs} with {steps}");
            if sampling.sends_scripts_once() {
                evidence.covered +=
                    ", sending each input once (CheckOptions::repeats changes that)";
            }
            if searched.facts.undecided_runs.is_empty() {
                searched.facts.undecided_runs.extend(sampling.undecided.clone());
            }
        }
        if explored.completed.is_none()
            && !explored.levels.is_empty()
            && !evidence.omitted.is_empty()
        {
            evidence.covered.insert_str(0, "the rest was searched ");
        }
        if self.request.engine.is_some() {
            explored.verdict = evidence.verdict();
        }
    }

    /// Adds what was proved and what was sampled, followed by the advice.
    fn add_findings(&self, facts: &mut Facts, is_incomplete: bool, advice: Facts) {
        facts.properties = self.properties();
        let mut notes = Vec::new();
        if is_incomplete {
            notes.extend(facts.properties.iter().map(describe_property));
        }
        if let Some(sampling) = &self.sampling {
            notes.extend(sampling.cut_off.iter().map(|cut| format!("in simulation, {cut}")));
            if !sampling.has_sampled_all() {
                notes.push("no simulated run with all its checks ended within the budget".into());
            }
        } else if self.request.simulates {
            notes.push("a scenario with a prefix is not simulated".to_string());
        }
        let ended = self.searches().find(|search| search.has_ended && is_incomplete);
        if let Some(explored) = ended.and_then(|search| search.result.as_ref()) {
            let unreached = explored.evidence.unreached.iter();
            notes.extend(unreached.map(|goal| format!("no run within the bounds reaches {goal}")));
        }
        facts.notes.extend(notes.into_iter().map(Note::Other).chain(advice.notes));
        facts.suggested_bounds = advice.suggested_bounds;
        facts.growth_hint = advice.growth_hint;
    }

    /// Says what keeps the search from ending, and returns the best trial of bounds.
    fn advise(&mut self, advice: &mut Facts, observer: &mut dyn Observer) -> Option<Trial> {
        if !self.main.is_too_large() || observer.reached_limit().is_some() {
            return None;
        }
        let mut add_note = |text: String| advice.notes.push(Note::Other(text));
        if self.properties().iter().all(|(_, status)| *status == PropertyStatus::Proved)
            && self.part.as_ref().is_some_and(|part| part.has_ended)
        {
            add_note("a reduced search has ended: pass --reduce to use that one".to_string());
            return None;
        }
        let diagnosis = if self.has_costly_steps() {
            Default::default()
        } else {
            self.diagnosis(observer).clone()
        };
        for (driver, growing) in &diagnosis.growing {
            add_note(format!("{} {}", keep_growing(growing), driver.describe()));
        }
        let work = self.budget() / TRIALS_PER_BUDGET;
        let request = &CheckRequest { engine: None, reduce: true, ..self.request.clone() };
        let Check { scenario, timer_type, .. } = self;
        let trial = Trials { scenario, request, timer_type, observer, work }.best(&diagnosis);
        if let Some(Trial { calls, search: Search { result: Some(explored), .. }, .. }) = &trial {
            let is_sampled = self.sampling.is_some() || self.is_sampled_elsewhere;
            add_note(format!(
                "add these bounds{}; a trial search with them {} after {}:\n    {}",
                if is_sampled { ", which leave longer runs to the simulation" } else { "" },
                if explored.verdict.holds() { "passed" } else { "ended without a verdict" },
                pluralize(explored.states, "state"),
                calls.join("\n    ")
            ));
            advice.suggested_bounds.clone_from(calls);
        } else if observer.reached_limit().is_none() {
            if diagnosis.growing.is_empty() {
                advice.growth_hint = self.main.growth_hint(observer, work);
                advice.growth_hint.clone().into_iter().for_each(&mut add_note);
            }
            let more =
                if self.request.engine.is_some() { "wait" } else { "raise CheckOptions::budget" };
            add_note(format!(
                "bounds on timeouts and faults did not let a short search end and reach the goals: \
                 split the scenario into several, each with fewer nodes, requests or kinds of \
                 fault, or {more}"
            ));
        }
        trial
    }

    fn properties(&self) -> Vec<(&'static str, PropertyStatus)> {
        let sampled = |name| {
            if self.is_sampled_elsewhere
                || self.sampling.as_ref().is_some_and(|it| it.has_sampled(name))
            {
                PropertyStatus::Sampled
            } else {
                PropertyStatus::Unproved
            }
        };
        let status = |invariant: &AnyInvariant| {
            if !self.lacks_scripts() && self.searches().any(|search| search.proves(invariant)) {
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
