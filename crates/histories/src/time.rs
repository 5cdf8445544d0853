//! Timestamps as histories write them: integers, decimals, and dates with a time.

use splitbrain_text::{UNIX_EPOCH_DAY, days_before};

use super::datum::Datum;
use super::number::Decimal;

/// The resolution: the number of parts in one unit of the history, or in a second.
const TICKS_PER_UNIT: i128 = 1_000_000_000;
const DAY: i128 = 86_400 * TICKS_PER_UNIT;

/// Parses a timestamp into parts. Returns `None` for nil.
pub(super) fn timestamp(datum: &Datum) -> Result<Option<i128>, String> {
    let parsed = match datum {
        Datum::Nil => return Ok(None),
        Datum::Int(number) => Some(i128::from(*number) * TICKS_PER_UNIT),
        Datum::Number(text) | Datum::Text(text) | Datum::Name(text) => {
            Decimal::parse(text).and_then(|number| number.scaled(9)).or_else(|| date(text))
        }
        Datum::Tagged(_, value) => return timestamp(value),
        _ => None,
    };
    let hint = "expected a number, or a date such as 2026-12-18T10:00:00.125Z, as a time";
    parsed.map(Some).ok_or_else(|| format!("{hint}; found {datum}"))
}

/// A span of parts, in the history's own units.
pub(super) fn format_ticks(ticks: i128) -> String {
    let text = format!("{}.{:09}", ticks / TICKS_PER_UNIT, ticks % TICKS_PER_UNIT);
    text.trim_end_matches('0').trim_end_matches('.').to_string()
}

/// Returns the text of an `#inst` in UTC and without trailing zeros, if it is a date.
pub(super) fn instant(text: &str) -> Option<String> {
    // EDN readers complete a timestamp that ends early.
    const EARLIEST: &str = "0000-01-01T00:00:00Z";
    let timestamp =
        date(text).or_else(|| date(&format!("{text}{}", EARLIEST.get(text.len()..)?)))?;
    let (days, rest) = (timestamp.div_euclid(DAY), timestamp.rem_euclid(DAY));
    let year = (0..=days / 365 + 1).rev().find(|year| days_before(*year, 1) < days)?;
    let month = (1..=12).rev().find(|month| days_before(year, *month) < days)?;
    let day = days - days_before(year, month);
    let minutes = rest / TICKS_PER_UNIT / 60;
    let seconds = format_ticks(100 * TICKS_PER_UNIT + rest % (60 * TICKS_PER_UNIT));
    let hour = minutes / 60;
    let minute = minutes % 60;
    let seconds = &seconds[1..];
    Some(format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{seconds}Z"))
}

/// Parses a date into parts since the year 0, so that Go's zero time is positive too.
fn date(text: &str) -> Option<i128> {
    Some(splitbrain_text::date(text)? + UNIX_EPOCH_DAY * DAY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_are_ordered_across_formats() {
        let text = |text: &str| Datum::Text(text.to_string());
        for ascending in [
            vec![Datum::Int(-1), Datum::Int(0), Datum::Number("0.5".to_string()), text("2")],
            vec![
                text("2023-12-31T23:59:59.999Z"),
                text("2024-01-01T00:00:00Z"),
                text("2024-02-29T12:00:00+02:00"),
                text("2024-02-29T11:00:00Z"),
                text("2024-03-01 00:00:00"),
            ],
        ] {
            let timestamps: Result<Vec<_>, _> = ascending.iter().map(timestamp).collect();
            let timestamps = timestamps.expect("each is a moment");
            assert!(timestamps.windows(2).all(|pair| pair[0] < pair[1]), "{timestamps:?}");
        }
        assert_eq!(timestamp(&Datum::Nil), Ok(None));
        assert!(timestamp(&text("soon")).is_err() && timestamp(&Datum::Bool(true)).is_err());
        assert_eq!(
            [format_ticks(3 * TICKS_PER_UNIT), format_ticks(TICKS_PER_UNIT / 8)],
            ["3", "0.125"]
        );
    }

    #[test]
    fn instants_are_written_in_utc() {
        for (text, expected) in [
            ("2026-01-01T00:00:00.000-00:00", "2026-01-01T00:00:00Z"),
            ("2026-01-01T01:30:05.250+02:00", "2025-12-31T23:30:05.25Z"),
            ("2024-02-29T23:00:10-01:00", "2024-03-01T00:00:10Z"),
            ("2024-02", "2024-02-01T00:00:00Z"),
        ] {
            assert_eq!(instant(text).as_deref(), Some(expected));
        }
        assert_eq!(instant("soon"), None);
    }
}
