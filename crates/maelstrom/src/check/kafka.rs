//! Checks `kafka`.

use std::collections::{BTreeMap, BTreeSet};

use super::{Failure, Property, fail};
use crate::case::Case;
use crate::history::{Completion, Operation, Origin};
use crate::rpc::{Reply, Request};

/// The part of a successful poll that concerns one log.
struct Poll<'a> {
    operation: &'a Operation,
    /// The requested offset, unless the node returned the log unasked.
    from: Option<i64>,
    messages: &'a [(i64, i64)],
}

/// The operations on one key.
#[derive(Default)]
struct Log<'a> {
    /// Each send, with its message.
    sends: Vec<(i64, &'a Operation)>,
    polls: Vec<Poll<'a>>,
    /// Each commit, with its offset.
    commits: Vec<(i64, &'a Operation)>,
    /// Each committed offset that a node has reported.
    listings: Vec<(i64, &'a Operation)>,
}

/// A message that is known to be at some offset.
#[derive(Clone, Copy)]
struct Entry<'a> {
    message: i64,
    send: &'a Operation,
    /// The send or the poll that returned the offset.
    source: &'a Operation,
}

type Entries<'a> = BTreeMap<i64, Entry<'a>>;

/// Returns the reason if the final polls were cut off, or a node stays behind.
pub(super) fn check(case: &Case, history: &[Operation]) -> Result<Option<String>, Failure> {
    let mut unread = None;
    let mut behind = None;
    let mut logs = Vec::from_iter(logs(history));
    // In numeric order, so that an early failure is reported.
    logs.sort_by_key(|(key, _)| key.len());
    for (key, log) in logs {
        let checked = log.entries(case).and_then(|entries| {
            log.check_sends(case)?;
            log.polls.iter().try_for_each(|poll| poll.check(case, &entries))?;
            unread = unread.or_else(|| log.first_unread(&entries));
            behind = behind.or_else(|| log.last_poll_behind(&entries));
            log.check_listings(case, &entries)
        });
        checked.map_err(|failure| Failure {
            reason: format!("in log {key:?}, {}", failure.reason),
            ..failure
        })?;
    }
    // The workload demands no recency, so this is not a violation.
    let behind =
        behind.map(|poll| format!("{}, so that node has not caught up", poll.describe(case)));
    unread.map_or(Ok(behind), |(offset, entry)| explain_unread(case, history, offset, entry))
}

/// A message that no final poll has returned is lost, unless some client was still making progress.
fn explain_unread(
    case: &Case,
    history: &[Operation],
    offset: i64,
    entry: Entry<'_>,
) -> Result<Option<String>, Failure> {
    let finals = history.iter().filter(|poll| poll.origin == Origin::Final);
    let last_polls = BTreeMap::from_iter(finals.clone().map(|poll| (poll.client, poll)));
    let has_messages = |poll: &Operation| matches!(poll.reply(), Some(Reply::Messages(logs)) if logs.values().any(|log| !log.is_empty()));
    if last_polls.into_values().any(has_messages) {
        return Ok(Some(
            "the final polls ran out of time before the end of the logs; return more \
             messages per poll, or lower --rate"
                .to_string(),
        ));
    }
    let Some(poll) = finals.into_iter().find(|poll| !has_messages(poll)) else { return Ok(None) };
    let reason = format!(
        "{} is at offset {offset}, but no final poll returned it: {}",
        entry.send.subject(case),
        poll.describe(case)
    );
    let property =
        if poll.reply().is_some() { Property::NoLostValues } else { Property::FinalReads };
    fail(property, reason, &[entry.send, entry.source, poll])
}

fn logs(history: &[Operation]) -> BTreeMap<&str, Log<'_>> {
    let mut logs: BTreeMap<&str, Log<'_>> = BTreeMap::new();
    for operation in history {
        match (&operation.request, operation.reply()) {
            (Request::Send { key, msg }, _) => {
                logs.entry(key).or_default().sends.push((*msg, operation));
            }
            (Request::Poll { offsets }, Some(Reply::Messages(polled))) => {
                for key in BTreeSet::from_iter(offsets.keys().chain(polled.keys())) {
                    let from = offsets.get(key).copied();
                    let messages = polled.get(key).map_or(&[][..], Vec::as_slice);
                    logs.entry(key).or_default().polls.push(Poll { operation, from, messages });
                }
            }
            (Request::CommitOffsets { offsets }, _) => {
                for (key, offset) in offsets {
                    logs.entry(key).or_default().commits.push((*offset, operation));
                }
            }
            (_, Some(Reply::Offsets(offsets))) => {
                for (key, offset) in offsets {
                    logs.entry(key).or_default().listings.push((*offset, operation));
                }
            }
            _ => {}
        }
    }
    logs
}

impl<'a> Log<'a> {
    /// Returns the offset and the message of each successful send.
    fn acknowledged(&self) -> impl Iterator<Item = (i64, i64, &'a Operation)> {
        self.sends.iter().filter_map(|(message, send)| match send.reply()? {
            Reply::Integer(offset) => Some((*offset, *message, *send)),
            _ => None,
        })
    }

    /// Returns the content of the log, on which all sends and polls must agree.
    fn entries(&self, case: &Case) -> Result<Entries<'a>, Failure> {
        let sends = BTreeMap::from_iter(self.sends.iter().copied());
        let polled = self.polls.iter().flat_map(|poll| {
            poll.messages.iter().map(|(offset, message)| (*offset, *message, poll.operation))
        });
        let mut entries = Entries::new();
        let mut offsets = BTreeMap::new();
        for (offset, message, source) in self.acknowledged().chain(polled) {
            let Some(send) = sends.get(&message).filter(|send| send.invoked < source.completed)
            else {
                let reason = format!("{}, but no client had sent {message}", source.describe(case));
                return fail(Property::NoInventedValues, reason, &[source]);
            };
            if send.completion() == Completion::Fail {
                let reason = format!("{}, although {}", source.describe(case), send.describe(case));
                return fail(Property::NoInventedValues, reason, &[send, source]);
            }
            let conflict = |property, problem: String, other: Entry<'_>| {
                let [first, second] = [other.source, source].map(|one| one.describe(case));
                let reason = format!("{problem}: {first}, and {second}");
                fail(property, reason, &[other.send, other.source, send, source])
            };
            let entry = *entries.entry(offset).or_insert(Entry { message, send, source });
            if entry.message != message {
                let problem = format!("offset {offset} holds both {} and {message}", entry.message);
                return conflict(Property::UniqueOffsets, problem, entry);
            }
            let first = *offsets.entry(message).or_insert(offset);
            if first != offset {
                let problem = format!("message {message} is at offsets {first} and {offset}");
                return conflict(Property::NoDuplicates, problem, entries[&first]);
            }
        }
        Ok(entries)
    }

    fn check_sends(&self, case: &Case) -> Result<(), Failure> {
        let mut latest = BTreeMap::new();
        for (offset, _, send) in self.acknowledged() {
            if let Some((previous, earlier)) = latest.insert(send.client, (offset, send))
                && previous > offset
            {
                let [first, second] = [earlier, send].map(|send| send.describe(case));
                let reason = format!("a client's offsets go back: {first}, and then {second}");
                return fail(Property::MonotonicOffsets, reason, &[earlier, send]);
            }
        }
        Ok(())
    }

    /// A consumer that starts at a listed offset must miss only messages that were committed.
    fn check_listings(&self, case: &Case, entries: &Entries<'_>) -> Result<(), Failure> {
        for (listed, listing) in &self.listings {
            let Some((offset, entry)) = entries.range(..listed).next_back() else { continue };
            let covers = |(committed, commit): &(i64, &Operation)| {
                committed >= offset && commit.invoked < listing.completed
            };
            if !self.commits.iter().any(covers) {
                let reason = format!(
                    "{}, but no client had committed offset {offset}",
                    listing.describe(case)
                );
                return fail(Property::NoSkippedMessages, reason, &[entry.send, listing]);
            }
        }
        Ok(())
    }

    /// Returns the last final poll of a client if it is empty, although the log has more messages.
    fn last_poll_behind(&self, entries: &Entries<'_>) -> Option<&'a Operation> {
        let finals = self.polls.iter().filter(|poll| poll.operation.origin == Origin::Final);
        let last = BTreeMap::from_iter(finals.map(|poll| (poll.operation.client, poll)));
        let has_more = |from| entries.range(from..).next().is_some();
        let is_behind =
            |poll: &&Poll<'_>| poll.messages.is_empty() && poll.from.is_some_and(has_more);
        last.into_values().find(is_behind).map(|poll| poll.operation)
    }

    /// Returns the first message that no final poll has returned.
    fn first_unread(&self, entries: &Entries<'a>) -> Option<(i64, Entry<'a>)> {
        let finals = self.polls.iter().filter(|poll| poll.operation.origin == Origin::Final);
        let polled = BTreeMap::from_iter(finals.flat_map(|poll| poll.messages).copied());
        let (offset, entry) = entries.iter().find(|(offset, _)| !polled.contains_key(offset))?;
        Some((*offset, *entry))
    }
}

impl Poll<'_> {
    fn check(&self, case: &Case, entries: &Entries<'_>) -> Result<(), Failure> {
        let offsets = || self.messages.iter().map(|(offset, _)| *offset);
        let Some(first) = offsets().next() else { return Ok(()) };
        let from = self.from.unwrap_or(first);
        let wrong = |property, detail: String, offset: i64| {
            let reason = format!("{}, {detail}", self.operation.describe(case));
            fail(property, reason, &[entries[&offset].send, entries[&first].send, self.operation])
        };
        if first < from {
            let detail = format!("which starts before offset {from}");
            return wrong(Property::MonotonicOffsets, detail, first);
        }
        let mut pairs = offsets().zip(offsets().skip(1));
        if let Some((one, next)) = pairs.find(|(one, next)| one >= next) {
            let detail = format!("in which offset {next} follows {one}");
            return wrong(Property::MonotonicOffsets, detail, next);
        }
        match entries.range(from..).zip(offsets()).find(|((known, _), got)| *known != got) {
            Some(((offset, entry), _)) => {
                let detail = format!("which skips offset {offset} of {}", entry.send.subject(case));
                wrong(Property::NoSkippedMessages, detail, *offset)
            }
            None => Ok(()),
        }
    }
}
