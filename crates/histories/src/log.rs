//! Jepsen's `history.txt`, and what it prints while it runs: a line for each event, with its
//! process, type, function, value and error, after whatever a logger puts in front.

use std::borrow::Cow;

use splitbrain_text::{is_blank, without_colours};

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

/// Returns whether `line` has the type of an event, even if the blanks around it are damaged.
pub(super) fn may_have_event(line: &str) -> bool {
    TYPES.iter().any(|kind| line.contains(kind))
}

/// Calls `visit` with each event, and returns the number of other lines.
pub(super) fn for_each(
    text: &str,
    poll: Poll<'_>,
    visit: &mut dyn FnMut(Position, Datum) -> Result<(), ParseError>,
) -> Result<usize, ParseError> {
    let mut skipped = 0;
    for (index, line) in lines(text).enumerate() {
        let line = line.as_ref();
        let Some(kind) = find_type(line) else {
            skipped += usize::from(!line.chars().all(is_blank));
            continue;
        };
        let before = line[..kind.start].trim_end();
        let process = before.rsplit(is_blank).next().unwrap_or_default();
        let column = before.chars().count() - process.chars().count() + 1;
        let position = Position { line: index + 1, column };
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
        for field in ["f", "value"] {
            if let Some((_, value)) = rest.value().map_err(shift)? {
                fields.push((name(field), value));
            }
        }
        let mut words = rest.rest().split_whitespace();
        if words.next().is_some_and(|word| word.parse::<u64>().is_ok())
            && words.next().is_some_and(|word| TYPES.contains(&word))
        {
            return err_at!(position, "two events are in one line; put each in its own");
        }
        fields.push((name("error"), Datum::Text(rest.rest().trim().to_string())));
        visit(position, Datum::Map(fields))?;
    }
    Ok(skipped)
}

/// Splits a log at any kind of line break, and removes the escape sequences that colour a terminal.
fn lines(text: &str) -> impl Iterator<Item = Cow<'_, str>> {
    text.lines().flat_map(|line| line.split('\r')).map(without_colours)
}

fn name(field: &str) -> Datum {
    Datum::Name(field.to_string())
}

/// Returns the range of the event type in `line`, which follows the process.
fn find_type(line: &str) -> Option<std::ops::Range<usize>> {
    // Only a colon that starts a word is examined, so that each word is scanned once.
    let colons = line.match_indices(':').map(|(index, _)| index);
    colons.filter(|index| line[..*index].ends_with(char::is_whitespace)).find_map(|index| {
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
