//! Parsers for flag values.

use std::time::Duration;

use splitbrain::Span;
use splitbrain::explore::Fingerprint;
use splitbrain::simulate::{Preset, RunId};

/// Parses a run: `17`, `17.2` for a paced run, or `19.t2` for a tail run.
pub(crate) fn run(text: &str) -> Result<u64, String> {
    Ok(text.parse::<RunId>()?.number())
}

/// Formats a run as [`run`] parses it.
pub(crate) fn run_argument(number: u64) -> String {
    match RunId::of(number) {
        RunId::Paced(run, index) => format!("{run}.{index}"),
        RunId::Tail(run, index) => format!("{run}.t{index}"),
        _ => number.to_string(),
    }
}

/// Parses a positive duration, spelled as a [`Span`]. A bare number means seconds.
pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    let unit = if text.parse::<f64>().is_ok() { "s" } else { "" };
    match format!("{text}{unit}").parse()? {
        Span::ZERO => Err("it must be longer than zero".into()),
        span => Ok(Duration::from_micros(span.as_micros())),
    }
}

/// Returns a warning if `text` is a duration with the unit `M`, which is easily meant as minutes.
pub(crate) fn month_warning(text: &str) -> Option<String> {
    (text.contains('M') && text.parse::<Span>().is_ok()).then(|| {
        format!(
            "warning: the `M` in `{text}` means months; write `{}` for minutes",
            text.replace('M', "m")
        )
    })
}

/// Parses a positive size: `512M`, `1.5G`. A bare number means bytes, and K is 1,024.
pub(crate) fn bytes(text: &str) -> Result<u64, String> {
    match parse_size::Config::new().with_binary().parse_size(text) {
        Ok(0) | Err(_) => Err("write a positive number and a unit, such as 512M or 1.5G".into()),
        Ok(bytes) => Ok(bytes),
    }
}

/// Parses a seed: `7`, `1_000` or `0xDEADBEEF`.
pub(crate) fn seed(text: &str) -> Result<u64, String> {
    let digits = text.replace('_', "").to_lowercase();
    let seed = match digits.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16),
        None => digits.parse(),
    };
    seed.map_err(|_| "write a whole number of up to 64 bits, such as 7 or 0xDEADBEEF".to_string())
}

/// Parses the width of a fingerprint: `64` or `128`.
pub(crate) fn fingerprint(text: &str) -> Result<Fingerprint, String> {
    let bits = text.parse().map_err(|_| "write 64 or 128".to_string())?;
    Fingerprint::of(bits).map_err(|error| format!("{error}; write 64 or 128"))
}

/// Parses the name of a fault plan preset.
pub(crate) fn preset(text: &str) -> Result<Preset, String> {
    Ok(text.parse()?)
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin_case;

    use super::*;

    #[test]
    fn spans_have_a_unit_or_count_seconds() {
        for (text, millis) in [("500ms", 500), ("1.5s", 1_500), ("1d", 86_400_000), ("7", 7_000)] {
            assert_eq!(duration(text), Ok(Duration::from_millis(millis)), "{text}");
        }
        for text in ["", "s", "0", "0s", "-1s", "1h30", "1ns", "99999999999999d"] {
            pin_case(text, &duration(text).unwrap_err());
        }
    }

    #[test]
    fn fingerprints_have_one_of_two_widths() {
        assert_eq!(fingerprint("64"), Ok(Fingerprint::BITS_64));
        assert_eq!(fingerprint("128"), Ok(Fingerprint::BITS_128));
        for text in ["", "63", "0", "256", "-64", "64 bits"] {
            pin_case(text, &fingerprint(text).unwrap_err());
        }
    }

    #[test]
    fn sizes_have_a_unit_or_count_bytes() {
        for (text, expected) in [
            ("8G", 8 << 30),
            ("512MiB", 512 << 20),
            ("1k", 1024),
            ("9", 9),
            ("1.5G", 1_536 << 20),
            ("2GB", 2 << 30),
            ("1T", 1 << 40),
            ("7B", 7),
        ] {
            assert_eq!(bytes(text), Ok(expected), "{text}");
        }
        for text in ["", "G", "0G", "8X", "-1G", "1,5G", "99999999999T"] {
            assert!(bytes(text).is_err(), "{text}");
        }
    }
}
