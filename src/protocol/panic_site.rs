//! Where user code panicked.
//!
//! A violation's reason has only the message of a panic, so that saved files, shrinking and
//! campaigns do not depend on line numbers. Reports get the location from one more replay.

use std::any::Any;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::cell::RefCell;
use std::fmt;
use std::panic::PanicHookInfo;
use std::path::Path;

/// A panic in user code.
pub(crate) struct PanicSite {
    pub(crate) message: String,
    file: String,
    line: u32,
    backtrace: Backtrace,
}

thread_local! {
    /// The panics of this thread, while it is in [`recording`].
    static RECORDED: RefCell<Option<Vec<PanicSite>>> = const { RefCell::new(None) };
}

/// Runs `work`, and also returns the panics in user code that it has caught on this thread.
pub(crate) fn recording<T>(work: impl FnOnce() -> T) -> (T, Vec<PanicSite>) {
    struct Stop;
    impl Drop for Stop {
        fn drop(&mut self) {
            RECORDED.set(None);
        }
    }
    let _stop = Stop;
    RECORDED.set(Some(Vec::new()));
    let result = work();
    (result, RECORDED.take().unwrap_or_default())
}

/// Moves a recording to or from this thread.
pub(super) fn replace_recorded(sites: Option<Vec<PanicSite>>) -> Option<Vec<PanicSite>> {
    RECORDED.try_with(|recorded| recorded.replace(sites)).ok()?
}

/// Called by the panic hook.
pub(super) fn record(panic: &PanicHookInfo<'_>) {
    let _ = RECORDED.try_with(|recorded| {
        if let (Some(recorded), Some(at)) = (&mut *recorded.borrow_mut(), panic.location()) {
            recorded.push(PanicSite {
                message: message_of(panic.payload()).to_string(),
                file: at.file().to_string(),
                line: at.line(),
                backtrace: Backtrace::capture(),
            });
        }
    });
}

pub(crate) fn message_of(payload: &(dyn Any + Send)) -> &str {
    let formatted = || payload.downcast_ref::<String>().map(String::as_str);
    payload.downcast_ref().copied().or_else(formatted).unwrap_or("a panic without a sentence")
}

impl PanicSite {
    /// Whether `RUST_BACKTRACE` has asked for a backtrace.
    pub(crate) fn has_backtrace(&self) -> bool {
        self.backtrace.status() == BacktraceStatus::Captured
    }

    /// Whether the engine panicked on behalf of a handler, such as one that is missing.
    pub(crate) fn is_in_engine(&self) -> bool {
        Path::new(file!()).parent().is_some_and(|folder| Path::new(&self.file).starts_with(folder))
    }
}

/// Writes the location, and below it the backtrace if there is one.
impl fmt::Display for PanicSite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "panicked at {}:{}", self.file, self.line)?;
        if !self.has_backtrace() {
            return f.write_str("; RUST_BACKTRACE=1 shows the backtrace");
        }
        let backtrace = self.backtrace.to_string();
        let mut lines = Vec::from_iter(backtrace.lines());
        // As in a usual panic, only `full` shows the frames of the hook and of the engine.
        if std::env::var_os("RUST_BACKTRACE").is_none_or(|style| style != "full") {
            let frame = |lines: &[&str], name| lines.iter().position(|line| line.contains(name));
            lines.drain(..frame(&lines, "rust_begin_unwind").unwrap_or(0));
            lines.truncate(frame(&lines, "splitbrain::protocol::node::").unwrap_or(usize::MAX));
        }
        lines.iter().try_for_each(|line| write!(f, "\n{line}"))
    }
}
