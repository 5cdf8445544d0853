//! The watch over a check in `cargo test`: it shows that work goes on, and ends it before memory is
//! full. Nothing else in the library knows a clock or a terminal.

use std::io::{IsTerminal, Write};
use std::sync::OnceLock;
use std::time::Duration;

use crate::observer::{Observer, Progress};
use crate::testing::memory;
use crate::words::many;

#[expect(clippy::disallowed_types, reason = "when to speak and when to stop, never a verdict")]
type Stopwatch = std::time::Instant;

/// Memory is read, and a live line drawn, this often.
const LOOKS_APART: Duration = Duration::from_millis(200);
/// Whoever waits longer than that sees a live line, if there is a terminal.
const LIVE_AFTER: Duration = Duration::from_secs(2);
/// Elsewhere there is a sentence this often.
const SENTENCES_APART: Duration = Duration::from_secs(30);
/// A counterexample is made shorter for as long as that.
const SHRINKS_FOR: Duration = Duration::from_secs(60);

/// Watches a check.
pub(super) struct CheckWatch {
    name: String,
    began: Stopwatch,
    looked: Stopwatch,
    /// When a sentence was last due.
    spoke: Stopwatch,
    /// Since when a counterexample is made shorter.
    shrinks: Option<Stopwatch>,
    /// Whether that took too long.
    pub(super) gave_up: bool,
    live: bool,
    /// Whether there is a live line now.
    drawn: bool,
}

impl CheckWatch {
    /// A watch over a check of that name.
    pub(super) fn over(name: &str) -> CheckWatch {
        let now = Stopwatch::now();
        let dumb = std::env::var_os("TERM").is_none_or(|term| term == "dumb");
        CheckWatch {
            name: name.to_string(),
            began: now,
            looked: now,
            spoke: now,
            shrinks: None,
            gave_up: false,
            live: !dumb && std::io::stderr().is_terminal(),
            drawn: false,
        }
    }

    /// The most bytes that this process should take, all its checks together.
    pub(super) fn allowed() -> Option<u64> {
        static ALLOWED: OnceLock<Option<u64>> = OnceLock::new();
        *ALLOWED.get_or_init(memory::allowed)
    }

    /// Shows these words, if it is time to.
    fn show(&mut self, words: impl FnOnce() -> String, now: Stopwatch) {
        let seconds = now.duration_since(self.began).as_secs();
        // `cargo test` keeps back what is printed, and not what is written.
        if self.live && now.duration_since(self.began) >= LIVE_AFTER {
            self.drawn = true;
            let line: String =
                format!("{}: {}, {seconds} s", self.name, words()).chars().take(100).collect();
            let _ = write!(std::io::stderr(), "\r\x1b[2K{line}");
        } else if !self.live && now.duration_since(self.spoke) >= SENTENCES_APART {
            self.spoke = now;
            let _ = writeln!(std::io::stderr(), "{}: {}, {seconds} s", self.name, words());
        }
    }
}

impl Observer for CheckWatch {
    fn found(&mut self, what: &str) {
        self.name = format!("{}: {what}", self.name);
        self.shrinks = Some(Stopwatch::now());
    }

    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        self.look_with(|| in_words(progress))
    }
}

impl CheckWatch {
    /// As [`Observer::look`], for work that counts these things.
    pub(super) fn counts(&mut self, done: usize, all: usize, thing: &str) -> Option<String> {
        self.look_with(|| format!("{done} of {}", many(all, thing)))
    }

    fn look_with(&mut self, words: impl FnOnce() -> String) -> Option<String> {
        let now = Stopwatch::now();
        if now.duration_since(self.looked) < LOOKS_APART {
            return None;
        }
        self.looked = now;
        self.show(words, now);
        if self.shrinks.is_some_and(|since| now.duration_since(since) >= SHRINKS_FOR) {
            self.gave_up = true;
            return Some("it was made shorter for long enough".to_string());
        }
        let (taken, allowed) = (memory::resident()?, CheckWatch::allowed()?);
        (taken >= allowed).then(|| {
            let mebibytes = allowed >> 20;
            format!("out of memory: {mebibytes} MiB, three quarters of what was free, are taken")
        })
    }
}

impl Drop for CheckWatch {
    fn drop(&mut self) {
        if self.drawn {
            let _ = write!(std::io::stderr(), "\r\x1b[2K");
        }
    }
}

fn in_words(progress: &Progress<'_>) -> String {
    match progress {
        Progress::Exploring { states, frontier, depth, .. } => {
            format!("{}, {frontier} of them waiting, depth {depth}", many(states, "state"))
        }
        Progress::Simulating { runs, of, .. } => match of {
            Some(of) => format!("{runs} of {}", many(of, "run")),
            None => many(runs, "run"),
        },
        Progress::Shrinking { steps, .. } => {
            let seconds = SHRINKS_FOR.as_secs();
            format!("being made shorter for up to {seconds} s, {} so far", many(steps, "step"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_waits_is_told_what_is_done() {
        let exploring = Progress::Exploring {
            states: 7,
            transitions: 9,
            depth: 2,
            frontier: 3,
            levels: &[0],
            deepest: None,
        };
        assert_eq!(in_words(&exploring), "7 states, 3 of them waiting, depth 2");
        let shrinking = Progress::Shrinking { tries: 5, steps: 40 };
        assert_eq!(in_words(&shrinking), "being made shorter for up to 60 s, 40 steps so far");
    }

    #[test]
    fn what_takes_too_long_to_shorten_is_left_as_it_is() {
        let mut watch = CheckWatch::over("a check");
        watch.found("run 3 breaks `x`");
        let shrinking = Progress::Shrinking { tries: 5, steps: 40 };
        let at_once = watch.look(&shrinking);
        let long_ago = Stopwatch::now().checked_sub(SHRINKS_FOR + SHRINKS_FOR).expect("a moment");
        (watch.shrinks, watch.looked) = (Some(long_ago), long_ago);
        assert_eq!(at_once, None);
        assert!(watch.look(&shrinking).is_some_and(|why| why.contains("long enough")));
        assert!(watch.gave_up);
    }
}
