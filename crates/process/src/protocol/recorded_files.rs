//! Ties a [`Process`] to the real files that its executables have read.

use super::Process;
use crate::executable::hashes::RealFiles;
use crate::executable::launch::Launch;
use crate::executable::{Difference, registry};
use crate::program::Program;
use crate::sys::processor_name;

impl<P: Program> Process<P> {
    /// Stores the hashes of the real files that the program's executables have opened so far, and
    /// the processor. A counterexample does this for its own copy of the protocol.
    ///
    /// A check with recorded files is inconclusive if one of them differs.
    pub fn record_files(&mut self) -> &mut Self {
        if let Ok(launches @ [_, ..]) = self.launches().as_deref() {
            self.settings.real_files.0 = Some(RealFiles::record(launches, processor_name()));
        }
        self
    }

    /// Compares what `saved` has recorded with what the executables of this program would see.
    pub fn changes_since(&self, saved: &Process<P>) -> Vec<Difference> {
        let launches = self.launches().unwrap_or_default();
        saved
            .settings
            .real_files
            .0
            .iter()
            .flat_map(|files| files.compare(&launches, processor_name()))
            .collect()
    }

    fn launches(&self) -> Result<Vec<Launch>, String> {
        let mut launches = registry::launches(&registry::executables(&self.program))?;
        if !self.settings.model.shows_surroundings() {
            for launch in &mut launches {
                launch.mounts.surroundings = Default::default();
                launch.environment.clone_from(&launch.earlier_environment);
            }
        }
        Ok(launches)
    }

    /// Returns the executables for a node, or why it must not start.
    pub(crate) fn verified_launches(&self) -> Result<Vec<Launch>, String> {
        let launches = self.launches()?;
        if let Some(files) = &self.settings.real_files.0 {
            files.verify(&launches, processor_name)?;
        }
        Ok(launches)
    }

    pub(crate) fn has_executables(&self) -> bool {
        !registry::executables(&self.program).is_empty()
    }
}
