//! The message of a failed assertion, and the files that it leaves on disk.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::counterexample::{Counterexample, FileError, write_to_first_free, write_whole};
use crate::explain::{RenderedTrace, Timeline};
use crate::play::Play;
use crate::shell;
use crate::shrink::Minimality;
use crate::simulate::RunId;
use crate::system::untyped::AnyScenario;
use crate::testing::watch::LimitWatcher;
use crate::words::pluralize;

/// Returns the failure message for a violation, and saves the counterexample.
#[inline]
pub(super) fn failure_message(scenario: &AnyScenario, file: &Counterexample) -> String {
    let rendered = file.render(scenario);
    let mut text = String::new();
    let description = scenario.description_of(&file.invariant).unwrap_or("");
    let steps = pluralize(file.steps_taken(), "step");
    let minimality = match &file.minimality {
        Minimality::Shortest { within } if *within == scenario.in_words() => "shortest",
        other => other.describe(&[]),
    };
    let length = rendered
        .describe_continuation(file.steps_taken(), minimality)
        .unwrap_or_else(|| format!("{steps} ({minimality})"));
    let reason = scenario.with_node_names(&file.reason);
    let _ = writeln!(text, "`{}` is violated: {reason}", file.invariant);
    // The reason of a stalled run includes the description.
    if !description.is_empty() && file.run.is_none() {
        let _ = writeln!(text, "  expected: {description}");
    }
    let _ = match &file.run {
        None => writeln!(text, "  found by {}, {length}\n", file.found_by),
        Some(run) => writeln!(
            text,
            "  found by {}; showing the {}fault plan, with the random choices of {}: {steps}\n",
            file.found_by,
            if file.minimality == Minimality::AsFound { "" } else { "shrunk " },
            RunId::of(run.run)
        ),
    };
    if let Some(hint) = file.hint(scenario) {
        let _ = writeln!(text, "  note: {hint}\n");
    }
    if let Some(timeline) = file.timeline(scenario) {
        let files = save_views(scenario, file, &timeline, &rendered);
        let files = files.unwrap_or_else(|error| format!("not saved: {error}"));
        return format!("{}\n{}\n{files}", text.trim_end(), timeline.summary());
    }
    if let Some(run) = &file.run {
        text = format!("{}\n  outlook: {}\n\n", text.trim_end(), run.later.in_words());
    }
    let mut compact = file.diagram(scenario);
    if let Some(columns) = std::env::var("COLUMNS").ok().and_then(|text| text.parse().ok()) {
        compact = compact.width(columns);
    }
    let trace = compact.to_text();
    let trace = trace.trim_end();
    let path = match save(file) {
        Ok(path) => path,
        Err(error) => return format!("{text}{trace}\n\nnot saved: {error}\n"),
    };
    let _ = writeln!(text, "{}\n", abridged(trace));
    let diagram = path.with_extension("svg");
    let page = path.with_extension("html");
    let listing = path.with_extension("txt");
    let details = format!(
        "{}\nStep by step\n\n{}\n",
        rendered.to_text(),
        rendered.steps_in_words().join("\n")
    );
    let mut files = vec![(&diagram, rendered.to_svg()), (&listing, details)];
    files.extend(play_page(scenario, file).map(|html| (&page, html)));
    let play_hint = match files.len() {
        2 => String::new(),
        _ => format!("play it:   {}, in a browser\n", page.display()),
    };
    let saved = files.iter().try_for_each(|(path, text)| write_whole(path, text));
    let _ = match saved {
        Ok(()) => writeln!(
            text,
            "saved as {}\nin full:   {}\ndiagram:   {}\n{play_hint}keep it:   mkdir -p counterexamples && cp {path} {keep}\nreplay it: \
                 splitbrain::testing::assert_reproduces(\"counterexamples\", &[scenario])",
            path.display(),
            listing.display(),
            diagram.display(),
            path = shell::path(&path.display().to_string()),
            keep = shell::path(&copy_destination(&path, Path::new("counterexamples")))
        ),
        Err(error) => writeln!(text, "not saved: {error}"),
    };
    text
}

/// Saves a counterexample under a free name.
fn save(file: &Counterexample) -> Result<PathBuf, FileError> {
    // Tests of other bugs, settings or engines may share the name, and run at the same time.
    let folder = output_folder();
    let stem = file_stem(&file.scenario, &file.invariant);
    let name = |n: u64| if n == 1 { format!("{stem}.json") } else { format!("{stem}-{n}.json") };
    let paths = (1..).map(|n| folder.join(name(n)));
    write_to_first_free(paths, &file.text()?)
}

/// Saves a counterexample of real programs with its longer views, and says where they are.
fn save_views(
    scenario: &AnyScenario,
    file: &Counterexample,
    timeline: &Timeline,
    rendered: &RenderedTrace,
) -> Result<String, FileError> {
    let path = save(file)?;
    let steps = rendered.steps_in_words().join("\n");
    let listing = path.with_extension("txt");
    write_whole(&listing, &format!("{timeline}\n\nStep by step\n\n{steps}\n"))?;
    write_whole(&path.with_extension("svg"), &timeline.summary().to_svg())?;
    write_whole(&path.with_extension("html"), &timeline.to_html(rendered))?;
    if let Some(page) = play_page(scenario, file) {
        write_whole(&path.with_extension("play.html"), &page)?;
    }
    Ok(format!(
        "in full: {}; the diagram is in .svg and .html\n\
         saved as {}; docs/debugging.md shows how to replay it",
        listing.display(),
        path.display()
    ))
}

/// The width up to which the bounds of real programs share a line.
const LIST_WIDTH: usize = 140;

/// Joins bounds and assumptions. Real programs have too many for one line.
pub(super) fn list_bounds(scenario: &AnyScenario, items: &[String]) -> String {
    let wraps = scenario.profile().has_timeline();
    let mut lines: Vec<String> = Vec::new();
    for item in items {
        match lines.last_mut() {
            Some(line) if !wraps || line.len() + item.len() < LIST_WIDTH => {
                *line += &format!("; {item}");
            }
            _ => lines.push(item.clone()),
        }
    }
    lines.join("\n  ")
}

/// Names the files of a counterexample. Characters that some file systems reserve become `_`.
fn file_stem(scenario: &str, invariant: &str) -> String {
    let is_reserved = |ch: char| ch.is_control() || r#"/\<>:"|?*"#.contains(ch);
    format!("{scenario}-{invariant}").replace(is_reserved, "_")
}

/// The number of lines that a failure shows of each end of a long trace.
const SHOWN_LINES: usize = 150;

/// Leaves out the middle of a long trace that was saved.
fn abridged(trace: &str) -> String {
    let mut lines: Vec<&str> = trace.lines().collect();
    let omitted = lines.len().saturating_sub(2 * SHOWN_LINES);
    if omitted < SHOWN_LINES {
        return trace.to_string();
    }
    let gap = format!("… {omitted} lines are omitted; the saved file has every step …");
    lines.splice(SHOWN_LINES..SHOWN_LINES + omitted, [gap.as_str()]);
    lines.join("\n")
}

/// The longest trace that gets an interactive page, which lists all possible steps at each point.
const MAX_PLAY_STEPS: usize = 100;
/// The time allowed for that page if steps are slow. One restart of a process can have thousands of
/// outcomes.
const MAX_PLAY_TIME: Duration = Duration::from_secs(10);

/// Returns a page that steps through the counterexample, unless it is a stalled run or too long.
fn play_page(scenario: &AnyScenario, file: &Counterexample) -> Option<String> {
    if file.run.is_some() || file.steps.len() > MAX_PLAY_STEPS {
        return None;
    }
    let play = Play::new(scenario, &file.steps).with_continuation(file.unrecovered(scenario));
    let time = scenario.profile().search_states.map(|_| MAX_PLAY_TIME);
    let watcher = LimitWatcher::new(time, None, || false, |_| String::new());
    watcher.interrupt(Duration::ZERO).run(|| play.page(&play.look("").recorded.join("."))).ok()
}

/// Returns the destination for copying `found` into `folder`, with a new name if a different file
/// has its name.
fn copy_destination(found: &Path, folder: &Path) -> String {
    let stem = found.file_stem().unwrap_or_default().display();
    let text = std::fs::read(found).ok();
    let mut name = format!("{stem}.json");
    let is_taken = |name: &str| {
        let existing = std::fs::read(folder.join(name)).ok();
        existing.is_some() && existing != text
    };
    if !is_taken(&name) {
        return format!("{}/", folder.display());
    }
    for number in 2.. {
        name = format!("{stem}-{number}.json");
        if !is_taken(&name) {
            break;
        }
    }
    folder.join(name).display().to_string()
}

/// Returns the folder for counterexamples of failed checks: `SPLITBRAIN_FOUND` if set, or else
/// `target/splitbrain` of the package or workspace.
fn output_folder() -> PathBuf {
    if let Some(folder) = std::env::var_os("SPLITBRAIN_FOUND") {
        return PathBuf::from(folder);
    }
    let home = std::env::var_os("CARGO_MANIFEST_DIR").map_or(PathBuf::from("."), PathBuf::from);
    let target = home.ancestors().map(|folder| folder.join("target")).find(|path| path.is_dir());
    target.unwrap_or_else(|| home.join("target")).join("splitbrain")
}

#[cfg(test)]
mod tests {
    use super::{copy_destination, file_stem};

    #[test]
    fn names_do_not_become_folders() {
        assert_eq!(file_stem("/count", "n < 4/2"), "_count-n _ 4_2");
    }

    #[test]
    fn a_copy_does_not_overwrite_another_counterexample() {
        let folder = tempfile::tempdir().expect("a folder");
        let found = folder.path().join("found.json");
        let kept = folder.path().join("kept");
        std::fs::create_dir(&kept).expect("a folder");
        let destination = |text: &str| {
            std::fs::write(&found, text).expect("a file");
            copy_destination(&found, &kept)
        };
        assert_eq!(destination("one"), format!("{}/", kept.display()));
        std::fs::write(kept.join("found.json"), "one").expect("a file");
        assert_eq!(destination("one"), format!("{}/", kept.display()));
        assert_eq!(destination("two"), kept.join("found-2.json").display().to_string());
    }
}
