//! Saves the traces of warnings, and words the failure of a test that denies them.

use std::path::{Path, PathBuf};

use crate::counterexample::FileError;
use crate::testing::Warning;
use crate::testing::files::{file_stem, save_as, save_views};

impl Warning {
    /// Saves its trace in `folder` as a counterexample, with a listing (`.txt`) and a diagram (`.svg`)
    /// beside it. Returns the path of the counterexample, or `None` if the warning has no trace.
    ///
    /// [`assert_reproduces`](super::assert_reproduces) replays the file in the unchanged scenario.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn save(&self, folder: impl AsRef<Path>) -> Result<Option<PathBuf>, FileError> {
        self.save_in(folder.as_ref())
    }

    fn save_in(&self, folder: &Path) -> Result<Option<PathBuf>, FileError> {
        let Some((scenario, file)) = self.trace() else { return Ok(None) };
        let path = save_as(scenario, file, folder, &file_stem(&file.scenario, self.kind().name()))?;
        save_views(scenario, file, &file.render(scenario), &path)?;
        Ok(Some(path))
    }
}

/// Returns the failure message for a `report` with denied warnings, which adds their traces.
pub(super) fn describe_denial(report: &str, warnings: &[Warning]) -> String {
    let mut text =
        format!("the check has warnings, and CheckOptions::deny_warnings is set\n{report}");
    for warning in warnings {
        if let (Some(violation), Some(diagram)) = (warning.violation(), warning.diagram()) {
            let trace = diagram.abridged("the .txt file has the trace in full").to_text();
            let (kind, invariant) = (warning.kind(), &violation.invariant);
            text += &format!(
                "\n[{kind}] `{invariant}`: {}\n\n{}\n",
                violation.reason,
                trace.trim_end()
            );
        }
    }
    text
}
