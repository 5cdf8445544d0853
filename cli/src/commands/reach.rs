//! `reach`: finds a shortest trace that reaches a goal.

use serde_json::json;
use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::explore::Limits;
use splitbrain::internal::memory::cores;
use splitbrain::internal::{choose_among, write_whole};

use crate::arguments::{Format, Invocation, Reach};
use crate::commands::explain::render;
use crate::files::is_stdio;
use crate::print::{Page, Tone, length};
use crate::progress::{Watcher, memory_limit};
use crate::session::{CliError, Session, exit};

/// Searches for the trace and prints it.
pub(super) fn reach(
    session: &mut Session<'_>,
    invocation: &Invocation,
    reach: &Reach,
) -> Result<u8, CliError> {
    let model = session.catalog.model(&reach.model)?;
    let scenario = match &reach.scenario {
        Some(scenario) => scenario.clone(),
        None => scenario_with_goal(model, &reach.goal)?,
    };
    let request = invocation.request(&scenario, None);
    let title = format!("{} {scenario}", model.name());
    let mut watcher = Watcher::new(&title, &reach.resources, session.progress)?;
    let bytes = memory_limit(&reach.resources).map(|bytes| bytes as usize);
    let limits = Limits { bytes, threads: cores(), ..Limits::default() };
    let file = model.run_to(&request, &reach.goal, &limits, &mut watcher)?;
    drop(watcher);
    let trace = model.render(&file, &title)?;
    let is_exported = session.json || reach.out.is_some();
    let format = reach.format.unwrap_or(if is_exported { Format::Text } else { Format::Compact });
    let output = render(model, format, &file, &title, session.width())?;
    let out = reach.out.as_deref().filter(|path| !is_stdio(path));
    let out = out.filter(|path| session.written(write_whole(path, &output)).is_some());
    let description = goal_description(model, &request, &reach.goal)?;
    if session.json {
        let written = out.map(|path| path.display().to_string());
        session.print_json(&json!({
            "goal": reach.goal, "sentence": description, "scenario": scenario,
            "steps": trace.steps.len(), "story": trace, "format": format.name(), "told": output,
            "written": written, "steps_in_words": trace.steps_in_words(),
        }))?;
    } else if let Some(path) = out {
        session.print(&format!("wrote {}\n", path.display()))?;
    } else if reach.format.is_some_and(|chosen| chosen != Format::Text) {
        session.print(&output)?;
    } else {
        let mut page = Page::new(session.colour);
        let length = length(&trace);
        let headline =
            format!("{}: {description} ({length}, the fewest in {scenario})", reach.goal);
        page.headline(Tone::Good, &headline);
        page.gap();
        page.block(&output);
        session.print(&page.finish())?;
    }
    Ok(exit::HOLDS)
}

/// Returns the first explored scenario that has `goal`.
fn scenario_with_goal(model: &dyn AnyModel, goal: &str) -> Result<String, CliError> {
    let mut goals: Vec<String> = Vec::new();
    for engine in [Engine::Explore, Engine::ExploreDeep] {
        for info in model.scenarios().iter().filter(|info| info.engine == engine) {
            let scenario = info.name.to_string();
            let system = model.describe(&Request { scenario, ..Request::default() })?;
            for (name, _) in system.goals {
                if name == goal {
                    return Ok(info.name.to_string());
                }
                if !goals.contains(&name) {
                    goals.push(name);
                }
            }
        }
    }
    Err(CliError(format!(
        "no explored scenario of `{}` has the goal `{goal}`; {}",
        model.name(),
        choose_among(&goals.iter().map(String::as_str).collect::<Vec<_>>(), goal)
    )))
}

/// Returns the description of a goal.
fn goal_description(
    model: &dyn AnyModel,
    request: &Request,
    goal: &str,
) -> Result<String, CliError> {
    let system = model.describe(request)?;
    let found = system.goals.into_iter().find(|(name, _)| name == goal);
    Ok(found.map(|(_, description)| description).unwrap_or_default())
}
