//! Runs the checks of `splitbrain check raft`, but builds only the engine and Raft.
//!
//! `check-raft` explores and simulates the correct protocol. `check-raft BUG` enables a known bug
//! and prints a counterexample. The exit codes are those of the command line.

use std::error::Error;
use std::io::{self, Write};
use std::process::ExitCode;

use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::engine::NoObserver;
use splitbrain::explore::{ExploreOptions, Limits};
use splitbrain::report::ExploreReport;
use splitbrain::simulate::{Campaign, Sampler};
use splitbrain::testing::memory::cores;
use splitbrain::{Evidence, Omission, Verdict};
use splitbrain_raft::RaftModel;
use splitbrain_summary::{Overview, Page, RunCounts, Summary, describe_bounds};

const MODEL: &dyn AnyModel = &RaftModel;

/// The number of runs and the seed of each simulation.
const RUNS: u64 = 50;
const SEED: u64 = 1;

/// The exit codes by increasing severity: holds, vacuous, inconclusive and violated.
const SEVERITY: [u8; 4] = [0, 4, 3, 1];

type Result<T> = std::result::Result<T, Box<dyn Error>>;

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let out = &mut io::stdout();
    let result = match &arguments[..] {
        [] => check_all(RUNS, out),
        [flag, runs] if flag == "--runs" => match runs.to_string_lossy().parse() {
            Ok(runs @ 1..) => check_all(runs, out),
            _ => Err("--runs expects a positive number".into()),
        },
        [flag] if flag == "-h" || flag == "--help" => help(out),
        [bug] => find_bug(&bug.to_string_lossy(), out),
        _ => Err("expected the name of one known bug, or `--runs N`; see --help".into()),
    };
    ExitCode::from(result.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        2
    }))
}

fn help(out: &mut dyn Write) -> Result<u8> {
    writeln!(out, "Usage: check-raft [--runs N | BUG]\n")?;
    writeln!(out, "Checks Raft, with N runs of each simulation (default: {RUNS}).")?;
    writeln!(out, "With one of these bugs, prints a counterexample instead:")?;
    for bug in MODEL.bugs() {
        writeln!(out, "  {:<24} violates {}", bug.name, bug.invariant)?;
    }
    Ok(0)
}

/// Explores a scenario as `splitbrain check` does.
fn explore(request: &Request, limits: Limits) -> Result<ExploreReport> {
    let reduce = MODEL.reduced_scenarios().contains(&request.scenario.as_str());
    let options = ExploreOptions::from(limits).reduce(reduce).report_broken_prefix();
    Ok(MODEL.explore_using(request, &options, &mut NoObserver)?)
}

/// Checks every scenario except the deep ones, and returns the most severe exit code.
fn check_all(runs: u64, out: &mut dyn Write) -> Result<u8> {
    let scenarios = |engine| MODEL.scenarios().iter().filter(move |info| info.engine == engine);
    let request = |name: &str| Request { scenario: name.to_string(), ..Request::default() };
    let mut checks = Vec::new();
    for info in scenarios(Engine::Explore).chain(scenarios(Engine::Simulate)) {
        let request = request(info.name);
        checks.push((MODEL.describe(&request)?, info.engine, MODEL.bounds(&request, info.engine)?));
    }
    let mut overview = Overview::new(&checks);
    let mut verdicts = Vec::new();
    for (system, engine, bounds) in &checks {
        let request = request(&system.scenario);
        let (summary, verdict) = if *engine == Engine::Simulate {
            let campaign = Campaign { threads: cores(), ..Campaign::new(runs, SEED) };
            let (report, paced, facts) =
                MODEL.simulate_with(&request, &campaign, Sampler::Both, None, &mut NoObserver)?;
            let runs = RunCounts { requested: None, timed: report.runs, paced: paced.runs };
            (Summary::from_simulation(&report, &facts, runs), report.verdict)
        } else {
            let limits = Limits { threads: cores(), ..Limits::default() };
            let report = explore(&request, limits)?;
            (Summary::from_exploration(&report), report.verdict)
        };
        let mut page = Page::new(false);
        if verdict.holds() {
            overview.add(&mut page, summary, None);
        } else {
            overview.add_report(&mut page, &format!("✗ raft {}: {verdict}", system.scenario));
            page.list("bounds", &describe_bounds(bounds), " · ");
            page.gap();
        }
        write!(out, "{}", page.text())?;
        verdicts.push(verdict);
    }
    write!(out, "{}", overview.finish())?;
    let passed = verdicts.iter().filter(|verdict| verdict.holds()).count();
    writeln!(out, "{} checks: {passed} passed", verdicts.len())?;
    writeln!(out, "To see a counterexample: cargo run --bin check-raft forgot-vote")?;

    let severity = |code: &u8| SEVERITY.iter().position(|known| known == code);
    Ok(verdicts.iter().map(Verdict::exit_code).max_by_key(severity).ok_or("nothing to check")?)
}

/// Explores the scenario that exposes a bug, and prints the counterexample.
fn find_bug(name: &str, out: &mut dyn Write) -> Result<u8> {
    let bug = MODEL.bug(name)?;
    writeln!(out, "{name}: {}\n", bug.about)?;
    let scenario = bug.explored.0.to_string();
    let only = Some(bug.invariant.to_string());
    let request = Request { scenario, bug: Some(name.to_string()), ..Request::default() };
    let limits = Limits { only, threads: cores(), ..Limits::default() };
    let report = explore(&request, limits)?;
    let found = report.counterexamples.iter().find(|found| found.invariant == bug.invariant);
    if let Some(found) = found {
        writeln!(out, "{}", MODEL.diagram(&found.file, name)?.to_text())?;
    }
    // A search that misses a known bug is never a pass.
    let verdict = match report.verdict {
        Verdict::Holds { covered } => {
            let omitted = vec![Omission::Unchecked("the bug was not found".into())];
            Evidence { omitted, covered, ..Evidence::default() }.verdict()
        }
        verdict => verdict,
    };
    writeln!(out, "{verdict}")?;
    Ok(verdict.exit_code())
}
