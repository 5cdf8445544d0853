//! `reach`: finds a shortest trace that reaches a goal.

use serde_json::json;
use splitbrain::catalog::{AnyModel, Engine, Request, choose_among};
use splitbrain::counterexample::write_whole;
use splitbrain::explore::Limits;
use splitbrain::testing::memory::cores;

use crate::arguments::{Format, Invocation, Reach};
use crate::commands::explain::render;
use crate::files::is_standard;
use crate::print::{Mood, Page, length};
use crate::progress::{Watch, memory_limit};
use crate::session::{Problem, Session, exit};

/// Searches for the trace and prints it.
pub(super) fn reach(
    session: &mut Session<'_>,
    asked: &Invocation,
    reach: &Reach,
) -> Result<u8, Problem> {
    let model = session.catalog.model(&reach.model)?;
    let scenario = match &reach.scenario {
        Some(scenario) => scenario.clone(),
        None => scenario_with(model, &reach.goal)?,
    };
    let request = asked.request(&scenario, None);
    let title = format!("{} {scenario}", model.name());
    let mut watch = Watch::new(&title, &reach.resources, session.progress)?;
    let bytes = memory_limit(&reach.resources).map(|bytes| bytes as usize);
    let limits = Limits { bytes, threads: cores(), ..Limits::default() };
    let file = model.run_to(&request, &reach.goal, &limits, &mut watch);
    let file =
        file.map_err(|error| Problem(super::advice::for_command_line(&error.to_string())))?;
    drop(watch);
    let story = model.story(&file, &title)?;
    let printed = render(model, reach.format, (&file, &title))?;
    let out = reach.out.as_deref().filter(|path| !is_standard(path));
    if let Some(path) = out {
        write_whole(path, &printed)?;
    }
    let sentence = sentence_of(model, &request, &reach.goal)?;
    if session.json {
        let written = out.map(|path| path.display().to_string());
        session.say_json(&json!({
            "goal": reach.goal, "sentence": sentence, "scenario": scenario,
            "steps": story.steps.len(), "story": story, "format": reach.format.name(), "told": printed,
            "written": written, "steps_in_words": story.steps_in_words(),
        }))?;
    } else if let Some(path) = out {
        session.say(&format!("wrote {}\n", path.display()))?;
    } else if reach.format != Format::Text {
        session.say(&printed)?;
    } else {
        let mut page = Page::new(session.colour);
        let length = length(&story);
        let headline = format!("{}: {sentence} ({length}, the fewest in {scenario})", reach.goal);
        page.headline(Mood::Good, &headline);
        page.gap();
        page.block(&printed);
        session.say(&page.done())?;
    }
    Ok(exit::HOLDS)
}

/// Returns the first explored scenario that has `goal`.
fn scenario_with(model: &dyn AnyModel, goal: &str) -> Result<String, Problem> {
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
    Err(Problem(format!(
        "no explored scenario of `{}` has the goal `{goal}`; {}",
        model.name(),
        choose_among(&goals.iter().map(String::as_str).collect::<Vec<_>>(), goal)
    )))
}

/// Returns the description of a goal.
fn sentence_of(model: &dyn AnyModel, request: &Request, goal: &str) -> Result<String, Problem> {
    let system = model.describe(request)?;
    let found = system.goals.into_iter().find(|(name, _)| name == goal);
    Ok(found.map(|(_, sentence)| sentence).unwrap_or_default())
}
