//! The events of a history. Each is normalised once, into a typed operation and outcome.

mod clients;
mod order;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use splitbrain_text::{NUL_ADVICE, is_blank, shortened};

use super::datum::Datum;
use super::edn::Reader;
use super::function::{Function, check_duplicate_fields, field, is_one_of};
use super::go::{GoEvents, is_go_event};
use super::intervals::{OkUsage, is_interval};
use super::time::timestamp;
use super::{ParseError, Poll, Position, json, log};

/// A client that performs one operation at a time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Process {
    /// A numbered process, as Jepsen writes it.
    Number(u64),
    /// A named process.
    Name(String),
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Process::Number(number) => write!(f, "{number}"),
            Process::Name(name) => f.write_str(name),
        }
    }
}

/// What `"ok": false` means in a record of a whole operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum OkFalse {
    /// Any operation: it may or may not have taken effect
    Unknown,
    /// Any operation: it had no effect
    Failed,
    /// Read or dequeue: it found nothing. Cas, acquire or release: it was refused
    Missing,
    /// Cas, acquire or release: it was refused. Any other operation: ignore the field
    Unused,
}

/// Conventions that a file does not reveal.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Dialect {
    /// The names of the operations 0, 1, and so on.
    pub(crate) op_names: Vec<String>,
    /// Whether `client` overrules an integer `process`.
    pub(crate) prefers_client: bool,
    /// By default a conditional operation was refused, and any other has an unknown outcome.
    pub(crate) ok_false: Option<OkFalse>,
    /// Whether a conditional operation or a dequeue that failed without an error was refused.
    pub(crate) fail_is_refusal: bool,
}

/// Why an answer was not compared with the specification.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Unchecked {
    /// The record has an error.
    Error,
    /// The record has `"ok": false`, which was not read as an answer.
    OkFalse,
    /// An operation that can be refused failed, perhaps for another reason.
    Failed,
    /// A read returned nil, which was declared to mean nothing.
    Nil,
    /// The record has an output and no end time.
    NoEnd,
    /// An update returned a value that the specification does not define.
    Undefined,
}

impl fmt::Display for Unchecked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Unchecked::Error => "field `error` is set",
            Unchecked::OkFalse => "field `ok` is false (see --ok-false)",
            Unchecked::Failed => "a failure may not be a refusal (see --fail-is-refusal)",
            Unchecked::Nil => "a read returned nil (--nil-is-unknown)",
            Unchecked::NoEnd => "the operation has no end time",
            Unchecked::Undefined => "the object defines no result for an add or an enqueue",
        })
    }
}

/// The type of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Type {
    Invoke,
    Ok,
    /// The object answered with a refusal, or found nothing.
    Negative,
    /// The operation had no effect.
    Fail,
    /// The outcome is unknown.
    Info,
}

/// Pairs an end with its start: both have the same process and the same lane.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Slot {
    /// Shared by consecutive operations of a process.
    Shared(usize),
    /// The lane of one whole operation.
    Exclusive(usize),
}

/// An event of a process.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Record {
    pub(crate) position: Position,
    pub(crate) process: Process,
    pub(crate) slot: Slot,
    /// Whether `process` identifies one sequential client.
    pub(crate) is_session: bool,
    pub(crate) kind: Type,
    pub(crate) function: Function,
    /// The spelling of the function, for messages only.
    pub(crate) f: Arc<str>,
    /// `None` if the field is absent.
    pub(crate) value: Option<Datum>,
    pub(crate) key: Option<Datum>,
    /// Why the answer of the operation, if it has one, cannot be checked.
    pub(crate) unchecked: Option<Unchecked>,
    /// Its number in the history and its time, if the event has them.
    pub(super) index: Option<i64>,
    pub(super) time: Option<i128>,
}

/// The parsed events of a history.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Records {
    pub(crate) records: Vec<Record>,
    /// The number of nemesis events and log lines that were skipped.
    pub(crate) skipped: usize,
    /// The names of the fields that were ignored.
    pub ignored: BTreeSet<String>,
    faults: Vec<Fault>,
    /// Whether each transaction is kept whole, as `check-isolation` needs.
    pub(crate) is_transactional: bool,
    pub(crate) dialect: Dialect,
    pub(crate) ok_usage: OkUsage,
    /// How many operations count as concurrent with the previous one of their own client.
    pub(crate) touching: usize,
    /// The spellings of functions, which the records share.
    spellings: BTreeSet<Arc<str>>,
    /// Whether a record has both an integer `process` and a client.
    has_both_ids: bool,
    /// The first client that each integer `process` has beside it.
    first_clients: BTreeMap<i64, Datum>,
    /// The events whose client is not the first one of their integer `process`.
    pub(crate) other_clients: BTreeMap<Position, Datum>,
    /// The processes that were skipped because they are not clients.
    non_clients: BTreeSet<Process>,
    /// The first few distinct errors, and how often each occurs.
    errors: BTreeMap<Datum, usize>,
    /// The zero value that a read returned in a Go struct, where it may stand for no value.
    pub(crate) zero: Option<Datum>,
}

/// An event of the nemesis, with its position in the file and in the history.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Fault {
    position: Position,
    /// How many events of clients come before it.
    offset: usize,
    index: Option<i64>,
    time: Option<i128>,
}

pub(crate) const PROCESS: &[&str] = &["client", "process", "client-id"];
const TIME: &[&str] = &["time", "ts", "timestamp"];
const ERROR: &[&str] = &["error", "exception"];
/// The other fields of an event that need no note.
const FIELDS: &[&str] = &["type", "f", "value", "key", "index", "node"];

/// An example event for error messages.
const EVENT_HINT: &str =
    r#"write one such as {"process": 0, "type": "invoke", "f": "write", "value": 1}"#;
const TRANSACTION_HINT: &str = r#"write one such as {"process": 0, "type": "ok", "value": [["append", "x", 2], ["r", "y", [1]]]}"#;

impl Records {
    /// Reads a history: events in JSON or in EDN, one after the other or in a list; or a log with
    /// events in it, as Jepsen writes them.
    pub fn read(text: &str) -> Result<Records, ParseError> {
        Records::read_operations(text, Dialect::default(), &mut || true)
    }

    /// Reads a history of transactions, whose events need no `f`.
    pub fn read_transactions(text: &str) -> Result<Records, ParseError> {
        Records { is_transactional: true, ..Records::default() }.parse(text, &mut || true)
    }

    /// Like [`read_transactions`](Records::read_transactions), but calls `should_continue` for each event
    /// and returns `None` as soon as that returns `false`.
    pub fn read_transactions_while(
        text: &str,
        should_continue: &mut dyn FnMut() -> bool,
    ) -> Result<Option<Records>, ParseError> {
        ParseError::or_stopped(
            Records { is_transactional: true, ..Records::default() }.parse(text, should_continue),
        )
    }

    pub(crate) fn read_operations(
        text: &str,
        dialect: Dialect,
        should_continue: &mut dyn FnMut() -> bool,
    ) -> Result<Records, ParseError> {
        Records { dialect, ..Records::default() }.parse(text, should_continue)
    }

    fn parse(
        mut self,
        text: &str,
        should_continue: &mut dyn FnMut() -> bool,
    ) -> Result<Records, ParseError> {
        let trimmed = text.trim_end();
        let mut empty = self.clone();
        let mut go_events = GoEvents::default();
        let should_continue = RefCell::new(should_continue);
        let poll = || ParseError::stop_unless(should_continue.borrow_mut()());
        let mut add = |position, event: Datum| {
            poll()?;
            match () {
                () if is_interval(&event) => self.add_interval([position; 2], &event),
                () if is_go_event(&event) => go_events.add(&mut self, position, event),
                () => self.add_event(position, &event),
            }
        };
        let skipped = if json::detect(trimmed) {
            json::for_each(trimmed, &poll, &mut add).map(|()| 0)
        } else if log::detect(trimmed) {
            log::for_each(text, &poll, &mut add)
        } else {
            for_each_edn(trimmed, &poll, &mut add).map(|()| 0)
        };
        self.skipped += skipped.map_err(|error| blame_format(trimmed, error))?;
        go_events.finish(&mut self)?;
        self.skip_non_clients();
        // Such a `process` is one of the operating system, with several clients in it.
        if self.has_both_ids && !self.dialect.prefers_client && self.has_overlapping_process() {
            drop(self);
            empty.dialect.prefers_client = true;
            return empty.parse(text, should_continue.into_inner());
        }
        let events = || self.records.iter().filter(|record| matches!(record.slot, Slot::Shared(_)));
        let named = events().find(|record| record.is_session);
        if let Some((named, unnamed)) = named.zip(events().find(|record| !record.is_session)) {
            return err_at!(
                unnamed.position,
                "the event has no `process`, and that of line {} has one; expected a process in \
                 every event or in none",
                named.position.line
            );
        }
        if events().count() < self.records.len() {
            if let Some(untimed) = events().find(|record| record.time.is_none()) {
                let message = "this event has no `time`, which is needed to order it among the whole \
                            operations of this file";
                return Err(ParseError::at(untimed.position, message));
            }
            self.find_shared_clients();
            self.sort_by_time();
        }
        Ok(self)
    }

    pub(crate) fn add_event(
        &mut self,
        position: Position,
        event: &Datum,
    ) -> Result<(), ParseError> {
        let invalid = |message: String| ParseError::at(position, message);
        let hint = if self.is_transactional { TRANSACTION_HINT } else { EVENT_HINT };
        let Datum::Map(fields) = event else {
            return Err(invalid(format!("expected a map, found {event}; {hint}")));
        };
        for name in fields.iter().filter_map(|(name, _)| name.as_str()) {
            let is_known =
                [FIELDS, PROCESS, TIME, ERROR].iter().any(|names| is_one_of(name, names));
            if !is_known && !self.ignored.contains(name) {
                self.ignored.insert(name.to_string());
            }
        }
        check_duplicate_fields(event, &[FIELDS, PROCESS, TIME, ERROR]).map_err(invalid)?;
        let missing = |name: &str| invalid(format!("the event has no `{name}`; {hint}"));
        let client = self.client_of(position, event);
        let value = field(event, &["value"]);
        if client.and_then(Datum::as_str) == Some("nemesis") {
            self.add_fault(position, index_of(event), time_of(event).unwrap_or(None));
            return Ok(());
        }
        let process = process_of(client).map_err(invalid)?;
        let kind = field(event, &["type"]).ok_or_else(|| missing("type"))?;
        let f = match field(event, &["f"]) {
            None | Some(Datum::Nil) if self.is_transactional => "txn",
            None if value.is_some_and(is_transaction) => "txn",
            None if client.is_none() => return Err(missing("process` and no `f")),
            None => return Err(missing("f")),
            Some(f) => self.dialect.name_of(f).map_err(invalid)?,
        };
        let function = Function::from_name(f);
        let f = Arc::from(f);
        if let Some(error) = field(event, ERROR) {
            self.count_error(error);
        }
        let is_type = |name| kind.as_str().is_some_and(|kind| kind.eq_ignore_ascii_case(name));
        let (kind, unchecked) = match () {
            () if is_type("invoke") => (Type::Invoke, None),
            () if is_type("ok") => (Type::Ok, None),
            () if is_type("fail")
                && self.is_plain_read(function)
                && field(event, ERROR).is_some_and(is_missing_key) =>
            {
                (Type::Negative, None)
            }
            () if is_type("fail") => {
                (Type::Fail, field(event, ERROR).is_some_and(is_error).then_some(Unchecked::Error))
            }
            () if is_type("info") => (Type::Info, None),
            () => {
                return Err(invalid(format!(
                    "the type is {kind}; expected invoke, ok, fail (it had no effect) or info \
                     (its outcome is unknown)"
                )));
            }
        };
        self.push(Record {
            position,
            process,
            slot: Slot::Shared(0),
            is_session: client.is_some_and(|client| *client != Datum::Nil),
            kind,
            function,
            f,
            value: value.cloned(),
            key: field(event, &["key"]).cloned(),
            unchecked,
            index: index_of(event),
            time: time_of(event).map_err(invalid)?,
        })
    }

    /// Returns notes on the parts of the file that were ignored, and on lost order within a client.
    pub fn notes(&self) -> Vec<String> {
        let ignored: Vec<&str> = self.ignored.iter().map(String::as_str).collect();
        let ignored = (!ignored.is_empty())
            .then(|| format!("ignored fields: {}", shortened(&ignored.join(", "))));
        let touching = (self.touching > 0).then(|| {
            format!(
                "operations that touch or overlap are concurrent in real time, also within one client \
                 ({} here)",
                self.touching
            )
        });
        let names: Vec<String> = self.non_clients.iter().map(Process::to_string).collect();
        let non_clients = (!names.is_empty())
            .then(|| format!("skipped as not clients: {}", shortened(&names.join(", "))));
        [self.overruled_times(), ignored, non_clients, touching].into_iter().flatten().collect()
    }

    pub(crate) fn count_error(&mut self, error: &Datum) {
        const MAX_ERRORS: usize = 4;
        if is_error(error) && (self.errors.len() < MAX_ERRORS || self.errors.contains_key(error)) {
            *self.errors.entry(error.clone()).or_default() += 1;
        }
    }

    /// Returns a note that lists the first few errors, which may explain why a check is vacuous.
    pub fn errors(&self) -> Option<String> {
        let entries = self.errors.iter().map(|(error, times)| format!("{error} ({times})"));
        let entries: Vec<String> = entries.collect();
        (!entries.is_empty()).then(|| format!("recorded errors include {}", entries.join(", ")))
    }

    /// Returns whether `function` is a read outside a history of transactions.
    pub(crate) fn is_plain_read(&self, function: Function) -> bool {
        function == Function::Read && !self.is_transactional
    }

    /// A failure without a stated cause is an answer if the dialect says that it is a refusal.
    fn interpret_failure(&self, record: &mut Record) {
        if !record.function.is_conditional() && record.function != Function::Dequeue {
            record.unchecked.take_if(|reason| *reason == Unchecked::Error);
        } else if record.unchecked.is_none() && self.dialect.fail_is_refusal {
            record.kind = Type::Negative;
        } else {
            record.unchecked.get_or_insert(Unchecked::Failed);
        }
    }

    pub(crate) fn add_fault(&mut self, position: Position, index: Option<i64>, time: Option<i128>) {
        self.skipped += 1;
        self.faults.push(Fault { position, offset: self.records.len(), index, time });
    }

    /// Adds a record. Outside a history of transactions, a transaction stands for its one
    /// operation.
    pub(crate) fn push(&mut self, mut record: Record) -> Result<(), ParseError> {
        let is_bare_end =
            record.kind != Type::Invoke && matches!(record.value, None | Some(Datum::Nil));
        let value = record.value.as_ref().filter(|_| !self.is_transactional);
        let independent = value.and_then(Datum::pair).map(|(_, value)| value);
        if independent.is_some_and(lists_accesses) && !value.is_some_and(lists_accesses) {
            let message = "a transaction with an independent key; use `check-isolation`";
            return Err(ParseError::at(record.position, message));
        }
        // Some workloads name a transaction after what it does, such as `read`.
        let is_transaction =
            record.function == Function::Transaction || value.is_some_and(lists_accesses);
        if is_transaction && !self.is_transactional && !is_bare_end {
            let value = record.value.take();
            let (f, key, value) = single_operation(value.as_ref())
                .map_err(|message| ParseError::at(record.position, message))?;
            record.function = Function::from_name(f);
            record.f = f.into();
            record.key = key.cloned();
            record.value = value.cloned();
        }
        if record.kind == Type::Fail {
            self.interpret_failure(&mut record);
        }
        record.key.take_if(|key| *key == Datum::Nil);
        match self.spellings.get(&record.f) {
            Some(shared) => record.f = shared.clone(),
            None => self.spellings.extend([record.f.clone()]),
        }
        self.records.push(record);
        Ok(())
    }
}

impl Dialect {
    /// Returns the name of an operation that a record gives by name or by number.
    pub(crate) fn name_of<'a>(&'a self, f: &'a Datum) -> Result<&'a str, String> {
        let number = match f {
            Datum::Text(name) | Datum::Name(name) => return Ok(name),
            Datum::Int(number) if *number >= 0 => usize::try_from(*number).unwrap_or(usize::MAX),
            Datum::Bool(value) => usize::from(*value),
            _ => return Err(format!("the f is {f}; expected the name of an operation")),
        };
        self.op_names.get(number).map(String::as_str).ok_or_else(|| match self.op_names.len() {
            0 => format!(
                "the f is {f}; write the name of the operation, or give `linearize` the names of \
                 0, 1 and so on, such as --op-names get,put,append"
            ),
            named => format!("the f is {f}, and only 0 to {} have names; name more", named - 1),
        })
    }
}

/// Reads the process of a record. Records without one share a placeholder.
pub(crate) fn process_of(client: Option<&Datum>) -> Result<Process, String> {
    // Data frames write a column of integers with gaps as floats.
    if let Some(Datum::Number(text)) = client
        && let Some(Ok(number)) = text.strip_suffix(".0").map(str::parse)
    {
        return Ok(Process::Number(number));
    }
    match client {
        None | Some(Datum::Nil) => Ok(Process::Name("?".to_string())),
        Some(Datum::Int(number)) if *number >= 0 => Ok(Process::Number(number.unsigned_abs())),
        Some(Datum::Text(name) | Datum::Name(name)) => Ok(Process::Name(name.clone())),
        Some(other) => Err(format!("the process is {other}; expected a number from 0 or a name")),
    }
}

/// Returns whether the value of an `error` field reports an error. Many encoders write a zero value
/// for no error. Go writes most errors as `{}`, so that is one.
pub(crate) fn is_error(value: &Datum) -> bool {
    match value {
        Datum::Nil | Datum::Bool(false) | Datum::Int(0) => false,
        Datum::List(errors) => !errors.is_empty(),
        Datum::Text(text) | Datum::Name(text) => {
            !["", "ok", "<nil>"].iter().any(|none| text.eq_ignore_ascii_case(none))
        }
        _ => true,
    }
}

/// Returns whether an error says that the key does not exist. The whole text must match, ignoring
/// case and punctuation: "leader not found" says nothing about the key.
pub(crate) fn is_missing_key(error: &Datum) -> bool {
    const MISSING: &[&str] = &[
        "nokey",
        "nosuchkey",
        "notfound",
        "keynotfound",
        "missingkey",
        "keymissing",
        "notexist",
        "keynotexist",
        "doesnotexist",
        "keydoesnotexist",
    ];
    let Some(text) = error.as_str() else { return false };
    let text = text.to_ascii_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    let name = text.strip_prefix("error").or_else(|| text.strip_prefix("err")).unwrap_or(&text);
    MISSING.contains(&name)
}

fn index_of(event: &Datum) -> Option<i64> {
    match field(event, &["index"]) {
        Some(Datum::Int(number)) => Some(*number),
        Some(Datum::Number(text)) => text.strip_suffix(".0")?.parse().ok(),
        _ => None,
    }
}

fn time_of(event: &Datum) -> Result<Option<i128>, String> {
    field(event, TIME).map_or(Ok(None), timestamp)
}

/// Whether a value is a list of lists, as a transaction is.
fn is_transaction(value: &Datum) -> bool {
    matches!(value, Datum::List(operations) if matches!(operations.first(), Some(Datum::List(_))))
}

/// Returns whether a value lists reads, writes and appends, such as `[[:r 1 nil] [:w 2 5]]`.
fn lists_accesses(value: &Datum) -> bool {
    let is_access = |access: &Datum| {
        matches!(access, Datum::List(parts) if parts.len() == 3
        && parts[0].as_str().map(Function::from_name).is_some_and(|function| {
            matches!(function, Function::Read | Function::Write | Function::Append)
        }))
    };
    matches!(value, Datum::List(all) if !all.is_empty() && all.iter().all(is_access))
}

/// Returns the function, key and value of a single-operation transaction, such as `[[:w 1 5]]`.
fn single_operation(
    value: Option<&Datum>,
) -> Result<(&str, Option<&Datum>, Option<&Datum>), String> {
    let operations = match value {
        Some(Datum::List(operations)) => operations.as_slice(),
        _ => &[],
    };
    if let [Datum::List(parts)] = operations
        && let [f, key, value] = parts.as_slice()
        && let Some(f) = f.as_str()
    {
        return Ok((f, Some(key), Some(value)));
    }
    Err(format!(
        "a transaction of {} operations; linearizability applies to one operation at a time. Use \
         `check-isolation` for transactions",
        operations.len()
    ))
}

/// Replaces an `error` on the first line, if that line shows that the format is not supported.
fn blame_format(text: &str, error: ParseError) -> ParseError {
    let Some(position @ Position { line: 1, .. }) = error.position() else { return error };
    let first = text.trim_start_matches(is_blank).lines().next().unwrap_or_default();
    if first.contains('\0') {
        ParseError::in_file(NUL_ADVICE)
    } else if first.starts_with("//") || first.starts_with("/*") {
        ParseError::at(position, "neither JSON nor EDN has such comments; remove this one")
    } else if first.matches(',').count() >= 2 && !first.contains(['{', '[', '(', '\t']) {
        let example = r#"{"client": 1, "op": "put", "value": 1, "start": 0, "end": 1}"#;
        ParseError::in_file(format!("CSV is not supported; write each row as {example}"))
    } else {
        error
    }
}

fn for_each_edn(
    text: &str,
    poll: Poll<'_>,
    add: &mut dyn FnMut(Position, Datum) -> Result<(), ParseError>,
) -> Result<(), ParseError> {
    let mut reader = Reader::new(text, poll);
    let end = reader.enter_list()?;
    loop {
        if let Some(end) = end
            && reader.exit_list(end)?
        {
            return match reader.value()? {
                None => Ok(()),
                Some((position, _)) => {
                    let message = "expected nothing after the vector of all events; \
                                keep one history in a file";
                    Err(ParseError::at(position, message))
                }
            };
        }
        match reader.value()? {
            Some((position, event)) => add(position, event)?,
            None => return Ok(()),
        }
    }
}
