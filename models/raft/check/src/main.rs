//! Runs the checks of `splitbrain check raft`, but builds only the engine and Raft.
//!
//! `check-raft` explores and simulates the correct protocol. `check-raft BUG` enables a known bug
//! and prints a counterexample. The exit codes are those of the command line.

use std::error::Error;
use std::io::{self, Write};
use std::process::ExitCode;

use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::engine::NoObserver;
use splitbrain::internal::check::print::{Page, Printer};
use splitbrain::internal::check::{CheckRequest, ModelCheck, ModelReport, Overview, Summary};
use splitbrain::internal::memory::cores;
use splitbrain::report::{ExploreReport, SystemReport};
use splitbrain::{Evidence, Omission, Verdict};
use splitbrain_raft::RaftModel;

const MODEL: &dyn AnyModel = &RaftModel;

/// The number of runs of each simulation.
const RUNS: u64 = 50;

const DETAILS: &str = "--details prints each property, the full bounds and the faults.";

/// The exit codes by increasing severity: holds, vacuous, inconclusive and violated.
const SEVERITY: [u8; 4] = [0, 4, 3, 1];

type Result<T> = std::result::Result<T, Box<dyn Error>>;

fn main() -> ExitCode {
    let (details, arguments): (Vec<_>, Vec<_>) =
        std::env::args_os().skip(1).partition(|argument| argument == "--details");
    let details = !details.is_empty();
    let out = &mut io::stdout();
    let result = match &arguments[..] {
        [] => check(RUNS, None, details, out),
        [flag, runs] if flag == "--runs" => match runs.to_string_lossy().parse() {
            Ok(runs @ 1..) => check(runs, None, details, out),
            _ => Err("--runs expects a positive number".into()),
        },
        [flag] if flag == "-h" || flag == "--help" => help(out),
        [bug] => check(RUNS, Some(&bug.to_string_lossy()), details, out),
        _ => Err("expected the name of one known bug, or `--runs N`; see --help".into()),
    };
    ExitCode::from(result.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        2
    }))
}

fn help(out: &mut dyn Write) -> Result<u8> {
    writeln!(out, "Usage: check-raft [--runs N] [--details]\n       check-raft BUG\n")?;
    writeln!(out, "Checks Raft, with N runs of each simulation (default: {RUNS}).")?;
    writeln!(out, "{DETAILS}")?;
    writeln!(out, "With one of these bugs, prints a counterexample instead:")?;
    for bug in MODEL.bugs() {
        writeln!(out, "  {:<24} violates {}", bug.name, bug.invariant)?;
    }
    Ok(0)
}

/// Checks every scenario except the deep ones, or explores the one that exposes `bug`. Returns the
/// most severe exit code.
fn check(runs: u64, bug: Option<&str>, details: bool, out: &mut dyn Write) -> Result<u8> {
    let mut request = CheckRequest::default();
    (request.threads, request.reduce, request.keep_going) = (cores(), false, true);
    (request.simulates, request.runs) = (bug.is_none(), Some(runs));
    let selection = Request { bug: bug.map(String::from), ..Request::default() };
    let mut check = ModelCheck::new(MODEL, &selection, &request)?;

    let mut overview = Overview::new(&check.systems);
    let mut codes = Vec::new();
    while let Some(index) = check.next_turn(false) {
        let Some(report) = check.take_turn(&mut NoObserver)? else { continue };
        let (verdict, facts) = match (&report, bug) {
            (ModelReport::Explored(report), Some(bug)) => return show_bug(bug, report, out),
            (ModelReport::Explored(report), None) => (&report.verdict, report.facts()),
            (ModelReport::Simulated((report, _, facts)), _) => (&report.verdict, facts),
            _ => continue,
        };

        let mut page = Page::new(false);
        match Summary::of(&report) {
            Some(summary) if !details => overview.add(&mut page, summary, None),
            Some(_) | None => {
                let (system, engine, _) = &check.systems[index];
                let whole = whole_report(Printer::new(verdict, facts, details), system, *engine);
                overview.add_report(&mut page, whole.text());
            }
        }
        write!(out, "{}", page.text())?;
        codes.push(verdict.exit_code());
    }

    let passed = codes.iter().filter(|code| **code == 0).count();
    let total = format!("{} checks: {passed} passed", codes.len());
    if details {
        writeln!(out, "{}{total}", overview.finish())?;
    } else {
        writeln!(out, "{}{total}. {DETAILS}", overview.finish())?;
    }
    writeln!(out, "To see a counterexample: cargo run --bin check-raft forgot-vote")?;
    Ok(SEVERITY.into_iter().rfind(|code| codes.contains(code)).ok_or("nothing to check")?)
}

fn whole_report(printer: Printer<'_>, system: &SystemReport, engine: Engine) -> Page {
    let mut page = Page::new(false);
    printer.headline(&mut page, system, engine);
    printer.reasons(&mut page);
    printer.properties(&mut page);
    printer.work(&mut page);
    printer.bounds(&mut page);
    printer.notes(&mut page);
    page
}

/// Prints the counterexample of a known bug.
fn show_bug(name: &str, report: &ExploreReport, out: &mut dyn Write) -> Result<u8> {
    let bug = MODEL.bug(name)?;
    writeln!(out, "{name}: {}\n", bug.about)?;
    let found = report.counterexamples.iter().find(|found| found.invariant == bug.invariant);
    if let Some(found) = found {
        writeln!(out, "{}", MODEL.diagram(&found.file, name)?.to_text())?;
    }
    // A search that misses a known bug is never a pass.
    let verdict = match report.verdict.clone() {
        Verdict::Holds { covered } => {
            let omitted = vec![Omission::Unchecked("the bug was not found".into())];
            Evidence { omitted, covered, ..Evidence::default() }.verdict()
        }
        verdict => verdict,
    };
    writeln!(out, "{verdict}")?;
    Ok(verdict.exit_code())
}
