//! `check-isolation`: checks recorded transactions against an isolation level.

use splitbrain::invariants::Isolation;
use splitbrain_histories::Misread;
use splitbrain_histories::record::Records;
use splitbrain_histories::transactions::{Finding, Transactions};

use super::Answer;
use super::linearize::{Limits, initial, stopped_reading, text_of};
use crate::arguments::CheckIsolation;
use crate::print::isolation::IsolationReport;
use crate::print::{Page, count};
use crate::progress::Watch;
use crate::session::{Problem, Session};

/// Checks a history at the requested level, finds the strongest levels that hold, and prints both.
pub(super) fn check_isolation(
    session: &mut Session<'_>,
    asked: &CheckIsolation,
) -> Result<u8, Problem> {
    let (name, text) = text_of(&asked.history)?;
    let problem = |misread: Misread| Problem(format!("{name}: {misread}"));
    let (level, initial) = (Isolation::from(asked.level), initial(asked.initial.as_deref())?);
    let mut limits =
        Limits::new(Watch::new("check-isolation", &asked.resources, session.progress)?, "step");
    let records = Records::read_transactions_while(&text, &mut || limits.allow(None));
    drop(text);
    let (mut notes, mut unanswered, mut errors, mut history) = (Vec::new(), None, None, None);
    if let Some(records) = records.map_err(problem)? {
        (notes, unanswered, errors) = (records.notes(), records.unanswered(), records.errors());
        history = Transactions::of_while(records, initial.as_ref(), &mut || limits.allow(None))
            .map_err(problem)?;
    }
    let Some(history) = history else {
        return stopped_reading(
            session,
            &name,
            level.words(),
            &limits.finish().unwrap_or_default(),
        );
    };
    let most = asked.steps.unwrap_or(10_000_000 + 1_000 * history.listings().len() as u64);
    let findings = history.check(level, &mut |steps| limits.allow(steps) && steps < Some(most));
    let findings = findings.map_err(problem)?;
    let steps = || format!("reached the step limit (--steps {})", count(most));
    let why = limits.finish().unwrap_or_else(steps);
    notes.extend(history.notes(level));
    notes.extend(errors.filter(|_| history.reads() == 0));
    notes.extend(unanswered.filter(|_| *findings.at(level) == Finding::Holds));
    let mut page = Page::new(session.colour);
    let (value, code) =
        IsolationReport { name, history, findings, why, note: notes.join("; ") }.report(&mut page);
    Answer { page, value, code, unsaved: None }.print(session)
}
