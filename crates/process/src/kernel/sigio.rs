//! Signal-driven I/O: a description with `O_ASYNC` signals its owner when it may have become ready.

use libc::*;

use super::descriptors::{Id, Object};
use super::poll::STATE_CHANGE;
use super::signals::{SignalInfo, Target, check_signal};
use super::{Kernel, Result, errno};

/// The types in an `f_owner_ex`.
pub(crate) const F_OWNER_TID: i32 = 0;
pub(crate) const F_OWNER_PID: i32 = 1;
pub(crate) const F_OWNER_PGRP: i32 = 2;

/// The values of `si_code`.
const POLL_IN: i32 = 1;
const POLL_OUT: i32 = 2;
const POLL_HUP: i32 = 6;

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

impl Owner {
    fn target(self) -> Result<Target> {
        match self.kind {
            F_OWNER_TID => Ok(Target::Thread(self.id as usize)),
            F_OWNER_PID => Ok(Target::Process(self.id as usize)),
            F_OWNER_PGRP => Ok(Target::Group(self.id as usize)),
            _ => errno(EINVAL),
        }
    }
}

impl Kernel {
    pub fn io_owner(&mut self, fd: i32) -> Result<&mut Owner> {
        Ok(self.net.owners.entry(self.table.id(fd)?).or_default())
    }

    pub fn set_io_owner(&mut self, fd: i32, [kind, id]: [i32; 2]) -> Result {
        let owner = Owner { kind, id, ..*self.io_owner(fd)? };
        if self.recipients(owner.target()?).is_empty() && id != 0 {
            return errno(ESRCH);
        }
        *self.io_owner(fd)? = owner;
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
        let can_signal = matches!(
            description.object,
            Object::Socket(_) | Object::Pipe(_) | Object::Inotify(_) | Object::Stdin
        );
        description.flags &= !O_ASYNC;
        if is_on && can_signal && self.model.has_sigio() {
            description.flags |= O_ASYNC;
            self.io_owner(fd)?.fd = fd;
        }
        Ok(0)
    }

    pub(super) fn signal_owner(&mut self, id: Id, event: i32) {
        let Some(&owner @ Owner { signal, fd, .. }) = self.net.owners.get(&id) else { return };
        let description = self.table.get(id);
        if description.flags & O_ASYNC == 0 {
            return;
        }
        let is_socket = matches!(description.object, Object::Socket(_));
        let (code, band) = match if event == STATE_CHANGE { self.readiness(id) } else { event } {
            events if events & EPOLLHUP != 0 && is_socket => (POLL_HUP, EPOLLHUP | EPOLLERR),
            events if events & (EPOLLIN | EPOLLHUP) != 0 => (POLL_IN, EPOLLIN | EPOLLRDNORM),
            _ => (POLL_OUT, EPOLLOUT | EPOLLWRNORM | EPOLLWRBAND),
        };
        let info = match signal {
            0 => SignalInfo::from_kernel(SIGIO),
            // `si_band` and `si_fd` are in the places of these fields.
            _ => SignalInfo { signal, code, pid: band, status: fd, ..SignalInfo::default() },
        };
        self.send_signal(owner.target().expect("a checked owner"), info);
    }
}
