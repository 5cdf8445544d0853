//! `show`: describes one model.

use serde_json::json;
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::report::SystemReport;

use crate::arguments::Show;
use crate::print::{Page, Tone, catalog, describe_progress};
use crate::session::{CliError, Session, exit};

/// Describes a model, or one of its scenarios or bugs.
pub(super) fn show(session: &mut Session<'_>, show: &Show) -> Result<u8, CliError> {
    let model = session.catalog.model(&show.model)?;
    let systems = systems(model, show)?;
    if session.json {
        let mut value = super::list::to_json(model);
        value["systems"] = json!(systems);
        session.print_json(&value)?;
        return Ok(exit::HOLDS);
    }
    let mut page = Page::new(session.colour);
    match (&show.scenario, &show.bug) {
        (None, None) => {
            catalog::model(&mut page, model);
            properties(&mut page, model, &systems);
            catalog::bugs(&mut page, model);
        }
        (_, Some(bug)) => {
            describe_bug(&mut page, model, bug)?;
            systems.iter().for_each(|system| bounds(&mut page, model, system));
        }
        (Some(name), None) => {
            let scenario = model.scenario(name)?;
            page.headline(Tone::Plain, &format!("{} {}", model.name(), scenario.name));
            page.row_with_width(0, "", scenario.about);
            systems.iter().for_each(|system| bounds(&mut page, model, system));
            properties(&mut page, model, &systems);
        }
    }
    session.print(&page.finish())?;
    Ok(exit::HOLDS)
}

/// Describes the named scenario, or those that expose the named bug, or else all.
fn systems(model: &dyn AnyModel, show: &Show) -> Result<Vec<SystemReport>, CliError> {
    let bug = show.bug.as_deref().map(|bug| model.bug(bug)).transpose()?;
    let mut scenarios: Vec<&str> = match (&show.scenario, bug) {
        (Some(scenario), _) => vec![scenario],
        (None, Some(bug)) => match model.why_only_explored(bug.name) {
            Some(_) => vec![bug.explored.0],
            None => vec![bug.explored.0, bug.simulated.0],
        },
        (None, None) => model.scenarios().iter().map(|info| info.name).collect(),
    };
    scenarios.dedup();
    let described = scenarios.iter().map(|scenario| {
        let scenario = (*scenario).to_string();
        let bug = bug.map(|bug| bug.name.to_string());
        Ok(model.describe(&Request { scenario, bug, ..Request::default() })?)
    });
    described.collect()
}

/// Prints the bounds of a scenario.
fn bounds(page: &mut Page, model: &dyn AnyModel, system: &SystemReport) {
    page.gap();
    page.row("scenario", &system.scenario);
    page.list("parameters", &crate::print::parameters(model, system, true), ", ");
    let mut label = "bounds";
    for bound in &system.bounds {
        page.row(label, bound);
        label = "";
    }
}

/// Prints the invariants and goals without duplicates, and the progress goals of simulated
/// scenarios.
fn properties(page: &mut Page, model: &dyn AnyModel, systems: &[SystemReport]) {
    let mut invariants: Vec<(String, String)> = Vec::new();
    let mut goals: Vec<(String, String)> = Vec::new();
    let mut progress: Vec<(String, String)> = Vec::new();
    for system in systems {
        for (name, description, _) in &system.invariants {
            let row = (name.clone(), description.clone());
            if !invariants.contains(&row) {
                invariants.push(row);
            }
        }
        let simulated = super::simulate::is_simulated(model, &system.scenario);
        if let Some(row) =
            describe_progress(system).filter(|row| simulated && !progress.contains(row))
        {
            progress.push(row);
        }
        for row in &system.goals {
            if !goals.contains(row) {
                goals.push(row.clone());
            }
        }
    }
    page.table("invariants", &invariants);
    page.table("goals", &goals);
    page.table("progress", &progress);
}

fn describe_bug(page: &mut Page, model: &dyn AnyModel, bug: &str) -> Result<(), CliError> {
    let bug = model.bug(bug)?;
    page.headline(Tone::Plain, &format!("{} {}", model.name(), bug.name));
    page.row_with_width(0, "", bug.about);
    page.gap();
    page.row("source", bug.source);
    page.row("violates", bug.invariant);
    if let Some(reason) = model.why_only_explored(bug.name) {
        page.row("not simulated", reason);
    }
    Ok(())
}
