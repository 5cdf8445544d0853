//! CPU time, and the limits that send a signal.
//!
//! Computing takes no time, so a thread has used only the pauses that were imposed on its busy loops.

use libc::*;

use super::signals::{SignalInfo, Target};
use super::{Kernel, Result, errno};

/// A negative clock has the inverted id of its task above these bits, which give its kind.
pub(crate) const KIND_BITS: u32 = 3;
const OF_THREAD: clockid_t = 4;
const MICROS_PER_SECOND: u64 = 1_000_000;

pub(crate) fn is_cpu_clock(clock: clockid_t) -> bool {
    matches!(clock, clockid_t::MIN..0 | CLOCK_PROCESS_CPUTIME_ID | CLOCK_THREAD_CPUTIME_ID)
}

impl Kernel {
    /// Returns an id of a clock that means the same in every thread.
    pub(super) fn resolve_clock(&self, clock: clockid_t) -> clockid_t {
        let (task, kind) = match clock {
            CLOCK_PROCESS_CPUTIME_ID => (0, 0),
            CLOCK_THREAD_CPUTIME_ID => (0, OF_THREAD),
            ..0 => (!(clock >> KIND_BITS), clock & OF_THREAD),
            _ => return clock,
        };
        let thread = self.threads.running();
        let own = if kind == OF_THREAD { thread.id } else { thread.process };
        let task = if task == 0 { own as clockid_t } else { task };
        (!task << KIND_BITS) | kind
    }

    /// Reads a clock of CPU time, in microseconds.
    pub fn cpu_time(&self, clock: clockid_t) -> u64 {
        self.processes.cpu_times.get(&self.resolve_clock(clock)).copied().unwrap_or(0)
    }

    pub(super) fn charge_cpu_time(&mut self, micros: u64) {
        let before = self.cpu_time(CLOCK_PROCESS_CPUTIME_ID);
        for clock in [CLOCK_PROCESS_CPUTIME_ID, CLOCK_THREAD_CPUTIME_ID] {
            let clock = self.resolve_clock(clock);
            *self.processes.cpu_times.entry(clock).or_default() += micros;
        }
        self.update_timers();
        let [before, seconds] =
            [before, before + micros].map(|time| (time / MICROS_PER_SECOND) as usize);
        let id = self.process().id;
        let [soft, hard] =
            self.process().limits.get(&RLIMIT_CPU).copied().unwrap_or([usize::MAX; 2]);
        if seconds > before && seconds >= soft {
            let signal = if seconds >= hard { SIGKILL } else { SIGXCPU };
            self.send_signal(Target::Process(id), SignalInfo::from_kernel(signal));
        }
    }

    /// Returns how many bytes `RLIMIT_FSIZE` allows from `offset` on, and fails if there are none.
    pub(super) fn room_in_file(&mut self, offset: usize) -> Result {
        let limit = self.process().soft_limit(RLIMIT_FSIZE);
        if offset < limit {
            return Ok(limit - offset);
        }
        let thread = Target::Thread(self.threads.current().id);
        let info = self.own_signal(SIGXFSZ, SI_USER);
        self.send_signal(thread, info);
        errno(EFBIG)
    }
}
