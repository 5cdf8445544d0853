//! Decides whether a run that overtake counts allow also shows a failure with the declared delays.

use std::collections::BTreeSet;

use splitbrain_invariants::interrupt;

use crate::recovery::graph::Graph;
use crate::recovery::interned::{InFlightFate, InternedParts, Key, NodeAction, WorldStep};
use crate::recovery::timing::TimerModel;
use crate::recovery::{Origin, OriginVisitor, RecoverySize};
use crate::system::untyped::AnyStep;

/// The most rounds of a loop that are followed. Timers with similar periods keep their order for many.
const MAX_ROUNDS: usize = 10_000;
/// The number of states that are expanded before the first look for a recovered one.
const FIRST_LOOK: usize = 16;

/// The steps of a run, as far as its timers are concerned.
#[derive(Default)]
pub(super) struct Schedule {
    steps: Vec<TimedStep>,
    /// The index of the step from which the run repeats forever.
    loop_start: Option<usize>,
}

struct TimedStep {
    before: Key,
    action: NodeAction,
    /// The id of its change to the timers, if there is one.
    timers: Option<u32>,
    choices: Vec<u32>,
    has_samples: bool,
}

impl Schedule {
    pub(super) fn push(&mut self, before: Key, step: &WorldStep) {
        let action = (step.node, step.action);
        let WorldStep { timers, has_samples, .. } = *step;
        self.steps.push(TimedStep {
            before,
            action,
            timers,
            choices: step.choices.clone(),
            has_samples,
        });
    }

    pub(super) fn len(&self) -> usize {
        self.steps.len()
    }

    /// Returns the state before the step with this index, if there is such a step.
    pub(super) fn state(&self, index: usize) -> Option<&Key> {
        self.steps.get(index).map(|step| &step.before)
    }

    /// Returns the states before the steps from `first` on.
    pub(super) fn states_from(&self, first: usize) -> Vec<Key> {
        self.steps[first..].iter().map(|step| step.before.clone()).collect()
    }

    pub(super) fn repeat_from(&mut self, first: usize) {
        self.loop_start = Some(first);
    }

    /// Returns the first state and the steps of its loop, if one of those takes a sample.
    pub(super) fn sampling_loop(&self, parts: &InternedParts<'_>) -> Option<(&Key, Vec<AnyStep>)> {
        let cycle = &self.steps[self.loop_start?..];
        let step = |TimedStep { before, action: (node, action), choices, .. }: &TimedStep| {
            Some(AnyStep { choices: choices.clone(), ..parts.step_of(before[*node], *action)? })
        };
        let has_samples = cycle.iter().any(|step| step.has_samples);
        has_samples.then(|| (&cycle[0].before, cycle.iter().filter_map(step).collect()))
    }
}

impl InternedParts<'_> {
    /// Returns whether the current model of timers has runs that do not count.
    pub(crate) fn has_ignored_drift(&self) -> bool {
        self.timings.model() == TimerModel::Counted && self.scenario.ignores_drift(self.invariant)
    }

    /// Returns whether a run that does not recover may owe that to drift. It does not if it keeps the
    /// delays, or does so up to a state from which no order of timeouts recovers. The search for such an
    /// order ends after about `max` states.
    ///
    /// This changes the model of timers.
    pub(super) fn may_need_drift(
        &mut self,
        run: &Schedule,
        origin: Origin<'_>,
        max: usize,
    ) -> bool {
        self.has_ignored_drift()
            && self
                .first_early_timeout(TimerModel::Exact, run, origin)
                .is_some_and(|state| self.may_recover(state, max))
    }

    /// Returns the first state in which the run fires a timer although `model` lets another come first.
    pub(super) fn first_early_timeout<'r>(
        &mut self,
        model: TimerModel,
        run: &'r Schedule,
        origin: Origin<'_>,
    ) -> Option<&'r Key> {
        self.use_model(model);
        let mut timing = self.initial_timing(run.state(0)?, origin);
        let (prefix, cycle) = run.steps.split_at(run.loop_start.unwrap_or(run.len()));

        let mut seen = BTreeSet::new();
        for steps in std::iter::once(prefix).chain(std::iter::repeat_n(cycle, MAX_ROUNDS)) {
            for TimedStep { before, action, timers, .. } in steps {
                interrupt::poll();
                let mut key = before.clone();
                key[self.timing_index()] = timing;
                if action.1.fires() && !self.actions(&key).contains(action) {
                    return Some(before);
                }
                timing = self.timing_after(&key, action.1, *timers);
            }
            if !seen.insert(timing) {
                return None;
            }
        }
        cycle.first().map(|step| &step.before)
    }

    /// Returns `false` if a search of about `max` states shows that no run from `state` recovers.
    pub(super) fn may_recover(&mut self, state: &[u32], max: usize) -> bool {
        let origin = &|visit: &mut OriginVisitor<'_>| visit((0, 0), Origin::Interned(state));
        let limit = &mut |size: RecoverySize| (size.states > max).then(String::new);
        loop {
            let mut graph = Graph::new(self, TimerModel::Ordered, None);
            let mut searched = graph.set_origins(origin, InFlightFate::Delivered, limit);
            while !graph.is_complete() && !graph.parts.terms.merged_wrongly() && searched.is_ok() {
                searched = graph.expand(graph.expanded.max(FIRST_LOOK), limit);
                if graph.has_recovering_step() {
                    return true;
                }
            }
            if !graph.parts.terms.merged_wrongly() {
                return searched.is_err() || graph.cut_off.is_some();
            }
        }
    }
}
