//! `simulate --shard` and `simulate --merge`: one campaign on many machines.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::json;
use splitbrain::catalog::{AnyModel, Error, Request};
use splitbrain::engine::{Observer, Progress};
use splitbrain::internal::input::FileKind;
use splitbrain::simulate::{Campaign, CampaignState, RunId, Sampler};
use splitbrain::{Evidence, Omission, Violation};

use super::CheckOutput;
use crate::arguments::{CampaignFlags, SimulationFlags};
use crate::campaign_file::{CampaignFile, ShardResults, System};
use crate::files::read_input;
use crate::print::{Page, count, quantity};
use crate::progress::{Stopwatch, Watcher};
use crate::session::{CliError, Session, exit};
use crate::shard::Shard;

/// Refuses flags that cannot work with shards.
pub(super) fn check_flags(simulate: &SimulationFlags) -> Result<(), CliError> {
    let flags = &simulate.long;
    let shard = flags.shard.is_some();
    let merge = !flags.merge.is_empty();
    let too_many = flags.shard.is_some_and(|shard| u64::from(shard.of) > simulate.runs);
    let conflicts = [
        (shard && merge, "--shard runs one shard and --merge reads all shards; give one of them"),
        (
            flags.for_time.is_some() || flags.virtual_time.is_some(),
            "shards divide a number of runs, which --for and --virtual-time leave open; give --runs",
        ),
        (
            simulate.print_plan,
            "--print-plan makes no runs, so it takes neither --shard nor --merge",
        ),
        (too_many, "there are more shards than runs; give fewer shards or more --runs"),
        (
            shard && flags.campaign.is_none(),
            "a shard needs a file for its results; give --campaign FILE",
        ),
        (
            shard && flags.report.is_some(),
            "a shard has only part of the results; give --report to --merge",
        ),
        (merge && flags.campaign.is_some(), "--merge writes no campaign file; omit --campaign"),
    ];
    match conflicts.into_iter().find(|(applies, _)| *applies && (shard || merge)) {
        Some((_, reason)) => Err(CliError(reason.to_string())),
        None => Ok(()),
    }
}

/// Runs one shard, resuming from its file if that exists.
pub(super) fn run(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    campaign: &Campaign,
    shard: Shard,
    path: &Path,
    simulate: &SimulationFlags,
) -> Result<u8, CliError> {
    let sampler = simulate.long.sampler();
    let campaign_file =
        CampaignFile::new(path, model, session.programs, request, campaign, sampler, None)?;
    let file_name = path.display();
    let mut part = shard.part_of(campaign);
    let mut digests = Vec::new();
    let mut prior_elapsed = Duration::ZERO;
    let mut conflict = None;
    if let Some((saved, why)) = campaign_file.load_shard(model.name())? {
        if saved.shard != shard {
            let reason = format!("{file_name} is shard {}, not {shard}", saved.shard);
            return Err(CliError(format!("{reason}; give each shard a file of its own")));
        }
        part.from = Some(Box::new(saved.results));
        digests = saved.digests;
        prior_elapsed = saved.elapsed;
        conflict = why;
    }
    let title = format!("{} {}, shard {shard}", model.name(), request.scenario);
    let mut watcher = Watcher::new(&title, &simulate.resources, session.progress)?;
    watcher.threads = campaign.threads;
    watcher.run_for(None, prior_elapsed);
    let digests = RefCell::new(digests);
    let clock = Stopwatch::start();
    let write = |results| {
        let elapsed = prior_elapsed + Duration::from_secs_f64(clock.seconds());
        campaign_file.write_shard(shard, results, &digests.borrow(), elapsed)
    };
    let mut writer =
        Writer { watcher, write: &write, clock: &clock, due: 0.0, write_result: Ok(()) };
    // The shard of another build is only shown.
    let result = match (&part.from, &conflict) {
        (Some(saved), Some(why)) => Ok((CampaignState::clone(saved), Some(why.clone()))),
        _ => model.run_shard_with(
            request,
            &part,
            sampler,
            &mut |digest| digests.borrow_mut().push(digest),
            &mut writer,
        ),
    };
    drop(writer.watcher);
    let saved = session.written(writer.write_result).map(|()| file_name.to_string());
    let (mut results, stopped) = result.map_err(|error| match part.from {
        Some(_) => with_file_name(&file_name.to_string(), error),
        None => error.into(),
    })?;

    // Goals are left to the merge: another shard may reach the one that this one missed.
    let progress = model.describe(request)?.progress;
    let checks_progress =
        progress.is_some_and(|(goal, ..)| campaign.only.as_ref().is_none_or(|only| *only == goal));
    let mut unchecked = unchecked_runs(&results, checks_progress);
    if session.runs_programs() && conflict.is_none() {
        // A shard does not replay its failures, and only one that repeats is a violation.
        for mut kept in std::mem::take(&mut results.kept) {
            let single = Campaign { first: kept.run, runs: 1, from: None, ..part.clone() };
            let mut watcher = Watcher::new(&title, &simulate.resources, session.progress)?;
            let report = model.simulate(request, &single, None, &mut watcher)?;
            match report.failure.filter(|failure| failure.run == kept.run) {
                Some(failure) => {
                    kept.reason = failure.reason;
                    results.kept.push(kept);
                }
                None => unchecked.push(format!(
                    "the failure of {} is not confirmed ({})",
                    RunId::of(kept.run),
                    report.verdict
                )),
            }
        }
    }
    let omitted = stopped.iter().cloned().map(Omission::Stopped);
    let omitted = omitted.chain(unchecked.iter().cloned().map(Omission::Unchecked)).collect();
    let violation = results
        .kept
        .first()
        .map(|kept| Violation::new(kept.invariant.clone(), kept.reason.clone()));
    let code = Evidence { violation, omitted, ..Evidence::default() }.verdict().exit_code();
    let state = match code {
        exit::HOLDS => "done",
        exit::VIOLATED => "violated",
        _ if stopped.is_some() && conflict.is_none() => "unfinished",
        _ => "inconclusive",
    };
    let mut page = Page::new(session.colour);
    page.line(&format!("{title}: {state}"));
    let completed = count(results.runs);
    let requested = quantity(part.runs, "run");
    page.row(
        "covered",
        &format!(
            "{completed} of {requested} (seed {}), from {} on",
            part.seed,
            RunId::of(part.first)
        ),
    );
    let paced = results.paced().unwrap_or_default();
    let tail = results.tail().unwrap_or_default();
    for (kind, runs, steps) in [("paced", paced.runs, paced.steps), ("tail", tail.runs, tail.steps)]
    {
        if runs > 0 {
            page.row(kind, &format!("{}, {}", quantity(runs, "run"), quantity(steps, "step")));
        }
    }
    if let Some(first) = results.kept.first() {
        page.row(
            "violated",
            &format!("{} in {}: {}", first.invariant, RunId::of(first.run), first.reason),
        );
    }
    if let Some(reason) = &stopped {
        let advice = if conflict.is_some() { "" } else { "; run the same command to resume" };
        page.row("stopped", &format!("{reason}{advice}"));
    }
    page.row("why", &unchecked.join("; "));
    if let Some(saved) = &saved {
        page.unwrapped_row("saved", &format!("{saved}, for --merge"));
    }
    let mut failure = results.kept.into_iter().next();
    failure.iter_mut().for_each(|kept| (kept.plan, kept.counterexample) = (None, None));
    let value = json!({
        "shard": shard, "first_run": part.first, "asked": part.runs, "runs": results.runs,
        "failures": results.failures, "failure": failure, "stopped": stopped,
        "unchecked": unchecked, "saved": saved, "exit_code": code, "paced": paced,
        "tail": tail,
    });
    CheckOutput { page, value, code }.print(session)
}

/// Describes the runs of a shard that were not checked to their end.
fn unchecked_runs(results: &CampaignState, checks_progress: bool) -> Vec<String> {
    let constrained = if checks_progress { results.at_constraint } else { 0 };
    let kinds = [
        (constrained, "ended at the state constraint before the progress goal"),
        (results.cut_short, "reached the limit on steps"),
        (results.recovery_undecided, "left recovery undecided"),
    ];
    let occurred = kinds.into_iter().filter(|(runs, _)| *runs > 0);
    occurred.map(|(runs, description)| format!("{} {description}", quantity(runs, "run"))).collect()
}

/// Watches a shard and writes its file.
struct Writer<'a> {
    watcher: Watcher,
    write: &'a dyn Fn(CampaignState) -> Result<(), CliError>,
    clock: &'a Stopwatch,
    /// The time of the next write, in seconds on `clock`.
    due: f64,
    write_result: Result<(), CliError>,
}

impl Observer for Writer<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        match &self.write_result {
            Ok(()) => self.watcher.look(progress),
            Err(CliError(reason)) => Some(reason.clone()),
        }
    }

    fn interrupt(&self, grace: std::time::Duration) -> splitbrain::engine::Interrupt {
        self.watcher.interrupt(grace)
    }

    fn announce(&mut self, message: &str) {
        self.watcher.announce(message);
    }

    fn threads(&self) -> usize {
        self.watcher.threads()
    }

    fn keep(&mut self, results: &dyn Fn() -> CampaignState, last: bool) {
        if last || self.clock.seconds() >= self.due {
            // This may record a failure, which must not delay the next write.
            let results = results();
            let start = self.clock.seconds();
            self.write_result = (self.write)(results);
            // The file grows with each run. Spend at most 2 % of the time writing it.
            self.due = start + ((self.clock.seconds() - start) * 50.0).max(2.0);
        }
    }
}

/// Merges the shards of `--merge`, if any, into the state that `campaign` resumes from. Returns
/// what they checked, if they have another revision.
pub(super) fn merge(
    session: &mut Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    campaign: &mut Campaign,
    flags: &CampaignFlags,
) -> Result<Option<System>, CliError> {
    let parts = read_all(session, model, request, campaign, flags.sampler(), &flags.merge)?;
    let shards = parts.values().next().map_or(0, |(_, part)| part.shard.of);
    let mut gaps = Vec::new();
    for number in 1..=shards {
        let shard = Shard { number, of: shards };
        let Some((file_name, ShardResults { results, digests, .. })) = parts.get(&number) else {
            gaps.push(format!("shard {shard} is missing"));
            continue;
        };
        let requested = shard.part_of(campaign).runs;
        let is_last = results.failures > 0 && !campaign.keep_going;
        if results.runs != requested && !is_last {
            let completed = count(results.runs);
            let requested = quantity(requested, "run");
            gaps.push(format!(
                "shard {shard} ({file_name}) has finished {completed} of {requested}"
            ));
        }
        if gaps.is_empty() {
            let merged = model.append_shard(request, campaign, results, digests);
            campaign.from =
                Some(Box::new(merged.map_err(|error| with_file_name(file_name, error))?));
        }
        if is_last && number < shards {
            session.eprintln(&format!(
                "a run of shard {shard} fails and ends the campaign, so later shards do not count"
            ));
            break;
        }
    }
    if gaps.is_empty() {
        let revision = campaign.from.as_ref().map(|merged| merged.revision);
        let other = revision.filter(|revision| *revision != CampaignState::REVISION);
        let mut parts = parts.into_values().map(|(_, part)| part);
        return Ok(parts.find(|part| Some(part.results.revision) == other).map(|part| part.system));
    }
    if gaps.len() > MAX_GAPS {
        let more = gaps.split_off(MAX_GAPS).len();
        gaps.push(format!("and {more} more"));
    }
    Err(CliError(format!("{}; finish every shard, and name all files", gaps.join(", "))))
}

/// The maximum number of missing or unfinished shards that an error lists.
const MAX_GAPS: usize = 10;

/// Reads the shards, and returns them by number with the names of their files.
fn read_all(
    session: &Session<'_>,
    model: &dyn AnyModel,
    request: &Request,
    campaign: &Campaign,
    sampler: Sampler,
    paths: &[PathBuf],
) -> Result<BTreeMap<u16, (String, ShardResults)>, CliError> {
    let mut parts: BTreeMap<u16, (String, ShardResults)> = BTreeMap::new();
    for path in paths {
        let (file_name, text) = read_input(path, FileKind::Campaign)?;
        let campaign_file = CampaignFile::new(
            Path::new(&file_name),
            model,
            session.programs,
            request,
            campaign,
            sampler,
            None,
        )?;
        let part = campaign_file.read_shard(&text, model.name())?;
        let shard = part.shard;
        if let Some((other, first)) =
            parts.values().next().filter(|part| part.1.shard.of != shard.of)
        {
            return Err(CliError(format!(
                "{other} is shard {}, and {file_name} is shard {shard}; all files must have the same number of shards",
                first.shard
            )));
        }
        if let Some((other, _)) = parts.insert(shard.number, (file_name.clone(), part)) {
            return Err(CliError(format!(
                "{other} and {file_name} are both shard {shard}; name it once"
            )));
        }
    }
    Ok(parts)
}

/// Adds the file's name to an error from the engine.
fn with_file_name(file_name: &str, error: Error) -> CliError {
    match error {
        Error::Scenario(reason) => CliError(format!("{file_name}: {reason}")),
        other => other.into(),
    }
}
