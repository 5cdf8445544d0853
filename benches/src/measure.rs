//! Measures the CPU time and memory of a search, using `/proc`.
//!
//! CPU time has a resolution of 10 ms, so searches shorter than a second use wall-clock time, which
//! is nearly the same on one thread. Multithreaded searches also use wall-clock time (see
//! [`Row::seconds`](super::rows::Row::seconds)). Memory is the peak resident size minus the
//! resident size before the search. Without `/proc`, only wall-clock time is measured.

use serde::{Deserialize, Serialize};
use splitbrain_cli::inside::Stopwatch;

/// The size of a state space, as counted by an engine.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Counts {
    /// The number of distinct states.
    pub states: u64,
    /// The number of transitions, including those to known states.
    pub transitions: u64,
    /// The length of the longest shortest path, if the engine reports it.
    pub depth: Option<u32>,
}

/// The counts and the cost of a search.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Measured {
    /// The size of the state space.
    #[serde(flatten)]
    pub counts: Counts,
    /// CPU time in seconds, or wall-clock time if the search was too short to measure that.
    pub seconds: f64,
    /// Wall-clock time in seconds.
    pub clock: f64,
    /// Memory in bytes, if it can be measured.
    pub bytes: Option<u64>,
}

/// The outcome of one measurement.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum Outcome {
    /// The search completed.
    Measured(Measured),
    /// The engine is not installed.
    Unavailable {
        /// A message that explains how to install it.
        why: String,
    },
    /// The search did not complete, or reported a violation.
    Failed {
        /// The error message.
        why: String,
    },
}

/// The processes whose CPU time is measured.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Scope {
    /// This process.
    Own,
    /// The child processes that this process has waited for.
    Children,
}

/// CPU time ticks per second, on all common Linux systems.
const TICKS_PER_SECOND: f64 = 100.0;
/// The shortest CPU time that is precise enough, in seconds. One tick is then 1%.
const MIN_CPU_SECONDS: f64 = 1.0;

/// A measurement in progress.
pub(super) struct Meter {
    clock: Stopwatch,
    scope: Scope,
    cpu_time: Option<f64>,
    resident: Option<u64>,
}

impl Meter {
    pub(super) fn start(scope: Scope) -> Meter {
        let resident = memory("VmRSS:");
        Meter { clock: Stopwatch::start(), scope, cpu_time: cpu_time(scope), resident }
    }

    /// Returns the CPU seconds and the wall-clock seconds since the start. Wall-clock time replaces
    /// a CPU time below [`MIN_CPU_SECONDS`].
    pub(super) fn seconds(&self) -> (f64, f64) {
        let clock = self.clock.seconds();
        let spent = cpu_time(self.scope).zip(self.cpu_time).map(|(now, then)| now - then);
        (spent.filter(|spent| *spent >= MIN_CPU_SECONDS).unwrap_or(clock), clock)
    }

    /// Returns the peak resident size, minus the resident size at the start.
    pub(super) fn bytes(&self) -> Option<u64> {
        Some(memory("VmHWM:")?.saturating_sub(self.resident?))
    }
}

/// Runs a search in this process and measures it.
pub(super) fn measure(search: impl FnOnce() -> Result<Counts, String>) -> Outcome {
    let meter = Meter::start(Scope::Own);
    match search() {
        Ok(counts) => {
            let (seconds, clock) = meter.seconds();
            let bytes = meter.bytes();
            Outcome::Measured(Measured { counts, seconds, clock, bytes })
        }
        Err(why) => Outcome::Failed { why },
    }
}

/// Returns the CPU time so far in seconds, if the system reports it.
fn cpu_time(scope: Scope) -> Option<f64> {
    let text = std::fs::read_to_string("/proc/self/stat").ok()?;
    parse_cpu_time(&text, scope)
}

/// Parses the user plus system CPU time from a line of `/proc/self/stat`.
fn parse_cpu_time(text: &str, scope: Scope) -> Option<f64> {
    // The second field is the program's name in parentheses, which may contain spaces.
    let (_, after_name) = text.rsplit_once(')')?;
    let first = match scope {
        Scope::Own => 11,
        Scope::Children => 13,
    };
    let ticks = after_name.split_whitespace().skip(first).take(2);
    let ticks: Vec<f64> = ticks.filter_map(|field| field.parse().ok()).collect();
    (ticks.len() == 2).then(|| ticks.iter().sum::<f64>() / TICKS_PER_SECOND)
}

/// Reads a size from `/proc/self/status`, and converts it from kilobytes to bytes.
fn memory(label: &str) -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(label))?;
    let kilobytes: u64 = line.trim().trim_end_matches("kB").trim().parse().ok()?;
    Some(kilobytes * 1_024)
}

/// Returns the CPU time of this thread, in seconds.
#[cfg(unix)]
pub(crate) fn thread_time() -> f64 {
    let spent = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    spent.tv_sec as f64 + spent.tv_nsec as f64 / 1e9
}

/// Returns the wall-clock seconds since the first call, in place of the thread's CPU time.
#[cfg(not(unix))]
pub(crate) fn thread_time() -> f64 {
    static START: std::sync::OnceLock<Stopwatch> = std::sync::OnceLock::new();
    START.get_or_init(Stopwatch::start).seconds()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_is_parsed_after_any_program_name() {
        let fields = "S 1 2 3 4 5 6 7 8 9 10 250 50 700 7 20 0";
        for name in ["bench", "a b", "x) y"] {
            let text = format!("42 ({name}) {fields}");
            assert_eq!(parse_cpu_time(&text, Scope::Own), Some(3.0), "{name}");
            assert_eq!(parse_cpu_time(&text, Scope::Children), Some(7.07), "{name}");
        }
        assert_eq!(parse_cpu_time("42 (bench) S 1", Scope::Own), None);
    }
}
