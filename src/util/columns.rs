//! Measures, shortens, pads and wraps text by the columns that a terminal gives it.

use textwrap::core::Word;
use textwrap::wrap_algorithms::wrap_first_fit;
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use crate::util::scan::split_after;

/// Returns the number of columns of `text`.
pub fn width(text: &str) -> usize {
    if text.is_ascii() { text.len() } else { glyphs(text).map(UnicodeWidthStr::width).sum() }
}

/// Splits `text` into characters, each with the marks and modifiers that are drawn together with it.
pub(crate) fn glyphs(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let joins = |(at, ch): &(usize, char)| match ch.width() {
            _ if ch.is_ascii() => false,
            Some(0) => true,
            own => own
                .is_some_and(|own| text[..at + ch.len_utf8()].width() != text[..*at].width() + own),
        };
        let next = text.char_indices().skip(1).find(|next| !joins(next));
        let glyph;
        (glyph, text) = text.split_at(next.map_or(text.len(), |(at, _)| at));
        (!glyph.is_empty()).then_some(glyph)
    })
}

/// Splits `text` after as much as fits in `columns`.
pub(crate) fn split_at(text: &str, columns: usize) -> (&str, &str) {
    let mut used = 0;
    let fitting = glyphs(text).take_while(|glyph| {
        used += width(glyph);
        used <= columns
    });
    text.split_at(fitting.map(str::len).sum())
}

/// Shortens `text` to `columns`, ending in `…` if it was cut.
pub fn folded(text: &str, columns: usize) -> String {
    if split_at(text, columns).1.is_empty() {
        return text.to_string();
    }
    format!("{}…", split_at(text, columns.saturating_sub(1)).0.trim_end())
}

/// Appends spaces up to `columns`. The padding of `format!` counts characters instead.
pub fn left_aligned(text: &str, columns: usize) -> String {
    text.to_string() + &" ".repeat(columns.saturating_sub(width(text)))
}

/// Prepends spaces up to `columns`.
pub fn right_aligned(text: &str, columns: usize) -> String {
    " ".repeat(columns.saturating_sub(width(text))) + text
}

/// Wraps `text` at spaces into lines of `columns`. A longer word, such as a path, is kept whole.
pub fn wrap_words(text: &str, columns: usize) -> Vec<String> {
    let lines = lines_of(&words(text.trim_start_matches(' '), columns), [columns; 2]);
    lines.iter().map(|line| line.concat().trim_end_matches(' ').to_string()).collect()
}

/// Wraps `text` into one paragraph of at most `columns`, whose continuation lines are indented.
pub(crate) fn wrap(text: &str, columns: usize) -> Vec<String> {
    let first = (text.len() - text.trim_start().len()).min(columns / 2);
    let indent = (first + 2).min(columns / 2);
    let parts = text.split(['\n', '\r', '\t']).map(str::trim).filter(|part| !part.is_empty());
    let text = Vec::from_iter(parts).join(" ");

    let lines = lines_of(&pieces(&text, columns - indent), [columns - first, columns - indent]);
    let indents = std::iter::once(first).chain(std::iter::repeat(indent));
    let lines = indents.zip(lines).map(|(indent, line)| " ".repeat(indent) + &line.concat());
    lines.map(|line| line.trim_end_matches(' ').to_string()).collect()
}

/// Splits `text` after the spaces at which a line may break. A literal is split only if it exceeds
/// `columns`, and only at single spaces, so that no space of it is lost.
fn words(text: &str, columns: usize) -> Vec<&str> {
    let mut words = Vec::new();
    for mut word in split_after(text, " ") {
        if width(word.trim_end_matches(' ')) > columns {
            let is_single = |pair: &[u8]| pair[0] != b' ' && pair[1] == b' ' && pair[2] != b' ';
            while let Some(before) = word.as_bytes().windows(3).position(is_single) {
                words.push(&word[..before + 2]);
                word = &word[before + 2..];
            }
        }
        words.push(word);
    }
    words
}

/// Splits `text` into words, and those that exceed `columns` into pieces that do not.
pub(crate) fn pieces(text: &str, columns: usize) -> Vec<&str> {
    let mut pieces = Vec::new();
    for mut word in words(text, columns) {
        while let (start, rest) = split_at(word, columns.max(2))
            && !start.is_empty()
            && !rest.trim_end_matches(' ').is_empty()
        {
            pieces.push(start);
            word = rest;
        }
        pieces.push(word);
    }
    pieces
}

/// Distributes `pieces`, which end in the spaces that follow them, over lines. `columns` has the
/// width of the first line and that of the others.
pub(crate) fn lines_of<'t>(pieces: &[&'t str], columns: [usize; 2]) -> Vec<Vec<&'t str>> {
    let words = pieces.iter().map(|piece| Word::from(piece));
    let words = Vec::from_iter(words.map(|word| Word { width: width(word.word), ..word }));
    let mut pieces = pieces.iter().copied();
    let lines = wrap_first_fit(&words, &columns.map(|columns| columns as f64));
    lines.iter().map(|line| pieces.by_ref().take(line.len()).collect()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_measured_and_cut_in_columns() {
        assert_eq!(["ab", "東京", "e\u{301}", "👩\u{200d}🔬", "👍🏽"].map(width), [2, 4, 1, 2, 2]);
        assert_eq!(folded("東京都", 4), "東…");
        assert_eq!(folded("e\u{301}e\u{301}e\u{301}", 2), "e\u{301}…");
        assert_eq!(left_aligned("東", 3) + &right_aligned("京", 3), "東  京");
    }

    #[test]
    fn wrapped_lines_fit_the_width() {
        let long = ["x".repeat(50), "東".repeat(50), format!("{:?}", "a  b c".repeat(9))];
        let short = ["", "a", "several words of a sentence", "  indented words"];
        for text in short.into_iter().chain(long.iter().map(String::as_str)) {
            for columns in 4..20 {
                let lines = wrap(text, columns);
                assert!(lines.iter().all(|line| width(line) <= columns), "{lines:?}");
                let unspaced = |text: &str| text.replace(' ', "");
                assert_eq!(unspaced(&lines.concat()), unspaced(text));
            }
        }
    }

    #[test]
    fn a_string_breaks_only_if_it_must_and_keeps_its_spaces() {
        assert_eq!(wrap(r#"it is "a b  c""#, 10), ["it is", r#"  "a b  c""#]);
        assert_eq!(wrap_words(r#""one two  three""#, 11), [r#""one"#, r#"two  three""#]);
        assert_eq!(wrap_words("aa   bb", 2), ["aa", "bb"]);
    }
}
