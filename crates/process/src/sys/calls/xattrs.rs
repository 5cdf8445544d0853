//! The calls for extended attributes. Each has three forms, which differ in their [`Target`].

use libc::*;

use super::handler::Argument;
use super::paths::PathName;
use crate::kernel::fs::{Path, encoding};
use crate::kernel::{Kernel, Result, errno};
use crate::sys::pointer::Pointer;

const MAX_VALUE_SIZE: usize = 1 << 16;
pub(super) const PATH: i32 = 0;
pub(super) const LINK: i32 = AT_SYMLINK_NOFOLLOW;
pub(super) const DESCRIPTOR: i32 = AT_EMPTY_PATH;

/// The first argument, in one of those forms.
pub(super) struct Target<const FORM: i32>(i32, String);

impl<const FORM: i32> Argument for Target<FORM> {
    fn decode(register: Pointer) -> Result<Self> {
        Ok(match FORM {
            DESCRIPTOR => Target(i32::decode(register)?, String::new()),
            _ => Target(AT_FDCWD, PathName::decode(register)?.0),
        })
    }
}

impl<const FORM: i32> Target<FORM> {
    fn path(&self) -> Path<'_> {
        (self.0, &self.1)
    }
}

pub(super) fn set<const FORM: i32>(
    kernel: &mut Kernel,
    target: Target<FORM>,
    name: PathName,
    value: Pointer,
    size: usize,
    flags: i32,
) -> Result {
    if flags & !(XATTR_CREATE | XATTR_REPLACE) != 0 {
        return errno(EINVAL);
    }
    if size > MAX_VALUE_SIZE {
        return errno(E2BIG);
    }
    kernel.set_extended(target.path(), FORM, &name.0, Some(value.read_array(size)?), flags)
}

pub(super) fn get<const FORM: i32>(
    kernel: &mut Kernel,
    target: Target<FORM>,
    name: PathName,
    dest: Pointer,
    size: usize,
) -> Result {
    reply(&kernel.get_extended(target.path(), FORM, &name.0)?, dest, size)
}

pub(super) fn list<const FORM: i32>(
    kernel: &mut Kernel,
    target: Target<FORM>,
    dest: Pointer,
    size: usize,
) -> Result {
    reply(&encoding::encode(&kernel.list_extended(target.path(), FORM)?), dest, size)
}

pub(super) fn remove<const FORM: i32>(
    kernel: &mut Kernel,
    target: Target<FORM>,
    name: PathName,
) -> Result {
    kernel.set_extended(target.path(), FORM, &name.0, None, XATTR_REPLACE)
}

/// Answers as a file system without extended attributes does.
pub(super) fn refuse(_: &mut Kernel) -> Result {
    errno(EOPNOTSUPP)
}

/// With a `size` of 0, the caller only asks for the length.
fn reply(bytes: &[u8], dest: Pointer, size: usize) -> Result {
    match size {
        0 => Ok(bytes.len()),
        _ if size < bytes.len() => errno(ERANGE),
        _ => dest.write_array(bytes).map(|()| bytes.len()),
    }
}
