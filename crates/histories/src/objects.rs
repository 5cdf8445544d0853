//! Interprets the operations of a history as operations on an object.

mod cause;
mod check;
mod collections;
mod direct;
mod kinds;
#[cfg(feature = "online")]
pub(crate) mod online;
mod report;

use super::ParseError;
use super::calls::{Call, KeyFormat, key_format};
use super::datum::Datum;
use super::function::Function;
use super::record::{Record, Records, Type};

pub use check::{Checked, Options, check, check_owned};
pub use report::{
    Answers, HistoryReport, HistoryVerdict, Operation, PossibleState, check_calls,
    describe_valid_answers,
};

/// The objects that a history can be checked against.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
pub enum Object {
    /// One value: read, write, cas, append, delete
    Register,
    /// A value for each key: read, write, cas, append, delete
    KeyValue,
    /// One value with a version that counts its writes: read, write, cas
    VersionedRegister,
    /// A reentrant lock that tracks its holder: acquire, release
    Lock,
    /// A non-reentrant lock that anyone may release: acquire, release
    Mutex,
    /// An integer: add, increment, decrement, read
    Counter,
    /// First in, first out: enqueue, dequeue, drain
    Queue,
    /// A queue that may dequeue in any order: enqueue, dequeue, drain
    UnorderedQueue,
    /// A set that is read atomically: add, remove, read
    Set,
    /// Accounts with a constant total, read atomically: transfer, read
    Bank,
}

impl Object {
    /// Returns the name used on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Object::Register => "register",
            Object::KeyValue => "key-value",
            Object::VersionedRegister => "versioned-register",
            Object::Lock => "lock",
            Object::Mutex => "mutex",
            Object::Counter => "counter",
            Object::Queue => "queue",
            Object::UnorderedQueue => "unordered-queue",
            Object::Set => "set",
            Object::Bank => "bank",
        }
    }

    /// Returns the name as it appears in a sentence.
    pub fn words(self) -> &'static str {
        match self {
            Object::KeyValue => "key-value store",
            Object::VersionedRegister => "register with versions",
            Object::UnorderedQueue => "queue without an order",
            Object::Register
            | Object::Lock
            | Object::Mutex
            | Object::Counter
            | Object::Queue
            | Object::Set
            | Object::Bank => self.name(),
        }
    }

    /// Returns the object with the same operations but different semantics, if there is one.
    pub fn alternative(self) -> Option<Object> {
        match self {
            Object::Lock => Some(Object::Mutex),
            Object::Queue => Some(Object::UnorderedQueue),
            _ => None,
        }
    }

    fn functions(self) -> &'static [Function] {
        use Function::*;
        match self {
            Object::Register | Object::KeyValue => &[Read, Write, Cas, Append, Delete],
            Object::VersionedRegister => &[Read, Write, Cas],
            Object::Lock | Object::Mutex => &[Acquire, Release],
            Object::Counter => &[Add, Increment, Decrement, Read],
            Object::Queue | Object::UnorderedQueue => &[Enqueue, Dequeue, Drain],
            Object::Set => &[Add, Remove, Delete, Read],
            Object::Bank => &[Transfer, Read],
        }
    }

    fn has(self, function: Function) -> bool {
        self.functions().contains(&function)
    }

    /// Infers the object from the operations of a history.
    pub fn of(records: &Records) -> Result<Object, ParseError> {
        let all = [
            Object::Register,
            Object::Lock,
            Object::Counter,
            Object::Queue,
            Object::Set,
            Object::Bank,
        ];
        let mut candidates = all.to_vec();
        // The end of a transaction need not repeat its operation, and an `info` may be a remark.
        let names_operation =
            |one: &&Record| one.function != Function::Transaction && one.kind != Type::Info;
        for record in records.records.iter().filter(names_operation) {
            let matching: Vec<Object> =
                candidates.iter().copied().filter(|object| object.has(record.function)).collect();
            if matching.is_empty() {
                let names: Vec<&str> = candidates.iter().map(|object| object.name()).collect();
                let known = all.iter().any(|object| object.has(record.function));
                let message = if known {
                    format!(
                        "`{}` is not an operation of a {}, which the earlier operations \
                         suggest; choose the object with --as",
                        record.f,
                        names.join(" or ")
                    )
                } else {
                    format!("no object has an operation `{}`; {KNOWN_OPERATIONS}", record.f)
                };
                return Err(ParseError::at(record.position, message));
            }
            candidates = matching;
        }
        match candidates.as_slice() {
            [Object::Register] if has_versions(&records.records) => Ok(Object::VersionedRegister),
            [one] => Ok(*one),
            [Object::Counter, Object::Set] if is_set(&records.records) => Ok(Object::Set),
            [Object::Counter, Object::Set] => Ok(Object::Counter),
            _ if records.records.is_empty() => Err(ParseError::in_file(match records.skipped {
                0 => {
                    "there is no operation in it; expected events with a process, a type, an f and \
                      a value, one a line"
                        .to_string()
                }
                skipped => format!(
                    "there is no operation in it, only {skipped} events of the nemesis or other \
                     lines; is it the history of the clients?"
                ),
            })),
            _ => Err(ParseError::in_file(
                "cannot infer the object from these operations; choose it with --as",
            )),
        }
    }
}

/// Returns whether adds and reads are those of a set, and not of a counter. A read of a set returns a
/// set, or a list in JSON. But a list may also pair a counter's key with its value.
fn is_set(records: &[Record]) -> bool {
    let has_keys = key_format(records, None).is_ok_and(|keys| keys == KeyFormat::Tuples);
    let mut values = records.iter().filter_map(|record| record.value.as_ref());
    values.any(|value| match value.pair() {
        Some((_, value)) if has_keys => !matches!(value, Datum::Int(_) | Datum::Nil),
        _ => matches!(value, Datum::Set(_) | Datum::List(_)),
    })
}

/// Returns whether every invocation has the form `[nil value]`, possibly after a key. The nil
/// stands for a version that is not known yet.
fn has_versions(records: &[Record]) -> bool {
    let has_nil_version =
        |value: &Datum| value.pair().is_some_and(|(version, _)| *version == Datum::Nil);
    let mut invokes = records.iter().filter(|record| record.kind == Type::Invoke);
    invokes.all(|record| {
        let value = record.value.as_ref();
        value.is_some_and(|value| {
            has_nil_version(value) || value.pair().is_some_and(|(_, value)| has_nil_version(value))
        })
    })
}

/// Returns whether the values in a history of versioned registers are paired with keys.
pub fn has_keys_before_versions(records: &Records) -> bool {
    let first = records.records.iter().find(|record| record.kind == Type::Invoke);
    let value = first.and_then(|record| record.value.as_ref()?.pair());
    value.is_some_and(|(first, _)| *first != Datum::Nil)
}

/// The hint for an unknown operation.
const KNOWN_OPERATIONS: &str = "the known ones are read, write, cas, append and delete; acquire and release; add, \
                     increment, decrement and read; add, remove and read; enqueue, dequeue and \
                     drain; transfer and read";

/// Returns the error for an operation that `object` does not have.
fn unknown_operation(object: Object, call: &Call) -> ParseError {
    let names: Vec<&str> = object.functions().iter().map(|function| function.name()).collect();
    call.request_error(format!(
        "`{}` is not an operation of a {}; expected one of {}, or another --as",
        call.f,
        object.name(),
        names.join(", ")
    ))
}
