//! Shares the work of one test between two threads.

use std::sync::Mutex;
use std::thread;

/// Calls `check` on every item.
pub fn with_each<T>(all: impl IntoIterator<Item = T, IntoIter: Send>, check: impl Fn(T) + Sync) {
    let rest = Mutex::new(all.into_iter());
    let work = || {
        loop {
            let Some(next) = rest.lock().expect("the iterator does not panic").next() else {
                return;
            };
            check(next);
        }
    };
    thread::scope(|threads| {
        threads.spawn(work);
        threads.spawn(work);
    });
}
