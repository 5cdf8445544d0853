//! The files that a failed assertion saves, and the folders that they go to.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::counterexample::files::{fitting_name, read};
use crate::counterexample::{
    Counterexample, FileError, Header, parse, write_to_first_free, write_whole,
};
#[cfg(feature = "programs")]
use crate::explain::Timeline;
use crate::explain::{Highlights, RenderedTrace};
use crate::play::Play;
use crate::system::untyped::AnyScenario;
use crate::testing::watch::LimitWatcher;
use crate::util::input::FileKind;
use crate::util::shell;
use crate::util::words::{printable, stable_hash};

/// The suggested folder for regression files, within the package.
const KEPT: &str = "counterexamples";

/// The longest trace that gets an interactive page, which lists all possible steps at each point.
const MAX_PLAY_STEPS: usize = 100;
/// The time allowed for that page if steps are slow. One restart of a process can have thousands of
/// outcomes.
const MAX_PLAY_TIME: Duration = Duration::from_secs(10);

/// Saves a counterexample under a free name.
pub(super) fn save(file: &Counterexample) -> Result<PathBuf, FileError> {
    save_as(file, &output_folder(), &file_stem(&file.scenario, &file.invariant))
}

/// Saves a counterexample in `folder`, under the first free name that starts with `stem`.
pub(super) fn save_as(
    file: &Counterexample,
    folder: &Path,
    stem: &str,
) -> Result<PathBuf, FileError> {
    // Tests of other bugs, settings or engines may share the name, and run at the same time.
    let name = |n: u64| if n == 1 { format!("{stem}.json") } else { format!("{stem}-{n}.json") };
    let paths = (1..).map(|n| folder.join(name(n)));
    write_to_first_free(paths, &file.text()?)
}

/// Saves the longer views of a model's counterexample beside its `path`, and returns the one to
/// open.
#[inline]
pub(super) fn save_views(
    scenario: &AnyScenario,
    file: &Counterexample,
    rendered: &RenderedTrace,
    path: &Path,
) -> Result<PathBuf, FileError> {
    let diagram = path.with_extension("svg");
    write_whole(&diagram, &file.to_svg(scenario, &Highlights::USUAL))?;
    write_whole(&path.with_extension("txt"), &listing(rendered))?;

    let Some(html) = play_page(scenario, file) else { return Ok(diagram) };
    let page = path.with_extension("html");
    write_whole(&page, &html)?;
    Ok(page)
}

/// Returns the contents of a trace's `.txt` file.
pub(super) fn listing(rendered: &RenderedTrace) -> String {
    let steps = rendered.steps_in_words().join("\n");
    printable(&format!("{}\nStep by step\n\n{steps}\n", rendered.to_text()))
}

/// Saves the longer views of a counterexample of real programs beside its `path`.
#[cfg(feature = "programs")]
pub(super) fn save_timeline(
    scenario: &AnyScenario,
    file: &Counterexample,
    timeline: &Timeline,
    rendered: &RenderedTrace,
    path: &Path,
) -> Result<(), FileError> {
    let steps = rendered.steps_in_words().join("\n");
    let listing = path.with_extension("txt");
    write_whole(&listing, &printable(&format!("{timeline}\n\nStep by step\n\n{steps}\n")))?;
    write_whole(&path.with_extension("svg"), &timeline.summary().to_svg())?;
    write_whole(&path.with_extension("html"), &timeline.to_html(rendered))?;
    if let Some(page) = play_page(scenario, file) {
        write_whole(&path.with_extension("play.html"), &page)?;
    }
    Ok(())
}

/// Where to keep a counterexample. A regression test reads one folder, with files of one protocol.
pub(super) struct KeptFolder {
    /// The path within the package.
    pub(super) path: String,
    /// Whether it is a new subfolder, which no existing test reads.
    pub(super) needs_test: bool,
}

/// Returns the subfolder of [`KEPT`] that already has a file of the scenario. Otherwise returns
/// [`KEPT`] itself or, if that has a file of another protocol, a new subfolder.
#[inline]
pub(super) fn kept_folder(scenario: &AnyScenario, file: &Counterexample) -> KeptFolder {
    let entries = |folder: &Path| {
        let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
        BTreeSet::from_iter(entries.map(|entry| entry.path()))
    };
    let text = |path: &PathBuf| read(path, FileKind::Run).unwrap_or_default();
    let scenario_of = |path: &PathBuf| Header::parse(&text(path), "").map(|it| it.scenario);
    let kept = entries(&package_folder().join(KEPT));

    let is_of_scenario = |path: &PathBuf| scenario_of(path).is_ok_and(|it| it == file.scenario);
    let used = kept.iter().find(|folder| entries(folder).iter().any(is_of_scenario));
    if let Some(name) = used.and_then(|folder| folder.file_name()) {
        return KeptFolder { path: format!("{KEPT}/{}", name.display()), needs_test: false };
    }

    // A file does not name the type of its protocol, so only its values can show another one.
    let is_foreign = |path: &PathBuf| {
        scenario_of(path).is_ok_and(|name| name != file.scenario)
            && parse(&text(path), "", scenario.protocol.codec()).is_err()
    };
    if kept.iter().any(is_foreign) {
        let name = portable(&file.scenario).replace('.', "_");
        return KeptFolder { path: format!("{KEPT}/{name}"), needs_test: true };
    }
    KeptFolder { path: KEPT.to_string(), needs_test: false }
}

/// Returns a command that copies a saved counterexample to the package, from any directory.
pub(super) fn keep_command(file: &Counterexample, saved: &Path, folder: &str) -> String {
    let folder = package_folder().join(folder);
    let copy = folder.join(kept_name(file));
    let saved = std::path::absolute(saved).unwrap_or_else(|_| saved.to_path_buf());
    if cfg!(windows) {
        // The shells there have no common way to chain two commands. If this fails, the copy says so.
        let _ = std::fs::create_dir_all(&folder);
        let is_in_git_bash = std::env::var_os("MSYSTEM").is_some();
        return shell::windows_copy(
            &saved.to_string_lossy(),
            &copy.to_string_lossy(),
            is_in_git_bash,
        );
    }
    let [folder, saved, copy] = [folder, saved, copy].map(|it| shell::path(&it.to_string_lossy()));
    format!("mkdir -p {folder} && cp {saved} {copy}")
}

/// Names a counterexample after its contents, so that it cannot replace another one.
pub(super) fn kept_name(file: &Counterexample) -> String {
    // The upper 48 bits give the twelve digits in the name.
    let hash = stable_hash(&file.text().unwrap_or_default()) >> 16;
    format!("{}-{hash:012x}.json", file_stem(&file.scenario, &file.invariant))
}

/// Names the files of a counterexample.
pub(super) fn file_stem(scenario: &str, invariant: &str) -> String {
    portable(&format!("{scenario}-{invariant}"))
}

/// Replaces the characters that some file systems reserve with `_`, and shortens a long name.
fn portable(name: &str) -> String {
    let is_reserved = |ch: char| ch.is_control() || r#"/\<>:"|?*"#.contains(ch);
    fitting_name(name.replace(is_reserved, "_"))
}

/// Returns a page that steps through the counterexample, unless it is a stalled run or too long.
fn play_page(scenario: &AnyScenario, file: &Counterexample) -> Option<String> {
    if file.run.is_some() || file.steps.len() > MAX_PLAY_STEPS {
        return None;
    }
    let play = Play::new(scenario, &file.steps).with_continuation(file.unrecovered(scenario));
    let whole_run = || {
        // The empty path is the initial state, whose view lists the recorded steps.
        let path = play.look("").recorded.join(".");
        play.page(&path)
    };

    let has_costly_steps = scenario.runtime_kind().is_programs();
    let time = has_costly_steps.then_some(MAX_PLAY_TIME);
    let watcher = LimitWatcher::new(time, None, || false, |_| String::new());
    watcher.interrupt(Duration::ZERO).run(whole_run).ok()
}

/// Returns the folder in which Cargo runs the tests of the package.
fn package_folder() -> PathBuf {
    let folder = std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    folder.or_else(|| std::env::current_dir().ok()).unwrap_or_default()
}

/// Returns the folder for counterexamples of failed checks: `SPLITBRAIN_FOUND` if set, or else
/// `splitbrain` in Cargo's target folder.
pub(super) fn output_folder() -> PathBuf {
    std::env::var_os("SPLITBRAIN_FOUND").map_or_else(folder_in_target, PathBuf::from)
}

/// Returns the folder for the traces of warnings. `SPLITBRAIN_FOUND` may name a regression folder, so
/// it does not apply.
pub(super) fn warnings_folder() -> PathBuf {
    folder_in_target().join("warnings")
}

fn folder_in_target() -> PathBuf {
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
