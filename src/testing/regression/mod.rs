//! Regression tests over a folder of saved counterexamples.
//!
//! `folder` loads the files and lists those that fail. `reproduces` and `fixed` judge them, and
//! `refresh` brings them up to date.

mod fixed;
mod folder;
mod refresh;
mod reproduces;

use std::any::type_name;
use std::path::Path;

use crate::protocol::Saved;
use crate::scenario::Scenario;
use crate::system::untyped::{AnyScenario, TypedCodec};
use crate::testing::CheckOptions;

use folder::Folder;

/// Asserts that every counterexample in `folder` still violates its invariant as recorded. Each
/// file is replayed in the scenario of the same name, with the protocol configuration that was
/// saved in it.
///
/// The file serves as a golden file for its reason, because nothing else distinguishes two failures
/// of one invariant at one step.
///
/// # Refreshing the files
/// After you edit the model, run the test once with `SPLITBRAIN_REFRESH=1`.
///
/// - A file that still fails at its recorded step is rewritten, with today's reason, values and run
///   after faults stop.
/// - For any other file, the violation is looked for again in the file's configuration. The new trace
///   is saved beside it, because it may show another bug. The test prints both reasons, and passes.
///   Remove the old file if it says that they agree.
///
/// # Panics
/// If a file does not reproduce, is invalid, or belongs to none of the scenarios, if the folder
/// has no `*.json` files, or if two scenarios have the same name. The message lists all such files.
#[track_caller]
pub fn assert_reproduces<P: Saved>(folder: impl AsRef<Path>, scenarios: &[Scenario<P>]) {
    let scenarios = systems(scenarios);
    let folder = Folder::load(folder.as_ref(), &scenarios, &TypedCodec::<P>::new());
    folder.assert_no(reproduces::objections(&folder.files, type_name::<P::Timer>()));
}

/// Asserts that the violation of every counterexample in a folder is fixed. Each file is checked in
/// the scenario of its name, with that scenario's own protocol configuration and links, and
/// with the nodes that it has gained. Both of these must hold, whatever has found the file:
///
/// 1. **Its recorded run no longer violates the property under today's handlers.** That the scenario
///    now excludes the run is no fix. If only an input guard or a timing assumption keeps it from
///    failing, the result is inconclusive.
/// 2. **The [default check](Scenario::check) holds for that property**, with the nodes, inputs, faults
///    and prefix that the file needs. Its effort is the default or that which has found the file,
///    whichever is greater.
///
/// Files that need the same check share it. If the scenario is too large for a proof, or the file is
/// a stalled run, accept a sample with [`assert_fixed_with`].
///
/// # Panics
/// When a violation is still there or was not ruled out, when a file is invalid or belongs to none
/// of the scenarios, when the folder has no `*.json` files, or when two scenarios have the same name.
/// Subfolders are not read. The message lists all such files.
#[track_caller]
pub fn assert_fixed<P: Saved>(folder: impl AsRef<Path>, scenarios: &[Scenario<P>]) {
    assert_fixed_with(folder, scenarios, CheckOptions::new());
}

/// Like [`assert_fixed`], with the [`CheckOptions`] of the check.
/// A budget or a number of runs among them replaces the effort that has found the files. Warnings are neither
/// reported nor denied: keep the scenario's own check for those, and for its other properties.
///
/// ```no_run
/// # use splitbrain::{Saved, Scenario};
/// use splitbrain::testing::{CheckOptions, assert_fixed_with};
///
/// fn stays_fixed<P: Saved>(draft: Scenario<P>) {
///     let options = CheckOptions::new().known_violation("no-panic", "overflow").accept_sample();
///     assert_fixed_with("counterexamples", &[draft], options);
/// }
/// ```
///
/// # Panics
/// As [`assert_fixed`].
#[track_caller]
pub fn assert_fixed_with<P: Saved>(
    folder: impl AsRef<Path>,
    scenarios: &[Scenario<P>],
    options: impl Into<CheckOptions>,
) {
    let scenarios = systems(scenarios);
    let folder = Folder::load(folder.as_ref(), &scenarios, &TypedCodec::<P>::new());
    match fixed::objections(&folder.files, &scenarios, type_name::<P::Timer>(), &options.into()) {
        Ok(objections) => folder.assert_no(objections),
        Err(why) => panic!("{why}"),
    }
}

fn systems<P: Saved>(scenarios: &[Scenario<P>]) -> Vec<AnyScenario> {
    scenarios.iter().map(|scenario| scenario.erased_saved().into_owned()).collect()
}
