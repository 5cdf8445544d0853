//! The parts of tokio that a service uses, under the same names: `use splitbrain_async::tokio;`.
//!
//! In a check, tasks, time and randomness belong to the node. Outside a check they run on tokio's
//! own tasks, timers and clock. Channels, locks and macros are always tokio's.

mod instant;
mod interval;
mod join_set;
pub mod sync;
pub mod task;
pub mod time;

use std::hash::{BuildHasher, RandomState};

pub use ::tokio::{join, pin, task_local, try_join};
pub use task::spawn;

pub use crate::select;
use crate::shared::current_node;

/// Returns a random number outside a check.
pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(())
}

/// Returns the branch that the first poll of a `select!` starts with.
#[doc(hidden)]
pub fn first_of(branches: usize) -> usize {
    let branches = branches as u32;
    let first = match current_node() {
        Some(node) => node.inner().schedule.branch(branches),
        None => ::tokio::macros::support::thread_rng_n(branches),
    };
    first as usize
}

/// Returns a function that gives the branch that each poll of one `select!` starts with.
#[doc(hidden)]
pub fn starts_of(branches: usize) -> impl FnMut() -> u32 {
    // The first scheduler picked before the branches were evaluated.
    let is_v1 = current_node().is_some_and(|node| node.inner().schedule.is_v1());
    let mut first = (is_v1 && branches > 0).then(|| first_of(branches) as u32);
    move || match (first, current_node()) {
        (Some(first), Some(node)) => node.inner().schedule.repoll_branch(first, branches as u32),
        _ => *first.insert(first_of(branches) as u32),
    }
}

/// tokio's `select!`. In a check, the node's scheduler picks the branch that is polled first.
#[macro_export]
macro_rules! select {
    (biased; $($branches:tt)*) => { $crate::its::select!(biased; $($branches)*) };
    (else => $else:expr $(,)?) => { $else };
    // `else` is not a pattern, so it is matched first.
    (@count $(else => $else:expr $(,)?)?) => { 0 };
    (@count #[cfg($($condition:tt)*)] $($rest:tt)*) => {
        $crate::select!(@count $($rest)*) - usize::from(!::core::cfg!($($condition)*))
    };
    (@count $p:pat = $f:expr $(, if $c:expr)? => $h:block, $($rest:tt)*) => {
        1 + $crate::select!(@count $($rest)*)
    };
    (@count $p:pat = $f:expr $(, if $c:expr)? => $h:block $($rest:tt)*) => {
        1 + $crate::select!(@count $($rest)*)
    };
    (@count $p:pat = $f:expr $(, if $c:expr)? => $h:expr $(, $($rest:tt)*)?) => {
        1 + $crate::select!(@count $($($rest)*)?)
    };
    (@count $($rest:tt)*) => {
        ::core::compile_error!("expected `pattern = future => handler` in `select!`")
    };
    // tokio's own entry point calls this internal rule, with its own generator for `start`.
    ($($branches:tt)+) => {{
        // `cfg` may remove every branch.
        let mut _start = $crate::tokio::starts_of($crate::select!(@count $($branches)+));
        $crate::its::select!(@{ start = _start(); () } $($branches)+)
    }};
}
