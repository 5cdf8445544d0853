//! Suspends a thread before a call for a file or socket, as a slow disk or scheduler would.

use libc::*;

use super::Kernel;
use crate::wire::PlannedStall;

#[derive(Default)]
pub(super) struct Stalls {
    pub planned: Option<PlannedStall>,
    /// The call at which a thread has stalled in this step, and for how many microseconds.
    pub begun: Option<(String, u64)>,
}

/// Returns the name of a call's family, if a thread can stall before it.
#[allow(non_upper_case_globals, reason = "the names are those of libc")]
pub(crate) fn family(number: c_long) -> Option<&'static str> {
    Some(match number {
        SYS_read | SYS_readv | SYS_pread64 | SYS_preadv => "read",
        SYS_write | SYS_writev | SYS_pwrite64 | SYS_pwritev => "write",
        SYS_recvfrom | SYS_recvmsg => "recv",
        SYS_sendto | SYS_sendmsg => "send",
        SYS_open | SYS_openat => "open",
        SYS_rename | SYS_renameat | SYS_renameat2 => "rename",
        SYS_unlink | SYS_unlinkat => "unlink",
        SYS_fsync | SYS_fdatasync => "fsync",
        SYS_connect => "connect",
        SYS_close => "close",
        _ => return None,
    })
}

impl Kernel {
    /// Counts a call of the current thread. Returns for how long it stalls first, if it does.
    pub fn stall_before(&mut self, family: &str) -> Option<u64> {
        let planned = self.stalls.planned.as_mut()?;
        planned.call -= u8::from(!self.threads.current().is_internal);
        let due = self.stalls.planned.take_if(|planned| planned.call == 0)?;
        let micros @ 1.. = due.until.saturating_sub(self.now) else { return None };
        self.stalls.begun = Some((family.to_string(), micros));
        Some(micros)
    }
}
