//! Keepalive, `TCP_SYNCNT` and `TCP_USER_TIMEOUT` between nodes. Times are in microseconds.
//!
//! The harness retransmits a probe like any segment, so one stands for all of `TCP_KEEPCNT`. It
//! also sees the acknowledgements, and reports data that has gone without one for too long.

use libc::*;

use super::{Endpoint, Phase};
use crate::kernel::Kernel;
use crate::kernel::descriptors::{Id, Object};
use crate::kernel::sockets::{Socket, State};
use crate::packet::{Connection, Segment};

pub(super) const MICROS_PER_MILLI: u64 = 1000;
pub(super) const MICROS_PER_SECOND: u64 = 1_000_000;
const MAX_BACKOFF_SECONDS: i32 = 120;

/// Returns the seconds at which Linux sends a SYN, starting with 0.
pub(in crate::kernel) fn retransmission_times() -> impl Iterator<Item = i32> {
    let next = |time: &i32| Some(time + MAX_BACKOFF_SECONDS.min(time + 1));
    std::iter::successors(Some(0), next).take(1 + usize::from(u8::MAX))
}

#[derive(Default)]
pub(super) struct Liveness {
    /// When the last segment arrived.
    pub heard: u64,
    /// When a probe was sent, if nothing has arrived since.
    pub probed: Option<u64>,
    /// Since when a write has waited for the peer's window.
    pub blocked: Option<u64>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Action {
    GiveUp,
    Probe,
}

impl Socket {
    fn user_timeout(&self) -> Option<u64> {
        let millis = self.option((SOL_TCP, TCP_USER_TIMEOUT)) as u64;
        (millis > 0).then_some(millis * MICROS_PER_MILLI)
    }

    fn next_keepalive(&self, liveness: &Liveness) -> (u64, Action) {
        let value = |name| self.option((SOL_TCP, name)) as u64;
        let [idle, interval] =
            [TCP_KEEPIDLE, TCP_KEEPINTVL].map(|name| value(name) * MICROS_PER_SECOND);
        let Some(probed) = liveness.probed else { return (liveness.heard + idle, Action::Probe) };
        // As on Linux, a user timeout overrides the number of probes.
        let probes = match self.user_timeout() {
            Some(timeout) => timeout.saturating_sub(idle).div_ceil(interval).max(1),
            None => value(TCP_KEEPCNT),
        };
        (probed + probes * interval, Action::GiveUp)
    }

    fn next_timeout(&self) -> Option<(u64, Action)> {
        let State::Stream(stream) = &self.state else { return None };
        if stream.phase == Phase::Connecting {
            let retries = *self.options.get(&(SOL_TCP, TCP_SYNCNT))? as usize;
            let seconds = retransmission_times().nth(retries + 1)? as u64;
            return Some((stream.liveness.heard + seconds * MICROS_PER_SECOND, Action::GiveUp));
        }
        let keeps_alive = self.option((SOL_SOCKET, SO_KEEPALIVE)) != 0;
        let keepalive = keeps_alive.then(|| self.next_keepalive(&stream.liveness));
        let window = stream.liveness.blocked.zip(self.user_timeout());
        let window = window.map(|(since, timeout)| (since + timeout, Action::GiveUp));
        keepalive.into_iter().chain(window).min().filter(|_| stream.is_connected())
    }
}

impl Kernel {
    /// Returns the connections that can time out.
    fn watched(&self) -> impl Iterator<Item = (Endpoint, Id, &Socket)> {
        let endpoints = self.net.endpoints.iter().take_while(|_| self.has_tcp_timeouts);
        endpoints.filter_map(|(&end, &id)| match &self.table.get(id).object {
            Object::Socket(socket) if end.peer != self.me => Some((end, id, &**socket)),
            _ => None,
        })
    }

    pub(in crate::kernel) fn user_timeouts(&self) -> Vec<(Connection, u64)> {
        self.watched()
            .filter_map(|(end, _, socket)| Some((end.connection, socket.user_timeout()?)))
            .collect()
    }

    /// Restarts the idle time of a connection.
    pub(super) fn note_arrival(&mut self, end: Endpoint) {
        let now = self.now;
        if let Some(&id) = self.net.endpoints.get(&end)
            && let State::Stream(stream) = &mut self.socket_at(id).state
        {
            let blocked = stream.liveness.blocked.filter(|_| stream.window == 0);
            stream.liveness = Liveness { heard: now, probed: None, blocked };
        }
        self.invalidate_timeouts();
    }

    /// Makes the scheduler compute the next timeout again.
    pub(in crate::kernel) fn invalidate_timeouts(&mut self) {
        self.net.has_stale_timeouts |= self.has_tcp_timeouts;
    }

    /// Handles the timeouts that are due, and returns the time until the next one.
    pub(in crate::kernel) fn expire_connections(&mut self) -> Option<u64> {
        let now = self.now;
        self.end_delays(|deadline, _| deadline <= now);
        self.net.has_stale_timeouts = false;
        let next = self.expire_watched();
        self.net.delays.values().map(|(deadline, _)| deadline - now).chain(next).min()
    }

    fn expire_watched(&mut self) -> Option<u64> {
        let now = self.now;
        loop {
            let timeouts = self
                .watched()
                .filter_map(|(end, id, socket)| Some((socket.next_timeout()?, end, id)));
            let ((time, action), end, id) = timeouts.min()?;
            match (action, &mut self.socket_at(id).state) {
                _ if time > now => return Some(time - now),
                (Action::Probe, State::Stream(stream)) => {
                    stream.liveness.probed = Some(now);
                    self.transmit(end, Segment::Probe);
                }
                _ => self.time_out(end.connection),
            }
        }
    }

    /// Fails a connection with `ETIMEDOUT`, unless it is closed.
    pub(in crate::kernel) fn time_out(&mut self, connection: Connection) {
        let Some((end, id, socket)) = self.watched().find(|(end, ..)| end.connection == connection)
        else {
            return;
        };
        if matches!(&socket.state, State::Stream(stream) if stream.phase == Phase::Open) {
            self.transmit(end, Segment::Abort);
            self.net.timed_out.push(connection);
        }
        self.handle_segment(end, Segment::Abort);
        self.socket_at(id).error = ETIMEDOUT;
        self.invalidate_timeouts();
    }
}
