//! `explore`: checks every schedule of one scenario.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use serde_json::json;
use splitbrain::catalog::{AnyModel, BugInfo, Engine, Error, Request};
use splitbrain::explore::{ExploreOptions, Limits, Peers};
use splitbrain::internal::memory::{cores, resident};
use splitbrain::internal::{choose_among, has_checkpoint};
use splitbrain::report::{CounterexampleReport, ExploreReport, Note, StopReason, SystemReport};
use splitbrain::{Omission, Verdict};

use super::undecided::save_undecided;
use super::{CheckOutput, file_name, title};
use crate::arguments::{Explore, Invocation, SaveFlags};
use crate::print::{self, Page, Printer};
use crate::progress::{MORE_MEMORY, Watcher, memory_limit, require_measured_memory};
use crate::session::{CliError, Session, exit, verdict_code};

/// The most states of the search for a bug's own invariant, once another is known to be violated.
const MAX_STATES_FOR_PROMISED: usize = 2_000_000;

/// Explores a scenario, or opens it in Stateright's Explorer.
pub(super) fn explore(
    session: &mut Session<'_>,
    invocation: &Invocation,
    explore: &Explore,
) -> Result<u8, CliError> {
    let model = session.catalog.model(&explore.model)?;
    let bug = explore.bug.as_deref().map(|bug| model.bug(bug)).transpose()?;
    let scenario = match (&explore.scenario, bug) {
        (Some(scenario), _) => scenario.as_str(),
        (None, Some(bug)) => bug.explored.0,
        (None, None) => model.first_for(Engine::Explore)?.name,
    };

    let request = invocation.request(scenario, explore.bug.as_deref());
    let request = Request { depth: explore.depth, ..request };
    let only = explore.only.as_deref().map(|name| as_declared(model, &request, name));
    validate_invariant(model, &request, only.as_deref(), Engine::Explore)?;
    if let Some(address) = explore.web {
        return serve(session, model, &request, address);
    }

    let options = explore_options(session, model, scenario, explore, only)?;
    let report = search(session, (model, &request), explore, &options, bug)?;
    if let Some(process) = explore.large.process.filter(|process| *process > 0) {
        return format_for_follower(session, &request, &report, process)?.print(session);
    }

    let mut output = save_and_format(session, model, &request, &report, &explore.saving)?;
    add_rows_of_flags(&mut output, (model, &request), options.limits(), &report);
    output.print(session)
}

/// Converts the flags to options, and joins the other processes of the search.
fn explore_options(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    scenario: &str,
    explore: &Explore,
    only: Option<String>,
) -> Result<ExploreOptions, CliError> {
    let large = &explore.large;
    if let Some(dir) = large.resume.as_ref().filter(|dir| large.is_leader() && !has_checkpoint(dir))
    {
        let dir = dir.display();
        return Err(CliError(format!(
            "the folder `{dir}` has no checkpoint; to start a search, use --checkpoint {dir}"
        )));
    }
    if large.spill.is_some() {
        require_measured_memory("--spill")?;
    }

    let hosts = large.hosts.as_deref().zip(large.process);
    let peers = hosts.map(|(file, process)| join(session, file, process)).transpose()?;

    // States must move to disk before the whole process reaches its limit.
    let used = resident().filter(|_| !large.no_spill).unwrap_or(0);
    let limits = Limits {
        states: explore.states,
        all_invariants: explore.all_invariants,
        only,
        distinct: explore.distinct.unwrap_or(1),
        keep_obsolete: explore.keep_obsolete,
        threads: explore.threads.map_or_else(cores, usize::from),
        bytes: memory_limit(&explore.resources).map(|bytes| bytes.saturating_sub(used) as usize),
        spill: large.spill_dir(),
        checkpoint: large.checkpoint_dir(),
        peers,
        coverage: explore.coverage,
        fingerprint: explore.fingerprint,
        symmetry_from: explore.no_symmetry.then_some(usize::MAX),
        symmetric: explore.symmetric.clone(),
        ..Limits::default()
    };

    let reduce =
        explore.reduce || !explore.no_reduce && model.reduced_scenarios().contains(&scenario);
    Ok(ExploreOptions::from(limits).reduce(reduce))
}

/// Runs the search, and says on standard error what became of its checkpoint.
fn search(
    session: &mut Session<'_>,
    (model, request): (&dyn AnyModel, &Request),
    Explore { large, resources, .. }: &Explore,
    options: &ExploreOptions,
    bug: Option<&BugInfo>,
) -> Result<ExploreReport, CliError> {
    let mut watcher = Watcher::new(&title(model, request), resources, session.progress)?;
    watcher.offer_reduce_flag();
    watcher.set_checkpoint_interval(large.checkpoint_every);

    let limits = options.limits();
    let mut report = match model.explore_using(request, options, &mut watcher) {
        // The cause may be the checkpoint or another process, rather than the scenario.
        Err(Error::Scenario(reason)) if limits.checkpoint.is_some() || limits.peers.is_some() => {
            return Err(CliError(reason));
        }
        report => report?,
    };
    if let Some(bug) = bug
        && limits.only.is_none()
        && !limits.all_invariants
        && large.is_leader()
    {
        report = prefer_promised(model, request, options, bug, report, &mut watcher);
    }

    session.written(watcher.checkpoint_error.take().map_or(Ok(()), Err));
    let (has_resumed, remedy) = (watcher.has_resumed(), watcher.remedy());
    drop(watcher);
    if has_resumed && report.verdict.holds() {
        session.eprintln(
            "note: the checkpoint's states are not checked again; start over if a predicate reads \
             a global or a file that has changed",
        );
    }
    // A limit may have ended the search while it was reading its checkpoint.
    if !has_resumed && report.transitions > 0 && large.resume.is_some() && large.is_leader() {
        session.eprintln("warning: no checkpoint was complete, so the search started over");
    }
    Ok(with_remedy(report, remedy, session.json))
}

/// Formats the result of a process other than the first, which prints the whole report.
fn format_for_follower(
    session: &Session<'_>,
    request: &Request,
    report: &ExploreReport,
    process: usize,
) -> Result<CheckOutput, CliError> {
    let mut page = Page::new(session.colour);
    let printer = Printer::new(&report.verdict, report.facts(), false);
    printer.headline(&mut page, &report.system, Engine::Explore);
    printer.reasons(&mut page);
    page.row("report", "process 0 prints it");

    let code = verdict_code(&report.verdict, request.bug.as_deref());
    let mut value = serde_json::to_value(&report.verdict)?;
    value["process"] = json!(process);
    value["exit_code"] = json!(code);
    Ok(CheckOutput { page, value, code })
}

/// Adds the rows that only `explore` has, because they are about its flags.
fn add_rows_of_flags(
    output: &mut CheckOutput,
    (model, request): (&dyn AnyModel, &Request),
    limits: &Limits,
    report: &ExploreReport,
) {
    let page = &mut output.page;
    if limits.only.is_none() && !limits.all_invariants {
        name_promised(page, model, &report.system, &report.verdict);
    }
    if let (Some(dir), exit::INCONCLUSIVE, false) =
        (&limits.checkpoint, output.code, report.exhausted)
    {
        let resume = "--resume continues from the last one, also with higher limits";
        page.row("checkpoint", &format!("in {}; {resume}", dir.display()));
    }
    if let (Some(fingerprint), None) = (limits.fingerprint, report.searched.fingerprint) {
        let note = print::explore::unused_fingerprint_note(fingerprint, &report.searched);
        page.row("fingerprint", &note);
    }
    if limits.coverage {
        print::coverage::print(page, report, &model.node_names(request));
    }
}

/// Returns the report of a search for the invariant that `bug` is known to violate, if the `first`
/// search has stopped at another one. Without such a violation, the first report stands.
fn prefer_promised(
    model: &dyn AnyModel,
    request: &Request,
    options: &ExploreOptions,
    bug: &BugInfo,
    mut first: ExploreReport,
    watcher: &mut Watcher,
) -> ExploreReport {
    let limits = options.limits();
    let is_promised = |report: &ExploreReport| matches!(&report.verdict, Verdict::Violated { invariant, .. } if invariant == bug.invariant);
    let has_invariant = first.system.invariants.iter().any(|(name, ..)| name == bug.invariant);
    if first.counterexamples.is_empty() || is_promised(&first) || !has_invariant {
        return first;
    }

    let limits = Limits {
        only: Some(bug.invariant.to_string()),
        states: Some(limits.states.unwrap_or(usize::MAX).min(MAX_STATES_FOR_PROMISED)),
        // The checkpoint, its folder and the other processes belong to the first search.
        spill: limits.spill.clone().filter(|dir| limits.checkpoint.as_ref() != Some(dir)),
        checkpoint: None,
        peers: None,
        ..limits.clone()
    };
    let options = ExploreOptions::from(limits).reduce(first.facts().is_reduced());
    match model.explore_using(request, &options, watcher) {
        Ok(mut second) if is_promised(&second) => {
            let is_new = |found: &CounterexampleReport| {
                second.counterexamples.iter().all(|other| other.invariant != found.invariant)
            };
            first.counterexamples.retain(is_new);
            second.counterexamples.append(&mut first.counterexamples);
            ExploreReport { system: first.system, ..second }
        }
        _ => first,
    }
}

/// Names the invariant that the scenario's bug is known to violate, if the verdict has another.
pub(super) fn name_promised(
    page: &mut Page,
    model: &dyn AnyModel,
    system: &SystemReport,
    verdict: &Verdict,
) {
    let bug = system.bug.as_deref().and_then(|bug| model.bug(bug).ok());
    if let (Some(BugInfo { invariant: promised, .. }), Verdict::Violated { invariant, .. }) =
        (bug, verdict)
        && invariant != promised
        && system.invariants.iter().any(|(name, ..)| name == promised)
    {
        let text =
            format!("this bug can also violate {promised}; `--only {promised}` looks for that");
        page.row("not shown", &text);
    }
}

/// Joins the processes that a file lists.
#[cfg(feature = "hosts")]
fn join(session: &mut Session<'_>, file: &Path, me: usize) -> Result<Arc<dyn Peers>, CliError> {
    use splitbrain::internal::{input::FileKind, text::shortened};

    let (name, text) = crate::files::read_input(file, FileKind::Settings)?;
    let hosts: splitbrain_hosts::Hosts = text
        .parse()
        .map_err(|reason: String| CliError(format!("{name}: {}", shortened(&reason))))?;
    if session.progress && me < hosts.processes() {
        session.eprintln(&format!("process {me} waits up to two minutes for the others of {name}"));
    }
    splitbrain_hosts::connect(&hosts, me).map_err(CliError)
}

#[cfg(not(feature = "hosts"))]
fn join(_: &mut Session<'_>, _: &Path, _: usize) -> Result<Arc<dyn Peers>, CliError> {
    Err(CliError::needs_feature("--hosts", "hosts"))
}

/// Saves the counterexamples of a search, and formats its report.
pub(super) fn save_and_format(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    report: &ExploreReport,
    save_flags: &SaveFlags,
) -> Result<CheckOutput, CliError> {
    let code = verdict_code(&report.verdict, request.bug.as_deref());
    let mut value = serde_json::to_value(report)?;
    value["engine"] = json!("explore");
    if let Some(reduction) = &report.facts().reduction {
        value["reduction"] = json!(reduction);
    }
    value["exit_code"] = json!(code);
    let label = request.bug.as_deref().unwrap_or(&request.scenario);
    let mut saved = Vec::new();
    for (index, counterexample) in report.counterexamples.iter().enumerate() {
        let name = file_name(model.name(), label, &counterexample.invariant);
        saved.push(session.save(save_flags, &name, counterexample));
        value["counterexamples"][index]["saved"] = json!(saved[index]);
    }
    let mut page = Page::new(session.colour);
    print::explore::print(&mut page, report, &saved, &session.style(model));
    let mut output = CheckOutput { page, value, code };
    let undecided = &report.facts().undecided_runs;
    save_undecided(session, (model, request), undecided, save_flags, &mut output);
    Ok(output)
}

/// Rewords what a search left out. The library's advice names functions, and this names flags.
pub(super) fn with_remedy(mut report: ExploreReport, remedy: &str, json: bool) -> ExploreReport {
    let Verdict::Inconclusive { why, .. } = &mut report.verdict else { return report };
    let facts = &report.facts;
    let describe = |omission: &Omission| match (omission, &facts.stop) {
        (Omission::Stopped(_), Some(stop)) => stop.to_string(),
        _ => omission.to_string(),
    };
    let mut advice = match facts.stop {
        Some(StopReason::StateLimit(2..)) if !json => " (a search may overshoot slightly)",
        Some(StopReason::MemoryLimit(_)) => MORE_MEMORY,
        _ => remedy,
    }
    .to_string();
    advice.extend(facts.growth_hint.iter().map(|hint| format!("; {hint}")));

    *why = Vec::from_iter(facts.omitted.iter().map(describe)).join("; ") + &advice;
    report.facts.set_remedy(advice);
    report
}

/// Rejects an unknown invariant in `--only`, which would otherwise check nothing.
pub(super) fn validate_invariant(
    model: &dyn AnyModel,
    request: &Request,
    only: Option<&str>,
    engine: Engine,
) -> Result<(), CliError> {
    let system = model.describe(request)?;
    let built_in = [splitbrain::settings::NO_PANIC, splitbrain::settings::DETERMINISTIC];
    let own = system.invariants.iter().map(|(name, ..)| name.as_str());
    let progress = system.progress.iter().map(|(name, ..)| name.as_str());
    let progress = progress.filter(|_| engine == Engine::Simulate);
    let names: Vec<&str> = own.chain(progress).chain(built_in).collect();
    let Some(only) = only.filter(|only| !names.contains(only)) else { return Ok(()) };

    let has_invariant = |note: &Note| match note {
        Note::RuledOut { invariants, .. } => invariants.contains(&only),
        _ => false,
    };
    let ruled_out = model.ruled_out(request).into_iter().find(has_invariant);
    let hint = ruled_out.map_or_else(|| choose_among(&names, only), |note| note.to_string());
    Err(CliError(format!(
        "`{} {}` has no invariant `{only}`; {hint}",
        model.name(),
        request.scenario
    )))
}

#[cfg(not(feature = "stateright"))]
fn serve(
    _: &mut Session<'_>,
    _: &dyn AnyModel,
    _: &Request,
    _: SocketAddr,
) -> Result<u8, CliError> {
    Err(CliError::needs_feature("--web", "stateright"))
}

#[cfg(feature = "stateright")]
fn serve(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    address: SocketAddr,
) -> Result<u8, CliError> {
    // The server would panic on an address that is in use. This also resolves port 0.
    let bound = std::net::TcpListener::bind(address).and_then(|listener| listener.local_addr());
    let address = bound.map_err(|error| {
        CliError(format!("cannot listen on {address}: {error}; use a free address on this host"))
    })?;
    session.eprintln(&format!("the Explorer is at http://{address}; press Ctrl-C to stop"));
    model.serve(request, address)?;
    Ok(exit::HOLDS)
}

/// Returns the name of an invariant in its model's spelling.
pub(super) fn as_declared(model: &dyn AnyModel, request: &Request, name: &str) -> String {
    let british = name.replace("judgment", "judgement");
    let mut declared = model.describe(request).into_iter().flat_map(|system| system.invariants);
    if declared.any(|(name, ..)| name == british) { british } else { name.to_string() }
}
