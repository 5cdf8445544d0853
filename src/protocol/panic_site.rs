//! Where user code panicked.
//!
//! A caught [`Panic`] has its line. A backtrace is too slow for that, so a report gets it from one
//! more replay.

use std::any::Any;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::cell::RefCell;
use std::fmt;
use std::panic::PanicHookInfo;
use std::path::Path;

/// A panic in user code that the engine has caught.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Panic {
    pub(crate) message: String,
    /// The goal whose predicate has panicked, if it was one.
    pub(crate) goal: Option<String>,
    /// It is unknown if the user has replaced the panic hook.
    pub(crate) site: Option<Site>,
}

/// A line of source code.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Site {
    file: Box<str>,
    line: u32,
}

/// A panic during a [`recording`].
pub(crate) struct RecordedPanic {
    pub(crate) site: Site,
    backtrace: Backtrace,
}

thread_local! {
    /// The message and the site of the last panic in user code. Only the hook is told the site.
    static LAST: RefCell<Option<(String, Site)>> = const { RefCell::new(None) };
    /// The panics of this thread, while it is in [`recording`].
    static RECORDED: RefCell<Option<Vec<RecordedPanic>>> = const { RefCell::new(None) };
}

/// Runs `work`, and also returns the panics in user code that it has caught on this thread.
pub(crate) fn recording<T>(work: impl FnOnce() -> T) -> (T, Vec<RecordedPanic>) {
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
pub(super) fn replace_recorded(sites: Option<Vec<RecordedPanic>>) -> Option<Vec<RecordedPanic>> {
    RECORDED.try_with(|recorded| recorded.replace(sites)).ok()?
}

/// Moves the last panic to or from this thread.
pub(super) fn replace_last(last: Option<(String, Site)>) -> Option<(String, Site)> {
    LAST.try_with(|own| own.replace(last)).ok()?
}

/// Called by the panic hook.
pub(super) fn record(panic: &PanicHookInfo<'_>) {
    let Some(at) = panic.location() else { return };
    let site = Site { file: at.file().into(), line: at.line() };
    replace_last(Some((message_of(panic.payload()).to_string(), site.clone())));

    let _ = RECORDED.try_with(|recorded| {
        if let Some(recorded) = &mut *recorded.borrow_mut() {
            recorded.push(RecordedPanic { site, backtrace: Backtrace::capture() });
        }
    });
}

/// Continues a panic that a runtime has caught, with another message. It keeps the file and the line
/// `at` which it has begun.
pub fn resume_panic(message: String, at: Option<(String, u32)>) -> ! {
    replace_last(at.map(|(file, line)| (message.clone(), Site { file: file.into(), line })));
    std::panic::resume_unwind(Box::new(message))
}

impl Panic {
    /// Returns the panic that has just unwound with `payload`.
    pub(super) fn caught(payload: &(dyn Any + Send)) -> Panic {
        let message = message_of(payload).to_string();
        // `resume_unwind` does not call the hook, so the last panic may be another one.
        let site = replace_last(None).filter(|(last, _)| *last == message).map(|(_, site)| site);
        Panic { message, goal: None, site }
    }

    /// Attributes the panic to the predicate of `goal`.
    pub(crate) fn in_goal(self, goal: &str) -> Panic {
        Panic { goal: Some(goal.to_string()), ..self }
    }
}

/// A panic that was caught to be resumed after others.
#[cfg(feature = "stateright")]
pub(super) struct Postponed(Box<dyn Any + Send>, Option<(String, Site)>);

#[cfg(feature = "stateright")]
impl Postponed {
    pub(super) fn new(payload: Box<dyn Any + Send>) -> Postponed {
        Postponed(payload, replace_last(None))
    }

    pub(super) fn resume(self) -> ! {
        replace_last(self.1);
        std::panic::resume_unwind(self.0)
    }
}

impl Site {
    /// Returns whether `text` is the end of a report's note on this site, with at least the name of
    /// the file: `node.rs:70` or `panicked at src/node.rs:70;`.
    pub(crate) fn is_named_by(&self, text: &str) -> bool {
        let note = format!(" panicked at {self}").replace('\\', "/");
        let text = text.trim().trim_end_matches(';').replace('\\', "/");
        note.strip_suffix(&text).is_some_and(|before| before.ends_with([' ', '/']))
    }

    /// Whether the engine panicked on behalf of a handler, such as one that is missing.
    pub(crate) fn is_in_engine(&self) -> bool {
        Path::new(file!()).parent().is_some_and(|folder| Path::new(&*self.file).starts_with(folder))
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

pub(crate) fn message_of(payload: &(dyn Any + Send)) -> &str {
    let formatted = || payload.downcast_ref::<String>().map(String::as_str);
    payload.downcast_ref().copied().or_else(formatted).unwrap_or("a panic without a sentence")
}

impl RecordedPanic {
    /// Whether `RUST_BACKTRACE` has asked for a backtrace.
    pub(crate) fn has_backtrace(&self) -> bool {
        self.backtrace.status() == BacktraceStatus::Captured
    }
}

/// Writes the location, and below it the backtrace if there is one.
impl fmt::Display for RecordedPanic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "panicked at {}", self.site)?;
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
