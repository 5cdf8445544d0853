//! Samples faults, and translates the network and the faults of a case into the engine's plan.

use clap::ValueEnum;
use splitbrain::simulate::{self, Latency, Link, Loss, Plan, SpecialLink, TimedFault};
use splitbrain::{NodeId, Span, data};

use crate::case::Case;
use crate::random::Random;

/// The least time that a message takes. Computing takes none, so without it an endless exchange of
/// messages would stop the clock.
pub(crate) const MIN_LATENCY: Span = Span::micros(100);
/// The longest time that an `fsync` takes.
pub(crate) const DISK_LATENCY: Span = Span::millis(5);
/// In a smaller ring, every node reaches every other.
const MIN_RING: usize = 3;

#[data(Copy, Named, ValueEnum)]
pub(crate) enum Nemesis {
    Partition,
    Kill,
    Pause,
    Loss,
    Duplicate,
    Clock,
}

#[data(Copy, Saved, Named, ValueEnum)]
pub(crate) enum Distribution {
    Constant,
    Uniform,
    Exponential,
}

#[data(Copy, Saved)]
#[serde(deny_unknown_fields)]
pub(crate) struct Network {
    /// The mean latency of messages among nodes and services.
    pub latency: Span,
    pub distribution: Distribution,
    /// How many in a million messages between nodes are lost.
    pub loss: u32,
    /// How many in a million are duplicated.
    pub duplication: u32,
}

#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub(crate) enum FaultKind {
    /// The nodes are cut off from the others.
    Split,
    /// The nodes form a ring in which each hears only the nearest majority. If that is an even
    /// number of nodes, some links work in one direction.
    Ring,
    Kill,
    Pause,
}

#[data(Saved)]
#[serde(deny_unknown_fields)]
pub(crate) struct Fault {
    pub kind: FaultKind,
    pub nodes: Vec<usize>,
}

#[data(Saved)]
#[serde(deny_unknown_fields)]
pub(crate) struct ScheduledFault {
    pub at: Span,
    pub until: Span,
    pub fault: Fault,
}

impl Fault {
    pub fn nemesis(&self) -> Nemesis {
        match self.kind {
            FaultKind::Split | FaultKind::Ring => Nemesis::Partition,
            FaultKind::Kill => Nemesis::Kill,
            FaultKind::Pause => Nemesis::Pause,
        }
    }

    /// Describes the start and the end of the fault.
    pub fn describe(&self, case: &Case) -> [String; 2] {
        let nodes = Vec::from_iter(self.nodes.iter().map(|node| &*case.nodes[*node])).join(", ");
        let healed = "the partition heals".to_string();
        match self.kind {
            FaultKind::Split => [format!("a partition cuts off {nodes}"), healed],
            FaultKind::Ring => [format!("a partition leaves the ring {nodes}"), healed],
            FaultKind::Kill => [format!("kill {nodes}"), format!("restart {nodes}")],
            FaultKind::Pause => [format!("pause {nodes}"), format!("resume {nodes}")],
        }
    }

    /// Returns the engine's faults. Its own splits would also cut off clients and services.
    fn expand(&self, count: usize) -> Vec<simulate::Fault> {
        let nodes = self.nodes.iter().copied().map(NodeId::at);
        match self.kind {
            FaultKind::Split => {
                let others = (0..count).filter(|node| !self.nodes.contains(node)).map(NodeId::at);
                let pairs = nodes.flat_map(|one| others.clone().map(move |other| [one, other]));
                pairs.map(|pair| simulate::Fault::Circle { nodes: pair.into(), reach: 0 }).collect()
            }
            FaultKind::Ring => {
                let size = self.nodes.len();
                let majority = size / 2 + 1;
                let at = |position: usize| NodeId::at(self.nodes[position % size]);
                let cuts = (0..size).flat_map(|first| {
                    let to = at(first + majority / 2);
                    (majority..size).map(move |offset| (at(first + offset), to))
                });
                cuts.map(|(from, to)| simulate::Fault::OneWay { from, to }).collect()
            }
            FaultKind::Kill => nodes.map(simulate::Fault::Crash).collect(),
            FaultKind::Pause => nodes.map(simulate::Fault::Pause).collect(),
        }
    }
}

/// Samples partitions as Maelstrom does: the first starts at once, and starts and ends are
/// `interval` apart on average.
pub(crate) fn partitions(case: &Case, interval: Span, random: &mut Random) -> Vec<ScheduledFault> {
    let count = case.nodes.len();
    let mut shapes = vec![
        (FaultKind::Split, 1),
        (FaultKind::Split, count / 2),
        (FaultKind::Split, ((count - 1) / 3).max(1)),
    ];
    shapes.extend((count >= MIN_RING).then_some((FaultKind::Ring, count)));
    let mut faults = Vec::new();
    let mut at = Span::ZERO;
    while at < case.duration && count > 1 {
        let (kind, size) = shapes[random.index(shapes.len())];
        let nodes = random.permutation(count)[..size].to_vec();
        let until = case.duration.min(at + random.span(interval * 2));
        faults.push(ScheduledFault { at, until, fault: Fault { kind, nodes } });
        at = until + random.span(interval * 2);
    }
    faults
}

/// Samples kills or pauses. The first one ends well before the test does. Half of them hit one
/// node just after it has received a request, and the others any number of nodes at any time.
pub(crate) fn outages(
    case: &Case,
    kind: FaultKind,
    interval: Span,
    random: &mut Random,
) -> Vec<ScheduledFault> {
    let max_gap = (interval * 2).min(case.duration / 3);
    let mut faults = Vec::new();
    let mut until = Span::ZERO;
    loop {
        let mut at = until + random.span(max_gap);
        let mut nodes = random.permutation(case.nodes.len());
        nodes.truncate(1 + random.index(nodes.len()));
        let earlier = &case.requests[..case.requests.partition_point(|due| due.at < at)];
        if at < case.duration
            && random.one_in(2)
            && let Some(due) = earlier.last().filter(|due| due.at > until)
        {
            at = due.at + MIN_LATENCY + random.span(case.network.latency + DISK_LATENCY);
            nodes = vec![case.clients[due.client]];
        }
        if at >= case.duration {
            return faults;
        }
        until = case.duration.min(at + random.span(max_gap));
        faults.push(ScheduledFault { at, until, fault: Fault { kind, nodes } });
    }
}

pub(crate) fn plan(case: &Case) -> Plan {
    let faults = case.faults.iter().flat_map(|ScheduledFault { at, until, fault }| {
        let timed =
            |fault| TimedFault { at: case.start + *at, lasts: until.saturating_sub(*at), fault };
        fault.expand(case.nodes.len()).into_iter().map(timed)
    });
    Plan { network: Some(network(case)), ..Plan::fault_free(case.end()) }.with(faults)
}

/// Only links between nodes are faulty, and those of clients have the least latency.
fn network(case: &Case) -> simulate::Network {
    let Network { latency: mean, distribution, loss, duplication } = case.network;
    let least = MIN_LATENCY;
    let reliable = Link::with_latency(match distribution {
        _ if mean <= least => Latency::Constant(least),
        Distribution::Constant => Latency::Constant(mean),
        Distribution::Uniform => Latency::Uniform { least, most: (mean * 2).saturating_sub(least) },
        Distribution::Exponential => {
            Latency::Exponential { least, rest: mean.saturating_sub(least) }
        }
    });
    let local = Link::with_latency(Latency::Constant(least));
    let mut special = Vec::new();
    for last in case.nodes.len()..=case.clients_id().index() {
        let one = NodeId::at(last);
        let link = if one == case.clients_id() { &local } else { &reliable };
        for other in (0..last).map(NodeId::at) {
            special.push(SpecialLink { from: one, to: other, link: link.clone() });
            special.push(SpecialLink { from: other, to: one, link: link.clone() });
        }
    }
    let link = Link { loss: Loss::Independent(loss), duplication, ..reliable };
    simulate::Network { topology: simulate::Topology::Mesh, link, special }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ring_of_three_works_in_one_direction() {
        let cut = |(from, to)| simulate::Fault::OneWay { from: NodeId(from), to: NodeId(to) };
        let ring = Fault { kind: FaultKind::Ring, nodes: vec![0, 1, 2] };
        assert_eq!(ring.expand(3), [(2, 1), (0, 2), (1, 0)].map(cut));
    }
}
