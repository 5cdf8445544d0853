//! The warnings of a pass: what the scenario did not ask. They never change a verdict.
//!
//! - `warning` has the public types, and their wording.
//! - `free` derives warnings from what the check already knows.
//! - `outside` checks variants of the scenario, and `knockouts` variants of the protocol. Both run
//!   `short` checks, and choose them with the random walks of `survey`.

mod free;
mod knockouts;
mod outside;
mod short;
mod survey;
mod warning;

use crate::check::CheckRequest;
use crate::check::report::{Finding, Report};
use crate::observer::Observer;
use crate::scenario::facts::Note;
use crate::system::untyped::{AnyScenario, TimerUse};

pub(crate) use free::checks_progress;
use short::Runner;
pub(crate) use short::isolated;
pub use warning::{Warning, WarningKind};

/// Which warnings to look for.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct WarningRequest {
    /// Whether to run the short checks just outside the scenario.
    pub short_checks: bool,
    /// Whether to try knockouts.
    pub knockouts: bool,
    /// The kinds that are neither looked for nor reported.
    pub allowed: Vec<WarningKind>,
}

/// The warnings of a check, and how they were looked for.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Warnings {
    /// The warnings, in the order of their kinds.
    pub found: Vec<Warning>,
    /// The short checks that have ended without a warning, in words.
    pub tried: Vec<String>,
    /// A sentence for each short check that a limit or a panic has ended.
    pub unfinished: Vec<String>,
}

/// A check that has passed.
pub(crate) struct Pass {
    /// The user's scenario. Its protocol is the one that the engines have run.
    pub(super) scenario: AnyScenario,
    /// How the simulated runs have used the timers, if there were any.
    timers: Option<TimerUse>,
    /// Whether the search has left nothing to the simulation, so that the check may have been quick.
    is_proved: bool,
    /// The invariants that hold only if timers keep their delays.
    drifting: Vec<&'static str>,
}

impl Report {
    /// Returns what the warnings of this report need, in case that it passes.
    pub(crate) fn pass(&self) -> Pass {
        let notes = match &self.finding {
            Finding::Explored(explored) => &explored.searched.facts.notes[..],
            Finding::Simulated(..) | Finding::Unfinished(_) => &[],
        };
        let relies_on_delays = |note: &Note| match note {
            Note::ReliesOnDelays(name) => Some(*name),
            _ => None,
        };
        Pass {
            scenario: self.declared.clone(),
            timers: self.timers.clone(),
            is_proved: self.summary.is_proved,
            drifting: notes.iter().filter_map(relies_on_delays).collect(),
        }
    }
}

impl Pass {
    /// Returns whether the scenario has restarts or timers that a knockout could change.
    pub(crate) fn may_have_knockouts(&self) -> bool {
        let has_timers = self.timers.as_ref().is_none_or(|timers| !timers.0.is_empty());
        self.scenario.has_model_timers() && (has_timers || self.scenario.faults.restarts > 0)
    }

    /// Looks for the warnings that `request` asks for. `timer_type` is as for `check_scenario`.
    pub(crate) fn warnings(
        &self,
        timer_type: &'static str,
        request: &CheckRequest,
        observer: &mut dyn Observer,
    ) -> Warnings {
        let mut runner = Runner::new(self, timer_type, request, observer);
        free::warn(&mut runner);

        // The steps of services and programs cost too much, and a transition system has no nodes.
        if self.scenario.has_model_timers() && request.warnings.short_checks {
            outside::warn(&mut runner);
        }
        if request.warnings.knockouts {
            knockouts::warn(&mut runner);
        }
        runner.finish()
    }
}
