//! Checks a history while it is recorded, and rejects the first event after which
//! [`objects::check`](crate::objects::check()) or [`Transactions::check_level`] would reject it.
//!
//! The checker keeps a *witness*: one order of the operations that explains every answer so far.
//! If a new answer contradicts it, ever longer suffixes of the witness are ordered again. A
//! violation is reported only if the whole history has no order.

use splitbrain_invariants::interrupt::poll;
use splitbrain_invariants::{Anomaly, Isolation};

use crate::objects::online::Objects;
use crate::objects::{Object, Operation};
use crate::record::{Records, Type};
use crate::transactions::Transactions;
use crate::transactions::online::Commits;
use crate::{Datum, ParseError, Position, json};

/// The limit on the steps of one search of a whole history.
pub(crate) const MAX_STEPS: u64 = 5_000_000;
/// The limit on the operations of a history without a witness, which is checked whole each time.
pub(crate) const MAX_RECHECKED: usize = 2_000;

/// Why a history does not pass.
#[derive(Debug)]
pub enum Rejection {
    /// The events are not a history of the object, or of transactions.
    Invalid(ParseError),
    /// The check reached a limit. The message says what is slow, and suggests a remedy.
    Undecided(String),
    /// The history is not linearizable.
    NotLinearizable {
        /// An operation whose outcome no order explains.
        operation: Box<Operation>,
        /// Its key, if the history has keys.
        key: Option<String>,
        /// The likely cause, or examples of valid answers.
        explanation: String,
    },
    /// The transactions violate the isolation level.
    NotIsolated(Box<Transactions>, Box<Anomaly>),
}

impl From<ParseError> for Rejection {
    fn from(error: ParseError) -> Rejection {
        Rejection::Invalid(error)
    }
}

enum Model {
    Objects(Box<Objects>),
    Commits(Box<Commits>),
}

/// An incremental check of one history. An open operation counts as one of unknown outcome.
pub struct Checker {
    records: Records,
    lines: usize,
    model: Model,
}

impl Checker {
    /// Creates a check of linearizability.
    pub fn linearizable(object: Object, initial: Option<Datum>) -> Checker {
        let model = Model::Objects(Box::new(Objects::new(object, initial)));
        Checker { records: Records::default(), lines: 0, model }
    }

    /// Creates a check of an isolation level.
    pub fn isolation(level: Isolation, initial: Option<Datum>) -> Checker {
        let mut records = Records::default();
        records.is_transactional = true;
        Checker { records, lines: 0, model: Model::Commits(Box::new(Commits::new(level, initial))) }
    }

    /// Adds the next line, which is one event in JSON. Events happen in the order of their lines,
    /// and each completion needs an invocation. Long searches call [`poll`].
    ///
    /// # Errors
    /// The history up to this line does not pass. The checker must not be used after an error or
    /// an interrupt.
    pub fn push(&mut self, line: &str) -> Result<(), Rejection> {
        let mut events = Vec::new();
        let parsed = json::for_each(line, &|| Ok(()), &mut |_, event| {
            events.push(event);
            Ok(())
        });
        parsed.map_err(|error| error.shifted(self.lines, 0))?;
        self.lines += 1;
        let position = Position { line: self.lines, column: 1 };
        let [event] = events.as_slice() else {
            return Err(ParseError::at(position, "expected one event").into());
        };
        self.records.add_event(position, event)?;
        if self.records.records.last().is_none_or(|record| record.kind == Type::Invoke) {
            return Ok(());
        }
        match &mut self.model {
            Model::Objects(objects) => objects.check(&self.records),
            Model::Commits(commits) => commits.check(&self.records),
        }
    }
}

/// Polls the interrupt, and returns whether a search that has taken `steps` may continue.
pub(crate) fn is_within(steps: u64, limit: u64) -> bool {
    poll();
    steps < limit
}
