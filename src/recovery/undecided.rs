//! Runs after which recovery is neither proved nor refuted.

use std::panic::{RefUnwindSafe, UnwindSafe};

use crate::protocol::cuts::Cuts;
use crate::protocol::{Act, NodeId};
use crate::recovery::interned::{InFlightFate, InternedParts, Key};
use crate::recovery::query::{OriginResult, Sampled};
use crate::recovery::sampling::Sample;
use crate::recovery::{FailingRun, Origin, Query, UNDECIDED_STATES};
use crate::scenario::Violation;
use crate::scenario::failure::needs::{LaterFaults, Needs};
use crate::system::SearchState;
use crate::system::replay::{down_after, replay_all};
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep};
use crate::util::words::pluralize;

/// A run after faults stop that the search or a sample gave up on.
#[derive(Clone, Debug)]
pub(crate) struct UnfinishedRun {
    pub(crate) run: FailingRun,
    /// Whether it is a sampled schedule, because the search has shown none.
    pub(super) is_sampled: bool,
    /// Describes the delays that were not random in that schedule.
    pub(super) extremes: Option<String>,
    /// Descriptions of the fields that keep growing.
    pub(crate) growing: Vec<String>,
    /// What may make the check conclusive.
    pub(crate) advice: Option<String>,
}

/// A trace after which an invariant is undecided, with the run that shows why.
#[derive(Clone, Debug)]
pub(crate) struct UndecidedTrace {
    pub(crate) invariant: &'static str,
    /// The steps until faults stop.
    pub(crate) steps: Vec<AnyStep>,
    pub(crate) continuation: UnfinishedRun,
    /// The seed and the number of the simulated run that it came from.
    pub(crate) simulated: Option<(u64, u64)>,
    /// The text of its file, once it is shrunk.
    pub(crate) file: Option<String>,
}

// Reports have these traits if the protocol's types do. Erasing the types of the steps hides that.
impl UnwindSafe for UndecidedTrace {}
impl RefUnwindSafe for UndecidedTrace {}

impl UnfinishedRun {
    /// Says how far the run has got: `after 30 timeouts`.
    pub(crate) fn extent(&self) -> String {
        let FailingRun { steps, loop_start, .. } = &self.run;
        let timeouts = steps.iter().filter(|step| matches!(step.act, Act::Timeout(_))).count();
        let extent = match loop_start {
            Some(start) => format!("in a loop of {}", pluralize(steps.len() - start, "step")),
            None if timeouts == 0 => format!("after {}", pluralize(steps.len(), "step")),
            None => format!("after {}", pluralize(timeouts, "timeout")),
        };
        match &self.extremes {
            Some(extremes) => format!("{extent}, with {extremes}"),
            None => extent,
        }
    }
}

impl Query<'_> {
    /// Returns a run from a state that leaves the check undecided. Where there are too many states
    /// to try all runs, it is a sampled one.
    pub(crate) fn undecided_run(self, origin: Origin<'_>) -> Option<UnfinishedRun> {
        // If only extreme delays fail, they are the cause, which the run of a search would not show.
        let mut first = self.tables();
        if let Some(run) = first.cut_off_run(first.cases(), origin)
            && run.extremes.is_some()
        {
            return Some(run);
        }

        first.cases().iter().filter(|fate| !first.origins.is_redundant(**fate)).find_map(|&fate| {
            let mut parts = self.tables();
            match parts.search_from(&[fate], origin, self.limit_for_loops(UNDECIDED_STATES)) {
                Ok(OriginResult::Undecided { run: Some((run, keys)), .. }) => {
                    Some(parts.unfinished(run, &keys, origin, fate))
                }
                Ok(_) | Err(_) => self.tables().cut_off_run(&[fate], origin),
            }
        })
    }
}

impl InternedParts<'_> {
    /// Returns a sampled schedule that reaches its limit.
    fn cut_off_run(&mut self, cases: &[InFlightFate], origin: Origin<'_>) -> Option<UnfinishedRun> {
        let Sampled { outcome: Sample::CutOff(run, keys), fate, extremes, .. } =
            self.sample(cases, origin)
        else {
            return None;
        };
        let normal = |key: Key| self.normal(&key).unwrap_or(key);
        let keys = Vec::from_iter(keys.into_iter().map(normal));
        Some(UnfinishedRun {
            is_sampled: true,
            extremes: (!extremes.is_empty()).then(|| extremes.describe()),
            ..self.unfinished(run, &keys, origin, fate)
        })
    }

    /// Completes a run of a search, which passes through the states `keys`.
    fn unfinished(
        &mut self,
        run: FailingRun,
        keys: &[Key],
        origin: Origin<'_>,
        fate: InFlightFate,
    ) -> UnfinishedRun {
        // Nothing grows in a run that loops.
        let (growing, advice) = match run.loop_start {
            Some(_) => Default::default(),
            None => self.explain_growth(keys),
        };
        let run = self.with_drops(run, origin, fate);
        UnfinishedRun { run, is_sampled: false, extremes: None, growing, advice }
    }
}

impl UndecidedTrace {
    /// Returns the undecided run that follows `steps`, unless they cannot happen or leave nothing
    /// undecided.
    pub(crate) fn after(
        scenario: &AnyScenario,
        steps: &[AnyStep],
        invariant: &str,
    ) -> Option<UndecidedTrace> {
        let invariant = scenario.find_invariant(invariant)?;
        let state = replay_all(scenario, steps).ok()?;
        let origin = Origin::State(&state);
        let continuation =
            state.find_in_cases(scenario, invariant, &|it| it.undecided_run(origin))?;

        // As in a simulation, a small search may make up for a schedule that was cut off.
        if continuation.is_sampled && state.sample_failure(scenario, Some(invariant.name)).is_ok() {
            return None;
        }
        Some(UndecidedTrace {
            invariant: invariant.name,
            steps: steps.to_vec(),
            continuation,
            simulated: None,
            file: None,
        })
    }

    /// Returns what its file records. That is [no violation](Violation::is_undecided).
    pub(crate) fn facts(&self, scenario: &AnyScenario) -> Violation {
        let run = &self.continuation.run;
        let later = match run.stay_down.len() {
            0 if scenario.restarts_down_nodes() && !self.down().is_empty() => LaterFaults::Restart,
            0 => LaterFaults::None,
            _ => {
                let down = run.stay_down.iter().copied().collect();
                LaterFaults::StayDown(scenario.down_limit().needed_by(down))
            }
        };
        let ending = format!("a run is undecided {}", self.continuation.extent());
        let facts = run.failure_with(self.invariant, run.reason.clone().undecided(), ending);
        facts.needing(Needs { later, ..Needs::default() })
    }

    /// Returns the steps until faults stop, and those after.
    pub(crate) fn all_steps(&self) -> Vec<AnyStep> {
        [&self.steps[..], &self.continuation.run.steps].concat()
    }

    fn down(&self) -> Vec<NodeId> {
        down_after(&self.steps)
    }
}

impl SearchState {
    /// Returns the length of a sampled schedule from here that has not recovered at its limit.
    pub(crate) fn cut_off_sample(
        &self,
        scenario: &AnyScenario,
        invariant: &AnyInvariant,
    ) -> Option<usize> {
        self.find_in_cases(scenario, invariant, &|query| match query
            .sample(Origin::State(self))
            .outcome
        {
            Sample::CutOff(run, _) => Some(run.steps.len()),
            Sample::Recovers | Sample::Fails(..) => None,
        })
    }

    /// Returns the first result of `check` under any combination of restarts and cuts.
    pub(super) fn find_in_cases<T>(
        &self,
        scenario: &AnyScenario,
        invariant: &AnyInvariant,
        check: &dyn Fn(Query<'_>) -> Option<T>,
    ) -> Option<T> {
        scenario.restart_cases().rev().find_map(|case| {
            let check = |cuts: Cuts| check(Query { scenario: &case, invariant, cuts });
            self.viable_cuts(&case, invariant).into_iter().find_map(check)
        })
    }
}
