//! Prints the report of `splitbrain check raft`. The command line's own code would take too long to
//! build, so the tests of both programs compare their output with one golden file.

use std::io::{self, Write};

use splitbrain::Verdict;
use splitbrain::report::{SystemReport, wording};
use splitbrain::simulate::Tally;

/// The width at which the report is wrapped.
const WIDTH: usize = 100;

/// One scenario, and what qualifies its verdict.
pub(crate) struct Check {
    pub(crate) name: String,
    pub(crate) simulated: bool,
    nodes: String,
    /// Its bounds and notes, each with a label.
    facts: Vec<(&'static str, String)>,
}

impl Check {
    pub(crate) fn new(system: &SystemReport, simulated: bool) -> Check {
        let bounds = if simulated { &system.assumptions } else { &system.bounds };
        let mut bounds = wording::bounds(bounds);
        let first = bounds.remove(0);
        let (nodes, links) = first.split_once("; ").expect("the nodes and the links come first");
        let (name, nodes) = (system.scenario.clone(), nodes.to_string());
        let mut check = Check { name, simulated, nodes, facts: Vec::new() };
        check.add("bounds", [links.to_string()].into_iter().chain(bounds));
        if let Some((goal, _, within)) = system.progress.as_ref().filter(|_| simulated) {
            check.add("after faults", [format!("`{goal}` becomes true within {within}")]);
        }
        check
    }

    pub(crate) fn add(&mut self, label: &'static str, texts: impl IntoIterator<Item = String>) {
        self.facts.extend(texts.into_iter().map(|text| (label, text)));
    }

    fn has(&self, text: &str) -> bool {
        self.facts.iter().any(|(_, own)| own == text)
    }

    fn engine(&self) -> &'static str {
        if self.simulated { "simulated" } else { "explored" }
    }
}

/// Returns whether a bound applies to most checks, or to all checks by one engine.
fn is_shared(checks: &[Check], bound: &str) -> bool {
    let by_engine = |it| checks.iter().filter(move |check| check.simulated == it);
    2 * checks.iter().filter(|check| check.has(bound)).count() > checks.len()
        || [false, true].into_iter().any(|it| by_engine(it).all(|check| check.has(bound)))
}

/// Prints the verdict of a check, and the bounds that are not shared.
pub(crate) fn print_check(
    checks: &[Check],
    index: usize,
    verdict: &Verdict,
    size: &str,
    out: &mut dyn Write,
) -> io::Result<()> {
    let check = &checks[index];
    let title = |check: &Check| format!("raft {}, {}:", check.name, check.engine());
    let width = checks.iter().map(|check| title(check).len()).max().unwrap_or(0) + " holds".len();
    match verdict.holds() {
        true => writeln!(out, "✓ {:width$}  {}, {size}", title(check) + " holds", check.nodes)?,
        false => writeln!(out, "✗ {} {verdict}; {}, {size}", title(check), check.nodes)?,
    }
    let own = check
        .facts
        .iter()
        .filter(|(fact_label, text)| *fact_label == "bounds" && !is_shared(checks, text));
    print_list("    ", &own.map(|(_, text)| text.clone()).collect::<Vec<_>>(), out)
}

/// Prints the shared bounds and the notes, each with the checks that it applies to.
pub(crate) fn print_shared(checks: &[Check], out: &mut dyn Write) -> io::Result<()> {
    writeln!(out)?;
    for label in ["bounds", "faults", "after faults", "note"] {
        let mut rows: Vec<(String, Vec<String>)> = Vec::new();
        for (fact_label, text) in checks.iter().flat_map(|check| &check.facts) {
            if *fact_label == label && (label != "bounds" || is_shared(checks, text)) {
                let scope = scope(checks, text);
                match rows.iter_mut().find(|(known, _)| *known == scope) {
                    Some((_, texts)) if texts.contains(text) => {}
                    Some((_, texts)) => texts.push(text.clone()),
                    None => rows.push((scope, vec![text.clone()])),
                }
            }
        }
        for (number, (scope, mut texts)) in rows.into_iter().enumerate() {
            texts[0] = format!("in {scope}: {}", texts[0]);
            print_list(&format!("  {:14}", if number == 0 { label } else { "" }), &texts, out)?;
        }
    }
    writeln!(out)
}

/// Names the checks that have a bound or a note.
fn scope(checks: &[Check], text: &str) -> String {
    let (with, without): (Vec<_>, Vec<_>) = checks.iter().partition(|check| check.has(text));
    let names = |checks: &[&Check]| {
        Vec::from_iter(checks.iter().map(|it| format!("`{}`", it.name))).join(", ")
    };
    if without.is_empty() {
        "all checks".to_string()
    } else if checks.iter().all(|it| it.has(text) == (it.simulated == with[0].simulated)) {
        if with[0].simulated { "simulation" } else { "exploration" }.to_string()
    } else if without.len() < with.len() {
        format!("every scenario but {}", names(&without))
    } else {
        names(&with)
    }
}

/// Prints a list after a margin. Lines break between items where possible.
fn print_list(margin: &str, items: &[String], out: &mut dyn Write) -> io::Result<()> {
    let max_width = WIDTH - margin.len();
    let mut lines: Vec<String> = Vec::new();
    for (index, item) in items.iter().enumerate() {
        let item = format!("{item}{}", if index + 1 < items.len() { " ·" } else { "" });
        let is_long = item.chars().count() > max_width;
        for piece in item.split(|ch| is_long && ch == ' ') {
            match lines.last_mut() {
                Some(line) if line.chars().count() + piece.chars().count() < max_width => {
                    *line = format!("{line} {piece}");
                }
                _ => lines.push(piece.to_string()),
            }
        }
    }
    for (number, line) in lines.iter().enumerate() {
        writeln!(out, "{:1$}{line}", if number == 0 { margin } else { "" }, margin.len())?;
    }
    Ok(())
}

/// Lists the kinds of faults that a simulation injected.
pub(crate) fn fault_kinds(tally: &Tally) -> String {
    let kinds = [
        (tally.partitions, "partitions"),
        (tally.pauses, "pauses"),
        (tally.crashes, "crashes"),
        (tally.restarts, "restarts"),
        (tally.wipes, "wiped disks"),
        (tally.unsynced, "unsynced records lost"),
        (tally.torn, "torn records"),
        (tally.jumps, "clock jumps"),
        (tally.slowed, "nodes or links slowed"),
        (tally.lost + tally.cut, "lost messages"),
        (tally.duplicated, "duplicates"),
    ];
    let kinds: Vec<&str> = kinds.iter().filter(|kind| kind.0 > 0).map(|kind| kind.1).collect();
    if kinds.is_empty() { "none".to_string() } else { kinds.join(", ") }
}

/// Formats a number of things: `11,699 states`.
pub(crate) fn count(number: u64, noun: &str) -> String {
    let mut digits = number.to_string();
    for index in (1..digits.len()).rev().skip(2).step_by(3) {
        digits.insert(index, ',');
    }
    format!("{digits} {noun}{}", if number == 1 { "" } else { "s" })
}
