//! Brings regression files up to date after an edit of the model.
//!
//! A file is rewritten only if it still fails at its recorded step. Any other trace may show another
//! bug, so it is saved beside the file.

use serde_json::Value as Json;

use crate::check::fix::{FixEffort, FixRequest, FixSettings, KeptFile};
use crate::counterexample::{Counterexample, FileError, read, write_to_first_free, write_whole};
use crate::shrink::fix_status::{bounded_by, contains, walk_near};
use crate::system::Replay;
use crate::system::untyped::AnyScenario;
use crate::testing::CheckOptions;
use crate::testing::environment::Environment;
use crate::testing::files::kept_name;
use crate::testing::progress::print_uncaptured;
use crate::testing::regression::folder::{SavedFile, TestObservers};
use crate::util::input::FileKind;

/// The environment variable that lets `assert_reproduces` rewrite its files.
pub(super) const REFRESH_ENV_VAR: &str = "SPLITBRAIN_REFRESH";

/// Why a file stays as it is.
#[derive(Debug, thiserror::Error)]
pub(super) enum NotRefreshed {
    #[error("no violation was found, checked {0}")]
    NoViolation(String),
    /// Contains the verdict of the check.
    #[error("{0}")]
    Undecided(String),
    #[error("its new failure does not repeat")]
    DoesNotRepeat,
    #[error(transparent)]
    File(#[from] FileError),
}

/// Where a new trace comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// All steps of the old file, adapted to today's messages.
    OldSteps,
    Other,
}

pub(super) fn is_requested() -> bool {
    std::env::var_os(REFRESH_ENV_VAR).is_some_and(|value| value == "1")
}

/// Rewrites a file that reproduces, if its format or its values are now written differently. Its layout alone is
/// no reason to.
#[inline]
pub(super) fn update_values(saved: &SavedFile<'_>, replay: &Replay) -> Result<(), FileError> {
    let SavedFile { path, name, file, declared, .. } = saved;
    // A migrated file then needs no allowance for former wordings.
    let new = match replay {
        Replay::Breaks { violation, .. } if file.has_same_words(violation) => {
            file.without_former_wording()
        }
        _ => file.clone(),
    };
    let new = new.with_continuation(&file.restore((*declared).clone()));
    let has_new_run = new.continuation.is_some() && file.continuation.is_none();

    let (old, new) = (read(path, FileKind::Run)?, new.text()?);
    let values = |text: &str| serde_json::from_str::<Json>(text).ok();
    if values(&old) != values(&new) {
        write_whole(path, &new)?;
        let added = if has_new_run { ", and the run after faults stop" } else { "" };
        print_uncaptured(&format!("{name}: refreshed, with the same steps and reason{added}\n"));
    }
    Ok(())
}

/// Saves today's form of the failure of a file whose `replay` is not as recorded.
#[inline]
pub(super) fn update_failure(
    saved: &SavedFile<'_>,
    scenario: &AnyScenario,
    replay: &Replay,
    timer_type: &'static str,
) -> Result<(), NotRefreshed> {
    let SavedFile { path, name, file, .. } = saved;
    if let Replay::Breaks { violation, .. } = replay
        && is_reworded(file, scenario, replay)
    {
        let new = file.reworded(violation, scenario);
        let site = site_of(&new, &reproducing(&new, saved)?);
        write_whole(path, &new.text()?)?;
        let [was, now] = [file, &new].map(|it| describe(it, scenario, site.as_deref()));
        let replaced = if violation.outdated_run().is_some() {
            ", with another run after faults stop"
        } else {
            ""
        };
        print_uncaptured(&format!("{name}: refreshed{replaced}\n  was: {was}\n  now: {now}\n"));
        return Ok(());
    }

    let (mut new, source) = find_again(saved, scenario, replay, timer_type)?;
    new.take_effort_of(file, scenario);
    let restored = &reproducing(&new, saved)?;
    let numbered = |number| format!("{number}-{}", kept_name(&new));
    let names = [kept_name(&new)].into_iter().chain((2..).map(numbered));
    let beside = write_to_first_free(names.map(|name| path.with_file_name(name)), &new.text()?)?;

    let site = site_of(&new, restored);
    let was = describe(file, scenario, site.as_deref().filter(|_| source == Source::OldSteps));
    let now = describe(&new, restored, site.as_deref());
    let advice = match is_same_bug(file, &new, source, scenario) {
        true => format!("they agree, so remove {name}"),
        false => format!("they may be two bugs; {name} is kept, and fails until you move it"),
    };
    print_uncaptured(&format!(
        "{name}: found again, and saved as {}\n  was: {was}\n  now: {now}\n  {advice}\n",
        beside.display()
    ));
    Ok(())
}

/// Returns whether a replay violates the file's invariant at the recorded step.
pub(super) fn is_reworded(file: &Counterexample, scenario: &AnyScenario, replay: &Replay) -> bool {
    let Replay::Breaks { steps, violation } = replay else { return false };
    *steps == file.length()
        && !file.is_undecided()
        && violation.invariant == file.invariant
        && violation.is_panic() == file.failure(scenario).is_panic()
}

/// Returns the scenario of a new file, if the next run of the test will accept that.
#[inline]
fn reproducing(new: &Counterexample, saved: &SavedFile<'_>) -> Result<AnyScenario, NotRefreshed> {
    let restored = new.restore(saved.declared.clone());
    new.validate(&restored, &saved.name)?;
    match new.replayed(&restored) {
        Replay::Breaks { steps, violation } if new.is_as_recorded(steps, &violation) => {
            Ok(restored)
        }
        _ => Err(NotRefreshed::DoesNotRepeat),
    }
}

/// Looks for a violation of the file's invariant: along its own steps, and then as the check of a fix does.
#[inline]
fn find_again(
    saved: &SavedFile<'_>,
    scenario: &AnyScenario,
    replay: &Replay,
    timer_type: &'static str,
) -> Result<(Counterexample, Source), NotRefreshed> {
    let file @ Counterexample { steps, invariant, .. } = &saved.file;
    let adapted = match replay {
        Replay::Breaks { steps, violation } => Some(file.ending_at(*steps, violation)),
        Replay::WentAnotherWay(_) if file.run.is_none() => {
            let walk = walk_near(&bounded_by(scenario, steps), steps, invariant, 1).ok().flatten();
            walk.map(|(steps, failure)| Counterexample { steps, ..file.with_failure(&failure) })
        }
        Replay::WentAnotherWay(_) | Replay::RanToEnd => None,
    };
    if let Some(found) = adapted.and_then(|failure| saved.finish(failure, scenario)) {
        // A failure at an earlier step may be a new bug, which hides the old one.
        let is_whole = found.file.steps.len() == steps.len();
        return Ok((found.file, if is_whole { Source::OldSteps } else { Source::Other }));
    }

    let settings =
        FixSettings { effort: FixEffort::new(None, None, true), ..FixSettings::default() };
    let fix =
        FixRequest { claims_repair: false, ..FixRequest::new(scenario, timer_type, &settings) };
    let kept = KeptFile { file: file.clone(), restored: scenario.clone() };
    let options = CheckOptions::new();
    let inquiry = fix
        .check(&[kept], &mut TestObservers::new(&saved.name, &options, Environment::UNSET))
        .remove(0);
    match inquiry.judgement.counterexample() {
        Some(found) if found.file.invariant == *invariant => {
            Ok((found.file.clone(), Source::Other))
        }
        _ if inquiry.passes() => Err(NotRefreshed::NoViolation(inquiry.covered)),
        _ => Err(NotRefreshed::Undecided(inquiry.verdict_in(scenario).to_string())),
    }
}

/// Returns whether `new` shows the bug of `old`, and asks as much of a fix.
#[inline]
fn is_same_bug(
    old: &Counterexample,
    new: &Counterexample,
    source: Source,
    scenario: &AnyScenario,
) -> bool {
    let (recorded, found) = (old.failure(scenario), new.failure(scenario));
    let has_same_reason = found.is_panic() == recorded.is_panic()
        && found.coarse_identity(scenario).matches(&recorded.coarse_identity(scenario));
    // A file does not record the line of a panic, so only its own steps can show that.
    let has_same_line = source == Source::OldSteps || !recorded.is_panic();
    let asks_as_much = source == Source::OldSteps
        || contains(scenario, &old.steps)
            && recorded.cuts() == found.cuts()
            && old.needs() == new.needs();
    has_same_reason && has_same_line && asks_as_much
}

/// Returns the line at which the replay of a file panics.
#[inline]
fn site_of(file: &Counterexample, scenario: &AnyScenario) -> Option<String> {
    Some(file.replayed(scenario).violation()?.site()?.to_string())
}

fn describe(file: &Counterexample, scenario: &AnyScenario, site: Option<&str>) -> String {
    let line = match site {
        Some(site) => format!(" (at {site})"),
        None if file.failure(scenario).is_panic() => " (at an unknown line)".to_string(),
        None => String::new(),
    };
    format!("after step {}: {}{line}", file.steps_taken(), file.describe(scenario))
}
