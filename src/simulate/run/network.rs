//! The network of a run: sends, drops, duplicates and delivers messages.
//!
//! A `slot` is the index at which the cluster stores a message in flight.

use std::collections::BTreeMap;

use crate::protocol::mailbox::Deferred;
use crate::protocol::{Delay, Links, NodeId, Protocol, Span};
use crate::simulate::Plan;
use crate::simulate::run::Run;
use crate::simulate::run::connections::ConnectionLinks;
use crate::simulate::run::event_queue::{Delivery, SimEvent};
use crate::simulate::run::routing::{Router, Trip};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::{ClusterEvent, LastChange};
use crate::util::random::chance;

/// After faults stop, this many round trips fit in the shortest timeout.
const ROUND_TRIPS: u64 = 4;
/// This many fit in the user's deadline for the progress goal.
const ROUND_TRIPS_PER_DEADLINE: u64 = 50;

/// Whether the cluster knows already that a message is in flight.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Enqueued {
    Yes,
    No,
}

/// The rules of a run's links, and what the event queue does not say of the messages in flight.
pub(super) struct RunNetwork<'a> {
    /// The links of the plan's network, if it has one.
    pub(super) router: Option<Router<'a>>,
    /// The indices of the active faults that slow messages.
    pub(super) slow: Vec<usize>,
    /// The longest time that a message takes, in microseconds.
    max_latency: u64,
    /// The shortest delay of a timer so far, or the tick of the clocks.
    shortest_timeout: u64,
    /// Whether faults have stopped, and the plan limits the latency from then on.
    is_limited: bool,
    /// When the last message of each FIFO link arrives.
    last_arrival: BTreeMap<(NodeId, NodeId), u64>,

    /// Set if the nodes have connections.
    pub(super) connections: Option<Box<ConnectionLinks>>,
    pub(super) has_tcp: bool,
    /// Whether anything in the scenario reads the messages in flight.
    pub(super) tracks_in_flight: bool,
    /// Whether a message to a node that is down is lost. Otherwise it waits for the restart.
    pub(super) loses_when_down: bool,
    /// The probability in parts per million that a forged message is delivered, if there are
    /// Byzantine nodes.
    pub(super) forgery_rate: Option<u32>,

    /// The number of live nodes with messages in flight to them.
    pub(super) pending_receivers: usize,
    /// Sender, receiver and slot of the messages that the last step sent and that are duplicated.
    pub(super) to_duplicate: Vec<(NodeId, NodeId, u32)>,
    /// The delivery and slot of each deferred message. On FIFO links this includes the messages
    /// queued after a deferred one, even if they will be lost.
    pub(super) deferred: Deferred<(Delivery, u32)>,
}

impl<'a> RunNetwork<'a> {
    pub(super) fn new(scenario: &AnyScenario, plan: &'a Plan) -> Self {
        let max_latency = scenario.protocol.runtime().max_latency();
        RunNetwork {
            router: plan.network.as_ref().map(|network| Router::new(network, scenario.nodes)),
            slow: Vec::new(),
            max_latency: max_latency.map_or(u64::MAX, Span::as_micros),
            shortest_timeout: match scenario.clocks.of.is_empty() {
                true => u64::MAX,
                false => scenario.clocks.tick.as_micros(),
            },
            is_limited: false,
            last_arrival: BTreeMap::new(),
            connections: ConnectionLinks::new(scenario),
            has_tcp: scenario.has_tcp(),
            tracks_in_flight: scenario.reads_messages(),
            loses_when_down: scenario.allows_loss()
                || (plan.has_loss() || plan.rules.loses_when_down) && !scenario.has_connections(),
            forgery_rate: None,
            pending_receivers: 0,
            to_duplicate: Vec::new(),
            deferred: Deferred::new(scenario.links),
        }
    }

    /// Called when a timer is set. A delay of 0 means "at once", and is no timeout.
    #[inline]
    pub(super) fn note_timeout(&mut self, Delay { least, most }: Delay) {
        let shortest = if least > Span::ZERO { least } else { most };
        if shortest > Span::ZERO {
            self.shortest_timeout = self.shortest_timeout.min(shortest.as_micros());
        }
    }
}

impl Run<'_> {
    /// Returns the longest time that a message takes once the latency is limited.
    fn latency_limit(&self) -> u64 {
        let config = &self.scenario.simulation;
        let mut fitted = self.network.shortest_timeout / (2 * ROUND_TRIPS);
        if config.progress.is_some() && !self.scenario.waits_for_slow_runs() {
            let deadline = config.progress_timeout().as_micros();
            fitted = fitted.min(deadline / (2 * ROUND_TRIPS_PER_DEADLINE));
        }
        config.recovery_latency.map_or(fitted, Span::as_micros).max(1)
    }

    /// Called when faults stop. The messages in flight keep their order.
    pub(super) fn limit_latency(&mut self) {
        if self.plan.rules.limits_latency {
            self.network.is_limited = true;
            let latest = self.now.saturating_add(self.latency_limit());
            self.queue.deliver_by(latest);
            self.network.last_arrival.values_mut().for_each(|at| *at = latest.min(*at));
        }
    }

    /// Folds a delay beyond the limit into its upper half, so that messages still overtake each other.
    #[cold]
    fn limited(&self, delay: u64) -> u64 {
        let limit = self.latency_limit();
        if delay <= limit { delay } else { limit - delay % limit.div_ceil(2) }
    }

    /// Returns the index of a link in per-link tables.
    pub(super) fn link(&self, from: NodeId, to: NodeId) -> usize {
        from.index() * self.scenario.nodes + to.index()
    }

    /// Sends a message. It arrives after a random latency, or is lost or duplicated.
    #[inline]
    pub(super) fn send(&mut self, from: NodeId, to: NodeId, slot: u32) {
        self.transmit(from, to, slot, Enqueued::No);
    }

    #[inline(always)]
    pub(super) fn transmit(&mut self, from: NodeId, to: NodeId, slot: u32, enqueued: Enqueued) {
        let Trip { delivery, delay, duplicate } = if self.network.router.is_some() {
            self.routed_trip(from, to)
        } else {
            self.direct_trip(from, to)
        };
        if self.network.connections.is_some() {
            self.record_segment(from, to, slot);
        }
        if self.network.tracks_in_flight && enqueued == Enqueued::No {
            self.cluster.enqueue(to, from, slot);
        }
        match duplicate {
            None => self.schedule_arrival(from, to, slot, delivery, delay),
            Some(copy_delay) => self.send_twice(from, to, slot, [delay, copy_delay]),
        }
    }

    /// Schedules a message and its copy. The step that duplicates it is taken later.
    #[cold]
    fn send_twice(&mut self, from: NodeId, to: NodeId, slot: u32, delays: [u64; 2]) {
        let copy = self.cluster.copy(slot);
        let delivery = match self.scenario.links {
            Links::Fifo => Delivery::Duplicated,
            Links::Unordered | Links::Set => {
                self.network.to_duplicate.push((from, to, slot));
                Delivery::Arrives
            }
        };
        self.schedule_arrival(from, to, slot, delivery, delays[0]);
        self.schedule_arrival(from, to, copy, Delivery::Arrives, delays[1]);
    }

    /// Takes the steps that duplicate the messages just sent, once the state without the copies has
    /// been checked.
    #[cold]
    pub(super) fn duplicate_sent(&mut self) {
        for (from, to, slot) in std::mem::take(&mut self.network.to_duplicate) {
            if !self.has_ended() {
                self.duplicate(from, to, slot);
            }
        }
    }

    #[cold]
    fn duplicate(&mut self, from: NodeId, to: NodeId, slot: u32) {
        self.outcome.tally.duplicated += 1;
        self.cluster.duplicate(to, from, slot);
        if self.network.tracks_in_flight {
            self.check_invariants(LastChange::Messages);
        }
    }

    /// Samples the delivery and latency of a message when the plan has no topology.
    #[inline(always)]
    fn direct_trip(&mut self, from: NodeId, to: NodeId) -> Trip {
        let plan = self.plan;
        let cut = self.faults.is_cut(from, to);
        let delivery = if cut {
            Delivery::Cut
        } else if self.sample_fault(plan.loss) {
            Delivery::Lost
        } else {
            Delivery::Arrives
        };
        let twice = self.sample_fault(plan.duplication) && delivery.arrives();
        let delay = self.travel_time(from, to);
        Trip { delivery, delay, duplicate: twice.then(|| self.travel_time(from, to)) }
    }

    /// Returns true with a probability of `millionths` during the fault phase, and false after it.
    #[inline]
    fn sample_fault(&mut self, millionths: u32) -> bool {
        if self.in_fault_phase && millionths == 0 {
            // Consume the value that `chance` would, so that later samples stay the same.
            self.stream.skip();
            return false;
        }
        self.in_fault_phase && chance(&mut self.stream, millionths)
    }

    #[inline(always)]
    fn count_in_flight(&mut self, to: NodeId) {
        let node = &mut self.nodes[to.index()];
        node.in_flight += 1;
        self.network.pending_receivers += usize::from(node.in_flight == 1 && node.up);
    }

    #[inline(always)]
    fn count_arrived(&mut self, to: NodeId) {
        let node = &mut self.nodes[to.index()];
        node.in_flight -= 1;
        self.network.pending_receivers -= usize::from(node.in_flight == 0 && node.up);
    }

    #[inline(always)]
    pub(super) fn schedule_arrival(
        &mut self,
        from: NodeId,
        to: NodeId,
        slot: u32,
        delivery: Delivery,
        delay: u64,
    ) {
        self.count_in_flight(to);
        let delay = if self.network.is_limited { self.limited(delay) } else { delay };
        let mut at = self.now + delay.min(self.network.max_latency);
        if self.scenario.links == Links::Fifo {
            let last = self.network.last_arrival.entry((from, to)).or_default();
            at = at.max(*last);
            *last = at;
        }
        self.queue.push(at, SimEvent::Arrive { from, to, delivery, slot });
    }

    /// Delivers, defers or drops a message whose latency has passed.
    #[inline]
    pub(super) fn arrive(&mut self, from: NodeId, to: NodeId, delivery: Delivery, slot: u32) {
        self.count_arrived(to);
        if !self.network.deferred.is_empty() {
            return self.arrive_while_deferred(from, to, delivery, slot);
        }
        self.deliver_or_drop(from, to, delivery, slot);
    }

    /// Handles an arrival while some messages are deferred.
    #[cold]
    fn arrive_while_deferred(&mut self, from: NodeId, to: NodeId, delivery: Delivery, slot: u32) {
        if self.nodes[to.index()].up && self.network.deferred.is_blocked(to, from) {
            self.network.deferred.insert(to, from, (delivery, slot));
            return self.check_invariants(LastChange::Messages);
        }
        self.deliver_or_drop(from, to, delivery, slot);
        self.deliver_deferred(to);
    }

    /// Returns whether a live node would now accept a message that it deferred.
    pub(super) fn can_deliver_deferred(&self) -> bool {
        let is_accepted = |to: NodeId, from, (delivery, slot): &(Delivery, u32)| {
            self.nodes[to.index()].up
                && (!delivery.arrives() || self.cluster.can_receive(to, from, *slot))
        };
        self.network.deferred.first_ready(is_accepted).is_some()
    }

    /// Returns the index of the first deferred message that `me` now accepts.
    fn first_deliverable(&self, me: NodeId) -> Option<usize> {
        self.network.deferred.first_ready(|to, from, (delivery, slot)| {
            to == me && (!delivery.arrives() || self.cluster.can_receive(to, from, *slot))
        })
    }

    /// Delivers, in order, the deferred messages that `me` now accepts. A crashed node loses all of
    /// them, if loss is allowed.
    #[cold]
    pub(super) fn deliver_deferred(&mut self, me: NodeId) {
        while !self.is_over() {
            let next = if self.nodes[me.index()].up {
                self.first_deliverable(me)
            } else {
                self.network
                    .deferred
                    .first_ready(|to, _, _| to == me && self.network.loses_when_down)
            };
            let Some(index) = next else { return };
            let (_, from, (delivery, slot)) = self.network.deferred.take(index);
            self.deliver_or_drop(from, me, delivery, slot);
        }
    }

    /// Delivers a message, or drops it if it is lost or its receiver is down.
    #[inline(always)]
    fn deliver_or_drop(&mut self, from: NodeId, to: NodeId, delivery: Delivery, slot: u32) {
        if delivery == Delivery::Duplicated {
            // The message is still in flight in the state that this step leads to.
            self.count_in_flight(to);
            self.duplicate(from, to, slot);
            self.count_arrived(to);
            if self.has_ended() {
                return;
            }
        }
        match delivery {
            Delivery::Arrives | Delivery::Duplicated if self.nodes[to.index()].up => {
                self.outcome.tally.delivered += 1;
                self.take_step(to, ClusterEvent::Message { from, slot });
            }
            Delivery::Arrives | Delivery::Duplicated | Delivery::Lost | Delivery::Cut => {
                let tally = &mut self.outcome.tally;
                let count =
                    if delivery == Delivery::Lost { &mut tally.lost } else { &mut tally.cut };
                *count += 1;
                tally.steps += 1;
                self.output.now = self.now;
                self.cluster.drop_message(to, from, slot);
                self.log_loss(from, to);
                self.check_invariants(LastChange::Messages);
            }
        }
    }
}
