//! Durations of virtual time, and timer delays.
//!
//! Exploration ignores delays: a pending timer may fire at any moment. Simulation samples from
//! them. They are stored in the node, so that code which has a node can also schedule its timers.

use std::fmt;
use std::ops::{Add, Div, Mul, Range};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::protocol::node::try_user_code;
use crate::util::errors::ParseError;

/// A duration of virtual time, in whole microseconds. [`Units`] lets you write `150.ms()`.
#[doc(alias = "Duration")]
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Span(u64);

impl Span {
    /// The zero duration.
    pub const ZERO: Span = Span(0);

    /// Creates a span from microseconds.
    pub const fn micros(micros: u64) -> Span {
        Span(micros)
    }

    /// Creates a span from milliseconds.
    pub const fn millis(millis: u64) -> Span {
        Span(millis * 1_000)
    }

    /// Creates a span from seconds.
    pub const fn seconds(seconds: u64) -> Span {
        Span(seconds * 1_000_000)
    }

    /// Returns the span in microseconds.
    pub const fn as_micros(self) -> u64 {
        self.0
    }

    /// Returns `self - other`, or zero if `other` is longer.
    pub const fn saturating_sub(self, other: Span) -> Span {
        Span(self.0.saturating_sub(other.0))
    }
}

impl Add for Span {
    type Output = Span;
    fn add(self, other: Span) -> Span {
        Span(self.0.saturating_add(other.0))
    }
}

impl Div<u64> for Span {
    type Output = Span;
    fn div(self, parts: u64) -> Span {
        Span(self.0 / parts)
    }
}

impl Mul<u64> for Span {
    type Output = Span;
    fn mul(self, times: u64) -> Span {
        Span(self.0.saturating_mul(times))
    }
}

/// Formats exactly, in the largest suitable unit: `2s`, `1.5s`, `150ms`, `7us`.
impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (unit, digits, name) = match self.0 {
            1_000_000.. => (1_000_000, 6, "s"),
            1_000.. => (1_000, 3, "ms"),
            _ => (1, 0, "us"),
        };
        write!(f, "{}", self.0 / unit)?;
        let rest = format!("{:0digits$}", self.0 % unit);
        match rest.trim_end_matches('0') {
            "" => write!(f, "{name}"),
            rest => write!(f, ".{rest}{name}"),
        }
    }
}

/// Parses a duration as flags and files spell it: `150ms`, `1.5s`, `1h30m` or `2 days`. Fractions of
/// a microsecond are dropped.
impl FromStr for Span {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Span, ParseError> {
        const HOW: &str = "write a number and a unit (us, ms, s, m, h or d), such as 150ms or 1.5s";

        // humantime panics if the nanoseconds carry into the largest number of seconds.
        let parse = |text: &str| try_user_code(|| humantime::parse_duration(text)).ok()?.ok();
        // humantime refuses a fraction of an hour or a day that is not a whole number of seconds.
        let scaled = |unit: char, seconds: u32| {
            let number = text.strip_suffix(unit).filter(|it| !it.contains(char::is_alphabetic))?;
            parse(&format!("{number}s"))?.checked_mul(seconds)
        };
        let time = scaled('h', 3_600)
            .or_else(|| scaled('d', 86_400))
            .or_else(|| parse(text))
            .ok_or_else(|| ParseError(HOW.to_string()))?;
        match u64::try_from(time.as_micros()) {
            Ok(0) if !time.is_zero() => Err(ParseError("it is shorter than a microsecond".into())),
            Ok(micros) => Ok(Span(micros)),
            Err(_) => Err(ParseError("it is too long".into())),
        }
    }
}

/// Creates a [`Span`] from a `u64`: `150.ms()`, `2.s()`, `u64::from(round).s()`.
pub trait Units {
    /// Returns `self` microseconds.
    fn us(self) -> Span;
    /// Returns `self` milliseconds.
    fn ms(self) -> Span;
    /// Returns `self` seconds.
    fn s(self) -> Span;
}

impl Units for u64 {
    fn us(self) -> Span {
        Span::micros(self)
    }
    fn ms(self) -> Span {
        Span::millis(self)
    }
    fn s(self) -> Span {
        Span::seconds(self)
    }
}

/// The delay of a timer: a range from which simulation samples uniformly. It converts from a
/// [`Span`] or a range of spans.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Delay {
    /// The minimum delay.
    pub least: Span,
    /// The maximum delay; at least `least`.
    pub most: Span,
}

impl Delay {
    /// Any delay. Exploration stores this unless a check needs the real delays.
    pub const ANY: Delay = Delay { least: Span::ZERO, most: Span::micros(u64::MAX) };
}

impl From<Span> for Delay {
    fn from(span: Span) -> Delay {
        Delay { least: span, most: span }
    }
}

impl From<Range<Span>> for Delay {
    fn from(range: Range<Span>) -> Delay {
        Delay { least: range.start, most: range.end.max(range.start) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn span_prints_exactly_in_the_largest_unit() {
        for (span, text) in [
            (2.s(), "2s"),
            (150.ms(), "150ms"),
            (7.us(), "7us"),
            (1_500.ms(), "1.5s"),
            (Span::ZERO, "0us"),
            (1_002.us(), "1.002ms"),
        ] {
            assert_eq!(span.to_string(), text);
        }
    }

    #[test]
    fn an_overflowing_span_is_an_error() {
        assert!(format!("{}s 1000000000ns", u64::MAX).parse::<Span>().is_err());
    }

    #[test]
    fn reversed_delay_range_uses_its_start() {
        let delay = Delay::from(300.ms()..150.ms());
        assert_eq!((delay.least, delay.most), (300.ms(), 300.ms()));
    }
}
