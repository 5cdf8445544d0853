//! The threads that wait for futexes.

use super::{Thread, Threads, Wait};
use crate::kernel::{Kernel, Result, errno};

/// The bit set that matches every other.
pub(crate) const ANY: u32 = u32::MAX;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Futex {
    Private {
        process: usize,
        address: usize,
    },
    /// A word of shared memory, which each process may have at another address.
    Shared {
        memory: usize,
        offset: usize,
    },
}

impl Threads {
    /// Returns the waiters of a futex, oldest first, each with the index of that futex in its call.
    fn waiters(&mut self, futex: Futex, bits: u32) -> Vec<(&mut Thread, usize)> {
        let waiting = self.all.iter_mut().filter(|thread| thread.wait == Some(Wait::Futex));
        let mut waiters = Vec::from_iter(waiting.filter_map(|thread| {
            let index = thread
                .futexes
                .iter()
                .position(|(other, mask)| *other == futex && mask & bits != 0)?;
            Some((thread, index))
        }));
        waiters.sort_by_key(|(thread, _)| thread.ticket);
        waiters
    }

    /// Moves up to `max` waiters to another futex, and returns their number.
    pub fn requeue(&mut self, from: Futex, to: Futex, max: usize) -> usize {
        let mut waiters = self.waiters(from, ANY);
        waiters.truncate(max);
        waiters.iter_mut().for_each(|(thread, index)| thread.futexes[*index].0 = to);
        waiters.len()
    }

    /// Takes the robust list of the current thread, and perhaps of its siblings, with their ids.
    pub fn take_robust_lists(&mut self, includes_siblings: bool) -> Vec<(usize, usize)> {
        let Thread { id, process, .. } = *self.current();
        let threads = self
            .all
            .iter_mut()
            .filter(|thread| thread.id == id || includes_siblings && thread.process == process);
        // A sibling that is about to end must not take a wake-up from another process.
        threads
            .map(|thread| {
                thread.futexes.clear();
                (thread.id, std::mem::take(&mut thread.robust_list))
            })
            .collect()
    }
}

impl Kernel {
    /// Wakes up to `max` waiters, and returns their ids. Seed 0 takes those that have waited
    /// longest, as Linux usually does. Other seeds take any, as its manual allows.
    pub fn wake_futex(&mut self, futex: Futex, bits: u32, max: usize) -> Vec<usize> {
        let mut waiters = self.threads.waiters(futex, bits);
        if self.seed != 0 && waiters.len() > max {
            let first = self.decisions.below(waiters.len());
            waiters.rotate_left(first);
        }
        let woken = waiters.into_iter().take(max).map(|(thread, index)| {
            thread.wait = None;
            thread.call.woken_by = Some(index);
            thread.id
        });
        woken.collect()
    }

    /// Waits until one of the thread's `futexes` is woken, and returns its index.
    pub fn wait_futex(&mut self, timeout: Option<u64>) -> Result {
        let call = self.threads.current().call;
        if call.woken_by.is_some() || call.is_interrupted && self.next_signal().is_none() {
            return Ok(call.woken_by.unwrap_or(0));
        }
        // Ruby waits again until the clock is past its deadline, and not only at it.
        let timeout = timeout.map(|micros| micros.max(self.has_guest().into()));
        self.wait(Wait::Futex, timeout)?;
        errno(libc::ETIMEDOUT)
    }
}
