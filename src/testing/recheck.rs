//! The check of a fix for a model in a catalog.

use crate::catalog::{AnyModel, Error};
use crate::observer::Observer;
use crate::report::ReplayReport;
use crate::testing::CheckOptions;
use crate::testing::environment::Environment;

impl dyn AnyModel + '_ {
    /// Like [`AnyModel::replay`], which has a fiftieth of the default budget, but with these `options`.
    /// The `observer` sets the limit on time.
    ///
    /// # Errors
    /// The file is not a valid counterexample of this model.
    pub fn recheck(
        &self,
        text: &str,
        file_name: &str,
        without_bug: bool,
        options: &CheckOptions,
        observer: &mut dyn Observer,
    ) -> Result<ReplayReport, Error> {
        let mut settings = options.fix_settings(file_name, Environment::UNSET);
        settings.request.warnings.short_checks = false;
        Ok(self.judge_file(text, file_name, without_bug, settings, observer)?.0)
    }
}
