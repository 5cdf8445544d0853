//! `simulate --shard` and `simulate --merge`: one campaign on many machines.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::json;
use splitbrain::catalog::{AnyModel, Error, Request};
use splitbrain::counterexample::read;
use splitbrain::engine::{Observer, Progress};
use splitbrain::simulate::{Books, Campaign, RunId, Sampler};
use splitbrain::{Evidence, Omission, Violation};

use super::Answer;
use crate::arguments::{CampaignFlags, ResourceLimits, Simulate};
use crate::campaign_file::{CampaignFile, ShardResults};
use crate::files::text_of;
use crate::print::{Page, count, of};
use crate::progress::{Stopwatch, Watch};
use crate::session::{Problem, Session, exit};
use crate::shard::Shard;

/// Refuses flags that cannot work with shards.
pub(super) fn check_flags(simulate: &Simulate) -> Result<(), Problem> {
    let long = &simulate.long;
    let (shard, merge) = (long.shard.is_some(), !long.merge.is_empty());
    let too_many = long.shard.is_some_and(|shard| u64::from(shard.of) > simulate.runs);
    let refusals = [
        (shard && merge, "--shard runs one shard and --merge reads all shards; give one of them"),
        (
            long.for_time.is_some() || long.virtual_time.is_some(),
            "shards divide a number of runs, which --for and --virtual-time leave open; give --runs",
        ),
        (simulate.guided, "--guided numbers its runs after a corpus, so shards cannot divide them"),
        (
            simulate.print_plan,
            "--print-plan makes no runs, so it takes neither --shard nor --merge",
        ),
        (too_many, "there are more shards than runs; give fewer shards or more --runs"),
        (
            shard && long.campaign.is_none(),
            "a shard needs a file for its results; give --campaign FILE",
        ),
        (
            shard && long.report.is_some(),
            "a shard has only part of the results; give --report to --merge",
        ),
        (merge && long.campaign.is_some(), "--merge writes no campaign file; omit --campaign"),
    ];
    match refusals.into_iter().find(|(applies, _)| *applies && (shard || merge)) {
        Some((_, why)) => Err(Problem(why.to_string())),
        None => Ok(()),
    }
}

/// Runs one shard, resuming from its file if that exists.
pub(super) fn run(
    session: &mut Session<'_>,
    (model, request): (&dyn AnyModel, &Request),
    (whole, sampler): (&Campaign, Sampler),
    (shard, path): (Shard, &Path),
    resources: &ResourceLimits,
) -> Result<u8, Problem> {
    let (campaign_file, place) =
        (CampaignFile::new(path, (model, request), (whole, sampler), None)?, path.display());
    let (mut part, mut digests, mut before) = (shard.part_of(whole), Vec::new(), Duration::ZERO);
    if path.exists() {
        let there = campaign_file.read_shard(&read(path)?, model.name())?;
        if there.shard != shard {
            let why = format!("{place} is shard {}, not {shard}", there.shard);
            return Err(Problem(format!("{why}; give each shard a file of its own")));
        }
        (part.from, digests, before) =
            (Some(Box::new(there.results)), there.digests, there.elapsed);
    }
    let title = format!("{} {}, shard {shard}", model.name(), request.scenario);
    let mut watch = Watch::new(&title, resources, session.progress)?;
    watch.threads = whole.threads;
    watch.run_for(None, before);
    let (digests, clock) = (RefCell::new(digests), Stopwatch::start());
    let write = |results| {
        let elapsed = before + Duration::from_secs_f64(clock.seconds());
        campaign_file.write_shard(shard, results, &digests.borrow(), elapsed)
    };
    let mut writer = Writer { watch, write: &write, clock: &clock, due: 0.0, written: Ok(()) };
    let ran = model.run_shard_with(
        request,
        &part,
        sampler,
        &mut |one| digests.borrow_mut().push(one),
        &mut writer,
    );
    drop(writer.watch);
    writer.written?;
    let (results, stopped) = ran.map_err(|error| match part.from {
        Some(_) => in_file(&place.to_string(), error),
        None => error.into(),
    })?;

    // Goals are left to the merge: another shard may reach the one that this one missed.
    let progress = model.describe(request)?.progress;
    let checks_progress =
        progress.is_some_and(|(goal, ..)| whole.only.as_ref().is_none_or(|only| *only == goal));
    let unchecked = unchecked_runs(&results, checks_progress);
    let omitted = stopped.iter().cloned().map(Omission::Stopped);
    let omitted = omitted.chain(unchecked.iter().cloned().map(Omission::Unchecked)).collect();
    let violation = results
        .kept
        .first()
        .map(|it| Violation { invariant: it.invariant.clone(), reason: it.reason.clone() });
    let code = Evidence { violation, omitted, ..Evidence::default() }.verdict().exit_code();
    let state = match code {
        exit::HOLDS => "done",
        exit::VIOLATED => "violated",
        _ if stopped.is_some() => "unfinished",
        _ => "inconclusive",
    };
    let mut page = Page::new(session.colour);
    page.line(&format!("{title}: {state}"));
    let (made, asked) = (count(results.runs), of(part.runs, "run"));
    page.row(
        "covered",
        &format!("{made} of {asked} (seed {}), from {} on", part.seed, RunId::of(part.first)),
    );
    let paced = results.paced().unwrap_or_default();
    if paced.runs > 0 {
        page.row("paced", &format!("{}, {}", of(paced.runs, "run"), of(paced.steps, "step")));
    }
    if let Some(first) = results.kept.first() {
        page.row(
            "violated",
            &format!("{} in {}: {}", first.invariant, RunId::of(first.run), first.reason),
        );
    }
    if let Some(why) = &stopped {
        page.row("stopped", &format!("{why}; run the same command to resume"));
    }
    page.row("why", &unchecked.join("; "));
    page.whole_row("saved", &format!("{place}, for --merge"));
    let value = json!({
        "shard": shard, "first_run": part.first, "asked": part.runs, "runs": results.runs,
        "failures": results.failures, "failure": results.kept.first(), "stopped": stopped,
        "unchecked": unchecked, "saved": place.to_string(), "exit_code": code, "paced": paced,
    });
    Answer { page, value, code, unsaved: None }.print(session)
}

/// Describes the runs of a shard that were not checked to their end.
fn unchecked_runs(results: &Books, checks_progress: bool) -> Vec<String> {
    let constrained = if checks_progress { results.at_boundary } else { 0 };
    let kinds = [
        (constrained, "ended at the state constraint before the progress goal"),
        (results.cut_short, "reached the limit on steps"),
        (results.recovery_undecided, "left recovery undecided"),
    ];
    let occurred = kinds.into_iter().filter(|(runs, _)| *runs > 0);
    occurred.map(|(runs, what)| format!("{} {what}", of(runs, "run"))).collect()
}

/// Watches a shard and writes its file.
struct Writer<'a> {
    watch: Watch,
    write: &'a dyn Fn(Books) -> Result<(), Problem>,
    clock: &'a Stopwatch,
    /// The time of the next write, in seconds on `clock`.
    due: f64,
    written: Result<(), Problem>,
}

impl Observer for Writer<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        match &self.written {
            Ok(()) => self.watch.look(progress),
            Err(Problem(why)) => Some(why.clone()),
        }
    }

    fn interrupt(&self, grace: std::time::Duration) -> splitbrain::engine::Interrupt {
        self.watch.interrupt(grace)
    }

    fn threads(&self) -> usize {
        self.watch.threads()
    }

    fn keep(&mut self, results: &dyn Fn() -> Books, last: bool) {
        let began = self.clock.seconds();
        if last || began >= self.due {
            self.written = (self.write)(results());
            // The file grows with each run. Spend at most 2 % of the time writing it.
            self.due = began + ((self.clock.seconds() - began) * 50.0).max(2.0);
        }
    }
}

/// Merges the shards of `--merge`, if any, into the state that `whole` resumes from.
pub(super) fn merge(
    session: &mut Session<'_>,
    (model, request): (&dyn AnyModel, &Request),
    whole: &mut Campaign,
    flags: &CampaignFlags,
) -> Result<(), Problem> {
    let parts = read_all((model, request), (whole, flags.sampler()), &flags.merge)?;
    if parts.values().any(|(_, part)| part.results.paced().is_some()) {
        for (place, _) in parts.values().filter(|(_, part)| part.results.paced().is_none()) {
            session
                .remark(&format!("{place} was begun by an earlier release, and has no paced runs"));
        }
    }
    let shards = parts.values().next().map_or(0, |(_, part)| part.shard.of);
    let mut gaps = Vec::new();
    for number in 1..=shards {
        let shard = Shard { number, of: shards };
        let Some((place, ShardResults { results, digests, .. })) = parts.get(&number) else {
            gaps.push(format!("shard {shard} is missing"));
            continue;
        };
        let (asked, is_last) =
            (shard.part_of(whole).runs, results.failures > 0 && !whole.keep_going);
        if results.runs != asked && !is_last {
            let (made, asked) = (count(results.runs), of(asked, "run"));
            gaps.push(format!("shard {shard} ({place}) has finished {made} of {asked}"));
        }
        if gaps.is_empty() {
            let sum = model.append_shard(request, whole, results, digests);
            whole.from = Some(Box::new(sum.map_err(|error| in_file(place, error))?));
        }
        if is_last && number < shards {
            session.remark(&format!(
                "a run of shard {shard} fails and ends the campaign, so later shards do not count"
            ));
            break;
        }
    }
    if gaps.is_empty() {
        return Ok(());
    }
    if gaps.len() > MOST_GAPS {
        let more = gaps.split_off(MOST_GAPS).len();
        gaps.push(format!("and {more} more"));
    }
    Err(Problem(format!("{}; finish every shard, and name all files", gaps.join(", "))))
}

/// The maximum number of missing or unfinished shards that an error lists.
const MOST_GAPS: usize = 10;

/// Reads the shards, and returns them by number with the names of their files.
fn read_all(
    (model, request): (&dyn AnyModel, &Request),
    (whole, sampler): (&Campaign, Sampler),
    paths: &[PathBuf],
) -> Result<BTreeMap<u16, (String, ShardResults)>, Problem> {
    let mut parts: BTreeMap<u16, (String, ShardResults)> = BTreeMap::new();
    for path in paths {
        let (place, text) = text_of(path)?;
        let campaign_file =
            CampaignFile::new(Path::new(&place), (model, request), (whole, sampler), None)?;
        let part = campaign_file.read_shard(&text, model.name())?;
        let shard = part.shard;
        if let Some((other, first)) = parts.values().next().filter(|it| it.1.shard.of != shard.of) {
            return Err(Problem(format!(
                "{other} is shard {}, and {place} is shard {shard}; all files must have the same number of shards",
                first.shard
            )));
        }
        if let Some((other, _)) = parts.insert(shard.number, (place.clone(), part)) {
            return Err(Problem(format!(
                "{other} and {place} are both shard {shard}; name it once"
            )));
        }
    }
    Ok(parts)
}

/// Adds the file's name to an error from the engine.
fn in_file(place: &str, error: Error) -> Problem {
    match error {
        Error::Scenario(why) => Problem(format!("{place}: {why}")),
        other => other.into(),
    }
}
