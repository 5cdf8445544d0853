//! `list --markdown`: generates a page for each model, with a diagram and the sizes of its
//! scenarios.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::json;
use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::counterexample::write_whole;
use splitbrain::explain::RenderedTrace;
use splitbrain::explore::Limits;
use splitbrain::report::SystemReport;
use splitbrain::testing::memory::cores;

use crate::arguments::ResourceLimits;
use crate::print::command::Command;
use crate::print::length;
use crate::print::pages::{self, Diagram, ScenarioSize};
use crate::progress::{Watcher, interrupted};
use crate::session::{CliError, Session, exit};

/// Writes the index to `path`, and the models' pages to the directory of the same name.
pub(super) fn write(session: &mut Session<'_>, path: &Path, deep: bool) -> Result<u8, CliError> {
    let dir = path.with_extension("");
    let dir_name = dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let mut files = Vec::new();
    for model in session.catalog.models() {
        let page = dir.join(model.name()).with_extension("md");
        // A new page has no figures to keep.
        let previous = std::fs::read_to_string(&page).unwrap_or_default();
        let (systems, sizes) = measure_scenarios(session, model, deep, &pages::sizes(&previous))?;
        let (picture, trace) = diagram(session, model)?;
        let text = pages::model(model, &systems, &sizes, &picture, session.program);
        files.push((page, text));
        let picture = trace.to_svg_highlighting(&model.highlights());
        files.push((dir.join(model.name()).with_extension("svg"), picture));
    }
    let command = format!("{} list --markdown", session.program);
    files.push((path.to_path_buf(), pages::index(session.catalog, &dir_name, &command)));
    let mut written = Vec::new();
    for (path, text) in &files {
        write_whole(path, text)?;
        written.push(path.display().to_string());
    }
    if session.json {
        session.print_json(&json!({ "written": written }))?
    } else {
        session.print(&format!("wrote {}\n", written.join("\nwrote ")))?
    }
    Ok(exit::HOLDS)
}

type ScenarioSizes = (Vec<SystemReport>, BTreeMap<String, ScenarioSize>);

/// Describes each scenario of a model, and measures those that are explored.
fn measure_scenarios(
    session: &Session<'_>,
    model: &dyn AnyModel,
    deep: bool,
    previous: &BTreeMap<String, ScenarioSize>,
) -> Result<ScenarioSizes, CliError> {
    let mut systems = Vec::new();
    let mut sizes = BTreeMap::new();
    for info in model.scenarios() {
        let request = Request { scenario: info.name.to_string(), ..Request::default() };
        systems.push(model.describe(&request)?);
        let counts = match info.engine {
            Engine::Simulate => continue,
            Engine::ExploreDeep if !deep => {
                if let Some(saved) = previous.get(info.name) {
                    sizes.insert(info.name.to_string(), saved.clone());
                }
                continue;
            }
            Engine::Explore | Engine::ExploreDeep => {
                let title = format!("{} {}", model.name(), info.name);
                let mut watcher =
                    Watcher::new(&title, &ResourceLimits::default(), session.progress)?;
                model.explore(
                    &request,
                    &Limits { threads: cores(), ..Limits::default() },
                    &mut watcher,
                )?
            }
        };
        if interrupted() {
            return Err(CliError(
                "interrupted before every model was checked; nothing was written".into(),
            ));
        }
        if !counts.verdict.holds() {
            return Err(CliError(format!(
                "`{} {}` is not shown to hold, so no page is written: {}; `{}` says more",
                model.name(),
                info.name,
                counts.verdict,
                Command::new(session.program, "explore")
                    .name(model.name())
                    .option("scenario", info.name),
            )));
        }
        let counts = ScenarioSize {
            states: counts.states as u64,
            transitions: counts.transitions,
            depth: counts.depth,
        };
        sizes.insert(info.name.to_string(), counts);
    }
    Ok((systems, sizes))
}

/// Returns a shortest trace to the goal that the model names for its diagram.
fn diagram(
    session: &Session<'_>,
    model: &dyn AnyModel,
) -> Result<(Diagram, RenderedTrace), CliError> {
    let (scenario, goal) = match model.picture() {
        Some((scenario, goal)) => (scenario.to_string(), goal.to_string()),
        None => {
            let scenario = model.first_for(Engine::Explore)?.name.to_string();
            let request = Request { scenario: scenario.clone(), ..Request::default() };
            let goals = model.describe(&request)?.goals;
            let (goal, _) = goals.into_iter().next_back().ok_or_else(|| {
                CliError(format!("`{} {scenario}` has no goal to draw", model.name()))
            })?;
            (scenario, goal)
        }
    };
    let request = Request { scenario: scenario.clone(), ..Request::default() };
    let title = format!("{} {scenario}", model.name());
    let mut watcher = Watcher::new(&title, &ResourceLimits::default(), session.progress)?;
    let trace = model.reach(
        &request,
        &goal,
        &Limits { threads: cores(), ..Limits::default() },
        &mut watcher,
    )?;
    let goals = model.describe(&request)?.goals;
    let description = goals.into_iter().find(|(name, _)| *name == goal).map(|(_, text)| text);
    let length = length(&trace);
    Ok((Diagram { scenario, goal, description: description.unwrap_or_default(), length }, trace))
}
