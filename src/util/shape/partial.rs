//! Parses only the parts of a long value that are needed. A trace would otherwise parse a whole state for
//! each of its steps.

use super::{Items, MAX_DEPTH, Parser, Shape, TextRange};

/// The length from which parts of a value are skipped. A shorter value may be shown whole.
const LONG: usize = 256;
/// Stands for a part that was not parsed.
const SKIPPED: Shape = Shape::Atom(String::new());

impl Shape {
    /// Returns what [`parse_simplified`](Shape::parse_simplified) and then
    /// [`abridged`](Shape::abridged) would.
    pub(crate) fn parse_abridged(text: &str, max: usize) -> Shape {
        let Some(parser) = Parser::new(text.trim()) else { return Shape::parse(text) };
        parser.parse_last(parser.whole(), max, 0).simplified().abridged(max)
    }

    /// Parses two versions of a value, if both are long. The results have the same differences as those
    /// of [`parse_simplified`](Shape::parse_simplified), but lack most of what they have in common.
    pub(crate) fn parse_differences(old: &str, new: &str) -> Option<[Shape; 2]> {
        let scan = |text| (str::len(text) >= LONG).then(|| Parser::new(str::trim(text))).flatten();
        let (old, new) = (scan(old)?, scan(new)?);
        let parse = |own: &Parser<'_>, other: &Parser<'_>| {
            own.parse_beside(own.whole(), (other, other.whole()), 0).simplified()
        };
        Some([parse(&old, &new), parse(&new, &old)])
    }
}

impl Items<'_> {
    fn is_collection(&self) -> bool {
        self.name.is_empty() && self.bracket != b'('
    }

    fn is_struct(&self) -> bool {
        !self.name.is_empty() && self.bracket == b'{'
    }
}

impl<'a> Parser<'a> {
    fn long_items(&self, part: TextRange, depth: usize) -> Option<Items<'a>> {
        (self.text(part).len() >= LONG && depth < MAX_DEPTH).then(|| self.items(part)).flatten()
    }

    /// Parses `part`, but only the last `max` items of each long collection.
    fn parse_last(&self, part: TextRange, max: usize, depth: usize) -> Shape {
        let parsed = self.long_items(part, depth).and_then(|items| {
            let first =
                if items.is_collection() { items.parts.len().saturating_sub(max) } else { 0 };
            self.assemble(&items, &|index, inner| match index < first {
                true => SKIPPED,
                false => self.parse_last(inner, max, depth + 1),
            })
        });
        parsed.unwrap_or_else(|| self.parse(part, depth))
    }

    /// Parses `part`, without the fields, and the first and last items, that its other version has too.
    fn parse_beside(
        &self,
        part: TextRange,
        other: (&Parser<'_>, TextRange),
        depth: usize,
    ) -> Shape {
        let (other, other_part) = other;
        let items = self.long_items(part, depth).zip(other.long_items(other_part, depth));
        let Some((own, theirs)) = items.filter(|(own, theirs)| self.is_like(own, other, theirs))
        else {
            return self.parse(part, depth);
        };

        let is_same = |(one, two): &(&TextRange, &TextRange)| self.text(**one) == other.text(**two);
        let (len, other_len) = (own.parts.len(), theirs.parts.len());
        let head = own.parts.iter().zip(&theirs.parts).take_while(is_same).count();
        let ends = own.parts.iter().rev().zip(theirs.parts.iter().rev());
        let tail = ends.take(len.min(other_len) - head).take_while(is_same).count();
        // If several items of a collection differ, a change may show them whole.
        let is_aligned = own.is_struct() || len == other_len && head + tail + 1 == len;

        let parse = |index: usize, inner: TextRange| {
            if !(head..len - tail).contains(&index) {
                return SKIPPED;
            }
            let counterpart = || match own.bracket {
                b'{' => self.value_beside(inner, own.parts[index], other, theirs.parts[index]),
                _ => Some(theirs.parts[index]),
            };
            match is_aligned.then(counterpart).flatten() {
                Some(theirs) if self.text(inner) == other.text(theirs) => SKIPPED,
                Some(theirs) => self.parse_beside(inner, (other, theirs), depth + 1),
                None => self.parse(inner, depth + 1),
            }
        };
        self.assemble(&own, &parse).unwrap_or_else(|| self.parse(part, depth))
    }

    /// Returns whether a change describes two values by their items, and never shows them whole.
    fn is_like(&self, own: &Items<'_>, other: &Parser<'_>, theirs: &Items<'_>) -> bool {
        let keys = |parser: &Parser<'_>, items: &Items<'_>| {
            let key = |part: &TextRange| Some(parser.text(parser.pair(*part)?.0).to_string());
            Vec::from_iter(items.parts.iter().map(key))
        };
        let is_newtype = own.bracket == b'(' && (own.parts.len(), theirs.parts.len()) == (1, 1);
        (own.name, own.bracket) == (theirs.name, theirs.bracket)
            && (own.is_collection()
                || is_newtype
                || own.is_struct() && keys(self, own) == keys(other, theirs))
    }

    /// Returns the value of `other_entry`, if `inner` is that of `entry` and both have the same key.
    fn value_beside(
        &self,
        inner: TextRange,
        entry: TextRange,
        other: &Parser<'_>,
        other_entry: TextRange,
    ) -> Option<TextRange> {
        let ((key, value), (other_key, other_value)) =
            (self.pair(entry)?, other.pair(other_entry)?);
        (inner.from == value.from && self.text(key) == other.text(other_key)).then_some(other_value)
    }
}
