//! Loads a folder of regression files, and reports those that fail.

use std::io;
use std::path::{Path, PathBuf};

use crate::check::CheckRequest;
use crate::check::fix::Observers;
use crate::counterexample::findings::finish_again;
use crate::counterexample::finish::Finished;
use crate::counterexample::{Counterexample, Header, parse, parse_for, read};
use crate::observer::Observer;
use crate::system::untyped::{AnyScenario, Codec};
use crate::testing::CheckOptions;
use crate::testing::check::DEFAULT_TIME;
use crate::testing::failure::{Novelty, save_and_describe};
use crate::testing::progress::{TestObserver, fail};
use crate::util::lists::SharedSort;

pub(super) struct Folder<'a> {
    pub(super) files: Vec<SavedFile<'a>>,
    /// An error for each file that does not load.
    errors: Vec<String>,
}

/// Why a file fails its test.
pub(super) struct Objection {
    /// Starts with the name of the file.
    pub(super) text: String,
    /// The failure that the file has now.
    pub(super) failure: Option<Finished>,
}

impl<'a> Folder<'a> {
    /// Panics if the folder is unreadable or empty. A panic in a closure would not have the location
    /// of the test.
    #[track_caller]
    #[inline]
    pub(super) fn load(folder: &Path, scenarios: &'a [AnyScenario], codec: &dyn Codec) -> Self {
        let entries = std::fs::read_dir(folder);
        let paths = match entries.and_then(|all| json_files(all.map(|entry| Ok(entry?.path())))) {
            Ok(paths) => paths,
            Err(error) => panic!("cannot read the folder {}: {error}", folder.display()),
        };
        assert!(!paths.is_empty(), "no counterexamples (*.json) in {}", folder.display());

        let (mut files, mut errors) = (Vec::new(), Vec::new());
        for path in paths {
            match SavedFile::load(path, scenarios, codec) {
                Ok(file) => files.push(file),
                Err(error) => errors.push(error),
            }
        }
        Folder { files, errors }
    }

    /// Panics with every file that does not load or has an objection, and with the first trace.
    #[track_caller]
    #[inline]
    pub(super) fn assert_no(&self, objections: Vec<Objection>) {
        let failed = self.errors.len() + objections.len();
        if failed == 0 {
            return;
        }

        let mut paragraphs = Vec::new();
        if failed > 1 {
            paragraphs
                .push(format!("{failed} of {} files fail:", self.errors.len() + self.files.len()));
        }
        paragraphs.extend(self.errors.iter().cloned());

        // The saved traces of one scenario and invariant would overwrite each other.
        let mut has_trace = false;
        for Objection { text, failure } in objections {
            paragraphs.push(text);
            if let Some(Finished { scenario, file, .. }) = failure.filter(|_| !has_trace) {
                let trace = save_and_describe(&scenario, &file, Novelty::Regression, DEFAULT_TIME);
                paragraphs.push(trace.trim_end().to_string());
                has_trace = true;
            }
        }
        fail(&paragraphs.join("\n\n"));
    }
}

/// A regression file with its scenario.
pub(super) struct SavedFile<'a> {
    pub(super) path: PathBuf,
    pub(super) name: String,
    pub(super) file: Counterexample,
    pub(super) declared: &'a AnyScenario,
    /// Whether the file's configuration does not load as it is.
    pub(super) is_outdated: bool,
}

impl<'a> SavedFile<'a> {
    #[inline]
    fn load(
        path: PathBuf,
        scenarios: &'a [AnyScenario],
        codec: &dyn Codec,
    ) -> Result<SavedFile<'a>, String> {
        let name = path.display().to_string();
        let text = read(&path).map_err(|error| error.to_string())?;
        let wanted = Header::parse(&text, &name).map_err(|error| error.to_string())?.scenario;
        let renamed = |field| format!("if it was renamed, edit the field `{field}` of the file");
        let declared =
            scenarios.iter().find(|scenario| scenario.name == wanted).ok_or_else(|| {
                let names: Vec<&str> = scenarios.iter().map(|one| one.name.as_str()).collect();
                let names = names.join(", ");
                format!(
                    "{name}: no scenario `{wanted}` among: {names}; pass it too, or move the file to \
                     another folder; {}",
                    renamed("scenario")
                )
            })?;
        let is_outdated = parse(&text, &name, codec).is_err();
        let file = parse_for(&text, &name, codec, Some(&declared.protocol));
        let file = file.map_err(|error| error.to_string())?;
        if !file.breaks_nothing() && declared.acceptance_named(&file.invariant).is_none() {
            let property = declared.require_property(&file.invariant);
            property.map_err(|why| format!("{name}: {why}; {}", renamed("invariant")))?;
        }
        Ok(SavedFile { path, name, file, declared, is_outdated })
    }

    /// Returns the counterexample of a replay that still fails.
    #[inline]
    pub(super) fn finish(
        &self,
        failure: Counterexample,
        scenario: &AnyScenario,
    ) -> Option<Finished> {
        finish_again(failure, &self.file, scenario, &mut TestObserver::new(&self.name)).ok()
    }
}

/// Only a check with a budget has a time limit, which starts with it.
pub(super) struct TestObservers<'a> {
    files: &'a [&'a SavedFile<'a>],
    current: Option<TestObserver>,
}

impl<'a> TestObservers<'a> {
    pub(super) fn new(files: &'a [&'a SavedFile<'a>]) -> Self {
        TestObservers { files, current: None }
    }
}

impl Observers for TestObservers<'_> {
    fn for_file(&mut self, index: usize) -> &mut dyn Observer {
        let observer = self.current.insert(TestObserver::new(&self.files[index].name));
        observer.is_default_check = true;
        observer
    }

    fn for_budget(&mut self, request: &mut CheckRequest) -> &mut dyn Observer {
        self.current.insert(CheckOptions::new().observer(&self.files[0].declared.name, request))
    }
}

/// Returns the `*.json` files among the entries of a folder, sorted.
fn json_files(entries: impl Iterator<Item = io::Result<PathBuf>>) -> io::Result<Vec<PathBuf>> {
    let mut paths = entries.collect::<io::Result<Vec<PathBuf>>>()?;
    paths.retain(|path| {
        path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("json"))
    });
    paths.shared_sort();
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unreadable_entry_is_an_error_and_not_skipped() {
        let readable = || ["b.JSON", "a.json", "a.svg"].into_iter().map(|name| Ok(name.into()));
        assert_eq!(
            json_files(readable()).expect("readable"),
            ["a.json", "b.JSON"].map(PathBuf::from)
        );
        let damaged = readable().chain([Err(io::Error::other("bad block"))]);
        assert_eq!(json_files(damaged).expect_err("unreadable").to_string(), "bad block");
    }
}
