//! Binds the ports of TCP and UDP, and finds the socket that a packet reaches.

use std::net::SocketAddr;

use libc::*;

use super::addresses::{Address, covers, to_ipv6};
use super::descriptors::Id;
use super::sockets::{Domain, Socket, State};
use super::{Kernel, Random, Result, errno};

const EPHEMERAL_PORTS: std::ops::Range<u16> = 32_768..61_000;

impl Kernel {
    pub(super) fn bind_ip(&mut self, id: Id, address: Address) -> Result {
        let socket = self.socket_ref(id);
        let requested = socket.import(&address)?;
        let ip = requested.ip();
        let is_mapped = ip.is_ipv4() && socket.domain == Domain::Ipv6;
        let has_port = socket.local.is_some_and(|local| local.port() != 0);
        if has_port || is_mapped && !socket.is_dual_stack() {
            return errno(EINVAL);
        }
        let is_free = socket.has(SOL_IP, IP_FREEBIND) || socket.has(SOL_IPV6, IPV6_FREEBIND);
        if !ip.is_unspecified() && !self.is_local(ip) && !is_free {
            return errno(EADDRNOTAVAIL);
        }
        if requested.port() == 0 && socket.has(SOL_IP, IP_BIND_ADDRESS_NO_PORT) {
            self.socket_at(id).local = Some(requested);
        } else {
            self.bind_port(id, requested)?;
        }
        let socket = self.socket_at(id);
        socket.requested = Some(requested);
        if ip.is_ipv6() && !ip.is_unspecified() {
            socket.options.insert((SOL_IPV6, IPV6_V6ONLY), 1);
        }
        Ok(0)
    }

    /// Returns the other sockets of the same protocol whose addresses overlap with `address`.
    fn rivals(&self, id: Id, address: SocketAddr) -> impl Iterator<Item = &Socket> {
        let socket = self.socket_ref(id);
        let is_dual_stack = socket.is_dual_stack();
        self.sockets().filter(move |(other, _)| *other != id).map(|(_, other)| other).filter(
            move |other| {
                other.kind == socket.kind
                    && (other.is_bound_to(address)
                        || other.local.is_some_and(|local| covers(address, is_dual_stack, local)))
            },
        )
    }

    /// Checks that the socket may bind `address`, or listen on it.
    pub(super) fn check_port(&self, id: Id, address: SocketAddr) -> Result<()> {
        let socket = self.socket_ref(id);
        let is_free = self.rivals(id, address).all(|other| {
            let both_have = |name| socket.has(SOL_SOCKET, name) && other.has(SOL_SOCKET, name);
            let devices = [socket, other].map(|it| it.option((SOL_SOCKET, SO_BINDTOIFINDEX)));
            match other.state {
                // As with `SO_REUSEADDR`, a connection does not keep a listener from its port.
                State::Stream(_) => true,
                _ if !self.model.shares_ports() => false,
                _ if !devices.contains(&0) && devices[0] != devices[1] => true,
                State::Listening(_) => both_have(SO_REUSEPORT),
                _ => both_have(SO_REUSEPORT) || both_have(SO_REUSEADDR),
            }
        });
        if is_free { Ok(()) } else { errno(EADDRINUSE) }
    }

    /// Binds the requested port, or an ephemeral one if that is 0, and returns it.
    fn bind_port(&mut self, id: Id, mut address: SocketAddr) -> Result<u16> {
        match address.port() {
            0 => address = self.with_ephemeral_port(id, address)?,
            _ => self.check_port(id, address)?,
        }
        self.socket_at(id).local = Some(address);
        Ok(address.port())
    }

    fn with_ephemeral_port(&mut self, id: Id, mut address: SocketAddr) -> Result<SocketAddr> {
        // Each process starts at another port. The seed has no part in it, because the shrinker
        // changes seeds and must keep the packets of a trace.
        let first = Random::from_seeds([self.me.0.into(), self.incarnation, 0])
            .below(EPHEMERAL_PORTS.len());
        for _ in EPHEMERAL_PORTS {
            self.net.ports += 1;
            let offset = (first + self.net.ports) % EPHEMERAL_PORTS.len();
            address.set_port(EPHEMERAL_PORTS.start + offset as u16);
            if self.rivals(id, address).next().is_none() {
                return Ok(address);
            }
        }
        errno(EADDRINUSE)
    }

    /// Returns the local port, and binds an ephemeral one if there is none.
    pub(super) fn ensure_bound(&mut self, id: Id) -> Result<u16> {
        let socket = self.socket_at(id);
        let local = socket.local.unwrap_or(socket.unbound_address());
        if local.port() == 0 { self.bind_port(id, local) } else { Ok(local.port()) }
    }

    /// Returns the most specific socket for a packet. Among equals, `SO_REUSEPORT` chooses by a
    /// hash of the sender, and otherwise the newest wins.
    pub(super) fn receiver(
        &self,
        [from, to]: [SocketAddr; 2],
        is_candidate: impl Fn(&Socket) -> bool,
    ) -> Option<Id> {
        let candidates = self.sockets().filter(|(_, socket)| {
            is_candidate(socket)
                && socket.is_bound_to(to)
                && socket.uses_interface_of(to.ip())
                && socket.peer.is_none_or(|peer| peer == from)
        });
        let best = candidates.max_by_key(|(_, socket)| {
            let flow = [to_ipv6(from.ip()).to_bits() as u64, from.port().into(), socket.cookie];
            let hash =
                socket.has(SOL_SOCKET, SO_REUSEPORT).then(|| Random::from_seeds(flow).next());
            let is_ipv4 = socket.domain == Domain::Ipv4;
            (socket.local == Some(to), socket.peer.is_some(), is_ipv4, hash, socket.cookie)
        });
        best.map(|(id, _)| id)
    }
}
