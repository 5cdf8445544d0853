//! Judges whether regression files still fail as recorded.

use crate::explain::label::{describe_refusal, describe_step};
use crate::system::Replay;
use crate::system::untyped::AnyScenario;
use crate::testing::regression::folder::{Objection, SavedFile};
use crate::testing::regression::refresh::{self, REFRESH_ENV_VAR, is_reworded};

/// Replays each file, and refreshes it if that is requested.
#[inline]
pub(super) fn objections(files: &[SavedFile<'_>], timer_type: &'static str) -> Vec<Objection> {
    files.iter().filter_map(|saved| objection(saved, timer_type)).collect()
}

#[inline]
fn objection(saved: &SavedFile<'_>, timer_type: &'static str) -> Option<Objection> {
    let SavedFile { name, file, .. } = saved;
    let without_trace = |text| Objection { text, failure: None };
    let scenario = &file.restore(saved.declared.clone());
    if let Err(error) = file.validate(scenario, name) {
        return Some(without_trace(error.to_string()));
    }

    let replay = file.replayed(scenario);
    let Some(change) = describe_change(saved, scenario, &replay) else {
        if matches!(&replay, Replay::Breaks { violation, .. } if violation.is_panic())
            && let Some(site) = file.panic_site(scenario)
        {
            eprintln!("{name}: {site}");
        }
        return match refresh::is_requested() {
            true => refresh::update_values(saved, &replay)
                .err()
                .map(|error| without_trace(error.to_string())),
            false => None,
        };
    };

    let advice = if file.breaks_nothing() {
        String::new()
    } else if file.is_undecided() && !matches!(replay, Replay::Breaks { .. }) {
        "\nIf the check is still undecided, replace the file with the one that it saves."
            .to_string()
    } else if refresh::is_requested() {
        let why = refresh::update_failure(saved, scenario, &replay, timer_type).err()?;
        format!("\nThe file is not refreshed: {why}")
    } else if matches!(&replay, Replay::Breaks { violation, .. } if violation.outdated_run().is_some())
    {
        format!("\nTo store the new run, run the test once with {REFRESH_ENV_VAR}=1.")
    } else if is_reworded(file, scenario, &replay) {
        format!(
            "\nIf you have only reworded the reason, run the test once with {REFRESH_ENV_VAR}=1."
        )
    } else {
        format!("\nTo find its violation again, run the test once with {REFRESH_ENV_VAR}=1.")
    };

    let mut text = format!("{name}: {change}{advice}");
    if matches!(replay, Replay::RanToEnd) {
        text.extend(file.former_cause(scenario).map(|cause| format!("\nnote: {cause}")));
    }
    if saved.is_outdated {
        text += "\nnote: the file's configuration is outdated, and the scenario has supplied parts of it";
    }
    let failure = match replay {
        Replay::Breaks { steps, violation } => {
            saved.finish(file.ending_at(steps, &violation), scenario)
        }
        Replay::RanToEnd | Replay::WentAnotherWay(_) => None,
    };
    Some(Objection { text, failure })
}

/// Says how a replay differs from its file, if it does.
fn describe_change(
    SavedFile { file, .. }: &SavedFile<'_>,
    scenario: &AnyScenario,
    replay: &Replay,
) -> Option<String> {
    let is_as_recorded = match replay {
        Replay::Breaks { steps, violation } => file.is_as_recorded(*steps, violation),
        Replay::RanToEnd => file.breaks_nothing() || file.undecided_trace(scenario).is_some(),
        Replay::WentAnotherWay(_) => false,
    };
    if is_as_recorded {
        return None;
    }

    let if_fixed = "If the bug is fixed, use `assert_fixed`.";
    Some(match replay {
        Replay::Breaks { violation, .. } if violation.outdated_run().is_some() => format!(
            "its run after faults stop does not apply: {}\nanother run violates `{}`: {}",
            violation.outdated_run().unwrap_or_default(),
            violation.invariant,
            violation.describe(scenario),
        ),
        Replay::Breaks { steps, violation } => format!(
            "violates `{}` after step {}: {}\nrecorded: after step {}: {}",
            violation.invariant,
            file.step_number(*steps),
            violation.describe(scenario),
            file.steps_taken(),
            file.describe(scenario),
        ),

        Replay::RanToEnd if file.is_undecided() => {
            format!("`{}` is no longer undecided\n{if_fixed}", file.invariant)
        }
        Replay::RanToEnd if file.with_own_requests(scenario).is_some() => format!(
            "the run now reaches `{}`, but the scenario's clients differ from the file's",
            file.invariant
        ),
        Replay::RanToEnd if file.run.is_some() => format!(
            "the run now reaches `{}`, perhaps because its random choices have changed\n{if_fixed}",
            file.invariant
        ),
        Replay::RanToEnd => format!("`{}` is no longer violated\n{if_fixed}", file.invariant),

        Replay::WentAnotherWay(divergence) if file.run.is_some() => {
            format!("the run ends differently: {}", divergence.why)
        }
        Replay::WentAnotherWay(divergence) => format!(
            "step {} ({}) cannot happen any more: {}\n{if_fixed}",
            file.step_number(divergence.at + 1),
            describe_step(scenario, &divergence.step, false),
            describe_refusal(scenario, &divergence.step, &divergence.why)
        ),
    })
}
