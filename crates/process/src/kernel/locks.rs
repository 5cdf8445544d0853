//! Byte-range locks, of the process (`F_SETLK`) and of open file descriptions (`F_OFD_SETLK`).

use std::collections::BTreeMap;
use std::ops::Range;

use libc::{EAGAIN, F_UNLCK, F_WRLCK, O_RDONLY, O_WRONLY};

use super::descriptors::{Id, Object};
use super::{Kernel, Result, errno};

/// The holder of a lock. Only the locks of different owners conflict.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Owner {
    Process,
    Description(Id),
}

/// The locks on each inode.
pub(super) type LockTable = BTreeMap<(u32, Owner), RangeLocks>;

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
        let inode = self.file(fd)?.inode;
        let mut others = self
            .table
            .locks
            .iter()
            .filter(|((file, holder), _)| *file == inode && *holder != owner);
        Ok(others
            .find_map(|((_, holder), locks)| Some((*holder, locks.conflict(request)?.clone()))))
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
        if self.range_conflict(fd, owner, &request)?.is_some() {
            return if blocking { self.wait_for_io() } else { errno(EAGAIN) };
        }
        let inode = self.file(fd)?.inode;
        self.table.locks.entry((inode, owner)).or_default().set(request);
        self.threads.notify();
        Ok(0)
    }

    /// Releases the locks of `owner` on the file of a description.
    pub(super) fn unlock_ranges(&mut self, id: Id, owner: Owner) {
        if let Object::File(file) = &self.table.get(id).object
            && let inode = file.inode
            && self.table.locks.remove(&(inode, owner)).is_some()
        {
            self.threads.notify();
        }
    }
}
