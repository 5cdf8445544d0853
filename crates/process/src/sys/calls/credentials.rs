//! The calls for users and groups. A node has one of each, with the same id and no privileges.

use libc::*;

use super::paths::PathName;
use crate::kernel::{Kernel, Result, errno};
use crate::sys::pointer::Pointer;
use crate::sys::symbols::USER_ID;

const UNCHANGED: i32 = -1;
const CAPABILITIES_V1: u32 = 0x1998_0330;
const CAPABILITIES_V2: u32 = 0x2007_1026;
const CAPABILITIES_V3: u32 = 0x2008_0522;

pub(super) fn getuid(_: &mut Kernel) -> Result {
    Ok(USER_ID as usize)
}

pub(super) fn getresuid(
    _: &mut Kernel,
    real: Pointer,
    effective: Pointer,
    saved: Pointer,
) -> Result<()> {
    [real, effective, saved].into_iter().try_for_each(|id| id.write(USER_ID))
}

pub(super) fn setuid(_: &mut Kernel, id: u32) -> Result<()> {
    if id == USER_ID { Ok(()) } else { errno(EPERM) }
}

pub(super) fn setreuid(kernel: &mut Kernel, real: i32, effective: i32) -> Result<()> {
    setresuid(kernel, real, effective, UNCHANGED)
}

pub(super) fn setresuid(kernel: &mut Kernel, real: i32, effective: i32, saved: i32) -> Result<()> {
    let mut changed = [real, effective, saved].into_iter().filter(|id| *id != UNCHANGED);
    changed.try_for_each(|id| setuid(kernel, id as u32))
}

/// There are no supplementary groups.
pub(super) fn getgroups(_: &mut Kernel, capacity: i32) -> Result {
    if capacity < 0 { errno(EINVAL) } else { Ok(0) }
}

pub(super) fn chroot(kernel: &mut Kernel, path: PathName) -> Result {
    let kind = kernel.status(path.in_cwd(), 0)?.mode() & S_IFMT;
    errno(if kind == S_IFDIR { EPERM } else { ENOTDIR })
}

/// Answers a call that only root may make.
pub(super) fn forbid(_: &mut Kernel) -> Result {
    errno(EPERM)
}

/// Returns the number of words in the capability sets that a header describes.
fn capability_words(header: Pointer) -> Result {
    match header.read::<u32>()? {
        CAPABILITIES_V1 => Ok(3),
        CAPABILITIES_V2 | CAPABILITIES_V3 => Ok(6),
        _ => header.write(CAPABILITIES_V3).and(errno(EINVAL)),
    }
}

pub(super) fn capget(kernel: &mut Kernel, header: Pointer, sets: Pointer) -> Result<()> {
    let [_, thread] = header.read::<[u32; 2]>()?;
    let words = capability_words(header);
    // The caller asks only for the version.
    if sets.is_null() {
        return Ok(());
    }
    if thread != 0 {
        kernel.named_thread(thread as usize)?;
    }
    sets.write_array(&vec![0u32; words?])
}

pub(super) fn capset(_: &mut Kernel, header: Pointer, sets: Pointer) -> Result<()> {
    let words = sets.read_array::<u32>(capability_words(header)?)?;
    if words.iter().all(|word| *word == 0) { Ok(()) } else { errno(EPERM) }
}
