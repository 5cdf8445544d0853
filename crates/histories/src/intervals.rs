//! Operations written as one record each, with a start and an end, as programs that use Porcupine
//! keep them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::datum::Datum;
use super::function::{Function, check_duplicate_fields, field, is_one_of};
use super::go::is_zero;
use super::record::{
    OkFalse, PROCESS, Process, Record, Records, Slot, Type, Unchecked, is_error, is_missing_key,
    process_of,
};
use super::time::timestamp;
use super::{ParseError, Position};

const START: &[&str] = &["call", "start", "begin", "invoke"];
const END: &[&str] = &["return", "end", "finish", "complete"];
const FUNCTION: &[&str] = &["f", "op", "operation"];
const UNKNOWN: &[&str] = &["unknown", "timed-out"];
/// Either a flag, or the time that the client was prepared to wait.
const TIMEOUT: &[&str] = &["timeout"];
const STATUS: &[&str] = &["status", "outcome"];
const OK: &[&str] = &["ok", "success", "succeeded", "swapped"];
const SWAPPED: &[&str] = &["swapped"];
const ERROR: &[&str] = &["error", "err"];
const EXISTS: &[&str] = &["exists", "found"];
/// Fields that make a write conditional.
const CONDITION: &[&str] =
    &["version", "revision", "expected", "expected-version", "expected-value", "prev-value"];

const FORMAT_HINT: &str = "an operation with its start and its end needs an op and both times";

/// Returns whether a record is a whole operation: it has a start and no type.
pub(super) fn is_interval(event: &Datum) -> bool {
    field(event, &["type"]).is_none() && field(event, START).is_some()
}

/// How a file uses `"ok": false`, which shows what else it could mean.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct OkUsage {
    /// A cas, an acquire or a release has it.
    pub(crate) on_conditional: bool,
    /// A read or a dequeue has it.
    pub(crate) on_fetch: bool,
    /// Another operation has it, or a read or a dequeue that also has a value.
    pub(crate) on_completed: bool,
    /// An operation that is not conditional has `"ok": true`.
    pub(crate) true_elsewhere: bool,
}

/// The fields of a record that say how its operation ended.
struct Response<'a> {
    operation: &'a Datum,
    output: Option<&'a Datum>,
    value: Option<&'a Datum>,
}

impl<'a> Response<'a> {
    /// Returns the values of these fields, in the output and beside it.
    fn all(&self, names: &'a [&'a str]) -> impl Iterator<Item = &'a Datum> {
        let maps = self.output.into_iter().chain([self.operation]);
        let values =
            maps.flat_map(move |map| names.iter().filter_map(move |name| field(map, &[name])));
        values.filter(|value| **value != Datum::Nil)
    }

    /// Returns whether one of these fields is `wanted`.
    fn has(&self, names: &'a [&'a str], wanted: bool) -> Result<bool, String> {
        let mut found = false;
        for value in self.all(names) {
            match value {
                Datum::Bool(value) => found |= *value == wanted,
                _ => return Err(format!("true or false as `{}`, found {value}", names[0])),
            }
        }
        Ok(found)
    }

    /// Returns whether a status or a flag says that the operation completed.
    fn reports_success(&self) -> bool {
        self.status() == Ok(Some(Type::Ok))
            || self.all(OK).chain(self.all(EXISTS)).any(|flag| *flag == Datum::Bool(true))
    }

    /// Returns whether the error says that the key is missing, and no other field contradicts it.
    fn reports_missing_key(&self) -> bool {
        let is_error_status =
            |status: &Datum| status.as_str().is_some_and(|text| is_one_of(text, &["error"]));
        self.all(ERROR).any(is_missing_key)
            && self.value.is_none_or(is_zero)
            && self.has(EXISTS, true) == Ok(false)
            && (self.status() != Ok(Some(Type::Info)) || self.all(STATUS).any(is_error_status))
    }

    fn status(&self) -> Result<Option<Type>, String> {
        let mut first = None;
        for status in self.all(STATUS) {
            let kind = match status.as_str().unwrap_or_default().to_ascii_lowercase().as_str() {
                "ok" | "success" | "succeeded" | "done" | "committed" => Type::Ok,
                "fail" | "failed" | "rejected" | "refused" | "aborted" => Type::Fail,
                "info" | "unknown" | "error" | "timeout" | "indeterminate" => Type::Info,
                // Beside a known status it is a detail, such as an HTTP code.
                _ if first.is_some() => continue,
                _ => return Err(format!("ok, fail or unknown as the status, found {status}")),
            };
            let (other, other_kind) = *first.get_or_insert((status, kind));
            if other_kind != kind {
                return Err(format!("one status, found {other} and {status}"));
            }
        }
        Ok(first.map(|(_, kind)| kind))
    }
}

impl Records {
    /// Returns how an operation ended, and why its answer cannot be checked.
    fn outcome(
        &mut self,
        function: Function,
        response: &Response<'_>,
    ) -> Result<(Type, Option<Unchecked>), String> {
        let has_error = response.all(ERROR).any(is_error);
        let timed_out = response.all(TIMEOUT).any(|value| *value == Datum::Bool(true));
        match (timed_out || response.has(UNKNOWN, true)?, response.status()?) {
            (false, _) if self.is_plain_read(function) && response.reports_missing_key() => {
                return Ok((Type::Negative, None));
            }
            (true, _) | (_, Some(Type::Info)) => return Ok((Type::Info, None)),
            (_, Some(Type::Fail)) => {
                return Ok((Type::Fail, has_error.then_some(Unchecked::Error)));
            }
            (_, None) if has_error => return Ok((Type::Info, Some(Unchecked::Error))),
            _ => {}
        }
        let is_conditional = function.is_conditional();
        if response.has(SWAPPED, true)? && response.has(OK, false)? {
            return Err("one outcome, found `swapped` true beside a false `ok` or `success`".into());
        }
        let usage = &mut self.ok_usage;
        usage.true_elsewhere |= !is_conditional && response.has(OK, true)?;
        if response.has(OK, false)? {
            usage.on_conditional |= is_conditional;
            usage.on_fetch |= function.is_fetch();
            usage.on_completed |=
                !is_conditional && (!function.is_fetch() || response.value.is_some());
            match self.dialect.ok_false {
                Some(OkFalse::Failed) => return Ok((Type::Fail, Some(Unchecked::OkFalse))),
                Some(OkFalse::Unknown) => return Ok((Type::Info, Some(Unchecked::OkFalse))),
                _ if is_conditional => return Ok((Type::Negative, None)),
                Some(OkFalse::Missing) if function.is_fetch() => return Ok((Type::Negative, None)),
                Some(OkFalse::Unused) => {}
                Some(OkFalse::Missing) | None => return Ok((Type::Info, Some(Unchecked::OkFalse))),
            }
        }
        let is_negative = function.is_fetch() && response.has(EXISTS, false)?
            || is_conditional && response.value == Some(&Datum::Bool(false));
        Ok((if is_negative { Type::Negative } else { Type::Ok }, None))
    }

    /// Adds the start of a whole operation and, if it has one, its end.
    pub(super) fn add_interval(
        &mut self,
        [position, end_position]: [Position; 2],
        operation: &Datum,
    ) -> Result<(), ParseError> {
        let missing =
            |message: &str| ParseError::at(position, format!("expected {message}: {FORMAT_HINT}"));
        let time = |names| {
            field(operation, names)
                .map_or(Ok(None), timestamp)
                .map_err(|message| ParseError::at(position, message))
        };
        let start_time = time(START)?.ok_or_else(|| missing("a start"))?;
        let end_time = time(END)?;
        let client = self.client_of(position, operation);
        if client.and_then(Datum::as_str) == Some("nemesis") {
            self.add_fault(position, None, Some(start_time));
            if end_time.is_some() {
                self.add_fault(position, None, end_time);
            }
            return Ok(());
        }
        let input = field(operation, &["input"]);
        // A field of the request may be in the input or beside it.
        let request_field =
            |names| input.and_then(|input| field(input, names)).or_else(|| field(operation, names));
        let f = request_field(FUNCTION).ok_or_else(|| missing("an op"))?;
        let f = self.dialect.name_of(f).map_err(|message| ParseError::at(position, message))?;
        let function = Function::from_name(f);
        let f = Arc::<str>::from(f);
        // A record with a single `value` holds there what was read.
        let shared = field(operation, &["value"]);
        let shared = shared.filter(|_| function.is_fetch() || function == Function::Transaction);
        let output = field(operation, &["output"]);
        let value = match output {
            Some(output @ Datum::Map(_)) => field(output, &["value"]).or(shared),
            Some(Datum::Nil) if function.is_fetch() => shared.or(output),
            Some(_) => output,
            None => shared,
        };
        self.check_fields(operation, input, output)
            .map_err(|message| ParseError::at(position, message))?;
        let response = Response { operation, output, value };
        let (kind, unchecked) =
            self.outcome(function, &response).map_err(|message| missing(&message))?;
        response.all(ERROR).for_each(|error| self.count_error(error));
        // Beside the input such a field may be a result, but an error may be a rejection.
        let outer = field(operation, CONDITION).filter(|_| unchecked == Some(Unchecked::Error));
        let condition = input.and_then(|input| field(input, CONDITION)).or(outer);
        if function == Function::Write && condition.is_some_and(|value| *value != Datum::Nil) {
            return err_at!(
                position,
                "the {f} has an expected version or value, and a write is unconditional; record it \
                 as a cas of [expected new] values, with \"ok\": false if it was rejected"
            );
        }
        let is_blank =
            output.is_none_or(is_zero) && value.is_none_or(is_zero) && !response.reports_success();
        let end_time = match (field(operation, END), end_time) {
            // An operation that never returned has the largest time, or one that was never set.
            (Some(Datum::Int(i64::MAX)), _) if is_blank && kind != Type::Fail => None,
            (Some(Datum::Int(-1 | 0)), Some(end_time))
                if end_time < start_time && kind == Type::Fail =>
            {
                Some(start_time)
            }
            (Some(Datum::Int(-1 | 0)), Some(end_time))
                if end_time < start_time && (is_blank || kind == Type::Info) =>
            {
                None
            }
            (Some(to), Some(end_time)) if end_time < start_time => {
                let from = field(operation, START).expect("it has a time");
                return Err(missing(&format!("an end after its start {from}, found {to}")));
            }
            _ => end_time,
        };
        // Go writes every field of an output struct, also those that the operation does not use.
        // Likewise, an update returns a bare zero if the output is a number or a string.
        let may_be_unset = matches!(output, Some(Datum::Map(_))) || !function.is_fetch();
        let zero = value.filter(|value| {
            may_be_unset && is_zero(value) && matches!(value, Datum::Int(_) | Datum::Text(_))
        });
        let has_field = |names| response.all(names).next().is_some();
        let is_unused = !function.is_fetch() && (!function.is_conditional() || has_field(OK));
        if function == Function::Read
            && kind == Type::Ok
            && end_time.is_some()
            && !has_field(EXISTS)
        {
            self.zero = self.zero.take().or_else(|| zero.cloned());
        }
        let value = value.filter(|_| !(is_unused && zero.is_some()));
        let start = Record {
            position,
            process: process_of(client).map_err(|message| ParseError::at(position, message))?,
            slot: Slot::Exclusive(self.records.len()),
            is_session: client.is_some_and(|client| *client != Datum::Nil),
            kind: Type::Invoke,
            function,
            f,
            value: request_field(&["value"]).filter(|_| !function.is_fetch()).cloned(),
            key: request_field(&["key"]).cloned(),
            unchecked: (end_time.is_none()
                && !is_blank
                && value.is_some_and(|value| *value != Datum::Nil))
            .then_some(Unchecked::NoEnd),
            index: None,
            time: Some(start_time),
        };
        let value = value.filter(|_| kind == Type::Ok).cloned();
        let end = Record {
            position: end_position,
            kind,
            value,
            unchecked,
            time: end_time,
            ..start.clone()
        };
        self.push(start)?;
        if end_time.is_some() { self.push(end) } else { Ok(()) }
    }

    /// Records the fields of a whole operation that nothing reads, and refuses one that appears
    /// twice.
    fn check_fields(
        &mut self,
        operation: &Datum,
        input: Option<&Datum>,
        output: Option<&Datum>,
    ) -> Result<(), String> {
        let request = [FUNCTION, &["key", "value"]].concat();
        let response = [UNKNOWN, TIMEOUT, STATUS, OK, ERROR, EXISTS, &["value"]].concat();
        let outer = [START, END, PROCESS, &["input", "output"], &request, &response].concat();
        for (map, known) in [(Some(operation), outer), (input, request), (output, response)] {
            let Some(map @ Datum::Map(fields)) = map else { continue };
            check_duplicate_fields(map, &[&known])?;
            let names = fields.iter().filter_map(|(name, _)| name.as_str());
            self.ignored.extend(names.filter(|name| !is_one_of(name, &known)).map(String::from));
        }
        Ok(())
    }

    /// Finds the clients whose whole operations overlap. Such a name identifies no session: Go
    /// writes `ClientId` 0 where none was set.
    pub(super) fn find_shared_clients(&mut self) {
        let mut spans: BTreeMap<&Process, Vec<_>> = BTreeMap::new();
        for pair in self.records.windows(2) {
            if pair[0].slot == pair[1].slot && matches!(pair[0].slot, Slot::Exclusive(_)) {
                spans.entry(&pair[0].process).or_default().push((pair[0].time, pair[1].time));
            }
        }
        let mut shared = Vec::new();
        for (process, mut spans) in spans {
            spans.sort_unstable();
            self.touching += spans.windows(2).filter(|pair| pair[0].1 >= pair[1].0).count();
            if spans.windows(2).any(|pair| pair[0].1 > pair[1].0) {
                shared.push(process.clone());
            }
        }
        for record in &mut self.records {
            record.is_session &= shared.binary_search(&record.process).is_err();
        }
    }
}
