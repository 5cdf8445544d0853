//! The watchdog. A poll that never returns keeps the thread of the check, and Rust cannot stop a
//! thread. So the watchdog names the task and exits the program, instead of letting it hang. To
//! fail only the check, every step would have to be handed to another thread.

use std::cell::OnceCell;
use std::env::VarError;
use std::io::Write;
use std::sync::{Arc, Mutex, Once, OnceLock, Weak};
use std::time::Duration;

use crate::locations::short_location;
use crate::tasks::{SourceLocation, locked};

/// The environment variable with the seconds that one poll may take. 0 turns the watchdog off.
pub(crate) const LIMIT_ENV_VAR: &str = "SPLITBRAIN_POLL_SECONDS";
const DEFAULT_SECONDS: u32 = 20;

/// What runs on a thread.
#[derive(Default)]
struct Activity {
    polls: u64,
    is_polling: bool,
    /// Where the task was spawned, or `None` for the service's `run`.
    task: Option<SourceLocation>,
}

static THREADS: Mutex<Vec<Weak<Mutex<Activity>>>> = Mutex::new(Vec::new());

thread_local! {
    static OWN: OnceCell<Arc<Mutex<Activity>>> = const { OnceCell::new() };
}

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

/// Stops watching this thread until its next poll.
pub(crate) fn idle() {
    update(|activity| activity.is_polling = false);
}

/// Notes that a poll starts.
pub(crate) fn polls(task: Option<SourceLocation>) {
    update(|activity| *activity = Activity { polls: activity.polls + 1, is_polling: true, task });
}

fn update(f: impl FnOnce(&mut Activity)) {
    // A thread that is ending has nothing left to watch.
    let _ = OWN.try_with(|activity| {
        f(&mut locked(activity.get_or_init(|| {
            static START_WATCHDOG: Once = Once::new();
            START_WATCHDOG.call_once(|| drop(std::thread::spawn(watch)));
            let activity = Arc::default();
            locked(&THREADS).push(Arc::downgrade(&activity));
            activity
        })));
    });
}

fn watch() {
    let limit = seconds();
    let mut watched: Vec<(Weak<Mutex<Activity>>, u64, u32)> = Vec::new();
    loop {
        std::thread::sleep(Duration::from_secs(1));
        watched.extend(locked(&THREADS).drain(..).map(|thread| (thread, 0, 0)));
        watched.retain_mut(|(thread, polls, seconds)| {
            let Some(activity) = thread.upgrade() else { return false };
            let activity = locked(&activity);
            let is_same = activity.polls == *polls && activity.is_polling;
            *polls = activity.polls;
            *seconds = if is_same { *seconds + 1 } else { 0 };
            if limit > 0 && *seconds == limit {
                exit(activity.task, limit);
            }
            true
        });
    }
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
