//! Runs the function of a `spawn_blocking` on a thread that takes turns with its node.
//!
//! The node waits until the function returns or parks in one of tokio's `blocking_*` calls. A
//! parked function continues only when the node polls its task. So only one of the two threads runs
//! at a time, and the result does not depend on their speed.

use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex, OnceLock};
use std::task::{Poll, Waker};
use std::time::Duration;

use crate::parker::Parker;
use crate::shared::{NodeGuard, Shared};
use crate::tasks::{SourceLocation, locked, store_waker};
use crate::{isolate, locations, watchdog};

/// A function's output or panic, and the file and line of that panic.
type ThreadResult<T> = (std::thread::Result<T>, Option<(String, u32)>);

/// Connects the thread of a blocking function with its task.
#[derive(Default)]
pub(crate) struct Gate {
    parker: OnceLock<Parker>,
    task: Mutex<Option<Waker>>,
}

impl Gate {
    fn is_woken(&self) -> bool {
        self.parker.get().is_some_and(Parker::is_woken)
    }

    /// Wakes the task if its parked function has been woken.
    pub(crate) fn forward_wake_up(&self) {
        if self.is_woken() {
            locked(&self.task).take().into_iter().for_each(Waker::wake);
        }
    }

    /// Lets the parked function continue.
    pub(crate) fn open(&self) {
        self.parker.get().into_iter().for_each(Parker::release);
    }
}

/// A blocking function that has started.
pub(crate) struct Blocking<T> {
    node: Arc<Shared>,
    gate: Arc<Gate>,
    finished: Receiver<ThreadResult<T>>,
}

impl<T: Send + 'static> Blocking<T> {
    /// Starts the function. The caller must [`wait`](Blocking::wait) next.
    pub(crate) fn start(node: &Arc<Shared>, function: impl FnOnce() -> T + Send + 'static) -> Self {
        let gate = Arc::<Gate>::default();
        let (result_tx, finished) = channel();
        let thread_node = node.clone();
        let thread_gate = gate.clone();
        let run = move || {
            isolate::silence_panics();
            let _node = NodeGuard::enter(&thread_node);
            if let Some(parker) = Parker::current() {
                thread_gate.parker.get_or_init(|| parker);
            }
            let result = catch_unwind(AssertUnwindSafe(function));
            // The node may have been dropped.
            drop(result_tx.send((result, isolate::panicked_at())));
        };
        if let Err(error) = std::thread::Builder::new().spawn(run) {
            panic!("the check cannot start another thread for `spawn_blocking`: {error}");
        }
        Blocking { node: node.clone(), gate, finished }
    }

    /// Blocks until the function returns its output, or until it parks.
    ///
    /// # Panics
    /// When the function panics, or does neither within the watchdog's limit.
    pub(crate) fn wait(&self) -> Option<T> {
        // This thread is not stuck, so the check can fail without ending the program.
        watchdog::idle();
        let limit = watchdog::seconds();
        let mut interval = Duration::from_micros(20);
        let mut waited = Duration::ZERO;
        loop {
            if let Ok((result, panicked_at)) = self.finished.recv_timeout(interval) {
                isolate::set_panicked_at(panicked_at);
                return Some(result.unwrap_or_else(|panic| resume_unwind(panic)));
            }
            if self.gate.parker.get().is_some_and(Parker::hold) {
                self.node.inner().parked.push(self.gate.clone());
                return None;
            }
            waited += interval;
            interval = (interval * 2).min(Duration::from_millis(2));
            if limit > 0 && waited.as_secs() >= limit.into() {
                resume_unwind(Box::new(format!(
                    "its blocking function has not returned for {limit} s. In a check it can wait \
                     for a task only in tokio's `blocking_*` functions. Set {} to change the limit",
                    watchdog::LIMIT_ENV_VAR
                )));
            }
        }
    }

    /// Waits until the parked function, which was spawned at `location`, has been woken.
    pub(crate) fn woken(
        &self,
        location: SourceLocation,
    ) -> impl Future<Output = ()> + Send + use<T> {
        let gate = self.gate.clone();
        poll_fn(move |context| {
            if gate.is_woken() {
                return Poll::Ready(());
            }
            store_waker(&mut locked(&gate.task), context.waker());
            locations::record_origin(location);
            Poll::Pending
        })
    }

    /// Continues the parked function. The caller must [`wait`](Blocking::wait) next.
    pub(crate) fn resume(&self) {
        self.node.inner().parked.retain(|gate| !Arc::ptr_eq(gate, &self.gate));
        self.gate.open();
    }
}
