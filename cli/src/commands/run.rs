//! `run`: simulates the executables of a cluster file.

use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::counterexample::FoundBy;
use splitbrain::invariants::interrupt::abandon;
use splitbrain_cluster::Cluster;

use super::simulate::simulate_scenario;
use crate::arguments::{Run, SimulationFlags};
use crate::files::read_input;
use crate::print::command::Command;
use crate::programs::{Programs, plan_path};
use crate::session::{CliError, Session};

/// Simulates a cluster.
pub(super) fn run(session: &mut Session<'_>, run: &Run) -> Result<u8, CliError> {
    let cluster = Cluster::load(&run.file)?;
    let cluster =
        register(session, if run.retry.is_some() { cluster.for_retry() } else { cluster });
    let request = Request { scenario: cluster.scenario().name.clone(), ..Request::default() };
    let mut flags = run.flags.clone();
    if let Some(path) = &run.retry {
        select_saved_run(session, cluster, path, &mut flags)?;
    }
    simulate_scenario(session, &*cluster.model(), request, &flags)
}

/// Sets `flags` to the seed, the number and the faults of the run in which a failure was found.
fn select_saved_run(
    session: &mut Session<'_>,
    cluster: &Cluster,
    path: &Path,
    flags: &mut SimulationFlags,
) -> Result<(), CliError> {
    let (source, text) = read_input(path)?;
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
        Command::new(program, "run").file(self.path().display())
    }

    /// Most files are called `cluster.toml`, so one in another folder is named with that folder.
    fn label(&self) -> String {
        let name = &self.scenario().name;
        let folder = self.path().parent().and_then(Path::file_name);
        folder.map_or(name.clone(), |folder| format!("{}/{name}", folder.display()))
    }

    fn record(&self) -> serde_json::Result<Value> {
        serde_json::to_value(Cluster::record(self))
    }

    fn changes_since(&self, record: &Value) -> serde_json::Result<Vec<String>> {
        Ok(Cluster::changes_since(self, &Deserialize::deserialize(record)?))
    }
}
