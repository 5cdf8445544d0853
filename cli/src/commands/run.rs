//! `run`: simulates the executables of a cluster file.

use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::invariants::interrupt::abandon;
use splitbrain_cluster::Cluster;

use super::simulate::simulate_scenario;
use crate::arguments::Run;
use crate::print::command::Command;
use crate::programs::Programs;
use crate::session::{CliError, Session};

/// Simulates a cluster.
pub(super) fn run(session: &mut Session<'_>, run: &Run) -> Result<u8, CliError> {
    let cluster = load(session, &run.file)?;
    let request = Request { scenario: cluster.scenario().name.clone(), ..Request::default() };
    simulate_scenario(session, &*cluster.model(), request, &run.flags)
}

/// Returns the model of the cluster file at `path`. If the counterexample `text` was saved with
/// other settings or programs, the command is inconclusive and executes nothing.
pub(crate) fn open(
    session: &mut Session<'_>,
    path: &Path,
    text: &str,
    source: &str,
) -> Result<&'static dyn AnyModel, CliError> {
    let cluster = load(session, path)?;
    let changes = cluster.changes_since_counterexample(text, source)?;
    if !changes.is_empty() {
        abandon(format!(
            "{}; a counterexample replays only with the same files, so check a fix with `{}`",
            changes.join("; "),
            cluster.command(session.program)
        ));
    }
    Ok(Box::leak(cluster.model()))
}

fn load(session: &mut Session<'_>, path: &Path) -> Result<&'static Cluster, CliError> {
    let cluster: &Cluster = Box::leak(Box::new(Cluster::load(path)?));
    session.name_programs("cluster", path);
    session.programs = Some(cluster);
    Ok(cluster)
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

    fn record(&self) -> serde_json::Result<Value> {
        serde_json::to_value(Cluster::record(self))
    }

    fn changes_since(&self, record: &Value) -> serde_json::Result<Vec<String>> {
        Ok(Cluster::changes_since(self, &Deserialize::deserialize(record)?))
    }
}
