//! Reads from a stream.

use libc::*;

use super::Phase;
use crate::kernel::control::ControlMessage;
use crate::kernel::descriptors::Id;
use crate::kernel::sockets::{Domain, Received, Socket, State};
use crate::kernel::threads::Wait;
use crate::kernel::{Kernel, Result, errno};
use crate::packet::Segment;

impl Socket {
    pub(in crate::kernel) fn low_water(&self) -> usize {
        self.options.get(&(SOL_SOCKET, SO_RCVLOWAT)).map_or(1, |bytes| *bytes as usize)
    }
}

impl Kernel {
    pub(in crate::kernel) fn read_stream(
        &mut self,
        id: Id,
        buffer: &mut [u8],
        flags: i32,
    ) -> Result<Received> {
        let socket = self.socket_at(id);
        let State::Stream(stream) = &socket.state else {
            socket.take_error()?;
            return errno(if socket.domain == Domain::Unix { EINVAL } else { ENOTCONN });
        };
        let is_closed = stream.is_read_closed();
        if stream.inbox.is_empty() {
            if !stream.has_received_fin || stream.is_pair {
                socket.take_error()?;
            }
            return if is_closed { Ok(Received::default()) } else { errno(EAGAIN) };
        }
        let barrier = stream.runs.barrier(socket.has(SOL_SOCKET, SO_PASSCRED));
        let length = buffer.len().min(barrier.unwrap_or(stream.inbox.len()));
        let wanted = if flags & MSG_WAITALL != 0 { buffer.len() } else { socket.low_water() };
        let timeout = socket.receive_timeout;
        if length < wanted.min(buffer.len())
            && barrier.is_none()
            && !is_closed
            && self.blocks(id, flags & MSG_DONTWAIT == 0)
            && self.next_signal().is_none()
        {
            // Linux would have copied these bytes, and so made room for the rest.
            self.free_window(id, length);
            self.wait(Wait::Io, timeout)?;
        }
        Ok(self.take_bytes(id, &mut buffer[..length], flags))
    }

    /// Fills `buffer` with bytes that have arrived.
    fn take_bytes(&mut self, id: Id, buffer: &mut [u8], flags: i32) -> Received {
        let length = buffer.len();
        let peek = flags & MSG_PEEK != 0;
        let names_sender = self.model.has_unix_datagrams();
        let socket = self.socket_at(id);
        let is_discarded = flags & MSG_TRUNC != 0 && socket.is_tcp();
        let from = socket.unix.peer.as_sender().filter(|_| names_sender);
        let mut received = Received { length, is_discarded, from, ..Received::default() };
        let stream = socket.stream();
        if !is_discarded {
            let (front, back) = stream.inbox.as_slices();
            let first = length.min(front.len());
            buffer[..first].copy_from_slice(&front[..first]);
            buffer[first..].copy_from_slice(&back[..length - first]);
        }
        if let Some(ancillary) = stream.runs.read(length, peek) {
            self.unpack(id, ancillary, flags, &mut received);
        }
        if !peek {
            self.free_window(id, length);
            let stream = self.socket_at(id).stream();
            stream.inbox.drain(..length);
            stream.freed -= length;
        }
        let socket = self.socket_at(id);
        if socket.has(SOL_TCP, TCP_INQ) {
            // The end of the stream counts as a byte, so that the program reads again.
            let rest = socket.unread().max(socket.stream().is_read_closed().into()) as i32;
            let data = rest.to_ne_bytes().into();
            received.control.push(ControlMessage { kind: (SOL_TCP, TCP_CM_INQ), data });
        }
        received
    }

    /// Stops counting the first `length` unread bytes against the peer's window.
    pub(super) fn free_window(&mut self, id: Id, length: usize) {
        let stream = self.socket_at(id).stream();
        stream.consumed += length.saturating_sub(stream.freed);
        stream.freed = stream.freed.max(length);
        if stream.consumed >= stream.capacity.div_ceil(2) && stream.phase == Phase::Open {
            let (end, bytes) = (stream.end, std::mem::take(&mut stream.consumed));
            self.transmit(end, Segment::Window(bytes as u32));
        }
    }
}
