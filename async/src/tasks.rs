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

use crate::departures::Departure;
use crate::isolate::panicked_at;
use crate::places::{self, short};
use crate::schedule::{Bounds, Repeat, Script};
use crate::shared::{NodeGuard, Shared, TaskWaker};
use crate::sleeps::{RESUME, TICK, Timer, span, up_to};
use crate::{budget, runtime, watch};

/// The future of a task.
pub(crate) type Work = Pin<Box<dyn Future<Output = ()> + Send>>;
/// A line of the source.
pub(crate) type Place = &'static Location<'static>;

/// Where a task was spawned, and the type of its future.
#[derive(Clone, Copy)]
pub(crate) struct Origin {
    pub(crate) at: Place,
    pub(crate) of: &'static str,
}

/// After this many polls in one step, a simulation lets time pass.
const SLICE: u32 = 1_000;
/// After this many, a search continues the tasks only at the next event.
pub(crate) const SPINS: u32 = 10_000;
/// The longest pause of a node whose tasks spin.
pub(crate) const LONGEST_PAUSE: Duration = Duration::from_millis(128);
/// A poll that spends tokio's whole budget counts as this many for those two limits.
const FULL_POLL: u32 = 64;
/// After this many polls in a node that no event can reach, the tasks are reported as endless.
const ENDLESS: u32 = 100_000;

/// Locks a mutex even if it is poisoned. A panic ends the whole run anyway.
pub(crate) fn locked<T>(it: &Mutex<T>) -> MutexGuard<'_, T> {
    it.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Stores a waker, without cloning it if it is stored already.
pub(crate) fn keep(kept: &mut Option<Waker>, waker: &Waker) {
    match kept {
        Some(kept) => kept.clone_from(waker),
        None => *kept = Some(waker.clone()),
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
    /// This long, because its tasks spin.
    Spinning(Duration),
    /// Until the next event. The node has work left, so it keeps a timer, which has no effect.
    UntilEvent,
}

/// A task that has not ended.
struct Task {
    work: Work,
    origin: Origin,
    wakes: Arc<TaskWaker>,
    waker: Waker,
    is_queued: bool,
}

impl Task {
    /// Returns whether it waits for something that can wake it, unlike `std::future::pending`.
    fn waits(&mut self, number: usize, shared: &Shared) -> bool {
        // The task and its waker hold one count each, and so does its abort handle, which `run`
        // lacks. Other counts belong to what it waits for.
        let own = if number == 0 { 2 } else { 3 };
        if Arc::strong_count(&self.wakes) <= own {
            return false;
        }
        // Or to what it no longer waits for, which will not ask for a new waker.
        self.wakes = Arc::new(TaskWaker { task: number, woken: self.wakes.woken.clone() });
        self.waker = Waker::from(self.wakes.clone());
        let _ = self.work.as_mut().poll(&mut Context::from_waker(&self.waker));
        let endless_sleeps = shared.inner().sleeps.take_wakers();
        drop(endless_sleeps);
        Arc::strong_count(&self.wakes) > own
    }
}

/// The tasks of a node.
///
/// Any runnable task may run next. By default they run as `round`, `next`, `deferred`, each in the
/// order of their numbers, because some of tokio's channels wake tasks in a random order.
pub(crate) struct Tasks {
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
}

impl Tasks {
    /// Creates the tasks of a node that has not run yet.
    pub(crate) fn new(bounds: Bounds, randoms: u64, run: Work) -> Tasks {
        let shared = Arc::new(Shared::new(bounds, randoms));
        shared.spawn(run, Origin { at: Location::caller(), of: "" });
        let (tasks, round, next, deferred) = Default::default();
        let (pause, resumed, is_v1) = (None, 0, bounds.is_v1);
        Tasks { shared, tasks, round, next, deferred, pause, resumed, is_v1, enters_runtime: true }
    }

    /// Takes a step whose first decisions are `script`, and returns all of its decisions.
    pub(crate) fn step(&mut self, cause: Cause<'_>, script: Script) -> Result<Script, Repeat> {
        let _node = NodeGuard::enter(&self.shared);
        let _watched = watch::begin();
        let result = match self.enters_runtime {
            true => runtime::entered(|| self.advance(cause, script)),
            false => Ok(self.advance(cause, script)),
        };
        let script = self.shared.inner().schedule.end();
        match result {
            Ok(advanced) => advanced.map(|()| script),
            Err(runtime::Used) => Err(Repeat::OutsideRuntime(script)),
        }
    }

    fn advance(&mut self, cause: Cause<'_>, script: Script) -> Result<(), Repeat> {
        assert!(
            !self.shared.woken.from_outside.load(Ordering::Relaxed),
            "a task was woken from outside of its node: by a thread, a real clock, or something \
             that nodes share, and none of these can happen again in the same way"
        );
        let is_event = !matches!(cause, Cause::Timer(RESUME));
        self.resumed = if is_event { 0 } else { self.resumed.saturating_add(1) };
        let next_tick = {
            let inner = &mut *self.shared.inner();
            inner.schedule.begin(script, is_event);
            inner.sleeps.next_step(is_event);
            std::mem::take(&mut inner.next_tick)
        };
        if !next_tick.is_empty() {
            next_tick.into_iter().for_each(Waker::wake);
            self.queue(|_| true);
        }
        let mut pause = None;
        match cause {
            Cause::Event(deliver) => deliver(),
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

    /// Polls tasks until all of them wait, or until the node pauses.
    fn run(&mut self, is_event: bool) -> Result<Option<Pause>, Repeat> {
        let (mut polls, mut load, mut slice, mut yielded) = (0, 0, SLICE, None);
        loop {
            self.shared.inner().parked.iter().for_each(|gate| gate.forward_wake_up());
            self.adopt();
            self.queue(|number| Some(number) == yielded);
            if self.round.is_empty() {
                std::mem::swap(&mut self.round, &mut self.next);
            }
            let runnable = self.round.len() + self.next.len() + self.deferred.len();
            if runnable == 0 {
                return Ok(None);
            }
            let pick = {
                let inner = &mut *self.shared.inner();
                let is_reachable = || inner.has_listened != [false; 2] || inner.sleeps.are_set();
                if load >= slice && !self.is_v1 && is_reachable() {
                    if slice == SLICE && inner.schedule.is_simulated() {
                        let length = LONGEST_PAUSE.min(TICK * (1 << self.resumed.min(16)));
                        return Ok(Some(Pause::Spinning(length)));
                    }
                    if load >= SPINS {
                        return Ok(Some(Pause::UntilEvent));
                    }
                    slice = SPINS;
                }
                if self.round.is_empty() && inner.schedule.delay(1) > 0 {
                    return Ok(Some(Pause::Brief));
                }
                // A node that resumes polls at least one task.
                if (is_event || polls > 0) && inner.schedule.interrupts() {
                    inner.schedule.note(Departure::Pause);
                    return Ok(Some(Pause::Preempted));
                }
                let last_yielded = yielded.is_some() && self.deferred.last() == yielded.as_ref();
                inner.schedule.task(runnable as u32, last_yielded && !self.round.is_empty())
                    as usize
            };
            assert!(
                polls < ENDLESS,
                "its tasks were polled {ENDLESS} times in one step, and do not come to rest; there \
                 are {}",
                self.names().join(", ")
            );
            let number = self.take(pick);
            if let (1.., Some(Some(task))) = (pick, self.tasks.get(number)) {
                self.shared.inner().schedule.note(Departure::Order(number, task.origin));
            }
            let (has_yielded, weight) = self.poll(number)?;
            (polls, load, yielded) = (polls + 1, load + weight, has_yielded.then_some(number));
            if number == 0 && self.tasks[0].is_none() {
                self.end();
                return Ok(None);
            }
        }
    }

    /// Queues the tasks that were woken: in `deferred` if `defers` says so, or else in `next`.
    fn queue(&mut self, defers: impl Fn(usize) -> bool) {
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
        for number in woken.drain(..) {
            if let Some(Some(task)) = self.tasks.get_mut(number)
                && !std::mem::replace(&mut task.is_queued, true)
            {
                match defers(number) {
                    true => self.deferred.push(number),
                    false => self.next.insert(self.next.partition_point(|it| *it < number), number),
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
    fn poll(&mut self, number: usize) -> Result<(bool, u32), Repeat> {
        let Some(Some(task)) = self.tasks.get_mut(number) else { return Ok((false, 1)) };
        task.is_queued = false;
        let origin = task.origin;
        watch::polls((number > 0).then_some(origin.at));
        let turn = self.shared.inner().schedule.turn();
        let mut context = Context::from_waker(&task.waker);
        let mut poll = || {
            let is_ready = task.work.as_mut().poll(&mut context).is_ready();
            let is_spent = !has_budget_remaining();
            (is_ready, is_spent, turn.open.map(|index| (index, turn.budget - budget::drain())))
        };
        let polled = catch_unwind(AssertUnwindSafe(|| match self.is_v1 {
            true => poll(),
            false => budget::with(turn.budget, &task.waker, &mut poll),
        }));
        let (is_ready, is_spent, open) =
            polled.unwrap_or_else(|panic| name_panic(panic, &name(number, origin)));
        if is_ready {
            self.tasks[number] = None;
        }
        let inner = &mut *self.shared.inner();
        if let Some((index, operations)) = open {
            inner.schedule.review(index, operations)?;
        }
        if is_spent && turn.budget < budget::FULL {
            inner.schedule.note(Departure::Preemption(number, origin));
        }
        let has_yielded = std::mem::take(&mut inner.has_yielded) || is_spent;
        let is_full = is_spent && turn.budget == budget::FULL;
        Ok((has_yielded && !is_ready, if is_full { FULL_POLL } else { 1 }))
    }

    /// Drops all tasks, because `run` has returned.
    fn end(&mut self) {
        self.adopt();
        self.tasks.clear();
        for queue in [&mut self.round, &mut self.next, &mut self.deferred] {
            queue.clear();
        }
        locked(&self.shared.woken.tasks).clear();
        let next_tick = std::mem::take(&mut self.shared.inner().next_tick);
        drop(next_tick);
    }

    /// Gives the newly spawned tasks their numbers, and wakes them.
    fn adopt(&mut self) {
        let spawned = std::mem::take(&mut self.shared.inner().spawned);
        for (work, origin) in spawned {
            let free = self.tasks.iter().skip(1).position(Option::is_none).map(|place| place + 1);
            let number = free.unwrap_or(self.tasks.len());
            if number == self.tasks.len() {
                self.tasks.push(None);
            }
            let wakes = Arc::new(TaskWaker { task: number, woken: self.shared.woken.clone() });
            let waker = Waker::from(wakes.clone());
            waker.wake_by_ref();
            self.tasks[number] = Some(Task { work, origin, wakes, waker, is_queued: false });
        }
    }

    pub(crate) fn have_ended(&self) -> bool {
        self.tasks.iter().all(Option::is_none)
    }

    pub(crate) fn are_paused(&self) -> bool {
        self.pause.is_some()
    }

    /// Returns whether a search has cut its tasks off after [`SPINS`] polls.
    pub(crate) fn are_cut_off(&self) -> bool {
        matches!(self.pause, Some(Pause::UntilEvent))
    }

    /// Returns whether a message, and an input, can reach the node now.
    pub(crate) fn listen(&self) -> [bool; 2] {
        let inner = self.shared.inner();
        // A task may find something in an inbox without having waited there: if it is about to run,
        // or if it only ever peeks.
        let [messages, inputs] = [0, 1].map(|kind| {
            let peeks = inner.has_peeked[kind] && !self.is_v1 && !self.have_ended();
            inner.listens[kind] > 0 || peeks || self.are_paused() && inner.has_listened[kind]
        });
        [messages || matches!(self.pause, Some(Pause::Preempted)), inputs]
    }

    /// Returns the timers that can fire next. `moment` is the time of a simulation.
    pub(crate) fn timers(&self, moment: Option<Duration>) -> Vec<Timer> {
        let inner = self.shared.inner();
        let resume = match self.pause {
            Some(Pause::Brief | Pause::Preempted) => Some((TICK, up_to(TICK))),
            Some(Pause::Spinning(length)) => Some((length, span(length).into())),
            Some(Pause::UntilEvent) => Some((LONGEST_PAUSE, span(LONGEST_PAUSE).into())),
            None => None,
        };
        let number = inner.sleeps.now().step;
        let resume = resume.map(|(length, delay)| Timer { id: RESUME, number, length, delay });
        inner.sleeps.timers(moment).chain(resume).collect()
    }

    /// Returns whether some task waits to be woken, and no event can wake any.
    pub(crate) fn are_stuck(&mut self) -> bool {
        let is_reachable = {
            let inner = self.shared.inner();
            inner.listens != [0; 2] || inner.sleeps.are_set()
        };
        if is_reachable || self.are_paused() {
            return false;
        }
        let _node = NodeGuard::enter(&self.shared);
        let mut tasks = self.tasks.iter_mut().enumerate();
        tasks.any(|(number, task)| task.as_mut().is_some_and(|it| it.waits(number, &self.shared)))
    }

    fn names(&self) -> Vec<String> {
        let tasks = self.tasks.iter().enumerate();
        tasks.filter_map(|(number, task)| Some(name(number, task.as_ref()?.origin))).collect()
    }

    /// Returns the name of each task and where it waits. This polls the tasks, so it consumes them.
    pub(crate) fn waits(mut self) -> Vec<(String, String)> {
        let _node = NodeGuard::enter(&self.shared);
        let tasks = self.tasks.iter_mut().enumerate();
        let tasks = tasks.filter_map(|(number, task)| {
            let Task { work, origin, wakes, is_queued, .. } = task.as_mut()?;
            let waits = match is_queued {
                true => "its turn".to_string(),
                false => places::waits(wakes, |context| work.as_mut().poll(context)),
            };
            Some((name(number, *origin), waits))
        });
        tasks.collect()
    }
}

impl Drop for Tasks {
    /// A destructor may spawn or send. That belongs to this node, too, and has no effect.
    fn drop(&mut self) {
        let _node = NodeGuard::enter(&self.shared);
        let (tasks, spawned) =
            (std::mem::take(&mut self.tasks), std::mem::take(&mut self.shared.inner().spawned));
        drop((tasks, spawned));
        // Their channels and locks are gone now, so the parked functions can usually finish.
        let parked = std::mem::take(&mut self.shared.inner().parked);
        parked.iter().for_each(|gate| gate.open());
    }
}

/// Names a task by the function of its future, even a wrapped one, or else by where it was spawned.
pub(crate) fn name(number: usize, origin: Origin) -> String {
    let future = origin.of.trim_end_matches('>');
    let function = future.strip_suffix("::{{closure}}").and_then(|path| path.rsplit("::").next());
    let is_name = |name: &&str| name.chars().all(|c| c.is_alphanumeric() || c == '_');
    match (number, function.filter(is_name)) {
        (0, _) => "run".to_string(),
        (_, Some(function)) => format!("{function} task {number}"),
        (_, None) => format!("task {number} of {}", short(origin.at.file(), origin.at.line())),
    }
}

/// Resumes a panic, with the name of its task and its line in the message.
fn name_panic(panic: Box<dyn Any + Send>, task: &str) -> ! {
    let message = panic.downcast_ref::<&str>().copied();
    let message = message.or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    let at =
        panicked_at().map_or(String::new(), |(file, line)| format!(" at {}", short(&file, line)));
    match message {
        Some(message) => resume_unwind(Box::new(format!("{task}{at}: {message}"))),
        None => resume_unwind(panic),
    }
}
