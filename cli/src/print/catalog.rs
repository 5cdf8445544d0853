//! Prints the list of models, and the description of one model.

use splitbrain::catalog::{AnyModel, Catalog, Engine};
use splitbrain::internal::columns;

use super::command::Command;
use super::{Page, Tone, WIDTH};
use crate::parameters::{describe, format_settings};

/// Describes how a scenario is checked.
pub(crate) fn engine_label(engine: Engine) -> &'static str {
    match engine {
        Engine::Explore => "explored",
        Engine::ExploreDeep => "explored with --deep",
        Engine::Simulate => "simulated",
    }
}

/// Returns the first paragraph of a model's module comment, or its description if that is shorter.
pub fn summary(model: &dyn AnyModel) -> String {
    let lines = model.prose().lines().map_while(|line| line.strip_prefix("//! "));
    let first = Vec::from_iter(lines).join(" ");
    if (1..model.about().len()).contains(&first.len()) { first } else { model.about().to_string() }
}

/// Prints one line for each model.
pub(crate) fn list(page: &mut Page, catalog: &Catalog, program: &str) {
    let Some(first) = catalog.models().next() else {
        return page.line("The catalog has no models.");
    };
    let width = catalog.models().map(|model| columns::width(model.name())).max().unwrap_or(0);
    for model in catalog.models() {
        let line = format!("{}  {}", columns::left_aligned(model.name(), width), summary(model));
        page.line(columns::folded(&line, WIDTH).trim_end());
    }
    page.gap();
    let [list, check] =
        ["list", "check"].map(|command| Command::new(program, command).name(first.name()));
    page.line(&format!("`{list}` lists a model's scenarios and bugs; `{check}` checks it."));
}

/// Prints the scenarios and known bugs of a model.
pub(crate) fn contents(page: &mut Page, model: &dyn AnyModel, program: &str) {
    page.headline(Tone::Plain, model.name());
    page.row_with_width(0, "", model.about());
    let scenarios = model.scenarios().iter().map(|info| {
        let mode = engine_label(info.engine);
        (info.name.to_string(), format!("{} ({mode})", info.about).trim_start().to_string())
    });
    page.table("scenarios", &Vec::from_iter(scenarios));
    let bugs = model.bugs().iter().map(|bug| (bug.name.to_string(), bug.about.to_string()));
    page.table("known bugs", &Vec::from_iter(bugs));
    page.gap();
    let [show, check] =
        ["show", "check"].map(|command| Command::new(program, command).name(model.name()));
    page.line(&format!("`{show}` describes the model; `{check}` checks it."));
}

/// Prints one model, except for its invariants and goals, which belong to its scenarios.
pub(crate) fn model(page: &mut Page, model: &dyn AnyModel) {
    page.headline(Tone::Plain, model.name());
    page.row_with_width(0, "", model.about());
    page.gap();
    page.row("source", model.source());
    page.row("not modelled", model.not_modelled().first().copied().unwrap_or_default());
    for omitted in model.not_modelled().iter().skip(1) {
        page.row("", omitted);
    }
    let parameters =
        model.parameters().iter().map(|info| (format!("--{}", info.name), describe(model, info)));
    page.table("parameters", &parameters.collect::<Vec<_>>());
    let scenarios = model.scenarios().iter().map(|info| {
        let mode = engine_label(info.engine);
        let settings = format_settings(model, info.settings);
        let suffix = if settings.is_empty() { settings } else { format!(": {settings}") };
        (info.name.to_string(), format!("{} ({mode}{suffix})", info.about).trim_start().to_string())
    });
    page.table("scenarios", &scenarios.collect::<Vec<_>>());
}

/// Prints the known bugs of a model.
pub(crate) fn bugs(page: &mut Page, model: &dyn AnyModel) {
    let bugs = model.bugs().iter().map(|bug| {
        let explored = bug.explored.0;
        let simulated = bug.simulated.0;
        let found = match model.why_only_explored(bug.name) {
            Some(_) => format!("exploring {explored}"),
            None => format!("exploring {explored} and by simulating {simulated}"),
        };
        let about = bug.about;
        let invariant = bug.invariant;
        let source = bug.source;
        (
            bug.name.to_string(),
            format!("{about} Violates {invariant}; found by {found}. ({source})"),
        )
    });
    page.table("bugs", &bugs.collect::<Vec<_>>());
}
