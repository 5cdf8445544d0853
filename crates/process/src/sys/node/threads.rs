//! Starts, schedules and ends the threads of a node.
//!
//! Threads are simulated. glibc prepares a stack and thread-local storage as usual, but its `clone`
//! is trapped, and this module switches between the stacks. That is deterministic, and much faster
//! than waking a real thread.

use libc::*;

use super::context::{self, GeneralRegisters};
use super::exit::end;
use super::link::Link;
use super::{Node, clocks, inspect_kernel, unwind, with_kernel, with_node};
use crate::kernel::Kernel;
use crate::kernel::threads::Registers;
use crate::sys::pointer::Pointer;
use crate::sys::{calls, guest, survey};
use crate::wire::ExitReason;

/// Handles the `clone` of `pthread_create`, and returns the new thread's id.
pub(crate) fn start_thread(
    registers: &GeneralRegisters,
    floats: &_libc_fpstate,
    [flags, stack, parent_tid, tid, tls, _]: [usize; 6],
) -> isize {
    let needed = (CLONE_VM | CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_CLEARTID) as usize;
    if flags & needed != needed {
        let what = "a thread that `pthread_create` did not start".to_string();
        end(ExitReason::Unsupported { what, stack: unwind::stack() });
    }

    let frame = context::initial_frame(registers, floats);
    let stack = stack - size_of_val(&frame[..]);
    let id = with_kernel(|kernel| kernel.threads.spawn(Registers { stack, tls, clear_tid: tid }));
    // SAFETY: both pointers are valid (invariant 3), and the new stack is unused below its pointer.
    unsafe {
        (stack as *mut usize).copy_from(frame.as_ptr(), frame.len());
        (parent_tid as *mut i32).write(id as i32);
    }

    preempt_waker();
    id as isize
}

/// Ends the current thread. Its stack may be reused as soon as another thread runs.
pub(crate) fn exit_thread() -> ! {
    let (me, has_others) = with_kernel(|kernel| {
        let me = kernel.threads.current().id;
        let tid = kernel.threads.current().registers.clear_tid;
        let word = if kernel.has_guest() {
            Pointer::guest(tid)
        } else {
            // SAFETY: the address was an argument of `clone` (invariant 3).
            unsafe { Pointer::trusted(tid) }
        };
        // Linux ignores a bad address here.
        let _ = word.write(0i32);
        calls::reconciled(kernel, |kernel| calls::announce_exit(kernel, word));
        kernel.leave_signals();
        (me, kernel.threads.exit())
    });

    if has_others {
        reschedule(me);
    }
    end(ExitReason::Exited)
}

/// May let other threads run before a call returns, if it has woken or started one. Returns whether
/// it did.
pub(crate) fn preempt_waker() -> bool {
    let is_preempted = inspect_kernel(Kernel::has_woken_thread) == Some(true)
        && with_kernel(Kernel::should_preempt_waker);
    if is_preempted {
        reschedule(with_kernel(|kernel| kernel.threads.current().id));
    }
    is_preempted
}

/// Runs other threads, and further steps, until it is the turn of thread `me`.
pub(super) fn reschedule(me: usize) {
    // A thread that has exited has no other place for its stack pointer.
    let mut discarded = 0;
    let (next, registers, saved) = with_node(|Node { kernel, link }| {
        kernel.threads.wake_spinners(me, kernel.now);
        while !kernel.pick_thread() {
            if !kernel.continue_step() {
                advance_step(kernel, link);
            }
        }

        clocks::copy_from(kernel);
        if kernel.has_guest() {
            guest::activate(kernel);
        }

        let next = kernel.threads.current().id;
        let registers = kernel.threads.current().registers;
        let saved = kernel.threads.find(me).map(|thread| &raw mut thread.registers.stack);
        (next, registers, saved.unwrap_or(&raw mut discarded))
    });

    if next != me {
        // SAFETY: every other thread is suspended, the borrow of the kernel has ended, and nothing
        // has moved `saved` since.
        unsafe { context::switch(saved, &registers) };
    }
}

/// Finishes a step in which all threads wait, and begins the next one.
fn advance_step(kernel: &mut Kernel, link: &mut Link) {
    let request = if survey::final_reply().is_some() {
        survey::next_step(kernel).unwrap_or_else(|| end(ExitReason::Exited))
    } else {
        link.send(&kernel.finish_step(None));
        link.receive(Some(kernel))
    };

    // The function of `Streams::stdin` may read the clock.
    clocks::set_now(kernel.now.max(request.at));
    kernel.begin_step(request);
}
