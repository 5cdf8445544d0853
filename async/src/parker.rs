//! Observes and delays a thread that waits in `blocking_send`, `blocking_recv` or `blocking_lock`.
//!
//! Those functions park the thread on a thread-local parker, for which tokio has no hook. But the
//! waker of `Handle::block_on` points to that parker, whose first word is its state. A wake-up sets
//! the state to `NOTIFIED`, and signals the thread only if the state was `PARKED`. So changing
//! `PARKED` to `EMPTY` keeps the thread asleep, and still records a wake-up.
//!
//! This depends on private details of tokio, so `Cargo.toml` admits only the versions that have
//! them. Before admitting another, compare `Inner`, its states and its waker in tokio's
//! `runtime/park.rs`. The compiler chooses the order of the fields, so [`Parker::current`] also
//! checks how the first word reacts to a wake-up.

use std::future::poll_fn;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::task::{Poll, Waker};

use tokio::runtime::{Builder, Runtime};

const EMPTY: usize = 0;
const PARKED: usize = 1;
const NOTIFIED: usize = 2;

/// Waits for a future on this thread's parker, as tokio's `blocking_*` functions do.
#[track_caller]
pub(crate) fn block_on<F: Future>(future: F) -> F::Output {
    static RUNTIME: LazyLock<Runtime> =
        LazyLock::new(|| Builder::new_current_thread().build().expect("a runtime without drivers"));
    RUNTIME.handle().block_on(future)
}

/// tokio's parker of one thread.
pub(crate) struct Parker(Waker);

impl Parker {
    /// Returns the parker of this thread, which must be new. Returns `None` if it does not behave
    /// as this module expects.
    pub(crate) fn current() -> Option<Parker> {
        let waker = block_on(poll_fn(|cx| Poll::Ready(cx.waker().clone())));
        let state = waker.data().cast::<AtomicUsize>();
        let parker = (!state.is_null() && state.is_aligned()).then_some(Parker(waker))?;
        let before = parker.state().load(SeqCst);
        parker.0.wake_by_ref();
        (before == EMPTY && parker.replace(NOTIFIED, EMPTY)).then_some(parker)
    }

    fn state(&self) -> &AtomicUsize {
        // SAFETY: the pointer is that of an `Arc` which the waker keeps alive. It holds an
        // `AtomicUsize`, a mutex and a condition variable, and `current` has checked the alignment.
        #[expect(unsafe_code, reason = "tokio does not expose whether a thread is parked")]
        unsafe {
            &*self.0.data().cast()
        }
    }

    fn replace(&self, old: usize, new: usize) -> bool {
        self.state().compare_exchange(old, new, SeqCst, SeqCst).is_ok()
    }

    /// Returns whether the thread is parked. If so, it stays parked until [`Parker::release`].
    pub(crate) fn hold(&self) -> bool {
        self.replace(PARKED, EMPTY)
    }

    /// Returns whether the held thread has been woken.
    pub(crate) fn is_woken(&self) -> bool {
        self.state().load(SeqCst) == NOTIFIED
    }

    /// Lets the held thread continue. It parks again if it still has to wait.
    pub(crate) fn release(&self) {
        self.state().store(PARKED, SeqCst);
        self.0.wake_by_ref();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_held_thread_records_a_wake_up_and_continues_when_released() {
        let (send_parker, parker) = std::sync::mpsc::channel();
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let thread = std::thread::spawn(move || {
            send_parker.send(Parker::current()).unwrap();
            receiver.blocking_recv()
        });
        let parker = parker.recv().unwrap().expect("tokio's parker has changed");
        while !parker.hold() {
            std::thread::yield_now();
        }
        assert!(!parker.is_woken());
        sender.send(7).unwrap();
        assert!(parker.is_woken() && !thread.is_finished());
        parker.release();
        assert_eq!(thread.join().unwrap(), Ok(7));
    }
}
