//! Polls a task with a given budget of tokio's cooperative scheduling.
//!
//! tokio's locks and channels return `Pending` once the budget of the task is spent, even if they
//! are ready. That is how tokio switches tasks at a ready await, and this executor does the same.
//!
//! tokio has no function that sets the budget. But dropping the guard that `poll_proceed` returns
//! restores the budget from before the call, so each thread keeps one guard per budget.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use tokio::runtime::Builder;
use tokio::task::coop::{RestoreOnPending, has_budget_remaining, poll_proceed, unconstrained};

/// The largest budget. tokio's is 128, of which renewing the guard takes one.
pub(crate) const FULL: u8 = 127;

thread_local! {
    /// The guard at index `n` restores the budget `n + 1`.
    static GUARDS: RefCell<Vec<Option<RestoreOnPending>>> = RefCell::new(guards());
    /// In a poll with a reduced budget: the data pointer of the task's waker, and how many more
    /// operations [`proceed`] may exempt.
    static REDUCED: Cell<Option<(*const (), u8)>> = const { Cell::new(None) };
}

/// Creates the guards of this thread. That is impossible once it has entered a runtime.
pub(crate) fn prepare() {
    GUARDS.with(|_| ());
}

/// Spends the budget for one of this crate's own operations, like `poll_proceed`.
///
/// A reduced budget is meant to suspend the task. It cannot do that to an operation that is polled
/// with another waker, as by `now_or_never`, so such an operation is exempt and gets no guard.
pub(crate) fn proceed(context: &mut Context<'_>) -> Poll<Option<RestoreOnPending>> {
    if let Some((task, exempt @ 1..)) = REDUCED.get()
        && task != context.waker().data()
    {
        REDUCED.set(Some((task, exempt - 1)));
        return Poll::Ready(None);
    }
    poll_proceed(context).map(Some)
}

fn guards() -> Vec<Option<RestoreOnPending>> {
    let runtime = Builder::new_current_thread().build().expect("a runtime without drivers");
    let mut guards: Vec<_> = runtime.block_on(async { spend_all().map(Some).collect() });
    guards.reverse();
    guards
}

/// Spends one unit of the budget, if there is one.
fn spend() -> Option<RestoreOnPending> {
    match has_budget_remaining().then(|| poll_proceed(&mut Context::from_waker(Waker::noop()))) {
        Some(Poll::Ready(guard)) => Some(guard),
        Some(Poll::Pending) | None => None,
    }
}

fn spend_all() -> impl Iterator<Item = RestoreOnPending> {
    std::iter::from_fn(spend).take(u8::MAX.into())
}

/// Calls `poll` with `budget`, and then restores the budget of the thread. `task` is the waker that
/// it polls with.
pub(crate) fn with<T>(budget: u8, task: &Waker, mut poll: impl FnMut() -> T) -> T {
    struct Reset;
    impl Drop for Reset {
        fn drop(&mut self) {
            REDUCED.set(None);
        }
    }
    let _reset = Reset;
    REDUCED.set((budget < FULL).then(|| (task.data(), FULL - budget)));
    let limited = poll_fn(|_| {
        GUARDS.with_borrow_mut(|guards| {
            let index = usize::from(budget).min(guards.len() - 1);
            guards[index] = None;
            guards[index] = spend();
        });
        Poll::Ready(poll())
    });
    match pin!(unconstrained(limited)).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => unreachable!("the closure returns `Ready`"),
    }
}

/// Returns the remaining budget, by spending it. Call it at the end of [`with`].
pub(crate) fn drain() -> u8 {
    spend_all().inspect(RestoreOnPending::made_progress).count() as u8
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_budget_can_be_set_repeatedly() {
        for budget in (0..=FULL).chain([FULL, 1, 1, FULL]) {
            assert_eq!(with(budget, Waker::noop(), drain), budget);
            assert!(has_budget_remaining(), "the thread's own budget is restored");
        }
    }
}
