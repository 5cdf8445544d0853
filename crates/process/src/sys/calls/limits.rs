//! The calls for resource limits and usage.

use libc::*;

use crate::kernel::descriptors::MAX_OPEN_FILES;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::sys::guest::spaces::with_space;
use crate::sys::pointer::Pointer;

/// The default of `fs.nr_open`.
const MAX_FILE_LIMIT: usize = 1 << 20;

fn default_limits(resource: u32) -> [usize; 2] {
    match resource {
        RLIMIT_NOFILE => [MAX_OPEN_FILES; 2],
        RLIMIT_STACK => [8 << 20, usize::MAX],
        _ => [usize::MAX; 2],
    }
}

/// Reports a limit to a linked program, which can change only that on core dumps.
pub(super) fn fixed_prlimit64(
    _: &mut Kernel,
    _process: i32,
    resource: u32,
    new: Pointer,
    old: Pointer,
) -> Result<()> {
    let limits = default_limits(resource);
    if resource != RLIMIT_CORE
        && new.read_optional::<usize>()?.is_some_and(|soft| soft != limits[0])
    {
        return unsupported(format!("`setrlimit` with a new limit for resource {resource}"));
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
    _process: i32,
    resource: u32,
    new: Pointer,
    old: Pointer,
) -> Result<()> {
    let new = new.read_optional::<[usize; 2]>()?;
    old.write_optional(
        *kernel.process().limits.get(&resource).unwrap_or(&default_limits(resource)),
    )?;
    let Some([soft, hard]) = new else { return Ok(()) };
    if kernel.model.reports_settings() {
        if soft > hard {
            return errno(EINVAL);
        }
        if resource == RLIMIT_NOFILE && hard > MAX_FILE_LIMIT {
            return errno(EPERM);
        }
        kernel.process().limits.insert(resource, [soft, hard]);
    }
    if resource == RLIMIT_STACK {
        kernel.process().stack_limit = soft;
        with_space(|space| space.grow_stack(soft, PROT_READ | PROT_WRITE))?;
    }
    Ok(())
}

pub(super) fn getrusage(_: &mut Kernel, _who: i32, usage: Pointer) -> Result<()> {
    usage.fill(|_: &mut rusage| {})
}
