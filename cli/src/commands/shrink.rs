//! `shrink`: shortens a saved counterexample.

use std::path::{Path, PathBuf};

use serde_json::json;
use splitbrain::catalog::Error;
use splitbrain::counterexample::write_whole;
use splitbrain::shrink::{Effort, Minimality};
use splitbrain::{Evidence, Omission};

use super::Answer;
use crate::arguments::Shrink;
use crate::files::{is_standard, text_of};
use crate::print::command::Command;
use crate::print::{self, Page};
use crate::progress::Watch;
use crate::session::{Problem, Session, file_of};

/// Shrinks a file, and saves the result next to it or to `--out`.
pub(super) fn shrink(session: &mut Session<'_>, shrink: &Shrink) -> Result<u8, Problem> {
    let (place, text) = text_of(&shrink.file)?;
    let path = shrink.out.clone().map_or_else(|| beside(&shrink.file), Ok)?;
    let path = Some(path).filter(|path| !is_standard(path));
    let model = crate::files::model_of(session.catalog, &text, &place)?;
    let usual = Effort::default();
    let effort = Effort {
        tries: shrink.tries.unwrap_or(usual.tries),
        states: shrink.states.unwrap_or(usual.states),
        ..usual
    };
    let mut watch = Watch::new(&place, &shrink.resources, session.progress)?;
    let program = session.program;
    let report = model.shrink(&text, &place, effort, &mut watch).map_err(|error| match error {
        // The engine's own message does not know this program's name.
        Error::NothingToShrink(why) => Problem(format!(
            "there is nothing to shrink: {why}; `{}` shows what happens instead",
            Command::new(program, "replay").file(&place)
        )),
        other => Problem::from(other),
    })?;
    drop(watch);
    let mut evidence = Evidence::default();
    if report.counterexample.minimality == Minimality::AsFound {
        let why = "shrinking was interrupted; this is the shortest counterexample so far";
        session.remark(why);
        evidence.omitted.push(Omission::Stopped(why.to_string()));
    }
    let code = evidence.verdict().exit_code();
    if let Some(path) = &path {
        write_whole(path, file_of(&report.counterexample)?)?;
    } else if !session.json {
        // With `--out -`, standard output must contain only the file.
        session.say(file_of(&report.counterexample)?)?;
        return Ok(code);
    }
    let path = path.map(|path| path.display().to_string());
    let mut page = Page::new(session.colour);
    print::shrink::shrunk(&mut page, &report, path.as_deref(), session.program);
    let mut value = serde_json::to_value(&report)?;
    value["saved"] = json!(path);
    value["exit_code"] = json!(code);
    Answer { page, value, code, unsaved: None }.print(session)
}

/// `one.json` becomes `one.shrunk.json`.
fn beside(file: &Path) -> Result<PathBuf, Problem> {
    match is_standard(file) {
        true => Err(Problem(
            "name a file for the result: --out PATH, or --out - for standard output".to_string(),
        )),
        false => Ok(file.with_extension("shrunk.json")),
    }
}
