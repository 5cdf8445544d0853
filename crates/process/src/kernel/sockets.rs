//! The calls that all sockets share. `tcp`, `udp` and `unix` have the protocols.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use libc::*;

use super::addresses::{Address, Route, covers};
use super::control::ControlMessage;
use super::descriptors::{Id, Object};
use super::options::OptionId;
use super::poll::events_if;
use super::tcp::Stream;
use super::udp::Udp;
use super::unix::UnixNames;
use super::{Kernel, Random, Result, Stop, errno, unsupported};

const EPHEMERAL_PORTS: std::ops::Range<u16> = 32_768..61_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Domain {
    Ipv4,
    Ipv6,
    Unix,
    /// A pipe is implemented as a pair of sockets.
    Pipe,
}

#[derive(Default)]
pub(crate) struct Received {
    /// The number of bytes, which exceeds the buffer if a datagram was truncated.
    pub length: usize,
    /// The sender of a datagram.
    pub from: Option<Address>,
    pub control: Vec<ControlMessage>,
}

pub(super) enum State {
    /// A stream socket that neither listens nor connects.
    Fresh,
    /// Holds the connections that wait for `accept`.
    Listening(VecDeque<Id>),
    Stream(Stream),
    Udp(Udp),
}

pub(crate) struct Socket {
    pub domain: Domain,
    pub(super) state: State,
    pub(super) unix: UnixNames,
    pub(super) local: Option<SocketAddr>,
    pub(super) peer: Option<SocketAddr>,
    /// The error that the next call reports, or 0.
    pub error: i32,
    /// The process that `SO_PEERCRED` names. For a listener, it is the one that listens.
    pub peer_pid: usize,
    pub receive_timeout: Option<u64>,
    pub send_timeout: Option<u64>,
    /// Whether `SO_LINGER` is 0, so that closing resets the connection.
    pub resets_on_close: bool,
    pub(super) options: BTreeMap<OptionId, i32>,
}

impl Socket {
    pub(super) fn object(domain: Domain, state: State) -> Object {
        Object::Socket(Box::new(Socket {
            domain,
            state,
            unix: UnixNames::default(),
            local: None,
            peer: None,
            error: 0,
            peer_pid: 0,
            receive_timeout: None,
            send_timeout: None,
            resets_on_close: false,
            options: BTreeMap::new(),
        }))
    }

    /// Returns a connection of this listener, which inherits its options.
    pub(super) fn accepted(&self, state: State, [local, peer]: [SocketAddr; 2]) -> Object {
        let local = Some(local);
        let peer = Some(peer);
        let options = self.options.clone();
        let unix = UnixNames::default();
        Object::Socket(Box::new(Socket { state, unix, local, peer, error: 0, options, ..*self }))
    }

    /// Returns whether this is a UDP socket that may share its port with another such socket.
    fn shares_port(&self) -> bool {
        self.is_udp() && self.option((SOL_SOCKET, SO_REUSEADDR)) != 0
    }

    pub(super) fn readiness(&self) -> i32 {
        events_if(self.error != 0, EPOLLERR)
            | match &self.state {
                State::Fresh => EPOLLOUT | EPOLLHUP,
                State::Listening(queue) => events_if(!queue.is_empty(), EPOLLIN),
                State::Stream(stream) => stream.readiness(),
                State::Udp(udp) => udp.readiness(),
            }
    }

    /// Sets `SO_REUSEPORT`, which works as long as the port is not actually shared.
    pub fn set_reuse_port(&mut self, value: i32) {
        self.options.insert((SOL_SOCKET, SO_REUSEPORT), value);
    }

    pub fn is_udp(&self) -> bool {
        matches!(self.state, State::Udp(_))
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
            State::Udp(udp) => udp.next_length(),
            State::Fresh | State::Listening(_) => 0,
        }
    }

    pub fn local_address(&self) -> Result<Address> {
        match self.domain {
            Domain::Pipe => errno(ENOTSOCK),
            Domain::Unix => Ok(Address::Unix(self.unix.local.clone())),
            Domain::Ipv4 | Domain::Ipv6 => {
                Ok(self.export(self.local.unwrap_or(self.unbound_address())))
            }
        }
    }

    pub fn peer_address(&self) -> Result<Address> {
        match &self.state {
            _ if self.domain == Domain::Pipe => errno(ENOTSOCK),
            State::Stream(stream) if !stream.is_pair && !stream.is_connected() => errno(ENOTCONN),
            _ => self.last_peer().ok_or(Stop::Errno(ENOTCONN)),
        }
    }

    /// Returns the peer's address, even if the connection has ended.
    pub(super) fn last_peer(&self) -> Option<Address> {
        match (self.domain, &self.state) {
            (Domain::Unix, State::Stream(_)) => Some(Address::Unix(self.unix.peer.clone())),
            _ => self.peer.map(|peer| self.export(peer)),
        }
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
            let object = description.as_ref().map(|description| &description.object);
            matches!(object, Some(Object::Socket(socket)) if matches(socket))
        })
    }

    pub fn open_socket(&mut self, family: i32, flags: i32, protocol: i32) -> Result {
        let domain = match family {
            AF_INET => Domain::Ipv4,
            AF_INET6 => Domain::Ipv6,
            AF_UNIX => Domain::Unix,
            AF_NETLINK => return unsupported("a netlink socket"),
            _ => return unsupported(format!("a socket of the family {family}")),
        };
        let state = match (flags & !(SOCK_NONBLOCK | SOCK_CLOEXEC), protocol) {
            (SOCK_STREAM, 0) => State::Fresh,
            _ if domain == Domain::Unix => {
                return unsupported("a Unix socket that is not a stream");
            }
            (SOCK_STREAM, IPPROTO_TCP) => State::Fresh,
            (SOCK_DGRAM, 0 | IPPROTO_UDP) => State::Udp(Udp::default()),
            _ => return unsupported("an IP socket that is neither TCP nor UDP"),
        };
        if domain != Domain::Unix {
            self.refusals.note_name_lookup();
        }
        Ok(self.table.open(Socket::object(domain, state), O_RDWR | flags & O_NONBLOCK))
    }

    pub fn bind(&mut self, fd: i32, address: Address) -> Result {
        let socket = self.socket(fd)?;
        if socket.domain == Domain::Unix {
            return self.bind_unix(fd, address);
        }
        let requested = socket.import(&address)?;
        let ip = requested.ip();
        let is_mapped = ip.is_ipv4() && socket.domain == Domain::Ipv6;
        if socket.local.is_some() || is_mapped && !socket.is_dual_stack() {
            return errno(EINVAL);
        }
        if !ip.is_unspecified() && !self.is_local(ip) {
            return errno(EADDRNOTAVAIL);
        }
        self.bind_port(fd, requested)?;
        if ip.is_ipv6() && !ip.is_unspecified() {
            self.socket(fd)?.options.insert((SOL_IPV6, IPV6_V6ONLY), 1);
        }
        Ok(0)
    }

    /// Binds the requested port, or an ephemeral one if that is 0, and returns it.
    fn bind_port(&mut self, fd: i32, mut requested: SocketAddr) -> Result<u16> {
        let socket = self.socket(fd)?;
        let is_udp = socket.is_udp();
        let shares_port = socket.shares_port();
        let reuses_port = socket.option((SOL_SOCKET, SO_REUSEPORT)) != 0;
        let is_dual_stack = socket.is_dual_stack();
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
                    && (other.is_bound_to(requested)
                        || other.local.is_some_and(|local| covers(requested, is_dual_stack, local)))
            });
            let Some(other) = conflict else {
                self.socket(fd)?.local = Some(requested);
                return Ok(requested.port());
            };
            if !is_ephemeral && reuses_port {
                return unsupported("a port that two sockets share with `SO_REUSEPORT`");
            }
            if !is_ephemeral && shares_port && self.socket_at(other).shares_port() {
                return unsupported("a port that two UDP sockets share with `SO_REUSEADDR`");
            }
        }
        errno(EADDRINUSE)
    }

    /// Returns the local port, and binds an ephemeral one if there is none.
    pub(super) fn ensure_bound(&mut self, fd: i32) -> Result<u16> {
        let socket = self.socket(fd)?;
        let any = socket.unbound_address();
        match socket.local {
            Some(local) => Ok(local.port()),
            None => self.bind_port(fd, any),
        }
    }

    pub fn connect(&mut self, fd: i32, to: Address) -> Result {
        let socket = self.socket(fd)?;
        if socket.domain == Domain::Unix {
            return self.connect_unix(fd, to);
        }
        let to = socket.import_destination(&to)?;
        if !socket.is_udp() {
            return self.connect_stream(fd, to);
        }
        let Route { from, to, .. } = self.route(fd, None, to)?;
        let socket = self.socket(fd)?;
        socket.local = Some(from);
        socket.peer = Some(to);
        Ok(0)
    }

    pub fn send(
        &mut self,
        fd: i32,
        bytes: &[u8],
        to: Option<Address>,
        control: &[ControlMessage],
        flags: i32,
    ) -> Result {
        if flags & !(MSG_DONTWAIT | MSG_NOSIGNAL) != 0 {
            return unsupported(format!("a send with the flags {flags:#x}"));
        }
        let socket = self.socket(fd)?;
        if socket.is_udp() {
            return self.send_datagrams(fd, bytes, to, control);
        }
        if let Some(message) = control.first() {
            return message.unsupported();
        }
        let wait_mode = (flags & MSG_DONTWAIT == 0, socket.send_timeout);
        self.send_on_stream(self.table.id(fd)?, bytes, wait_mode)
    }

    pub fn receive(&mut self, fd: i32, buffer: &mut [u8], flags: i32) -> Result<Received> {
        if flags & !(MSG_DONTWAIT | MSG_PEEK | MSG_NOSIGNAL | MSG_CMSG_CLOEXEC) != 0 {
            return unsupported(format!("a receive with the flags {flags:#x}"));
        }
        let id = self.table.id(fd)?;
        let peek = flags & MSG_PEEK != 0;
        let may_wait = flags & MSG_DONTWAIT == 0;
        let blocks = self.blocks(id, may_wait);
        let socket = self.socket(fd)?;
        let timeout = socket.receive_timeout;
        let is_ip = matches!(socket.domain, Domain::Ipv4 | Domain::Ipv6);
        let result = if socket.is_udp() {
            socket.read_datagram(buffer, peek, blocks)
        } else {
            self.read_stream(id, buffer, peek)
                .map(|length| Received { length, ..Received::default() })
        };
        if is_ip && result.as_ref().is_ok_and(|received| received.length > 0) {
            self.refusals.note_message();
        }
        self.or_block(id, (may_wait, timeout), result)
    }
}
