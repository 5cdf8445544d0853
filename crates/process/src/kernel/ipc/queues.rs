//! System V message queues.

use libc::*;

use super::Stamp;
use crate::kernel::{Kernel, Result, errno};

/// The defaults of `kernel.msgmax` and `kernel.msgmnb`.
pub(crate) const MAX_MESSAGE: usize = 8192;
pub(crate) const QUEUE_CAPACITY: usize = 16384;

/// A type and a text.
type Message = (i64, Vec<u8>);

#[derive(Default)]
pub(crate) struct Queue {
    pub messages: Vec<Message>,
    pub capacity: usize,
    pub sent: Stamp,
    pub received: Stamp,
}

impl Queue {
    pub fn size(&self) -> usize {
        self.messages.iter().map(|(_, text)| text.len()).sum()
    }
}

impl Kernel {
    pub fn open_queue(&mut self, key: i32, flags: i32) -> Result {
        let now = self.stamp();
        self.ipc.queues.open(
            (key, flags),
            now,
            |_| true,
            || Ok(Queue { capacity: QUEUE_CAPACITY, ..Queue::default() }),
        )
    }

    pub fn resize_queue(&mut self, id: i32, capacity: usize) -> Result<()> {
        self.ipc.queues.get(id, 0)?.1.capacity = capacity;
        self.threads.notify();
        Ok(())
    }

    pub fn remove_queue(&mut self, id: i32) -> Result<()> {
        self.threads.notify();
        self.ipc.queues.all.remove(&id).map_or(errno(EINVAL), |_| Ok(()))
    }

    fn await_queue<T>(&mut self, flags: i32, error: i32) -> Result<T> {
        if flags & IPC_NOWAIT == 0 {
            self.wait_for_io()
        } else {
            self.wait_in_poll(Some(0)).and(errno(error))
        }
    }

    pub fn add_queued(&mut self, id: i32, message: Message, flags: i32) -> Result<()> {
        let now = self.stamp();
        let queue =
            self.ipc.queues.get_again(id, S_IWUSR, self.threads.current().call.has_waited)?;
        if (queue.size() + message.1.len()).max(queue.messages.len() + 1) > queue.capacity {
            return self.await_queue(flags, EAGAIN);
        }
        queue.messages.push(message);
        queue.sent = now;
        self.threads.notify();
        Ok(())
    }

    pub fn take_queued(
        &mut self,
        id: i32,
        room: usize,
        wanted: i64,
        flags: i32,
    ) -> Result<Message> {
        let now = self.stamp();
        let queue =
            self.ipc.queues.get_again(id, S_IRUSR, self.threads.current().call.has_waited)?;
        let mut kinds = queue.messages.iter().map(|(kind, _)| *kind).zip(0..);
        let found = match wanted {
            0 => kinds.next(),
            1.. => kinds.find(|(kind, _)| (*kind == wanted) == (flags & MSG_EXCEPT == 0)),
            ..0 => kinds.min().filter(|(kind, _)| *kind <= wanted.saturating_neg()),
        };
        let Some((_, index)) = found else { return self.await_queue(flags, ENOMSG) };
        let message: &mut Message = &mut queue.messages[index];
        if message.1.len() > room && flags & MSG_NOERROR == 0 {
            return errno(E2BIG);
        }
        message.1.truncate(room);
        queue.received = now;
        self.threads.notify();
        Ok(queue.messages.remove(index))
    }
}
