//! Makes attempts on several threads, with the same result as on one.
//!
//! Most attempts miss. So while this thread makes one, others make those that would follow a miss.
//! Attempts are charged in order, and those after a success are cancelled and never counted.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Weak};
use std::thread::{Builder, JoinHandle};

use splitbrain_invariants::interrupt::{Interrupt, abandon};

use crate::shrink::{Shrinkable, Shrinker};
use crate::util::parallel::STACK_BYTES;

/// Returns its cost in steps, and what it has found.
pub(super) type Attempt<T> = Box<dyn FnOnce() -> (u64, Option<T>) + Send>;

type Task = Box<dyn FnOnce() + Send>;

/// Threads that last as long as the shrinker, because each keeps its own processes.
#[derive(Default)]
pub(in crate::shrink) struct Workers(Vec<(Sender<Task>, JoinHandle<()>)>);

impl Workers {
    /// Starts `attempt` on a worker, and returns an attempt that waits for its result. Dropping that
    /// cancels it. If no thread can be started, this returns `attempt` itself.
    fn start<T: Send + 'static>(&mut self, worker: usize, attempt: Attempt<T>) -> Attempt<T> {
        if worker == self.0.len() {
            let (sender, tasks) = channel::<Task>();
            let work = move || tasks.into_iter().for_each(|task| task());
            let thread = Builder::new().stack_size(STACK_BYTES).spawn(work);
            self.0.extend(thread.map(|thread| (sender, thread)));
        }
        let Some((tasks, _)) = self.0.get(worker) else { return attempt };
        let guard = Arc::new(());
        let interrupt = cancelled_without(Arc::downgrade(&guard));
        let (sender, result) = channel();
        let run = AssertUnwindSafe(move || interrupt.run(attempt));
        tasks.send(Box::new(move || drop(sender.send(catch_unwind(run))))).expect("a live worker");
        Box::new(move || {
            let _guard = guard;
            match result.recv().expect("a live worker") {
                Ok(Ok(result)) => result,
                Ok(Err(reason)) => abandon(reason),
                Err(panic) => resume_unwind(panic),
            }
        })
    }
}

/// Returns the interrupt of this thread, extended to fire when `guard` is dropped.
fn cancelled_without(guard: Weak<()>) -> Interrupt {
    let outer = Interrupt::current();
    Interrupt::when(move || match guard.strong_count() {
        0 => Some("the attempt is no longer needed".to_string()),
        _ => outer.reason(),
    })
}

impl Drop for Workers {
    fn drop(&mut self) {
        for (tasks, thread) in self.0.drain(..) {
            drop(tasks);
            // Tasks catch their panics.
            let _ = thread.join();
        }
    }
}

impl<F: Shrinkable> Shrinker<'_, F> {
    /// Makes the attempts that `next` returns, until one succeeds or the budget is spent. `cursor`
    /// is left as it was after `next` returned the last attempt that counts.
    pub(super) fn first_success<C: Clone, T: Send + 'static>(
        &mut self,
        cursor: &mut C,
        next: impl Fn(&mut C) -> Option<Attempt<T>>,
    ) -> Option<T> {
        let threads = self.observer.threads().max(1);
        let mut ahead = cursor.clone();
        let attempts = std::iter::from_fn(|| Some((next(&mut ahead)?, ahead.clone())));
        let mut attempts = attempts.fuse().enumerate().peekable();
        let mut pending = VecDeque::new();
        while (!pending.is_empty() || attempts.peek().is_some()) && !self.is_exhausted() {
            for (index, (attempt, after)) in attempts.by_ref().take(threads - pending.len()) {
                pending.push_back(match (index % threads).checked_sub(1) {
                    Some(worker) => (self.workers.start(worker, attempt), after),
                    None => (attempt, after),
                });
            }
            let (attempt, after) = pending.pop_front()?;
            let (steps, found) = attempt();
            self.count_attempt(steps);
            *cursor = after;
            if found.is_some() {
                return found;
            }
        }
        None
    }
}
