//! What the operations of a history mean: which object they are of, what was asked of it, and what
//! it answered.

mod check;
mod kinds;
mod look;

use clap::ValueEnum;

use super::Misread;
use super::calls::Call;
use super::datum::Datum;
use super::function::Function;
use super::record::{Record, Records, Type};

pub use check::{Checked, Options, check};
pub use look::{Answers, Looked, Operation, Situation, Told, look};

/// The objects that a history can be checked against.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum Object {
    /// One value: read, write, cas, append, delete
    Register,
    /// A value for each key: read, write, cas, append, delete
    KeyValue,
    /// One value with the number of its writes: read, write, cas
    VersionedRegister,
    /// One holder at a time, who may acquire it again: acquire, release
    Lock,
    /// As a lock, and nobody is granted it twice: acquire, release
    Mutex,
    /// A number that is added to: add, increment, decrement, read
    Counter,
    /// First in, first out: enqueue, dequeue, drain
    Queue,
    /// In, and out in any order: enqueue, dequeue, drain
    UnorderedQueue,
    /// Values that are in or out, read all at once: add, remove, read
    Set,
    /// Accounts with one total, read all at once: transfer, read
    Bank,
}

impl Object {
    /// Its name on the command line.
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

    /// What it is called in a sentence.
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

    /// The object that has the same operations and answers them in another way.
    pub fn alike(self) -> Option<Object> {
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

    /// The object that the operations of a history are of.
    pub fn of(records: &Records) -> Result<Object, Misread> {
        let all = [
            Object::Register,
            Object::Lock,
            Object::Counter,
            Object::Queue,
            Object::Set,
            Object::Bank,
        ];
        let mut possible = all.to_vec();
        // The end of a transaction need not repeat its operation.
        for record in records.records.iter().filter(|one| one.function != Function::Transaction) {
            let fits: Vec<Object> =
                possible.iter().copied().filter(|object| object.has(record.function)).collect();
            if fits.is_empty() {
                let so_far: Vec<&str> = possible.iter().map(|object| object.name()).collect();
                let known = all.iter().any(|object| object.has(record.function));
                let what = match known {
                    true => format!(
                        "`{}` is no operation of a {}, which the ones before are of; say what it \
                         is with --as",
                        record.f,
                        so_far.join(" or ")
                    ),
                    false => {
                        format!("no object has an operation `{}`; {KNOWN}", record.f)
                    }
                };
                return Err(Misread::at(record.place, what));
            }
            possible = fits;
        }
        match possible.as_slice() {
            [Object::Register] if has_versions(&records.records) => Ok(Object::VersionedRegister),
            [one] => Ok(*one),
            // Both are added to; what is read of a set is a set, or a list in JSON.
            [Object::Counter, Object::Set] => {
                let many = |value: &Datum| matches!(value, Datum::Set(_) | Datum::List(_));
                let is_set = records.records.iter().any(|one| one.value.as_ref().is_some_and(many));
                Ok(if is_set { Object::Set } else { Object::Counter })
            }
            _ if records.records.is_empty() => Err(Misread::whole(match records.skipped {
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
            _ => Err(Misread::whole(
                "its operations do not say what they are of: registers and counters have reads; \
                 say which with --as",
            )),
        }
    }
}

/// Whether every value is written with its version, which nobody knows beforehand: `[nil value]`, perhaps
/// behind a key.
fn has_versions(records: &[Record]) -> bool {
    let open = |value: &Datum| value.pair().is_some_and(|(version, _)| *version == Datum::Nil);
    let mut begun = records.iter().filter(|record| record.kind == Type::Invoke);
    begun.all(|record| {
        let value = record.value.as_ref();
        value.is_some_and(|value| open(value) || value.pair().is_some_and(|(_, value)| open(value)))
    })
}

/// Whether the values of a history with versions stand behind keys.
pub fn has_keys_before_versions(records: &Records) -> bool {
    let first = records.records.iter().find(|record| record.kind == Type::Invoke);
    let value = first.and_then(|record| record.value.as_ref()?.pair());
    value.is_some_and(|(first, _)| *first != Datum::Nil)
}

/// What to do about operations that no object has.
const KNOWN: &str = "the known ones are read, write, cas, append and delete; acquire and release; add, \
                     increment, decrement and read; add, remove and read; enqueue, dequeue and \
                     drain; transfer and read";

/// That an object has no such operation.
fn unknown(object: Object, call: &Call) -> Misread {
    let names: Vec<&str> = object.functions().iter().map(|function| function.name()).collect();
    Misread::at(
        call.begun,
        format!(
            "`{}` is no operation of a {}; expected one of {}, or another --as",
            call.f,
            object.name(),
            names.join(", ")
        ),
    )
}
