//! Finds the service's frame in the text of a backtrace. Stable Rust has no other access to frames.

use crate::locations::short_location;

/// A frame of the service.
#[derive(PartialEq, Debug)]
pub(crate) enum Frame {
    /// Its `file.rs:line`.
    Line(String),
    /// The path of its function, if it has no debug information.
    Function(String),
}

/// Returns the innermost frame of a backtrace that belongs to the service.
pub(crate) fn service_frame(stack: &str) -> Option<Frame> {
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
                without_line.get_or_insert(Frame::Function(function.to_string()));
            }
            continue;
        };
        let mut parts = at.rsplitn(3, ':');
        let (Some(_column), Some(line), Some(file)) = (parts.next(), parts.next(), parts.next())
        else {
            continue;
        };
        // The innermost frame is in `locations.rs`, and the poll starts in `tasks.rs` next to it.
        let crate_dir = *crate_dir.get_or_insert(file.trim_end_matches("locations.rs"));
        if file.strip_prefix(crate_dir) == Some("tasks.rs") {
            break;
        }
        if !file.starts_with(crate_dir)
            && !is_standard_library(file)
            && !is_runtime_crate(package_of(file))
        {
            return Some(Frame::Line(short_location(file, line)));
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
        assert_eq!(service_frame(stack), Some(Frame::Line("shop.rs:105".into())));
        let without_lines = "\
   0: splitbrain_async::locations::VTABLE::{{closure}}
   1: <tokio::sync::notify::Notified as core::future::future::Future>::poll
   2: shop::sell::{{closure}}";
        assert_eq!(service_frame(without_lines), Some(Frame::Function("shop::sell".into())));
        let shop_without_lines = "\
   0: {closure#0}
             at /home/splitbrain-async-0.1.0/src/locations.rs:100:1
   1: shop::sell::{{closure}}
   2: poll
             at /home/splitbrain-async-0.1.0/src/tasks.rs:1:1";
        assert_eq!(service_frame(shop_without_lines), Some(Frame::Function("shop::sell".into())));
        assert_eq!(service_frame("   0: core::panicking::panic"), None);
    }
}
