//! Runs an executable, the *guest*, inside a node. There is no real `execve`, so the simulated
//! kernel stays in the process, and the pointers in system calls remain plain pointers.
//!
//! - `loader`: does the work of `execve`.
//! - `traps`: leaves and enters the guest; `frame` has the saved registers.
//! - `calls`: passes its calls to the table in `sys::calls`; `processes` has those with registers.
//! - `mappings`: the calls for its memory; `memory` has the map that they change.
//! - `spaces`: copies and swaps that for its processes, one `region` at a time, with `pages`.
//! - `vdso`, `processor`, `rdrand`: clocks, and the instructions that would not repeat.
//! - `mutexes`: pauses loops that poll under a mutex.
//! - `checkpoint`: rewinds the whole process, so that it can serve another run.
//! - `trace`: prints its calls.
//!
//! # Invariants
//!
//! These continue the list in [`sys`](super).
//!
//! 6. **Split addresses.** The guest has the addresses below [`END`], where no Rust value lives, so
//!    any mapping there may be replaced. A second filter traps every system call from there.
//! 7. **Own stacks and storage.** Each thread of the guest has a trap stack, on which this crate
//!    runs with the thread-local storage of the thread that called [`exec`]. Until `traps` has
//!    restored that storage, and in the handler of `SIGPROF`, nothing uses it or allocates.
//! 8. **One space in place.** While the guest runs, and while a call changes its memory, the memory
//!    of the current thread's process is at its own addresses. What was in its way is above [`END`].

mod calls;
pub(super) mod checkpoint;
mod frame;
pub(super) mod loader;
pub(super) mod mappings;
mod memory;
mod mutexes;
mod pages;
pub(super) mod processes;
mod processor;
mod rdrand;
mod refusals;
mod region;
pub(super) mod spaces;
mod trace;
mod traps;
pub(super) mod vdso;

use std::io::Write;
use std::sync::OnceLock;

use super::{anchor, filter, node};
use crate::executable::Executable;
use crate::executable::launch::Launch;
use crate::executable::streams::Converters;
use crate::wire::{ExitReason, Stack};

pub(super) use calls::SYS_START;
pub(crate) use processor::processor_name;
pub(super) use spaces::activate;
pub(super) use traps::Context;

/// Linux puts a position-independent program and its mappings above this address, in every layout.
pub(super) const END: usize = crate::kernel::regions::MAPPABLE.end;

static LAUNCH: OnceLock<Launch> = OnceLock::new();

pub(super) fn is_running() -> bool {
    LAUNCH.get().is_some()
}

/// Returns whether a guest goes on after an unsupported call. A trace ends at the first.
pub(super) fn may_survey() -> bool {
    LAUNCH.get().is_some_and(|launch| !launch.traces_calls)
}

fn launch() -> &'static Launch {
    LAUNCH.get().expect("the node runs an executable")
}

/// Replaces the linked program with an executable.
pub(crate) fn exec(executable: &Executable, mut converters: Converters) -> ! {
    let _ = std::io::stdout().flush();
    let launches = node::with_kernel(|kernel| std::mem::take(&mut kernel.launches));
    let model = node::with_kernel(|kernel| kernel.model);
    converters.file.take_if(|_| !model.has_event_files());
    let find = |executable: &Executable| {
        let Some(mut launch) = launches.iter().find(|it| it.line == executable.line).cloned()
        else {
            refuse("an `Executable` that is not a field of its `Program`")
        };
        for (name, value) in converters.file.iter().flat_map(|file| file.environment) {
            launch.environment.insert(name.to_string(), value.to_string());
        }
        launch
    };
    let mut launch = find(executable);
    if model.has_local_healthchecks()
        && let Some(check) = converters.healthcheck.as_ref().map(find)
    {
        launch.mounts.include(&check.mounts);
        node::with_kernel(|kernel| kernel.healthcheck.command = Some((check, traps::new_command)));
    }
    drop(launches);
    // Some allocators, such as mimalloc, ask for low addresses.
    let own = [anchor(), launch.arguments.as_ptr() as usize];
    if own.iter().any(|address| *address < END || pages::PARKING.contains(address)) {
        refuse("an executable in a test program with fixed addresses or such an allocator");
    }
    if !node::has_fsgsbase() || !filter::trap_calls_below(END) {
        refuse("an executable on a machine without FSGSBASE (Linux 5.9) or seccomp filters");
    }
    node::with_kernel(|kernel| kernel.start_guest(LAUNCH.get_or_init(|| launch), converters));
    node::with_kernel(|kernel| kernel.memory_map = spaces::memory_map);
    traps::enter()
}

fn refuse(what: &str) -> ! {
    node::end(ExitReason::Unsupported { what: what.into(), stack: Stack::default() })
}
