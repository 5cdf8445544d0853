//! The files of runs that have left a liveness property undecided.

use crate::counterexample::finish::Given;
use crate::counterexample::{Continuation, Counterexample, FoundBy};
use crate::observer::{GRACE, Observer};
use crate::protocol::Protocol;
use crate::recovery::UndecidedTrace;
use crate::scenario::Scenario;
use crate::scenario::facts::{Facts, Note};
use crate::scenario::failure::needs::FindingCheck;
use crate::shrink::Minimality;
use crate::shrink::undecided::shrink_undecided;
use crate::simulate::Simulation;
use crate::system::replay::replay_all;
use crate::system::untyped::{AnyScenario, untyped_steps};

impl<P: Protocol> Counterexample<P> {
    /// Returns whether this is the file of an [undecided run](crate::report::UndecidedRun), which is
    /// no violation. Its [replay](Self::replay) runs to its end, unless the system now fails there.
    pub fn is_undecided(&self) -> bool {
        self.violation().is_undecided()
    }

    /// If this is the file of an undecided run, and that is still undecided, returns it.
    pub(crate) fn undecided_trace(&self, scenario: &Scenario<P>) -> Option<UndecidedTrace> {
        if !self.is_undecided() {
            return None;
        }
        let scenario = self.with_recorded_faults(scenario);
        let (scenario, steps) = (&scenario.erased(), untyped_steps(&self.steps));
        self.stored_undecided(scenario)
            .or_else(|| UndecidedTrace::after(scenario, &steps, &self.invariant))
    }

    /// Returns the stored run of such a file, if the check would still give up on it.
    fn stored_undecided(&self, judging: &AnyScenario) -> Option<UndecidedTrace> {
        let (stored, state) = (self.untyped_continuation()?, self.last_state(judging).ok()?);
        Some(UndecidedTrace {
            invariant: judging.find_invariant(&self.invariant)?.name,
            steps: untyped_steps(&self.steps),
            continuation: stored.unfinished_run(judging, &state, &self.violation())?,
            simulated: None,
            file: None,
        })
    }

    /// Returns whether this is the file of an undecided run whose steps happen, and after which the
    /// stored run does, or no sampled schedule fails. A search for a failure would only end at its limit on states.
    pub(super) fn shows_no_failure(&self, scenario: &AnyScenario) -> bool {
        self.is_undecided()
            && (self.stored_undecided(scenario).is_some()
                || replay_all(scenario, &untyped_steps(&self.steps)).is_ok_and(|state| {
                    !matches!(
                        state.sample_any_failure(scenario, Some(&self.invariant)),
                        Ok(Some(_))
                    )
                }))
    }
}

impl Counterexample {
    /// Returns the file of an undecided run with that run, if it is still undecided.
    #[inline]
    pub(super) fn with_undecided_run(self, scenario: &AnyScenario) -> Counterexample {
        match self.undecided_trace(scenario) {
            Some(trace) => self.storing(&trace, scenario),
            None => self,
        }
    }

    #[inline]
    fn storing(self, trace: &UndecidedTrace, scenario: &AnyScenario) -> Counterexample {
        let judging = &*self.judging(scenario);
        let store = |state| {
            Continuation::of_undecided(&trace.continuation, judging, &state, &self.violation())
        };
        Counterexample { continuation: self.last_state(judging).ok().and_then(store), ..self }
    }
}

/// Shrinks the undecided runs of a search or a check, and adds their files and their advice.
pub(crate) fn finish_searched(facts: &mut Facts, given: Given<'_>, observer: &dyn Observer) {
    for run in &mut facts.undecided_runs {
        if let Some(finished) = finish(run.trace(), given, observer) {
            *run = finished.to_report(given.scenario);
        }
        add_advice(run.trace(), &mut facts.notes);
    }
}

/// The same for a simulation.
pub(super) fn finish_simulated(
    simulated: &mut Simulation,
    given: Given<'_>,
    observer: &dyn Observer,
) {
    let Some(trace) = &mut simulated.undecided else { return };
    if let Some(finished) = finish(trace, given, observer) {
        *trace = finished;
    }
    add_advice(trace, &mut simulated.notes);
}

fn add_advice(trace: &UndecidedTrace, notes: &mut Vec<Note>) {
    let advice = trace.continuation.advice.clone().map(Note::Advice);
    if let Some(advice) = advice.filter(|it| !notes.contains(it)) {
        notes.insert(0, advice);
    }
}

/// Returns the shrunk trace with its file, unless a replay in the user's scenario decides it.
fn finish(
    found: &UndecidedTrace,
    given: Given<'_>,
    observer: &dyn Observer,
) -> Option<UndecidedTrace> {
    if found.file.is_some() || !given.scenario.protocol.can_be_saved() {
        return None;
    }

    // A limit leaves the run as it was found.
    let shrunk = observer.interrupt(GRACE).run(|| shrink(found, given));
    let (trace, minimality) =
        shrunk.unwrap_or_else(|_| Some((found.clone(), Minimality::AsFound)))?;

    let found_by = match found.simulated {
        Some((seed, run)) => FoundBy::Simulate { seed, run },
        None => FoundBy::Explore,
    };
    let Given { scenario, budget, runs, simulation, effort_to_find, .. } = given;
    let (steps, facts) = (trace.steps.clone(), trace.facts(scenario));
    let mut file = Counterexample::new(scenario, steps, facts, found_by, minimality);
    file.recorded.check = FindingCheck { budget, runs, simulation, effort_to_find, ..file.check() };
    let complete = observer.interrupt(GRACE).run(|| file.clone().storing(&trace, scenario));
    let file = complete.unwrap_or(file);
    Some(UndecidedTrace { simulated: found.simulated, file: file.text().ok(), ..trace })
}

/// Returns the shortest trace that was found, and that a replay confirms.
fn shrink(found: &UndecidedTrace, given: Given<'_>) -> Option<(UndecidedTrace, Minimality)> {
    let facts = found.facts(given.scenario);
    let scenario = &given.simulation.applied_to(&facts.with_cuts(given.scenario));
    let (steps, minimality) = shrink_undecided(scenario, &found.steps, &facts);

    let confirm = |steps| UndecidedTrace::after(scenario, steps, found.invariant);
    match confirm(&steps[..]) {
        Some(shrunk) => Some((shrunk, minimality)),
        None if steps == found.steps => None,
        None => Some((confirm(&found.steps[..])?, Minimality::AsFound)),
    }
}
