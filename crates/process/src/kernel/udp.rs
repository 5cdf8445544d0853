//! UDP sockets.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

use libc::*;
use splitbrain::NodeId;

use super::addresses::{Address, Route};
use super::control::{ControlMessage, SendOptions};
use super::poll::events_if;
use super::sockets::{Received, Socket, State};
use super::{Kernel, Result, Stop, errno, unsupported};
use crate::packet::{Bytes, Datagram, node_ip};
use crate::wire::Effect;

const MAX_IPV4_PAYLOAD: usize = 65_507;
const MAX_IPV6_PAYLOAD: usize = 65_527;
/// The most datagrams that `UDP_SEGMENT` makes of one payload.
const MAX_SEGMENTS: usize = 128;
/// About what Linux charges a receive buffer for a datagram, in addition to its payload.
const DATAGRAM_OVERHEAD: usize = 768;

struct Queued {
    from: SocketAddr,
    to: IpAddr,
    traffic_class: u8,
    payload: Vec<u8>,
}

#[derive(Default)]
pub(super) struct Udp {
    queue: VecDeque<Queued>,
    /// The part of the receive buffer that is in use.
    bytes: usize,
    is_read_shut: bool,
    is_write_shut: bool,
}

impl Udp {
    pub fn readiness(&self) -> i32 {
        EPOLLOUT
            | events_if(!self.queue.is_empty(), EPOLLIN)
            | events_if(self.is_read_shut, EPOLLIN | EPOLLRDHUP)
            | events_if(self.is_read_shut && self.is_write_shut, EPOLLHUP)
    }

    pub fn next_length(&self) -> usize {
        self.queue.front().map_or(0, |next| next.payload.len())
    }

    pub fn shut_down(&mut self, how: i32) {
        self.is_read_shut |= how != SHUT_WR;
        self.is_write_shut |= how != SHUT_RD;
    }
}

impl Socket {
    fn udp(&mut self) -> &mut Udp {
        let State::Udp(udp) = &mut self.state else { unreachable!("a UDP socket") };
        udp
    }

    pub(super) fn read_datagram(
        &mut self,
        buffer: &mut [u8],
        peek: bool,
        blocks: bool,
    ) -> Result<Received> {
        let udp = self.udp();
        let Some(&Queued { from, to, traffic_class, ref payload }) = udp.queue.front() else {
            return if udp.is_read_shut && blocks {
                Ok(Received::default())
            } else {
                errno(EAGAIN)
            };
        };
        let length = payload.len();
        let copied = length.min(buffer.len());
        buffer[..copied].copy_from_slice(&payload[..copied]);
        if !peek {
            udp.queue.pop_front();
            udp.bytes -= length + DATAGRAM_OVERHEAD;
        }
        let control = self.control_messages(to, traffic_class);
        Ok(Received { length, from: Some(self.export(from)), control })
    }
}

impl Kernel {
    pub(super) fn send_datagrams(
        &mut self,
        fd: i32,
        bytes: &[u8],
        to: Option<Address>,
        control: &[ControlMessage],
    ) -> Result {
        let socket = self.socket(fd)?;
        let to = to.map(|to| socket.import_destination(&to)).transpose()?;
        let to = to.or(socket.peer).ok_or(Stop::Errno(EDESTADDRREQ))?;
        if bytes.len() > if to.is_ipv6() { MAX_IPV6_PAYLOAD } else { MAX_IPV4_PAYLOAD } {
            return errno(EMSGSIZE);
        }
        let SendOptions { source, traffic_class, segment_size } =
            socket.send_options(to.ip(), control)?;
        if socket.udp().is_write_shut {
            return errno(EPIPE);
        }
        if source.is_some_and(|source| !self.is_local(source)) {
            return unsupported("a datagram from the address of another host");
        }
        let Route { node, from, to } = self.route(fd, source, to)?;
        let size = if segment_size == 0 { usize::MAX } else { segment_size };
        if bytes.len().div_ceil(size) > MAX_SEGMENTS {
            return errno(EINVAL);
        }
        for payload in bytes.chunks(size).chain(bytes.is_empty().then_some(bytes)) {
            let datagram = Datagram {
                from_port: from.port(),
                to_port: to.port(),
                bytes: Bytes(payload.to_vec()),
                is_ipv6: to.is_ipv6(),
                traffic_class: if self.model.has_traffic_classes() { traffic_class } else { 0 },
            };
            if node == self.me {
                self.queue_datagram(from.ip(), to.ip(), datagram);
            } else {
                self.report(Effect::Datagram(node, datagram));
            }
        }
        Ok(bytes.len())
    }

    pub(super) fn receive_datagram(&mut self, from: NodeId, datagram: Datagram) {
        let [from, to] = [from, self.me].map(|node| node_ip(node, datagram.is_ipv6));
        self.queue_datagram(from, to, datagram);
    }

    fn queue_datagram(&mut self, from: IpAddr, to: IpAddr, datagram: Datagram) {
        let Datagram { from_port, to_port, bytes: Bytes(payload), traffic_class, .. } = datagram;
        let from = SocketAddr::new(from, from_port);
        let receiver = self.find_socket(|socket| {
            socket.is_udp()
                && socket.is_bound_to(SocketAddr::new(to, to_port))
                && socket.peer.is_none_or(|peer| peer == from)
        });
        let Some(id) = receiver else { return };
        let capacity = self.buffer;
        let udp = self.socket_at(id).udp();
        if udp.bytes < capacity {
            udp.bytes += payload.len() + DATAGRAM_OVERHEAD;
            udp.queue.push_back(Queued { from, to, traffic_class, payload });
            self.wake(id, EPOLLIN);
        }
    }
}
