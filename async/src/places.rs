//! At which `.await` a task waits, whatever it waits for: whatever is to wake a task keeps its
//! waker, and the stack says what that is. It takes time, so only explanations ask for it.

use std::backtrace::Backtrace;
use std::cell::RefCell;
use std::mem::ManuallyDrop;
use std::sync::Arc;
use std::task::{Context, Poll, RawWaker, RawWakerVTable, Wake, Waker};

use crate::shared::Wakes;

thread_local! {
    /// Where wakers were kept while a task was polled.
    static KEPT: RefCell<Option<Vec<Backtrace>>> = const { RefCell::new(None) };
}

/// Where a task waits, in words. `poll` polls it once more, though nothing has woken it: what it
/// waits for then asks for its waker anew, and nothing else does.
pub(crate) fn waits(wakes: &Arc<Wakes>, poll: impl FnOnce(&mut Context<'_>) -> Poll<()>) -> String {
    KEPT.set(Some(Vec::new()));
    let _ = poll(&mut Context::from_waker(&noting(wakes.clone())));
    let kept = KEPT.take().unwrap_or_default();
    let mut places: Vec<String> =
        kept.iter().filter_map(|stack| place(&stack.to_string())).collect();
    places.dedup();
    match places.is_empty() {
        true => "nothing".to_string(),
        false => places.join(" or "),
    }
}

/// A file without its folders, and a line of it.
pub(crate) fn short(file: &str, line: impl std::fmt::Display) -> String {
    let name = file.rsplit(['/', '\\']).next().unwrap_or(file);
    format!("{name}:{line}")
}

/// Where the innermost function of the service waits, as a stack tells it: what is in between is
/// this crate, the standard library, and crates that only pass on what others wait for.
fn place(stack: &str) -> Option<String> {
    let (mut own, mut unlined) = (None, None);
    let mut lines = stack.lines().map(str::trim).peekable();
    while let Some(line) = lines.next() {
        let Some((_, function)) = line.split_once(": ") else { continue };
        let at = lines.next_if(|next| next.starts_with("at ")).map(|next| &next["at ".len()..]);
        let Some(at) = at else {
            // Without debug information a function says its whole path. It may be a library's, so a
            // line further out is better.
            let function = function.trim_end_matches("::{{closure}}");
            if function.contains("::") && !passes_on(crate_of(function)) {
                unlined.get_or_insert(function.to_string());
            }
            continue;
        };
        let mut parts = at.rsplitn(3, ':');
        let (Some(_column), Some(line), Some(file)) = (parts.next(), parts.next(), parts.next())
        else {
            continue;
        };
        // The innermost file is this one; `tasks.rs` beside it polls.
        let own = *own.get_or_insert(file.trim_end_matches("places.rs"));
        if file.strip_prefix(own) == Some("tasks.rs") {
            break;
        }
        if !file.starts_with(own) && !is_of_rust(file) && !passes_on(package_of(file)) {
            return Some(short(file, line));
        }
    }
    unlined
}

/// Whether a file is the standard library's: by the name that it is compiled with, or where its
/// sources are installed.
fn is_of_rust(file: &str) -> bool {
    file.contains("/rustc/") || file.contains("/rustlib/src/")
}

/// Whether a crate only passes on what others wait for.
fn passes_on(name: &str) -> bool {
    ["core", "std", "alloc", "tokio", "futures", "splitbrain"].iter().any(|of| name.starts_with(of))
}

/// The crate of a function: `tokio` of `<tokio::sync::Notified as Future>::poll`.
fn crate_of(function: &str) -> &str {
    let path = function.trim_start_matches(['<', '&', '*']);
    path.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or(path)
}

/// The package of a file that cargo has downloaded: `tokio-1.40.0` of
/// `…/registry/src/…/tokio-1.40.0/src/lib.rs`.
fn package_of(file: &str) -> &str {
    let downloaded = file.split_once("/registry/src/").map(|(_, file)| file.split('/').nth(1));
    downloaded.flatten().unwrap_or_default()
}

/// A waker that notes where it is kept.
fn noting(wakes: Arc<Wakes>) -> Waker {
    // SAFETY: `TABLE` treats the pointer as the `Arc` that it was made from, and counts its copies.
    #[expect(unsafe_code, reason = "no safe waker tells when it is cloned")]
    unsafe {
        Waker::from_raw(RawWaker::new(Arc::into_raw(wakes).cast(), &TABLE))
    }
}

/// SAFETY: each pointer is that of an `Arc<Wakes>` of which this waker owns one count.
#[expect(unsafe_code, reason = "see `noting`")]
static TABLE: RawWakerVTable = RawWakerVTable::new(
    |wakes| {
        KEPT.with_borrow_mut(|kept| {
            if let Some(kept) = kept {
                kept.push(Backtrace::force_capture());
            }
        });
        unsafe { Arc::increment_strong_count(wakes.cast::<Wakes>()) };
        RawWaker::new(wakes, &TABLE)
    },
    |wakes| unsafe { Arc::from_raw(wakes.cast::<Wakes>()) }.wake(),
    |wakes| ManuallyDrop::new(unsafe { Arc::from_raw(wakes.cast::<Wakes>()) }).wake_by_ref(),
    |wakes| drop(unsafe { Arc::from_raw(wakes.cast::<Wakes>()) }),
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stack_is_read_up_to_the_service() {
        let stack = "\
   0: {closure#0}
             at /home/registry/src/index/splitbrain-async-0.1.0/src/places.rs:100:1
   1: clone
             at /rustc/abc/library/core/src/task/wake.rs:7:8
   2: with<i32>
             at /home/toolchains/stable/lib/rustlib/src/rust/library/std/src/thread/local.rs:757:9
   3: {async_fn#0}<i32>
             at /home/registry/src/index/tokio-1.40.0/src/sync/mutex.rs:3:4
   4: {async_fn#0}
             at ./src/bin/shop.rs:105:30
   5: call_once";
        assert_eq!(place(stack).as_deref(), Some("shop.rs:105"));
        let bare = "\
   0: splitbrain_async::places::TABLE::{{closure}}
   1: <tokio::sync::notify::Notified as core::future::future::Future>::poll
   2: shop::sell::{{closure}}";
        assert_eq!(place(bare).as_deref(), Some("shop::sell"));
        let half = "\
   0: {closure#0}
             at /home/splitbrain-async-0.1.0/src/places.rs:100:1
   1: shop::sell::{{closure}}
   2: poll
             at /home/splitbrain-async-0.1.0/src/tasks.rs:1:1";
        assert_eq!(place(half).as_deref(), Some("shop::sell"), "only the shop has no lines");
        assert_eq!(place("   0: core::panicking::panic"), None);
    }
}
