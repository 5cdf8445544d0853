//! Turns what the engines have found into the report that users get. Tests, commands and the check of
//! a fix all get theirs here.

use std::fmt;

use crate::check::joined::Joined;
use crate::check::known::Occurrences;
use crate::check::report::{CheckSize, EngineReport, Finding};
use crate::check::request::Preset;
use crate::check::{CheckRequest, Warnings};
use crate::counterexample::findings::{finish_search, finish_simulation};
use crate::counterexample::finish::{Finished, Given, Shrinking};
use crate::counterexample::undecided::finish_searched;
use crate::counterexample::{Counterexample, FoundBy};
use crate::explore::Exploration;
use crate::observer::Observer;
use crate::report::FailureReport;
use crate::report::limitations::{
    explored_facts, failed_run_notes, shrunk_run_notes, simulated_facts,
};
use crate::scenario::Violation;
use crate::scenario::facts::{Facts, Note};
use crate::scenario::rows::{Method, Row, Status, Withheld};
use crate::scenario::summary::Summary;
use crate::scenario::text::intern;
use crate::scenario::verdict::{Evidence, Verdict};
use crate::simulate::{Campaign, Failure, Simulation};
use crate::system::CheckedBy;
use crate::system::replay::exceeded_bounds;
use crate::system::untyped::AnyScenario;
use crate::util::lists::without_repeats;
use crate::util::words::to_strings;

/// The result of a request, whose violations are confirmed and shrunk.
pub(crate) struct CheckReport {
    /// The copy of the scenario in which the finding was made.
    pub(super) scenario: AnyScenario,
    /// The result of the engine that decides.
    pub(crate) finding: Finding,
    /// Its evidence, with the violation of the first counterexample.
    pub(super) evidence: Evidence,
    /// The verdict, which known violations do not affect.
    pub(crate) verdict: Verdict,
    pub(crate) counterexamples: Vec<Finished>,
    /// The failed runs, if the request is [for a command](CheckRequest::renders_all).
    pub(super) failures: Vec<FailureReport>,
    pub(crate) facts: Facts,
    /// All simulated runs, and the search if the finding comes from one.
    pub(crate) size: CheckSize,
    /// Whether the verdict covers both searches and simulation.
    pub(super) has_all_engines: bool,
    /// The first violation that was set aside as known.
    known: Option<Violation>,
    pub(crate) warnings: Warnings,
    /// Whether the scenario has restarts or timers that a knockout could change.
    pub(crate) may_have_knockouts: bool,
}

/// What finishing a finding adds to it.
struct Finishing {
    counterexamples: Vec<Finished>,
    failures: Vec<FailureReport>,
    facts: Facts,
}

impl EngineReport {
    /// Confirms and shrinks the violations, and derives the facts and the verdict.
    ///
    /// # Panics
    /// If the search continues.
    pub(crate) fn finish(self, request: &CheckRequest, observer: &mut dyn Observer) -> CheckReport {
        let EngineReport { mut scenario, mut finding, simulation, effort_to_find, .. } = self;
        let mut given = Given { simulation, effort_to_find, ..request.given(&self.declared) };
        if request.preset.is_some() {
            given.known = &request.known;
        }

        let (confirmed, mut evidence, size, by) = match &mut finding {
            Finding::Explored(explored) => {
                let confirmed = confirm_search(&scenario, explored, given, request, observer);
                let size = self.sampled.with_search(explored);
                (confirmed, explored.evidence.clone(), size, CheckedBy::Exploration)
            }
            Finding::Joined(joined) => {
                let size = self.sampled.with_search(&joined.searched);
                let finished = finish_joined(&scenario, joined, given, observer);
                (finished, joined.evidence.clone(), size, CheckedBy::Exploration)
            }
            Finding::Simulated(campaign, simulated) => {
                scenario = simulation.applied_to(&self.declared);
                let runs = (&*campaign, &mut **simulated);
                let confirmed = confirm_runs(&scenario, runs, given, request, observer);
                (confirmed, simulated.evidence.clone(), self.sampled, CheckedBy::Simulation)
            }
            Finding::Unfinished(_) => unreachable!("a search that continues has no verdict"),
        };

        // The reason must describe the trace that the user gets.
        let Finishing { counterexamples, failures, facts } = confirmed;
        evidence.violation =
            counterexamples.first().map(Finished::violation).or(evidence.violation);

        let mut report = CheckReport {
            verdict: verdict_of(&scenario, &evidence, by),
            scenario,
            finding,
            evidence,
            counterexamples,
            failures,
            facts,
            size,
            has_all_engines: self.summary.is_some(),
            known: None,
            warnings: Warnings::default(),
            may_have_knockouts: false,
        };
        if let Some(summary) = self.summary {
            report.add_other_engines(summary);
        }
        report.add_known(&self.known, request);
        report.keep_violated_rows();
        if !report.verdict.holds() && report.evidence.violation.is_none() {
            report.add_cause();
        }
        report
    }
}

/// Returns the verdict as users get it: vacuous if there was nothing to check.
pub(super) fn verdict_of(scenario: &AnyScenario, evidence: &Evidence, by: CheckedBy) -> Verdict {
    let checks_progress = by == CheckedBy::Simulation && scenario.simulation.progress.is_some();
    let has_checks = checks_progress || scenario.invariants.len() + scenario.goals.len() > 0;

    let mut evidence = evidence.clone();
    if !has_checks && evidence.unreached.is_empty() {
        let nothing = "anything to check, because it has no invariant and no goal";
        evidence.unreached.push(nothing.to_string());
    }
    evidence.verdict_in(scenario)
}

/// Finishes the violations of a search of `scenario`, and removes those that are not confirmed.
fn confirm_search(
    scenario: &AnyScenario,
    explored: &mut Exploration,
    given: Given<'_>,
    request: &CheckRequest,
    observer: &mut dyn Observer,
) -> Finishing {
    let only = request.only.as_deref();
    let wants_all = request.renders_all
        || matches!(&request.preset, Some(Preset::Search(it)) if it.limits().all_invariants);
    let max = if wants_all { usize::MAX } else { 1 };

    // A test shows the first counterexample.
    if !request.renders_all
        && let Some(index) = explored.found.iter().position(|it| Some(&*it.invariant) == only)
    {
        explored.found.swap(0, index);
    }
    let counterexamples = finish_search(explored, scenario, given, max, observer);

    let mut facts = explored_facts(scenario, explored, explored.facts.clone(), &explored.evidence);
    facts.rows = explored.rows(scenario, only);
    facts.summary.add_search(scenario, explored);
    Finishing { counterexamples, failures: Vec::new(), facts }
}

/// Shrinks the undecided runs of a result without a violation.
fn finish_joined(
    scenario: &AnyScenario,
    Joined { searched, evidence, facts, .. }: &mut Joined,
    given: Given<'_>,
    observer: &mut dyn Observer,
) -> Finishing {
    finish_searched(facts, given, observer);
    let mut facts = explored_facts(scenario, searched, facts.clone(), evidence);
    facts.summary.add_search(scenario, searched);
    Finishing { counterexamples: Vec::new(), failures: Vec::new(), facts }
}

/// Finishes the failed runs of a simulation of `scenario`, and removes those that are not confirmed.
fn confirm_runs(
    scenario: &AnyScenario,
    (campaign, simulated): (&Campaign, &mut Simulation),
    given: Given<'_>,
    request: &CheckRequest,
    observer: &mut dyn Observer,
) -> Finishing {
    // Each is rendered at once, because shrinking the next may use up a time limit.
    let mut failures = Vec::new();
    let render = &mut |run: &Failure, found: Option<&Finished>, observer: &dyn Observer| {
        if request.renders_all {
            failures.push(FailureReport::new(scenario, run).with_counterexample(found, observer));
        }
    };
    let (plans, effort) = (&campaign.plans, request.shrinking);
    let found = finish_simulation(simulated, plans, given, effort, render, observer);

    let mut facts = simulated_facts(scenario, campaign, simulated);
    if let (Some(found), Some(original)) = (&found, &simulated.failure) {
        // The other notes are about all runs, which only a command reports beside a counterexample.
        if !request.renders_all {
            facts.notes = failed_run_notes(scenario, campaign, simulated);
        }
        facts.notes.extend(shrunk_run_notes(found, original));
    }
    facts.summary = Summary::of_simulation(scenario, campaign, simulated);
    Finishing { counterexamples: Vec::from_iter(found), failures, facts }
}

impl CheckReport {
    /// Returns whether `assert_no_violation` accepts the result, apart from known violations.
    pub(crate) fn passes(&self) -> bool {
        self.verdict.holds() || self.facts.summary.lacks_only_proof
    }

    /// Returns the verdict if the known violations count.
    pub(crate) fn verdict_with_known(&self) -> Verdict {
        if self.evidence.violation.is_some() || self.known.is_none() {
            return self.verdict.clone();
        }
        Evidence { violation: self.known.clone(), ..Evidence::default() }.verdict_in(&self.scenario)
    }

    /// Adds what the engines of a default check have shown together.
    fn add_other_engines(&mut self, summary: Summary) {
        self.facts.summary = Summary {
            lacks_only_proof: self.finding.lacks_only_proof(),
            unexercised: std::mem::take(&mut self.facts.summary.unexercised),
            ..summary
        };

        if let Some(Finished { scenario, file, .. }) = self.counterexamples.first() {
            explain_why_search_missed(scenario, file, &mut self.facts);
        }
    }

    /// Replaces the rows with those of the violations, if there are any. The engines have stopped there.
    fn keep_violated_rows(&mut self) {
        let Some(violation) = &self.evidence.violation else { return };
        let method = |found_by: &FoundBy| match found_by {
            FoundBy::Simulate { .. } => Method::Simulation,
            _ => Method::Search,
        };
        let row = |name: &str, method| Row::new(intern(name), method, Status::Violated, &[]);

        let mut rows = Vec::new();
        for Finished { file, .. } in &self.counterexamples {
            rows.push(row(&file.invariant, method(&file.found_by)));
        }
        // A handler that is not deterministic has no counterexample.
        if rows.is_empty() {
            let is_search = self.finding.searched().is_some();
            let method = if is_search { Method::Search } else { Method::Simulation };
            rows.push(row(&violation.invariant, method));
        }
        self.facts.rows = without_repeats(rows);
    }

    /// Says where the known violations have occurred.
    fn add_known(&mut self, occurrences: &[Occurrences], request: &CheckRequest) {
        let mut violations = Vec::from_iter(occurrences.iter().filter_map(|it| it.first.clone()));
        let mut notes = to_strings(occurrences);

        if let Finding::Simulated(_, simulated) = &self.finding
            && !self.has_all_engines
        {
            violations.extend(simulated.known.iter().map(|run| run.violation.clone()));
            for known in &request.known {
                let runs =
                    Vec::from_iter(simulated.known.iter().filter(|it| it.name == known.name()));
                let first = runs.first().map(|run| run.id.to_string());
                notes.push(known.describe(runs.len() as u64, first));
            }
        }

        let has_failed = |name: &str| violations.iter().any(|known| known.invariant == name);
        self.facts.notes.extend(notes.into_iter().map(Note::Other));
        self.facts.properties.retain(|(name, _)| !has_failed(name));
        if !violations.is_empty() {
            let rows = self.facts.rows.iter_mut();
            rows.for_each(|row| row.withheld.push(Withheld::AfterKnownViolations));
        }
        self.known = violations.into_iter().next();
    }

    /// Adds the warnings of a pass. A violation that a short check has found replaces the pass.
    pub(super) fn add_warnings(&mut self, warnings: Warnings) {
        if let Some((scenario, file)) = warnings.violation.as_deref().cloned() {
            let violation = Some(file.failure(&scenario));
            self.evidence = Evidence { violation, ..Evidence::default() };
            self.verdict = self.evidence.verdict_in(&scenario);

            let note = "found by one of the short checks that follow a pass".to_string();
            let bounds = std::mem::take(&mut self.facts.bounds);
            self.facts = Facts { bounds, notes: vec![Note::Other(note)], ..Facts::default() };
            explain_why_search_missed(&scenario, &file, &mut self.facts);

            let (before, shrinking) = (file.steps_taken(), Shrinking::default());
            self.counterexamples = vec![Finished { scenario, file, before, shrinking }];
            self.keep_violated_rows();
        }
        self.warnings = warnings;
    }
}

impl fmt::Debug for CheckReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("CheckReport");
        fields.field("facts", &self.facts).field("warnings", &self.warnings).finish_non_exhaustive()
    }
}

/// Records why a search could not have found a counterexample, if that is so.
fn explain_why_search_missed(scenario: &AnyScenario, file: &Counterexample, facts: &mut Facts) {
    if file.found_by == FoundBy::Explore {
        return;
    }
    if file.run.is_some() {
        let note = "a simulated run may have more faults than the bounds allow a search";
        facts.notes.push(Note::Other(note.to_string()));
        return;
    }

    // A simulated trace has steps, which show exactly which bounds it exceeds.
    facts.exceeded_bounds = exceeded_bounds(scenario, &file.steps);
    if !facts.exceeded_bounds.is_empty() {
        facts.notes.push(Note::Other(format!(
            "this trace is beyond the bounds of the search ({}), though another may be within \
             them; CheckOptions::no_simulation looks only there",
            to_strings(&facts.exceeded_bounds).join("; ")
        )));
    }
}
