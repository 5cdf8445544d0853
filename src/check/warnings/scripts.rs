//! The runs that send the scripts of a scenario whose simulation generates other requests.
//!
//! No run has both, because a script and a generator may give their requests the same ids.

use crate::check::warnings::outside::{given, variant};
use crate::check::warnings::short::{Outcome, Runner, Share};

const SAMPLE_SCRIPTS: Share = Share { after_proof: 0.03, after_sample: 0.02 };

/// Makes those runs. They are runs of the scenario itself, so a failure is a violation, and no option
/// for warnings turns them off.
pub(super) fn send(runner: &mut Runner<'_>) {
    let scenario = &runner.pass.scenario;
    if !runner.request.simulates || !scenario.has_ungenerated_scripts() {
        return;
    }

    let scripted = variant(scenario).with_only_scripts();
    let context = "The check has passed, and this is in a run that sends the scripts.".to_string();
    let outcome = runner.run("the short check of the scripts", context, |check| {
        check.sample_outcome(given(&scripted), SAMPLE_SCRIPTS)
    });
    match outcome {
        Some(Outcome::Fails(found)) => runner.violate(*found),
        Some(Outcome::Undecided) => {
            runner.undecided("the runs that send the scripts are inconclusive".to_string());
        }
        Some(Outcome::Passes(_) | Outcome::Unknown) => runner.tried("the scripts".to_string()),
        None => {}
    }
}
