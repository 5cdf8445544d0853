//! `maelstrom`: runs Maelstrom's workloads, and opens their counterexamples.

use std::path::Path;

use serde_json::json;
use splitbrain::shell;
use splitbrain_maelstrom::{COUNTEREXAMPLE, Error, NodeOptions, Report, STORE};

use super::CheckOutput;
use crate::arguments::maelstrom::{Maelstrom, MaelstromCommand};
use crate::print::Page;
use crate::progress::Watcher;
use crate::session::{CliError, Session};

impl From<Error> for CliError {
    fn from(error: Error) -> CliError {
        CliError(error.to_string())
    }
}

pub(super) fn maelstrom(session: &mut Session<'_>, flags: &Maelstrom) -> Result<u8, CliError> {
    let watcher = |resources| Watcher::new("maelstrom", resources, session.progress);
    match &flags.command {
        MaelstromCommand::Test { options, save, no_save, resources } => {
            let report = splitbrain_maelstrom::test(options, &mut watcher(resources)?)?;
            print(session, &report, options.node(), (!no_save).then_some(save))
        }
        MaelstromCommand::Replay { file, node, resources } => {
            let report = splitbrain_maelstrom::replay(file, node, &mut watcher(resources)?)?;
            print(session, &report, node, None)
        }
        MaelstromCommand::Play { file, node, port, no_open } => {
            super::play::serve(session, splitbrain_maelstrom::play(file, node)?, *port, *no_open)
        }
        MaelstromCommand::Serve => Err(CliError(format!(
            "results are plain files in `{STORE}`, and `maelstrom play` opens a counterexample"
        ))),
    }
}

/// Prints a report, and saves it if there is a `store`.
fn print(
    session: &mut Session<'_>,
    report: &Report,
    node: &NodeOptions,
    store: Option<&Path>,
) -> Result<u8, CliError> {
    if !report.log.is_empty() {
        session.eprintln(report.log.trim_end());
    }
    let mut page = Page::new(session.colour);
    report.print(&mut page);
    let code = report.result.exit_code();
    let mut value = serde_json::to_value(report)?;
    value["exit_code"] = json!(code);
    let saved = store.map(|store| report.save(store)).transpose();
    if let Ok(Some(folder)) = &saved {
        value["saved"] = json!(folder.to_string_lossy());
        page.unwrapped_row("saved", &folder.to_string_lossy());
        let file = shell::path(&folder.join(COUNTEREXAMPLE).to_string_lossy());
        for verb in ["replay", "play"].into_iter().filter(|_| report.counterexample.is_some()) {
            let command =
                format!("{} maelstrom {verb} {file} {}", session.program, node.to_shell());
            page.unwrapped_row(verb, &command);
            value[verb] = json!(command);
        }
    }
    CheckOutput { page, value, code, save_error: saved.err().map(CliError::from) }.print(session)
}
