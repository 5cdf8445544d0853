//! The calls that all sockets share. `tcp`, `udp`, `unix` and `netlink` have the protocols.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use libc::*;

use super::addresses::{Address, Route};
use super::control::ControlMessage;
use super::datagrams::{Datagrams, Link};
use super::descriptors::{Id, Object};
use super::names::{name_of, names};
use super::options::OptionId;
use super::poll::{STATE_CHANGE, events_if};
use super::tcp::{Listener, Stream};
use super::unix::UnixNames;
use super::{Kernel, Result, Stop, errno, netlink, unsupported};
use crate::refusal::Refused;

/// The numbers of address families and of socket types that Linux knows.
const FAMILIES: i32 = 46;
const TYPES: i32 = 11;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Domain {
    Ipv4,
    Ipv6,
    Unix,
    Netlink,
    /// A pipe that is implemented as a pair of sockets.
    Pipe,
}

#[derive(Default)]
pub(crate) struct Received {
    /// The number of bytes, which exceeds the buffer if a datagram was truncated.
    pub length: usize,
    /// Whether the bytes were dropped, and not copied to the buffer.
    pub is_discarded: bool,
    pub from: Option<Address>,
    pub control: Vec<ControlMessage>,
    /// The descriptions of `SCM_RIGHTS`, which the caller must pass to `accept_rights`.
    pub rights: Vec<Id>,
}

pub(super) enum State {
    /// A socket for connections that neither listens nor connects.
    Fresh,
    Listening(Listener),
    Stream(Stream),
    Datagrams(Datagrams),
}

pub(crate) struct Socket {
    pub domain: Domain,
    /// The type, such as `SOCK_STREAM`.
    pub kind: i32,
    /// Counts the sockets of the node.
    pub(super) cookie: u64,
    pub(super) state: State,
    pub(super) unix: UnixNames,
    /// The port and the groups of a netlink socket.
    pub(super) netlink: (u32, u32),
    /// The argument of `bind`, to which `local` returns when the socket disconnects.
    pub(super) requested: Option<SocketAddr>,
    pub(super) local: Option<SocketAddr>,
    pub(super) peer: Option<SocketAddr>,
    pub(super) awaits_accept: bool,
    /// The error that the next call reports, or 0.
    pub(super) error: i32,
    /// The process that `SO_PEERCRED` names. For a listener, it is the one that listens.
    pub(super) peer_pid: usize,
    pub(super) receive_timeout: Option<u64>,
    pub(super) send_timeout: Option<u64>,
    /// The seconds of `SO_LINGER`, if it is on.
    pub(super) linger: Option<u32>,
    pub(super) resets_on_close: bool,
    pub(super) options: BTreeMap<OptionId, i32>,
}

/// Returns a field of a C structure, which is invalid if it is too short.
pub(crate) fn field<const N: usize>(bytes: &[u8], offset: usize) -> Result<[u8; N]> {
    bytes.get(offset..).and_then(<[u8]>::first_chunk).copied().ok_or(Stop::Errno(EINVAL))
}

impl Socket {
    pub(super) fn new(domain: Domain, kind: i32) -> Socket {
        Socket {
            domain,
            kind,
            cookie: 0,
            state: match kind {
                SOCK_STREAM | SOCK_SEQPACKET => State::Fresh,
                _ => State::Datagrams(Datagrams::default()),
            },
            unix: UnixNames::default(),
            netlink: (0, 0),
            requested: None,
            local: None,
            peer: None,
            awaits_accept: false,
            error: 0,
            peer_pid: 0,
            receive_timeout: None,
            send_timeout: None,
            linger: None,
            resets_on_close: false,
            options: BTreeMap::new(),
        }
    }

    /// Returns a connection of this listener, which inherits its options.
    pub(super) fn accepted(&self, state: State, addresses: [SocketAddr; 2]) -> Socket {
        let [local, peer] = addresses.map(Some);
        let options = self.options.clone();
        let unix = UnixNames::default();
        Socket { state, unix, requested: None, local, peer, error: 0, options, ..*self }
    }

    fn is_ip(&self) -> bool {
        matches!(self.domain, Domain::Ipv4 | Domain::Ipv6)
    }

    pub fn is_tcp(&self) -> bool {
        self.is_ip() && self.kind == SOCK_STREAM
    }

    pub fn is_udp(&self) -> bool {
        self.is_ip() && self.kind == SOCK_DGRAM
    }

    pub fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening(_))
    }

    /// Reports the pending error once.
    pub(super) fn take_error(&mut self) -> Result<()> {
        match std::mem::take(&mut self.error) {
            0 => Ok(()),
            error => errno(error),
        }
    }

    /// Returns the result of `FIONREAD`.
    pub fn unread(&self) -> usize {
        match &self.state {
            State::Stream(stream) => stream.inbox.len(),
            State::Datagrams(Datagrams { queue, .. }) => {
                let count = if self.kind == SOCK_SEQPACKET { queue.len() } else { 1 };
                queue.iter().take(count).map(|message| message.payload.len()).sum()
            }
            State::Fresh | State::Listening(_) => 0,
        }
    }

    pub fn local_address(&self) -> Result<Address> {
        match self.domain {
            Domain::Pipe => errno(ENOTSOCK),
            Domain::Unix => Ok(Address::Unix(self.unix.local.clone())),
            Domain::Netlink => {
                Ok(Address::Netlink { port: self.netlink.0, groups: self.netlink.1 })
            }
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
        match self.domain {
            Domain::Unix if matches!(self.state, State::Stream(_)) || self.link() != Link::None => {
                Some(Address::Unix(self.unix.peer.clone()))
            }
            Domain::Netlink => Some(netlink::KERNEL),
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

    pub(super) fn socket_ref(&self, id: Id) -> &Socket {
        let Object::Socket(socket) = &self.table.get(id).object else { unreachable!("a socket") };
        socket
    }

    pub(super) fn sockets(&self) -> impl Iterator<Item = (Id, &Socket)> {
        let descriptions = self.table.descriptions.iter().enumerate();
        descriptions.filter_map(|(id, description)| match &description.as_ref()?.object {
            Object::Socket(socket) => Some((id, &**socket)),
            _ => None,
        })
    }

    pub(super) fn find_socket(&self, matches: impl Fn(&Socket) -> bool) -> Option<Id> {
        self.sockets().find_map(|(id, socket)| matches(socket).then_some(id))
    }

    pub(super) fn add_socket(&mut self, socket: Socket, flags: i32) -> Id {
        self.net.sockets += 1;
        let socket = Socket { cookie: self.net.sockets, ..socket };
        self.table.add_description(Object::Socket(Box::new(socket)), flags)
    }

    pub(super) fn socket_readiness(&self, socket: &Socket) -> i32 {
        events_if(socket.error != 0, EPOLLERR)
            | match &socket.state {
                State::Fresh => EPOLLOUT | EPOLLHUP,
                State::Listening(listener) => listener.readiness(),
                State::Stream(stream) if socket.is_tcp() => stream.readiness(socket.low_water()),
                State::Stream(stream) => stream.readiness(1),
                State::Datagrams(datagrams) => match datagrams.link {
                    Link::Open(peer) if self.is_congested(socket, peer) => {
                        datagrams.readiness() & !EPOLLOUT
                    }
                    _ => datagrams.readiness(),
                },
            }
    }

    /// Checks the arguments of `socket`, and returns the domain and the type.
    fn socket_type(&mut self, family: i32, flags: i32, protocol: i32) -> Result<(Domain, i32)> {
        let kind = flags & !(SOCK_NONBLOCK | SOCK_CLOEXEC);
        let ip = if family == AF_INET6 { Domain::Ipv6 } else { Domain::Ipv4 };
        // Programs probe for what is refused, and do without it.
        let (refused, error) = match (family, kind, protocol) {
            (AF_NETLINK, ..) if !self.model.has_interfaces() => (Refused::Netlink, EAFNOSUPPORT),
            (AF_UNIX, SOCK_DGRAM, _) if !self.model.has_unix_datagrams() => {
                (Refused::UnixDatagrams, ESOCKTNOSUPPORT)
            }
            (.., IPPROTO_MPTCP | IPPROTO_SCTP) => {
                let name = if protocol == IPPROTO_SCTP { "IPPROTO_SCTP" } else { "IPPROTO_MPTCP" };
                (Refused::Option(name.into()), EPROTONOSUPPORT)
            }
            (..=AF_UNSPEC | FAMILIES.., ..) => return errno(EAFNOSUPPORT),
            _ if !(0..TYPES).contains(&kind) => return errno(EINVAL),
            (AF_INET | AF_INET6, SOCK_STREAM, 0 | IPPROTO_TCP)
            | (AF_INET | AF_INET6, SOCK_DGRAM, 0 | IPPROTO_UDP) => return Ok((ip, kind)),
            (AF_UNIX, SOCK_STREAM | SOCK_DGRAM | SOCK_SEQPACKET, 0 | PF_UNIX) => {
                return Ok((Domain::Unix, kind));
            }
            (AF_UNIX, SOCK_RAW, 0 | PF_UNIX) => return Ok((Domain::Unix, SOCK_DGRAM)),
            (AF_NETLINK, SOCK_RAW | SOCK_DGRAM, NETLINK_ROUTE) => {
                return Ok((Domain::Netlink, kind));
            }
            (AF_NETLINK, SOCK_RAW | SOCK_DGRAM, _) => (Refused::Netlink, EPROTONOSUPPORT),
            (AF_INET | AF_INET6, SOCK_RAW, _) | (AF_PACKET, ..) => {
                (Refused::Call("SOCK_RAW".into()), EPERM)
            }
            (AF_INET | AF_INET6, SOCK_DGRAM, IPPROTO_ICMP | IPPROTO_ICMPV6 | IPPROTO_UDPLITE) => {
                return unsupported("an IP socket that is neither TCP nor UDP");
            }
            (AF_INET | AF_INET6 | AF_UNIX | AF_NETLINK, ..) => {
                return errno(if protocol == 0 { ESOCKTNOSUPPORT } else { EPROTONOSUPPORT });
            }
            _ => {
                let known = names![AF_ALG, AF_BLUETOOTH, AF_CAN, AF_RDS, AF_TIPC, AF_VSOCK, AF_XDP];
                return unsupported(format!("a socket of the family {}", name_of(family, known)));
            }
        };
        self.note_refusal(refused);
        errno(error)
    }

    pub fn open_socket(&mut self, family: i32, flags: i32, protocol: i32) -> Result {
        let (domain, kind) = self.socket_type(family, flags, protocol)?;
        let socket = Socket::new(domain, kind);
        if socket.is_ip() {
            self.refusals.note_name_lookup();
        }
        let id = self.add_socket(socket, O_RDWR | flags & O_NONBLOCK);
        Ok(self.table.attach(id))
    }

    pub fn open_socket_pair(&mut self, family: i32, flags: i32, protocol: i32) -> Result<[i32; 2]> {
        let (domain @ Domain::Unix, kind) = self.socket_type(family, flags, protocol)? else {
            return errno(EOPNOTSUPP);
        };
        self.require_descriptors(0, 2)?;
        let flags = [O_RDWR | flags & O_NONBLOCK; 2];
        let ids = flags.map(|flags| self.add_socket(Socket::new(domain, kind), flags));
        self.join_unix(ids);
        Ok(ids.map(|id| self.table.attach(id) as i32))
    }

    pub fn bind(&mut self, fd: i32, address: Address) -> Result {
        let id = self.table.id(fd)?;
        match (self.socket(fd)?.domain, address) {
            (Domain::Unix, address) => self.bind_unix(id, address),
            (Domain::Netlink, address) => self.bind_netlink(id, address).map(|_| 0),
            // Old programs leave the family out.
            (Domain::Ipv4, Address::Unspecified(Some(any))) if any.ip().is_unspecified() => {
                self.bind_ip(id, Address::Ip(any))
            }
            (_, address) => self.bind_ip(id, address),
        }
    }

    pub fn connect(&mut self, fd: i32, to: Address) -> Result {
        let id = self.table.id(fd)?;
        let socket = self.socket(fd)?;
        let to = match (socket.domain, to) {
            (_, Address::Unspecified(_)) => return self.disconnect(id),
            (Domain::Unix, to) => return self.connect_unix(id, to),
            (Domain::Netlink, to) => return self.connect_netlink(id, to).map(|_| 0),
            (_, to) => socket.import_destination(&to)?,
        };
        if !socket.is_udp() {
            return self.connect_stream(id, to, true);
        }
        let Route { from, to, .. } = self.route(id, None, to)?;
        let socket = self.socket_at(id);
        socket.local = Some(from);
        socket.peer = Some(to);
        Ok(0)
    }

    /// Returns a socket to its state before `connect` or `listen`.
    fn disconnect(&mut self, id: Id) -> Result {
        let socket = self.socket_at(id);
        match (socket.domain, socket.kind) {
            (Domain::Unix, SOCK_DGRAM) => self.set_link(id, Link::None),
            (Domain::Unix, _) => return errno(EINVAL),
            (_, SOCK_STREAM) => {
                if socket.peer_address().is_ok() {
                    socket.error = ECONNRESET;
                }
                self.close_connections(id, true);
                self.wake(id, STATE_CHANGE);
            }
            // UDP and netlink have only their addresses.
            _ => {}
        }
        let socket = self.socket_at(id);
        socket.local = socket.requested;
        socket.peer = None;
        Ok(0)
    }

    pub fn shut_down(&mut self, fd: i32, how: i32) -> Result {
        let id = self.table.id(fd)?;
        let model = self.model;
        let socket = self.socket(fd)?;
        match (socket.domain, &mut socket.state) {
            _ if !(SHUT_RD..=SHUT_RDWR).contains(&how) && model.checks_arguments() => {
                return errno(EINVAL);
            }
            (Domain::Netlink, _) => return errno(EOPNOTSUPP),
            (Domain::Unix, State::Datagrams(_)) => self.shut_down_unix_datagrams(id, how),
            (_, State::Datagrams(datagrams)) if model.has_socket_details() => {
                // This takes effect even if the call fails.
                datagrams.shut_down(how);
                self.wake(id, STATE_CHANGE);
                self.socket_at(id).peer_address()?;
            }
            (_, State::Stream(stream)) if stream.is_connected() || stream.is_pair => {
                self.shut_down_stream(id, how)
            }
            // Linux ignores it, and the JDK does it before it closes any socket.
            (_, State::Listening(_)) if how == SHUT_WR => {}
            (Domain::Unix, State::Listening(listener)) => {
                listener.is_shut = true;
                self.wake(id, STATE_CHANGE);
            }
            (_, State::Listening(_)) => return self.disconnect(id),
            _ => {
                self.wake(id, STATE_CHANGE);
                return errno(ENOTCONN);
            }
        }
        Ok(0)
    }

    pub(super) fn close_socket(&mut self, id: Id) {
        let socket = self.socket_ref(id);
        match (socket.domain, &socket.state) {
            (Domain::Unix, State::Datagrams(_)) => self.close_unix_datagrams(id),
            _ => self.close_connections(id, socket.resets_on_close),
        }
    }

    /// Sends a message. As on Linux, flags that mean nothing to the protocol are ignored.
    pub fn send(
        &mut self,
        fd: i32,
        bytes: &[u8],
        to: Option<Address>,
        control: &[ControlMessage],
        flags: i32,
    ) -> Result {
        let id = self.table.id(fd)?;
        let socket = self.socket(fd)?;
        let wait_mode = (flags & MSG_DONTWAIT == 0, socket.send_timeout);
        match (socket.domain, socket.kind) {
            (_, SOCK_STREAM) if flags & MSG_OOB != 0 => unsupported("urgent data (`MSG_OOB`)"),
            _ if flags & MSG_OOB != 0 => errno(EOPNOTSUPP),
            (Domain::Netlink, _) => self.send_netlink(id, bytes, to),
            (Domain::Unix, SOCK_STREAM) => {
                let is_first = self.threads.current().call.written == 0;
                let ancillary = self.parse_ancillary(if is_first { control } else { &[] })?;
                self.send_on_stream(id, bytes, flags, Some(ancillary))
            }
            (Domain::Unix, _) => {
                let ancillary = self.parse_ancillary(control)?;
                let result = self.send_unix_datagram(id, bytes, to, ancillary);
                self.or_block(id, wait_mode, result)
            }
            (_, SOCK_DGRAM) => self.send_datagrams(id, bytes, to, control, flags),
            _ => {
                if let Some(message) = control.iter().find(|message| !message.is_for_unix()) {
                    return message.unsupported();
                }
                if let Some(to) = to.filter(|_| flags & MSG_FASTOPEN != 0) {
                    let to = socket.import(&to)?;
                    if self.threads.current().call.written == 0 {
                        self.connect_stream(id, to, wait_mode.0)?;
                    }
                }
                self.send_on_stream(id, bytes, flags, None)
            }
        }
    }

    /// Receives a message, and closes the descriptors that come with it.
    pub fn receive(&mut self, fd: i32, buffer: &mut [u8], flags: i32) -> Result<Received> {
        let mut received = self.receive_with_rights(fd, buffer, flags)?;
        self.drop_rights(std::mem::take(&mut received.rights));
        Ok(received)
    }

    pub fn receive_with_rights(
        &mut self,
        fd: i32,
        buffer: &mut [u8],
        flags: i32,
    ) -> Result<Received> {
        let id = self.table.id(fd)?;
        let socket = self.socket(fd)?;
        let wait_mode = (flags & (MSG_DONTWAIT | MSG_ERRQUEUE) == 0, socket.receive_timeout);
        let is_ip = socket.is_ip();
        let result = match socket.kind {
            // There are neither queued errors nor urgent data.
            _ if flags & MSG_ERRQUEUE != 0 && is_ip => errno(EAGAIN),
            SOCK_STREAM if flags & MSG_OOB != 0 => errno(EINVAL),
            _ if flags & MSG_OOB != 0 && !is_ip => errno(EOPNOTSUPP),
            SOCK_STREAM => self.read_stream(id, buffer, flags),
            _ => self.read_datagram(id, buffer, flags),
        };
        if is_ip && result.as_ref().is_ok_and(|received| received.length > 0) {
            self.refusals.note_message();
        }
        self.or_block(id, wait_mode, result)
    }
}
