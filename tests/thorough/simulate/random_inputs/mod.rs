//! Inputs from a proptest strategy. `values` has bugs that need particular values, and `features` combines
//! a strategy with the other features of a scenario.

mod features;
mod values;

use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::{Act, Saved};

fn brief() -> CheckOptions {
    CheckOptions::new().budget(0.01)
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
