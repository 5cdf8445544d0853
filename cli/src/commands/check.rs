//! `check`: checks every scenario of a model with its engine, or looks for one bug with both.

use serde_json::{Value, json};
use splitbrain::Evidence;
use splitbrain::catalog::{AnyModel, BugInfo, Engine};
use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::shrink::Effort;
use splitbrain::simulate::Campaign;
use splitbrain::testing::memory::cores;
use splitbrain_summary::{Overview, Summary};

use super::{CheckOutput, explore, simulate};
use crate::arguments::{CampaignFlags, Check, Invocation};
use crate::print::{Page, Tone, quantity};
use crate::progress::{Stopwatch, interrupted};
use crate::session::{CliError, Session, exit};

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
        let mut overview = Overview::new(systems);
        for task in tasks.drain(..systems.len()) {
            if interrupted() || session.closed {
                totals.not_started += 1;
                continue;
            }
            let stopwatch = Stopwatch::start();
            let (result, summary) = run_task(session, invocation, check, &task)?;
            let mut page = Page::new(session.colour);
            if result.code == exit::HOLDS && !session.details {
                overview.add(&mut page, summary, session.terminal.then(|| stopwatch.seconds()));
                totals.summarized = true;
            } else {
                overview.add_report(&mut page, result.page.text());
            }
            if !session.json {
                session.print(page.text())?;
            }
            // The other engine finds the same bug.
            if task.bug.is_some() && result.code == exit::VIOLATED && !session.details {
                session.diagrams = false;
            }
            totals.add(result);
        }
        if !session.json {
            session.print(&overview.finish())?;
        }
    }
    totals.report(session, skipped_deep)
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
) -> Result<(CheckOutput, Summary), CliError> {
    let request = invocation.request(task.scenario, task.bug.map(|bug| bug.name));
    let only = task.bug.map(|bug| bug.invariant.to_string());
    let resources = &check.resources;
    let save_flags = &check.saving;
    // Checks run one after the other, so each may use all threads.
    let threads = check.threads.map_or_else(cores, usize::from);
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
        if parts.is_empty() {
            parts.push("nothing to check".to_string());
        }
        let tone = match self.code {
            exit::HOLDS => Tone::Good,
            exit::VIOLATED => Tone::Bad,
            _ => Tone::Unsure,
        };
        let checks: u64 = self.by_code.iter().sum::<u64>() + self.not_started;
        page.headline(tone, &format!("{}: {}", quantity(checks, "check"), parts.join(", ")));
        let mut hints = Vec::new();
        if skipped_deep > 0 {
            let skipped = quantity(skipped_deep, "large scenario");
            hints.push(format!("Not checked without --deep: {skipped}."));
        }
        if self.summarized {
            hints.push("Add --details for the full reports.".to_string());
        }
        page.block(&hints.join(" "));
    }
}
