//! Regression tests over a folder of saved counterexamples.
//!
//! `folder` loads the files and lists those that fail. `reproduces` and `fixed` judge them, and
//! `refresh` rewrites them.

mod fixed;
mod folder;
mod refresh;
mod reproduces;

use std::any::type_name;
use std::path::Path;

use crate::protocol::Saved;
use crate::report::Recheck;
use crate::scenario::Scenario;
use crate::system::untyped::{AnyScenario, TypedCodec};

use folder::Folder;

/// Asserts that every counterexample in `folder` still violates its invariant as recorded. Each
/// file is replayed in the scenario of the same name, with the protocol configuration that was
/// saved in it.
///
/// The file serves as a golden file for its reason, because nothing else distinguishes two failures
/// of one invariant at one step.
///
/// # Refreshing the files
/// After you edit the model, run the test once with `SPLITBRAIN_REFRESH=1`. That rewrites a file if:
///
/// - it fails at the recorded step, and only its reason has changed;
/// - its trace is outdated, and the same kind of failure is found again in its configuration;
/// - it reproduces, but its values are now written differently, as after a rename with a serde alias.
///
/// Two failures are of one kind if they violate the same invariant, and their reasons differ only in
/// values. So reword a reason and change the protocol in separate refreshes.
///
/// # Panics
/// If a file does not reproduce, is invalid, or belongs to none of the scenarios, or if the folder
/// has no `*.json` files. The message lists all such files.
#[track_caller]
pub fn assert_reproduces<P: Saved>(folder: impl AsRef<Path>, scenarios: &[Scenario<P>]) {
    let scenarios = systems(scenarios);
    let folder = Folder::load(folder.as_ref(), &scenarios, &TypedCodec::<P>::new());
    folder.assert_no(reproduces::objections(&folder.files, type_name::<P::Timer>()));
}

/// Asserts that the violation of every counterexample in a folder is gone. Each file is checked in
/// the first scenario of its name, with that scenario's own protocol configuration and links, and
/// with the nodes that it has gained. Fewer nodes, faults or requests than the file needs are no fix.
///
/// A replay that violates nothing proves little: any refactoring can derail a trace. So the
/// violation is looked for again, as [`Recheck`] describes. The assertion passes only if exhaustive
/// searches rule it out, and for a file from [`Scenario::check`], if that check passes too. If the
/// scenario is too large for a proof, or the file is a stalled run,
/// accept a sample with [`assert_fixed_with`].
///
/// # Panics
/// When a violation is still there or was not ruled out, when a file is invalid or belongs to none
/// of the scenarios, or when the folder has no `*.json` files. Subfolders are not read. The
/// message lists all such files.
#[track_caller]
pub fn assert_fixed<P: Saved>(folder: impl AsRef<Path>, scenarios: &[Scenario<P>]) {
    assert_fixed_with(folder, scenarios, Recheck::default());
}

/// Like [`assert_fixed`], with a chosen effort. `Recheck::default().accept_sample()` lets it pass
/// when no sampled run has the violation, and the [default check](Scenario::check) lacks only a proof.
///
/// # Panics
/// As [`assert_fixed`].
#[track_caller]
pub fn assert_fixed_with<P: Saved>(
    folder: impl AsRef<Path>,
    scenarios: &[Scenario<P>],
    effort: Recheck,
) {
    let scenarios = systems(scenarios);
    let folder = Folder::load(folder.as_ref(), &scenarios, &TypedCodec::<P>::new());
    folder.assert_no(fixed::objections(&folder.files, &scenarios, type_name::<P::Timer>(), effort));
}

fn systems<P: Saved>(scenarios: &[Scenario<P>]) -> Vec<AnyScenario> {
    scenarios.iter().map(|scenario| scenario.erased_saved().into_owned()).collect()
}
