//! Reads the history that the clients of a real system recorded, and checks it for linearizability.
//!
//! ```
//! use splitbrain_histories::objects::{Options, Told, check};
//!
//! let history = "{:process 0, :type :invoke, :f :write, :value 1}
//!                {:process 0, :type :ok, :f :write, :value 1}
//!                {:process 1, :type :invoke, :f :read, :value nil}
//!                {:process 1, :type :ok, :f :read, :value 0}";
//! let checked = check(history, &Options::default(), &mut |_states| true)?.expect("not stopped");
//! assert!(matches!(checked.looked.told, Told::Violated { .. }), "the write had completed");
//! assert_eq!(checked.answers.checked, 1);
//! # Ok::<(), splitbrain_histories::Misread>(())
//! ```
//!
//! [`transactions`] checks the isolation of a database's transactions. `splitbrain linearize` and
//! `splitbrain check-isolation` are the commands for both, and error messages name their flags.

#![warn(missing_docs)]

// `edn`, `json`, `number` and `datum` know values and no histories. `log` finds events in logs,
// `intervals` splits whole operations into events, `time` reads their times, and `function` knows
// the spellings of names. `record` turns each event into a typed record, and later stages see only
// those.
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
pub mod record;
mod time;
pub mod transactions;

use std::fmt;

pub use datum::Datum;

/// The depth to which values may be nested in any format. An event is at depth 1, and in EDN each
/// tag and each `#_` adds a level.
pub const MAX_DEPTH: usize = 128;

/// Parses one value in EDN.
pub fn value(text: &str) -> Result<Datum, Misread> {
    let mut reader = edn::Reader::new(text);
    match (reader.value()?, reader.value()?) {
        (Some((_, value)), None) => Ok(value),
        (None, _) => Err(Misread::whole("there is no value")),
        (Some(_), Some((place, _))) => Err(Misread::at(place, "there is more than one value")),
    }
}

/// A position in a file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Place {
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
}

/// An error in a history, with its position and usually a suggested fix.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(alias = "ParseError")]
pub struct Misread {
    place: Option<Place>,
    what: String,
}

impl Misread {
    /// Creates an error at `place`.
    pub(crate) fn at(place: Place, what: impl Into<String>) -> Misread {
        Misread { place: Some(place), what: what.into() }
    }

    /// Shifts the position by `lines` and `columns`.
    fn moved(self, lines: usize, columns: usize) -> Misread {
        let moved = |place: Place| Place {
            line: place.line + lines,
            column: place.column + if place.line == 1 { columns } else { 0 },
        };
        Misread { place: self.place.map(moved), ..self }
    }

    fn too_deep(place: Place) -> Misread {
        Misread::at(
            place,
            format!("values are nested more than {MAX_DEPTH} deep; is this a history?"),
        )
    }

    /// Ends the reading because the caller asked for that. It never reaches the caller.
    fn unless(may_go_on: bool) -> Result<(), Misread> {
        if may_go_on { Ok(()) } else { Err(Misread::whole("")) }
    }

    /// Turns the error of [`Misread::unless`] into `None`.
    fn or_stopped<T>(result: Result<T, Misread>) -> Result<Option<T>, Misread> {
        match result {
            Err(misread) if misread.what.is_empty() => Ok(None),
            result => result.map(Some),
        }
    }

    /// Creates an error about the whole file.
    pub(crate) fn whole(what: impl Into<String>) -> Misread {
        Misread { place: None, what: what.into() }
    }
}

impl fmt::Display for Misread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.place {
            Some(Place { line, column }) => {
                write!(f, "line {line}, column {column}: {}", self.what)
            }
            None => f.write_str(&self.what),
        }
    }
}

impl std::error::Error for Misread {}
