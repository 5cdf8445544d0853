//! System V semaphores. As on Linux, a change completes the waiting calls that it enables, so that
//! none misses a value that lasts only briefly.

use std::collections::BTreeMap;

use libc::*;

use super::Stamp;
use crate::kernel::threads::{Threads, Wait};
use crate::kernel::{Kernel, Result, Stop, errno};

/// The defaults of `kernel.sem`.
const MAX_SET_SIZE: usize = 32000;
pub(crate) const MAX_OPERATIONS: usize = 500;
const MAX_VALUE: i32 = i16::MAX as i32;

#[derive(Clone, Default)]
pub(crate) struct Semaphore {
    pub value: i32,
    pub last_user: i32,
    /// What the end of each process adds to the value.
    adjustments: BTreeMap<i32, i32>,
}

struct Waiter {
    thread: usize,
    /// Identifies the thread's call, which a signal or a timeout may have ended.
    number: u64,
    operations: Vec<sembuf>,
    blocked_by: sembuf,
}

/// The progress of a `semop` that has had to wait.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Progress {
    Waiting(u64),
    Done,
    Failed(i32),
}

pub(crate) struct Set {
    pub semaphores: Vec<Semaphore>,
    /// The time of the last operation.
    pub operated: i64,
    waiters: Vec<Waiter>,
}

impl Set {
    /// Applies all operations or none. Returns the one that has to wait, if any.
    fn apply(
        &mut self,
        operations: &[sembuf],
        now: Stamp,
    ) -> std::result::Result<Option<sembuf>, i32> {
        let mut changed = BTreeMap::new();
        for operation in operations {
            let (index, amount) = (usize::from(operation.sem_num), i32::from(operation.sem_op));
            let has = |flag| i32::from(operation.sem_flg) & flag != 0;
            let semaphore = changed.entry(index).or_insert_with(|| self.semaphores[index].clone());
            semaphore.value += amount;
            semaphore.last_user = now.process;
            if semaphore.value < 0 || amount == 0 && semaphore.value != 0 {
                return if has(IPC_NOWAIT) { Err(EAGAIN) } else { Ok(Some(*operation)) };
            }
            if has(SEM_UNDO) {
                let adjustment = semaphore.adjustments.entry(now.process).or_default();
                *adjustment = i16::try_from(*adjustment - amount).or(Err(ERANGE))?.into();
            }
            if semaphore.value > MAX_VALUE {
                return Err(ERANGE);
            }
        }
        changed.into_iter().for_each(|(index, semaphore)| self.semaphores[index] = semaphore);
        self.operated = now.time;
        Ok(None)
    }

    /// Completes the calls that need wait no longer, and forgets those that have ended.
    fn serve_waiters(&mut self, threads: &mut Threads, time: i64) {
        let mut waiters = std::mem::take(&mut self.waiters);
        waiters
            .sort_by_key(|waiter| waiter.operations.iter().any(|operation| operation.sem_op != 0));
        while let Some(index) = waiters.iter_mut().position(|waiter| {
            let waiting = Some(Progress::Waiting(waiter.number));
            let Some(thread) =
                threads.find(waiter.thread).filter(|thread| thread.call.semop == waiting)
            else {
                return true;
            };
            match self.apply(&waiter.operations, Stamp { process: thread.process as i32, time }) {
                Ok(Some(operation)) => waiter.blocked_by = operation,
                Ok(None) => thread.call.semop = Some(Progress::Done),
                Err(error) => thread.call.semop = Some(Progress::Failed(error)),
            }
            thread.call.semop != waiting
        }) {
            waiters.remove(index);
            threads.notify();
        }
        self.waiters = waiters;
    }
}

impl Kernel {
    pub fn open_semaphores(&mut self, key: i32, count: i32, flags: i32) -> Result {
        let (count, now) = (count as usize, self.stamp());
        if count > MAX_SET_SIZE {
            return errno(EINVAL);
        }
        let create = || match count {
            0 => errno(EINVAL),
            _ => Ok(Set {
                semaphores: vec![Semaphore::default(); count],
                operated: 0,
                waiters: Vec::new(),
            }),
        };
        self.ipc.semaphores.open((key, flags), now, |set| count <= set.semaphores.len(), create)
    }

    pub fn remove_semaphores(&mut self, id: i32) -> Result<()> {
        self.threads.notify();
        self.ipc.semaphores.all.remove(&id).map_or(errno(EINVAL), |_| Ok(()))
    }

    pub fn operate_semaphores(
        &mut self,
        id: i32,
        operations: Vec<sembuf>,
        timeout: Option<u64>,
    ) -> Result<()> {
        let now = self.stamp();
        match self.threads.current().call.semop {
            Some(Progress::Done) => return Ok(()),
            Some(Progress::Failed(error)) => return errno(error),
            Some(Progress::Waiting(_)) => _ = self.ipc.semaphores.get_again(id, 0, true)?,
            None => {
                let alters = operations.iter().any(|operation| operation.sem_op != 0);
                let (_, set) =
                    self.ipc.semaphores.get(id, if alters { S_IWUSR } else { S_IRUSR })?;
                if operations
                    .iter()
                    .any(|operation| usize::from(operation.sem_num) >= set.semaphores.len())
                {
                    return errno(EFBIG);
                }
                let blocked_by = set.apply(&operations, now).map_err(Stop::Errno)?;
                set.serve_waiters(&mut self.threads, now.time);
                let Some(blocked_by) = blocked_by else { return Ok(()) };
                self.ipc.waits += 1;
                let (thread, number) = (self.threads.current(), self.ipc.waits);
                thread.call.semop = Some(Progress::Waiting(number));
                set.waiters.push(Waiter { thread: thread.id, number, operations, blocked_by });
            }
        }
        self.wait(Wait::Io, timeout).and(errno(EAGAIN))
    }

    /// Sets the semaphores from the index `first` on, which must exist.
    pub fn set_semaphores(&mut self, id: i32, first: usize, values: &[i32]) -> Result<()> {
        let now = self.stamp();
        let (header, set) = self.ipc.semaphores.get(id, S_IWUSR)?;
        if values.iter().any(|value| !(0..=MAX_VALUE).contains(value)) {
            return errno(ERANGE);
        }
        for (semaphore, &value) in set.semaphores[first..].iter_mut().zip(values) {
            *semaphore = Semaphore { value, last_user: now.process, adjustments: BTreeMap::new() };
        }
        header.changed = now.time;
        set.serve_waiters(&mut self.threads, now.time);
        Ok(())
    }

    /// Counts the calls that wait for a semaphore to become zero, or to increase.
    pub fn semaphore_waiters(&mut self, id: i32, index: usize, for_zero: bool) -> Result {
        let now = self.stamp();
        let (_, set) = self.ipc.semaphores.get(id, S_IRUSR)?;
        set.serve_waiters(&mut self.threads, now.time);
        let blocked = set.waiters.iter().map(|waiter| waiter.blocked_by);
        Ok(blocked
            .filter(|operation| {
                usize::from(operation.sem_num) == index && (operation.sem_op == 0) == for_zero
            })
            .count())
    }

    /// Reverts the operations with `SEM_UNDO` of the current process, which is ending.
    pub fn undo_semaphores(&mut self) {
        let now = self.stamp();
        for (_, set) in self.ipc.semaphores.all.values_mut() {
            for semaphore in &mut set.semaphores {
                if let Some(amount) =
                    semaphore.adjustments.remove(&now.process).filter(|amount| *amount != 0)
                {
                    semaphore.value = (semaphore.value + amount).clamp(0, MAX_VALUE);
                    semaphore.last_user = now.process;
                }
            }
            set.serve_waiters(&mut self.threads, now.time);
        }
    }
}
