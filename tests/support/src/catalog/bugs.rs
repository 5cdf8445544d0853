//! Checks that both engines find every known bug, with the figures that tests/tables/bugs.md lists. Where
//! only exploration finds a bug, the page says why.
//!
//! `cargo xtask goldens bugs` writes the page. All its figures are checked here.
//! Instead of repeating a whole campaign, the tests
//! repeat the failing run, and the runs before it only if there are few. The quick suite takes one
//! bug of each model, and the thorough suite shrinks only the short runs.
//! `TEST_SIZE=deep cargo test --release bugs` checks every row in full. `.ci/guard.py` checks the shrunk
//! lengths, over several seeds.
//!
//! The tests in `expected.rs` check that the correct protocol passes in the same scenarios.

use std::collections::BTreeMap;

use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, BugInfo, Request};
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::shrink::Effort;
use splitbrain::simulate::Campaign;

use super::{Suite, read};
use crate::each::with_each;
use crate::effort::{by_size, thorough};
use crate::engine::{explore_model, request};

/// If a bug is found within this many runs, the earlier runs are repeated too.
fn max_repeated_runs() -> u64 {
    by_size(3, 20, 100)
}

/// Failing runs with more steps are not shrunk.
fn max_shrunk_steps() -> usize {
    by_size(30, 50, usize::MAX)
}

/// The figures that the page lists for one bug.
#[derive(Debug)]
struct Row {
    invariant: String,
    shortest: usize,
    minimality: String,
    states: usize,
    simulated: Option<Simulated>,
}

/// The figures for simulation.
#[derive(Debug)]
struct Simulated {
    runs: u64,
    line_ran_in: u64,
}

/// Parses the page into rows, by model and bug.
fn page(suite: &Suite) -> BTreeMap<(String, String), Row> {
    let mut rows = BTreeMap::new();
    let mut model = String::new();
    for line in read(suite.bugs).lines() {
        if let Some(name) = line.strip_prefix("## ") {
            model = name.to_string();
        }
        let Some(cells) = line.strip_prefix("| [") else { continue };
        let (bug, rest) = cells.split_once(']').expect("a bug's name");
        let cells: Vec<&str> = rest.split('|').map(str::trim).collect();
        let number = |text: &str| -> usize {
            let digits: String = text.chars().filter(char::is_ascii_digit).collect();
            digits.parse().unwrap_or_else(|_| panic!("{bug}: `{text}` is not a number"))
        };
        let (shortest, minimality) = cells[3].split_once(' ').expect("a length and how short");
        let simulated = (cells[5] != "no").then(|| Simulated {
            runs: number(cells[6]) as u64,
            line_ran_in: number(cells[7]) as u64,
        });
        let row = Row {
            invariant: cells[1].to_string(),
            shortest: number(shortest),
            minimality: minimality.trim_matches(['(', ')']).to_string(),
            states: number(cells[4]),
            simulated,
        };
        rows.insert((model.clone(), bug.to_string()), row);
    }
    rows
}

/// Calls `check` with each bug in the catalog and its row. The quick suite takes only the bug of
/// each model that has the lowest `cost`.
fn with_each_bug(
    suite: &Suite,
    cost: fn(&Row) -> usize,
    check: impl Fn(&dyn AnyModel, &BugInfo, &Row) + Sync,
) {
    let catalog = (suite.catalog)();
    let rows = page(suite);
    let mut selected = Vec::new();
    for model in catalog.models() {
        let row = |bug: &BugInfo| {
            let row = rows.get(&(model.name().to_string(), bug.name.to_string()));
            row.unwrap_or_else(|| panic!("tests/tables/bugs.md has no row for {}", bug.name))
        };
        let bugs = model.bugs().iter().map(|bug| (model, bug, row(bug)));
        if thorough() {
            selected.extend(bugs)
        } else {
            selected.extend(bugs.min_by_key(|(.., row)| cost(row)))
        }
    }
    with_each(selected, |(model, bug, row)| check(model, bug, row));
}

/// Asserts that exploration executes the buggy line and finds a trace of the listed length.
fn exploration_finds(model: &dyn AnyModel, bug: &BugInfo, row: &Row) {
    let limits = Limits { only: Some(bug.invariant.to_string()), ..Limits::default() };
    let report = explore_model(model, &request(bug.explored.0, Some(bug.name)), &limits);
    let found = report.counterexamples.iter().find(|found| found.invariant == bug.invariant);
    let found = found.unwrap_or_else(|| panic!("{}: {}", bug.name, report.verdict));
    let actual = (&found.invariant[..], found.steps, found.minimality.in_words(), report.states);
    let shortest = row.shortest;
    let minimality = &row.minimality[..];
    assert_eq!(actual, (&row.invariant[..], shortest, minimality, row.states), "{}", bug.name);
    assert!(report.marks.contains_key(bug.name), "{}: the buggy line did not run", bug.name);
}

/// Asserts that the listed run is the first to fail, and that it replays and shrinks.
fn simulation_finds(suite: &Suite, model: &dyn AnyModel, bug: &BugInfo, row: &Row) {
    let Some(row) = &row.simulated else {
        let reason = model.why_only_explored(bug.name);
        return assert!(
            reason.is_some_and(|reason| read(suite.bugs).contains(reason)),
            "{}: the page says why",
            bug.name
        );
    };
    let before = if row.runs <= max_repeated_runs() { row.runs - 1 } else { 0 };
    let campaign = Campaign {
        first: row.runs - 1 - before,
        only: Some(bug.invariant.to_string()),
        ..Campaign::new(before + 1, 1)
    };
    let simulate = |campaign: &Campaign, effort| {
        let request = request(bug.simulated.0, Some(bug.name));
        model.simulate(&request, campaign, effort, &mut NoObserver).expect("it is listed")
    };
    let report = simulate(&campaign, None);
    let failure = report.failure.unwrap_or_else(|| panic!("{}: {}", bug.name, report.verdict));
    assert_eq!(campaign.first + report.runs, row.runs, "{}", bug.name);
    let is_violated = matches!(&report.verdict, Verdict::Violated { invariant, .. } if *invariant == bug.invariant);
    assert!(is_violated, "{}: {}", bug.name, report.verdict);
    let (line_ran_in, _) = report.marks.get(bug.name).copied().unwrap_or_default();
    if before + 1 == row.runs {
        assert_eq!(line_ran_in, row.line_ran_in, "{}", bug.name)
    } else {
        assert!(line_ran_in > 0, "{}: the buggy line did not run", bug.name)
    }
    let replayed = failure.counterexample.unwrap_or_else(|| panic!("{}: no replay", bug.name));
    assert_eq!(replayed.invariant, bug.invariant, "{}", bug.name);
    if failure.steps <= max_shrunk_steps() {
        let single = Campaign { first: failure.run, runs: 1, ..campaign };
        let shrunk =
            simulate(&single, Some(Effort::default())).failure.and_then(|it| it.counterexample);
        let shrunk = shrunk.unwrap_or_else(|| panic!("{}: no shrunk run", bug.name));
        assert_eq!(shrunk.invariant, bug.invariant, "{}", bug.name);
        assert!(shrunk.steps <= failure.steps, "{}: {} steps", bug.name, shrunk.steps);
    }
}

/// A deviation that is listed as equivalent passes with the protocol's state and transition counts.
pub fn equivalent_deviations_make_no_difference(suite: &Suite) {
    for model in (suite.catalog)().models() {
        for equivalent in model.equivalents() {
            let counts = |settings: &[(&'static str, u64)]| {
                let given = settings.iter().map(|(name, value)| ((*name).to_string(), *value));
                let request =
                    Request { parameters: given.collect(), ..request(equivalent.scenario, None) };
                let limits = Limits::default();
                let explored = explore_model(model, &request, &limits);
                assert!(explored.verdict.holds(), "{}: {}", equivalent.name, explored.verdict);
                (explored.states, explored.transitions)
            };
            assert_eq!(counts(equivalent.settings), counts(&[]), "{}", equivalent.name);
            assert!(
                read(suite.bugs).contains(equivalent.name)
                    && read(suite.bugs).contains(equivalent.why),
                "{}: tests/tables/bugs.md does not list it with this reason",
                equivalent.name
            );
        }
    }
}

pub fn the_page_has_exactly_one_row_for_each_bug(suite: &Suite) {
    let catalog = (suite.catalog)();
    let bugs_of = |model: &dyn AnyModel| {
        let named = |bug: &BugInfo| (model.name().to_string(), bug.name.to_string());
        model.bugs().iter().map(named).collect::<Vec<_>>()
    };
    let mut bugs: Vec<(String, String)> = catalog.models().flat_map(bugs_of).collect();
    bugs.sort();
    assert_eq!(page(suite).into_keys().collect::<Vec<_>>(), bugs);
}

pub fn exploration_finds_every_bug(suite: &Suite) {
    with_each_bug(suite, |row| row.states, exploration_finds);
}

pub fn simulation_finds_and_shrinks_every_bug_listed_for_it(suite: &Suite) {
    let runs = |row: &Row| row.simulated.as_ref().map_or(usize::MAX, |run| run.runs as usize);
    with_each_bug(suite, runs, |model, bug, row| simulation_finds(suite, model, bug, row));
}
