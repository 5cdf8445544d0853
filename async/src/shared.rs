//! What the tasks of one node share, and how they find it.

use std::cell::RefCell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Wake, Waker};
use std::time::Duration;

use crate::blocking::Gate;
use crate::deviations::Deviation;
use crate::real_locks;
use crate::schedule::{Bounds, Schedule, mix};
use crate::sleeps::{Sleeps, StepTime};
use crate::tasks::{Origin, TaskFuture, locked};

/// A trace shows the time of a step if the clock has advanced by this much.
const LONG_GAP: Duration = Duration::from_secs(30);

thread_local! {
    /// The node whose tasks run on this thread.
    static CURRENT: RefCell<Option<Arc<Shared>>> = const { RefCell::new(None) };
}

/// Returns the node of the current task, or `None` outside a check.
pub(crate) fn current_node() -> Option<Arc<Shared>> {
    CURRENT.try_with(|node| node.borrow().clone()).ok().flatten()
}

/// Makes a node the one that [`current_node`] returns, until this is dropped.
pub(crate) struct NodeGuard(Option<Arc<Shared>>);

impl NodeGuard {
    pub(crate) fn enter(shared: &Arc<Shared>) -> NodeGuard {
        NodeGuard(CURRENT.replace(Some(shared.clone())))
    }
}

impl Drop for NodeGuard {
    fn drop(&mut self) {
        CURRENT.set(self.0.take());
    }
}

/// The state of a node that its tasks use.
pub(crate) struct Shared {
    pub(crate) woken: Arc<WakeQueue>,
    inner: Mutex<Inner>,
}

/// The tasks that were woken and are not queued yet.
#[derive(Default)]
pub(crate) struct WakeQueue {
    pub(crate) tasks: Mutex<Vec<usize>>,
    /// Whether something outside the node woke one.
    pub(crate) from_outside: AtomicBool,
}

#[derive(Default)]
pub(crate) struct Inner {
    pub(crate) schedule: Schedule,
    pub(crate) sleeps: Sleeps,
    /// The last step that read the clock. No time passes within a step.
    clock_read_step: u64,
    /// How many random numbers the node has taken, so that none comes twice.
    pub(crate) random_count: u64,
    pub(crate) spawned: Vec<(TaskFuture, Origin)>,
    /// How many tasks wait for a message, and for an input.
    pub(crate) waiters: [usize; 2],
    /// Whether a task has ever asked for a message, and for an input.
    pub(crate) has_waited: [bool; 2],
    /// Whether a task has asked for a message, and for an input, and given up within the same step.
    pub(crate) has_peeked: [bool; 2],
    /// Whether a task has created a `watch` channel.
    pub(crate) needs_seed: bool,
    /// Whether the current poll has called `yield_now`.
    pub(crate) has_yielded: bool,
    /// Whether intervals never catch up, because [`idle`](crate::idle) has moved the clock.
    pub(crate) skips_missed_ticks: bool,
    /// The wakers of the sleeps of length zero that end in the next step.
    pub(crate) next_tick: Vec<Waker>,
    /// The blocking functions that wait in one of tokio's `blocking_*` calls.
    pub(crate) parked: Vec<Arc<Gate>>,
}

impl Shared {
    pub(crate) fn new(bounds: Bounds, random_count: u64) -> Shared {
        let inner = Inner { schedule: Schedule::new(bounds), random_count, ..Inner::default() };
        Shared { woken: Arc::default(), inner: Mutex::new(inner) }
    }

    pub(crate) fn inner(&self) -> MutexGuard<'_, Inner> {
        locked(&self.inner)
    }

    pub(crate) fn spawn(&self, future: TaskFuture, origin: Origin) {
        self.inner().spawned.push((future, origin));
    }

    /// Reads the clock. A simulation knows the exact time, and its trace records it.
    pub(crate) fn time(&self) -> StepTime {
        let Inner { schedule, sleeps, clock_read_step, .. } = &mut *self.inner();
        let known = sleeps.now();
        if std::mem::replace(clock_read_step, known.step) != known.step {
            let elapsed = schedule.time_after(known.clock, schedule.sim_time());
            sleeps.advance(elapsed);
            if elapsed >= LONG_GAP {
                schedule.record(Deviation::LateTime(sleeps.now().clock));
            }
            // Old traces record times relative to deadlines without this correction.
            if !schedule.is_v1() {
                sleeps.advance_started(elapsed);
            }
        }
        sleeps.now()
    }

    /// Returns the next random number of the node. A search gets one sequence without repeats.
    pub(crate) fn random(&self) -> u64 {
        let inner = &mut *self.inner();
        inner.random_count += 1;
        mix(u64::from(inner.schedule.sample(u32::MAX)) << 32 ^ inner.random_count)
    }
}

/// The waker of a task.
pub(crate) struct TaskWaker {
    pub(crate) task: usize,
    pub(crate) woken: Arc<WakeQueue>,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        real_locks::on_wake();
        let is_same_node = CURRENT.try_with(|node| {
            node.borrow().as_ref().is_some_and(|node| Arc::ptr_eq(&node.woken, &self.woken))
        });
        if !is_same_node.unwrap_or(false) {
            self.woken.from_outside.store(true, Ordering::Relaxed);
        }
        locked(&self.woken.tasks).push(self.task);
    }
}
