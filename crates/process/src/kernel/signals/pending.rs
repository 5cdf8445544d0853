//! The signals that have been sent to a thread or a process, and not yet taken.

use libc::{SI_KERNEL, SI_TIMER};

use super::{SignalSet, bit};

/// Signals from this one on are queued each time that they are sent.
pub(super) const FIRST_REAL_TIME: i32 = 32;

/// A `siginfo_t`. A timer has its id in `pid`, and its overruns in `uid`.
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

impl SignalInfo {
    pub fn from_kernel(signal: i32) -> SignalInfo {
        SignalInfo { signal, code: SI_KERNEL, ..SignalInfo::default() }
    }

    /// Returns the signal of a timer of `timer_create`. `si_timerid` overlaps `si_pid`.
    pub fn from_timer(signal: i32, id: i32) -> SignalInfo {
        SignalInfo { signal, code: SI_TIMER, pid: id, ..SignalInfo::default() }
    }

    /// Sets `si_overrun`, if the signal is that of such a timer. It overlaps `si_uid`.
    pub fn with_overruns(self, overruns: u32) -> SignalInfo {
        if self.code == SI_TIMER { SignalInfo { uid: overruns, ..self } } else { self }
    }

    /// Sets `si_value`.
    pub fn with_value(mut self, value: usize) -> SignalInfo {
        self.status = value as i32;
        self.rest[0] = (value >> i32::BITS) as i32;
        self
    }
}

#[derive(Clone, Default)]
pub(crate) struct Pending {
    pub set: SignalSet,
    /// The oldest is first.
    pub(super) queue: Vec<SignalInfo>,
}

impl Pending {
    /// Adds a signal. Unless it `may_queue`, it always merges with one of the same number.
    pub(super) fn add(&mut self, info: SignalInfo, may_queue: bool) {
        let is_timer = info.code == SI_TIMER;
        let key = |info: &SignalInfo| (info.signal, info.code, info.pid);
        if is_timer
            && let Some(earlier) = self.queue.iter_mut().find(|other| key(other) == key(&info))
        {
            earlier.uid =
                earlier.uid.saturating_add(info.uid).saturating_add(1).min(i32::MAX as u32);
        } else if self.set & bit(info.signal) == 0
            || may_queue && (is_timer || info.signal >= FIRST_REAL_TIME)
        {
            self.set |= bit(info.signal);
            self.queue.push(info);
        }
    }

    pub(super) fn take(&mut self, signal: i32) -> Option<SignalInfo> {
        let info = self.queue.remove(self.queue.iter().position(|info| info.signal == signal)?);
        if self.queue.iter().all(|other| other.signal != signal) {
            self.set &= !bit(signal);
        }
        Some(info)
    }

    pub(super) fn discard(&mut self, set: SignalSet) {
        self.set &= !set;
        self.queue.retain(|info| bit(info.signal) & set == 0);
    }
}
