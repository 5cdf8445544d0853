//! What a thread has asked of the scheduler. It is reported back, but changes no schedule: without
//! real-time policies, which need privileges, Linux guarantees no order either.

/// The mask of the two processors that every node has, whatever the real machine has.
pub(crate) const PROCESSORS: u8 = 0b11;

#[derive(Clone, Copy, Default)]
pub(crate) struct Scheduling {
    pub policy: i32,
    pub resets_on_fork: bool,
    pub nice: i32,
    pub excluded_processors: u8,
    pub io_priority: i32,
    /// In nanoseconds, or 0 for the default.
    pub timer_slack: usize,
}

impl Scheduling {
    pub(super) fn inherited(self) -> Scheduling {
        Scheduling { resets_on_fork: false, ..self }
    }

    pub fn affinity(self) -> u8 {
        PROCESSORS & !self.excluded_processors
    }
}
