//! Captures a node's call stack, for the harness to name in a report.

use libc::{Dl_info, c_void, dladdr};

use crate::sys::{anchor, guest};
use crate::wire::Stack;

/// Returns the return addresses that lie in the executable, relative to the anchor.
pub(crate) fn stack() -> Stack {
    // The unwinder knows neither the code nor the thread-local storage of a guest.
    if guest::is_running() {
        return Stack::default();
    }

    let file_of = |address: usize| {
        // SAFETY: `dladdr` accepts any address, and all zeros is a valid `Dl_info`.
        unsafe {
            let mut info: Dl_info = std::mem::zeroed();
            dladdr(address as *const c_void, &mut info);
            info.dli_fbase
        }
    };
    let executable = file_of(anchor());

    let mut stack = Stack::default();
    let mut slots = stack.as_flattened_mut().iter_mut();
    // SAFETY: there is one real thread (invariant 1).
    unsafe {
        backtrace::trace_unsynchronized(|frame| {
            if file_of(frame.ip() as usize) == executable
                && let Some(slot) = slots.next()
            {
                *slot = (frame.ip() as usize).wrapping_sub(anchor()) as i32;
            }
            slots.len() > 0
        });
    }
    stack
}
