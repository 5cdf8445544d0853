//! `maelstrom`: runs Maelstrom's workloads, and opens their counterexamples.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde_json::json;
use splitbrain::engine::{Interrupt, Observer, Progress};
use splitbrain::internal::shell;
use splitbrain_maelstrom::{COUNTEREXAMPLE, Error, NodeOptions, Report, RunProgress, STORE};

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
    let watcher = |resources, node: &NodeOptions| {
        let watcher = Watcher::new("maelstrom", resources, session.progress)?;
        let state = WatcherState { watcher, run: node.progress(), overall: None };
        Ok::<_, CliError>(RunWatcher(Arc::new(Mutex::new(state))))
    };
    match &flags.command {
        MaelstromCommand::Test { options, save, no_save, resources } => {
            let report =
                splitbrain_maelstrom::test(options, &mut watcher(resources, options.node())?)?;
            print(session, &report, options.node(), (!no_save).then_some(save))
        }
        MaelstromCommand::Replay { file, node, resources } => {
            let report = splitbrain_maelstrom::replay(file, node, &mut watcher(resources, node)?)?;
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

/// Prints a report, and saves it if there is a `store`, which is the value of `--save`.
fn print(
    session: &mut Session<'_>,
    report: &Report,
    node: &NodeOptions,
    store: Option<&Option<PathBuf>>,
) -> Result<u8, CliError> {
    if !report.log.is_empty() {
        session.eprintln(report.log.trim_end());
    }
    let mut page = Page::new(session.colour);
    report.print(&mut page);
    let code = report.result.exit_code();
    let mut value = serde_json::to_value(report)?;
    value["exit_code"] = json!(code);
    if let Some(store) = store
        && let Some(folder) =
            session.written_in(store, report.save(store.as_deref().unwrap_or(Path::new(STORE))))
    {
        value["saved"] = json!(folder.to_string_lossy());
        page.unwrapped_row("saved", &folder.to_string_lossy());
        let file = shell::path(&folder.join(COUNTEREXAMPLE).to_string_lossy());
        for verb in ["replay", "play"].into_iter().filter(|_| report.counterexample.is_some()) {
            let command =
                format!("{} maelstrom {verb} {file} {}", session.program, node.to_shell());
            page.unwrapped_row(verb, &command);
            value[verb] = json!(command);
        }
        if report.counterexample.is_some() {
            page.row(
                "note",
                "after an edit, `replay` tries this test on the new code; a pass is a sample",
            );
        }
    }
    CheckOutput { page, value, code }.print(session)
}

/// An observer that also shows progress during a run, whenever its interrupt is evaluated.
#[derive(Clone)]
struct RunWatcher(Arc<Mutex<WatcherState>>);

struct WatcherState {
    watcher: Watcher,
    run: RunProgress,
    /// The last report, unless the first run is still in progress.
    overall: Option<Progress<'static>>,
}

impl RunWatcher {
    fn lock(&self) -> MutexGuard<'_, WatcherState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn show(&self) {
        let WatcherState { watcher, run, overall } = &mut *self.lock();
        let [done, total] = run.requests();
        // The interrupt enforces the limits, with its grace period.
        let _ = match overall {
            Some(progress) => watcher.look(progress),
            None => watcher.report_progress(done, total, "request"),
        };
    }
}

impl Observer for RunWatcher {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let mut state = self.lock();
        state.overall = match *progress {
            Progress::Simulating { runs: 0, .. } | Progress::Exploring { .. } => None,
            Progress::Simulating {
                runs,
                of,
                steps,
                lasted,
                of_time,
                reached,
                goals,
                failures,
                faults,
                shown,
            } => Some(Progress::Simulating {
                runs,
                of,
                steps,
                lasted,
                of_time,
                reached,
                goals,
                failures,
                faults,
                shown,
            }),
            Progress::Shrinking { tries, steps } => Some(Progress::Shrinking { tries, steps }),
        };
        state.watcher.look(progress)
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        let limits = self.lock().watcher.interrupt(grace);
        let display = self.clone();
        Interrupt::when(move || {
            display.show();
            limits.reason()
        })
    }

    fn found(&mut self, violation: &str) {
        self.lock().watcher.found(violation);
    }
}
