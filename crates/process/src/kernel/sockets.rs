//! The socket API, addresses and UDP. Connections are in `tcp`.

use std::collections::{BTreeMap, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};

use libc::*;
use splitbrain::NodeId;

use super::descriptors::{Id, Object};
use super::tcp::Stream;
use super::{Kernel, Random, Result, Stop, errno, unsupported};
use crate::packet::{Bytes, Datagram, address};
use crate::wire::Effect;

const MAX_DATAGRAM_SIZE: usize = 65_507;
/// About what Linux charges a receive buffer for a datagram, in addition to its payload.
const DATAGRAM_OVERHEAD: usize = 768;
const EPHEMERAL_PORTS: std::ops::Range<u16> = 32_768..61_000;

/// The integer options that are stored and have no effect on the simulated network.
const INERT_OPTIONS: [(i32, i32); 12] = [
    (SOL_SOCKET, SO_REUSEADDR),
    (SOL_SOCKET, SO_KEEPALIVE),
    (SOL_SOCKET, SO_RCVBUF),
    (SOL_SOCKET, SO_SNDBUF),
    (IPPROTO_IP, IP_TOS),
    (IPPROTO_IP, IP_TTL),
    (IPPROTO_TCP, TCP_NODELAY),
    (IPPROTO_TCP, TCP_QUICKACK),
    (IPPROTO_TCP, TCP_KEEPIDLE),
    (IPPROTO_TCP, TCP_KEEPINTVL),
    (IPPROTO_TCP, TCP_KEEPCNT),
    (IPPROTO_TCP, TCP_USER_TIMEOUT),
];

pub(super) enum State {
    /// A TCP socket that neither listens nor connects.
    Fresh,
    /// Holds the connections that wait for `accept`.
    Listening(VecDeque<Id>),
    Stream(Stream),
    Udp {
        queue: VecDeque<(SocketAddrV4, Vec<u8>)>,
        bytes: usize,
    },
}

pub(crate) struct Socket {
    pub(super) state: State,
    pub(super) local: Option<SocketAddrV4>,
    pub(super) peer: Option<SocketAddrV4>,
    /// The error that the next call reports, or 0.
    pub error: i32,
    pub receive_timeout: Option<u64>,
    pub send_timeout: Option<u64>,
    /// Whether `SO_LINGER` is 0, so that closing resets the connection.
    pub resets_on_close: bool,
    options: BTreeMap<(i32, i32), i32>,
}

impl Socket {
    pub(super) fn object(state: State) -> Object {
        Object::Socket(Box::new(Socket {
            state,
            local: None,
            peer: None,
            error: 0,
            receive_timeout: None,
            send_timeout: None,
            resets_on_close: false,
            options: BTreeMap::new(),
        }))
    }

    /// Returns a connection of this listener, which inherits its options.
    pub(super) fn accepted(&self, state: State, [local, peer]: [SocketAddrV4; 2]) -> Object {
        let local = Some(local);
        let peer = Some(peer);
        let options = self.options.clone();
        Object::Socket(Box::new(Socket { state, local, peer, error: 0, options, ..*self }))
    }

    /// Returns whether this is a UDP socket that may share its port with another such socket.
    fn shares_port(&self) -> bool {
        self.is_udp() && self.options.get(&(SOL_SOCKET, SO_REUSEADDR)).is_some_and(|it| *it != 0)
    }

    pub(super) fn readiness(&self) -> i32 {
        let when = |condition: bool, events| if condition { events } else { 0 };
        when(self.error != 0, EPOLLERR)
            | match &self.state {
                State::Fresh => EPOLLOUT | EPOLLHUP,
                State::Listening(queue) => when(!queue.is_empty(), EPOLLIN),
                State::Stream(stream) => stream.readiness(),
                State::Udp { queue, .. } => EPOLLOUT | when(!queue.is_empty(), EPOLLIN),
            }
    }

    pub(super) fn is_udp(&self) -> bool {
        matches!(self.state, State::Udp { .. })
    }

    /// Reports the pending error once.
    pub(super) fn take_error(&mut self) -> Result<()> {
        match std::mem::take(&mut self.error) {
            0 => Ok(()),
            error => errno(error),
        }
    }

    /// Returns the number of bytes that a read would find.
    pub fn unread(&self) -> usize {
        match &self.state {
            State::Stream(stream) => stream.inbox.len(),
            State::Udp { queue, .. } => queue.front().map_or(0, |(_, bytes)| bytes.len()),
            State::Fresh | State::Listening(_) => 0,
        }
    }

    pub fn local_address(&self) -> Result<SocketAddrV4> {
        match &self.state {
            State::Stream(stream) if stream.is_pair => unsupported("the address of a Unix socket"),
            _ => Ok(self.local.unwrap_or(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))),
        }
    }

    pub fn peer_address(&self) -> Result<SocketAddrV4> {
        self.local_address()?;
        let is_disconnected =
            matches!(&self.state, State::Stream(stream) if !stream.is_connected());
        self.peer.filter(|_| !is_disconnected).ok_or(Stop::Errno(ENOTCONN))
    }
}

impl Kernel {
    pub fn socket(&mut self, fd: i32) -> Result<&mut Socket> {
        match &mut self.table.get_mut(self.table.id(fd)?).object {
            Object::Socket(socket) => Ok(socket),
            _ => errno(ENOTSOCK),
        }
    }

    pub(super) fn socket_at(&mut self, id: Id) -> &mut Socket {
        let Object::Socket(socket) = &mut self.table.get_mut(id).object else {
            unreachable!("a socket")
        };
        socket
    }

    pub(super) fn find_socket(&self, matches: impl Fn(&Socket) -> bool) -> Option<Id> {
        self.table.descriptions.iter().position(|description| {
            let object = description.as_ref().map(|it| &it.object);
            matches!(object, Some(Object::Socket(socket)) if matches(socket))
        })
    }

    /// Returns the address of a host name or a numeric address.
    pub fn resolve(&self, name: &str) -> Option<Ipv4Addr> {
        let node = self.names.iter().position(|it| it.eq_ignore_ascii_case(name));
        let known = node.map(|node| address(NodeId::at(node)));
        known.or((name == "localhost").then_some(Ipv4Addr::LOCALHOST)).or(name.parse().ok())
    }

    /// Returns the node that a packet for `to` reaches, with the source and destination it has.
    pub(super) fn route(&self, id: Id, to: Ipv4Addr) -> Result<(NodeId, Ipv4Addr, Ipv4Addr)> {
        if to.is_multicast() || to.is_broadcast() {
            return unsupported("multicast or broadcast");
        }
        if to.is_loopback() || to.is_unspecified() {
            let to = if to.is_loopback() { to } else { Ipv4Addr::LOCALHOST };
            return Ok((self.me, Ipv4Addr::LOCALHOST, to));
        }
        let node = (0..self.names.len()).map(NodeId::at).find(|node| address(*node) == to);
        let node = node.ok_or(Stop::Errno(ENETUNREACH))?;
        let Object::Socket(socket) = &self.table.get(id).object else { return errno(ENOTSOCK) };
        if node != self.me && socket.local.is_some_and(|local| local.ip().is_loopback()) {
            return errno(EINVAL);
        }
        Ok((node, address(self.me), to))
    }

    pub fn open_socket(&mut self, domain: i32, kind: i32, protocol: i32) -> Result {
        let state = match (domain, kind & 0xf, protocol) {
            (AF_INET, SOCK_STREAM, 0 | IPPROTO_TCP) => State::Fresh,
            (AF_INET, SOCK_DGRAM, 0 | IPPROTO_UDP) => {
                State::Udp { queue: VecDeque::new(), bytes: 0 }
            }
            (AF_INET6, ..) => return unsupported("an IPv6 socket"),
            (AF_UNIX, ..) => return unsupported("a named Unix socket"),
            _ => {
                return unsupported(format!("a socket of domain {domain} and type {}", kind & 0xf));
            }
        };
        Ok(self.table.open(Socket::object(state), O_RDWR | kind & O_NONBLOCK))
    }

    pub fn bind(&mut self, fd: i32, mut requested: SocketAddrV4) -> Result {
        let (ip, socket) = (*requested.ip(), self.socket(fd)?);
        let (is_udp, shares_port) = (socket.is_udp(), socket.shares_port());
        if socket.local.is_some() {
            return errno(EINVAL);
        }
        if !ip.is_unspecified() && !ip.is_loopback() && ip != address(self.me) {
            return errno(EADDRNOTAVAIL);
        }
        let is_ephemeral = requested.port() == 0;
        // Each process starts at another port. The seed has no part in it, because the shrinker
        // changes seeds and must keep the packets of a trace.
        let first = Random::from_seeds([self.me.0.into(), self.incarnation, 0])
            .below(EPHEMERAL_PORTS.len());
        for _ in 0..if is_ephemeral { EPHEMERAL_PORTS.len() } else { 1 } {
            if is_ephemeral {
                self.net.ports += 1;
                let offset = (first + self.net.ports) % EPHEMERAL_PORTS.len();
                requested.set_port(EPHEMERAL_PORTS.start + offset as u16);
            }
            // As with `SO_REUSEADDR`, a connection does not keep a listener from its port.
            let conflict = self.find_socket(|other| {
                let can_conflict = is_ephemeral || !matches!(other.state, State::Stream(_));
                can_conflict
                    && other.is_udp() == is_udp
                    && other.local.is_some_and(|it| overlap(it, requested))
            });
            let Some(other) = conflict else {
                self.socket(fd)?.local = Some(requested);
                return Ok(0);
            };
            if !is_ephemeral && shares_port && self.socket_at(other).shares_port() {
                return unsupported("a port that two UDP sockets share with `SO_REUSEADDR`");
            }
        }
        errno(EADDRINUSE)
    }

    /// Returns the local address, and binds an ephemeral port if there is none.
    pub(super) fn ensure_bound(&mut self, fd: i32) -> Result<SocketAddrV4> {
        if self.socket(fd)?.local.is_none() {
            self.bind(fd, SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))?;
        }
        self.socket(fd)?.local_address()
    }

    pub fn connect(&mut self, fd: i32, to: SocketAddrV4) -> Result {
        if !self.socket(fd)?.is_udp() {
            return self.connect_stream(fd, to);
        }
        let (_, source, ip) = self.route(self.table.id(fd)?, *to.ip())?;
        let local = with_source(self.ensure_bound(fd)?, source);
        let socket = self.socket(fd)?;
        (socket.local, socket.peer) = (Some(local), Some(SocketAddrV4::new(ip, to.port())));
        Ok(0)
    }

    pub fn send(&mut self, fd: i32, bytes: &[u8], to: Option<SocketAddrV4>, flags: i32) -> Result {
        if flags & !(MSG_DONTWAIT | MSG_NOSIGNAL) != 0 {
            return unsupported(format!("a send with the flags {flags:#x}"));
        }
        let (id, socket) = (self.table.id(fd)?, self.socket(fd)?);
        if !socket.is_udp() {
            let wait_mode = (flags & MSG_DONTWAIT == 0, socket.send_timeout);
            return self.send_on_stream(id, bytes, wait_mode);
        }
        let to = to.or(socket.peer).ok_or(Stop::Errno(EDESTADDRREQ))?;
        if bytes.len() > MAX_DATAGRAM_SIZE {
            return errno(EMSGSIZE);
        }
        let (node, source, ip) = self.route(id, *to.ip())?;
        let from = with_source(self.ensure_bound(fd)?, source);
        if node == self.me {
            self.queue_datagram(from, SocketAddrV4::new(ip, to.port()), bytes.to_vec());
        } else {
            let from_port = from.port();
            let to_port = to.port();
            let bytes = Bytes(bytes.to_vec());
            self.report(Effect::Datagram(node, Datagram { from_port, to_port, bytes }));
        }
        Ok(bytes.len())
    }

    /// Returns the number of bytes, which exceeds the buffer if a datagram was truncated, and the
    /// sender of a datagram.
    pub fn receive(
        &mut self,
        fd: i32,
        buffer: &mut [u8],
        flags: i32,
    ) -> Result<(usize, Option<SocketAddrV4>)> {
        if flags & !(MSG_DONTWAIT | MSG_PEEK | MSG_NOSIGNAL | MSG_CMSG_CLOEXEC) != 0 {
            return unsupported(format!("a receive with the flags {flags:#x}"));
        }
        let id = self.table.id(fd)?;
        let peek = flags & MSG_PEEK != 0;
        let socket = self.socket(fd)?;
        let wait_mode = (flags & MSG_DONTWAIT == 0, socket.receive_timeout);
        let result = match &mut socket.state {
            State::Udp { queue, bytes: queued } => match queue.front() {
                Some((from, bytes)) => {
                    let (from, length) = (*from, bytes.len());
                    let copied = length.min(buffer.len());
                    buffer[..copied].copy_from_slice(&bytes[..copied]);
                    if !peek {
                        queue.pop_front();
                        *queued -= length + DATAGRAM_OVERHEAD;
                    }
                    Ok((length, Some(from)))
                }
                None => errno(EAGAIN),
            },
            _ => self.read_stream(id, buffer, peek).map(|length| (length, None)),
        };
        self.or_block(id, wait_mode, result)
    }

    pub(super) fn receive_datagram(&mut self, from: NodeId, datagram: Datagram) {
        let from = SocketAddrV4::new(address(from), datagram.from_port);
        let to = SocketAddrV4::new(address(self.me), datagram.to_port);
        self.queue_datagram(from, to, datagram.bytes.0);
    }

    fn queue_datagram(&mut self, from: SocketAddrV4, to: SocketAddrV4, payload: Vec<u8>) {
        let receiver = self.find_socket(|it| {
            let is_bound = it.local.is_some_and(|local| overlap(local, to));
            it.is_udp() && is_bound && it.peer.is_none_or(|peer| peer == from)
        });
        let (Some(id), capacity) = (receiver, self.buffer) else { return };
        if let State::Udp { queue, bytes } = &mut self.socket_at(id).state
            && *bytes < capacity
        {
            *bytes += payload.len() + DATAGRAM_OVERHEAD;
            queue.push_back((from, payload));
            self.wake(id, EPOLLIN);
        }
    }

    pub fn set_option(&mut self, fd: i32, option: (i32, i32), value: i32) -> Result {
        let socket = self.socket(fd)?;
        if !INERT_OPTIONS.contains(&option) {
            return unsupported(format!("the socket option {} of level {}", option.1, option.0));
        }
        socket.options.insert(option, value);
        Ok(0)
    }

    pub fn option(&mut self, fd: i32, option: (i32, i32)) -> Result<i32> {
        let (buffer, socket) = (self.buffer as i32, self.socket(fd)?);
        Ok(match option {
            (SOL_SOCKET, SO_ERROR) => std::mem::take(&mut socket.error),
            (SOL_SOCKET, SO_TYPE) if socket.is_udp() => SOCK_DGRAM,
            (SOL_SOCKET, SO_TYPE) => SOCK_STREAM,
            (SOL_SOCKET, SO_RCVBUF | SO_SNDBUF) => buffer,
            _ if INERT_OPTIONS.contains(&option) => *socket.options.get(&option).unwrap_or(&0),
            (level, name) => {
                return unsupported(format!("the socket option {name} of level {level}"));
            }
        })
    }
}

/// Returns whether two addresses can be the same.
pub(super) fn overlap(left: SocketAddrV4, right: SocketAddrV4) -> bool {
    let is_wildcard = left.ip().is_unspecified() || right.ip().is_unspecified();
    left.port() == right.port() && (is_wildcard || left.ip() == right.ip())
}

/// Replaces a wildcard with the address that packets leave from.
pub(super) fn with_source(local: SocketAddrV4, source: Ipv4Addr) -> SocketAddrV4 {
    if local.ip().is_unspecified() { SocketAddrV4::new(source, local.port()) } else { local }
}
