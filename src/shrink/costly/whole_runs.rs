//! Shrinks a trace only by simulating simpler plans.
//!
//! Removing a step delays it forever. That alone fails a check which expects the nodes to have had
//! time, such as one of convergence. In a whole run, they have had it.

use crate::protocol::Span;
use crate::shrink::costly::cause::Simulator;
use crate::shrink::{Minimality, Origin, TraceShrinker};
use crate::simulate::Plan;
use crate::system::untyped::AnyAct;

/// The default number of attempts.
const ATTEMPTS: u64 = 80;
/// The number of times that the end of the fault phase is bisected.
const BISECTIONS: usize = 5;
/// The number of random streams with which an earlier start is tried.
const STREAMS: u64 = 3;
/// Likewise for half of the fault phase, which is tried if more than a few faults remain.
const RESAMPLES: u64 = 12;
const FEW_FAULTS: usize = 3;
const MIN_DURATION: Span = Span::millis(1);

pub(super) fn are_needed(shrinker: &TraceShrinker<'_>) -> bool {
    shrinker.scenario.failure_policy().is_some_and(|policy| {
        policy.timing_dependent.contains(&shrinker.violation.invariant.as_str())
            || shrinker.failing.iter().any(|step| matches!(step.act, AnyAct::Input { .. }))
    })
}

pub(super) fn shrink(shrinker: &mut TraceShrinker<'_>, origin: &Origin) -> Minimality {
    if shrinker.effort.has_default_tries() {
        shrinker.effort.tries = shrinker.tries + ATTEMPTS;
    }
    let max_steps = shrinker.failing.len();
    let mut search = Search { shrinker, best: origin.clone(), max_steps };
    loop {
        let before = search.best.clone();
        search.end_earlier();
        search.remove_faults();
        search.start_later();
        if search.best == before && !search.resample_half() {
            break;
        }
    }
    shrinker.stage("fault plan");
    // No attempt was made to remove a step.
    Minimality::AsFound
}

struct Search<'a, 'b> {
    shrinker: &'a mut TraceShrinker<'b>,
    best: Origin,
    /// The original length. Within it, a run may grow by losing a fault.
    max_steps: usize,
}

impl Search<'_, '_> {
    /// Shortens the fault phase. The run stays the same up to its new end.
    fn end_earlier(&mut self) {
        let mut too_short = Span::ZERO;
        let mut left = BISECTIONS;
        loop {
            let plan = self.best.plan.clone();
            let bounds = std::iter::successors(Some(too_short), |it| Some((*it + plan.stormy) / 2));
            let bounds = Vec::from_iter(bounds.take(left + 1));
            let plans = bounds[1..].iter().map(|end| (plan.without_period(*end, plan.stormy), 0));
            let Some(index) = self.keep_first(plans) else { return };
            too_short = bounds[index];
            left -= index + 1;
        }
    }

    /// Removes ever smaller groups of faults, the latest first.
    fn remove_faults(&mut self) {
        self.keep_first([(Plan { loss: 0, duplication: 0, ..self.best.plan.clone() }, 0)]);
        let mut size = self.best.plan.faults.len();
        while size > 0 {
            let mut starts = Vec::from_iter((0..self.best.plan.faults.len()).step_by(size).rev());
            loop {
                let plan = self.best.plan.clone();
                let without = |&start: &usize| {
                    let mut plan = plan.clone();
                    plan.faults.drain(start..plan.faults.len().min(start + size));
                    (plan, 0)
                };
                let Some(index) = self.keep_first(starts.iter().map(without)) else { break };
                starts.drain(..=index);
            }
            size = size.min(self.best.plan.faults.len()) / 2;
        }
    }

    /// Removes most of the time before the first fault, or else half of it.
    fn start_later(&mut self) {
        let plan = self.best.plan.clone();
        let first = plan.faults.iter().map(|timed| timed.at).min().unwrap_or(plan.stormy);
        let plans = [first / 8, first / 2].map(|kept| plan.without_period(kept, first));
        self.keep_first(
            plans.iter().flat_map(|it| (0..STREAMS).map(|offset| (it.clone(), offset))),
        );
    }

    /// Tries each half of the fault phase with new random streams. If a crash has to hit a narrow
    /// window, removing any earlier fault makes it miss, but another crash may hit.
    fn resample_half(&mut self) -> bool {
        let plan = &self.best.plan;
        let middle = plan.stormy / 2;
        let halves =
            [plan.without_period(middle, plan.stormy), plan.without_period(Span::ZERO, middle)];
        let plans = (1..=RESAMPLES).flat_map(|offset| halves.clone().map(|half| (half, offset)));
        plan.faults.len() > FEW_FAULTS && self.keep_first(plans).is_some()
    }

    /// Keeps the first plan whose run fails in the same way, with fewer steps or faults, and returns
    /// its index. Each plan has an offset that changes the random stream.
    fn keep_first(
        &mut self,
        plans: impl IntoIterator<Item = (Plan, u64), IntoIter: Clone>,
    ) -> Option<usize> {
        let Search { shrinker, best, max_steps } = self;
        let simulator = Simulator::of(shrinker);
        let mut cursor = (plans.into_iter().enumerate(), 0);
        let found = shrinker.first_success(&mut cursor, |(plans, last)| {
            let (index, (plan, offset)) =
                plans.find(|(_, (plan, _))| *plan != best.plan && plan.stormy >= MIN_DURATION)?;
            *last = index;
            let has_fewer_faults = plan.faults.len() < best.plan.faults.len();
            let mut simulator = simulator.clone();
            simulator.max_len = if has_fewer_faults { *max_steps } else { simulator.max_len - 1 };
            let origin = Origin { seed: best.seed, run: best.run.wrapping_add(offset), plan };
            Some(simulator.attempt(origin, simulator.max_len))
        })?;
        shrinker.accept(found.trace, found.violation);
        *best = found.origin;
        Some(cursor.1)
    }
}
