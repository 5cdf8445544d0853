//! Declares the terms, so that a liveness check recognises endless elections as a loop.

use splitbrain::Terms;

use super::log::Entry;
use super::state::Message;
use crate::parts::machine::StateMachine;
use crate::parts::segments::Segments;

/// Visits the terms of a message.
pub(super) fn visit_message<S: StateMachine>(message: &mut Message<S>, terms: &mut Terms<'_>) {
    match message {
        Message::RequestVote { term, last_term, .. }
        | Message::RequestPreVote { term, last_term, .. }
        | Message::RequestTransferVote { term, last_term, .. } => {
            terms.current(&mut term.0);
            terms.recorded(&mut last_term.0);
        }
        Message::Append { term, prev_term, entries, .. } => {
            terms.current(&mut term.0);
            terms.recorded(&mut prev_term.0);
            visit_entries(entries, terms);
        }
        Message::InstallSnapshot { term, base, .. } => {
            terms.current(&mut term.0);
            terms.recorded(&mut base.term.0);
        }
        Message::Vote { term, .. }
        | Message::Appended { term, .. }
        | Message::Rejected { term, .. }
        | Message::PreVote { term, .. }
        | Message::TimeoutNow { term }
        | Message::Confirm { term, .. }
        | Message::Confirmed { term, .. } => terms.current(&mut term.0),
    }
}

/// Visits the terms of log entries. Segments are shared, so this copies them.
pub(super) fn visit_entries<C: Clone>(entries: &mut Segments<Entry<C>>, terms: &mut Terms<'_>) {
    let visit = |mut entry: Entry<C>| {
        terms.recorded(&mut entry.term.0);
        entry
    };
    *entries = entries.iter().cloned().map(visit).collect();
}
