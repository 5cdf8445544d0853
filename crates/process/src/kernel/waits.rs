//! How parents learn what has happened to their children, and who adopts orphans.

use libc::*;

use super::groups::Member;
use super::processes::{Process, Processes, USER_ID};
use super::signals::{SignalInfo, Target};
use super::threads::{Thread, Wait};
use super::{Kernel, Result, errno};
use crate::executable::Failure;

#[derive(Clone, Copy)]
pub(crate) enum Change {
    Exited(u8),
    Killed(i32),
    Stopped(i32),
    Continued,
}

/// A process that has ended, and that its parent has not waited for.
#[derive(Clone, Copy)]
pub(super) struct Zombie {
    pub member: Member,
    end: Change,
}

/// The children that a call waits for.
#[derive(Clone, Copy)]
pub(crate) enum Children {
    Any,
    One(usize),
    InGroup(usize),
}

impl Change {
    /// Returns the status of `wait`.
    pub fn status(self) -> i32 {
        match self {
            Change::Exited(code) => W_EXITCODE(code.into(), 0),
            Change::Killed(signal) => W_EXITCODE(0, signal),
            Change::Stopped(signal) => W_STOPCODE(signal),
            Change::Continued => 0xffff,
        }
    }

    pub fn info(self, child: usize) -> SignalInfo {
        let (code, status) = match self {
            Change::Exited(code) => (CLD_EXITED, code.into()),
            Change::Killed(signal) => (CLD_KILLED, signal),
            Change::Stopped(signal) => (CLD_STOPPED, signal),
            Change::Continued => (CLD_CONTINUED, SIGCONT),
        };
        SignalInfo {
            signal: SIGCHLD,
            code,
            status,
            pid: child as i32,
            uid: USER_ID,
            ..Default::default()
        }
    }

    /// Returns the option of `waitid` that asks for it.
    fn option(self) -> i32 {
        match self {
            Change::Exited(_) | Change::Killed(_) => WEXITED,
            Change::Stopped(_) => WSTOPPED,
            Change::Continued => WCONTINUED,
        }
    }
}

impl Kernel {
    /// Turns the current process into a zombie, and passes on its children.
    pub(super) fn retire_process(&mut self, failure: Option<Failure>) {
        let me = self.process().member();
        let stopped_groups = self.stopped_groups();
        let mut reaper = me.parent;
        while let Some(ancestor) = self.processes.find(reaper)
            && !ancestor.ties.is_subreaper
        {
            reaper = ancestor.parent;
        }
        self.processes.all.retain(|process| process.id != me.id);
        self.reparent(|child| child.parent == me.id, reaper);
        let ended = Vec::from_iter(
            self.processes.zombies.extract_if(.., |zombie| zombie.member.parent == me.id),
        );
        for Zombie { member, end } in ended {
            self.report_to_parent(Member { parent: reaper, exit_signal: SIGCHLD, ..member }, end);
        }
        self.hang_up_orphans(stopped_groups);
        let end = match failure {
            None => Change::Exited(0),
            Some(Failure::Code(code)) => Change::Exited(code),
            Some(Failure::Signal(signal) | Failure::ChildSignal(signal)) => Change::Killed(signal),
        };
        self.report_to_parent(me, end);
        self.wake_process_watchers(me.id);
    }

    /// Passes the children of the current thread, which ends, to its process.
    pub fn leave_children(&mut self) {
        let Thread { id, process, .. } = *self.threads.current();
        self.reparent(|child| child.ties.parent_thread == id, process);
    }

    fn reparent(&mut self, is_orphan: impl Fn(&Process) -> bool, parent: usize) {
        let mut signals = Vec::new();
        for child in self.processes.all.iter_mut().filter(|child| is_orphan(child)) {
            let (signal, pid) = (child.ties.parent_death_signal, child.parent as i32);
            if signal != 0 {
                child.received |= 1 << (signal - 1);
                signals.push((
                    child.id,
                    SignalInfo { signal, pid, uid: USER_ID, ..Default::default() },
                ));
            }
            if child.parent != parent {
                child.ties.exit_signal = SIGCHLD;
            }
            child.parent = parent;
            child.ties.parent_thread = parent;
        }
        signals.into_iter().for_each(|(id, info)| self.send_signal(Target::Process(id), info));
    }

    pub(super) fn report_to_parent(&mut self, child: Member, change: Change) {
        if let Some(parent) = self.processes.find(child.parent) {
            let action = parent.action(SIGCHLD);
            let signal = if let Some(process) = self.processes.find(child.id) {
                process.ties.unreported = Some(change);
                if action.has(SA_NOCLDSTOP) { 0 } else { SIGCHLD }
            } else {
                if child.exit_signal != SIGCHLD
                    || action.handler != SIG_IGN && !action.has(SA_NOCLDWAIT)
                {
                    self.processes.zombies.push(Zombie { member: child, end: change });
                }
                child.exit_signal
            };
            if signal != 0 {
                self.send_signal_via(
                    Some(child.parent_thread),
                    Target::Process(child.parent),
                    SignalInfo { signal, ..change.info(child.id) },
                );
            }
        }
        self.threads.wake_all(Wait::Child);
    }

    /// Waits for a change with the `options` of `waitid`. Returns `None` only with `WNOHANG`.
    pub fn wait_for_child(
        &mut self,
        wanted: Children,
        options: i32,
    ) -> Result<Option<(usize, Change)>> {
        let me = self.process().id;
        let has = |option| options & option != 0;
        let matches = |child: Member| {
            let is_wanted = match wanted {
                Children::Any => true,
                Children::One(id) => child.id == id,
                Children::InGroup(group) => child.group == group,
            };
            child.parent == me
                && is_wanted
                && (has(__WALL) || has(__WCLONE) == (child.exit_signal != SIGCHLD))
        };
        let Processes { all, zombies, .. } = &mut self.processes;
        if has(WEXITED)
            && let Some(index) = zombies.iter().position(|zombie| matches(zombie.member))
        {
            let Zombie { member, end } =
                if has(WNOWAIT) { zombies[index] } else { zombies.remove(index) };
            return Ok(Some((member.id, end)));
        }
        for child in all.iter_mut().filter(|child| matches(child.member())) {
            if let Some(change) = child.ties.unreported.filter(|change| has(change.option())) {
                child.ties.unreported.take_if(|_| !has(WNOWAIT));
                return Ok(Some((child.id, change)));
            }
        }
        if !all.iter().any(|child| matches(child.member())) {
            return errno(ECHILD);
        }
        if has(WNOHANG) {
            self.wait_in_poll(Some(0))?
        } else {
            self.wait(Wait::Child, None)?
        }
        Ok(None)
    }
}
