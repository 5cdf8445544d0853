//! File descriptors, and the calls that work on all kinds of them.

use std::collections::BTreeMap;

use libc::*;

use super::fs::OpenFile;
use super::fs::inotify::Inotify;
use super::fs::lower::LowerFile;
use super::locks::{LockTable, Owner};
use super::pipes::Pipes;
use super::poll::{Interest, Polled};
use super::sockets::Socket;
use super::threads::Wait;
use super::timers::TimerFd;
use super::watches::Watch;
use super::{Kernel, Result, Stop, errno};

/// The limit on descriptors.
pub(crate) const MAX_OPEN_FILES: usize = 1 << 16;

/// The index of an open file description. Duplicated descriptors share one.
pub(super) type Id = usize;

pub(super) enum Object {
    /// stdout or stderr.
    Log,
    Null,
    Zero,
    Full,
    Random,
    /// An end of the pipe with this inode.
    Pipe(u32),
    Inotify(Box<Inotify>),
    Epoll(Vec<Interest>),
    EventFd {
        count: u64,
        is_semaphore: bool,
    },
    Timer(TimerFd),
    Watch(Watch),
    Socket(Box<Socket>),
    File(OpenFile),
    /// A real or generated file of a guest.
    Lower(Box<LowerFile>),
    /// The streams of a guest that carry inputs and events.
    Stdin,
    Stdout,
}

pub(super) struct Description {
    pub object: Object,
    pub flags: i32,
}

/// What the descriptor of a call referred to when the call began.
#[derive(Clone, Copy)]
struct Reference {
    thread: usize,
    fd: i32,
    id: Id,
    flags: i32,
}

#[derive(Default)]
pub(super) struct Table {
    descriptors: Vec<Option<Id>>,
    /// The process of a guest that `descriptors` belong to, and the descriptors of the others.
    pub owner: usize,
    parked: BTreeMap<usize, Vec<Option<Id>>>,
    pub descriptions: Vec<Option<Description>>,
    pub locks: LockTable,
    pub pipes: Pipes,
    /// The reference of the call that is running.
    running: Option<Reference>,
    /// The references of blocked calls, which keep their descriptions open.
    blocked: Vec<Reference>,
    /// Those of each thread that waits in `poll` or `select`.
    pub polls: BTreeMap<usize, Vec<Polled>>,
    /// The descriptions in the queues of Unix sockets, which keep them open too.
    pub in_flight: Vec<Id>,
}

/// Puts `value` into the first free slot from `min` on, and returns its index.
fn insert<T>(slots: &mut Vec<Option<T>>, min: usize, value: T) -> usize {
    let free = (min..).find(|index| slots.get(*index).is_none_or(Option::is_none)).unwrap_or(min);
    slots.resize_with(slots.len().max(free + 1), || None);
    slots[free] = Some(value);
    free
}

impl Table {
    pub fn new() -> Table {
        let mut table = Table::default();
        table.open(Object::Null, O_RDONLY);
        table.open(Object::Log, O_WRONLY);
        table.open(Object::Log, O_WRONLY);
        table
    }

    /// Adds a description that has no descriptor yet.
    pub fn add_description(&mut self, object: Object, flags: i32) -> Id {
        insert(&mut self.descriptions, 0, Description { object, flags })
    }

    /// Gives descriptors to a process that inherits none.
    pub fn open_standard_streams(&mut self, process: usize) {
        let streams = [(Object::Null, O_RDONLY), (Object::Log, O_WRONLY), (Object::Log, O_WRONLY)];
        let ids = streams.map(|(object, flags)| Some(self.add_description(object, flags)));
        self.parked.insert(process, ids.into());
    }

    pub fn copy_descriptors(&mut self, child: usize) {
        self.parked.insert(child, self.descriptors.clone());
    }

    /// Returns the descriptors of a process.
    pub fn descriptors_of(&self, process: usize) -> &[Option<Id>] {
        self.parked.get(&process).unwrap_or(&self.descriptors)
    }

    pub fn attach(&mut self, id: Id) -> usize {
        insert(&mut self.descriptors, 0, id)
    }

    pub fn open(&mut self, object: Object, flags: i32) -> usize {
        let id = self.add_description(object, flags);
        self.attach(id)
    }

    pub fn id(&self, fd: i32) -> Result<Id> {
        if let Some(reference) = self.running
            && reference.fd == fd
        {
            return Ok(reference.id);
        }
        self.descriptors.get(fd as usize).copied().flatten().ok_or(Stop::Errno(EBADF))
    }

    /// Counts what keeps a description open.
    pub fn references(&self, id: Id) -> usize {
        let descriptors = self.parked.values().chain([&self.descriptors]).flatten().flatten();
        let calls = self.blocked.iter().chain(&self.running).map(|reference| &reference.id);
        let polled = self.polls.values().flatten().map(|polled| &polled.id);
        let all = descriptors.chain(calls).chain(polled).chain(&self.in_flight);
        all.filter(|other| **other == id).count()
    }

    pub fn get(&self, id: Id) -> &Description {
        self.descriptions[id].as_ref().expect("an open description")
    }

    pub fn get_mut(&mut self, id: Id) -> &mut Description {
        self.descriptions[id].as_mut().expect("an open description")
    }
}

impl Kernel {
    /// Puts the descriptors of the current thread's process in place.
    pub fn switch_descriptors(&mut self) {
        let process = self.threads.current().process;
        if let Some(new) = self.table.parked.remove(&process) {
            let old = std::mem::replace(&mut self.table.descriptors, new);
            let owner = std::mem::replace(&mut self.table.owner, process);
            if self.processes.find(owner).is_some() {
                self.table.parked.insert(owner, old);
            }
        }
    }

    pub fn open_descriptors(&self) -> Vec<i32> {
        (0..).zip(&self.table.descriptors).filter_map(|(fd, id)| id.and(Some(fd))).collect()
    }

    /// Keeps a description without a descriptor open while the current call blocks.
    pub(super) fn hold_description(&mut self, id: Id) {
        let (thread, flags) = (self.threads.current().id, self.table.get(id).flags);
        self.table.blocked.push(Reference { thread, fd: -1, id, flags });
    }

    /// Takes the description that the blocked call of a thread keeps open.
    pub(super) fn take_description(&mut self, thread: usize) -> Option<Id> {
        let index = self.table.blocked.iter().position(|reference| reference.thread == thread)?;
        Some(self.table.blocked.swap_remove(index).id)
    }

    /// Forgets the description of a blocked call that will not be repeated.
    pub(super) fn cancel_reference(&mut self, thread: usize) {
        self.table.locks.waiters.remove(&thread);
        self.end_poll(thread);
        if let Some(id) = self.take_description(thread) {
            self.release_if_unused(id);
        }
    }

    /// Makes one attempt at a call on `fd` that may block. As on Linux, the call keeps its
    /// description and its blocking mode, even if another thread closes or changes `fd`.
    pub fn with_description(
        &mut self,
        fd: i32,
        attempt: impl FnOnce(&mut Kernel) -> Result,
    ) -> Result {
        if !self.model.holds_descriptions() {
            return attempt(self);
        }
        let thread = self.threads.current().id;
        let resumed = self.table.blocked.iter().position(|reference| reference.thread == thread);
        let reference = match resumed {
            Some(index) => self.table.blocked.swap_remove(index),
            None => Reference { thread, fd, id: self.table.id(fd)?, flags: self.flags(fd)? },
        };
        self.table.running = Some(reference);
        let result = attempt(self);
        self.table.running = None;
        if matches!(result, Err(Stop::Blocked)) {
            self.table.blocked.push(reference);
        } else if self.table.id(fd).ok() != Some(reference.id) {
            self.release_if_unused(reference.id);
        }
        result
    }

    /// Returns whether `EPIPE` from the current call comes with a signal.
    pub fn raises_sigpipe(&self) -> bool {
        let object = self.table.running.map(|reference| &self.table.get(reference.id).object);
        let is_datagram =
            matches!(object, Some(Object::Socket(socket)) if socket.kind != libc::SOCK_STREAM);
        !(is_datagram && self.model.has_unix_datagrams())
    }

    /// Returns whether a call on this description waits until it is ready.
    pub(super) fn blocks(&self, id: Id, may_wait: bool) -> bool {
        let running = self.table.running.filter(|reference| reference.id == id);
        let flags = running.map_or(self.table.get(id).flags, |reference| reference.flags);
        may_wait && flags & O_NONBLOCK == 0
    }

    /// Turns `EAGAIN` into waiting, unless the descriptor or the call is non-blocking. Then it
    /// counts as a poll.
    pub(super) fn or_block<T>(
        &mut self,
        id: Id,
        (may_wait, timeout): (bool, Option<u64>),
        result: Result<T>,
    ) -> Result<T> {
        if matches!(result, Err(Stop::Errno(EAGAIN))) {
            if self.blocks(id, may_wait) {
                self.wait(Wait::Io, timeout)?
            } else {
                self.wait_in_poll(Some(0))?
            }
        }
        result
    }

    /// Returns the description of `fd`, unless it only names a path.
    pub fn usable(&self, fd: i32) -> Result<Id> {
        if self.flags(fd)? & O_PATH == 0 { self.table.id(fd) } else { errno(EBADF) }
    }

    /// Returns the description of `fd`, unless its access mode is `forbidden`.
    pub(super) fn accessible(&self, fd: i32, forbidden: i32) -> Result<Id> {
        let id = self.usable(fd)?;
        if self.table.get(id).flags & O_ACCMODE == forbidden { errno(EBADF) } else { Ok(id) }
    }

    pub fn read(&mut self, fd: i32, buffer: &mut [u8]) -> Result {
        let id = self.accessible(fd, O_WRONLY)?;
        match &mut self.table.get_mut(id).object {
            Object::Log | Object::Null | Object::Stdout => Ok(0),
            Object::Stdin => self.read_stdin(id, buffer),
            Object::Random => Ok(self.fill_random(buffer)),
            Object::Socket(_) if buffer.is_empty() && self.model.has_socket_details() => Ok(0),
            Object::Socket(_) => Ok(self.receive(fd, buffer, 0)?.length.min(buffer.len())),
            Object::File(_) | Object::Lower(_) => self.read_file(fd, buffer, None),
            Object::Zero | Object::Full => {
                buffer.fill(0);
                Ok(buffer.len())
            }
            Object::Pipe(_) => {
                let length = self.peek_pipe(id, buffer, true)?;
                self.consume_pipe(id, length)
            }
            Object::Inotify(inotify) => {
                let result = inotify.read(buffer);
                self.or_block(id, (true, None), result)
            }
            Object::EventFd { count: 0, .. } if buffer.len() >= 8 => {
                self.or_block(id, (true, None), errno(EAGAIN))
            }
            Object::EventFd { count, is_semaphore } if buffer.len() >= 8 => {
                let amount = if *is_semaphore { 1 } else { *count };
                *count -= amount;
                buffer[..8].copy_from_slice(&amount.to_ne_bytes());
                if self.model.checks_arguments() {
                    self.wake(id, EPOLLOUT);
                }
                Ok(8)
            }
            &mut Object::Watch(watch) => self.read_watch(id, watch, buffer),
            Object::Timer(_) => {
                let count = buffer.first_chunk_mut().ok_or(Stop::Errno(EINVAL))?;
                let result = self.read_timer(fd);
                *count = self.or_block(id, (true, None), result)?.to_ne_bytes();
                Ok(count.len())
            }
            Object::EventFd { .. } | Object::Epoll(_) => errno(EINVAL),
        }
    }

    pub fn write(&mut self, fd: i32, bytes: &[u8]) -> Result {
        let id = self.accessible(fd, O_RDONLY)?;
        let is_healthcheck = self.process().is_healthcheck;
        match (&mut self.table.get_mut(id).object, bytes.first_chunk()) {
            (Object::Log, _) if is_healthcheck => self.healthcheck.print(bytes),
            (Object::Log, _) => self.log(bytes),
            (Object::Stdout, _) => self.write_stdout(bytes),
            (Object::Stdin | Object::Inotify(_), _) => return errno(EBADF),
            (Object::Lower(_), _) => return self.write_thread_name(fd, bytes),
            (Object::Full, _) => return errno(ENOSPC),
            (Object::Pipe(_), _) => return self.write_pipe(id, bytes),
            (Object::Null | Object::Zero | Object::Random, _) => {}
            (Object::Socket(_), _) => return self.send(fd, bytes, None, &[], 0),
            (Object::File(_), _) => return self.write_file(fd, bytes, None),
            (&mut Object::EventFd { count, is_semaphore }, Some(amount)) => {
                let amount = u64::from_ne_bytes(*amount);
                if !self.eventfd_accepts(count, amount) {
                    let error = if amount == u64::MAX { EINVAL } else { EAGAIN };
                    return self.or_block(id, (true, None), errno(error));
                }
                let count = count.saturating_add(amount);
                self.table.get_mut(id).object = Object::EventFd { count, is_semaphore };
                self.wake(id, EPOLLIN);
                return Ok(8);
            }
            (
                Object::EventFd { .. } | Object::Epoll(_) | Object::Timer(_) | Object::Watch(_),
                _,
            ) => {
                return errno(EINVAL);
            }
        }
        Ok(bytes.len())
    }

    pub fn close(&mut self, fd: i32) -> Result {
        let id = self.table.id(fd)?;
        self.table.descriptors[fd as usize] = None;
        // Closing any descriptor of a file releases the locks that the process has on it.
        let owner = self.process_owner();
        self.unlock(id, owner);
        self.release_if_unused(id);
        Ok(0)
    }

    pub(super) fn release_if_unused(&mut self, id: Id) {
        if self.table.references(id) == 0 {
            self.release(id);
        }
    }

    /// Frees a description that has no descriptor.
    pub(super) fn release(&mut self, id: Id) {
        self.net.owners.remove(&id);
        if let Object::Socket(_) = self.table.get(id).object {
            self.close_socket(id);
        }
        self.close_pipe(id);
        self.unlock(id, Owner::Description(id));
        self.table.locks.whole.remove(&id);
        let writes = self.table.get(id).flags & O_ACCMODE != O_RDONLY;
        self.notify_description(id, if writes { IN_CLOSE_WRITE } else { IN_CLOSE_NOWRITE });
        if let Some(Description { object: Object::Timer(_), .. }) =
            self.table.descriptions[id].take()
        {
            self.update_timers();
        }
        for description in self.table.descriptions.iter_mut().flatten() {
            if let Object::Epoll(interests) = &mut description.object {
                interests.retain(|interest| interest.id != id);
            }
        }
        // A lock may have become free.
        self.threads.notify();
    }

    /// Returns the lowest free descriptor from `min` on as a copy of `fd`.
    pub fn duplicate(&mut self, fd: i32, min: i32) -> Result {
        let id = self.table.id(fd)?;
        if min as usize >= self.descriptor_limit() {
            return errno(EINVAL);
        }
        self.require_descriptors(min, 1)?;
        Ok(insert(&mut self.table.descriptors, min as usize, id))
    }

    pub fn duplicate_onto(&mut self, fd: i32, target: i32) -> Result {
        self.table.id(fd)?;
        if fd == target {
            return Ok(fd as usize);
        }
        if target as usize >= self.descriptor_limit() && self.model.checks_arguments() {
            return errno(EBADF);
        }
        // The target need not be open.
        let _ = self.close(target);
        self.duplicate(fd, target)
    }

    /// Returns the lowest number that no new descriptor can have.
    fn descriptor_limit(&mut self) -> usize {
        let applies = self.model.limits_all_descriptors();
        let limits = self.process().limits.get(&RLIMIT_NOFILE).filter(|_| applies);
        limits.map_or(MAX_OPEN_FILES, |[soft, _]| *soft)
    }

    /// Returns how many of `count` new descriptors fit between `min` and the limit.
    pub fn free_descriptors(&mut self, min: i32, count: usize) -> usize {
        if !self.model.limits_all_descriptors() {
            return count;
        }
        let limit = self.descriptor_limit().try_into().unwrap_or(i32::MAX);
        (min..limit).rev().filter(|fd| self.table.id(*fd).is_err()).take(count).count()
    }

    /// Fails unless all of them fit.
    pub fn require_descriptors(&mut self, min: i32, count: usize) -> Result<()> {
        if self.free_descriptors(min, count) < count { errno(EMFILE) } else { Ok(()) }
    }

    pub fn flags(&self, fd: i32) -> Result<i32> {
        Ok(self.table.get(self.table.id(fd)?).flags)
    }

    pub fn set_flags(&mut self, fd: i32, flags: i32) -> Result {
        const SETTABLE: i32 = O_NONBLOCK | O_APPEND | O_DIRECT;
        if flags & O_DIRECT != 0 && !matches!(self.descriptor_status(fd)?.kind, S_IFREG | S_IFIFO) {
            return errno(EINVAL);
        }
        let description = self.table.get_mut(self.usable(fd)?);
        description.flags = description.flags & !SETTABLE | flags & SETTABLE;
        self.set_async(fd, flags & libc::O_ASYNC != 0)
    }

    pub fn open_eventfd(&mut self, count: u64, flags: i32) -> Result {
        let object = Object::EventFd { count, is_semaphore: flags & EFD_SEMAPHORE != 0 };
        Ok(self.table.open(object, O_RDWR | flags & O_NONBLOCK))
    }

    pub(super) fn eventfd_accepts(&self, count: u64, amount: u64) -> bool {
        count.saturating_add(amount) < u64::MAX || !self.model.checks_arguments()
    }
}
