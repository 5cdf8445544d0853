//! The options that make TCP wait: `TCP_CORK` and `MSG_MORE`, `TCP_DEFER_ACCEPT`, and `SO_LINGER`.

use libc::*;

use super::timeouts::MICROS_PER_SECOND;
use crate::kernel::descriptors::Id;
use crate::kernel::sockets::{Socket, State};
use crate::kernel::threads::Wait;
use crate::kernel::{Kernel, Result};
use crate::packet::{Bytes, Segment};

const MAX_CORK_MICROS: u64 = 200_000;

#[derive(Clone, Copy)]
pub(super) enum Delay {
    /// The socket holds back less than a segment.
    Cork,
    /// The connection is not in its listener's queue until data arrives.
    Accept { listener: Id, seconds: i32 },
}

impl Kernel {
    pub(super) fn delay(&mut self, id: Id, delay: Delay) {
        let micros = match delay {
            Delay::Cork => MAX_CORK_MICROS,
            Delay::Accept { seconds, .. } => seconds as u64 * MICROS_PER_SECOND,
        };
        self.net.delays.entry(id).or_insert((self.now + micros, delay));
        self.net.has_stale_timeouts = true;
    }

    pub(super) fn cancel_delay(&mut self, id: Id) -> Option<Delay> {
        let (_, delay) = self.net.delays.remove(&id)?;
        self.net.has_stale_timeouts = true;
        Some(delay)
    }

    pub(super) fn end_delay(&mut self, id: Id) {
        match self.cancel_delay(id) {
            Some(Delay::Cork) => self.uncork_stream(id),
            Some(Delay::Accept { listener, .. }) => self.queue_connection(listener, id),
            None => {}
        }
    }

    /// Ends the delays for which `is_due` holds, given the deadline.
    pub(super) fn end_delays(&mut self, is_due: impl Fn(u64, Delay) -> bool) {
        while let Some((&id, _)) = self.net.delays.iter().find(|(_, it)| is_due(it.0, it.1)) {
            self.end_delay(id);
        }
    }

    /// Sends what all sockets hold back, because the node exits.
    pub(in crate::kernel) fn uncork_all(&mut self) {
        self.end_delays(|_, delay| matches!(delay, Delay::Cork));
    }

    pub(in crate::kernel) fn uncork_stream(&mut self, id: Id) {
        if let State::Stream(stream) = &mut self.socket_at(id).state
            && !stream.unsent.is_empty()
        {
            let (end, bytes) = (stream.end, Bytes(std::mem::take(&mut stream.unsent)));
            stream.counters.sent += bytes.0.len();
            self.cancel_delay(id);
            self.transmit(end, Segment::Data { bytes, note: None });
        }
    }

    /// Waits, before `fd` is closed, until the peer has all data or `SO_LINGER` runs out.
    pub fn linger(&mut self, fd: i32) -> Result<()> {
        let Ok(Socket { linger: Some(seconds @ 1..), state: State::Stream(stream), .. }) =
            self.socket(fd)
        else {
            return Ok(());
        };
        let timeout = u64::from(*seconds) * MICROS_PER_SECOND;
        let closes_in_order = stream.is_connected() && stream.inbox.is_empty() && !stream.is_pair;
        let id = self.table.id(fd)?;
        if !closes_in_order || self.table.references(id) > 1 || self.next_signal().is_some() {
            return Ok(());
        }
        self.uncork_stream(id);
        if self.unacknowledged(id) == 0 {
            return Ok(());
        }
        if !self.socket_at(id).stream().has_sent_fin {
            self.shut_down_stream(id, SHUT_WR);
        }
        self.wait(Wait::Io, Some(timeout))
    }
}
