//! The warnings of a pass: what the scenario did not ask. A trace that needs nothing outside the
//! scenario is no warning, but a violation.
//!
//! - `warning` has the public types, and their wording.
//! - `free` derives warnings from what the check already knows.
//! - `outside` checks variants of the scenario, and `knockouts` variants of the protocol. Both run
//!   `short` checks, and choose them with the random walks of `survey`.
//! - `stays_down` has the short checks in which one node never restarts.
//! - `scripts` sends the scripts that a simulation has left out. It gives no warning, only violations.

mod free;
mod knockouts;
mod outside;
mod scripts;
mod short;
mod stays_down;
mod survey;
mod warning;

use std::sync::Arc;

use crate::check::report::EngineReport;
use crate::check::{CheckRequest, Engine};
use crate::counterexample::Counterexample;
use crate::observer::Observer;
use crate::report::{CounterexampleReport, SystemReport};
use crate::scenario::facts::Note;
use crate::scenario::missed::Missed;
use crate::simulate::{Campaign, Plans};
use crate::system::untyped::{AnyScenario, TimerUse};

#[cfg(feature = "catalog")]
pub(crate) use free::checks_progress;
use short::Runner;
pub(crate) use short::isolated;
pub use warning::{Warning, WarningKind};

/// The number of runs of a simulation whose short check gets the work that it has in a default check.
const RUNS_PER_BUDGET: u64 = 2_000;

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
    /// A sentence for each short check that is undecided, or that a limit or a panic has ended.
    pub unfinished: Vec<String>,
    /// A counterexample of the scenario itself, which replaces the pass and its warnings.
    pub(crate) violation: Option<Arc<(AnyScenario, Counterexample)>>,
}

impl Warnings {
    /// Returns the violation that a short check has found within the scenario, which then does not hold.
    #[inline]
    pub fn violation(
        &self,
        observer: &dyn Observer,
    ) -> Option<(SystemReport, CounterexampleReport)> {
        let (scenario, file) = self.violation.as_deref()?;
        Some((SystemReport::of(scenario), CounterexampleReport::new(scenario, file, observer)))
    }

    /// Adds the warning of what a pass has not exercised, unless `request` allows that.
    pub(crate) fn add_unexercised(&mut self, missed: &[Missed], request: &WarningRequest) {
        if self.violation.is_none() && !request.allowed.contains(&WarningKind::Unexercised) {
            self.found.extend(Warning::unexercised(missed));
        }
    }

    /// Runs the short checks of a simulation that holds: those of its scripts.
    pub(crate) fn of_simulation(
        scenario: &AnyScenario,
        campaign: &Campaign,
        observer: &mut dyn Observer,
    ) -> Warnings {
        // A plan or a preset says which runs the user wants.
        if campaign.plans != Plans::Drawn || campaign.only.is_some() || scenario.repeats() {
            return Warnings::default();
        }
        let request = CheckRequest {
            engine: Some(Engine::Simulate),
            budget: campaign.runs.clamp(1, RUNS_PER_BUDGET / 2) as f64 / RUNS_PER_BUDGET as f64,
            threads: campaign.threads,
            seed: campaign.seed,
            ..CheckRequest::default()
        };
        let pass = Pass {
            scenario: scenario.clone(),
            timers: None,
            is_proved: false,
            is_simulation: true,
            drifting: Vec::new(),
        };
        let mut runner = Runner::new(&pass, "", &request, observer);
        scripts::send(&mut runner);
        outside::repeat_inputs(&mut runner);
        runner.finish()
    }
}

/// A check that has passed.
pub(crate) struct Pass {
    /// The user's scenario. Its protocol is the one that the engines have run.
    pub(super) scenario: AnyScenario,
    /// How the simulated runs have used the timers, if there were any.
    timers: Option<TimerUse>,
    /// Whether the search has left nothing to the simulation, so that the check may have been quick.
    is_proved: bool,
    /// Whether it is a simulation alone, which has no option to allow a warning.
    is_simulation: bool,
    /// The invariants that hold only if timers keep their delays.
    drifting: Vec<&'static str>,
}

impl EngineReport {
    /// Returns what the warnings of this report need, in case that it passes.
    pub(crate) fn pass(&self) -> Pass {
        let notes = self.finding.searched_facts().map_or(&[][..], |facts| &facts.notes);
        let relies_on_delays = |note: &Note| match note {
            Note::ReliesOnDelays(name) => Some(*name),
            _ => None,
        };
        Pass {
            scenario: self.declared.clone(),
            timers: self.timers.clone(),
            is_proved: self.is_proved,
            is_simulation: false,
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
        scripts::send(&mut runner);

        // The steps of services and programs cost too much, and a transition system has no nodes.
        if self.scenario.has_model_timers() && request.warnings.short_checks {
            outside::warn(&mut runner);
            stays_down::warn(&mut runner);
        } else if request.engine == Some(Engine::Simulate) && !self.scenario.repeats() {
            outside::repeat_inputs(&mut runner);
        }
        if request.warnings.knockouts {
            knockouts::warn(&mut runner);
        }
        runner.finish()
    }
}
