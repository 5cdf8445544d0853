//! What the readers of logs, histories and saved files share, so that all treat a text alike.
//!
//! It is internal to splitbrain, and has no stable API.

#![warn(missing_docs)]

mod dates;

use std::borrow::Cow;

pub use dates::{UNIX_EPOCH_DAY, date, days_before};

/// The size in bytes that an event of a history or a line of a log may have.
pub const MAX_RECORD_BYTES: usize = 16 << 20;

/// The size in bytes up to which an error message is shown whole. Only a quotation makes it longer.
const MAX_MESSAGE_BYTES: usize = 600;
/// The number of bytes that are kept at each end of a longer one.
const KEPT_BYTES: usize = 150;

/// Returns whether `ch` may stand between two records. Concatenated files each bring their byte
/// order mark, which is a zero-width space anywhere but at the start.
pub fn is_blank(ch: char) -> bool {
    ch.is_whitespace() || ch == '\u{feff}'
}

/// Removes the escape sequences that colour a terminal, and the one that erases a line, which `grep`
/// prints with them.
pub fn without_colours(line: &str) -> Cow<'_, str> {
    const START: &str = "\x1b[";
    let Some((plain, coloured)) = line.split_once(START) else { return Cow::Borrowed(line) };
    let mut plain = plain.to_string();
    for part in coloured.split(START) {
        let after_parameters = part.trim_start_matches(|ch| matches!(ch, '0'..='?'));
        match after_parameters.strip_prefix(['m', 'K']) {
            Some(text) => plain.push_str(text),
            None => plain.extend([START, part]),
        }
    }
    Cow::Owned(plain)
}

/// Leaves out the middle of an error message that quotes a long input. Its start says where the
/// error is, and its end what to do.
pub fn shortened(message: &str) -> String {
    if message.len() <= MAX_MESSAGE_BYTES {
        return message.to_string();
    }
    format!("{} … {}", head(message, KEPT_BYTES), tail(message, KEPT_BYTES))
}

/// Returns the longest prefix of `text` that has at most `bytes` bytes.
pub fn head(text: &str, bytes: usize) -> &str {
    (0..=bytes.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

/// Returns the longest suffix of `text` that has at most `bytes` bytes.
pub fn tail(text: &str, bytes: usize) -> &str {
    let mut starts = text.len().saturating_sub(bytes)..text.len();
    starts.find_map(|start| text.get(start..)).unwrap_or_default()
}

/// The explanation of a syntax error at a NUL character.
pub const NUL_ADVICE: &str =
    "it has a NUL character; if its encoding is UTF-16 without a byte order mark, save it as UTF-8";

/// The explanation for a line that [`hides`] a record.
pub const MIXED_ADVICE: &str =
    "a part of it is in another encoding than the rest; use UTF-8 for the whole file";

/// Returns whether `line` has a record that was appended to UTF-16 in another encoding. That decodes
/// without an error, to characters beyond ASCII, and a reader must not skip them.
pub fn hides(line: &str, has_record: impl Fn(&str) -> bool) -> bool {
    let misread = |bytes: fn(u16) -> [u8; 2]| {
        let units = line.encode_utf16().filter(|unit| *unit > 0x7F);
        String::from_iter(units.flat_map(bytes).filter(|byte| *byte != 0).map(char::from))
    };
    !line.is_ascii()
        && [u16::to_le_bytes, u16::to_be_bytes].map(misread).iter().any(|it| has_record(it))
}

/// Returns whether `line` [`hides`] a field of a JSON object.
pub fn hides_json(line: &str) -> bool {
    hides(line, |text| text.contains('{') && text.contains("\":"))
}

/// Explains a syntax error of JSON, if it has a common cause. `line` and `column` are as
/// `serde_json` reports them: from 1, and in bytes.
pub fn json_advice(text: &str, line: usize, column: usize) -> Option<&'static str> {
    let line = text.split('\n').nth(line.checked_sub(1)?)?;
    let rest = line.get(column.checked_sub(1)?..)?;
    let starts = |words: &[&str]| words.iter().any(|word| rest.starts_with(word));
    if starts(&["\0"]) {
        Some(NUL_ADVICE)
    } else if hides_json(line) {
        Some(MIXED_ADVICE)
    } else if starts(&["//", "/*", "#"]) {
        Some("JSON has no comments; remove this one")
    } else if starts(&["NaN", "Infinity"]) {
        Some("JSON has no NaN or Infinity; write the value as a string")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_colours_are_removed() {
        for (line, expected) in [
            ("a\tb", "a\tb"),
            ("\x1b[1;32mINF\x1b[0m\x1b[K am", "INF am"),
            ("\x1b[2J\x1b[38:5:9mam", "\x1b[2Jam"),
            ("a\x1b[1 b\x1b[", "a\x1b[1 b\x1b["),
        ] {
            assert_eq!(without_colours(line), expected);
        }
    }

    #[test]
    fn a_long_message_keeps_both_ends() {
        let short = shortened(&format!("found {}; fix it", "東".repeat(100_000)));
        assert!(short.starts_with("found 東") && short.ends_with("東; fix it"), "{short}");
        assert!(short.len() < MAX_MESSAGE_BYTES);
        assert_eq!(shortened(&short), short);
    }
}
