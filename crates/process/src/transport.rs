//! Makes the segments of a connection arrive in order and once, over links that reorder, lose and
//! duplicate them.
//!
//! This is the part of TCP that outlives a killed process, so it is plain data in the harness.
//! Only simulations acknowledge and retransmit. In exploration a segment may stay in flight for any
//! time, which already covers every effect of a retransmission.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{NodeId, Span, data};

use crate::packet::{Body, BufferSizes, Connection, Segment, Tcp};

/// The number of ticks between retransmissions, once they have backed off.
const MAX_BACKOFF: u32 = 16;
/// The ticks that can pass without any latency, because acknowledgements also wait for one.
const ACK_TICKS: u32 = 2;

/// This node's end of a connection.
#[data]
struct Endpoint {
    peer: NodeId,
    server: Option<u64>,
    sent: u32,
    received: u32,
    /// The number of bytes received that no window update has covered, until the peer closes.
    window_used: u32,
    own_sizes: BufferSizes,
    peer_sizes: BufferSizes,
    /// Whether this end has sent its FIN.
    is_finished: bool,
    is_reset: bool,
}

#[data]
struct Unacknowledged {
    connection: Connection,
    position: u32,
    segment: Segment,
    ticks: u32,
}

/// The segments that are ready for the process, in order.
pub(crate) type ReadySegments = Vec<Segment>;

#[data(Default)]
pub(crate) struct Transport {
    retransmits: bool,
    /// Closed connections stay, so that a late duplicate cannot open them again.
    endpoints: BTreeMap<Connection, Endpoint>,
    /// The segments that overtook an earlier one.
    early: BTreeMap<(Connection, Option<u64>, u32), Segment>,
    unacknowledged: Vec<Unacknowledged>,
    /// The connections that need an acknowledgement at the next tick.
    owed: BTreeSet<Connection>,
    /// The `TCP_USER_TIMEOUT` of each connection that has one, in microseconds.
    pub user_timeouts: Vec<(Connection, u64)>,
    /// The packets to send.
    pub outgoing: Vec<(NodeId, Body)>,
}

impl Transport {
    pub fn new(retransmits: bool) -> Transport {
        Transport { retransmits, ..Transport::default() }
    }

    pub fn send(&mut self, peer: NodeId, connection: Connection, segment: Segment) {
        let end = self.endpoints.entry(connection).or_insert_with(|| Endpoint::new(peer, None));
        if end.is_reset {
            return;
        }
        let position = end.sent;
        end.sent += 1;
        end.is_finished |= matches!(segment, Segment::Finish | Segment::Abort);
        match segment {
            Segment::Window(bytes) => end.window_used = end.window_used.saturating_sub(bytes),
            Segment::Buffers(sizes) => end.own_sizes = sizes,
            _ => {}
        }
        if self.retransmits {
            let segment = segment.clone();
            self.unacknowledged.push(Unacknowledged { connection, position, segment, ticks: 0 });
        }
        self.outgoing.push(end.packet(connection, Tcp::Segment(position, segment)));
    }

    /// Returns whether a packet has overtaken an earlier one of its connection.
    pub fn is_early(&self, body: &Body) -> bool {
        let Body::Tcp { connection, server, tcp: Tcp::Segment(position, _) } = body else {
            return false;
        };
        self.endpoints
            .get(connection)
            .is_some_and(|end| !end.is_reset && end.accepts(*server) && *position > end.received)
    }

    /// Handles a packet at a node whose incarnation is `incarnation`.
    pub fn receive(
        &mut self,
        incarnation: u64,
        (from, connection, server): (NodeId, Connection, Option<u64>),
        tcp: Tcp,
    ) -> ReadySegments {
        if let Tcp::Segment(_, Segment::Connect { .. }) = tcp {
            let new = || Endpoint::new(from, Some(incarnation));
            self.endpoints.entry(connection).or_insert_with(new);
        }
        let end = self.endpoints.get_mut(&connection).filter(|end| !end.is_reset);
        let mut ready = ReadySegments::new();
        match (tcp, end) {
            (Tcp::Segment(position, segment), Some(end)) if end.accepts(server) => {
                if position > end.received {
                    self.early.insert((connection, server, position), segment);
                } else if position == end.received {
                    end.server = end.server.or(server);
                    let mut next = Some(segment);
                    while let Some(segment) = next {
                        match &segment {
                            Segment::Data { bytes, .. } => end.window_used += bytes.0.len() as u32,
                            Segment::Finish | Segment::Abort => end.window_used = 0,
                            Segment::Buffers(sizes) => end.peer_sizes = *sizes,
                            _ => {}
                        }
                        ready.push(segment);
                        end.received += 1;
                        next = self.early.remove(&(connection, end.server, end.received));
                    }
                }
                if self.retransmits {
                    self.owed.insert(connection);
                }
            }
            (Tcp::Segment(..), _) => {
                self.outgoing.push((from, Body::Tcp { connection, server, tcp: Tcp::Reset }));
            }
            (Tcp::Ack(count), Some(end)) if end.server == server => {
                self.unacknowledged
                    .retain(|it| it.connection != connection || it.position >= count);
            }
            (Tcp::Reset, Some(end)) if end.server == server => {
                end.is_reset = true;
                self.unacknowledged.retain(|it| it.connection != connection);
                ready.push(Segment::Abort);
            }
            // These belong to another incarnation.
            (Tcp::Ack(_) | Tcp::Reset, _) => {}
        }
        ready
    }

    /// Returns whether [`tick`](Transport::tick) has anything to do.
    pub fn is_busy(&self) -> bool {
        !self.owed.is_empty() || !self.unacknowledged.is_empty()
    }

    /// Sends acknowledgements, and retransmits with exponential backoff. Doing both on a timer
    /// keeps them out of shrunk traces.
    pub fn tick(&mut self) {
        for connection in std::mem::take(&mut self.owed) {
            let end = &self.endpoints[&connection];
            self.outgoing.push(end.packet(connection, Tcp::Ack(end.received)));
        }
        for pending in &mut self.unacknowledged {
            pending.ticks += 1;
            if [4, 8].contains(&pending.ticks) || pending.ticks % MAX_BACKOFF == 0 {
                let tcp = Tcp::Segment(pending.position, pending.segment.clone());
                self.outgoing
                    .push(self.endpoints[&pending.connection].packet(pending.connection, tcp));
            }
        }
    }

    /// Returns the connections whose user timeout has expired, if ticks have this `period`.
    pub fn take_expired(&mut self, period: Span) -> Vec<Connection> {
        let expired = self.user_timeouts.extract_if(.., |(connection, timeout)| {
            self.unacknowledged.iter().any(|pending| {
                let age = u64::from(pending.ticks.saturating_sub(ACK_TICKS)) * period.as_micros();
                pending.connection == *connection
                    && age >= *timeout
                    && !pending.segment.is_bare_ack()
            })
        });
        expired.map(|(connection, _)| connection).collect()
    }

    /// Closes all established connections, as the kernel does when a process ends.
    pub fn close_all(&mut self, resets: &[Connection]) {
        let established = self.endpoints.iter().filter(|(_, end)| end.server.is_some());
        let last = established.filter_map(|(connection, end)| {
            if resets.contains(connection) {
                Some((end.peer, *connection, Segment::Abort))
            } else {
                (!end.is_finished).then_some((end.peer, *connection, Segment::Finish))
            }
        });
        for (peer, connection, segment) in last.collect::<Vec<_>>() {
            self.send(peer, connection, segment);
        }
    }

    /// Forgets all connections, except that it resets those whose peer may have no window left.
    ///
    /// Such a peer sends nothing that would get a reset. Linux would send zero-window probes, but
    /// with a timer for those, two writers that block each other would never be quiescent.
    pub fn lose_power(&mut self, buffer: u32) {
        self.endpoints.retain(|connection, end| {
            let is_update = |it: &Unacknowledged| {
                it.connection == *connection
                    && matches!(it.segment, Segment::Window(_) | Segment::Buffers(_))
            };
            let capacity = end.peer_sizes.capacity_to(end.own_sizes, buffer);
            !end.is_reset
                && (end.window_used >= capacity || self.unacknowledged.iter().any(is_update))
        });
        self.unacknowledged.retain(|it| self.endpoints.contains_key(&it.connection));
        self.early.clear();
        self.owed.clear();
        self.close_all(&self.endpoints.keys().copied().collect::<Vec<_>>());
    }
}

impl Endpoint {
    fn new(peer: NodeId, server: Option<u64>) -> Endpoint {
        Endpoint {
            peer,
            server,
            sent: 0,
            received: 0,
            window_used: 0,
            own_sizes: BufferSizes::default(),
            peer_sizes: BufferSizes::default(),
            is_finished: false,
            is_reset: false,
        }
    }

    /// Returns whether a segment that names this incarnation of the server may belong here.
    fn accepts(&self, server: Option<u64>) -> bool {
        self.server == server || self.server.is_none() || server.is_none()
    }

    fn packet(&self, connection: Connection, tcp: Tcp) -> (NodeId, Body) {
        (self.peer, Body::Tcp { connection, server: self.server, tcp })
    }
}
