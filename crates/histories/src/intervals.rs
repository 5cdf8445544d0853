//! Operations written as one record each, with a start and an end, as programs that use Porcupine
//! keep them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::datum::Datum;
use super::function::{Function, field, is_one_of, spelled_once};
use super::go::is_zero;
use super::record::{
    Lane, OkFalse, PROCESS, Process, Record, Records, Type, Unchecked, is_error, is_missing_key,
    process_of,
};
use super::time::moment;
use super::{Misread, Place};

const BEGUN: &[&str] = &["call", "start", "begin", "invoke"];
const ENDED: &[&str] = &["return", "end", "finish", "complete"];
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

const SHAPE: &str = "an operation with its start and its end needs an op and both times";

/// Returns whether a record is a whole operation: it has a start and no type.
pub(super) fn is_interval(event: &Datum) -> bool {
    field(event, &["type"]).is_none() && field(event, BEGUN).is_some()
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
        let values = maps.flat_map(move |map| names.iter().filter_map(move |it| field(map, &[it])));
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
        let is_error_status = |it: &Datum| it.word().is_some_and(|it| is_one_of(it, &["error"]));
        self.all(ERROR).any(is_missing_key)
            && self.value.is_none_or(is_zero)
            && self.has(EXISTS, true) == Ok(false)
            && (self.status() != Ok(Some(Type::Info)) || self.all(STATUS).any(is_error_status))
    }

    fn status(&self) -> Result<Option<Type>, String> {
        let mut first = None;
        for status in self.all(STATUS) {
            let kind = match status.word().unwrap_or_default().to_ascii_lowercase().as_str() {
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
            usage.on_fetch |= function.fetches();
            usage.on_completed |=
                !is_conditional && (!function.fetches() || response.value.is_some());
            match self.dialect.ok_false {
                Some(OkFalse::Failed) => return Ok((Type::Fail, Some(Unchecked::OkFalse))),
                Some(OkFalse::Unknown) => return Ok((Type::Info, Some(Unchecked::OkFalse))),
                _ if is_conditional => return Ok((Type::Negative, None)),
                Some(OkFalse::Missing) if function.fetches() => return Ok((Type::Negative, None)),
                Some(OkFalse::Unused) => {}
                Some(OkFalse::Missing) | None => return Ok((Type::Info, Some(Unchecked::OkFalse))),
            }
        }
        let is_negative = function.fetches() && response.has(EXISTS, false)?
            || is_conditional && response.value == Some(&Datum::Bool(false));
        Ok((if is_negative { Type::Negative } else { Type::Ok }, None))
    }

    /// Adds the start of a whole operation and, if it has one, its end.
    pub(super) fn add_interval(
        &mut self,
        [place, end_place]: [Place; 2],
        operation: &Datum,
    ) -> Result<(), Misread> {
        let missing = |what: &str| Misread::at(place, format!("expected {what}: {SHAPE}"));
        let time = |names| {
            field(operation, names)
                .map_or(Ok(None), moment)
                .map_err(|what| Misread::at(place, what))
        };
        let (begun, ended) = (time(BEGUN)?.ok_or_else(|| missing("a start"))?, time(ENDED)?);
        let client = self.client_of(place, operation);
        if client.and_then(Datum::word) == Some("nemesis") {
            self.add_fault(place, None, Some(begun));
            if ended.is_some() {
                self.add_fault(place, None, ended);
            }
            return Ok(());
        }
        let input = field(operation, &["input"]);
        // A field of the request may be in the input or beside it.
        let asked =
            |names| input.and_then(|it| field(it, names)).or_else(|| field(operation, names));
        let f = asked(FUNCTION).ok_or_else(|| missing("an op"))?;
        let f = self.dialect.name_of(f).map_err(|what| Misread::at(place, what))?;
        let (function, f) = (Function::of(f), Arc::<str>::from(f));
        // A record with a single `value` holds there what was read.
        let shared = field(operation, &["value"]);
        let shared = shared.filter(|_| function.fetches() || function == Function::Transaction);
        let output = field(operation, &["output"]);
        let value = match output {
            Some(output @ Datum::Map(_)) => field(output, &["value"]).or(shared),
            Some(Datum::Nil) if function.fetches() => shared.or(output),
            Some(_) => output,
            None => shared,
        };
        self.check_fields(operation, input, output).map_err(|what| Misread::at(place, what))?;
        let response = Response { operation, output, value };
        let (kind, unchecked) = self.outcome(function, &response).map_err(|what| missing(&what))?;
        response.all(ERROR).for_each(|error| self.count_error(error));
        // Beside the input such a field may be a result, but an error may be a rejection.
        let beside = field(operation, CONDITION).filter(|_| unchecked == Some(Unchecked::Error));
        let condition = input.and_then(|it| field(it, CONDITION)).or(beside);
        if function == Function::Write && condition.is_some_and(|it| *it != Datum::Nil) {
            let what = format!(
                "the {f} has an expected version or value, and a write is unconditional; record it \
                 as a cas of [expected new] values, with \"ok\": false if it was rejected"
            );
            return Err(Misread::at(place, what));
        }
        let is_blank =
            output.is_none_or(is_zero) && value.is_none_or(is_zero) && !response.reports_success();
        let ended = match (field(operation, ENDED), ended) {
            // An operation that never returned has the largest time, or one that was never set.
            (Some(Datum::Int(i64::MAX)), _) if is_blank && kind != Type::Fail => None,
            (Some(Datum::Int(-1 | 0)), Some(ended)) if ended < begun && kind == Type::Fail => {
                Some(begun)
            }
            (Some(Datum::Int(-1 | 0)), Some(ended))
                if ended < begun && (is_blank || kind == Type::Info) =>
            {
                None
            }
            (Some(to), Some(ended)) if ended < begun => {
                let from = field(operation, BEGUN).expect("it has a time");
                return Err(missing(&format!("an end after its start {from}, found {to}")));
            }
            _ => ended,
        };
        // Go writes every field of an output struct, also those that the operation does not use.
        // Likewise, an update returns a bare zero if the output is a number or a string.
        let may_be_unset = matches!(output, Some(Datum::Map(_))) || !function.fetches();
        let zero = value.filter(|it| {
            may_be_unset && is_zero(it) && matches!(it, Datum::Int(_) | Datum::Text(_))
        });
        let says = |names| response.all(names).next().is_some();
        let is_unused = !function.fetches() && (!function.is_conditional() || says(OK));
        if function == Function::Read && kind == Type::Ok && ended.is_some() && !says(EXISTS) {
            self.zero = self.zero.take().or_else(|| zero.cloned());
        }
        let value = value.filter(|_| !(is_unused && zero.is_some()));
        let start = Record {
            place,
            process: process_of(client).map_err(|what| Misread::at(place, what))?,
            lane: Lane::Own(self.records.len()),
            is_session: client.is_some_and(|client| *client != Datum::Nil),
            kind: Type::Invoke,
            function,
            f,
            value: asked(&["value"]).filter(|_| !function.fetches()).cloned(),
            key: asked(&["key"]).cloned(),
            unchecked: (ended.is_none()
                && !is_blank
                && value.is_some_and(|value| *value != Datum::Nil))
            .then_some(Unchecked::NoEnd),
            index: None,
            time: Some(begun),
        };
        let value = value.filter(|_| kind == Type::Ok).cloned();
        let end = Record { place: end_place, kind, value, unchecked, time: ended, ..start.clone() };
        self.push(start)?;
        if ended.is_some() { self.push(end) } else { Ok(()) }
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
        let outer = [BEGUN, ENDED, PROCESS, &["input", "output"], &request, &response].concat();
        for (map, known) in [(Some(operation), outer), (input, request), (output, response)] {
            let Some(map @ Datum::Map(fields)) = map else { continue };
            spelled_once(map, &[&known])?;
            let names = fields.iter().filter_map(|(name, _)| name.word());
            self.ignored.extend(names.filter(|name| !is_one_of(name, &known)).map(String::from));
        }
        Ok(())
    }

    /// Finds the clients whose whole operations overlap. Such a name identifies no session: Go
    /// writes `ClientId` 0 where none was set.
    pub(super) fn find_shared_clients(&mut self) {
        let mut spans: BTreeMap<&Process, Vec<_>> = BTreeMap::new();
        for two in self.records.windows(2) {
            if two[0].lane == two[1].lane && matches!(two[0].lane, Lane::Own(_)) {
                spans.entry(&two[0].process).or_default().push((two[0].time, two[1].time));
            }
        }
        let mut shared = Vec::new();
        for (process, mut spans) in spans {
            spans.sort_unstable();
            self.touching += spans.windows(2).filter(|two| two[0].1 >= two[1].0).count();
            if spans.windows(2).any(|two| two[0].1 > two[1].0) {
                shared.push(process.clone());
            }
        }
        for record in &mut self.records {
            record.is_session &= shared.binary_search(&record.process).is_err();
        }
    }
}
