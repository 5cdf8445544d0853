//! Describes what a step changed in a node, by comparing `Debug` output.

use std::collections::VecDeque;
use std::fmt::{self, Debug};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use crate::util::columns::{self, folded};
use crate::util::shape::Shape;
use crate::util::words::to_strings;

/// The width to which values are shortened in violation reasons, which are saved in files.
const REASON_WIDTH: usize = 60;
/// The width of the text around the first difference between two longer values.
const EXCERPT_WIDTH: usize = 40;
/// The width of values in traces, which have room for more.
pub(crate) const TRACE_WIDTH: usize = 100;
/// A tuple of up to this many columns is shown whole if a part of it changes.
const MAX_TUPLE_WIDTH: usize = 30;
/// The same for the old and the new value of a field that the protocol describes, together.
const MAX_REPLACEMENT_WIDTH: usize = 26;

/// Separates the old value from the new one in a change.
pub(crate) const ARROW: &str = " → ";
/// The path of a change to a whole value.
pub(crate) const WHOLE_STATE: &str = "state";

/// How a value has changed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Diff {
    /// `1 → 2`.
    Replaced { old: Shape, new: Shape },
    /// What a collection has lost and gained: `− [b] + [c, d]`.
    Edited { removed: Option<Shape>, added: Option<Shape> },
    /// A value without a known predecessor.
    Set(Shape),
}

impl Diff {
    fn replaced(old: &Shape, new: &Shape, width: usize) -> Diff {
        Diff::Replaced { old: old.folded(width), new: new.folded(width) }
    }

    /// Returns the value after the change, unless only a part of it is known.
    pub(crate) fn new_value(&self) -> Option<&Shape> {
        match self {
            Diff::Replaced { new, .. } | Diff::Set(new) => Some(new),
            Diff::Edited { .. } => None,
        }
    }

    /// Applies `map` to each value.
    pub(crate) fn map(&self, map: &dyn Fn(&Shape) -> Shape) -> Diff {
        match self {
            Diff::Replaced { old, new } => Diff::Replaced { old: map(old), new: map(new) },
            Diff::Edited { removed, added } => {
                Diff::Edited { removed: removed.as_ref().map(map), added: added.as_ref().map(map) }
            }
            Diff::Set(value) => Diff::Set(map(value)),
        }
    }
}

impl fmt::Display for Diff {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Diff::Replaced { old, new } => write!(f, "{old}{ARROW}{new}"),
            Diff::Edited { removed, added } => {
                let halves = removed.iter().map(|items| format!("− {items}"));
                let halves = halves.chain(added.iter().map(|items| format!("+ {items}")));
                f.write_str(&Vec::from_iter(halves).join(" "))
            }
            Diff::Set(value) => write!(f, "{value}"),
        }
    }
}

/// A change to a part of a value, which prints as `term: 1 → 2`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Change {
    /// The fields and indices that lead to the part. It is empty for the whole value.
    pub(crate) path: String,
    pub(crate) diff: Diff,
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", if self.path.is_empty() { WHOLE_STATE } else { &self.path }, self.diff)
    }
}

/// Returns the differences between two values, one per line.
pub(crate) fn changes(one: &impl Debug, other: &impl Debug) -> Vec<String> {
    to_strings(&ParsedDebug::new(one).changes_within(&ParsedDebug::new(other), REASON_WIDTH))
}

/// Says on one line how two unequal values differ, even if they are too long to show.
pub(crate) fn difference(one: &impl Debug, other: &impl Debug) -> String {
    let texts = [format!("{one:?}"), format!("{other:?}")];
    if texts[0] == texts[1] {
        return "something that `Debug` omits".to_string();
    }
    let [one, other] = [ParsedDebug::new(one), ParsedDebug::new(other)];
    let lines = to_strings(&one.changes_within(&other, REASON_WIDTH));
    if lines == to_strings(&one.changes_within(&other, texts[0].len() + texts[1].len())) {
        return lines.join("; ");
    }

    let common = texts[0].chars().zip(texts[1].chars()).take_while(|(one, other)| one == other);
    let start = common.count().saturating_sub(EXCERPT_WIDTH / 4);
    let [one, other] =
        texts.map(|text| String::from_iter(text.chars().skip(start).take(EXCERPT_WIDTH)));
    format!("{}, first at `…{one}…`{ARROW}`…{other}…`", lines.join("; "))
}

/// Returns the differences between two values of the field `name`. Short values are shown whole.
pub(crate) fn field_changes(
    name: &str,
    before: &Shape,
    after: &Shape,
    width: usize,
) -> Vec<Change> {
    let mut diff = Changes { found: Vec::new(), width };
    let max = match (before, after) {
        // A change for each index would be no shorter.
        (Shape::List(old), Shape::List(new)) if old.len() == new.len() => 2 * MAX_REPLACEMENT_WIDTH,
        _ => MAX_REPLACEMENT_WIDTH,
    };
    if before != after && columns::width(&format!("{before}{ARROW}{after}")) <= max {
        record(name, Diff::replaced(before, after, width), &mut diff);
    } else {
        compare(name, before, after, &mut diff);
    }
    // A view has the entries of its logs as atoms, so that they are compared and folded whole.
    let parsed = |value: &Shape| Shape::parse(&value.to_string());
    diff.found.into_iter().map(|it| Change { diff: it.diff.map(&parsed), ..it }).collect()
}

/// The `Debug` output of a value, which is parsed at most once.
pub(crate) struct ParsedDebug {
    text: String,
    shape: OnceLock<Shape>,
}

/// A cache of the most recently used printouts. Parsing takes much longer than printing.
#[derive(Default)]
pub(crate) struct ParseCache(Mutex<VecDeque<Arc<ParsedDebug>>>);

impl ParseCache {
    const CAPACITY: usize = 128;

    pub(crate) fn parse(&self, value: &impl Debug) -> Arc<ParsedDebug> {
        let text = format!("{value:?}");
        let mut recent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let cached = recent
            .iter()
            .position(|parsed| parsed.text == text)
            .and_then(|index| recent.remove(index));
        let parsed =
            cached.unwrap_or_else(|| Arc::new(ParsedDebug { text, shape: OnceLock::new() }));
        recent.truncate(Self::CAPACITY - 1);
        recent.push_front(Arc::clone(&parsed));
        parsed
    }
}

impl ParsedDebug {
    pub(crate) fn new(value: &impl Debug) -> Self {
        ParsedDebug { text: format!("{value:?}"), shape: OnceLock::new() }
    }

    pub(crate) fn shape(&self) -> &Shape {
        self.shape.get_or_init(|| Shape::parse_simplified(&self.text))
    }

    /// Returns the shape, with only the last `max` items of each collection.
    pub(crate) fn abridged(&self, max: usize) -> Shape {
        Shape::parse_abridged(&self.text, max)
    }

    /// Returns the differences, such as `term: 1 → 2` and `log: + [(1, x)]`.
    /// Values are shortened to `width` columns.
    pub(crate) fn changes_within(&self, after: &ParsedDebug, width: usize) -> Vec<Change> {
        if self.text == after.text {
            return Vec::new();
        }
        let mut diff = Changes { found: Vec::new(), width };
        match Shape::parse_differences(&self.text, &after.text) {
            Some([old, new]) => compare("", &old, &new, &mut diff),
            None => compare("", self.shape(), after.shape(), &mut diff),
        }
        if diff.found.is_empty() {
            // The texts differ only in something that parsing discards, such as spaces.
            let [old, new] = [self, after].map(|value| Shape::Atom(folded(&value.text, width)));
            record("", Diff::Replaced { old, new }, &mut diff);
        }
        diff.found
    }
}

/// The differences found so far, and the width to which their values are shortened.
struct Changes {
    found: Vec<Change>,
    width: usize,
}

fn compare(path: &str, before: &Shape, after: &Shape, diff: &mut Changes) {
    if before == after {
        return;
    }
    match (before, after) {
        (Shape::Struct { name, fields }, Shape::Struct { name: other, fields: others })
            if name == other && fields.iter().map(|f| &f.0).eq(others.iter().map(|f| &f.0)) =>
        {
            for ((field, old), (_, new)) in fields.iter().zip(others) {
                compare(&field_path(path, field), old, new, diff);
            }
        }
        (Shape::Tuple { name, items }, Shape::Tuple { name: other, items: others })
            if name == other && items.len() == others.len() =>
        {
            match (items.as_slice(), others.as_slice()) {
                ([old], [new]) if !matches!((old, new), (Shape::Atom(_), Shape::Atom(_))) => {
                    compare(path, old, new, diff);
                }
                _ if before.fits(MAX_TUPLE_WIDTH) => {
                    record(path, Diff::replaced(before, after, diff.width), diff);
                }
                _ => {
                    for (index, (old, new)) in items.iter().zip(others).enumerate() {
                        compare(&field_path(path, &index.to_string()), old, new, diff);
                    }
                }
            }
        }
        (Shape::List(items), Shape::List(others)) => compare_lists(path, items, others, diff),
        (Shape::Set(items), Shape::Set(others)) => {
            let removed = items.iter().filter(|item| !others.contains(item)).cloned().collect();
            let added = others.iter().filter(|item| !items.contains(item)).cloned().collect();
            record(path, edited([removed, added], Shape::Set, diff.width), diff);
        }
        (Shape::Map(entries), Shape::Map(others)) => compare_maps(path, entries, others, diff),
        (Shape::Map(entries), Shape::Set(others)) if others.is_empty() => {
            compare_maps(path, entries, &[], diff);
        }
        (Shape::Set(items), Shape::Map(others)) if items.is_empty() => {
            compare_maps(path, &[], others, diff);
        }
        _ => record(path, Diff::replaced(before, after, diff.width), diff),
    }
}

/// Compares lists of equal length and few differences by index. Otherwise reports what was removed
/// and added between their common prefix and suffix.
fn compare_lists(path: &str, before: &[Shape], after: &[Shape], diff: &mut Changes) {
    if before.len() == after.len() {
        let differing = before.iter().zip(after).filter(|(old, new)| old != new).count();
        if differing <= 2 || differing * 2 <= before.len() {
            for (index, (old, new)) in before.iter().zip(after).enumerate() {
                compare(&format!("{path}[{index}]"), old, new, diff);
            }
            return;
        }
    }
    let shortest = before.len().min(after.len());
    let head = before.iter().zip(after).take_while(|(old, new)| old == new).count();
    let ends = before.iter().rev().zip(after.iter().rev());
    let tail = ends.take(shortest - head).take_while(|(old, new)| old == new).count();
    let removed = before[head..before.len() - tail].to_vec();
    let added = after[head..after.len() - tail].to_vec();
    record(path, edited([removed, added], Shape::List, diff.width), diff);
}

fn compare_maps(
    path: &str,
    before: &[(Shape, Shape)],
    after: &[(Shape, Shape)],
    diff: &mut Changes,
) {
    let value = |map: &[(Shape, Shape)], key: &Shape| {
        map.iter().find(|(other, _)| other == key).map(|(_, value)| value.clone())
    };
    for (key, old) in before {
        if let Some(new) = value(after, key) {
            compare(&format!("{path}[{key}]"), old, &new, diff);
        }
    }
    let difference = |map: &[(Shape, Shape)], other: &[(Shape, Shape)]| {
        let own =
            Vec::from_iter(map.iter().filter(|(key, _)| value(other, key).is_none()).cloned());
        let own = (!own.is_empty()).then_some(Shape::Map(own))?;
        Some(if own.fits(diff.width) { own } else { own.to_depth(0) })
    };
    let (removed, added) = (difference(before, after), difference(after, before));
    if removed.is_some() || added.is_some() {
        record(path, Diff::Edited { removed, added }, diff);
    }
}

fn edited(halves: [Vec<Shape>; 2], wrap: fn(Vec<Shape>) -> Shape, width: usize) -> Diff {
    let [removed, added] =
        halves.map(|items| (!items.is_empty()).then(|| wrap(items).folded(width)));
    Diff::Edited { removed, added }
}

fn field_path(path: &str, field: &str) -> String {
    if path.is_empty() { field.to_string() } else { format!("{path}.{field}") }
}

fn record(path: &str, diff: Diff, changes: &mut Changes) {
    changes.found.push(Change { path: path.to_string(), diff });
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(before: &str, after: &str) -> Vec<String> {
        let parsed = |text: &str| ParsedDebug::new(&format_args!("{text}"));
        to_strings(&parsed(before).changes_within(&parsed(after), TRACE_WIDTH))
    }

    /// Returns a long value with `items` in each kind of collection, at several depths.
    fn long_values(items: &[usize]) -> Vec<String> {
        let each = |text: fn(usize, usize) -> String| {
            let texts = items.iter().enumerate().map(|(index, item)| text(index, *item));
            Vec::from_iter(texts).join(", ")
        };
        let list = each(|_, item| format!("E {{ term: Term({item}), of: [n0] }}"));
        let map = each(|index, item| format!("{index}: ({item}, \"a, b]\")"));
        let (len, first) = (items.len(), items[0]);
        let log = format!("S {{ term: Term({len}), log: Log([{list}]), map: {{{map}}}, .. }}");
        vec![
            format!("Server({log})"),
            format!("{{n0: {log}, n1: [{list}]}}"),
            format!("[{{{list}}}, {first}]"),
            format!("({first}, [[{list}]])"),
            format!("Role{first} {{ log: [{list}] }}"),
        ]
    }

    #[test]
    fn parsing_only_parts_of_a_long_value_gives_the_same_results() {
        let all = Vec::from_iter(1..40);
        let with = |at: usize, removed: usize, added: &[usize]| {
            [&all[..at], added, &all[at + removed..]].concat()
        };
        let mut versions = vec![vec![1], Vec::from_iter(all.iter().rev().copied())];
        for at in [0, 17, 36] {
            let edits =
                [(1, &[][..]), (0, &[99]), (1, &[99]), (3, &[97, all[at + 1], 99]), (3, &[98])];
            versions.extend(edits.map(|(removed, added)| with(at, removed, added)));
        }

        for version in versions {
            for (one, other) in long_values(&all).iter().zip(&long_values(&version)) {
                let whole = [one, other].map(|text| Shape::parse_simplified(text));
                assert_eq!(Shape::parse_abridged(other, 3), whole[1].abridged(3), "{other}");
                for (old, new) in [(0, 1), (1, 0)] {
                    let mut expected = Changes { found: Vec::new(), width: TRACE_WIDTH };
                    compare("", &whole[old], &whole[new], &mut expected);
                    let texts = [one, other];
                    let expected = to_strings(&expected.found);
                    assert_eq!(changes(texts[old], texts[new]), expected, "{one}\n{other}");
                }
            }
        }
    }

    #[test]
    fn the_common_items_of_long_values_are_not_parsed() {
        let [old, new] = [999, 1_000].map(|len| long_values(&Vec::from_iter(0..len)).remove(0));
        for shape in Shape::parse_differences(&old, &new).expect("they are long") {
            assert!(shape.to_string().matches("term").count() <= 2, "{shape}");
        }
    }

    #[test]
    fn a_field_that_is_too_long_to_show_has_its_differences() {
        let [old, new] = [40, 41].map(|len| Shape::parse(&format!("{:?}", Vec::from_iter(0..len))));
        assert_eq!(to_strings(&field_changes("log", &old, &new, TRACE_WIDTH)), ["log: + [40]"]);
    }

    #[test]
    fn changes_show_path_and_values() {
        for (before, after, expected) in [
            ("S { a: 1, b: 2 }", "S { a: 1, b: 2 }", vec![]),
            ("S { term: Term(1), b: 2 }", "S { term: Term(2), b: 2 }", vec!["term: 1 → 2"]),
            (
                "S { role: Follower }",
                "S { role: Candidate { votes: [n0] } }",
                vec!["role: Follower → Candidate { votes: [n0] }"],
            ),
            (
                "S { role: Candidate { votes: [n0] } }",
                "S { role: Candidate { votes: [n0, n1] } }",
                vec!["role.votes: + [n1]"],
            ),
            ("S { log: [] }", "S { log: [(1, x)] }", vec!["log: + [(1, x)]"]),
            ("S { log: [a, b, c] }", "S { log: [a] }", vec!["log: − [b, c]"]),
            ("S { log: [a, b, c] }", "S { log: [a, d] }", vec!["log: − [b, c] + [d]"]),
            ("S { log: [a, b] }", "S { log: [a, c] }", vec!["log[1]: b → c"]),
            ("[1, 2, 3, 4]", "[4, 3, 2, 1]", vec!["state: − [1, 2, 3, 4] + [4, 3, 2, 1]"]),
            ("S { m: {} }", "S { m: {n1: 3} }", vec!["m: + {n1: 3}"]),
            ("S { m: {n1: 3} }", "S { m: {} }", vec!["m: − {n1: 3}"]),
            ("S { m: {n1: 3} }", "S { m: {n1: 4, n2: 1} }", vec!["m[n1]: 3 → 4", "m: + {n2: 1}"]),
            ("S { s: {1, 2} }", "S { s: {2, 3} }", vec!["s: − {1} + {3}"]),
            ("S { p: (1, 2) }", "S { p: (1, 3) }", vec!["p: (1, 2) → (1, 3)"]),
            ("Server(S { a: 1 })", "Server(S { a: 2 })", vec!["a: 1 → 2"]),
            ("S { v: Some(n0) }", "S { v: Some(n1) }", vec!["v: Some(n0) → Some(n1)"]),
            ("A { x: 1 }", "B { x: 1 }", vec!["state: A { x: 1 } → B { x: 1 }"]),
            ("S { v: None }", "S { v: Some(n1) }", vec!["v: None → Some(n1)"]),
            ("broken {", "broken (", vec!["state: broken { → broken ("]),
            ("f(a)", "f( a)", vec!["state: f(a) → f( a)"]),
        ] {
            assert_eq!(changes(before, after), expected, "{before} to {after}");
        }
    }

    #[test]
    fn long_values_are_folded() {
        let long = format!("S {{ text: {:?} }}", "x".repeat(200));
        let [line] = changes("S { text: \"\" }", &long).try_into().expect("one change");
        assert!(line.ends_with('…'), "{line}");
        assert!(line.chars().count() < TRACE_WIDTH + 20, "{line}");
    }
}
