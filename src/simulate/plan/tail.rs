//! Samples the plan of a tail run, and decides how many of them a campaign adds.
//!
//! Some bugs need one message to be overtaken by a whole exchange of others. So a tail run has
//! heavy-tailed latency.

use rand_chacha::ChaCha8Rng;

use crate::protocol::{Protocol, Span, Units};
use crate::scenario::Scenario;
use crate::scenario::facts::TailRuns;
use crate::simulate::plan::sampled::SampledRun;
use crate::simulate::plan::splits;
use crate::simulate::plan::strategy::{PlanStrategy, pick};
use crate::simulate::plan::table::{TAIL, TAIL_TOP_UP};
use crate::simulate::{Latency, Plan, Plans};

/// The median latencies in milliseconds. Each run samples one.
const MEDIANS: [u64; 4] = [2, 10, 50, 250];

/// One message in six takes over 20 times the median, and one in 44 over 400 times.
const SPREAD: u32 = 3_000;

/// The latency after faults stop. Timed runs sample it too, so progress goals allow for it.
pub(in crate::simulate) const HEALED_LATENCY: Latency =
    Latency::Uniform { least: Span::ZERO, most: Span::millis(10) };

/// The most tail runs after one timed run.
const MAX_TAIL_RUNS: u64 = 128;

/// The first timed runs are topped up to a minimum of steps each. That makes a short simulation
/// thorough, without slowing down a long one. The bugs that need it were those of scripts and of
/// protocols without clients, so generated workloads are not topped up.
const TOPPED_UP_RUNS: u64 = 100;
const MIN_STEPS: u64 = 2_000;

pub(super) fn sample(run: SampledRun<'_>, stream: &mut ChaCha8Rng) -> Plan {
    let mut plan = run.strategy().sample(stream);
    run.strategy().add_tail(stream, &mut plan);
    plan
}

pub(super) fn sample_with_splits(run: SampledRun<'_>, stream: &mut ChaCha8Rng) -> Plan {
    let mut plan = splits::sample(run, stream);
    // A user can request a tail run by its number, even if the scenario has none.
    if run.strategy().has_tail_runs() {
        run.strategy().add_tail(stream, &mut plan);
    }
    plan
}

impl<P: Protocol> Scenario<P> {
    /// Whether this is a model in which a message may be delayed for any time.
    pub(in crate::simulate) fn allows_long_delays(&self) -> bool {
        let kinds = self.simulated_faults();
        (kinds.pauses || kinds.slow) && self.runtime_kind().is_model()
    }
}

impl TailRuns {
    /// Returns whether another run follows these. Very short runs have few schedules, so their number
    /// stays within twice their mean length.
    pub(in crate::simulate) fn need_more(self, budget: u64) -> bool {
        self.steps < budget && self.runs < MAX_TAIL_RUNS && self.runs * self.runs <= 2 * self.steps
    }
}

impl PlanStrategy {
    /// Returns whether the scenario and the source of plans leave the latency to tail runs.
    pub(in crate::simulate) fn has_tail_runs(&self) -> bool {
        self.allows_long_delays && self.plans == Plans::Drawn
    }

    /// Turns the plan of a timed run into that of a tail run.
    fn add_tail(&self, stream: &mut ChaCha8Rng, plan: &mut Plan) {
        let median = self.tail_scale().of(pick(stream, &MEDIANS).ms());
        plan.latency = Latency::LogNormal { median, spread: SPREAD };
        plan.network = None;
    }

    /// Returns the number of steps for the tail runs after run `timed`, which took `steps` together
    /// with its paced runs.
    pub(in crate::simulate) fn tail_budget(&self, timed: u64, steps: u64) -> u64 {
        let missing = match timed {
            TOPPED_UP_RUNS.. => 0,
            _ if self.generates_requests || !TAIL_TOP_UP.includes(timed) => 0,
            _ => MIN_STEPS.saturating_sub(steps),
        };
        let share = if TAIL.includes(timed) { steps / 2 } else { 0 };
        share.max(missing * TAIL_TOP_UP.period)
    }
}
