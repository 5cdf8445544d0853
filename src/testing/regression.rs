//! Regression tests over a folder of saved counterexamples.

use std::any::type_name;
use std::io;
use std::path::{Path, PathBuf};

use crate::check::CheckRequest;
use crate::check::fix::{Engines, FixRequest, Judgement, KeptFile, Observers};
use crate::counterexample::findings::finish_again;
use crate::counterexample::finish::Finished;
use crate::counterexample::{Counterexample, Header, parse, parse_for, read, write_whole};
use crate::explain::renderer::{describe_refusal, describe_step};
use crate::observer::Observer;
use crate::protocol::Saved;
use crate::report::{ProofAdvice, Recheck};
use crate::scenario::failure::text::may_describe_panic;
use crate::scenario::verdict::Verdict;
use crate::scenario::{Failure, Scenario};
use crate::shrink::FixStatus;
use crate::system::Replayed;
use crate::system::untyped::{AnyScenario, Codec, TypedCodec};
use crate::testing::CheckOptions;
use crate::testing::failure::{Novelty, save_and_describe};
use crate::testing::progress::{TestObserver, print_uncaptured};
use crate::util::lists::SharedSort;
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
    for saved in load_folder(folder.as_ref(), &systems(scenarios), &TypedCodec::<P>::new()) {
        if let Err(why) = reproduces(&saved) {
            panic!("{why}");
        }
    }
}

#[inline]
fn reproduces(saved: &SavedFile<'_>) -> Result<(), String> {
    let SavedFile { path, name, file, .. } = saved;
    let scenario = &file.restore(saved.declared.clone());
    file.validate(scenario, name).map_err(|error| error.to_string())?;
    let why = match file.replayed(scenario) {
        Replayed::Fails { steps, failure } if file.has_recorded(steps, &failure) => {
            if failure.is_panic()
                && let Some(site) = file.panic_site(scenario)
            {
                eprintln!("{name}: {site}");
            }
            return Ok(());
        }
        Replayed::Fails { steps, failure } => {
            let reason = failure.describe(scenario);
            // A refresh overwrites the file, so it also refuses what only looks like a panic.
            let panics = |it: &Failure| (it.is_panic(), may_describe_panic(&it.text()));
            let is_reworded = steps == file.length()
                && failure.invariant == file.invariant
                && panics(&failure) == panics(&file.failure(scenario));
            if is_reworded && std::env::var_os(REFRESH_ENV_VAR).is_some_and(|value| value == "1") {
                let refreshed = file.with_failure(&failure.recorded(file.markers()));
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
                failure.invariant,
                file.step_number(steps),
                file.steps_taken(),
                file.describe(scenario),
                paragraphs(saved.finish(file.ending_at(steps, &failure), scenario))
            )
        }
        Replayed::RanToEnd if file.breaks_nothing() => return Ok(()),
        Replayed::RanToEnd if file.run.is_some() => format!(
            "the run now reaches `{}`: use `assert_fixed`, or simulate again if its random choices \
             have changed",
            file.invariant
        ),
        Replayed::RanToEnd => format!(
            "`{}` is no longer violated: use `assert_fixed`, or find it again",
            file.invariant
        ),
        Replayed::Diverges(divergence) if file.run.is_some() => {
            format!("the run ends differently: {}", divergence.why)
        }
        Replayed::Diverges(divergence) => format!(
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
    let files = load_folder(folder.as_ref(), &scenarios, &TypedCodec::<P>::new());
    for declared in &scenarios {
        let timer_type = type_name::<P::Timer>();
        let fix = FixRequest {
            declared,
            timer_type,
            effort,
            engines: Engines::Both,
            claims_repair: true,
        };
        if let Err(why) = check_fix(&fix, &files) {
            panic!("{why}");
        }
    }
}

/// Checks the files of one scenario. Prints what was covered, or describes the first that fails.
#[inline]
fn check_fix(fix: &FixRequest<'_>, files: &[SavedFile<'_>]) -> Result<(), String> {
    let files = Vec::from_iter(files.iter().filter(|it| std::ptr::eq(it.declared, fix.declared)));
    let kept = files.iter().map(|it| KeptFile::after_fix(&it.file, it.declared, &it.name));
    let kept = kept.collect::<Result<Vec<_>, _>>().map_err(|error| error.to_string())?;
    let judgements = fix.check(&kept, &mut TestObservers { files: &files, current: None });

    let mut results = Vec::from_iter(files.iter().zip(&kept).zip(judgements));
    if let Some(index) = results.iter().position(|(_, judgement)| !judgement.passes()) {
        let ((saved, kept), judgement) = results.swap_remove(index);
        return Err(describe_objection(saved, kept, judgement));
    }
    for ((SavedFile { name, file, .. }, kept), judgement) in results {
        let is_sample = matches!(judgement.status, Some(FixStatus::FixedAsDrawn { .. }));
        let caveat = if is_sample { "; this is a sample, not a proof" } else { "" };
        eprintln!("{name}: no violation, checked {}{caveat}", judgement.evidence.covered);
        if kept.file.links != file.links {
            eprintln!("note: the links differ from the file's, and may be the only fix");
        }
        judgement.notes.iter().for_each(|note| print_uncaptured(&format!("{name}: {note}\n")));
    }
    Ok(())
}

#[inline]
fn describe_objection(saved: &SavedFile<'_>, kept: &KeptFile, judgement: Judgement) -> String {
    let (KeptFile { file, restored }, declared) = (kept, saved.declared);
    let Judgement { replay, evidence, mut counterexample, advice, mut notes, .. } = judgement;
    let why = match (replay, evidence.verdict().with_node_names(declared)) {
        (Replayed::Fails { steps, failure }, Verdict::Violated { invariant, reason }) => {
            counterexample = saved.finish(file.ending_at(steps, &failure), restored);
            format!("still violates `{invariant}` after step {}: {reason}", file.step_number(steps))
        }
        (_, Verdict::Violated { invariant, reason }) => {
            format!("no longer replays, but another run still violates `{invariant}`: {reason}")
        }
        (_, verdict @ Verdict::Vacuous { .. }) => {
            format!("{verdict}; checked {}", evidence.covered)
        }
        (_, verdict) => verdict.to_string(),
    };

    if counterexample.is_some() && file.nodes > declared.nodes {
        notes.push(format!(
            "the file has {}, and a scenario with {} is no fix; if that cluster is no longer \
             supported, remove the file",
            pluralize(file.nodes, "node"),
            declared.nodes
        ));
    }
    if counterexample.is_some() && file.links != declared.links {
        let note = "the file keeps its own links, because fewer lost or duplicated messages are no \
                    fix; if those faults can no longer happen, remove the file";
        notes.push(note.to_string());
    }

    let mut text = format!("{}: {why}", saved.name);
    text.extend(notes.iter().map(|note| format!("\nnote: {note}")));
    if let Some(ProofAdvice { more_states, bounds }) = advice {
        text += "\nTo accept a sample, call `assert_fixed_with(folder, scenarios, \
                 Recheck::default().accept_sample())` from `splitbrain::testing`.";
        if more_states {
            text += "\nA higher limit (`Recheck::states`) may give a proof.";
        }
        if !bounds.is_empty() {
            text += "\nFor a proof within narrower bounds, pass a copy of the scenario with:\n    ";
            text += &bounds.join("\n    ");
        }
    }
    text + &paragraphs(counterexample)
}

/// Only a check with a budget has a time limit, which starts with it.
struct TestObservers<'a> {
    files: &'a [&'a SavedFile<'a>],
    current: Option<TestObserver>,
}

impl Observers for TestObservers<'_> {
    fn for_file(&mut self, index: usize) -> &mut dyn Observer {
        let observer = self.current.insert(TestObserver::new(&self.files[index].name));
        observer.is_default_check = true;
        observer
    }

    fn for_budget(&mut self, request: &mut CheckRequest) -> &mut dyn Observer {
        self.current.insert(CheckOptions::new().observer(&self.files[0].declared.name, request))
    }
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
    path: PathBuf,
    name: String,
    file: Counterexample,
    declared: &'a AnyScenario,
    /// Whether the file's configuration does not load as it is.
    is_outdated: bool,
}

impl<'a> SavedFile<'a> {
    #[inline]
    fn load(
        path: PathBuf,
        scenarios: &'a [AnyScenario],
        codec: &dyn Codec,
    ) -> Result<SavedFile<'a>, String> {
        let name = path.display().to_string();
        let text = read(&path).map_err(|error| error.to_string())?;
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
        if !file.breaks_nothing() && declared.acceptance_named(&file.invariant).is_none() {
            let property = declared.require_property(&file.invariant);
            property.map_err(|why| format!("{name}: {why}; {}", renamed("invariant")))?;
        }
        Ok(SavedFile { path, name, file, declared, is_outdated })
    }

    /// Returns the counterexample of a replay that still fails.
    #[inline]
    fn finish(&self, failure: Counterexample, scenario: &AnyScenario) -> Option<Finished> {
        finish_again(failure, &self.file, scenario, &mut TestObserver::new(&self.name)).ok()
    }
}

/// Panics at the first file that does not load. A panic in a closure would not have the location
/// of the test.
#[track_caller]
#[inline]
fn load_folder<'a>(
    folder: &Path,
    scenarios: &'a [AnyScenario],
    codec: &dyn Codec,
) -> Vec<SavedFile<'a>> {
    let entries = std::fs::read_dir(folder);
    let paths = match entries.and_then(|all| json_files(all.map(|entry| Ok(entry?.path())))) {
        Ok(paths) => paths,
        Err(error) => panic!("cannot read the folder {}: {error}", folder.display()),
    };
    assert!(!paths.is_empty(), "no counterexamples (*.json) in {}", folder.display());
    match paths.into_iter().map(|path| SavedFile::load(path, scenarios, codec)).collect() {
        Ok(files) => files,
        Err(why) => panic!("{why}"),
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
