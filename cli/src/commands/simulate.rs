//! `simulate`: runs one scenario many times with random schedules and faults.

use std::path::Path;
use std::time::Duration;

use serde_json::json;
use splitbrain::catalog::{AnyModel, Engine, Error, Request};
use splitbrain::internal::input::FileKind;
use splitbrain::internal::memory::cores;
use splitbrain::shrink::Effort;
use splitbrain::simulate::{Campaign, Plans, Preset, RunId, Sampler};

use super::campaign_report::{CampaignReport, CampaignRequest, save_and_format};
use super::check::warnings::WarningList;
use super::{file_name, shards, short_check, warnings};
use crate::announced::AnnouncedPlan;
use crate::arguments::{CampaignFlags, Invocation, Simulate, SimulationFlags};
use crate::campaign_file::{self, CampaignFile, SavedCampaign};
use crate::files::read_input;
use crate::programs::Programs;
use crate::progress::Watcher;
use crate::session::{CliError, Session, exit};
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

    let _lock = simulate.long.campaign.as_deref().map(campaign_file::lock).transpose()?;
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
    let is_merged = campaign.from.is_some();

    let title = format!("{} {}", model.name(), scenario_label(session, &request));
    let mut watcher = Watcher::new(&title, &simulate.resources, session.progress)?;
    watcher.threads = campaign.threads;
    watcher.announces_as = Some(title);
    watcher.announced_plan = session.programs.filter(|_| !save_flags.no_save).map(|programs| {
        let name = file_name(model.name(), &request.scenario, "announced");
        AnnouncedPlan::new(save_flags.folder(), name, programs.command(session.program))
    });

    let mut result =
        run_campaign(session, model, &request, &mut campaign, effort, flags, &mut watcher)?;
    if let Some(system) = merged {
        result.0 = system.apply_to(result.0);
    }

    let is_assumed = is_merged && result.0.verdict.holds() && session.programs.is_none();
    let mut short = WarningList::default();
    if result.0.verdict.holds() {
        // A campaign with a budget of time has no number of runs.
        let made = Campaign { runs: result.0.runs, from: None, ..campaign.clone() };
        let found = model.simulation_warnings(&request, &made, &mut watcher);
        if let Some(found) = found.violation(&watcher) {
            drop(watcher);
            let ignored = warnings::ignored_parameters(model, &request);
            return short_check::save_and_format(
                session, model, &request, &found, &ignored, save_flags,
            )?
            .print(session);
        }
        short.add(session, model, &request, found, save_flags);
    }

    let warnings = short.sentences();
    let asked = CampaignRequest {
        model,
        request: &request,
        campaign: &campaign,
        flags: Some(simulate),
        warnings,
    };
    let output = save_and_format(session, asked, result, watcher, save_flags)?;
    if is_assumed {
        session.eprintln("note: the saved runs are assumed to be of the same code");
    }
    output.print(session)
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

pub(super) fn scenario_label(session: &Session<'_>, request: &Request) -> String {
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
    let (source, text) = read_input(Path::new(path), FileKind::Settings)?;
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

/// Runs a campaign. With `--campaign`, it resumes from that file, whose results it puts in
/// `campaign`, and saves its progress there.
fn run_campaign(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    campaign: &mut Campaign,
    effort: Option<Effort>,
    flags: &CampaignFlags,
    watcher: &mut Watcher,
) -> Result<CampaignReport, CliError> {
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
        return Ok(report?);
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
    watcher.run_for(flags.for_time, saved.as_ref().map_or(Duration::ZERO, |saved| saved.elapsed));
    let mut simulate = |campaign: &Campaign, campaign_file| {
        watcher.save_to(campaign_file);
        let report = model.simulate_with(request, campaign, sampler, effort, watcher);
        let (campaign_file, error) = watcher.take_campaign_file().expect("it keeps them");
        session.written(error.map_or(Ok(()), Err));
        (campaign_file, report)
    };
    let Some(SavedCampaign { results, system, conflict, .. }) = saved else {
        return Ok(simulate(campaign, campaign_file).1?);
    };
    campaign.from = Some(Box::new(results));
    let (campaign_file, reason) = match conflict {
        Some(conflict) => (campaign_file, conflict),
        None => match simulate(campaign, campaign_file) {
            (campaign_file, Err(Error::Scenario(reason))) => (campaign_file, reason),
            (_, report) => return Ok(report?),
        },
    };
    // The campaign cannot resume, but its results so far can still be reported.
    match model.report_saved(request, campaign, &reason, effort, watcher) {
        Err(Error::Scenario(reason)) => Err(campaign_file.invalid(&reason)),
        report => {
            let (report, paced, facts) = report?;
            Ok((system.apply_to(report), paced, facts))
        }
    }
}

/// Returns whether a scenario is meant for simulation. It may be meant for exploration too.
pub(super) fn is_simulated(model: &dyn AnyModel, scenario: &str) -> bool {
    model.scenarios().iter().any(|info| info.name == scenario && info.engine == Engine::Simulate)
}
