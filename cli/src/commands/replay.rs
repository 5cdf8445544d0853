//! `replay`: checks whether saved counterexamples still violate their invariants.

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};
use splitbrain::engine::{Interrupt, Observer, Progress};
use splitbrain::internal::FixEffort;
use splitbrain::internal::input::FileKind;
use splitbrain::internal::{FolderListing, ReplayDetails};
use splitbrain::report::{ReplayOutcome, ReplayReport};

use crate::arguments::{RecheckFlags, Replay};
use crate::files::{input_name, is_stdio, read_input};
use crate::print::{self, Page};
use crate::progress::{Watcher, interrupted};
use crate::session::{CliError, Session, exit};

/// Replays the files. An unreadable file does not stop the others from being replayed.
pub(super) fn replay(session: &mut Session<'_>, replay: &Replay) -> Result<u8, CliError> {
    let mut code = exit::HOLDS;
    let mut values: Vec<Value> = Vec::new();
    let mut files = Vec::new();
    for path in &replay.files {
        match files_at(session, path) {
            Ok(found) => files.extend(found),
            Err(error) => {
                code = exit::ERROR;
                values.push(report_error(session, path, &error));
            }
        }
    }

    for (index, file) in files.iter().enumerate() {
        if session.closed || interrupted() {
            code = exit::most_severe(code, exit::INCONCLUSIVE);
            break;
        }
        let gap = if index > 0 { "\n" } else { "" };
        let result = Interrupt::default().run(|| {
            let (path, text) = read_input(file, FileKind::Run)?;
            Ok::<_, CliError>((replay_file(session, replay, &text, &path)?, path))
        });
        match result {
            Err(reason) => {
                code = exit::most_severe(code, exit::INCONCLUSIVE);
                let path = input_name(file);
                let (text, mut value) = session.abandoned(&format!("{path}: "), reason);
                value["file"] = json!(path);
                values.push(value);
                if !session.json {
                    session.print(&format!("{gap}{text}"))?;
                }
            }
            Ok(Ok(((report, mut details, panic_site), path))) => {
                // No setting lets a file pass while its bug is enabled.
                details.advice.take_if(|_| report.bug.is_some());
                let file_code = exit_code(&report);
                code = exit::most_severe(code, file_code);
                let mut value = serde_json::to_value(&report)?;
                value["file"] = json!(path);
                value["exit_code"] = json!(file_code);
                if !details.notes.is_empty() {
                    value["notes"] = json!(details.notes);
                }
                values.push(value);
                if !session.json {
                    let mut page = Page::new(session.colour);
                    let is_undecided = details.is_still_undecided;
                    if is_undecided {
                        print::replay::undecided(&mut page, &path, &report);
                    } else {
                        print::replay::print(&mut page, &path, &report);
                    }
                    print::replay::details(&mut page, details);
                    print::counterexample::advice(
                        &mut page,
                        "hint",
                        &panic_site.unwrap_or_default(),
                    );
                    let is_violated = matches!(report.outcome, ReplayOutcome::Breaks { .. });
                    if (is_violated || is_undecided) && !is_stdio(file) {
                        page.unwrapped_row(
                            "to see it",
                            &session.opener().open("explain", &path).to_string(),
                        );
                    }
                    session.print(&format!("{gap}{}", page.finish()))?;
                }
            }
            Ok(Err(error)) => {
                code = exit::ERROR;
                values.push(report_error(session, file, &error));
            }
        }
    }
    if session.json {
        session.print_json(&json!({ "replays": values, "exit_code": code }))?;
    }
    Ok(code)
}

/// Returns the `*.json` files of a folder, or else the path itself.
fn files_at(session: &mut Session<'_>, path: &Path) -> Result<Vec<PathBuf>, CliError> {
    if is_stdio(path) || !path.is_dir() {
        return Ok(vec![path.to_path_buf()]);
    }

    let name = path.display();
    let listing = FolderListing::of(path)
        .map_err(|error| CliError(format!("cannot read the folder {name}: {error}")))?;
    for subfolder in &listing.subfolders {
        if FolderListing::of(subfolder).is_ok_and(|inner| !inner.files.is_empty()) {
            session.eprintln(&format!("note: the subfolder {} is not read", subfolder.display()));
        }
    }

    if listing.files.is_empty() {
        return Err(CliError(format!("no counterexamples (*.json) in {name}")));
    }
    Ok(listing.files)
}

/// Prints why a path cannot be replayed, and returns that as JSON.
fn report_error(session: &mut Session<'_>, path: &Path, error: &CliError) -> Value {
    session.eprintln(&format!("error: {}", error.0));
    json!({ "file": input_name(path), "error": error.0, "exit_code": exit::ERROR })
}

/// Returns the report, and the location of the panic in which the replay ends, if it does.
fn replay_file(
    session: &mut Session<'_>,
    replay: &Replay,
    text: &str,
    path: &str,
) -> Result<(ReplayReport, ReplayDetails, Option<String>), CliError> {
    let RecheckFlags { states, runs, accept_sample, resources } = &replay.again;
    let effort = FixEffort::new(*states, *runs, *accept_sample);
    let model = crate::programs::open(session, &replay.programs, text, path)?;
    if session.runs_programs() && states.is_none() && runs.is_none() {
        let (report, details) =
            model.recheck_in_detail(text, path, replay.without_bug, &effort, &mut NoSearch)?;
        return Ok((report, details, None));
    }
    let mut watcher = Watcher::new(path, resources, session.progress)?;
    let (report, details) =
        model.recheck_in_detail(text, path, replay.without_bug, &effort, &mut watcher)?;
    let panic_site = details.has_panicked.then(|| model.panic_site(text, path)).flatten();
    Ok((report, details, panic_site))
}

/// Stops the search for another violation before it starts. With executables it can take hours.
struct NoSearch;

impl NoSearch {
    fn reason() -> Option<String> {
        Some("the saved violation does not repeat; --runs N looks for another".to_string())
    }
}

impl Observer for NoSearch {
    fn look(&mut self, _: &Progress<'_>) -> Option<String> {
        NoSearch::reason()
    }

    fn interrupt(&self, _: Duration) -> Interrupt {
        Interrupt::when(NoSearch::reason)
    }
}

fn exit_code(report: &ReplayReport) -> u8 {
    // It is not a pass if a known bug no longer shows. A saved run without a violation is exempt.
    let bug = report.bug.as_deref().filter(|_| !report.invariant.is_empty());
    crate::session::verdict_code(&report.result, bug)
}
