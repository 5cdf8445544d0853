//! Channels and locks, as in `tokio::sync`.
//!
//! These locks are tokio's own. Prefer those in [`crate::sync`], before which a task can be
//! preempted with every version of tokio.

pub use ::tokio::sync::*;

/// tokio's `watch` channel.
pub mod watch {
    pub use ::tokio::sync::watch::*;

    use crate::shared::current_node;

    /// Creates a channel. In a check, the order in which it wakes its receivers repeats in a replay.
    pub fn channel<T>(init: T) -> (Sender<T>, Receiver<T>) {
        if let Some(node) = current_node() {
            let inner = &mut *node.inner();
            inner.needs_seed = inner.schedule.is_revised();
        }
        ::tokio::sync::watch::channel(init)
    }
}
