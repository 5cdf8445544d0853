//! Runs a step inside the context of a tokio runtime that must stay unused.
//!
//! `blocking_send`, `blocking_lock` and the like panic in async code only if the thread has entered
//! a runtime, so a step enters one. That runtime has no drivers and never polls a task. A step that
//! uses it is repeated outside it, where tokio panics at the line that needs a runtime.

use std::any::Any;
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use tokio::runtime::{Builder, Runtime};
use tokio::task::coop::unconstrained;

use crate::{budget, seeding};

/// A part of tokio's message when a runtime lacks the driver for timers or I/O.
const NO_DRIVER: &str = "context was found, but";

thread_local! {
    static UNUSED: Cell<Option<Runtime>> = const { Cell::new(None) };
}

/// A step spawned a task on the real runtime, or needed its timers, I/O or threads.
pub(crate) struct RuntimeUsed;

/// Calls `step` inside the context of a runtime. The thread must not be in one already. With a
/// `seed`, tokio's random numbers repeat.
pub(crate) fn enter<T>(seed: Option<u64>, step: impl FnOnce() -> T) -> Result<T, RuntimeUsed> {
    budget::prepare();
    let runtime = match seed {
        Some(_) => build(seed),
        None => UNUSED.take().unwrap_or_else(|| build(None)),
    };
    let step = unconstrained(async { catch_unwind(AssertUnwindSafe(step)) });
    let result = runtime.handle().block_on(step);
    if runtime.metrics().num_alive_tasks() > 0 || result.as_ref().is_err_and(needed_a_driver) {
        return Err(RuntimeUsed);
    }
    if seed.is_none() {
        UNUSED.set(Some(runtime));
    }
    Ok(result.unwrap_or_else(|panic| resume_unwind(panic)))
}

fn build(seed: Option<u64>) -> Runtime {
    let mut builder = Builder::new_current_thread();
    // The real `spawn_blocking` asks for a name before it starts a thread.
    builder.thread_name_fn(|| panic!("a tokio {NO_DRIVER} it has no threads"));
    if let Some(seed) = seed {
        seeding::set_seed(&mut builder, seed);
    }
    builder.build().expect("a runtime without drivers")
}

fn needed_a_driver(panic: &Box<dyn Any + Send>) -> bool {
    panic.downcast_ref::<String>().is_some_and(|message| message.contains(NO_DRIVER))
}
