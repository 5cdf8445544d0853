//! Reports a panic as a failure of the node, even if the program catches it or sets its own hook.

use super::exit::end;
use crate::wire::ExitReason;

/// Installs the panic hook again when the program drops it, as `set_hook` does after unlocking.
struct HookGuard;

impl Drop for HookGuard {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            install();
        }
    }
}

/// Makes a panic in any thread or task end the node.
pub(super) fn install() {
    // The current hook may own another guard, so dropping it could recurse forever.
    std::mem::forget(std::panic::take_hook());

    let guard = HookGuard;
    std::panic::set_hook(Box::new(move |panic| {
        let _owned = &guard;
        let text = panic.payload().downcast_ref::<String>().map(String::as_str);
        let message = text.or(panic.payload().downcast_ref::<&str>().copied()).unwrap_or("a panic");
        let location =
            panic.location().map_or(String::new(), |it| format!(" in {}", short_path(it)));
        end(ExitReason::Failed(format!("{message}{location}")))
    }));
}

/// Names a file by the end of its path, without the line. The reason of a violation is saved and
/// compared on replay, so it should survive edits and another machine.
fn short_path(location: &std::panic::Location<'_>) -> String {
    let mut parts: Vec<&str> = location.file().rsplit('/').take(3).collect();
    parts.reverse();
    parts.join("/")
}
