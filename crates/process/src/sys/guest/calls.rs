//! What happens around each system call of a guest.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use libc::*;

use super::traps::Context;
use super::{launch, refusals, spaces, trace, vdso};
use crate::kernel::Kernel;
use crate::sys::calls::{Outcome, handle_executable, reconciled};
use crate::sys::node;

/// The number of the call that loads the first program. Linux has no such call.
pub(in crate::sys) const SYS_START: c_long = 0x5b1b;
/// How long a thread that keeps reading the clock is paused, in microseconds.
const CLOCK_PAUSE: u64 = 1000;
/// A dirty chunk of a mapped file is compared at up to this many calls, which takes about as long
/// as protecting it and taking another fault.
const CALLS_WHILE_DIRTY: usize = 8;

static CALLS: AtomicUsize = AtomicUsize::new(0);

/// Handles the call in the registers, and returns its result or its error number.
pub(super) fn handle(context: &mut Context<'_>) -> Outcome {
    let number = context.frame[REG_RAX] as c_long;
    let arguments = context.frame.arguments();
    let is_exhausted = vdso::is_exhausted();
    let slow_read = node::with_kernel(|kernel| kernel.track_calibration(number, is_exhausted));
    if let Some(micros) = slow_read.or(is_exhausted.then_some(CLOCK_PAUSE)) {
        node::call(|kernel| kernel.pause_thread(micros))?;
    }
    node::pause_if_busy();
    let result = if launch().traces_calls {
        trace::traced(number, arguments, || handle_executable(context, number, arguments))
    } else {
        handle_executable(context, number, arguments)
    };
    if CALLS.fetch_add(1, Relaxed).is_multiple_of(CALLS_WHILE_DIRTY)
        && node::with_kernel(|kernel| reconciled(kernel, Kernel::forget_dirty_chunks))
    {
        spaces::protect_files();
    }
    node::with_kernel(|kernel| refusals::note_call(kernel, number, arguments, result));
    // Another thread could take the signal that has interrupted a call.
    if result.is_ok() {
        node::preempt_waker();
    }
    result
}
