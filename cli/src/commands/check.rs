//! `check`: checks every scenario of a model with its engine, or looks for one bug with both.
//!
//! A change to a model can make any scenario slow or infinite, so each gets a brief turn first.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};
use splitbrain::Evidence;
use splitbrain::catalog::{AnyModel, BugInfo, Engine};
use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::shrink::Effort;
use splitbrain::simulate::Campaign;
use splitbrain::testing::memory::cores;
use splitbrain_summary::{Overview, Summary};

use super::{CheckOutput, explore, simulate};
use crate::arguments::{CampaignFlags, Check, Invocation, ResourceLimits};
use crate::print::{Page, Tone, quantity};
use crate::progress::{Stopwatch, interrupted};
use crate::session::{CliError, Session, exit};
use crate::turn::{Length, Turn};

/// One scenario and the engine that checks it.
struct Task<'a> {
    model: &'a dyn AnyModel,
    scenario: &'static str,
    engine: Engine,
    bug: Option<&'static BugInfo>,
}

/// Checks a model, a bug or everything.
pub(super) fn check(
    session: &mut Session<'_>,
    invocation: &Invocation,
    check: &Check,
) -> Result<u8, CliError> {
    let catalog = session.catalog;
    let models: Vec<&dyn AnyModel> = match &check.model {
        Some(name) => vec![catalog.model(name)?],
        None => catalog.models().collect(),
    };
    let mut tasks = Vec::new();
    let mut skipped_deep = 0;
    for model in models {
        match &check.bug {
            Some(bug) => tasks.extend(bug_tasks(model, model.bug(bug)?)),
            None => skipped_deep += add_model_tasks(model, check.deep, &mut tasks),
        }
    }
    // Reject an invalid request before any check takes time.
    let mut systems = Vec::new();
    for task in &tasks {
        let request = invocation.request(task.scenario, task.bug.map(|bug| bug.name));
        let bounds = task.model.bounds(&request, task.engine)?;
        systems.push((task.model.describe(&request)?, task.engine, bounds));
    }
    let mut totals = Totals::default();
    if let (Some(bug), Some(name)) = (&check.bug, &check.model)
        && let Some(reason) = catalog.model(name)?.why_only_explored(bug)
    {
        session.eprintln(&format!("`{bug}` is not simulated: {reason}"));
    }
    for systems in systems.chunk_by(|first, next| first.0.model == next.0.model) {
        let tasks = Vec::from_iter(tasks.drain(..systems.len()));
        let overview = Overview::new(systems);
        let results = BTreeMap::new();
        ModelCheck { session, invocation, check, tasks: &tasks, overview, results }
            .run(&mut totals)?;
    }
    totals.report(session, skipped_deep)
}

/// A task that has its verdict.
struct Finished {
    output: CheckOutput,
    /// Taken when the result is printed.
    summary: Option<Summary>,
    seconds: f64,
}

/// The tasks of one model, in progress.
struct ModelCheck<'a, 's> {
    session: &'a mut Session<'s>,
    invocation: &'a Invocation,
    check: &'a Check,
    tasks: &'a [Task<'a>],
    overview: Overview,
    /// The results so far, by the index of their task.
    results: BTreeMap<usize, Finished>,
}

impl ModelCheck<'_, '_> {
    fn run(mut self, totals: &mut Totals) -> Result<(), CliError> {
        let all = 0..self.tasks.len();
        if self.check.bug.is_none() && all.len() > 1 {
            self.look_briefly()?;
            self.finish_all_but_long_searches()?;
        }
        for index in all.clone() {
            self.finish(index, Length::Unlimited)?;
        }
        let unfinished = (all.len() - self.results.len()) as u64;
        if self.has_failed() {
            totals.skipped += unfinished;
        } else {
            totals.not_started += unfinished;
        }
        for Finished { output, .. } in self.results.into_values() {
            totals.summarized |= output.code == exit::HOLDS && !self.session.details;
            totals.add(output);
        }
        if self.session.json { Ok(()) } else { self.session.print(&self.overview.finish()) }
    }

    /// Gives each task a brief turn. Only violations are printed, so that the other results keep
    /// their order.
    fn look_briefly(&mut self) -> Result<(), CliError> {
        for index in 0..self.tasks.len() {
            self.attempt(index, Length::Brief)?;
            if self.results.get(&index).is_some_and(|done| done.output.code == exit::VIOLATED) {
                self.print(index)?;
            }
        }
        Ok(())
    }

    /// Finishes the tasks in order. Once a search turns out long, and perhaps infinite, the remaining
    /// searches wait for the simulations.
    fn finish_all_but_long_searches(&mut self) -> Result<(), CliError> {
        let mut searches_wait = false;
        for (index, task) in self.tasks.iter().enumerate() {
            let length = match task.engine {
                Engine::Explore | Engine::ExploreDeep if searches_wait => continue,
                Engine::Explore => Length::Long,
                Engine::ExploreDeep | Engine::Simulate => Length::Unlimited,
            };
            self.finish(index, length)?;
            searches_wait |= !self.results.contains_key(&index);
        }
        Ok(())
    }

    /// Returns whether there is a violation, and the user has not asked for every report.
    fn has_failed(&self) -> bool {
        let wants_all = self.session.details || self.session.json || self.check.bug.is_some();
        !wants_all && self.results.values().any(|done| done.output.code == exit::VIOLATED)
    }

    /// Attempts a task and prints its result, unless that would bury a violation.
    fn finish(&mut self, index: usize, length: Length) -> Result<(), CliError> {
        if self.has_failed() {
            return Ok(());
        }
        self.attempt(index, length)?;
        self.print(index)
    }

    /// Runs a task that has no result yet. A turn that is cut off counts only if it finds a violation.
    fn attempt(&mut self, index: usize, length: Length) -> Result<(), CliError> {
        if self.results.contains_key(&index) || interrupted() || self.session.closed {
            return Ok(());
        }
        let stopwatch = Stopwatch::start();
        let turn = Turn::start(length);
        let (output, summary) =
            run_task(self.session, self.invocation, self.check, &self.tasks[index], &turn)?;
        if output.code == exit::VIOLATED || !turn.was_cut_off() {
            let seconds = stopwatch.seconds();
            self.results.insert(index, Finished { output, summary: Some(summary), seconds });
        }
        Ok(())
    }

    /// Prints the result of a task, if it has one that is not yet printed.
    fn print(&mut self, index: usize) -> Result<(), CliError> {
        let Some(Finished { output, summary, seconds }) = self.results.get_mut(&index) else {
            return Ok(());
        };
        let Some(summary) = summary.take() else { return Ok(()) };
        let session = &mut *self.session;
        let mut page = Page::new(session.colour);
        if output.code == exit::HOLDS && !session.details {
            self.overview.add(&mut page, summary, session.terminal.then_some(*seconds));
        } else {
            self.overview.add_report(&mut page, output.page.text());
        }
        // The other engine finds the same bug.
        if self.check.bug.is_some() && output.code == exit::VIOLATED && !session.details {
            session.diagrams = false;
        }
        if session.json { Ok(()) } else { session.print(page.text()) }
    }
}

/// Returns a task for each engine that finds the bug in reasonable time.
fn bug_tasks<'a>(model: &'a dyn AnyModel, bug: &'static BugInfo) -> Vec<Task<'a>> {
    let task = |scenario, engine| Task { model, scenario, engine, bug: Some(bug) };
    let explored = task(bug.explored.0, Engine::Explore);
    match model.why_only_explored(bug.name) {
        Some(_) => vec![explored],
        None => vec![explored, task(bug.simulated.0, Engine::Simulate)],
    }
}

/// Adds the scenarios of a model, explored ones first, and returns how many need `--deep`.
fn add_model_tasks<'a>(model: &'a dyn AnyModel, deep: bool, tasks: &mut Vec<Task<'a>>) -> u64 {
    let mut skipped = 0;
    for engine in [Engine::Explore, Engine::ExploreDeep, Engine::Simulate] {
        for info in model.scenarios().iter().filter(|info| info.engine == engine) {
            if engine == Engine::ExploreDeep && !deep {
                skipped += 1;
            } else {
                tasks.push(Task { model, scenario: info.name, engine, bug: None });
            }
        }
    }
    skipped
}

fn run_task(
    session: &mut Session<'_>,
    invocation: &Invocation,
    check: &Check,
    task: &Task<'_>,
    turn: &Arc<Turn>,
) -> Result<(CheckOutput, Summary), CliError> {
    let request = invocation.request(task.scenario, task.bug.map(|bug| bug.name));
    let only = task.bug.map(|bug| bug.invariant.to_string());
    let resources = &ResourceLimits { turn: Some(Arc::clone(turn)), ..check.resources.clone() };
    let save_flags = &check.saving;
    // Checks run one after the other, so each may use all threads.
    let threads = match turn.length {
        Length::Brief => 1,
        Length::Long | Length::Unlimited => check.threads.map_or_else(cores, usize::from),
    };
    match task.engine {
        Engine::Explore | Engine::ExploreDeep => {
            let limits = Limits { only, threads, ..Limits::default() };
            let reduce = check.reduce || task.model.reduced_scenarios().contains(&task.scenario);
            let options = ExploreOptions::from(limits).reduce(reduce).report_broken_prefix();
            explore::run(session, task.model, &request, &options, resources, save_flags, None)
        }
        Engine::Simulate => {
            let default_runs = if task.bug.is_some() { 10_000 } else { 1_000 };
            let runs = check.runs.unwrap_or(default_runs);
            let campaign = Campaign { threads, only, ..Campaign::new(runs, check.seed) };
            let effort = Some(Effort::default());
            let flags = CampaignFlags::default();
            simulate::run_and_report(
                session, task.model, &request, &campaign, None, None, effort, &flags, resources,
                save_flags,
            )
        }
    }
}

/// The results of all checks.
#[derive(Default)]
struct Totals {
    code: u8,
    values: Vec<Value>,
    /// The number of checks with each exit code.
    by_code: [u64; 5],
    not_started: u64,
    /// The checks that were left unfinished because their model had a violation.
    skipped: u64,
    /// Whether a report was replaced by its summary.
    summarized: bool,
    save_error: Option<CliError>,
}

impl Totals {
    fn add(&mut self, result: CheckOutput) {
        self.code = exit::most_severe(self.code, result.code);
        self.by_code[usize::from(result.code)] += 1;
        self.values.push(result.value);
        self.save_error = self.save_error.take().or(result.save_error);
    }

    fn report(mut self, session: &mut Session<'_>, skipped_deep: u64) -> Result<u8, CliError> {
        if self.not_started > 0 {
            self.code = exit::most_severe(self.code, exit::INCONCLUSIVE);
        }
        if self.values.is_empty() && self.not_started == 0 {
            let unreached = vec!["anything to check".to_string()];
            self.code = Evidence { unreached, ..Evidence::default() }.verdict().exit_code();
        }
        if session.json {
            session.print_json(&json!({
                "checks": self.values, "unbegun": self.not_started, "left_to_deep": skipped_deep,
                "exit_code": self.code,
            }))?;
        } else {
            let mut page = Page::new(session.colour);
            self.summary(&mut page, skipped_deep);
            session.print(&page.finish())?;
        }
        if let Some(error) = self.save_error {
            session.eprintln(&format!("warning: {}", error.0));
        }
        Ok(self.code)
    }

    fn summary(&self, page: &mut Page, skipped_deep: u64) {
        let labels = [
            (exit::VIOLATED, "violated"),
            (exit::INCONCLUSIVE, "inconclusive"),
            (exit::VACUOUS, "vacuous"),
            (exit::HOLDS, "passed"),
        ];
        let counts = labels.iter().map(|(code, word)| (self.by_code[usize::from(*code)], word));
        let mut parts: Vec<String> = counts
            .filter(|(count, _)| *count > 0)
            .map(|(count, word)| format!("{count} {word}"))
            .collect();
        if self.not_started > 0 {
            parts.push(format!("{} not started", self.not_started));
        }
        if self.skipped > 0 {
            parts.push(format!("{} skipped", self.skipped));
        }
        if parts.is_empty() {
            parts.push("nothing to check".to_string());
        }
        let tone = match self.code {
            exit::HOLDS => Tone::Good,
            exit::VIOLATED => Tone::Bad,
            _ => Tone::Unsure,
        };
        let checks: u64 = self.by_code.iter().sum::<u64>() + self.not_started + self.skipped;
        page.headline(tone, &format!("{}: {}", quantity(checks, "check"), parts.join(", ")));
        let mut hints = Vec::new();
        if skipped_deep > 0 {
            let skipped = quantity(skipped_deep, "large scenario");
            hints.push(format!("Not checked without --deep: {skipped}."));
        }
        if self.skipped > 0 {
            hints.push("Add --details to finish every check.".to_string());
        } else if self.summarized {
            hints.push("Add --details for the full reports.".to_string());
        }
        page.block(&hints.join(" "));
    }
}
