//! Generates `docs/models.md`, and a page and a diagram for each model.

use std::fmt::Write as _;
use std::path::Path;

use splitbrain::catalog::{AnyModel, Catalog, Engine, Request};
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::internal::memory::cores;
use splitbrain::internal::{shell, write_whole};
use splitbrain::report::SystemReport;
use splitbrain_cli::inside::summary;

use crate::Result;

/// A shortest trace to a goal.
struct Diagram {
    scenario: String,
    goal: String,
    /// The goal's description.
    description: String,
    svg: String,
}

/// Writes the pages and diagrams.
pub(crate) fn write() -> Result {
    for (path, text) in files()? {
        write_whole(Path::new(&path), &text)?;
    }
    Ok(())
}

/// Returns the path and the text of each file.
fn files() -> Result<Vec<(String, String)>> {
    let catalog = splitbrain_databases::added_to(splitbrain_cli::inside::catalog());
    let mut files = vec![("docs/models.md".to_string(), index(&catalog))];
    for model in catalog.models() {
        let systems = model.scenarios().iter().map(|info| model.describe(&request(info.name)));
        let systems = systems.collect::<Result<Vec<_>, _>>()?;
        let diagram = diagram(model)?;
        let stem = format!("docs/models/{}", model.name());
        files.push((format!("{stem}.md"), page(&catalog, model, &systems, &diagram)));
        files.push((format!("{stem}.svg"), diagram.svg));
    }
    Ok(files)
}

fn request(scenario: &str) -> Request {
    Request { scenario: scenario.to_string(), ..Request::default() }
}

/// Draws the goal that the model names for its diagram, or else the last of its first scenario.
fn diagram(model: &dyn AnyModel) -> Result<Diagram> {
    let (scenario, goal) = match model.picture() {
        Some((scenario, goal)) => (scenario, Some(goal)),
        None => (model.first_for(Engine::Explore)?.name, None),
    };
    let title = format!("{} {scenario}", model.name());
    let request = request(scenario);
    let mut goals = model.describe(&request)?.goals.into_iter();
    let (goal, description) = goals
        .rfind(|(name, _)| goal.is_none_or(|goal| goal == name))
        .ok_or_else(|| format!("`{title}` has no goal to draw"))?;
    let limits = Limits { threads: cores(), ..Limits::default() };
    let file = model.run_to(&request, &goal, &limits, &mut NoObserver)?;
    let svg = model.to_svg(&file, &title)?;
    Ok(Diagram { scenario: scenario.to_string(), goal, description, svg })
}

/// Returns the page that lists the models.
fn index(catalog: &Catalog) -> String {
    let mut text = String::from(
        "# Models\n\nEach model is a protocol with invariants, scenarios and known bugs. \
         `splitbrain check MODEL` checks it, or names the feature that your build lacks. \
         `cargo xtask goldens models` generates these pages.\n\n\
         | model | protocol | known bugs |\n|---|---|--:|\n",
    );
    for model in catalog.models() {
        let (name, bugs) = (model.name(), model.bugs().len());
        let _ = writeln!(text, "| [{name}](models/{name}.md) | {} | {bugs} |", summary(model));
    }
    text
}

/// Returns the page of one model.
fn page(
    catalog: &Catalog,
    model: &dyn AnyModel,
    systems: &[SystemReport],
    diagram: &Diagram,
) -> String {
    let name = model.name();
    let Diagram { scenario, goal, description, .. } = diagram;
    let mut text = format!(
        "# {name}\n\n{}\n\n*{}*\n\n\
         `splitbrain show {name}` lists the scenarios, parameters, goals, sources of bugs, and what is not modelled.\n\n\
         ![A trace to the goal {goal}]({name}.svg)\n\n*{description}* \
         `splitbrain reach {name} {} --scenario {scenario}`\n\n",
        model.about(),
        model.source(),
        shell::word(goal),
    );
    let prose = prose(model.prose(), &|path| link_target(catalog, name, path));
    if !prose.is_empty() {
        let _ = write!(text, "## How it works\n\n{prose}\n");
    }
    let _ = write!(
        text,
        "## Invariants and known bugs\n\n\
         Each bug is listed under the invariant that it violates. \
         `splitbrain check {name} --bug NAME` finds it.\n\n"
    );
    invariants(&mut text, model, systems);
    text
}

/// Appends each invariant once, with the bugs that violate it.
fn invariants(text: &mut String, model: &dyn AnyModel, systems: &[SystemReport]) {
    let invariants = systems.iter().flat_map(|system| &system.invariants);
    let progress = systems.iter().flat_map(|system| &system.progress);
    let violated =
        progress.filter(|(name, ..)| model.bugs().iter().any(|bug| bug.invariant == name));
    let declared =
        invariants.chain(violated).map(|(name, about, _)| (name.as_str(), format!(": {about}")));
    // A bug may also violate a built-in invariant, such as `no-panic`.
    let others = model.bugs().iter().map(|bug| (bug.invariant, String::new()));
    let mut seen = Vec::new();
    for (name, description) in declared.chain(others) {
        if seen.contains(&name) {
            continue;
        }
        seen.push(name);
        let _ = writeln!(text, "- **{name}**{description}");
        for bug in model.bugs().iter().filter(|bug| bug.invariant == name) {
            let _ = writeln!(text, "  - `{}`: {}", bug.name, bug.about);
        }
    }
}

/// Returns the page or folder for a Rust path in the comment of `model`. The model's own items have
/// none.
fn link_target(catalog: &Catalog, model: &str, path: &str) -> Option<String> {
    let module = path.trim_start_matches("crate::").split("::").next()?;
    if module == "parts" {
        return Some("../../models/src/parts".to_string());
    }
    let names = [format!("{model}_{module}"), module.to_string()];
    names.into_iter().find(|name| catalog.model(name).is_ok()).map(|name| format!("{name}.md"))
}

/// Converts a module's doc comment to Markdown. It omits the first paragraph, which repeats the
/// head of the page, and everything from "Not modelled" on.
fn prose(source: &str, target: &dyn Fn(&str) -> Option<String>) -> String {
    let comment = source.lines().map_while(|line| line.strip_prefix("//!"));
    let lines = comment.map(|line| line.strip_prefix(' ').unwrap_or(line));
    let body = lines.take_while(|line| !line.starts_with("Not modelled"));
    let mut prose = String::new();
    for line in body.skip_while(|line| !line.is_empty()) {
        // Nest its headings under those of the page.
        if line.starts_with('#') {
            prose.push_str("##");
        }
        match line.strip_prefix("Example program: ") {
            Some(path) => prose += &format!("[Example program](../../{})", path.trim_matches('`')),
            None => prose += &resolve_links(line, target),
        }
        prose.push('\n');
    }
    match prose.trim() {
        "" => String::new(),
        body => format!("{body}\n"),
    }
}

/// Replaces each intra-doc link with a link to its `target`, or with its text if it has none.
fn resolve_links(line: &str, target: &dyn Fn(&str) -> Option<String>) -> String {
    let Some((before, (text, after))) =
        line.split_once('[').and_then(|(before, rest)| Some((before, rest.split_once(']')?)))
    else {
        return line.to_string();
    };
    let is_code = text.starts_with('`') && text.ends_with('`');
    let (path, rest) = match after.strip_prefix('(').and_then(|rest| rest.split_once(')')) {
        Some((path, rest)) if !path.contains(['/', '.', '#']) => (path, rest),
        None if is_code => (text.trim_matches('`'), after),
        _ => return format!("{before}[{text}]{}", resolve_links(after, target)),
    };
    let link = target(path).map_or(text.to_string(), |target| format!("[{text}]({target})"));
    format!("{before}{link}{}", resolve_links(rest, target))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::REPOSITORY;

    #[test]
    fn the_model_pages_are_current() {
        let repository = Path::new(REPOSITORY);
        let files = files().expect("the pages");
        for (path, text) in &files {
            let committed = fs::read_to_string(repository.join(path)).unwrap_or_default();
            assert_eq!(*text, committed, "{path}: `cargo xtask goldens models` writes it");
        }
        let committed = fs::read_dir(repository.join("docs/models")).expect("a folder").count();
        assert_eq!(committed + 1, files.len(), "docs/models has a file of no model");
    }

    #[test]
    fn prose_ends_where_the_code_begins_and_links_only_to_pages() {
        let source = "//! A lock.\n//!\n//! See [`lock`], [`take`](Lock::take), [it](super::it), [1], [a](a.md).\n//!\n\
                      //! # Why\n//!\n//! Not modelled: time.\n\nmod bugs;\n";
        let target = |path: &str| (path == "lock").then(|| "lock.md".to_string());
        assert_eq!(
            prose(source, &target),
            "See [`lock`](lock.md), `take`, it, [1], [a](a.md).\n\n### Why\n"
        );
        assert_eq!(prose("//! A lock.\n\nmod bugs;\n", &target), "");
    }
}
