//! Finds the `.await` at which a task waits.
//!
//! A pending future clones the task's waker, and a backtrace of that call shows the `.await`.
//! Backtraces are slow, so this is only done to render a trace or a violation.

use std::backtrace::Backtrace;
use std::cell::RefCell;
use std::mem::ManuallyDrop;
use std::sync::Arc;
use std::task::{Context, Poll, RawWaker, RawWakerVTable, Wake, Waker};

use crate::shared::TaskWaker;
use crate::tasks::SourceLocation;

/// The backtrace of a clone of the waker, and where the future that cloned it was created.
type CloneSite = (Backtrace, Option<SourceLocation>);

thread_local! {
    /// The backtraces of the waker's clones in the current poll.
    static CLONED_AT: RefCell<Option<Vec<CloneSite>>> = const { RefCell::new(None) };
}

/// Describes where a task waits. `poll` polls it once more with a new waker, which only the futures
/// that it still waits for will clone.
pub(crate) fn await_locations(
    task_waker: &Arc<TaskWaker>,
    poll: impl FnOnce(&mut Context<'_>) -> Poll<()>,
) -> String {
    CLONED_AT.set(Some(Vec::new()));
    let _ = poll(&mut Context::from_waker(&recording_waker(task_waker.clone())));
    let stacks = CLONED_AT.take().unwrap_or_default();
    let mut locations: Vec<String> = stacks.iter().filter_map(describe).collect();
    locations.dedup();
    if locations.is_empty() { "nothing".to_string() } else { locations.join(" or ") }
}

/// Records that the future which has just stored the waker was created at `at`. That gives a sleep
/// a line even without debug information.
pub(crate) fn record_origin(at: SourceLocation) {
    CLONED_AT.with_borrow_mut(|stacks| {
        if let Some((_, created)) = stacks.as_mut().and_then(|stacks| stacks.last_mut()) {
            created.get_or_insert(at);
        }
    });
}

fn describe((stack, created): &CloneSite) -> Option<String> {
    match (service_location(&stack.to_string()), created) {
        // Without debug information, the location is a function's path instead of `file.rs:line`.
        (Some(location), _) if location.contains(".rs:") => Some(location),
        (_, Some(at)) => Some(short_location(at.file(), at.line())),
        (function, None) => function,
    }
}

/// Formats a source location as `name.rs:line`, without the directory.
pub(crate) fn short_location(file: &str, line: impl std::fmt::Display) -> String {
    let name = file.rsplit(['/', '\\']).next().unwrap_or(file);
    format!("{name}:{line}")
}

/// Returns the innermost location of a backtrace that belongs to the service.
fn service_location(stack: &str) -> Option<String> {
    let mut crate_dir = None;
    let mut without_line = None;
    let mut lines = stack.lines().map(str::trim).peekable();
    while let Some(line) = lines.next() {
        let Some((_, function)) = line.split_once(": ") else { continue };
        let at = lines.next_if(|next| next.starts_with("at ")).map(|next| &next["at ".len()..]);
        let Some(at) = at else {
            // Without debug information a frame has only the function's path. That may be in a
            // library, so an outer frame with a line is preferred.
            let function = function.trim_end_matches("::{{closure}}");
            if function.contains("::") && !is_runtime_crate(crate_of(function)) {
                without_line.get_or_insert(function.to_string());
            }
            continue;
        };
        let mut parts = at.rsplitn(3, ':');
        let (Some(_column), Some(line), Some(file)) = (parts.next(), parts.next(), parts.next())
        else {
            continue;
        };
        // The innermost frame is in this file, and the poll starts in `tasks.rs` next to it.
        let crate_dir = *crate_dir.get_or_insert(file.trim_end_matches("locations.rs"));
        if file.strip_prefix(crate_dir) == Some("tasks.rs") {
            break;
        }
        if !file.starts_with(crate_dir)
            && !is_standard_library(file)
            && !is_runtime_crate(package_of(file))
        {
            return Some(short_location(file, line));
        }
    }
    without_line
}

/// Returns whether a file belongs to the standard library, by its remapped or its installed path.
fn is_standard_library(file: &str) -> bool {
    file.contains("/rustc/") || file.contains("/rustlib/src/")
}

/// Returns whether a crate only provides the futures that a service awaits.
fn is_runtime_crate(name: &str) -> bool {
    let family = name.split(['-', '_']).next().unwrap_or(name);
    matches!(name, "core" | "std" | "alloc") || matches!(family, "tokio" | "futures" | "splitbrain")
}

/// Returns the crate of a function: `tokio` for `<tokio::sync::Notified as Future>::poll`.
fn crate_of(function: &str) -> &str {
    let path = function.trim_start_matches(['<', '&', '*']);
    path.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or(path)
}

/// Returns the package of a file that Cargo has downloaded: `tokio-1.40.0` for
/// `…/registry/src/…/tokio-1.40.0/src/lib.rs`.
fn package_of(file: &str) -> &str {
    let downloaded = file.split_once("/registry/src/").map(|(_, file)| file.split('/').nth(1));
    downloaded.flatten().unwrap_or_default()
}

/// Returns a waker that records a backtrace whenever it is cloned.
fn recording_waker(task_waker: Arc<TaskWaker>) -> Waker {
    // SAFETY: `VTABLE` treats the pointer as the `Arc` that it was made from, and counts its copies.
    #[expect(unsafe_code, reason = "a safe waker cannot observe its clones")]
    unsafe {
        Waker::from_raw(RawWaker::new(Arc::into_raw(task_waker).cast(), &VTABLE))
    }
}

/// Each pointer is that of an `Arc<TaskWaker>` of which this waker owns one count.
#[expect(unsafe_code, reason = "see `recording_waker`")]
static VTABLE: RawWakerVTable = RawWakerVTable::new(
    |task_waker| {
        CLONED_AT.with_borrow_mut(|stacks| {
            if let Some(stacks) = stacks {
                stacks.push((Backtrace::force_capture(), None));
            }
        });
        // SAFETY: the original waker's count keeps the `Arc` alive.
        unsafe { Arc::increment_strong_count(task_waker.cast::<TaskWaker>()) };
        RawWaker::new(task_waker, &VTABLE)
    },
    // SAFETY: `wake` consumes the waker, and so takes over its count.
    |task_waker| unsafe { Arc::from_raw(task_waker.cast::<TaskWaker>()) }.wake(),
    |task_waker| {
        // SAFETY: `wake_by_ref` borrows the count, and `ManuallyDrop` does not release it.
        ManuallyDrop::new(unsafe { Arc::from_raw(task_waker.cast::<TaskWaker>()) }).wake_by_ref()
    },
    // SAFETY: a waker is dropped once, which releases its count.
    |task_waker| drop(unsafe { Arc::from_raw(task_waker.cast::<TaskWaker>()) }),
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backtrace_gives_the_innermost_location_in_the_service() {
        let stack = "\
   0: {closure#0}
             at /home/registry/src/index/splitbrain-async-0.1.0/src/locations.rs:100:1
   1: clone
             at /rustc/abc/library/core/src/task/wake.rs:7:8
   2: with<i32>
             at /home/toolchains/stable/lib/rustlib/src/rust/library/std/src/thread/local.rs:757:9
   3: {async_fn#0}<i32>
             at /home/registry/src/index/tokio-1.40.0/src/sync/mutex.rs:3:4
   4: {async_fn#0}
             at ./src/bin/shop.rs:105:30
   5: call_once";
        assert_eq!(service_location(stack).as_deref(), Some("shop.rs:105"));
        let without_lines = "\
   0: splitbrain_async::places::TABLE::{{closure}}
   1: <tokio::sync::notify::Notified as core::future::future::Future>::poll
   2: shop::sell::{{closure}}";
        assert_eq!(service_location(without_lines).as_deref(), Some("shop::sell"));
        let partial = "\
   0: {closure#0}
             at /home/splitbrain-async-0.1.0/src/locations.rs:100:1
   1: shop::sell::{{closure}}
   2: poll
             at /home/splitbrain-async-0.1.0/src/tasks.rs:1:1";
        assert_eq!(
            service_location(partial).as_deref(),
            Some("shop::sell"),
            "only the shop has no lines"
        );
        assert_eq!(service_location("   0: core::panicking::panic"), None);
    }
}
