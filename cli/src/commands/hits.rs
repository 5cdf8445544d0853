//! `bugs --hits`: how much CPU time simulation needs to find each bug.

use std::path::Path;

use serde_json::json;
use splitbrain::catalog::{AnyModel, BugInfo, Request};
use splitbrain::counterexample::write_whole;
use splitbrain::simulate::Campaign;

use crate::arguments::{Bugs, ResourceLimits};
use crate::print::command::Command;
use crate::print::hits::{Hits, page};
use crate::progress::{Watch, interrupted, processor};
use crate::session::{Problem, Session, exit};

/// The number of runs before the first check of whether enough have failed.
const FIRST_RUNS: u64 = 100;

/// The number of failed runs that is enough to estimate a failure rate.
const ENOUGH: u64 = 30;

/// Returns the bugs of the requested models that simulation finds in reasonable time.
fn simulated<'a>(
    session: &Session<'a>,
    bugs: &Bugs,
) -> Result<Vec<(&'a dyn AnyModel, &'static BugInfo)>, Problem> {
    let models: Vec<&dyn AnyModel> = match &bugs.model {
        Some(name) => vec![session.catalog.model(name)?],
        None => session.catalog.models().collect(),
    };
    let of = |model: &'a dyn AnyModel| model.bugs().iter().map(move |bug| (model, bug));
    let all = models.into_iter().flat_map(of);
    Ok(all.filter(|(model, bug)| model.why_only_explored(bug.name).is_none()).collect())
}

fn request(bug: &BugInfo) -> Request {
    Request {
        scenario: bug.simulated.0.to_string(),
        bug: Some(bug.name.to_string()),
        ..Request::default()
    }
}

fn ended() -> Result<(), Problem> {
    match interrupted() {
        true => Err(Problem("interrupted before every bug was tried; there is no report".into())),
        false => Ok(()),
    }
}

/// Measures each bug's failure rate, until enough runs have failed or `--runs` is reached.
pub(super) fn hits(session: &mut Session<'_>, bugs: &Bugs, path: &Path) -> Result<u8, Problem> {
    let mut rows = Vec::new();
    for (model, bug) in simulated(session, bugs)? {
        let title = format!("{} {}", model.name(), bug.name);
        let mut watch = Watch::new(&title, &ResourceLimits::default(), session.progress)?;
        let (mut runs, mut paced_runs, mut failed, began) = (0, 0, 0, processor());
        while runs < bugs.runs && failed < ENOUGH {
            // One thread, so that its CPU time is that of the campaign.
            let campaign = Campaign {
                only: Some(bug.invariant.to_string()),
                keep_going: true,
                first: runs,
                ..Campaign::new(FIRST_RUNS.max(runs / 2).min(bugs.runs - runs), bugs.seed)
            };
            // A shard counts its failures without recording them.
            let (found, _) = model.run_shard(&request(bug), &campaign, &mut |_| {}, &mut watch)?;
            (runs, failed) = (runs + found.runs, failed + found.failures);
            paced_runs += found.paced().unwrap_or_default().runs;
            ended()?;
        }
        let cpu_seconds = processor() - began;
        let cpu_seconds_per_failure = (failed > 0).then(|| cpu_seconds / failed as f64);
        let (model, bug) = (model.name(), bug.name);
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
    let command = command(session, bugs).with("hits", path.display());
    let command = command.with("runs", bugs.runs).with("seed", bugs.seed).to_string();
    write_whole(path, &page(&rows, &command, bugs.runs, bugs.seed))?;
    print_result(session, &json!({ "hits": rows }), path)
}

/// Implements `bugs --guidance`, which earlier releases offered.
pub(super) fn guidance(session: &mut Session<'_>, path: &Path) -> Result<u8, Problem> {
    let text = "guided and unguided simulation make the same runs; `bugs --hits` measures them";
    session.remark(text);
    write_whole(path, &format!("{text}\n"))?;
    print_result(session, &json!({ "guidance": [] }), path)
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
) -> Result<u8, Problem> {
    match session.json {
        true => session.say_json(value)?,
        false => session.say(&format!("written: {}\n", path.display()))?,
    }
    Ok(exit::HOLDS)
}
