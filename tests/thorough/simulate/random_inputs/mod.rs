//! Inputs from a proptest strategy. `values` has bugs that need particular values, and `features` combines
//! a strategy with the other features of a scenario. `limits` has the results that must not claim too much.

mod features;
mod limits;
mod values;

use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::{Act, Saved};
use tempfile::TempDir;

fn brief() -> CheckOptions {
    CheckOptions::new().budget(0.01)
}

fn saved<P: Saved>(checked: &Checked<P>, invariant: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    checked.assert_violates(invariant).save(&folder.path().join("bug.json")).unwrap();
    folder
}

/// Returns the inputs of a failure's trace.
#[track_caller]
fn inputs<P: Saved>(checked: &Checked<P>) -> Vec<P::Input> {
    let (_, file) =
        checked.counterexample.as_ref().unwrap_or_else(|| panic!("{}", checked.verdict));
    let input = |act: &Act<P>| match act {
        Act::Input { input, .. } => Some(input.clone()),
        _ => None,
    };
    file.steps.iter().filter_map(|step| input(&step.act)).collect()
}
