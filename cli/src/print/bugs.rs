//! The table of known bugs.

use std::fmt::Write as _;

use serde::Serialize;
use splitbrain::internal::columns;

use super::count;

/// The effort needed to find one bug.
#[derive(Debug, Serialize)]
pub(crate) struct Row {
    pub(crate) model: &'static str,
    pub(crate) bug: &'static str,
    pub(crate) about: &'static str,
    pub(crate) source: &'static str,
    pub(crate) invariant: &'static str,
    /// The scenario explored, with its parameters where they differ from the scenario's.
    pub(crate) explored_in: String,
    pub(crate) explored: Option<Explored>,
    /// The scenario simulated, with its parameters where they differ from the scenario's.
    pub(crate) simulated_in: String,
    pub(crate) simulated: Option<Simulated>,
    /// Why simulation does not find it in reasonable time, if that is the case.
    pub(crate) only_explored: Option<&'static str>,
    /// The number of runs that executed the faulty line.
    pub(crate) line_ran_in: u64,
}

/// What exploration found.
#[derive(Debug, Serialize)]
pub(crate) struct Explored {
    pub(crate) steps: usize,
    pub(crate) minimality: String,
    pub(crate) states: usize,
}

/// What simulation found.
#[derive(Debug, Serialize)]
pub(crate) struct Simulated {
    /// The number of runs, including the failed one.
    pub(crate) runs: u64,
    /// The wall-clock time, which is the only figure that is not reproducible.
    pub(crate) seconds: f64,
    pub(crate) found_steps: usize,
    pub(crate) shrunk_steps: usize,
    pub(crate) minimality: String,
}

/// The cell for a bug that an engine did not find.
const NOT_FOUND: &str = "not reached";

/// The cell for a bug that is not simulated.
const NOT_SIMULATED: &str = "–";

/// Returns the measured columns of a row.
fn measured_cells(row: &Row) -> [String; 5] {
    let explored = row.explored.as_ref();
    let simulated = row.simulated.as_ref();
    let absent = if row.only_explored.is_some() { NOT_SIMULATED } else { NOT_FOUND };
    let or_absent = |figure: Option<String>| figure.unwrap_or_else(|| absent.to_string());
    [
        or_absent(explored.map(|found| format!("{} ({})", found.steps, found.minimality))),
        or_absent(explored.map(|found| count(found.states as u64))),
        or_absent(simulated.map(|found| count(found.runs))),
        match row.only_explored {
            Some(_) => NOT_SIMULATED.to_string(),
            None => count(row.line_ran_in),
        },
        or_absent(
            simulated.map(|found| {
                format!("{} → {}", count(found.found_steps as u64), found.shrunk_steps)
            }),
        ),
    ]
}

/// Returns the table. It omits the seconds, so that the output is reproducible.
pub(crate) fn table(rows: &[Row]) -> String {
    let mut lines = vec![
        [
            "bug",
            "violates",
            "explored steps",
            "states",
            "runs to find",
            "runs triggering it",
            "simulated steps → shrunk",
        ]
        .map(String::from),
    ];
    lines.extend(rows.iter().map(|row| {
        let [shortest, states, runs, line, shrunk] = measured_cells(row);
        let bug = format!("{} {}", row.model, row.bug);
        [bug, row.invariant.to_string(), shortest, states, runs, line, shrunk]
    }));
    let width = |column: usize| lines.iter().map(|line| columns::width(&line[column])).max();
    let widths: Vec<usize> = (0..7).map(|column| width(column).unwrap_or(0)).collect();
    let mut text = String::new();
    for line in &lines {
        let cells: Vec<String> = line
            .iter()
            .zip(&widths)
            .map(|(cell, width)| columns::left_aligned(cell, *width))
            .collect();
        let _ = writeln!(text, "{}", cells.join("  ").trim_end());
    }
    text
}
