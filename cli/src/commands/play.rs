//! `play`: serves a page that runs a model, or steps through a simulated run or a counterexample.

use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::json;
use splitbrain::internal::input::FileKind;
use splitbrain_page::Subject;

use super::simulate::{plans, scenario_name};
use crate::arguments::{Invocation, Play};
use crate::files::{is_stdio, read_input};
use crate::play::Server;
use crate::session::{CliError, Session, exit};

/// Serves the page until the process ends.
pub(super) fn play(
    session: &mut Session<'_>,
    invocation: &Invocation,
    play: &Play,
) -> Result<u8, CliError> {
    let subject = subject(session, invocation, play)?;
    serve(session, subject, play.port, play.no_open)
}

pub(super) fn serve(
    session: &mut Session<'_>,
    subject: impl Into<Subject>,
    port: u16,
    no_open: bool,
) -> Result<u8, CliError> {
    let server = Server::bind(session.catalog, subject, port)?;
    let address = server.address();
    if session.json {
        session.print_json(&json!({ "address": address }))?
    } else {
        session.print(&format!("{address}  (press Ctrl-C to stop)\n"))?
    }
    if !no_open && !session.json {
        open_browser(address);
    }
    server.serve();
    Ok(exit::HOLDS)
}

/// Resolves the argument as a model's name, or else as a file.
fn subject(
    session: &mut Session<'_>,
    invocation: &Invocation,
    play: &Play,
) -> Result<Subject, CliError> {
    let is_simulated =
        play.plan.is_some() || play.preset.is_some() || play.seed.or(play.first_run).is_some();
    let unknown = match session.catalog.model(&play.subject) {
        Ok(_) if play.without_bug => {
            return Err(CliError("--without-bug needs a saved counterexample, not a model".into()));
        }
        Ok(model) if is_simulated => {
            let scenario = scenario_name(model, play.scenario.as_deref(), play.bug.as_deref())?;
            let request = invocation.request(scenario, play.bug.as_deref());
            let plans = plans(session, model, &request, play.plan.as_deref(), play.preset)?;
            let (seed, run) = (play.seed.unwrap_or(1), play.first_run.unwrap_or(0));
            let plan = model.plan(&request, &plans, seed, run)?;
            return Ok(model.play(&request)?.simulating(&plan, (seed, run)).into());
        }
        Ok(model) => {
            let scenario = play.scenario.as_deref().unwrap_or_default();
            let request = invocation.request(scenario, play.bug.as_deref());
            return Ok(Subject::model(model, request)?);
        }
        Err(unknown) => unknown,
    };
    let path = Path::new(&play.subject);
    if !is_stdio(path) && !path.exists() && path.extension().is_none() {
        return Err(CliError(format!("{unknown}; nor is there a file of that name")));
    }
    if is_simulated
        || play.scenario.is_some()
        || play.bug.is_some()
        || !invocation.parameters.is_empty()
    {
        return Err(CliError(format!(
            "{} is a file, which names its own scenario: omit the other flags",
            play.subject
        )));
    }
    let (source, text) = read_input(path, FileKind::Run)?;
    let model = crate::programs::open(session, &play.programs, &text, &source)?;
    if play.without_bug {
        return Ok(model.play_without_bug(&text, &source)?.into());
    }
    let opened = model.play_file(&text, &source)?;
    if let Some(damage) = opened.damage() {
        session.eprintln(&format!("warning: {source}: {damage}"));
    }
    Ok(opened.into())
}

/// Opens the user's browser. Failure is ignored, because the address has been printed.
fn open_browser(address: String) {
    let opener = match std::env::consts::OS {
        "macos" => "open",
        "windows" => "explorer",
        _ => "xdg-open",
    };
    let mut browser = Command::new(opener);
    browser.arg(address).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    std::thread::spawn(move || browser.status());
}
