//! The locks of processes (`F_SETLK`) and of open file descriptions (`F_OFD_SETLK` and `flock`).

use std::collections::BTreeMap;
use std::ops::Range;

use libc::*;

use super::descriptors::Id;
use super::threads::PID;
use super::{Kernel, Result, errno};

/// The holder of a lock. Only the locks of different owners conflict.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Owner {
    Process(usize),
    Description(Id),
}

#[derive(Default)]
pub(super) struct LockTable {
    /// The byte-range locks on each inode.
    ranges: BTreeMap<(u32, Owner), RangeLocks>,
    /// The inode and the operation of each `flock`.
    pub whole: BTreeMap<Id, (u32, i32)>,
    /// The inode and the range for which each thread waits on behalf of its process.
    pub waiters: BTreeMap<usize, (u32, Owner, RangeLock)>,
}

impl LockTable {
    fn conflict(
        &self,
        inode: u32,
        owner: Owner,
        request: &RangeLock,
    ) -> Option<(Owner, RangeLock)> {
        let mut others =
            self.ranges.iter().filter(|((file, holder), _)| *file == inode && *holder != owner);
        others.find_map(|((_, holder), locks)| Some((*holder, locks.conflict(request)?.clone())))
    }

    /// Returns whether `holder` waits for `owner`, perhaps through other processes.
    fn waits_for(&self, holder: Owner, owner: Owner) -> bool {
        let chain = std::iter::successors(Some(holder), |waiter| {
            let (inode, _, request) =
                self.waiters.values().find(|(_, other, _)| other == waiter)?;
            Some(self.conflict(*inode, *waiter, request)?.0)
        });
        chain.take(self.waiters.len() + 1).any(|next| next == owner)
    }
}

/// A lock, or a request for one.
#[derive(Clone)]
pub(crate) struct RangeLock {
    /// `F_RDLCK`, `F_WRLCK` or `F_UNLCK`.
    pub kind: i32,
    /// The end is `u64::MAX` if the lock extends to the end of the file, however much it grows.
    pub bytes: Range<u64>,
}

/// Disjoint locks in ascending order. Adjacent ones differ in kind.
#[derive(Default)]
pub(super) struct RangeLocks(Vec<RangeLock>);

impl RangeLocks {
    /// Returns the first lock that keeps another owner from getting `request`.
    pub fn conflict(&self, request: &RangeLock) -> Option<&RangeLock> {
        self.0.iter().find(|held| {
            let overlaps =
                held.bytes.start < request.bytes.end && request.bytes.start < held.bytes.end;
            overlaps && request.kind != F_UNLCK && [held.kind, request.kind].contains(&F_WRLCK)
        })
    }

    /// Locks or unlocks a range, in place of any locks on it.
    pub fn set(&mut self, new: RangeLock) {
        let Range { start, end } = new.bytes;
        let outside = self.0.drain(..).flat_map(|RangeLock { kind, bytes }| {
            [bytes.start..bytes.end.min(start), bytes.start.max(end)..bytes.end]
                .map(|bytes| RangeLock { kind, bytes })
        });
        self.0 = outside.chain([new]).collect();
        self.0.retain(|lock| lock.kind != F_UNLCK && !lock.bytes.is_empty());
        self.0.sort_by_key(|lock| lock.bytes.start);
        self.0.dedup_by(|next, previous| {
            let is_adjacent = previous.kind == next.kind && previous.bytes.end == next.bytes.start;
            if is_adjacent {
                previous.bytes.end = next.bytes.end;
            }
            is_adjacent
        });
    }
}

impl Kernel {
    pub fn process_owner(&mut self) -> Owner {
        Owner::Process(if self.model.has_lock_owners() {
            self.threads.current().process
        } else {
            PID
        })
    }

    pub fn description_owner(&self, fd: i32) -> Result<Owner> {
        self.table.id(fd).map(Owner::Description)
    }

    /// Returns a lock of another owner on the same file that conflicts with `request`.
    pub fn range_conflict(
        &mut self,
        fd: i32,
        owner: Owner,
        request: &RangeLock,
    ) -> Result<Option<(Owner, RangeLock)>> {
        let inode = self.lockable_inode(fd)?;
        Ok(self.table.locks.conflict(inode, owner, request))
    }

    pub fn lock_range(
        &mut self,
        fd: i32,
        owner: Owner,
        request: RangeLock,
        blocking: bool,
    ) -> Result {
        if request.kind != F_UNLCK {
            self.accessible(fd, if request.kind == F_WRLCK { O_RDONLY } else { O_WRONLY })?;
        }
        let (inode, thread) = (self.lockable_inode(fd)?, self.threads.current().id);
        let locks = &mut self.table.locks;
        locks.waiters.remove(&thread);
        if let Some((holder, _)) = locks.conflict(inode, owner, &request) {
            match owner {
                _ if !blocking => return errno(EAGAIN),
                Owner::Process(_) if locks.waits_for(holder, owner) => return errno(EDEADLK),
                Owner::Process(_) => drop(locks.waiters.insert(thread, (inode, owner, request))),
                Owner::Description(_) => {}
            }
            return self.wait_for_io();
        }
        locks.ranges.entry((inode, owner)).or_default().set(request);
        self.threads.notify();
        Ok(0)
    }

    /// Handles `flock`.
    pub fn lock(&mut self, fd: i32, operation: i32) -> Result {
        let (request, id, inode) =
            (operation & !LOCK_NB, self.usable(fd)?, self.lockable_inode(fd)?);
        let locks = &mut self.table.locks.whole;
        if locks.remove(&id).is_some() {
            self.threads.notify();
        }
        let conflicts = locks
            .values()
            .any(|(file, held)| *file == inode && [*held, request].contains(&LOCK_EX));
        match request {
            LOCK_SH | LOCK_EX if conflicts && operation & LOCK_NB != 0 => {
                return errno(EWOULDBLOCK);
            }
            LOCK_SH | LOCK_EX if conflicts => return self.wait_for_io(),
            LOCK_SH | LOCK_EX => drop(locks.insert(id, (inode, request))),
            LOCK_UN => {}
            _ => return errno(EINVAL),
        }
        Ok(0)
    }

    /// Releases the byte-range locks of `owner` on the file of a description.
    pub(super) fn unlock(&mut self, id: Id, owner: Owner) {
        if !self.table.locks.ranges.is_empty()
            && self.table.get(id).flags & O_PATH == 0
            && let inode = self.identity(id)
            && self.table.locks.ranges.remove(&(inode, owner)).is_some()
        {
            self.threads.notify();
        }
    }
}
