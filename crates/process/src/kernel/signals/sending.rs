//! Sends signals to threads, processes and groups. Only those of the node exist.

use libc::*;

use super::pending::FIRST_REAL_TIME;
use super::{STOPS, SignalInfo, SignalSet, bit, check_signal};
use crate::kernel::processes::{INIT, USER_ID};
use crate::kernel::{Kernel, Result, errno, unsupported};

/// The most signals that a node queues, whatever `RLIMIT_SIGPENDING` says.
const MAX_QUEUED: usize = 8192;

#[derive(Clone, Copy)]
pub(crate) enum Target {
    Thread(usize),
    Process(usize),
    Group(usize),
    /// Every process but this one.
    AllExcept(usize),
}

impl Kernel {
    /// Returns the processes that a signal would reach, including those that have ended.
    pub fn recipients(&mut self, target: Target) -> Vec<usize> {
        let members = self.processes.members();
        let reached = members.filter(|member| match target {
            Target::Thread(id) => {
                self.threads.find(id).is_some_and(|thread| thread.process == member.id)
            }
            Target::Process(id) => member.id == id,
            Target::Group(id) => member.group == id,
            Target::AllExcept(id) => member.id != id,
        });
        reached.map(|member| member.id).collect()
    }

    /// Sends a valid signal. A target that does not exist is ignored.
    pub fn send_signal(&mut self, target: Target, info: SignalInfo) {
        self.send_signal_via(None, target, info);
    }

    /// Like [`send_signal`](Self::send_signal), but prefers a `thread` to the main one.
    pub fn send_signal_via(&mut self, thread: Option<usize>, target: Target, info: SignalInfo) {
        let may_queue = self.model.has_signal_details();
        for id in self.recipients(target) {
            match info.signal {
                SIGCONT => {
                    self.discard_signals(id, STOPS);
                    self.continue_process(id);
                }
                SIGKILL => self.set_stopped(id, false),
                signal if bit(signal) & STOPS != 0 => self.discard_signals(id, bit(SIGCONT)),
                _ => {}
            }
            if let Target::Thread(thread) = target
                && let Some(thread) = self.threads.find(thread)
            {
                thread.signals.pending.add(info, may_queue);
                thread.interrupt();
            } else if let Some(process) = self.processes.find(id) {
                process.pending.add(info, may_queue);
                self.route_signal(id, info.signal, thread.unwrap_or(id));
            }
        }
        self.wake_signal_readers(bit(info.signal));
    }

    pub(super) fn discard_signals(&mut self, id: usize, set: SignalSet) {
        let threads = self.threads.iter_mut().filter(|thread| thread.process == id);
        threads.for_each(|thread| thread.signals.pending.discard(set));
        if let Some(process) = self.processes.find(id) {
            process.pending.discard(set);
        }
    }

    /// Describes a signal that the current process sends.
    pub fn own_signal(&mut self, signal: i32, code: i32) -> SignalInfo {
        SignalInfo {
            signal,
            code,
            pid: self.process().id as i32,
            uid: USER_ID,
            ..SignalInfo::default()
        }
    }

    /// Sends a signal from the current process. The signal 0 only checks that the target exists.
    pub fn send_own_signal(&mut self, target: Target, info: SignalInfo) -> Result {
        let (thread, target) = self.resolve_thread_id(target);
        let recipients = self.recipients(target);
        if recipients.is_empty() {
            let is_init =
                matches!(target, Target::Process(INIT)) && self.model.has_process_groups();
            return errno(if is_init { EPERM } else { ESRCH });
        }
        if info.signal == 0 {
            return Ok(0);
        }
        check_signal(info.signal)?;
        if bit(info.signal) & STOPS != 0 && !self.has_guest() {
            return unsupported("a signal that stops a process");
        }
        if info.signal >= FIRST_REAL_TIME {
            self.check_queues(recipients[0], info.code)?;
        }
        self.send_signal_via(thread, target, info);
        let me = self.process().id;
        for process in &mut self.processes.all {
            if process.id != me && recipients.contains(&process.id) {
                process.received |= bit(info.signal);
            }
        }
        Ok(0)
    }

    /// Returns the preferred thread and the real target. Linux takes the id of any thread for that
    /// of its process.
    fn resolve_thread_id(&mut self, target: Target) -> (Option<usize>, Target) {
        if let Target::Process(id) = target
            && self.model.routes_signals()
            && let Some(thread) = self.threads.find(id)
        {
            return (Some(id), Target::Process(thread.process));
        }
        (None, target)
    }

    fn check_queues(&mut self, recipient: usize, code: i32) -> Result<()> {
        let shared = self.processes.all.iter().map(|process| &process.pending);
        let queues = shared.chain(self.threads.iter_mut().map(|thread| &thread.signals.pending));
        let queued: usize = queues.map(|pending| pending.queue.len()).sum();
        let limit = self
            .processes
            .find(recipient)
            .map_or(usize::MAX, |process| process.soft_limit(RLIMIT_SIGPENDING));
        if queued >= limit && code != SI_USER {
            return errno(EAGAIN);
        }
        if queued >= MAX_QUEUED {
            return unsupported(format!("more than {MAX_QUEUED} pending signals"));
        }
        Ok(())
    }

    pub fn kill(&mut self, id: i32, signal: i32) -> Result {
        let target = match id {
            1.. => Target::Process(id as usize),
            _ if !self.model.has_process_groups() => {
                return unsupported("a signal to a process group");
            }
            0 => Target::Group(self.process().group),
            -1 => Target::AllExcept(self.process().id),
            _ => Target::Group(id.unsigned_abs() as usize),
        };
        let info = self.own_signal(signal, SI_USER);
        self.send_own_signal(target, info)
    }

    pub fn kill_thread(&mut self, id: usize, signal: i32) -> Result {
        let target = Target::Thread(self.named_thread(id)?.id);
        let info = self.own_signal(signal, SI_TKILL);
        self.send_own_signal(target, info)
    }
}
