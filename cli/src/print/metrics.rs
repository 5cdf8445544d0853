//! Prints what the clients of a simulation saw, and its further failures.

use splitbrain::report::{FailureReport, SimulateReport};
use splitbrain::simulate::RunId;
use splitbrain::simulate::{Requests, Slice};

use super::command::Opener;
use super::counts::RunCounts;
use super::{Page, count};

/// Prints the measurements. Without `details`, only the requests are counted.
pub(crate) fn metrics(page: &mut Page, report: &SimulateReport, runs: RunCounts, details: bool) {
    let Some(metrics) = &report.measured else { return request_count(page, report, runs) };
    if let Some(requests) = &metrics.requests {
        page.row("requests", &outcomes(requests));
    } else {
        request_count(page, report, runs);
    }
    if !details {
        return;
    }
    if let Some(requests) = &metrics.requests {
        page.row("latency", &latency(requests));
        page.row("available", &availability(requests));
    }
    let counts = metrics.counts.iter().map(|(name, times)| format!("{} {name}", count(*times)));
    page.list("counted", &counts.collect::<Vec<_>>(), ", ");
}

/// Prints the number of requests, for scenarios that do not recognise responses.
fn request_count(page: &mut Page, report: &SimulateReport, runs: RunCounts) {
    let requests = report.tally.requests;
    let per_run = runs.tenths_per_run(requests);
    if requests > 0 {
        page.row(
            "requests",
            &format!("{} sent, {} per run", count(requests), format_tenths(per_run)),
        );
    }
}

fn outcomes(requests: &Requests) -> String {
    let mut parts = format!(
        "{} sent, {} answered, {} abandoned",
        count(requests.asked),
        count(requests.answered),
        count(requests.given_up)
    );
    let pending = requests.asked.saturating_sub(requests.answered + requests.given_up);
    if pending > 0 {
        parts.push_str(&format!(", {} still pending when their run ended", count(pending)));
    }
    if let Some(tenths) = requests.tenths_of_messages_each {
        parts.push_str(&format!("; {} messages per answer", format_tenths(tenths)));
    }
    parts
}

/// Formats the latency percentiles.
fn latency(requests: &Requests) -> String {
    let Some(latency) = &requests.latency else { return String::new() };
    let percentiles = [
        ("p50", latency.p50),
        ("p90", latency.p90),
        ("p99", latency.p99),
        ("p99.9", latency.p99_9),
        ("max", latency.max),
    ];
    let parts = percentiles.map(|(name, micros)| format!("{name} {}", format_micros(micros)));
    parts.join(", ")
}

fn availability(requests: &Requests) -> String {
    let phases = [
        ("during faults", &requests.availability.stormy),
        ("afterwards", &requests.availability.healed),
    ];
    let parts = phases.iter().filter_map(|(phase, slices)| {
        let sum = Slice::sum(slices);
        percentage(sum.served, sum.wanted).map(|share| format!("{share} {phase}"))
    });
    let parts: Vec<String> = parts.collect();
    if parts.is_empty() {
        String::new()
    } else {
        format!("{} (of the seconds in which a client waited)", parts.join(", "))
    }
}

/// Formats a percentage, rounded down so that only the whole is 100 %. Returns `None` if `whole` is
/// 0.
pub(crate) fn percentage(part: u64, whole: u64) -> Option<String> {
    let tenths = u128::from(part) * 1_000;
    let tenths = tenths.checked_div(u128::from(whole))? as u64;
    Some(match tenths {
        1_000 => "100 %".to_string(),
        _ => format!("{} %", format_tenths(tenths)),
    })
}

/// Formats a number of tenths: `12.3`.
pub(crate) fn format_tenths(tenths: u64) -> String {
    format!("{}.{}", count(tenths / 10), tenths % 10)
}

/// Formats microseconds with three digits: `1.23 ms`, `45.6 s`.
pub(crate) fn format_micros(micros: u64) -> String {
    let (unit, name) = match micros {
        0..1_000 => return format!("{micros} µs"),
        1_000..1_000_000 => (1_000, "ms"),
        _ => (1_000_000, "s"),
    };
    let whole = micros / unit;
    match whole {
        0..10 => format!("{whole}.{:02} {name}", micros % unit * 100 / unit),
        10..100 => format!("{whole}.{} {name}", micros % unit * 10 / unit),
        _ => format!("{} {name}", count(whole)),
    }
}

/// Briefly prints the failures after the first. `saved` has the path of each counterexample.
pub(crate) fn other_failures(
    page: &mut Page,
    program: Opener,
    report: &SimulateReport,
    saved: &[Option<String>],
    rerun: &[String],
) {
    let Some(first) = &report.failure else { return };
    if report.other_failures.is_empty() {
        return;
    }
    page.gap();
    page.line(&format!(
        "{} kinds of failure were kept. The one above is {}; the others:",
        report.other_failures.len() + 1,
        describe_similar(first)
    ));
    for ((failure, path), rerun) in report.other_failures.iter().zip(saved).zip(rerun) {
        page.gap();
        page.row("violated", &format!("{}: {}", failure.invariant, failure.reason));
        let (run, seed) = (RunId::of(failure.run), failure.seed);
        page.row("failed", &format!("{run} of seed {seed}, {}", describe_similar(failure)));
        if let Some(counterexample) = &failure.counterexample {
            super::counterexample::size(page, counterexample, Some(failure), &[]);
        }
        match path {
            Some(path) => {
                page.unwrapped_row("replay", &program.open("replay", path).to_string());
            }
            None => page.unwrapped_row("rerun", rerun),
        }
    }
}

/// Describes how many failed runs are of the same kind.
pub(crate) fn describe_similar(failure: &FailureReport) -> String {
    match failure.alike {
        1 => "the only run of its kind".to_string(),
        total => format!("the first of {} runs of its kind", count(total)),
    }
}

/// Formats virtual time.
pub(crate) fn format_virtual_time(micros: u64) -> String {
    super::simulate::virtual_time(micros / 1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_have_three_digits() {
        for (micros, text) in [
            (0, "0 µs"),
            (999, "999 µs"),
            (1_234, "1.23 ms"),
            (45_678, "45.6 ms"),
            (999_999, "999 ms"),
            (1_000_000, "1.00 s"),
            (3_456_000_000, "3,456 s"),
        ] {
            assert_eq!(format_micros(micros), text);
        }
    }

    #[test]
    fn only_the_whole_is_100_percent() {
        for (part, whole, text) in
            [(0, 7, "0.0 %"), (999_999, 1_000_000, "99.9 %"), (3, 3, "100 %"), (1, 3, "33.3 %")]
        {
            assert_eq!(percentage(part, whole).as_deref(), Some(text));
        }
        assert_eq!(percentage(0, 0), None);
    }
}
