//! Pipes and FIFOs. As on Linux, their capacity is a number of pages, which need not be full.

use std::collections::{BTreeMap, VecDeque};

use libc::*;

use super::descriptors::{Id, Object};
use super::poll::{STATE_CHANGE, events_if};
use super::{Kernel, Result, Stop, errno};
use crate::contents::PAGE_SIZE;

const DEFAULT_PAGES: usize = 16;
/// The default of `fs.pipe-max-size`.
pub(super) const MAX_PIPE_SIZE: usize = 1 << 20;
/// Pipes without a name have the inodes above this one.
const FIRST_INODE: u32 = 3 << 30;

#[derive(Default)]
pub(super) struct Pipes {
    open: BTreeMap<u32, Pipe>,
    created: u32,
}

#[derive(Default)]
struct Pipe {
    pages: VecDeque<Page>,
    max_pages: usize,
    readers: Vec<End>,
    writers: Vec<End>,
}

struct Page {
    bytes: Vec<u8>,
    /// The number of bytes that have been read.
    start: usize,
    is_packet: bool,
}

struct End {
    id: Id,
    /// Whether the other side has been open at the same time.
    has_met_peer: bool,
}

/// Returns whether the inode of a pipe is on the disk.
pub(super) fn is_fifo(inode: u32) -> bool {
    inode < FIRST_INODE
}

impl Pipe {
    fn is_full(&self) -> bool {
        self.pages.len() >= self.max_pages
    }

    fn has_met_peer(&self, id: Id) -> bool {
        self.readers.iter().chain(&self.writers).any(|end| end.id == id && end.has_met_peer)
    }

    /// Appends what fits, and returns its length.
    fn put(&mut self, bytes: &[u8], is_packet: bool) -> usize {
        let (mut written, odd) = (0, bytes.len() % PAGE_SIZE);
        if let Some(last) = self.pages.back_mut()
            && !last.is_packet
            && last.bytes.len() + odd <= PAGE_SIZE
        {
            last.bytes.extend(&bytes[..odd]);
            written = odd;
        }
        for chunk in bytes[written..].chunks(PAGE_SIZE).take(self.max_pages - self.pages.len()) {
            self.pages.push_back(Page { bytes: chunk.to_vec(), start: 0, is_packet });
            written += chunk.len();
        }
        written
    }
}

impl Pipes {
    pub fn readiness(&self, inode: u32, id: Id, flags: i32) -> i32 {
        let pipe = &self.open[&inode];
        let reading = events_if(!pipe.pages.is_empty(), EPOLLIN)
            | events_if(pipe.writers.is_empty() && pipe.has_met_peer(id), EPOLLHUP);
        let writing =
            events_if(!pipe.is_full(), EPOLLOUT) | events_if(pipe.readers.is_empty(), EPOLLERR);
        events_if(flags & O_ACCMODE != O_WRONLY, reading)
            | events_if(flags & O_ACCMODE != O_RDONLY, writing)
    }

    pub fn unread(&self, inode: u32) -> usize {
        self.open[&inode].pages.iter().map(|page| page.bytes.len() - page.start).sum()
    }
}

impl Kernel {
    pub fn pipe_inode(&self, id: Id) -> Option<u32> {
        if let Object::Pipe(inode) = self.table.get(id).object { Some(inode) } else { None }
    }

    fn pipe(&mut self, id: Id) -> Result<&mut Pipe> {
        let inode = self.pipe_inode(id).ok_or(Stop::Errno(EBADF))?;
        Ok(self.table.pipes.open.get_mut(&inode).expect("an end keeps its pipe open"))
    }

    fn wake_ends(&mut self, id: Id, side: fn(&Pipe) -> &[End], event: i32) {
        let ends = side(self.pipe(id).expect("a pipe"));
        for id in Vec::from_iter(ends.iter().map(|end| end.id)) {
            self.wake(id, event);
        }
    }

    /// Returns the descriptors for reading and writing.
    pub fn open_pipe(&mut self, flags: i32) -> [i32; 2] {
        self.table.pipes.created += 1;
        let inode = FIRST_INODE + self.table.pipes.created;
        [O_RDONLY | flags & O_NONBLOCK, O_WRONLY | flags & (O_NONBLOCK | O_DIRECT)].map(|flags| {
            let id = self.add_end(inode, flags);
            self.table.attach(id) as i32
        })
    }

    fn add_end(&mut self, inode: u32, flags: i32) -> Id {
        let id = self.table.add_description(Object::Pipe(inode), flags);
        let new = Pipe { max_pages: DEFAULT_PAGES, ..Pipe::default() };
        let Pipe { readers, writers, .. } = self.table.pipes.open.entry(inode).or_insert(new);
        let end = || End { id, has_met_peer: !is_fifo(inode) };
        readers.extend((flags & O_ACCMODE != O_WRONLY).then(end));
        writers.extend((flags & O_ACCMODE != O_RDONLY).then(end));
        if !readers.is_empty() && !writers.is_empty() && is_fifo(inode) {
            readers.iter_mut().chain(writers).for_each(|end| end.has_met_peer = true);
            self.threads.notify();
        }
        id
    }

    /// Opens a FIFO, or another end of a pipe.
    pub(super) fn open_fifo(&mut self, inode: u32, flags: i32) -> Result {
        let is_read =
            self.table.pipes.open.get(&inode).is_some_and(|pipe| !pipe.readers.is_empty());
        if flags & O_DIRECT != 0 {
            return errno(EINVAL);
        }
        if flags & (O_ACCMODE | O_NONBLOCK) == O_WRONLY | O_NONBLOCK && !is_read && is_fifo(inode) {
            return errno(ENXIO);
        }
        let id = self.add_end(inode, flags);
        self.await_peer(id)
    }

    /// Gives a new end its descriptor once the other side has been opened.
    pub(super) fn await_peer(&mut self, id: Id) -> Result {
        if self.pipe(id)?.has_met_peer(id) || !self.blocks(id, true) {
            return Ok(self.table.attach(id));
        }
        self.hold_description(id);
        self.wait_for_io()
    }

    pub(super) fn close_pipe(&mut self, id: Id) {
        let Some(inode) = self.pipe_inode(id) else { return };
        let Pipe { readers, writers, .. } = self.pipe(id).expect("a pipe");
        readers.retain(|end| end.id != id);
        writers.retain(|end| end.id != id);
        match (readers.is_empty(), writers.is_empty()) {
            (true, true) => drop(self.table.pipes.open.remove(&inode)),
            (true, false) => self.wake_ends(id, |pipe| &pipe.writers, STATE_CHANGE),
            (false, true) => self.wake_ends(id, |pipe| &pipe.readers, STATE_CHANGE),
            (false, false) => {}
        }
    }

    /// Copies the next bytes, and leaves them in the pipe.
    pub(super) fn peek_pipe(&mut self, id: Id, buffer: &mut [u8], may_wait: bool) -> Result {
        let pipe = self.pipe(id)?;
        if pipe.pages.is_empty() && !pipe.writers.is_empty() && !buffer.is_empty() {
            return self.or_block(id, (may_wait, None), errno(EAGAIN));
        }
        let mut filled = 0;
        for page in &pipe.pages {
            let length = (page.bytes.len() - page.start).min(buffer.len() - filled);
            buffer[filled..][..length].copy_from_slice(&page.bytes[page.start..][..length]);
            filled += length;
            if page.is_packet || filled == buffer.len() {
                break;
            }
        }
        Ok(filled)
    }

    pub(super) fn consume_pipe(&mut self, id: Id, length: usize) -> Result {
        let pipe = self.pipe(id)?;
        let (was_full, mut left) = (pipe.is_full(), length);
        while let Some(page) = pipe.pages.front_mut().filter(|_| left > 0) {
            let taken = left.min(page.bytes.len() - page.start);
            page.start += taken;
            left -= taken;
            if page.is_packet || page.start == page.bytes.len() {
                pipe.pages.pop_front();
            }
        }
        if was_full && !pipe.is_full() {
            self.wake_ends(id, |pipe| &pipe.writers, EPOLLOUT);
        }
        Ok(length)
    }

    /// Writes what fits without waiting.
    pub(super) fn fill_pipe(&mut self, id: Id, bytes: &[u8]) -> Result {
        let is_packet = self.table.get(id).flags & O_DIRECT != 0;
        let pipe = self.pipe(id)?;
        if bytes.is_empty() {
            return Ok(0);
        }
        if pipe.readers.is_empty() {
            return errno(EPIPE);
        }
        let length @ 1.. = pipe.put(bytes, is_packet) else { return errno(EAGAIN) };
        self.wake_ends(id, |pipe| &pipe.readers, EPOLLIN);
        Ok(length)
    }

    /// A blocking write returns only after the last byte or an error.
    pub(super) fn write_pipe(&mut self, id: Id, bytes: &[u8]) -> Result {
        let mut written = self.threads.current().call.written;
        let result = self.fill_pipe(id, bytes.get(written..).unwrap_or_default());
        written += result.as_ref().unwrap_or(&0);
        self.threads.current().call.written = written;
        let waits = result.is_ok() && written < bytes.len() && self.blocks(id, true);
        match self.or_block(id, (true, None), if waits { errno(EAGAIN) } else { result }) {
            Ok(_) | Err(Stop::Errno(_)) if written > 0 => Ok(written),
            result => result,
        }
    }

    /// Returns the capacity, after making it at least `new` bytes.
    pub fn pipe_size(&mut self, fd: i32, new: Option<u32>) -> Result {
        let id = self.table.id(fd)?;
        let pipe = self.pipe(id)?;
        let Some(new) = new else { return Ok(pipe.max_pages * PAGE_SIZE) };
        let pages = (new as usize).div_ceil(PAGE_SIZE).next_power_of_two();
        match pages * PAGE_SIZE {
            _ if new.checked_next_power_of_two().is_none() => errno(EINVAL),
            size if size > MAX_PIPE_SIZE => errno(EPERM),
            _ if pages < pipe.pages.len() => errno(EBUSY),
            size => {
                pipe.max_pages = pages;
                self.wake_ends(id, |pipe| &pipe.writers, EPOLLOUT);
                Ok(size)
            }
        }
    }
}
