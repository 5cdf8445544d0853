//! Finds further unsupported calls after a guest's first, so that one attempt can name them all.
//!
//! The reply that ends the node is fixed at the first such call, except for its list. The guest then
//! goes on alone: its timers fire and its syncs complete, but nothing that it does leaves the
//! process. However that ends, the harness gets this reply.

use std::cell::RefCell;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, Ordering::SeqCst};

use libc::*;

use crate::kernel::Kernel;
use crate::wire::{self, ExitReason, GuestExit, Reply, Request, Stack, Stimulus};

/// A survey ends after this much virtual time, this many calls and steps, or this many findings.
const MAX_MICROS: u64 = 5_000_000;
const MAX_WORK: u32 = 100_000;
const MAX_FINDINGS: usize = 20;

struct Survey {
    reply: Reply,
    work: u32,
}

thread_local! {
    static SURVEY: RefCell<Option<Survey>> = const { RefCell::new(None) };
}

/// The encoded reply, which a signal handler can send.
static FRAME: AtomicPtr<Vec<u8>> = AtomicPtr::new(null_mut());

/// Returns the reply with which the node has to end, if a survey has begun.
pub(super) fn final_reply() -> Option<&'static [u8]> {
    // SAFETY: each frame is leaked, and never changed.
    unsafe { FRAME.load(SeqCst).as_ref() }.map(Vec::as_slice)
}

/// Returns the error of a kernel that lacks one of the features of a call.
pub(super) fn missing_feature(call: c_long) -> i32 {
    match call {
        SYS_ioctl => ENOTTY,
        SYS_getsockopt | SYS_setsockopt => ENOPROTOOPT,
        SYS_socket | SYS_socketpair => EAFNOSUPPORT,
        SYS_fallocate | SYS_sendto | SYS_sendmsg | SYS_recvfrom | SYS_recvmsg => EOPNOTSUPP,
        _ => EINVAL,
    }
}

/// Adds something unsupported to the list.
pub(super) fn record(kernel: &mut Kernel, what: String) {
    SURVEY.with_borrow_mut(|survey| {
        let is_first = survey.is_none();
        let Survey { reply, work } = survey.get_or_insert_with(|| {
            let end = ExitReason::Unsupported { what: what.clone(), stack: Stack::default() };
            Survey { reply: kernel.finish_step(Some(end)), work: 0 }
        });
        match &mut reply.end {
            _ if is_first => {}
            Some(ExitReason::Guest(GuestExit::Unsupported(list))) if !list.contains(&what) => {
                list.push(what);
                if list.len() == MAX_FINDINGS {
                    *work = MAX_WORK;
                }
            }
            _ => return,
        }
        let mut frame = Box::default();
        wire::encode(reply, &mut frame);
        FRAME.store(Box::into_raw(frame), SeqCst);
    });
}

/// Counts a call or a step at this time, and returns whether a survey has reached a limit.
pub(super) fn is_over(now: u64) -> bool {
    final_reply().is_some()
        && SURVEY.with_borrow_mut(|survey| {
            survey.as_mut().is_some_and(|Survey { reply, work }| {
                *work += 1;
                *work > MAX_WORK || now > reply.now + MAX_MICROS
            })
        })
}

/// Discards the effects of a step, and returns the next one that needs no other node.
pub(super) fn next_step(kernel: &mut Kernel) -> Option<Request> {
    let Reply { now, deadline, .. } = kernel.finish_step(None);
    let (at, stimulus) = if kernel.threads.awaits_sync() {
        (now, Stimulus::Synced(0))
    } else {
        (deadline?, Stimulus::Timer)
    };
    let clock_offset = kernel.clock_offset;
    (!is_over(at)).then_some(Request {
        at,
        late: 0,
        stimulus,
        write_error: None,
        seed: None,
        stall: None,
        clock_offset,
    })
}
