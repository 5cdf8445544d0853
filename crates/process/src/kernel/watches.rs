//! Descriptors that report signals (`signalfd`) or the end of a process (`pidfd`).

use libc::*;

use super::descriptors::{Id, Object};
use super::processes::INIT;
use super::signals::{SignalInfo, SignalSet, UNBLOCKABLE};
use super::{Kernel, Result, errno};

const RECORD_SIZE: usize = size_of::<signalfd_siginfo>();

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Watch {
    /// These signals of whichever thread reads or polls it.
    Signals(SignalSet),
    Process(usize),
}

impl Kernel {
    pub fn open_watch(&mut self, watch: Watch, flags: i32) -> usize {
        self.table.open(Object::Watch(watch), O_RDWR | flags & O_NONBLOCK)
    }

    pub fn watched_process(&self, fd: i32) -> Result {
        match self.table.get(self.table.id(fd)?).object {
            Object::Watch(Watch::Process(id)) => Ok(id),
            _ => errno(EBADF),
        }
    }

    pub fn set_watched_signals(&mut self, fd: i32, new: SignalSet) -> Result<()> {
        let id = self.table.id(fd)?;
        let Object::Watch(Watch::Signals(set)) = &mut self.table.get_mut(id).object else {
            return errno(EINVAL);
        };
        *set = new;
        self.wake(id, EPOLLIN);
        Ok(())
    }

    pub(super) fn has_fired(&self, watch: Watch) -> bool {
        match watch {
            Watch::Signals(set) => self.pending_signals() & set & !UNBLOCKABLE != 0,
            Watch::Process(id) => {
                id != INIT && self.processes.all.iter().all(|process| process.id != id)
            }
        }
    }

    pub(super) fn wake_signal_readers(&mut self, sent: SignalSet) {
        self.wake_watches(|watch| matches!(watch, Watch::Signals(set) if set & sent != 0));
    }

    pub(super) fn wake_process_watchers(&mut self, id: usize) {
        self.wake_watches(|watch| watch == Watch::Process(id));
    }

    fn wake_watches(&mut self, is_concerned: impl Fn(Watch) -> bool) {
        for id in 0..self.table.descriptions.len() {
            if let Some(description) = &self.table.descriptions[id]
                && let Object::Watch(watch) = description.object
                && is_concerned(watch)
            {
                self.wake(id, EPOLLIN);
            }
        }
    }

    pub(super) fn read_watch(&mut self, id: Id, watch: Watch, buffer: &mut [u8]) -> Result {
        let (Watch::Signals(set), RECORD_SIZE..) = (watch, buffer.len()) else {
            return errno(EINVAL);
        };
        let mut length = 0;
        for record in buffer.chunks_exact_mut(RECORD_SIZE) {
            let Some(info) = self.dequeue(set & !UNBLOCKABLE) else { break };
            encode(info, record);
            length += RECORD_SIZE;
        }
        if length == 0 { self.or_block(id, (true, None), errno(EAGAIN)) } else { Ok(length) }
    }
}

/// Writes a `signalfd_siginfo`, which has separate fields for what a `siginfo_t` has in a union.
fn encode(
    SignalInfo { signal, errno, code, pid, uid, status, rest, .. }: SignalInfo,
    record: &mut [u8],
) {
    macro_rules! set {
        ($($field:ident = $value:expr),*) => {{$(
            let bytes = $value.to_ne_bytes();
            let offset = std::mem::offset_of!(signalfd_siginfo, $field);
            record[offset..offset + bytes.len()].copy_from_slice(&bytes);
        )*}};
    }
    let value = u64::from(status as u32) | (rest[0] as u64) << u32::BITS;
    record.fill(0);
    set!(ssi_signo = signal, ssi_errno = errno, ssi_code = code);
    match code {
        SI_TIMER => set!(ssi_tid = pid, ssi_overrun = uid, ssi_int = status, ssi_ptr = value),
        1..SI_KERNEL if signal == SIGCHLD => {
            set!(ssi_pid = pid, ssi_uid = uid, ssi_status = status)
        }
        1..SI_KERNEL | SI_SIGIO => set!(ssi_band = pid, ssi_fd = status),
        _ => set!(ssi_pid = pid, ssi_uid = uid, ssi_int = status, ssi_ptr = value),
    }
}
