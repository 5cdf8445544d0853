//! Saves the counterexamples of a campaign, and formats its report as text, HTML and JSON.

use std::path::Path;

use serde_json::{Value, json};
use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::internal::write_whole;
use splitbrain::report::{Facts, FailureReport, SimulateReport};
use splitbrain::simulate::{Campaign, ClampedClock, PacedRuns, Plans, RunId, Until};

use super::simulate::{is_simulated, scenario_label};
use super::undecided::save_undecided;
use super::{CheckOutput, explore, file_name, warnings};
use crate::arguments::{SaveFlags, SimulationFlags};
use crate::parameters::format_value;
use crate::print::command::Command;
use crate::print::counts::RunCounts;
use crate::print::simulate::Context;
use crate::print::{self, Page, metrics, report};
use crate::programs::plan_path;
use crate::progress::Watcher;
use crate::session::{CliError, Session, verdict_code};
use crate::values::run_argument;

/// What [`AnyModel::simulate_with`] returns.
pub(super) type CampaignReport = (SimulateReport, PacedRuns, Facts);

/// A campaign, and the scenario that it simulates.
pub(super) struct CampaignRequest<'a> {
    pub(super) model: &'a dyn AnyModel,
    pub(super) request: &'a Request,
    pub(super) campaign: &'a Campaign,
    /// The flags of `simulate`, unless the command is `check`.
    pub(super) flags: Option<&'a SimulationFlags>,
    /// The warnings of its short check.
    pub(super) warnings: Vec<String>,
}

/// The result of a campaign, with what the command adds to it.
struct CampaignResult<'a> {
    asked: CampaignRequest<'a>,
    report: SimulateReport,
    paced: PacedRuns,
    facts: Facts,
    /// By failure: the path of its counterexample, and the command that repeats its run.
    saved: Vec<Option<String>>,
    reruns: Vec<String>,
    /// The commands to run instead, if the scenario is meant for exploration.
    suggestions: Vec<String>,
    clocks: Vec<ClampedClock>,
    warnings: Vec<String>,
}

/// Saves the counterexamples of a campaign, and formats its report.
pub(super) fn save_and_format(
    session: &mut Session<'_>,
    asked: CampaignRequest<'_>,
    (mut report, paced, mut facts): CampaignReport,
    mut watcher: Watcher,
    save_flags: &SaveFlags,
) -> Result<CheckOutput, CliError> {
    let CampaignRequest { model, request, flags, .. } = asked;
    if let Verdict::Inconclusive { why, .. } = &mut report.verdict {
        why.push_str(watcher.remedy());
        facts.set_remedy(watcher.remedy().to_string());
    }
    // The bounds of programs qualify a pass, and would bury any other result.
    if session.runs_programs() && !report.verdict.holds() && !session.details {
        facts.bounds.clear();
    }

    // Dropping the watcher clears its progress line, which must precede any output.
    let announced_plan = watcher.announced_plan.take();
    drop(watcher);

    let saved = save_failures(session, &asked, &report, save_flags);
    // A counterexample replaces it, and an unconfirmed failure does not need it.
    if let Some(file) = announced_plan
        && saved.iter().all(Option::is_some)
    {
        file.remove();
    }

    let clocks = warnings::take_clamped_clocks(&mut facts);
    let rerun = |failure| asked.rerun(session, print::simulate::shrunk_run(failure));
    let result = CampaignResult {
        reruns: failures(&report).map(rerun).collect(),
        suggestions: suggestions(session.program, model, request, &report.verdict),
        warnings: asked.all_warnings(session, &clocks, &report.verdict),
        asked,
        report,
        paced,
        facts,
        saved,
        clocks,
    };

    let mut page = result.to_page(session);
    if let Some(path) = flags.and_then(|flags| flags.long.report.as_ref()) {
        session.written(result.write_html(session, path, &mut page));
    }

    let code = verdict_code(&result.report.verdict, request.bug.as_deref());
    let mut output = CheckOutput { page, value: result.to_json(code)?, code };
    save_undecided(
        session,
        (model, request),
        &result.facts.undecided_runs,
        save_flags,
        &mut output,
    );
    Ok(output)
}

/// Saves the counterexample of each failure. Returns their paths.
fn save_failures(
    session: &mut Session<'_>,
    CampaignRequest { model, request, .. }: &CampaignRequest<'_>,
    report: &SimulateReport,
    flags: &SaveFlags,
) -> Vec<Option<String>> {
    let label = request.bug.as_deref().unwrap_or(&request.scenario);
    let mut saved = Vec::new();
    for (index, failure) in failures(report).enumerate() {
        let Some(found) = &failure.counterexample else {
            saved.push(None);
            continue;
        };

        // Use a name that differs from exploration's, whose counterexample is often shorter.
        let name = format!("{}-simulated", file_name(model.name(), label, &found.invariant));
        let name = if index == 0 { name } else { format!("{name}-{}", index + 1) };
        let path = session.save(flags, &name, found);

        // `--retry` reads the fault plan of programs from beside the counterexample.
        if let (Some(plan), Some(path)) = (&failure.toml, &path) {
            session.written_in(&flags.save, write_whole(&plan_path(path), plan));
        }
        saved.push(path);
    }
    saved
}

impl CampaignResult<'_> {
    fn runs(&self) -> RunCounts {
        let (campaign, paced) = (self.asked.campaign, self.paced.runs);
        let is_paced_only = paced > 0 && RunId::of(campaign.first).is_paced();
        RunCounts {
            requested: (campaign.until == Until::Runs).then_some(campaign.runs),
            timed: if is_paced_only { 0 } else { self.report.runs },
            paced,
        }
    }

    fn first_saved(&self) -> Option<&str> {
        self.saved.first()?.as_deref()
    }

    fn to_page(&self, session: &Session<'_>) -> Page {
        let CampaignResult { asked, report, saved, reruns, .. } = self;
        let CampaignRequest { model, request, campaign, flags, .. } = *asked;
        let retry = session.programs.zip(self.first_saved());
        let context = Context {
            runs: self.runs(),
            facts: &self.facts,
            rerun: reruns.first().cloned().unwrap_or_default(),
            scenario: &scenario_label(session, request),
            retry: retry.map(|(it, path)| it.command(session.program).option("retry", path)),
            saved: self.first_saved(),
            unserved: &report.unserved.map_or(String::new(), |run| asked.rerun(session, run)),
            suggestions: &self.suggestions,
            warnings: &self.warnings,
        };

        let mut page = Page::new(session.colour);
        print::simulate::print(&mut page, report, &context, &session.style(model));
        let (saved, reruns) =
            (saved.get(1..).unwrap_or_default(), reruns.get(1..).unwrap_or_default());
        metrics::other_failures(&mut page, session.opener(), report, saved, reruns);
        if flags.is_some() && campaign.only.is_none() && report.other_failures.is_empty() {
            explore::name_promised(&mut page, model, &report.system, &report.verdict);
        }

        if let Some(plan) = asked.plan_file()
            && session.programs.is_none()
        {
            let run = report.failure.as_ref().map_or(campaign.first, |failure| failure.run);
            let command = asked.with_variant(asked.command(session, "play"));
            let command = command.option("plan", plan).option("seed", campaign.seed);
            page.unwrapped_row(
                "watch",
                &command.option("first-run", run_argument(run)).to_string(),
            );
        }
        page
    }

    /// Writes the HTML report, and names it on the `page`.
    fn write_html(
        &self,
        session: &Session<'_>,
        path: &Path,
        page: &mut Page,
    ) -> Result<(), CliError> {
        let model = self.asked.model;
        let contents = report::Contents {
            model,
            report: &self.report,
            runs: self.runs(),
            tail: self.facts.tail,
            parameters: &print::parameters(model, &self.report.system, false),
            program: session.opener(),
            saved: &self.saved,
            reruns: &self.reruns,
            suggestions: &self.suggestions,
        };
        write_whole(path, &report::page(&contents))?;

        page.gap();
        page.unwrapped_row("report", &path.display().to_string());
        Ok(())
    }

    fn to_json(&self, code: u8) -> Result<Value, CliError> {
        let mut value = serde_json::to_value(&self.report)?;
        value["engine"] = json!("simulate");
        value["paced"] = json!(self.paced);
        value["tail"] = json!(self.facts.tail);
        if let Some(counts) = self.facts.programs {
            value["programs"] = json!(counts);
        }
        value["exit_code"] = json!(code);
        value["saved"] = json!(self.first_saved());

        if !self.clocks.is_empty() {
            value["clamped_clocks"] = json!(self.clocks);
        }
        if !self.warnings.is_empty() {
            value["warnings"] = json!(self.warnings);
        }
        if !self.suggestions.is_empty() {
            value["instead"] = json!(self.suggestions);
        }
        for (index, path) in self.saved.iter().skip(1).enumerate() {
            value["other_failures"][index]["saved"] = json!(path);
        }
        Ok(value)
    }
}

impl CampaignRequest<'_> {
    fn plan_file(&self) -> Option<&str> {
        self.flags?.plan.as_deref()
    }

    /// Returns what the user has asked for and the runs did not do, and what the short check has found.
    fn all_warnings(
        &self,
        session: &Session<'_>,
        clocks: &[ClampedClock],
        verdict: &Verdict,
    ) -> Vec<String> {
        let CampaignRequest { model, request, .. } = *self;
        let clamped = clocks.iter().map(|clock| warnings::clamped_clock(model, request, clock));
        let mut all = Vec::from_iter(clamped);
        all.extend(warnings::ignored_parameters(model, request));
        all.extend(self.warnings.iter().cloned());

        // Programs also look for tools that they can do without.
        if let Some(programs) = session.programs
            && !verdict.holds()
        {
            all.extend(programs.path_advice());
        }
        all
    }

    /// Returns the command that repeats one run.
    fn rerun(&self, session: &Session<'_>, run: u64) -> String {
        let campaign = self.campaign;
        let mut command = self.with_variant(match session.programs {
            Some(programs) => programs.command(session.program),
            None => self.command(session, "simulate"),
        });
        command = match (&campaign.plans, self.plan_file()) {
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

        let command = command.option("seed", campaign.seed).option("first-run", run_argument(run));
        let command = command.option("runs", 1);
        match campaign.from.as_ref().filter(|saved| saved.revision_conflict().is_some()) {
            Some(saved) => format!("{command} # with splitbrain {:?}", saved.release),
            None => command.to_string(),
        }
    }

    /// Returns the command `name` for the scenario.
    fn command(&self, session: &Session<'_>, name: &str) -> Command {
        let command = Command::new(session.program, name).name(self.model.name());
        command.option("scenario", &self.request.scenario)
    }

    /// Adds the bug and the parameters.
    fn with_variant(&self, mut command: Command) -> Command {
        if let Some(bug) = &self.request.bug {
            command = command.option("bug", bug);
        }
        for (name, value) in &self.request.parameters {
            command = command.option(name, format_value(self.model, name, *value));
        }
        command
    }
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

/// Returns the kept failures, the earliest first.
fn failures(report: &SimulateReport) -> impl Iterator<Item = &FailureReport> {
    report.failure.iter().chain(&report.other_failures)
}
