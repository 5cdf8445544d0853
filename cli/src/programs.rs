//! What differs when commands work on the user's executables instead of a model of the catalog.

use std::path::{Path, PathBuf};

use serde_json::Value;
use splitbrain::catalog::AnyModel;

use crate::arguments::ProgramFlags;
use crate::files::find_model;
use crate::print::command::Command;
use crate::session::{CliError, Session};

/// Returns the model in which the counterexample `text` replays.
pub(crate) fn open<'a>(
    session: &mut Session<'a>,
    flags: &ProgramFlags,
    text: &str,
    source: &str,
) -> Result<&'a dyn AnyModel, CliError> {
    match &flags.cluster {
        None => {
            let model = find_model(session.catalog, text, source)?;
            if let Some(bugs) = model.conflicting_bugs(text) {
                let [named, enabled] = bugs.map(|bug| bug.unwrap_or("no bug".to_string()));
                session.eprintln(&format!(
                    "warning: {source} contradicts itself: `bug` names {named}, but `protocol` \
                     enables {enabled}. `protocol` decides; to turn a bug off, use `replay \
                     --without-bug`"
                ));
            }
            Ok(model)
        }
        #[cfg(feature = "programs")]
        Some(path) => crate::commands::run::open(session, path, text, source),
        #[cfg(not(feature = "programs"))]
        Some(_) => Err(CliError::needs_feature("--cluster", "programs")),
    }
}

/// The user's programs, as far as a simulation needs more than their model.
pub(crate) trait Programs: Sync {
    /// Returns the command that simulates them.
    fn command(&self, program: &str) -> Command;
    /// Returns the name of the cluster in reports.
    fn label(&self) -> String;
    /// Returns advice on the child programs that they have not found so far.
    fn path_advice(&self) -> Vec<String>;
    /// Returns their settings, and the hashes of the files that they have read so far.
    fn record(&self) -> serde_json::Result<Value>;
    /// Describes each file that has changed since `record` was made.
    fn changes_since(&self, record: &Value) -> serde_json::Result<Vec<String>>;
}

/// Returns where the fault plan of a saved counterexample is kept, for `run --retry`.
pub(crate) fn plan_path(counterexample: impl AsRef<Path>) -> PathBuf {
    counterexample.as_ref().with_extension("plan.toml")
}
