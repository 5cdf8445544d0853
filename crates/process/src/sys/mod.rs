//! The boundary between the harness, a node's code and the real kernel. All `unsafe` code is here
//! and in `real`.
//!
//! - `origin`: starts processes. Each is a fork of the *origin*, a second execution of the test
//!   program that stops before `main`.
//! - `control`: the descriptors of a process, and the command that copies it for a snapshot.
//! - `shared_memory`: gives such a copy its own mapped files.
//! - `node`: the life of a node's process, and its threads.
//! - `signals`: its signal handlers and its limit on CPU time.
//! - `spin`: interrupts spin loops.
//! - `allocator`: detects memory allocators that may read the clock.
//! - `arguments`: the command line of a node.
//! - `symbols`: functions of libc that this crate replaces.
//! - `lent_thread`: runs a sealed machine in the test program, outside of any node.
//! - `calls`: the table of system calls, which decodes them for the simulated kernel.
//! - `pointer`: the pointers that they pass.
//! - `guest`: runs an executable in a node. It has further invariants.
//! - `survey`: lets a guest go on after an unsupported call, to find the next ones.
//!
//! # Invariants
//!
//! 1. **One real thread.** The origin never starts a thread, and the filter traps `clone`. The
//!    threads of a node are stacks that `node` switches between. So `fork` is safe in the origin
//!    and in a node, and the statics of `node` have no concurrent access.
//! 2. **One borrow of the kernel.** Only `node::with_node` lends it, never twice at once and never
//!    across a switch of threads. A signal handler may read it while it is not lent.
//! 3. **Valid pointers.** A guest's pointers are checked against its mappings. A linked program
//!    shares its memory with this crate, so its pointers are trusted: each is null or valid for
//!    what the manual page says the call does with it. Arguments may overlap.
//! 4. **One executable.** The harness and the origin run the same file, so a function is at the
//!    same distance from [`anchor`] in both.
//! 5. **Closed by default.** The origin installs the filter before its first fork, and runs no node
//!    if that fails. Afterwards a system call reaches the real kernel only if it manages anonymous
//!    memory or comes from `filter`, which can open a file only for reading, and no socket.

#![allow(non_upper_case_globals, reason = "libc's names of system calls are matched on")]

mod allocator;
mod arguments;
mod calls;
mod control;
mod guest;
mod lent_thread;
mod node;
mod origin;
mod pointer;
mod shared_memory;
mod signals;
mod spin;
mod survey;
mod symbols;

use crate::real::{RealFile, filter, memory_files};

pub(crate) use arguments::set_arguments;
pub(crate) use control::Control;
pub(crate) use guest::{exec, processor_name};
pub(crate) use lent_thread::LentThread;
pub(crate) use node::{mark_internal_thread, next_input, report, restarts, task};
pub(crate) use origin::spawn;

/// The address that code addresses are relative to when they cross between processes.
fn anchor() -> usize {
    origin::serve as *const () as usize
}

/// Names the innermost functions of a node's stack that are not part of `std` or of this crate.
pub(crate) fn callers(stack: &crate::wire::Stack) -> Vec<String> {
    let mut names = Vec::new();
    for offset in stack.as_flattened().iter().take_while(|offset| **offset != 0) {
        backtrace::resolve(anchor().wrapping_add_signed(*offset as isize) as *mut _, |symbol| {
            names.extend(symbol.name().map(|name| format!("{name:#}")));
        });
    }
    let internal = ["std::", "core::", "alloc::", "backtrace::", "splitbrain_process::"];
    names.retain(|name| {
        let path = name.trim_start_matches(['<', '&']);
        let is_impl_of_std = name.contains(" as core::") && !name.contains("Future");
        path.contains("::") && !is_impl_of_std && !internal.iter().any(|it| path.starts_with(it))
    });
    names.dedup();
    names.iter().take(3).map(|name| format!("`{name}`")).collect()
}
