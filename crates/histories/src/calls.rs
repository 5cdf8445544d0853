//! Pairs starts with ends: the operations of a history, and the outcome of each.

mod drains;

use std::collections::BTreeMap;
use std::sync::Arc;

use super::datum::Datum;
use super::function::Function;
use super::record::{Lane, Process, Record, Records, Type, Unchecked};
use super::{Misread, Place};

pub(crate) use drains::Turn;

/// The outcome of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum End {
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
    pub(crate) begun: Place,
    pub(crate) ended: Option<Place>,
    pub(crate) end: End,
    /// Why the answer, if it has one, cannot be checked.
    pub(crate) unchecked: Option<Unchecked>,
    /// The place of a dequeue within a drain.
    pub(crate) turn: Option<Turn>,
}

/// The operations that have not ended, by number.
type Open = BTreeMap<(Process, Lane), usize>;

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
enum Keys {
    None,
    /// As a field of their own.
    Field,
    /// As the first of two values, as `jepsen.independent` has them.
    Tuples,
}

impl Calls {
    /// Pairs the events of `records` into operations. `keyed` requires or forbids keys; `None`
    /// infers them.
    pub fn of(records: Records, keyed: Option<bool>) -> Result<Calls, Misread> {
        let keys = keys_of(&records.records, keyed)?;
        let mut calls =
            Calls { keyed: keys != Keys::None, skipped: records.skipped, ..Calls::default() };
        let mut open = Open::new();
        // The records are released as they are paired, so that a long history is not held twice.
        let mut rest = records.records;
        rest.reverse();
        while let Some(record) = rest.pop() {
            if rest.len().is_multiple_of(1 << 16) {
                rest.shrink_to_fit();
            }
            match record.kind {
                Type::Invoke => calls.begin(record, keys, &mut open)?,
                _ => calls.finish(record, keys, &mut open)?,
            }
        }
        match calls.calls.iter().any(|call| call.function == Function::Drain) {
            true => calls.without_drains(),
            false => Ok(calls),
        }
    }

    fn begin(&mut self, record: Record, keys: Keys, open: &mut Open) -> Result<(), Misread> {
        if let Some(&other) = open.get(&(record.process.clone(), record.lane)) {
            let line = self.calls[other].begun.line;
            return Err(Misread::at(
                record.place,
                format!(
                    "process {} begins {} while its {} of line {line} has not ended; end that with \
                     ok, fail or info, or give each client a process of its own",
                    record.process, record.f, self.calls[other].f
                ),
            ));
        }
        let (key, value) = apart(&record, keys)?;
        if record.function == Function::Write && value.is_none() {
            let what = format!("a {} needs a value; write it with the invoke", record.f);
            return Err(Misread::at(record.place, what));
        }
        open.insert((record.process.clone(), record.lane), self.calls.len());
        self.events.push(self.calls.len());
        self.calls.push(Call {
            process: record.process,
            is_session: record.is_session,
            function: record.function,
            f: record.f,
            key,
            value: value.unwrap_or(Datum::Nil),
            begun: record.place,
            ended: None,
            end: End::Unknown,
            unchecked: record.unchecked,
            turn: None,
        });
        Ok(())
    }

    fn finish(&mut self, record: Record, keys: Keys, open: &mut Open) -> Result<(), Misread> {
        let wrong = |what: String| Err(Misread::at(record.place, what));
        let Some(number) = open.remove(&(record.process.clone(), record.lane)) else {
            // Jepsen logs process messages as info events.
            if record.kind == Type::Info {
                self.skipped += 1;
                return Ok(());
            }
            return wrong(format!(
                "process {} completes {} without invoking it; expected an earlier invoke",
                record.process, record.f
            ));
        };
        let call = &mut self.calls[number];
        if ![call.function, Function::Transaction].contains(&record.function) {
            return wrong(format!(
                "process {} completes {}, but invoked {} in line {}",
                record.process, record.f, call.f, call.begun.line
            ));
        }
        call.ended = Some(record.place);
        call.unchecked = record.unchecked;
        call.end = match record.kind {
            Type::Negative => {
                self.events.push(number);
                match call.function {
                    Function::Cas => End::Refused,
                    Function::Acquire | Function::Release => End::Ok(Some(Datum::Bool(false))),
                    _ => End::Ok(Some(Datum::Nil)),
                }
            }
            Type::Fail => End::Fail,
            Type::Info => End::Unknown,
            Type::Invoke | Type::Ok => {
                // Redis and others acknowledge an update with "OK".
                let is_acknowledgement = |value: &Datum| {
                    !call.function.fetches()
                        && value.word().is_some_and(|word| word.eq_ignore_ascii_case("ok"))
                };
                let (key, value) = match (keys, &record.value) {
                    (Keys::Tuples, Some(value)) if is_acknowledgement(value) => (None, None),
                    // A completion without a result need not repeat the key.
                    (Keys::Tuples, None | Some(Datum::Nil)) => (None, None),
                    _ => apart(
                        &Record { key: record.key.clone().or(call.key.clone()), ..record.clone() },
                        keys,
                    )?,
                };
                if key.is_some() && key != call.key {
                    let (one, other) = (call.key.as_ref(), key.as_ref());
                    let name = |key: Option<&Datum>| key.map_or(String::new(), Datum::to_string);
                    return wrong(format!(
                        "the {} of process {} begins with key {} and ends with key {}",
                        call.f,
                        call.process,
                        name(one),
                        name(other)
                    ));
                }
                self.events.push(number);
                End::Ok(value.filter(|value| !is_acknowledgement(value)))
            }
        };
        Ok(())
    }
}

/// Splits an event's value into key and value. A cas may use one flat list: key, expected, new.
fn pair_of(record: &Record) -> Option<(Datum, Datum)> {
    match record.value.as_ref()? {
        Datum::List(values) if record.function == Function::Cas && values.len() == 3 => {
            Some((values[0].clone(), Datum::List(values[1..].to_vec())))
        }
        value => value.pair().map(|(key, value)| (key.clone(), value.clone())),
    }
}

/// How keys are written, or that there are none.
fn keys_of(records: &[Record], keyed: Option<bool>) -> Result<Keys, Misread> {
    let begun: Vec<&Record> = records.iter().filter(|record| record.kind == Type::Invoke).collect();
    let with = begun.iter().find(|record| record.key.is_some());
    let without = begun.iter().find(|record| record.key.is_none());
    let tuples = || {
        // A pair is ambiguous: it may be the arguments of a cas, or a written value.
        let sure = |record: &&Record| match (record.function, pair_of(record)) {
            (_, None) => false,
            (Function::Cas, Some((_, value))) => value.pair().is_some(),
            (_, Some((_, value))) => value == Datum::Nil || keyed == Some(true),
        };
        !begun.is_empty()
            && begun.iter().all(|record| pair_of(record).is_some_and(|(key, _)| key != Datum::Nil))
            && begun.iter().any(sure)
            && begun.iter().all(|record| record.function != Function::Cas || sure(record))
    };
    let keys = match (with, without) {
        (Some(with), Some(without)) => {
            return Err(Misread::at(
                without.place,
                format!(
                    "this operation has no `key`, and that of line {} has one; expected a key \
                     with every invoke or with none",
                    with.place.line
                ),
            ));
        }
        (Some(_), None) => Keys::Field,
        (None, _) if tuples() => Keys::Tuples,
        (None, _) => Keys::None,
    };
    let mut ends = records.iter().filter(|record| keys == Keys::None && record.key.is_some());
    if let Some(other) = ends.next().and_then(|first| ends.find(|it| it.key != first.key)) {
        let what = "the operations end with different keys, and begin without one; write the `key` in \
                    every invoke";
        return Err(Misread::at(other.place, what));
    }
    match (keyed, keys, begun.first()) {
        (Some(true), Keys::None, Some(first)) => Err(Misread::at(
            first.place,
            "expected a key: write it as \"key\", or as the first of two values ([key value], as \
             jepsen.independent does), or ask for one object with --as register",
        )),
        (Some(false), Keys::Field | Keys::Tuples, Some(first)) => Err(Misread::at(
            first.place,
            "expected one register, and the operations have keys; ask for --as key-value",
        )),
        _ => Ok(keys),
    }
}

/// The key and the value of an event.
fn apart(record: &Record, keys: Keys) -> Result<(Option<Datum>, Option<Datum>), Misread> {
    match keys {
        Keys::None => Ok((None, record.value.clone())),
        Keys::Field => Ok((record.key.clone(), record.value.clone())),
        Keys::Tuples => match pair_of(record) {
            Some((key, value)) => Ok((Some(key), Some(value))),
            None => {
                let found = record.value.as_ref().map_or("nothing".to_string(), Datum::to_string);
                Err(Misread::at(
                    record.place,
                    format!(
                        "expected [key value] as in the other operations, found {found}; \
                         write the key, too"
                    ),
                ))
            }
        },
    }
}
