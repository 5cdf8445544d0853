//! Runs the parts of a search on several threads.
//!
//! All searches of a process share rayon's current pool, which starts when it is first needed.

use std::error::Error;
use std::sync::{Mutex, OnceLock, PoisonError};

use splitbrain_invariants::interrupt::{Interrupt, abandon};

/// The stack size of the pool's threads. It is the usual size for a main thread, so that user code
/// which fits there also fits in the pool.
const STACK_BYTES: usize = 8 << 20;

/// Returns the number of threads that this process can run at once.
pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Calls `work` once on this thread and `threads - 1` times in the pool, and waits for all calls.
/// They may run one after the other, so they must not wait for each other.
///
/// The interrupt of this thread applies to every call. If one is interrupted or abandoned, or
/// panics, this function unwinds in the same way.
pub(crate) fn on_threads(threads: usize, work: &(dyn Fn() + Sync)) {
    if threads <= 1 || !has_pool() {
        return work();
    }
    let (interrupt, abandoned) = (Interrupt::current(), OnceLock::new());
    rayon::in_place_scope(|scope| {
        for _ in 1..threads {
            scope.spawn(|_| {
                if let Err(reason) = interrupt.run(work) {
                    abandoned.get_or_init(|| reason);
                }
            });
        }
        work();
    });
    if let Some(reason) = abandoned.into_inner() {
        abandon(reason);
    }
}

/// Starts the global pool unless the program has its own. Returns `false` if the operating system
/// refuses to start threads.
fn has_pool() -> bool {
    static HAS_GLOBAL: OnceLock<bool> = OnceLock::new();
    let start = || {
        let asked = std::env::var("RUST_MIN_STACK").ok().and_then(|bytes| bytes.parse().ok());
        let pool = rayon::ThreadPoolBuilder::new().stack_size(STACK_BYTES.max(asked.unwrap_or(0)));
        // An error without a source means that the pool exists already.
        !pool.build_global().is_err_and(|error| error.source().is_some())
    };
    rayon::current_thread_index().is_some() || *HAS_GLOBAL.get_or_init(start)
}

/// Hands out the items of an iterator to several threads, in order.
pub(crate) struct WorkQueue<I>(Mutex<I>);

impl<I: Iterator> WorkQueue<I> {
    pub(crate) fn new(items: I) -> Self {
        WorkQueue(Mutex::new(items))
    }

    pub(crate) fn take(&self) -> Option<I::Item> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).next()
    }
}

/// Calls `work` with each item, on up to `threads` threads.
pub(crate) fn for_each_on<I: ExactSizeIterator + Send>(
    threads: usize,
    items: I,
    work: &(dyn Fn(I::Item) + Sync),
) {
    let (threads, queue) = (threads.min(items.len()), WorkQueue::new(items));
    on_threads(threads, &|| {
        while let Some(item) = queue.take() {
            work(item);
        }
    });
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
    use std::thread;

    use splitbrain_invariants::interrupt::poll;

    use super::*;

    #[test]
    fn each_item_is_visited_once() {
        for threads in [0, 1, 2, 8] {
            let mut items = vec![0; 100];
            for_each_on(threads, items.iter_mut().zip(0..100), &|(item, at)| *item += at + 1);
            assert_eq!(items, Vec::from_iter(1..=100));
        }
    }

    #[test]
    fn an_interrupt_ends_work_in_the_pool() {
        let (caller, is_late) = (thread::current().id(), Arc::new(AtomicBool::new(false)));
        let seen = Arc::clone(&is_late);
        let interrupt = Interrupt::when(move || seen.load(Relaxed).then(|| "late".to_string()));
        let endless_in_the_pool = || {
            while thread::current().id() != caller {
                is_late.store(true, Relaxed);
                poll();
            }
        };
        assert_eq!(interrupt.run(|| on_threads(2, &endless_in_the_pool)), Err("late".to_string()));
    }

    #[test]
    fn work_that_is_abandoned_in_the_pool_has_no_result() {
        let caller = thread::current().id();
        let work = || {
            if thread::current().id() != caller {
                abandon("not modelled".to_string());
            }
        };
        let result = Interrupt::default().run(|| on_threads(3, &work));
        assert_eq!(result, Err("not modelled".to_string()));
    }
}
