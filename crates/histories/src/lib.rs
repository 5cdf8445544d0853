//! Reads the history that the clients of a real system recorded, and checks it for linearizability.
//!
//! ```
//! use splitbrain_histories::objects::{HistoryVerdict, Options, check};
//!
//! let history = "{:process 0, :type :invoke, :f :write, :value 1}
//!                {:process 0, :type :ok, :f :write, :value 1}
//!                {:process 1, :type :invoke, :f :read, :value nil}
//!                {:process 1, :type :ok, :f :read, :value 0}";
//! let checked = check(history, &Options::default(), &mut |_states| true)?.expect("not stopped");
//! let verdict = checked.looked.told;
//! assert!(matches!(verdict, HistoryVerdict::Violated { .. }), "the write had completed");
//! assert_eq!(checked.answers.checked, 1);
//! # Ok::<(), splitbrain_histories::ParseError>(())
//! ```
//!
//! [`transactions`] checks the isolation of a database's transactions. `splitbrain linearize` and
//! `splitbrain check-isolation` are the commands for both, and error messages name their flags.
//!
#![doc = include_str!("details.md")]
#![warn(missing_docs)]

// `edn`, `json`, `number` and `datum` know values and no histories. `log` finds events in logs,
// `intervals` splits whole operations into events, `time` reads their times, and `function` knows
// the spellings of names. `record` turns each event into a typed record, and later stages see only
// those.
/// Evaluates to an `Err` with a position and a formatted message.
macro_rules! err_at {
    ($position:expr, $($format:tt)+) => {
        Err($crate::ParseError::at($position, format!($($format)+)))
    };
}

pub mod calls;
mod datum;
mod edn;
mod function;
mod go;
mod intervals;
mod json;
mod log;
mod number;
pub mod objects;
#[cfg(feature = "online")]
pub mod online;
pub mod record;
mod time;
pub mod transactions;

use std::fmt;

use splitbrain_text::shortened;

pub use datum::Datum;

/// The depth to which values may be nested in any format. An event is at depth 1, and in EDN each
/// tag and each `#_` adds a level. In JSON, an array or an object at this depth is refused even if
/// it is empty.
pub const MAX_DEPTH: usize = 128;

/// The size in bytes from which an event is refused, in any format.
const MAX_EVENT_BYTES: usize = splitbrain_text::MAX_RECORD_BYTES;

/// The number of values of one event after which a reader asks again whether to continue, so that
/// the caller's limit on memory covers a large event.
const POLL_INTERVAL: usize = 64;

/// Fails if the caller has asked to stop.
type Poll<'a> = &'a dyn Fn() -> Result<(), ParseError>;

/// Parses one value in EDN.
pub fn value(text: &str) -> Result<Datum, ParseError> {
    let mut reader = edn::Reader::new(text, &|| Ok(()));
    match (reader.value()?, reader.value()?) {
        (Some((_, value)), None) => Ok(value),
        (None, _) => Err(ParseError::in_file("there is no value")),
        (Some(_), Some((position, _))) => {
            Err(ParseError::at(position, "there is more than one value"))
        }
    }
}

/// Returns whether the operation called `f` only fetches values, as `read` and `dequeue` do.
pub fn is_read(f: &str) -> bool {
    function::Function::from_name(f).is_fetch()
}

/// Returns whether the operation called `f` is a compare-and-set.
pub fn is_cas(f: &str) -> bool {
    function::Function::from_name(f) == function::Function::Cas
}

/// Returns whether the operation called `f` replaces a value.
pub fn is_write(f: &str) -> bool {
    function::Function::from_name(f) == function::Function::Write
}

/// Returns whether the operation called `f` acquires a lock.
pub fn is_acquire(f: &str) -> bool {
    function::Function::from_name(f) == function::Function::Acquire
}

/// Returns whether the operation called `f` releases a lock.
pub fn is_release(f: &str) -> bool {
    function::Function::from_name(f) == function::Function::Release
}

/// Returns whether the result of the operation called `f` depends on the state of the object.
pub fn has_answer(f: &str) -> bool {
    function::Function::from_name(f).has_answer()
}

/// A position in a file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Position {
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
}

/// An error in a history, with its position and usually a suggested fix.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ParseError {
    position: Option<Position>,
    message: String,
}

impl ParseError {
    /// Returns the position, unless the error concerns the whole history.
    pub fn position(&self) -> Option<Position> {
        self.position
    }

    /// Returns the message without the position.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Creates an error at `position`.
    pub(crate) fn at(position: Position, message: impl Into<String>) -> ParseError {
        ParseError { position: Some(position), message: shortened(&message.into()) }
    }

    /// Shifts the position by `lines` and `columns`.
    fn shifted(self, lines: usize, columns: usize) -> ParseError {
        let shifted = |position: Position| Position {
            line: position.line + lines,
            column: position.column + if position.line == 1 { columns } else { 0 },
        };
        ParseError { position: self.position.map(shifted), ..self }
    }

    fn too_deep(position: Position) -> ParseError {
        ParseError::at(
            position,
            format!("values are nested more than {MAX_DEPTH} deep; is this a history?"),
        )
    }

    fn too_large(position: Position) -> ParseError {
        let limit = MAX_EVENT_BYTES >> 20;
        ParseError::at(
            position,
            format!(
                "the value that begins here is larger than {limit} MiB, the limit for an event; \
                 is a bracket or a quotation mark missing?"
            ),
        )
    }

    /// Ends the reading because the caller asked for that. It never reaches the caller.
    fn stop_unless(should_continue: bool) -> Result<(), ParseError> {
        if should_continue { Ok(()) } else { Err(ParseError::in_file("")) }
    }

    /// Returns whether this is the error of [`ParseError::stop_unless`].
    fn is_stop(&self) -> bool {
        self.message.is_empty()
    }

    /// Turns the error of [`ParseError::stop_unless`] into `None`.
    fn or_stopped<T>(result: Result<T, ParseError>) -> Result<Option<T>, ParseError> {
        match result {
            Err(error) if error.is_stop() => Ok(None),
            result => result.map(Some),
        }
    }

    /// Creates an error about the whole file.
    pub(crate) fn in_file(message: impl Into<String>) -> ParseError {
        ParseError { position: None, message: shortened(&message.into()) }
    }
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.position {
            Some(Position { line, column }) => {
                write!(f, "line {line}, column {column}: {}", self.message)
            }
            None => f.write_str(&self.message),
        }
    }
}

impl std::error::Error for ParseError {}
