//! Splits a file into its JSON records, and reads their times.

use serde_json::Value as Json;
use serde_json::value::RawValue;
use splitbrain_text::{date, hides_json, is_blank, json_advice, without_colours};

/// Nanoseconds in a second.
const NANOS: i128 = 1_000_000_000;

/// The text of one record.
pub(super) struct LogRecord<'a> {
    pub(super) text: &'a str,
    /// The index of its first byte in the file.
    pub(super) offset: u64,
    /// The line on which it starts, from 1.
    pub(super) line: u32,
    /// The time that a container runtime printed before it.
    pub(super) time: Option<LogTime>,
    /// Whether the file ends without a line break after it.
    pub(super) is_unterminated: bool,
}

impl LogRecord<'_> {
    /// Estimates the bytes of memory that checking the record takes. A string counts like JSON,
    /// because it may hold JSON or `Debug` output.
    pub(super) fn parsed_size(&self) -> u64 {
        /// The parsed line, and the forms of it that the search compares.
        const COPIES: u64 = 3;
        let size = |byte| match byte {
            // A node of a B-tree has room for eleven entries.
            b'{' | b'(' => 640,
            // A list has room for four values.
            b'[' => 4 * size_of::<Json>() as u64,
            b',' | b':' => size_of::<Json>() as u64,
            _ => 1,
        };
        COPIES * self.text.bytes().map(size).sum::<u64>()
    }
}

/// Returns whether a file that starts with `text` has one record on each line.
pub(super) fn is_json_lines(text: &str) -> bool {
    let first = text.trim_start_matches(is_blank).lines().next().unwrap_or_default().trim_end();
    let opens_array = first.strip_prefix('[').map(str::trim_start);
    first != "{" && !opens_array.is_some_and(|rest| rest.is_empty() || rest.starts_with('{'))
}

/// Returns the items of a JSON array, or a sequence of pretty-printed objects.
pub(super) fn items(file: &str) -> Result<impl Iterator<Item = LogRecord<'_>>, String> {
    // The parser counts the lines, so it must see the leading ones.
    let text = file.trim_start_matches(|ch: char| is_blank(ch) && !ch.is_ascii());
    let items: Result<Vec<&RawValue>, _> = if text.trim_start().starts_with('[') {
        serde_json::from_str(text)
    } else {
        serde_json::Deserializer::from_str(text).into_iter().collect()
    };
    let items =
        items.map_err(|error| format!("line {}: {}", error.line(), syntax_error(text, &error)))?;
    let mut line = 1;
    let mut counted = 0;
    Ok(items.into_iter().map(move |item| {
        let text = item.get();
        let start = item.get().as_ptr().addr() - file.as_ptr().addr();
        line += file[counted..start].matches('\n').count() as u32;
        counted = start;
        LogRecord { text, offset: start as u64, line, time: None, is_unterminated: false }
    }))
}

/// Describes a syntax error in `text`, without its line.
pub(super) fn syntax_error(text: &str, error: &serde_json::Error) -> String {
    let message = error.to_string();
    let message = message.split(" at line ").next().unwrap_or_default();
    let message = json_advice(text, error.line(), error.column()).unwrap_or(message);
    format!("it is not JSON ({message}, at column {})", error.column())
}

/// Returns the record on a line, if it has one. `raw` starts at `offset`, and includes the line
/// break `end`.
pub(super) fn parse_line(raw: &str, line: u32, offset: u64, end: char) -> Option<LogRecord<'_>> {
    let (text, time) = without_prefix(raw.trim_matches(is_blank));
    let offset = offset + (text.as_ptr().addr() - raw.as_ptr().addr()) as u64;
    let is_unterminated = !raw.ends_with(end);
    (!text.is_empty()).then_some(LogRecord { text, offset, line, time, is_unterminated })
}

/// Removes what `docker compose logs`, `docker logs -t` and `kubectl logs --prefix` print before a
/// line.
fn without_prefix(line: &str) -> (&str, Option<LogTime>) {
    let (prefix, rest) = line.split_at(line.find('{').unwrap_or(line.len()));
    let prefix = without_colours(prefix);
    // A prefix has at most three words.
    let words: Vec<&str> = prefix.split_whitespace().take(4).collect();
    let after_source = match words[..] {
        [_, "|", ref others @ ..] => others,
        [source, ref others @ ..] if source.starts_with("[pod/") || source.ends_with('|') => others,
        ref others => others,
    };
    match after_source {
        _ if hides_json(&prefix) => (line, None),
        [] => (rest, None),
        [time] => date(time).map_or((line, None), |time| (rest, Some(LogTime::Known(time)))),
        _ => (line, None),
    }
}

/// When a line was written.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum LogTime {
    /// In billionths of a second, or of the log's own unit.
    Known(i128),
    /// In an unknown format. Its alphabetical order is only a hint.
    Other(String),
}

impl LogTime {
    pub(super) fn parse(value: &Json) -> LogTime {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_string);
        let integer = text.parse::<i64>().ok().map(|number| i128::from(number) * NANOS);
        let decimal = || text.parse::<f64>().ok().map(|number| (number * NANOS as f64) as i128);
        integer
            .or_else(decimal)
            .or_else(|| date(&text))
            .map_or(LogTime::Other(text), LogTime::Known)
    }

    pub(super) fn known(&self) -> Option<i128> {
        match self {
            LogTime::Known(time) => Some(*time),
            LogTime::Other(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn spellings_of_one_time_are_equal() {
        for time in [
            json!(1_772_359_200.5),
            json!("1772359200.5"),
            json!("2026-03-01T10:00:00.5Z"),
            json!("2026-03-01T12:00:00.500+02:00"),
            json!("2026-02-28T23:00:00.500-1100"),
            json!("2026-03-01 10:00:00,500"),
            json!("2026/03/01 10:00:00.500000"),
        ] {
            let nanos = LogTime::parse(&time).known().expect("a time");
            assert!((nanos - 1_772_359_200_500_000_000).abs() < 1_000, "{time}");
        }
        assert_eq!(LogTime::parse(&json!("Mar 1 10:00")).known(), None);
    }
}
