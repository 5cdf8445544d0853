//! The operations on a model, compiled once for all protocols.

use std::collections::BTreeMap;

use crate::catalog::any::{AnyModel, Error, Request};
use crate::catalog::{Engine, RequestError, Tables, build_with, resolve};
use crate::check::report::EngineReport;
use crate::check::{CheckRequest, run};
use crate::conformance::{
    GeneratedTests, Log, LogReport, ProgressCallback, check_untyped, generate_untyped,
    untyped_log_of,
};
use crate::counterexample::findings::{finish_file, finish_run};
use crate::counterexample::finish::{Finished, Given, Shrinking};
use crate::counterexample::{Counterexample, FileError, FoundBy, parse};
use crate::explain::bug_step::first_buggy_step;
use crate::explain::{CompactDiagram, Timeline};
use crate::explore::{ExploreOptions, Limits};
use crate::observer::{NoObserver, Observer};
use crate::play::{KnownBug, Play};
use crate::report::{
    CounterexampleReport, ExploreReport, FailureReport, ShrinkReport, SimulateReport,
};
use crate::scenario::Violation;
use crate::scenario::facts::{Facts, Note};
use crate::shrink::{Effort, Minimality};
use crate::simulate::campaign::{Extras, Preview, shards};
use crate::simulate::{Campaign, CampaignState, Failure, PacedRuns, Plans, Sampler};
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::{explore, simulate};

pub(super) fn build_requested(
    model: &dyn AnyModel,
    request: &Request,
) -> Result<AnyScenario, RequestError> {
    let Request { scenario, bug, parameters, depth } = request;
    let built = build_system(model, scenario, bug.as_deref(), parameters)?;
    Ok(AnyScenario { depth: depth.or(built.depth), ..built })
}

fn build_system(
    model: &dyn AnyModel,
    scenario: &str,
    bug: Option<&str>,
    overrides: &BTreeMap<String, u64>,
) -> Result<AnyScenario, RequestError> {
    let tables =
        Tables { scenarios: model.scenarios(), bugs: model.bugs(), parameters: model.parameters() };
    let request = resolve(model.name(), tables, scenario, bug, overrides)?;
    build_with(model.name(), request, |request| model.system(request))
}

impl dyn AnyModel + '_ {
    /// Runs a shard: a campaign whose `first` and `runs` select a range of a larger one.
    ///
    /// `on_digest` receives the fingerprint of each new run, in order. Returns the shard's results,
    /// and the observer's reason if it stopped the shard.
    ///
    /// # Errors
    /// The request does not match the model, or it cannot resume from its
    /// saved results.
    pub fn run_shard(
        &self,
        request: &Request,
        shard: &Campaign,
        on_digest: &mut dyn FnMut(u64),
        observer: &mut dyn Observer,
    ) -> Result<(CampaignState, Option<String>), Error> {
        self.run_shard_with(request, shard, Sampler::Both, on_digest, observer)
    }

    /// Like `run_shard`, but makes only the kinds of run that `sampler` selects.
    ///
    /// # Errors
    /// The same as `run_shard`.
    pub fn run_shard_with(
        &self,
        request: &Request,
        shard: &Campaign,
        sampler: Sampler,
        on_digest: &mut dyn FnMut(u64),
        observer: &mut dyn Observer,
    ) -> Result<(CampaignState, Option<String>), Error> {
        let scenario = build_requested(self, request)?;
        shards::run(&scenario, shard, sampler, write_file, on_digest, observer)
            .map_err(Error::Scenario)
    }

    /// Appends a shard to the saved results of a campaign ([`Campaign::from`]), which must end
    /// where the shard begins. The sum equals the results of a single machine, and
    /// [`AnyModel::simulate`] turns it into a report.
    ///
    /// # Errors
    /// The request does not match the model, the fingerprints do not match the shard, or its first
    /// run or a kept failure behaves differently here.
    pub fn append_shard(
        &self,
        request: &Request,
        campaign: &Campaign,
        shard: &CampaignState,
        digests: &[u64],
    ) -> Result<CampaignState, Error> {
        shards::append(&build_requested(self, request)?, campaign, shard, digests)
            .map_err(Error::Scenario)
    }

    /// Returns a scenario for stepping through by hand.
    ///
    /// # Errors
    /// The request does not match the model.
    pub fn play(&self, request: &Request) -> Result<Play, Error> {
        let scenario = build_requested(self, request)?;
        let play = Play::new(&scenario, &[]).highlighting(self.highlights());
        let Some(bug) = &scenario.bug else { return Ok(play) };
        let correct = build_system(self, &scenario.name, None, &scenario.parameters)?;
        Ok(play.beside(&correct).describing_bug(self.known_bug(bug)))
    }

    /// Returns what `play` opens for `request`, whose scenario may be empty. It is then the one that
    /// exposes the bug, or else the model's [choice](crate::catalog::Model::played) if that suits the
    /// parameters, or else the first explored one.
    ///
    /// # Errors
    /// The model has no such bug, or no scenario to explore.
    pub fn request_to_play(&self, request: Request) -> Result<Request, RequestError> {
        let with_scenario = |name: &str| Request { scenario: name.to_string(), ..request.clone() };
        if !request.scenario.is_empty() {
            return Ok(request);
        }
        if let Some(bug) = &request.bug {
            return Ok(with_scenario(self.bug(bug)?.explored.0));
        }
        if let Some((scenario, settings)) = self.played() {
            let mut played = with_scenario(scenario);
            for (name, value) in settings {
                played.parameters.entry(name.to_string()).or_insert(*value);
            }
            if build_requested(self, &played).is_ok() {
                return Ok(played);
            }
        }
        Ok(with_scenario(self.first_for(Engine::Explore)?.name))
    }

    fn bug_description(&self, bug: &str) -> Option<&'static str> {
        self.bug(bug).ok().map(|bug| bug.about)
    }

    fn known_bug(&self, bug: &str) -> Option<KnownBug> {
        let bug = self.bug(bug).ok()?;
        Some(KnownBug { description: bug.about, invariant: bug.invariant })
    }

    /// Returns the bug that a file names and the one that its protocol enables, if they differ.
    #[doc(hidden)]
    pub fn conflicting_bugs(&self, text: &str) -> Option<[Option<String>; 2]> {
        if self.bugs().is_empty() {
            return None;
        }
        let named = parse(text, "", &*self.codec()).ok()?.bug;
        let enabled = restore(self, text, "").ok()?.0.bug;
        (named != enabled).then_some([named, enabled])
    }

    /// If a saved counterexample fails for `reason`, and that is a panic, returns its location.
    #[doc(hidden)]
    pub fn panic_site(&self, text: &str, file_name: &str) -> Option<String> {
        let (file, scenario) = restore(self, text, file_name).ok()?;
        file.panic_site(&scenario)
    }

    /// Returns the compact diagram of a saved counterexample.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model.
    pub fn diagram(&self, text: &str, file_name: &str) -> Result<CompactDiagram, Error> {
        let (file, scenario) = restore(self, text, file_name)?;
        let diagram = file.diagram(&scenario).highlighting(self.highlights());
        let Some(description) = file.bug.as_ref().and_then(|bug| self.bug_description(bug)) else {
            return Ok(diagram);
        };
        let steps = file.unrecovered(&scenario).map_or_else(|| file.steps.clone(), |run| run.steps);
        // The parameters may be valid only with the bug.
        let correct = without_bug(self, &file, file_name).ok();
        let step = correct
            .and_then(|correct| first_buggy_step(&scenario, &correct, &steps, &file.invariant));
        Ok(diagram.marking_bug(description, step))
    }

    /// Returns the SVG diagram of a saved counterexample.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model.
    pub fn to_svg(&self, text: &str, file_name: &str) -> Result<String, Error> {
        let (file, scenario) = restore(self, text, file_name)?;
        Ok(file.to_svg(&scenario, &self.highlights()))
    }

    /// Returns a saved counterexample for stepping through by hand.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model, or it holds a stalled run rather than
    /// steps.
    pub fn play_file(&self, text: &str, file_name: &str) -> Result<Play, Error> {
        let (file, scenario) = restore(self, text, file_name)?;
        if file.run.is_some() {
            return Err(RequestError(format!(
                "{file_name} is a run that makes no progress, too long to step through; `splitbrain \
                 explain` shows how it ends"
            ))
            .into());
        }
        let play = Play::of_file(&scenario, &file, text).highlighting(self.highlights());
        let Some(bug) = &file.bug else { return Ok(play) };
        let correct = without_bug(self, &file, file_name)?;
        Ok(play.beside(&correct).describing_bug(self.known_bug(bug)))
    }

    /// Like `play_file`, but the correct protocol takes the steps, as far as it can.
    ///
    /// # Errors
    /// As for `play_file`, or the file has no bug.
    pub fn play_without_bug(&self, text: &str, file_name: &str) -> Result<Play, Error> {
        let (file, buggy) = restore(self, text, file_name)?;
        if file.run.is_some() {
            return self.play_file(text, file_name);
        }
        let Some(bug) = &file.bug else {
            return Err(RequestError(format!("{file_name} has no bug to disable")).into());
        };
        let correct = without_bug(self, &file, file_name)?;
        let play = Play::of_file(&buggy, &file, text).without_bug(correct, bug);
        Ok(play.highlighting(self.highlights()).describing_bug(self.known_bug(bug)))
    }

    /// Exports the states of a saved counterexample in the Informal Trace Format.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model.
    pub fn to_itf(&self, text: &str, file_name: &str) -> Result<String, Error> {
        let (file, scenario) = restore(self, text, file_name)?;
        Ok(file.to_itf(&scenario))
    }

    /// Exports a saved counterexample as the log that a real system would write.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model, or it has no steps that can be
    /// replayed.
    pub fn to_log(&self, text: &str, file_name: &str) -> Result<String, Error> {
        let (file, scenario) = restore(self, text, file_name)?;
        let log = match file.run {
            Some(_) => Err("it is a run that makes no progress, and has no steps".to_string()),
            None => untyped_log_of(&scenario, &file.steps).map_err(String::from),
        };
        Ok(log.map_err(|reason| RequestError(format!("{file_name}: {reason}")))?)
    }

    /// Validates the log of a real system, by searching for a run of the scenario that produces it.
    ///
    /// # Errors
    /// The request does not match the model, or the log cannot be parsed.
    pub fn check_log(
        &self,
        request: &Request,
        log: &Log,
        on_progress: ProgressCallback<'_>,
    ) -> Result<LogReport, Error> {
        Ok(check_untyped(&build_requested(self, request)?, log, on_progress)
            .map_err(|error| RequestError(error.into()))?)
    }

    /// Generates tests for a real system, from up to `states` states of each scenario. It skips
    /// scenarios whose nodes or protocol differ from the first one's, or that are invalid with the
    /// given parameters.
    ///
    /// # Errors
    /// The first request does not match the model.
    pub fn generate_tests(
        &self,
        requests: &[Request],
        states: usize,
        on_progress: ProgressCallback<'_>,
    ) -> Result<GeneratedTests, Error> {
        let first = requests.first().map(|first| build_requested(self, first)).transpose()?;
        let is_compatible = |other: &AnyScenario| {
            first.as_ref().is_some_and(|first| {
                (first.nodes, &first.protocol) == (other.nodes, &other.protocol)
            })
        };
        let all = requests.iter().filter_map(|request| build_requested(self, request).ok());
        let scenarios: Vec<AnyScenario> = all.filter(is_compatible).collect();
        generate_untyped(&scenarios, states, on_progress).map_err(Error::refused)
    }

    /// Finds a shortest trace that reaches `goal`, and returns it as the text of a file.
    ///
    /// # Errors
    /// The same as [`reach`](AnyModel::reach).
    pub fn run_to(
        &self,
        request: &Request,
        goal: &str,
        limits: &Limits,
        observer: &mut dyn Observer,
    ) -> Result<String, Error> {
        let (scenario, run) = trace_to_goal(self, request, goal, limits, observer)?;
        let found_by = FoundBy::Explore;
        let minimality = Minimality::AsFound;
        Ok(Counterexample::new(&scenario, run, Violation::none(), found_by, minimality).text()?)
    }
}

pub(super) fn explore(
    model: &dyn AnyModel,
    request: &Request,
    options: &ExploreOptions,
    observer: &mut dyn Observer,
) -> Result<ExploreReport, Error> {
    let scenario = build_requested(model, request)?;
    let search = CheckRequest::search(options.clone()).rendering_all(None);
    let report = run(&scenario, "", &search, observer).map_err(|error| {
        match model.prefix_needs(request) {
            Some(needs) => RequestError(needs).into(),
            None => Error::Scenario(error.to_string()),
        }
    })?;
    Ok(model.with_parameter_notes(request, report).into_explored(search.only.as_deref(), observer))
}

pub(super) fn simulate(
    model: &dyn AnyModel,
    request: &Request,
    campaign: &Campaign,
    sampler: Sampler,
    effort: Option<Effort>,
    observer: &mut dyn Observer,
) -> Result<(SimulateReport, PacedRuns, Facts), Error> {
    let scenario = build_requested(model, request)?;
    let render =
        |scenario: &_, failure: &_| Timeline::from_failure(scenario, failure).summary().to_string();
    let preview = Some(Preview { render, shrinks: effort.is_some() });
    let extras = Extras { preview, write_file: Some(write_file), ..Extras::default() };

    let campaign = campaign.numbered_for(sampler);
    let simulation = CheckRequest::simulation(campaign, sampler, extras).rendering_all(effort);
    let report = run(&scenario, "", &simulation, observer);
    let report = report.map_err(|error| Error::Scenario(error.to_string()))?;
    Ok(model.with_parameter_notes(request, report).into_simulated())
}

/// Returns the text of the counterexample of a failed run, without shrinking it.
fn write_file(scenario: &AnyScenario, plans: &Plans, run: &Failure) -> Option<String> {
    let found =
        finish_run(run, plans, None, Given::new(scenario), None, &mut NoObserver).ok()??;
    found.file.text().ok()
}

pub(super) fn report_saved(
    model: &dyn AnyModel,
    request: &Request,
    campaign: &Campaign,
    reason: &str,
    effort: Option<Effort>,
    observer: &mut dyn Observer,
) -> Result<(SimulateReport, PacedRuns, Facts), Error> {
    let scenario = build_requested(model, request)?;
    let results = campaign
        .from
        .as_deref()
        .ok_or_else(|| Error::Scenario("the campaign has no saved results".into()))?;
    let saved = simulate::campaign::totals::from_saved(&scenario, campaign, results, reason);
    let report = EngineReport::of_simulation(&scenario, campaign, saved.map_err(Error::Scenario)?);
    let (report, paced, facts) = report.finish(&CheckRequest::default(), observer).into_simulated();

    let mut failures = results.kept.iter().map(|kept| {
        let report = FailureReport::from_saved(&scenario, campaign.seed, kept);
        // If the model has changed, the steps may no longer load or fail.
        let stored = kept.counterexample.as_ref().and_then(|text| restore(model, text, "").ok());
        let Some((file, scenario)) = stored else { return report };
        let report = FailureReport { steps: file.steps_taken(), ..report };
        let given = Given::as_in(&file, &scenario);
        let finished = finish_file(file, given, effort, observer).ok();
        report.with_counterexample(finished.as_ref(), observer)
    });
    let (failure, other_failures) = (failures.next(), failures.collect());
    Ok((SimulateReport { failure, other_failures, ..report }, paced, facts))
}

pub(super) fn shrink(
    model: &dyn AnyModel,
    text: &str,
    file_name: &str,
    effort: Effort,
    observer: &mut dyn Observer,
) -> Result<ShrinkReport, Error> {
    let (file, scenario) = restore(model, text, file_name)?;
    if file.breaks_nothing() {
        return Err(Error::NothingToShrink("it breaks nothing".to_string()));
    }
    if file.is_undecided() {
        return Err(Error::NothingToShrink("it is an undecided run, and no violation".to_string()));
    }
    let given = Given::as_in(&file, &scenario);
    let Finished { scenario, file, before, shrinking: Shrinking { tries, stages } } =
        finish_file(file, given, Some(effort), observer)
            .map_err(|refusal| Error::NothingToShrink(refusal.to_string()))?;
    let counterexample = CounterexampleReport::new(&scenario, &file, observer);
    Ok(ShrinkReport { before, tries, stages, counterexample })
}

pub(super) fn trace_to_goal(
    model: &dyn AnyModel,
    request: &Request,
    goal: &str,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<(AnyScenario, Vec<AnyStep>), Error> {
    let scenario = build_requested(model, request)?;
    let run = explore::reach(&scenario, goal, limits, observer).map_err(|reason| {
        if let Some(needs) = model.prefix_needs(request) {
            return RequestError(needs);
        }
        let has_goal =
            |note: &Note| matches!(note, Note::RuledOut { goals, .. } if goals.contains(&goal));
        let ruled_out = model.ruled_out(request).into_iter().find(has_goal);
        let reason = ruled_out.map_or(reason.to_string(), |note| note.to_string());
        let model = &scenario.model;
        let scenario = &scenario.name;
        RequestError(format!("`{model} {scenario}` does not reach `{goal}`: {reason}"))
    })?;
    Ok((scenario, run))
}

#[cfg(feature = "stateright")]
pub(super) fn oracle(
    model: &dyn AnyModel,
    request: &Request,
) -> Result<(usize, usize, bool), Error> {
    let counts =
        explore::oracle::count(build_requested(model, request)?).map_err(Error::refused)?;
    Ok((counts.states, counts.transitions, counts.holds))
}

// Inlined so that the unoptimised caller compiles the Explorer's web server.
#[cfg(feature = "stateright")]
#[inline]
pub(super) fn serve(
    model: &dyn AnyModel,
    request: &Request,
    address: std::net::SocketAddr,
) -> Result<(), Error> {
    explore::oracle::serve(build_requested(model, request)?, address).map_err(Error::refused)
}

/// Builds the scenario that a file names, with `bug` enabled.
pub(crate) fn rebuild(
    model: &dyn AnyModel,
    file: &Counterexample,
    file_name: &str,
    bug: Option<&str>,
) -> Result<AnyScenario, FileError> {
    build_system(model, &file.scenario, bug, &file.parameters)
        .map_err(|error| FileError::Unknown { place: file_name.to_string(), why: error.0 })
}

/// Builds a file's scenario without its bug. The protocol's configuration comes from the model, not
/// from the file.
fn without_bug(
    model: &dyn AnyModel,
    file: &Counterexample,
    file_name: &str,
) -> Result<AnyScenario, FileError> {
    let nodes = rebuild(model, file, file_name, None)?.with_nodes(file.nodes);
    Ok(AnyScenario { links: file.links, ..nodes })
}

/// Returns the bug that a file's `protocol` enables. If the model has no such configuration, that is
/// taken to be the file's `bug`.
///
/// A file whose fields disagree is valid: a test that configures its protocol directly saves one.
fn configured_bug(model: &dyn AnyModel, file: &Counterexample) -> Option<String> {
    let bugs = model.bugs().iter().map(|bug| Some(bug.name));
    let found = [None].into_iter().chain(bugs).find(|bug| {
        rebuild(model, file, "", *bug).is_ok_and(|built| built.protocol == file.protocol)
    });
    found.unwrap_or(file.bug.as_deref()).map(String::from)
}

/// Parses a file and builds the scenario that it replays in.
pub(crate) fn restore(
    model: &dyn AnyModel,
    text: &str,
    file_name: &str,
) -> Result<(Counterexample, AnyScenario), FileError> {
    let mut file = parse(text, file_name, &*model.codec())?;
    // A file may have been saved when `Named` still kept the underscores of a variant.
    if let Some(bug) = &mut file.bug
        && model.bug(bug).is_err()
        && let Ok(renamed) = model.bug(&bug.replace('_', "-"))
    {
        *bug = renamed.name.to_string();
    }
    let built = rebuild(model, &file, file_name, file.bug.as_deref())?;
    if !file.breaks_nothing() && built.acceptance_named(&file.invariant).is_none() {
        built
            .require_property(&file.invariant)
            .map_err(|reason| FileError::Unknown { place: file_name.to_string(), why: reason })?;
    }
    if !model.bugs().is_empty() && built.protocol != file.protocol {
        file.bug = configured_bug(model, &file);
    }
    let scenario = file.restore(built);
    file.validate(&scenario, file_name)?;
    Ok((file, scenario))
}
