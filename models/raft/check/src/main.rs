//! Runs the checks of `splitbrain check raft`, but builds only the engine and Raft.
//!
//! `check-raft` explores and simulates the correct protocol. `check-raft BUG` enables a known bug
//! and prints a counterexample. The exit codes are those of the command line.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, Write};
use std::process::ExitCode;

use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::engine::Undisturbed;
use splitbrain::explore::Limits;
use splitbrain::simulate::Campaign;
use splitbrain::{Evidence, Omission, Verdict};
use splitbrain_raft::RaftModel;

const MODEL: &dyn AnyModel = &RaftModel;

/// The number of runs and the seed of each simulation, as in `splitbrain check`.
const RUNS: u64 = 1_000;
const SEED: u64 = 1;

/// The exit codes by increasing severity: holds, vacuous, inconclusive and violated.
const SEVERITY: [u8; 4] = [0, 4, 3, 1];

/// The width at which the report is wrapped.
const WIDTH: usize = 100;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let out = &mut io::stdout();
    let result = match &arguments[..] {
        [] => check_all(out),
        [flag] if flag == "-h" || flag == "--help" => help(out),
        [bug] => find_bug(&bug.to_string_lossy(), out),
        _ => Err("expected at most one argument, the name of a known bug; see --help".into()),
    };
    ExitCode::from(result.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        2
    }))
}

fn help(out: &mut dyn Write) -> Result<u8> {
    writeln!(out, "Usage: check-raft [BUG]\n")?;
    writeln!(out, "Checks Raft, or enables one of these bugs and prints a counterexample:")?;
    for bug in MODEL.bugs() {
        writeln!(out, "  {:<24} violates {}", bug.name, bug.invariant)?;
    }
    Ok(0)
}

/// Checks every scenario except the deep ones, and returns the most severe exit code.
fn check_all(out: &mut dyn Write) -> Result<u8> {
    let scenarios = |engine| MODEL.scenarios().iter().filter(move |info| info.engine == engine);
    let (mut verdicts, mut bounds) = (Vec::new(), Vec::new());
    let mut notes: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for info in scenarios(Engine::Explore).chain(scenarios(Engine::Simulate)) {
        let request = Request { scenario: info.name.to_string(), ..Request::default() };
        #[expect(clippy::disallowed_types, reason = "the time is only printed")]
        let started = std::time::Instant::now();
        let (verdict, size, lines, untested) = if info.engine == Engine::Explore {
            let limits = Limits { threads: threads(), ..Limits::default() };
            let report = MODEL.explore(&request, &limits, &mut Undisturbed)?;
            let size = format!("explored {} states", report.states);
            (report.verdict, size, report.system.bounds, report.untested)
        } else {
            let campaign = Campaign { threads: threads(), ..Campaign::new(RUNS, SEED) };
            let report = MODEL.simulate(&request, &campaign, None, &mut Undisturbed)?;
            let size = format!("simulated {} runs, {} steps", report.runs, report.tally.steps);
            (report.verdict, size, report.system.assumptions, report.untested)
        };
        let seconds = started.elapsed().as_secs_f64();
        let result = if verdict.holds() { "holds".to_string() } else { verdict.to_string() };
        print_row(info.name, &format!("{result}: {size} in {seconds:.1} s"), out)?;
        verdicts.push(verdict);
        let clauses = lines.iter().flat_map(|line| line.split("; ")).map(str::to_string);
        bounds.push((info.name, clauses.collect()));
        for note in untested {
            notes.entry(note).or_default().push(info.name);
        }
    }
    let held = verdicts.iter().filter(|verdict| verdict.holds()).count();
    writeln!(out, "\n{held} of {} checks hold. Bounds and assumptions:", verdicts.len())?;
    print_bounds(&bounds, out)?;
    for (note, names) in notes {
        print_row("note", &format!("in {}, {note}", names.join(" and ")), out)?;
    }
    writeln!(out, "\nTo see a counterexample: cargo run --bin check-raft forgot-vote")?;

    let severity = |code: &u8| SEVERITY.iter().position(|known| known == code);
    Ok(verdicts.iter().map(Verdict::exit_code).max_by_key(severity).ok_or("nothing to check")?)
}

/// Prints the bounds that most scenarios share once, and then the remaining ones of each scenario.
fn print_bounds(bounds: &[(&str, Vec<String>)], out: &mut dyn Write) -> io::Result<()> {
    let mut shared = Vec::new();
    for bound in bounds.iter().flat_map(|(_, own)| own) {
        let others = bounds.iter().filter(|(_, own)| !own.contains(bound));
        let except: Vec<&str> = others.map(|(name, _)| *name).collect();
        if 2 * except.len() < bounds.len() && !shared.contains(&bound) {
            shared.push(bound);
            match except.is_empty() {
                true => print_row("all", bound, out)?,
                false => print_row("all", &format!("{bound} (except {})", except.join(", ")), out)?,
            }
        }
    }
    for (name, own) in bounds {
        let rest: Vec<&str> =
            own.iter().filter(|it| !shared.contains(it)).map(|it| &**it).collect();
        print_row(name, &rest.join("; "), out)?;
    }
    Ok(())
}

/// Prints a label and a text in two columns, wrapping the text.
fn print_row(label: &str, text: &str, out: &mut dyn Write) -> io::Result<()> {
    let mut line = format!("{label:<12}");
    for word in text.split(' ') {
        if line.len() + 1 + word.len() > WIDTH {
            writeln!(out, "{line}")?;
            line = " ".repeat(12);
        }
        line = format!("{line} {word}");
    }
    writeln!(out, "{line}")
}

/// Explores the scenario that exposes a bug, and prints the counterexample.
fn find_bug(name: &str, out: &mut dyn Write) -> Result<u8> {
    let bug = MODEL.bug(name)?;
    writeln!(out, "{name}: {}\n", bug.about)?;
    let (scenario, only) = (bug.explored.0.to_string(), Some(bug.invariant.to_string()));
    let request = Request { scenario, bug: Some(name.to_string()), ..Request::default() };
    let limits = Limits { only, threads: threads(), ..Limits::default() };
    let report = MODEL.explore(&request, &limits, &mut Undisturbed)?;
    let found = report.counterexamples.iter().find(|found| found.invariant == bug.invariant);
    if let Some(found) = found {
        writeln!(out, "{}", found.story.to_text())?;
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

fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
