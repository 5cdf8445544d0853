//! Tests whether the tokio in use lets a task be preempted before an operation takes effect.

use std::pin::{Pin, pin};
use std::sync::{Arc, LazyLock};
use std::task::{Context, Waker};

use crate::budget;
use crate::isolate::isolated;
use crate::schedule::Bounds;
use crate::shared::{NodeGuard, Shared};
use crate::sync::{Mutex, RwLock, Semaphore};
use crate::tokio::sync::mpsc;

/// The operations before which no task can be preempted, although one should be.
pub(crate) static UNPREEMPTED: LazyLock<Vec<&str>> = LazyLock::new(|| isolated(unpreempted));

fn unpreempted() -> Vec<&'static str> {
    let bounds = Bounds { is_revised: true, ..Bounds::default() };
    let _node = NodeGuard::enter(&Arc::new(Shared::new(bounds, 0)));
    let (mutex, lock, permits) = (Mutex::new(()), RwLock::new(()), Semaphore::new(1));
    let (sender, mut receiver) = mpsc::channel(2);
    sender.try_send(()).expect("the channel has room");

    let results = [
        ("Mutex::lock", is_preempted(mutex.lock(), || mutex.try_lock().is_ok())),
        ("RwLock::read", is_preempted(lock.read(), || lock.try_write().is_ok())),
        ("RwLock::write", is_preempted(lock.write(), || lock.try_write().is_ok())),
        ("Semaphore::acquire", is_preempted(permits.acquire(), || permits.try_acquire().is_ok())),
        ("Receiver::recv", is_preempted(receiver.recv(), || sender.capacity() == 1)),
        ("Sender::send", is_preempted(sender.send(()), || receiver.is_empty())),
    ];
    results.into_iter().filter(|(_, works)| !works).map(|(name, _)| name).collect()
}

/// Returns whether a ready operation waits without a budget, and then spends one unit. A search
/// counts its preemptions by those units.
fn is_preempted<F: Future>(operation: F, had_no_effect: impl FnOnce() -> bool) -> bool {
    let poll = |mut operation: Pin<&mut F>, units| {
        budget::with(units, Waker::noop(), || {
            let polled = operation.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            polled.map(|_| budget::drain())
        })
    };
    let mut operation = pin!(operation);
    poll(operation.as_mut(), 0).is_pending() && had_no_effect() && poll(operation, 2) == 1.into()
}

/// Whether a task can also be preempted before it takes one of tokio's locks that is not wrapped.
pub(crate) static PREEMPTS_REAL_LOCKS: LazyLock<bool> = LazyLock::new(|| {
    let mutex = tokio::sync::Mutex::new(());
    isolated(|| is_preempted(mutex.lock(), || mutex.try_lock().is_ok()))
});
