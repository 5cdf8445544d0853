//! What differs when commands work on the user's executables instead of a model of the catalog.

use serde_json::Value;
use splitbrain::catalog::AnyModel;
use splitbrain::report::SimulateReport;
use splitbrain::settings::DETERMINISTIC;
use splitbrain::simulate::RunId;
use splitbrain::{Evidence, Omission, Violation};

use crate::arguments::ProgramFlags;
use crate::files::find_model;
use crate::print::command::Command;
use crate::print::quantity;
use crate::session::{CliError, Session};

/// Returns the model in which the counterexample `text` replays.
pub(crate) fn open<'a>(
    session: &mut Session<'a>,
    flags: &ProgramFlags,
    text: &str,
    source: &str,
) -> Result<&'a dyn AnyModel, CliError> {
    match &flags.cluster {
        None => Ok(find_model(session.catalog, text, source)?),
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
    /// Returns their settings, and the hashes of the files that they have read so far.
    fn record(&self) -> serde_json::Result<Value>;
    /// Describes each file that has changed since `record` was made.
    fn changes_since(&self, record: &Value) -> serde_json::Result<Vec<String>>;
}

/// Removes the failures that no replay has confirmed, and makes the report inconclusive if no other
/// is left. Nondeterminism is a bug in a model, but with an executable it is a limit of the simulator.
pub(crate) fn discard_unrepeatable(report: &mut SimulateReport) {
    let mut evidence = Evidence::default();
    let mut kept = Vec::new();
    for failure in report.failure.take().into_iter().chain(report.other_failures.drain(..)) {
        if failure.invariant != DETERMINISTIC && failure.counterexample.is_some() {
            kept.push(failure);
            continue;
        }
        evidence.omitted.push(Omission::Unchecked(format!(
            "{} failed `{}` ({}), but repeating it gave another result or was interrupted",
            RunId::of(failure.run),
            failure.invariant,
            failure.reason
        )));
    }
    if !evidence.omitted.is_empty() {
        evidence.covered = format!("in {}", quantity(report.runs, "run"));
        evidence.violation = kept.first().map(|first| Violation {
            invariant: first.invariant.clone(),
            reason: first.reason.clone(),
        });
        report.verdict = evidence.verdict();
    }
    let mut kept = kept.into_iter();
    report.failure = kept.next();
    report.other_failures = kept.collect();
}
