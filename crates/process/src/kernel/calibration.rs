//! Lets .NET measure the speed of the processor, although computing takes no time.
//!
//! It lengthens loops of `getcpu`, of `pause` and of memory accesses exponentially until they take
//! some microseconds, so it would never reach the number of clock reads after which any thread
//! pauses. Other runtimes get no earlier pauses, because each is a step of the run.

use libc::*;

use super::Kernel;

/// The number of clock reads, or calls of `getcpu`, in a row that start a measurement.
const FREE_READS: u8 = 32;
/// The number of clock reads that then take time, and the microseconds that each takes.
const SLOW_READS: u8 = 64;
const READ_MICROS: u64 = 10;

impl Kernel {
    /// Recognises .NET by the names of its threads, because its executables can have any name.
    pub fn note_thread_name(&mut self, name: &[u8]) {
        if name.starts_with(b".NET ") && self.model.detects_calibration() {
            self.process().is_dotnet = true;
        }
    }

    /// Returns after how many clock reads of the current thread one takes time, if any does.
    pub fn free_clock_reads(&mut self) -> Option<u8> {
        let streak = self.threads.current().clock_streak;
        (self.process().is_dotnet && streak < FREE_READS + SLOW_READS)
            .then(|| FREE_READS.saturating_sub(streak))
    }

    /// Records a call of a guest, which `is_exhausted` if it has no free clock read left. Returns
    /// the call's duration if it belongs to a measurement.
    pub fn track_calibration(&mut self, number: c_long, is_exhausted: bool) -> Option<u64> {
        let is_read = [SYS_clock_gettime, SYS_gettimeofday, SYS_time].contains(&number);
        let is_slow = is_read && is_exhausted && self.free_clock_reads().is_some();
        let streak = &mut self.threads.current().clock_streak;
        if is_slow {
            *streak = FREE_READS.max(*streak) + 1;
        } else if number == SYS_getcpu {
            *streak += u8::from(*streak < FREE_READS);
        } else if !is_read {
            *streak = 0;
        }
        is_slow.then_some(READ_MICROS)
    }
}
