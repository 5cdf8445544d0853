//! `list --markdown`: generates a page for each model, with a diagram and the sizes of its
//! scenarios.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::json;
use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::counterexample::write_whole;
use splitbrain::explain::Story;
use splitbrain::explore::Limits;
use splitbrain::report::SystemReport;
use splitbrain::testing::memory::cores;

use crate::arguments::ResourceLimits;
use crate::print::command::Command;
use crate::print::length;
use crate::print::pages::{self, Figures, Picture};
use crate::progress::{Watch, interrupted};
use crate::session::{Problem, Session, exit};

/// Writes the index to `path`, and the models' pages to the directory of the same name.
pub(super) fn write(session: &mut Session<'_>, path: &Path, deep: bool) -> Result<u8, Problem> {
    let folder = path.with_extension("");
    let folder_name = folder.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let mut files = Vec::new();
    for model in session.catalog.models() {
        let page = folder.join(model.name()).with_extension("md");
        // A new page has no figures to keep.
        let before = std::fs::read_to_string(&page).unwrap_or_default();
        let (systems, figures) = counted(session, model, deep, &pages::figures(&before))?;
        let (picture, story) = picture(session, model)?;
        let text = pages::model(model, &systems, &figures, &picture, session.program);
        files.push((page, text));
        let picture = story.to_svg_highlighting(&model.highlights());
        files.push((folder.join(model.name()).with_extension("svg"), picture));
    }
    let command = format!("{} list --markdown", session.program);
    files.push((path.to_path_buf(), pages::index(session.catalog, &folder_name, &command)));
    let mut written = Vec::new();
    for (path, text) in &files {
        write_whole(path, text)?;
        written.push(path.display().to_string());
    }
    match session.json {
        true => session.say_json(&json!({ "written": written }))?,
        false => session.say(&format!("wrote {}\n", written.join("\nwrote ")))?,
    }
    Ok(exit::HOLDS)
}

type Counted = (Vec<SystemReport>, BTreeMap<String, Figures>);

/// Describes each scenario of a model, and measures those that are explored.
fn counted(
    session: &Session<'_>,
    model: &dyn AnyModel,
    deep: bool,
    before: &BTreeMap<String, Figures>,
) -> Result<Counted, Problem> {
    let (mut systems, mut figures) = (Vec::new(), BTreeMap::new());
    for info in model.scenarios() {
        let request = Request { scenario: info.name.to_string(), ..Request::default() };
        systems.push(model.describe(&request)?);
        let counts = match info.engine {
            Engine::Simulate => continue,
            Engine::ExploreDeep if !deep => {
                if let Some(kept) = before.get(info.name) {
                    figures.insert(info.name.to_string(), kept.clone());
                }
                continue;
            }
            Engine::Explore | Engine::ExploreDeep => {
                let title = format!("{} {}", model.name(), info.name);
                let mut watch = Watch::new(&title, &ResourceLimits::default(), session.progress)?;
                model.explore(
                    &request,
                    &Limits { threads: cores(), ..Limits::default() },
                    &mut watch,
                )?
            }
        };
        if interrupted() {
            return Err(Problem(
                "interrupted before every model was checked; nothing was written".into(),
            ));
        }
        if !counts.verdict.holds() {
            return Err(Problem(format!(
                "`{} {}` is not shown to hold, so no page is written: {}; `{}` says more",
                model.name(),
                info.name,
                counts.verdict,
                Command::new(session.program, "explore")
                    .name(model.name())
                    .with("scenario", info.name),
            )));
        }
        let counts = Figures {
            states: counts.states as u64,
            transitions: counts.transitions,
            depth: counts.depth,
        };
        figures.insert(info.name.to_string(), counts);
    }
    Ok((systems, figures))
}

/// Returns a shortest trace to the goal that the model names for its diagram.
fn picture(session: &Session<'_>, model: &dyn AnyModel) -> Result<(Picture, Story), Problem> {
    let (scenario, goal) = match model.picture() {
        Some((scenario, goal)) => (scenario.to_string(), goal.to_string()),
        None => {
            let scenario = model.first_for(Engine::Explore)?.name.to_string();
            let request = Request { scenario: scenario.clone(), ..Request::default() };
            let goals = model.describe(&request)?.goals;
            let (goal, _) = goals.into_iter().next_back().ok_or_else(|| {
                Problem(format!("`{} {scenario}` has no goal to draw", model.name()))
            })?;
            (scenario, goal)
        }
    };
    let request = Request { scenario: scenario.clone(), ..Request::default() };
    let title = format!("{} {scenario}", model.name());
    let mut watch = Watch::new(&title, &ResourceLimits::default(), session.progress)?;
    let story = model.reach(
        &request,
        &goal,
        &Limits { threads: cores(), ..Limits::default() },
        &mut watch,
    )?;
    let goals = model.describe(&request)?.goals;
    let sentence = goals.into_iter().find(|(name, _)| *name == goal).map(|(_, parts)| parts);
    let length = length(&story);
    Ok((Picture { scenario, goal, sentence: sentence.unwrap_or_default(), length }, story))
}
