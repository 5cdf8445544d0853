//! The report of `simulate`.

use splitbrain::Verdict;
use splitbrain::catalog::Engine;
use splitbrain::counterexample::FoundBy;
use splitbrain::report::{Facts, FailureReport, SimulateReport, SystemReport};
use splitbrain::simulate::{RunId, TailRuns};

use super::command::Command;
use super::counts::{RunCounts, fault_kinds};
use super::metrics::metrics;
use super::{Page, Printer, Style, count, counterexample, quantity, system};

/// The number of lines that are printed of a fault plan.
const PLAN_LINES: usize = 8;

/// What the command knows about a simulation beyond its report.
pub(crate) struct Context<'a> {
    /// The scenario's name in the headline.
    pub(crate) scenario: &'a str,
    pub(crate) runs: RunCounts,
    pub(crate) facts: &'a Facts,
    /// The command that repeats the failed run.
    pub(crate) rerun: String,
    /// The command that tries its faults on changed programs.
    pub(crate) retry: Option<Command>,
    /// The path of its counterexample.
    pub(crate) saved: Option<&'a str>,
    /// The command that repeats a run in which clients were rarely answered, or an empty string.
    pub(crate) unserved: &'a str,
    /// The commands to suggest if a scenario that is meant for exploration does not hold.
    pub(crate) suggestions: &'a [String],
    /// What the user has asked for, and the runs did not do.
    pub(crate) warnings: &'a [String],
}

/// Prints a simulation, with any counterexample first.
pub(crate) fn print(
    page: &mut Page,
    report: &SimulateReport,
    context: &Context<'_>,
    style: &Style,
) {
    let named = SystemReport { scenario: context.scenario.to_string(), ..report.system.clone() };
    page.fit(style.width);
    let is_brief =
        !style.details && report.failure.as_ref().is_some_and(|run| run.counterexample.is_some());
    let printer = Printer::new(&report.verdict, context.facts, style.details);
    printer.headline(page, &named, Engine::Simulate);

    // Shrinking can change the reason. The one at the top must describe the diagram below it.
    match (
        &report.verdict,
        report.failure.as_ref().and_then(|failure| failure.counterexample.as_ref()),
    ) {
        (Verdict::Violated { invariant, .. }, Some(found)) if found.invariant == *invariant => {
            page.row("violated", &format!("{invariant}: {}", found.reason));
            counterexample::expected(page, found, style);
        }
        _ => printer.reasons(page),
    }
    // These say that the runs were not the requested ones, so they precede any claim.
    context.warnings.iter().for_each(|warning| page.row("warning", warning));
    print_suggestions(page, context.suggestions);
    super::undecided_runs(page, context.facts);
    if let Some(failure) = &report.failure {
        print_failure(page, failure, context, style);
        page.gap();
    }

    printer.properties(page);
    page.row("covered", &describe_extent(report, context.runs, context.facts.tail));
    system(page, Engine::Simulate, &report.system, style, is_brief || report.verdict.holds());
    if !is_brief {
        page.row("progress", &progress(report, context));
    }
    printer.bounds(page);
    if !is_brief {
        page.row("faults", &faults(report, context.facts));
    }
    if style.details || matches!(report.verdict, Verdict::Vacuous { .. }) {
        page.list("goals", &goals(&report.goals, report.runs), ", ");
    }
    if !is_brief {
        page.row("known bug", &marks(report));
    }

    printer.notes(page);
    if !context.unserved.is_empty() {
        page.unwrapped_row("such a run", context.unserved);
    }
    if !is_brief {
        metrics(page, report, context.runs, style.details);
    }
    if style.details {
        page.row("fingerprint", &report.digest);
    }
}

/// The warning for a scenario that is meant for exploration and does not hold in simulation.
pub(crate) const EXPLORATION_ONLY: &str =
    "exploration only: its settings may not suit simulation, so the protocol may not be at fault";

fn print_suggestions(page: &mut Page, suggestions: &[String]) {
    if suggestions.is_empty() {
        return;
    }
    page.row("meant for", EXPLORATION_ONLY);
    let mut label = "instead";
    for command in suggestions {
        page.unwrapped_row(label, command);
        label = "";
    }
}

fn print_failure(page: &mut Page, failure: &FailureReport, context: &Context<'_>, style: &Style) {
    let (run, seed) = (RunId::of(failure.run), failure.seed);
    let counterexample = failure.counterexample.as_ref();
    if let Some(found) = counterexample {
        counterexample::size(page, found, Some(failure), &[]);
        counterexample::diagram(page, found, style);
        counterexample::saved(page, style, context.saved);
        if let Some(retry) = &context.retry {
            page.unwrapped_row("after a fix", &retry.to_string());
        }
        if context.saved.is_none() {
            page.gap();
        }
    }
    let is_shrunk = counterexample.is_some_and(|found| found.steps < failure.steps);
    let when = if is_shrunk { " before shrinking" } else { "" };
    let other = match RunId::of(shrunk_run(failure)) {
        same if same == run => String::new(),
        other => format!("; the trace is from {other}, which fails in the same way"),
    };
    page.row("failed", &format!("{run} of seed {seed}{}{when}{other}", steps(failure)));
    page.unwrapped_row("rerun", &context.rerun);
    // Without a counterexample, the plan is all there is to see.
    if style.details || counterexample.is_none() {
        plan(page, "fault plan", &failure.plan);
    }
    let Some(found) = counterexample.filter(|_| style.details) else { return };
    if !failure.stages.is_empty() {
        let stages = counterexample::stages(&failure.stages);
        page.row("shrunk", &format!("{stages}; {}", quantity(failure.tries, "try")));
    }
    counterexample::search_bounds(page, found);
    if let Some(shrunk) = found.plan.as_ref().filter(|shrunk| **shrunk != failure.plan) {
        plan(page, "shrunk plan", shrunk);
    }
}

/// Returns the number of the run from which the counterexample of a failure comes.
pub(crate) fn shrunk_run(failure: &FailureReport) -> u64 {
    match failure.counterexample.as_ref().map(|found| &found.found_by) {
        Some(FoundBy::Simulate { run, .. }) => *run,
        _ => failure.run,
    }
}

/// Formats the length of a failed run as a suffix, if it is known.
pub(crate) fn steps(failure: &FailureReport) -> String {
    match failure.steps {
        0 => String::new(),
        steps => format!(", {}", quantity(steps as u64, "step")),
    }
}

/// Prints the first lines of a fault plan.
pub(crate) fn plan(page: &mut Page, label: &str, plan: &str) {
    let mut label = label;
    for line in plan.lines().take(PLAN_LINES) {
        page.row(label, line);
        label = "";
    }
    let more = plan.lines().count().saturating_sub(PLAN_LINES);
    if more > 0 {
        page.row("", &format!("and {} (--json has them all)", quantity(more as u64, "more fault")));
    }
}

pub(crate) fn describe_extent(report: &SimulateReport, runs: RunCounts, tail: TailRuns) -> String {
    let runs = runs.describe();
    let failures = match report.failures {
        0 => String::new(),
        failures => format!(", {} failed", count(failures)),
    };
    let plans = report.plans.as_ref().map_or(String::new(), |plans| format!(" {plans}"));
    let twice = if report.twice { ", each run twice" } else { "" };
    // These totals leave out clock ticks and lost messages, so a trace would seem to contradict them.
    let steps = |before: &str, steps| match report.failure {
        None => format!("{before} {}", quantity(steps, "step")),
        Some(_) => String::new(),
    };
    let tail = match tail.runs {
        0 => String::new(),
        runs => format!(", and {}{}", quantity(runs, "tail run"), steps(" with", tail.steps)),
    };
    format!(
        "{runs}{plans}{twice}{failures} (seed {}){}, {} of virtual time{tail}",
        report.seed,
        steps(",", report.tally.steps),
        virtual_time(report.virtual_micros / 1_000_000)
    )
}

/// Formats seconds of virtual time in the two largest units.
pub(crate) fn virtual_time(seconds: u64) -> String {
    let (minutes, hours) = (seconds / 60, seconds / 3_600);
    match (hours, minutes) {
        (0, 0) => format!("{seconds} s"),
        (0, _) => format!("{minutes} min {} s", seconds % 60),
        (_, _) => format!("{} h {} min", count(hours), minutes % 60),
    }
}

/// Describes the progress goal and, for programs that pass, in how many runs it had its full time.
fn progress(report: &SimulateReport, context: &Context<'_>) -> String {
    let Some((name, _, deadline)) = &report.system.progress else { return String::new() };
    if context.facts.waits_for_slow_runs {
        return format!("`{name}` must become true after faults stop, with no deadline");
    }

    let goal = format!("`{name}` must become true within {deadline} after faults stop");
    let is_checked = report.verdict.holds() && report.system.only.is_none();
    let Some(counts) = context.facts.programs.filter(|_| is_checked) else { return goal };
    let goal = format!("{goal}; it had its full time in {}", quantity(counts.full_runs, "run"));
    match counts.shortened_runs {
        0 => goal,
        runs => format!("{goal}, and {} were shortened", count(runs)),
    }
}

fn faults(report: &SimulateReport, facts: &Facts) -> String {
    let mut kinds = fault_kinds(&report.tally);
    if let Some(counts) = facts.programs {
        kinds.push((counts.holds, "held connection", "held connections"));
        kinds.push((counts.stalls, "stalled thread", "stalled threads"));
    }
    let injected = kinds.iter().filter(|(times, ..)| *times > 0);
    let parts = injected.map(|(times, singular, plural_name)| {
        format!("{} {}", count(*times), if *times == 1 { singular } else { plural_name })
    });
    // A kernel injects these by itself, so only their goals count them.
    let own = [("sigterm", "SIGTERM"), ("disk-error", "disk errors")].into_iter().filter_map(
        |(goal, fault)| {
            let (_, runs) = report.goals.iter().find(|(name, runs)| name == goal && *runs > 0)?;
            Some(format!("{fault} in {}", quantity(*runs, "run")))
        },
    );
    let parts: Vec<String> = parts.chain(own).collect();
    let mut text = if parts.is_empty() { "none".to_string() } else { parts.join(", ") };
    if let Some(counts) = facts.programs.filter(|_| report.verdict.holds()) {
        let lengths = [
            ("outage", counts.longest_outage_micros),
            ("partition", counts.longest_partition_micros),
        ];
        for (name, micros) in lengths.into_iter().filter(|(_, micros)| *micros > 0) {
            text += &format!("; longest {name} {:.1?}", std::time::Duration::from_micros(micros));
        }
    }
    text
}

fn goals(goals: &[(String, u64)], runs: u64) -> Vec<String> {
    let parts = goals.iter().map(|(goal, reached)| match *reached {
        0 => format!("{goal} never"),
        all if all == runs => format!("{goal} in every run"),
        some => format!("{goal} in {}", quantity(some, "run")),
    });
    parts.collect()
}

/// Reports how often the marked lines of a bug ran, which shows whether the check reached them.
fn marks(report: &SimulateReport) -> String {
    let parts = report.marks.iter().map(|(mark, (runs, times))| {
        format!(
            "the faulty code of {mark} ran {} in {}",
            quantity(*times, "time"),
            quantity(*runs, "run")
        )
    });
    let parts: Vec<String> = parts.collect();
    match (parts.is_empty(), &report.system.bug) {
        (true, Some(_)) => "never reached".to_string(),
        (true, None) | (false, _) => parts.join(", "),
    }
}
