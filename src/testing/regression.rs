//! Regression tests over a folder of saved counterexamples.

use std::any::type_name;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use crate::check::after_fix::{AfterFix, check_after_fix};
use crate::counterexample::confirm::leaves_a_node_down;
use crate::counterexample::finish::Finished;
use crate::counterexample::{Counterexample, Header, parse, parse_for, read, write_whole};
use crate::explain::renderer::{describe_refusal, describe_step};
use crate::protocol::Saved;
use crate::report::recheck::{Recheck, Witness, is_beyond_search, recheck};
use crate::scenario::failure::FailureFacts;
use crate::scenario::reason_format::is_panic;
use crate::scenario::verdict::Verdict;
use crate::scenario::{Scenario, Violation};
use crate::shrink::FixStatus;
use crate::system::Replay;
use crate::system::untyped::{AnyScenario, Codec, TypedCodec};
use crate::testing::CheckOptions;
use crate::testing::failure::{Novelty, save_and_describe};
use crate::testing::progress::{TestObserver, print_uncaptured};
use crate::util::lists::{SharedSort, distinct};
use crate::util::words::pluralize;

/// The environment variable that lets [`assert_reproduces`] record new reasons.
const REFRESH_ENV_VAR: &str = "SPLITBRAIN_REFRESH";

/// Asserts that every counterexample in `folder` still violates its invariant as recorded. Each
/// file is replayed in the scenario of the same name, with the protocol configuration that was
/// saved in it.
///
/// The file serves as a golden file for its reason, because nothing else distinguishes two failures
/// of one invariant at one step. After you reword a reason, run the test once with
/// `SPLITBRAIN_REFRESH=1`. That rewrites the files that still fail at the recorded step.
///
/// # Panics
/// If a file does not reproduce, is invalid, or belongs to none of the scenarios, or if the folder
/// has no `*.json` files.
#[track_caller]
pub fn assert_reproduces<P: Saved>(folder: impl AsRef<Path>, scenarios: &[Scenario<P>]) {
    for_each_file(folder.as_ref(), &systems(scenarios), &TypedCodec::<P>::new(), &mut reproduces);
}

#[inline]
fn reproduces(saved: &SavedFile<'_>) -> Result<(), String> {
    let SavedFile { path, name, file, .. } = saved;
    let scenario = &saved.restore(file)?;
    let why = match file.replay(scenario) {
        Replay::Breaks { steps, violation } if file.is_as_recorded(steps, &violation) => {
            if let Some(site) = file.panic_site(scenario, &violation.reason) {
                eprintln!("{name}: {site}");
            }
            return Ok(());
        }
        Replay::Breaks { steps, violation } => {
            let reason = scenario.with_node_names(&violation.reason);
            let is_reworded = steps == file.length()
                && violation.invariant == file.invariant
                && is_panic(&violation.reason) == is_panic(&file.reason);
            if is_reworded && std::env::var_os(REFRESH_ENV_VAR).is_some_and(|value| value == "1") {
                let facts = FailureFacts::of(scenario, &violation).recorded_like(&saved.facts());
                let refreshed =
                    Counterexample { reason: facts.to_violation().reason, ..file.clone() };
                let written = refreshed.text_in(scenario).and_then(|text| write_whole(path, &text));
                eprintln!("{name}: the reason is now: {reason}");
                return written.map_err(|error| error.to_string());
            }
            let advice = if is_reworded {
                format!(
                    "\nIf you have only reworded the reason, run the test once with {REFRESH_ENV_VAR}=1."
                )
            } else {
                String::new()
            };
            format!(
                "violates `{}` after step {}: {reason}\nrecorded: after step {}: {}{advice}{}",
                violation.invariant,
                file.step_number(steps),
                file.steps_taken(),
                scenario.with_node_names(&file.reason),
                saved.show(Witness::replayed(file, scenario, steps, &violation))
            )
        }
        Replay::RanToEnd if file.breaks_nothing() => return Ok(()),
        Replay::RanToEnd if file.run.is_some() => format!(
            "the run now reaches `{}`: use `assert_fixed`, or simulate again if its random choices \
             have changed",
            file.invariant
        ),
        Replay::RanToEnd => format!(
            "`{}` is no longer violated: use `assert_fixed`, or find it again",
            file.invariant
        ),
        Replay::WentAnotherWay(divergence) if file.run.is_some() => {
            format!("the run ends differently: {}", divergence.why)
        }
        Replay::WentAnotherWay(divergence) => format!(
            "step {} ({}) cannot happen any more: {}\nIf the bug is fixed, use `assert_fixed`. \
             Otherwise find it again, and replace the file.",
            file.step_number(divergence.at + 1),
            describe_step(scenario, &divergence.step, false),
            describe_refusal(scenario, &divergence.step, &divergence.why)
        ),
    };
    let note =
        "\nnote: the file's configuration is outdated, and the scenario has supplied parts of it";
    Err(format!("{name}: {why}{}", if saved.is_outdated { note } else { "" }))
}

/// Asserts that the violation of every counterexample in a folder is gone. Each file is checked in
/// the first scenario of its name, with that scenario's own protocol configuration and links, and
/// with the nodes that it has gained. Fewer nodes, faults or requests than the file needs are no fix.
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
/// when the violation recurs neither in sampled runs nor in the [default check](Scenario::check).
///
/// # Panics
/// As [`assert_fixed`].
#[track_caller]
pub fn assert_fixed_with<P: Saved>(
    folder: impl AsRef<Path>,
    scenarios: &[Scenario<P>],
    effort: Recheck,
) {
    let (folder, scenarios) = (folder.as_ref(), systems(scenarios));
    // By scenario: the files that only a sample says are fixed.
    let mut sampled: BTreeMap<String, Vec<Counterexample>> = BTreeMap::new();
    for_each_file(folder, &scenarios, &TypedCodec::<P>::new(), &mut |saved| {
        if let Some(FixStatus::FixedAsDrawn { .. }) = check_file(saved, &effort)? {
            sampled.entry(saved.file.scenario.clone()).or_default().push(saved.file.clone());
        }
        Ok(())
    });

    for scenario in &scenarios {
        if let Some(files) = sampled.remove(&scenario.name)
            && let Err(why) = check_scenario(scenario, type_name::<P::Timer>(), &files, &effort)
        {
            panic!("{}: {why}", folder.display());
        }
    }
}

/// Runs the default check for the invariants of `files`, and describes why it fails.
#[inline]
fn check_scenario(
    scenario: &AnyScenario,
    timer_type: &'static str,
    files: &[Counterexample],
    effort: &Recheck,
) -> Result<(), String> {
    let (name, budget) = (&scenario.name, effort.budget(scenario));
    let options = CheckOptions::new().budget(budget).seed(1);
    let (request, mut observer) = options.prepare(name).map_err(|error| error.to_string())?;
    let checked = check_after_fix(scenario, timer_type, files, &request, &mut observer);
    match checked.map_err(|error| format!("the default check of `{name}` cannot run: {error}"))? {
        AfterFix::Violated { violation, counterexample } => {
            return Err(format!(
                "the saved traces no longer fail, but in the default check, `{name}` still \
                 violates `{}`: {}{}",
                violation.invariant,
                scenario.with_node_names(&violation.reason),
                paragraphs(counterexample)
            ));
        }
        AfterFix::Stopped(reason) => {
            // A smaller budget would merely hide a step that is not modelled.
            let advice = if observer.limits.reached().is_some() {
                "\nTo give it a smaller budget, lower `Recheck::states` or `Recheck::runs`."
            } else {
                ""
            };
            return Err(format!(
                "inconclusive: the default check of `{name}` did not finish: {reason}{advice}"
            ));
        }
        AfterFix::NoViolation => {
            let checked = distinct(files.iter().map(|file| &*file.invariant)).join("` or `");
            eprintln!("{name}: no violation of `{checked}` in the default check (budget {budget})");
            if let Some((_, reason)) = observer.limits.reached_with_reason() {
                print_uncaptured(&format!("{name}: a part of the budget was not used: {reason}\n"));
            }
        }
    }
    Ok(())
}

/// Returns how the violation of a file was shown to be fixed, or `None` if it records none.
#[inline]
fn check_file(saved: &SavedFile<'_>, effort: &Recheck) -> Result<Option<FixStatus>, String> {
    let SavedFile { name, declared, .. } = saved;
    let file = &saved.file.moved_to(declared);
    let (protocol, bug) = (declared.protocol.clone(), declared.bug.clone());
    let fixed = &Scenario { protocol, bug, ..saved.restore(file)? };
    let replay = file.replay(fixed);
    let mut witness = None;
    let why = if let Replay::Breaks { steps, violation } = &replay {
        witness = Some(Witness::replayed(file, fixed, *steps, violation));
        let Violation { invariant, reason } = violation;
        let (step, reason) = (file.step_number(*steps), fixed.with_node_names(reason));
        format!("still violates `{invariant}` after step {step}: {reason}")
    } else {
        let observer = &mut TestObserver::new(name);
        let (status, evidence) =
            recheck(file, &replay, fixed, declared, effort, observer, &mut witness);
        let is_sample = matches!(status, Some(FixStatus::FixedAsDrawn { .. }));
        let may_have_restarted = declared.faults.crashes == 0
            && !declared.simulated_faults().crashes
            && fixed.faults.restarts == 0
            && leaves_a_node_down(fixed, &file.invariant, &file.steps);
        match evidence.verdict() {
            Verdict::Holds { .. } if may_have_restarted => {
                "the file ends with a node down, and does not say whether it restarts: keep the \
                 scenario's crashes and restarts, or remove the file"
                    .to_string()
            }
            Verdict::Holds { .. } => {
                let caveat = if is_sample { "; this is a sample, not a proof" } else { "" };
                eprintln!("{name}: no violation, checked {}{caveat}", evidence.covered);
                if file.links != saved.file.links {
                    eprintln!("note: the links differ from the file's, and may be the only fix");
                }
                return Ok(status);
            }
            Verdict::Violated { reason, .. } => {
                format!("no longer replays, but {}: {reason}", evidence.covered)
            }
            verdict @ Verdict::Inconclusive { .. } if is_sample => {
                let search = match file.run {
                    Some(_) => "",
                    None if is_beyond_search(file, fixed) => "",
                    None => {
                        " To get a proof, allow more with `Recheck::states`, or pass a smaller scenario."
                    }
                };
                format!(
                    "{verdict}\nTo accept a sample, call `assert_fixed_with(folder, scenarios, \
                     Recheck::default().accept_sample())` from `splitbrain::testing`.{search}"
                )
            }
            verdict => verdict.to_string(),
        }
    };
    let mut text = format!("{name}: {why}");
    if witness.is_some() && file.nodes > declared.nodes {
        text += &format!(
            "\nnote: the file has {}, and a scenario with {} is no fix; if that cluster is no longer \
             supported, remove the file",
            pluralize(file.nodes, "node"),
            declared.nodes
        );
    }
    if witness.is_some() && file.links != declared.links {
        text += "\nnote: the file keeps its own links, because fewer lost or duplicated messages are \
                 no fix; if those faults can no longer happen, remove the file";
    }
    Err(text + &witness.map(|witness| saved.show(witness)).unwrap_or_default())
}

/// Returns the trace of a failure as further paragraphs, and saves its files.
#[inline]
fn paragraphs(failure: Option<Finished>) -> String {
    let shown = failure.map(|it| save_and_describe(&it.scenario, &it.file, Novelty::Regression));
    shown.map(|text| format!("\n\n{}", text.trim_end())).unwrap_or_default()
}

fn systems<P: Saved>(scenarios: &[Scenario<P>]) -> Vec<AnyScenario> {
    scenarios.iter().map(|scenario| scenario.erased_saved().into_owned()).collect()
}

/// A regression file with its scenario.
struct SavedFile<'a> {
    path: &'a Path,
    name: String,
    file: Counterexample,
    declared: &'a AnyScenario,
    /// Whether the file's configuration does not load as it is.
    is_outdated: bool,
}

impl<'a> SavedFile<'a> {
    #[inline]
    fn load(
        path: &'a Path,
        scenarios: &'a [AnyScenario],
        codec: &dyn Codec,
    ) -> Result<SavedFile<'a>, String> {
        let name = path.display().to_string();
        let text = read(path).map_err(|error| error.to_string())?;
        let wanted = Header::parse(&text, &name).map_err(|error| error.to_string())?.scenario;
        let renamed = |field| format!("if it was renamed, edit the field `{field}` of the file");
        let declared =
            scenarios.iter().find(|scenario| scenario.name == wanted).ok_or_else(|| {
                let names: Vec<&str> = scenarios.iter().map(|one| one.name.as_str()).collect();
                let names = names.join(", ");
                format!(
                    "{name}: no scenario `{wanted}` among: {names}; pass it too, or move the file to \
                     another folder; {}",
                    renamed("scenario")
                )
            })?;
        let is_outdated = parse(&text, &name, codec).is_err();
        let file = parse_for(&text, &name, codec, Some(&declared.protocol));
        let file = file.map_err(|error| error.to_string())?;
        if !file.breaks_nothing() {
            let property = declared.require_property(&file.invariant);
            property.map_err(|why| format!("{name}: {why}; {}", renamed("invariant")))?;
        }
        Ok(SavedFile { path, name, file, declared, is_outdated })
    }

    fn facts(&self) -> FailureFacts {
        self.file.facts(self.declared)
    }

    /// Returns the [`paragraphs`] of a run that still fails.
    #[inline]
    fn show(&self, witness: Witness) -> String {
        paragraphs(witness.finish(self.facts().simulation(), &mut TestObserver::new(&self.name)))
    }

    /// Returns the scenario with the configuration, nodes and links of `file`.
    #[inline]
    fn restore(&self, file: &Counterexample) -> Result<AnyScenario, String> {
        let scenario = file.restore(self.declared.clone());
        file.validate(&scenario, &self.name).map_err(|error| error.to_string())?;
        Ok(scenario)
    }
}

/// Panics at the first file that fails `check`. A panic in a closure would not have the location
/// of the test.
#[track_caller]
#[inline]
fn for_each_file(
    folder: &Path,
    scenarios: &[AnyScenario],
    codec: &dyn Codec,
    check: &mut dyn FnMut(&SavedFile<'_>) -> Result<(), String>,
) {
    let entries = std::fs::read_dir(folder);
    let paths = match entries.and_then(|all| json_files(all.map(|entry| Ok(entry?.path())))) {
        Ok(paths) => paths,
        Err(error) => panic!("cannot read the folder {}: {error}", folder.display()),
    };
    assert!(!paths.is_empty(), "no counterexamples (*.json) in {}", folder.display());
    for path in paths {
        if let Err(why) = SavedFile::load(&path, scenarios, codec).and_then(|saved| check(&saved)) {
            panic!("{why}");
        }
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
