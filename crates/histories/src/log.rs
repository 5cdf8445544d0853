//! Jepsen's `history.txt`, and what it prints while it runs: a line for each event, with its
//! process, type, function, value and error, after whatever a logger puts in front.

use std::borrow::Cow;
use std::ops::Range;

use splitbrain_text::{MIXED_ADVICE, NUL_ADVICE, hides, is_blank, without_colours};

use super::datum::Datum;
use super::edn::Reader;
use super::{MAX_EVENT_BYTES, ParseError, Poll, Position};

const TYPES: [&str; 4] = [":invoke", ":ok", ":fail", ":info"];

/// Returns whether `text` is a log with events, rather than EDN.
pub(super) fn detect(text: &str) -> bool {
    // A log may begin with a bracket too, but then no map or comment follows it.
    let first = text
        .trim_start_matches(is_blank)
        .trim_start_matches(['[', '('])
        .trim_start()
        .chars()
        .next();
    first.is_some_and(|ch| !"{#;".contains(ch))
        && lines(text).any(|line| find_type(&line).is_some())
}

/// Calls `visit` with each event, and returns the number of other lines.
pub(super) fn for_each(
    text: &str,
    poll: Poll<'_>,
    visit: &mut dyn FnMut(Position, Datum) -> Result<(), ParseError>,
) -> Result<usize, ParseError> {
    let mut skipped = 0;
    let mut lines = lines(text).enumerate().peekable();
    while let Some((index, line)) = lines.next() {
        let line = line.as_ref();
        let start = Position { line: index + 1, column: 1 };
        if line.contains('\0') {
            return Err(ParseError::at(start, NUL_ADVICE));
        }
        if hides(line, |text| find_type(&without_colours(text)).is_some()) {
            return Err(ParseError::at(start, MIXED_ADVICE));
        }
        let Some(kind) = find_type(line) else {
            let has_text = !line.chars().all(is_blank);
            if has_text && lines.peek().is_none() && !text.ends_with(['\n', '\r']) {
                return err_at!(
                    start,
                    "the last line has no line break, and may be cut off; end it if it is complete"
                );
            }
            skipped += usize::from(has_text);
            continue;
        };
        let before = line[..kind.start].trim_end();
        let process = before.rsplit(is_blank).next().unwrap_or_default();
        let column = before.chars().count() - process.chars().count() + 1;
        let position = Position { column, ..start };
        if line.len() > MAX_EVENT_BYTES {
            return Err(ParseError::too_large(position));
        }
        if process.starts_with('[')
            && line.trim_end().ends_with(']')
            && before.trim_start() == process
        {
            let example = "{:process 0, :type :invoke, :f :write, :value 1}";
            return err_at!(
                position,
                "expected a map, found a vector; write each event as {example}"
            );
        }
        let shift = |error: ParseError| error.shifted(index, line[..kind.end].chars().count());
        let parse =
            |text: &str| Reader::new(text, poll).value().map(|value| value.map(|(_, value)| value));
        let mut rest = Reader::new(&line[kind.end..], poll);
        let mut fields = vec![
            (name("process"), parse(process)?.unwrap_or(Datum::Nil)),
            (name("type"), Datum::Name(line[kind.start + 1..kind.end].to_string())),
        ];
        let mut fields_end = kind.end;
        for field in ["f", "value"] {
            if let Some((_, value)) = rest.value().map_err(shift)? {
                fields.push((name(field), value));
                fields_end = line.len() - rest.rest().len();
            }
        }
        // If the first event has no value, the type of the second was read as its value.
        if types(line).any(|other| other.end >= fields_end && is_event(line, other)) {
            return err_at!(position, "two events are in one line; put each in its own");
        }
        let error = rest.rest().trim_matches(is_blank);
        if &line[kind] == ":invoke" && !error.is_empty() {
            return err_at!(
                position,
                "expected nothing after the value of an invoke; is a line break missing?"
            );
        }
        fields.push((name("error"), Datum::Text(error.to_string())));
        visit(position, Datum::Map(fields))?;
    }
    Ok(skipped)
}

/// Returns whether the type at `kind` belongs to an event, and not to the text of an error: a
/// function follows it, which is a keyword unless the process is a number.
fn is_event(line: &str, kind: Range<usize>) -> bool {
    let has_number = line[..kind.start].trim_end().ends_with(|ch: char| ch.is_ascii_digit());
    line[kind.end..].trim_start().starts_with(|ch| ch == ':' || has_number)
}

/// Splits a log at any kind of line break, and removes the escape sequences that colour a terminal.
fn lines(text: &str) -> impl Iterator<Item = Cow<'_, str>> {
    text.lines().flat_map(|line| line.split('\r')).map(without_colours)
}

fn name(field: &str) -> Datum {
    Datum::Name(field.to_string())
}

/// Returns the range of the event type in `line`, which follows the process.
fn find_type(line: &str) -> Option<Range<usize>> {
    types(line).next()
}

/// Returns the range of each word in `line` that is an event type and follows a blank.
fn types(line: &str) -> impl Iterator<Item = Range<usize>> {
    // Only a colon that starts a word is examined, so that each word is scanned once.
    let colons = line.match_indices(':').map(|(index, _)| index);
    colons.filter(|index| line[..*index].ends_with(char::is_whitespace)).filter_map(|index| {
        let word = line[index..].split_whitespace().next()?;
        TYPES.contains(&word).then(|| index..index + word.len())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This takes hours if each colon scans the rest of its word.
    #[test]
    fn a_word_with_many_colons_is_skipped_in_linear_time() {
        let line = format!("{} 0 :ok :read 1", "a:ok".repeat(1_000_000));
        assert_eq!(find_type(&line), Some(4_000_003..4_000_006));
    }
}
