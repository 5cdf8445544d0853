//! Renders whole messages and log lines for timelines, without their framing and timestamps.

use serde::de::IgnoredAny;
use serde_json::{Map, Value};
use splitbrain::internal::Activity;
use splitbrain::internal::text::without_colours;

use crate::payload;

/// The number of bytes that are rendered of a message.
const MAX_BYTES: usize = 4096;
/// A binary message of up to this many bytes is shown in hexadecimal, unless it has a word.
const MAX_HEX: usize = 16;
/// The length from which printable bytes in a binary message count as a string, unless their length
/// precedes them.
const MIN_STRING: usize = 6;
/// The same for letters of one case, such as a keyword of SQL.
const MIN_WORD: usize = 4;
/// The number of words at the start of a log line that may belong to its timestamp.
const TIMESTAMP_WORDS: usize = 5;
/// Parts of words that mark a log line as a problem or as a change of role.
const NOTABLE: [&str; 14] = [
    "warn",
    "error",
    "fatal",
    "panic",
    "fail",
    "corrupt",
    "leader",
    "elect",
    "master",
    "primary",
    "promot",
    "demot",
    "takeover",
    "taking over",
];

pub(crate) const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
pub(crate) const HTTP2_FRAME_HEADER: usize = 9;
/// The note on a segment that completes no frame.
pub(crate) const HTTP2_PARTIAL: &str = "h2 part of a frame";
/// The types of `SETTINGS`, `PING` and `WINDOW_UPDATE` (RFC 9113, section 6).
const HTTP2_CONTROL: [u8; 3] = [4, 6, 8];

/// Renders a message.
pub(crate) fn payload(bytes: &[u8]) -> String {
    if bytes.len() > MAX_BYTES {
        return format!("{}… of {} bytes", payload(&bytes[..MAX_BYTES]), bytes.len());
    }
    match (payload::split_http1(bytes), payload::as_text(bytes)) {
        (Some((start, [])), _) => start.to_string(),
        (Some((start, body)), _) => format!("{start} {}", payload(body)),
        (None, Some(text)) => json(text).or_else(|| resp(text)).unwrap_or(format!("{text:?}")),
        (None, None) if bytes.len() <= MAX_HEX && !bytes.windows(MIN_WORD).any(is_word) => {
            payload::raw(bytes)
        }
        (None, None) => format!("<{} bytes>{}", bytes.len(), strings(bytes)),
    }
}

/// Renders JSON objects without the quotes around their keys.
fn json(text: &str) -> Option<String> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    if !text.starts_with(['{', '[', '"']) || !values.all(|value| value.is_ok()) {
        return None;
    }
    let unquote = |part: &str| {
        let (before, key) = part.strip_suffix("\":")?.rsplit_once('"')?;
        key.chars().all(|ch| ch.is_alphanumeric() || ch == '_').then(|| format!("{before}{key}:"))
    };
    let parts = text.trim_end().split_inclusive("\":");
    Some(parts.map(|part| unquote(part).unwrap_or(part.to_string())).collect())
}

/// Renders the protocol of Redis without its lengths.
fn resp(text: &str) -> Option<String> {
    let is_length = |line: &str| {
        line.strip_prefix(['*', '$', '~', '%', '>'])
            .is_some_and(|rest| matches!(rest.parse::<usize>(), Ok(1..)))
    };
    let lines = text.strip_suffix("\r\n")?.split("\r\n");
    let is_resp = text.starts_with(['*', '$', '+', '-', ':', '~', '%', '>']);
    is_resp.then(|| Vec::from_iter(lines.filter(|line| !is_length(line))).join(" "))
}

fn is_word(bytes: &[u8]) -> bool {
    bytes.iter().all(u8::is_ascii_lowercase) || bytes.iter().all(u8::is_ascii_uppercase)
}

/// Lists the strings in a binary message, each after a space.
fn strings(mut bytes: &[u8]) -> String {
    let mut found = String::new();
    while let [first, rest @ ..] = bytes {
        let (text, after) = prefixed_string(usize::from(*first), rest)
            .or_else(|| plain_string(bytes))
            .unwrap_or((&[], rest));
        if !text.is_empty() {
            found += &format!(" {}", payload(text));
        }
        bytes = after;
    }
    found
}

/// Splits off a string whose `length` precedes it.
fn prefixed_string(length: usize, bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let run = text_length(bytes);
    // Some lengths include their own four bytes and a final zero.
    if length == run + 5 && run >= MIN_STRING && bytes.get(run) == Some(&0) {
        return Some(bytes.split_at(run));
    }
    let text = bytes[..run].get(..length)?;
    let is_plausible = match text {
        [only] => only.is_ascii_digit(),
        _ => length >= MIN_WORD || text.iter().all(u8::is_ascii_alphanumeric),
    };
    // The tag of the next field may be printable. If more text follows, the byte was no length.
    let is_whole = run == length
        || length < usize::from(b' ') && (run == length + 1 || plain_string(bytes).is_none());
    (is_plausible && is_whole).then(|| bytes.split_at(length))
}

/// Splits off text that is too long to be an accident.
fn plain_string(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (text, after) = bytes.split_at(text_length(bytes));
    (text.len() >= MIN_STRING || text.windows(MIN_WORD).any(is_word)).then_some((text, after))
}

/// Returns the length of the printable ASCII at the start. A long text may continue with line breaks
/// and the letters of any script.
fn text_length(bytes: &[u8]) -> usize {
    let ascii = bytes.iter().take_while(|byte| matches!(byte, b' '..=b'~')).count();
    if ascii < MIN_STRING {
        return ascii;
    }
    let valid = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let is_text = |ch: char| matches!(ch, ' '..='~' | '\n' | '\t') || ch.is_alphabetic();
    let end = valid.find(|ch| !is_text(ch)).unwrap_or(valid.len());
    valid[..end].trim_end_matches(['\n', '\t']).len()
}

/// Renders HTTP/2 frames from the notes on their segments, unless all are control frames.
pub(crate) fn http2(bytes: &[u8], notes: &[&str]) -> Option<String> {
    let mut rest = bytes.strip_prefix(HTTP2_PREFACE).unwrap_or(bytes);
    while let Some((&[0, high, low, kind, ..], after)) =
        rest.split_first_chunk::<HTTP2_FRAME_HEADER>()
        && HTTP2_CONTROL.contains(&kind)
        && let Some(after) = after.get(usize::from(u16::from_be_bytes([high, low]))..)
    {
        rest = after;
    }
    let mut notes = notes.to_vec();
    if notes.iter().any(|note| *note != HTTP2_PARTIAL) {
        notes.retain(|note| *note != HTTP2_PARTIAL);
    }
    (!rest.is_empty()).then(|| notes.join(", ") + &strings(&rest[..rest.len().min(MAX_BYTES)]))
}

/// Renders a log line, and guesses its importance.
pub(crate) fn log(line: &str) -> Activity {
    let line = &without_colours(line);
    let text = structured_log(line).unwrap_or_else(|| without_timestamp(line).replace('\t', " "));
    let lowercase = text.to_lowercase();
    if NOTABLE.iter().any(|part| lowercase.contains(part)) {
        Activity::Notice(text)
    } else {
        Activity::Log(text)
    }
}

/// Renders a JSON log line as its level and message, followed by its other fields.
fn structured_log(line: &str) -> Option<String> {
    let mut fields: Map<String, Value> = serde_json::from_str(line).ok()?;
    let message = fields.remove("msg").or_else(|| fields.remove("message"))?;
    let level = fields.remove("level")?;
    fields
        .retain(|key, _| !["ts", "time", "timestamp", "caller", "logger"].contains(&key.as_str()));
    let rest: String = fields.iter().map(|(key, value)| format!(" {key}={value}")).collect();
    Some(format!("{} {}{rest}", level.as_str()?, message.as_str()?))
}

/// Removes a prefix that starts with a number or a date, and ends with a time of day.
fn without_timestamp(line: &str) -> &str {
    let is_time = |window: &[u8]| {
        matches!(window, [b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9', b':', b'0'..=b'5'])
    };
    let mut end = 0;
    for word in line.split_inclusive([' ', '\t']).take(TIMESTAMP_WORDS) {
        if end == 0 && !word.contains(|ch: char| ch.is_ascii_digit()) {
            break;
        }
        end += word.len();
        if word.as_bytes().windows("0:00:0".len()).any(is_time) && end < line.len() {
            return line[end..].trim_start();
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[test]
    fn random_and_truncated_input_is_rendered_without_a_panic() {
        let parts: [&[u8]; 9] = [
            b"PUT /k HTTP/1.1\r\nhost: a\r\n\r\n",
            r#"{"level":"warn","msg":"é","a\":":[1]}"#.as_bytes(),
            b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n",
            b"Q\0\0\0!select n from t\nwhere k='\xc3\xa9'\0",
            b"\x0a\x03key\x12\x0242(\x01",
            b"\0\0\0\x04\0\0\0\0\0",
            "2024-01-01T00:00:01.5Z\t\x1b[1;32m界\x1b[0m ".as_bytes(),
            HTTP2_PREFACE,
            &[b'a'; MAX_BYTES - 9],
        ];
        for seed in 0..2000 {
            let bytes = Random::from_seeds([seed, 0, 0]).damaged(&parts);
            payload(&bytes);
            payload::stream(&bytes);
            http2(&bytes, &[HTTP2_PARTIAL]);
            log(&String::from_utf8_lossy(&bytes));
        }
    }

    #[test]
    fn messages_lose_only_their_framing() {
        for (bytes, expected) in [
            (&b"{\"put\":{\"a b\":\"1\"}}\n"[..], r#"{put:{"a b":"1"}}"#),
            (b"{\"put\":", r#""{\"put\":""#),
            (b"PUT /k HTTP/1.1\r\nhost: a\r\n\r\n{\"v\":7}", "PUT /k {v:7}"),
            (b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", "GET k"),
            (b"~2\r\n$2\r\n11\r\n$2\r\n12\r\n", "11 12"),
            (b"\x07\0\0\0\x03COMMIT", r#"<11 bytes> "COMMIT""#),
            (b"\x06\0\0\0\x03BEGIN", r#"<10 bytes> "BEGIN""#),
            (b"\x13\0\0\0\x03update t set n = 1", r#"<23 bytes> "update t set n = 1""#),
            (b"Q\0\0\0\x0abegin\0", r#"<11 bytes> "begin""#),
            (
                b"Q\0\0\0!select n from t\nwhere k='\xc3\xa9'\0",
                r#"<34 bytes> "select n from t\nwhere k='é'""#,
            ),
            (b"D\0\0\0\x0b\0\x01\0\0\0\x017C\0\0\0\x0dSELECT 1\0", r#"<26 bytes> "7" "SELECT 1""#),
            (b"\x0e\x03REQUEST_METHODGET", r#"<19 bytes> "REQUEST_METHODGET""#),
            (b"\x01\0\0\0\x01", "0x0100000001"),
            (b"$-1\r\n", "$-1"),
            (b"\0\0\0\0\0\0\0\0\x0a\x03key\x12\x0242(\x01", r#"<19 bytes> "key" "42""#),
        ] {
            assert_eq!(payload(bytes), expected);
        }
    }

    #[test]
    fn only_control_frames_are_folded() {
        let settings = [0, 0, 0, 4, 0, 0, 0, 0, 0];
        assert_eq!(http2(&[HTTP2_PREFACE, &settings].concat(), &["settings"]), None);
        let frames = [settings, [0; HTTP2_FRAME_HEADER]].concat();
        assert_eq!(http2(&frames, &[HTTP2_PARTIAL, "data"]).as_deref(), Some("data"));
    }

    #[test]
    fn log_lines_lose_their_timestamps_and_colours() {
        for (line, expected) in [
            ("[\x1b[1;32mINF\x1b[0m] \x1b[2Jam", Activity::Log("[INF] \x1b[2Jam".into())),
            ("2024-01-01T00:00:01.5Z  INFO ready", Activity::Log("INFO ready".into())),
            ("7:M 01 Jan 2024 00:00:01.500 * ready", Activity::Log("* ready".into())),
            ("expires at 00:00:05 today", Activity::Log("expires at 00:00:05 today".into())),
            (
                r#"{"level":"warn","ts":1,"msg":"slow","n":2}"#,
                Activity::Notice("warn slow n=2".into()),
            ),
        ] {
            assert_eq!(log(line), expected);
        }
    }
}
