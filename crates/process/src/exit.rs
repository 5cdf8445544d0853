//! Turns the end of a process into a verdict.

mod causes;

use std::collections::BTreeSet;

use splitbrain::Span;
use splitbrain::internal::escape_controls;
use splitbrain::invariants::interrupt::abandon;

use crate::executable::launch::is_kernel_path;
use crate::executable::{Failure, LogTail};
use crate::refusal::Refused;
use crate::sys;
use crate::wire::{Effect, ExitReason, GuestExit, Stack};

/// The exit codes with which shells and the dynamic linker report that a program cannot start.
pub(crate) const CANNOT_START: [Failure; 2] = [Failure::Code(126), Failure::Code(127)];
const NAMED_CAUSES: usize = 3;

/// Returns only if the process exited normally. A bug is a panic of the handler, and anything that
/// the harness cannot do abandons the check.
pub(crate) fn check(
    end: &ExitReason,
    effects: &[Effect],
    survived: &BTreeSet<Refused>,
    host: &str,
    cpu_limit: &str,
) {
    match end {
        ExitReason::Exited => {}
        ExitReason::Guest(exit) => check_guest(exit, effects, survived, host),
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
             (the limit is `{cpu_limit}`)"
        ),
        ExitReason::Unsupported { what, stack } => unsupported(host, what, stack),
        ExitReason::Reentered(stack) => {
            unsupported(host, "a system call from within the memory allocator", stack)
        }
        ExitReason::BusyWait { stack, .. } if *stack == Stack::default() => abandon(format!(
            "{host} used up `{cpu_limit}` in one step, in a loop that cannot be preempted or in \
             the simulated kernel; make the loop sleep or yield, or raise the limit"
        )),
        ExitReason::BusyWait { thread, stack } => abandon(format!(
            "the thread `{}` of {host} used up `{cpu_limit}` in a loop that cannot be \
             interrupted repeatably; it never yields, or it waits for another thread or the clock, \
             in {}",
            String::from_utf8_lossy(thread).trim_end_matches('\0'),
            callers(stack)
        )),
    }
}

/// Returns whether an executable has started, and then failed by itself.
pub(crate) fn is_plain_failure(end: &ExitReason) -> bool {
    matches!(end, ExitReason::Guest(GuestExit::Failed { failure, .. }) if !CANNOT_START.contains(failure))
}

fn check_guest(exit: &GuestExit, effects: &[Effect], survived: &BTreeSet<Refused>, host: &str) {
    let lines = Vec::from_iter(effects.iter().filter_map(Effect::log_line));
    let log_after = |earlier: &[String]| {
        let mut tail = LogTail::default();
        earlier.iter().for_each(|line| tail.push(Span::ZERO, line));
        lines.iter().for_each(|line| tail.push(Span::ZERO, line));
        tail.quote().map(|quote| format!("; it logged {quote}")).unwrap_or_default()
    };
    let log = log_after(&[]);
    abandon(match exit {
        GuestExit::Failed { failure, is_event, refusals, is_starting, earlier_log } => {
            let causes = causes::find(refusals, *is_starting, survived, &lines);
            if !causes.is_empty() {
                let start = if *is_starting { " did not start: it" } else { "" };
                let (causes, log) = (describe_causes(&causes), log_after(earlier_log));
                format!("{host}{start} {failure} after {causes}{log}")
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
        GuestExit::Unsupported(list) if list.len() > 1 => format!(
            "{host} needs {} things that are not simulated: {}; turn off the features that use \
             them (SPLITBRAIN_STRACE=1 prints the calls before the first){log}",
            list.len(),
            list.join(", ")
        ),
        GuestExit::Unsupported(list) => format!(
            "{host} needs {}, which is not simulated; turn off the feature that uses it \
             (SPLITBRAIN_STRACE=1 prints the calls before it){log}",
            list[0]
        ),
    })
}

/// Names refusals, as the words that follow "after".
fn describe_causes(causes: &[&Refused]) -> String {
    let (hidden, absent): (Vec<&Refused>, _) = causes
        .iter()
        .partition(|what| matches!(what, Refused::Path(path) if !is_kernel_path(path)));
    let list = |causes: &[&Refused]| {
        Vec::from_iter(causes.iter().take(NAMED_CAUSES).map(ToString::to_string)).join(", ")
    };
    let mut parts = Vec::new();
    if !absent.is_empty() {
        parts
            .push(format!("asking for {}, which Linux has but the simulator lacks", list(&absent)));
    }
    if !hidden.is_empty() {
        parts.push(format!(
            "looking for {}, which this machine has but nodes cannot see; list what it needs as \
             `readable`",
            list(&hidden)
        ));
    }
    escape_controls(&parts.join(", and ")).to_string()
}

fn unsupported(host: &str, what: &str, stack: &Stack) -> ! {
    abandon(format!("{host} needs {what}, which is not simulated; called from {}", callers(stack)))
}

fn callers(stack: &Stack) -> String {
    let callers = sys::callers(stack);
    if callers.is_empty() { "an unknown function".to_string() } else { callers.join(", from ") }
}
