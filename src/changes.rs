//! Describes what a step changed in a node, by comparing `Debug` output.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::sync::{Arc, Mutex, PoisonError};

use crate::shape::{Shape, folded};

/// The width to which values are shortened in violation reasons, which are saved in files.
const IN_REASONS: usize = 60;
/// The same in traces, which have room for more.
const IN_TRACES: usize = 100;
/// A tuple of up to this many columns is shown whole if a part of it changes.
const SHORT: usize = 30;

/// Returns the differences between two values, one per line.
pub(crate) fn changes(one: &impl Debug, other: &impl Debug) -> Vec<String> {
    Printout::of(one).changes_within(&Printout::of(other), IN_REASONS)
}

/// The `Debug` output of a value, parsed once for all comparisons.
pub(super) struct Printout {
    text: String,
    pub(super) shape: Shape,
}

/// A cache of the most recently used printouts. Parsing takes much longer than printing.
#[derive(Default)]
pub(super) struct Printouts(Mutex<VecDeque<Arc<Printout>>>);

impl Printouts {
    const CAPACITY: usize = 128;

    pub(super) fn of(&self, value: &impl Debug) -> Arc<Printout> {
        let text = format!("{value:?}");
        let mut recent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = recent.iter().position(|it| it.text == text).and_then(|at| recent.remove(at));
        let printout =
            known.unwrap_or_else(|| Arc::new(Printout { shape: Shape::clear(&text), text }));
        recent.truncate(Self::CAPACITY - 1);
        recent.push_front(Arc::clone(&printout));
        printout
    }
}

impl Printout {
    pub(super) fn of(value: &impl Debug) -> Self {
        let text = format!("{value:?}");
        Printout { shape: Shape::clear(&text), text }
    }

    /// Returns the differences, one per line: `term: 1 → 2`, `log: + [(1, x)]`.
    pub(super) fn changes_to(&self, after: &Printout) -> Vec<String> {
        self.changes_within(after, IN_TRACES)
    }

    fn changes_within(&self, after: &Printout, width: usize) -> Vec<String> {
        if self.text == after.text {
            return Vec::new();
        }
        let mut found = Changes { lines: Vec::new(), width };
        compare("", &self.shape, &after.shape, &mut found);
        if found.lines.is_empty() {
            // The texts differ only in something that parsing discards, such as spaces.
            let (before, after) = (folded(&self.text, width), folded(&after.text, width));
            note("", &format!("{before} → {after}"), &mut found);
        }
        found.lines
    }
}

/// The differences found so far, and the width to which their values are shortened.
struct Changes {
    lines: Vec<String>,
    width: usize,
}

fn compare(path: &str, before: &Shape, after: &Shape, found: &mut Changes) {
    if before == after {
        return;
    }
    match (before, after) {
        (Shape::Struct { name, fields }, Shape::Struct { name: other, fields: others })
            if name == other && fields.iter().map(|f| &f.0).eq(others.iter().map(|f| &f.0)) =>
        {
            for ((field, old), (_, new)) in fields.iter().zip(others) {
                compare(&below(path, field), old, new, found);
            }
        }
        (Shape::Tuple { name, items }, Shape::Tuple { name: other, items: others })
            if name == other && items.len() == others.len() =>
        {
            match (items.as_slice(), others.as_slice()) {
                ([old], [new]) if !matches!((old, new), (Shape::Atom(_), Shape::Atom(_))) => {
                    compare(path, old, new, found);
                }
                _ if before.to_string().chars().count() <= SHORT => {
                    note(path, &replaced(before, after, found.width), found);
                }
                _ => {
                    for (at, (old, new)) in items.iter().zip(others).enumerate() {
                        compare(&below(path, &at.to_string()), old, new, found);
                    }
                }
            }
        }
        (Shape::List(items), Shape::List(others)) => compare_lists(path, items, others, found),
        (Shape::Set(items), Shape::Set(others)) => {
            let lost = items.iter().filter(|item| !others.contains(item)).collect();
            let won = others.iter().filter(|item| !items.contains(item)).collect();
            note(path, &shrunk_and_grown(lost, won, Shape::Set, found.width), found);
        }
        (Shape::Map(entries), Shape::Map(others)) => compare_maps(path, entries, others, found),
        (Shape::Map(entries), Shape::Set(others)) if others.is_empty() => {
            compare_maps(path, entries, &[], found);
        }
        (Shape::Set(items), Shape::Map(others)) if items.is_empty() => {
            compare_maps(path, &[], others, found);
        }
        _ => note(path, &replaced(before, after, found.width), found),
    }
}

/// Compares lists of equal length and few differences by index. Otherwise reports what was removed
/// and added between their common prefix and suffix.
fn compare_lists(path: &str, before: &[Shape], after: &[Shape], found: &mut Changes) {
    if before.len() == after.len() {
        let differing = before.iter().zip(after).filter(|(old, new)| old != new).count();
        if differing <= 2 || differing * 2 <= before.len() {
            for (at, (old, new)) in before.iter().zip(after).enumerate() {
                compare(&format!("{path}[{at}]"), old, new, found);
            }
            return;
        }
    }
    let shortest = before.len().min(after.len());
    let head = before.iter().zip(after).take_while(|(old, new)| old == new).count();
    let ends = before.iter().rev().zip(after.iter().rev());
    let tail = ends.take(shortest - head).take_while(|(old, new)| old == new).count();
    let lost = before[head..before.len() - tail].iter().collect();
    let won = after[head..after.len() - tail].iter().collect();
    note(path, &shrunk_and_grown(lost, won, Shape::List, found.width), found);
}

fn compare_maps(
    path: &str,
    before: &[(Shape, Shape)],
    after: &[(Shape, Shape)],
    found: &mut Changes,
) {
    let value = |map: &[(Shape, Shape)], key: &Shape| {
        map.iter().find(|(other, _)| other == key).map(|(_, value)| value.clone())
    };
    for (key, old) in before {
        if let Some(new) = value(after, key) {
            compare(&format!("{path}[{key}]"), old, &new, found);
        }
    }
    let beyond = |map: &[(Shape, Shape)], other: &[(Shape, Shape)]| -> Vec<Shape> {
        map.iter()
            .filter(|(key, _)| value(other, key).is_none())
            .map(|(key, value)| Shape::Atom(format!("{key}: {value}")))
            .collect()
    };
    let (lost, won) = (beyond(before, after), beyond(after, before));
    if !(lost.is_empty() && won.is_empty()) {
        let said =
            shrunk_and_grown(lost.iter().collect(), won.iter().collect(), Shape::Set, found.width);
        note(path, &said, found);
    }
}

/// Formats as `− [b] + [c, d]`, omitting an empty half.
fn shrunk_and_grown(
    lost: Vec<&Shape>,
    won: Vec<&Shape>,
    around: fn(Vec<Shape>) -> Shape,
    width: usize,
) -> String {
    let half = |sign: char, items: Vec<&Shape>| {
        let bracketed = around(items.iter().map(|item| (*item).clone()).collect());
        (!items.is_empty()).then(|| format!("{sign} {}", bracketed.folded(width)))
    };
    let halves: Vec<String> = [half('−', lost), half('+', won)].into_iter().flatten().collect();
    halves.join(" ")
}

fn replaced(before: &Shape, after: &Shape, width: usize) -> String {
    format!("{} → {}", before.folded(width), after.folded(width))
}

fn below(path: &str, field: &str) -> String {
    if path.is_empty() { field.to_string() } else { format!("{path}.{field}") }
}

fn note(path: &str, said: &str, found: &mut Changes) {
    let path = if path.is_empty() { "state" } else { path };
    found.lines.push(format!("{path}: {said}"));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(before: &str, after: &str) -> Vec<String> {
        let printout = |text: &str| Printout { text: text.to_string(), shape: Shape::clear(text) };
        printout(before).changes_to(&printout(after))
    }

    #[test]
    fn a_change_names_its_place_and_says_what_became_of_it() {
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
        assert!(line.chars().count() < IN_TRACES + 20, "{line}");
    }
}
