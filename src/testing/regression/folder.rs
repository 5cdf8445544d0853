//! Loads a folder of regression files, and reports those that fail.

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::check::CheckRequest;
use crate::check::fix::Observers;
use crate::counterexample::findings::finish_again;
use crate::counterexample::finish::Finished;
use crate::counterexample::listing::FolderListing;
use crate::counterexample::{Counterexample, Header, parse, parse_for, read};
use crate::observer::Observer;
use crate::system::untyped::{AnyScenario, Codec};
use crate::testing::CheckOptions;
use crate::testing::check::DEFAULT_TIME;
use crate::testing::environment::Environment;
use crate::testing::failure::{Novelty, save_and_describe};
use crate::testing::progress::{TestObserver, fail, print_uncaptured};
use crate::util::input::FileKind;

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
    /// Panics if the folder is unreadable or empty, or if two scenarios have one name. A panic in a closure would not have the location
    /// of the test.
    #[track_caller]
    #[inline]
    pub(super) fn load(folder: &Path, scenarios: &'a [AnyScenario], codec: &dyn Codec) -> Self {
        for (index, scenario) in scenarios.iter().enumerate() {
            assert!(
                scenarios[..index].iter().all(|earlier| earlier.name != scenario.name),
                "two scenarios are called `{}`, but a file names only one; rename the other",
                scenario.name
            );
        }

        let paths = match FolderListing::of(folder) {
            Ok(listing) => listing.files,
            Err(error) => panic!("cannot read the folder {}: {error}", folder.display()),
        };
        print_uncaptured(&subfolder_notes(folder, scenarios));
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
        let text = read(&path, FileKind::Run).map_err(|error| error.to_string())?;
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

/// Only a check with a budget has a default time limit, which starts with it.
pub(super) struct TestObservers<'a> {
    name: &'a str,
    options: &'a CheckOptions,
    environment: Environment,
    current: Option<TestObserver>,
}

impl<'a> TestObservers<'a> {
    pub(super) fn new(name: &'a str, options: &'a CheckOptions, environment: Environment) -> Self {
        TestObservers { name, options, environment, current: None }
    }
}

impl Observers for TestObservers<'_> {
    fn for_fixed_work(&mut self) -> &mut dyn Observer {
        let time = self.options.own_time(self.environment).unwrap_or(Duration::MAX);
        let observer = self.current.insert(TestObserver::with_time_limit(self.name, time));
        observer.is_default_check = true;
        observer
    }

    fn for_budget(&mut self, request: &mut CheckRequest) -> &mut dyn Observer {
        self.current.insert(self.options.observer(self.name, request, self.environment))
    }
}

/// Returns a note for each subfolder with a file of these scenarios, because no subfolder is read.
#[inline]
fn subfolder_notes(folder: &Path, scenarios: &[AnyScenario]) -> String {
    let scenario_of = |path: &PathBuf| {
        let name = Header::parse(&read(path, FileKind::Run).ok()?, "").ok()?.scenario;
        scenarios.iter().any(|scenario| scenario.name == name).then_some(name)
    };

    let mut notes = String::new();
    for subfolder in FolderListing::of(folder).unwrap_or_default().subfolders {
        let files = FolderListing::of(&subfolder).unwrap_or_default().files;
        if let Some(name) = files.iter().find_map(scenario_of) {
            notes += &format!(
                "note: {} has files of the scenario `{name}`, but this test reads no subfolder\n",
                subfolder.display()
            );
        }
        notes += &subfolder_notes(&subfolder, scenarios);
    }
    notes
}
