//! Ends a node's process, and reports the reason to the harness.

use super::clocks::now;
use super::unwind::stack;
use super::{Node, can_borrow, link, with_node};
use crate::sys::{calls, filter, survey};
use crate::wire::{ExitReason, HEADER_LEN, Reply};

/// The size of the buffer on the stack in which [`end_abruptly`] encodes its reply.
const MAX_ABRUPT_FRAME: usize = 4096;

/// Reports the effects of the step and why the process ends, and exits.
pub(crate) fn end(reason: ExitReason) -> ! {
    end_survey();
    if !can_borrow() {
        // The simulated kernel itself has panicked, which says nothing about the program.
        let what = format!("something on which splitbrain-process fails ({reason:?})");
        end_abruptly(ExitReason::Unsupported { what, stack: stack() });
    }

    with_node(|Node { kernel, link }| {
        link.send(&calls::reconciled(kernel, |kernel| kernel.finish_step(Some(reason))));
        link.flush();
    });
    filter::exit()
}

/// Reports why the process ends without the kernel, and without allocating.
pub(crate) fn end_abruptly(reason: ExitReason) -> ! {
    end_survey();

    let mut buffer = [0; MAX_ABRUPT_FRAME];
    let reply = Reply { end: Some(reason), now: now(), ..Reply::default() };
    let length =
        postcard::to_slice(&reply, &mut buffer[HEADER_LEN..]).map_or(0, |bytes| bytes.len());
    buffer[..HEADER_LEN].copy_from_slice(&(length as u32).to_le_bytes());
    if length > 0 {
        link::send_unbuffered(&buffer[..HEADER_LEN + length]);
    }
    filter::exit()
}

/// Ends the process if it has continued only for a [survey].
pub(super) fn end_survey() {
    if let Some(reply) = survey::final_reply() {
        link::send_unbuffered(reply);
        filter::exit()
    }
}
