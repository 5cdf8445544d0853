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
    deserializer.deserialize_any(SpanVisitor)
}

struct SpanVisitor;

impl Visitor<'_> for SpanVisitor {
    type Value = Span;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a duration such as \"150ms\", \"1.5s\" or \"20us\"")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Span, E> {
        parse(text).ok_or_else(|| {
            E::custom(format!("`{text}` is not a duration: write \"150ms\" or \"1.5s\", with one of the units us, ms, s, m, h and d"))
        })
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Span, E> {
        Err(unitless(number))
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Span, E> {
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
        deserializer.deserialize_any(SignedVisitor)
    }

    struct SignedVisitor;

    impl Visitor<'_> for SignedVisitor {
        type Value = i64;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a duration such as \"3ms\" or \"-3ms\"")
        }

        fn visit_str<E: Error>(self, text: &str) -> Result<i64, E> {
            let (sign, span) = text.strip_prefix('-').map_or((1, text), |span| (-1, span));
            let micros = parse(span).and_then(|span| i64::try_from(span.as_micros()).ok());
            micros.map(|micros| sign * micros).ok_or_else(|| {
                E::custom(format!("`{text}` is not a duration: write \"3ms\" or \"-3ms\""))
            })
        }

        fn visit_u64<E: Error>(self, number: u64) -> Result<i64, E> {
            Err(unitless(number))
        }

        fn visit_i64<E: Error>(self, number: i64) -> Result<i64, E> {
            Err(unitless(number))
        }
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
        deserializer.deserialize_any(OrForever)
    }

    struct OrForever;

    impl Visitor<'_> for OrForever {
        type Value = Span;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            SpanVisitor.expecting(f)
        }

        fn visit_str<E: Error>(self, text: &str) -> Result<Span, E> {
            if text == FOREVER { Ok(TimedFault::FOREVER) } else { SpanVisitor.visit_str(text) }
        }

        fn visit_u64<E: Error>(self, number: u64) -> Result<Span, E> {
            Err(unitless(number))
        }

        fn visit_i64<E: Error>(self, number: i64) -> Result<Span, E> {
            Err(unitless(number))
        }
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

/// Parses a duration as [`Span`] prints it, or in minutes, hours or days. Returns `None` if it is
/// malformed or overflows.
fn parse(text: &str) -> Option<Span> {
    let digits = text.find(|ch: char| ch.is_ascii_alphabetic())?;
    let (number, unit) = text.split_at(digits);
    let (unit, decimals) = match unit {
        "s" => (1_000_000, 6),
        "ms" => (1_000, 3),
        "us" => (1, 0),
        "m" => (60_000_000, 6),
        "h" => (3_600_000_000, 6),
        "d" => (86_400_000_000, 6),
        _ => return None,
    };
    let (whole, rest) = match number.split_once('.') {
        Some((whole, rest)) if !rest.is_empty() => (whole, rest),
        Some(_) => return None,
        None => (number, ""),
    };
    let is_digits = |text: &str| text.bytes().all(|ch| ch.is_ascii_digit());
    if whole.is_empty() || rest.len() > decimals || !is_digits(whole) || !is_digits(rest) {
        return None;
    }
    let whole: u64 = whole.parse().ok()?;
    let rest: u64 = format!("{rest:0<decimals$}0").parse().ok()?;
    let rest = rest / 10 * (unit / 10_u64.pow(decimals as u32));
    Some(Span::micros(whole.checked_mul(unit)?.checked_add(rest)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::time::Units;

    #[test]
    fn a_span_round_trips() {
        for span in [Span::ZERO, 7.us(), 1_002.us(), 150.ms(), 1_500.ms(), 2.s(), 86_400.s()] {
            assert_eq!(parse(&span.to_string()), Some(span));
        }
        for (text, seconds) in [("2m", 120), ("1.5m", 90), ("1h", 3_600), ("0.25d", 21_600)] {
            assert_eq!(parse(text), Some(Span::micros(seconds * 1_000_000)), "{text}");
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
            "1.0005ms",
            "0.5us",
            "1y",
            "1 s",
            "1h30m",
            "99999999999999999999s",
            "18446744073709551615s",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
