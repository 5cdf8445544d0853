//! Runs the parts of one phase of a search on several threads.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use crate::explore::Limits;
use crate::parallel::on_threads;

/// The number of parts per thread. Having several lets a fast thread take over from a slow one.
const PARTS_PER_THREAD: usize = 4;

/// How often a thread yields while others finish, before it goes to sleep. Phases are
/// short, and waking a thread takes longer than many of them.
const YIELDS: usize = 2_000;

/// Returns the number of parts into which to split work for `threads` threads.
pub(super) fn parts(threads: usize) -> usize {
    if threads > 1 { threads * PARTS_PER_THREAD } else { 1 }
}

/// Calls `work` with each item and its index, on the calling thread and on up to `threads - 1`
/// threads of rayon's current pool. The interrupt of the calling thread applies to all of them.
///
/// If several calls unwind, the first item's unwinding is resumed, as it would be on one thread.
pub(super) fn for_each<T: Send>(
    phase: &str,
    threads: usize,
    items: &mut [T],
    work: &(dyn Fn(usize, &mut T) + Sync),
) {
    let mut locked = Vec::with_capacity(items.len());
    for item in items {
        locked.push(Mutex::new(item));
    }
    run(phase, threads, locked.len(), &|at| {
        work(at, &mut locked[at].lock().expect("it is locked once"))
    });
}

/// Calls `work` with each item and each turn below `turns`, in order for each item. An item may
/// move between threads from turn to turn, so three items can keep two threads busy.
pub(super) fn in_turns<T: Send>(
    phase: &str,
    threads: usize,
    items: &mut [T],
    turns: usize,
    work: &(dyn Fn(usize, &mut T) + Sync),
) {
    if threads == 1 || threads >= items.len() {
        return for_each(phase, threads, items, &|_, it| {
            (0..turns).for_each(|turn| work(turn, it))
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
pub(super) fn map<T: Send>(
    phase: &str,
    threads: usize,
    count: usize,
    work: &(dyn Fn(usize) -> T + Sync),
) -> impl Iterator<Item = T> + use<T> {
    let each = count.div_ceil(parts(threads)).max(1);
    let mut results = Vec::new();
    results.resize_with(count.div_ceil(each), Vec::new);
    for_each(phase, threads, &mut results, &|part, results| {
        let mut done = Vec::with_capacity(each);
        for at in part * each..count.min((part + 1) * each) {
            done.push(work(at));
        }
        *results = done;
    });
    results.into_iter().flatten()
}

/// Writes `value` to each page of newly allocated memory, so that the threads share the page faults.
pub(super) fn touch_pages<T: Copy + Send + Sync>(threads: usize, memory: &mut [T], value: T) {
    let page = (1 << 12) / size_of::<T>();
    let mut parts: Vec<&mut [T]> = memory.chunks_mut(16 * page).collect();
    for_each("allocate", threads, &mut parts, &|_, part| {
        part.chunks_mut(page).for_each(|page| page[0] = value);
    });
}

/// Calls `work` with each index below `count`.
fn run(phase: &str, threads: usize, count: usize, work: &(dyn Fn(usize) + Sync)) {
    let threads = threads.min(count);
    if threads < 2 {
        return (0..count).for_each(work);
    }
    // The benchmarks time this span to measure the serial share of a search.
    let _span = tracing::trace_span!("parallel", phase).entered();
    let taken: Vec<AtomicBool> = (0..count).map(|_| AtomicBool::new(false)).collect();
    let (started, finished) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let failures = Mutex::new(Vec::new());
    let caller = std::thread::current().id();
    on_threads(threads, &|| {
        // Each thread starts with the same items in every phase, so their data is in its cache. It
        // then takes the items of other threads from the end.
        let is_caller = std::thread::current().id() == caller;
        let thread = if is_caller { 0 } else { 1 + started.fetch_add(1, Ordering::Relaxed) };
        let (first, end) = (thread * count / threads, (thread + 1) * count / threads);
        for at in (first..end).chain((0..first).rev()).chain((end..count).rev()) {
            if !taken[at].swap(true, Ordering::Relaxed) {
                if let Err(payload) = catch_unwind(AssertUnwindSafe(|| work(at))) {
                    failures.lock().expect("pushing does not panic").push((at, payload));
                }
                finished.fetch_add(1, Ordering::Relaxed);
            }
        }
        for _ in 0..YIELDS {
            if finished.load(Ordering::Relaxed) == count {
                break;
            }
            std::thread::yield_now();
        }
    });
    let failures = failures.into_inner().expect("pushing does not panic");
    if let Some((_, payload)) = failures.into_iter().min_by_key(|(at, _)| *at) {
        resume_unwind(payload);
    }
}

/// The threads that a search uses at its current size.
#[derive(Clone, Copy)]
pub(crate) struct Threads {
    pub(crate) count: usize,
    /// Whether even the smallest work is divided; see [`Limits::force_parallel`].
    forced: bool,
}

impl Threads {
    pub(crate) const ONE: Threads = Threads { count: 1, forced: false };

    /// The number of states from which a search gains from several threads.
    const SMALLEST_SEARCH: usize = 1 << 12;

    /// Returns the threads for a search that has found `states` states.
    pub(crate) fn of(limits: &Limits, states: usize) -> Threads {
        let all = Threads { count: limits.threads.max(1), forced: limits.force_parallel };
        // Symmetry is sought only once a search has turned out to be large.
        let is_large = !limits.interchangeable.is_empty() && limits.alike.is_empty();
        let least = if is_large { 0 } else { Threads::SMALLEST_SEARCH };
        Threads { count: all.for_items(states, least), ..all }
    }

    /// Returns the number of threads for `items` items, of which fewer than `least` are not worth
    /// waking a thread.
    pub(crate) fn for_items(self, items: usize, least: usize) -> usize {
        if items >= least || self.forced { self.count } else { 1 }
    }
}
