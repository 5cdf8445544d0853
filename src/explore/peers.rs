//! The transport between the workers of a distributed search.

use std::fmt::Debug;
use std::io;
use std::panic::RefUnwindSafe;

/// The transport between the workers of a distributed search
/// ([`Limits::peers`](super::Limits::peers)).
///
/// Workers may be threads, or processes on several machines. Messages from one worker to another
/// must arrive complete and in order.
pub trait Peers: Debug + Send + Sync + RefUnwindSafe {
    /// Returns the number of this worker. Worker 0 leads the search.
    fn me(&self) -> usize;

    /// Returns the number of workers, including this one.
    fn workers(&self) -> usize;

    /// Sends a message to another worker without blocking. Once any worker is lost, nothing more is
    /// sent.
    fn send(&self, to: usize, message: Vec<u8>);

    /// Waits for the next message from another worker.
    ///
    /// # Errors
    /// Fails if a worker is lost.
    fn receive(&self, from: usize) -> io::Result<Vec<u8>>;
}

/// Sends each worker its message, and returns what each has sent to this one.
pub(super) fn exchange(peers: &dyn Peers, mut messages: Vec<Vec<u8>>) -> io::Result<Vec<Vec<u8>>> {
    for to in others(peers) {
        peers.send(to, std::mem::take(&mut messages[to]));
    }
    for from in others(peers) {
        messages[from] = peers.receive(from)?;
    }
    Ok(messages)
}

/// Like [`exchange`], with the same message for every worker.
pub(super) fn gather(peers: &dyn Peers, message: Vec<u8>) -> io::Result<Vec<Vec<u8>>> {
    exchange(peers, vec![message; peers.workers()])
}

/// Returns the numbers of the other workers.
pub(super) fn others(peers: &dyn Peers) -> impl Iterator<Item = usize> {
    (0..peers.workers()).filter(|worker| *worker != peers.me())
}
