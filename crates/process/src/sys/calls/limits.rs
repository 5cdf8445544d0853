//! The calls for resource limits and usage.

use libc::*;

use super::time::{TIMEVAL, split_micros};
use crate::kernel::names::{name_of, names};
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::guest::spaces::with_space;
use crate::sys::pointer::Pointer;

/// The default of `fs.nr_open`.
const MAX_FILE_LIMIT: usize = 1 << 20;
#[rustfmt::skip]
const RESOURCES: &[(u32, &str)] = names![
    RLIMIT_CPU, RLIMIT_FSIZE, RLIMIT_DATA, RLIMIT_STACK, RLIMIT_RSS, RLIMIT_NPROC, RLIMIT_NOFILE,
    RLIMIT_MEMLOCK, RLIMIT_AS, RLIMIT_LOCKS, RLIMIT_SIGPENDING, RLIMIT_MSGQUEUE, RLIMIT_NICE,
    RLIMIT_RTPRIO, RLIMIT_RTTIME,
];

pub(super) fn check_descriptors(kernel: &mut Kernel) -> Result<()> {
    if kernel.model.limits_all_descriptors() {
        return kernel.require_descriptors(0, 1);
    }
    let limit = kernel.process().soft_limit(RLIMIT_NOFILE).min(MAX_FILE_LIMIT) as i32;
    if (0..limit).rev().all(|fd| kernel.flags(fd).is_ok()) { errno(EMFILE) } else { Ok(()) }
}

/// Reports a limit to a linked program, which can change only that on core dumps.
pub(super) fn fixed_prlimit64(
    kernel: &mut Kernel,
    _process: i32,
    resource: u32,
    new: Pointer,
    old: Pointer,
) -> Result<()> {
    let limits = kernel.default_limits(resource);
    if resource != RLIMIT_CORE
        && new.read_optional::<usize>()?.is_some_and(|soft| soft != limits[0])
    {
        let name = name_of(resource, RESOURCES);
        return unsupported(format!("`setrlimit` with a new limit for {name}"));
    }
    old.write_optional(limits)
}

pub(super) fn getrlimit(kernel: &mut Kernel, resource: u32, old: Pointer) -> Result<()> {
    prlimit64(kernel, 0, resource, Pointer::guest(0), old)
}

pub(super) fn setrlimit(kernel: &mut Kernel, resource: u32, new: Pointer) -> Result<()> {
    prlimit64(kernel, 0, resource, new, Pointer::guest(0))
}

pub(super) fn prlimit64(
    kernel: &mut Kernel,
    id: u32,
    resource: u32,
    new: Pointer,
    old: Pointer,
) -> Result<()> {
    let new = new.read_optional::<[usize; 2]>()?;
    let stores_limits = kernel.model.reports_settings();
    if resource > RLIMIT_RTTIME && stores_limits {
        return errno(EINVAL);
    }
    let me = kernel.process().id;
    let id = if id == 0 || !stores_limits { me } else { kernel.named_thread(id as usize)?.process };
    let default = kernel.default_limits(resource);
    let limits = &mut kernel.processes.find(id).expect("a thread has a process").limits;
    let current = *limits.get(&resource).unwrap_or(&default);
    old.write_optional(current)?;
    let Some([soft, hard]) = new else { return Ok(()) };
    if stores_limits {
        // Many machines allow more descriptors than a node reports at first.
        let ceiling = if resource == RLIMIT_NOFILE && current[1] >= default[1] {
            MAX_FILE_LIMIT
        } else {
            current[1]
        };
        if soft > hard {
            return errno(EINVAL);
        }
        if hard > ceiling {
            return errno(EPERM);
        }
        if resource == RLIMIT_STACK && id != me {
            return unsupported("a change of another process's `RLIMIT_STACK`");
        }
        if matches!(resource, RLIMIT_AS | RLIMIT_DATA) && soft < isize::MAX as usize {
            return unsupported(format!("a limit on memory ({})", name_of(resource, RESOURCES)));
        }
        limits.insert(resource, [soft, hard]);
    }
    if resource == RLIMIT_STACK {
        kernel.process().stack_limit = soft;
        with_space(|space| space.grow_stack(soft, PROT_READ | PROT_WRITE))?;
    }
    Ok(())
}

pub(super) fn getrusage(kernel: &mut Kernel, who: i32, usage: Pointer) -> Result<()> {
    if !(RUSAGE_CHILDREN..=RUSAGE_THREAD).contains(&who) && kernel.model.checks_arguments() {
        return errno(EINVAL);
    }
    let used = match who {
        RUSAGE_SELF => kernel.cpu_time(CLOCK_PROCESS_CPUTIME_ID),
        RUSAGE_THREAD => kernel.cpu_time(CLOCK_THREAD_CPUTIME_ID),
        _ => 0,
    };
    let [tv_sec, tv_usec] = split_micros(used, TIMEVAL).map(|part| part as i64);
    usage.fill(|usage: &mut rusage| usage.ru_utime = timeval { tv_sec, tv_usec })
}
