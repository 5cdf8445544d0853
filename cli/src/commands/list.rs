//! `list`: the models, their scenarios and their known bugs.

use serde_json::{Value, json};
use splitbrain::catalog::{AnyModel, Engine};

use crate::arguments::List;
use crate::print::{Page, catalog};
use crate::session::{CliError, Session, exit};

/// Lists the catalog.
pub(super) fn list(session: &mut Session<'_>, list: &List) -> Result<u8, CliError> {
    let named = list.model.as_deref().map(|name| session.catalog.model(name)).transpose()?;
    if session.json {
        let models: Vec<Value> = match named {
            Some(model) => vec![to_json(model)],
            None => session.catalog.models().map(to_json).collect(),
        };
        session.print_json(&json!({ "models": models }))?;
    } else {
        let mut page = Page::new(session.colour);
        match named {
            Some(model) => catalog::contents(&mut page, model, session.program),
            None => catalog::list(&mut page, session.catalog, session.program),
        }
        session.print(&page.finish())?;
    }
    Ok(exit::HOLDS)
}

/// Describes a model as JSON.
pub(super) fn to_json(model: &dyn AnyModel) -> Value {
    let settings = |settings: &[(&'static str, u64)]| -> Value {
        settings.iter().map(|(name, value)| ((*name).to_string(), json!(value))).collect()
    };
    let parameters = model.parameters().iter().map(|info| {
        let (min, max) = (info.range.start(), info.range.end());
        json!({
            "name": info.name, "about": info.about, "default": info.default,
            "least": min, "most": max,
        })
    });
    let scenarios = model.scenarios().iter().map(|info| {
        json!({
            "name": info.name, "about": info.about, "engine": engine(info.engine),
            "settings": settings(info.settings),
        })
    });
    let exposed = |exposed: (&str, &[(&'static str, u64)])| {
        let (scenario, values) = exposed;
        json!({ "scenario": scenario, "settings": settings(values) })
    };
    let bugs = model.bugs().iter().map(|bug| {
        let mut entry = json!({
            "name": bug.name, "about": bug.about, "source": bug.source,
            "invariant": bug.invariant, "explored": exposed(bug.explored),
        });
        match model.why_only_explored(bug.name) {
            Some(reason) => entry["only_explored"] = json!(reason),
            None => entry["simulated"] = exposed(bug.simulated),
        }
        entry
    });
    json!({
        "name": model.name(), "about": model.about(), "source": model.source(),
        "not_modelled": model.not_modelled(), "parameters": parameters.collect::<Vec<_>>(),
        "scenarios": scenarios.collect::<Vec<_>>(), "bugs": bugs.collect::<Vec<_>>(),
    })
}

fn engine(engine: Engine) -> &'static str {
    match engine {
        Engine::Explore => "explore",
        Engine::ExploreDeep => "explore_deep",
        Engine::Simulate => "simulate",
    }
}
