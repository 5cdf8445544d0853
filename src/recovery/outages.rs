//! Connections to a peer that stays down or cut off, under the rules of `with_tcp`.
//!
//! A node's state records such peers when faults stop. A send to one then sets a timer without an
//! upper bound, which fails the connection. So it is as fair as any timer, and starves no other.

use crate::protocol::connections::{ConnectionFault, Outage, Segment};
use crate::protocol::{NodeId, Protocol};
use crate::recovery::interned::{
    InFlight, InFlightPayload, InternedParts, NodeAction, RecoveryAction,
};
use crate::system::untyped::Value;

impl InternedParts<'_> {
    /// Records the outages in the `nodes` of an origin, which has these `messages` in flight.
    pub(super) fn begin_outages(&mut self, nodes: &mut [u32], messages: &[u32]) {
        for me in self.scenario.node_ids() {
            for peer in self.scenario.node_ids() {
                if let Some(outage) = self.outage(nodes, (me, peer), messages) {
                    nodes[me.index()] = self.with_outage(nodes[me.index()], (peer, outage));
                }
            }
        }
    }

    /// Shows the nodes that will restart their mailboxes. Only the segments of a crash matter, and
    /// none is added after faults stop.
    pub(super) fn record_backlogs(&mut self, nodes: &mut [u32], messages: &[u32]) {
        let scenario = self.scenario;
        for me in scenario.node_ids() {
            let (_, node) = self.node_of(nodes[me.index()]);
            if node.up || !scenario.restarts_down_nodes() || !scenario.has_revised_tcp() {
                continue;
            }
            let mut node = node.clone();
            let from_peer = |peer| self.segments(messages, (peer, me)).map(move |it| (peer, it));
            scenario.record_backlog(me, node.make_mut(), scenario.node_ids().flat_map(from_peer));
            nodes[me.index()] = self.intern_node(me, &node);
        }
    }

    fn outage(
        &self,
        nodes: &[u32],
        (me, peer): (NodeId, NodeId),
        messages: &[u32],
    ) -> Option<Outage> {
        // Acknowledgements need the other direction.
        let is_down = !self.is_live(nodes, peer);
        let is_deaf = self.cuts.is_cut(peer, me);
        if !(self.is_live(nodes, me) && (is_down || is_deaf || self.cuts.is_cut(me, peer))) {
            return None;
        }

        let connections = self.scenario.protocol.connections()?;
        let outlines = |link| self.segments(messages, link).map(|it| connections.outline(it));
        let confirmations = if is_deaf {
            Some(0)
        } else {
            is_down.then(|| outlines((peer, me)).map(|segment| segment.confirmations()).sum())
        };
        let is_sending = Segment::has_current_message(outlines((me, peer)));
        Some(Outage { is_down, is_sending, confirmations })
    }

    /// Returns the id of a local state after an outage has begun.
    fn with_outage(&mut self, id: u32, outage: (NodeId, Outage)) -> u32 {
        if let Some(known) = self.origins.outages.get(&(id, outage)) {
            return *known;
        }
        let (me, mut node) = self.node_of(id).clone();
        node.make_mut().begin_outage(&self.scenario.protocol, me, outage, &mut self.out);
        let changed = self.intern_node(me, &node);
        self.origins.outages.insert((id, outage), changed);
        changed
    }

    /// Returns the action that gets past a message that is deferred.
    pub(super) fn bypass(&self, key: &[u32], deferred: u32) -> Option<NodeAction> {
        let InFlight { to, payload: InFlightPayload::Message { from, .. } } =
            self.messages[deferred as usize]
        else {
            return None;
        };
        let segments = self.segments(self.in_flight(key), (from, to));
        let action = match self.scenario.bypass(self.node(key, to.index()), from, segments)? {
            ConnectionFault::LoseRest => RecoveryAction::LoseRest(from),
            _ => RecoveryAction::Linger(from),
        };
        Some((to.index(), action))
    }

    /// Returns the timer of [`RecoveryAction::LoseRest`].
    pub(super) fn loss_timer(&self, peer: NodeId) -> Value {
        self.scenario.connections().fault_timer(ConnectionFault::LoseRest, peer)
    }

    /// Returns the timer of [`RecoveryAction::Linger`].
    pub(super) fn linger_timer(&self, peer: NodeId) -> Value {
        self.scenario.connections().fault_timer(ConnectionFault::Linger, peer)
    }

    /// Returns those of `messages` that go from one node to another.
    fn segments(
        &self,
        messages: &[u32],
        link: (NodeId, NodeId),
    ) -> impl Iterator<Item = &Value> + Clone {
        messages.iter().filter_map(move |id| match &self.messages[*id as usize] {
            InFlight { to, payload: InFlightPayload::Message { from, message } } => {
                ((*from, *to) == link).then_some(message)
            }
            InFlight { payload: InFlightPayload::Report { .. }, .. } => None,
        })
    }
}
