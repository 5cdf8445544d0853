//! Copies of the kernel's clocks, in microseconds.
//!
//! They are statics because a memory allocator may read the time while the kernel is borrowed.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};

use libc::{CLOCK_PROCESS_CPUTIME_ID, CLOCK_THREAD_CPUTIME_ID};

use crate::kernel::Kernel;

static NOW: AtomicU64 = AtomicU64::new(0);
static POWERED_ON: AtomicU64 = AtomicU64::new(0);
static CLOCK_OFFSET: AtomicI64 = AtomicI64::new(0);
static PROCESS_CPU_TIME: AtomicU64 = AtomicU64::new(0);
static THREAD_CPU_TIME: AtomicU64 = AtomicU64::new(0);

/// Returns the node's virtual time.
pub(crate) fn now() -> u64 {
    NOW.load(Relaxed)
}

/// Returns the time since the machine was powered on, which the monotonic clock counts.
pub(crate) fn uptime() -> u64 {
    now() - POWERED_ON.load(Relaxed)
}

/// Returns how far the wall clock is ahead.
pub(crate) fn clock_offset() -> i64 {
    CLOCK_OFFSET.load(Relaxed)
}

/// Returns the simulated CPU time of the current process.
pub(crate) fn process_cpu_time() -> u64 {
    PROCESS_CPU_TIME.load(Relaxed)
}

/// Returns the simulated CPU time of the current thread.
pub(crate) fn thread_cpu_time() -> u64 {
    THREAD_CPU_TIME.load(Relaxed)
}

pub(super) fn set_now(time: u64) {
    NOW.store(time, Relaxed);
}

pub(super) fn set_powered_on(time: u64) {
    POWERED_ON.store(time, Relaxed);
}

pub(super) fn set_clock_offset(offset: i64) {
    CLOCK_OFFSET.store(offset, Relaxed);
}

/// Updates the copies for the thread that is about to run.
pub(super) fn copy_from(kernel: &Kernel) {
    set_now(kernel.now);
    PROCESS_CPU_TIME.store(kernel.cpu_time(CLOCK_PROCESS_CPUTIME_ID), Relaxed);
    THREAD_CPU_TIME.store(kernel.cpu_time(CLOCK_THREAD_CPUTIME_ID), Relaxed);
}
