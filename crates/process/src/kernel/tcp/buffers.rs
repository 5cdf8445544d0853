//! The effect of `SO_SNDBUF` and `SO_RCVBUF` on how many unread bytes a connection holds.

use libc::{EPOLLOUT, SO_RCVBUF, SO_SNDBUF};

use super::{Phase, Stream};
use crate::kernel::Kernel;
use crate::kernel::descriptors::Id;
use crate::kernel::sockets::State;
use crate::packet::{BufferSizes, Segment};

impl Stream {
    /// Adds to the window, which stays closed while more bytes are unread than now fit.
    pub(super) fn adjust_window(&mut self, bytes: isize) {
        let room = self.window as isize - self.excess as isize + bytes;
        self.window = room.max(0).unsigned_abs();
        self.excess = room.min(0).unsigned_abs();
    }
}

impl Kernel {
    /// Applies the sizes that the program has set on a TCP socket, and tells the peer.
    pub(in crate::kernel) fn announce_buffers(&mut self, id: Id) {
        let socket = self.socket_ref(id);
        let size = |name| socket.buffer_size(name).map(|size| size as u32);
        let own = BufferSizes { send: size(SO_SNDBUF), receive: size(SO_RCVBUF) };
        if let State::Stream(stream) = &socket.state
            && socket.is_tcp()
            && stream.phase != Phase::Broken
            && stream.own_sizes != own
        {
            let (end, peer) = (stream.end, stream.peer_sizes);
            self.resize_tcp_stream(id, own, peer);
            self.transmit(end, Segment::Buffers(own));
        }
    }

    pub(super) fn resize_tcp_stream(&mut self, id: Id, own: BufferSizes, peer: BufferSizes) {
        let default = self.buffer as u32;
        let stream = self.socket_at(id).stream();
        let was_full = stream.window == 0;
        let before = stream.own_sizes.capacity_to(stream.peer_sizes, default);
        stream.adjust_window(own.capacity_to(peer, default) as isize - before as isize);
        stream.capacity = peer.capacity_to(own, default) as usize;
        (stream.own_sizes, stream.peer_sizes) = (own, peer);
        if was_full && stream.window > 0 {
            self.wake(id, EPOLLOUT);
        }
        // With a smaller capacity, a window update may be due.
        self.free_window(id, 0);
    }

    /// Applies `SO_SNDBUF` to a Unix stream.
    pub(in crate::kernel) fn resize_unix_stream(&mut self, id: Id) {
        let socket = self.socket_ref(id);
        if let (Some(size), State::Stream(stream)) = (socket.buffer_size(SO_SNDBUF), &socket.state)
            && let Some(peer) = self.unix_peer(stream.end)
        {
            let peer = self.socket_at(peer).stream();
            let used = peer.inbox.len() - peer.freed;
            peer.capacity = size.max(used);
            peer.consumed = 0;
            self.socket_at(id).stream().window = size.saturating_sub(used);
            self.wake(id, EPOLLOUT);
        }
    }
}
