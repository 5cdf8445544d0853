//! The HTML report of a simulation: one self-contained, reproducible file with a light and a dark
//! theme.

mod charts;
mod failures;

use std::fmt::Write;

use splitbrain::Verdict;
use splitbrain::catalog::AnyModel;
use splitbrain::internal::escape_markup as escape;
use splitbrain::report::SimulateReport;
use splitbrain::simulate::TailRuns;
use splitbrain::simulate::{Requests, Slice};

use super::counts::{RunCounts, fault_kinds};
use super::metrics::{format_micros, format_tenths, format_virtual_time, percentage};
use super::simulate::{EXPLORATION_ONLY, describe_extent};
use super::{count, describe_progress, quantity};

const STYLE: &str = include_str!("style.css");

/// The contents of the report.
pub(crate) struct Contents<'a> {
    pub(crate) model: &'a dyn AnyModel,
    pub(crate) report: &'a SimulateReport,
    pub(crate) runs: RunCounts,
    pub(crate) tail: TailRuns,
    /// The parameters that differ from their defaults, formatted.
    pub(crate) parameters: &'a [String],
    /// The program's name.
    pub(crate) program: super::command::Opener,
    /// For each kept failure: the path of its counterexample, and the command that repeats its run.
    pub(crate) saved: &'a [Option<String>],
    pub(crate) reruns: &'a [String],
    /// The commands to suggest if a scenario that is meant for exploration fails in simulation.
    pub(crate) suggestions: &'a [String],
}

/// Returns the page.
pub(crate) fn page(contents: &Contents<'_>) -> String {
    let report = contents.report;
    let mut body = String::new();
    head(&mut body, contents);
    tiles(&mut body, report, contents.runs);
    if let Some(requests) = report.measured.as_ref().and_then(|measured| measured.requests.as_ref())
    {
        chart_sections(&mut body, requests);
    }
    failures::failures(&mut body, contents);
    body.push_str("<div class=\"columns\">\n");
    goals(&mut body, report);
    fault_table(&mut body, report, contents.runs);
    body.push_str("</div>\n");
    system(&mut body, report, contents.parameters);
    let title = escape(&format!("{} {}", report.system.model, report.system.scenario));
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n<meta \
         name=\"viewport\" content=\"width=device-width,initial-scale=1\">\n<meta \
         name=\"color-scheme\" content=\"light dark\">\n<title>{title}, simulated</title>\n\
         <style>\n{STYLE}</style>\n</head>\n<body>\n<main>\n{body}</main>\n</body>\n</html>\n"
    )
}

/// Appends a line to a `String`, which cannot fail.
macro_rules! put {
    ($text:expr, $($words:tt)*) => {{
        let _ = writeln!($text, $($words)*);
    }};
}
use put;

fn head(body: &mut String, contents: &Contents<'_>) {
    let report = contents.report;
    let system = &report.system;
    let (tone, sign, word) = match (&report.verdict, &system.bug) {
        (Verdict::Holds { .. }, None) => ("good", "✓", "holds"),
        (Verdict::Holds { .. }, Some(_)) => ("unsure", "?", "not reached within these bounds"),
        (Verdict::Violated { .. }, _) => ("bad", "✗", "violated"),
        (Verdict::Inconclusive { .. }, _) => ("unsure", "?", "inconclusive"),
        (Verdict::Vacuous { .. }, _) => ("unsure", "∅", "vacuous"),
    };
    let bug = system.bug.as_ref().map_or(String::new(), |bug| format!(" with bug {bug}"));
    let name = escape(&format!("{} {}{bug}", system.model, system.scenario));
    put!(body, "<header class=\"{tone}\">");
    put!(body, "<p class=\"kicker\">{} · simulation</p>", escape(contents.program.name));
    put!(body, "<h1>{name} <span class=\"verdict\">{sign} {word}</span></h1>");
    let message = match &report.verdict {
        Verdict::Holds { .. } => None,
        Verdict::Violated { invariant, reason } => {
            let reason = report.failure.as_ref().map_or(&reason[..], failures::reason_of);
            Some(format!("{invariant}: {reason}"))
        }
        Verdict::Inconclusive { why: message, .. } => Some(message.clone()),
        Verdict::Vacuous { missing } => Some(format!("never reached: {}", missing.join(", "))),
    };
    if let Some(message) = message {
        put!(body, "<p class=\"why\">{}</p>", escape(&message));
    }
    if !contents.suggestions.is_empty() {
        put!(body, "<p class=\"why\">The scenario is meant for {EXPLORATION_ONLY}. Instead:</p>");
        put!(body, "<pre class=\"commands\">{}</pre>", escape(&contents.suggestions.join("\n")));
    }
    put!(
        body,
        "<p class=\"covered\">{}</p>",
        escape(&describe_extent(report, contents.runs, contents.tail))
    );
    put!(body, "</header>");
}

fn tiles(body: &mut String, report: &SimulateReport, runs: RunCounts) {
    let all_runs = runs.timed + runs.paced;
    let measured_run = if runs.timed > 0 { "timed run" } else { "run" };
    let mut tiles = vec![
        Tile(
            count(all_runs),
            if all_runs == 1 { "run" } else { "runs" }.to_string(),
            format!("{} failed", count(report.failures)),
        ),
        Tile(
            format_virtual_time(report.virtual_micros),
            "virtual time".to_string(),
            quantity(report.tally.steps, "step"),
        ),
    ];
    if let Some(measured) = &report.measured {
        tiles.extend(measured.requests.iter().flat_map(request_tiles));
        for (name, times) in &measured.counts {
            let per_run = (times * 10).checked_div(report.runs).unwrap_or(0);
            let per_run = format!("{} per {measured_run}", format_tenths(per_run));
            tiles.push(Tile(count(*times), (*name).to_string(), per_run));
        }
    }
    put!(body, "<div class=\"tiles\">");
    for Tile(value, label, detail) in &tiles {
        let value = escape(value);
        let label = escape(label);
        let detail = escape(detail);
        put!(body, "<div><b>{value}</b><span>{label}</span><small>{detail}</small></div>");
    }
    put!(body, "</div>");
}

/// A figure, its label, and a secondary figure.
struct Tile(String, String, String);

/// Returns the tiles about requests.
fn request_tiles(requests: &Requests) -> Vec<Tile> {
    let mut tiles = vec![Tile(
        count(requests.answered),
        "requests answered".to_string(),
        format!("of {} asked", count(requests.asked)),
    )];
    if let Some(latency) = &requests.latency {
        tiles.push(Tile(
            format_micros(latency.p50),
            "median wait".to_string(),
            format!("p99 {}", format_micros(latency.p99)),
        ));
    }
    let available = |slices: &[Slice]| {
        let sum = Slice::sum(slices);
        percentage(sum.served, sum.wanted)
    };
    let availability = &requests.availability;
    if let Some(during_faults) = available(&availability.stormy) {
        let after_faults = available(&availability.healed);
        let after_faults = after_faults
            .map_or(String::new(), |after_faults| format!("{after_faults} after faults stop"));
        tiles.push(Tile(during_faults, "available during faults".to_string(), after_faults));
    }
    if let Some(tenths) = requests.tenths_of_messages_each {
        let abandoned = format!("{} abandoned", count(requests.given_up));
        tiles.push(Tile(format_tenths(tenths), "messages per answer".to_string(), abandoned));
    }
    tiles
}

fn chart_sections(body: &mut String, requests: &Requests) {
    if let Some(latency) = &requests.latency {
        put!(body, "<section>\n<h2>How long clients waited</h2>");
        put!(
            body,
            "<p class=\"note\">The time from a request’s first attempt to its answer; \
             {}, on a logarithmic scale.</p>",
            quantity(latency.count, "request")
        );
        body.push_str(&charts::latency(latency));
        put!(body, "<table class=\"percentiles\"><tr>");
        let columns = [
            ("p50", latency.p50),
            ("p90", latency.p90),
            ("p99", latency.p99),
            ("p99.9", latency.p99_9),
            ("max", latency.max),
        ];
        columns.iter().for_each(|(name, _)| put!(body, "<th>{name}</th>"));
        put!(body, "</tr><tr>");
        columns.iter().for_each(|(_, micros)| put!(body, "<td>{}</td>", format_micros(*micros)));
        put!(body, "</tr></table>\n</section>");
    }
    let availability = &requests.availability;
    if !availability.stormy.is_empty() || !availability.healed.is_empty() {
        put!(body, "<section>\n<h2>When they were served</h2>");
        put!(
            body,
            "<p class=\"note\">For each second: the share of runs with an answer, among those with a \
         waiting client. Paler bars are based on fewer runs.</p>"
        );
        body.push_str(&charts::availability(availability));
        put!(body, "</section>");
    }
}

fn goals(body: &mut String, report: &SimulateReport) {
    if report.goals.is_empty() {
        return;
    }
    put!(body, "<section>\n<h2>Goals reached</h2>\n<table>");
    for (name, runs) in &report.goals {
        let percent = percentage(*runs, report.runs).unwrap_or_default();
        let description = report.system.goals.iter().find(|(goal, _)| goal == name);
        let description = description.map_or("", |(_, description)| description);
        let bar = charts::bar(*runs, report.runs);
        put!(
            body,
            "<tr title=\"{}\"><th>{}</th><td class=\"bar\">{bar}</td><td class=\"number\">{}</td>\
             <td class=\"number\">{percent}</td></tr>",
            escape(description),
            escape(name),
            count(*runs),
        );
    }
    put!(body, "</table>\n</section>");
}

fn fault_table(body: &mut String, report: &SimulateReport, runs: RunCounts) {
    let kinds = fault_kinds(&report.tally);
    put!(body, "<section>\n<h2>Faults</h2>\n<table>");
    for (times, _, label) in kinds.iter().filter(|(times, ..)| *times > 0) {
        let per_run = runs.tenths_per_run(*times);
        put!(
            body,
            "<tr><th>{label}</th><td class=\"number\">{}</td><td class=\"number\">{} per run</td></tr>",
            count(*times),
            format_tenths(per_run)
        );
    }
    if kinds.iter().all(|(times, ..)| *times == 0) {
        put!(body, "<tr><td>none</td></tr>");
    }
    put!(body, "</table>\n</section>");
}

fn system(body: &mut String, report: &SimulateReport, parameters: &[String]) {
    let system = &report.system;
    put!(body, "<section>\n<h2>What was checked</h2>\n<dl>");
    for (name, description, _) in &system.invariants {
        put!(body, "<dt>{}</dt><dd>{}</dd>", escape(name), escape(description));
    }
    if let Some((name, description)) = describe_progress(system) {
        put!(body, "<dt>{}</dt><dd>{}</dd>", escape(&name), escape(&description));
    }
    put!(body, "</dl>");
    if system.only.is_some() {
        put!(body, "<p class=\"note\">No other invariant was checked.</p>");
    }
    put!(body, "<p class=\"note\">{}</p>", escape(&system.assumptions.join(" · ")));
    if !parameters.is_empty() {
        put!(body, "<p class=\"note\">{}</p>", escape(&parameters.join(", ")));
    }
    if !report.marks.is_empty() {
        put!(body, "<h3>Lines of the bug</h3>\n<table>");
        for (mark, (runs, times)) in &report.marks {
            let mark = escape(mark);
            let runs = quantity(*runs, "run");
            let times = quantity(*times, "time");
            put!(
                body,
                "<tr><th>{mark}</th><td class=\"number\">{times}</td><td class=\"number\">in \
                 {runs}</td></tr>"
            );
        }
        put!(body, "</table>");
    }
    put!(body, "</section>");
    put!(
        body,
        "<footer>seed {} · fingerprint <code>{}</code></footer>",
        report.seed,
        escape(&report.digest)
    );
}
