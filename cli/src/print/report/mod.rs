//! The HTML report of a simulation: one self-contained, reproducible file with a light and a dark
//! theme.

mod charts;
mod failures;

use std::fmt::Write;

use splitbrain::Verdict;
use splitbrain::catalog::Parameter;
use splitbrain::report::SimulateReport;
use splitbrain::simulate::{Requests, Slice};

use super::measures::{lasted, share, short, tenths_in_words};
use super::simulate::{MEANT_FOR_EXPLORING, RunCounts, covered, fault_kinds};
use super::{changed_parameters, count, of, progress_in_words};

const STYLE: &str = include_str!("style.css");

/// The contents of the report.
pub(crate) struct Contents<'a> {
    pub(crate) report: &'a SimulateReport,
    pub(crate) runs: RunCounts,
    /// The model's parameters, with their defaults.
    pub(crate) parameters: &'static [Parameter],
    /// The program's name.
    pub(crate) program: &'a str,
    /// For each kept failure: the path of its counterexample, and the command that repeats its run.
    pub(crate) saved: &'a [Option<String>],
    pub(crate) again: &'a [String],
    /// The commands to suggest if a scenario that is meant for exploration fails in simulation.
    pub(crate) instead: &'a [String],
}

/// Returns the page.
pub(crate) fn page(contents: &Contents<'_>) -> String {
    let report = contents.report;
    let mut body = String::new();
    head(&mut body, contents);
    tiles(&mut body, report, contents.runs);
    if let Some(requests) = report.measured.as_ref().and_then(|measured| measured.requests.as_ref())
    {
        pictures(&mut body, requests);
    }
    failures::failures(&mut body, contents);
    body.push_str("<div class=\"columns\">\n");
    goals(&mut body, report);
    tallies(&mut body, report, contents.runs);
    body.push_str("</div>\n");
    system(&mut body, report, contents.parameters);
    let title = escaped(&format!("{} {}", report.system.model, report.system.scenario));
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

/// Escapes `text` for use in elements and attributes.
fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\'' => safe.push_str("&#39;"),
            other => safe.push(other),
        }
    }
    safe
}

fn head(body: &mut String, contents: &Contents<'_>) {
    let report = contents.report;
    let system = &report.system;
    let (mood, sign, word) = match (&report.verdict, &system.bug) {
        (Verdict::Holds { .. }, None) => ("good", "✓", "holds"),
        (Verdict::Holds { .. }, Some(_)) => ("unsure", "?", "not reached within these bounds"),
        (Verdict::Violated { .. }, _) => ("bad", "✗", "violated"),
        (Verdict::Inconclusive { .. }, _) => ("unsure", "?", "inconclusive"),
        (Verdict::Vacuous { .. }, _) => ("unsure", "∅", "vacuous"),
    };
    let bug = system.bug.as_ref().map_or(String::new(), |bug| format!(" with bug {bug}"));
    let name = escaped(&format!("{} {}{bug}", system.model, system.scenario));
    put!(body, "<header class=\"{mood}\">");
    put!(body, "<p class=\"kicker\">{} · simulation</p>", escaped(contents.program));
    put!(body, "<h1>{name} <span class=\"verdict\">{sign} {word}</span></h1>");
    let why = match &report.verdict {
        Verdict::Holds { .. } => None,
        Verdict::Violated { invariant, reason } => {
            let reason = report.failure.as_ref().map_or(&reason[..], failures::reason_of);
            Some(format!("{invariant}: {reason}"))
        }
        Verdict::Inconclusive { why, .. } => Some(why.clone()),
        Verdict::Vacuous { missing } => Some(format!("never reached: {}", missing.join(", "))),
    };
    if let Some(why) = why {
        put!(body, "<p class=\"why\">{}</p>", escaped(&why));
    }
    if !contents.instead.is_empty() {
        put!(
            body,
            "<p class=\"why\">The scenario is meant for {MEANT_FOR_EXPLORING}. Instead:</p>"
        );
        put!(body, "<pre class=\"commands\">{}</pre>", escaped(&contents.instead.join("\n")));
    }
    put!(body, "<p class=\"covered\">{}</p>", escaped(&covered(report, contents.runs)));
    put!(body, "</header>");
}

fn tiles(body: &mut String, report: &SimulateReport, runs: RunCounts) {
    let (all_runs, measured_run) =
        (runs.timed + runs.paced, if runs.timed > 0 { "timed run" } else { "run" });
    let mut all = vec![
        Tile(
            count(all_runs),
            if all_runs == 1 { "run" } else { "runs" }.to_string(),
            format!("{} failed", count(report.failures)),
        ),
        Tile(
            lasted(report.virtual_micros),
            "virtual time".to_string(),
            of(report.tally.steps, "step"),
        ),
    ];
    if let Some(measured) = &report.measured {
        all.extend(measured.requests.iter().flat_map(of_requests));
        for (name, times) in &measured.counts {
            let each = (times * 10).checked_div(report.runs).unwrap_or(0);
            let each = format!("{} per {measured_run}", tenths_in_words(each));
            all.push(Tile(count(*times), (*name).to_string(), each));
        }
    }
    put!(body, "<div class=\"tiles\">");
    for Tile(value, what, more) in &all {
        let (value, what, more) = (escaped(value), escaped(what), escaped(more));
        put!(body, "<div><b>{value}</b><span>{what}</span><small>{more}</small></div>");
    }
    put!(body, "</div>");
}

/// A figure, its label, and a secondary figure.
struct Tile(String, String, String);

/// Returns the tiles about requests.
fn of_requests(requests: &Requests) -> Vec<Tile> {
    let mut all = vec![Tile(
        count(requests.answered),
        "requests answered".to_string(),
        format!("of {} asked", count(requests.asked)),
    )];
    if let Some(latency) = &requests.latency {
        all.push(Tile(
            short(latency.p50),
            "median wait".to_string(),
            format!("p99 {}", short(latency.p99)),
        ));
    }
    let available = |slices: &[Slice]| {
        let sum = Slice::sum(slices);
        share(sum.served, sum.wanted)
    };
    let availability = &requests.availability;
    if let Some(stormy) = available(&availability.stormy) {
        let healed = available(&availability.healed);
        let healed = healed.map_or(String::new(), |healed| format!("{healed} after faults stop"));
        all.push(Tile(stormy, "available during faults".to_string(), healed));
    }
    if let Some(tenths) = requests.tenths_of_messages_each {
        let given_up = format!("{} abandoned", count(requests.given_up));
        all.push(Tile(tenths_in_words(tenths), "messages per answer".to_string(), given_up));
    }
    all
}

fn pictures(body: &mut String, requests: &Requests) {
    if let Some(latency) = &requests.latency {
        put!(body, "<section>\n<h2>How long clients waited</h2>");
        put!(
            body,
            "<p class=\"note\">The time from a request’s first attempt to its answer; \
             {}, on a logarithmic scale.</p>",
            of(latency.count, "request")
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
        columns.iter().for_each(|(_, micros)| put!(body, "<td>{}</td>", short(*micros)));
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
        let of_all = share(*runs, report.runs).unwrap_or_default();
        let sentence = report.system.goals.iter().find(|(goal, _)| goal == name);
        let sentence = sentence.map_or("", |(_, sentence)| sentence);
        let bar = charts::bar(*runs, report.runs);
        put!(
            body,
            "<tr title=\"{}\"><th>{}</th><td class=\"bar\">{bar}</td><td class=\"number\">{}</td>\
             <td class=\"number\">{of_all}</td></tr>",
            escaped(sentence),
            escaped(name),
            count(*runs),
        );
    }
    put!(body, "</table>\n</section>");
}

fn tallies(body: &mut String, report: &SimulateReport, runs: RunCounts) {
    let kinds = fault_kinds(&report.tally);
    put!(body, "<section>\n<h2>Faults</h2>\n<table>");
    for (times, _, many) in kinds.iter().filter(|(times, ..)| *times > 0) {
        let each = runs.tenths_per_run(*times);
        put!(
            body,
            "<tr><th>{many}</th><td class=\"number\">{}</td><td class=\"number\">{} per run</td></tr>",
            count(*times),
            tenths_in_words(each)
        );
    }
    if kinds.iter().all(|(times, ..)| *times == 0) {
        put!(body, "<tr><td>none</td></tr>");
    }
    put!(body, "</table>\n</section>");
}

fn system(body: &mut String, report: &SimulateReport, parameters: &[Parameter]) {
    let system = &report.system;
    put!(body, "<section>\n<h2>What was checked</h2>\n<dl>");
    for (name, sentence, _) in &system.invariants {
        put!(body, "<dt>{}</dt><dd>{}</dd>", escaped(name), escaped(sentence));
    }
    if let Some((name, sentence)) = progress_in_words(system) {
        put!(body, "<dt>{}</dt><dd>{}</dd>", escaped(&name), escaped(&sentence));
    }
    put!(body, "</dl>");
    if system.only.is_some() {
        put!(body, "<p class=\"note\">No other invariant was checked.</p>");
    }
    let set = changed_parameters(system, parameters);
    put!(body, "<p class=\"note\">{}</p>", escaped(&system.assumptions.join(" · ")));
    if !set.is_empty() {
        put!(body, "<p class=\"note\">{}</p>", escaped(&set.join(", ")));
    }
    if !report.marks.is_empty() {
        put!(body, "<h3>Lines of the bug</h3>\n<table>");
        for (mark, (runs, times)) in &report.marks {
            let (mark, runs, times) = (escaped(mark), of(*runs, "run"), of(*times, "time"));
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
        escaped(&report.digest)
    );
}

#[cfg(test)]
mod tests {
    use super::escaped;

    #[test]
    fn nothing_in_a_text_is_markup() {
        assert_eq!(escaped("<b a=\"1\">'&"), "&lt;b a=&quot;1&quot;&gt;&#39;&amp;");
    }
}
