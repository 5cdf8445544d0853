//! Finds the model of a counterexample: in the catalog, or from the programs that the user names.

use splitbrain::catalog::AnyModel;

use crate::arguments::ProgramFlags;
use crate::files::find_model;
use crate::session::{CliError, Session};

/// Returns the model in which the counterexample `text` replays. The model of the user's programs
/// may rewrite `text`.
pub(crate) fn open<'a>(
    session: &mut Session<'a>,
    flags: &ProgramFlags,
    text: &mut String,
    source: &str,
) -> Result<&'a dyn AnyModel, CliError> {
    match (&flags.cluster, &flags.bin) {
        (None, None) => Ok(find_model(session.catalog, text, source)?),
        (Some(_), _) => Err(CliError::needs_feature("--cluster", "programs")),

        (None, Some(_)) => Err(CliError::needs_feature("--bin", "programs")),
    }
}
