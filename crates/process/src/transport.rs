//! Makes the segments of a connection arrive in order and once, over links that reorder, lose and
//! duplicate them.
//!
//! This is the part of TCP that outlives a killed process, so it is plain data in the harness.
//! Only simulations acknowledge and retransmit. In exploration a segment may stay in flight for any
//! time, which already covers every effect of a retransmission.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{NodeId, Span, data};

use crate::packet::{Body, BufferSizes, Connection, Segment, Tcp};
use crate::versions::Model;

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
    /// Whether its last segment was a reset that is repeated only in answer to the peer's segments.
    has_aborted: bool,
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
    sends_resets_once: bool,
    /// The default number of bytes that a connection buffers in each direction.
    buffer: u32,
    /// Closed connections stay, so that a late duplicate cannot open them again.
    endpoints: BTreeMap<Connection, Endpoint>,
    /// The segments that overtook an earlier one.
    early: BTreeMap<(Connection, Option<u64>, u32), Segment>,
    unacknowledged: Vec<Unacknowledged>,
    /// The connections that need an acknowledgement at the next tick.
    owed: BTreeSet<Connection>,
    /// The `TCP_USER_TIMEOUT` of each connection that has one, in microseconds.
    pub user_timeouts: Vec<(Connection, u64)>,
    /// The connections that the process is still trying to open.
    pub connecting: Vec<Connection>,
    /// The packets to send.
    pub outgoing: Vec<(NodeId, Body)>,
}

impl Transport {
    pub fn new(retransmits: bool, model: Model, buffer: u32) -> Transport {
        let sends_resets_once = retransmits && model.sends_resets_once();
        Transport { retransmits, sends_resets_once, buffer, ..Transport::default() }
    }

    pub fn send(&mut self, peer: NodeId, connection: Connection, segment: Segment) {
        let is_single_reset = segment == Segment::Abort && self.may_lose_reset(connection);
        let end = self.endpoints.entry(connection).or_insert_with(|| Endpoint::new(peer, None));
        if end.is_reset || end.has_aborted {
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
        if is_single_reset {
            end.has_aborted = true;
            // A segment that causes a reset is not acknowledged, so the peer will repeat it.
            self.owed.remove(&connection);
        } else if self.retransmits {
            let segment = segment.clone();
            self.unacknowledged.push(Unacknowledged { connection, position, segment, ticks: 0 });
        }
        self.outgoing.push(end.packet(connection, Tcp::Segment(position, segment)));
    }

    /// Forgets a connection that has timed out, with the data that it has yet to deliver.
    pub fn give_up(&mut self, connection: Connection) {
        if self.may_lose_reset(connection)
            && let Some(end) = self.endpoints.get_mut(&connection)
        {
            end.is_reset = true;
            self.outgoing.push(end.packet(connection, Tcp::Reset));
            self.unacknowledged.retain(|it| it.connection != connection);
            self.owed.remove(&connection);
        }
    }

    fn may_lose_reset(&self, connection: Connection) -> bool {
        self.sends_resets_once && !self.may_block_peer(connection)
    }

    /// Returns whether the peer may have no window left, in which case a reset is retransmitted.
    ///
    /// Such a peer sends nothing that would get a reset. Linux would send zero-window probes, but
    /// with a timer for those, two writers that block each other would never be quiescent.
    fn may_block_peer(&self, connection: Connection) -> bool {
        let is_update = |it: &Unacknowledged| {
            it.connection == connection
                && matches!(it.segment, Segment::Window(_) | Segment::Buffers(_))
        };
        self.endpoints.get(&connection).is_some_and(|end| {
            let capacity = end.peer_sizes.capacity_to(end.own_sizes, self.buffer);
            !end.is_reset
                && (end.window_used >= capacity || self.unacknowledged.iter().any(is_update))
        })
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
        mut tcp: Tcp,
        model: Model,
    ) -> ReadySegments {
        if model.hides_internal_segments() {
            let Some(next) = self.order_handshake((from, connection, server), tcp) else {
                return ReadySegments::new();
            };
            tcp = next;
        }
        if let Tcp::Segment(_, Segment::Connect { .. }) = tcp {
            let new = || Endpoint::new(from, Some(incarnation));
            self.endpoints.entry(connection).or_insert_with(new);
        }
        let end = self.endpoints.get_mut(&connection).filter(|end| !end.is_reset);
        let mut ready = ReadySegments::new();
        match (tcp, end) {
            (Tcp::Segment(position, segment), Some(end)) if end.accepts(server) => {
                let is_abort = segment == Segment::Abort;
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
                        if next.is_none() && model.hides_internal_segments() {
                            // The client may have sent it before it knew the server.
                            next = self.early.remove(&(connection, None, end.received));
                        }
                    }
                }
                let is_peer_gone =
                    is_abort && position < end.received || ready.contains(&Segment::Abort);
                if self.sends_resets_once && is_peer_gone {
                    self.unacknowledged.retain(|it| it.connection != connection);
                }
                if end.has_aborted && !is_abort {
                    let reset = Tcp::Segment(end.sent - 1, Segment::Abort);
                    self.outgoing.push(end.packet(connection, reset));
                } else if self.retransmits {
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

    /// Holds buffer sizes back until their SYN or SYN-ACK has arrived, of which they are a part in
    /// real TCP. Returns the packet to handle now.
    fn order_handshake(
        &mut self,
        (from, connection, server): (NodeId, Connection, Option<u64>),
        tcp: Tcp,
    ) -> Option<Tcp> {
        let Tcp::Segment(position, segment) = tcp else { return Some(tcp) };
        let key = |position| (connection, server, position);
        let end = self.endpoints.get(&connection);
        let lacks_syn = end.is_none() && server.is_none() && from == connection.client;
        // A client that knew its server would stop repeating its SYN, and wait forever if a power
        // failure then lost the SYN-ACK.
        let lacks_syn_ack = self.retransmits
            && end.is_some_and(|end| end.server.is_none() && !end.is_reset)
            && !self.early.contains_key(&key(1));
        if matches!(segment, Segment::Buffers(_)) && (lacks_syn || lacks_syn_ack) {
            self.early.insert(key(position), segment);
            None
        } else if position == 1
            && let Some(sizes) = self.early.remove(&key(0))
        {
            self.early.insert(key(1), segment);
            Some(Tcp::Segment(0, sizes))
        } else {
            Some(Tcp::Segment(position, segment))
        }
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

    /// Returns whether a packet that has just been sent repeats an earlier one.
    pub fn is_retransmission(&self, body: &Body) -> bool {
        let Body::Tcp { connection, tcp: Tcp::Segment(position, _), .. } = body else {
            return false;
        };
        let is_it = |it: &&Unacknowledged| it.connection == *connection && it.position == *position;
        self.unacknowledged.iter().rfind(is_it).is_some_and(|it| it.ticks > 0)
    }

    /// Gives up the unanswered connections whose sockets are closed. A late answer gets a reset.
    pub fn abandon_connects(&mut self) {
        self.unacknowledged.retain(|Unacknowledged { connection, .. }| {
            let end = self.endpoints.get_mut(connection).expect("a segment has an endpoint");
            end.is_reset |= end.server.is_none() && !self.connecting.contains(connection);
            !end.is_reset
        });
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
        self.connecting.clear();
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
    pub fn lose_power(&mut self) {
        let mut blocked = BTreeSet::from_iter(self.endpoints.keys().copied());
        blocked.retain(|connection| self.may_block_peer(*connection));
        self.endpoints.retain(|connection, _| blocked.contains(connection));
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
            has_aborted: false,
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packet::Bytes;

    const BUFFER: u32 = 8;
    const CLIENT: NodeId = NodeId(0);
    const SERVER: NodeId = NodeId(1);
    const CONNECTION: Connection =
        Connection { client: CLIENT, incarnation: 0, number: 1, port: 7, is_ipv6: false };

    #[test]
    fn only_the_later_copies_of_a_segment_are_retransmissions() {
        let mut client = Transport::new(true, Model::LATEST, BUFFER);
        client.send(SERVER, CONNECTION, Segment::Connect { from_port: 1 });
        assert!(!client.is_retransmission(&client.outgoing[0].1));
        (0..4).for_each(|_| client.tick());
        assert!(client.is_retransmission(&client.outgoing[1].1));
        client.send(SERVER, CONNECTION, Segment::Finish);
        assert!(!client.is_retransmission(&client.outgoing[2].1));
    }

    #[test]
    fn a_syn_is_retransmitted_only_while_its_socket_is_open() {
        for (connecting, syns) in [(vec![CONNECTION], 3), (vec![], 1)] {
            let mut client =
                Transport { connecting, ..Transport::new(true, Model::LATEST, BUFFER) };
            client.send(SERVER, CONNECTION, Segment::Connect { from_port: 1 });
            for _ in 0..8 {
                client.abandon_connects();
                client.tick();
            }
            assert_eq!(client.outgoing.drain(..).len(), syns);
            let syn_ack = Tcp::Segment(0, Segment::Accept);
            client.receive(0, (SERVER, CONNECTION, Some(0)), syn_ack, Model::V4);
            let resets = matches!(client.outgoing[..], [(_, Body::Tcp { tcp: Tcp::Reset, .. })]);
            assert_eq!(resets, syns == 1);
        }
    }

    #[test]
    fn a_client_connects_although_a_power_failure_separates_buffer_sizes_from_their_syn_ack() {
        let sizes = Segment::Buffers(BufferSizes::default());
        for (model, connects) in [(Model::V3, false), (Model::V4, true)] {
            let mut client = Transport::new(true, Model::LATEST, BUFFER);
            client.send(SERVER, CONNECTION, Segment::Connect { from_port: 1 });
            let mut receive =
                |server, tcp| client.receive(0, (SERVER, CONNECTION, Some(server)), tcp, model);
            receive(0, Tcp::Segment(0, sizes.clone()));
            receive(0, Tcp::Ack(1));
            receive(1, Tcp::Segment(0, sizes.clone()));
            let ready = receive(1, Tcp::Segment(1, Segment::Accept));
            assert_eq!(ready == [sizes.clone(), Segment::Accept], connects);
            assert_eq!(client.unacknowledged.len(), usize::from(connects));
        }
    }

    fn data(length: u32) -> Segment {
        Segment::Data { bytes: Bytes(vec![0; length as usize]), note: None }
    }

    /// The two ends of an open connection.
    struct Link {
        client: Transport,
        server: Transport,
        model: Model,
    }

    impl Link {
        fn open(model: Model) -> Link {
            let [client, server] = [(); 2].map(|()| Transport::new(true, model, BUFFER));
            let mut link = Link { client, server, model };
            link.client.send(SERVER, CONNECTION, Segment::Connect { from_port: 1 });
            link.exchange();
            link.server.send(CLIENT, CONNECTION, Segment::Accept);
            assert_eq!(link.settle(), [Segment::Accept]);
            link
        }

        /// Delivers the packets of each end, and returns what the client's process gets.
        fn exchange(&mut self) -> ReadySegments {
            let deliver = |from, sender: &mut Transport, receiver: &mut Transport| {
                sender.tick();
                Vec::from_iter(sender.outgoing.drain(..).flat_map(|(_, body)| {
                    let Body::Tcp { connection, server, tcp } = body else { unreachable!() };
                    receiver.receive(0, (from, connection, server), tcp, self.model)
                }))
            };
            deliver(CLIENT, &mut self.client, &mut self.server);
            deliver(SERVER, &mut self.server, &mut self.client)
        }

        fn settle(&mut self) -> ReadySegments {
            let ready = (0..3 * MAX_BACKOFF).flat_map(|_| self.exchange()).collect();
            assert!(!self.client.is_busy() && !self.server.is_busy());
            ready
        }

        fn lose_reset(&mut self) {
            self.server.send(CLIENT, CONNECTION, Segment::Abort);
            self.server.outgoing.clear();
        }
    }

    #[test]
    fn a_lost_reset_is_repeated_only_if_the_peer_sends() {
        for (model, is_half_open) in [(Model::V4, false), (Model::V5, true)] {
            let mut link = Link::open(model);
            link.lose_reset();
            assert_eq!(link.settle().is_empty(), is_half_open);
            link.client.send(SERVER, CONNECTION, Segment::Probe);
            assert_eq!(link.settle() == [Segment::Abort], is_half_open);
            link.client.close_all(&[]);
            assert_eq!(link.settle(), []);
        }
    }

    #[test]
    fn a_connection_that_times_out_drops_its_data() {
        let mut link = Link::open(Model::V5);
        link.server.send(CLIENT, CONNECTION, data(1));
        link.server.give_up(CONNECTION);
        link.lose_reset();
        assert_eq!(link.settle(), []);
        link.client.send(SERVER, CONNECTION, data(1));
        assert_eq!(link.settle(), [Segment::Abort]);
    }

    #[test]
    fn a_peer_without_a_window_gets_its_reset() {
        let mut link = Link::open(Model::V5);
        link.client.send(SERVER, CONNECTION, data(BUFFER));
        link.settle();
        link.server.give_up(CONNECTION);
        link.lose_reset();
        assert_eq!(link.settle(), [Segment::Abort]);
    }

    #[test]
    fn two_ends_that_reset_at_once_stop_retransmitting() {
        let mut link = Link::open(Model::V5);
        link.client.send(SERVER, CONNECTION, data(1));
        link.client.send(SERVER, CONNECTION, Segment::Abort);
        link.client.outgoing.clear();
        link.server.send(CLIENT, CONNECTION, data(1));
        link.lose_reset();
        assert_eq!(link.settle(), [data(1), Segment::Abort]);
    }
}
