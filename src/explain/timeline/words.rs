//! Splits the free text of reasons and rows into words, by which they are compared.

/// Returns the words of a text, with their offsets. A decimal number or an address is one word.
pub(super) fn words(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let parts = text.split(|ch: char| !ch.is_alphanumeric() && ch != '.');
    let words = parts.map(|part| part.trim_matches('.')).filter(|word| !word.is_empty());
    words.map(|word| (word.as_ptr().addr() - text.as_ptr().addr(), word))
}

pub(super) fn is_value(word: &str) -> bool {
    word.contains(|ch: char| ch.is_ascii_digit())
}

/// Returns the words that have a digit, except for the `names` of nodes and the sizes of messages.
pub(super) fn values<'a>(
    text: &'a str,
    names: &[String],
) -> impl Iterator<Item = (usize, &'a str)> {
    words(text).filter(|&(offset, word)| {
        let is_size = text[offset + word.len()..].starts_with(" bytes>");
        is_value(word) && !is_size && names.iter().all(|name| name != word)
    })
}
