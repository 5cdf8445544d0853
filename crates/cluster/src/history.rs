//! Checks the clients' history whenever an operation ends, so that a run stops at the first wrong
//! answer. An operation that is still open counts as one whose outcome is unknown.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, PoisonError};

use splitbrain::internal::{escape_controls, signed_error};
use splitbrain::invariants::interrupt::{abandon, poll};
use splitbrain::invariants::{InvariantResult, Phenomenon};
use splitbrain_histories::Datum;
use splitbrain_histories::objects::{self, Object};
use splitbrain_histories::online::{Checker, Rejection};
use splitbrain_histories::transactions::Level;

use crate::file::{Checks, variant};
use crate::operation::Operation;

/// The number of transactions that a violation lists.
const MAX_SHOWN: usize = 4;

/// A consistency model, with the initial value.
pub(crate) enum Check {
    Linearizable(Object, Option<Datum>),
    Isolation(Level, Option<Datum>),
}

impl Check {
    pub fn new(checks: &Checks) -> Result<Option<Check>, String> {
        let initial = checks.initial.as_deref().map(splitbrain_histories::value).transpose();
        let initial = initial.map_err(|error| format!("`initial`: {}", error.message()))?;
        match (&checks.linearizable, &checks.isolation) {
            (Some(object), None) => {
                Ok(Some(Check::Linearizable(variant("linearizable", object)?, initial)))
            }
            (None, Some(level)) => {
                Ok(Some(Check::Isolation(variant("isolation", level)?, initial)))
            }
            (Some(_), Some(_)) => Err("set either `linearizable` or `isolation`, not both".into()),
            (None, None) if initial.is_some() => {
                Err("`initial` needs `linearizable` or `isolation`".into())
            }
            (None, None) => Ok(None),
        }
    }
}

/// What distinguishes one violation from another.
#[derive(PartialEq, Debug)]
enum Signature {
    NotLinearizable,
    Anomaly(Phenomenon),
}

/// The monitor. Cloning and hashing it take constant time: its events are a prefix of a log that
/// its clones share. A digest of them speeds up comparisons.
#[derive(Clone)]
pub(crate) struct History {
    length: usize,
    digest: u64,
    checks: Arc<Checks>,
    log: Arc<Mutex<Log>>,
}

/// Events that have passed the check, in JSON.
#[derive(Default)]
struct Log {
    lines: Vec<Arc<str>>,
    /// The checker after all of them, unless it was interrupted or has rejected an event.
    checker: Option<Checker>,
}

impl History {
    pub fn new(checks: Checks) -> History {
        History { length: 0, digest: 0, checks: Arc::new(checks), log: Arc::default() }
    }

    fn lines(&self) -> Vec<Arc<str>> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner).lines[..self.length].to_vec()
    }

    pub fn record(&mut self, operation: &Operation) -> InvariantResult {
        let line: Arc<str> = operation.to_json().into();
        let mut hasher = DefaultHasher::new();
        (self.digest, &line).hash(&mut hasher);
        self.digest = hasher.finish();
        if self.length == 0 {
            // All runs start from clones of one monitor, and must not wait for each other.
            self.log = Arc::default();
        }
        let shared = self.log.clone();
        let mut log = shared.lock().unwrap_or_else(PoisonError::into_inner);
        if log.lines.len() == self.length {
            log.push(&self.checks, line)?;
        } else if log.lines[self.length] != line {
            let mut fork = Log { lines: log.lines[..self.length].to_vec(), checker: None };
            drop(log);
            fork.push(&self.checks, line)?;
            self.log = Arc::new(Mutex::new(fork));
        }
        self.length += 1;
        Ok(())
    }
}

impl Log {
    fn push(&mut self, checks: &Checks, line: Arc<str>) -> InvariantResult {
        let mut checker = self.checker.take().unwrap_or_else(|| self.rebuild_checker(checks));
        checker.push(&line).or_else(|rejection| self.report(rejection, &line))?;
        self.lines.push(line);
        self.checker = Some(checker);
        Ok(())
    }

    fn rebuild_checker(&self, checks: &Checks) -> Checker {
        let mut checker = match Check::new(checks).ok().flatten().expect("the file has a check") {
            Check::Linearizable(object, initial) => Checker::linearizable(object, initial),
            Check::Isolation(level, initial) => Checker::isolation(level.into(), initial),
        };
        for line in &self.lines {
            poll();
            checker.push(line).expect("the line has passed before");
        }
        checker
    }

    /// Returns the violation that the line `last` has revealed, or abandons the check.
    fn report(&self, rejection: Rejection, last: &Arc<str>) -> InvariantResult {
        let (text, signature) = match rejection {
            Rejection::Invalid(error) => {
                let line = error.position().and_then(|position| self.lines.get(position.line - 1));
                let (line, message) = (line.unwrap_or(last), error.message());
                abandon(escape_controls(&format!("`{line}` cannot be checked: {message}")))
            }
            Rejection::Undecided(why) => {
                abandon(escape_controls(&format!("a history is undecided: {why}")))
            }
            Rejection::NotLinearizable { operation, key, explanation } => {
                let objects::Operation { process, asked, answered, .. } = *operation;
                let key = key.map(|key| format!(" of key {key}")).unwrap_or_default();
                let answer = answered.as_deref().unwrap_or("fail");
                let details = format!("{process}: {asked}{key} → {answer}; {explanation}");
                (format!("an answer cannot be linearized ({details})"), Signature::NotLinearizable)
            }
            Rejection::NotIsolated(history, anomaly) => {
                let describe = |index: &usize| {
                    let listing = &history.listings()[*index];
                    let operations = history.operations(*index).join(", ");
                    format!("; {} of {} is {operations}", listing.name, listing.process)
                };
                let involved: String =
                    anomaly.transactions.iter().take(MAX_SHOWN).map(describe).collect();
                let text = format!("{} ({}{involved})", anomaly.phenomenon.words(), anomaly.reason);
                (text, Signature::Anomaly(anomaly.phenomenon))
            }
        };
        Err(signed_error(&text, &signature))
    }
}

impl PartialEq for History {
    fn eq(&self, other: &History) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for History {}

impl PartialOrd for History {
    fn partial_cmp(&self, other: &History) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for History {
    fn cmp(&self, other: &History) -> Ordering {
        let order = (self.length, self.digest, &self.checks).cmp(&(
            other.length,
            other.digest,
            &other.checks,
        ));
        if Arc::ptr_eq(&self.log, &other.log) {
            order
        } else {
            order.then_with(|| self.lines().cmp(&other.lines()))
        }
    }
}

impl Hash for History {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.digest.hash(hasher);
    }
}

impl fmt::Debug for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("History").field("length", &self.length).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn perform(history: &mut History, f: &str, value: impl fmt::Display) -> InvariantResult {
        ["invoke", "ok"].into_iter().try_for_each(|kind| {
            let line = format!(r#"{{"type": "{kind}", "f": "{f}", "value": {value}}}"#);
            history.record(&Operation::parse("c1", line.as_bytes()).unwrap())
        })
    }

    #[test]
    fn a_list_may_be_read_as_empty_only_until_its_first_append() {
        let mut history = History::new(toml::from_str("linearizable = 'register'").unwrap());
        perform(&mut history, "read", "[]").unwrap();
        perform(&mut history, "append", 1).unwrap();
        perform(&mut history, "read", "[1]").unwrap();
        assert!(perform(&mut history, "read", "[]").is_err());
    }

    #[test]
    fn clones_continue_independently() {
        let mut first = History::new(toml::from_str("linearizable = 'counter'").unwrap());
        perform(&mut first, "add", 1).unwrap();
        let (mut same, mut other) = (first.clone(), first.clone());
        for (history, amount) in [(&mut first, 2), (&mut same, 2), (&mut other, 4)] {
            perform(history, "add", amount).unwrap();
        }
        assert_eq!(first, same);
        assert_ne!(first, other);
        assert_ne!(first, History { digest: first.digest, ..other.clone() });
        for (mut history, wrong, right) in [(first, 5, 3), (same, 5, 3), (other, 3, 5)] {
            assert!(perform(&mut history.clone(), "read", wrong).is_err());
            assert!(perform(&mut history.clone(), "read", wrong).is_err());
            perform(&mut history, "read", right).unwrap();
        }
    }
}
