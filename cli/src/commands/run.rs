//! `run`: simulates the executables of a cluster file.

use std::path::Path;
use std::time::Duration;

use serde::Deserialize;
use serde_json::Value;
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::counterexample::FoundBy;
use splitbrain::engine::Observer;
use splitbrain::internal::escape_controls;
use splitbrain::internal::input::FileKind;
use splitbrain::invariants::interrupt::abandon;
use splitbrain::simulate::{Plans, Preset, record};
use splitbrain_cluster::{Cluster, LogLine, collect_logs};

use super::simulate::{plans, simulate_scenario};
use crate::arguments::{Run, SimulationFlags};
use crate::files::read_input;
use crate::print::command::Command;
use crate::programs::{Programs, plan_path};
use crate::progress::Watcher;
use crate::session::{CliError, Session};

/// Simulates a cluster.
pub(super) fn run(session: &mut Session<'_>, run: &Run) -> Result<u8, CliError> {
    let is_calm = run.logs && run.retry.is_none() && run.flags.plan.is_none();
    let cluster =
        if is_calm { Cluster::load_without_faults(&run.file) } else { Cluster::load(&run.file) }?;
    for warning in cluster.warnings() {
        session.eprintln(&format!("warning: {warning}"));
    }
    let cluster =
        register(session, if run.retry.is_some() { cluster.for_retry() } else { cluster });
    let request = Request { scenario: cluster.scenario().name.clone(), ..Request::default() };
    let mut flags = run.flags.clone();
    flags.no_shrink |= flags.shrink_tries == Some(0);
    if let Some(path) = &run.retry {
        select_saved_run(session, cluster, path, &mut flags)?;
    }
    if is_calm {
        flags.preset = Some(Preset::Calm);
        session
            .eprintln("note: this run has no faults; for the logs of a failure, add --retry FILE");
    }
    let plans = plans(session, &*cluster.model(), &request, flags.plan.as_deref(), flags.preset)?;
    if run.logs {
        // The trace must match the logs, and a failure without faults would not belong to the file.
        (flags.no_shrink, flags.saving.no_save) = (true, true);
        print_logs(session, cluster, &request, &plans, &flags)?;
    }
    simulate_scenario(session, &*cluster.model(), request, plans, &flags)
}

/// Executes the first run, and prints the lines of each host.
fn print_logs(
    session: &mut Session<'_>,
    cluster: &Cluster,
    request: &Request,
    plans: &Plans,
    flags: &SimulationFlags,
) -> Result<(), CliError> {
    let (seed, run) = (flags.seed, flags.first_run);
    let plan = cluster.model().plan(request, plans, seed, run)?;
    let watcher = Watcher::new(&cluster.label(), &flags.resources, false)?;
    let execute = || record(cluster.scenario(), &plan, (seed, run), flags.only.as_deref());
    // The simulation that follows reports how the run ends.
    let lines = collect_logs(|| drop(watcher.interrupt(Duration::ZERO).run(execute)));
    let mut sources = cluster.scenario().names.clone();
    for line in &lines {
        if !sources.contains(&line.source.as_str()) {
            sources.push(&line.source);
        }
    }
    for source in sources {
        let own: String =
            lines.iter().filter(|line| line.source == source).map(format_line).collect();
        let remark = if own.is_empty() { " (no output)" } else { "" };
        session.print(&format!("── {source}{remark}\n{own}\n"))?;
    }
    Ok(())
}

fn format_line(LogLine { time, text, .. }: &LogLine) -> String {
    let seconds = time.map(|time| Duration::from_micros(time.as_micros()).as_secs_f64());
    let time = seconds.map_or("setup".to_string(), |seconds| format!("{seconds:.3}s"));
    format!("{time:>9}  {}\n", escape_controls(text))
}

/// Sets `flags` to the seed, the number and the faults of the run in which a failure was found.
fn select_saved_run(
    session: &mut Session<'_>,
    cluster: &Cluster,
    path: &Path,
    flags: &mut SimulationFlags,
) -> Result<(), CliError> {
    let (source, text) = read_input(path, FileKind::Run)?;
    let FoundBy::Simulate { seed, run } = cluster.counterexample(&text, &source)?.found_by else {
        return Err(CliError(format!("{source} names no simulated run; omit --retry")));
    };
    (flags.seed, flags.first_run) = (seed, run);
    let plan = plan_path(path);
    if plan.exists() {
        flags.plan = Some(plan.display().to_string());
    } else {
        session.eprintln(&format!(
            "warning: {} is missing, so the faults are sampled again from the seed, and may differ",
            plan.display()
        ));
    }
    Ok(())
}

/// Returns the model of the cluster file at `path`. If the counterexample `text` was saved with
/// other settings or programs, the command is inconclusive and executes nothing.
pub(crate) fn open(
    session: &mut Session<'_>,
    path: &Path,
    text: &str,
    source: &str,
) -> Result<&'static dyn AnyModel, CliError> {
    let cluster = register(session, Cluster::load(path)?);
    let changes = cluster.changes_since_counterexample(text, source)?;
    if !changes.is_empty() {
        abandon(format!(
            "{}; a counterexample replays only with the same files, so try its faults on the new \
             ones with `{}`",
            changes.join("; "),
            cluster.command(session.program).option("retry", source)
        ));
    }
    Ok(Box::leak(cluster.model()))
}

fn register(session: &mut Session<'_>, cluster: Cluster) -> &'static Cluster {
    let cluster: &Cluster = Box::leak(Box::new(cluster));
    session.name_programs("cluster", cluster.path());
    session.programs = Some(cluster);
    cluster
}

impl From<splitbrain_cluster::Error> for CliError {
    fn from(error: splitbrain_cluster::Error) -> CliError {
        CliError(error.to_string())
    }
}

impl Programs for Cluster {
    fn command(&self, program: &str) -> Command {
        let command = Command::new(program, "run").file(self.path().display());
        if self.has_faults() { command } else { command.flag("logs") }
    }

    /// Most files are called `cluster.toml`, so one in another folder is named with that folder.
    fn label(&self) -> String {
        let name = &self.scenario().name;
        let folder = self.path().parent().and_then(Path::file_name);
        folder.map_or(name.clone(), |folder| format!("{}/{name}", folder.display()))
    }

    fn path_advice(&self) -> Vec<String> {
        Cluster::path_advice(self)
    }

    fn record(&self) -> serde_json::Result<Value> {
        serde_json::to_value(Cluster::record(self))
    }

    fn changes_since(&self, record: &Value) -> serde_json::Result<Vec<String>> {
        Ok(Cluster::changes_since(self, &Deserialize::deserialize(record)?))
    }
}
