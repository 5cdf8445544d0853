//! Samples the faults that only presets or explicit settings enable: partition patterns, slow nodes
//! and links, crash waves, frozen or corrected clocks, and networks.

use rand::rand_core::Rng;

use crate::protocol::{NodeId, Span, Units};
use crate::scenario::FaultKinds;
use crate::simulate::plan::strategy::{
    FaultChoice, PlanStrategy, pick, sample_signed, whole_millis,
};
use crate::simulate::plan::topology::{Link, Loss, Network, Topology};
use crate::simulate::plan::{Fault, Plan, TimedFault};
use crate::util::random::{below, between, exponential};

impl PlanStrategy {
    /// Returns the enabled choices beyond the basic faults.
    pub(in crate::simulate) fn patterns(&self, kinds: FaultKinds) -> Vec<FaultChoice> {
        let mut sampled = Vec::new();
        let mut add = |enabled: bool, choices: &[FaultChoice]| {
            sampled.extend(choices.iter().filter(|_| enabled))
        };
        let patterns = kinds.patterns && self.nodes > 1;
        add(patterns, &[FaultChoice::Flapping]);
        add(patterns && self.nodes > 2, &[FaultChoice::Minority]);
        add(patterns && self.nodes > 3, &[FaultChoice::Ring]);
        add(kinds.slow, &[FaultChoice::SlowNode]);
        add(kinds.slow && self.nodes > 1, &[FaultChoice::SlowLink]);
        let waves = kinds.waves && !self.may_crash.is_empty();
        add(waves, &[FaultChoice::AllCrash, FaultChoice::Rolling, FaultChoice::CrashLoop]);
        let corrections = kinds.corrections && !self.clocks.is_empty();
        add(corrections, &[FaultChoice::Stuck, FaultChoice::Smear, FaultChoice::Step]);
        sampled
    }

    /// Samples one fault, which may consist of several.
    pub(in crate::simulate) fn sample_pattern(
        &self,
        stream: &mut impl Rng,
        kind: FaultChoice,
        at: Span,
        duration: Span,
    ) -> Vec<TimedFault> {
        let one = |fault: Fault| vec![TimedFault { at, lasts: duration, fault }];
        let times = between(stream, 3, 10) as u32;
        let several = |plan: Plan| plan.faults;
        let base = Plan::fault_free(Span::ZERO);
        match kind {
            FaultChoice::Minority => one(Fault::minority(self.nodes, self.sample_node(stream))),
            FaultChoice::Ring => one(Fault::ring_of_majorities(self.sample_ring(stream))),
            FaultChoice::Flapping => {
                let partition = self.sample_fault(stream, FaultChoice::OnePath);
                let partition = match (below(stream, 2), &partition) {
                    (0, Fault::OneWay { from, .. }) => Fault::Isolate(*from),
                    (_, _) => partition,
                };
                several(base.flapping(
                    at,
                    partition,
                    [sample_short(stream), sample_short(stream)],
                    times,
                ))
            }
            FaultChoice::SlowNode => {
                let times = pick(stream, &[3, 10, 50]);
                one(Fault::SlowNode { node: self.sample_node(stream), times })
            }
            FaultChoice::SlowLink => {
                let times = pick(stream, &[3, 10, 50]);
                let Fault::OneWay { from, to } = self.sample_fault(stream, FaultChoice::OnePath)
                else {
                    unreachable!("a one-way fault was requested")
                };
                one(Fault::SlowLink { from, to, times })
            }
            FaultChoice::AllCrash => several(base.crash_of_all(at, &self.may_crash, duration)),
            FaultChoice::Rolling => {
                let every = duration + sample_short(stream);
                several(base.rolling_restart(at, &self.may_crash, duration, every))
            }
            FaultChoice::CrashLoop => {
                let node = pick(stream, &self.may_crash);
                let down = sample_short(stream);
                several(base.crash_loop(at, node, [down, sample_short(stream)], times))
            }
            FaultChoice::Stuck => one(Fault::Stuck(pick(stream, &self.clocks))),
            FaultChoice::Smear | FaultChoice::Step => {
                let node = pick(stream, &self.clocks);
                let by = sample_signed(stream, 2 * self.clock_error);
                let duration =
                    if matches!(kind, FaultChoice::Step) { Span::ZERO } else { duration };
                vec![TimedFault { at, lasts: duration, fault: Fault::Smear { node, by } }]
            }
            FaultChoice::Isolate
            | FaultChoice::Split
            | FaultChoice::Bridge
            | FaultChoice::OnePath
            | FaultChoice::Pause
            | FaultChoice::Crash
            | FaultChoice::Wipe
            | FaultChoice::PowerCut
            | FaultChoice::Jump => one(self.sample_fault(stream, kind)),
        }
    }

    pub(super) fn sample_node(&self, stream: &mut impl Rng) -> NodeId {
        NodeId(below(stream, u64::from(self.nodes)) as u8)
    }

    /// Returns all nodes in random order.
    fn sample_ring(&self, stream: &mut impl Rng) -> Vec<NodeId> {
        let mut circle: Vec<NodeId> = (0..self.nodes).map(NodeId).collect();
        for last in (1..circle.len()).rev() {
            circle.swap(last, below(stream, last as u64 + 1) as usize);
        }
        circle
    }

    /// Samples a network preset and a topology. It loses or duplicates messages only if `kinds`
    /// allows that. Slow presets are excluded, because a correct protocol might miss its progress
    /// deadline on them.
    pub(in crate::simulate) fn sample_network(
        &self,
        stream: &mut impl Rng,
        kinds: FaultKinds,
    ) -> Network {
        let name = pick(stream, &SAMPLED_PRESETS);
        let mut network = Network::preset(name).expect("it is listed");
        let layout = match below(stream, 6) {
            0 => Some(Topology::Ring),
            1 => Some(Topology::Star(self.sample_node(stream))),
            2 => Some(Topology::Tree(between(stream, 1, 3) as u8)),
            _ => None,
        };
        if let Some(topology) = layout {
            network.topology = topology;
        }
        let restrict = |link: &mut Link| {
            if !kinds.loss {
                link.loss = Loss::default();
            }
            if !kinds.duplication {
                link.duplication = 0;
            }
        };
        restrict(&mut network.link);
        if let Topology::Racks { datacentre, between, .. } = &mut network.topology {
            restrict(datacentre);
            restrict(between);
        }
        network
    }
}

/// The presets that are sampled.
const SAMPLED_PRESETS: [&str; 6] =
    ["local", "datacentre", "cross-region", "internet", "4g", "lossy"];

/// Samples a duration with a mean of half a second.
fn sample_short(stream: &mut impl Rng) -> Span {
    whole_millis(exponential(stream, 500.ms().as_micros()))
}
