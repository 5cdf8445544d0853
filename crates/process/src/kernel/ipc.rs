//! System V shared memory, semaphores and message queues. As in a container, they end with the
//! node's first process.

mod queues;
mod segments;
mod semaphores;

use std::collections::BTreeMap;

use libc::*;

use super::{Kernel, Result, Stop, errno};

pub(crate) use queues::{MAX_MESSAGE, QUEUE_CAPACITY};
pub(crate) use semaphores::{MAX_OPERATIONS, Progress};

/// The most objects of one kind.
const MAX_OBJECTS: usize = 4096;
pub(crate) const MODE_BITS: u32 = 0o777;

#[derive(Default)]
pub(crate) struct Ipc {
    segments: Objects<segments::Segment>,
    pub semaphores: Objects<semaphores::Set>,
    pub queues: Objects<queues::Queue>,
    /// The number of `semop` calls that have had to wait.
    waits: u64,
}

/// What all kinds of objects have. Times are in seconds of the wall clock.
pub(crate) struct Header {
    pub key: i32,
    pub mode: u32,
    /// The user and the group, if `IPC_SET` has set them. The creator keeps the owner's rights.
    pub owner: Option<(u32, u32)>,
    pub changed: i64,
}

/// Which process has last done something, and when.
#[derive(Clone, Copy, Default)]
pub(crate) struct Stamp {
    pub process: i32,
    pub time: i64,
}

/// The objects of one kind, by id.
pub(crate) struct Objects<T> {
    all: BTreeMap<i32, (Header, T)>,
    next_id: i32,
}

impl<T> Default for Objects<T> {
    fn default() -> Objects<T> {
        Objects { all: BTreeMap::new(), next_id: 0 }
    }
}

impl<T> Objects<T> {
    /// Returns an object, if its mode has the `needed` bits.
    pub fn get(&mut self, id: i32, needed: u32) -> Result<&mut (Header, T)> {
        let object = self.all.get_mut(&id).ok_or(Stop::Errno(EINVAL))?;
        if needed & !object.0.mode == 0 { Ok(object) } else { errno(EACCES) }
    }

    /// Does the same for a call that may have waited for the object.
    fn get_again(&mut self, id: i32, needed: u32, has_waited: bool) -> Result<&mut T> {
        if has_waited && !self.all.contains_key(&id) {
            errno(EIDRM)
        } else {
            Ok(&mut self.get(id, needed)?.1)
        }
    }

    /// Returns the id of the object with `key`, which must be `large_enough`, or of a new one.
    fn open(
        &mut self,
        (key, flags): (i32, i32),
        now: Stamp,
        large_enough: impl Fn(&T) -> bool,
        create: impl FnOnce() -> Result<T>,
    ) -> Result {
        let mode = flags as u32 & MODE_BITS;
        match self.all.iter().find(|(_, (header, _))| key != IPC_PRIVATE && header.key == key) {
            Some(_) if !flags & (IPC_CREAT | IPC_EXCL) == 0 => errno(EEXIST),
            Some((_, (_, object))) if !large_enough(object) => errno(EINVAL),
            Some((&id, _)) => {
                self.get(id, (mode | mode << 3 | mode << 6) & S_IRWXU).and(Ok(id as usize))
            }
            None if key != IPC_PRIVATE && flags & IPC_CREAT == 0 => errno(ENOENT),
            None if self.all.len() == MAX_OBJECTS => errno(ENOSPC),
            None => {
                self.all.insert(
                    self.next_id,
                    (Header { key, mode, owner: None, changed: now.time }, create()?),
                );
                self.next_id += 1;
                Ok(self.next_id as usize - 1)
            }
        }
    }
}

impl Kernel {
    fn stamp(&mut self) -> Stamp {
        Stamp { process: self.threads.current().process as i32, time: self.timestamp().seconds }
    }
}
