//! Spreads rounds over threads, for campaigns and for checks.
//!
//! A *round* is a timed run with the paced runs and tail runs that follow it. Threads claim rounds by
//! number, and the caller receives them in that order, so no result depends on the threads.

use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;

use splitbrain_invariants::interrupt::Interrupt;

use crate::util::parallel::STACK_BYTES;

/// A round that has ended.
pub(crate) struct Ended<T> {
    pub(crate) round: T,
    /// Whether the later rounds do not count.
    pub(crate) is_last: bool,
    /// How much of the pool's quota it has used.
    pub(crate) work: u64,
}

/// A range of rounds, and the results of those that have ended.
pub(crate) struct Pool<T> {
    first: u64,
    /// The first round that cannot count. It only decreases.
    end: Arc<AtomicU64>,
    state: Mutex<State<T>>,
    has_result: Condvar,
}

struct State<T> {
    next: u64,
    /// The work after which no further round begins.
    quota: u64,
    /// A panic is resumed only when its round is received.
    results: BTreeMap<u64, thread::Result<Ended<T>>>,
}

/// Returns the builder of a thread that executes rounds. A pool also works if the system refuses it.
pub(crate) fn worker() -> thread::Builder {
    thread::Builder::new().stack_size(STACK_BYTES)
}

impl<T> Pool<T> {
    pub(crate) fn new(rounds: Range<u64>, quota: u64) -> Pool<T> {
        Pool {
            first: rounds.start,
            end: Arc::new(AtomicU64::new(rounds.end)),
            state: Mutex::new(State { next: rounds.start, quota, results: BTreeMap::new() }),
            has_result: Condvar::new(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().expect("no round runs under the lock")
    }

    pub(super) fn has_begun(&self) -> bool {
        self.state().next > self.first
    }

    fn claim(&self) -> Option<u64> {
        let mut state = self.state();
        let index = state.next;
        if index >= self.end.load(Relaxed) {
            return None;
        }
        state.next += 1;
        Some(index)
    }

    /// Executes the next round on this thread. Returns `false` if no other round can count.
    pub(crate) fn execute_next(&self, execute: impl FnOnce(u64) -> Ended<T>) -> bool {
        let Some(index) = self.claim() else { return false };
        let result = catch_unwind(AssertUnwindSafe(|| execute(index)));

        let mut state = self.state();
        state.quota = state.quota.saturating_sub(result.as_ref().map_or(0, |ended| ended.work));
        if result.as_ref().map_or(true, |ended| ended.is_last) {
            self.end.fetch_min(index + 1, Relaxed);
        } else if state.quota == 0 {
            self.end.fetch_min(state.next, Relaxed);
        }
        state.results.insert(index, result);
        self.has_result.notify_one();
        true
    }

    /// Extends `limits` to fire once the round `index` cannot count.
    pub(crate) fn interrupt(&self, index: u64, limits: &Interrupt) -> Interrupt {
        let (end, limits) = (Arc::clone(&self.end), limits.clone());
        Interrupt::when(move || {
            if index >= end.load(Relaxed) {
                return Some("an earlier run has ended the campaign".to_string());
            }
            limits.reason()
        })
    }

    /// Returns a round that counts. Until it has ended, this thread executes rounds too.
    pub(crate) fn receive(&self, index: u64, execute: impl Fn(u64) -> Ended<T>) -> Ended<T> {
        let is_missing = |state: &mut State<T>| !state.results.contains_key(&index);
        loop {
            let must_wait = is_missing(&mut self.state());
            if !must_wait || !self.execute_next(&execute) {
                break;
            }
        }

        let state = self.has_result.wait_while(self.state(), is_missing);
        let result = state.expect("no round runs under the lock").results.remove(&index);
        result.expect("it has ended").unwrap_or_else(|panic| resume_unwind(panic))
    }

    /// Returns all rounds that have ended, in order.
    pub(super) fn into_rounds(self) -> Vec<T> {
        let results = std::mem::take(&mut self.state().results).into_values();
        results.map(|result| result.unwrap_or_else(|panic| resume_unwind(panic)).round).collect()
    }

    /// Begins no further round, and fires the interrupts of those in progress.
    pub(crate) fn close(&self) {
        self.end.store(0, Relaxed);
    }
}
