//! Pluralisation.

use std::fmt::Display;

use splitbrain_invariants::plural;

use crate::util::random::{EMPTY_DIGEST, chain_digest};

/// Formats a count with its noun: `1 step`, `2 entries`.
pub fn pluralize(number: impl Display, noun: &str) -> String {
    let number = number.to_string();
    if number == "1" { format!("1 {noun}") } else { format!("{number} {}", plural(noun)) }
}

/// Formats a number with thousands separators: `1,234,567`.
pub fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut grouped = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped
}

/// Formats a count with thousands separators and its noun: `1 step`, `2,000 steps`.
pub fn quantity(number: u64, noun: &str) -> String {
    pluralize(count(number), noun)
}

/// Formats each item.
pub(crate) fn to_strings(items: &[impl ToString]) -> Vec<String> {
    items.iter().map(ToString::to_string).collect()
}

/// Joins the first few items with commas, and counts the others.
pub(crate) fn list_some(items: &[impl ToString]) -> String {
    const MAX_LISTED: usize = 8;
    let (listed, others) = items.split_at(items.len().min(MAX_LISTED));
    let listed = to_strings(listed).join(", ");
    if others.is_empty() { listed } else { format!("{listed}, and {} more", others.len()) }
}

/// Returns what the message of an error in the TOML `text` leaves out, as a suffix for it.
#[inline]
pub fn toml_advice(text: &str, error: &toml::de::Error) -> String {
    // The parser has no kinds of error, and does not name its limit.
    if ["recursion limit", "cannot recurse"].iter().any(|it| error.message().starts_with(it)) {
        return "; values may be nested 80 deep".to_string();
    }
    error.span().map_or(String::new(), |span| invisible_character(text, span.start))
}

/// Names the first invisible character on the line of a syntax error at `offset`, as a suffix for
/// its message. Returns an empty string if there is none.
#[inline]
fn invisible_character(text: &str, offset: usize) -> String {
    let start = text.get(..offset).and_then(|before| before.rfind('\n')).map_or(0, |end| end + 1);
    let mut line = text[start..].chars().take_while(|ch| *ch != '\n');
    let is_invisible = |ch: &char| {
        !ch.is_ascii() && ch.is_whitespace()
            || matches!(ch, '\u{200B}'..='\u{200F}' | '\u{2060}' | '\u{FEFF}')
    };
    if line.clone().any(|ch| ch == '\0') {
        return format!("; {}", splitbrain_text::NUL_ADVICE);
    }
    line.find(is_invisible).map_or(String::new(), |ch| {
        let name = if ch == '\u{A0}' { "a no-break space" } else { "an invisible character" };
        format!("; this line has {name} (U+{:04X}), so type it again", u32::from(ch))
    })
}

/// Returns a hash that is the same in every build: FNV-1a.
pub(crate) fn stable_hash(text: &str) -> u64 {
    text.bytes().map(u64::from).fold(EMPTY_DIGEST, chain_digest)
}

/// Escapes the control characters in a program's output, so that no terminal interprets them.
pub fn escape_controls(text: &str) -> String {
    escape_except(&[], text)
}

/// Like [`escape_controls`], for a report that quotes a user's names and reasons. It keeps line breaks
/// and tabs.
pub fn printable(text: &str) -> String {
    escape_except(&['\n', '\t'], text)
}

fn escape_except(kept: &[char], text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for ch in text.chars() {
        let is_escaped = ch.is_control() && !kept.contains(&ch);
        if is_escaped { escaped.extend(ch.escape_default()) } else { escaped.push(ch) }
    }
    escaped
}
