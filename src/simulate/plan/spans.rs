//! Serializes the durations in plans as text, such as `150ms` or `1.5s`. A unit is required.

use std::fmt;

use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::protocol::Span;

pub(in crate::simulate) fn serialize<S: Serializer>(
    span: &Span,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_str(span)
}

pub(in crate::simulate) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Span, D::Error> {
    deserializer.deserialize_any(SpanVisitor { expected: EXPECTED, parse })
}

const EXPECTED: &str = "a duration such as \"150ms\", \"1.5s\" or \"20us\"";

fn parse(text: &str) -> Result<Span, String> {
    text.parse().map_err(|why| format!("`{text}` is not a duration: {why}"))
}

/// Parses a string with `parse`, and rejects an integer because it has no unit.
struct SpanVisitor<T> {
    expected: &'static str,
    parse: fn(&str) -> Result<T, String>,
}

impl<T> Visitor<'_> for SpanVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.expected)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        (self.parse)(text).map_err(E::custom)
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<T, E> {
        Err(unitless(number))
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<T, E> {
        Err(unitless(number))
    }
}

fn unitless<E: Error>(number: impl fmt::Display) -> E {
    E::custom(format!(
        "{number} has no unit: write \"{number}ms\", \"{number}s\" or \"{number}us\""
    ))
}

/// Signed microseconds, such as `3ms` or `-1.5s`.
pub(crate) mod signed {
    use super::*;

    pub(crate) fn serialize<S: Serializer>(micros: &i64, serializer: S) -> Result<S::Ok, S::Error> {
        let sign = if *micros < 0 { "-" } else { "" };
        serializer.collect_str(&format_args!("{sign}{}", Span::micros(micros.unsigned_abs())))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i64, D::Error> {
        let expected = "a duration such as \"3ms\" or \"-3ms\"";
        deserializer.deserialize_any(SpanVisitor { expected, parse: parse_signed })
    }

    fn parse_signed(text: &str) -> Result<i64, String> {
        let (sign, span) = text.strip_prefix('-').map_or((1, text), |span| (-1, span));
        let micros = span.parse().ok().and_then(|span: Span| i64::try_from(span.as_micros()).ok());
        micros
            .map(|micros| sign * micros)
            .ok_or_else(|| format!("`{text}` is not a duration: write \"3ms\" or \"-3ms\""))
    }
}

/// The duration of a fault, which may be `forever`.
pub(crate) mod or_forever {
    use super::*;
    use crate::simulate::plan::TimedFault;

    const FOREVER: &str = "forever";

    /// Formats the duration as it is written in a file.
    pub(crate) fn text(span: Span) -> String {
        if span == TimedFault::FOREVER { FOREVER.to_string() } else { span.to_string() }
    }

    pub(crate) fn serialize<S: Serializer>(span: &Span, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&text(*span))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Span, D::Error> {
        deserializer.deserialize_any(SpanVisitor { expected: EXPECTED, parse: parse_or_forever })
    }

    fn parse_or_forever(text: &str) -> Result<Span, String> {
        if text == FOREVER { Ok(TimedFault::FOREVER) } else { parse(text) }
    }
}

/// An optional duration.
pub(crate) mod optional {
    use super::*;

    pub(crate) fn serialize<S: Serializer>(
        span: &Option<Span>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        match span {
            Some(span) => serializer.collect_str(span),
            None => serializer.serialize_none(),
        }
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Span>, D::Error> {
        super::deserialize(deserializer).map(Some)
    }
}

/// A matrix of durations.
pub(crate) mod rows {
    use super::*;

    #[derive(Serialize, Deserialize)]
    struct Cell(#[serde(with = "super")] Span);

    pub(crate) fn serialize<S: Serializer>(
        rows: &[Vec<Span>],
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let cells = |row: &Vec<Span>| row.iter().copied().map(Cell).collect::<Vec<Cell>>();
        serializer.collect_seq(rows.iter().map(cells))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Vec<Vec<Span>>, D::Error> {
        let rows: Vec<Vec<Cell>> = Deserialize::deserialize(deserializer)?;
        Ok(rows.into_iter().map(|row| row.into_iter().map(|Cell(span)| span).collect()).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::time::Units;

    #[test]
    fn a_span_round_trips() {
        for span in [Span::ZERO, 7.us(), 1_002.us(), 150.ms(), 1_500.ms(), 2.s(), 86_400.s()] {
            assert_eq!(span.to_string().parse(), Ok(span));
        }
    }

    #[test]
    fn a_span_has_fractions_and_several_units() {
        for (text, span) in [
            ("1.5m", 90.s()),
            ("1h30m", 5_400.s()),
            ("1d2h", 93_600.s()),
            ("2 days", 172_800.s()),
            ("0.25d", 21_600.s()),
            ("0.001h", 3_600.ms()),
            ("0.000001d", 86_400.us()),
            ("1.0005ms", 1.ms()),
        ] {
            assert_eq!(text.parse(), Ok(span), "{text}");
        }
    }

    #[test]
    fn malformed_spans_are_rejected() {
        for text in [
            "",
            "s",
            "5",
            "-1s",
            "+1s",
            "1,5s",
            "1.s",
            ".5s",
            "0.5us",
            "99999999999999999999s",
            "18446744073709551615s",
        ] {
            assert!(text.parse::<Span>().is_err(), "{text}");
        }
    }
}
