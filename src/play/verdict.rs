//! The verdict on a run, which the page shows, its file records and `replay` repeats.
//!
//! A run is judged by its states. A failure of liveness needs the run that follows if faults stop,
//! so only a recorded trace has one, from a search or from a file.

use super::Play;
use super::data::ViolationData;
use crate::counterexample::{Counterexample, FoundBy};
use crate::explain::liveness::Unrecovered;
use crate::protocol::{Act, Links};
use crate::scenario::Violation;
use crate::shrink::Minimality;
use crate::system::replay::replay_all;
use crate::system::untyped::AnyStep;
use crate::system::{LastStep, Replay, SearchState};

impl Play {
    /// Returns the steps of `path` as a counterexample file, if the protocol is serializable. If
    /// invariants are violated, the file ends at the step that first violates the last of them.
    pub fn save(&self, path: &str) -> Option<String> {
        self.save_steps(self.decode(path).steps)
    }

    pub(super) fn save_steps(&self, mut steps: Vec<AnyStep>) -> Option<String> {
        // A file has facts that its steps do not show. A damaged one stays as it is, unless the page
        // shows another violation in it.
        let violations = self.first_violations(&steps);
        if let Some(text) = &self.opened
            && steps[..] == self.recorded[..self.recorded_codes().len()]
            && (self.damage.is_none() || violations.is_empty())
        {
            return Some(text.to_string());
        }

        let last = violations.iter().map(|(taken, _)| *taken).max();
        let end = violations.into_iter().find(|(taken, _)| Some(*taken) == last);
        let continued = self.unrecovered_by(&steps).filter(|run| {
            let invariant = self.scenario.find_invariant(&run.violation.invariant);
            end.is_none() || invariant.is_some_and(|it| self.needs_search(it))
        });
        let (length, violation) = match continued {
            Some(run) => (run.trace_len - self.start_steps.len(), run.violation.clone()),
            None => end.unwrap_or((steps.len(), Violation::none())),
        };
        steps.truncate(length);
        self.file([&self.start_steps[..], &steps].concat(), violation)
    }

    /// Serializes the steps as a counterexample file, if the protocol is serializable.
    pub(super) fn file(&self, mut steps: Vec<AnyStep>, violation: Violation) -> Option<String> {
        // A run that does not recover shows its losses. On set links they change nothing, and files
        // have none.
        if self.scenario.links == Links::Set {
            steps.retain(|step| !matches!(step.act, Act::Drop { .. }));
        }
        let minimality = Minimality::AsFound;
        let mut file =
            Counterexample::new(&self.scenario, steps, violation, FoundBy::Hand, minimality);

        // A simulation checks `converges` in few states, and a replay in each.
        let invariant = self.scenario.find_invariant(&file.invariant);
        if invariant.is_some_and(|it| it.convergence_rules().is_some())
            && let Replay::Breaks { steps, violation } = file.replayed(&self.scenario)
        {
            file = file.ending_at(steps, &violation.needing(file.needs()));
        }
        self.text_of(&file.with_continuation(&self.scenario))
    }

    pub(super) fn text_of(&self, file: &Counterexample) -> Option<String> {
        self.scenario.protocol.has_codec().then(|| file.text().ok())?
    }

    /// Extends a given trace by the run that does not converge, if its last state has one.
    pub(super) fn continued(self) -> Play {
        if !self.is_saved || !self.scenario.any_convergence(|_| true) {
            return self;
        }
        let (scenario, trace) = (&self.scenario, [&self.start_steps[..], &self.recorded].concat());
        let state = replay_all(scenario, &trace).ok();
        let run = state.filter(|state| self.violations_in(state).is_empty()).and_then(|state| {
            let violation = state.failure(scenario, LastStep::UNKNOWN, None)?;
            Unrecovered::unconverged(scenario, &trace, &violation)
        });
        self.with_continuation(run)
    }

    /// Returns the violations of one state.
    pub(super) fn violations_in(&self, state: &SearchState) -> Vec<Violation> {
        let scenario = &self.judged;
        let mut found = state.failures(scenario, LastStep::UNKNOWN);
        if found.is_empty() {
            let mut goals = scenario.goals.iter().chain(&scenario.simulation.progress);
            found.extend(goals.find_map(|goal| state.reaches(scenario, goal).err()));
        }
        found
    }

    /// Returns the first violation of each invariant, with the number of its step.
    pub(super) fn first_violations(&self, steps: &[AnyStep]) -> Vec<(usize, Violation)> {
        let mut state = self.initial_state(&self.scenario);
        let mut out = self.scenario.outbox();
        let mut violations = Vec::new();
        self.add_violations(&state, 0, &mut violations);
        for (taken, step) in (1..).zip(steps) {
            state.take(&self.scenario, step, &mut out);
            self.add_violations(&state, taken, &mut violations);
        }
        violations
    }

    /// Adds the violations that the state after `taken` steps is the first to have.
    pub(super) fn add_violations(
        &self,
        state: &SearchState,
        taken: usize,
        known: &mut Vec<(usize, Violation)>,
    ) {
        for violation in self.violations_in(state) {
            if known.iter().all(|(_, other)| other.invariant != violation.invariant) {
                known.push((taken, violation));
            }
        }
    }

    /// Returns the name and the reason of a violation.
    pub(super) fn in_words(&self, violation: &Violation) -> (String, String) {
        (violation.invariant.clone(), violation.describe(&self.scenario))
    }

    pub(super) fn violations_data(&self, found: &[(usize, Violation)]) -> Vec<ViolationData> {
        found
            .iter()
            .map(|(step, it)| self.violation_data(&self.in_words(it), *step, None))
            .collect()
    }
}
