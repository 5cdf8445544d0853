//! Byte streams as applications see them: TCP connections, socket pairs and pipes.
//!
//! The harness delivers segments in order and once. Within a node they arrive immediately.

mod buffers;
mod delays;
mod info;
mod listeners;
mod reads;
mod timeouts;

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use libc::*;
use splitbrain::NodeId;

use self::delays::Delay;
pub(super) use self::listeners::{Listener, MAX_BACKLOG};
pub(super) use self::timeouts::retransmission_times;
use super::addresses::Route;
use super::ancillary::{Ancillary, Runs};
use super::descriptors::Id;
use super::http2::Http2;
use super::poll::{STATE_CHANGE, events_if};
use super::sigio::Owner;
use super::sockets::{Domain, Socket, State};
use super::threads::Wait;
use super::{Kernel, Result, Stop, errno};
use crate::packet::{BufferSizes, Bytes, Connection, Segment, node_ip};
use crate::wire::Effect;

/// The default capacity of a pipe on Linux.
const PIPE_CAPACITY: usize = 64 << 10;

/// One end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Endpoint {
    connection: Connection,
    is_client: bool,
    peer: NodeId,
}

impl Endpoint {
    /// Returns the other end of a connection within this node.
    fn opposite(self) -> Endpoint {
        Endpoint { is_client: !self.is_client, ..self }
    }
}

#[derive(Default)]
pub(super) struct Network {
    endpoints: BTreeMap<Endpoint, Id>,
    connections: u32,
    /// The number of sockets created so far.
    pub sockets: u64,
    /// The sockets that hold something back, and until when.
    delays: BTreeMap<Id, (u64, Delay)>,
    pub owners: BTreeMap<Id, Owner>,
    /// Whether an `epoll` set has ever been added to another.
    pub has_nested_sets: bool,
    pub has_stale_timeouts: bool,
    /// The open connections that have timed out in this step.
    pub timed_out: Vec<Connection>,
    /// The number of ephemeral ports tried so far.
    pub ports: usize,
    /// For each connection that has sent data, its decoder if it speaks HTTP/2.
    decoders: BTreeMap<Connection, Option<Http2>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Connecting,
    Open,
    /// Refused or reset.
    Broken,
}

/// A `connect` whose result no call of `connect` has returned yet.
#[derive(Clone, Copy)]
struct Attempt {
    /// The socket's address before the attempt.
    bound: Option<SocketAddr>,
}

pub(super) struct Stream {
    end: Endpoint,
    phase: Phase,
    attempt: Option<Attempt>,
    /// Whether it is a pipe or a socket pair.
    pub is_pair: bool,
    pub inbox: VecDeque<u8>,
    /// What came with `inbox`, if this is a Unix socket.
    runs: Runs,
    /// The bytes that a cork holds back.
    unsent: Vec<u8>,
    /// The number of unread bytes that the peer may have sent.
    capacity: usize,
    /// The number of bytes that the peer has room for.
    window: usize,
    /// The number of bytes sent beyond that, before a buffer was made smaller.
    excess: usize,
    own_sizes: BufferSizes,
    peer_sizes: BufferSizes,
    /// The number of bytes read that the peer has not heard of.
    consumed: usize,
    /// The number of bytes in `inbox` that count as read, because a call waits for more.
    freed: usize,
    has_sent_fin: bool,
    has_received_fin: bool,
    is_read_shut: bool,
    liveness: timeouts::Liveness,
    counters: info::Counters,
}

impl Socket {
    fn stream(&mut self) -> &mut Stream {
        let State::Stream(stream) = &mut self.state else { unreachable!("a stream") };
        stream
    }
}

impl Stream {
    pub fn is_connected(&self) -> bool {
        self.phase == Phase::Open && !(self.has_sent_fin && self.has_received_fin)
    }

    fn is_read_closed(&self) -> bool {
        self.phase == Phase::Broken || self.is_read_shut || self.has_received_fin
    }

    /// Returns its events, if it takes `low_water` bytes to be readable.
    pub fn readiness(&self, low_water: usize) -> i32 {
        let is_eof = self.has_received_fin || self.is_read_shut;
        match self.phase {
            Phase::Connecting => 0,
            Phase::Broken => EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLHUP,
            Phase::Open => {
                events_if(self.inbox.len() >= low_water.min(self.capacity.div_ceil(2)), EPOLLIN)
                    | events_if(is_eof, EPOLLIN | EPOLLRDHUP)
                    | events_if(self.window > 0 || self.has_sent_fin, EPOLLOUT)
                    | events_if(is_eof && self.has_sent_fin, EPOLLHUP)
            }
        }
    }

    /// Returns the readiness of the end of a pipe that has this access mode.
    pub fn pipe_readiness(&self, mode: i32) -> i32 {
        let (is_ready, ready, closed) = match mode {
            O_RDONLY => (!self.inbox.is_empty(), EPOLLIN, EPOLLHUP),
            _ => (self.window > 0, EPOLLOUT, EPOLLERR),
        };
        (if is_ready { ready } else { 0 }) | if self.phase == Phase::Broken { closed } else { 0 }
    }
}

impl Kernel {
    fn new_stream(&self, end: Endpoint, phase: Phase, is_pair: bool, capacity: usize) -> Stream {
        Stream {
            end,
            phase,
            attempt: None,
            is_pair,
            inbox: VecDeque::new(),
            capacity,
            window: capacity,
            excess: 0,
            own_sizes: BufferSizes::default(),
            peer_sizes: BufferSizes::default(),
            consumed: 0,
            freed: 0,
            runs: Runs::default(),
            unsent: Vec::new(),
            has_sent_fin: false,
            has_received_fin: false,
            is_read_shut: false,
            liveness: timeouts::Liveness { heard: self.now, ..Default::default() },
            counters: info::Counters {
                last_sent: self.now,
                last_received: self.now,
                ..Default::default()
            },
        }
    }

    fn new_connection(&mut self, to: SocketAddr) -> Connection {
        self.net.connections += 1;
        let client = self.me;
        let incarnation = self.incarnation;
        let number = self.net.connections;
        Connection { client, incarnation, number, port: to.port(), is_ipv6: to.is_ipv6() }
    }

    /// Opens the two ends of a pipe, with these flags.
    pub fn open_pair(&mut self, flags: [i32; 2]) -> [i32; 2] {
        let ids = flags.map(|flags| self.add_socket(Socket::new(Domain::Pipe, SOCK_STREAM), flags));
        self.join_pair(ids, PIPE_CAPACITY);
        ids.map(|id| self.table.attach(id) as i32)
    }

    /// Connects two Unix sockets, or the ends of a pipe.
    pub(super) fn join_pair(&mut self, ids: [Id; 2], capacity: usize) {
        self.net.ports += 1;
        // Pairs have numbers of their own, so that traces count only connections.
        let number = self.net.ports as u32;
        let connection =
            Connection { client: self.me, incarnation: u64::MAX, number, port: 0, is_ipv6: false };
        for id in ids {
            let end = Endpoint { connection, is_client: id == ids[0], peer: self.me };
            let stream = self.new_stream(end, Phase::Open, true, capacity);
            self.socket_at(id).state = State::Stream(stream);
            self.socket_at(id).peer_pid = self.process().id;
            self.net.endpoints.insert(end, id);
        }
    }

    /// Returns the other end of a connection between Unix sockets, if it is open.
    fn unix_peer(&mut self, end: Endpoint) -> Option<Id> {
        let id = *self.net.endpoints.get(&end.opposite())?;
        (self.model.has_socket_details() && self.socket_at(id).domain == Domain::Unix).then_some(id)
    }

    pub(super) fn connect_stream(&mut self, id: Id, to: SocketAddr, may_wait: bool) -> Result {
        let has_waited = self.threads.current().call.has_waited;
        let is_new = matches!(self.socket_at(id).state, State::Fresh);
        if is_new {
            let attempt = Some(Attempt { bound: self.socket_at(id).local });
            let Route { node: peer, from, to } = self.route(id, None, to)?;
            let end = Endpoint { connection: self.new_connection(to), is_client: true, peer };
            let stream = self.new_stream(end, Phase::Connecting, false, self.buffer);
            let socket = self.socket_at(id);
            socket.state = State::Stream(Stream { attempt, ..stream });
            socket.local = Some(from);
            socket.peer = Some(to);
            socket.error = 0;
            if socket.options.contains_key(&(SOL_TCP, TCP_SYNCNT)) {
                self.invalidate_timeouts();
            }
            self.net.endpoints.insert(end, id);
            if peer == self.me {
                self.handle_connect(Endpoint { is_client: false, ..end }, from, to)
            } else {
                self.transmit(end, Segment::Connect { from_port: from.port() })
            }
            self.announce_buffers(id);
        }
        let blocks = self.blocks(id, may_wait);
        let may_repeat = self.model.has_socket_details();
        let socket = self.socket_at(id);
        let State::Stream(stream) = &mut socket.state else { return errno(EISCONN) };
        match stream.phase {
            _ if is_new && !blocks => errno(EINPROGRESS),
            Phase::Connecting if blocks => {
                let timeout = socket.send_timeout;
                self.wait(Wait::Io, timeout).and(errno(EINPROGRESS))
            }
            Phase::Connecting => errno(EALREADY),
            Phase::Open if !may_repeat && !is_new && !has_waited => errno(EISCONN),
            Phase::Open => stream.attempt.take().map_or(errno(EISCONN), |_| Ok(0)),
            Phase::Broken => {
                if may_repeat {
                    socket.local = stream.attempt.ok_or(Stop::Errno(EISCONN))?.bound;
                    socket.peer = None;
                    socket.state = State::Fresh;
                }
                socket.take_error().and(errno(ECONNABORTED))
            }
        }
    }

    fn transmit(&mut self, end: Endpoint, segment: Segment) {
        if end.peer == self.me {
            return self.handle_segment(end.opposite(), segment);
        }
        // The writes of one step travel together.
        let last = self.effects.iter_mut().rev().find_map(|effect| match effect {
            Effect::Segment(_, connection, last) if *connection == end.connection => Some(last),
            _ => None,
        });
        match (last, segment) {
            (Some(Segment::Data { bytes, .. }), Segment::Data { bytes: more, .. }) => {
                bytes.0.extend(&more.0);
                self.note_append(end.connection, more.0.len());
            }
            (_, segment) => self.report(Effect::Segment(end.peer, end.connection, segment)),
        }
    }

    pub(super) fn receive_segment(
        &mut self,
        peer: NodeId,
        connection: Connection,
        segment: Segment,
    ) {
        let end = Endpoint { connection, is_client: connection.client == self.me, peer };
        self.handle_segment(end, segment);
        self.note_arrival(end);
    }

    fn handle_segment(&mut self, end: Endpoint, segment: Segment) {
        let Some(&id) = self.net.endpoints.get(&end) else {
            return match segment {
                Segment::Connect { from_port } => {
                    let Connection { port, is_ipv6, .. } = end.connection;
                    let from = SocketAddr::new(node_ip(end.peer, is_ipv6), from_port);
                    self.handle_connect(
                        end,
                        from,
                        SocketAddr::new(node_ip(self.me, is_ipv6), port),
                    );
                }
                Segment::Accept | Segment::Data { .. } | Segment::Probe => {
                    self.transmit(end, Segment::Abort)
                }
                Segment::Window(_)
                | Segment::Buffers(_)
                | Segment::Finish
                | Segment::Abort
                | Segment::AckRequest
                | Segment::Alive => {}
            };
        };
        let now = self.now;
        let Socket { state: State::Stream(stream), error, .. } = self.socket_at(id) else {
            unreachable!("only streams have ends")
        };
        let edge = match segment {
            Segment::Data { .. } => Some(EPOLLIN),
            Segment::Window(_) => (stream.window == 0).then_some(EPOLLOUT),
            _ => Some(STATE_CHANGE),
        };
        match segment {
            Segment::Connect { .. } => unreachable!("a connection opens once"),
            Segment::Accept => {
                stream.phase = Phase::Open;
                stream.counters.round_trip = now - stream.liveness.heard;
            }
            Segment::Probe | Segment::AckRequest => return self.transmit(end, Segment::Alive),
            Segment::Alive => {
                let counters = &mut stream.counters;
                return counters.acknowledged =
                    counters.probed.take().unwrap_or(counters.acknowledged);
            }
            Segment::Data { .. } if stream.is_read_shut && stream.has_sent_fin => {
                self.handle_segment(end, Segment::Abort);
                return self.transmit(end, Segment::Abort);
            }
            Segment::Data { bytes, .. } => {
                stream.inbox.extend(bytes.0);
                stream.counters.last_received = now;
            }
            Segment::Window(bytes) => stream.adjust_window(bytes as isize),
            Segment::Buffers(peer) => {
                let own = stream.own_sizes;
                return self.resize_tcp_stream(id, own, peer);
            }
            Segment::Finish => stream.has_received_fin = true,
            Segment::Abort => {
                *error = match stream.phase {
                    Phase::Connecting => ECONNREFUSED,
                    _ if stream.is_pair || !stream.is_connected() => 0,
                    _ if stream.has_received_fin => EPIPE,
                    _ => ECONNRESET,
                };
                stream.phase = Phase::Broken;
                stream.unsent.clear();
                self.net.endpoints.remove(&end);
            }
        }
        if self.socket_at(id).awaits_accept {
            self.end_delay(id);
        }
        if let Some(edge) = edge {
            self.wake(id, edge);
        }
    }

    /// A blocking write returns only after the last byte, an error or its timeout.
    pub(super) fn send_on_stream(
        &mut self,
        id: Id,
        bytes: &[u8],
        flags: i32,
        ancillary: Option<Ancillary>,
    ) -> Result {
        let wait_mode = (flags & MSG_DONTWAIT == 0, self.socket_at(id).send_timeout);
        let mut written = self.threads.current().call.written;
        if written > 0 && self.socket_at(id).error != 0 {
            // The next call reports the error.
            return Ok(written);
        }
        let result = self.write_stream(id, &bytes[written..], flags, ancillary);
        written += result.as_ref().unwrap_or(&0);
        self.threads.current().call.written = written;
        if written < bytes.len() {
            self.invalidate_timeouts();
        }
        let is_short = result.is_ok() && written < bytes.len();
        let result = if is_short && self.blocks(id, wait_mode.0) { errno(EAGAIN) } else { result };
        match self.or_block(id, wait_mode, result) {
            Ok(_) | Err(Stop::Errno(_)) if written > 0 => Ok(written),
            result => result,
        }
    }

    fn write_stream(
        &mut self,
        id: Id,
        bytes: &[u8],
        flags: i32,
        ancillary: Option<Ancillary>,
    ) -> Result {
        let may_split = self.table.get(id).flags & O_NONBLOCK != 0;
        let split = self.split_point(bytes.len()).filter(|_| may_split);
        let now = self.now;
        let socket = self.socket_at(id);
        let is_unix = socket.domain == Domain::Unix;
        let is_corked = socket.is_tcp() && (flags & MSG_MORE != 0 || socket.has(SOL_TCP, TCP_CORK));
        let min_length = if is_corked { socket.segment_size() } else { 0 };
        if !is_unix {
            socket.take_error()?;
        }
        let State::Stream(stream) = &mut socket.state else {
            return errno(if is_unix { ENOTCONN } else { EPIPE });
        };
        if stream.phase == Phase::Broken || stream.has_sent_fin {
            return errno(EPIPE);
        }
        if bytes.is_empty() {
            return Ok(0);
        }
        if stream.phase == Phase::Open
            && bytes.len() > stream.window
            && split.is_none_or(|length| length >= stream.window)
        {
            stream.liveness.blocked.get_or_insert(now);
        }
        if stream.phase == Phase::Connecting || stream.window == 0 {
            return errno(EAGAIN);
        }
        let split = split.filter(|_| !stream.is_pair);
        let end = stream.end;
        let length = split.unwrap_or(bytes.len()).min(stream.window);
        stream.window -= length;
        stream.unsent.extend(&bytes[..length]);
        stream.counters.last_sent = now;
        let holds_back = stream.unsent.len() < min_length && stream.window > 0;
        if let Some(ancillary) = ancillary
            && let Some(peer) = self.unix_peer(end)
        {
            let ancillary = self.pack([id, peer], ancillary);
            self.socket_at(peer).stream().runs.push(length, ancillary);
        }
        if holds_back {
            self.delay(id, Delay::Cork);
        } else {
            self.uncork_stream(id);
        }
        if split.is_some() {
            // A short write means a full buffer, so the caller waits for a new edge.
            self.wake(id, EPOLLOUT);
        }
        Ok(length)
    }

    pub(super) fn shut_down_stream(&mut self, id: Id, how: i32) {
        self.uncork_stream(id);
        let stream = self.socket_at(id).stream();
        stream.is_read_shut |= how != SHUT_WR;
        let end = stream.end;
        if how != SHUT_RD && !std::mem::replace(&mut stream.has_sent_fin, true) {
            self.transmit(end, Segment::Finish);
        }
        // Unlike with TCP, the peer can then no longer write.
        if how != SHUT_WR
            && let Some(peer) = self.unix_peer(end)
            && let State::Stream(stream) = &mut self.socket_at(peer).state
        {
            stream.has_sent_fin = true;
            self.wake(peer, STATE_CHANGE);
        }
        self.wake(id, STATE_CHANGE);
    }

    /// Ends the connection of a socket, or those that wait for it, and leaves it fresh.
    pub(super) fn close_connections(&mut self, id: Id, resets: bool) {
        self.invalidate_timeouts();
        self.end_delay(id);
        self.end_delays(
            |_, delay| matches!(delay, Delay::Accept { listener, .. } if listener == id),
        );
        match std::mem::replace(&mut self.socket_at(id).state, State::Fresh) {
            State::Listening(Listener { queue, .. }) => {
                for waiting in queue {
                    self.socket_at(waiting).resets_on_close = true;
                    self.release(waiting);
                }
            }
            State::Stream(stream) => {
                self.net.endpoints.remove(&stream.end);
                let reset_peer =
                    self.unix_peer(stream.end).filter(|_| resets || !stream.inbox.is_empty());
                let resets = resets || stream.is_pair || !stream.inbox.is_empty();
                if stream.is_connected() && resets {
                    self.transmit(stream.end, Segment::Abort);
                } else if stream.is_connected() && !stream.has_sent_fin {
                    self.transmit(stream.end, Segment::Finish);
                }
                if let Some(peer) = reset_peer {
                    self.socket_at(peer).error = ECONNRESET;
                    self.wake(peer, STATE_CHANGE);
                }
                self.drop_rights(stream.runs.into_rights());
            }
            State::Fresh | State::Datagrams(_) => {}
        }
    }

    pub(super) fn connecting(&self) -> Vec<Connection> {
        let connections = self.sockets().filter_map(|(_, socket)| match &socket.state {
            State::Stream(stream) if stream.phase == Phase::Connecting => {
                Some(stream.end.connection)
            }
            _ => None,
        });
        connections.collect()
    }

    /// Returns the connections to other nodes that `close_socket` would reset.
    pub(super) fn resets_on_exit(&self) -> Vec<Connection> {
        let resets = self.sockets().filter_map(|(_, socket)| {
            let State::Stream(stream) = &socket.state else { return None };
            let resets =
                socket.awaits_accept || socket.resets_on_close || stream.inbox.len() > stream.freed;
            (resets && stream.is_connected() && stream.end.peer != self.me)
                .then_some(stream.end.connection)
        });
        resets.collect()
    }

    /// Returns the effects of the step, with data split into segments and HTTP/2 decoded.
    pub(super) fn take_effects(&mut self) -> Vec<Effect> {
        let advances_keys = !self.model.has_isolated_decoders() && !self.has_guest();
        let mut effects = Vec::with_capacity(self.effects.len());
        for effect in std::mem::take(&mut self.effects) {
            let Effect::Segment(to, connection, Segment::Data { mut bytes, .. }) = effect else {
                effects.push(effect);
                continue;
            };
            let rest = self.split_point(bytes.0.len());
            let decoder = self.net.decoders.entry(connection);
            let decoder = decoder.or_insert_with(|| Http2::detect(&bytes.0, self.model));
            let rest = rest.map(|at| Bytes(bytes.0.split_off(at)));
            for bytes in std::iter::once(bytes).chain(rest) {
                let note = decoder.as_mut().map(|decoder| decoder.describe(&bytes.0));
                effects.push(Effect::Segment(to, connection, Segment::Data { bytes, note }));
            }
            if advances_keys && let Some(decoder) = decoder {
                decoder.advance_hash_keys();
            }
        }
        effects
    }
}
