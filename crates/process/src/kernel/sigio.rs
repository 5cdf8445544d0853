//! Signal-driven I/O: a description with `O_ASYNC` signals its owner when it may have become ready.

use libc::*;

use super::descriptors::{Id, Object};
use super::signals::check_signal;
use super::{Kernel, Result, errno};

/// The types in an `f_owner_ex`.
pub(crate) const F_OWNER_TID: i32 = 0;
pub(crate) const F_OWNER_PID: i32 = 1;
pub(crate) const F_OWNER_PGRP: i32 = 2;

#[derive(Clone, Copy, Default)]
pub(crate) struct Owner {
    pub kind: i32,
    /// The thread, process or group, or 0.
    pub id: i32,
    /// The signal of `F_SETSIG`, or 0 for `SIGIO` without details.
    pub signal: i32,
    /// The descriptor through which `O_ASYNC` was set.
    fd: i32,
}

impl Kernel {
    pub fn io_owner(&mut self, fd: i32) -> Result<&mut Owner> {
        Ok(self.net.owners.entry(self.table.id(fd)?).or_default())
    }

    pub fn set_io_owner(&mut self, fd: i32, [kind, id]: [i32; 2]) -> Result {
        match (kind, id) {
            (F_OWNER_TID..=F_OWNER_PGRP, 0) => 0,
            (F_OWNER_TID, 1..) => self.kill_thread(id as usize, 0)?,
            (F_OWNER_PID, 1..) => self.kill(id, 0)?,
            (F_OWNER_PGRP, 1..) => self.kill(-id, 0)?,
            _ => return errno(EINVAL),
        };
        let owner = self.io_owner(fd)?;
        *owner = Owner { kind, id, ..*owner };
        Ok(0)
    }

    pub fn set_io_signal(&mut self, fd: i32, signal: i32) -> Result {
        if signal != 0 {
            check_signal(signal)?;
        }
        self.io_owner(fd)?.signal = signal;
        Ok(0)
    }

    pub fn set_async(&mut self, fd: i32, is_on: bool) -> Result {
        let description = self.table.get_mut(self.table.id(fd)?);
        let can_signal = matches!(description.object, Object::Socket(_) | Object::Stdin);
        description.flags &= !O_ASYNC;
        if is_on && can_signal && self.model.has_sigio() {
            description.flags |= O_ASYNC;
            self.io_owner(fd)?.fd = fd;
        }
        Ok(0)
    }

    pub(super) fn signal_owner(&mut self, id: Id, _event: i32) {
        let Some(&owner) = self.net.owners.get(&id) else { return };
        if owner.id != 0 && self.table.get(id).flags & O_ASYNC != 0 {
            self.signal_process(
                owner.id as usize,
                if owner.signal == 0 { SIGIO } else { owner.signal },
            );
        }
    }
}
