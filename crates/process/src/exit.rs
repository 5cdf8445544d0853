//! Turns the end of a process into a verdict.

use std::path::Path;

use splitbrain::invariants::interrupt::abandon;

use crate::executable::Failure;
use crate::executable::launch::is_kernel_path;
use crate::sys;
use crate::wire::{Effect, ExitReason, GuestExit, Stack};

/// The exit codes with which shells and the dynamic linker report that a program cannot start.
const CANNOT_START: [Failure; 2] = [Failure::Code(126), Failure::Code(127)];
/// The starts of real paths that runtimes look for, and do without.
const OPTIONAL_PATHS: [&str; 10] = [
    "/etc/gai.conf",
    "/etc/ld.so.",
    "/etc/locale",
    "/etc/localtime",
    "/etc/mime.types",
    "/etc/os-release",
    "/etc/pki",
    "/etc/ssl/cert",
    "/var/lib/gems",
    "/var/tmp",
];
/// The words with which runtimes introduce an error that a long stack trace follows.
const ERROR_MARKERS: [&str; 5] = ["panic", "fatal", "Exception", "Error:", "ASSERT"];
const QUOTED_LINES: usize = 4;
const QUOTED_LENGTH: usize = 300;
const NAMED_PATHS: usize = 3;

/// Returns only if the process exited normally. A bug is a panic of the handler, and anything that
/// the harness cannot do abandons the check.
pub(crate) fn check(end: &ExitReason, effects: &[Effect], host: &str) {
    match end {
        ExitReason::Exited => {}
        ExitReason::Guest(exit) => check_guest(exit, effects, host),
        ExitReason::Failed(error) => {
            // A step that panics has no events, so its last log lines go into the reason.
            let lines = effects.iter().filter_map(|effect| match effect {
                Effect::Log(line) => Some(format!("; after log {line:?}")),
                _ => None,
            });
            panic!("{error}{}", lines.rev().take(3).collect::<String>())
        }
        ExitReason::Signal(11) => {
            panic!("the process has a stack overflow or a segmentation fault")
        }
        ExitReason::Signal(signal) => panic!("the process was killed by signal {signal}"),
        ExitReason::Spun(seconds) => panic!(
            "the process computed for {seconds} s without waiting, so a task may never yield \
             (the limit is `Process::cpu_seconds`)"
        ),
        ExitReason::Unsupported { what, stack } => unsupported(host, what, stack),
        ExitReason::Reentered(stack) => {
            unsupported(host, "a system call from within the memory allocator", stack)
        }
        ExitReason::BusyWait { stack, .. } if *stack == Stack::default() => abandon(format!(
            "{host} used up `cpu_seconds` in one step, in a loop that cannot be preempted or in \
             the simulated kernel; make the loop sleep or yield, or raise the limit"
        )),
        ExitReason::BusyWait { thread, stack } => abandon(format!(
            "the thread `{}` of {host} used up `Process::cpu_seconds` in a loop that cannot be \
             interrupted repeatably; it never yields, or it waits for another thread or the clock, \
             in {}",
            String::from_utf8_lossy(thread).trim_end_matches('\0'),
            callers(stack)
        )),
    }
}

fn check_guest(exit: &GuestExit, effects: &[Effect], host: &str) {
    let log = quote_log(effects);
    abandon(match exit {
        GuestExit::Failed { failure, is_event, unlisted } => {
            let hidden =
                unlisted.iter().rev().map(String::as_str).filter(|path| may_be_needed(path));
            let hidden = Vec::from_iter(hidden.take(NAMED_PATHS)).join(", ");
            if let Some(path) = unlisted.iter().rfind(|path| is_kernel_path(path)) {
                format!("{host} {failure} after looking for {path}, which is not simulated{log}")
            } else if !hidden.is_empty() {
                format!(
                    "{host} {failure} after looking for {hidden}, which this machine has but nodes \
                     cannot see; list what it needs as `readable`{log}"
                )
            } else if CANNOT_START.contains(failure) {
                format!(
                    "{host} {failure}, so a program or a library is missing; install it, or add \
                     its folder to the command's PATH or LD_LIBRARY_PATH{log}"
                )
            } else if *is_event {
                return;
            } else {
                panic!("the process {failure}{log}")
            }
        }
        GuestExit::Daemon => format!(
            "the command of {host} exited and left other processes running; keep the server in \
             the foreground"
        ),
        GuestExit::BadPointer => format!(
            "{host} passed an invalid pointer to a system call, or has no stack left for a signal \
             handler; SPLITBRAIN_STRACE=1 prints its calls"
        ),
        GuestExit::Stream(what) => format!("{host} was stopped because it has {what}"),
        GuestExit::Unsupported(what) => format!(
            "{host} needs {what}, which is not simulated; turn off the feature that uses it \
             (SPLITBRAIN_STRACE=1 prints the calls before it){log}"
        ),
    })
}

/// Returns whether a program may have failed only because it cannot see this real path.
fn may_be_needed(path: &str) -> bool {
    !OPTIONAL_PATHS.iter().any(|start| path.starts_with(start))
        && Path::new(path).metadata().is_ok_and(|status| status.is_file() || status.is_dir())
}

/// Quotes the last log lines of a step, or those from an error that they would leave out.
fn quote_log(effects: &[Effect]) -> String {
    let lines = Vec::from_iter(effects.iter().filter_map(|effect| match effect {
        Effect::Log(line) if line.contains(char::is_alphanumeric) => Some(line.trim()),
        _ => None,
    }));
    let is_error = |line: &&str| ERROR_MARKERS.iter().any(|marker| line.contains(marker));
    let tail = lines.len().saturating_sub(QUOTED_LINES);
    let error = lines.iter().position(is_error).filter(|_| !lines[tail..].iter().any(is_error));
    let quoted = lines[error.unwrap_or(tail)..].iter().take(QUOTED_LINES);
    let quoted = Vec::from_iter(quoted.map(|line| format!("`{line:.QUOTED_LENGTH$}`")));
    if quoted.is_empty() { String::new() } else { format!("; it logged {}", quoted.join(", ")) }
}

fn unsupported(host: &str, what: &str, stack: &Stack) -> ! {
    abandon(format!("{host} needs {what}, which is not simulated; called from {}", callers(stack)))
}

fn callers(stack: &Stack) -> String {
    let callers = sys::callers(stack);
    if callers.is_empty() { "an unknown function".to_string() } else { callers.join(", from ") }
}
