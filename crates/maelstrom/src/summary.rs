//! Chooses what a report prints of a failed run.

use std::time::Duration;

use splitbrain::NodeId;
use splitbrain::explain::{Row, RowKind, Timeline};

use crate::failure::Failure;
use crate::history::Operation;
use crate::run::Run;

// The bonuses of rows. The wrong operation is the last one that the checker names.
const WRONG_OPERATION: i32 = 1_000;
/// Another operation that the checker names, or a fault.
const WITNESS: i32 = 300;
/// What the node of the wrong operation received while it was pending, and what it sent.
const INPUT: i32 = 250;
const OUTPUT: i32 = 200;
/// What was sent to that node earlier, and the exchanges for the other operations.
const BACKGROUND: i32 = 60;
/// Anything else from the start of the wrong operation on.
const UNRELATED: i32 = -60;
/// The number of operations, and of faults, in an outline.
const OUTLINE_ITEMS: usize = 10;

fn witnesses<'a>(run: &'a Run, failure: &Failure) -> Vec<&'a Operation> {
    let history = run.journal.history.iter();
    history.filter(|operation| failure.completions.contains(&operation.completed)).collect()
}

/// Selects the operations that show a failure, and the messages on which their replies depend.
pub(crate) fn abridge(timeline: &Timeline, run: &Run, failure: &Failure) -> Timeline {
    let witnesses = witnesses(run, failure);
    let Some(wrong) = witnesses.last() else { return timeline.summary() };
    let node = |operation: &Operation| Some(NodeId::at(operation.node));
    timeline.focused_summary(&|row: &Row| {
        let ends = [row.sender.map(|(sender, _)| sender), row.node];
        let is_internal = row.sender.is_some() && !ends.contains(&Some(run.case.clients_id()));
        let shows = |operation: &&Operation| {
            row.time == Some(operation.completed.at) && row.text == operation.describe(&run.case)
        };
        let serves = |operation: &&Operation| {
            ends.contains(&node(operation))
                && (Some(operation.invoked.at)..=Some(operation.completed.at)).contains(&row.time)
        };
        let is_input = is_internal && row.node == node(wrong);
        match row.kind {
            RowKind::Event if shows(wrong) => WRONG_OPERATION,
            RowKind::Event if witnesses.iter().any(shows) => WITNESS,
            RowKind::Crash | RowKind::Restart | RowKind::Fault => WITNESS,
            _ if is_input && serves(wrong) => INPUT,
            _ if is_internal && serves(wrong) => OUTPUT,
            _ if is_internal && witnesses.iter().any(serves) => BACKGROUND,
            _ if row.time >= Some(wrong.invoked.at) && !serves(wrong) => UNRELATED,
            _ if is_input => BACKGROUND,
            _ => 0,
        }
    })
}

/// Lists the last faults and operations that lead to a failure. Unlike a timeline, this needs no
/// further run.
pub(crate) fn outline(run: &Run, failure: &Failure) -> String {
    let case = &run.case;
    let mut operations = witnesses(run, failure);
    let end = operations.last().map_or(run.lasted, |wrong| wrong.completed.at);
    if operations.is_empty() {
        operations.extend(&run.journal.history);
    }
    let faults = case.faults.iter().flat_map(|due| {
        [due.at, due.until].map(|at| case.start + at).into_iter().zip(due.fault.describe(case))
    });
    let mut rows = Vec::from_iter(faults.filter(|(at, _)| *at <= end));
    rows.sort();
    rows.drain(..rows.len().saturating_sub(OUTLINE_ITEMS));
    let last = &operations[operations.len().saturating_sub(OUTLINE_ITEMS)..];
    rows.extend(last.iter().map(|operation| (operation.completed.at, operation.describe(case))));
    rows.sort_by_key(|(at, _)| *at);
    rows.push((end, format!("`{}` is violated", failure.property.name())));
    let lines = rows.iter().map(|(at, text)| {
        format!("{:>9.3}s  {text}", Duration::from_micros(at.as_micros()).as_secs_f64())
    });
    Vec::from_iter(lines).join("\n")
}
