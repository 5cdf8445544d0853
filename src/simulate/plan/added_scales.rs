//! The time scales that the delays of timers do not show.
//!
//! A model may count its timeouts in ticks of a recurring timer, and then those delays say little. So
//! whatever scales they suggest, some runs take the scales of this file instead.

use crate::protocol::Span;
use crate::simulate::RunId;
use crate::simulate::plan::idle;
use crate::simulate::plan::pace::Timeout;
use crate::simulate::plan::row::{Every, every};
use crate::simulate::plan::strategy::{LONGEST_BUSY_PHASE, PlanStrategy};
use crate::simulate::plan::time_scale::{MEAN_STEPS, Scale, Scales};
use crate::system::untyped::AnyScenario;

/// A long run suits a timeout of this many ticks, and lasts 20 times as long.
pub(in crate::simulate) const LONG_RUN_TICKS: u64 = 200;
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

/// What the pilot runs show of a scenario.
pub(super) struct Pilots<'a> {
    pub(super) scenario: &'a AnyScenario,
    /// The scales for the delays of the timers, in increasing order.
    pub(super) fitted: &'a [Scales],
    pub(super) ticks: &'a Ticks,
    /// Estimates the steps of a run.
    pub(super) steps_at: &'a dyn Fn(Scales) -> u64,
}

/// A scale, and the runs that have it.
#[derive(Clone, Copy)]
pub(super) struct AddedScale {
    pub(super) scales: Scales,
    turns: Every,
    /// If set, the fault phase has its full length, or ends after this many steps.
    pub(super) max_steps: Option<u64>,
    /// Replaces the counted timeouts that the pilot run has seen.
    pub(super) assumed_timeout: Option<Timeout>,
}

impl AddedScale {
    fn of_full_length(scales: Scales, turns: Every, max_steps: u64) -> AddedScale {
        AddedScale { scales, turns, max_steps: Some(max_steps), assumed_timeout: None }
    }

    pub(super) fn applies_to(&self, run: RunId) -> bool {
        // A paced run is short in any case.
        let has_kind = self.max_steps.is_none() || matches!(run, RunId::Timed(_));
        has_kind && self.turns.includes(run.timed())
    }
}

/// Returns whether `SimulationConfig::lasts` asks for a longer fault phase than other runs have.
pub(super) fn has_long_phase(scenario: &AnyScenario, _: &PlanStrategy) -> bool {
    scenario.simulation.max_fault_phase() > LONGEST_BUSY_PHASE
}

pub(super) fn for_given_length(pilots: &Pilots<'_>, turns: Every) -> Vec<AddedScale> {
    vec![AddedScale::of_full_length(Scales::ONE, turns, pilots.scenario.simulation.steps / 2)]
}

pub(super) fn for_idle_gaps(pilots: &Pilots<'_>, turns: Every) -> Vec<AddedScale> {
    let max_steps = pilots.scenario.stretched_steps().min(idle::MAX_STEPS);
    vec![AddedScale::of_full_length(Scales::ONE, turns, max_steps)]
}

/// Returns a large scale if a timer recurs, because the pilot run may have missed what it counts.
pub(super) fn for_many_ticks(pilots: &Pilots<'_>, turns: Every) -> Vec<AddedScale> {
    let Pilots { scenario, fitted, ticks, .. } = *pilots;
    let (shortest, longest) = (fitted[0], fitted[fitted.len() - 1]);
    let Some(period) = ticks.period else { return Vec::new() };
    let time = scenario.scale_for(period * LONG_RUN_TICKS);
    if time <= longest.time.max(Scale::ONE) {
        return Vec::new();
    }

    vec![AddedScale {
        scales: Scales { time, ..shortest },
        turns,
        max_steps: Some(scenario.stretched_steps().min(LONG_RUN_STEPS)),
        assumed_timeout: Some(Timeout { length: time.of(Span::seconds(1)), ticks: LONG_RUN_TICKS }),
    }]
}

/// Returns the scale 1, if no other run has it.
pub(super) fn for_default_length(pilots: &Pilots<'_>, turns: Every) -> Vec<AddedScale> {
    let Pilots { scenario, fitted, steps_at, .. } = *pilots;
    if fitted.iter().any(|scales| scales.time == Scale::ONE) {
        return Vec::new();
    }

    // With the default latency, very fast timers would time out on every message.
    let scales = Scales { time: Scale::ONE, latency: fitted[0].latency.min(Scale::ONE) };
    let max_steps = scenario.stretched_steps();
    let rarity = steps_at(scales).min(max_steps) / MEAN_STEPS;
    let period = turns.period.max(2 * (rarity | 1));
    vec![AddedScale::of_full_length(scales, turns.with_period(period), max_steps)]
}

/// Returns a scale for each counted timeout that no other scale suits.
pub(super) fn for_counted_timeouts(pilots: &Pilots<'_>, turns: Every) -> Vec<AddedScale> {
    let Pilots { scenario, fitted, ticks, steps_at } = *pilots;
    let (shortest, max_steps) = (fitted[0], scenario.stretched_steps());
    let mut covered = Vec::from_iter(fitted.iter().map(|scales| scales.time));
    let mut min_period = turns.period;
    let mut added = Vec::new();
    for timeout in &ticks.timeouts {
        let time = scenario.scale_for(timeout.length);
        if time < shortest.time || covered.iter().any(|other| other.is_near(time)) {
            continue;
        }
        covered.push(time);

        // Slower messages could keep a correct protocol from reaching its progress goal.
        let latency = if scenario.simulation.progress.is_some() { shortest.latency } else { time };
        let mut scales = Scales { time, latency };
        let steps = steps_at(scales);
        if steps > max_steps {
            scales.time = time.for_steps(steps, max_steps).max(shortest.time);
        }

        // Odd periods include the runs that tail runs follow.
        let period = (steps.min(max_steps) / MEAN_STEPS).max(min_period) | 1;
        min_period = period + 2;
        let turns = every(period, period / 2);
        added.push(AddedScale { scales, turns, max_steps: None, assumed_timeout: None });
    }
    added
}
