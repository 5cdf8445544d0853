//! `simulate`: runs one scenario many times with random schedules and faults.

use std::path::Path;
use std::time::Duration;

use serde_json::json;
use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, Engine, Error, Request};
use splitbrain::internal::check::Warnings;
use splitbrain::internal::memory::cores;
use splitbrain::internal::write_whole;
use splitbrain::report::{Facts, FailureReport, SimulateReport};
use splitbrain::shrink::Effort;
use splitbrain::simulate::{Campaign, PacedRuns, Plans, Preset, RunId, Sampler, Until};
use splitbrain_summary::RunCounts;

use super::check::warnings::WarningList;
use super::undecided::save_undecided;
use super::{CheckOutput, file_name, shards, short_check, warnings};
use crate::announced::AnnouncedPlan;
use crate::arguments::{CampaignFlags, Invocation, SaveFlags, Simulate, SimulationFlags};
use crate::campaign_file::{CampaignFile, SavedCampaign};
use crate::files::read_input;
use crate::parameters::format_value;
use crate::print::command::Command;
use crate::print::simulate::Context;
use crate::print::{self, Page, metrics, report};
use crate::programs::{Programs, plan_path};
use crate::progress::Watcher;
use crate::session::{CliError, Session, exit, verdict_code};
use crate::values::{month_warning, run_argument};

/// Simulates a scenario.
pub(super) fn simulate(
    session: &mut Session<'_>,
    invocation: &Invocation,
    simulate: &Simulate,
) -> Result<u8, CliError> {
    let model = session.catalog.model(&simulate.model)?;
    let scenario = scenario_name(model, simulate.scenario.as_deref(), simulate.bug.as_deref())?;
    let request = invocation.request(scenario, simulate.bug.as_deref());
    let plans =
        plans(session, model, &request, simulate.flags.plan.as_deref(), simulate.flags.preset)?;
    simulate_scenario(session, model, request, plans, &simulate.flags)
}

/// Returns the scenario to simulate.
pub(super) fn scenario_name<'a>(
    model: &dyn AnyModel,
    named: Option<&'a str>,
    bug: Option<&str>,
) -> Result<&'a str, CliError> {
    let bug = bug.map(|bug| model.bug(bug)).transpose()?;
    Ok(match (named, bug) {
        (Some(scenario), _) => scenario,
        (None, Some(bug)) => bug.simulated.0,
        (None, None) => {
            let or_explored = |error| model.first_for(Engine::Explore).map_err(|_| error);
            model.first_for(Engine::Simulate).or_else(or_explored)?.name
        }
    })
}

/// Simulates the requested scenario of `model`, which need not be in the catalog.
pub(super) fn simulate_scenario(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: Request,
    plans: Plans,
    simulate: &SimulationFlags,
) -> Result<u8, CliError> {
    session.details = simulate.details;
    let only = simulate.only.as_deref().map(|it| super::explore::as_declared(model, &request, it));
    super::explore::validate_invariant(model, &request, only.as_deref(), Engine::Simulate)?;
    if simulate.first_run.checked_add(simulate.runs).is_none() {
        return Err(CliError(format!(
            "{} runs from run {} on are too many: run numbers end at {}",
            simulate.runs,
            simulate.first_run,
            u64::MAX
        )));
    }
    shards::check_flags(simulate)?;
    check_sampler(simulate, &plans)?;
    if simulate.print_plan {
        return print_plan(session, model, &request, &plans, simulate);
    }
    let mut campaign = simulate.long.apply_to(Campaign {
        plans,
        first: simulate.long.sampler().run_number(simulate.first_run),
        threads: simulate.threads.map_or_else(cores, usize::from),
        keep_going: simulate.keep_going,
        twice: simulate.check_determinism,
        only,
        ..Campaign::new(simulate.runs, simulate.seed)
    });
    if let (Some(shard), Some(path)) = (simulate.long.shard, &simulate.long.campaign) {
        for warning in warnings::ignored_parameters(model, &request) {
            session.eprintln(&format!("warning: {warning}"));
        }
        return shards::run(session, model, &request, &campaign, shard, path, simulate);
    }
    let merged = shards::merge(session, model, &request, &mut campaign, &simulate.long)?;
    let tries = simulate.shrink_tries.unwrap_or(Effort::default().tries);
    let effort = (!simulate.no_shrink).then(|| Effort { tries, ..Effort::default() });
    warn_of_omitted_fault(session, model, &request, &campaign);
    let (flags, save_flags) = (&simulate.long, &simulate.saving);
    let has_saved_runs =
        campaign.from.is_some() || flags.campaign.as_ref().is_some_and(|path| path.exists());
    let title = format!("{} {}", model.name(), scenario_label(session, &request));
    let mut watcher = Watcher::new(&title, &simulate.resources, session.progress)?;
    watcher.threads = campaign.threads;
    watcher.announces_as = Some(title);
    watcher.announced_plan = session.programs.filter(|_| !save_flags.no_save).map(|programs| {
        let name = file_name(model.name(), &request.scenario, "announced");
        AnnouncedPlan::new(save_flags.save.as_ref(), name, programs.command(session.program))
    });
    let (mut result, file_error) =
        run_campaign(session, model, &request, &mut campaign, effort, flags, &mut watcher)?;
    if let Some(system) = merged {
        result.0 = system.apply_to(result.0);
    }
    let is_assumed = has_saved_runs && result.0.verdict.holds() && session.programs.is_none();
    let mut short = WarningList::default();
    if result.0.verdict.holds() {
        // A campaign with a budget of time has no number of runs.
        let made = Campaign { runs: result.0.runs, from: None, ..campaign.clone() };
        let found = Warnings::of_model_simulation(model, &request, &made, &mut watcher);
        if let Some(found) = found.violation(&watcher) {
            drop(watcher);
            let output = short_check::save_and_format(session, model, &request, &found, save_flags);
            return output?.print(session);
        }
        short.add(model, &request, found, save_flags);
    }
    let warnings = short.sentences();
    let asked = CampaignRequest { model, request: &request, campaign: &campaign, warnings };
    let output = save_and_format(session, asked, result, watcher, Some(simulate), save_flags)?;
    if is_assumed {
        session.eprintln("note: the saved runs are assumed to be of the same code");
    }
    CheckOutput { save_error: file_error.or(output.save_error).or(short.save_error), ..output }
        .print(session)
}

/// Warns before a simulation that cannot pass. Its runs may still find a violation.
pub(super) fn warn_of_omitted_fault(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    campaign: &Campaign,
) {
    if let Some(omission) = model.omitted_fault(request, &campaign.plans) {
        session.eprintln(&format!("warning: this simulation cannot pass, because {omission}"));
    }
}

fn scenario_label(session: &Session<'_>, request: &Request) -> String {
    session.programs.map_or(request.scenario.clone(), Programs::label)
}

/// Refuses flags that contradict `--sampler`.
fn check_sampler(simulate: &SimulationFlags, plans: &Plans) -> Result<(), CliError> {
    let reason = match simulate.long.sampler() {
        Sampler::Timed | Sampler::Tail if RunId::of(simulate.first_run).is_paced() => {
            "--first-run names a paced run"
        }
        Sampler::Timed | Sampler::Paced | Sampler::NoTail
            if RunId::of(simulate.first_run).is_tail() =>
        {
            "--first-run names a tail run"
        }
        Sampler::Tail if *plans != Plans::Drawn => "--plan and --preset fix the latency",
        Sampler::Paced if !plans.allow_pacing() => {
            "--plan and the presets `calm` and `jepsen` fix when faults occur"
        }
        _ => return Ok(()),
    };
    Err(CliError(format!("{reason}; omit --sampler")))
}

/// Returns the source of the fault plans.
pub(super) fn plans(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    file: Option<&str>,
    preset: Option<Preset>,
) -> Result<Plans, CliError> {
    let Some(path) = file else {
        return Ok(preset.map_or(Plans::Drawn, Plans::Preset));
    };
    let (source, text) = read_input(Path::new(path))?;
    let values = text.lines().filter_map(|line| line.split('#').next());
    for warning in values.flat_map(|line| line.split(['"', '\''])).filter_map(month_warning) {
        session.eprintln(&warning);
    }
    let plan = model.read_plan(request, &text);
    plan.map(|plan| Plans::Given(Box::new(plan))).map_err(|error| match error {
        Error::Plan(error) => CliError(format!("{source}: {error}")),
        other => other.into(),
    })
}

/// Prints the plan of the first run as TOML, with its timeline as a comment.
fn print_plan(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    plans: &Plans,
    simulate: &SimulationFlags,
) -> Result<u8, CliError> {
    let seed = simulate.seed;
    let run = simulate.long.sampler().run_number(simulate.first_run);
    let plan = model.plan(request, plans, seed, run)?;
    let timeline = plan.to_string();
    let toml = plan.to_toml();
    if session.json {
        session
            .print_json(&json!({ "seed": seed, "run": run, "timeline": timeline, "toml": toml }))?;
        return Ok(exit::HOLDS);
    }
    let mut title =
        format!("{} {}, {} of seed {seed}", model.name(), request.scenario, RunId::of(run));
    // The faults of a paced run fit only its own delays, and only a tail run ends its tail.
    if !matches!(RunId::of(run), RunId::Timed(_)) {
        let run = run_argument(run);
        title += &format!("; repeat it with --plan FILE --seed {seed} --first-run {run} --runs 1");
    }
    let comment: String = timeline.lines().map(|line| format!("# {line}\n")).collect();
    session.print(&format!("# {title}\n{comment}\n{toml}"))?;
    Ok(exit::HOLDS)
}

/// What [`AnyModel::simulate_with`] returns.
type CampaignReport = (SimulateReport, PacedRuns, Facts);

/// Runs a campaign. With `--campaign`, it resumes from that file, whose results it puts in
/// `campaign`, and saves its progress there.
fn run_campaign(
    session: &Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    campaign: &mut Campaign,
    effort: Option<Effort>,
    flags: &CampaignFlags,
    watcher: &mut Watcher,
) -> Result<(CampaignReport, Option<CliError>), CliError> {
    let sampler = flags.sampler();
    let Some(path) = &flags.campaign else {
        watcher.run_for(flags.for_time, Duration::ZERO);
        let report = match model.simulate_with(request, campaign, sampler, effort, watcher) {
            // Merged shards whose runs cannot be repeated can still be reported.
            Err(Error::Scenario(reason)) if campaign.from.is_some() => {
                model.report_saved(request, campaign, &reason, effort, watcher)
            }
            report => report,
        };
        return Ok((report?, None));
    };
    let campaign_file = CampaignFile::new(
        path,
        model,
        session.programs,
        request,
        campaign,
        sampler,
        flags.for_time,
    )?;
    let saved = campaign_file.load(model.name())?;
    let Some(SavedCampaign { results, elapsed, system, changes }) = saved else {
        watcher.save_to(campaign_file);
        watcher.run_for(flags.for_time, Duration::ZERO);
        let report = model.simulate_with(request, campaign, sampler, effort, watcher)?;
        return Ok((report, watcher.take_campaign_file().and_then(|(_, error)| error)));
    };
    campaign.from = Some(Box::new(results));
    watcher.run_for(flags.for_time, elapsed);
    let (campaign_file, reason) = match changes {
        Some(changes) => (campaign_file, changes),
        None => {
            watcher.save_to(campaign_file);
            let report = model.simulate_with(request, campaign, sampler, effort, watcher);
            let (campaign_file, error) = watcher.take_campaign_file().expect("it keeps them");
            match report {
                Err(Error::Scenario(reason)) => (campaign_file, reason),
                report => return Ok((report?, error)),
            }
        }
    };
    // The campaign cannot resume, but its results so far can still be reported.
    match model.report_saved(request, campaign, &reason, effort, watcher) {
        Err(Error::Scenario(reason)) => Err(campaign_file.invalid(&reason)),
        report => {
            let (report, paced, facts) = report?;
            Ok(((system.apply_to(report), paced, facts), None))
        }
    }
}

/// A campaign, and the scenario that it simulates.
pub(super) struct CampaignRequest<'a> {
    pub(super) model: &'a dyn AnyModel,
    pub(super) request: &'a Request,
    pub(super) campaign: &'a Campaign,
    /// The warnings of its short check.
    pub(super) warnings: Vec<String>,
}

/// Saves the counterexamples of a campaign, and formats its report. `flags` are those of `simulate`.
pub(super) fn save_and_format(
    session: &mut Session<'_>,
    CampaignRequest { model, request, campaign, warnings: short }: CampaignRequest<'_>,
    (mut report, paced, mut facts): CampaignReport,
    mut watcher: Watcher,
    flags: Option<&SimulationFlags>,
    save_flags: &SaveFlags,
) -> Result<CheckOutput, CliError> {
    let plan_file = flags.and_then(|flags| flags.plan.as_deref());
    let mut save_error = None;
    // The assumptions of the kernel qualify a pass, and would bury any other result.
    if session.runs_programs() && !report.verdict.holds() && !session.details {
        facts.bounds.clear();
    }
    if let Verdict::Inconclusive { why, .. } = &mut report.verdict {
        why.push_str(watcher.remedy());
    }
    let announced_plan = watcher.announced_plan.take();
    drop(watcher);
    let label = request.bug.as_deref().unwrap_or(&request.scenario);
    let mut saved: Vec<Option<String>> = Vec::new();
    for (index, failure) in failures(&report).enumerate() {
        let Some(found) = &failure.counterexample else {
            saved.push(None);
            continue;
        };
        // Use a name that differs from exploration's, whose counterexample is often shorter.
        let name = format!("{}-simulated", file_name(model.name(), label, &found.invariant));
        let name = if index == 0 { name } else { format!("{name}-{}", index + 1) };
        let path = session.save(save_flags, &name, found).unwrap_or_else(|cause| {
            save_error.get_or_insert(cause);
            None
        });
        saved.push(path);
    }
    let code = verdict_code(&report.verdict, request.bug.as_deref());
    let mut page = Page::new(session.colour);
    if let Err(cause) = save_plans_for_retry(&report, &saved) {
        save_error.get_or_insert(cause);
    }
    // A counterexample replaces it, and an unconfirmed failure does not need it.
    if let Some(file) = announced_plan.filter(|_| saved.iter().all(Option::is_some)) {
        file.remove();
    }
    let program = session.program;
    let rerun = |run: u64| {
        let command = rerun_command(session, model, request, campaign, plan_file);
        let command = command.option("seed", report.seed).option("first-run", run_argument(run));
        let command = command.option("runs", 1);
        match campaign.from.as_ref().filter(|saved| saved.revision_conflict().is_some()) {
            Some(saved) => format!("{command} # with splitbrain {:?}", saved.release),
            None => command.to_string(),
        }
    };
    let commands = failures(&report).map(|found| rerun(print::simulate::shrunk_run(found)));
    let commands: Vec<String> = commands.collect();
    let first = saved.first().and_then(Option::as_deref);
    let requested = (campaign.until == Until::Runs).then_some(campaign.runs);
    let is_paced_only = paced.runs > 0 && RunId::of(campaign.first).is_paced();
    let timed = if is_paced_only { 0 } else { report.runs };
    let runs = RunCounts { requested, timed, paced: paced.runs };
    let first_command = commands.first().cloned().unwrap_or_default();
    let instead = suggestions(program, model, request, &report.verdict);
    let unserved = report.unserved.map_or(String::new(), rerun);
    let clocks = warnings::take_clamped_clocks(&mut facts);
    let clamped = clocks.iter().map(|clock| warnings::clamped_clock(model, request, clock));
    let mut warnings = Vec::from_iter(clamped.chain(warnings::ignored_parameters(model, request)));
    warnings.extend(short);
    // Programs also look for tools that they can do without.
    if let Some(programs) = session.programs.filter(|_| !report.verdict.holds()) {
        warnings.extend(programs.path_advice());
    }
    let context = Context {
        runs,
        facts: &facts,
        rerun: first_command,
        scenario: &scenario_label(session, request),
        retry: session
            .programs
            .zip(first)
            .map(|(programs, path)| programs.command(program).option("retry", path)),
        saved: first,
        unserved: &unserved,
        suggestions: &instead,
        warnings: &warnings,
    };
    print::simulate::print(&mut page, &report, &context, &session.style(model));
    let others = saved.get(1..).unwrap_or_default();
    let other_commands = commands.get(1..).unwrap_or_default();
    metrics::other_failures(&mut page, session.opener(), &report, others, other_commands);
    if flags.is_some() && campaign.only.is_none() && report.other_failures.is_empty() {
        super::explore::name_promised(&mut page, model, &report.system, &report.verdict);
    }
    if let Some(plan) = plan_file
        && session.programs.is_none()
    {
        let run = report.failure.as_ref().map_or(campaign.first, |failure| failure.run);
        let command =
            with_variant(scenario_command(session, "play", model, request), model, request);
        let command = command.option("plan", plan).option("seed", campaign.seed);
        page.unwrapped_row("watch", &command.option("first-run", run_argument(run)).to_string());
    }
    if let Some(path) = flags.and_then(|flags| flags.long.report.as_ref()) {
        let contents = report::Contents {
            model,
            report: &report,
            runs,
            tail: facts.tail,
            parameters: &print::parameters(model, &report.system, false),
            program: session.opener(),
            saved: &saved,
            reruns: &commands,
            suggestions: &instead,
        };
        match write_whole(path, &report::page(&contents)) {
            Ok(()) => {
                page.gap();
                page.unwrapped_row("report", &path.display().to_string());
            }
            Err(error) => {
                save_error.get_or_insert(error.into());
            }
        }
    }
    let mut value = serde_json::to_value(&report)?;
    value["engine"] = json!("simulate");
    value["paced"] = json!(paced);
    value["tail"] = json!(facts.tail);
    if let Some(counts) = facts.programs {
        value["programs"] = json!(counts);
    }
    value["exit_code"] = json!(code);
    value["saved"] = json!(first);
    if !clocks.is_empty() {
        value["clamped_clocks"] = json!(clocks);
    }
    if !warnings.is_empty() {
        value["warnings"] = json!(warnings);
    }
    if !instead.is_empty() {
        value["instead"] = json!(instead);
    }
    for (index, path) in others.iter().enumerate() {
        value["other_failures"][index]["saved"] = json!(path);
    }
    let mut output = CheckOutput { page, value, code, save_error };
    save_undecided(session, (model, request), &facts.undecided_runs, save_flags, &mut output);
    Ok(output)
}

/// Saves the fault plan of each failure of programs beside its counterexample.
fn save_plans_for_retry(report: &SimulateReport, saved: &[Option<String>]) -> Result<(), CliError> {
    for (failure, path) in failures(report).zip(saved) {
        if let (Some(plan), Some(path)) = (&failure.toml, path) {
            write_whole(&plan_path(path), plan)?;
        }
    }
    Ok(())
}

/// Returns the commands to suggest if a scenario that is meant for exploration does not hold.
fn suggestions(
    program: &str,
    model: &dyn AnyModel,
    request: &Request,
    verdict: &Verdict,
) -> Vec<String> {
    if verdict.holds() || is_simulated(model, &request.scenario) {
        return Vec::new();
    }
    let command = |name| Command::new(program, name).name(model.name());
    let [explore, simulate] = ["explore", "simulate"].map(command);
    let suggestions = match &request.bug {
        Some(bug) => [explore.option("bug", bug), simulate.option("bug", bug)],
        None => {
            let simulate = match simulated_sibling(model, &request.scenario) {
                Some(sibling) => simulate.option("scenario", sibling),
                None => simulate,
            };
            [explore.option("scenario", &request.scenario), simulate]
        }
    };
    suggestions.map(|command| command.to_string()).to_vec()
}

/// Returns a scenario for simulation whose name shares a word with `scenario`.
fn simulated_sibling(model: &dyn AnyModel, scenario: &str) -> Option<&'static str> {
    let simulated = model.scenarios().iter().filter(|info| info.engine == Engine::Simulate);
    let is_related =
        |name: &&str| name.split('-').any(|it| scenario.split('-').any(|own| own == it));
    simulated.map(|info| info.name).find(is_related)
}

/// Returns whether a scenario is meant for simulation. It may be meant for exploration too.
pub(super) fn is_simulated(model: &dyn AnyModel, scenario: &str) -> bool {
    model.scenarios().iter().any(|info| info.name == scenario && info.engine == Engine::Simulate)
}

/// Returns the kept failures, the earliest first.
fn failures(report: &SimulateReport) -> impl Iterator<Item = &FailureReport> {
    report.failure.iter().chain(&report.other_failures)
}

/// Returns the command that repeats runs of a campaign, without their seed and numbers.
fn rerun_command(
    session: &Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    campaign: &Campaign,
    plan_file: Option<&str>,
) -> Command {
    let mut command = match session.programs {
        Some(programs) => programs.command(session.program),
        None => scenario_command(session, "simulate", model, request),
    };
    command = with_variant(command, model, request);
    command = match (&campaign.plans, plan_file) {
        (Plans::Given(_), Some(path)) => command.option("plan", path),
        (Plans::Preset(preset), _) => command.option("preset", preset),
        (Plans::Given(_), None) | (Plans::Drawn, _) => command,
    };
    if let Some(only) = &campaign.only {
        command = command.option("only", only);
    }
    if campaign.twice {
        command = command.flag("check-determinism");
    }
    command
}

fn scenario_command(
    session: &Session<'_>,
    name: &str,
    model: &dyn AnyModel,
    request: &Request,
) -> Command {
    Command::new(session.program, name).name(model.name()).option("scenario", &request.scenario)
}

/// Adds the bug and the parameters of a request.
fn with_variant(mut command: Command, model: &dyn AnyModel, request: &Request) -> Command {
    if let Some(bug) = &request.bug {
        command = command.option("bug", bug);
    }
    for (name, value) in &request.parameters {
        command = command.option(name, format_value(model, name, *value));
    }
    command
}
