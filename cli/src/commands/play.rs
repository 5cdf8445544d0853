//! `play`: serves a page for stepping through a model or a counterexample.

use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::json;
use splitbrain::catalog::Engine;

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
    subject: splitbrain::play::Play,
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
) -> Result<splitbrain::play::Play, CliError> {
    let unknown = match session.catalog.model(&play.subject) {
        Ok(model) => {
            let bug = play.bug.as_deref().map(|bug| model.bug(bug)).transpose()?;
            let scenario = match (&play.scenario, bug) {
                (Some(scenario), _) => scenario.as_str(),
                (None, Some(bug)) => bug.explored.0,
                (None, None) => model.first_for(Engine::Explore)?.name,
            };
            return Ok(model.play(&invocation.request(scenario, play.bug.as_deref()))?);
        }
        Err(unknown) => unknown,
    };
    let path = Path::new(&play.subject);
    if !is_stdio(path) && !path.exists() && path.extension().is_none() {
        return Err(CliError(format!("{unknown}; nor is there a file of that name")));
    }
    if play.scenario.is_some() || play.bug.is_some() || !invocation.parameters.is_empty() {
        return Err(CliError(format!(
            "{} is a file, which names its own scenario: omit the other flags",
            play.subject
        )));
    }
    let (source, text) = read_input(path)?;
    Ok(crate::programs::open(session, &play.programs, &text, &source)?.play_file(&text, &source)?)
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
