//! Simulated signals. A thread takes one at the end of a system call, which it may interrupt.

mod pending;
mod routing;
mod sending;

use std::ops::Range;

use libc::*;

use super::processes::{INIT, Process};
use super::threads::Wait;
use super::{Kernel, Result, Stop, errno};
use crate::executable::Failure;

pub(crate) use pending::{Pending, SignalInfo};
pub(crate) use sending::Target;

/// The error of an interrupted call that `SA_RESTART` repeats. Programs never see it.
pub(crate) const ERESTARTSYS: i32 = 512;
/// Shells and the JVM exit with this code plus the number of a fatal signal.
const SIGNAL_EXIT_CODE: i32 = 128;
const STOPS: SignalSet = bit(SIGSTOP) | bit(SIGTSTP) | bit(SIGTTIN) | bit(SIGTTOU);
pub(super) const UNBLOCKABLE: SignalSet = bit(SIGKILL) | bit(SIGSTOP);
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
    pub(super) pending: Pending,
    /// The signals that `sigtimedwait` waits for.
    pub(super) awaited: SignalSet,
    /// The signals of its process that only it takes, while they are pending.
    pub(super) reserved: SignalSet,
    /// The mask to restore after a call that has its own, such as `sigsuspend`.
    pub(super) saved_mask: Option<SignalSet>,
    /// The stack of `sigaltstack`.
    pub stack: Option<Range<usize>>,
}

impl ThreadSignals {
    pub(super) fn accepts(&self, set: SignalSet) -> bool {
        set & (!self.mask | self.awaited) != 0
    }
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
        let id = process.id;
        if new.is_some() && process.ignores(signal) && self.model.has_signal_details() {
            self.discard_signals(id, bit(signal));
        }
        Ok(old)
    }

    /// Returns whether `SIGPIPE` is still ignored, as it is when a Rust program starts.
    pub fn inherits_ignored_sigpipe(&mut self) -> bool {
        !self.has_guest() && !self.process().actions.contains_key(&SIGPIPE)
    }

    pub fn set_mask(&mut self, mask: SignalSet) {
        self.threads.current().signals.mask = mask & !UNBLOCKABLE;
        self.reroute_signals(mask);
    }

    /// Replaces the mask until the current call has ended.
    pub fn set_mask_for_call(&mut self, mask: SignalSet) {
        let signals = &mut self.threads.current().signals;
        signals.saved_mask.get_or_insert(signals.mask);
        self.set_mask(mask);
    }

    pub fn pending_signals(&self) -> SignalSet {
        let thread = self.threads.running();
        let process = self.processes.all.iter().find(|process| process.id == thread.process);
        thread.signals.pending.set | process.map_or(0, |process| process.pending.set)
    }

    /// Sends the harness's `SIGTERM` to the first process.
    pub(super) fn terminate(&mut self) {
        self.processes.was_terminated = true;
        let info =
            SignalInfo { signal: SIGTERM, code: SI_USER, pid: INIT as i32, ..Default::default() };
        self.send_signal(Target::Process(self.processes.all[0].id), info);
    }

    /// Returns whether a process that ends like this has only obeyed that signal.
    pub fn is_shutdown(&self, failure: Failure) -> bool {
        let usual = [Failure::Signal(SIGTERM), Failure::Code((SIGNAL_EXIT_CODE + SIGTERM) as u8)];
        self.processes.was_terminated && usual.contains(&failure)
    }

    /// Returns the failure of the node, if the current process is a child and this end is a crash.
    pub fn child_crash(&mut self, end: Failure) -> Option<Failure> {
        let Failure::Signal(signal) = end else { return None };
        let is_crash =
            bit(signal) & CRASHES & !self.process().received != 0 && !self.process().is_healthcheck;
        (is_crash && self.model.reports_child_crashes() && !self.is_first_process())
            .then_some(Failure::ChildSignal(signal))
    }

    /// Removes the lowest pending signal of `set`.
    pub(super) fn dequeue(&mut self, set: SignalSet) -> Option<SignalInfo> {
        let signal = lowest(self.pending_signals() & set)?;
        let own = self.threads.current().signals.pending.take(signal);
        let info = own.or_else(|| self.process().pending.take(signal))?;
        if !self.model.has_signal_details() {
            let code = if own.is_some() { SI_TKILL } else { SI_USER };
            return Some(SignalInfo { uid: 0, ..self.own_signal(signal, code) });
        }
        if info.code == SI_TIMER
            && let Ok(alarm) = self.alarm(info.pid)
        {
            alarm.overruns = info.uid;
        }
        Some(info)
    }

    /// Discards ignored signals, obeys those that stop the process, and returns the next one that
    /// the current thread has to take.
    pub(super) fn next_signal(&mut self) -> Option<i32> {
        while !self.threads.current().is_stopped {
            let own = &self.threads.running().signals;
            let signal = lowest((own.pending.set | self.unreserved_signals()) & !own.mask)?;
            let stops =
                bit(signal) & STOPS != 0 && self.process().action(signal).handler == SIG_DFL;
            if !stops && !self.process().ignores(signal) {
                return Some(signal);
            }
            self.dequeue(bit(signal));
            if stops {
                self.stop_process(signal);
            }
        }
        None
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
        let signals = &mut self.threads.current().signals;
        let blocked_again = std::mem::take(&mut signals.awaited) & signals.mask;
        if blocked_again != 0 && self.model.routes_signals() {
            self.reroute_signals(blocked_again);
        }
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
