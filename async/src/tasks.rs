//! The executor of one node. A step polls its tasks until all of them wait, or until it pauses so
//! that another event can come first.

use std::any::Any;
use std::future::Future;
use std::panic::{AssertUnwindSafe, Location, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Waker};
use std::time::Duration;

use tokio::task::coop::has_budget_remaining;

use crate::deviations::Deviation;
use crate::isolate::{panicked_at, resume};
use crate::locations::{self, short_location};
use crate::schedule::{Bounds, Retry, Script};
use crate::shared::{NodeGuard, Shared, TaskWaker};
use crate::sleeps::{RESUME, TICK, Timer, span, up_to};
use crate::{budget, real_locks, runtime, watchdog};

/// The future of a task.
pub(crate) type TaskFuture = Pin<Box<dyn Future<Output = ()> + Send>>;
/// A line of the source.
pub(crate) type SourceLocation = &'static Location<'static>;

/// Where a task was spawned, and the type of its future.
#[derive(Clone, Copy)]
pub(crate) struct Origin {
    pub(crate) location: SourceLocation,
    pub(crate) type_name: &'static str,
}

/// After this many polls in one step, a simulation lets time pass.
const POLLS_PER_SLICE: u32 = 1_000;
/// After this many, a search continues the tasks only at the next event.
pub(crate) const MAX_SPIN_POLLS: u32 = 10_000;
/// The longest pause of a node whose tasks spin.
pub(crate) const MAX_PAUSE: Duration = Duration::from_millis(128);
/// A poll that spends tokio's whole budget counts as this many for those two limits.
const FULL_POLL_WEIGHT: u32 = 64;
/// After this many polls in a node that no event can reach, the tasks are reported as endless.
const LIVELOCK_POLLS: u32 = 100_000;

/// Locks a mutex even if it is poisoned. A panic ends the whole run anyway.
pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Stores a waker, without cloning it if it is stored already.
pub(crate) fn store_waker(slot: &mut Option<Waker>, waker: &Waker) {
    match slot {
        Some(slot) => slot.clone_from(waker),
        None => *slot = Some(waker.clone()),
    }
}

/// What starts a step.
pub(crate) enum Cause<'a> {
    /// The start of the node, or a message or an input that the function delivers.
    Event(&'a mut dyn FnMut()),
    /// The timer with this id.
    Timer(u16),
}

/// For how long a node with runnable tasks waits. Any event ends the pause early.
#[derive(Clone, Copy)]
enum Pause {
    /// At most one tick of tokio's timer.
    Brief,
    /// The same, because it was preempted.
    Preempted,
    /// At most one tick from the step with this number. Messages and inputs queue up, and only a
    /// timer ends the pause early.
    Burst(u64),
    /// This long, because its tasks spin.
    Spinning(Duration),
    /// Until the next event. The node has work left, so it keeps a timer, which has no effect.
    UntilEvent,
}

/// A task that has not ended.
struct Task {
    future: TaskFuture,
    origin: Origin,
    task_waker: Arc<TaskWaker>,
    waker: Waker,
    is_queued: bool,
}

impl Task {
    /// Returns whether it waits for something that can wake it, unlike `std::future::pending`.
    fn is_waiting(&mut self, id: usize, shared: &Shared) -> bool {
        // The task and its waker hold one count each, and so does its abort handle, which `run`
        // lacks. Other counts belong to what it waits for.
        let own_refs = if id == 0 { 2 } else { 3 };
        if Arc::strong_count(&self.task_waker) <= own_refs {
            return false;
        }
        // Or to what it no longer waits for, which will not ask for a new waker.
        self.task_waker = Arc::new(TaskWaker { task: id, woken: self.task_waker.woken.clone() });
        self.waker = Waker::from(self.task_waker.clone());
        let _ = self.future.as_mut().poll(&mut Context::from_waker(&self.waker));
        let endless_sleeps = shared.inner().sleeps.take_wakers();
        drop(endless_sleeps);
        Arc::strong_count(&self.task_waker) > own_refs
    }
}

/// The tasks of a node.
///
/// Any runnable task may run next. By default they run as `round`, `next`, `deferred`, each in the
/// order of their numbers, because some of tokio's channels wake tasks in a random order.
pub(crate) struct Executor {
    pub(crate) shared: Arc<Shared>,
    /// By number. The first is `run`, and a new task takes the lowest free number.
    tasks: Vec<Option<Task>>,
    round: Vec<usize>,
    /// The tasks that were woken during this round.
    next: Vec<usize>,
    /// The tasks that have yielded, or that a pause interrupted.
    deferred: Vec<usize>,
    pause: Option<Pause>,
    /// How often the node has resumed since the last event.
    resumed: u32,
    is_v1: bool,
    /// Whether a step runs inside the context of a runtime. See [`runtime`].
    pub(crate) enters_runtime: bool,
    /// Whether that runtime has a [seed](crate::seeding). Without one, a search notices the real `select!`.
    pub(crate) is_seeded: bool,
    /// Whether a task has been preempted inside one of [tokio's own locks](real_locks).
    pub(crate) has_met_real_lock: bool,
}

impl Executor {
    /// Creates the tasks of a node that has not run yet.
    pub(crate) fn new(bounds: Bounds, random_count: u64, run: TaskFuture) -> Executor {
        let shared = Arc::new(Shared::new(bounds, random_count));
        shared.spawn(run, Origin { location: Location::caller(), type_name: "" });
        let (tasks, round, next, deferred) = Default::default();
        let is_v1 = bounds.is_v1;
        Executor {
            shared,
            tasks,
            round,
            next,
            deferred,
            pause: None,
            resumed: 0,
            is_v1,
            enters_runtime: true,
            is_seeded: false,
            has_met_real_lock: false,
        }
    }

    /// Takes a step whose first decisions are `script`, and returns all of its decisions.
    pub(crate) fn step(&mut self, cause: Cause<'_>, script: Script) -> Result<Script, Retry> {
        let _node = NodeGuard::enter(&self.shared);
        let _watchdog = watchdog::begin();
        let is_event = !matches!(cause, Cause::Timer(RESUME));
        let seed = {
            let inner = &mut *self.shared.inner();
            inner.schedule.begin(script, is_event);
            inner.sleeps.next_step(is_event);
            self.is_seeded.then(|| inner.schedule.seed(inner.sleeps.now().step))
        };
        let result = if self.enters_runtime {
            runtime::enter(seed, || self.advance(cause, is_event))
        } else {
            Ok(self.advance(cause, is_event))
        };
        let script = self.shared.inner().schedule.end();
        match result {
            Ok(advanced) => advanced.map(|()| script),
            Err(runtime::RuntimeUsed) => Err(Retry::OutsideRuntime(script)),
        }
    }

    fn advance(&mut self, cause: Cause<'_>, is_event: bool) -> Result<(), Retry> {
        assert!(
            !self.shared.woken.from_outside.load(Ordering::Relaxed),
            "a task was woken from outside of its node: by a thread, a real clock, or something \
             that nodes share, and none of these can happen again in the same way"
        );
        self.resumed = if is_event { 0 } else { self.resumed.saturating_add(1) };
        let next_tick = std::mem::take(&mut self.shared.inner().next_tick);
        if !next_tick.is_empty() {
            next_tick.into_iter().for_each(Waker::wake);
            self.queue(|_| true);
        }
        let mut pause = None;
        match cause {
            Cause::Event(deliver) => {
                deliver();
                pause = self.burst();
            }
            Cause::Timer(RESUME) => self.start_deferred(),
            Cause::Timer(id) => {
                let (waker, is_tied) = self.shared.inner().sleeps.end(id);
                waker.into_iter().for_each(Waker::wake);
                // tokio fires all timers of a tick before it polls a task.
                if is_tied && self.shared.inner().schedule.delay(1) > 0 {
                    self.queue(|_| true);
                    pause = Some(Pause::Brief);
                }
            }
        }
        if pause.is_none() {
            pause = self.run(is_event)?;
        }
        self.deferred.extend(self.round.drain(..).chain(self.next.drain(..)));
        let inner = &mut *self.shared.inner();
        self.pause = match pause {
            None | Some(Pause::UntilEvent) if !inner.next_tick.is_empty() => Some(Pause::Brief),
            pause => pause,
        };
        Ok(())
    }

    /// Returns the pause in which a message or an input waits for others, if it does.
    fn burst(&mut self) -> Option<Pause> {
        let pause = self.pause.filter(|_| self.collects_burst()).or_else(|| {
            let inner = &mut *self.shared.inner();
            // A node that starts has no task yet, and one that is paused has waited long enough.
            let starts = !self.has_ended() && !self.is_paused() && inner.schedule.starts_burst();
            starts.then(|| {
                inner.schedule.record(Deviation::Burst);
                Pause::Burst(inner.sleeps.now().step)
            })
        })?;
        self.queue(|_| true);
        Some(pause)
    }

    pub(crate) fn collects_burst(&self) -> bool {
        matches!(self.pause, Some(Pause::Burst(_)))
    }

    /// Polls tasks until all of them wait, or until the node pauses.
    fn run(&mut self, is_event: bool) -> Result<Option<Pause>, Retry> {
        let mut polls = 0;
        let mut load = 0;
        let mut slice = POLLS_PER_SLICE;
        let mut yielded = None;
        loop {
            self.shared.inner().parked.iter().for_each(|gate| gate.forward_wake_up());
            self.register_spawned();
            self.queue(|id| Some(id) == yielded);
            if self.round.is_empty() {
                std::mem::swap(&mut self.round, &mut self.next);
            }
            let runnable = self.round.len() + self.next.len() + self.deferred.len();
            if runnable == 0 {
                return Ok(None);
            }
            let pick = {
                let inner = &mut *self.shared.inner();
                let is_reachable = || inner.has_waited != [false; 2] || inner.sleeps.any_pending();
                if load >= slice && !self.is_v1 && is_reachable() {
                    if slice == POLLS_PER_SLICE && inner.schedule.is_simulated() {
                        let length = MAX_PAUSE.min(TICK * (1 << self.resumed.min(16)));
                        return Ok(Some(Pause::Spinning(length)));
                    }
                    if load >= MAX_SPIN_POLLS {
                        return Ok(Some(Pause::UntilEvent));
                    }
                    slice = MAX_SPIN_POLLS;
                }
                if self.round.is_empty() && inner.schedule.delay(1) > 0 {
                    return Ok(Some(Pause::Brief));
                }
                // A node that resumes polls at least one task.
                if (is_event || polls > 0) && inner.schedule.should_interrupt() {
                    inner.schedule.record(Deviation::Pause);
                    return Ok(Some(Pause::Preempted));
                }
                let last_yielded = yielded.is_some() && self.deferred.last() == yielded.as_ref();
                inner.schedule.task(runnable as u32, last_yielded && !self.round.is_empty())
                    as usize
            };
            assert!(
                polls < LIVELOCK_POLLS,
                "its tasks were polled {LIVELOCK_POLLS} times in one step, and do not come to rest; there \
                 are {}",
                self.names().join(", ")
            );
            let id = self.take(pick);
            if let (1.., Some(Some(task))) = (pick, self.tasks.get(id)) {
                self.shared.inner().schedule.record(Deviation::Order(id, task.origin));
            }
            let (has_yielded, weight) = self.poll(id)?;
            polls += 1;
            load += weight;
            yielded = has_yielded.then_some(id);
            if id == 0 && self.tasks[0].is_none() {
                self.end();
                return Ok(None);
            }
        }
    }

    /// Queues the tasks that were woken: in `deferred` if `should_defer` says so, or else in `next`.
    fn queue(&mut self, should_defer: impl Fn(usize) -> bool) {
        let woken = &mut *locked(&self.shared.woken.tasks);
        if self.is_v1 {
            // Its picks count the current round alone, including tasks that have ended.
            if self.round.is_empty() {
                self.round.append(woken);
                self.round.sort_unstable();
                self.round.dedup();
            }
            return;
        }
        for id in woken.drain(..) {
            if let Some(Some(task)) = self.tasks.get_mut(id)
                && !std::mem::replace(&mut task.is_queued, true)
            {
                if should_defer(id) {
                    self.deferred.push(id)
                } else {
                    self.next.insert(self.next.partition_point(|queued| *queued < id), id)
                }
            }
        }
    }

    fn start_deferred(&mut self) {
        self.round.append(&mut self.deferred);
        self.round.sort_unstable();
    }

    /// Removes the runnable task at `index` of the default order, and returns its number.
    fn take(&mut self, mut index: usize) -> usize {
        if self.round.is_empty() {
            self.start_deferred();
        }
        for queue in [&mut self.round, &mut self.next, &mut self.deferred] {
            if index < queue.len() {
                return queue.remove(index);
            }
            index -= queue.len();
        }
        unreachable!("the index is less than the number of runnable tasks")
    }

    /// Polls a task. Returns whether it yielded, and as how many polls that counts.
    fn poll(&mut self, id: usize) -> Result<(bool, u32), Retry> {
        let Some(Some(task)) = self.tasks.get_mut(id) else { return Ok((false, 1)) };
        task.is_queued = false;
        let origin = task.origin;
        watchdog::polls((id > 0).then_some(origin.location));
        let (answered, poll_budget, is_revised) = {
            let schedule = &mut self.shared.inner().schedule;
            (schedule.answered(), schedule.poll_budget(), schedule.is_revised())
        };
        let mut context = Context::from_waker(&task.waker);
        let mut poll = || {
            let is_ready = task.future.as_mut().poll(&mut context).is_ready();
            let is_spent = !has_budget_remaining();
            (
                is_ready,
                is_spent,
                poll_budget.undecided.map(|index| (index, poll_budget.budget - budget::drain())),
            )
        };
        let budgeted = AssertUnwindSafe(|| {
            if self.is_v1 {
                poll()
            } else {
                budget::with(poll_budget.budget, &task.waker, &mut poll)
            }
        });

        let polled;
        if is_revised && poll_budget.budget < budget::FULL && !self.has_met_real_lock {
            (polled, self.has_met_real_lock) = real_locks::detect(|| catch_unwind(budgeted));
        } else {
            polled = catch_unwind(budgeted);
        }
        let (is_ready, is_spent, undecided) =
            polled.unwrap_or_else(|panic| resume_with_context(panic, &name(id, origin)));
        if is_ready {
            self.tasks[id] = None;
        }
        let inner = &mut *self.shared.inner();
        if inner.needs_seed && !self.is_seeded {
            return Err(Retry::Unseeded(inner.schedule.answers(answered)));
        }
        if let Some((index, operations)) = undecided {
            inner.schedule.choose_preemption(index, operations)?;
        }
        if is_spent && poll_budget.budget < budget::FULL {
            inner.schedule.record(Deviation::Preemption(id, origin));
        }
        let has_yielded = std::mem::take(&mut inner.has_yielded) || is_spent;
        let is_full = is_spent && poll_budget.budget == budget::FULL;
        Ok((has_yielded && !is_ready, if is_full { FULL_POLL_WEIGHT } else { 1 }))
    }

    /// Drops all tasks, because `run` has returned.
    fn end(&mut self) {
        self.register_spawned();
        self.tasks.clear();
        for queue in [&mut self.round, &mut self.next, &mut self.deferred] {
            queue.clear();
        }
        locked(&self.shared.woken.tasks).clear();
        let next_tick = std::mem::take(&mut self.shared.inner().next_tick);
        drop(next_tick);
    }

    /// Gives the newly spawned tasks their numbers, and wakes them.
    fn register_spawned(&mut self) {
        let spawned = std::mem::take(&mut self.shared.inner().spawned);
        for (future, origin) in spawned {
            let free = self.tasks.iter().skip(1).position(Option::is_none).map(|index| index + 1);
            let id = free.unwrap_or(self.tasks.len());
            if id == self.tasks.len() {
                self.tasks.push(None);
            }
            let task_waker = Arc::new(TaskWaker { task: id, woken: self.shared.woken.clone() });
            let waker = Waker::from(task_waker.clone());
            waker.wake_by_ref();
            self.tasks[id] = Some(Task { future, origin, task_waker, waker, is_queued: false });
        }
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.tasks.iter().all(Option::is_none)
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.pause.is_some()
    }

    /// Returns whether a search has cut its tasks off after [`MAX_SPIN_POLLS`] polls.
    pub(crate) fn is_cut_off(&self) -> bool {
        matches!(self.pause, Some(Pause::UntilEvent))
    }

    /// Returns whether a message, and an input, can reach the node now.
    pub(crate) fn accepts(&self) -> [bool; 2] {
        let inner = self.shared.inner();
        // A task may find something in an inbox without having waited there: if it is about to run,
        // or if it only ever peeks.
        let [messages, inputs] = [0, 1].map(|kind| {
            let peeks = inner.has_peeked[kind] && !self.is_v1 && !self.has_ended();
            inner.waiters[kind] > 0 || peeks || self.is_paused() && inner.has_waited[kind]
        });
        [messages || matches!(self.pause, Some(Pause::Preempted)), inputs]
    }

    /// Returns the timers that can fire next. `sim_time` is the time of a simulation.
    pub(crate) fn timers(&self, sim_time: Option<Duration>) -> Vec<Timer> {
        let inner = self.shared.inner();
        let resume = match self.pause {
            Some(Pause::Brief | Pause::Preempted | Pause::Burst(_)) => Some((TICK, up_to(TICK))),
            Some(Pause::Spinning(length)) => Some((length, span(length).into())),
            Some(Pause::UntilEvent) => Some((MAX_PAUSE, span(MAX_PAUSE).into())),
            None => None,
        };
        let sequence = match self.pause {
            Some(Pause::Burst(since)) => since,
            _ => inner.sleeps.now().step,
        };
        let resume = resume.map(|(length, delay)| Timer { id: RESUME, sequence, length, delay });
        inner.sleeps.timers(sim_time).chain(resume).collect()
    }

    /// Returns whether some task waits to be woken, and no event can wake any.
    pub(crate) fn is_stuck(&mut self) -> bool {
        let is_reachable = {
            let inner = self.shared.inner();
            inner.waiters != [0; 2] || inner.sleeps.any_pending()
        };
        if is_reachable || self.is_paused() {
            return false;
        }
        let _node = NodeGuard::enter(&self.shared);
        let mut tasks = self.tasks.iter_mut().enumerate();
        tasks.any(|(id, task)| task.as_mut().is_some_and(|task| task.is_waiting(id, &self.shared)))
    }

    fn names(&self) -> Vec<String> {
        let tasks = self.tasks.iter().enumerate();
        tasks.filter_map(|(id, task)| Some(name(id, task.as_ref()?.origin))).collect()
    }

    /// Returns the name of each task and where it waits. This polls the tasks, so it consumes them.
    pub(crate) fn waits(mut self) -> Vec<(String, String)> {
        let _node = NodeGuard::enter(&self.shared);
        let tasks = self.tasks.iter_mut().enumerate();
        let tasks = tasks.filter_map(|(id, task)| {
            let Task { future, origin, task_waker, is_queued, .. } = task.as_mut()?;
            let waits = if *is_queued {
                "its turn".to_string()
            } else {
                locations::await_locations(task_waker, |context| future.as_mut().poll(context))
            };
            Some((name(id, *origin), waits))
        });
        tasks.collect()
    }
}

impl Drop for Executor {
    /// A destructor may spawn or send. That belongs to this node, too, and has no effect.
    fn drop(&mut self) {
        let _node = NodeGuard::enter(&self.shared);
        let tasks = std::mem::take(&mut self.tasks);
        let spawned = std::mem::take(&mut self.shared.inner().spawned);
        drop((tasks, spawned));
        // Their channels and locks are gone now, so the parked functions can usually finish.
        let parked = std::mem::take(&mut self.shared.inner().parked);
        parked.iter().for_each(|gate| gate.open());
    }
}

/// Names a task by the function of its future, even a wrapped one, or else by where it was spawned.
pub(crate) fn name(id: usize, origin: Origin) -> String {
    let future = origin.type_name.trim_end_matches('>');
    let function = future.strip_suffix("::{{closure}}").and_then(|path| path.rsplit("::").next());
    let is_name = |name: &&str| name.chars().all(|c| c.is_alphanumeric() || c == '_');
    match (id, function.filter(is_name)) {
        (0, _) => "run".to_string(),
        (_, Some(function)) => format!("{function} task {id}"),
        (_, None) => format!(
            "task {id} of {}",
            short_location(origin.location.file(), origin.location.line())
        ),
    }
}

/// Resumes a panic, with the name of its task and its line in the message.
fn resume_with_context(panic: Box<dyn Any + Send>, task: &str) -> ! {
    let message = panic.downcast_ref::<&str>().copied();
    let message = message.or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    let site = panicked_at();
    let at = site.as_ref().map(|(file, line)| format!(" at {}", short_location(file, *line)));
    match message {
        Some(message) => resume(format!("{task}{}: {message}", at.unwrap_or_default()), site),
        None => resume_unwind(panic),
    }
}
