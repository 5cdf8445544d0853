//! Pairs starts with ends: the operations of a history, and the outcome of each.

pub(crate) mod drains;

use std::collections::BTreeMap;
use std::sync::Arc;

use super::datum::Datum;
use super::function::Function;
use super::record::{Process, Record, Records, Slot, Type, Unchecked};
use super::{ParseError, Position};

pub(crate) use drains::DrainStep;

/// The number of records after which their memory is released.
const RELEASE_INTERVAL: usize = 1 << 16;

/// The outcome of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Completion {
    /// It completed, with this value if the record has one.
    Ok(Option<Datum>),
    /// A cas found another value.
    Refused,
    Fail,
    Unknown,
}

/// An operation of a process.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Call {
    pub(crate) process: Process,
    /// Whether `process` identifies one sequential client.
    pub(crate) is_session: bool,
    pub(crate) function: Function,
    /// The spelling of the function, for messages only.
    pub(crate) f: Arc<str>,
    /// The key, if the history has keys.
    pub(crate) key: Option<Datum>,
    /// The argument.
    pub(crate) value: Datum,
    pub(crate) invoked_at: Position,
    pub(crate) completed_at: Option<Position>,
    pub(crate) outcome: Completion,
    /// Why the answer, if it has one, cannot be checked.
    pub(crate) unchecked: Option<Unchecked>,
    /// The position of a dequeue within a drain.
    pub(crate) drain_step: Option<DrainStep>,
}

impl Call {
    /// Returns the value with which the operation succeeded.
    pub(crate) fn response(&self) -> Option<&Datum> {
        match &self.outcome {
            Completion::Ok(value) => value.as_ref(),
            _ => None,
        }
    }

    /// Returns an error at the invocation.
    pub(crate) fn request_error(&self, message: impl Into<String>) -> ParseError {
        ParseError::at(self.invoked_at, message)
    }

    /// Returns an error at the completion.
    pub(crate) fn response_error(&self, message: impl Into<String>) -> ParseError {
        ParseError::at(self.completed_at.unwrap_or(self.invoked_at), message)
    }
}

/// The operations that have not ended, by number.
pub(crate) type Pending = BTreeMap<(Process, Slot), usize>;

/// The operations of a history, and in which order they began and ended.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Calls {
    pub(crate) calls: Vec<Call>,
    /// The operation number of each invocation and completion, in order.
    pub(crate) events: Vec<usize>,
    /// Whether the operations have keys.
    pub keyed: bool,
    /// The number of skipped events, such as those of the nemesis.
    pub(crate) skipped: usize,
    /// The value that a read returns for a missing key, if that is not nil.
    pub(crate) absent: Option<Datum>,
}

/// How the keys of a history are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum KeyFormat {
    None,
    /// As a field of their own.
    Field,
    /// As the first of two values, as `jepsen.independent` has them.
    Tuples,
}

impl Calls {
    /// Pairs the events of `records` into operations. `keyed` requires or forbids keys; `None`
    /// infers them.
    pub fn of(records: Records, keyed: Option<bool>) -> Result<Calls, ParseError> {
        let keys = key_format(&records.records, keyed)?;
        let mut calls =
            Calls { keyed: keys != KeyFormat::None, skipped: records.skipped, ..Calls::default() };
        let mut open = Pending::new();
        // The records are released as they are paired, so that a long history is not held twice.
        let mut rest = records.records;
        rest.reverse();
        while let Some(record) = rest.pop() {
            if rest.len().is_multiple_of(RELEASE_INTERVAL) {
                rest.shrink_to_fit();
            }
            match record.kind {
                Type::Invoke => calls.begin(record, keys, &mut open)?,
                _ => calls.finish(record, keys, &mut open)?,
            }
        }
        if calls.calls.iter().any(|call| call.function == Function::Drain) {
            calls.expand_drains()
        } else {
            Ok(calls)
        }
    }

    pub(crate) fn begin(
        &mut self,
        record: Record,
        keys: KeyFormat,
        open: &mut Pending,
    ) -> Result<(), ParseError> {
        if let Some(&other) = open.get(&(record.process.clone(), record.slot)) {
            let line = self.calls[other].invoked_at.line;
            return err_at!(
                record.position,
                "process {} begins {} while its {} of line {line} has not ended; end that with \
                 ok, fail or info, or give each client a process of its own",
                record.process,
                record.f,
                self.calls[other].f
            );
        }
        let (key, value) = split_key(&record, keys)?;
        if record.function == Function::Write && value.is_none() {
            let message = format!("a {} needs a value; write it with the invoke", record.f);
            return Err(ParseError::at(record.position, message));
        }
        open.insert((record.process.clone(), record.slot), self.calls.len());
        self.events.push(self.calls.len());
        self.calls.push(Call {
            process: record.process,
            is_session: record.is_session,
            function: record.function,
            f: record.f,
            key,
            value: value.unwrap_or(Datum::Nil),
            invoked_at: record.position,
            completed_at: None,
            outcome: Completion::Unknown,
            unchecked: record.unchecked,
            drain_step: None,
        });
        Ok(())
    }

    pub(crate) fn finish(
        &mut self,
        record: Record,
        keys: KeyFormat,
        open: &mut Pending,
    ) -> Result<(), ParseError> {
        let error = |message: String| Err(ParseError::at(record.position, message));
        let Some(number) = open.remove(&(record.process.clone(), record.slot)) else {
            // Jepsen logs process messages as info events.
            if record.kind == Type::Info {
                self.skipped += 1;
                return Ok(());
            }
            return error(format!(
                "process {} completes {} without invoking it; expected an earlier invoke",
                record.process, record.f
            ));
        };
        let call = &mut self.calls[number];
        if ![call.function, Function::Transaction].contains(&record.function) {
            return error(format!(
                "process {} completes {}, but invoked {} in line {}",
                record.process, record.f, call.f, call.invoked_at.line
            ));
        }
        call.completed_at = Some(record.position);
        call.unchecked = record.unchecked;
        call.outcome = match record.kind {
            Type::Negative => {
                self.events.push(number);
                match call.function {
                    Function::Cas => Completion::Refused,
                    Function::Acquire | Function::Release => {
                        Completion::Ok(Some(Datum::Bool(false)))
                    }
                    _ => Completion::Ok(Some(Datum::Nil)),
                }
            }
            Type::Fail => Completion::Fail,
            Type::Info => Completion::Unknown,
            Type::Invoke | Type::Ok => {
                // Redis and others acknowledge an update with "OK".
                let is_acknowledgement = |value: &Datum| {
                    !call.function.is_fetch()
                        && value.as_str().is_some_and(|word| word.eq_ignore_ascii_case("ok"))
                };
                let (key, value) = match (keys, &record.value) {
                    (KeyFormat::Tuples, Some(value)) if is_acknowledgement(value) => (None, None),
                    // A completion without a result need not repeat the key.
                    (KeyFormat::Tuples, None | Some(Datum::Nil)) => (None, None),
                    _ => split_key(
                        &Record { key: record.key.clone().or(call.key.clone()), ..record.clone() },
                        keys,
                    )?,
                };
                if key.is_some() && key != call.key {
                    let [first, last] = [&call.key, &key]
                        .map(|key| key.as_ref().map_or(String::new(), Datum::to_string));
                    return error(format!(
                        "the {} of process {} begins with key {first} and ends with key {last}",
                        call.f, call.process
                    ));
                }
                self.events.push(number);
                Completion::Ok(value.filter(|value| !is_acknowledgement(value)))
            }
        };
        Ok(())
    }
}

/// Splits an event's value into key and value. A cas may use one flat list: key, expected, new.
pub(crate) fn pair_of(record: &Record) -> Option<(Datum, Datum)> {
    match record.value.as_ref()? {
        Datum::List(values) if record.function == Function::Cas && values.len() == 3 => {
            Some((values[0].clone(), Datum::List(values[1..].to_vec())))
        }
        value => value.pair().map(|(key, value)| (key.clone(), value.clone())),
    }
}

/// How keys are written, or that there are none.
pub(crate) fn key_format(records: &[Record], keyed: Option<bool>) -> Result<KeyFormat, ParseError> {
    let invokes: Vec<&Record> =
        records.iter().filter(|record| record.kind == Type::Invoke).collect();
    let with_key = invokes.iter().find(|record| record.key.is_some());
    let without_key = invokes.iter().find(|record| record.key.is_none());
    let tuples = || {
        // A pair is ambiguous: it may be the arguments of a cas, or a written value.
        let is_unambiguous = |record: &&Record| match (record.function, pair_of(record)) {
            (_, None) => false,
            (Function::Cas, Some((_, value))) => value.pair().is_some(),
            (_, Some((_, value))) => value == Datum::Nil || keyed == Some(true),
        };
        let has_key = |record: &&Record| {
            pair_of(record).is_some_and(|(key, _)| key != Datum::Nil)
                && (record.function != Function::Cas || is_unambiguous(record))
        };
        invokes.iter().all(has_key) && invokes.iter().any(is_unambiguous)
    };
    let keys = match (with_key, without_key) {
        (Some(with_key), Some(without_key)) => {
            return err_at!(
                without_key.position,
                "this operation has no `key`, and that of line {} has one; expected a key \
                 with every invoke or with none",
                with_key.position.line
            );
        }
        (Some(_), None) => KeyFormat::Field,
        (None, _) if tuples() => KeyFormat::Tuples,
        (None, _) => KeyFormat::None,
    };
    let mut ends = records.iter().filter(|record| keys == KeyFormat::None && record.key.is_some());
    if let Some(other) = ends.next().and_then(|first| ends.find(|end| end.key != first.key)) {
        let message = "the operations end with different keys, and begin without one; write the `key` in \
                    every invoke";
        return Err(ParseError::at(other.position, message));
    }
    match (keyed, keys, invokes.first()) {
        (Some(true), KeyFormat::None, Some(first)) => err_at!(
            first.position,
            "expected a key: write it as \"key\", or as the first of two values ([key value], as \
             jepsen.independent does), or ask for one object with --as register"
        ),
        (Some(false), KeyFormat::Field | KeyFormat::Tuples, Some(first)) => err_at!(
            first.position,
            "expected one register, and the operations have keys; ask for --as key-value"
        ),
        _ => Ok(keys),
    }
}

/// The key and the value of an event.
fn split_key(
    record: &Record,
    keys: KeyFormat,
) -> Result<(Option<Datum>, Option<Datum>), ParseError> {
    match keys {
        KeyFormat::None => Ok((None, record.value.clone())),
        KeyFormat::Field => Ok((record.key.clone(), record.value.clone())),
        KeyFormat::Tuples => match pair_of(record) {
            Some((key, value)) => Ok((Some(key), Some(value))),
            None => {
                let found = record.value.as_ref().map_or("nothing".to_string(), Datum::to_string);
                err_at!(
                    record.position,
                    "expected [key value] as in the other operations, found {found}; \
                     write the key, too"
                )
            }
        },
    }
}
