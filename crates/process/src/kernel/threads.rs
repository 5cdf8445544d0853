//! Decides which thread runs. Exactly one does, until it waits or is preempted at a system call.

pub(crate) mod futexes;

use super::scheduling::Scheduling;
use super::signals::{SignalSet, ThreadSignals};
use super::{Kernel, Result, Stop, unsupported};
use crate::versions::Model;
use crate::wire::ThreadName;

/// The id of the process and of its first thread.
pub(crate) const PID: usize = 1000;
/// The ids of further threads start above the largest pid of Linux, because glibc still knows the
/// first thread by the real pid of the origin.
pub(super) const MAX_REAL_PID: usize = 1 << 22;
/// A spinning thread tries again as soon as another has run, this many times in a row. After that,
/// it also waits for a delay, which grows as the pauses of a busy thread do.
const PROMPT_SPINS: u32 = 3;
/// The most spins in a row. Each costs at least milliseconds of real time.
const MAX_SPINS: u32 = 32;
/// After this many polls or yields in one step, each further one waits for a millisecond. Otherwise
/// a busy loop would never see time pass or a packet arrive.
const BUSY_POLLS: u32 = 1000;
/// A thread of an executable that has waited like that this many times, and never of its own
/// accord in between, is a main loop that polls. It gets only this many polls in a step.
const MAIN_LOOP_POLLS: u32 = 10;
/// A thread that never waits is paused each time it has made this many calls of any kind, including
/// clock reads. The first pause is a millisecond, and each further one is twice as long.
const BUSY_CALLS: u64 = 100_000;
/// After this many pauses, about a second in all, a loop counts as endless and runs into the limit
/// on CPU time.
const BUSY_PAUSES: u64 = 10;
const MICROS_PER_MILLI: u64 = 1000;
/// A timeout of at least this many microseconds, over a century, never expires.
pub(super) const INFINITE_TIMEOUT: u64 = 1 << 52;
/// Seeds with this bit preempt a thread at one in `PREEMPT_ONE_IN` system calls.
const PREEMPT_SEED_BIT: u32 = 4;
const PREEMPT_ONE_IN: usize = 4;
/// They also do so after one in this many calls that wake or start another thread.
const PREEMPT_WAKER_ONE_IN: usize = 2;

/// A runtime's back-off of up to this many microseconds takes no time, `PROMPT_BACK_OFFS` times
/// for each thread in a step. Otherwise it is stretched by a factor, up to a limit.
const SHORT_BACK_OFF: u64 = 20;
const PROMPT_BACK_OFFS: u8 = 3;
const BACK_OFF_FACTOR: u64 = 250;
const MAX_STRETCHED_BACK_OFF: u64 = 5000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wait {
    /// For any change to a descriptor, an input or an `fsync`. The repeated call checks which.
    Io,
    /// For one of the thread's `futexes`.
    Futex,
    Time,
    /// For another thread to run, which may end the loop that this one spins in.
    Spin,
    /// For a child process to end or to call `execve`.
    Child,
    /// For all other threads to wait.
    Idle,
}

/// What `sys` needs to resume and to end a thread.
#[derive(Clone, Copy, Default)]
pub(crate) struct Registers {
    pub stack: usize,
    pub tls: usize,
    /// The address to clear when the thread exits.
    pub clear_tid: usize,
}

/// The progress of a system call that has blocked.
#[derive(Clone, Copy, Default)]
pub(crate) struct Call {
    pub has_waited: bool,
    pub deadline: Option<u64>,
    /// The index of the futex that has been woken.
    pub woken_by: Option<usize>,
    pub semop: Option<super::ipc::Progress>,
    /// Whether a signal has ended the wait, so that a futex may have been woken unnoticed.
    is_interrupted: bool,
    /// The number of bytes that a write to a stream has copied.
    pub written: usize,
    pub sync: Option<PendingSync>,
}

/// The `fsync` that a call waits for, and the call's result afterwards.
#[derive(Clone, Copy)]
pub(crate) struct PendingSync {
    pub number: u64,
    pub result: usize,
}

#[derive(Default)]
pub(crate) struct Thread {
    pub id: usize,
    pub process: usize,
    pub signals: ThreadSignals,
    pub scheduling: Scheduling,
    /// Whether a signal has stopped its process.
    pub is_stopped: bool,
    pub registers: Registers,
    pub call: Call,
    pub(super) wait: Option<Wait>,
    /// What it has last waited for, each with its bit set.
    pub futexes: Vec<(futexes::Futex, u32)>,
    /// The address of its list of robust futexes.
    pub robust_list: usize,
    /// Orders the threads by when they began to wait.
    ticket: u64,
    /// The number of calls since the thread last waited of its own accord.
    calls: u64,
    /// The number of times that it has been interrupted in a spin loop since its last system call.
    spins: u32,
    /// The number of back-offs in this step that took no time.
    back_offs: u8,
    /// The number of its last waits that were imposed on a poll.
    busy_waits: u32,
    /// How far it has come in measuring the speed of the processor.
    pub(super) clock_streak: u8,
    pub name: Option<ThreadName>,
    /// Whether the thread belongs to this crate, and not to the program.
    pub is_internal: bool,
}

pub(crate) struct Threads {
    all: Vec<Thread>,
    current: usize,
    last_id: usize,
    polls: u32,
    tickets: u64,
    /// The number of runnable threads when the current one was last chosen or allowed to go on.
    known_runnable: usize,
    /// When the next `timerfd`, alarm or timeout of a connection expires.
    pub next_timer: Option<u64>,
    /// When the next attempt of the healthcheck starts, or the running one times out.
    pub(super) next_probe: Option<u64>,
}

pub(crate) fn thread_name(text: &[u8]) -> ThreadName {
    std::array::from_fn(|index| text.get(index).copied().unwrap_or(0))
}

impl Thread {
    /// Makes the thread repeat its call, which then notices a signal.
    pub(super) fn interrupt(&mut self) {
        self.call.is_interrupted |= self.wait.take().is_some();
    }
}

impl Threads {
    pub(super) fn new(model: Model) -> Threads {
        let all = vec![Thread { id: PID, process: PID, ..Thread::default() }];
        let last_id = if model.has_distinct_thread_ids() { MAX_REAL_PID } else { PID };
        Threads {
            all,
            current: 0,
            last_id,
            polls: 0,
            tickets: 0,
            known_runnable: 1,
            next_timer: None,
            next_probe: None,
        }
    }

    pub(super) fn begin_step(&mut self) {
        self.polls = 0;
        self.all.iter_mut().for_each(|thread| thread.back_offs = 0);
    }

    pub fn current(&mut self) -> &mut Thread {
        &mut self.all[self.current]
    }

    pub fn find(&mut self, id: usize) -> Option<&mut Thread> {
        self.all.iter_mut().find(|thread| thread.id == id)
    }

    /// Adds a runnable thread, and returns its id.
    pub fn spawn(&mut self, registers: Registers) -> usize {
        self.last_id += 1;
        let process = self.current().process;
        let signals = ThreadSignals { mask: self.current().signals.mask, ..Default::default() };
        let scheduling = self.current().scheduling.inherited();
        self.all.push(Thread {
            scheduling,
            id: self.last_id,
            process,
            signals,
            registers,
            ..Thread::default()
        });
        self.last_id
    }

    /// Adds the first thread of a process that inherits nothing, and returns its id.
    pub(super) fn spawn_first(&mut self, registers: Registers) -> usize {
        self.last_id += 1;
        let id = self.last_id;
        self.all.push(Thread { id, process: id, registers, ..Thread::default() });
        id
    }

    pub(super) fn of_process(&self, id: usize) -> impl Iterator<Item = &Thread> {
        self.all.iter().filter(move |thread| thread.process == id)
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Thread> {
        self.all.iter_mut()
    }

    /// Returns the thread that runs, or that has run last.
    pub(super) fn running(&self) -> &Thread {
        &self.all[self.current]
    }

    fn runnable(&self) -> usize {
        self.all.iter().filter(|thread| thread.wait.is_none() && !thread.is_stopped).count()
    }

    pub fn awaits_sync(&self) -> bool {
        self.all.iter().any(|thread| thread.call.sync.is_some() && !thread.is_stopped)
    }

    pub fn next_id(&self) -> usize {
        self.last_id + 1
    }

    /// Makes the only thread the first of the process `id`.
    pub(super) fn renumber(&mut self, id: usize) {
        self.current().id = id;
        self.current().process = id;
        self.last_id = id;
    }

    /// Returns whether the current process has another thread.
    pub fn has_siblings(&self) -> bool {
        let Thread { id, process, .. } = self.all[self.current];
        self.all.iter().any(|thread| thread.process == process && thread.id != id)
    }

    /// Removes the other threads of the current process, and returns their ids.
    pub(super) fn remove_siblings(&mut self) -> Vec<usize> {
        let Thread { id, process, .. } = *self.current();
        let siblings =
            self.all.extract_if(.., |thread| thread.process == process && thread.id != id);
        let ids = siblings.map(|thread| thread.id).collect();
        self.current = self.all.iter().position(|thread| thread.id == id).expect("it stays");
        ids
    }

    /// Interrupts the first thread of a process that accepts one of these signals.
    pub(super) fn interrupt_one(&mut self, process: usize, set: SignalSet) {
        let mut threads = self.all.iter_mut().filter(|thread| thread.process == process);
        if let Some(thread) = threads.find(|thread| thread.signals.accepts(set)) {
            thread.interrupt();
        }
    }

    /// Removes the current thread, and returns whether any is left.
    pub fn exit(&mut self) -> bool {
        self.all.remove(self.current);
        self.current = self.current.saturating_sub(1);
        !self.all.is_empty()
    }

    pub(super) fn deadline(&self) -> Option<u64> {
        let running = self.all.iter().filter(|thread| !thread.is_stopped);
        running
            .filter_map(|thread| thread.call.deadline)
            .chain(self.next_timer)
            .chain(self.next_probe)
            .min()
    }

    /// Lets the other spinning threads try again if the thread `id` has blocked or ended.
    pub fn wake_spinners(&mut self, id: usize, now: u64) {
        if self.find(id).is_some_and(|thread| thread.wait.is_none()) {
            return;
        }
        let spinners = self.all.iter_mut().filter(|thread| thread.wait == Some(Wait::Spin));
        for thread in spinners.filter(|thread| thread.id != id) {
            let doublings = thread.spins.checked_sub(PROMPT_SPINS + 1).map(u64::from);
            let delay = doublings.map_or(0, |count| MICROS_PER_MILLI << count.min(BUSY_PAUSES));
            thread.call.deadline.get_or_insert(now + delay);
        }
    }

    /// Returns whether another thread of the program may ever run without the current one's help.
    fn others_may_run(&self) -> bool {
        self.all.iter().enumerate().any(|(index, thread)| {
            let is_parked = matches!(thread.wait, Some(Wait::Futex | Wait::Time))
                && thread.call.deadline.is_none();
            index != self.current && !thread.is_internal && !is_parked
        })
    }

    /// Lets the threads that wait for I/O repeat their calls.
    pub(super) fn notify(&mut self) {
        self.wake_all(Wait::Io);
    }

    pub(super) fn wake_all(&mut self, wait: Wait) {
        for thread in self.all.iter_mut().filter(|thread| thread.wait == Some(wait)) {
            thread.wait = None;
        }
    }
}

impl Kernel {
    /// Counts a call of the current thread. Returns the length of a pause if one is due.
    pub fn count_call(&mut self) -> Option<u64> {
        let calls = &mut self.threads.current().calls;
        *calls += 1;
        let pause = *calls / BUSY_CALLS;
        (calls.is_multiple_of(BUSY_CALLS) && pause <= BUSY_PAUSES)
            .then(|| MICROS_PER_MILLI << (pause - 1))
    }

    /// Makes a busy thread wait. Unlike other waits, this does not reset its count of calls.
    pub fn pause_thread(&mut self, micros: u64) -> Result<()> {
        if !self.threads.current().call.has_waited && self.model.has_cpu_timers() {
            self.charge_cpu_time(micros);
        }
        let calls = self.threads.current().calls;
        let result = self.wait(Wait::Time, Some(micros));
        self.threads.current().calls = calls;
        result
    }

    /// Returns whether the current thread yields if it spins. Of executables, only Go does: its
    /// collector spins, whereas unoptimised C that counts in memory only seems to.
    pub fn interrupts_spins(&self) -> bool {
        if !self.has_guest() {
            return self.model.interrupts_spins();
        }
        let current = self.threads.all.get(self.threads.current).map(|thread| thread.process);
        self.model.interrupts_spins_of_go()
            && self.processes.all.iter().any(|process| process.is_go && Some(process.id) == current)
    }

    /// Returns the seed of the point at which to interrupt the current thread if it spins, or
    /// `None` if that would be of no use.
    pub fn spin_seed(&self) -> Option<u32> {
        (self.interrupts_spins() && self.threads.others_may_run())
            .then_some(self.threads.tickets as u32)
    }

    /// Returns the name of the current thread, if it may be computing only because other threads
    /// or the clock stand still.
    pub fn busy_waiter(&self, reads_clock: bool) -> Option<ThreadName> {
        let thread = self.threads.all.get(self.threads.current)?;
        let default = thread_name(if thread.id == PID { b"main" } else { b"<unnamed>" });
        (reads_clock || self.has_guest() || self.spin_seed().is_some())
            .then(|| thread.name.unwrap_or(default))
    }

    /// Blocks a thread that was interrupted in a spin loop until another one has run.
    pub fn wait_in_spin(&mut self) -> Result<()> {
        let Thread { call, calls, spins, .. } = *self.threads.current();
        if call.has_waited {
            return Ok(());
        }
        // The interruption itself counts as one call.
        if calls > 1 {
            self.threads.current().spins = 0;
        } else if spins == MAX_SPINS {
            return unsupported(format!("a thread that spins {MAX_SPINS} times in a row"));
        }
        self.wait(Wait::Spin, None)
    }

    /// Makes a runnable thread the current one. Returns `false` if all threads wait.
    pub fn pick_thread(&mut self) -> bool {
        self.expire_timers();
        self.advance_healthcheck();
        let Threads { all, current, .. } = &mut self.threads;
        let count = all.len();
        let offset = if self.seed == 0 || count == 1 { 1 } else { self.decisions.below(count) };
        let next = (0..count)
            .map(|k| (*current + offset + k) % count)
            .filter(|index| !all[*index].is_stopped)
            .find(|index| {
                all[*index].wait.is_none()
                    || all[*index].call.deadline.is_some_and(|deadline| deadline <= self.now)
            });
        let idler = || all.iter().position(|thread| thread.wait == Some(Wait::Idle));
        let Some(next) = next.or_else(idler) else { return false };
        *current = next;
        all[next].wait = None;
        if self.preempts_wakers() {
            self.threads.known_runnable = self.threads.runnable();
        }
        true
    }

    fn preempts_wakers(&self) -> bool {
        self.seed & PREEMPT_SEED_BIT != 0 && self.model.preempts_wakers()
    }

    /// Returns whether the current thread has woken or started another that may run first.
    pub fn has_woken_thread(&self) -> bool {
        self.preempts_wakers() && self.threads.runnable() > self.threads.known_runnable
    }

    /// Returns whether the current thread should give way, now that it has woken another.
    pub fn should_preempt_waker(&mut self) -> bool {
        self.threads.known_runnable = self.threads.runnable();
        self.decisions.below(PREEMPT_WAKER_ONE_IN) == 0
    }

    /// Returns whether the current thread should give way before a system call. Half of the seeds
    /// preempt.
    pub fn should_preempt(&mut self) -> bool {
        self.seed & PREEMPT_SEED_BIT != 0
            && self.threads.all.len() > 1
            && self.decisions.below(PREEMPT_ONE_IN) == 0
    }

    /// Blocks the current call. Returns `Ok` only once `timeout` has passed since it first blocked.
    pub fn wait(&mut self, wait: Wait, timeout: Option<u64>) -> Result<()> {
        self.threads.tickets += 1;
        let ticket = self.threads.tickets;
        let thread = self.threads.current();
        if !std::mem::replace(&mut thread.call.has_waited, true) {
            thread.call.deadline =
                timeout.filter(|it| *it < INFINITE_TIMEOUT).map(|it| self.now + it);
        }
        if thread.call.deadline.is_some_and(|deadline| deadline <= self.now) {
            return Ok(());
        }
        thread.wait = Some(wait);
        thread.ticket = ticket;
        thread.calls = 0;
        thread.busy_waits = 0;
        thread.spins = if wait == Wait::Spin { thread.spins + 1 } else { 0 };
        Err(Stop::Blocked)
    }

    pub(super) fn wait_for_io<T>(&mut self) -> Result<T> {
        self.wait(Wait::Io, None).map(|()| unreachable!("there is no timeout"))
    }

    /// Handles a poll that found nothing ready.
    pub fn wait_in_poll(&mut self, timeout: Option<u64>) -> Result<()> {
        self.threads.polls += u32::from(timeout == Some(0));
        let busy_waits = self.threads.current().busy_waits;
        let is_main_loop = self.has_guest() && busy_waits >= MAIN_LOOP_POLLS;
        let limit = if is_main_loop { MAIN_LOOP_POLLS } else { BUSY_POLLS };
        let is_busy = timeout == Some(0) && self.threads.polls > limit;
        let result = self.wait(Wait::Io, if is_busy { Some(MICROS_PER_MILLI) } else { timeout });
        if timeout == Some(0) {
            self.threads.current().busy_waits = busy_waits.saturating_add(is_busy.into());
        }
        result
    }

    /// Handles a sleep with which a runtime polls its other threads. Taken literally, such sleeps
    /// would be most of the steps of a run.
    pub fn back_off(&mut self, micros: u64) -> Result<()> {
        let thread = self.threads.current();
        if micros <= SHORT_BACK_OFF
            && thread.back_offs < PROMPT_BACK_OFFS
            && thread.call.deadline.is_none()
        {
            if thread.call.has_waited {
                thread.back_offs += 1;
                return Ok(());
            }
            return self.wait(Wait::Idle, None);
        }
        let stretched = micros.saturating_mul(BACK_OFF_FACTOR).min(MAX_STRETCHED_BACK_OFF);
        self.wait(Wait::Time, Some(micros.max(stretched)))
    }

    pub fn yield_thread(&mut self) -> Result<()> {
        let had_waited = self.threads.current().call.has_waited;
        self.wait_in_poll(Some(0))?;
        // The thread stays runnable, and lets the others go first.
        if had_waited { Ok(()) } else { Err(Stop::Blocked) }
    }
}
