//! Lets the budget of a check end the fault phase of a run, and ends storms of messages.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use splitbrain_invariants::interrupt::abandon;

use crate::protocol::Span;
use crate::protocol::adapters::usage::Usage;
use crate::scenario::simulation::DEFAULT_STEPS;
use crate::simulate::Tally;
use crate::simulate::plan::strategy::{LONGEST_BUSY_PHASE, shortest_fault_phase};
use crate::simulate::run::{PreparedScenario, Run};
use crate::system::Start;

/// With this many times the allowed messages in flight, a run cannot wait for its progress goal.
const STORM_FACTOR: usize = 64;
/// Machines are slow and keep every event. So they have a storm if, after this many steps, at most one
/// in [`STORM_RATIO`] × n² was not a delivery. Among n nodes, one timeout often causes n² messages.
const STORM_STEPS: u64 = 1_000_000;
const STORM_RATIO: u64 = 20;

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
    /// The number of steps after which to look for a storm among machines.
    pub(super) storm_check: u64,
    /// The time at which the allowance has stopped the run.
    pub(super) stopped_at: Option<Span>,
}

impl RunLimits {
    pub(super) fn new(prepared: &PreparedScenario<'_>) -> RunLimits {
        let allowance = prepared.allowance.as_ref().map(Allowance::starting_now);
        let storm_check = if prepared.ends_storms { STORM_STEPS } else { u64::MAX };
        RunLimits { steps: prepared.max_steps, allowance, storm_check, stopped_at: None }
    }

    pub(super) fn only_steps(steps: u64) -> RunLimits {
        RunLimits { steps, allowance: None, storm_check: u64::MAX, stopped_at: None }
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

    /// Abandons a run in which machines do little but answer each other, unless the user has raised the
    /// limit on steps. The default limit would take minutes, and gigabytes.
    #[cold]
    pub(super) fn end_storm(&mut self) {
        self.limits.storm_check += STORM_STEPS;
        let (scenario, Tally { steps, delivered, .. }) = (self.scenario, &self.outcome.tally);
        if !scenario.runtime_kind().is_model()
            || scenario.simulation.steps > DEFAULT_STEPS
            || steps.saturating_sub(*delivered) > steps / STORM_RATIO / scenario.nodes.pow(2) as u64
        {
            return;
        }

        // The handlers of a simulation do not report which wrappers they use.
        let mut usage = Usage::default();
        usage.observe(|| Start::of_trace(scenario, &[]));
        if usage.has_machine() {
            let (run, seed, time) = (self.key.id, self.key.seed, Span::micros(self.now));
            abandon(format!(
                "{run} of seed {seed} is undecided: it has a storm of messages, with {delivered} \
                 deliveries in its first {steps} steps ({time}). Nodes may answer each other forever. \
                 `check` ends such runs early and judges them, and raising SimulationConfig::steps \
                 lets them continue"
            ));
        }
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
        let config = &self.scenario.simulation;
        let warm_up = shortest_fault_phase(config.max_fault_phase().min(LONGEST_BUSY_PHASE));
        self.now < self.faults.end.as_micros()
            && (config.progress.is_none() || self.now >= warm_up.as_micros())
    }
}
