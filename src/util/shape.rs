//! Parses derived `Debug` output into a tree.
//!
//! States and messages are only known to implement `Debug`, so that text is all there is to compare
//! and shorten. Parsing never fails: anything that does not look like derived output is an atom.

mod partial;

use std::fmt;

use crate::util::columns::{folded, width};
use crate::util::scan::tokens;

/// The limit on nesting in everything that is read: logs, generated tests and `Debug` output. The
/// first two are refused when they reach it. Deeper parts of a shape stay unparsed, as atoms.
pub(crate) const MAX_DEPTH: usize = 128;

/// The structure of a printed value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Shape {
    /// A number, a string, a unit variant, or text that could not be parsed.
    Atom(String),
    /// `Name { field: value }`.
    Struct { name: String, fields: Vec<(String, Shape)> },
    /// `Name(value, value)`, and bare tuples, whose name is empty.
    Tuple { name: String, items: Vec<Shape> },
    /// `[value, value]`.
    List(Vec<Shape>),
    /// `{value, value}`; also an empty map, which looks the same.
    Set(Vec<Shape>),
    /// `{key: value}`.
    Map(Vec<(Shape, Shape)>),
}

/// Splits a newtype or a one-field tuple variant into its name and its content.
pub(crate) fn as_newtype(shape: &Shape) -> Option<(&str, &Shape)> {
    match shape {
        Shape::Tuple { name, items } if items.len() == 1 && !name.is_empty() => {
            Some((name, &items[0]))
        }
        _ => None,
    }
}

impl Shape {
    /// Parses single-line `Debug` output.
    pub(crate) fn parse(text: &str) -> Shape {
        let text = text.trim();
        let atom = || Shape::Atom(text.to_string());
        Parser::new(text).map_or_else(atom, |parser| parser.parse(parser.whole(), 0))
    }

    /// Parses `Debug` output, and drops newtype names that repeat the field's name: `term: Term(2)`
    /// becomes `term: 2`, and likewise `last_term: Term(2)`. Other names are kept, because they may
    /// be variants.
    pub(crate) fn parse_simplified(text: &str) -> Shape {
        Shape::parse(text).simplified()
    }

    /// Like [`parse_simplified`](Shape::parse_simplified), for the value of `field`.
    pub(crate) fn parse_field(field: &str, text: &str) -> Shape {
        Shape::parse_simplified(text).without_name_repeating(field)
    }

    fn simplified(self) -> Shape {
        let all = |items: Vec<Shape>| items.into_iter().map(Shape::simplified).collect();
        match self {
            Shape::Atom(text) => Shape::Atom(text),
            Shape::Struct { name, fields } => {
                let fields = fields.into_iter().map(|(field, value)| {
                    let value = value.simplified().without_name_repeating(&field);
                    (field, value)
                });
                Shape::Struct { name, fields: fields.collect() }
            }
            Shape::Tuple { name, items } => Shape::Tuple { name, items: all(items) },
            Shape::List(items) => Shape::List(all(items)),
            Shape::Set(items) => Shape::Set(all(items)),
            Shape::Map(entries) => {
                let simplified =
                    |(key, value): (Shape, Shape)| (key.simplified(), value.simplified());
                Shape::Map(entries.into_iter().map(simplified).collect())
            }
        }
    }

    fn without_name_repeating(self, field: &str) -> Shape {
        match self {
            Shape::Tuple { name, mut items } if items.len() == 1 => {
                let repeats = field.replace('_', "").contains(&name.to_lowercase());
                match (items.pop(), repeats && !name.is_empty()) {
                    (Some(value @ Shape::Atom(_)), true) => value,
                    (value, _) => Shape::Tuple { name, items: value.into_iter().collect() },
                }
            }
            other => other,
        }
    }

    /// Returns a copy in which each collection has only its last `max` items, after a count of the
    /// others.
    pub(crate) fn abridged(&self, max: usize) -> Shape {
        let all = |items: &[Shape]| items.iter().map(|item| item.abridged(max)).collect::<Vec<_>>();
        let count =
            |omitted: usize| (omitted > 0).then(|| Shape::Atom(format!("… {omitted} more")));
        let last = |items: &[Shape]| {
            let omitted = items.len().saturating_sub(max);
            count(omitted).into_iter().chain(all(&items[omitted..])).collect()
        };
        match self {
            Shape::Atom(_) => self.clone(),
            Shape::Struct { name, fields } => {
                let fields =
                    fields.iter().map(|(field, value)| (field.clone(), value.abridged(max)));
                Shape::Struct { name: name.clone(), fields: fields.collect() }
            }
            Shape::Tuple { name, items } => Shape::Tuple { name: name.clone(), items: all(items) },
            Shape::List(items) => Shape::List(last(items)),
            Shape::Set(items) => Shape::Set(last(items)),
            Shape::Map(entries) => {
                let omitted = entries.len().saturating_sub(max);
                let first = count(omitted).map(|count| (count, Shape::Atom("…".to_string())));
                let rest = entries[omitted..].iter().map(|(k, v)| (k.clone(), v.abridged(max)));
                Shape::Map(first.into_iter().chain(rest).collect())
            }
        }
    }

    /// Returns a copy with `rewrite` applied to each atom and name.
    pub(crate) fn map_text(&self, rewrite: &dyn Fn(&str) -> String) -> Shape {
        self.map_parts(rewrite, &|part| part.map_text(rewrite))
    }

    /// Rebuilds the top level, with `text` applied to its own text and `part` to its children.
    fn map_parts(&self, text: &dyn Fn(&str) -> String, part: &dyn Fn(&Shape) -> Shape) -> Shape {
        let all = |items: &[Shape]| items.iter().map(part).collect();
        match self {
            Shape::Atom(atom) => Shape::Atom(text(atom)),
            Shape::Struct { name, fields } => {
                let fields = fields.iter().map(|(field, value)| (text(field), part(value)));
                Shape::Struct { name: text(name), fields: fields.collect() }
            }
            Shape::Tuple { name, items } => Shape::Tuple { name: text(name), items: all(items) },
            Shape::List(items) => Shape::List(all(items)),
            Shape::Set(items) => Shape::Set(all(items)),
            Shape::Map(entries) => {
                Shape::Map(entries.iter().map(|(key, value)| (part(key), part(value))).collect())
            }
        }
    }

    /// Replaces everything nested deeper than `depth` with `…`: `Leader { followers: […] }` for 1.
    /// Brackets around a single atom, as in `Some(3)`, do not count.
    pub(crate) fn to_depth(&self, depth: usize) -> Shape {
        let rest = || vec![Shape::Atom("…".to_string())];
        match (self, depth) {
            (Shape::Struct { name, .. }, 0) => Shape::Atom(format!("{name} {{…}}")),
            (Shape::Tuple { name, items }, 0) if !matches!(items[..], [] | [Shape::Atom(_)]) => {
                Shape::Tuple { name: name.clone(), items: rest() }
            }
            (Shape::List(items), 0) if !items.is_empty() => Shape::List(rest()),
            (Shape::Set(items), 0) if !items.is_empty() => Shape::Set(rest()),
            (Shape::Map(entries), 0) if !entries.is_empty() => Shape::Set(rest()),
            _ => self.map_parts(&str::to_string, &|part| part.to_depth(depth.saturating_sub(1))),
        }
    }

    /// Returns whether the value prints in at most `columns`.
    pub(crate) fn fits(&self, columns: usize) -> bool {
        width(&self.to_string()) <= columns
    }

    /// Shortens the value to `columns`, omitting the deepest parts first.
    pub(crate) fn folded(&self, columns: usize) -> Shape {
        if self.fits(columns) {
            return self.clone();
        }
        let shallower = (0..4).rev().map(|depth| self.to_depth(depth)).find(|it| it.fits(columns));
        shallower.unwrap_or_else(|| Shape::Atom(folded(&self.to_string(), columns)))
    }
}

/// Formats like the original output.
impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = |items: &[Shape]| joined(items.iter().map(Shape::to_string));
        match self {
            Shape::Atom(text) => f.write_str(text),
            Shape::Struct { name, fields } => {
                let fields = fields.iter().map(|(field, value)| match field.as_str() {
                    ".." => "..".to_string(),
                    _ => format!("{field}: {value}"),
                });
                write!(f, "{name} {{ {} }}", joined(fields))
            }
            Shape::Tuple { name, items } => write!(f, "{name}({})", all(items)),
            Shape::List(items) => write!(f, "[{}]", all(items)),
            Shape::Set(items) => write!(f, "{{{}}}", all(items)),
            Shape::Map(entries) => {
                let entries = entries.iter().map(|(key, value)| format!("{key}: {value}"));
                write!(f, "{{{}}}", joined(entries))
            }
        }
    }
}

/// Returns the name that a value starts with, such as `RequestVote` for `RequestVote { term: 2 }`.
/// It is empty if there is none, as for a number.
pub(crate) fn leading_name(text: &str) -> String {
    let is_part = |c: &char| c.is_alphanumeric() || *c == '_';
    match text.chars().next() {
        Some(first) if first.is_alphabetic() || first == '_' => {
            text.chars().take_while(is_part).collect()
        }
        Some(_) | None => String::new(),
    }
}

fn joined(parts: impl Iterator<Item = String>) -> String {
    parts.collect::<Vec<_>>().join(", ")
}

/// Returns the `Debug` output of `value` without redundant newtype names.
pub(crate) fn simplified_debug(value: &impl fmt::Debug) -> String {
    Shape::parse_simplified(&format!("{value:?}")).to_string()
}

/// A bracket, comma or colon outside of quotes.
struct Delimiter {
    /// The byte offset in the text.
    offset: usize,
    byte: u8,
    /// For an opening bracket, the index of the closing mark. Otherwise the mark's own index.
    close: usize,
}

/// A text and its marks in order, so that it is scanned once however deeply it is nested.
struct Parser<'a> {
    text: &'a str,
    delims: Vec<Delimiter>,
}

/// A trimmed range of the text, and the range of its marks.
#[derive(Clone, Copy)]
struct TextRange {
    from: usize,
    to: usize,
    delims: (usize, usize),
}

/// A bracketed list, and the name before it.
struct Items<'a> {
    name: &'a str,
    bracket: u8,
    parts: Vec<TextRange>,
}

impl<'a> Parser<'a> {
    /// Returns `None` if brackets are unbalanced.
    fn new(text: &'a str) -> Option<Self> {
        let mut delims: Vec<Delimiter> = Vec::new();
        let mut open = Vec::new();
        for (offset, token) in tokens(text) {
            let (index, delim) = (delims.len(), token.as_bytes()[0]);
            match delim {
                b'(' | b'[' | b'{' => {
                    open.push(index);
                    delims.push(Delimiter { offset, byte: delim, close: index });
                }
                b')' | b']' | b'}' => {
                    let opened = &mut delims[open.pop()?];
                    if !matches!((opened.byte, delim), (b'(', b')') | (b'[', b']') | (b'{', b'}')) {
                        return None;
                    }
                    opened.close = index;
                    delims.push(Delimiter { offset, byte: delim, close: index });
                }
                b',' | b':' => delims.push(Delimiter { offset, byte: delim, close: index }),
                _ => {}
            }
        }
        open.is_empty().then_some(Parser { text, delims })
    }

    fn whole(&self) -> TextRange {
        self.part(0, self.text.len(), (0, self.delims.len()))
    }

    fn part(&self, from: usize, to: usize, delims: (usize, usize)) -> TextRange {
        let (mut from, mut to) = (from, to);
        let is_space = |offset: usize| self.text.as_bytes()[offset].is_ascii_whitespace();
        while from < to && is_space(from) {
            from += 1;
        }
        while from < to && is_space(to - 1) {
            to -= 1;
        }
        TextRange { from, to, delims }
    }

    fn text(&self, part: TextRange) -> &'a str {
        &self.text[part.from..part.to]
    }

    /// Returns the marks of `part` that are outside all brackets, with their indexes.
    fn outermost(&self, part: TextRange) -> impl Iterator<Item = (usize, &Delimiter)> {
        let (mut next, end) = part.delims;
        std::iter::from_fn(move || {
            let index = next;
            (index < end).then(|| {
                next = self.delims[index].close + 1;
                (index, &self.delims[index])
            })
        })
    }

    fn parse(&self, part: TextRange, depth: usize) -> Shape {
        let items = if depth < MAX_DEPTH { self.items(part) } else { None };
        let parsed =
            items.and_then(|it| self.assemble(&it, &|_, part| self.parse(part, depth + 1)));
        parsed.unwrap_or_else(|| Shape::Atom(self.text(part).to_string()))
    }

    /// Splits `part` if it consists of an optional name and one bracketed list.
    fn items(&self, part: TextRange) -> Option<Items<'a>> {
        let (open_index, open) =
            self.outermost(part).find(|(_, delim)| b"([{".contains(&delim.byte))?;
        let close = self.delims[open.close].offset;
        let name = self.text[part.from..open.offset].trim_end();
        if close + 1 != part.to || !is_name(name) {
            return None;
        }
        let parts = self.split(self.part(open.offset + 1, close, (open_index + 1, open.close)));
        Some(Items { name, bracket: open.byte, parts })
    }

    /// Builds the shape of `items`. `parse` gets each item, key and value, with the index of its item.
    fn assemble(
        &self,
        Items { name, bracket, parts }: &Items<'_>,
        parse: &dyn Fn(usize, TextRange) -> Shape,
    ) -> Option<Shape> {
        let numbered = || parts.iter().copied().enumerate();
        let all = || numbered().map(|(index, part)| parse(index, part)).collect();
        let name = name.to_string();
        match bracket {
            b'(' => Some(Shape::Tuple { name, items: all() }),
            b'[' if name.is_empty() => Some(Shape::List(all())),
            b'{' if name.is_empty() => {
                let pairs: Option<Vec<_>> = parts.iter().map(|part| self.pair(*part)).collect();
                let entry = |(index, (key, value))| (parse(index, key), parse(index, value));
                Some(match pairs {
                    Some(pairs) if !pairs.is_empty() => {
                        Shape::Map(pairs.into_iter().enumerate().map(entry).collect())
                    }
                    _ => Shape::Set(all()),
                })
            }
            b'{' => {
                let field = |(index, part)| match self.text(part) {
                    ".." => Some(("..".to_string(), Shape::Atom("..".to_string()))),
                    _ => {
                        let (field, value) = self.pair(part)?;
                        let field = self.text(field);
                        is_name(field).then(|| (field.to_string(), parse(index, value)))
                    }
                };
                Some(Shape::Struct { name, fields: numbered().map(field).collect::<Option<_>>()? })
            }
            _ => None,
        }
    }

    /// Splits at top-level commas, and drops an empty last part.
    fn split(&self, part: TextRange) -> Vec<TextRange> {
        let mut parts = Vec::new();
        let mut start = part.from;
        let mut first = part.delims.0;
        for (number, comma) in self.outermost(part).filter(|(_, delim)| delim.byte == b',') {
            parts.push(self.part(start, comma.offset, (first, number)));
            start = comma.offset + 1;
            first = number + 1;
        }
        if start < part.to {
            let last = self.part(start, part.to, (first, part.delims.1));
            parts.extend((last.from < last.to).then_some(last));
        }
        parts
    }

    /// Splits at the first top-level `: `.
    fn pair(&self, part: TextRange) -> Option<(TextRange, TextRange)> {
        let is_colon = |delim: &Delimiter| {
            delim.byte == b':' && self.text[delim.offset + 1..part.to].starts_with(' ')
        };
        let (number, colon) = self.outermost(part).find(|(_, delim)| is_colon(delim))?;
        let before = self.part(part.from, colon.offset, (part.delims.0, number));
        Some((before, self.part(colon.offset + 1, part.to, (number + 1, part.delims.1))))
    }
}

fn is_name(text: &str) -> bool {
    text.chars().all(|c| c.is_alphanumeric() || "_:#".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn derived_output_reads_back_as_it_was_printed() {
        for text in [
            "7",
            "\"a, {b\"",
            "Follower",
            "Vote { term: 2, of: Some(n1), log: [(1, 'x'), (2, ',')] }",
            "(1, -2)",
            "{n0: [1], n1: []}",
            "{1, 2}",
            "Node { state: S { map: {}, quote: '\\'' }, .. }",
            "Pair(Wrapped { a: \"\\\"\" }, ())",
        ] {
            assert_eq!(Shape::parse(text).to_string(), text);
        }
        assert!(
            matches!(Shape::parse("V { a: 1 }"), Shape::Struct { fields, .. } if fields.len() == 1)
        );
        assert!(matches!(Shape::parse("{n0: 1}"), Shape::Map(entries) if entries.len() == 1));
    }

    #[test]
    fn odd_output_is_an_atom() {
        for text in [
            "",
            "{",
            ")(",
            "[1, 2",
            "\"open",
            "a (b",
            "{ a: ]",
            "it's {fine",
            "V { no field }",
            "1..[2]",
            "n0 → n1",
            "'",
            "'\\",
            "[] and more",
            "{\u{1F600}: (}",
        ] {
            assert_eq!(Shape::parse(text), Shape::Atom(text.to_string()), "{text}");
        }
    }

    #[test]
    fn only_names_that_repeat_the_field_are_dropped() {
        for (text, expected) in [
            ("V { term: Term(1), last_term: Term(2) }", "V { term: 1, last_term: 2 }"),
            ("V { next: Index(1), op: Put(1) }", "V { next: Index(1), op: Put(1) }"),
            ("V { log_index: LogIndex(3), e: Some(n1) }", "V { log_index: 3, e: Some(n1) }"),
            ("Put(3)", "Put(3)"),
            ("[Entry { term: Term(1) }]", "[Entry { term: 1 }]"),
            ("V { pair: (1,), term: Term(A { b: 1 }) }", "V { pair: (1), term: Term(A { b: 1 }) }"),
        ] {
            assert_eq!(Shape::parse_simplified(text).to_string(), expected);
        }
    }

    #[test]
    fn deepest_parts_are_folded_first() {
        let text =
            "Leader { term: 1, followers: [P { next: 1, held: 0 }, P { next: 2, held: 0 }] }";
        for (width, expected) in [
            (80, text),
            (56, "Leader { term: 1, followers: [P {…}, P {…}] }"),
            (40, "Leader { term: 1, followers: […] }"),
            (12, "Leader {…}"),
            (7, "Leader…"),
        ] {
            assert_eq!(Shape::parse(text).folded(width).to_string(), expected);
        }
    }

    fn deepest_part(shape: &Shape) -> Option<&Shape> {
        match shape {
            Shape::Atom(_) => None,
            Shape::Struct { fields, .. } => Some(&fields[0].1),
            Shape::Tuple { items, .. } | Shape::List(items) | Shape::Set(items) => items.first(),
            Shape::Map(entries) => {
                let (key, value) = &entries[0];
                Some(if *key == Shape::Atom("1".to_string()) { value } else { key })
            }
        }
    }

    #[test]
    fn nesting_beyond_max_depth_is_an_atom() {
        let text = format!("{}1{}", "[".repeat(5_000), "]".repeat(5_000));
        assert_eq!(Shape::parse(&text).to_string(), text);
        for (open, close) in
            [("[", "]"), ("A(", ")"), ("A { a: ", " }"), ("{", ": 1}"), ("{1: ", "}")]
        {
            let text = format!("{}1{}", open.repeat(100_000), close.repeat(100_000));
            let shape = Shape::parse(&text);
            assert_eq!(
                std::iter::successors(Some(&shape), |part| deepest_part(part)).count(),
                MAX_DEPTH + 1,
                "{open}"
            );
        }
    }
}
