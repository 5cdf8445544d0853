//! A node's process: how it starts, and how its code borrows the simulated kernel.
//!
//! The program runs until it makes a system call, which [`kernel_calls`] passes to the kernel. If
//! the call blocks, [`threads`] switches to another thread. When all wait, the step is over:
//! [`link`] sends its effects to the harness, and receives the next request.
//!
//! The numbered invariants, here and in the submodules, are those of [`sys`](super).

mod clocks;
pub(super) mod context;
mod exit;
mod kernel_calls;
mod link;
mod panic_hook;
mod threads;
mod unwind;

use std::io::Write;
use std::ptr::null_mut;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicPtr, compiler_fence};

use super::control::Descriptors;
use super::pointer::IGNORES_NULL;
use super::{allocator, filter, signals, spin};
use crate::kernel::Kernel;
use crate::supervision::Task;
use crate::wire::{Entry, ExitReason, Request, Stimulus};
use link::Link;

pub(super) use clocks::{clock_offset, now, process_cpu_time, thread_cpu_time, uptime};
pub(super) use context::has_fsgsbase;
pub(super) use exit::{end, end_abruptly};
pub(super) use kernel_calls::{
    call, call_with_fallback, has_skipped_pause, pause_if_busy, pause_if_polling_clock, take_signal,
};
pub(crate) use kernel_calls::{next_input, report};
pub(super) use threads::{exit_thread, preempt_waker, start_thread};
pub(super) use unwind::stack;

struct Node {
    kernel: Kernel,
    link: Link,
}

/// Null outside of a node, and while the node is borrowed.
static NODE: AtomicPtr<Node> = AtomicPtr::new(null_mut());
static IS_NODE: AtomicBool = AtomicBool::new(false);

/// Returns whether this process is a node, as opposed to the harness or the origin.
pub(super) fn is_node() -> bool {
    IS_NODE.load(Relaxed)
}

/// Installs what all nodes inherit from the origin.
pub(super) fn prepare() {
    signals::install();
    allocator::probe();
    // The unwinder makes a system call on first use, which a signal handler could not.
    stack();
    context::detect_fsgsbase();
    panic_hook::install();
}

/// Runs a node in a new fork of the origin.
pub(super) fn run(entry: Entry, descriptors: Descriptors) -> ! {
    let mut link = Link::new(descriptors);
    let Request { at, stimulus: Stimulus::Boot(mut boot), write_error, .. } = link.receive(None)
    else {
        filter::exit()
    };
    let program = std::mem::take(&mut boot.program);
    let me = boot.me;
    let names = boot.names.clone();

    signals::start_timer(boot.cpu_seconds);
    IGNORES_NULL.store(!boot.model.checks_arguments(), Relaxed);
    clocks::set_powered_on(boot.powered_on);
    clocks::set_now(at);

    let checks_health = boot.checks_health;
    let mut kernel = Kernel::new(*boot, at);
    if checks_health {
        kernel.check_health();
    }
    kernel.plan_write_error(write_error);
    kernel.clock_offset = clock_offset();
    kernel.threads.current().registers.tls = context::thread_pointer();

    // From here on, the replaced functions of libc call the simulated kernel.
    NODE.store(Box::into_raw(Box::new(Node { kernel, link })), Relaxed);
    IS_NODE.store(true, Relaxed);
    entry(&program, me, &names);

    // An unfinished line of stdout is still buffered.
    let _ = std::io::stdout().flush();
    end(ExitReason::Exited)
}

/// Returns whether the node exists and is not borrowed.
fn can_borrow() -> bool {
    !NODE.load(Relaxed).is_null()
}

/// Lends the node to `f`. Ends the process if it is already borrowed, as when the kernel allocates
/// and the allocator makes a system call.
fn with_node<T>(f: impl FnOnce(&mut Node) -> T) -> T {
    let node = NODE.load(Relaxed);
    NODE.store(null_mut(), Relaxed);
    // The fences keep the borrow between the two stores, as a signal handler sees them.
    compiler_fence(SeqCst);
    spin::reset();

    // SAFETY: the node is leaked, and taking the pointer out makes this borrow the only one
    // (invariants 1 and 2).
    let Some(borrowed) = (unsafe { node.as_mut() }) else {
        end_abruptly(ExitReason::Reentered(stack()))
    };
    let result = f(borrowed);

    compiler_fence(SeqCst);
    NODE.store(node, Relaxed);
    result
}

/// Lends the kernel to `f`, which must not borrow it again or switch threads (invariant 2).
pub(super) fn with_kernel<T>(f: impl FnOnce(&mut Kernel) -> T) -> T {
    with_node(|node| f(&mut node.kernel))
}

/// Reads the kernel in a signal handler, unless the interrupted code has borrowed it.
pub(super) fn inspect_kernel<T>(f: impl FnOnce(&Kernel) -> T) -> Option<T> {
    // SAFETY: the node is leaked, and the pointer is null during a borrow (invariant 2). None can
    // start before the handler returns (invariant 1).
    unsafe { NODE.load(Relaxed).as_ref() }.map(|node| f(&node.kernel))
}

/// Marks the current thread as this crate's own, as opposed to the program's.
pub(crate) fn mark_internal_thread() {
    with_kernel(|kernel| kernel.threads.current().is_internal = true);
}

/// Returns how often the node has restarted.
pub(crate) fn restarts() -> u32 {
    with_kernel(|kernel| kernel.restarts)
}

/// Returns what this process was started to do.
pub(crate) fn task() -> Task {
    with_kernel(|kernel| kernel.task)
}
