//! Turns a cluster file into a scenario: unmodified servers and clients, their faults, and the
//! checks of what the clients print. In the repository, `docs/clusters.md` is a tutorial, and
//! `docs/cluster-file.md` lists the keys. This page has the exact rules and the corner cases.
//!
//! ```no_run
//! let cluster = splitbrain_cluster::Cluster::load("cluster.toml".as_ref())?;
//! cluster.scenario().simulate(100, 1).assert_holds();
//! # Ok::<(), splitbrain_cluster::Error>(())
//! ```
//!
#![doc = include_str!("details.md")]
#![warn(missing_docs)]

// `nodes` has the profile with which the engines sample, shrink and show a cluster, and `assertion`
// reads the assertions of its programs. `audit` decides the goals of a run. It also stops the clients,
// requests healthchecks and starts the final check, all through inputs. The engine then confirms a
// failure (`simulate/campaign/confirmation.rs`), and shrinks only the plan of a failed final check.

mod assertion;
mod audit;
mod command;
mod compose;
mod failure;
mod file;
mod history;
mod nodes;
mod operation;
mod resolve;
mod scenario;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use splitbrain::catalog::{AnyModel, Scenarios};
use splitbrain::counterexample::{Counterexample, FileError, Header};
use splitbrain::internal::input::FileKind;
use splitbrain::internal::read;
use splitbrain::internal::text::shortened;
use splitbrain::{Protocol, Scenario};
use splitbrain_process::executable::Difference;
use splitbrain_process::{Executable, Process};

pub use assertion::Assertion;
pub use nodes::{Event, Nodes};
pub use operation::Operation;
#[doc(hidden)]
pub use splitbrain_process::{LogLine, collect_logs};

/// The name of every cluster's model in reports and saved files.
const MODEL: &str = "run";
/// The number of changed files that are named. An upgrade of Python changes hundreds.
const MAX_NAMED: usize = 5;

/// An error in loading a cluster file, or a file that was saved for it.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A file cannot be read, or is not a counterexample of a cluster.
    #[error(transparent)]
    File(#[from] FileError),
    /// The cluster file is invalid, or names a program that cannot run.
    #[error("{}: {reason}", path.display())]
    Invalid {
        /// The cluster file.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
}

/// A cluster file whose programs have been found.
#[derive(Debug)]
pub struct Cluster {
    path: PathBuf,
    scenario: Scenario<Process<Nodes>>,
    has_faults: bool,
    warnings: Vec<String>,
}

impl Cluster {
    /// Reads a cluster file. Relative paths in it start at its folder.
    ///
    /// # Errors
    /// The file cannot be read or is invalid, or one of its programs cannot be executed.
    pub fn load(path: &Path) -> Result<Cluster, Error> {
        Cluster::load_with(path, true)
    }

    /// Like [`load`](Self::load), but leaves out all faults.
    ///
    /// # Errors
    /// As `load`.
    pub fn load_without_faults(path: &Path) -> Result<Cluster, Error> {
        Cluster::load_with(path, false)
    }

    fn load_with(path: &Path, has_faults: bool) -> Result<Cluster, Error> {
        let invalid = |reason: String| {
            let lines = Vec::from_iter(reason.lines().map(shortened));
            Error::Invalid { path: path.to_path_buf(), reason: lines.join("\n") }
        };
        let mut file =
            file::ClusterFile::parse(&read(path, FileKind::Settings)?).map_err(invalid)?;
        if !has_faults {
            file.faults = file.faults.disabled();
        }
        let folder = Path::new(".").join(path.parent().unwrap_or(path));
        let nodes = resolve::resolve(&file, &folder).map_err(invalid)?;
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let mut scenario = scenario::build(&name, nodes, &file);
        scenario.model = MODEL.to_string();
        let names = scenario.property_names();
        let mut known = file.checks.known_violations.iter().map(|known| known.invariant.as_str());
        if let Some(name) = known.find(|name| !names.contains(name)) {
            let names = names.join(", ");
            return Err(invalid(format!(
                "`known_violations` names the invariant `{name}`; expected one of {names}"
            )));
        }
        Ok(Cluster {
            path: path.to_path_buf(),
            scenario,
            has_faults,
            warnings: compose::warnings(&file),
        })
    }

    /// Returns what is valid in the file, but probably a mistake.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Returns advice on each program in the caller's `PATH` that hosts have not found so far.
    pub fn path_advice(&self) -> Vec<String> {
        let mut hosts = BTreeMap::<_, BTreeSet<_>>::new();
        for node in &self.scenario.protocol.program.nodes {
            let commands = [&node.executable, &node.lifecycle.prepare, &node.lifecycle.healthcheck];
            for program in commands.into_iter().flatten().flat_map(Executable::missed_programs) {
                hosts.entry(program).or_default().insert(node.name.as_str());
            }
        }
        let advice = hosts.into_iter().map(|(program, hosts)| {
            format!(
                "{} did not find {}, because hosts do not inherit your PATH; add this line below \
                 the `command` that needs it: env.PATH = \"{{env.PATH}}\"",
                Vec::from_iter(hosts).join(", "),
                program.display()
            )
        });
        advice.collect()
    }

    /// Returns whether the cluster was loaded with the faults of its file.
    pub fn has_faults(&self) -> bool {
        self.has_faults
    }

    /// Prepares the cluster for trying the faults of a saved failure on changed programs. Those faults
    /// need not come between an update and a read, so a pass says that it covers no others.
    #[must_use]
    pub fn for_retry(mut self) -> Cluster {
        let goals = &mut self.scenario.goals;
        goals.retain(|goal| !audit::FAULT_TIMING.as_flattened().contains(&goal.name));
        let note = |_: &[u64]| {
            Some("this pass is a sample: it tried only the saved failure's faults, whose timing may \
            miss the changed code, so also run it without --retry".to_string())
        };
        goals[0] = goals[0].clone().with_note(note);
        self
    }

    /// Returns the path of the cluster file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the scenario, which is named after the file.
    pub fn scenario(&self) -> &Scenario<Process<Nodes>> {
        &self.scenario
    }

    /// Returns a model with that scenario. Before it opens a counterexample, make sure that
    /// [`changes_since_counterexample`](Self::changes_since_counterexample) is empty.
    pub fn model(&self) -> Box<dyn AnyModel> {
        Box::new(Scenarios::new(MODEL).simulate(self.scenario.clone()))
    }

    /// Returns the cluster's settings, with the hashes of the real files that nodes have read.
    pub fn record(&self) -> Process<Nodes> {
        let mut process = self.scenario.protocol.clone();
        process.record_files();
        process
    }

    /// Describes the first few changes since a [`record`](Self::record) was made.
    pub fn changes_since(&self, record: &Process<Nodes>) -> Vec<String> {
        let current = &self.scenario.protocol;
        let mut changes = Vec::new();
        // A record of an earlier release keeps its version of the kernel.
        if current.runtime().scheduled_like(record).as_ref() != Some(record) {
            let part = current.program.difference(&record.program);
            changes.push(format!("{} has changed in {part}", self.path.display()));
        }
        let mut differences = current.changes_since(record);
        // Most programs behave the same on another processor, and repeating a run confirms that.
        differences.retain(|difference| !matches!(difference, Difference::Processor { .. }));
        changes.extend(differences.iter().take(MAX_NAMED).map(ToString::to_string));
        changes
    }

    /// Describes the first few changes since the counterexample `text` was saved. `source`
    /// names it in errors.
    ///
    /// # Errors
    /// The text is not a counterexample of a cluster file of this name.
    pub fn changes_since_counterexample(
        &self,
        text: &str,
        source: &str,
    ) -> Result<Vec<String>, Error> {
        Ok(self.changes_since(&self.counterexample(text, source)?.protocol))
    }

    /// Parses a counterexample of this cluster. `source` names it in errors.
    ///
    /// # Errors
    /// The text is not a counterexample of a cluster file of this name.
    pub fn counterexample(
        &self,
        text: &str,
        source: &str,
    ) -> Result<Counterexample<Process<Nodes>>, Error> {
        let Header { model, scenario, .. } = Header::parse(text, source)?;
        if model != MODEL || scenario != self.scenario.name {
            let reason = format!("{source} does not belong to it, but to `{model} {scenario}`");
            return Err(Error::Invalid { path: self.path.clone(), reason });
        }
        Ok(Counterexample::parse(text, source)?)
    }
}
