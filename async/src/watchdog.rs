//! The limit on a poll. One that never returns keeps the thread of the check, and Rust cannot stop a
//! thread. So the engine's watchdog names the task and exits the program, instead of letting it hang.

use std::env::VarError;
use std::io::Write;
use std::sync::OnceLock;

pub(crate) use splitbrain::internal::{LIMIT_ENV_VAR, idle};

use crate::locations::short_location;
use crate::tasks::SourceLocation;

const DEFAULT_SECONDS: u32 = 20;

/// Returns the seconds that one poll may take.
///
/// # Panics
/// When the setting is not a number.
pub(crate) fn seconds() -> u32 {
    static SECONDS: OnceLock<u32> = OnceLock::new();
    *SECONDS.get_or_init(|| match std::env::var(LIMIT_ENV_VAR) {
        Err(VarError::NotPresent) => DEFAULT_SECONDS,
        value => value.ok().and_then(|text| text.parse().ok()).unwrap_or_else(|| {
            panic!("{LIMIT_ENV_VAR} must be a whole number of seconds, or 0 for no limit")
        }),
    })
}

/// Watches a step of a node, until the returned guard is dropped.
pub(crate) fn begin() -> impl Drop + use<> {
    struct Guard;
    impl Drop for Guard {
        fn drop(&mut self) {
            idle();
        }
    }
    Guard
}

/// Notes that a poll starts. `task` is where it was spawned, or `None` for the service's `run`.
pub(crate) fn polls(task: Option<SourceLocation>) {
    splitbrain::internal::begin_poll(task, seconds(), exit);
}

fn exit(task: Option<SourceLocation>, seconds: u32) -> ! {
    let task = task.map_or("the service's `run`".to_string(), |at| {
        format!("the task spawned at {}", short_location(at.file(), at.line()))
    });
    // `cargo test` captures `eprintln!` and would lose it at the exit, but not a direct write.
    let _ = writeln!(
        std::io::stderr(),
        "\nsplitbrain-async: {task} has not yielded for {seconds} s. It loops without an await, or \
         it blocks its thread. A thread cannot be stopped, so the program exits. Set {LIMIT_ENV_VAR} to \
         change the limit (0 for none)."
    );
    std::process::exit(101)
}
