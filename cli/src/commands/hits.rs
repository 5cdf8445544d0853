//! `bugs --hits`: how much CPU time simulation needs to find each bug.

use std::path::Path;

use serde_json::json;
use splitbrain::catalog::{AnyModel, BugInfo, Request};
use splitbrain::internal::write_whole;
use splitbrain::simulate::Campaign;

use crate::arguments::{Bugs, ResourceLimits};
use crate::print::command::Command;
use crate::print::hits::{Hits, page};
use crate::progress::{Watcher, cpu_time, interrupted};
use crate::session::{CliError, Session, exit};

/// The number of runs before the first check of whether enough have failed.
const INITIAL_RUNS: u64 = 100;

/// The number of failed runs that is enough to estimate a failure rate.
const MIN_FAILURES: u64 = 30;

/// Returns the bugs of the requested models that simulation finds in reasonable time.
fn simulated_bugs<'a>(
    session: &Session<'a>,
    bugs: &Bugs,
) -> Result<Vec<(&'a dyn AnyModel, &'static BugInfo)>, CliError> {
    let models: Vec<&dyn AnyModel> = match &bugs.model {
        Some(name) => vec![session.catalog.model(name)?],
        None => session.catalog.models().collect(),
    };
    let model_bugs = |model: &'a dyn AnyModel| model.bugs().iter().map(move |bug| (model, bug));
    let all = models.into_iter().flat_map(model_bugs);
    Ok(all.filter(|(model, bug)| model.why_only_explored(bug.name).is_none()).collect())
}

fn request(bug: &BugInfo) -> Request {
    Request {
        scenario: bug.simulated.0.to_string(),
        bug: Some(bug.name.to_string()),
        ..Request::default()
    }
}

fn check_interrupted() -> Result<(), CliError> {
    if interrupted() {
        Err(CliError("interrupted before every bug was tried; there is no report".into()))
    } else {
        Ok(())
    }
}

/// Measures each bug's failure rate, until enough runs have failed or `--runs` is reached.
pub(super) fn hits(session: &mut Session<'_>, bugs: &Bugs, path: &Path) -> Result<u8, CliError> {
    let mut rows = Vec::new();
    for (model, bug) in simulated_bugs(session, bugs)? {
        let title = format!("{} {}", model.name(), bug.name);
        let mut watcher = Watcher::new(&title, &ResourceLimits::default(), session.progress)?;
        let mut runs = 0;
        let mut paced_runs = 0;
        let mut failed = 0;
        let start = cpu_time();
        while runs < bugs.runs && failed < MIN_FAILURES {
            // One thread, so that its CPU time is that of the campaign.
            let campaign = Campaign {
                only: Some(bug.invariant.to_string()),
                keep_going: true,
                keeps: 0,
                first: runs,
                ..Campaign::new(INITIAL_RUNS.max(runs / 2).min(bugs.runs - runs), bugs.seed)
            };
            // With `keeps: 0`, a shard counts its failures without recording them.
            let (results, _) =
                model.run_shard(&request(bug), &campaign, &mut |_| {}, &mut watcher)?;
            runs += results.runs;
            failed += results.failures;
            paced_runs += results.paced().unwrap_or_default().runs;
            check_interrupted()?;
        }
        let cpu_seconds = cpu_time() - start;
        let cpu_seconds_per_failure = (failed > 0).then(|| cpu_seconds / failed as f64);
        let model = model.name();
        let bug = bug.name;
        rows.push(Hits {
            model,
            bug,
            runs,
            paced_runs,
            failed,
            cpu_seconds,
            cpu_seconds_per_failure,
        });
    }
    let command = command(session, bugs).option("hits", path.display());
    let command = command.option("runs", bugs.runs).option("seed", bugs.seed).to_string();
    write_whole(path, &page(&rows, &command, bugs.runs, bugs.seed))?;
    print_result(session, &json!({ "hits": rows }), path)
}

/// Returns the start of the command that generates a page.
fn command(session: &Session<'_>, bugs: &Bugs) -> Command {
    let command = Command::new(session.program, "bugs");
    bugs.model.iter().fold(command, |command, model| command.name(model))
}

fn print_result(
    session: &mut Session<'_>,
    value: &serde_json::Value,
    path: &Path,
) -> Result<u8, CliError> {
    if session.json {
        session.print_json(value)?
    } else {
        session.print(&format!("written: {}\n", path.display()))?
    }
    Ok(exit::HOLDS)
}
