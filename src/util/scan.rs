//! The scanner of `Debug` output, and of sentences that quote it.
//!
//! It is the only code that knows where a string or character literal ends. Literals are the user's
//! data, so whatever searches or rewrites such text goes through it.

/// Returns the length of the string or character literal at the start of `text`. A lone quote or an
/// apostrophe starts none, but a string may be cut off by `…` at the end of the text.
pub(crate) fn literal_len(text: &str) -> Option<usize> {
    match text.as_bytes().first()? {
        b'"' => {
            let mut is_escaped = false;
            let end = text.bytes().skip(1).position(|byte| {
                let ends = byte == b'"' && !is_escaped;
                is_escaped = byte == b'\\' && !is_escaped;
                ends
            });
            end.map(|end| end + 2).or(text.ends_with('…').then_some(text.len()))
        }
        b'\'' => {
            let mut after = text.char_indices().skip(1);
            let (end, _) = match (after.next()?, after.next()?) {
                ((_, '\\'), _) => after.take(10).find(|(_, ch)| *ch == '\'')?,
                (_, last @ (_, '\'')) => last,
                _ => return None,
            };
            Some(end + 1)
        }
        _ => None,
    }
}

/// Splits `text` into literals and the single characters between them, each with its offset.
pub(crate) fn tokens(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut offset = 0;
    std::iter::from_fn(move || {
        let (start, rest) = (offset, &text[offset..]);
        let first = rest.chars().next()?;
        let is_escaped = text[..start].ends_with('\\');
        offset += if is_escaped { None } else { literal_len(rest) }.unwrap_or(first.len_utf8());
        Some((start, &text[start..offset]))
    })
}

/// Returns whether one of the [`tokens`] is a literal.
pub(crate) fn is_literal(token: &str) -> bool {
    token.len() > 1 && token.starts_with(['"', '\''])
}

/// Applies `rewrite` to each part of `text` between its literals.
pub(crate) fn outside_literals(text: &str, rewrite: &dyn Fn(&str) -> String) -> String {
    let mut rewritten = String::new();
    let mut start = 0;
    for (offset, literal) in tokens(text).filter(|(_, token)| is_literal(token)) {
        rewritten += &rewrite(&text[start..offset]);
        rewritten += literal;
        start = offset + literal.len();
    }
    rewritten + &rewrite(&text[start..])
}

/// Splits `text` outside literals, after each `separator` that ends a run of spaces.
pub(crate) fn split_after<'t>(text: &'t str, separator: &str) -> Vec<&'t str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for (offset, token) in tokens(text) {
        if token != " " && text[start..offset].ends_with(separator) {
            parts.push(&text[start..offset]);
            start = offset;
        }
    }
    parts.push(&text[start..]);
    parts
}

/// Returns the tokens that are outside the brackets which `text` opens.
pub(crate) fn outermost(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut depth = 0_usize;
    tokens(text).filter(move |(_, token)| {
        let is_outside = depth == 0;
        match *token {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" => depth = depth.saturating_sub(1),
            _ => {}
        }
        is_outside
    })
}

/// Returns the length of the bracketed group at the start of `text`, if it is closed.
pub(crate) fn group_len(text: &str) -> Option<usize> {
    let contents = text.get(1..)?;
    let (end, _) = outermost(contents).find(|(_, token)| [")", "]", "}"].contains(token))?;
    Some(end + 2)
}

/// Returns the text before the first bracket, space or string: `Vote` for `Vote { term: 1 }`.
pub(crate) fn head(value: &str) -> &str {
    let end = tokens(value).find(|(_, token)| token.starts_with(['(', '{', '[', ' ', '"']));
    end.map_or(value, |(end, _)| &value[..end])
}

/// Replaces words outside literals. `replace` gets the text before a word, the word, and the text
/// after it, each up to the next literal.
pub(crate) fn replace_words(text: &str, replace: &dyn Fn([&str; 3]) -> Option<String>) -> String {
    outside_literals(text, &|part| {
        let mut replaced = String::new();
        let mut end = 0;
        while let Some(gap) = part[end..].find(is_word_char) {
            let start = end + gap;
            replaced += &part[end..start];
            end = part[start..].find(|ch| !is_word_char(ch)).map_or(part.len(), |len| start + len);
            let word = &part[start..end];
            replaced += replace([&part[..start], word, &part[end..]]).as_deref().unwrap_or(word);
        }
        replaced + &part[end..]
    })
}

/// A printed id: `n0` or `c0`.
#[derive(Clone, Copy)]
pub(crate) enum Id {
    Node(usize),
    Client(u8),
}

impl Id {
    fn parse(word: &str) -> Option<Id> {
        let (prefix, digits) = word.split_at_checked(1)?;
        let number = digits.parse::<u8>().ok().filter(|number| number.to_string() == digits)?;
        match prefix {
            "n" => Some(Id::Node(number.into())),
            "c" => Some(Id::Client(number)),
            _ => None,
        }
    }
}

/// Replaces the ids outside literals with their names, unless those are missing or empty.
///
/// A node is also named in a pair with a number, such as the ballot `1.n3`. In any other compound,
/// such as the address `n3:80`, its id is kept.
pub(crate) fn with_names(text: &str, name_of: &dyn Fn(Id) -> Option<String>) -> String {
    replace_words(text, &|[before, word, after]| match Id::parse(word)? {
        Id::Node(_) if is_in_compound(before, after) => None,
        id => name_of(id).filter(|name| !name.is_empty()),
    })
}

/// Returns whether the word between `before` and `after` is part of an address or a file name.
fn is_in_compound(before: &str, after: &str) -> bool {
    let ends_compound = |ch: char| !ch.is_alphanumeric() && ch != '.';
    let halves = before.rsplit(ends_compound).take(1).chain(after.split(ends_compound).take(1));
    let is_ballot = halves.flat_map(|half| half.split('.')).all(|part| {
        part.is_empty()
            || part.parse::<u64>().is_ok()
            || matches!(Id::parse(part), Some(Id::Node(_)))
    });
    let joins = |ch: char| ch == ':' || ch == '.' && !is_ballot;
    before.ends_with(joins)
        || after.strip_prefix(joins).is_some_and(|rest| rest.starts_with(is_word_char))
}

fn is_word_char(ch: char) -> bool {
    ch.is_alphanumeric() || ch == '_'
}

/// Returns the contents of a string or character literal, undoing the escapes of `Debug`.
pub(crate) fn unquoted(literal: &str) -> Option<String> {
    let quote = literal.chars().next().filter(|ch| matches!(ch, '"' | '\''))?;
    let mut rest = literal[1..].strip_suffix(quote)?.chars();
    let mut text = String::new();
    while let Some(ch) = rest.next() {
        text.push(match ch {
            '\\' => match rest.next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                '0' => '\0',
                'u' => {
                    let (code, after) = rest.as_str().strip_prefix('{')?.split_once('}')?;
                    rest = after.chars();
                    char::from_u32(u32::from_str_radix(code, 16).ok()?)?
                }
                same => same,
            },
            // An unescaped quote means that this is not a single literal.
            ch if ch == quote => return None,
            ch => ch,
        });
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_named_only_outside_literals() {
        let name_of = |id| match id {
            Id::Node(node) => Some(format!("n{}", node + 1)),
            Id::Client(_) => Some("ann".to_string()),
        };
        for (text, expected) in [
            (r#"n0 sends "n0 c0" for c0"#, r#"n1 sends "n0 c0" for ann"#),
            (r#"('"', n0, '\'', n1, "\\", n2)"#, r#"('"', n1, '\'', n2, "\\", n3)"#),
            (r#""\" n0" n0"#, r#""\" n0" n1"#),
            (r#"n0's 5" disk is n1's"#, r#"n1's 5" disk is n2's"#),
            (r#"n0 has "a long n0…"#, r#"n1 has "a long n0…"#),
        ] {
            assert_eq!(with_names(text, &name_of), expected);
        }
    }
}
