//! Decodes system calls. `table` lists them all, and each family has a file with its handlers.

mod attributes;
mod credentials;
mod descriptors;
mod files;
mod futexes;
mod handler;
mod ipc;
mod limits;
mod locks;
mod mappings;
mod paths;
mod poll;
mod prctl;
mod processes;
mod scheduling;
mod signals;
mod sockets;
mod system;
mod table;
mod time;
mod timers;
mod waits;
mod xattrs;

use libc::{EFAULT, EINTR, SYS_getrandom, c_long};

use self::table::{
    Callers, Flags, HOLDS_DESCRIPTOR, NEVER_RESTARTS, OPENS, READS_CLOCK, UNCOUNTED,
};
use super::guest::Context;
use super::pointer::Pointer;
use super::{node, survey};
use crate::kernel::signals::ERESTARTSYS;
use crate::kernel::threads::Wait;
use crate::kernel::{Kernel, Result, Stop, errno, stalls};

pub(super) use futexes::{announce_exit, release_robust_locks};
pub(super) use mappings::reconciled;
pub(super) use processes::pidfd_open;
pub(super) use signals::{exchange_stack, run_handlers};
pub(super) use time::{clock, split_micros};

/// The result of a call that has ended, or its error number.
pub(super) type Outcome = std::result::Result<usize, i32>;

/// A call that is being handled.
pub(super) struct Request {
    number: c_long,
    arguments: [Pointer; 6],
    caller: Callers,
    flags: Flags,
}

/// Handles a call of a linked program. Returns its result, or the negative error number.
///
/// # Safety
/// The pointers among the arguments must be null or valid for the call.
pub(super) unsafe fn handle_service(number: c_long, arguments: [usize; 6]) -> isize {
    // Beside a guest, only the simulator and the functions of `Streams` get here, as when they
    // create a hash map. The kernel is borrowed then, and its entropy belongs to the guest.
    if number == SYS_getrandom && super::guest::is_running() {
        let [buffer, length, ..] = arguments;
        // SAFETY: the call writes that many bytes there.
        let result = unsafe { Pointer::trusted(buffer) }.write_array(&vec![1u8; length]);
        return result.map_or(-EFAULT as isize, |()| length as isize);
    }
    let caller = Callers::Services;
    let (handler, flags) = table::find(number, caller);
    if flags & UNCOUNTED == 0 {
        if flags & READS_CLOCK != 0 {
            node::pause_if_polling_clock();
        } else {
            node::pause_if_busy();
        }
    }
    stall_if_planned(number);
    // SAFETY: handlers use an argument only as the manual page of the call says.
    let arguments = arguments.map(|argument| unsafe { Pointer::trusted(argument) });
    let outcome = handler(&Request { number, arguments, caller, flags }, None);
    // An allocator may make the calls with these flags.
    if flags & (UNCOUNTED | READS_CLOCK) == 0 && node::preempt_waker() {
        run_handlers();
    }
    match outcome {
        Ok(value) => value as isize,
        Err(error) => -error as isize,
    }
}

/// Handles a call of a guest. The error may be [`ERESTARTSYS`].
pub(super) fn handle_executable(
    context: &mut Context<'_>,
    number: c_long,
    arguments: [usize; 6],
) -> Outcome {
    let caller = Callers::Executables;
    let (handler, flags) = table::find(number, caller);
    stall_if_planned(number);
    let arguments = arguments.map(Pointer::guest);
    handler(&Request { number, arguments, caller, flags }, Some(context))
}

fn stall_if_planned(number: c_long) {
    if let Some(family) = stalls::family(number)
        && let Some(micros) = node::with_kernel(|kernel| kernel.stall_before(family))
    {
        node::call(|kernel| kernel.wait(Wait::Time, Some(micros))).expect("a stall cannot fail");
    }
}

impl Request {
    /// Repeats `attempt` until it has a result or a signal interrupts it. A linked program then
    /// runs the handlers of the signals that are due.
    fn attempt(&self, attempt: &dyn Fn(&mut Kernel) -> Result) -> Outcome {
        loop {
            let outcome =
                node::call_with_fallback(Some(survey::missing_feature(self.number)), |kernel| {
                    self.attempt_once(kernel, attempt)
                });
            if self.caller == Callers::Executables {
                return outcome;
            }
            match (outcome, run_handlers()) {
                (Err(ERESTARTSYS), true) => {}
                (Err(ERESTARTSYS), false) => return Err(EINTR),
                _ => return outcome,
            }
        }
    }

    fn attempt_once(&self, kernel: &mut Kernel, attempt: &dyn Fn(&mut Kernel) -> Result) -> Result {
        if self.flags & OPENS != 0 && !kernel.threads.current().call.has_waited {
            limits::check_descriptors(kernel)?;
        }
        let result = if self.flags & HOLDS_DESCRIPTOR == 0 {
            attempt(kernel)
        } else {
            kernel.with_description(self.arguments[0].address() as i32, attempt)
        };
        let Err(Stop::Blocked) = result else { return result };
        match kernel.interrupt_call() {
            Err(Stop::Errno(_)) if self.flags & NEVER_RESTARTS != 0 => errno(EINTR),
            result => result,
        }
    }
}
