//! Saves the plan of a failed run of programs at once, because recording its steps can take minutes.

use std::fs;
use std::path::{Path, PathBuf};

use splitbrain::internal::write_to_first_free;
use splitbrain::simulate::Plan;

use crate::print::command::Command;
use crate::values::run_argument;

/// The plan file of the announced failure.
pub(crate) struct AnnouncedPlan {
    folder: PathBuf,
    name: String,
    /// The command that simulates the programs.
    command: Command,
    /// The file, if this command has created it.
    created: Option<PathBuf>,
}

impl AnnouncedPlan {
    pub(crate) fn new(folder: &Path, name: String, command: Command) -> AnnouncedPlan {
        AnnouncedPlan { folder: folder.to_path_buf(), name, command, created: None }
    }

    /// Writes the file, and returns the message for the user.
    pub(crate) fn save(&mut self, plan: &Plan, (seed, run): (u64, u64)) -> String {
        let run = run_argument(run);
        let flags = format!("--seed {seed} --first-run {run} --runs 1");
        let text = format!("# Repeat the failure with --plan FILE {flags}\n{}", plan.to_toml());
        let path = |number| self.folder.join(format!("{}-{number}.plan.toml", self.name));
        match write_to_first_free((1_u64..).map(path).filter(|path| !path.exists()), &text) {
            Ok(path) => {
                let command = self.command.clone().option("plan", path.display());
                self.created = Some(path);
                format!("until its counterexample is saved, repeat it with `{command} {flags}`")
            }
            Err(error) => format!("its plan cannot be saved: {error}"),
        }
    }

    /// Removes the file. If that fails, a harmless copy stays.
    pub(crate) fn remove(self) {
        if let Some(path) = self.created {
            let _ = fs::remove_file(path);
        }
    }
}
