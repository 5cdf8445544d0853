//! Keeps the tasks of a node away from the caller's tokio runtime.
//!
//! Inside `#[tokio::test]`, the real `tokio::spawn` and `sleep` would reach the test's runtime,
//! which a check never polls. On a thread without a runtime they panic, and the check reports it.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind, set_hook, take_hook};
use std::sync::Once;

use tokio::runtime::Handle;

thread_local! {
    /// Whether this crate started this thread.
    static IS_OWN: Cell<bool> = const { Cell::new(false) };
    /// The file and line of the last panic on such a thread.
    static PANICKED_AT: RefCell<Option<(String, u32)>> = const { RefCell::new(None) };
}

/// Calls `work` on a thread without a tokio runtime: this one if possible.
pub(crate) fn isolated<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let mut work = Some(work);
    let mut output = None;
    let mut call = || output = work.take().map(|work| work());
    if Handle::try_current().is_ok() {
        on_new_thread(&mut call)
    } else {
        call()
    }
    output.expect("it was called once")
}

/// Records the panics of this thread instead of printing them. The engine's panic hook does that
/// only on the thread that called the handler.
pub(crate) fn silence_panics() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous = take_hook();
        set_hook(Box::new(move |panic| {
            if IS_OWN.get() {
                PANICKED_AT.set(panic.location().map(|at| (at.file().to_string(), at.line())))
            } else {
                previous(panic)
            }
        }));
    });
    IS_OWN.set(true);
}

fn on_new_thread(work: &mut (dyn FnMut() + Send)) {
    let thread_main = || {
        silence_panics();
        catch_unwind(AssertUnwindSafe(work)).map_err(|panic| (panic, PANICKED_AT.take()))
    };
    let result = std::thread::scope(|scope| scope.spawn(thread_main).join());
    let Err((panic, site)) = result.expect("it catches its panics") else { return };

    let message = panic.downcast::<String>().unwrap_or_else(|other| resume_unwind(other));
    // A new panic, so that this thread's hook decides whether to print it.
    let _ = catch_unwind(|| panic!("{message}"));
    resume(*message, site)
}

/// Continues a panic with another message. The engine distinguishes panics by their `site`.
pub(crate) fn resume(message: String, site: Option<(String, u32)>) -> ! {
    if IS_OWN.get() {
        PANICKED_AT.set(site.clone());
    }
    splitbrain::internal::resume_panic(message, site)
}

/// Sets the location of a panic that this thread is about to resume.
pub(crate) fn set_panicked_at(at: Option<(String, u32)>) {
    PANICKED_AT.set(at);
}

/// Returns the file and line of the last panic of a task on this thread.
pub(crate) fn panicked_at() -> Option<(String, u32)> {
    PANICKED_AT.take().or_else(splitbrain::engine::panicked_at)
}
