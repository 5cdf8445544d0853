//! How long a run waits for its progress goal.
//!
//! A deadline that the user has given ends the run. Without one, the recovery phase doubles until the run
//! makes progress or reaches the default deadline. It passes the *timeout* on the way, at which the steps
//! of a saved stall end.

use crate::protocol::Span;
use crate::scenario::simulation::DEFAULT_PHASE;
use crate::simulate::counts::{Counts, raise};
use crate::simulate::plan::added_scales::{LONG_RUN_TICKS, Ticks};
use crate::simulate::plan::strategy::PlanStrategy;
use crate::simulate::plan::time_scale::Delays;
use crate::simulate::plan::traits::RunTraits;
use crate::simulate::run::novelty::Novelty;
use crate::simulate::run::{PreparedScenario, Run};

/// The default deadline is this many times the timeout.
pub(in crate::simulate) const TIMEOUT_FACTOR: u64 = 10;

/// A run at the moment at which its timeout has passed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::simulate) struct MissedTimeout {
    pub(in crate::simulate) timeout: Span,
    digest: u64,
}

/// A run that has violated its progress goal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::simulate) struct Stall {
    pub(in crate::simulate) missed: MissedTimeout,
    waited: Span,
}

impl Stall {
    pub(in crate::simulate) fn is_stuck(self) -> bool {
        self.waited >= self.missed.timeout * TIMEOUT_FACTOR
    }
}

/// Why a run that has missed its progress goal has not violated it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Doubt {
    /// The goal is an event, which may need a request.
    NoRequestLeft,
    /// The deadline is ours, and the run is not stuck.
    StillChanging,
}

/// A recovery phase grows to `least` at any cost, and to `most` while it has few steps.
#[derive(Clone, Copy)]
struct Wait {
    least: Span,
    most: Span,
}

pub(super) struct Deadline {
    /// The current length of the recovery phase.
    pub(super) length: Span,
    initial_length: Span,
    waits_until_stuck: bool,
    /// The time before which that phase does not start to count. A paced run may stop its
    /// faults at once, but must not leave a protocol less time to start than a timed run does.
    /// Nor must a tail run, which may achieve nothing until its delays end.
    pub(super) warm_up: Span,
    /// The delays of the timers that have been set.
    pub(super) delays: Delays,
    /// The number of steps in the fault phase, once it has ended.
    fault_steps: u64,
    /// The longest timeout that the model counts in ticks, once it has been needed.
    counted_timeout: Option<Span>,
    missed: Option<MissedTimeout>,
    /// The values that a model has reached since the phase first grew.
    pub(super) novelty: Option<Box<Novelty>>,
    /// Whether the nodes satisfied the goal when faults stopped.
    holds_at_start: bool,
    /// When the goal was reached, if that was before the last event.
    pub(super) reached_at: Option<u64>,
    pub(super) stall: Option<Stall>,
    pub(super) doubt: Option<Doubt>,
}

impl Deadline {
    pub(super) fn new(prepared: &PreparedScenario<'_>, traits: RunTraits) -> Deadline {
        let config = &prepared.scenario.simulation;
        let warm_up = match traits.warm_up {
            Some(time) if config.progress.is_some() => time,
            _ => Span::ZERO,
        };
        Deadline {
            length: config.progress_timeout(),
            initial_length: config.progress_timeout(),
            waits_until_stuck: prepared.rules.waits_until_stuck,
            warm_up,
            delays: Delays::default(),
            fault_steps: 0,
            counted_timeout: None,
            missed: None,
            novelty: None,
            holds_at_start: false,
            reached_at: None,
            stall: None,
            doubt: None,
        }
    }

    /// Returns the end of the recovery phase, in microseconds.
    #[inline]
    pub(super) fn end(&self, fault_phase: Span) -> u64 {
        (fault_phase.max(self.warm_up) + self.length).as_micros()
    }

    /// Returns the factor by which clients slow down, so that a long phase has few requests. They keep
    /// their rate for a while after the timeout, because a livelock may depend on it.
    pub(super) fn slowdown(&self) -> u64 {
        let length =
            self.missed.map_or(self.length, |it| it.timeout.max(self.length / TIMEOUT_FACTOR));
        (length.as_micros() / self.initial_length.as_micros().max(1)).max(1)
    }
}

impl Run<'_> {
    /// Called when faults stop.
    pub(super) fn start_deadline(&mut self) {
        self.deadline.fault_steps = self.outcome.tally.steps;
        if self.measures_recovery() && self.is_at_goal() {
            self.deadline.holds_at_start = true;
        }
    }

    /// Doubles a recovery phase that has ended without progress, unless the run has a deadline or is
    /// stuck. Returns whether it did.
    #[cold]
    pub(super) fn extend_recovery(&mut self) -> bool {
        let is_pilot = self.deadline.length == Span::ZERO;
        if is_pilot || !self.scenario.waits_for_slow_runs() || self.is_at_goal() {
            return false;
        }

        // Saved stalls depend on this timeout.
        if self.deadline.missed.is_none()
            && let Some(most) = self.scenario.stall_timeout(self.deadline.delays)
            && self.extend(Wait { least: most / 5, most })
        {
            return true;
        }
        self.deadline.waits_until_stuck && {
            let wait = self.until_stuck();
            self.extend(wait)
        }
    }

    /// Records that the timeout has passed, unless it had already.
    pub(super) fn miss_timeout(&mut self) -> MissedTimeout {
        let now = MissedTimeout { timeout: self.deadline.length, digest: self.outcome.digest };
        *self.deadline.missed.get_or_insert(now)
    }

    pub(super) fn stall(&self, missed: MissedTimeout) -> Stall {
        Stall { missed, waited: self.deadline.length }
    }

    /// Returns whether a missed goal needs more than the time for a verdict. A run that only records
    /// the steps of a stall has had its verdict.
    fn may_doubt(&self) -> bool {
        self.deadline.waits_until_stuck && !self.plan.rules.strict_deadline
    }

    /// Returns why the run is undecided, given that it has missed its progress goal.
    pub(super) fn doubt(&self) -> Option<Doubt> {
        let has_clients = self.outcome.tally.requests > 0;
        let half_time = self.now.saturating_sub(self.deadline.length.as_micros() / 2);
        if !self.may_doubt() {
            None
        } else if self.scenario.has_progress_event() && has_clients && self.are_clients_done() {
            Some(Doubt::NoRequestLeft)
        } else {
            let novelty = self.deadline.novelty.as_ref()?;
            novelty.has_new_value_since(half_time).then_some(Doubt::StillChanging)
        }
    }

    pub(super) fn describe_deadline(&self, missed: MissedTimeout) -> String {
        match self.may_doubt() && self.scenario.waits_for_slow_runs() {
            true => format!("the default deadline of {}", self.deadline.length),
            false => missed.timeout.to_string(),
        }
    }

    /// Returns the time after faults stop that the run certainly has.
    pub(super) fn recovery_time(&self) -> Span {
        let factor = if self.scenario.waits_for_slow_runs() { TIMEOUT_FACTOR } else { 1 };
        self.deadline.length.max(self.deadline.initial_length * factor)
    }

    fn until_stuck(&mut self) -> Wait {
        let timeout = self.miss_timeout().timeout;
        let shortest = DEFAULT_PHASE * TIMEOUT_FACTOR;
        let timer = self.scenario.slowest(self.deadline.delays);
        // Most slow runs end too early to need the pilot run.
        let counted =
            if self.deadline.length < shortest { Span::ZERO } else { self.counted_timeout() };
        Wait {
            least: shortest.max(timer * 4).max(counted * 8),
            most: (timeout * TIMEOUT_FACTOR).max(timer.max(counted) * 20),
        }
    }

    /// Returns the longest timeout that the model counts in ticks. Long faults may have started one
    /// that the pilot run does not show.
    fn counted_timeout(&mut self) -> Span {
        let scenario = self.scenario;
        if !scenario.has_model_timers() {
            return Span::ZERO;
        }
        *self.deadline.counted_timeout.get_or_insert_with(|| {
            let Ticks { period, timeouts } = Ticks::of(scenario, &PlanStrategy::of(scenario));
            let seen = timeouts.first().map_or(Span::ZERO, |longest| longest.length);
            match period {
                Some(period) if self.faults.end > DEFAULT_PHASE => {
                    seen.max(period * LONG_RUN_TICKS)
                }
                Some(_) | None => seen,
            }
        })
    }

    fn extend(&mut self, Wait { least, most }: Wait) -> bool {
        let length = self.deadline.length;
        let steps = self.outcome.tally.steps - self.deadline.fault_steps;
        let extends = length < most && (length < least || steps < self.scenario.stretched_steps());
        if extends {
            self.deadline.length = most.min(length * 2);
            // The state of a service never repeats.
            if self.may_doubt() && self.scenario.runtime_kind().is_model() {
                self.deadline.novelty.get_or_insert_default().resume(self.now);
            }
            // This run seems to stall, which is worth more steps than the others get.
            self.limits.steps = self.scenario.simulation.steps;
        }
        extends
    }

    /// Saved campaigns with `lasts` or programs continue, and have no such measurement.
    fn measures_recovery(&self) -> bool {
        self.scenario.waits_for_slow_runs()
            || self
                .scenario
                .simulation
                .progress
                .as_ref()
                .is_some_and(|goal| goal.deadline.is_some())
    }

    fn is_at_goal(&self) -> bool {
        self.cluster.reaches(self.scenario.goals.len())
    }

    pub(super) fn count_recovery(&self, counts: &mut Counts) {
        let Deadline { length, initial_length, fault_steps, holds_at_start, reached_at, .. } =
            self.deadline;
        counts.exhausted_runs += u64::from(self.deadline.doubt == Some(Doubt::NoRequestLeft));
        counts.changing_runs += u64::from(self.deadline.doubt == Some(Doubt::StillChanging));
        if length > initial_length {
            raise(&mut counts.longest_recovery_micros, length.as_micros());
        }

        // A goal that holds when faults stop is confirmed by the next step, however late that is.
        let has_held = holds_at_start && self.outcome.tally.steps <= fault_steps + 1;
        if self.progressed() && !has_held && self.measures_recovery() {
            let time = reached_at.unwrap_or(self.now).saturating_sub(self.faults.end.as_micros());
            raise(&mut counts.slowest_progress_micros, time);
        }
    }
}
