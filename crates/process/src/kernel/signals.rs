//! Simulated signals. A thread takes one at the end of a system call, which it may interrupt.

use std::ops::Range;

use libc::*;

use super::processes::Process;
use super::threads::{MAX_REAL_PID, PID, Wait};
use super::{Kernel, Result, Stop, errno, unsupported};
use crate::executable::Failure;

/// The error of an interrupted call that `SA_RESTART` repeats. Programs never see it.
pub(crate) const ERESTARTSYS: i32 = 512;
/// Shells and the JVM exit with this code plus the number of a fatal signal.
const SIGNAL_EXIT_CODE: i32 = 128;
const UNBLOCKABLE: SignalSet = bit(SIGKILL) | bit(SIGSTOP);
/// The signals that indicate a bug.
const CRASHES: SignalSet = bit(SIGSEGV) | bit(SIGABRT) | bit(SIGBUS) | bit(SIGILL) | bit(SIGFPE);

pub(crate) type SignalSet = u64;

const fn bit(signal: i32) -> SignalSet {
    1 << (signal - 1)
}

pub(crate) fn check_signal(signal: i32) -> Result<()> {
    if (1..=SignalSet::BITS as i32).contains(&signal) { Ok(()) } else { errno(EINVAL) }
}

/// The `sigaction` structure of the system call.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub(crate) struct Action {
    pub handler: usize,
    flags: u64,
    pub restorer: usize,
    mask: SignalSet,
}

impl Action {
    pub fn has(&self, flag: i32) -> bool {
        self.flags as i32 & flag != 0
    }
}

#[derive(Default)]
pub(crate) struct ThreadSignals {
    pub mask: SignalSet,
    pub(super) pending: SignalSet,
    /// The signals that `sigtimedwait` waits for.
    pub(super) awaited: SignalSet,
    /// The mask to restore after a call that has its own, such as `sigsuspend`.
    pub(super) saved_mask: Option<SignalSet>,
    /// The stack of `sigaltstack`.
    pub stack: Option<Range<usize>>,
}

/// A `siginfo_t`.
#[derive(Clone, Copy, Default)]
#[repr(C, align(8))]
pub(crate) struct SignalInfo {
    pub signal: i32,
    pub errno: i32,
    pub code: i32,
    pub padding: i32,
    pub pid: i32,
    pub uid: u32,
    pub status: i32,
    pub rest: [i32; 25],
}

/// A signal that the current thread has taken. If its action is the default, it is fatal.
pub(crate) struct Delivery {
    pub info: SignalInfo,
    pub action: Action,
    /// The mask to restore when the handler returns.
    pub mask: SignalSet,
}

impl Process {
    pub(super) fn action(&self, signal: i32) -> Action {
        self.actions.get(&signal).copied().unwrap_or_default()
    }

    fn ignores(&self, signal: i32) -> bool {
        match self.action(signal).handler {
            SIG_DFL => matches!(signal, SIGCHLD | SIGCONT | SIGURG | SIGWINCH),
            handler => handler == SIG_IGN,
        }
    }
}

impl Kernel {
    /// Returns the action of a signal, and replaces it with `new`.
    pub fn set_action(&mut self, signal: i32, new: Option<Action>) -> Result<Action> {
        check_signal(signal)?;
        if new.is_some() && bit(signal) & UNBLOCKABLE != 0 {
            return errno(EINVAL);
        }
        let process = self.process();
        let old = process.action(signal);
        process.actions.extend(new.map(|action| (signal, action)));
        Ok(old)
    }

    pub fn set_mask(&mut self, mask: SignalSet) {
        self.threads.current().signals.mask = mask & !UNBLOCKABLE;
        // Another thread has to take what this one now blocks.
        let Process { id, pending, .. } = *self.process();
        if pending & mask != 0 {
            self.threads.interrupt_one(id, pending & mask);
        }
    }

    /// Replaces the mask until the current call has ended.
    pub fn set_mask_for_call(&mut self, mask: SignalSet) {
        let signals = &mut self.threads.current().signals;
        signals.saved_mask.get_or_insert(signals.mask);
        self.set_mask(mask);
    }

    pub fn pending_signals(&mut self) -> SignalSet {
        self.threads.current().signals.pending | self.process().pending
    }

    /// Sends the harness's `SIGTERM` to the first process.
    pub(super) fn terminate(&mut self) {
        self.processes.was_terminated = true;
        self.signal_process(self.processes.all[0].id, SIGTERM);
    }

    /// Returns whether a process that ends like this has only obeyed that signal.
    pub fn is_shutdown(&self, failure: Failure) -> bool {
        let usual = [Failure::Signal(SIGTERM), Failure::Code((SIGNAL_EXIT_CODE + SIGTERM) as u8)];
        self.processes.was_terminated && usual.contains(&failure)
    }

    /// Returns the failure of the node, if the current process is a child and this end is a crash.
    pub fn child_crash(&mut self, end: Failure) -> Option<Failure> {
        let Failure::Signal(signal) = end else { return None };
        let is_crash = bit(signal) & CRASHES & !self.process().received != 0;
        (is_crash && self.model.reports_child_crashes() && !self.is_first_process())
            .then_some(Failure::ChildSignal(signal))
    }

    fn note_sender(&mut self, target: usize, signal: i32) {
        if target != self.process().id
            && let Some(process) = self.processes.find(target)
        {
            process.received |= bit(signal);
        }
    }

    pub(super) fn signal_process(&mut self, id: usize, signal: i32) {
        if let Some(process) = self.processes.find(id) {
            process.pending |= bit(signal);
            self.threads.interrupt_one(id, bit(signal));
        }
    }

    /// Handles `kill`. All processes of a node are in one group.
    pub fn kill(&mut self, target: i32, signal: i32) -> Result {
        let id = target as usize;
        if target <= 0 {
            return unsupported("a signal to a process group");
        }
        if self.processes.find(id).is_none() && !self.processes.is_zombie(id) {
            return errno(ESRCH);
        }
        if signal != 0 {
            check_sendable(signal)?;
            self.signal_process(id, signal);
            self.note_sender(id, signal);
        }
        Ok(0)
    }

    pub fn kill_thread(&mut self, id: usize, signal: i32) -> Result {
        // In a linked program, glibc knows the first thread by a real id.
        let is_real = !self.has_guest() && id <= MAX_REAL_PID && self.threads.find(id).is_none();
        let thread = self.threads.find(if is_real { PID } else { id }).ok_or(Stop::Errno(ESRCH))?;
        if signal != 0 {
            check_sendable(signal)?;
            thread.signals.pending |= bit(signal);
            thread.interrupt();
            let target = thread.process;
            self.note_sender(target, signal);
        }
        Ok(0)
    }

    /// Removes the lowest pending signal of `set`.
    fn dequeue(&mut self, set: SignalSet) -> Option<SignalInfo> {
        let signal = lowest(self.pending_signals() & set)?;
        let own = &mut self.threads.current().signals.pending;
        let code = if *own & bit(signal) != 0 {
            *own &= !bit(signal);
            SI_TKILL
        } else {
            self.process().pending &= !bit(signal);
            SI_USER
        };
        Some(SignalInfo { signal, code, pid: self.process().id as i32, ..SignalInfo::default() })
    }

    /// Discards ignored signals, and returns the next one that the current thread has to take.
    pub(super) fn next_signal(&mut self) -> Option<i32> {
        loop {
            let signal = lowest(self.pending_signals() & !self.threads.current().signals.mask)?;
            if !self.process().ignores(signal) {
                return Some(signal);
            }
            self.dequeue(bit(signal));
        }
    }

    /// Handles `sigtimedwait`.
    pub fn await_signal(&mut self, set: SignalSet, timeout: Option<u64>) -> Result<SignalInfo> {
        if let Some(info) = self.dequeue(set & !UNBLOCKABLE) {
            return Ok(info);
        }
        self.threads.current().signals.awaited = set;
        self.wait(Wait::Time, timeout)?;
        errno(EAGAIN)
    }

    /// Ends a call that has just blocked if a signal is due, and returns `Blocked` otherwise.
    pub fn interrupt_call(&mut self) -> Result {
        let call = self.threads.current().call;
        if call.sync.is_some() || self.next_signal().is_none() {
            return Err(Stop::Blocked);
        }
        let thread = self.threads.current();
        thread.interrupt();
        let id = thread.id;
        self.cancel_reference(id);
        match call.written {
            0 => errno(if call.deadline.is_some() { EINTR } else { ERESTARTSYS }),
            written => Ok(written),
        }
    }

    /// Returns the signal that the current thread takes now that its call has ended, if any.
    pub fn take_signal(&mut self) -> Option<Delivery> {
        self.threads.current().signals.awaited = 0;
        let Some(signal) = self.next_signal() else {
            let mask = self.threads.current().signals.saved_mask.take()?;
            self.set_mask(mask);
            return self.take_signal();
        };
        self.dequeue(bit(signal)).map(|info| self.deliver(info))
    }

    /// Takes the signal of a faulting instruction, which is fatal if it is blocked or ignored.
    pub fn take_fault(&mut self, info: SignalInfo) -> Delivery {
        self.process().received &= !bit(info.signal);
        let is_blocked = self.threads.current().signals.mask & bit(info.signal) != 0;
        if is_blocked || self.process().ignores(info.signal) {
            self.process().actions.remove(&info.signal);
        }
        self.deliver(info)
    }

    fn deliver(&mut self, info: SignalInfo) -> Delivery {
        if bit(info.signal) & CRASHES != 0 {
            self.note_crash_signal();
        }
        let action = self.process().action(info.signal);
        if action.has(SA_RESETHAND) {
            self.process().actions.remove(&info.signal);
        }
        let signals = &mut self.threads.current().signals;
        let mask = signals.saved_mask.take().unwrap_or(signals.mask);
        let itself = if action.has(SA_NODEFER) { 0 } else { bit(info.signal) };
        let in_handler = signals.mask | action.mask | itself;
        self.set_mask(in_handler);
        Delivery { info, action, mask }
    }
}

fn lowest(set: SignalSet) -> Option<i32> {
    (set != 0).then(|| set.trailing_zeros() as i32 + 1)
}

fn check_sendable(signal: i32) -> Result<()> {
    if matches!(signal, SIGSTOP | SIGTSTP | SIGTTIN | SIGTTOU) {
        return unsupported("a signal that stops a process");
    }
    check_signal(signal)
}
