//! `list --markdown`: generates a page for each model, with a diagram.

use std::path::Path;

use serde_json::json;
use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::explore::Limits;
use splitbrain::internal::memory::cores;
use splitbrain::internal::write_whole;

use crate::arguments::ResourceLimits;
use crate::print::pages::{self, Diagram};
use crate::progress::Watcher;
use crate::session::{CliError, Session, exit};

/// Writes the index to `path`, and the models' pages to the directory of the same name.
pub(super) fn write(session: &mut Session<'_>, path: &Path) -> Result<u8, CliError> {
    let dir = path.with_extension("");
    let dir_name = dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let mut files = Vec::new();
    for model in session.catalog.models() {
        let page = dir.join(model.name()).with_extension("md");
        let describe = |name: &str| {
            model.describe(&Request { scenario: name.to_string(), ..Request::default() })
        };
        let systems = model.scenarios().iter().map(|info| describe(info.name));
        let systems = systems.collect::<Result<Vec<_>, _>>()?;
        let (picture, svg) = diagram(session, model)?;
        let text = pages::model(session.catalog, model, &systems, &picture, session.program);
        files.push((page, text));
        files.push((dir.join(model.name()).with_extension("svg"), svg));
    }
    files.push((path.to_path_buf(), pages::index(session.catalog, &dir_name, session.program)));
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

/// Draws a shortest trace to the goal that the model names for its diagram.
fn diagram(session: &Session<'_>, model: &dyn AnyModel) -> Result<(Diagram, String), CliError> {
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
    let file = model.run_to(
        &request,
        &goal,
        &Limits { threads: cores(), ..Limits::default() },
        &mut watcher,
    )?;
    let goals = model.describe(&request)?.goals;
    let description = goals.into_iter().find(|(name, _)| *name == goal).map(|(_, text)| text);
    Ok((
        Diagram { scenario, goal, description: description.unwrap_or_default() },
        model.to_svg(&file, &title)?,
    ))
}
