//! Readiness, for `epoll` and `poll`.

use std::collections::BTreeSet;

use libc::*;

use super::descriptors::{Description, Id, Object};
use super::sockets::{Domain, State};
use super::threads::Wait;
use super::{Kernel, Result, Stop, errno};

/// A descriptor in an `epoll` set.
#[derive(Clone, Copy)]
pub(super) struct Interest {
    pub id: Id,
    fd: i32,
    events: i32,
    token: u64,
    /// Whether `epoll_wait` looks at it. Reporting it clears this, unless it is level-triggered.
    is_armed: bool,
    /// Whether Linux would have it on the ready list. Such interests are in the order of that list.
    is_queued: bool,
}

/// A descriptor that a thread waits for in `poll` or `select`, with its description at the start.
pub(super) struct Polled {
    pub id: Id,
    fd: i32,
    events: i16,
}

/// The cause of an edge that concerns every interest, such as the end of a connection.
pub(super) const STATE_CHANGE: i32 = EPOLLHUP;

/// The most `epoll` sets in a chain.
const MAX_NESTING: usize = 5;
/// The events that `EPOLLEXCLUSIVE` can be combined with.
const EXCLUSIVE_EVENTS: i32 =
    EPOLLIN | EPOLLOUT | EPOLLERR | EPOLLHUP | EPOLLWAKEUP | EPOLLET | EPOLLEXCLUSIVE;

pub(super) fn events_if(condition: bool, events: i32) -> i32 {
    if condition { events } else { 0 }
}

impl Kernel {
    /// Adds the events that Linux reports together with `EPOLLIN` and `EPOLLOUT` for a description.
    fn with_synonyms(&self, id: Id, events: i32) -> i32 {
        let writable = match &self.table.get(id).object {
            _ if !self.model.has_poll_details() => return events,
            Object::EventFd { .. } | Object::Timer(_) => return events,
            Object::Socket(socket) if socket.is_udp() || socket.domain == Domain::Unix => {
                EPOLLWRNORM | EPOLLWRBAND
            }
            _ => EPOLLWRNORM,
        };
        events
            | events_if(events & EPOLLIN != 0, EPOLLRDNORM)
            | events_if(events & EPOLLOUT != 0, writable)
    }

    /// Notes that a description may have become ready. It is an edge only for the interests that
    /// include `event`: a spurious edge would hide that a program has missed a real one.
    pub(super) fn wake(&mut self, id: Id, event: i32) {
        let event = self.with_synonyms(id, event);
        self.signal_owner(id, event);
        for epoll in 0..self.table.descriptions.len() {
            let Some(Description { object: Object::Epoll(interests), .. }) =
                &mut self.table.descriptions[epoll]
            else {
                continue;
            };
            let has_edge = |entry: &Interest| {
                entry.id == id
                    && entry.events & EPOLLONESHOT == 0
                    && (entry.events | EPOLLHUP) & event != 0
            };
            interests.iter_mut().for_each(|entry| entry.is_armed |= has_edge(entry));
            // A one-shot interest is armed only by `epoll_ctl`.
            let is_woken = |entry: &Interest| {
                entry.id == id && entry.is_armed && (entry.events | EPOLLHUP) & event != 0
            };
            let should_queue = |entry: &Interest| is_woken(entry) && !entry.is_queued;
            while let Some(index) = interests.iter().position(should_queue) {
                interests[index].is_queued = true;
                interests[index..].rotate_left(1);
            }
            if self.net.has_nested_sets && interests.iter().any(is_woken) {
                self.wake(epoll, EPOLLIN);
            }
        }
        self.threads.notify();
    }

    pub(super) fn readiness(&self, id: Id) -> i32 {
        let Description { object, flags } = self.table.get(id);
        let events = match object {
            Object::Socket(socket) => match (&socket.state, flags & O_ACCMODE) {
                (State::Stream(pipe), mode @ (O_RDONLY | O_WRONLY)) => pipe.pipe_readiness(mode),
                _ => self.socket_readiness(socket),
            },
            Object::Pipe(inode) => self.table.pipes.readiness(*inode, id, *flags),
            Object::Inotify(inotify) => events_if(inotify.unread() > 0, EPOLLIN),
            Object::EventFd { count, .. } => {
                events_if(*count > 0, EPOLLIN)
                    | events_if(self.eventfd_accepts(*count, 1), EPOLLOUT)
            }
            Object::Log | Object::Stdout => EPOLLOUT,
            Object::Stdin => {
                events_if(self.guest.as_ref().is_some_and(|guest| !guest.stdin.is_empty()), EPOLLIN)
            }
            Object::Watch(watch) => events_if(self.has_fired(*watch), EPOLLIN),
            Object::Timer(timer) => events_if(timer.has_expired, EPOLLIN),
            Object::Epoll(interests) => {
                events_if(interests.iter().any(|entry| self.pending(entry) != 0), EPOLLIN)
            }
            Object::Zero
            | Object::Full
            | Object::Null
            | Object::Random
            | Object::File(_)
            | Object::Lower(_) => EPOLLIN | EPOLLOUT,
        };
        self.with_synonyms(id, events)
    }

    /// Returns the events that `epoll_wait` would report for an interest.
    fn pending(&self, interest: &Interest) -> i32 {
        if interest.is_armed {
            self.readiness(interest.id) & (interest.events | EPOLLERR | EPOLLHUP)
        } else {
            0
        }
    }

    /// Returns the result of `poll` for one descriptor. Its event bits equal those of `epoll`.
    pub fn poll(&self, fd: i32, events: i16) -> i16 {
        match self.table.id(fd) {
            Ok(id) => self.readiness(id) as i16 & (events | POLLERR | POLLHUP),
            Err(_) if fd < 0 => 0,
            Err(_) => POLLNVAL,
        }
    }

    /// Makes one attempt at a `poll` or `select` of descriptors and their events. As on Linux, the
    /// call keeps their descriptions open, and a `close` by another thread does not wake it.
    pub fn with_polled(
        &mut self,
        wanted: &[(i32, i16)],
        attempt: impl FnOnce(&mut Kernel) -> Result,
    ) -> Result {
        if !self.model.holds_polled_descriptions() {
            return attempt(self);
        }
        let thread = self.threads.current().id;
        let is_ready =
            |it: &Polled| self.readiness(it.id) as i16 & (it.events | POLLERR | POLLHUP) != 0;
        if let Some(polled) = self.table.polls.get(&thread)
            && polled.iter().any(|it| self.is_closed(it))
            && !polled.iter().any(is_ready)
        {
            // The deadline is that of the first attempt.
            self.wait(Wait::Io, None)?;
        }
        let result = attempt(self);
        if !matches!(result, Err(Stop::Blocked)) {
            self.end_poll(thread);
        } else if !self.table.polls.contains_key(&thread) {
            let hold = |&(fd, events)| Some(Polled { id: self.table.id(fd).ok()?, fd, events });
            let polled = wanted.iter().filter_map(hold).collect();
            self.table.polls.insert(thread, polled);
        }
        result
    }

    fn is_closed(&self, polled: &Polled) -> bool {
        self.table.id(polled.fd).ok() != Some(polled.id)
    }

    /// Releases the descriptions that only the `poll` of a thread has kept open.
    pub(super) fn end_poll(&mut self, thread: usize) {
        let polled = self.table.polls.remove(&thread).unwrap_or_default();
        let closed = polled.iter().filter(|it| self.is_closed(it)).map(|it| it.id);
        for id in BTreeSet::from_iter(closed) {
            // Releasing a Unix socket also releases the descriptions in its queue.
            if self.table.descriptions[id].is_some() {
                self.release_if_unused(id);
            }
        }
    }

    pub fn open_epoll(&mut self) -> usize {
        self.table.open(Object::Epoll(Vec::new()), O_RDWR)
    }

    fn interests(&mut self, id: Id) -> Result<&mut Vec<Interest>> {
        match &mut self.table.get_mut(id).object {
            Object::Epoll(interests) => Ok(interests),
            _ => errno(EINVAL),
        }
    }

    /// Returns whether `id` leads to the set `outer`, or through more than `levels` sets.
    fn nests_badly(&self, id: Id, outer: Id, levels: usize) -> bool {
        let Object::Epoll(interests) = &self.table.get(id).object else { return false };
        id == outer
            || levels == 0
            || interests.iter().any(|entry| self.nests_badly(entry.id, outer, levels - 1))
    }

    /// Handles `epoll_ctl`. An event wakes all sets with `EPOLLEXCLUSIVE`, as its manual allows.
    pub fn control_epoll(&mut self, epoll: i32, op: i32, fd: i32, event: (i32, u64)) -> Result {
        let id = self.table.id(fd)?;
        match self.table.get(id).object {
            Object::Epoll(_) if id == self.table.id(epoll)? || event.0 & EPOLLEXCLUSIVE != 0 => {
                return errno(EINVAL);
            }
            Object::Epoll(_) if self.nests_badly(id, self.table.id(epoll)?, MAX_NESTING - 1) => {
                return errno(ELOOP);
            }
            Object::Epoll(_) => self.net.has_nested_sets = true,
            Object::File(_) | Object::Lower(_) | Object::Null | Object::Zero | Object::Full => {
                return errno(EPERM);
            }
            _ => {}
        }
        let (events, token) = event;
        let mut interest = Interest { id, fd, events, token, is_armed: true, is_queued: false };
        interest.is_queued = self.pending(&interest) != 0;
        let checks = self.model.checks_arguments();
        let is_exclusive = |events: i32| checks && events & EPOLLEXCLUSIVE != 0;
        let epoll = self.table.id(epoll)?;
        let interests = self.interests(epoll)?;
        match (op, interests.iter().position(|entry| (entry.id, entry.fd) == (id, fd))) {
            (EPOLL_CTL_ADD, _) if is_exclusive(events) && events & !EXCLUSIVE_EVENTS != 0 => {
                return errno(EINVAL);
            }
            (EPOLL_CTL_MOD, Some(index)) if is_exclusive(events | interests[index].events) => {
                return errno(EINVAL);
            }
            (EPOLL_CTL_ADD, None) => interests.push(interest),
            (EPOLL_CTL_ADD, Some(_)) => return errno(EEXIST),
            (EPOLL_CTL_MOD, Some(index)) if interests[index].is_queued => {
                interests[index] = Interest { is_queued: true, ..interest };
            }
            (EPOLL_CTL_MOD, Some(index)) => {
                interests.remove(index);
                interests.push(interest);
            }
            (EPOLL_CTL_DEL, Some(index)) => drop(interests.remove(index)),
            (EPOLL_CTL_MOD | EPOLL_CTL_DEL, None) => return errno(ENOENT),
            _ => return errno(EINVAL),
        }
        if self.net.has_nested_sets && interest.is_queued && op != EPOLL_CTL_DEL {
            self.wake(epoll, EPOLLIN);
        }
        self.threads.notify();
        Ok(0)
    }

    pub fn wait_epoll(
        &mut self,
        fd: i32,
        ready: &mut [epoll_event],
        timeout: Option<u64>,
    ) -> Result {
        if ready.is_empty() && self.model.has_poll_details() {
            return errno(EINVAL);
        }
        let epoll = self.table.id(fd)?;
        let mut interests = std::mem::take(self.interests(epoll)?);
        let (mut count, mut visited) = (0, 0);
        while count < ready.len() && visited < interests.len() {
            let interest = &mut interests[visited];
            visited += 1;
            interest.is_queued = false;
            if let events @ 1.. = self.pending(interest) {
                interest.is_armed = interest.events & (EPOLLET | EPOLLONESHOT) == 0;
                interest.is_queued = interest.is_armed;
                ready[count] = epoll_event { events: events as u32, u64: interest.token };
                count += 1;
            }
        }
        // Those that did not fit come first next time.
        interests.rotate_left(visited);
        *self.interests(epoll)? = interests;
        if count == 0 {
            self.wait_in_poll(timeout)?;
        }
        Ok(count)
    }
}
