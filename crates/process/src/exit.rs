//! Turns the end of a process into a verdict.

use splitbrain::invariants::interrupt::abandon;

use crate::sys;
use crate::wire::{Effect, ExitReason, Stack};

/// Returns only if the process exited normally. A bug is a panic of the handler, and anything that
/// the harness cannot do abandons the check.
pub(crate) fn check(end: &ExitReason, effects: &[Effect], host: &str) {
    match end {
        ExitReason::Exited => {}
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
        ExitReason::BusyWait { thread, stack } => abandon(format!(
            "the thread `{}` of {host} used up `Process::cpu_seconds` in a loop that cannot be \
             interrupted repeatably; it never yields, or it waits for another thread or the clock, \
             in {}",
            String::from_utf8_lossy(thread).trim_end_matches('\0'),
            callers(stack)
        )),
    }
}

fn unsupported(host: &str, what: &str, stack: &Stack) -> ! {
    abandon(format!("{host} needs {what}, which is not simulated; called from {}", callers(stack)))
}

fn callers(stack: &Stack) -> String {
    let callers = sys::callers(stack);
    if callers.is_empty() { "an unknown function".to_string() } else { callers.join(", from ") }
}
