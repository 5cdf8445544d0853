//! The calls for users and groups. A node has one of each, with the same id and no privileges.

use libc::*;

use crate::kernel::{Kernel, Result, errno};
use crate::sys::pointer::Pointer;
use crate::sys::symbols::USER_ID;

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
