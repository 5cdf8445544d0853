//! Prints the list of models, and the description of one model.

use splitbrain::catalog::{AnyModel, Catalog, Engine};

use super::command::Command;
use super::{Page, Tone, format_settings};

/// Describes how a scenario is checked.
pub(crate) fn engine_label(engine: Engine) -> &'static str {
    match engine {
        Engine::Explore => "explored",
        Engine::ExploreDeep => "explored with --deep",
        Engine::Simulate => "simulated",
    }
}

/// Prints all models.
pub(crate) fn list(page: &mut Page, catalog: &Catalog, program: &str) {
    for model in catalog.models() {
        page.gap();
        page.headline(Tone::Plain, model.name());
        page.row_with_width(0, "", model.about());
        let scenarios = model.scenarios().iter().map(|info| {
            let mode = engine_label(info.engine);
            (info.name, format!("{} ({mode})", info.about).trim_start().to_string())
        });
        let bugs = model.bugs().iter().map(|bug| (bug.name, bug.about.to_string()));
        let (scenarios, bugs): (Vec<_>, Vec<_>) = (scenarios.collect(), bugs.collect());
        let names = scenarios.iter().chain(&bugs).map(|(name, _)| name.len());
        let max_width = names.max().unwrap_or_default();
        for (title, rows) in [("scenarios", scenarios), ("bugs", bugs)] {
            if !rows.is_empty() {
                page.gap();
                page.row_with_width(0, "", title);
            }
            for (name, text) in rows {
                page.row_with_width(max_width + 4, &format!("  {name}"), &text);
            }
        }
    }
    match catalog.models().next() {
        Some(model) => {
            page.gap();
            let [show, check] =
                ["show", "check"].map(|command| Command::new(program, command).name(model.name()));
            page.line(&format!("`{show}` describes a model; `{check}` checks it."));
        }
        None => page.line("The catalog has no models."),
    }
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
    let parameters = model.parameters().iter().map(|info| {
        let min = info.range.start();
        let max = info.range.end();
        let default = info.default;
        (format!("--{}", info.name), format!("{} ({min} to {max}, default {default})", info.about))
    });
    page.table("parameters", &parameters.collect::<Vec<_>>());
    let scenarios = model.scenarios().iter().map(|info| {
        let mode = engine_label(info.engine);
        let settings = format_settings(info.settings);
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
