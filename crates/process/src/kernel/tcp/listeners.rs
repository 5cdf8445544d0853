//! Listening sockets, and the connections that wait for `accept`.

use std::collections::VecDeque;
use std::net::SocketAddr;

use libc::*;

use super::delays::Delay;
use super::{Endpoint, Phase};
use crate::kernel::addresses::Address;
use crate::kernel::descriptors::Id;
use crate::kernel::poll::events_if;
use crate::kernel::sockets::{Domain, Socket, State};
use crate::kernel::{Kernel, Result, errno};
use crate::packet::Segment;

/// The default of `net.core.somaxconn`.
pub(in crate::kernel) const MAX_BACKLOG: u32 = 4096;

#[derive(Default)]
pub(in crate::kernel) struct Listener {
    pub(super) queue: VecDeque<Id>,
    /// The argument of `listen`, which is reported but not enforced.
    pub(super) backlog: u32,
    /// Whether it is a Unix socket after `shutdown`, which keeps its queue.
    pub is_shut: bool,
}

impl Listener {
    pub fn readiness(&self) -> i32 {
        events_if(!self.queue.is_empty(), EPOLLIN)
            | events_if(self.is_shut, EPOLLIN | EPOLLRDHUP | EPOLLHUP)
    }
}

impl Kernel {
    pub fn listen(&mut self, fd: i32, backlog: u32) -> Result {
        let id = self.table.id(fd)?;
        let backlog = backlog.min(MAX_BACKLOG);
        let socket = self.socket(fd)?;
        match &mut socket.state {
            State::Fresh => {
                if socket.domain != Domain::Unix {
                    self.ensure_bound(id)?;
                } else if socket.unix.binding.is_none() {
                    return errno(EINVAL);
                }
                if let Some(local) = self.socket_at(id).local.filter(|_| self.model.shares_ports())
                {
                    self.check_port(id, local)?;
                }
                self.socket_at(id).state =
                    State::Listening(Listener { backlog, ..Listener::default() });
                self.socket_at(id).peer_pid = self.process().id;
            }
            State::Listening(listener) => listener.backlog = backlog,
            _ if matches!(socket.kind, SOCK_DGRAM | SOCK_RAW) => return errno(EOPNOTSUPP),
            _ => return errno(EINVAL),
        }
        Ok(0)
    }

    pub fn accept(&mut self, fd: i32, flags: i32) -> Result<(usize, Option<Address>)> {
        let id = self.table.id(fd)?;
        let checks = self.model.checks_arguments();
        let blocks = self.blocks(id, true);
        let socket = self.socket(fd)?;
        let wait_mode = (true, socket.receive_timeout);
        let listener = match &mut socket.state {
            _ if checks && flags & !(SOCK_NONBLOCK | SOCK_CLOEXEC) != 0 => return errno(EINVAL),
            _ if checks && matches!(socket.kind, SOCK_DGRAM | SOCK_RAW) => {
                return errno(EOPNOTSUPP);
            }
            State::Listening(listener) => listener,
            _ => return errno(EINVAL),
        };
        let Some(new) = listener.queue.pop_front() else {
            let error = if listener.is_shut && blocks { EINVAL } else { EAGAIN };
            return self.or_block(id, wait_mode, errno(error));
        };
        self.table.get_mut(new).flags |= flags & O_NONBLOCK;
        self.socket_at(new).awaits_accept = false;
        Ok((self.table.attach(new), self.socket_at(new).last_peer()))
    }

    pub(super) fn handle_connect(&mut self, end: Endpoint, from: SocketAddr, to: SocketAddr) {
        let Some(listener) = self.receiver([from, to], Socket::is_listening) else {
            return self.transmit(end, Segment::Abort);
        };
        let state = State::Stream(self.new_stream(end, Phase::Open, false, self.buffer));
        let socket = self.socket_at(listener).accepted(state, [to, from]);
        let deferral = socket.option((SOL_TCP, TCP_DEFER_ACCEPT));
        let id = self.add_socket(Socket { awaits_accept: true, ..socket }, O_RDWR);
        self.net.endpoints.insert(end, id);
        match deferral {
            0 => self.queue_connection(listener, id),
            seconds => self.delay(id, Delay::Accept { listener, seconds }),
        }
        self.announce_buffers(id);
        self.transmit(end, Segment::Accept);
    }

    pub(in crate::kernel) fn queue_connection(&mut self, listener: Id, id: Id) {
        self.socket_at(id).awaits_accept = true;
        if let State::Listening(listener) = &mut self.socket_at(listener).state {
            listener.queue.push_back(id);
        }
        self.wake(listener, EPOLLIN);
    }
}
