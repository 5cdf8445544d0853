//! Regression tests over a folder of saved counterexamples.

use std::io;
use std::path::{Path, PathBuf};

use crate::counterexample::{Counterexample, parse, read};
use crate::explain::renderer::{describe_refusal, describe_step};
use crate::lists::SharedSort;
use crate::protocol::Saved;
use crate::report::recheck::{Recheck, recheck};
use crate::scenario::{Scenario, Violation};
use crate::shrink::FixStatus;
use crate::system::Replay;
use crate::system::untyped::{AnyScenario, Codec, TypedCodec};
use crate::testing::progress::TestObserver;
use crate::verdict::Verdict;

/// Asserts that every counterexample in `folder` still violates its invariant as recorded. Each
/// file is replayed in the scenario of the same name, with the protocol configuration that was
/// saved in it.
///
/// The file serves as a golden file for its reason, because nothing else distinguishes two failures
/// of one invariant at one step.
///
/// # Panics
/// If a file does not reproduce, is invalid, or belongs to none of the scenarios, or if the folder
/// has no `*.json` files.
#[track_caller]
pub fn assert_reproduces<P: Saved>(folder: impl AsRef<Path>, scenarios: &[Scenario<P>]) {
    check_reproduces(folder.as_ref(), &systems(scenarios), &TypedCodec::<P>::new());
}

#[track_caller]
#[inline]
fn check_reproduces(folder: &Path, scenarios: &[AnyScenario], codec: &dyn Codec) {
    for_each_file(
        folder,
        scenarios,
        codec,
        &|file_name, file, scenario| match file.replay(scenario) {
            Replay::Breaks { steps, violation } if file.is_as_recorded(steps, &violation) => {}
            Replay::Breaks { steps, violation } => panic!(
                "{file_name}: violates `{}` after step {}: {}\nrecorded: after step {}: {}",
                violation.invariant,
                file.step_number(steps),
                scenario.with_node_names(&violation.reason),
                file.steps_taken(),
                scenario.with_node_names(&file.reason)
            ),
            Replay::RanToEnd if file.breaks_nothing() => {}
            Replay::RanToEnd if file.run.is_some() => panic!(
                "{file_name}: the run now reaches `{}`: use `assert_fixed`, or simulate again if its \
                 random choices have changed",
                file.invariant
            ),
            Replay::RanToEnd => panic!(
                "{file_name}: `{}` is no longer violated: use `assert_fixed`, or find it again",
                file.invariant
            ),
            Replay::WentAnotherWay(divergence) if file.run.is_some() => {
                panic!("{file_name}: the run ends differently: {}", divergence.why)
            }
            Replay::WentAnotherWay(divergence) => panic!(
                "{file_name}: step {} ({}) cannot happen any more: {}",
                file.step_number(divergence.at + 1),
                describe_step(scenario, &divergence.step, false),
                describe_refusal(scenario, &divergence.step, &divergence.why)
            ),
        },
    );
}

/// Asserts that the violation of every counterexample in a folder is gone. Each file is checked in
/// the first scenario of its name, with that scenario's own protocol configuration.
///
/// A replay that violates nothing proves little: any refactoring can derail a trace. So the
/// violation is looked for again, as [`Recheck`] describes. The assertion passes only if exhaustive
/// searches rule it out. If the scenario is too large for that, or the file is a stalled run,
/// accept a sample with [`assert_fixed_with`].
///
/// # Panics
/// When a violation is still there or was not ruled out, when a file is invalid or belongs to none
/// of the scenarios, or when the folder has no `*.json` files. Subfolders are not read.
#[track_caller]
pub fn assert_fixed<P: Saved>(folder: impl AsRef<Path>, scenarios: &[Scenario<P>]) {
    assert_fixed_with(folder, scenarios, Recheck::default());
}

/// Like [`assert_fixed`], with a chosen effort. `Recheck::default().accept_sample()` lets it pass
/// when the violation does not recur in simulated runs.
///
/// # Panics
/// As [`assert_fixed`].
#[track_caller]
pub fn assert_fixed_with<P: Saved>(
    folder: impl AsRef<Path>,
    scenarios: &[Scenario<P>],
    effort: Recheck,
) {
    check_fixed(folder.as_ref(), &systems(scenarios), &TypedCodec::<P>::new(), &effort);
}

#[track_caller]
#[inline]
fn check_fixed(folder: &Path, scenarios: &[AnyScenario], codec: &dyn Codec, effort: &Recheck) {
    for_each_file(folder, scenarios, codec, &|file_name, file, restored| {
        let declared = scenarios.iter().find(|own| own.name == restored.name).unwrap_or(restored);
        // The file's cluster and links, and the protocol as it is now.
        let fixed = &Scenario { protocol: declared.protocol.clone(), ..restored.clone() };
        let replay = file.replay(fixed);
        if let Replay::Breaks { steps, violation } = replay {
            let Violation { invariant, reason } = violation;
            let step = file.step_number(steps);
            let reason = fixed.with_node_names(&reason);
            panic!("{file_name}: still violates `{invariant}` after step {step}: {reason}");
        }
        let observer = &mut TestObserver::new(file_name);
        let (status, evidence) = recheck(file, &replay, fixed, declared, effort, observer);
        match (evidence.verdict(), status) {
            (Verdict::Holds { .. }, status) => {
                let is_sample = matches!(status, Some(FixStatus::FixedAsDrawn { .. }));
                let caveat = if is_sample { "; this is a sample, not a proof" } else { "" };
                eprintln!("{file_name}: no violation, checked {}{caveat}", evidence.covered);
            }
            (Verdict::Violated { reason, .. }, _) => {
                panic!("{file_name}: no longer replays, but {}: {reason}", evidence.covered)
            }
            (verdict @ Verdict::Inconclusive { .. }, Some(FixStatus::FixedAsDrawn { .. })) => {
                let search = match file.run {
                    Some(_) => "",
                    None => {
                        " To get a proof, allow more with `Recheck::states`, or pass a smaller scenario."
                    }
                };
                panic!(
                    "{file_name}: {verdict}\nTo accept a sample, call `assert_fixed_with(folder, \
                     scenarios, Recheck::default().accept_sample())` from `splitbrain::testing`.{search}"
                )
            }
            (verdict, _) => panic!("{file_name}: {verdict}"),
        }
    });
}

fn systems<P: Saved>(scenarios: &[Scenario<P>]) -> Vec<AnyScenario> {
    scenarios.iter().map(|scenario| scenario.erased_saved().into_owned()).collect()
}

#[track_caller]
#[inline]
fn for_each_file(
    folder: &Path,
    scenarios: &[AnyScenario],
    codec: &dyn Codec,
    check: &dyn Fn(&str, &Counterexample, &AnyScenario),
) {
    let paths = std::fs::read_dir(folder)
        .and_then(|entries| json_files(entries.map(|entry| Ok(entry?.path()))))
        .unwrap_or_else(|error| panic!("cannot read the folder {}: {error}", folder.display()));
    assert!(!paths.is_empty(), "no counterexamples (*.json) in {}", folder.display());
    for path in paths {
        let file_name = path.display().to_string();
        let file = read(&path)
            .and_then(|text| parse(&text, &file_name, codec))
            .unwrap_or_else(|error| panic!("{error}"));
        let scenario = scenarios.iter().find(|scenario| scenario.name == file.scenario);
        let scenario = scenario.unwrap_or_else(|| {
            let names: Vec<&str> = scenarios.iter().map(|one| one.name.as_str()).collect();
            panic!("{file_name}: no scenario `{}` among: {}", file.scenario, names.join(", "))
        });
        if !file.breaks_nothing() {
            scenario
                .require_property(&file.invariant)
                .unwrap_or_else(|why| panic!("{file_name}: {why}"));
        }
        let scenario = file.restore(scenario.clone());
        file.validate(&scenario, &file_name).unwrap_or_else(|error| panic!("{error}"));
        check(&file_name, &file, &scenario);
    }
}

/// Returns the `*.json` files among the entries of a folder, sorted.
fn json_files(entries: impl Iterator<Item = io::Result<PathBuf>>) -> io::Result<Vec<PathBuf>> {
    let mut paths = entries.collect::<io::Result<Vec<PathBuf>>>()?;
    paths.retain(|path| {
        path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("json"))
    });
    paths.shared_sort();
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unreadable_entry_is_an_error_and_not_skipped() {
        let readable = || ["b.JSON", "a.json", "a.svg"].into_iter().map(|name| Ok(name.into()));
        assert_eq!(
            json_files(readable()).expect("readable"),
            ["a.json", "b.JSON"].map(PathBuf::from)
        );
        let damaged = readable().chain([Err(io::Error::other("bad block"))]);
        assert_eq!(json_files(damaged).expect_err("unreadable").to_string(), "bad block");
    }
}
