//! Measures memory with `sysinfo`.

use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use sysinfo::{MemoryRefreshKind, Pid, ProcessRefreshKind, ProcessesToUpdate, System};

/// On macOS, each `System` takes a reference to a Mach port that it never returns.
fn system() -> MutexGuard<'static, System> {
    static SYSTEM: LazyLock<Mutex<System>> = LazyLock::new(|| Mutex::new(System::new()));
    SYSTEM.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn resident() -> Option<u64> {
    resident_of(std::process::id())
}

/// Returns the working set on Windows, and the resident size on macOS. Neither includes pages that the
/// system has compressed or swapped out, which it does once it has none [`available`].
pub(super) fn resident_of(pid: u32) -> Option<u64> {
    let (pid, mut system) = (Pid::from_u32(pid), system());
    let only_memory = ProcessRefreshKind::nothing().with_memory();
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), true, only_memory);
    // `sysinfo` reports a failed call as 0.
    Some(system.process(pid)?.memory()).filter(|bytes| *bytes > 0)
}

/// Only processes on Linux share the pages of a fork.
pub(super) use resident_of as share_of;

/// Returns the memory that no program uses.
pub(super) fn available() -> Option<u64> {
    let mut system = system();
    system.refresh_memory_specifics(MemoryRefreshKind::nothing().with_ram());
    // On macOS, `available_memory` includes the active pages of other programs.
    let (total, used) = (system.total_memory(), system.used_memory());
    (used > 0).then(|| total.saturating_sub(used))
}

/// Neither system has a common way to limit the memory of one process.
pub(super) fn growth_limit(_threads: usize) -> Option<u64> {
    None
}

pub(super) fn threads(cores: usize) -> usize {
    cores
}
