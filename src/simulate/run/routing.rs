//! Routes messages through a [`Network`] link by link, with queueing, burst loss, ordering and
//! slowdowns from faults.

use rand::rand_core::Rng;

use crate::protocol::{NodeId, Span};
use crate::simulate::plan::tail::HEALED_LATENCY;
use crate::simulate::plan::topology::{Link, Loss, Network};
use crate::simulate::plan::{Fault, TimedFault};
use crate::simulate::run::Run;
use crate::simulate::run::event_queue::Delivery;
use crate::simulate::run::faults::RunFaults;
use crate::util::random::chance;

/// The state of a network's links during a run.
pub(in crate::simulate) struct Router<'a> {
    nodes: usize,
    /// The next hop, indexed by current node and destination.
    next_hops: Vec<Vec<NodeId>>,
    /// The links, indexed by `from * nodes + to`.
    links: Vec<Option<LinkState<'a>>>,
}

/// A link, in one direction.
struct LinkState<'a> {
    link: &'a Link,
    /// Extra latency in microseconds.
    extra_latency: u64,
    /// When the link can take another message.
    free_at: u64,
    /// The arrival time of the last message.
    last: u64,
    /// Whether it is in a burst of loss.
    burst: bool,
}

/// The delivery and delay of a message, and the delay of its duplicate, if any.
pub(in crate::simulate) struct Trip {
    pub(in crate::simulate) delivery: Delivery,
    pub(in crate::simulate) delay: u64,
    pub(in crate::simulate) duplicate: Option<u64>,
}

/// The current phase and active faults.
struct LinkConditions<'a> {
    now: u64,
    in_fault_phase: bool,
    faults: &'a RunFaults<'a>,
    /// The indices of the active faults that slow messages.
    slow: &'a [usize],
}

impl LinkConditions<'_> {
    /// Returns the factor by which the active faults slow a link.
    fn slowdown(&self, from: NodeId, to: NodeId) -> u64 {
        self.product(|fault| fault.slows(from, to))
    }

    /// Returns the factor that applies to every hop of a message from `from` to `to`.
    fn route_slowdown(&self, from: NodeId, to: NodeId) -> u64 {
        self.product(|fault| match fault {
            // This fault slows the node's own links, whatever the destination.
            Fault::SlowNode { .. } => 1,
            _ => fault.slows(from, to),
        })
    }

    fn product(&self, times: impl Fn(&Fault) -> u32) -> u64 {
        let all = |product: u64, timed: &TimedFault| {
            product.saturating_mul(u64::from(times(&timed.fault))).min(MAX_SLOWDOWN)
        };
        self.slow.iter().map(|index| &self.faults.timed[*index]).fold(1, all)
    }
}

/// The maximum combined slowdown factor.
const MAX_SLOWDOWN: u64 = 1_000_000;

impl<'a> Router<'a> {
    pub(super) fn new(network: &'a Network, nodes: usize) -> Router<'a> {
        let pairs = (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to)));
        let state = |(from, to)| {
            let (link, extra_latency) = network.link(nodes, NodeId::at(from), NodeId::at(to))?;
            Some(LinkState {
                link,
                extra_latency: extra_latency.as_micros(),
                free_at: 0,
                last: 0,
                burst: false,
            })
        };
        Router { nodes, next_hops: network.next_hops(nodes), links: pairs.map(state).collect() }
    }

    /// Routes a message hop by hop.
    fn route(
        &mut self,
        (from, to): (NodeId, NodeId),
        conditions: &LinkConditions<'_>,
        stream: &mut impl Rng,
    ) -> Trip {
        let mut current = from;
        let mut at = conditions.now;
        // A partition between the endpoints cuts every route.
        let mut delivery =
            if conditions.faults.is_cut(from, to) { Delivery::Cut } else { Delivery::Arrives };
        let mut duplicate: Option<u64> = None;
        let direct = self.next_hops[from.index()][to.index()] == to;
        let route_factor = if direct { 1 } else { conditions.route_slowdown(from, to) };
        while current != to {
            let next = self.next_hops[current.index()][to.index()];
            if conditions.faults.is_cut(current, next) {
                delivery = Delivery::Cut;
            }
            let slowdown =
                conditions.slowdown(current, next).saturating_mul(route_factor).min(MAX_SLOWDOWN);
            let state = self.links[current.index() * self.nodes + next.index()].as_mut();
            let state = state.expect("routes follow links");
            let departed = state.depart(at);
            let arrives = state.arrival(departed, slowdown, stream);
            if conditions.in_fault_phase && state.loses(stream) && delivery == Delivery::Arrives {
                delivery = Delivery::Lost;
            }
            duplicate = duplicate.map(|duplicate| duplicate + (arrives - at));
            if conditions.in_fault_phase
                && chance(stream, state.link.duplication)
                && !state.link.fifo
            {
                let copy_at = state.arrival(departed, slowdown, stream);
                duplicate = duplicate.or(Some(copy_at));
            }
            current = next;
            at = arrives;
        }
        // A message to oneself uses no link, but still takes a microsecond.
        let delay = (at - conditions.now).max(1);
        Trip { delivery, delay, duplicate: duplicate.map(|duplicate| duplicate - conditions.now) }
    }
}

impl LinkState<'_> {
    /// Returns the departure time of a message that is queued at `at`.
    fn depart(&mut self, at: u64) -> u64 {
        if self.link.per_second == 0 {
            return at;
        }
        let departed = at.max(self.free_at) + (1_000_000 / u64::from(self.link.per_second)).max(1);
        self.free_at = departed;
        departed
    }

    /// Samples the arrival time of a message that departs at `departed`.
    fn arrival(&mut self, departed: u64, slowdown: u64, stream: &mut impl Rng) -> u64 {
        let delay =
            self.link.latency.sample(stream).saturating_add(self.extra_latency).min(MAX_DELAY);
        let mut at = departed + slowed(delay, slowdown);
        if self.link.fifo {
            at = at.max(self.last);
            self.last = at;
        }
        at
    }

    fn loses(&mut self, stream: &mut impl Rng) -> bool {
        match self.link.loss {
            Loss::Independent(share) => chance(stream, share),
            Loss::Bursty { begins, ends, within, between } => {
                let switch_rate = if self.burst { ends } else { begins };
                self.burst ^= chance(stream, switch_rate);
                chance(stream, if self.burst { within } else { between })
            }
        }
    }
}

/// Applies a slowdown factor to a delay.
fn slowed(delay: u64, slowdown: u64) -> u64 {
    delay.max(delay.saturating_mul(slowdown).min(MAX_SLOWED_DELAY.as_micros()))
}

/// The cap on a slowed delay per link. Without it, one message on a
/// FIFO link could block the others for the whole run.
pub(in crate::simulate) const MAX_SLOWED_DELAY: Span = Span::seconds(5);

/// The maximum delay per link, in microseconds: 1,000 hours.
const MAX_DELAY: u64 = 3_600_000_000_000;

impl Run<'_> {
    /// Samples the delivery and latency of a message through the plan's network.
    pub(super) fn routed_trip(&mut self, from: NodeId, to: NodeId) -> Trip {
        let conditions = LinkConditions {
            now: self.now,
            in_fault_phase: self.in_fault_phase,
            faults: &self.faults,
            slow: &self.network.slow,
        };
        let router = self.network.router.as_mut().expect("the plan has a network");
        let trip = router.route((from, to), &conditions, &mut self.stream);
        Trip { duplicate: trip.duplicate.filter(|_| trip.delivery.arrives()), ..trip }
    }

    /// Samples the latency of a message sent now, in microseconds.
    #[inline]
    pub(super) fn travel_time(&mut self, from: NodeId, to: NodeId) -> u64 {
        if self.traits.has_tail {
            self.tail_latency(from, to)
        } else {
            self.planned_latency(from, to)
        }
    }

    /// Samples a latency in a tail run. A message that is still delayed when faults stop arrives as if
    /// it were sent then.
    #[inline(never)]
    fn tail_latency(&mut self, from: NodeId, to: NodeId) -> u64 {
        let remaining = self.faults.end.as_micros().saturating_sub(self.now);
        match self.planned_latency(from, to) {
            latency if latency < remaining => latency,
            _ => remaining + HEALED_LATENCY.sample(&mut self.stream),
        }
    }

    #[inline]
    fn planned_latency(&mut self, from: NodeId, to: NodeId) -> u64 {
        let sampled = self.plan.latency.sample(&mut self.stream);
        if self.network.slow.is_empty() {
            return sampled;
        }
        let conditions = LinkConditions {
            now: self.now,
            in_fault_phase: self.in_fault_phase,
            faults: &self.faults,
            slow: &self.network.slow,
        };
        slowed(sampled, conditions.slowdown(from, to))
    }
}
