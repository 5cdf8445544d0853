//! `check-log`: checks that the log of a real system conforms to its model (trace validation).

use serde_json::json;
use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, Engine};
use splitbrain::conformance::{Followed, Log};

use super::Answer;
use crate::arguments::{CheckLog, Invocation};
use crate::files::{is_standard, name_of, unreadable_input};
use crate::print::command::Command;
use crate::print::{Mood, Page};
use crate::progress::Watch;
use crate::session::{Problem, Session};

/// The longest conforming run that is drawn as a diagram. For other runs, the last steps are
/// listed.
const DRAWN: usize = 30;

/// Searches for a run of the model that produces the log, and prints it.
pub(super) fn check_log(
    session: &mut Session<'_>,
    asked: &Invocation,
    flags: &CheckLog,
) -> Result<u8, Problem> {
    let model = session.catalog.model(&flags.model)?;
    let scenario = match &flags.scenario {
        Some(scenario) => scenario,
        None => {
            model.first_for(Engine::Simulate).or_else(|_| model.first_for(Engine::Explore))?.name
        }
    };
    let request = asked.request(scenario, flags.bug.as_deref());
    let bug = flags.bug.as_ref().map(|bug| format!(" with bug {bug}")).unwrap_or_default();
    let title = format!("{} {scenario}{bug}", model.name());
    let log = log_of(flags)?;
    let mut watch = Watch::new(&title, &flags.resources, session.progress)?;
    let followed =
        model.follow(&request, &log, &mut |done, all| watch.counts(done, all, "line"))?;
    drop(watch);

    let fits = followed.explained == followed.lines;
    let saved =
        (!flags.saving.no_save && followed.steps > 0 && !followed.run.is_empty()).then(|| {
            let name =
                super::file_name(model.name(), scenario, if fits { "followed" } else { "stopped" });
            session.save_beside(&flags.saving.save, &name, "json", &followed.run)
        });
    let (saved, unsaved) = saved.transpose().map_or_else(|why| (None, Some(why)), |it| (it, None));
    let mut page = Page::new(session.colour);
    let (mood, sign) = match followed.verdict {
        Verdict::Holds { .. } => (Mood::Good, "✓"),
        Verdict::Violated { .. } => (Mood::Bad, "✗"),
        Verdict::Inconclusive { .. } => (Mood::Unsure, "?"),
        Verdict::Vacuous { .. } => (Mood::Unsure, "∅"),
    };
    page.headline(mood, &format!("{sign} {title}, log checked: {}", followed.headline()));
    for (label, text) in followed.rows() {
        match label {
            "the log" => page.whole_row(label, &text),
            _ => page.row(label, &text),
        }
    }
    print_run(&mut page, model, &followed)?;
    if let Some(path) = &saved {
        page.gap();
        page.whole_row("saved", path);
        page.whole_row("play", &Command::new(session.program, "play").file(path).to_string());
    }
    let mut value = json!(followed);
    for (field, content) in
        [("model", json!(model.name())), ("scenario", json!(scenario)), ("saved", json!(saved))]
    {
        value[field] = content;
    }
    Answer { page, value, code: followed.verdict.exit_code(), unsaved }.print(session)
}

fn log_of(flags: &CheckLog) -> Result<Log, Problem> {
    let mut log = Log::default().names(&flags.names);
    for path in &flags.logs {
        log = match is_standard(path) {
            true => log
                .and_reader(&name_of(path), std::io::stdin())
                .map_err(|error| unreadable_input(&error, "a file"))?,
            false => log.and_file(path)?,
        };
    }
    log = flags.always_logged.iter().fold(log, |log, what| log.always(what));
    log = flags.sometimes_logged.iter().fold(log, |log, what| log.sometimes(what));
    log = flags.ignore.iter().fold(log, |log, field| log.ignore(field));
    log = flags.unlogged.into_iter().fold(log, Log::unlogged);
    Ok(flags.effort.into_iter().fold(log, Log::effort))
}

fn print_run(page: &mut Page, model: &dyn AnyModel, followed: &Followed) -> Result<(), Problem> {
    if followed.steps > DRAWN || followed.steps > 0 && followed.explained < followed.lines {
        if !followed.last_steps.is_empty() {
            let whose = if followed.mismatch.is_some() { "That node's" } else { "The run's" };
            page.gap();
            page.headline(Mood::Plain, &format!("{whose} last steps"));
        }
        followed.last_steps.iter().for_each(|step| page.row_of(0, "", step));
    } else if followed.steps > 0 && !followed.run.is_empty() {
        page.gap();
        page.block(&model.story(&followed.run, "the run")?.to_text());
    }
    Ok(())
}
