//! Checks recovery from a single state, under each combination of restarts and cuts.

use crate::protocol::cuts::Cuts;
use crate::recovery::interned::InFlightFate;
use crate::recovery::query::OriginResult;
use crate::recovery::sampling::Sample;
use crate::recovery::{FEW_STATES, FIRST_ANALYSIS, FailingRun, Origin, Query, SHORTENING_STATES};
use crate::scenario::{NodeBits, Violation};
use crate::system::SearchState;
use crate::system::untyped::{AnyInvariant, AnyScenario};
use crate::util::lists::SharedSort;

/// Neither sampling nor a bounded search showed whether the system recovers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Undecided;

/// Returns a run that does not recover in the first case for which a few sampled schedules show that
/// there is one. `cuts` returns those to try in a case of restarts. The search for a shorter one ends after about `max` states.
///
/// # Errors
/// Fails if there is no such run, and a sampled schedule was cut off and a search was inconclusive.
pub(crate) fn sample_failure(
    scenario: &AnyScenario,
    invariant: &AnyInvariant,
    cuts: &mut dyn FnMut(&AnyScenario) -> Vec<Cuts>,
    origin: Origin<'_>,
    max: usize,
) -> Result<Option<FailingRun>, Undecided> {
    let mut result = Ok(None);
    if let Origin::World(world, _) = origin
        && invariant.keeps_order()
        && scenario.has_drifted(&world.nodes)
    {
        return result;
    }
    for case in scenario.restart_cases().rev() {
        for cuts in cuts(&case) {
            match (Query { scenario: &case, invariant, cuts }).sample_failure(origin, max) {
                Ok(None) => {}
                Ok(Some(run)) => return Ok(Some(run)),
                Err(Undecided) => result = Err(Undecided),
            }
        }
    }
    result
}

impl SearchState {
    /// Returns the run that violates the named invariant if faults stop here.
    pub(crate) fn recovery_violation(
        &self,
        scenario: &AnyScenario,
        name: Option<&str>,
    ) -> Option<(Violation, FailingRun)> {
        let invariant = scenario.find_invariant(name?)?;
        invariant.recovery_rules()?;
        let run =
            scenario.restart_cases().rev().find_map(|case| self.failing_run(&case, invariant))?;
        Some((run.failure(invariant.name), run))
    }

    fn failing_run(&self, scenario: &AnyScenario, invariant: &AnyInvariant) -> Option<FailingRun> {
        let (mut cases, origin) = (self.viable_cuts(scenario, invariant), Origin::State(self));
        let query = |cuts: &Cuts| Query { scenario, invariant, cuts: *cuts };
        if cases.len() > 1 {
            // A search that finds nothing can be long, so those that are sure to find a run come first.
            let passes = |cuts: &Cuts| query(cuts).sampled_failure(origin).is_none();
            let mut ranked = Vec::from_iter(cases.iter().map(|cuts| (passes(cuts), *cuts)));
            ranked.shared_sort_by_key(|(passes, _)| *passes);
            cases = ranked.into_iter().map(|(_, cuts)| cuts).collect();
        }
        cases.iter().find_map(|cuts| query(cuts).failing_run(origin))
    }

    /// Returns the violation if a few sampled schedules show that there is one.
    ///
    /// # Errors
    /// Fails if a sampled schedule was cut off and a small search was inconclusive.
    pub(crate) fn sample_failure(
        &self,
        scenario: &AnyScenario,
        name: Option<&str>,
    ) -> Result<Option<Violation>, Undecided> {
        self.sample_failure_within(scenario, name, SHORTENING_STATES)
    }

    /// Like [`Self::sample_failure`], but hardly searches for a shorter run than the sampled one. So
    /// a replay may give another reason.
    pub(crate) fn sample_any_failure(
        &self,
        scenario: &AnyScenario,
        name: Option<&str>,
    ) -> Result<Option<Violation>, Undecided> {
        self.sample_failure_within(scenario, name, FEW_STATES)
    }

    fn sample_failure_within(
        &self,
        scenario: &AnyScenario,
        name: Option<&str>,
        max: usize,
    ) -> Result<Option<Violation>, Undecided> {
        let Some(invariant) = name.and_then(|name| scenario.find_invariant(name)) else {
            return Ok(None);
        };
        let cuts = &mut |case: &AnyScenario| self.viable_cuts(case, invariant);
        let run = sample_failure(scenario, invariant, cuts, Origin::State(self), max)?;
        Ok(run.map(|run| run.failure(invariant.name)))
    }

    /// Returns a sampled run that does not recover although the messages in flight are delivered.
    pub(crate) fn sample_without_loss(
        &self,
        scenario: &AnyScenario,
        invariant: &AnyInvariant,
        cuts: Cuts,
    ) -> Option<FailingRun> {
        let mut parts = Query { scenario, invariant, cuts }.tables();
        match parts.sample(&[InFlightFate::Delivered], Origin::State(self)).outcome {
            Sample::Fails(run, _) => Some(run),
            Sample::Recovers | Sample::CutOff(..) => None,
        }
    }

    /// Whether no schedule recovers if faults stop here, except for `cuts`, and the messages in flight
    /// are delivered.
    pub(crate) fn is_unrecoverable(
        &self,
        scenario: &AnyScenario,
        invariant: &AnyInvariant,
        cuts: Cuts,
    ) -> bool {
        let result = Query { scenario, invariant, cuts }.tables().search_from(
            &[InFlightFate::Delivered],
            Origin::State(self),
            FIRST_ANALYSIS * 2,
        );
        matches!(result, Ok(OriginResult::Fails { is_unrecoverable: true, .. }))
    }

    /// Whether the system recovers from here if its timers keep their delays, although a run with
    /// drift does not.
    pub(crate) fn recovers_without_drift(
        &self,
        scenario: &AnyScenario,
        invariant: &AnyInvariant,
    ) -> bool {
        let passes = |case: &AnyScenario, cuts: Cuts| {
            let query = Query { scenario: case, invariant, cuts };
            // A search takes no samples, so it also passes if the failure needs one.
            query.passes_without_drift(Origin::State(self))
                && !query.fails_with_samples(Origin::State(self))
        };
        !self.viable_cuts(scenario, invariant).is_empty()
            && scenario.restart_cases().all(|case| {
                self.viable_cuts(&case, invariant).into_iter().all(|cuts| passes(&case, cuts))
            })
    }

    /// Returns the cuts under which the system must recover from here. There are none if the invariant
    /// is not about recovery, or needs the order of timers that the way here has broken.
    pub(crate) fn viable_cuts(
        &self,
        scenario: &AnyScenario,
        invariant: &AnyInvariant,
    ) -> Vec<Cuts> {
        let down = NodeBits::down(self.world.nodes.iter().map(|node| node.up));
        if self.panicked.is_some()
            || !scenario.is_case_for(down)
            || invariant.keeps_order() && scenario.has_drifted(&self.world.nodes)
        {
            return Vec::new();
        }
        let mut cases = scenario.cuts_of(invariant);
        cases.retain(|cuts| scenario.is_viable(*cuts, |node| self.world.nodes[node].up));
        cases
    }
}
