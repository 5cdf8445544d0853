//! Keeps the panics that the hook has not printed, in case the process aborts before they are reported.

use std::cell::RefCell;
use std::io::Write;
use std::panic::PanicHookInfo;

use crate::protocol::panic_site::message_of;

/// A panic, a second one in a destructor, and the one by which Rust then aborts. Earlier ones are those
/// that the user's code has caught.
const KEPT: usize = 3;

thread_local! {
    static HIDDEN: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// What follows a panic.
#[derive(PartialEq, Eq)]
pub(super) enum Outcome {
    Unwinds,
    Aborts,
}

/// Keeps a panic in user code.
pub(super) fn hide(panic: &PanicHookInfo<'_>) -> Outcome {
    let at = panic.location().map(|at| format!(" at {}:{}", at.file(), at.line()));
    let text = format!("panicked{}: {}", at.unwrap_or_default(), message_of(panic.payload()));
    let _ = HIDDEN.try_with(|hidden| {
        let mut hidden = hidden.borrow_mut();
        if hidden.len() == KEPT {
            hidden.remove(0);
        }
        hidden.push(text);
    });

    // The method `can_unwind` is unstable.
    if cfg!(panic = "abort") || format!("{panic:?}").contains("can_unwind: false") {
        Outcome::Aborts
    } else {
        Outcome::Unwinds
    }
}

/// Called when the engine has caught a panic, and will report it.
pub(super) fn forget() {
    let _ = HIDDEN.try_with(RefCell::take);
}

pub(super) fn print() {
    let mut lines = HIDDEN.try_with(RefCell::take).unwrap_or_default();
    lines.push("note: a panic in the checked code aborts the process, so it has no trace".into());
    if cfg!(panic = "abort") {
        lines.push("help: build with `panic = \"unwind\"` to get one".into());
    }
    // `cargo test` captures `eprintln!`, and would lose it in the abort.
    let _ = writeln!(std::io::stderr(), "{}", lines.join("\n"));
}
