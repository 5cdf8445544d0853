//! Reads JSON values and their positions, from a stream of values or from one array.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;

use serde::de::{self, DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Deserializer, Value};
use splitbrain_text::{head, is_blank, json_advice};

use super::datum::Datum;
use super::edn::unclosed;
use super::number::number;
use super::{MAX_DEPTH, MAX_EVENT_BYTES, POLL_INTERVAL, ParseError, Poll, Position};

/// Whether the first value is an object of JSON: its first key is in quotation marks.
pub(super) fn detect(text: &str) -> bool {
    let text = text.trim_start_matches(is_blank);
    let first = text.strip_prefix('[').unwrap_or(text).trim_start();
    match first.strip_prefix('{') {
        Some(rest) => rest.trim_start().starts_with(['"', '}']),
        None => text.starts_with('"'),
    }
}

/// Calls `visit` with each value.
pub(super) fn for_each(
    text: &str,
    poll: Poll<'_>,
    visit: &mut dyn FnMut(Position, Datum) -> Result<(), ParseError>,
) -> Result<(), ParseError> {
    let mut rest = text;
    let mut position = Position { line: 1, column: 1 };
    let content = text.trim_start_matches(is_blank);
    let is_array = content.starts_with('[');
    if is_array {
        skip(&mut rest, &mut position, text.len() - content.len() + 1);
    }
    loop {
        let blank = |ch: char| is_blank(ch) || ch == ',';
        let blanks = rest.len() - rest.trim_start_matches(blank).len();
        skip(&mut rest, &mut position, blanks);
        if is_array && rest.starts_with(']') {
            skip(&mut rest, &mut position, 1);
            return match rest.trim_start() {
                "" => Ok(()),
                _ => {
                    err_at!(position, "expected nothing after the array of all events")
                }
            };
        }
        if is_array && rest.is_empty() {
            return err_at!(position, "the array has no `]` at its end; is the file cut off?");
        }
        if rest.is_empty() {
            return Ok(());
        }
        let (datum, length) = parse_first(rest, position, poll)?;
        visit(position, datum)?;
        skip(&mut rest, &mut position, length);
    }
}

/// Parses the value with which `text` starts at `position`, and returns it with its length.
fn parse_first(
    text: &str,
    position: Position,
    poll: Poll<'_>,
) -> Result<(Datum, usize), ParseError> {
    let window = head(text, MAX_EVENT_BYTES);
    let mut parser = Deserializer::from_str(window);
    let visitor = ParsedVisitor { poll, values: Cell::new(0), stop: Cell::new(None) };
    let error = match visitor.deserialize(&mut parser) {
        Ok(Parsed { datum, has_double }) => {
            let length = parser.into_iter::<IgnoredAny>().byte_offset();
            if !has_double {
                return Ok((datum, length));
            }
            drop(datum);
            return Ok((parse_exact(&text[..length]).expect("it was just read"), length));
        }
        Err(error) => error,
    };

    if let Some(stop) = visitor.stop.take() {
        return Err(stop);
    }
    if error.is_eof() && window.len() < text.len() {
        return Err(ParseError::too_large(position));
    }
    if error.is_eof() {
        let end = match text.as_bytes()[0] {
            b'[' => ']',
            b'"' => '"',
            _ => '}',
        };
        return Err(unclosed(position, end));
    }

    let position = Position {
        line: position.line + error.line() - 1,
        column: match error.line() {
            1 => position.column + error.column() - 1,
            _ => error.column(),
        },
    };
    // Strip serde_json's position, which is relative to the remaining text.
    let message = error.to_string();
    let message = message.split(" at line ").next().unwrap_or_default();
    // serde_json refuses an array or an object at `MAX_DEPTH`, even an empty one.
    if message == "recursion limit exceeded" {
        return err_at!(
            position,
            "it reaches the limit of {MAX_DEPTH} levels of nesting; is this a history?"
        );
    }
    let message = json_advice(text, error.line(), error.column()).unwrap_or(message);
    err_at!(position, "expected events as JSON objects: {message}")
}

/// A JSON value in which no object repeats a key with another value.
struct Parsed {
    datum: Datum,
    /// Whether a number in it was read as a double, and so may be rounded.
    has_double: bool,
}

impl Parsed {
    fn exact<E>(datum: Datum) -> Result<Parsed, E> {
        Ok(Parsed { datum, has_double: false })
    }
}

/// Parses one event.
struct ParsedVisitor<'a> {
    poll: Poll<'a>,
    /// The number of values that have been read.
    values: Cell<usize>,
    /// The error of `poll`, which serde's cannot carry.
    stop: Cell<Option<ParseError>>,
}

impl<'de> DeserializeSeed<'de> for &ParsedVisitor<'_> {
    type Value = Parsed;

    fn deserialize<D: de::Deserializer<'de>>(self, parser: D) -> Result<Parsed, D::Error> {
        self.values.set(self.values.get() + 1);
        if self.values.get().is_multiple_of(POLL_INTERVAL)
            && let Err(stop) = (self.poll)()
        {
            self.stop.set(Some(stop));
            return Err(de::Error::custom("stopped"));
        }
        parser.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &ParsedVisitor<'_> {
    type Value = Parsed;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Parsed, E> {
        Parsed::exact(Datum::Nil)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Parsed, E> {
        Parsed::exact(Datum::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Parsed, E> {
        Parsed::exact(Datum::Int(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Parsed, E> {
        Parsed::exact(Value::from(value).into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Parsed, E> {
        Ok(Parsed { datum: Value::from(value).into(), has_double: true })
    }

    fn visit_str<E>(self, value: &str) -> Result<Parsed, E> {
        Parsed::exact(Datum::Text(value.to_string()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Parsed, A::Error> {
        let mut items = Vec::new();
        let mut has_double = false;
        while let Some(item) = access.next_element_seed(self)? {
            has_double |= item.has_double;
            items.push(item.datum);
        }
        Ok(Parsed { datum: Datum::List(items), has_double })
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Parsed, A::Error> {
        let mut fields = Vec::new();
        let mut has_double = false;
        while let Some(key) = access.next_key()? {
            let value = access.next_value_seed(self)?;
            has_double |= value.has_double;
            fields.push((Datum::Text(key), value.datum));
        }
        fields.sort();
        fields.dedup();
        match fields.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            Some(pair) => Err(de::Error::custom(format_args!(
                "the key {} appears twice, with different values; keep one",
                pair[0].0
            ))),
            None => Ok(Parsed { datum: Datum::Map(fields), has_double }),
        }
    }
}

/// Parses a value without rounding, so that distinct 128-bit IDs stay distinct.
fn parse_exact(text: &str) -> serde_json::Result<Datum> {
    if text.starts_with('[') {
        let items = serde_json::from_str::<Vec<&RawValue>>(text)?.into_iter();
        return items
            .map(|item| parse_exact(item.get()))
            .collect::<Result<_, _>>()
            .map(Datum::List);
    }
    if text.starts_with('{') {
        let fields = serde_json::from_str::<BTreeMap<String, &RawValue>>(text)?.into_iter();
        let fields = fields.map(|(key, value)| Ok((Datum::Text(key), parse_exact(value.get())?)));
        return fields.collect::<Result<_, _>>().map(Datum::map);
    }
    let value: Value = serde_json::from_str(text)?;
    Ok(if value.is_number() { number(text) } else { value.into() })
}

/// Advances by `bytes` bytes.
fn skip(rest: &mut &str, position: &mut Position, bytes: usize) {
    let (skipped, remaining) = rest.split_at(bytes);
    *rest = remaining;
    match skipped.rsplit_once('\n') {
        Some((before, last)) => {
            position.line += before.matches('\n').count() + 1;
            position.column = last.chars().count() + 1;
        }
        None => position.column += skipped.chars().count(),
    }
}
