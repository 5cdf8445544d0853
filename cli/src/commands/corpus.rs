//! `simulate --guided`: reads and writes a corpus, and saves the plans of failed runs.

use std::fs;
use std::path::{Path, PathBuf};

use splitbrain::catalog::{AnyModel, Error, Request};
use splitbrain::counterexample::{read, write_to_first_free};
use splitbrain::report::SimulateReport;
use splitbrain::simulate::{Campaign, Entry, Guidance};

use crate::arguments::{SaveFlags, SimulationFlags};
use crate::session::{CliError, Session};

/// Returns the guidance settings with the corpus from `--corpus`, or `None` without `--guided`.
pub(super) fn guidance(
    model: &dyn AnyModel,
    request: &Request,
    simulate: &SimulationFlags,
) -> Result<Option<Guidance>, CliError> {
    if !simulate.guided {
        return Ok(None);
    }
    let mut corpus = Vec::new();
    for path in simulate.corpus.as_deref().map_or(Ok(Vec::new()), files)? {
        let entry = model.read_entry(request, &read(&path)?).map_err(|error| match error {
            Error::Entry(error) => CliError(format!("{}: {error}", path.display())),
            other => other.into(),
        })?;
        corpus.push(entry);
    }
    Ok(Some(Guidance { corpus, ..Guidance::default() }))
}

/// Returns the files of a corpus in order, or none if the directory does not exist yet.
fn files(dir: &Path) -> Result<Vec<PathBuf>, CliError> {
    if !dir.exists() {
        return Ok(Vec::new());
    }
    let unreadable = |error| CliError(format!("cannot read the corpus {}: {error}", dir.display()));
    let mut files = Vec::new();
    for file in fs::read_dir(dir).map_err(unreadable)? {
        let path = file.map_err(unreadable)?.path();
        if path.extension().is_some_and(|extension| extension == "toml") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// Appends the campaign's new corpus entries to the directory.
pub(super) fn append(
    report: &SimulateReport,
    campaign: &Campaign,
    dir: Option<&Path>,
) -> Result<(), CliError> {
    let (Some(dir), Some(guided), Some(guidance)) = (dir, &report.guided, &campaign.guided) else {
        return Ok(());
    };
    let number = |path: &PathBuf| path.file_stem()?.to_str()?.parse::<u64>().ok();
    let last = files(dir)?.iter().filter_map(number).max().unwrap_or(0);
    let new = guided.corpus.iter().filter(|entry| !guidance.corpus.contains(entry));
    // Another campaign may be adding to the same corpus.
    let mut paths = (last.saturating_add(1)..).map(|number| dir.join(format!("{number:05}.toml")));
    for entry in new {
        write_to_first_free(&mut paths, &Entry::to_toml(entry))?;
    }
    Ok(())
}

/// Saves the plans of failed runs, which may come from the corpus, and returns their paths.
pub(super) fn save_failing_plans(
    session: &mut Session<'_>,
    report: &SimulateReport,
    save_flags: &SaveFlags,
    name: &str,
) -> Result<Vec<Option<String>>, CliError> {
    let failures = report.failure.iter().chain(&report.other_failures);
    let saved = failures.enumerate().map(|(index, failure)| {
        let toml = failure.toml.as_ref().filter(|_| !save_flags.no_save);
        let Some(toml) = toml else { return Ok(None) };
        let comment: String = failure.plan.lines().map(|line| format!("# {line}\n")).collect();
        let (run, seed) = (failure.run, failure.seed);
        let toml = format!("# run {run} of seed {seed}\n{comment}\n{toml}");
        let name = if index == 0 { name.to_string() } else { format!("{name}-{}", index + 1) };
        session.save_unique(&save_flags.save, &name, "plan.toml", &toml).map(Some)
    });
    saved.collect()
}
