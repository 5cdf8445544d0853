//! How long a run waits for its progress goal.

use crate::protocol::Span;
use crate::simulate::plan::time_scale::Delays;
use crate::simulate::plan::traits::RunTraits;
use crate::simulate::run::PreparedScenario;

pub(super) struct Deadline {
    /// The current length of the recovery phase.
    pub(super) length: Span,
    pub(super) extended: Option<Span>,
    /// The time before which that phase does not start to count. A paced run may stop its
    /// faults at once, but must not leave a protocol less time to start than a timed run does.
    /// Nor must a tail run, which may achieve nothing until its delays end.
    pub(super) warm_up: Span,
    /// The delays of the timers that have been set.
    pub(super) delays: Delays,
    /// The number of steps in the fault phase, once it has ended.
    pub(super) fault_steps: u64,
}

impl Deadline {
    pub(super) fn new(prepared: &PreparedScenario<'_>, traits: RunTraits) -> Deadline {
        let config = &prepared.scenario.storm;
        let warm_up = match traits.warm_up {
            Some(time) if config.progress.is_some() => time,
            _ => Span::ZERO,
        };
        Deadline {
            length: if config.progress.is_some() { config.healed } else { Span::ZERO },
            extended: prepared.extended_recovery,
            warm_up,
            delays: Delays::default(),
            fault_steps: 0,
        }
    }

    /// Returns the end of the recovery phase, in microseconds.
    #[inline]
    pub(super) fn end(&self, fault_phase: Span) -> u64 {
        (fault_phase.max(self.warm_up) + self.length).as_micros()
    }
}
