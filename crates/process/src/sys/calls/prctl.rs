//! The operations of `prctl`.

use libc::*;

use crate::kernel::names::{name_of, names};
use crate::kernel::threads::thread_name;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::refusal::Refused;
use crate::sys::pointer::Pointer;
use crate::wire::ThreadName;

const MAX_NAME_LENGTH: usize = 15;
const DEFAULT_TIMER_SLACK: usize = 50_000;
const LAST_CAPABILITY: usize = 40;
#[rustfmt::skip]
const OPERATIONS: &[(i32, &str)] = names![
    PR_SET_SECCOMP, PR_SET_MM, PR_GET_TSC, PR_SET_TSC, PR_MCE_KILL, PR_MCE_KILL_GET, PR_GET_TIMING,
    PR_SET_TIMING, PR_TASK_PERF_EVENTS_DISABLE, PR_TASK_PERF_EVENTS_ENABLE, PR_SCHED_CORE,
    PR_GET_SPECULATION_CTRL, PR_SET_SPECULATION_CTRL,
];
/// Those that the libc crate may lack.
const RECENT_OPERATIONS: &[(i32, &str)] = &[
    (59, "PR_SET_SYSCALL_USER_DISPATCH"),
    (65, "PR_SET_MDWE"),
    (66, "PR_GET_MDWE"),
    (67, "PR_SET_MEMORY_MERGE"),
    (0x4155_5856, "PR_GET_AUXV"),
];

pub(super) fn prctl(kernel: &mut Kernel, operation: i32, argument: Pointer) -> Result {
    let value = argument.address();
    let setting = |kernel: &mut Kernel, key, default| {
        Ok(*kernel.process().settings.get(&key).unwrap_or(&default))
    };
    match (operation, value) {
        (PR_SET_NAME, _) => {
            let name = argument.read_string()?;
            kernel.note_thread_name(&name);
            kernel.threads.current().name = Some(short_name(&name))
        }
        (PR_GET_NAME, _) => {
            let program =
                short_name(kernel.process().program.rsplit('/').next().unwrap_or("").as_bytes());
            argument.write(kernel.threads.current().name.unwrap_or(program))?;
        }
        (PR_SET_PDEATHSIG, 0..=64) => kernel.process().ties.parent_death_signal = value as i32,
        (PR_GET_PDEATHSIG, _) => argument.write(kernel.process().ties.parent_death_signal)?,
        (PR_SET_CHILD_SUBREAPER, _) => kernel.process().ties.is_subreaper = value != 0,
        (PR_GET_CHILD_SUBREAPER, _) => {
            argument.write(i32::from(kernel.process().ties.is_subreaper))?
        }
        (PR_SET_TIMERSLACK, _) => kernel.threads.current().scheduling.timer_slack = value,
        (PR_GET_TIMERSLACK, _) => {
            let slack = kernel.threads.current().scheduling.timer_slack;
            return Ok(if slack == 0 { DEFAULT_TIMER_SLACK } else { slack });
        }
        (PR_GET_TID_ADDRESS, _) => argument.write(kernel.threads.current().registers.clear_tid)?,
        // A node has no core dumps, privileges or huge pages, so these are only reported back.
        (PR_SET_DUMPABLE | PR_SET_KEEPCAPS, 0 | 1)
        | (PR_SET_NO_NEW_PRIVS, 1)
        | (PR_SET_THP_DISABLE, _) => {
            kernel.process().settings.insert(operation, value.min(1));
        }
        (PR_GET_DUMPABLE, _) => return setting(kernel, PR_SET_DUMPABLE, 1),
        (PR_GET_KEEPCAPS, _) => return setting(kernel, PR_SET_KEEPCAPS, 0),
        (PR_GET_NO_NEW_PRIVS, _) => return setting(kernel, PR_SET_NO_NEW_PRIVS, 0),
        (PR_GET_THP_DISABLE, _) => return setting(kernel, PR_SET_THP_DISABLE, 0),
        (PR_GET_SECUREBITS, _) => {
            return setting(kernel, PR_SET_KEEPCAPS, 0).map(|keeps| keeps << 4);
        }
        (PR_CAP_AMBIENT, _) if value as i32 != PR_CAP_AMBIENT_RAISE => {}
        (PR_CAP_AMBIENT | PR_CAPBSET_DROP | PR_SET_SECUREBITS, _) => return errno(EPERM),
        (PR_CAPBSET_READ, 0..=LAST_CAPABILITY) | (PR_GET_SECCOMP, _) => {}
        // These concern debuggers.
        (PR_SET_VMA | PR_SET_PTRACER, _) => {}
        (
            PR_SET_PDEATHSIG | PR_SET_DUMPABLE | PR_SET_KEEPCAPS | PR_SET_NO_NEW_PRIVS
            | PR_CAPBSET_READ,
            _,
        ) => return errno(EINVAL),
        _ => return refuse(kernel, operation),
    }
    Ok(0)
}

/// Handles `prctl` in a kernel that keeps only the names of threads.
pub(super) fn names_only(kernel: &mut Kernel, operation: i32, argument: Pointer) -> Result {
    match operation {
        PR_SET_VMA => {}
        PR_SET_NAME => kernel.threads.current().name = Some(thread_name(&argument.read_string()?)),
        PR_GET_NAME => argument.write(kernel.threads.current().name.unwrap_or_default())?,
        _ => return refuse(kernel, operation),
    }
    Ok(0)
}

fn short_name(text: &[u8]) -> ThreadName {
    thread_name(&text[..text.len().min(MAX_NAME_LENGTH)])
}

/// A kernel may lack an operation, so runtimes probe for them.
fn refuse(kernel: &mut Kernel, operation: i32) -> Result {
    let name = name_of(operation, &[OPERATIONS, RECENT_OPERATIONS].concat());
    if !kernel.has_guest() {
        return unsupported(format!("the `prctl` operation {name}"));
    }
    kernel.note_refusal(Refused::Prctl(name));
    errno(EINVAL)
}
