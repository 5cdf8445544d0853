//! Checks the clients' history whenever an operation ends, so that a run stops at the first wrong
//! answer. An operation that is still open counts as one whose outcome is unknown.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::invariants::interrupt::{abandon, poll};
use splitbrain::invariants::{InvariantResult, Serialization};
use splitbrain::{data, violated};
use splitbrain_histories::objects::{self, Checked, HistoryVerdict, Object, Options};
use splitbrain_histories::record::Records;
use splitbrain_histories::transactions::{Level, Transactions};
use splitbrain_histories::{Datum, ParseError};

use crate::file::{Checks, variant};
use crate::operation::{Operation, Type};

/// The limit on the operations of one key, whose square bounds the cost of checking a run.
const MAX_OPERATIONS: usize = 2_000;
/// The limit on the states or steps of one search.
const MAX_SEARCH: u64 = 5_000_000;
/// The number of valid answers, or of transactions, that a violation lists.
const MAX_SHOWN: usize = 4;
const SHORTEN: &str = "let clients sleep between operations, use more keys, or shorten `duration`";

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

#[data]
pub(crate) struct History {
    checks: Checks,
    /// The JSON lines of each key. Linearizability is checked for each key separately.
    lines: BTreeMap<Option<String>, Vec<String>>,
}

impl History {
    pub fn new(checks: Checks) -> History {
        History { checks, lines: BTreeMap::new() }
    }

    pub fn record(&mut self, operation: &Operation) -> InvariantResult {
        let key = operation.key.clone().filter(|_| self.checks.linearizable.is_some());
        if self.lines.keys().next().is_some_and(|other| other.is_some() != key.is_some()) {
            abandon(format!(
                "expected a `key` in every operation or in none: {}",
                operation.to_json()
            ));
        }
        let lines = self.lines.entry(key).or_default();
        lines.push(operation.to_json());
        if operation.kind == Type::Invoke {
            return Ok(());
        }
        if lines.len() > 2 * MAX_OPERATIONS {
            abandon(format!("a history has more than {MAX_OPERATIONS} operations; {SHORTEN}"));
        }
        let text = lines.join("\n");
        let result =
            match Check::new(&self.checks).ok().flatten().expect("the file has a valid check") {
                Check::Linearizable(object, initial) => linearize(&text, object, initial),
                Check::Isolation(level, initial) => check_isolation(&text, level, initial),
            };
        result.unwrap_or_else(|error| {
            let line = error.position().map_or(lines.len(), |position| position.line);
            abandon(format!("`{}` cannot be checked: {}", lines[line - 1], error.message()))
        })
    }
}

fn may_continue(searched: u64) -> bool {
    poll();
    searched < MAX_SEARCH
}

fn undecided() -> ! {
    abandon(format!("a history is undecided after {MAX_SEARCH} steps of the search; {SHORTEN}"))
}

fn linearize(
    text: &str,
    object: Object,
    initial: Option<Datum>,
) -> Result<InvariantResult, ParseError> {
    let mut options = Options::default();
    options.object = Some(object);
    options.initial = initial;
    let checked = objects::check(text, &options, &mut |states| states.is_none_or(may_continue))?;
    let Some(Checked { looked: report, cause, .. }) = checked else { undecided() };
    Ok(match report.told {
        // The scenario's goals make the verdict vacuous if no answer ever follows.
        HistoryVerdict::Holds | HistoryVerdict::Vacuous { .. } => Ok(()),
        HistoryVerdict::Inconclusive { .. } => undecided(),
        HistoryVerdict::Violated { operation, key, situations, .. } => {
            let objects::Operation { process, asked, answered, .. } = &report.operations[operation];
            let key = key.map(|key| format!(" of key {key}")).unwrap_or_default();
            let answer = answered.as_deref().unwrap_or_default();
            let valid: BTreeSet<&str> = situations.iter().map(|state| &*state.answer).collect();
            let valid: Vec<&str> = valid.into_iter().take(MAX_SHOWN).collect();
            let valid = if valid.is_empty() { "no answer".to_string() } else { valid.join(" or ") };
            let cause = cause.unwrap_or_else(|| format!("{valid} would be valid"));
            // Shrinking may change only what is in brackets.
            violated(format!(
                "an answer cannot be linearized ({process}: {asked}{key} → {answer}; {cause})"
            ))
        }
    })
}

fn check_isolation(
    text: &str,
    level: Level,
    initial: Option<Datum>,
) -> Result<InvariantResult, ParseError> {
    let history = Transactions::of(Records::read_transactions(text)?, initial.as_ref())?;
    Ok(match history.check_level(level.into(), &mut may_continue)? {
        Serialization::Holds { .. } => Ok(()),
        Serialization::Open { .. } => undecided(),
        Serialization::Violated(anomaly) => {
            let describe = |index: &usize| {
                let listing = &history.listings()[*index];
                let operations = history.operations(*index).join(", ");
                format!("; {} of {} is {operations}", listing.name, listing.process)
            };
            let involved: String =
                anomaly.transactions.iter().take(MAX_SHOWN).map(describe).collect();
            violated(format!("{} ({}{involved})", anomaly.phenomenon.words(), anomaly.reason))
        }
    })
}
