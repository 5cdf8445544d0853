//! Lets the budget of a check end the fault phase of a run.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use splitbrain_invariants::interrupt::abandon;

use crate::protocol::Span;
use crate::simulate::plan::strategy::{LONGEST_BUSY_PHASE, shortest_fault_phase};
use crate::simulate::run::{PreparedScenario, Run};

/// With this many times the allowed messages in flight, a run cannot wait for its progress goal.
const STORM_FACTOR: usize = 64;

/// What the fault phase of one run may cost.
#[derive(Clone)]
pub(crate) struct Allowance {
    pub(crate) steps: u64,
    pub(crate) work: u64,
    /// The messages in flight for each pair of nodes. Every state of a recovery check stores them.
    pub(crate) messages: usize,
    /// The caller's count of work, which includes that of monitors and of earlier runs.
    pub(crate) spent: Arc<AtomicU64>,
}

impl Allowance {
    /// Adds the work so far to the limit, for a run that begins now.
    fn starting_now(&self) -> Allowance {
        Allowance { work: self.work.saturating_add(self.spent.load(Relaxed)), ..self.clone() }
    }

    pub(in crate::simulate) fn doubled(self) -> Allowance {
        Allowance {
            steps: self.steps.saturating_mul(2),
            work: self.work.saturating_mul(2),
            messages: self.messages.saturating_mul(2),
            ..self
        }
    }
}

/// What ends a run for its cost.
pub(super) struct RunLimits {
    /// The number of steps after which the run is over.
    pub(super) steps: u64,
    pub(super) allowance: Option<Allowance>,
    /// The time at which the allowance has stopped the run.
    pub(super) stopped_at: Option<Span>,
}

impl RunLimits {
    pub(super) fn new(prepared: &PreparedScenario<'_>) -> RunLimits {
        let allowance = prepared.allowance.as_ref().map(Allowance::starting_now);
        RunLimits { steps: prepared.max_steps, allowance, stopped_at: None }
    }

    pub(super) fn only_steps(steps: u64) -> RunLimits {
        RunLimits { steps, allowance: None, stopped_at: None }
    }
}

impl Run<'_> {
    /// Returns whether faults must stop now. If that cannot end a storm of messages, abandons the run,
    /// which rules out a pass.
    #[inline]
    pub(super) fn has_spent_allowance(&self) -> bool {
        let Some(Allowance { steps, work, messages, spent }) = &self.limits.allowance else {
            return false;
        };
        let messages = messages * self.nodes.len().pow(2);
        let is_crowded = self.has_more_in_flight(messages);
        let is_spent = self.outcome.tally.steps >= *steps || spent.load(Relaxed) >= *work;
        if (is_spent || is_crowded) && self.may_stop_faults() {
            return true;
        }

        let max = messages * STORM_FACTOR;
        if is_crowded && self.has_more_in_flight(max) {
            let (run, seed) = (self.key.id, self.key.seed);
            abandon(format!(
                "{run} of seed {seed} is undecided: over {max} messages are in flight"
            ));
        }
        false
    }

    /// The messages that wait at a paused or crashed node do not count.
    #[inline]
    fn has_more_in_flight(&self, max: usize) -> bool {
        let counts =
            self.nodes.iter().map(|it| (it.in_flight as usize).saturating_sub(it.suspended.len()));
        self.queue.len() > max && counts.sum::<usize>() > max
    }

    /// A progress goal must leave a protocol as much time to start as in any other run.
    fn may_stop_faults(&self) -> bool {
        let config = &self.scenario.storm;
        let warm_up = shortest_fault_phase(config.stormy.min(LONGEST_BUSY_PHASE));
        self.now < self.faults.end.as_micros()
            && (config.progress.is_none() || self.now >= warm_up.as_micros())
    }
}
