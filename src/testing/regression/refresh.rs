//! Rewrites regression files after an edit of the model.

use serde_json::Value as Json;

use crate::check::fix::{Engines, FixRequest, KeptFile};
use crate::counterexample::{Counterexample, read, write_whole};
use crate::report::Recheck;
use crate::system::Replay;
use crate::system::untyped::AnyScenario;
use crate::testing::progress::print_uncaptured;
use crate::testing::regression::folder::{SavedFile, TestObservers};

/// The environment variable that lets `assert_reproduces` rewrite its files.
pub(super) const REFRESH_ENV_VAR: &str = "SPLITBRAIN_REFRESH";

pub(super) fn is_requested() -> bool {
    std::env::var_os(REFRESH_ENV_VAR).is_some_and(|value| value == "1")
}

/// Rewrites a file that reproduces, if its format or its values are now written differently. Its layout alone is
/// no reason to.
#[inline]
pub(super) fn update_values(saved: &SavedFile<'_>, replay: &Replay) -> Result<(), String> {
    let SavedFile { path, name, file, .. } = saved;
    let old = read(path).map_err(|error| error.to_string())?;
    // A migrated file then needs no allowance for former wordings.
    let new = match replay {
        Replay::Breaks { violation, .. } if file.has_same_words(violation) => {
            file.without_former_wording()
        }
        _ => file.clone(),
    };
    let new = new.text().map_err(|error| format!("{name}: {error}"))?;

    let values = |text: &str| serde_json::from_str::<Json>(text).ok();
    if values(&old) != values(&new) {
        write_whole(path, &new).map_err(|error| error.to_string())?;
        print_uncaptured(&format!("{name}: refreshed, with the same steps and reason\n"));
    }
    Ok(())
}

/// Replaces a file whose `replay` is not as recorded with a new occurrence of its failure.
///
/// # Errors
/// Why the file stays as it is.
#[inline]
pub(super) fn update_failure(
    saved: &SavedFile<'_>,
    scenario: &AnyScenario,
    replay: &Replay,
    timer_type: &'static str,
) -> Result<(), String> {
    let SavedFile { path, name, file, .. } = saved;
    let new = match replay {
        Replay::Breaks { violation, .. } if is_reworded(file, scenario, replay) => {
            file.reworded(violation)
        }
        Replay::Breaks { steps, violation } => {
            let found = saved.finish(file.ending_at(*steps, violation), scenario);
            of_same_kind(found.ok_or("its new failure is not confirmed")?.file, file, scenario)?
        }
        Replay::RanToEnd | Replay::WentAnotherWay(_) => {
            of_same_kind(find_again(saved, scenario, timer_type)?, file, scenario)?
        }
    };

    // The next run of the test must accept it.
    let restored = &new.restore(saved.declared.clone());
    new.validate(restored, name).map_err(|error| error.to_string())?;
    if !matches!(new.replayed(restored), Replay::Breaks { steps, violation } if new.is_as_recorded(steps, &violation))
    {
        return Err("its new failure does not repeat".to_string());
    }

    let written = new.text().and_then(|text| write_whole(path, &text));
    written.map_err(|error| error.to_string())?;
    print_uncaptured(&format!(
        "{name}: refreshed\n  was: after step {}: {}\n  now: after step {}: {}\n",
        file.steps_taken(),
        file.describe(scenario),
        new.steps_taken(),
        new.describe(restored)
    ));
    Ok(())
}

/// Returns whether a replay violates the file's invariant at the recorded step.
pub(super) fn is_reworded(file: &Counterexample, scenario: &AnyScenario, replay: &Replay) -> bool {
    let Replay::Breaks { steps, violation } = replay else { return false };
    *steps == file.length()
        && violation.invariant == file.invariant
        && violation.is_panic() == file.failure(scenario).is_panic()
}

/// Looks for a violation of the file's invariant, as the check of a fix does.
#[inline]
fn find_again(
    saved: &SavedFile<'_>,
    scenario: &AnyScenario,
    timer_type: &'static str,
) -> Result<Counterexample, String> {
    let fix = FixRequest {
        declared: scenario,
        timer_type,
        effort: Recheck::default().accept_sample(),
        engines: Engines::Both,
        claims_repair: false,
    };
    let kept = KeptFile { file: saved.file.clone(), restored: scenario.clone() };
    let judgement = fix.check(&[kept], &mut TestObservers::new(&[saved])).remove(0);

    match judgement.counterexample {
        Some(found) => Ok(found.file),
        None if judgement.passes() => {
            Err(format!("no violation was found, checked {}", judgement.evidence.covered))
        }
        None => Err(judgement.evidence.verdict_in(scenario).to_string()),
    }
}

/// Returns `new` if it differs from `old` no more than a shrunk failure may.
fn of_same_kind(
    new: Counterexample,
    old: &Counterexample,
    scenario: &AnyScenario,
) -> Result<Counterexample, String> {
    let (found, recorded) = (new.failure(scenario), old.failure(scenario));
    if found.coarse_identity(scenario).matches(&recorded.coarse_identity(scenario))
        && found.is_panic() == recorded.is_panic()
    {
        return Ok(new);
    }
    Err(format!(
        "another kind of failure was found\n  recorded: `{}`: {}\n  found:    `{}`: {}",
        old.invariant,
        old.describe(scenario),
        new.invariant,
        new.describe(scenario)
    ))
}
