//! The check of a model: each of its scenarios, with the engine that its table names.

use crate::catalog::{AnyModel, BugInfo, Engine, Error, Request};
use crate::check::report::Finding;
use crate::check::scheduler::Scheduler;
use crate::check::warnings::{Pass, WarningKind, checks_progress};
use crate::check::{CheckReport, CheckRequest, Warnings};
use crate::observer::Observer;
use crate::report::{Assumption, ExploreReport, SimulateReport, SystemReport};
use crate::scenario::facts::{Facts, Note};
use crate::scenario::failure::needs::SimulationSetting;
use crate::scenario::missed::Missed;
use crate::scenario::rows::{Row, is_never_exercised};
use crate::scenario::verdict::Verdict;
use crate::simulate::{Campaign, PacedRuns};
use crate::util::lists::without_repeats;

/// The default number of runs of a simulated scenario.
const RUNS: u64 = 1_000;
/// The default number of runs that look for an enabled bug.
const RUNS_FOR_BUG: u64 = 10_000;

/// The result of a turn at one scenario.
#[non_exhaustive]
#[expect(clippy::large_enum_variant, reason = "there is one for each scenario")]
pub enum ModelReport {
    /// The result of a search.
    Explored(ExploreReport),
    /// The result of a simulation.
    Simulated((SimulateReport, PacedRuns, Facts)),
    /// The search has used up its budget, and will continue. The notes have findings and advice.
    Unfinished(Facts),
}

/// The check of a model, in progress.
pub struct ModelCheck<'a> {
    model: &'a dyn AnyModel,
    /// The scenarios to check, explored ones first.
    pub scenarios: Vec<(Request, CheckRequest)>,
    /// What each of them checks, with which engine and within which bounds.
    pub systems: Vec<(SystemReport, Engine, Vec<Assumption>)>,
    /// The number of large scenarios that were left out.
    pub skipped_deep: u64,
    scheduler: Scheduler,
    /// The user's setting. The request of an explored scenario never simulates.
    simulation: SimulationSetting,
    /// The full name of the protocol's type of timers.
    timer_type: &'static str,
    /// Whether a scenario checks progress, or a warning has said that none does.
    is_progress_covered: bool,
    /// The scenario of the last report and its index, if it holds.
    last_pass: Option<(usize, Pass)>,
    /// What that pass has not exercised.
    unexercised: Vec<Missed>,
    /// The rows of all reports so far.
    rows: Vec<Row>,
}

impl<'a> ModelCheck<'a> {
    /// Prepares to check every scenario with the parameters of `selection`. If that has a bug, only
    /// the scenarios that are known to expose it are checked.
    ///
    /// # Errors
    /// The parameters or the bug do not match the model.
    pub fn new(
        model: &'a dyn AnyModel,
        selection: &Request,
        request: &CheckRequest,
    ) -> Result<Self, Error> {
        let bug = selection.bug.as_deref().map(|name| model.bug(name)).transpose()?;

        let (mut scenarios, mut systems, mut checks) = (Vec::new(), Vec::new(), Vec::new());
        let (mut skipped_deep, mut timer_type, mut is_progress_covered) = (0, "", false);
        for (name, engine) in candidates(model, bug) {
            if engine == Engine::ExploreDeep && !request.deep {
                skipped_deep += 1;
                continue;
            }
            if engine == Engine::Simulate && !request.simulates {
                continue;
            }

            let named = Request { scenario: name.to_string(), ..selection.clone() };
            let narrowed = scenario_request(request, model, name, engine, bug);

            let bounds = model.bounds(&named, engine)?;
            systems.push((model.describe(&named)?, engine, bounds));

            let (scenario, name_of_type) = model.erased(&named).expect("it has been built");
            scenario.check_wipes().map_err(|error| Error::Scenario(error.to_string()))?;
            timer_type = name_of_type;
            is_progress_covered |= checks_progress(&scenario);
            checks.push((scenario, narrowed.clone()));
            scenarios.push((named, narrowed));
        }

        let scheduler = Scheduler::new(checks, timer_type);
        let simulation = request.simulation_setting();
        Ok(ModelCheck {
            model,
            scenarios,
            systems,
            skipped_deep,
            scheduler,
            simulation,
            timer_type,
            is_progress_covered,
            last_pass: None,
            unexercised: Vec::new(),
            rows: Vec::new(),
        })
    }

    /// Returns the index of the scenario that has the next turn. Once the check `is_cancelled`, the
    /// remaining turns only deliver reports.
    pub fn next_turn(&mut self, is_cancelled: bool) -> Option<usize> {
        self.scheduler.next_turn(is_cancelled)
    }

    /// Takes the next turn, and returns a report if there is one to print.
    ///
    /// # Errors
    /// The scenario is invalid, or no thread can be started for its search.
    ///
    /// # Panics
    /// If no turn is left; see [`next_turn`](Self::next_turn).
    pub fn take_turn(&mut self, observer: &mut dyn Observer) -> Result<Option<ModelReport>, Error> {
        self.last_pass = None;
        let index = self.scheduler.next_turn(false).expect("a turn");
        let report = self.scheduler.take_turn(observer);
        let Some(mut report) = report.map_err(|error| Error::Scenario(error.to_string()))? else {
            return Ok(None);
        };
        let is_search = match report.finding {
            Finding::Explored(_) | Finding::Joined(_) => true,
            Finding::Simulated(..) => false,
            Finding::Unfinished(facts) => return Ok(Some(ModelReport::Unfinished(*facts))),
        };
        self.last_pass = report.holds().then(|| (index, report.pass()));

        let (selection, request) = &self.scenarios[index];
        if is_search {
            report.simulation = self.simulation;
        }

        let mut report = report.finish(request, observer);
        if is_search {
            report.facts.notes.extend(self.model.prefix_needs(selection).map(Note::Advice));
        }
        self.rows.extend(report.facts.rows.iter().cloned());
        if self.last_pass.is_some() {
            self.unexercised = std::mem::take(&mut report.facts.summary.unexercised);
        }
        let report = self.model.with_parameter_notes(selection, report);
        Ok(Some(if is_search {
            ModelReport::Explored(report.into_explored(request.only.as_deref(), observer))
        } else {
            ModelReport::Simulated(report.into_simulated())
        }))
    }

    /// Looks for the warnings of the report that the last turn has returned. Only a pass has any.
    pub fn warnings(&mut self, observer: &mut dyn Observer) -> Warnings {
        let Some((index, pass)) = self.last_pass.take() else { return Warnings::default() };
        let mut request = self.scenarios[index].1.clone();
        request
            .warnings
            .allowed
            .extend(self.is_progress_covered.then_some(WarningKind::NoProgress));
        let mut warnings = pass.warnings(self.timer_type, &request, observer);
        warnings.add_unexercised(&self.take_unexercised(), &request.warnings);
        self.is_progress_covered |=
            warnings.found.iter().any(|it| it.kind() == WarningKind::NoProgress);
        warnings
    }

    /// Returns what the last pass has not exercised. A model's scenarios share their properties, so a
    /// subject counts only at the end, and if no scenario has had it.
    fn take_unexercised(&mut self) -> Vec<Missed> {
        let mut missed = std::mem::take(&mut self.unexercised);
        missed.retain(|miss| !matches!(miss, Missed::Subject { .. }));

        if self.scheduler.next_turn(false).is_none() {
            let idle = self.rows.iter().filter(|row| is_never_exercised(&self.rows, row.property));
            let subjects = idle
                .flat_map(|row| row.missed.iter().find(|miss| miss.is_subject_of(row.property)));
            missed.extend(without_repeats(subjects.cloned()));
        }
        missed
    }
}

impl dyn AnyModel + '_ {
    /// Runs the short check of a simulation that holds.
    #[doc(hidden)]
    pub fn simulation_warnings(
        &self,
        request: &Request,
        campaign: &Campaign,
        observer: &mut dyn Observer,
    ) -> Warnings {
        let of = |(scenario, _)| Warnings::of_simulation(&scenario, campaign, observer);
        self.erased(request).map(of).unwrap_or_default()
    }

    /// Adds what the parameters of `request` rule out. That does not qualify a violation.
    pub(super) fn with_parameter_notes(
        &self,
        request: &Request,
        mut report: CheckReport,
    ) -> CheckReport {
        if !matches!(report.verdict, Verdict::Violated { .. }) {
            report.facts.notes.extend(self.ruled_out(request));
        }
        report
    }
}

/// Narrows the request for a whole model to its scenario `name`.
fn scenario_request(
    request: &CheckRequest,
    model: &dyn AnyModel,
    name: &'static str,
    engine: Engine,
    bug: Option<&BugInfo>,
) -> CheckRequest {
    let default_runs = if bug.is_some() { RUNS_FOR_BUG } else { RUNS };
    let mut narrowed = request.clone().rendering_all(request.shrinking);
    narrowed.engine = Some(engine);
    narrowed.only = bug.map(|bug| bug.invariant.to_string());
    narrowed.reduce |= model.reduced_scenarios().contains(&name);
    narrowed.simulates = engine == Engine::Simulate;
    narrowed.runs = request.runs.or(Some(default_runs));
    narrowed
}

/// Returns the names and engines of the scenarios that expose `bug`, or of all, explored ones
/// first.
fn candidates(model: &dyn AnyModel, bug: Option<&BugInfo>) -> Vec<(&'static str, Engine)> {
    let mut candidates = Vec::new();
    if let Some(&BugInfo { name, explored: (explored, _), simulated: (simulated, _), .. }) = bug {
        candidates.push((explored, Engine::Explore));
        if model.why_only_explored(name).is_none() {
            candidates.push((simulated, Engine::Simulate));
        }
    } else {
        for engine in [Engine::Explore, Engine::ExploreDeep, Engine::Simulate] {
            let infos = model.scenarios().iter().filter(|info| info.engine == engine);
            candidates.extend(infos.map(|info| (info.name, engine)));
        }
    }
    candidates
}
