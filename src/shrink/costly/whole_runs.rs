//! Shrinks a trace only by simulating simpler plans.
//!
//! Removing a step delays it forever. That alone fails a check which expects the nodes to have had
//! time, such as one of convergence. In a whole run, they have had it.

use crate::protocol::Span;
use crate::shrink::lenient::same_kind;
use crate::shrink::{Minimality, Origin, TraceShrinker};
use crate::simulate::{Plan, record};
use crate::system::untyped::AnyAct;

/// The default number of attempts.
const ATTEMPTS: u64 = 80;
/// The number of times that the end of the fault phase is bisected.
const BISECTIONS: u32 = 5;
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
        for _ in 0..BISECTIONS {
            let end = self.best.plan.stormy;
            let middle = (too_short + end) / 2;
            if !self.attempt(self.best.plan.without_period(middle, end), 0) {
                too_short = middle;
            }
        }
    }

    /// Removes ever smaller groups of faults, the latest first.
    fn remove_faults(&mut self) {
        self.attempt(Plan { loss: 0, duplication: 0, ..self.best.plan.clone() }, 0);
        let mut size = self.best.plan.faults.len();
        while size > 0 {
            for start in (0..self.best.plan.faults.len()).step_by(size).rev() {
                let mut plan = self.best.plan.clone();
                plan.faults.drain(start..plan.faults.len().min(start + size));
                self.attempt(plan, 0);
            }
            size = size.min(self.best.plan.faults.len()) / 2;
        }
    }

    /// Removes most of the time before the first fault, or else half of it.
    fn start_later(&mut self) {
        let plan = self.best.plan.clone();
        let first = plan.faults.iter().map(|timed| timed.at).min().unwrap_or(plan.stormy);
        for kept in [first / 8, first / 2] {
            if (0..STREAMS).any(|offset| self.attempt(plan.without_period(kept, first), offset)) {
                return;
            }
        }
    }

    /// Tries each half of the fault phase with new random streams. If a crash has to hit a narrow
    /// window, removing any earlier fault makes it miss, but another crash may hit.
    fn resample_half(&mut self) -> bool {
        let plan = &self.best.plan;
        let middle = plan.stormy / 2;
        let halves =
            [plan.without_period(middle, plan.stormy), plan.without_period(Span::ZERO, middle)];
        plan.faults.len() > FEW_FAULTS
            && (1..=RESAMPLES)
                .any(|offset| halves.iter().any(|half| self.attempt(half.clone(), offset)))
    }

    /// Keeps `plan` if its run fails in the same way, with fewer steps or faults. `offset` changes
    /// the random stream.
    fn attempt(&mut self, plan: Plan, offset: u64) -> bool {
        let Search { shrinker, best, max_steps } = self;
        if plan == best.plan || plan.stormy < MIN_DURATION || shrinker.is_exhausted() {
            return false;
        }
        let has_fewer_faults = plan.faults.len() < best.plan.faults.len();
        let limit = if has_fewer_faults { *max_steps } else { shrinker.failing.len() - 1 };
        let mut scenario = shrinker.scenario.clone();
        scenario.storm.steps = limit as u64;
        let run = best.run.wrapping_add(offset);
        let only = Some(shrinker.violation.invariant.as_str());
        let (outcome, trace) = record(&scenario, &plan, (best.seed, run), only);
        shrinker.count_attempt(outcome.tally.steps);
        let Some(violation) = outcome.violation.filter(|found| {
            trace.len() <= limit && same_kind(&scenario, found, &shrinker.violation)
        }) else {
            return false;
        };
        shrinker.accept(trace, violation);
        (best.plan, best.run) = (plan, run);
        true
    }
}
