//! Bounds the number of live machines, each of which has a thread. A search stores far more states.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use splitbrain::invariants::interrupt::abandon;

use crate::sys::LentThread;

/// The most machines that wait for their next call, in the whole process.
const MAX_IDLE: usize = 256;

/// The slots that may have a machine, the oldest first.
static SLOTS: Mutex<VecDeque<Weak<dyn Evict>>> = Mutex::new(VecDeque::new());

/// Where a machine waits between calls, until it is evicted.
pub(super) struct Slot<M> {
    thread: Mutex<Option<LentThread<M>>>,
    /// Whether it was used since the pool last looked. That spares the machines of a long run.
    is_recent: AtomicBool,
}

trait Evict: Send + Sync {
    /// Drops the machine and returns `true`, unless it is in use.
    fn evict(&self) -> bool;
}

impl<M> Evict for Slot<M> {
    fn evict(&self) -> bool {
        if self.is_recent.swap(false, Relaxed) {
            return false;
        }
        let thread = lock(&self.thread).take();
        thread.is_some()
    }
}

impl<M: 'static> Slot<M> {
    pub fn new() -> Arc<Slot<M>> {
        Arc::new(Slot { thread: Mutex::new(None), is_recent: AtomicBool::new(true) })
    }

    /// Takes the machine for a call.
    pub fn take(&self) -> Option<LentThread<M>> {
        self.is_recent.store(true, Relaxed);
        lock(&self.thread).take()
    }

    pub fn put(&self, thread: LentThread<M>) {
        *lock(&self.thread) = Some(thread);
    }

    /// Records that the machine which was taken is not put back.
    pub fn forget(&self) {
        lock(&SLOTS).retain(|slot| !std::ptr::addr_eq(slot.as_ptr(), self));
    }

    /// Returns a new thread for this slot. Without one, the check is inconclusive.
    pub fn spawn(self: &Arc<Self>) -> LentThread<M> {
        evict_down_to(MAX_IDLE - 1);
        lock(&SLOTS).push_back(Arc::<Self>::downgrade(self));
        LentThread::spawn()
            .unwrap_or_else(|error| abandon(format!("a sealed machine cannot start: {error}")))
    }
}

fn evict_down_to(max: usize) {
    // Two rounds evict every machine that no thread is using.
    for _ in 0..2 * MAX_IDLE {
        let mut slots = lock(&SLOTS);
        if slots.len() <= max {
            return;
        }
        let oldest = slots.pop_front().expect("there are too many");
        // Dropping a machine runs user code.
        drop(slots);
        if oldest.upgrade().is_some_and(|slot| !slot.evict()) {
            lock(&SLOTS).push_back(oldest);
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
