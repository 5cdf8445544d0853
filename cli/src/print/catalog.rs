//! Prints the list of models, and the description of one model.

use splitbrain::catalog::{AnyModel, Catalog, Engine};

use super::command::Command;
use super::{Mood, Page};

/// Describes how a scenario is checked.
pub(crate) fn engine_in_words(engine: Engine) -> &'static str {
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
        page.headline(Mood::Plain, model.name());
        page.row_of(0, "", model.about());
        let scenarios = model.scenarios().iter().map(|one| {
            let how = engine_in_words(one.engine);
            (one.name, format!("{} ({how})", one.about).trim_start().to_string())
        });
        let bugs = model.bugs().iter().map(|bug| (bug.name, bug.about.to_string()));
        let (scenarios, bugs): (Vec<_>, Vec<_>) = (scenarios.collect(), bugs.collect());
        let names = scenarios.iter().chain(&bugs).map(|(name, _)| name.len());
        let widest = names.max().unwrap_or_default();
        for (title, rows) in [("scenarios", scenarios), ("bugs", bugs)] {
            if !rows.is_empty() {
                page.gap();
                page.row_of(0, "", title);
            }
            for (name, text) in rows {
                page.row_of(widest + 4, &format!("  {name}"), &text);
            }
        }
    }
    match catalog.models().next() {
        Some(model) => {
            page.gap();
            let [show, check] =
                ["show", "check"].map(|it| Command::new(program, it).name(model.name()));
            page.line(&format!("`{show}` describes a model; `{check}` checks it."));
        }
        None => page.line("The catalog has no models."),
    }
}

/// Prints one model, except for its invariants and goals, which belong to its scenarios.
pub(crate) fn model(page: &mut Page, model: &dyn AnyModel) {
    page.headline(Mood::Plain, model.name());
    page.row_of(0, "", model.about());
    page.gap();
    page.row("source", model.source());
    page.row("not modelled", model.not_modelled().first().copied().unwrap_or_default());
    for left_out in model.not_modelled().iter().skip(1) {
        page.row("", left_out);
    }
    let parameters = model.parameters().iter().map(|one| {
        let (least, most, default) = (one.range.start(), one.range.end(), one.default);
        (format!("--{}", one.name), format!("{} ({least} to {most}, default {default})", one.about))
    });
    page.table("parameters", &parameters.collect::<Vec<_>>());
    let scenarios = model.scenarios().iter().map(|one| {
        let settings: Vec<String> =
            one.settings.iter().map(|(name, value)| format!("{name} {value}")).collect();
        let how = engine_in_words(one.engine);
        let with = match settings.is_empty() {
            true => String::new(),
            false => format!(": {}", settings.join(", ")),
        };
        (one.name.to_string(), format!("{} ({how}{with})", one.about).trim_start().to_string())
    });
    page.table("scenarios", &scenarios.collect::<Vec<_>>());
}

/// Prints the known bugs of a model.
pub(crate) fn bugs(page: &mut Page, model: &dyn AnyModel) {
    let bugs = model.bugs().iter().map(|bug| {
        let (explored, simulated) = (bug.explored.0, bug.simulated.0);
        let found = match model.why_only_explored(bug.name) {
            Some(_) => format!("exploring {explored}"),
            None => format!("exploring {explored} and by simulating {simulated}"),
        };
        let (about, invariant, source) = (bug.about, bug.invariant, bug.source);
        (
            bug.name.to_string(),
            format!("{about} Violates {invariant}; found by {found}. ({source})"),
        )
    });
    page.table("bugs", &bugs.collect::<Vec<_>>());
}
