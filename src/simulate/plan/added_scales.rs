//! The time scales that the delays of timers do not show.
//!
//! A model may count its timeouts in ticks of a recurring timer, and then those delays say little. So
//! whatever scales they suggest, some runs take the scales of this file instead.

use crate::protocol::{Protocol, Span};
use crate::scenario::Scenario;
use crate::simulate::RunId;
use crate::simulate::plan::idle;
use crate::simulate::plan::pace::Timeout;
use crate::simulate::plan::strategy::LONGEST_BUSY_PHASE;
use crate::simulate::plan::time_scale::{MEAN_STEPS, Scale, Scales};

/// A long run suits a timeout of this many ticks, and lasts 20 times as long.
pub(super) const LONG_RUN_TICKS: u64 = 200;
/// The most steps in its fault phase.
const LONG_RUN_STEPS: u64 = 100_000;

/// What a pilot run shows of a model's recurring timers.
#[derive(Clone, Default)]
pub(in crate::simulate) struct Ticks {
    /// The mean time between the timeouts of the node that has the most, if they recur.
    pub(in crate::simulate) period: Option<Span>,
    /// The timeouts that are counted in ticks, with the longest first.
    pub(in crate::simulate) timeouts: Vec<Timeout>,
}

/// Why a scale is added.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    /// The scenario asks for a longer fault phase than the other runs have.
    FullLength,
    /// A timer recurs, and the pilot run may have missed what it counts.
    ManyTicks,
    /// The pilot run has seen a timeout that is counted in ticks.
    CountedTimeout,
    /// The clients of a service have idle gaps, in a fault phase of up to this length.
    IdleGaps(Span),
}

/// A scale, and the runs that have it.
#[derive(Clone, Copy)]
pub(super) struct AddedScale {
    pub(super) reason: Reason,
    pub(super) scales: Scales,
    /// The timed runs `first`, `first + period`, and so on. No period is a multiple of 4, so that some
    /// of them have shifting partitions and others do not.
    first: u64,
    period: u64,
    /// If set, the fault phase has its full length, or ends after this many steps.
    pub(super) max_steps: Option<u64>,
}

impl AddedScale {
    pub(super) fn applies_to(&self, run: RunId) -> bool {
        // A paced run is short in any case.
        let has_kind = self.max_steps.is_none() || matches!(run, RunId::Timed(_));
        has_kind && run.timed() % self.period == self.first
    }
}

/// Returns the scale that reaches the length in `SimulationConfig::lasts`, if other runs do not.
pub(super) fn for_given_length<P: Protocol>(scenario: &Scenario<P>) -> Option<AddedScale> {
    (scenario.storm.stormy > LONGEST_BUSY_PHASE).then_some(AddedScale {
        reason: Reason::FullLength,
        scales: Scales::ONE,
        first: 0,
        period: 10,
        max_steps: Some(scenario.storm.steps / 2),
    })
}

/// Returns the runs with idle gaps, if the scenario has any.
pub(super) fn for_idle_gaps<P: Protocol>(scenario: &Scenario<P>) -> Option<AddedScale> {
    Some(AddedScale {
        reason: Reason::IdleGaps(idle::longest_phase(scenario)?),
        scales: Scales::ONE,
        first: 7,
        period: idle::PERIOD,
        max_steps: Some(scenario.stretched_steps().min(idle::MAX_STEPS)),
    })
}

/// Returns the scales to add to `fitted`, in order of precedence. `steps_at` estimates the steps of a run.
pub(super) fn for_default_length<P: Protocol>(
    scenario: &Scenario<P>,
    fitted: &[Scales],
    ticks: &Ticks,
    steps_at: &dyn Fn(Scales) -> u64,
) -> Vec<AddedScale> {
    let max_steps = scenario.stretched_steps();
    let (shortest, longest) = (fitted[0], fitted[fitted.len() - 1]);
    let mut added = Vec::new();

    if let Some(period) = ticks.period
        && let time = scenario.scale_for(period * LONG_RUN_TICKS)
        && time > longest.time.max(Scale::ONE)
    {
        added.push(AddedScale {
            reason: Reason::ManyTicks,
            scales: Scales { time, ..shortest },
            first: 10,
            period: 26,
            max_steps: Some(max_steps.min(LONG_RUN_STEPS)),
        });
    }

    if fitted.iter().all(|scales| scales.time != Scale::ONE) {
        // With the default latency, very fast timers would time out on every message.
        let scales = Scales { time: Scale::ONE, latency: shortest.latency.min(Scale::ONE) };
        let rarity = steps_at(scales).min(max_steps) / MEAN_STEPS;
        added.push(AddedScale {
            reason: Reason::FullLength,
            scales,
            first: 6,
            period: 2 * (rarity.max(5) | 1),
            max_steps: Some(max_steps),
        });
    }

    let mut covered = Vec::from_iter(fitted.iter().map(|scales| scales.time));
    let mut period = 1;
    for timeout in &ticks.timeouts {
        let time = scenario.scale_for(timeout.length);
        if time < shortest.time || covered.iter().any(|other| other.is_near(time)) {
            continue;
        }
        covered.push(time);
        // Slower messages could keep a correct protocol from reaching its progress goal.
        let latency = if scenario.storm.progress.is_some() { shortest.latency } else { time };
        let mut scales = Scales { time, latency };
        let steps = steps_at(scales);
        if steps > max_steps {
            scales.time = time.for_steps(steps, max_steps).max(shortest.time);
        }
        // Odd periods include the runs that tail runs follow.
        period = (steps.min(max_steps) / MEAN_STEPS).max(period + 2) | 1;
        let reason = Reason::CountedTimeout;
        added.push(AddedScale { reason, scales, first: period / 2, period, max_steps: None });
    }
    added
}
