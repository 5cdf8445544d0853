//! The processes of a node. A linked program has one; a guest may fork more.

use std::collections::{BTreeMap, BTreeSet};

use libc::*;

use super::alarms::Alarm;
use super::signals::{Action, SignalSet};
use super::threads::{PID, Registers, Wait};
use super::{Kernel, Result, errno, unsupported};
use crate::executable::Failure;

/// The parent of the first process and of orphans.
const INIT: usize = 1;
const MAX_PROCESSES: usize = 128;

#[derive(Clone, Default)]
pub(crate) struct Process {
    pub id: usize,
    pub parent: usize,
    /// The number of its address space, which the child of a `vfork` shares.
    pub space: usize,
    /// The path of a guest's ELF file.
    pub program: String,
    /// The path that was passed to `execve`, its arguments, and its environment, with NULs.
    pub invocation: std::rc::Rc<[String; 3]>,
    pub is_go: bool,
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
    pub(super) pending: SignalSet,
    /// The signals that other processes have sent to it.
    pub(super) received: SignalSet,
    pub(super) alarms: BTreeMap<i32, Alarm>,
}

/// A process that has ended, and that its parent has not waited for.
#[derive(Clone, Copy)]
pub(crate) struct Zombie {
    pub id: usize,
    parent: usize,
    pub failure: Option<Failure>,
}

pub(crate) struct Processes {
    /// The node ends with the first one.
    pub all: Vec<Process>,
    zombies: Vec<Zombie>,
    last_space: usize,
    /// The process that has last used the byte-range locks that belong to a process.
    lock_user: usize,
    /// Whether the harness has sent `SIGTERM`.
    pub(super) was_terminated: bool,
}

impl Processes {
    pub(super) fn new() -> Processes {
        let all = vec![Process { id: PID, parent: INIT, umask: 0o022, ..Process::default() }];
        Processes { all, zombies: Vec::new(), last_space: 0, lock_user: 0, was_terminated: false }
    }

    pub(super) fn find(&mut self, id: usize) -> Option<&mut Process> {
        self.all.iter_mut().find(|process| process.id == id)
    }

    pub(super) fn is_zombie(&self, id: usize) -> bool {
        self.zombies.iter().any(|zombie| zombie.id == id)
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

    pub fn is_first_process(&mut self) -> bool {
        self.threads.current().process == self.processes.all[0].id
    }

    /// Adds a copy of the current process with one thread, and returns its id.
    pub fn fork(&mut self, registers: Registers, space: usize) -> Result {
        if self.processes.all.len() == MAX_PROCESSES {
            return unsupported(format!("a node with more than {MAX_PROCESSES} processes"));
        }
        let stack = self.threads.current().signals.stack.clone();
        let id = self.threads.spawn(registers);
        let thread = self.threads.find(id).expect("a new thread");
        thread.process = id;
        thread.signals.stack = stack;
        let parent = self.process().clone();
        let alarms = BTreeMap::new();
        let child =
            Process { id, parent: parent.id, space, pending: 0, received: 0, alarms, ..parent };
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
        process.actions.retain(|_, action| action.handler == SIG_IGN);
        process.alarms.retain(|id, _| *id == super::alarms::INTERVAL_TIMER);
        let thread = self.threads.current();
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
        let Process { id, parent, .. } = *self.process();
        let Processes { all, zombies, .. } = &mut self.processes;
        all.retain(|process| process.id != id);
        all.iter_mut().filter(|child| child.parent == id).for_each(|child| child.parent = INIT);
        zombies.retain(|zombie| zombie.parent != id);
        if let Some(process) = self.processes.find(parent) {
            let action = process.action(SIGCHLD);
            if action.handler != SIG_IGN && !action.has(SA_NOCLDWAIT) {
                self.processes.zombies.push(Zombie { id, parent, failure });
            }
            self.signal_process(parent, SIGCHLD);
        }
        self.threads.wake_all(Wait::Child);
    }

    /// Waits for the end of the child `wanted`, or of any. Returns `None` only with `WNOHANG`.
    pub fn wait_for_child(&mut self, wanted: Option<usize>, flags: i32) -> Result<Option<Zombie>> {
        let me = self.process().id;
        let matches = |id, parent| parent == me && wanted.is_none_or(|wanted| wanted == id);
        let Processes { all, zombies, .. } = &mut self.processes;
        match zombies.iter().position(|zombie| matches(zombie.id, zombie.parent)) {
            Some(index) if flags & WNOWAIT != 0 => Ok(Some(zombies[index])),
            Some(index) => Ok(Some(zombies.remove(index))),
            None if !all.iter().any(|child| matches(child.id, child.parent)) => errno(ECHILD),
            None if flags & WNOHANG != 0 => self.wait_in_poll(Some(0)).map(|()| None),
            None => self.wait(Wait::Child, None).map(|()| None),
        }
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
