//! The message of a failed assertion, and the files that it leaves on disk.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::counterexample::{Counterexample, FileError, Header, write_to_first_free, write_whole};
use crate::explain::{RenderedTrace, Timeline};
use crate::play::Play;
use crate::scenario::reason_format::stable_hash;
use crate::shrink::Minimality;
use crate::simulate::RunId;
use crate::system::untyped::AnyScenario;
use crate::testing::watch::LimitWatcher;
use crate::util::shell;
use crate::util::words::pluralize;

/// Returns the failure message for a violation, and saves the counterexample.
#[inline]
pub(super) fn failure_message(scenario: &AnyScenario, file: &Counterexample) -> String {
    describe_failure(scenario, file, true)
}

/// Like [`failure_message`]. Only for a new failure does it say how to keep the file.
#[inline]
pub(super) fn describe_failure(
    scenario: &AnyScenario,
    file: &Counterexample,
    is_new: bool,
) -> String {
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
    let path = match save(scenario, file) {
        Ok(path) => path,
        Err(error) => {
            return format!("{text}{}\n\nnot saved: {error}\n", compact.to_text().trim_end());
        }
    };
    let trace = compact.abridged("the .txt file has the trace in full").to_text();
    let _ = writeln!(text, "{}\n", trace.trim_end());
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
    let view = if files.len() == 2 { &diagram } else { &page };
    let saved = files.iter().try_for_each(|(path, text)| write_whole(path, text));
    if let Err(error) = saved {
        return format!("{text}not saved: {error}\n");
    }

    let _ = writeln!(text, "open it:  {}", view.display());
    let mut replay = String::new();
    if is_new {
        let folder = kept_folder(file);
        let _ = writeln!(text, "keep it:  {}", keep_command(file, &path, &folder));
        replay =
            format!("; `testing::assert_reproduces({folder:?}, &[scenario])` replays kept files");
    }
    format!("{text}saved as {}, and as .txt and .svg{replay}\n", path.display())
}

/// The suggested folder for regression files, within the package.
const KEPT: &str = "counterexamples";

/// Returns the subfolder of [`KEPT`] that already has a file of the scenario, or else [`KEPT`] itself. A
/// regression test reads only one folder.
fn kept_folder(file: &Counterexample) -> String {
    let entries = |folder: &Path| {
        let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
        BTreeSet::from_iter(entries.map(|entry| entry.path()))
    };
    let is_of_scenario = |path: &PathBuf| {
        let text = std::fs::read_to_string(path).unwrap_or_default();
        Header::parse(&text, "").is_ok_and(|header| header.scenario == file.scenario)
    };
    let subfolders = entries(&package_folder().join(KEPT));
    let used = subfolders.iter().find(|folder| entries(folder).iter().any(is_of_scenario));
    let name = used.and_then(|folder| folder.file_name());
    name.map_or(KEPT.to_string(), |name| format!("{KEPT}/{}", name.display()))
}

/// Returns a command that copies a saved counterexample to the package, from any directory.
///
/// The copy is named after its contents. So it cannot replace another counterexample, even one that
/// is kept between now and then.
fn keep_command(file: &Counterexample, saved: &Path, folder: &str) -> String {
    let hash = stable_hash(&file.text().unwrap_or_default()) >> 16;
    let folder = package_folder().join(folder);
    let copy =
        folder.join(format!("{}-{hash:012x}.json", file_stem(&file.scenario, &file.invariant)));
    let saved = std::path::absolute(saved).unwrap_or_else(|_| saved.to_path_buf());
    let [folder, saved, copy] = [folder, saved, copy].map(|it| shell::path(&it.to_string_lossy()));
    format!("mkdir -p {folder} && cp {saved} {copy}")
}

/// Saves a counterexample under a free name.
fn save(scenario: &AnyScenario, file: &Counterexample) -> Result<PathBuf, FileError> {
    // Tests of other bugs, settings or engines may share the name, and run at the same time.
    let folder = output_folder();
    let stem = file_stem(&file.scenario, &file.invariant);
    let name = |n: u64| if n == 1 { format!("{stem}.json") } else { format!("{stem}-{n}.json") };
    let paths = (1..).map(|n| folder.join(name(n)));
    write_to_first_free(paths, &file.text_in(scenario)?)
}

/// Saves a counterexample of real programs with its longer views, and says where they are.
fn save_views(
    scenario: &AnyScenario,
    file: &Counterexample,
    timeline: &Timeline,
    rendered: &RenderedTrace,
) -> Result<String, FileError> {
    let path = save(scenario, file)?;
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

/// Returns the folder in which Cargo runs the tests of the package.
fn package_folder() -> PathBuf {
    let folder = std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    folder.or_else(|| std::env::current_dir().ok()).unwrap_or_default()
}

/// Returns the folder for counterexamples of failed checks: `SPLITBRAIN_FOUND` if set, or else
/// `splitbrain` in Cargo's target folder.
fn output_folder() -> PathBuf {
    if let Some(folder) = std::env::var_os("SPLITBRAIN_FOUND") {
        return PathBuf::from(folder);
    }
    let package = package_folder();
    // Cargo passes neither `--target-dir` nor its configuration on. A doctest is built elsewhere.
    let target = std::env::current_exe().ok().and_then(|program| target_folder_of(&program));
    let target = target
        .or_else(|| {
            std::env::var_os("CARGO_TARGET_DIR").map(PathBuf::from).filter(|it| it.is_dir())
        })
        .or_else(|| package.ancestors().map(|it| it.join("target")).find(|it| it.is_dir()));
    target.unwrap_or_else(|| package.join("target")).join("splitbrain")
}

/// Returns the target folder in which Cargo has built `program`, by the files that it leaves there.
fn target_folder_of(program: &Path) -> Option<PathBuf> {
    // The folder of a `--target` has only the second.
    [".rustc_info.json", "CACHEDIR.TAG"].into_iter().find_map(|mark| {
        program.ancestors().find(|folder| folder.join(mark).is_file()).map(Path::to_path_buf)
    })
}

#[cfg(test)]
mod tests {
    use super::{file_stem, target_folder_of};

    #[test]
    fn names_do_not_become_folders() {
        assert_eq!(file_stem("/count", "n < 4/2"), "_count-n _ 4_2");
    }

    #[test]
    fn the_target_folder_may_have_any_name() {
        let target = tempfile::tempdir().expect("a folder");
        let platform = target.path().join("x86_64-unknown-linux-musl");
        std::fs::create_dir(&platform).expect("a folder");
        for mark in [target.path().join(".rustc_info.json"), platform.join("CACHEDIR.TAG")] {
            std::fs::write(mark, "").expect("a file");
        }
        let found = target_folder_of(&platform.join("debug/deps/test"));
        assert_eq!(found.as_deref(), Some(target.path()));
    }
}
