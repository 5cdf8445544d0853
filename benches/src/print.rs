//! Prints the results of `bench`.

use splitbrain_cli::inside::{Page, Tone, count};

use crate::measure::{Measured, Outcome};
use crate::rows::{Row, Scaling, format_counts, relative_time, scaling};
use crate::workloads::{Size, Workload};

/// The width of an engine's name in front of a remark.
const ENGINE_WIDTH: usize = 27;

/// Prints the table of one workload: each engine's counts, rates, memory per state and time
/// relative to splitbrain's explorer. Any differences in the counts follow.
pub(crate) fn workload(page: &mut Page, workload: &Workload, rows: &[Row], differences: &[String]) {
    page.gap();
    page.headline(Tone::Plain, &format!("{}: {}", workload.name, workload.subject.about()));
    page.line(&columns([
        "engine",
        "states",
        "transitions",
        "seconds",
        "states/s",
        "transitions/s",
        "B/state",
        "time",
    ]));
    for row in rows {
        match &row.outcome {
            Outcome::Measured(measured) => page.line(&format_row(row, measured, rows)),
            Outcome::Unavailable { why } | Outcome::Failed { why } => {
                page.row_with_width(ENGINE_WIDTH, row.engine.name(), why);
            }
        }
    }
    for row in rows {
        if let Some(scaling) = scaling(row, rows) {
            page.row_with_width(ENGINE_WIDTH, row.engine.name(), &format_scaling(row, scaling));
        }
    }
    for difference in differences {
        page.headline(Tone::Bad, difference);
    }
    page.gap();
}

/// Describes the speedup of a row, its serial share and the time of each parallel phase.
fn format_scaling(row: &Row, Scaling { speedup, serial_share }: Scaling) -> String {
    let mut text = format!("speedup {speedup:.2}");
    if let Some(share) = serial_share {
        let phases =
            row.phases.iter().map(|(phase, seconds)| format!("{phase} {:.0}", seconds * 1e3));
        let phases = phases.collect::<Vec<_>>().join(", ");
        text += &format!("; serial share {:.0}%; parallel ms: {phases}", share * 1e2);
    }
    text
}

fn format_row(row: &Row, measured: &Measured, rows: &[Row]) -> String {
    let counts = measured.counts;
    let seconds = row.seconds().unwrap_or(measured.seconds);
    let rate = |number: u64| count((number as f64 / seconds.max(0.000_001)) as u64);
    let bytes = measured.bytes.map(|bytes| count(bytes / counts.states.max(1)));
    let time = relative_time(row, rows).map(format_ratio);
    columns([
        row.engine.name(),
        &count(counts.states),
        &count(counts.transitions),
        &format!("{seconds:.3}"),
        &rate(counts.states),
        &rate(counts.transitions),
        &bytes.unwrap_or_else(|| "–".to_string()),
        &time.unwrap_or_else(|| "–".to_string()),
    ])
}

/// Prints the legend of the table.
pub(crate) fn legend(page: &mut Page) {
    page.row(
        "seconds",
        "CPU time; wall-clock time for searches that are shorter than one second or use several \
         threads",
    );
    page.row(
        "speedup",
        "over the same engine on one thread; 2 processes show what the machine allows",
    );
    page.row(
        "serial",
        "the time outside the parallel phases, as a share of the time on one thread",
    );
    page.row("B/state", "peak memory minus initial memory, per state");
    page.row(
        "time",
        "relative to splitbrain on one thread; for a row with several threads, both times are \
         wall-clock times",
    );
}

/// Formats a ratio, with two decimals if it is small.
fn format_ratio(ratio: f64) -> String {
    match ratio {
        ..0.95 => format!("{ratio:.2}×"),
        _ => format!("{ratio:.1}×"),
    }
}

fn columns(cells: [&str; 8]) -> String {
    let [engine, states, transitions, seconds, state_rate, transition_rate, bytes, time] = cells;
    format!(
        "  {engine:<26}{states:>11}{transitions:>12}{seconds:>8}{state_rate:>11}\
         {transition_rate:>14}{bytes:>9}{time:>8}"
    )
}

/// Prints the list of workloads, with their published counts.
pub(crate) fn list(page: &mut Page, workloads: &[&Workload]) {
    for workload in workloads {
        page.gap();
        page.headline(Tone::Plain, workload.name);
        page.row("about", &workload.subject.about());
        let counts = workload.counts.map(format_counts);
        page.row("expected", counts.as_deref().unwrap_or("the same for every engine"));
        let engines = workload.engines(true, false).into_iter();
        let names = engines.map(|engine| {
            if workload.slow_engines.contains(&engine) {
                format!("{} (with --long)", engine.name())
            } else {
                engine.name().to_string()
            }
        });
        page.list("engines", &names.collect::<Vec<_>>(), " · ");
        page.row(
            "selected",
            match workload.size {
                Size::Short => "with --short",
                Size::Full => "",
                Size::Long => "with --long",
            },
        );
    }
}
