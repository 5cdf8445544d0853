//! Finds the cause of a crash in the last lines that a program has logged.

use std::collections::VecDeque;
use std::sync::Arc;

use splitbrain::internal::escape_controls;
use splitbrain::{Span, data};

/// How long before a failure a line may explain it.
const MAX_AGE: Span = Span::millis(1_000);
/// The longest pause between the lines of one report.
const MAX_PAUSE: Span = Span::millis(50);
const QUOTED_LINES: usize = 4;
/// The number of characters of a line that are kept.
const MAX_LENGTH: usize = 400;
/// How Go and Java begin the report of a crash.
const HEADINGS: [&str; 3] = ["panic: ", "fatal error: ", "Exception in thread "];
/// The words with which other runtimes and loggers mark an error.
const ERROR_MARKERS: [&str; 10] = [
    "Error:",
    "Error [",
    "Error)",
    "Exception:",
    "ERROR",
    "FATAL",
    "PANIC",
    "Assertion",
    "ASSERT",
    "SSL certificate problem",
];
/// The letters with which TLS libraries reject a certificate from the future.
const EARLY_CERTIFICATE: [&str; 5] =
    ["notyetvalid", "notvalidyet", "notyetactivated", "nottimevalid", "validitycheckfailed"];

/// Returns a clause to append to a program's `output`, if the start date may explain its error.
#[doc(hidden)]
pub fn date_advice(output: &str) -> &'static str {
    let letters = output.to_ascii_lowercase().replace([' ', '_'], "");
    if EARLY_CERTIFICATE.iter().any(|symptom| letters.contains(symptom)) {
        "; clocks start on 2024-01-01 by default, so set `start_date` in [simulation] to a day after \
         the certificate was issued"
    } else {
        ""
    }
}

/// The end of a host's log, reduced to what could explain a crash.
#[data]
#[derive(Default)]
pub struct LogTail {
    lines: VecDeque<Arc<str>>,
    /// The time of the last line.
    time: Span,
    error: Option<LoggedError>,
    /// The innermost frame so far of a stack trace that precedes its message, as in Python and Rust.
    frame: Option<Arc<str>>,
}

#[data]
struct LoggedError {
    message: Arc<str>,
    /// The innermost frame of its stack trace.
    frame: Option<Arc<str>>,
    /// Whether the lines that follow are its stack trace, even if they look like errors.
    is_heading: bool,
}

/// What distinguishes one crash from another: the error without its values, and where it was raised.
#[data]
#[derive(Default)]
pub struct CrashSignature {
    words: Vec<String>,
    frame: Option<String>,
}

impl LogTail {
    /// Adds a line that was logged at `time`.
    pub fn push(&mut self, time: Span, line: &str) {
        if !line.contains(char::is_alphanumeric) {
            return;
        }
        if time > self.time + MAX_PAUSE {
            (self.error, self.frame) = (None, None);
        }
        self.time = time;
        let is_indented = line.starts_with(char::is_whitespace);
        let line: Arc<str> = format!("{:.MAX_LENGTH$}", line.trim()).into();
        if is_indented {
            self.push_frame(&line)
        } else {
            self.push_message(&line)
        }
        if self.lines.len() == QUOTED_LINES {
            self.lines.pop_front();
        }
        self.lines.push_back(line);
    }

    fn push_frame(&mut self, line: &Arc<str>) {
        let is_go = line.contains(".go:") && !line.contains("runtime/");
        if line.starts_with("File \"") {
            self.frame = Some(line.clone());
        } else if let Some(error) = self.error.as_mut().filter(|_| is_go || line.starts_with("at "))
        {
            error.frame.get_or_insert_with(|| line.clone());
        }
    }

    fn push_message(&mut self, line: &Arc<str>) {
        if let Some((_, place)) = line.split_once(" panicked at ") {
            self.frame = Some(place.into());
            return;
        }
        let frame = self.frame.take();
        let is_heading = HEADINGS.iter().any(|start| line.starts_with(start));
        let is_marked = ERROR_MARKERS.iter().any(|marker| line.contains(marker));
        if (is_heading || is_marked || frame.is_some())
            && self.error.as_ref().is_none_or(|error| !error.is_heading)
        {
            self.error = Some(LoggedError { message: line.clone(), frame, is_heading });
        }
    }

    /// Returns the line that best explains a failure at `time`: a recent error, or else the last
    /// line if it is recent.
    pub fn cause(&self, time: Span) -> Option<&str> {
        let line = self.error.as_ref().map(|error| &error.message).or(self.lines.back())?;
        (time <= self.time + MAX_AGE).then_some(line)
    }

    /// Returns the signature of a failure at `time`, which is the same on each of the `hosts`.
    pub fn signature(&self, time: Span, hosts: &[impl AsRef<str>]) -> CrashSignature {
        let Some(cause) = self.cause(time) else { return CrashSignature::default() };
        let frame = self.error.as_ref().and_then(|error| error.frame.as_deref());
        // With a frame, the words before the first value suffice.
        let end = frame.and_then(|_| cause.find(['\'', '"', '[', '{', '('])).unwrap_or(cause.len());
        let words = cause[..end].split(|ch: char| !ch.is_alphanumeric() && !"-_".contains(ch));
        let is_value = |word: &str| {
            word.len() < 2
                || word.contains(char::is_numeric)
                || hosts.iter().any(|host| host.as_ref() == word)
        };
        let words = words.filter(|word| !is_value(word)).map(String::from).collect();
        CrashSignature { words, frame: frame.map(String::from) }
    }

    /// Quotes the last lines, after the latest error if they leave that out, with advice if they
    /// reject a certificate as too new. Returns `None` if nothing has been logged.
    pub fn quote(&self) -> Option<String> {
        let quote = |line: &Arc<str>| format!("`{}`", escape_controls(line));
        let error = self.error.iter().filter(|error| !self.lines.contains(&error.message));
        let error = error.map(|error| format!("{}, …", quote(&error.message)));
        let mut lines = Vec::from_iter(error.chain(self.lines.iter().map(quote)));
        lines.dedup();
        let text = lines.join(", ");
        (!lines.is_empty()).then(|| format!("{text}{}", date_advice(&text)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tail(log: &str) -> LogTail {
        let mut tail = LogTail::default();
        log.lines().for_each(|line| tail.push(Span::ZERO, line));
        tail
    }

    #[test]
    fn a_crash_is_identified_by_its_error_and_place_and_not_by_its_values() {
        for (log, cause) in [
            ("Traceback:\n  File \"s.py\", line 7, in f\n    f()\nLost: alice has 12", 3),
            ("TypeError: alice has 12\n    at f (s.js:7:1)\n    at g (s.js:1:1)\nNode.js v20", 0),
            ("panic: alice has 12\nmain.Error:()\n\t/app/s.go:7 +0x1\nexit status 2", 0),
            ("thread 'main' (12) panicked at s.rs:7:1:\nalice has 12\nnote: run with", 1),
        ] {
            assert_eq!(tail(log).cause(Span::ZERO), log.lines().nth(cause));
            assert_eq!(tail(log).cause(Span::millis(2_000)), None);
            let signature = |log: &str| tail(log).signature(Span::ZERO, &["alice", "bob"]);
            assert_eq!(signature(log), signature(&log.replace("alice", "bob").replace("12", "3")));
            assert_ne!(signature(log), signature(&log.replace("has", "lacks")));
            assert_ne!(signature(log), signature(&log.replace('7', "8")));
        }
    }
}
