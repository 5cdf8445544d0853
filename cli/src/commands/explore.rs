//! `explore`: checks every schedule of one scenario.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use serde_json::json;
use splitbrain::catalog::{AnyModel, Engine, Error, Request, choose_among};
use splitbrain::explore::{Limits, Peers, has_checkpoint};
use splitbrain::report::ExploreReport;
use splitbrain::testing::memory::cores;
use splitbrain::testing::memory::resident;

use super::{Answer, advice, file_name};
use crate::arguments::{Explore, Invocation, LargeSearchFlags, ResourceLimits, Saving};
use crate::print::check::Summary;
use crate::print::{self, Page};
use crate::progress::{Watch, memory_limit};
use crate::session::{Problem, Session, code_of, exit};

/// Explores a scenario, or opens it in Stateright's Explorer.
pub(super) fn explore(
    session: &mut Session<'_>,
    asked: &Invocation,
    explore: &Explore,
) -> Result<u8, Problem> {
    let model = session.catalog.model(&explore.model)?;
    let bug = explore.bug.as_deref().map(|bug| model.bug(bug)).transpose()?;
    let scenario = match (&explore.scenario, bug) {
        (Some(scenario), _) => scenario.as_str(),
        (None, Some(bug)) => bug.explored.0,
        (None, None) => model.first_for(Engine::Explore)?.name,
    };
    let request = asked.request(scenario, explore.bug.as_deref());
    let request = Request { depth: explore.depth, ..request };
    known_invariant(model, &request, explore.only.as_deref(), Engine::Explore)?;
    if let Some(address) = explore.web {
        return serve(session, model, &request, address);
    }
    let large = &explore.large;
    if let Some(folder) = large.resume.as_ref().filter(|it| large.leads() && !has_checkpoint(it)) {
        let folder = folder.display();
        return Err(Problem(format!(
            "the folder `{folder}` has no checkpoint; to start a search, use --checkpoint {folder}"
        )));
    }
    let hosts = large.hosts.as_deref().zip(large.process);
    let peers = hosts.map(|(file, process)| join(session, file, process)).transpose()?;
    // States must move to disk before the whole process reaches its limit.
    let taken = resident().filter(|_| !large.no_spill).unwrap_or(0);
    let limits = Limits {
        states: explore.states,
        all_invariants: explore.all_invariants,
        only: explore.only.clone(),
        ways: explore.distinct.unwrap_or(1),
        full: explore.keep_obsolete,
        plain: explore.reference,
        threads: explore.threads.map_or_else(cores, usize::from),
        bytes: memory_limit(&explore.resources).map(|bytes| bytes.saturating_sub(taken) as usize),
        spill: large.spills_to(),
        checkpoint: large.checkpoints(),
        peers,
        coverage: explore.coverage,
        fingerprint: explore.fingerprint,
        by_name: explore.no_symmetry.then_some(usize::MAX),
        alike: explore.symmetric.clone(),
        ..Limits::default()
    };
    answer(session, model, &request, &limits, &explore.resources, &explore.saving, Some(large))?
        .0
        .print(session)
}

/// Joins the processes that a file lists.
#[cfg(feature = "hosts")]
fn join(session: &mut Session<'_>, file: &Path, me: usize) -> Result<Arc<dyn Peers>, Problem> {
    let (name, text) = crate::files::text_of(file)?;
    let hosts: splitbrain_hosts::Hosts =
        text.parse().map_err(|why| Problem(format!("{name}: {why}")))?;
    if session.progress && me < hosts.processes() {
        session.remark(&format!("process {me} waits up to two minutes for the others of {name}"));
    }
    splitbrain_hosts::connect(&hosts, me).map_err(Problem)
}

#[cfg(not(feature = "hosts"))]
fn join(_: &mut Session<'_>, _: &Path, _: usize) -> Result<Arc<dyn Peers>, Problem> {
    Err(Problem::needs_feature("--hosts", "hosts"))
}

/// Explores a scenario and saves what it finds.
pub(super) fn answer(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    limits: &Limits,
    resources: &ResourceLimits,
    saving: &Saving,
    large: Option<&LargeSearchFlags>,
) -> Result<(Answer, Summary), Problem> {
    let title = format!("{} {}", model.name(), request.scenario);
    let mut watch = Watch::new(&title, resources, session.progress)?;
    if let Some(large) = large {
        watch.wants_checkpoints_every(large.checkpoint_every);
    }
    let mut report = model.explore(request, limits, &mut watch).map_err(|error| match error {
        // The cause may be the checkpoint or another process, rather than the scenario.
        Error::Scenario(why) if limits.checkpoint.is_some() || limits.peers.is_some() => {
            Problem(why)
        }
        error => Problem::from(error),
    })?;
    advice::adapt(&mut report.verdict);
    let has_resumed = watch.has_resumed();
    drop(watch);
    if has_resumed && report.verdict.holds() {
        session.remark(
            "note: the checkpoint's states are not checked again; start over if a predicate reads \
             a global or a file that has changed",
        );
    }
    // A limit may have ended the search while it was reading its checkpoint.
    let has_searched = report.transitions > 0;
    if !has_resumed
        && has_searched
        && large.is_some_and(|large| large.resume.is_some() && large.leads())
    {
        session.remark("warning: no checkpoint was complete, so the search started over");
    }
    let code = code_of(&report.verdict, request.bug.as_deref());
    let mut page = Page::new(session.colour);
    if let Some(process) = large.and_then(|large| large.process).filter(|process| *process > 0) {
        print::headline(&mut page, "explored", &report.system, &report.verdict);
        print::reasons(&mut page, &report.verdict);
        page.row("report", "process 0 prints it");
        let mut value = serde_json::to_value(&report.verdict)?;
        (value["process"], value["exit_code"]) = (json!(process), json!(code));
        return Ok((Answer { page, value, code, unsaved: None }, Summary::of_exploration(&report)));
    }
    let what = request.bug.as_deref().unwrap_or(&request.scenario);
    let (mut saved, mut unsaved) = (Vec::new(), None);
    for one in &report.counterexamples {
        let name = file_name(model.name(), what, &one.invariant);
        let path = session.save(saving, &name, one);
        saved.push(path.unwrap_or_else(|problem| {
            unsaved = Some(problem);
            None
        }));
    }
    print::explore::explored(&mut page, &report, &saved, &session.style(model));
    if let (Some(folder), exit::INCONCLUSIVE, false) = (&limits.checkpoint, code, report.exhausted)
    {
        page.row(
            "checkpoint",
            &format!(
                "in {}; --resume continues from the last one, also with higher limits",
                folder.display()
            ),
        );
    }
    if let (Some(print), None) = (limits.fingerprint, report.searched.fingerprint) {
        page.row("fingerprint", &print::explore::not_needed(print, &report.searched));
    }
    if limits.coverage {
        print::coverage::covered(&mut page, &report);
    }
    let value = in_json(&report, &saved, code)?;
    Ok((Answer { page, value, code, unsaved }, Summary::of_exploration(&report)))
}

fn in_json(
    report: &ExploreReport,
    saved: &[Option<String>],
    code: u8,
) -> Result<serde_json::Value, Problem> {
    let mut value = serde_json::to_value(report)?;
    value["engine"] = json!("explore");
    value["exit_code"] = json!(code);
    for (one, path) in saved.iter().enumerate() {
        value["counterexamples"][one]["saved"] = json!(path);
    }
    Ok(value)
}

/// Rejects an unknown invariant in `--only`, which would otherwise check nothing.
pub(super) fn known_invariant(
    model: &dyn AnyModel,
    request: &Request,
    only: Option<&str>,
    engine: Engine,
) -> Result<(), Problem> {
    let system = model.describe(request)?;
    let built_in = [splitbrain::settings::NO_PANIC, splitbrain::settings::DETERMINISTIC];
    let own = system.invariants.iter().map(|(name, ..)| name.as_str());
    let progress = system.progress.iter().map(|(name, ..)| name.as_str());
    let progress = progress.filter(|_| engine == Engine::Simulate);
    let names: Vec<&str> = own.chain(progress).chain(built_in).collect();
    match only {
        Some(only) if !names.contains(&only) => Err(Problem(format!(
            "`{} {}` has no invariant `{only}`; {}",
            model.name(),
            request.scenario,
            choose_among(&names, only)
        ))),
        Some(_) | None => Ok(()),
    }
}

#[cfg(not(feature = "stateright"))]
fn serve(_: &mut Session<'_>, _: &dyn AnyModel, _: &Request, _: SocketAddr) -> Result<u8, Problem> {
    Err(Problem::needs_feature("--web", "stateright"))
}

#[cfg(feature = "stateright")]
fn serve(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    address: SocketAddr,
) -> Result<u8, Problem> {
    // The server would panic on an address that is in use. This also resolves port 0.
    let bound = std::net::TcpListener::bind(address).and_then(|listener| listener.local_addr());
    let address = bound.map_err(|error| {
        Problem(format!("cannot listen on {address}: {error}; use a free address on this host"))
    })?;
    session.remark(&format!("the Explorer is at http://{address}; press Ctrl-C to stop"));
    model.serve(request, address)?;
    Ok(exit::HOLDS)
}
