//! Chooses the thread that takes a signal for a whole process.
//!
//! POSIX allows any thread, but programs rely on Linux's choice. Python, for example, runs a
//! handler only when its main thread wakes up.

use libc::SIG_IGN;

use super::{SignalSet, UNBLOCKABLE, bit};
use crate::kernel::Kernel;
use crate::kernel::threads::{Thread, Wait};

impl Kernel {
    /// Interrupts a thread that accepts a pending signal: the `preferred` one, or else the oldest.
    pub(super) fn route_signal(&mut self, process: usize, signal: i32, preferred: usize) {
        let set = bit(signal);
        if !self.model.routes_signals() {
            return self.threads.interrupt_one(process, set);
        }
        let has_handler =
            self.processes.find(process).is_some_and(|it| it.action(signal).handler > SIG_IGN);
        let mut threads =
            Vec::from_iter(self.threads.iter_mut().filter(|it| it.process == process));
        threads.iter_mut().for_each(|thread| thread.signals.reserved &= !set);
        threads.retain(|thread| thread.signals.accepts(set));
        // A spinning thread makes no call at which it could take the signal.
        let rank = |it: &&mut Thread| (it.wait == Some(Wait::Spin), it.id != preferred);
        let Some(thread) = threads.into_iter().min_by_key(rank) else { return };
        // A default action affects all threads at once, so whichever runs next takes it.
        if has_handler || thread.signals.awaited & set & !UNBLOCKABLE != 0 {
            thread.signals.reserved |= set;
        }
        thread.interrupt();
    }

    /// Returns the pending signals of the current process that no other thread is about to take.
    pub(super) fn unreserved_signals(&self) -> SignalSet {
        let Thread { id, process, .. } = *self.threads.running();
        let shared = self.processes.all.iter().find(|it| it.id == process);
        let Some(pending @ 1..) = shared.map(|it| it.pending.set) else { return 0 };
        let others = self.threads.of_process(process).filter(|thread| thread.id != id);
        others.fold(pending, |left, thread| left & !thread.signals.reserved)
    }

    /// Lets other threads take the signals that the current one blocks.
    pub(super) fn reroute_signals(&mut self, blocked: SignalSet) {
        let process = self.threads.running().process;
        let set @ 1.. = self.unreserved_signals() & blocked else { return };
        if !self.model.routes_signals() {
            return self.threads.interrupt_one(process, set);
        }
        for signal in (1..=SignalSet::BITS as i32).filter(|signal| set & bit(*signal) != 0) {
            self.route_signal(process, signal, process);
        }
    }

    /// Lets other threads take the signals of the current one, which ends.
    pub fn leave_signals(&mut self) {
        if self.model.routes_signals() {
            self.threads.current().signals.mask = SignalSet::MAX;
            self.reroute_signals(SignalSet::MAX);
        }
    }
}
