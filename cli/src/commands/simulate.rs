//! `simulate`: runs one scenario many times with random schedules and faults.

use std::path::Path;
use std::time::Duration;

use serde_json::json;
use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, Engine, Error, Request};
use splitbrain::counterexample::write_whole;
use splitbrain::report::{FailureReport, SimulateReport};
use splitbrain::shrink::Effort;
use splitbrain::simulate::{Campaign, PacedRuns, Plans, RunId, Sampler, Until};
use splitbrain::testing::memory::cores;

use super::{Answer, advice, corpus, file_name, shards};
use crate::arguments::{CampaignFlags, Invocation, ResourceLimits, Saving, Simulate};
use crate::campaign_file::{CampaignFile, Found};
use crate::files::text_of;
use crate::print::check::Summary;
use crate::print::command::Command;
use crate::print::simulate::{Context, RunCounts};
use crate::print::{self, Page, measures, report, wording};
use crate::progress::Watch;
use crate::session::{Problem, Session, code_of, exit};
use crate::values::run_argument;

/// Simulates a scenario.
pub(super) fn simulate(
    session: &mut Session<'_>,
    asked: &Invocation,
    simulate: &Simulate,
) -> Result<u8, Problem> {
    let model = session.catalog.model(&simulate.model)?;
    let bug = simulate.bug.as_deref().map(|bug| model.bug(bug)).transpose()?;
    let scenario = match (&simulate.scenario, bug) {
        (Some(scenario), _) => scenario.as_str(),
        (None, Some(bug)) => bug.simulated.0,
        (None, None) => {
            let or_explored = |error| model.first_for(Engine::Explore).map_err(|_| error);
            model.first_for(Engine::Simulate).or_else(or_explored)?.name
        }
    };
    let request = asked.request(scenario, simulate.bug.as_deref());
    let only = simulate.only.as_deref();
    super::explore::known_invariant(model, &request, only, Engine::Simulate)?;
    if simulate.first_run.checked_add(simulate.runs).is_none() {
        return Err(Problem(format!(
            "{} runs from run {} on are too many: run numbers end at {}",
            simulate.runs,
            simulate.first_run,
            u64::MAX
        )));
    }
    shards::check_flags(simulate)?;
    let plans = plans(model, &request, simulate)?;
    check_sampler(simulate, &plans)?;
    if simulate.print_plan {
        return print_plan(session, model, &request, &plans, simulate);
    }
    let mut campaign = simulate.long.of(Campaign {
        plans,
        first: simulate.long.sampler().run_number(simulate.first_run),
        threads: simulate.threads.map_or_else(cores, usize::from),
        keep_going: simulate.keep_going,
        twice: simulate.check_determinism,
        only: simulate.only.clone(),
        guided: corpus::guidance(model, &request, simulate)?,
        ..Campaign::new(simulate.runs, simulate.seed)
    });
    if let (Some(shard), Some(path)) = (simulate.long.shard, &simulate.long.campaign) {
        return shards::run(
            session,
            (model, &request),
            (&campaign, simulate.long.sampler()),
            (shard, path),
            &simulate.resources,
        );
    }
    shards::merge(session, (model, &request), &mut campaign, &simulate.long)?;
    let effort = (!simulate.no_shrink).then(Effort::default);
    let (resources, saving) = (&simulate.resources, &simulate.saving);
    let what = (&campaign, simulate.plan.as_deref(), simulate.corpus.as_deref());
    answer(session, model, &request, what, effort, &simulate.long, resources, saving)?
        .0
        .print(session)
}

/// Refuses flags that contradict `--sampler`.
fn check_sampler(simulate: &Simulate, plans: &Plans) -> Result<(), Problem> {
    let why = match simulate.long.sampler() {
        Sampler::Timed if RunId::of(simulate.first_run).is_paced() => {
            "--first-run names a paced run"
        }
        Sampler::Paced if !plans.allow_pacing() => {
            "--plan and the presets `calm` and `jepsen` fix when faults occur"
        }
        _ => return Ok(()),
    };
    Err(Problem(format!("{why}; omit --sampler")))
}

/// Returns the source of the fault plans.
fn plans(model: &dyn AnyModel, request: &Request, simulate: &Simulate) -> Result<Plans, Problem> {
    let Some(path) = &simulate.plan else {
        return Ok(simulate.preset.map_or(Plans::Drawn, Plans::Preset));
    };
    let (place, text) = text_of(Path::new(path))?;
    let plan = model.read_plan(request, &text);
    plan.map(|plan| Plans::Given(Box::new(plan))).map_err(|error| match error {
        Error::Plan(error) => Problem(format!("{place}: {error}")),
        other => other.into(),
    })
}

/// Prints the plan of the first run as TOML, with its timeline as a comment.
fn print_plan(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    plans: &Plans,
    simulate: &Simulate,
) -> Result<u8, Problem> {
    let (seed, run) = (simulate.seed, simulate.long.sampler().run_number(simulate.first_run));
    let plan = model.plan(request, plans, seed, run)?;
    let (timeline, toml) = (plan.to_string(), plan.to_toml());
    if session.json {
        session
            .say_json(&json!({ "seed": seed, "run": run, "timeline": timeline, "toml": toml }))?;
        return Ok(exit::HOLDS);
    }
    let mut title =
        format!("{} {}, {} of seed {seed}", model.name(), request.scenario, RunId::of(run));
    // The faults of a paced run fit only its own delays.
    if RunId::of(run).is_paced() {
        let run = run_argument(run);
        title += &format!("; repeat it with --plan FILE --seed {seed} --first-run {run} --runs 1");
    }
    let printed: String = timeline.lines().map(|line| format!("# {line}\n")).collect();
    session.say(&format!("# {title}\n{printed}\n{toml}"))?;
    Ok(exit::HOLDS)
}

/// Runs a campaign. With `--campaign`, it resumes from that file and saves its progress there.
fn made(
    session: &Session<'_>,
    (model, request): (&dyn AnyModel, &Request),
    campaign: &Campaign,
    effort: Option<Effort>,
    long: &CampaignFlags,
    resources: &ResourceLimits,
) -> Result<((SimulateReport, PacedRuns), Option<Problem>), Problem> {
    let sampler = long.sampler();
    let title = format!("{} {}", model.name(), request.scenario);
    let mut watch = Watch::new(&title, resources, session.progress)?;
    watch.threads = campaign.threads;
    let Some(path) = &long.campaign else {
        watch.run_for(long.for_time, Duration::ZERO);
        let report = match model.simulate_with(request, campaign, sampler, effort, &mut watch) {
            // Merged shards whose runs cannot be repeated can still be reported.
            Err(Error::Scenario(why)) if campaign.from.is_some() => model
                .as_it_stood(request, campaign, &why, &mut watch)
                .map(|report| (report, saved_paced(campaign))),
            report => report,
        };
        return Ok((report?, None));
    };
    let (campaign_file, there) =
        CampaignFile::open(path, (model, request), (campaign, sampler), long.for_time)?;
    let Some(Found { results, elapsed, system, since }) = there else {
        watch.save_to(campaign_file);
        watch.run_for(long.for_time, Duration::ZERO);
        let report = model.simulate_with(request, campaign, sampler, effort, &mut watch)?;
        return Ok((report, watch.take_campaign_file().and_then(|(_, problem)| problem)));
    };
    let campaign = Campaign { from: Some(Box::new(results)), ..campaign.clone() };
    watch.run_for(long.for_time, elapsed);
    let (campaign_file, why) = match since {
        Some(since) => (campaign_file, format!("{since}; name another file to start over")),
        None => {
            watch.save_to(campaign_file);
            let report = model.simulate_with(request, &campaign, sampler, effort, &mut watch);
            let (campaign_file, problem) = watch.take_campaign_file().expect("it keeps them");
            match report {
                Err(Error::Scenario(why)) => (campaign_file, why),
                report => return Ok((report?, problem)),
            }
        }
    };
    // The campaign cannot resume, but its results so far can still be reported.
    match model.as_it_stood(request, &campaign, &why, &mut watch) {
        Err(Error::Scenario(why)) => Err(campaign_file.invalid(&why)),
        report => Ok(((system.of(report?), saved_paced(&campaign)), None)),
    }
}

/// Returns the paced runs in a campaign's saved state.
fn saved_paced(campaign: &Campaign) -> PacedRuns {
    campaign.from.as_ref().and_then(|saved| saved.paced()).unwrap_or_default()
}

/// Simulates a scenario and saves its counterexamples. `script` is the value of `--plan`, and
/// `corpus` that of `--corpus`.
#[expect(clippy::too_many_arguments, reason = "each is one part of what was asked")]
pub(super) fn answer(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    (campaign, script, corpus): (&Campaign, Option<&str>, Option<&Path>),
    effort: Option<Effort>,
    long: &CampaignFlags,
    resources: &ResourceLimits,
    saving: &Saving,
) -> Result<(Answer, Summary), Problem> {
    let has_saved_runs =
        campaign.from.is_some() || long.campaign.as_ref().is_some_and(|it| it.exists());
    let ((mut report, paced), mut unsaved) =
        made(session, (model, request), campaign, effort, long, resources)?;
    if has_saved_runs && report.verdict.holds() {
        session.remark("note: the saved runs are assumed to be of the same code");
    }
    advice::adapt(&mut report.verdict);
    let what = request.bug.as_deref().unwrap_or(&request.scenario);
    let mut saved: Vec<Option<String>> = Vec::new();
    for (place, failure) in failures(&report).enumerate() {
        let Some(one) = &failure.counterexample else {
            saved.push(None);
            continue;
        };
        // Use a name that differs from exploration's, whose counterexample is often shorter.
        let how = if campaign.guided.is_some() { "guided" } else { "simulated" };
        let name = format!("{}-{how}", file_name(model.name(), what, &one.invariant));
        let name = if place == 0 { name } else { format!("{name}-{}", place + 1) };
        let path = session.save(saving, &name, one).unwrap_or_else(|problem| {
            unsaved.get_or_insert(problem);
            None
        });
        saved.push(path);
    }
    let code = code_of(&report.verdict, request.bug.as_deref());
    let mut page = Page::new(session.colour);
    if let Err(problem) = corpus::keep(&report, campaign, corpus) {
        unsaved.get_or_insert(problem);
    }
    let name = file_name(model.name(), what, "simulated");
    let plans = corpus::failing_plans(session, &report, saving, &name);
    let plans = plans.unwrap_or_else(|problem| {
        unsaved.get_or_insert(problem);
        vec![None; failures(&report).count()]
    });
    let program = session.program;
    let rerun = |run: (u64, u64), plan: Option<&str>| {
        again((program, model, request), (campaign, script), (run, plan))
    };
    let commands = failures(&report).zip(&plans);
    let commands = commands.map(|(one, plan)| rerun((one.seed, one.run), plan.as_deref()));
    let commands: Vec<String> = commands.collect();
    let first = saved.first().and_then(Option::as_deref);
    let asked = (campaign.until == Until::Runs).then_some(campaign.runs);
    let is_paced_only = paced.runs > 0 && RunId::of(campaign.first).is_paced();
    let timed = if is_paced_only { 0 } else { report.runs };
    let runs = RunCounts { asked, timed, paced: paced.runs };
    let of_first = commands.first().cloned().unwrap_or_default();
    let instead = instead(program, model, request, &report.verdict);
    let unserved = report.unserved.map_or(String::new(), |run| rerun((report.seed, run), None));
    let ignored = ignored_bounds(model, request);
    let beside = Context {
        runs,
        again: of_first,
        saved: first,
        unserved: &unserved,
        instead: &instead,
        ignored: &ignored,
    };
    print::simulate::simulated(&mut page, &report, &beside, &session.style(model));
    let others = saved.get(1..).unwrap_or_default();
    let other_commands = commands.get(1..).unwrap_or_default();
    measures::others(&mut page, program, &report, (others, other_commands));
    if let Some(path) = &long.report {
        let (saved, again, instead) = (&saved[..], &commands[..], &instead[..]);
        let printed = report::Contents {
            report: &report,
            runs,
            parameters: model.parameters(),
            program,
            saved,
            again,
            instead,
        };
        match write_whole(path, &report::page(&printed)) {
            Ok(()) => {
                page.gap();
                page.whole_row("report", &path.display().to_string());
            }
            Err(error) => {
                unsaved.get_or_insert(error.into());
            }
        }
    }
    let mut value = serde_json::to_value(&report)?;
    value["engine"] = json!("simulate");
    value["paced"] = json!(paced);
    value["exit_code"] = json!(code);
    value["saved"] = json!(first);
    if !instead.is_empty() {
        value["instead"] = json!(instead);
    }
    for (place, path) in others.iter().enumerate() {
        value["other_failures"][place]["saved"] = json!(path);
    }
    Ok((Answer { page, value, code, unsaved }, Summary::of_simulation(&report, runs)))
}

/// Warns of each given parameter that changes a budget which limits only an exploration.
fn ignored_bounds(model: &dyn AnyModel, request: &Request) -> Vec<String> {
    // In other scenarios, the simulation's settings may be derived from the budgets.
    let given = model.describe(request).ok().filter(|_| is_simulated(model, &request.scenario));
    let Some(given) = given else { return Vec::new() };
    let warning = |(name, value): (&String, &u64)| {
        let mut without = request.clone();
        without.parameters.remove(name);
        let without = model.describe(&without).ok()?;
        let mut changed = given.bounds.iter().filter(|bound| !without.bounds.contains(bound));
        let is_ignored = given.assumptions == without.assumptions
            && changed.any(|bound| wording::is_exploration_budget(bound, &given.assumptions));
        is_ignored.then(|| {
            format!("--{name} {value} is a bound for exploration; it does not limit simulated runs")
        })
    };
    request.parameters.iter().filter_map(warning).collect()
}

/// Returns the commands to suggest if a scenario that is meant for exploration does not hold.
fn instead(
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
    let instead = match &request.bug {
        Some(bug) => [explore.with("bug", bug), simulate.with("bug", bug)],
        None => [explore.with("scenario", &request.scenario), simulate],
    };
    instead.map(|command| command.to_string()).to_vec()
}

/// Returns whether a scenario is meant for simulation. It may be meant for exploration too.
pub(super) fn is_simulated(model: &dyn AnyModel, scenario: &str) -> bool {
    model.scenarios().iter().any(|info| info.name == scenario && info.engine == Engine::Simulate)
}

/// Returns the kept failures, the earliest first.
fn failures(report: &SimulateReport) -> impl Iterator<Item = &FailureReport> {
    report.failure.iter().chain(&report.other_failures)
}

/// Returns the command that repeats one run, given its seed and number.
fn again(
    (program, model, request): (&str, &dyn AnyModel, &Request),
    (campaign, script): (&Campaign, Option<&str>),
    ((seed, run), made): ((u64, u64), Option<&str>),
) -> String {
    let command = Command::new(program, "simulate").name(model.name());
    let mut command = command.with("scenario", &request.scenario);
    if let Some(bug) = &request.bug {
        command = command.with("bug", bug);
    }
    for (name, value) in &request.parameters {
        command = command.with(name, value);
    }
    command = match (&campaign.plans, made, script) {
        (_, Some(path), _) | (Plans::Given(_), None, Some(path)) => command.with("plan", path),
        (Plans::Preset(preset), None, _) => command.with("preset", preset),
        (Plans::Given(_), None, None) | (Plans::Drawn, None, _) => command,
    };
    if let Some(only) = &campaign.only {
        command = command.with("only", only);
    }
    if campaign.twice {
        command = command.flag("check-determinism");
    }
    command.with("seed", seed).with("first-run", run_argument(run)).with("runs", 1).to_string()
}
