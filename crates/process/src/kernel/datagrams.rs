//! The receiving side of sockets that keep message boundaries: UDP, netlink, and Unix datagram and
//! `SOCK_SEQPACKET` sockets.

use std::collections::VecDeque;

use libc::*;

use super::addresses::Address;
use super::ancillary::Ancillary;
use super::descriptors::Id;
use super::poll::events_if;
use super::sockets::{Domain, Received, Socket, State};
use super::udp::{Corked, Header};
use super::{Kernel, Result, errno};
use crate::files::Timestamp;

/// About what Linux charges a buffer for a datagram, in addition to its payload.
const OVERHEAD: usize = 768;

#[derive(Default)]
pub(super) struct Message {
    pub from: Option<Address>,
    pub payload: Vec<u8>,
    /// The wall clock at its arrival.
    pub time: Option<Timestamp>,
    pub header: Option<Header>,
    pub ancillary: Option<Ancillary>,
}

/// The peer of a Unix socket.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Link {
    #[default]
    None,
    Open(Id),
    Closed,
}

#[derive(Default)]
pub(super) struct Datagrams {
    pub queue: VecDeque<Message>,
    /// The part of the receive buffer that is in use.
    pub bytes: usize,
    /// The number of datagrams that did not fit.
    pub drops: u32,
    pub is_read_shut: bool,
    pub is_write_shut: bool,
    pub link: Link,
    pub corked: Option<Corked>,
}

impl Datagrams {
    pub fn readiness(&self) -> i32 {
        EPOLLOUT
            | events_if(!self.queue.is_empty(), EPOLLIN)
            | events_if(self.is_read_shut, EPOLLIN | EPOLLRDHUP)
            | events_if(self.is_read_shut && self.is_write_shut, EPOLLHUP)
    }

    pub fn shut_down(&mut self, how: i32) {
        self.is_read_shut |= how != SHUT_WR;
        self.is_write_shut |= how != SHUT_RD;
    }
}

impl Socket {
    pub(super) fn datagrams(&mut self) -> &mut Datagrams {
        let State::Datagrams(datagrams) = &mut self.state else { unreachable!("not a stream") };
        datagrams
    }

    pub(super) fn link(&self) -> Link {
        if let State::Datagrams(datagrams) = &self.state { datagrams.link } else { Link::None }
    }
}

impl Kernel {
    pub(super) fn enqueue(&mut self, id: Id, message: Message) {
        let time = Some(self.timestamp());
        let datagrams = self.socket_at(id).datagrams();
        datagrams.bytes += message.payload.len() + OVERHEAD;
        datagrams.queue.push_back(Message { time, ..message });
        self.wake(id, EPOLLIN);
    }

    pub(super) fn read_datagram(
        &mut self,
        id: Id,
        buffer: &mut [u8],
        flags: i32,
    ) -> Result<Received> {
        let blocks = self.blocks(id, flags & MSG_DONTWAIT == 0);
        let socket = self.socket_at(id);
        socket.take_error()?;
        let State::Datagrams(datagrams) = &socket.state else { return errno(ENOTCONN) };
        let Some(message) = datagrams.queue.front() else {
            let is_over = datagrams.is_read_shut && (blocks || socket.kind == SOCK_SEQPACKET);
            return if is_over { Ok(Received::default()) } else { errno(EAGAIN) };
        };
        let length = message.payload.len();
        let copied = length.min(buffer.len());
        buffer[..copied].copy_from_slice(&message.payload[..copied]);
        let control = socket.control_messages(message);
        let mut received =
            Received { length, from: message.from.clone(), control, ..Received::default() };
        if let Some(ancillary) = message.ancillary.clone() {
            self.unpack(id, ancillary, flags, &mut received);
        }
        if flags & MSG_PEEK == 0 {
            let socket = self.socket_at(id);
            socket.datagrams().queue.pop_front();
            socket.datagrams().bytes -= length + OVERHEAD;
            if socket.domain == Domain::Unix {
                self.linked_to(id).into_iter().for_each(|sender| self.wake(sender, EPOLLOUT));
                // A blocked sender need not be connected.
                self.threads.notify();
            }
        }
        Ok(received)
    }
}
