//! Words the rows of each property: what is proved, within which bounds, and what is only sampled.

use crate::check::print::Page;
use crate::scenario::facts::Facts;
use crate::scenario::missed::Missed;
use crate::scenario::rows::{Method, Row, Status, Withheld, is_never_exercised};
use crate::util::lists::without_repeats;
use crate::util::words::quantity;

const PARTLY_PROVED: &str = "partly proved";

pub(super) fn print(page: &mut Page, facts: &Facts) {
    let mut printed: Vec<(&str, String)> = Vec::new();
    for name in without_repeats(facts.rows.iter().map(|row| row.property)) {
        let rows = Vec::from_iter(facts.rows.iter().filter(|row| row.property == name));
        let (label, extent) = extent(facts, name, &rows);
        let text = format!("{} {extent}", qualifications(&rows));

        // Narrower bounds take more than a line, and properties often share them.
        match printed.iter().find(|(_, other)| label == PARTLY_PROVED && *other == text) {
            Some((first, _)) => page.row(label, &format!("`{name}`, as far as `{first}`")),
            None => page.row(label, &format!("`{name}`{text}")),
        }
        printed.push((name, text));
    }
}

fn qualifications(rows: &[&Row]) -> &'static str {
    let withholds = |what| rows.iter().all(|row| row.withheld.contains(&what));
    match (withholds(Withheld::Fairness), withholds(Withheld::AfterKnownViolations)) {
        (false, false) => "",
        (true, false) => ", for safety only,",
        (false, true) => ", apart from known violations,",
        (true, true) => ", for safety only and apart from known violations,",
    }
}

/// Returns the label of the property `name`, and the runs that its `rows` cover.
fn extent(facts: &Facts, name: &str, rows: &[&Row]) -> (&'static str, String) {
    if is_never_exercised(&facts.rows, name) {
        return ("not exercised", "because nothing happened that it is about".to_string());
    }

    let own = || rows.iter().filter(|row| row.is_own_search());
    if let Some(row) = own().find(|row| row.status == Status::Proved) {
        let runs = if row.withheld.contains(&Withheld::CutBehaviours) {
            "only for the behaviours that stay within the bounds"
        } else {
            "for every run within the bounds"
        };
        return ("proved", format!("{runs}{}", stand_ins(row)));
    }
    if let Some(row) = own().find(|row| row.status == Status::OneSchedule) {
        let runs = "on only one schedule from each state within the bounds";
        return ("sampled", format!("{runs}{}", stand_ins(row)));
    }

    let sampled = match sampled_runs(&facts.rows, name) {
        0 => None,
        runs if facts.rows.iter().any(|row| sampled_runs(&facts.rows, row.property) > runs) => {
            Some(format!("the {} that checked it", quantity(runs, "simulated run")))
        }
        _ => Some("all simulated runs".to_string()),
    };
    match (partial_proof(rows), sampled) {
        (None, None) if facts.summary.progress_goal == Some(name) => {
            ("not checked", "because only a simulation checks a progress goal".to_string())
        }
        (None, None) => ("not checked", "by any engine".to_string()),
        (None, Some(runs)) => ("sampled", format!("in {runs}, but without a proof")),
        (Some(proved), None) => (PARTLY_PROVED, format!("{proved}; others are not checked")),
        (Some(proved), Some(_)) => (PARTLY_PROVED, format!("{proved}; others are only sampled")),
    }
}

/// Describes the deepest search that was cut off, and the first narrower one that has ended.
fn partial_proof(rows: &[&Row]) -> Option<String> {
    let depth = |row: &Row| match row.status {
        Status::ProvedToDepth(depth) => Some(depth),
        _ => None,
    };
    let deepest =
        rows.iter().filter_map(|row| Some((depth(row)?, row))).max_by_key(|(depth, _)| *depth);
    let narrower = rows.iter().find(|row| row.narrower.is_some() && row.status == Status::Proved);

    let mut runs = Vec::new();
    if let Some((depth, row)) = deepest {
        // Narrower bounds reach every goal.
        let is_missed_by_all = |miss: &Missed| {
            let mut own = rows.iter().filter(|row| row.is_own_search());
            matches!(miss, Missed::Goal(_)) && own.all(|row| row.missed.contains(miss))
        };
        let is_shallow = narrower.is_none() && row.missed.iter().any(is_missed_by_all);
        let remark = if is_shallow { ", which do not reach every goal" } else { "" };
        runs.push(format!("of up to {}{remark}", quantity(depth.into(), "step")));
    }
    runs.extend(
        narrower.and_then(|row| row.narrower.as_ref()).map(|bounds| format!("with {bounds}")),
    );

    let used = deepest.map(|(_, row)| row).into_iter().chain(narrower);
    let stand_ins = used.map(|row| stand_ins(row)).max_by_key(String::len)?;
    Some(format!("for runs {}{stand_ins}", runs.join(", and runs ")))
}

fn sampled_runs(rows: &[Row], name: &str) -> u64 {
    let runs = rows.iter().filter(|row| row.property == name && row.method == Method::Simulation);
    runs.map(|row| if let Status::Sampled(runs) = row.status { runs } else { 0 }).sum()
}

/// Names what a search has tried in place of all that the scenario allows.
pub(super) fn name_stand_in(withheld: &Withheld) -> Option<&'static str> {
    match withheld {
        Withheld::RunsOutsideOutline => Some("only the runs that follow the outline"),
        Withheld::Samples => Some("0 for each random sample"),
        Withheld::Seeds => Some("one seed for each sealed machine"),
        Withheld::RandomInputs => Some("fixed inputs in place of the random ones"),
        Withheld::GeneratedRequests => Some("none of the generated requests"),
        Withheld::CutBehaviours | Withheld::Fairness | Withheld::AfterKnownViolations => None,
    }
}

fn stand_ins(row: &Row) -> String {
    match Vec::from_iter(row.withheld.iter().filter_map(name_stand_in)).join(" and ") {
        names if names.is_empty() => names,
        names => format!(", with {names}"),
    }
}
