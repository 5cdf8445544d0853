//! Calls the simulated kernel for the current thread, which may block or be preempted.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use super::clocks::now;
use super::exit::{end, end_survey};
use super::threads::reschedule;
use super::unwind::stack;
use super::{Node, can_borrow, with_kernel, with_node};
use crate::kernel::signals::Delivery;
use crate::kernel::threads::Call;
use crate::kernel::{self, Kernel, Stop};
use crate::sys::{allocator, calls, guest, survey};
use crate::wire::{Effect, ExitReason};

/// Whether, in this step, a clock read could not pause because it may have been the allocator's.
static HAS_SKIPPED_PAUSE: AtomicBool = AtomicBool::new(false);

/// Runs a call of the simulated kernel, and other threads for as long as it blocks.
/// An error is an `errno`.
pub(crate) fn call<T>(attempt: impl FnMut(&mut Kernel) -> kernel::Result<T>) -> Result<T, i32> {
    call_with_fallback(None, attempt)
}

/// Like [`call`]. If the call is unsupported, a guest continues with the error `fallback`.
pub(crate) fn call_with_fallback<T>(
    fallback: Option<i32>,
    mut attempt: impl FnMut(&mut Kernel) -> kernel::Result<T>,
) -> Result<T, i32> {
    if survey::is_over(now()) {
        end_survey();
    }
    if with_kernel(Kernel::should_preempt) {
        reschedule(with_kernel(|kernel| kernel.threads.current().id));
    }

    loop {
        let (result, me) = with_kernel(|kernel| {
            let result = calls::reconciled(kernel, &mut attempt);
            let thread = kernel.threads.current();
            if !matches!(result, Err(Stop::Blocked)) {
                thread.call = Call::default();
            }
            (result, thread.id)
        });
        limit_output();

        match result {
            Ok(value) => return Ok(value),
            Err(Stop::Errno(number)) => return Err(number),
            Err(Stop::Blocked) => reschedule(me),
            Err(Stop::Unsupported(what)) if guest::may_survey() => {
                with_node(|Node { kernel, link }| {
                    link.flush();
                    survey::record(kernel, what);
                });
                return Err(fallback.unwrap_or_else(|| end(ExitReason::Exited)));
            }
            Err(Stop::Unsupported(what)) => end(ExitReason::Unsupported { what, stack: stack() }),
        }
    }
}

/// Adds an effect to the reply of this step.
pub(crate) fn report(effect: Effect) {
    with_kernel(|kernel| calls::reconciled(kernel, |kernel| kernel.report(effect)));
    limit_output();
}

/// Ends the node before a loop that keeps writing uses up the memory.
fn limit_output() {
    if let Some(what) = with_kernel(Kernel::discard_excess_output) {
        end(ExitReason::Unsupported { what, stack: stack() });
    }
}

/// Counts a call, and lets time pass if the thread has made many without waiting.
pub(crate) fn pause_if_busy() {
    if let Some(micros) = with_kernel(Kernel::count_call) {
        call(|kernel| kernel.pause_thread(micros)).expect("a pause cannot fail");
    }
}

/// Like [`pause_if_busy`], for a clock read. That may come from within the memory allocator, which
/// a pause would enter again.
pub(crate) fn pause_if_polling_clock() {
    if !can_borrow() {
        allocator::note_clock_read();
    } else if allocator::may_read_clock() && with_kernel(|kernel| kernel.model.detects_allocators())
    {
        HAS_SKIPPED_PAUSE.store(true, Relaxed);
    } else {
        pause_if_busy();
    }
}

pub(crate) fn has_skipped_pause() -> bool {
    HAS_SKIPPED_PAUSE.load(Relaxed)
}

pub(super) fn reset_skipped_pause() {
    HAS_SKIPPED_PAUSE.store(false, Relaxed);
}

/// Waits for the next input from the harness. Signal handlers run in the meantime.
pub(crate) fn next_input() -> Vec<u8> {
    loop {
        let input = call(Kernel::next_input);
        calls::run_handlers();
        if let Ok(input) = input {
            return input;
        }
    }
}

/// Returns the next signal that a thread of a guest takes. It waits while its process is stopped.
pub(crate) fn take_signal() -> Option<Delivery> {
    loop {
        let (delivery, stopped) = with_kernel(|kernel| {
            let delivery = kernel.take_signal();
            let thread = kernel.threads.current();
            (delivery, thread.is_stopped.then_some(thread.id))
        });
        let Some(me) = stopped else { return delivery };
        reschedule(me);
    }
}
