//! Runs the parts of a search on several threads.
//!
//! All searches of a process share one thread pool, which starts when it is first needed. A search
//! that is called from a rayon pool uses that instead. Each function takes
//! the name of the search's `phase`, for tracing. Parallel phases only read the shared tables, and
//! list what is missing, so that one thread can add it in order.

use std::cell::Cell;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock};
use std::thread::{ThreadId, available_parallelism};

use rayon::{Scope, ThreadPool, Yield};
use splitbrain_invariants::interrupt::{Interrupt, abandon};

/// The stack size of the pool's threads. It is the usual size for a main thread, so that user code
/// which fits there also fits in the pool.
pub(crate) const STACK_BYTES: usize = 8 << 20;

/// The number of parts per thread. Having several lets a fast thread take over from a slow one.
const PARTS_PER_THREAD: usize = 4;

/// How often a thread yields while it waits for others or for the next phase, before it goes to sleep. Phases are
/// short, and waking a thread takes longer than many of them.
const YIELDS: usize = 2_000;

/// Returns the number of parts into which to split work for `threads` threads.
pub(crate) fn parts(threads: usize) -> usize {
    if threads > 1 { threads * PARTS_PER_THREAD } else { 1 }
}

/// Calls `work` once on this thread and `threads - 1` times in the pool, and waits for all calls.
/// They may run one after the other, so they must not wait for each other.
///
/// The interrupt of this thread applies to every call. If one is interrupted or abandoned, or
/// panics, this function unwinds in the same way.
pub(crate) fn on_threads(phase: &str, threads: usize, work: &(dyn Fn() + Sync)) {
    let is_in_a_pool = threads > 1 && rayon::current_thread_index().is_some();
    let pool = if threads > 1 && !is_in_a_pool { shared_pool() } else { None };
    if pool.is_none() && !is_in_a_pool {
        return work();
    }
    // The benchmarks time this span to measure the serial share of a search.
    let _span = tracing::trace_span!("parallel", phase).entered();
    let interrupt = Interrupt::current();
    let abandoned = OnceLock::new();
    let active_helpers = AtomicUsize::new(threads - 1);
    let help = || {
        if let Err(reason) = interrupt.run(work) {
            abandoned.get_or_init(|| reason);
        }
        if !is_in_a_pool && !IS_AWAKE.get() {
            rayon::spawn(spin_for_work);
        }
        active_helpers.fetch_sub(1, Ordering::Relaxed);
    };
    let work = || {
        work();
        for _ in (0..YIELDS).take_while(|_| active_helpers.load(Ordering::Relaxed) > 0) {
            std::thread::yield_now();
        }
    };
    match pool {
        Some(pool) => pool.in_place_scope(|scope| spawn_helpers(scope, threads, &help, &work)),
        None => rayon::in_place_scope(|scope| spawn_helpers(scope, threads, &help, &work)),
    }
    if let Some(reason) = abandoned.into_inner() {
        abandon(reason);
    }
}

/// Spawns `help` for all threads but one, and calls `work` on this one.
fn spawn_helpers<'s>(
    scope: &Scope<'s>,
    threads: usize,
    help: &'s (dyn Fn() + Sync),
    work: &dyn Fn(),
) {
    for _ in 1..threads {
        scope.spawn(|_| help());
    }
    work();
}

thread_local! {
    /// Whether this thread is in [`spin_for_work`].
    static IS_AWAKE: Cell<bool> = const { Cell::new(false) };
}

/// Keeps a thread of the pool looking for work for about a millisecond, until the next phase.
fn spin_for_work() {
    if IS_AWAKE.replace(true) {
        return;
    }
    let mut idle = 0;
    while idle < YIELDS {
        idle = if rayon::yield_now() == Some(Yield::Executed) { 0 } else { idle + 1 };
        std::thread::yield_now();
    }
    IS_AWAKE.set(false);
}

/// Returns the number of threads that can work on a phase at once, including this one.
pub(crate) fn max_threads() -> usize {
    static CORES: OnceLock<usize> = OnceLock::new();
    match rayon::current_thread_index() {
        Some(_) => rayon::current_num_threads(),
        None => *CORES.get_or_init(|| available_parallelism().map_or(1, usize::from).max(2)),
    }
}

/// Returns the pool, which has a thread for each core but the caller's. Returns `None` if the
/// operating system refuses to start threads.
fn shared_pool() -> Option<&'static ThreadPool> {
    static POOL: OnceLock<Option<ThreadPool>> = OnceLock::new();
    let start = || {
        let requested = std::env::var("RUST_MIN_STACK").ok().and_then(|bytes| bytes.parse().ok());
        let pool =
            rayon::ThreadPoolBuilder::new().stack_size(STACK_BYTES.max(requested.unwrap_or(0)));
        pool.num_threads(max_threads() - 1).build().ok()
    };
    POOL.get_or_init(start).as_ref()
}

/// Calls `work` with each item and its index, on up to `threads` threads.
///
/// If several calls unwind, the first item's unwinding is resumed, as it would be on one thread.
pub(crate) fn for_each<T: Send>(
    phase: &str,
    threads: usize,
    items: impl IntoIterator<Item = T>,
    work: &(dyn Fn(usize, T) + Sync),
) {
    let mut cells = Vec::new();
    for item in items {
        cells.push(Mutex::new(Some(item)));
    }
    run(phase, threads, cells.len(), &|index| {
        let item = cells[index].lock().expect("it is locked once").take();
        work(index, item.expect("it is taken once"));
    });
}

/// Calls `work` with each item and each turn below `turns`, in order for each item. An item may
/// move between threads from turn to turn, so three items can keep two threads busy.
pub(crate) fn round_robin<T: Send>(
    phase: &str,
    threads: usize,
    items: &mut [T],
    turns: usize,
    work: &(dyn Fn(usize, &mut T) + Sync),
) {
    if threads == 1 || threads >= items.len() {
        return for_each(phase, threads, items, &|_, item| {
            (0..turns).for_each(|turn| work(turn, item))
        });
    }
    let queue = Mutex::new(items.iter_mut().map(|item| (0, item)).collect::<VecDeque<_>>());
    let queue = || queue.lock().expect("no work is done under the lock");
    run(phase, threads, threads, &|_| {
        let mut next = queue().pop_front();
        while let Some((turn, item)) = next {
            if turn < turns {
                work(turn, item);
                queue().push_back((turn + 1, item));
            }
            next = queue().pop_front();
        }
    });
}

/// Returns the result of `work` for each index below `count`, computed as by [`for_each`].
pub(crate) fn map<T: Send>(
    phase: &str,
    threads: usize,
    count: usize,
    work: &(dyn Fn(usize) -> T + Sync),
) -> impl Iterator<Item = T> + use<T> {
    let chunk_len = count.div_ceil(parts(threads)).max(1);
    let mut results = Vec::new();
    results.resize_with(count.div_ceil(chunk_len), Vec::new);
    for_each(phase, threads, &mut results, &|part, results| {
        let mut done = Vec::with_capacity(chunk_len);
        for index in part * chunk_len..count.min((part + 1) * chunk_len) {
            done.push(work(index));
        }
        *results = done;
    });
    results.into_iter().flatten()
}

/// Writes `value` to each page of newly allocated memory, so that the threads share the page faults.
pub(crate) fn touch_pages<T: Copy + Send + Sync>(threads: usize, memory: &mut [T], value: T) {
    let page = (1 << 12) / size_of::<T>();
    for_each("allocate", threads, memory.chunks_mut(16 * page), &|_, part| {
        part.chunks_mut(page).for_each(|page| page[0] = value);
    });
}

/// Hands out the indices below a count. Each thread starts with the same consecutive ones in every
/// phase, so their data is in its cache. It then takes those of other threads from the end.
pub(crate) struct Shares {
    claimed: Vec<AtomicBool>,
    threads: usize,
    caller: ThreadId,
    helpers: AtomicUsize,
}

impl Shares {
    pub(crate) fn new(count: usize, threads: usize) -> Shares {
        let claimed = (0..count).map(|_| AtomicBool::new(false)).collect();
        Shares { claimed, threads, caller: std::thread::current().id(), helpers: 0.into() }
    }

    /// Returns the indices for one call of [`on_threads`]. Each is claimed when it is reached.
    pub(crate) fn claim(&self) -> impl Iterator<Item = usize> {
        let is_caller = std::thread::current().id() == self.caller;
        let thread = if is_caller { 0 } else { 1 + self.helpers.fetch_add(1, Ordering::Relaxed) };
        let count = self.claimed.len();
        let first = thread * count / self.threads;
        let end = (thread + 1) * count / self.threads;
        let order = (first..end).chain((0..first).rev()).chain((end..count).rev());
        order.filter(|index| !self.claimed[*index].swap(true, Ordering::Relaxed))
    }
}

/// Calls `work` with each index below `count`.
fn run(phase: &str, threads: usize, count: usize, work: &(dyn Fn(usize) + Sync)) {
    let threads = threads.min(count);
    if threads < 2 {
        return (0..count).for_each(work);
    }
    let shares = Shares::new(count, threads);
    let failures = Mutex::new(Vec::new());
    on_threads(phase, threads, &|| {
        for index in shares.claim() {
            if let Err(payload) = catch_unwind(AssertUnwindSafe(|| work(index))) {
                failures.lock().expect("pushing does not panic").push((index, payload));
            }
        }
    });
    let failures = failures.into_inner().expect("pushing does not panic");
    if let Some((_, payload)) = failures.into_iter().min_by_key(|(index, _)| *index) {
        resume_unwind(payload);
    }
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
            for_each("test", threads, &mut items, &|index, item| *item += index + 1);
            assert_eq!(items, Vec::from_iter(1..=100));
        }
    }

    #[test]
    fn results_and_turns_keep_their_order() {
        for threads in [1, 2, 3, 8] {
            assert!(map("test", threads, 1_000, &|index| index * 2).eq((0..2_000).step_by(2)));
            let mut items = vec![Vec::new(); 5];
            round_robin("test", threads, &mut items, 50, &|turn, item| item.push(turn));
            assert_eq!(items, vec![Vec::from_iter(0..50); 5]);
        }
    }

    #[test]
    fn the_first_item_that_is_abandoned_gives_the_reason() {
        for threads in [1, 2, 8] {
            let work = |index: usize, _| {
                if index >= 30 {
                    abandon(index.to_string());
                }
            };
            let result = Interrupt::default().run(|| for_each("test", threads, 0..64, &work));
            assert_eq!(result, Err("30".to_string()));
        }
    }

    #[test]
    fn an_interrupt_ends_work_in_the_pool() {
        let caller = thread::current().id();
        let is_late = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&is_late);
        let interrupt = Interrupt::when(move || flag.load(Relaxed).then(|| "late".to_string()));
        let endless_in_the_pool = || {
            while thread::current().id() != caller {
                is_late.store(true, Relaxed);
                poll();
            }
        };
        assert_eq!(
            interrupt.run(|| on_threads("test", 2, &endless_in_the_pool)),
            Err("late".to_string())
        );
    }

    #[test]
    fn work_that_is_abandoned_in_the_pool_has_no_result() {
        let caller = thread::current().id();
        let work = || {
            if thread::current().id() != caller {
                abandon("not modelled".to_string());
            }
        };
        let result = Interrupt::default().run(|| on_threads("test", 3, &work));
        assert_eq!(result, Err("not modelled".to_string()));
    }
}
