//! Samples the plan of a run with shifting partitions.
//!
//! Many bugs of leader changes need a leader that is left with a minority and some clients, several
//! times in a row, or a reply that arrives a few terms late. Independent faults rarely give either.

use rand_chacha::ChaCha8Rng;

use crate::protocol::{NodeId, Span, Units};
use crate::scenario::FaultKinds;
use crate::simulate::plan::pace::Profile;
use crate::simulate::plan::sampled::SampledRun;
use crate::simulate::plan::strategy::{PlanStrategy, pick, whole_millis};
use crate::simulate::run::routing::MAX_SLOWED_DELAY;
use crate::simulate::{Fault, Latency, Plan, TimedFault};
use crate::system::untyped::AnyScenario;
use crate::util::random::{below, between};

/// The mean time between two partitions, and the mean think time, in percent of a timeout.
const TURN_PERCENT: [u64; 3] = [60, 100, 150];
const THINK_PERCENT: [u64; 4] = [6, 12, 25, 50];
/// The mean latency, in percent of a timeout.
const LATENCY_PERCENT: [u64; 3] = [1, 3, 10];
/// A late message takes up to this many timeouts.
const LATE_TIMEOUTS: u64 = 4;
/// The most partitions of a run, so that its plan can be shrunk in reasonable time.
const MAX_TURNS: usize = 200;

pub(super) fn applies(scenario: &AnyScenario, strategy: &PlanStrategy) -> bool {
    strategy.can_vary(scenario)
        && strategy.plans.allow_pacing()
        && strategy.kinds.partitions
        && strategy.nodes > 1
}

pub(super) fn sample(run: SampledRun<'_>, stream: &mut ChaCha8Rng) -> Plan {
    run.strategy().sample_splits(stream, run.profile())
}

impl PlanStrategy {
    fn sample_splits(&self, stream: &mut ChaCha8Rng, profile: Profile) -> Plan {
        let timeout = self.sample_timeout(stream, profile).length;
        let mut share = |percent: &[u64]| timeout * pick(stream, percent) / 100;
        let turn = share(&TURN_PERCENT).as_micros();
        let think = share(&THINK_PERCENT).max(2.ms());
        let latency = self.clamp_latency(share(&LATENCY_PERCENT)) * 2;
        let (mut plan, kinds) = self.sample_conditions(stream, Some(think));
        // Only with bounded latency is it known when a late message arrives.
        plan.latency = Latency::Uniform { least: Span::ZERO, most: latency };
        plan.network = None;
        // Heavy loss would leave no progress for the partitions to disrupt.
        plan.loss /= 2;
        plan.workload.clients = self.clients;
        self.sample_workload(stream, &mut plan);

        let others = FaultKinds { partitions: false, patterns: false, slow: false, ..kinds };
        let mut faults = self.sample_faults(stream, others, plan.stormy);
        let mut at = whole_millis(between(stream, 0, turn));
        for _ in 0..MAX_TURNS {
            if at >= plan.stormy {
                break;
            }
            let lasts = whole_millis(between(stream, turn / 2, turn * 3 / 2));
            let side = self.sample_subset(stream);
            if (1..self.nodes.into()).contains(&side.len()) {
                faults.push(TimedFault { at, lasts, fault: Fault::Split(side) });
            }
            let late = timeout * LATE_TIMEOUTS;
            if self.kinds.slow && late <= MAX_SLOWED_DELAY * 2 {
                let late = late.min(MAX_SLOWED_DELAY);
                if at + lasts + late <= plan.stormy {
                    let links = self.sample_slow_links(stream, latency, late);
                    faults.extend(links.into_iter().map(|fault| TimedFault { at, lasts, fault }));
                }
            } else if self.kinds.pauses && below(stream, 8) == 0 {
                // The messages to a paused node wait for any time, but not beyond the fault phase.
                let lasts = whole_millis(between(stream, timeout.as_micros(), late.as_micros()));
                faults.push(TimedFault {
                    at,
                    lasts,
                    fault: Fault::Pause(self.sample_node(stream)),
                });
            }
            at = at + lasts;
        }
        self.with_admitted_faults(plan.with(faults))
    }

    /// Samples a set of nodes. All sets are equally likely.
    fn sample_subset(&self, stream: &mut ChaCha8Rng) -> Vec<NodeId> {
        (0..self.nodes).map(NodeId).filter(|_| below(stream, 2) == 0).collect()
    }

    /// Samples distinct links on which messages take up to `late`, instead of up to `latency`.
    fn sample_slow_links(&self, stream: &mut ChaCha8Rng, latency: Span, late: Span) -> Vec<Fault> {
        let times @ 2.. = (late.as_micros() / latency.as_micros()) as u32 else {
            return Vec::new();
        };
        let senders = self.sample_subset(stream);
        let slow_link = |from: NodeId| {
            let offset = between(stream, 1, u64::from(self.nodes) - 1) as u8;
            Fault::SlowLink { from, to: self.node_after(from.0, offset), times }
        };
        senders.into_iter().map(slow_link).collect()
    }
}
