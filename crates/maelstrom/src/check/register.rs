//! Checks `lin-kv`.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::data;
use splitbrain::invariants::{History, Placement, Specification, interrupt, linearize};

use super::{Failure, Property, fail};
use crate::case::Case;
use crate::history::{Completion, Operation};
use crate::rpc::{ErrorCode, Outcome, Reply, Request};

/// The limit of the search for one key.
const MAX_STATES: u64 = 2_000_000;

/// A register whose output says whether it agrees with a claim. Unlike with `CasRegister`, a failed
/// `cas` need not say which value it found.
#[data]
struct Register(Option<i64>);

#[data(Copy)]
pub(super) enum Claim {
    Is(Option<i64>),
    IsNot(i64),
    Write(i64),
    Swap { from: i64, to: i64 },
}

impl Specification for Register {
    type Operation = Claim;
    type Output = bool;

    fn apply(&mut self, claim: &Claim) -> bool {
        match *claim {
            Claim::Is(value) => self.0 == value,
            Claim::IsNot(value) => self.0 != Some(value),
            Claim::Swap { from, .. } if self.0 != Some(from) => false,
            Claim::Write(to) | Claim::Swap { to, .. } => {
                self.0 = Some(to);
                true
            }
        }
    }

    fn reads_only(claim: &Claim) -> bool {
        matches!(claim, Claim::Is(_) | Claim::IsNot(_))
    }
}

/// Returns what a read or an error reply says about the value of its key.
pub(super) fn observation(operation: &Operation) -> Option<Claim> {
    match (&operation.request, &operation.outcome) {
        (_, Outcome::Ok(Reply::Register(value))) => Some(Claim::Is(*value)),
        (
            Request::ReadKey { .. } | Request::Cas { .. },
            Outcome::Error { code: ErrorCode::KEY_DOES_NOT_EXIST, .. },
        ) => Some(Claim::Is(None)),
        (
            Request::Cas { from, .. },
            Outcome::Error { code: ErrorCode::PRECONDITION_FAILED, .. },
        ) => Some(Claim::IsNot(*from)),
        _ => None,
    }
}

/// Returns the reason if the search for some key gave up.
pub(super) fn check(case: &Case, history: &[Operation]) -> Result<Option<String>, Failure> {
    let mut by_key: BTreeMap<i64, Vec<(&Operation, Claim)>> = BTreeMap::new();
    for operation in history {
        let (key, update) = match operation.request {
            Request::ReadKey { key } => (key, None),
            Request::Write { key, value } => (key, Some(Claim::Write(value))),
            Request::Cas { key, from, to } => (key, Some(Claim::Swap { from, to })),
            _ => continue,
        };
        let update = update.filter(|_| operation.completion() != Completion::Fail);
        let claim = observation(operation).or(update);
        by_key.entry(key).or_default().extend(claim.map(|claim| (operation, claim)));
    }
    let mut undecided = None;
    for (key, mut claims) in by_key {
        claims.sort_by_key(|(operation, _)| operation.invoked);
        match search(&claims) {
            Placement::Found { .. } => {}
            Placement::GaveUp { .. } => {
                undecided = Some(format!(
                    "the linearizability of key {key} is undecided after {MAX_STATES} states; \
                     lower --concurrency"
                ));
            }
            Placement::Impossible(found) => {
                let values = found.situations.iter().map(|(Register(value), _)| {
                    value.map_or("missing".to_string(), |value| value.to_string())
                });
                let values = Vec::from_iter(BTreeSet::from_iter(values)).join(" or ");
                let (wrong, _) = claims[found.operation];
                let mut placed = found.placed.iter().map(|number| claims[*number]);
                let write = placed.rfind(|(_, claim)| !Register::reads_only(claim));
                let mut reason = format!("{}, but the key was {values}", wrong.describe(case));
                reason.extend(write.map(|(write, _)| format!(" after {}", write.subject(case))));
                let witnesses = [write.map_or(wrong, |(write, _)| write), wrong];
                return fail(Property::Linearizable, reason, &witnesses);
            }
        }
    }
    Ok(undecided)
}

/// Linearizes claims that are in the order of their invocation.
fn search(claims: &[(&Operation, Claim)]) -> Placement<Register> {
    let mut events = BTreeMap::new();
    for (number, (operation, claim)) in claims.iter().enumerate() {
        events.insert(operation.invoked, (number, Some(*claim)));
        if operation.completion() != Completion::Info {
            events.insert(operation.completed, (number, None));
        }
    }
    let mut history = History::new();
    for (number, invocation) in events.into_values() {
        match invocation {
            Some(claim) => drop(history.invoke(number as u64, claim)),
            None => history.answer(number, true),
        }
    }
    let mut should_continue = |states| {
        interrupt::poll();
        states < MAX_STATES
    };
    linearize(&Register(None), &history, &mut should_continue).placement
}
