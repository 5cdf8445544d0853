//! Fits the sampled runs to the timers of a model.
//!
//! The default runs suit timers of about a second. A model with much slower or faster ones gets runs
//! whose durations are all multiplied by a [`Scale`], as if its timers had been divided by it.

use crate::protocol::{Protocol, Span};
use crate::scenario::Scenario;
use crate::scenario::simulation::DEFAULT_PHASE;
use crate::simulate::plan::added_scales::{AddedScale, Pilots, Ticks};
use crate::simulate::plan::pace::{Profile, Timeout};
use crate::simulate::plan::preset::Plans;
use crate::simulate::plan::row::ScaleRow;
use crate::simulate::plan::strategy::PlanStrategy;
use crate::simulate::plan::table::SCALES;
use crate::system::untyped::AnyScenario;

/// The delays that the default runs suit.
const SLOWEST_FITTING: Span = Span::seconds(5);
const FASTEST_FITTING: Span = Span::millis(10);
/// If no timer is slower than this, the default latencies exceed every timeout.
const SLOWEST_AT_LEAST: Span = Span::millis(50);
/// A timer with a longer delay is taken to mean "never".
const NEVER: Span = Span::seconds(30 * 24 * 3_600);

/// The most steps of an average run that is stretched, unless the step limit is low.
const MAX_STEPS: u64 = 250_000;
/// Stretched runs are rare enough to cost about this many steps for each run of a campaign.
pub(super) const MEAN_STEPS: u64 = 5_000;
/// Runs with fewer steps are never shortened for their cost.
const AFFORDABLE_STEPS: u64 = 50_000;
/// The most clock ticks of a stretched run.
const MAX_TICKS: u64 = 100_000;
/// The number of scales that are measured. A longer run may set a slower timer.
const ATTEMPTS: usize = 3;

/// A factor for durations, given as what one second becomes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::simulate) struct Scale(Span);

impl Scale {
    pub(in crate::simulate) const ONE: Scale = Scale(Span::seconds(1));
    const MIN: Scale = Scale(Span::millis(1));
    /// A plan allows at most an hour for latency and for a client's wait.
    const MAX_LATENCY: Scale = Scale(Span::seconds(700));

    /// Returns the scale at which a timer with this delay is like one of a second.
    fn for_timer(delay: Span) -> Scale {
        // One significant digit keeps plans readable.
        let micros = delay.max(Scale::MIN.0).as_micros();
        Scale(Span::micros(micros - micros % 10_u64.pow(micros.ilog10())))
    }

    pub(in crate::simulate) fn of(self, span: Span) -> Span {
        let micros = u128::from(span.as_micros()) * u128::from(self.0.as_micros()) / 1_000_000;
        Span::micros(u64::try_from(micros).unwrap_or(u64::MAX).max(1))
    }

    /// Returns the scale at which runs have `max` steps, if they have `steps` at this one.
    pub(super) fn for_steps(self, steps: u64, max: u64) -> Scale {
        Scale::for_timer(self.0 * max / steps.max(1))
    }

    /// Returns whether runs at this scale also suit the timeouts of `other`.
    pub(super) fn is_near(self, other: Scale) -> bool {
        other.0 <= self.0 * 2 && self.0 <= other.0 * 4
    }
}

/// The factor for the durations of faults and between requests, and that for latency and retries.
#[derive(Clone, Copy)]
pub(super) struct Scales {
    pub(super) time: Scale,
    pub(super) latency: Scale,
}

impl Scales {
    pub(super) const ONE: Scales = Scales { time: Scale::ONE, latency: Scale::ONE };
}

/// The delays of the timers that have been set.
#[derive(Clone, Copy)]
pub(in crate::simulate) struct Delays {
    /// A bit for each delay, rounded down to a power of two microseconds.
    powers: u64,
    /// The extremes, apart from those that mean "at once" and "never".
    fastest: u64,
    slowest: u64,
}

impl Default for Delays {
    fn default() -> Delays {
        Delays { powers: 0, fastest: u64::MAX, slowest: 0 }
    }
}

impl Delays {
    #[inline]
    pub(in crate::simulate) fn insert(&mut self, micros: u64) {
        self.powers |= 1 << (micros | 1).ilog2();
        if (1..=NEVER.as_micros()).contains(&micros) {
            (self.fastest, self.slowest) = (self.fastest.min(micros), self.slowest.max(micros));
        }
    }

    pub(in crate::simulate) fn fastest(self) -> Option<Span> {
        (self.fastest < u64::MAX).then_some(Span::micros(self.fastest))
    }

    /// Returns a typical delay for each power of two, in increasing order.
    pub(in crate::simulate) fn classes(self) -> Vec<Span> {
        let powers = (0..u64::BITS).map(|bit| 1 << bit).filter(|power| self.powers & power != 0);
        powers.map(|power| Span::micros(power + power / 2)).collect()
    }
}

impl<P: Protocol> Scenario<P> {
    /// Returns whether the timers are those of a model, and not of a runtime or a transition system.
    pub(crate) fn has_model_timers(&self) -> bool {
        self.runtime_kind().is_model() && self.protocol.as_transitions().is_none()
    }

    /// Returns whether runs are fitted to the timers.
    pub(in crate::simulate) fn fits_runs(&self) -> bool {
        !self.simulation.has_given_length() && self.has_model_timers()
    }

    /// Returns the slowest of these timers. A deadline on a clock needs none, but comes before its last tick.
    pub(in crate::simulate) fn slowest(&self, delays: Delays) -> Span {
        let (clocks, timer) = (&self.clocks, Span::micros(delays.slowest));
        let deadline = (clocks.tick * clocks.until.min(MAX_TICKS / 10) / 2).max(clocks.tick);
        if clocks.of.is_empty() { timer } else { timer.max(deadline.min(NEVER)) }
    }

    /// Returns the scale that suits a timeout, as far as the ticks of the clocks allow.
    pub(super) fn scale_for(&self, timeout: Span) -> Scale {
        let clocks = &self.clocks;
        let max = if clocks.of.is_empty() { NEVER } else { clocks.tick * (MAX_TICKS / 20) };
        Scale::for_timer(timeout.min(max).min(NEVER))
    }

    /// Returns the timeout of a stall with these timers, if the default is too short for them.
    pub(in crate::simulate) fn stall_timeout(&self, delays: Delays) -> Option<Span> {
        let slowest = self.slowest(delays);
        let fitted = || Scale::for_timer(slowest).of(DEFAULT_PHASE);
        (slowest > SLOWEST_FITTING && self.fits_runs()).then(fitted)
    }

    /// Returns the number of steps up to which a phase of a run is stretched.
    pub(in crate::simulate) fn stretched_steps(&self) -> u64 {
        (self.simulation.steps / 4).min(MAX_STEPS)
    }
}

/// The scales of a scenario's runs.
#[derive(Clone)]
pub(crate) struct Fit {
    /// Those that the delays of the timers suggest, in increasing order.
    pub(super) scales: Vec<Scales>,
    /// One run in this many has the largest.
    pub(super) period: u64,
    pub(super) added: Vec<(&'static ScaleRow, AddedScale)>,
    pub(super) counted_timeouts: Vec<Timeout>,
}

impl Fit {
    fn new(scales: Vec<Scales>, period: u64) -> Fit {
        Fit { scales, period, added: Vec::new(), counted_timeouts: Vec::new() }
    }

    /// Adds the scales that the delays of the timers do not show.
    pub(in crate::simulate) fn varied(
        self,
        scenario: &AnyScenario,
        strategy: &PlanStrategy,
        ticks: Ticks,
        measure: &dyn Fn(&PlanStrategy, Delays) -> Profile,
    ) -> Fit {
        let steps_at = &|scales| measure(&strategy.at_scale(scales), Delays::default()).steps;
        let pilots = Pilots { scenario, fitted: &self.scales, ticks: &ticks, steps_at };
        let mut added = Vec::new();
        for row in SCALES {
            if (row.applies)(scenario, strategy) {
                let scales = (row.choose)(&pilots, row.turns);
                added.extend(scales.into_iter().map(|scale| (row, scale)));
            }
        }

        Fit { added, counted_timeouts: ticks.timeouts, ..self }
    }

    /// Chooses the scales for the delays of the timers. `measure` executes the start of a few runs.
    pub(in crate::simulate) fn measure<P: Protocol>(
        scenario: &Scenario<P>,
        strategy: &PlanStrategy,
        measure: &dyn Fn(&PlanStrategy, Delays) -> Profile,
    ) -> Fit {
        let only = |time, latency| Fit::new(vec![Scales { time, latency }], 1);
        if !scenario.fits_runs() || matches!(strategy.plans, Plans::Given(_)) {
            return only(Scale::ONE, Scale::ONE);
        }
        let Profile { mut delays, mut steps } = measure(strategy, Delays::default());
        let (fastest, slowest) = (Span::micros(delays.fastest), scenario.slowest(delays));
        let affordable = AFFORDABLE_STEPS.max(scenario.simulation.steps / 4);
        if fastest < SLOWEST_AT_LEAST && slowest < SLOWEST_AT_LEAST && steps > MEAN_STEPS {
            let scale = Scale::for_timer(slowest * 4);
            return only(scale, scale);
        } else if fastest < FASTEST_FITTING && steps > affordable {
            return only(Scale::ONE.for_steps(steps, affordable), Scale::ONE);
        }
        // Slower messages could keep a correct protocol from reaching its progress goal.
        let latency =
            if strategy.has_progress_goal { Scale::ONE } else { Scale::for_timer(fastest * 10) };
        let with_latency = |time| Scales { time, latency: latency.clamp(Scale::ONE, time) };
        let mut longest = Scale::ONE;
        for _ in 0..ATTEMPTS {
            let slowest = scenario.slowest(delays);
            let next = scenario.scale_for(slowest);
            if slowest <= SLOWEST_FITTING || next <= longest {
                break;
            }
            longest = next;
            Profile { delays, steps } = measure(&strategy.at_scale(with_latency(next)), delays);
            if steps > scenario.stretched_steps() {
                longest = next.for_steps(steps, scenario.stretched_steps()).max(Scale::ONE);
                steps = scenario.stretched_steps();
                break;
            }
        }
        let mut scales = Vec::new();
        let timers = delays.classes().into_iter().filter(|delay| *delay > fastest * 2);
        for delay in [fastest].into_iter().chain(timers) {
            let scale = if delay > SLOWEST_FITTING { Scale::for_timer(delay) } else { Scale::ONE };
            if scale.0 * 4 < longest.0 && scales.last().is_none_or(|last| scale > *last) {
                scales.push(scale);
            }
        }
        scales.push(longest);
        let period = (steps / MEAN_STEPS).max(2);
        Fit::new(scales.into_iter().map(with_latency).collect(), period)
    }
}

impl PlanStrategy {
    /// Returns whether its runs can be [varied](Fit::varied).
    pub(in crate::simulate) fn can_vary<P: Protocol>(&self, scenario: &Scenario<P>) -> bool {
        !matches!(self.plans, Plans::Given(_))
            && !scenario.runtime_kind().is_programs()
            && self.fault_phase > Span::ZERO
    }

    pub(super) fn at_scale(&self, Scales { time, latency }: Scales) -> PlanStrategy {
        let mut scaled = self.clone();
        if time != Scale::ONE {
            scaled.fault_phase = time.of(self.fault_phase);
        }
        (scaled.scale, scaled.latency_scale) = (time, latency.min(Scale::MAX_LATENCY));
        scaled
    }

    /// Returns the scale of the latency in tail runs, whose long delays end with the faults.
    pub(super) fn tail_scale(&self) -> Scale {
        self.scale.min(Scale::MAX_LATENCY)
    }
}
