//! Looks for a better start than the run that a campaign happened to find.
//!
//! No edit adds a fault or skips a request, so a run that takes a long route to its bug keeps it.

use std::time::Duration;

use crate::observer::{Observer, Progress};
use crate::scenario::audit::KnownViolation;
use crate::shrink::Effort;
use crate::shrink::kind::FailureKind;
use crate::shrink::step_budget::poll_cost;
use crate::simulate::Failure;
use crate::simulate::campaign::sequel::{Sequel, SequelLimits};
use crate::system::untyped::AnyScenario;

/// The number of failures that are compared.
const FAILURES: usize = 16;
/// The steps that finding them may take.
const STEPS: u64 = 1_000_000;

/// Continues a campaign after its `first` failure, which has shrunk to `steps` in `tries` attempts.
/// Returns the shortest of the next failures of that kind, and adds the rounds to `tries`.
pub(crate) fn shortest_other_run(
    scenario: &AnyScenario,
    (sequel, first): (&Sequel, &Failure),
    known: &[KnownViolation],
    (steps, tries): (usize, &mut u64),
    effort: Effort,
    observer: &mut dyn Observer,
) -> Option<Failure> {
    let kind = FailureKind::of(scenario, &first.violation, known);
    let limits = SequelLimits {
        rounds: effort.runs.min(effort.tries.saturating_sub(*tries)),
        polls: STEPS / poll_cost(scenario, &kind.invariant),
        interrupt: observer.interrupt(Duration::ZERO),
        threads: observer.threads(),
    };

    let mut failures = Vec::new();
    let is_wanted = |found: &_| kind.includes(scenario, found);
    sequel.run_after(scenario, first, &is_wanted, &limits, &mut |failure| {
        *tries += 1;
        failures.extend(failure);
        let progress = Progress::Shrinking { tries: *tries, steps };
        failures.len() < FAILURES && observer.look(&progress).is_none()
    });
    failures.into_iter().min_by_key(|failure| failure.trace.len())
}
