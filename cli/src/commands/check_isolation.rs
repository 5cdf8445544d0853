//! `check-isolation`: checks recorded transactions against an isolation level.

use splitbrain::invariants::Isolation;
use splitbrain_histories::ParseError;
use splitbrain_histories::record::Records;
use splitbrain_histories::transactions::{Finding, Transactions};

use super::CheckOutput;
use super::history_file::read_history;
use super::linearize::{Limits, initial, report_incomplete_read};
use crate::arguments::CheckIsolation;
use crate::print::isolation::IsolationReport;
use crate::print::{Page, count};
use crate::session::{CliError, Session};

/// Checks a history at the requested level, finds the strongest levels that hold, and prints both.
pub(super) fn check_isolation(
    session: &mut Session<'_>,
    flags: &CheckIsolation,
) -> Result<u8, CliError> {
    let level = Isolation::from(flags.level);
    let (name, text) = match read_history(&flags.history, &flags.resources)? {
        (name, Ok(text)) => (name, text),
        (name, Err(limit)) => return report_incomplete_read(session, &name, level.words(), &limit),
    };
    let to_error = |error: ParseError| CliError(format!("{name}: {error}"));
    let initial = initial(flags.initial.as_deref())?;
    let mut limits = Limits::new("check-isolation", &flags.resources, session.progress, "step")?;
    let records = Records::read_transactions_while(&text, &mut || limits.allow(None));
    drop(text);
    let mut notes = Vec::new();
    let mut unanswered = None;
    let mut errors = None;
    let mut history = None;
    if let Some(records) = records.map_err(to_error)? {
        notes = records.notes();
        unanswered = records.unanswered();
        errors = records.errors();
        history = Transactions::of_while(records, initial.as_ref(), &mut || limits.allow(None))
            .map_err(to_error)?;
    }
    let Some(history) = history else {
        return report_incomplete_read(
            session,
            &name,
            level.words(),
            &limits.finish().unwrap_or_default(),
        );
    };
    let max_steps = flags.steps.unwrap_or(10_000_000 + 1_000 * history.listings().len() as u64);
    let findings =
        history.check(level, &mut |steps| limits.allow(steps) && steps < Some(max_steps));
    let findings = findings.map_err(to_error)?;
    let steps = || format!("reached the step limit (--steps {})", count(max_steps));
    let reason = limits.finish().unwrap_or_else(steps);
    notes.extend(history.notes(level));
    notes.extend(errors.filter(|_| history.reads() == 0));
    notes.extend(unanswered.filter(|_| *findings.at(level) == Finding::Holds));
    let mut page = Page::new(session.colour);
    let (value, code) =
        IsolationReport { name, history, findings, stop_reason: reason, note: notes.join("; ") }
            .report(&mut page);
    CheckOutput { page, value, code }.print(session)
}
