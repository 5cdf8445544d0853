//! `shrink`: shortens a saved counterexample.

use std::path::{Path, PathBuf};

use serde_json::json;
use splitbrain::catalog::Error;
use splitbrain::internal::input::FileKind;
use splitbrain::internal::write_whole;
use splitbrain::shrink::{EarlyStop, Effort};
use splitbrain::{Evidence, Omission};

use super::CheckOutput;
use crate::arguments::Shrink;
use crate::files::{is_stdio, read_input};
use crate::print::{self, Page};
use crate::progress::Watcher;
use crate::session::{CliError, Session, file_text};

/// Shrinks a file, and saves the result next to it or to `--out`.
pub(super) fn shrink(session: &mut Session<'_>, shrink: &Shrink) -> Result<u8, CliError> {
    let (source, text) = read_input(&shrink.file, FileKind::Run)?;
    let path = shrink.out.clone().map_or_else(|| default_output(&shrink.file), Ok)?;
    let path = Some(path).filter(|path| !is_stdio(path));
    let model = crate::programs::open(session, &shrink.programs, &text, &source)?;
    let defaults = Effort::default();
    let effort = Effort {
        tries: shrink.tries.unwrap_or(defaults.tries),
        states: shrink.states.unwrap_or(defaults.states),
        ..defaults
    };
    let mut watcher = Watcher::new(&source, &shrink.resources, session.progress)?;
    let program = session.opener();
    let report =
        model.shrink(&text, &source, effort, &mut watcher).map_err(|error| match error {
            // The engine's own message does not know this program's name.
            Error::NothingToShrink(reason) => CliError(format!(
                "there is nothing to shrink: {reason}; `{}` shows what happens instead",
                program.open("replay", &source)
            )),
            other => CliError::from(other),
        })?;
    drop(watcher);
    let mut evidence = Evidence::default();
    // A spent budget is the work that was asked for.
    if let Some(stop) = EarlyStop::of(&report.stages).filter(|stop| *stop != EarlyStop::OutOfBudget)
    {
        let reason = format!("{}; this is the shortest counterexample so far", stop.in_words());
        session.eprintln(&reason);
        evidence.omitted.push(Omission::Stopped(reason));
    }
    let code = evidence.verdict().exit_code();
    if path.is_none() && !session.json {
        // With `--out -`, standard output must contain only the file.
        session.print(file_text(&report.counterexample)?)?;
        return Ok(code);
    }
    let write = |path: PathBuf| {
        write_whole(&path, file_text(&report.counterexample)?)?;
        Ok::<_, CliError>(path.display().to_string())
    };
    let path = path.and_then(|path| session.written(write(path)));
    let mut page = Page::new(session.colour);
    print::shrink::print(&mut page, &report, path.as_deref(), &session.style(model));
    let mut value = serde_json::to_value(&report)?;
    value["saved"] = json!(path);
    value["exit_code"] = json!(code);
    CheckOutput { page, value, code }.print(session)
}

/// `one.json` becomes `one.shrunk.json`.
fn default_output(file: &Path) -> Result<PathBuf, CliError> {
    if is_stdio(file) {
        Err(CliError(
            "name a file for the result: --out PATH, or --out - for standard output".to_string(),
        ))
    } else {
        Ok(file.with_extension("shrunk.json"))
    }
}
