//! The incremental check of linearizability. This file pairs the events and splits them by key.
//! The check keeps one valid order, and searches only the suffix that a new answer contradicts.

mod batches;
mod deferred;
mod key;
mod queue;
mod sequence;
mod sums;

use std::collections::{BTreeMap, BTreeSet};

use super::collections::Entry;
use super::{Object, check_calls, has_keys_before_versions};
use crate::calls::{Call, Calls, Completion, KeyFormat, Pending, key_format, pair_of};
use crate::function::Function;
use crate::online::Rejection;
use crate::record::{Record, Records, Type};
use crate::{Datum, ParseError};
use key::KeyHistory;

/// Why a search found no order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum NoOrder {
    Impossible,
    GaveUp,
}

/// An order that explains the operations of one key. Operations are indices into `calls`.
trait Witness: Send {
    /// Adds an operation, or its outcome. Removes the suffix of the order that this may invalidate.
    fn update(&mut self, calls: &[Call], index: usize) -> Result<(), ParseError>;
    /// Returns whether the order explains every answer.
    fn is_complete(&self) -> bool;
    /// Removes at least `count` operations from the end. Returns whether the order is now empty.
    fn rewind(&mut self, calls: &[Call], count: usize) -> bool;
    /// Completes the order. Without `uses_spare`, leaves out the timed-out operations that the last
    /// complete order did not need.
    fn complete(&mut self, calls: &[Call], uses_spare: bool) -> Result<(), NoOrder>;
    /// Returns the answer that the last complete order had for the operation that contradicted it.
    fn expected_answer(&self) -> Option<String> {
        None
    }
}

/// Returns `call` with its times, which start at 2.
fn entry(call: &Call) -> Entry<'_> {
    let end = call.completed_at.filter(|_| is_ok(call));
    Entry { call, start: call.invoked_at.line + 1, end: end.map(|end| end.line + 1) }
}

/// Returns the index among `calls` of each invocation and successful completion, in order.
fn events(calls: &mut dyn Iterator<Item = &Call>) -> Vec<usize> {
    let mut events = Vec::new();
    for (index, entry) in calls.map(entry).enumerate() {
        events.push((entry.start, index));
        events.extend(entry.end.map(|end| (end, index)));
    }
    events.sort_unstable();
    events.into_iter().map(|(_, index)| index).collect()
}

fn move_timed_out(calls: &[Call], from: &mut BTreeSet<usize>, to: &mut BTreeSet<usize>) {
    to.extend(from.iter().filter(|index| has_timed_out(&calls[**index])));
    from.retain(|index| !has_timed_out(&calls[*index]));
}

fn is_ok(call: &Call) -> bool {
    matches!(call.outcome, Completion::Ok(_))
}

/// Returns whether `call` read `[]` or `""`, which equal nil in a history with appends.
fn reads_empty(call: &Call) -> bool {
    let empty = [Datum::List(Vec::new()), Datum::Text(String::new())];
    call.function == Function::Read && call.response().is_some_and(|value| empty.contains(value))
}

fn has_timed_out(call: &Call) -> bool {
    call.outcome == Completion::Unknown && call.completed_at.is_some()
}

/// Returns the properties of an event from which [`key_format`] infers how keys are written.
fn shape(record: &Record) -> [bool; 7] {
    let pair = pair_of(record);
    let pair = pair.as_ref();
    [
        record.kind == Type::Invoke,
        record.key.is_some(),
        record.function == Function::Cas,
        pair.is_some(),
        pair.is_some_and(|(key, _)| *key == Datum::Nil),
        pair.is_some_and(|(_, value)| *value == Datum::Nil),
        pair.is_some_and(|(_, value)| value.pair().is_some()),
    ]
}

/// The history of an object, or of one for each key.
pub(crate) struct Objects {
    object: Object,
    initial: Option<Datum>,
    shapes: BTreeSet<[bool; 7]>,
    /// The first event of each shape.
    samples: Records,
    format: KeyFormat,
    progress: Progress,
}

/// What is discarded if a later event shows that keys are written in another way.
#[derive(Default)]
struct Progress {
    /// The number of events that have been checked.
    events: usize,
    calls: Calls,
    open: Pending,
    has_appends: bool,
    /// The keys for which anything but a read has been invoked.
    updated: BTreeSet<Option<Datum>>,
    keys: BTreeMap<Option<Datum>, KeyHistory>,
}

impl Objects {
    pub(crate) fn new(object: Object, initial: Option<Datum>) -> Objects {
        let (shapes, samples, progress) = Default::default();
        Objects { object, initial, shapes, samples, format: KeyFormat::None, progress }
    }

    /// Checks the events that were added to `records` since the last call.
    pub(crate) fn check(&mut self, records: &Records) -> Result<(), Rejection> {
        let initial = self.initial.as_ref();
        if self.progress.events == 0 {
            // Rejects an initial value that does not fit the object.
            check_calls(self.object, &Calls::default(), initial, false, &mut |_| true)?;
        }
        self.infer_format(&records.records[self.progress.events..])?;
        let may_append =
            self.initial.is_none() && matches!(self.object, Object::Register | Object::KeyValue);
        let Progress { events, calls, open, has_appends, updated, keys } = &mut self.progress;
        for record in &records.records[*events..] {
            let number = if record.kind == Type::Invoke {
                calls.begin(record.clone(), self.format, open)?;
                Some(calls.calls.len() - 1)
            } else {
                let number = open.get(&(record.process.clone(), record.slot)).copied();
                calls.finish(record.clone(), self.format, open)?;
                number
            };
            let Some(call) = number.map(|number| &mut calls.calls[number]) else { continue };
            let history = keys.entry(call.key.clone()).or_default();
            *has_appends |= call.function == Function::Append;
            if *has_appends && reads_empty(call) {
                history.expect_appends();
            } else if call.function != Function::Read {
                updated.insert(call.key.clone());
            } else if may_append && reads_empty(call) && !updated.contains(&call.key) {
                // The first append may be yet to come.
                call.outcome = Completion::Ok(Some(Datum::Nil));
            }
            let outcome = std::mem::replace(&mut call.outcome, Completion::Unknown);
            history.record(self.object, self.initial.as_ref(), Call { outcome, ..call.clone() })?;
        }
        *events = records.records.len();
        Ok(())
    }

    fn infer_format(&mut self, added: &[Record]) -> Result<(), ParseError> {
        let known = self.shapes.len();
        let samples = added.iter().filter(|record| self.shapes.insert(shape(record)));
        self.samples.records.extend(samples.cloned());
        if self.shapes.len() == known {
            return Ok(());
        }
        let has_field = self.samples.records.iter().any(|record| record.key.is_some());
        let keyed = match self.object {
            Object::VersionedRegister => Some(has_field || has_keys_before_versions(&self.samples)),
            Object::Register => Some(false),
            Object::KeyValue => Some(true),
            _ => None,
        };
        let format = key_format(&self.samples.records, keyed)?;
        if format != self.format {
            self.format = format;
            self.progress = Progress::default();
        }
        Ok(())
    }
}
