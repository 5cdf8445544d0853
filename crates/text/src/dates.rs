//! Dates with a time, as loggers print them.

use toml_datetime::{Datetime, Offset};

/// The [`days_before`] 1970, and its first day.
pub const UNIX_EPOCH_DAY: i128 = 719_469;

/// Parses RFC 3339, and the variants of it that Python's, Java's and Go's loggers print. Returns
/// the nanoseconds since 1970. A time without a zone is in UTC.
pub fn date(text: &str) -> Option<i128> {
    let parsed = text.parse().ok().or_else(|| {
        let text = text.replace(',', ".").replace('/', "-");
        text.parse().ok().or_else(|| with_standard_zone(&text)?.parse().ok())
    })?;
    let Datetime { date: Some(date), time: Some(time), offset } = parsed else {
        return None;
    };
    let offset = match offset {
        Some(Offset::Custom { minutes }) => i128::from(minutes),
        Some(Offset::Z) | None => 0,
    };

    let days = days_before(date.year.into(), date.month.into()) + i128::from(date.day);
    let hours = (days - UNIX_EPOCH_DAY) * 24 + i128::from(time.hour);
    let minutes = hours * 60 + i128::from(time.minute) - offset;
    let seconds = minutes * 60 + i128::from(time.second.unwrap_or(0));
    Some(seconds * 1_000_000_000 + i128::from(time.nanosecond.unwrap_or(0)))
}

/// Returns the number of days from March of the year 0 to the start of a month.
pub fn days_before(year: i128, month: i128) -> i128 {
    // Years begin in March here, so that a leap day is the last of its year.
    let (year, month) = if month < 3 { (year - 1, month + 9) } else { (year, month - 3) };
    365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5
}

/// Rewrites a time zone such as `+0100` or `+01`, which may follow a space, as `+01:00`.
fn with_standard_zone(text: &str) -> Option<String> {
    let (local, zone) = text.split_at(text.rfind(['+', '-'])?);
    let (hours, minutes) = zone.split_at_checked(3)?;
    let minutes = if minutes.is_empty() { "00" } else { minutes.trim_start_matches(':') };
    Some(format!("{}{hours}:{minutes}", local.trim_end()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_date_are_equal() {
        for text in [
            "2026-03-01T10:00:00.5Z",
            "2026-03-01T12:00:00.500+02:00",
            "2026-02-28T23:00:00.500-1100",
            "2026-03-01 11:00:00.5 +01",
            "2026-03-01 10:00:00,500",
            "2026/03/01 10:00:00.500000",
            "2026/03/01 11:00:00,5 +0100",
        ] {
            assert_eq!(date(text), Some(1_772_359_200_500_000_000), "{text}");
        }
        for text in ["Mar 1 10:00", "2026/03/01", "10:00:00,5", "2026-03-01 10:00:00+é"] {
            assert_eq!(date(text), None, "{text}");
        }
    }
}
