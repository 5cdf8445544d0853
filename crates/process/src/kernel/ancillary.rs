//! The descriptors and credentials that travel with the data of Unix sockets.

use std::collections::VecDeque;

use libc::*;

use super::control::ControlMessage;
use super::descriptors::Id;
use super::sockets::Received;
use super::unix::credentials;
use super::{Kernel, Result, errno};

/// The most descriptors in one message.
const MAX_RIGHTS: usize = 253;
/// The user and the group of data that was sent before anyone asked for credentials.
const OVERFLOW_ID: u32 = 65_534;

#[derive(Clone, PartialEq, Eq, Default)]
pub(super) struct Ancillary {
    /// Once queued, each has an entry in the table's `in_flight`.
    pub rights: Vec<Id>,
    sender: Option<usize>,
}

/// Divides the unread bytes of a stream into runs, each with its length.
#[derive(Default)]
pub(super) struct Runs(VecDeque<(usize, Ancillary)>);

impl Runs {
    pub fn push(&mut self, length: usize, ancillary: Ancillary) {
        match self.0.back_mut() {
            Some((total, last)) if ancillary.rights.is_empty() && *last == ancillary => {
                *total += length
            }
            _ => self.0.push_back((length, ancillary)),
        }
    }

    /// Returns where a read has to stop: after descriptors, or before data of another sender.
    pub fn barrier(&self, passes_credentials: bool) -> Option<usize> {
        let mut offset = 0;
        for (length, ancillary) in &self.0 {
            if passes_credentials && ancillary.sender != self.0[0].1.sender {
                return Some(offset);
            }
            offset += length;
            if !ancillary.rights.is_empty() {
                return Some(offset);
            }
        }
        None
    }

    /// Returns what comes with the first `length` bytes, which do not cross a barrier.
    pub fn read(&mut self, mut length: usize, peek: bool) -> Option<Ancillary> {
        let mut last = None;
        for (rest, ancillary) in &mut self.0 {
            let taken = length.min(*rest);
            last = Some(ancillary.clone());
            if !peek {
                *rest -= taken;
                ancillary.rights.clear();
            }
            length -= taken;
            if length == 0 {
                break;
            }
        }
        self.0.retain(|(rest, _)| *rest > 0);
        last
    }

    pub fn into_rights(self) -> Vec<Id> {
        self.0.into_iter().flat_map(|(_, ancillary)| ancillary.rights).collect()
    }
}

impl Kernel {
    pub(super) fn parse_ancillary(&mut self, control: &[ControlMessage]) -> Result<Ancillary> {
        let mut ancillary = Ancillary::default();
        for ControlMessage { kind, data } in control {
            match *kind {
                (SOL_SOCKET, SCM_RIGHTS) => {
                    let (fds, _) = data.as_chunks();
                    if ancillary.rights.len() + fds.len() > MAX_RIGHTS {
                        return errno(EINVAL);
                    }
                    for fd in fds {
                        ancillary.rights.push(self.table.id(i32::from_ne_bytes(*fd))?);
                    }
                }
                (SOL_SOCKET, SCM_CREDENTIALS) if data.len() == size_of::<ucred>() => {
                    if *data != credentials(self.process().id) {
                        return errno(EPERM);
                    }
                    ancillary.sender = Some(self.process().id);
                }
                (SOL_SOCKET, _) => return errno(EINVAL),
                // Linux ignores other levels.
                _ => {}
            }
        }
        Ok(ancillary)
    }

    /// Prepares `ancillary` for the queue of the socket `to`.
    pub(super) fn pack(&mut self, [from, to]: [Id; 2], mut ancillary: Ancillary) -> Ancillary {
        let asks = |id| self.socket_ref(id).has(SOL_SOCKET, SO_PASSCRED);
        if asks(from) || asks(to) || self.socket_ref(to).awaits_accept {
            ancillary.sender = Some(self.process().id);
        }
        self.table.in_flight.extend(&ancillary.rights);
        ancillary
    }

    /// Adds `ancillary` to what the socket `id` has received.
    pub(super) fn unpack(&mut self, id: Id, ancillary: Ancillary, flags: i32, to: &mut Received) {
        if self.socket_at(id).has(SOL_SOCKET, SO_PASSCRED) {
            let unknown = || [0, OVERFLOW_ID, OVERFLOW_ID].map(u32::to_ne_bytes).concat();
            let data = ancillary.sender.map_or_else(unknown, credentials);
            to.control.push(ControlMessage { kind: (SOL_SOCKET, SCM_CREDENTIALS), data });
        }
        if flags & MSG_PEEK != 0 {
            self.table.in_flight.extend(&ancillary.rights);
        }
        to.rights = ancillary.rights;
    }

    /// Opens descriptors for the first `count` of `rights`, and drops the others.
    pub fn accept_rights(&mut self, rights: Vec<Id>, count: usize) -> Vec<usize> {
        let fds = rights.iter().take(count).map(|id| self.table.attach(*id)).collect();
        self.drop_rights(rights);
        fds
    }

    pub(super) fn drop_rights(&mut self, rights: Vec<Id>) {
        for id in rights {
            let index = self.table.in_flight.iter().position(|other| *other == id);
            self.table.in_flight.swap_remove(index.expect("a description in flight"));
            self.release_if_unused(id);
        }
    }
}
