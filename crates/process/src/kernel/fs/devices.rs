//! The character devices.

use libc::*;

use super::Status;
use crate::files::{Attributes, Timestamp};
use crate::kernel::descriptors::Object;
use crate::kernel::{Kernel, Result};

/// The major number of the memory devices.
const MAJOR: u32 = 1;
/// The inode of a device is this plus its minor number.
const FIRST_INODE: u32 = 7 << 29;

/// A device, with its minor number.
#[derive(Clone, Copy)]
pub(in crate::kernel) enum Device {
    Null = 3,
    Zero = 5,
    Full = 7,
    Random = 8,
    Urandom = 9,
}

impl Device {
    pub const ALL: [Device; 5] =
        [Device::Null, Device::Zero, Device::Full, Device::Random, Device::Urandom];

    pub fn of(object: &Object) -> Option<Device> {
        match object {
            Object::Null => Some(Device::Null),
            Object::Zero => Some(Device::Zero),
            Object::Full => Some(Device::Full),
            Object::Random => Some(Device::Urandom),
            _ => None,
        }
    }

    pub fn path(self) -> &'static str {
        match self {
            Device::Null => "/dev/null",
            Device::Zero => "/dev/zero",
            Device::Full => "/dev/full",
            Device::Random => "/dev/random",
            Device::Urandom => "/dev/urandom",
        }
    }

    pub fn object(self) -> Object {
        match self {
            Device::Null => Object::Null,
            Device::Zero => Object::Zero,
            Device::Full => Object::Full,
            Device::Random | Device::Urandom => Object::Random,
        }
    }

    pub fn status(self) -> Status {
        let status = Status::special(FIRST_INODE + self as u32, S_IFCHR);
        Status { device: [MAJOR, self as u32], ..status }
    }
}

impl Status {
    /// Returns the status of something that is on no disk.
    pub(super) fn special(inode: u32, kind: u32) -> Status {
        let attributes = Attributes::new(0o666, Timestamp::START);
        Status { inode, kind, links: 1, size: 0, device: [0; 2], attributes }
    }
}

impl Kernel {
    /// Returns whether `/dev` and `/proc` are directories with their usual contents.
    pub(super) fn has_kernel_files(&self) -> bool {
        self.has_guest() && self.model.has_kernel_files()
    }

    /// Returns the device with exactly this path, in a node that has no such directories.
    pub(super) fn unlisted_device(&self, path: &str) -> Option<Object> {
        match path {
            _ if self.has_kernel_files() => None,
            "/dev/null" => Some(Object::Null),
            "/dev/random" | "/dev/urandom" => Some(Object::Random),
            "/dev/stdout" | "/dev/stderr" => Some(Object::Log),
            _ => None,
        }
    }

    pub(super) fn is_seekable_device(&self, fd: i32) -> Result<bool> {
        let object = &self.table.get(self.table.id(fd)?).object;
        Ok(self.model.checks_arguments() && Device::of(object).is_some())
    }
}
