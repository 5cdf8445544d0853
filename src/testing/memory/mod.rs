//! How much memory this process uses, and how much memory and how many cores it may use.
//!
//! Memory is measured on Linux, macOS and Windows. Under cargo-nextest, which starts a process for
//! each test, the processes that may run at the same time get equal shares of both.

#[cfg(not(any(windows, target_os = "macos")))]
mod linux;
#[cfg(any(windows, target_os = "macos"))]
mod macos_and_windows;

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

#[cfg(not(any(windows, target_os = "macos")))]
use linux as system;
#[cfg(any(windows, target_os = "macos"))]
use macos_and_windows as system;

/// The warning of a check for which [`allowed`] is `None`.
pub const UNMEASURED: &str = "memory cannot be measured on this system, so checks have no default \
                              limit, and one that needs too much may be killed without a verdict";

/// Returns the resident memory of this process in bytes, if the system reports it.
pub fn resident() -> Option<u64> {
    system::resident()
}

/// Returns the resident memory that this process should stay below, in bytes, if the system reports
/// it.
///
/// That is what it uses already, plus its share of three quarters of what the machine and its control
/// groups leave. Under a resource limit it is less, because those count memory that is only reserved.
pub fn allowed() -> Option<u64> {
    let share = system::available()? / 4 * 3 / test_processes() as u64;
    Some(resident()? + share.min(system::growth_limit(cores()).unwrap_or(u64::MAX)))
}

/// Returns the number of threads that a check uses by default: one for each core of its share, or only
/// one if the threads would use up much of what the resource limits allow.
pub fn cores() -> usize {
    static CORES: OnceLock<usize> = OnceLock::new();
    *CORES.get_or_init(|| {
        let all = std::thread::available_parallelism().map_or(1, usize::from);
        system::threads(all.div_ceil(test_processes()))
    })
}

/// Returns the number of processes that share the machine: 1, except under cargo-nextest.
pub(super) fn test_processes() -> usize {
    // People also export the second variable as a setting, so it does not show that nextest is running.
    if std::env::var_os("NEXTEST").is_none() {
        return 1;
    }
    // nextest sets it to a number since 0.9.130. Its default is a process for each core.
    let count = std::env::var("NEXTEST_TEST_THREADS").unwrap_or_default();
    count.parse().or_else(|_| std::thread::available_parallelism()).map_or(1, NonZeroUsize::get)
}

/// Makes another process count toward memory limits, until this is dropped.
#[doc(hidden)]
#[derive(Debug)]
pub struct CountedProcess(Arc<Usage>);

/// The memory of a process. Most are idle snapshots, which need not be read again.
#[derive(Debug)]
struct Usage {
    pid: u32,
    resident: AtomicU64,
    is_stale: AtomicBool,
}

impl Usage {
    fn resident(&self) -> u64 {
        if self.is_stale.swap(false, Relaxed) {
            self.resident.store(system::resident_of(self.pid).unwrap_or(0), Relaxed);
        }
        self.resident.load(Relaxed)
    }
}

fn counted_processes() -> MutexGuard<'static, Vec<Arc<Usage>>> {
    static PROCESSES: Mutex<Vec<Arc<Usage>>> = Mutex::new(Vec::new());
    PROCESSES.lock().unwrap_or_else(PoisonError::into_inner)
}

impl CountedProcess {
    pub fn new(pid: u32) -> CountedProcess {
        let usage = Arc::new(Usage { pid, resident: 0.into(), is_stale: true.into() });
        counted_processes().push(Arc::clone(&usage));
        CountedProcess(usage)
    }

    /// Records that the process has run, so that it may have grown.
    pub fn note_activity(&self) {
        self.0.is_stale.store(true, Relaxed);
    }
}

impl Drop for CountedProcess {
    fn drop(&mut self) {
        counted_processes().retain(|usage| !Arc::ptr_eq(usage, &self.0));
    }
}

/// Returns whether this process and the counted ones together use at least `bytes`.
pub(super) fn has_reached(bytes: u64) -> bool {
    let Some(own) = resident() else { return false };
    let others = counted_processes().clone();
    let total = |size: fn(&Usage) -> u64| own + others.iter().map(|it| size(it)).sum::<u64>();
    // The first sum is cheap, but counts the pages that forks share once for each of them.
    total(Usage::resident) >= bytes && total(|it| system::share_of(it.pid).unwrap_or(0)) >= bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resident_memory_includes_an_allocation_and_is_below_the_limit() {
        const SIZE: usize = 64 << 20;
        let block = std::hint::black_box(vec![1_u8; SIZE]);
        let (resident, allowed) = (resident().expect("measured"), allowed().expect("measured"));
        assert!(block.len() as u64 <= resident && resident < allowed, "{resident} {allowed}");
    }
}
