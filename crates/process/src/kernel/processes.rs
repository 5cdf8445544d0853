//! The processes of a node. A linked program has one; a guest may fork more.

use std::collections::{BTreeMap, BTreeSet};

use libc::*;

use super::alarms::Alarm;
use super::signals::{Action, Pending, SignalSet};
use super::threads::{MAX_REAL_PID, PID, Registers, Thread, Wait};
use super::waits::{Change, Zombie};
use super::{Kernel, Result, Stop, errno, unsupported};
use crate::executable::Failure;

/// The parent of the first process and of orphans. It belongs to root, and never runs.
pub(crate) const INIT: usize = 1;
/// The id of the user and of the group that a node runs as.
pub(crate) const USER_ID: u32 = 1000;
const MAX_PROCESSES: usize = 128;

#[derive(Clone, Default)]
pub(crate) struct Process {
    pub id: usize,
    pub parent: usize,
    pub group: usize,
    pub session: usize,
    /// The time of its start.
    pub(super) started: u64,
    pub ties: Ties,
    /// The values that `prctl` has set and that children inherit, by operation.
    pub settings: BTreeMap<i32, usize>,
    /// The number of its address space, which the child of a `vfork` shares.
    pub space: usize,
    /// The path of a guest's ELF file.
    pub program: String,
    /// The path that was passed to `execve`, its arguments, and its environment, with NULs.
    pub invocation: std::rc::Rc<[String; 3]>,
    pub is_go: bool,
    pub is_dotnet: bool,
    /// Whether it belongs to the healthcheck, and not to the node's command.
    pub is_healthcheck: bool,
    /// The end of the stack of a guest's first thread.
    pub stack_end: usize,
    /// The limit on the stack, if a guest has set one.
    pub stack_limit: usize,
    /// The soft and hard limits that a guest has set, by resource.
    pub limits: BTreeMap<u32, [usize; 2]>,
    pub umask: u32,
    /// The working directory of a guest.
    pub directory: String,
    pub close_on_exec: BTreeSet<i32>,
    pub(super) actions: BTreeMap<i32, Action>,
    pub(super) pending: Pending,
    /// The signals that other processes have sent to it.
    pub(super) received: SignalSet,
    pub(super) alarms: BTreeMap<i32, Alarm>,
}

/// How a process relates to its parent and its children. A fork inherits none of this.
#[derive(Clone, Copy, Default)]
pub(crate) struct Ties {
    /// The thread that has forked it, and the signal that it gets when that ends.
    pub(super) parent_thread: usize,
    pub parent_death_signal: i32,
    /// The signal that its own end sends to the parent.
    pub exit_signal: i32,
    /// Whether it adopts the orphans among its descendants.
    pub is_subreaper: bool,
    pub(super) has_executed: bool,
    /// A stop or a continuation that the parent has not waited for.
    pub(super) unreported: Option<Change>,
}

impl Process {
    /// Creates a child of [`INIT`]. Like a job of a shell, it leads a group but no session.
    pub(super) fn new(id: usize) -> Process {
        Process { id, group: id, session: INIT, parent: INIT, umask: 0o022, ..Process::default() }
    }

    /// Returns the limit that the program has set on a resource, or else infinity.
    pub fn soft_limit(&self, resource: u32) -> usize {
        self.limits.get(&resource).map_or(usize::MAX, |[soft, _]| *soft)
    }
}

pub(crate) struct Processes {
    /// The node ends with the first one.
    pub all: Vec<Process>,
    pub(super) zombies: Vec<Zombie>,
    /// The CPU clocks that have advanced, in microseconds.
    pub(super) cpu_times: BTreeMap<clockid_t, u64>,
    last_space: usize,
    /// The process that has last used the byte-range locks that belong to a process.
    lock_user: usize,
    /// Whether the harness has sent `SIGTERM`.
    pub(super) was_terminated: bool,
}

impl Processes {
    pub(super) fn new() -> Processes {
        Processes {
            all: vec![Process::new(PID)],
            zombies: Vec::new(),
            cpu_times: BTreeMap::new(),
            last_space: 0,
            lock_user: 0,
            was_terminated: false,
        }
    }

    pub fn find(&mut self, id: usize) -> Option<&mut Process> {
        self.all.iter_mut().find(|process| process.id == id)
    }

    pub fn new_space(&mut self) -> usize {
        self.last_space += 1;
        self.last_space
    }
}

impl Kernel {
    /// Returns the process of the current thread.
    pub fn process(&mut self) -> &mut Process {
        self.processes.find(self.threads.current().process).expect("a thread has a process")
    }

    /// Returns the thread that the program knows by `id`.
    pub fn named_thread(&mut self, id: usize) -> Result<&mut Thread> {
        // In a linked program, glibc knows the first thread by a real id.
        let is_real = !self.has_guest() && id <= MAX_REAL_PID && self.threads.find(id).is_none();
        self.threads.find(if is_real { PID } else { id }).ok_or(Stop::Errno(ESRCH))
    }

    /// Checks that `RLIMIT_NPROC` allows another thread or process.
    pub fn check_task_limit(&mut self) -> Result<()> {
        let tasks = self.threads.iter_mut().count() + self.processes.zombies.len();
        if tasks < self.process().soft_limit(RLIMIT_NPROC) { Ok(()) } else { errno(EAGAIN) }
    }

    /// Returns the soft and the hard limit of a resource, until the program sets them.
    pub fn default_limits(&self, resource: u32) -> [usize; 2] {
        match resource {
            RLIMIT_NICE | RLIMIT_RTPRIO if self.model.has_task_settings() => [0; 2],
            RLIMIT_NOFILE => [super::descriptors::MAX_OPEN_FILES; 2],
            RLIMIT_STACK => [8 << 20, usize::MAX],
            _ => [usize::MAX; 2],
        }
    }

    pub fn is_first_process(&mut self) -> bool {
        self.threads.current().process == self.processes.all[0].id
    }

    /// Adds a copy of the current process with one thread, and returns its id.
    pub fn fork(&mut self, registers: Registers, space: usize) -> Result {
        if self.processes.all.len() >= MAX_PROCESSES {
            return unsupported(format!("a node with more than {MAX_PROCESSES} processes"));
        }
        let stack = self.threads.current().signals.stack.clone();
        let id = self.threads.spawn(registers);
        let thread = self.threads.find(id).expect("a new thread");
        thread.process = id;
        thread.signals.stack = stack;
        let parent = self.process().clone();
        let ties = Ties { parent_thread: self.threads.current().id, ..Ties::default() };
        let alarms = BTreeMap::new();
        let child = Process {
            id,
            parent: parent.id,
            space,
            ties,
            started: self.now,
            pending: Pending::default(),
            received: 0,
            alarms,
            ..parent
        };
        self.processes.all.push(child);
        self.table.copy_descriptors(id);
        Ok(id)
    }

    /// Blocks while the child of a `vfork` uses the memory of the current process.
    pub fn await_vfork(&mut self, child: usize) -> Result {
        let space = self.process().space;
        if self.processes.find(child).is_some_and(|child| child.space == space) {
            self.wait(Wait::Child, None)?;
        }
        Ok(child)
    }

    /// Does the part of `execve` that is not about memory.
    pub fn replace_program(&mut self, program: String) {
        self.end_other_threads();
        for fd in std::mem::take(&mut self.process().close_on_exec) {
            // The set may include closed descriptors.
            let _ = self.close(fd);
        }
        let space = self.processes.new_space();
        let process = self.process();
        process.space = space;
        process.program = program;
        process.ties.has_executed = true;
        process.ties.exit_signal = SIGCHLD;
        process
            .settings
            .retain(|operation, _| ![PR_SET_DUMPABLE, PR_SET_KEEPCAPS].contains(operation));
        process.actions.retain(|_, action| action.handler == SIG_IGN);
        process.alarms.retain(|id, _| *id <= super::alarms::INTERVAL_TIMER);
        let keeps_names = self.model.has_task_settings();
        let thread = self.threads.current();
        if keeps_names {
            thread.name = None;
        }
        thread.signals.stack = None;
        thread.registers.clear_tid = 0;
        self.threads.wake_all(Wait::Child);
    }

    pub(super) fn end_other_threads(&mut self) {
        for thread in self.threads.remove_siblings() {
            self.cancel_reference(thread);
        }
    }

    /// Ends the current process, which is not the first. The caller then removes its thread.
    pub fn end_child(&mut self, failure: Option<Failure>) {
        self.end_other_threads();
        self.undo_semaphores();
        for fd in self.open_descriptors() {
            let _ = self.close(fd);
        }
        let id = self.process().id;
        self.retire_process(failure);
        self.end_probe(id, failure);
    }

    /// Checks that no other process uses `F_SETLK`, since those locks have one owner in a node.
    pub fn claim_process_locks(&mut self) -> Result<()> {
        let me = self.process().id;
        let last = std::mem::replace(&mut self.processes.lock_user, me);
        if last != me && self.processes.find(last).is_some() {
            return unsupported("`fcntl` locking between two processes");
        }
        Ok(())
    }
}
