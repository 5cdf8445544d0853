//! The calls for priorities, policies and processors.

use crate::kernel::{Kernel, Result, Stop};
use crate::sys::pointer::Pointer;

/// What `getpriority` returns for a niceness of 0.
const DEFAULT_PRIORITY: usize = 20;

pub(super) fn sched_yield(kernel: &mut Kernel) -> Result<()> {
    let result = kernel.yield_thread();
    // A signal ends the wait, but the call never fails.
    if result.is_err() && matches!(kernel.interrupt_call(), Err(Stop::Blocked)) {
        result
    } else {
        Ok(())
    }
}

pub(super) fn spin(kernel: &mut Kernel) -> Result<()> {
    kernel.wait_in_spin()
}

/// Every node has two processors, whatever the real machine has.
pub(super) fn sched_getaffinity(_: &mut Kernel, _thread: i32, _size: u32, mask: Pointer) -> Result {
    mask.write(0b11u64).map(|()| size_of::<u64>())
}

pub(super) fn sched_getparam(_: &mut Kernel, _thread: i32, priority: Pointer) -> Result<()> {
    priority.write(0i32)
}

pub(super) fn getpriority(_: &mut Kernel) -> Result {
    Ok(DEFAULT_PRIORITY)
}

pub(super) fn getcpu(_: &mut Kernel, processor: Pointer, node: Pointer) -> Result<()> {
    processor.write_optional(0u32).and(node.write_optional(0u32))
}
