//! The calls for futexes.

use libc::*;

use super::time::{TIMESPEC, clock, read_duration};
use crate::kernel::{Kernel, Result, unsupported};
use crate::sys::guest;
use crate::sys::pointer::Pointer;

pub(super) fn futex(
    kernel: &mut Kernel,
    word: Pointer,
    operation: i32,
    value: u32,
    timeout: Pointer,
    _second: Pointer,
    mask: i32,
) -> Result {
    let address = word.address();
    if kernel.processes.all.len() > 1 && guest::memory::shared_file(address).is_some() {
        return unsupported("a `futex` that processes share");
    }
    let matches_all = mask == FUTEX_BITSET_MATCH_ANY;
    let start = match operation & !(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME) {
        FUTEX_WAKE => return Ok(kernel.wake_futex(address, value as usize)),
        FUTEX_WAIT => 0,
        FUTEX_WAIT_BITSET if matches_all && operation & FUTEX_CLOCK_REALTIME != 0 => {
            clock(CLOCK_REALTIME)
        }
        FUTEX_WAIT_BITSET if matches_all => clock(CLOCK_MONOTONIC),
        other => return unsupported(format!("the `futex` operation {other}")),
    };
    let timeout = read_duration(timeout, TIMESPEC)?.map(|it| it.saturating_sub(start));
    kernel.wait_futex(address, word.read::<u32>()? == value, timeout)
}
