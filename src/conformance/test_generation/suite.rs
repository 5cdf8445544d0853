//! Tests and their files.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::conformance::exchange::{Response, Stimulus, exchanges};
use crate::conformance::fields::too_deep;
use crate::counterexample::error::is_too_deep;
use crate::counterexample::files::{Draft, unwritable};
use crate::counterexample::format::Kind;
use crate::counterexample::{Counterexample, FileError, FoundBy, read};
use crate::protocol::NodeId;
use crate::scenario::Violation;
use crate::shrink::Minimality;
use crate::system::untyped::{AnyScenario, AnyStep, ValueRole};
use crate::util::folder::sync_dir;
use crate::util::input::FileKind;
use crate::util::lists::SharedSort;

/// The value of the `format` field in every test.
const FORMAT: &str = "splitbrain-test";

/// The version of the format that is written, and the only one that is read.
const VERSION: u32 = 1;

/// The folders of a suite: its tests, and the same runs as replayable traces.
const TESTS: &str = "tests";
const RUNS: &str = "runs";
/// The file that lists the goals which no test reaches, one per line. It exists only if there are
/// any.
const MISSED_GOALS: &str = "missed-goals.txt";
/// The file that lists the files on which a pass depends, one per line. Suites of 0.2.0 and earlier
/// lack it.
const CONTENTS: &str = "splitbrain-suite.txt";
/// The text of that list while the files are being replaced.
const UNFINISHED: &str = "(unfinished)\n";

/// A suite of tests generated from a model.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Suite {
    /// The tests, shortest first.
    pub tests: Vec<Test>,
    /// Why generating the tests ended early, if it did. Such a suite cannot pass or be saved.
    pub(super) stopped: Option<String>,
    /// The goals that no test reaches. Such a suite cannot pass.
    pub(super) missed_goals: Vec<String>,
}

/// One run of the model, as a sequence of stimuli and expected responses.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Test {
    format: String,
    version: u32,
    /// Its name: `007`.
    pub name: String,
    /// The model, by name.
    pub model: String,
    /// The scenario, by name.
    pub scenario: String,
    /// How many nodes there are.
    pub nodes: usize,
    /// The protocol's configuration.
    pub protocol: Json,
    /// The steps. Each node starts before anything else happens.
    pub steps: Vec<TestStep>,
    /// The run as a trace file. Empty if the test was loaded, or the trace cannot be saved.
    #[serde(skip)]
    run: String,
}

/// One step of a test.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct TestStep {
    /// The node.
    pub node: NodeId,
    /// The stimulus.
    pub feed: Stimulus,
    /// The node's clock reading, if it has a clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<u64>,
    /// The alternatives that its handler takes, where it [chooses](crate::Outbox::choose).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<u32>,
    /// The expected response.
    pub expect: Response,
}

impl Test {
    pub(super) fn from_run(
        number: usize,
        scenario: &AnyScenario,
        run: &[AnyStep],
    ) -> Result<Test, String> {
        let protocol = scenario.protocol.codec().write_protocol(&scenario.protocol);
        let found_by = FoundBy::Explore;
        let minimality = Minimality::AsFound;
        let file =
            Counterexample::new(scenario, run.to_vec(), Violation::none(), found_by, minimality);
        Ok(Test {
            format: FORMAT.to_string(),
            version: VERSION,
            name: format!("{number:03}"),
            model: scenario.model.clone(),
            scenario: scenario.name.clone(),
            nodes: scenario.nodes,
            protocol: protocol
                .and_then(|text| serde_json::from_str(&text))
                .map_err(|error| error.to_string())?,
            steps: exchanges(
                scenario,
                run,
                &[ValueRole::Message, ValueRole::Timer, ValueRole::Input],
            )?,
            run: file.text().unwrap_or_default(),
        })
    }

    /// Returns the JSON text, with one line per step.
    pub fn to_json(&self) -> String {
        let text = |value: serde_json::Result<String>| value.expect("JSON can be written as JSON");
        let head = text(serde_json::to_string(&Test { steps: Vec::new(), ..self.clone() }));
        let steps: Vec<String> =
            self.steps.iter().map(|step| text(serde_json::to_string(step))).collect();
        format!("{}\n  {}\n]}}\n", head.trim_end_matches("]}"), steps.join(",\n  "))
    }

    fn load(path: &Path) -> Result<Test, FileError> {
        let invalid =
            |reason: String| FileError::Unknown { place: path.display().to_string(), why: reason };
        let hint = "generate the tests again (`splitbrain gen-tests`)";
        let text = read(path, FileKind::Run)?;
        // A newer format may have other fields.
        if let Ok(Kind { format, version }) = serde_json::from_str(&text)
            && format == FORMAT
            && version > u64::from(VERSION)
        {
            return Err(invalid(format!(
                "it is from a newer release of splitbrain: it has format version {version}, and this \
                 program reads version {VERSION}; upgrade, or {hint}"
            )));
        }

        let test: Test = serde_json::from_str(&text).map_err(|error| {
            if is_too_deep(&error) {
                invalid(too_deep())
            } else {
                invalid(format!("it is not a test: {error}; {hint}"))
            }
        })?;
        if (test.format.as_str(), test.version) != (FORMAT, VERSION) {
            let Test { format, version, .. } = test;
            return Err(invalid(format!(
                "it is version {version} of `{format}`, expected {VERSION} of `{FORMAT}`; {hint}"
            )));
        }
        if test.steps.iter().all(|step| step.expect == Response::default()) {
            return Err(invalid(format!("none of its steps expects anything; {hint}")));
        }
        let nodes = test.steps.iter().flat_map(|step| {
            let sender =
                if let Stimulus::Receive { from, .. } = step.feed { Some(from) } else { None };
            let receivers = step.expect.sends.iter().flatten().map(|sent| sent.to);
            [step.node].into_iter().chain(sender).chain(receivers)
        });
        if test.nodes > usize::from(u8::MAX) + 1 {
            return Err(invalid(format!("no cluster has {} nodes; {hint}", test.nodes)));
        }
        match nodes.max().filter(|node| node.index() >= test.nodes) {
            Some(node) => Err(invalid(format!("its cluster has no {node}; {hint}"))),
            None => Ok(test),
        }
    }
}

impl Suite {
    /// Loads the tests that were [saved](Suite::save) in a folder.
    ///
    /// # Errors
    ///
    /// The folder has no tests, the suite is incomplete, or a file is not a valid test.
    pub fn load(folder: impl AsRef<Path>) -> Result<Suite, FileError> {
        check_complete(folder.as_ref())?;
        let [folder, missed] = [TESTS, MISSED_GOALS].map(|name| folder.as_ref().join(name));
        let files = numbered_files(&folder)
            .map_err(|source| FileError::Unreadable { path: folder.clone(), source })?;
        if files.is_empty() {
            let reason = "it has no tests; generate some (`splitbrain gen-tests`)".to_string();
            return Err(FileError::Unknown { place: folder.display().to_string(), why: reason });
        }
        let tests = files.iter().map(|path| Test::load(path)).collect::<Result<_, _>>()?;
        let missed = if missed.exists() { read(&missed, FileKind::Run)? } else { String::new() };
        let missed_goals = missed.lines().map(str::to_string).collect();
        Ok(Suite { tests, stopped: None, missed_goals })
    }

    /// Writes each test as `tests/001.json` and so on, and its trace as `runs/001.json`. Goals
    /// that no test reaches are listed in `missed-goals.txt`. `splitbrain-suite.txt` lists that file
    /// and the tests.
    ///
    /// An earlier suite in the folder is replaced only when all of this one is on the disk. If that
    /// last step is interrupted, [`load`](Suite::load) refuses the folder. Other files stay.
    ///
    /// # Errors
    ///
    /// A file cannot be written, the folder has unrelated files with such names, or generating the
    /// tests was stopped.
    pub fn save(&self, folder: impl AsRef<Path>) -> Result<(), FileError> {
        let folder = folder.as_ref();
        let failed = |why| FileError::Unknown { place: folder.display().to_string(), why };
        if let Some(reason) = &self.stopped {
            return Err(failed(format!("the suite is incomplete, and is not saved: {reason}")));
        }
        let surplus = self.surplus_in(folder)?;

        // The folders may have other files, so they cannot be replaced by a rename.
        let (mut drafts, mut contents) = (Vec::new(), String::new());
        for test in &self.tests {
            let file = format!("{}.json", test.name);
            drafts.push(Draft::new(&folder.join(TESTS).join(&file), &test.to_json())?);
            contents += &format!("{TESTS}/{file}\n");
            if !test.run.is_empty() {
                drafts.push(Draft::new(&folder.join(RUNS).join(&file), &test.run)?);
            }
        }
        if !self.missed_goals.is_empty() {
            let goals = self.missed_goals.join("\n") + "\n";
            drafts.push(Draft::new(&folder.join(MISSED_GOALS), &goals)?);
            contents += &format!("{MISSED_GOALS}\n");
        }
        let list = folder.join(CONTENTS);
        let contents = Draft::new(&list, &contents)?;
        Draft::new(&list, UNFINISHED)?.replace().map_err(unwritable(&list))?;

        let replace_all = || {
            sync_dir(folder)?;
            drafts.into_iter().try_for_each(Draft::replace)?;
            surplus.iter().try_for_each(std::fs::remove_file)?;
            let folders = [folder.join(TESTS), folder.join(RUNS), folder.to_path_buf()];
            folders.iter().filter(|folder| folder.exists()).try_for_each(|it| sync_dir(it))?;
            contents.replace()?;
            sync_dir(folder)
        };
        replace_all()
            .map_err(|error| failed(format!("the suite may be incomplete: {error}; save it again")))
    }

    /// Returns the files of an earlier suite in `folder` that this one does not have.
    ///
    /// # Errors
    ///
    /// The folder has a numbered file that belongs to no suite.
    fn surplus_in(&self, folder: &Path) -> Result<Vec<PathBuf>, FileError> {
        let [tests, runs] = [TESTS, RUNS].map(|name| folder.join(name));
        let [old, old_runs] =
            [&tests, &runs].map(|folder| numbered_files(folder).unwrap_or_default());
        let run_of = |test: &PathBuf| runs.join(test.file_name().unwrap_or_default());
        let is_test = |path: &&PathBuf| {
            read(path, FileKind::Run).is_ok_and(|text| text.contains(&format!("\"{FORMAT}\"")))
        };
        let mut owned: Vec<PathBuf> =
            old.iter().filter(is_test).flat_map(|path| [path.clone(), run_of(path)]).collect();
        // The run of a lost test must not prevent its repair.
        let listed = read(&folder.join(CONTENTS), FileKind::Run).unwrap_or_default();
        let lost = listed.lines().map(|file| folder.join(file)).filter(|test| !test.exists());
        owned.extend(lost.map(|test| run_of(&test)).filter(|run| old_runs.contains(run)));
        if let Some(other) = old.iter().chain(&old_runs).find(|path| !owned.contains(path)) {
            let reason =
                "it is not part of an earlier suite and could be overwritten; name another \
                 folder"
                    .to_string();
            return Err(FileError::Unknown { place: other.display().to_string(), why: reason });
        }
        let is_kept = |path: &PathBuf| {
            self.tests.iter().any(|test| path.file_stem().is_some_and(|stem| *stem == *test.name))
        };
        // A run goes before its test, by which the next save would recognize it.
        let surplus = owned.into_iter().rev().filter(|path| !is_kept(path));
        let goals = self.missed_goals.is_empty().then(|| folder.join(MISSED_GOALS));
        Ok(surplus.chain(goals).filter(|path| path.exists()).collect())
    }

    /// Returns the total number of steps.
    pub fn steps(&self) -> usize {
        self.tests.iter().map(|test| test.steps.len()).sum()
    }
}

/// Checks that the save of the suite in `folder` has finished, and that none of its files is missing.
fn check_complete(folder: &Path) -> Result<(), FileError> {
    let list = folder.join(CONTENTS);
    if !list.exists() {
        return Ok(());
    }
    let contents = read(&list, FileKind::Run)?;
    let cause = match contents.lines().find(|file| !folder.join(file).exists()) {
        None => return Ok(()),
        Some(_) if contents == UNFINISHED => "its save has not finished".to_string(),
        Some(file) => format!("{file} is missing, although {CONTENTS} lists it"),
    };
    Err(FileError::Unknown {
        place: folder.display().to_string(),
        why: format!(
            "the suite is incomplete: {cause}; generate the tests again (`splitbrain gen-tests`)"
        ),
    })
}

/// Returns the numbered JSON files in a folder, in order.
fn numbered_files(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        let name = path.file_name().and_then(|name| name.to_str()?.strip_suffix(".json"));
        files.extend(
            name.and_then(|name| name.parse::<u64>().ok()).map(|number| (number, path.clone())),
        );
    }
    files.shared_sort();
    Ok(files.into_iter().map(|(_, path)| path).collect())
}
