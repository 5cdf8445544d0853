//! Reads assertions in the JSON format of the Antithesis SDKs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use splitbrain::data;
use splitbrain::internal::what_is_wrong;

use crate::nodes::{Event, MAX_QUOTED};
use crate::operation::present;

/// The file to which a host writes its assertions.
pub(crate) const PATH: &str = "/tmp/sdk.jsonl";
/// The SDKs read the first variable, and programs without one the second.
pub(crate) const ENVIRONMENT: [(&str, &str); 2] =
    [("ANTITHESIS_SDK_LOCAL_OUTPUT", PATH), ("ANTITHESIS_OUTPUT_DIR", "/tmp")];
/// How an SDK announces that file on stdout.
pub(crate) const BANNER: &[u8] = b"Assertion output will be sent to";
/// The key of the first line that an SDK writes to it.
pub(crate) const GREETING: &str = "antithesis_sdk";

const KEY: &str = "antithesis_assert";
const EXAMPLE: &str =
    r#"{"antithesis_assert": {"assert_type": "always", "message": "…", "condition": true}}"#;
/// The number of characters of the details that are kept.
const MAX_DETAILS: usize = 600;

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum AssertType {
    Always,
    Sometimes,
    Reachability,
}

#[derive(Deserialize)]
#[serde(expecting = "an object with `assert_type`, `message` and `condition`")]
struct Line {
    assert_type: AssertType,
    message: String,
    id: Option<Value>,
    #[serde(default, deserialize_with = "present")]
    condition: Option<Box<RawValue>>,
    /// False in a declaration, whose condition means nothing.
    hit: Option<bool>,
    must_hit: Option<bool>,
    location: Option<Location>,
    /// They stay unparsed, because they may have huge numbers or invalid Unicode.
    details: Option<Box<RawValue>>,
}

#[derive(Deserialize)]
struct Location {
    file: Option<String>,
    begin_line: Option<i64>,
}

#[data(Copy, Saved)]
pub(crate) enum Outcome {
    Declared,
    Holds,
    /// A *sometimes* is false.
    NotYet,
    /// An *always* is false.
    False,
    /// An *unreachable* is reached.
    Reached,
}

/// The declaration or the evaluation of an assertion.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Assertion {
    pub(crate) name: String,
    pub(crate) outcome: Outcome,
    /// Whether it has to hold in some run.
    pub(crate) is_required: bool,
    /// The host, or the command of the setup.
    source: String,
    /// The source line.
    location: Option<String>,
    /// In JSON.
    details: Option<String>,
    /// Its type and id, which distinguish it from others with the same message.
    #[serde(default)]
    pub(crate) variant: String,
}

impl Assertion {
    fn new(source: &str, line: Line) -> Result<Assertion, String> {
        let condition = line.condition.as_deref().and_then(truth);
        let is_unreachable =
            matches!(line.assert_type, AssertType::Reachability) && condition == Some(false);
        let is_required = line.must_hit.unwrap_or(!is_unreachable);
        let outcome = match (line.assert_type, condition) {
            _ if line.hit == Some(false) => Outcome::Declared,
            (AssertType::Reachability, _) if !is_required => Outcome::Reached,
            (AssertType::Reachability, _) | (_, Some(true)) => Outcome::Holds,
            (AssertType::Always, Some(false)) => Outcome::False,
            (AssertType::Sometimes, Some(false)) => Outcome::NotYet,
            (_, None) => return Err("expected a `condition` that is true or false".to_string()),
        };
        let location = line.location.and_then(|Location { file, begin_line }| {
            let file = file.filter(|file| !file.is_empty())?;
            let line = begin_line.map(|line| format!(":{line}")).unwrap_or_default();
            Some(format!("{}{line}", file.trim_start_matches("/app/")))
        });
        let details = line.details.filter(|it| it.get() != "{}");
        let kind = match line.assert_type {
            AssertType::Always => "always",
            AssertType::Sometimes => "sometimes",
            AssertType::Reachability => "reachability",
        };
        let id = line.id.filter(|id| *id != line.message).map(|id| format!(", id {id}"));
        Ok(Assertion {
            variant: format!("{kind}{}", id.unwrap_or_default()),
            name: line.message,
            outcome,
            is_required: is_required || outcome == Outcome::NotYet,
            source: source.to_string(),
            location,
            details: details.map(|details| format!("{:.MAX_DETAILS$}", details.get())),
        })
    }

    pub(crate) fn is_violated(&self) -> bool {
        matches!(self.outcome, Outcome::False | Outcome::Reached)
    }

    /// Describes the assertion with its place and its details.
    pub(crate) fn describe(&self) -> String {
        let location = self.location.as_ref().map(|it| format!(" ({it})")).unwrap_or_default();
        let details = self.details.as_ref().map(|it| format!(": {it}")).unwrap_or_default();
        format!("{self:?} in {}{location}{details}", self.source)
    }
}

/// Python's SDK passes on any value as a condition. A text is refused, because it may be "false".
fn truth(condition: &RawValue) -> Option<bool> {
    match serde_json::from_str(condition.get()).ok()? {
        Value::Null => Some(false),
        Value::Bool(value) => Some(value),
        Value::Number(number) => Some(number.as_f64() != Some(0.0)),
        Value::Array(items) => Some(!items.is_empty()),
        Value::Object(fields) => Some(!fields.is_empty()),
        Value::String(text) => text.is_empty().then_some(false),
    }
}

/// Turns the `NaN` and `Infinity` that Python writes into strings, because JSON lacks them.
fn quote_non_finite(mut rest: &[u8]) -> Vec<u8> {
    let (mut json, mut is_in_string) = (Vec::new(), false);
    while let Some(&first) = rest.first() {
        let mut words = [&b"NaN"[..], b"Infinity", b"-Infinity"].into_iter();
        let word = words.find(|word| !is_in_string && rest.starts_with(word));
        let length = word.map_or(if first == b'\\' { rest.len().min(2) } else { 1 }, <[u8]>::len);
        let quote = word.map(|_| b'"');
        json.extend(quote.iter().chain(&rest[..length]).chain(&quote));
        is_in_string ^= first == b'"';
        rest = &rest[length..];
    }
    json
}

impl fmt::Debug for Assertion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let outcome = match self.outcome {
            Outcome::Declared => "is declared",
            Outcome::Holds => "holds",
            Outcome::NotYet => "does not hold yet",
            Outcome::False => "is false",
            Outcome::Reached => "is marked unreachable, but reached",
        };
        write!(f, "`{}` {outcome}", self.name)
    }
}

/// Turns the writes of one process into events.
pub(crate) struct Reader {
    source: String,
    /// The start of a value that a later write completes.
    pending: Vec<u8>,
    /// Like the SDKs, it reports each outcome of an assertion only once.
    seen: BTreeSet<(String, String, Outcome)>,
}

impl Reader {
    pub fn new(source: String) -> Reader {
        Reader { source, pending: Vec::new(), seen: BTreeSet::new() }
    }

    /// A value counts as soon as it is complete, because a kill may come before its newline.
    pub fn read(&mut self, bytes: &[u8]) -> Vec<Event> {
        let input = quote_non_finite(&[&std::mem::take(&mut self.pending), bytes].concat());
        let mut values = serde_json::Deserializer::from_slice(&input).into_iter();
        let mut events = Vec::new();
        loop {
            let rest = input[values.byte_offset()..].trim_ascii_start();
            // The parser reports a number that is cut off as invalid.
            let ends_in_number = matches!(rest, [b'{', .., b'-' | b'+' | b'.' | b'e' | b'E']);
            // Indented JSON arrives line by line.
            let may_continue = !input.ends_with(b"\n") || rest.starts_with(b"{\n");
            let parsed = match values.next() {
                None => return events,
                Some(Ok(object)) => self.parse(object),
                Some(Err(error)) if error.is_eof() && may_continue || ends_in_number => {
                    self.pending = rest.to_vec();
                    return events;
                }
                Some(Err(_)) => Err(format!("expected a line of JSON, such as {EXAMPLE}")),
            };
            match parsed {
                Ok(assertion) => events.extend(assertion.map(Event::Assertion)),
                Err(reason) => {
                    let rest = String::from_utf8_lossy(rest);
                    let (source, line) = (&self.source, rest.lines().next().unwrap_or_default());
                    events.push(Event::Malformed(format!(
                        "{source} wrote the malformed assertion `{line:.MAX_QUOTED$}`: {reason}"
                    )));
                    return events;
                }
            }
        }
    }

    fn parse(
        &mut self,
        mut object: BTreeMap<String, Box<RawValue>>,
    ) -> Result<Option<Assertion>, String> {
        let Some(fields) = object.remove(KEY) else {
            // The SDKs also write their version, guidance and the user's events, each under one key.
            let is_other = object.len() == 1
                && object.values().all(|it| serde_json::from_str::<Line>(it.get()).is_err());
            return if is_other { Ok(None) } else { Err(format!("expected {EXAMPLE}")) };
        };
        let line = serde_json::from_str(fields.get()).map_err(|error| what_is_wrong(&error))?;
        let assertion = Assertion::new(&self.source, line)?;
        let identity = (assertion.name.clone(), assertion.variant.clone(), assertion.outcome);
        Ok(self.seen.insert(identity).then_some(assertion))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_kind_is_read_however_its_line_is_split() {
        for (kind, hit, must_hit, condition, outcome) in [
            ("always", true, true, true, Outcome::Holds),
            ("always", true, false, false, Outcome::False),
            ("always", false, true, false, Outcome::Declared),
            ("sometimes", true, true, false, Outcome::NotYet),
            ("reachability", true, true, true, Outcome::Holds),
            ("reachability", true, false, false, Outcome::Reached),
            ("reachability", true, false, true, Outcome::Reached),
            ("reachability", false, false, false, Outcome::Declared),
        ] {
            let line = json!({KEY: {"assert_type": kind, "message": "é", "hit": hit,
                "must_hit": must_hit, "condition": condition, "details": [-1.5, null]}});
            let text = format!("{{\"antithesis_sdk\": {{}}}}\n{line:#}\n{line}");
            for size in [1, 7, text.len()] {
                let mut reader = Reader::new("web".to_string());
                let events =
                    Vec::from_iter(text.as_bytes().chunks(size).flat_map(|it| reader.read(it)));
                let [Event::Assertion(only)] = &events[..] else { panic!("{line}: {events:?}") };
                assert_eq!((only.outcome, only.is_required), (outcome, must_hit), "{line}");
            }
        }
    }

    #[test]
    fn python_may_pass_any_condition_and_details() {
        for (condition, is_violated) in [("1", false), ("[0]", false), ("0", true), ("null", true)]
        {
            let fields = r#""assert_type": "always", "message": "m", "details": ["\udcff", 1e999, NaN, "\"NaN", -Infinity]"#;
            let line = format!(r#"{{"{KEY}": {{{fields}, "condition": {condition}}}}}"#);
            let events = Reader::new("web".to_string()).read(line.as_bytes());
            assert!(
                matches!(&events[..], [Event::Assertion(it)] if it.is_violated() == is_violated)
            );
        }
    }

    #[test]
    fn a_mistake_is_never_ignored() {
        for line in [
            "ok",
            "[]",
            r#"{"antithesis_assert": {"#,
            r#"{"assert_type": "always", "message": "m", "condition": false}"#,
            r#"{"assert": {"assert_type": "always", "message": "m", "condition": false}}"#,
            r#"{"antithesis_assert": {"assert_type": "never", "message": "m"}}"#,
            r#"{"antithesis_assert": {"assert_type": "always", "message": "m"}}"#,
        ] {
            let events = Reader::new("web".to_string()).read(format!("{line}\n").as_bytes());
            assert!(matches!(events[..], [Event::Malformed(_)]), "{line}: {events:?}");
        }
    }
}
