//! Detects that a task was preempted inside one of tokio's own locks, which it then already holds.
//!
//! Since 1.54, no code of ours runs between the call of `lock` and its effect. But tokio then finds
//! the budget spent and wakes the task, and the stack of that call shows the operation.
//!
//! Locks and bounded channels share one function, `Acquire::poll`. It is recognised by its return
//! addresses, which needs no symbols. It counts as a lock unless symbols show a channel.

use std::backtrace::Backtrace;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::pin::{Pin, pin};
use std::sync::{Arc, LazyLock, Mutex};
use std::task::{Context, Wake, Waker};

use tokio::sync::{self as real, mpsc};
use tokio::task::coop::has_budget_remaining;

use crate::budget;
use crate::isolate::isolated;
use crate::probe::PREEMPTS_REAL_LOCKS;
use crate::tasks::locked;

thread_local! {
    /// Within [`detect`], until a lock is found: the stack address at which the poll starts.
    static BASE: Cell<Option<usize>> = const { Cell::new(None) };
}

/// The return addresses that identify `Acquire::poll`. If there are none, every stack matches.
static ACQUIRE: LazyLock<Vec<usize>> = LazyLock::new(|| isolated(acquire_addresses));

/// Whether a stack that matches [`ACQUIRE`] is that of a lock. Resolving its symbols is slow.
static IS_LOCK: Mutex<BTreeMap<Vec<usize>, bool>> = Mutex::new(BTreeMap::new());

/// Calls `poll`, which must not unwind. Also returns whether it was preempted inside a lock.
pub(crate) fn detect<T>(poll: impl FnOnce() -> T) -> (T, bool) {
    if *PREEMPTS_REAL_LOCKS {
        return (poll(), false);
    }
    LazyLock::force(&ACQUIRE);

    let base = 0_u8;
    BASE.set(Some((&raw const base).addr()));
    let output = poll();
    (output, BASE.take().is_none())
}

/// Inspects the stack of a call of a task's waker.
pub(crate) fn on_wake() {
    let Some(base) = BASE.get().filter(|_| !has_budget_remaining()) else { return };
    let stack = return_addresses(base);
    if !ACQUIRE.iter().all(|address| stack.contains(address)) {
        return;
    }
    if stack.is_empty() || *locked(&IS_LOCK).entry(stack).or_insert_with(|| !is_in_channel()) {
        BASE.set(None);
    }
}

fn is_in_channel() -> bool {
    // The name of a channel's type would also match a `Mutex<Receiver<T>>`.
    let stack = Backtrace::force_capture().to_string();
    stack.contains(">::reserve_inner") || stack.contains("/sync/mpsc/bounded.rs")
}

fn acquire_addresses() -> Vec<usize> {
    let (mutex, permits) = (real::Mutex::new(()), real::Semaphore::new(1));
    let (sender, mut receiver) = mpsc::channel(1);
    let mut lock = stack_of(pin!(async { drop(mutex.lock().await) }));
    let acquire = stack_of(pin!(async { drop(permits.acquire().await) }));
    let send = stack_of(pin!(async { sender.send(()).await.unwrap_or_default() }));
    let receive = stack_of(pin!(async { receiver.recv().await.unwrap_or_default() }));

    lock.retain(|it| acquire.contains(it) && send.contains(it) && !receive.contains(it));
    lock
}

/// Returns the stack on which an operation without a budget wakes its task.
#[inline(never)]
fn stack_of(mut operation: Pin<&mut dyn Future<Output = ()>>) -> Vec<usize> {
    struct Recorder {
        base: usize,
        stack: Mutex<Vec<usize>>,
    }
    impl Wake for Recorder {
        fn wake(self: Arc<Self>) {
            *locked(&self.stack) = return_addresses(self.base);
        }
    }

    let base = 0_u8;
    let recorder = Arc::new(Recorder { base: (&raw const base).addr(), stack: Mutex::default() });
    let waker = Waker::from(recorder.clone());
    let _ = budget::with(0, &waker, || operation.as_mut().poll(&mut Context::from_waker(&waker)));
    locked(&recorder.stack).clone()
}

/// Returns the return addresses of the frames below the stack address `base`.
#[cfg(all(unix, target_pointer_width = "64"))]
#[expect(unsafe_code, reason = "`Backtrace` shows its addresses only after resolving them")]
fn return_addresses(base: usize) -> Vec<usize> {
    use std::ffi::{c_int, c_void};

    const CONTINUE: c_int = 0;
    const END_OF_STACK: c_int = 5;

    struct Walk {
        base: usize,
        addresses: Vec<usize>,
    }
    type Visit = unsafe extern "C" fn(*mut c_void, *mut c_void) -> c_int;

    // The unwinder that the standard library links.
    unsafe extern "C" {
        fn _Unwind_Backtrace(visit: Visit, walk: *mut c_void) -> c_int;
        fn _Unwind_GetIP(frame: *mut c_void) -> usize;
        fn _Unwind_GetCFA(frame: *mut c_void) -> usize;
    }

    unsafe extern "C" fn visit(frame: *mut c_void, walk: *mut c_void) -> c_int {
        // SAFETY: the unwinder passes a valid frame, and the only pointer to the `Walk` below.
        let (walk, position, address) =
            unsafe { (&mut *walk.cast::<Walk>(), _Unwind_GetCFA(frame), _Unwind_GetIP(frame)) };
        if position > walk.base {
            return END_OF_STACK;
        }
        walk.addresses.push(address);
        CONTINUE
    }

    let mut walk = Walk { base, addresses: Vec::new() };
    // SAFETY: `walk` outlives the call, and has the type that `visit` expects.
    unsafe { _Unwind_Backtrace(visit, (&raw mut walk).cast()) };
    walk.addresses
}

/// Returns no addresses, so that every preemption counts as one inside a lock.
#[cfg(not(all(unix, target_pointer_width = "64")))]
fn return_addresses(_base: usize) -> Vec<usize> {
    Vec::new()
}
