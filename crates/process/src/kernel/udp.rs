//! Sends and delivers UDP datagrams.

use std::net::{IpAddr, SocketAddr};

use libc::*;
use splitbrain::NodeId;

use super::addresses::{Address, Route};
use super::control::{ControlMessage, SendOptions};
use super::datagrams::Message;
use super::descriptors::Id;
use super::interfaces::ETHERNET;
use super::options::DEFAULT_HOP_LIMIT;
use super::poll::STATE_CHANGE;
use super::sockets::Socket;
use super::{Kernel, Result, Stop, errno, unsupported};
use crate::packet::{Bytes, Datagram, Unreachable, node_ip};
use crate::wire::Effect;

const MAX_IPV4_PAYLOAD: usize = 65_507;
const MAX_IPV6_PAYLOAD: usize = 65_527;
/// The sizes of the headers of IP and UDP together.
const IPV4_HEADERS: usize = 28;
const IPV6_HEADERS: usize = 48;
/// The most datagrams that `UDP_SEGMENT` makes of one payload.
const MAX_SEGMENTS: usize = 128;

/// What control messages report about a received datagram.
#[derive(Clone, Copy)]
pub(super) struct Header {
    pub to: SocketAddr,
    pub traffic_class: u8,
    pub hop_limit: i32,
    /// The number of datagrams that the socket had dropped before.
    pub drops: u32,
}

/// A datagram that further sends may extend.
pub(super) struct Corked {
    route: Route,
    options: SendOptions,
    payload: Vec<u8>,
}

fn check_size(length: usize, to: SocketAddr) -> Result<()> {
    let max = if to.is_ipv6() { MAX_IPV6_PAYLOAD } else { MAX_IPV4_PAYLOAD };
    if length > max { errno(EMSGSIZE) } else { Ok(()) }
}

impl Socket {
    /// Returns whether a datagram to another node would need fragments that the socket forbids.
    fn exceeds_mtu(&self, length: usize, to: SocketAddr) -> bool {
        let (discovery, headers) = if to.is_ipv6() {
            ((SOL_IPV6, IPV6_MTU_DISCOVER), IPV6_HEADERS)
        } else {
            ((SOL_IP, IP_MTU_DISCOVER), IPV4_HEADERS)
        };
        let forbids = matches!(self.option(discovery), IP_PMTUDISC_DO..=IP_PMTUDISC_INTERFACE)
            || to.is_ipv6() && self.has(SOL_IPV6, IPV6_DONTFRAG);
        forbids && headers + length > ETHERNET.mtu as usize
    }
}

impl Kernel {
    pub(super) fn send_datagrams(
        &mut self,
        id: Id,
        bytes: &[u8],
        to: Option<Address>,
        control: &[ControlMessage],
        flags: i32,
    ) -> Result {
        let mut corked = match self.socket_at(id).datagrams().corked.take() {
            Some(corked) => corked,
            None => self.begin_datagram(id, bytes.len(), to, control)?,
        };
        let length = corked.payload.len() + bytes.len();
        check_size(length, corked.route.to)?;
        if length.div_ceil(corked.options.max_payload()) > MAX_SEGMENTS {
            return errno(EINVAL);
        }
        let longest = length.min(corked.options.max_payload());
        if corked.route.node != self.me
            && self.model.has_interfaces()
            && self.socket_ref(id).exceeds_mtu(longest, corked.route.to)
        {
            return errno(EMSGSIZE);
        }
        corked.payload.extend(bytes);
        let socket = self.socket_at(id);
        socket.datagrams().corked = Some(corked);
        if flags & MSG_MORE == 0 && !socket.has(SOL_UDP, UDP_CORK) {
            self.uncork_datagram(id);
        }
        Ok(bytes.len())
    }

    fn begin_datagram(
        &mut self,
        id: Id,
        length: usize,
        to: Option<Address>,
        control: &[ControlMessage],
    ) -> Result<Corked> {
        let socket = self.socket_at(id);
        let to = to.map(|to| socket.import_destination(&to)).transpose()?;
        let to = to.or(socket.peer).ok_or(Stop::Errno(EDESTADDRREQ))?;
        check_size(length, to)?;
        let options = socket.send_options(to.ip(), control)?;
        socket.take_error()?;
        if socket.datagrams().is_write_shut {
            return errno(EPIPE);
        }
        if options.source.is_some_and(|source| !self.is_local(source)) {
            return unsupported("a datagram from the address of another host");
        }
        Ok(Corked { route: self.route(id, options.source, to)?, options, payload: Vec::new() })
    }

    pub(super) fn uncork_datagram(&mut self, id: Id) {
        let Some(corked) = self.socket_at(id).datagrams().corked.take() else { return };
        let Corked { route: Route { node, from, to }, options, payload } = corked;
        let has_limit =
            self.model.has_exact_options() && i32::from(options.hop_limit) != DEFAULT_HOP_LIMIT;
        let is_connected = self.model.refuses_datagrams() && self.socket_ref(id).peer == Some(to);
        let empty = payload.is_empty().then_some(&payload[..]);
        for part in payload.chunks(options.max_payload()).chain(empty) {
            let datagram = Datagram {
                from_port: from.port(),
                to_port: to.port(),
                bytes: Bytes(part.to_vec()),
                is_ipv6: to.is_ipv6(),
                traffic_class: if self.model.has_traffic_classes() {
                    options.traffic_class
                } else {
                    0
                },
                hop_limit: has_limit.then_some(options.hop_limit),
                is_connected,
            };
            if node == self.me {
                self.queue_datagram(node, [from.ip(), to.ip()], datagram);
            } else {
                self.report(Effect::Datagram(node, datagram));
            }
        }
    }

    pub(super) fn receive_datagram(&mut self, from: NodeId, datagram: Datagram) {
        let addresses = [from, self.me].map(|node| node_ip(node, datagram.is_ipv6));
        self.queue_datagram(from, addresses, datagram);
    }

    pub(super) fn receive_unreachable(&mut self, peer: NodeId, error: Unreachable) {
        let address = |node, port| SocketAddr::new(node_ip(node, error.is_ipv6), port);
        self.refuse_datagram(address(self.me, error.from_port), address(peer, error.to_port));
    }

    /// Makes the next call fail on the socket that is connected from `from` to `to`.
    fn refuse_datagram(&mut self, from: SocketAddr, to: SocketAddr) {
        if let Some(id) = self.receiver([to, from], |it| it.is_udp() && it.peer.is_some()) {
            self.socket_at(id).error = ECONNREFUSED;
            self.wake(id, STATE_CHANGE);
        }
    }

    fn queue_datagram(&mut self, sender: NodeId, [from, to]: [IpAddr; 2], datagram: Datagram) {
        let refusal = datagram.refusal();
        let Datagram { bytes: Bytes(payload), traffic_class, .. } = datagram;
        let from = SocketAddr::new(from, datagram.from_port);
        let to = SocketAddr::new(to, datagram.to_port);
        let Some(id) = self.receiver([from, to], Socket::is_udp) else {
            return match refusal {
                Some(_) if sender == self.me => self.refuse_datagram(from, to),
                Some(error) => self.report(Effect::Unreachable(sender, error)),
                None => {}
            };
        };
        let capacity = self.socket_ref(id).buffer_size(SO_RCVBUF).unwrap_or(self.buffer);
        let socket = self.socket_at(id);
        let from = Some(socket.export(from));
        let datagrams = socket.datagrams();
        if datagrams.bytes >= capacity {
            datagrams.drops += 1;
            return;
        }
        let hop_limit = datagram.hop_limit.map_or(DEFAULT_HOP_LIMIT, i32::from);
        let header = Some(Header { to, traffic_class, hop_limit, drops: datagrams.drops });
        self.enqueue(id, Message { from, payload, header, ..Message::default() });
    }
}
