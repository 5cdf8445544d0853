//! `check-log`: checks that the log of a real system conforms to its model (trace validation).

use serde_json::json;
use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, Engine};
use splitbrain::conformance::{Log, LogReport};

use super::CheckOutput;
use crate::arguments::{CheckLog, Invocation};
use crate::files::{input_name, is_stdio, stdin_error};
use crate::print::command::Command;
use crate::print::{Page, Tone};
use crate::progress::{Watcher, memory_limit};
use crate::session::{CliError, Session};

/// The longest conforming run that is drawn as a diagram. For other runs, the last steps are
/// listed.
const MAX_DIAGRAM_STEPS: usize = 30;

/// Searches for a run of the model that produces the log, and prints it.
pub(super) fn check_log(
    session: &mut Session<'_>,
    invocation: &Invocation,
    flags: &CheckLog,
) -> Result<u8, CliError> {
    let model = session.catalog.model(&flags.model)?;
    let scenario = match &flags.scenario {
        Some(scenario) => scenario,
        None => {
            model.first_for(Engine::Simulate).or_else(|_| model.first_for(Engine::Explore))?.name
        }
    };
    let request = invocation.request(scenario, flags.bug.as_deref());
    let bug = flags.bug.as_ref().map(|bug| format!(" with bug {bug}")).unwrap_or_default();
    let title = format!("{} {scenario}{bug}", model.name());
    let log = read_log(flags)?;
    let mut watcher = Watcher::new(&title, &flags.resources, session.progress)?;
    let report = model.check_log(&request, &log, &mut |done, total| {
        watcher.report_progress(done, total, "line")
    })?;
    drop(watcher);

    let conforms = report.explained == report.lines;
    let saved = (!flags.saving.no_save && report.steps > 0 && !report.run.is_empty()).then(|| {
        let name =
            super::file_name(model.name(), scenario, if conforms { "followed" } else { "stopped" });
        session.save_unique(&flags.saving, &name, &report.run)
    });
    let saved = saved.flatten();
    let mut page = Page::new(session.colour);
    let (tone, sign) = match report.verdict {
        Verdict::Holds { .. } => (Tone::Good, "✓"),
        Verdict::Violated { .. } => (Tone::Bad, "✗"),
        Verdict::Inconclusive { .. } => (Tone::Unsure, "?"),
        Verdict::Vacuous { .. } => (Tone::Unsure, "∅"),
    };
    page.headline(tone, &format!("{sign} {title}, log checked: {}", report.headline()));
    for (label, text) in report.rows() {
        match label {
            "the log" => page.unwrapped_row(label, &text),
            _ => page.row(label, &text),
        }
    }
    print_run(&mut page, model, &report)?;
    if let Some(path) = &saved {
        page.gap();
        page.unwrapped_row("saved", path);
        page.unwrapped_row("play", &Command::new(session.program, "play").file(path).to_string());
    }
    let mut value = json!(report);
    for (field, content) in
        [("model", json!(model.name())), ("scenario", json!(scenario)), ("saved", json!(saved))]
    {
        value[field] = content;
    }
    let code = report.verdict.exit_code();
    value["exit_code"] = json!(code);
    CheckOutput { page, value, code }.print(session)
}

fn read_log(flags: &CheckLog) -> Result<Log, CliError> {
    let mut log = Log::default().names(&flags.names);
    log = memory_limit(&flags.resources).into_iter().fold(log, Log::memory);
    for path in &flags.logs {
        log = if is_stdio(path) {
            log.and_reader(&input_name(path), std::io::stdin())
                .map_err(|error| stdin_error(&error, "a file"))?
        } else {
            log.and_file(path)?
        };
    }
    log = flags.always_logged.iter().fold(log, |log, kind| log.always(kind));
    log = flags.sometimes_logged.iter().fold(log, |log, kind| log.sometimes(kind));
    log = flags.ignore.iter().fold(log, |log, field| log.ignore(field));
    log = flags.unlogged.into_iter().fold(log, Log::unlogged);
    Ok(flags.effort.into_iter().fold(log, Log::effort))
}

fn print_run(page: &mut Page, model: &dyn AnyModel, report: &LogReport) -> Result<(), CliError> {
    if report.steps > MAX_DIAGRAM_STEPS || report.steps > 0 && report.explained < report.lines {
        if !report.last_steps.is_empty() {
            let owner = if report.mismatch.is_some() { "That node's" } else { "The run's" };
            page.gap();
            page.headline(Tone::Plain, &format!("{owner} last steps"));
        }
        report.last_steps.iter().for_each(|step| page.row_with_width(0, "", step));
    } else if report.steps > 0 && !report.run.is_empty() {
        page.gap();
        page.block(&model.render(&report.run, "the run")?.to_text());
    }
    Ok(())
}
