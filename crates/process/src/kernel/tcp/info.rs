//! What `TCP_INFO`, `TCP_MAXSEG` and `SIOCOUTQ` report about a connection.

use std::mem::offset_of;

use libc::*;

use super::timeouts::MICROS_PER_MILLI;
use super::{Phase, Stream};
use crate::kernel::datagrams::Link;
use crate::kernel::descriptors::Id;
use crate::kernel::interfaces::Interface;
use crate::kernel::sockets::{Socket, State};
use crate::kernel::{Kernel, Result, errno};
use crate::packet::Segment;

/// The sizes of the headers of IP and TCP together, and of the option for timestamps.
const IPV4_HEADERS: usize = 40;
const IPV6_HEADERS: usize = 60;
const TIMESTAMPS: usize = 12;
const INITIAL_WINDOW_SEGMENTS: usize = 10;
const MIN_RETRANSMISSION_MICROS: usize = 200_000;

/// The values of `tcpi_state`.
enum TcpState {
    Established = 1,
    SynSent = 2,
    FinWait2 = 5,
    Close = 7,
    CloseWait = 8,
    Listen = 10,
}

/// Times are in microseconds.
#[derive(Default)]
pub(super) struct Counters {
    pub sent: usize,
    /// The number of bytes that the peer is known to have.
    pub acknowledged: usize,
    /// The number of bytes before the probe that is under way.
    pub probed: Option<usize>,
    pub last_sent: u64,
    pub last_received: u64,
    /// How long the handshake took, if this is the client.
    pub round_trip: u64,
}

impl Stream {
    fn tcp_state(&self) -> TcpState {
        match (self.phase, self.has_sent_fin, self.has_received_fin) {
            (Phase::Connecting, ..) => TcpState::SynSent,
            (Phase::Open, false, false) => TcpState::Established,
            (Phase::Open, true, false) => TcpState::FinWait2,
            (Phase::Open, false, true) => TcpState::CloseWait,
            (Phase::Open, true, true) | (Phase::Broken, ..) => TcpState::Close,
        }
    }
}

impl Socket {
    pub(in crate::kernel) fn path_mtu(&self) -> Option<usize> {
        let peer = self.peer?.ip();
        let mtu = Interface::of(peer).mtu as usize;
        Some(if peer.is_ipv6() { mtu } else { mtu.min(u16::MAX.into()) })
    }

    pub(in crate::kernel) fn segment_size(&self) -> usize {
        let Some((peer, mtu)) = self.peer.zip(self.path_mtu()) else {
            return self.option((SOL_TCP, TCP_MAXSEG)) as usize;
        };
        let limit = self.options.get(&(SOL_TCP, TCP_MAXSEG)).map_or(mtu, |size| *size as usize);
        limit.min(mtu - if peer.is_ipv6() { IPV6_HEADERS } else { IPV4_HEADERS }) - TIMESTAMPS
    }

    /// Returns the original `tcp_info`, whose length shows that later fields are missing. A node
    /// does not see losses and retransmissions, so their counts are 0.
    pub(in crate::kernel) fn tcp_info(&self, now: u64) -> Vec<u8> {
        let mut info = vec![0; offset_of!(tcp_info, tcpi_total_retrans) + size_of::<u32>()];
        macro_rules! set {
            ($($field:ident = $value:expr;)*) => {
                $(info[offset_of!(tcp_info, $field)..][..size_of::<u32>()]
                    .copy_from_slice(&u32::try_from($value).unwrap_or(u32::MAX).to_ne_bytes());)*
            };
        }
        let state = match &self.state {
            State::Listening(listener) => {
                set! {
                    tcpi_unacked = listener.queue.len();
                    tcpi_sacked = listener.backlog as usize;
                }
                TcpState::Listen
            }
            State::Stream(stream @ Stream { counters, .. }) => {
                let millis_since = |time| now.saturating_sub(time) / MICROS_PER_MILLI;
                set! {
                    tcpi_rto = MIN_RETRANSMISSION_MICROS + counters.round_trip as usize;
                    tcpi_snd_mss = self.segment_size();
                    tcpi_rcv_mss = self.segment_size();
                    tcpi_advmss = self.segment_size();
                    tcpi_pmtu = self.path_mtu().unwrap_or(0);
                    tcpi_last_data_sent = millis_since(counters.last_sent);
                    tcpi_last_data_recv = millis_since(counters.last_received);
                    tcpi_last_ack_recv = millis_since(stream.liveness.heard);
                    tcpi_rtt = counters.round_trip.max(1);
                    tcpi_rttvar = counters.round_trip / 2;
                    tcpi_snd_ssthresh = i32::MAX;
                    tcpi_snd_cwnd = INITIAL_WINDOW_SEGMENTS;
                    tcpi_rcv_space = stream.capacity;
                }
                stream.tcp_state()
            }
            State::Fresh | State::Datagrams(_) => TcpState::Close,
        };
        info[offset_of!(tcp_info, tcpi_state)] = state as u8;
        info
    }

    /// Returns the result of `SIOCOUTQNSD`.
    pub fn unsent(&self) -> usize {
        if let State::Stream(stream) = &self.state { stream.unsent.len() } else { 0 }
    }
}

impl Kernel {
    /// Returns the number of sent bytes that the peer may lack. A node sees no acknowledgements,
    /// so it asks with a probe, which arrives after the data.
    pub(super) fn unacknowledged(&mut self, id: Id) -> usize {
        let me = self.me;
        let stream = self.socket_at(id).stream();
        let bytes = stream.counters.sent - stream.counters.acknowledged;
        if bytes == 0 || stream.end.peer == me || stream.is_read_closed() {
            return 0;
        }
        if stream.counters.probed.is_none() {
            stream.counters.probed = Some(stream.counters.sent);
            let end = stream.end;
            let is_harmless = self.model.hides_internal_segments();
            self.transmit(end, if is_harmless { Segment::AckRequest } else { Segment::Probe });
        }
        bytes
    }

    /// Returns the result of `SIOCOUTQ`.
    pub fn queued_output(&mut self, fd: i32) -> Result {
        let id = self.table.id(fd)?;
        let socket = self.socket(fd)?;
        Ok(match (&socket.state, socket.link()) {
            (State::Listening(_), _) if socket.is_tcp() => return errno(EINVAL),
            (&State::Stream(Stream { is_pair: true, end, .. }), _) => {
                self.unix_peer(end).map_or(0, |peer| self.socket_at(peer).unread())
            }
            (State::Stream(_), _) => socket.unsent() + self.unacknowledged(id),
            (_, Link::Open(peer)) => self.socket_at(peer).datagrams().bytes,
            _ => 0,
        })
    }
}
