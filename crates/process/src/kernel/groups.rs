//! Process groups and sessions, and the stopping of processes.

use std::collections::BTreeSet;

use libc::*;

use super::processes::{INIT, Process, Processes};
use super::signals::{SignalInfo, Target};
use super::waits::Change;
use super::{Kernel, Result, Stop, errno};

/// The place of a process among the others. It keeps it until its parent has waited for it.
#[derive(Clone, Copy)]
pub(crate) struct Member {
    pub id: usize,
    pub parent: usize,
    pub group: usize,
    pub session: usize,
    pub(super) exit_signal: i32,
    pub(super) parent_thread: usize,
}

impl Process {
    pub(super) fn member(&self) -> Member {
        let Process { id, parent, group, session, ties, .. } = *self;
        Member {
            id,
            parent,
            group,
            session,
            exit_signal: ties.exit_signal,
            parent_thread: ties.parent_thread,
        }
    }
}

impl Processes {
    pub(super) fn members(&self) -> impl Iterator<Item = Member> {
        self.all.iter().map(Process::member).chain(self.zombies.iter().map(|zombie| zombie.member))
    }

    /// Returns whether no member of a group has a parent in another group of its session.
    fn is_orphaned(&self, group: usize) -> bool {
        !self.all.iter().filter(|child| child.group == group).any(|child| {
            self.all.iter().any(|parent| {
                parent.id == child.parent
                    && parent.group != group
                    && parent.session == child.session
            })
        })
    }
}

impl Kernel {
    /// Returns the process `id`, or the current one for 0.
    pub fn member(&mut self, id: i32) -> Result<Member> {
        let id = if id == 0 { self.process().id } else { id as usize };
        if id == INIT {
            return Ok(Member {
                id,
                parent: 0,
                group: id,
                session: id,
                exit_signal: 0,
                parent_thread: 0,
            });
        }
        self.processes.members().find(|member| member.id == id).ok_or(Stop::Errno(ESRCH))
    }

    pub fn join_group(&mut self, id: i32, group: i32) -> Result<()> {
        if group < 0 || group == 0 && id < 0 {
            return errno(EINVAL);
        }
        let me = self.process().member();
        let Member { id, parent, session, .. } = self.member(id)?;
        let group = if group == 0 { id } else { group as usize };
        let exists =
            self.processes.members().any(|other| (other.group, other.session) == (group, session));
        match self.processes.find(id) {
            _ if id != me.id && parent != me.id => return errno(ESRCH),
            _ if session != me.session => return errno(EPERM),
            Some(child) if id != me.id && child.ties.has_executed => return errno(EACCES),
            _ if session == id || group != id && !exists => return errno(EPERM),
            Some(process) => process.group = group,
            None => {
                let zombies = self.processes.zombies.iter_mut().map(|zombie| &mut zombie.member);
                zombies.filter(|zombie| zombie.id == id).for_each(|zombie| zombie.group = group);
            }
        }
        Ok(())
    }

    pub fn start_session(&mut self) -> Result {
        let id = self.process().id;
        if self.processes.members().any(|member| member.group == id) {
            return errno(EPERM);
        }
        self.process().group = id;
        self.process().session = id;
        Ok(id)
    }

    fn is_stopped(&mut self, id: usize) -> bool {
        self.threads.iter_mut().any(|thread| thread.process == id && thread.is_stopped)
    }

    pub(super) fn set_stopped(&mut self, id: usize, is_stopped: bool) {
        for thread in self
            .threads
            .iter_mut()
            .filter(|thread| thread.process == id && thread.is_stopped != is_stopped)
        {
            thread.is_stopped = is_stopped;
            // It repeats its call when it continues, and takes no wake-up from others until then.
            thread.interrupt();
        }
    }

    /// Takes the default action of a signal that stops the current process.
    pub(super) fn stop_process(&mut self, signal: i32) {
        let me = self.process().member();
        if signal == SIGSTOP || !self.processes.is_orphaned(me.group) {
            self.set_stopped(me.id, true);
            self.report_to_parent(me, Change::Stopped(signal));
        }
    }

    pub(super) fn continue_process(&mut self, id: usize) {
        if self.is_stopped(id)
            && let Ok(member) = self.member(id as i32)
        {
            self.set_stopped(id, false);
            self.report_to_parent(member, Change::Continued);
        }
    }

    /// Returns the groups that have a stopped member, and are not orphaned.
    pub(super) fn stopped_groups(&mut self) -> BTreeSet<usize> {
        let mut members = Vec::from_iter(self.processes.members());
        members.retain(|member| {
            self.is_stopped(member.id) && !self.processes.is_orphaned(member.group)
        });
        members.iter().map(|member| member.group).collect()
    }

    /// Hangs up on those of `groups` that are now orphaned, since nobody would continue them.
    pub(super) fn hang_up_orphans(&mut self, mut groups: BTreeSet<usize>) {
        groups.retain(|group| self.processes.is_orphaned(*group));
        for group in groups {
            for signal in [SIGHUP, SIGCONT] {
                self.send_signal(Target::Group(group), SignalInfo::from_kernel(signal));
            }
        }
    }
}
