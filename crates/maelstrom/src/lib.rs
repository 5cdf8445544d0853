//! Runs [Maelstrom](https://github.com/jepsen-io/maelstrom)'s workloads against unchanged nodes, in
//! virtual time, with crashes, shrinking and replay. This is the library behind `splitbrain
//! maelstrom test`, and it takes the same flags:
//!
//! ```no_run
//! use splitbrain::engine::NoObserver;
//! use splitbrain_maelstrom::{Options, test};
//!
//! let options = Options::parse(&["-w", "broadcast", "--bin", "node.py", "--nemesis", "kill"])?;
//! let report = test(&options, &mut NoObserver)?;
//! assert!(report.result.holds(), "{report}");
//! # Ok::<(), splitbrain_maelstrom::Error>(())
//! ```
//!
//! Nodes run only on Linux on x86-64 with glibc.
//!
#![doc = include_str!("details.md")]
#![warn(missing_docs)]

// Maelstrom's protocol.
// A test samples a `Case` from the flags, runs it as one protocol, and checks the history. It shrinks
// and saves the case, not the trace: without some deliveries, a correct node would lose values too.
// The tests of this crate are in `examples/maelstrom`.

mod json;
mod message;
mod rpc;
mod services;
mod topology;

// From flags to a case.
mod case;
mod consistency;
mod generator;
mod nemesis;
mod options;
mod random;

// From a case to a checked history.
mod check;
mod failure;
mod history;
mod protocol;
mod run;

// From runs to a report.
mod campaign;
mod report;
mod shrink;
mod statistics;
mod store;
mod summary;

use std::path::{Path, PathBuf};

use splitbrain::counterexample::FileError;
use splitbrain::engine::{Interrupt, Observer};
use splitbrain::play::Play;
use splitbrain_process::executable::ResolveError;

use campaign::Campaign;
pub use check::Property;
pub use options::{NodeOptions, Options};
pub use report::{Counterexample, Report};
pub use run::RunProgress;
pub use statistics::{Counts, Quantiles, Statistics};
pub use store::is_counterexample;

/// The usual folder for [`Report::save`].
pub const STORE: &str = "store";
/// The file that [`Report::save`] writes for [`replay`] and [`play`].
pub const COUNTEREXAMPLE: &str = "counterexample.json";

/// Why a test could not be started or saved.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "each variant has its message")]
pub enum Error {
    #[error("{0}")]
    Options(String),
    #[error(transparent)]
    Executable(#[from] ResolveError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{path} is not a counterexample of `maelstrom test`: {why}")]
    InvalidFile { path: PathBuf, why: String },
    #[error("cannot create a folder in {path}: {source}")]
    Folder { path: PathBuf, source: std::io::Error },
    #[error("the test cannot be repeated: {0}")]
    Abandoned(String),
}

/// Runs a test, and shrinks it if it fails.
///
/// # Errors
/// If the options contradict each other, or `--bin` cannot be executed.
pub fn test(options: &Options, observer: &mut dyn Observer) -> Result<Report, Error> {
    let mut case = options.case(options.seed)?;
    let mut campaign = Campaign::new(options.node().runner()?, &case, observer);
    let mut runs = 1;
    while campaign.run(case, options.runs) && runs < options.runs {
        case = options.case(options.seed.wrapping_add(runs))?;
        runs += 1;
    }
    campaign.require_coverage(&options.nemesis);
    let mut report = campaign.finish(options.shrink_tries, options.logging);
    report.notes.extend(options.notes());
    Ok(report)
}

/// Repeats the requests and faults of a saved counterexample with `node`, which may have changed.
///
/// # Errors
/// If the file is invalid, or the node cannot be executed.
pub fn replay(
    file: &Path,
    node: &NodeOptions,
    observer: &mut dyn Observer,
) -> Result<Report, Error> {
    let mut reports = Vec::new();
    for case in store::load(file)?.candidates() {
        let mut campaign = Campaign::new(node.runner()?, &case, observer);
        campaign.run(case, 1);
        campaign.require_coverage(&[]);
        reports.push(campaign.finish(0, Default::default()));
    }
    // A file does not record its failure, so any violation counts, and a pass needs every kernel.
    reports.sort_by_key(|report| (report.counterexample.is_none(), report.result.holds()));
    let mut report = reports.remove(0);
    for Report { result, .. } in reports.iter().filter(|other| other.result != report.result) {
        report.notes.push(format!(
            "the file may belong to either of two versions of the kernel; on the other: {result}"
        ));
    }
    if report.result.holds() {
        report
            .notes
            .push("this pass is a sample of one run; run the full test again too".to_string());
    }
    Ok(report)
}

/// Repeats a saved counterexample with `node`, for stepping through it in a browser.
///
/// # Errors
/// As [`replay`], and if the run cannot be finished.
pub fn play(file: &Path, node: &NodeOptions) -> Result<Play, Error> {
    let case = store::load(file)?;
    let runner = node.runner()?;
    let execute = |case| Interrupt::default().run(|| runner.run(case));
    let runs = case.candidates().into_iter().map(execute);
    let run = runs.min_by_key(|run| !run.as_ref().is_ok_and(|run| run.journal.failure.is_some()));
    run.expect("a case has a candidate")
        .and_then(|run| Interrupt::default().run(|| runner.play(&run)))
        .map_err(Error::Abandoned)
}
