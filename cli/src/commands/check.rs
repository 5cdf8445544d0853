//! `check`: checks every scenario of a model with its engine, or looks for one bug with both.

use serde_json::{Value, json};
use splitbrain::Evidence;
use splitbrain::catalog::{AnyModel, BugInfo, Engine};
use splitbrain::explore::Limits;
use splitbrain::shrink::Effort;
use splitbrain::simulate::Campaign;
use splitbrain::testing::memory::cores;

use super::{Answer, explore, simulate};
use crate::arguments::{CampaignFlags, Check, Invocation};
use crate::print::check::{Overview, Summary};
use crate::print::{Mood, Page, of};
use crate::progress::{Stopwatch, interrupted};
use crate::session::{Problem, Session, exit};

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
    asked: &Invocation,
    check: &Check,
) -> Result<u8, Problem> {
    let catalog = session.catalog;
    let models: Vec<&dyn AnyModel> = match &check.model {
        Some(name) => vec![catalog.model(name)?],
        None => catalog.models().collect(),
    };
    let mut tasks = Vec::new();
    let mut skipped_deep = 0;
    for model in models {
        match &check.bug {
            Some(bug) => tasks.extend(tasks_of_bug(model, model.bug(bug)?)),
            None => skipped_deep += tasks_of_model(model, check.deep, &mut tasks),
        }
    }
    // Reject an invalid request before any check takes time.
    let mut systems = Vec::new();
    for task in &tasks {
        let request = asked.request(task.scenario, task.bug.map(|bug| bug.name));
        systems.push((task.model.describe(&request)?, task.engine));
    }
    let mut tally = Tally::default();
    if let (Some(bug), Some(name)) = (&check.bug, &check.model)
        && let Some(why) = catalog.model(name)?.why_only_explored(bug)
    {
        session.remark(&format!("`{bug}` is not simulated: {why}"));
    }
    for systems in systems.chunk_by(|one, next| one.0.model == next.0.model) {
        let mut overview = Overview::new(systems);
        for task in tasks.drain(..systems.len()) {
            if interrupted() || session.closed {
                tally.not_started += 1;
                continue;
            }
            let stopwatch = Stopwatch::start();
            let (answer, summary) = answer(session, asked, check, &task)?;
            let mut page = Page::new(session.colour);
            if answer.code == exit::HOLDS && !session.details {
                overview.add(&mut page, summary, session.terminal.then(|| stopwatch.seconds()));
                tally.summarized = true;
            } else {
                overview.add_report(&mut page, answer.page.text());
            }
            if !session.json {
                session.say(page.text())?;
            }
            tally.add(answer);
        }
        if !session.json {
            session.say(&overview.finish())?;
        }
    }
    tally.report(session, skipped_deep)
}

/// Returns a task for each engine that finds the bug in reasonable time.
fn tasks_of_bug<'a>(model: &'a dyn AnyModel, bug: &'static BugInfo) -> Vec<Task<'a>> {
    let task = |scenario, engine| Task { model, scenario, engine, bug: Some(bug) };
    let explored = task(bug.explored.0, Engine::Explore);
    match model.why_only_explored(bug.name) {
        Some(_) => vec![explored],
        None => vec![explored, task(bug.simulated.0, Engine::Simulate)],
    }
}

/// Adds the scenarios of a model, explored ones first, and returns how many need `--deep`.
fn tasks_of_model<'a>(model: &'a dyn AnyModel, deep: bool, tasks: &mut Vec<Task<'a>>) -> u64 {
    let mut left = 0;
    for engine in [Engine::Explore, Engine::ExploreDeep, Engine::Simulate] {
        for info in model.scenarios().iter().filter(|info| info.engine == engine) {
            if engine == Engine::ExploreDeep && !deep {
                left += 1;
            } else {
                tasks.push(Task { model, scenario: info.name, engine, bug: None });
            }
        }
    }
    left
}

fn answer(
    session: &mut Session<'_>,
    asked: &Invocation,
    check: &Check,
    task: &Task<'_>,
) -> Result<(Answer, Summary), Problem> {
    let request = asked.request(task.scenario, task.bug.map(|bug| bug.name));
    let only = task.bug.map(|bug| bug.invariant.to_string());
    let (resources, saving) = (&check.resources, &check.saving);
    // Checks run one after the other, so each may use all threads.
    let threads = check.threads.map_or_else(cores, usize::from);
    match task.engine {
        Engine::Explore | Engine::ExploreDeep => {
            let limits = Limits { only, threads, ..Limits::default() };
            explore::answer(session, task.model, &request, &limits, resources, saving, None)
        }
        Engine::Simulate => {
            let usual = if task.bug.is_some() { 10_000 } else { 1_000 };
            let runs = check.runs.unwrap_or(usual);
            let campaign = Campaign { threads, only, ..Campaign::new(runs, check.seed) };
            let effort = Some(Effort::default());
            let what = (&campaign, None, None);
            let long = CampaignFlags::default();
            simulate::answer(session, task.model, &request, what, effort, &long, resources, saving)
        }
    }
}

/// The results of all checks.
#[derive(Default)]
struct Tally {
    code: u8,
    values: Vec<Value>,
    /// The number of checks with each exit code.
    by_code: [u64; 5],
    not_started: u64,
    /// Whether a report was replaced by its summary.
    summarized: bool,
    unsaved: Option<Problem>,
}

impl Tally {
    fn add(&mut self, answer: Answer) {
        self.code = exit::graver(self.code, answer.code);
        self.by_code[usize::from(answer.code)] += 1;
        self.values.push(answer.value);
        self.unsaved = self.unsaved.take().or(answer.unsaved);
    }

    fn report(mut self, session: &mut Session<'_>, skipped_deep: u64) -> Result<u8, Problem> {
        if self.not_started > 0 {
            self.code = exit::graver(self.code, exit::INCONCLUSIVE);
        }
        if self.values.is_empty() && self.not_started == 0 {
            let unreached = vec!["anything to check".to_string()];
            self.code = Evidence { unreached, ..Evidence::default() }.verdict().exit_code();
        }
        if session.json {
            session.say_json(&json!({
                "checks": self.values, "unbegun": self.not_started, "left_to_deep": skipped_deep,
                "exit_code": self.code,
            }))?;
        } else {
            let mut page = Page::new(session.colour);
            self.summary(&mut page, skipped_deep);
            session.say(&page.done())?;
        }
        if let Some(problem) = self.unsaved {
            session.remark(&format!("warning: {}", problem.0));
        }
        Ok(self.code)
    }

    fn summary(&self, page: &mut Page, skipped_deep: u64) {
        let words = [
            (exit::VIOLATED, "violated"),
            (exit::INCONCLUSIVE, "inconclusive"),
            (exit::VACUOUS, "vacuous"),
            (exit::HOLDS, "passed"),
        ];
        let counted = words.iter().map(|(code, word)| (self.by_code[usize::from(*code)], word));
        let mut parts: Vec<String> = counted
            .filter(|(times, _)| *times > 0)
            .map(|(times, word)| format!("{times} {word}"))
            .collect();
        if self.not_started > 0 {
            parts.push(format!("{} not started", self.not_started));
        }
        if parts.is_empty() {
            parts.push("nothing to check".to_string());
        }
        let mood = match self.code {
            exit::HOLDS => Mood::Good,
            exit::VIOLATED => Mood::Bad,
            _ => Mood::Unsure,
        };
        let checks: u64 = self.by_code.iter().sum::<u64>() + self.not_started;
        page.headline(mood, &format!("{}: {}", of(checks, "check"), parts.join(", ")));
        let mut hints = Vec::new();
        if skipped_deep > 0 {
            let skipped = of(skipped_deep, "large scenario");
            hints.push(format!("Not checked without --deep: {skipped}."));
        }
        if self.summarized {
            hints.push("Add --details for the full reports.".to_string());
        }
        page.block(&hints.join(" "));
    }
}
