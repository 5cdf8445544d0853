//! The rules that a simulated run shares with a search, with shrinking and with its report.

mod clients;
mod clocks;
mod deadlines;
mod progress;

use splitbrain::testing::{Checked, SimulationOptions};
use splitbrain::{NodeId, Saved};
use tempfile::TempDir;

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);

/// Returns the options of a simulation that spends little on shrinking.
fn runs(count: u64) -> SimulationOptions {
    SimulationOptions::new(count, 1).shrink_tries(200)
}

/// Saves the counterexample in a folder of its own.
fn saved<P: Saved>(checked: &Checked<P>, invariant: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    checked.assert_violates(invariant).save(&folder.path().join("bug.json")).unwrap();
    folder
}

fn notes<P: Saved>(checked: &Checked<P>) -> String {
    Vec::from_iter(checked.facts().notes.iter().map(ToString::to_string)).join("\n")
}
