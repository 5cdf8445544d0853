//! The history of one key: chooses its witness, repairs it, and explains a violation.

use std::collections::BTreeSet;

use super::queue::Dequeues;
use super::sequence::Sequence;
use super::{NoOrder, Witness, batches, events, has_timed_out, reads_empty, sums};
use crate::calls::{Call, Calls, Completion};
use crate::function::Function;
use crate::objects::cause::likely_cause;
use crate::objects::kinds::{
    Atoms, Banks, Counters, Documents, Locks, Mutexes, Queues, Sets, Stores, UnorderedQueues,
    VersionedRegisters,
};
use crate::objects::{HistoryVerdict, Object, PossibleState, check_calls, describe_valid_answers};
use crate::online::{MAX_RECHECKED, MAX_STEPS, Rejection, is_within};
use crate::{Datum, ParseError};

/// The limit on the search for a better explanation of a violation that is already certain.
const MAX_EXPLANATION_STEPS: u64 = 15_000;

/// The properties of a history that decide which witness it needs.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
struct Features {
    appends: bool,
    reads_lists: bool,
    drains: bool,
    repeats_enqueues: bool,
}

#[derive(Default)]
pub(super) struct KeyHistory {
    /// In order of invocation.
    calls: Vec<Call>,
    /// The values of the enqueues that have not failed.
    enqueued: BTreeSet<Datum>,
    features: Features,
    /// The features for which the witness was chosen, from the first completion on.
    chosen_for: Option<Features>,
    witness: Option<Box<dyn Witness>>,
}

impl KeyHistory {
    /// Adds an operation that has begun, or checks one that has ended.
    pub(super) fn record(
        &mut self,
        object: Object,
        initial: Option<&Datum>,
        call: Call,
    ) -> Result<(), Rejection> {
        self.add_features(&call);
        let index = self.calls.partition_point(|other| other.invoked_at < call.invoked_at);
        let is_invocation = index == self.calls.len();
        if is_invocation {
            self.calls.push(call)
        } else {
            self.calls[index] = call
        }
        let mut changed = index..index + 1;
        if self.chosen_for != Some(self.features) {
            if is_invocation {
                return Ok(());
            }
            self.chosen_for = Some(self.features);
            self.witness = self.new_witness(object, initial)?;
            changed = 0..self.calls.len();
        }
        let Some(witness) = &mut self.witness else {
            return if is_invocation { Ok(()) } else { self.recheck(object, initial, index) };
        };
        changed.try_for_each(|index| witness.update(&self.calls, index))?;
        match repair(witness.as_mut(), &self.calls) {
            Ok(()) => Ok(()),
            Err(NoOrder::GaveUp) => Err(self.undecided(object)),
            Err(NoOrder::Impossible) => Err(self.explain(object, initial, index)?),
        }
    }

    /// Treats the values as those of a history with appends, before this key has one.
    pub(super) fn expect_appends(&mut self) {
        self.features.appends = true;
    }

    fn add_features(&mut self, call: &Call) {
        let features = &mut self.features;
        match (call.function, &call.outcome) {
            (Function::Append, _) => features.appends = true,
            (Function::Drain, _) => features.drains = true,
            (Function::Read, Completion::Ok(Some(Datum::List(_)))) => features.reads_lists = true,
            (Function::Enqueue, Completion::Fail) => {
                self.enqueued.remove(&call.value);
            }
            (Function::Enqueue, _) if call.completed_at.is_none() => {
                features.repeats_enqueues |= !self.enqueued.insert(call.value.clone());
            }
            // Every witness of the object supports the other operations.
            _ => {}
        }
    }

    /// Returns an empty witness, or `None` for a queue with both drains and repeated values.
    fn new_witness(
        &self,
        object: Object,
        initial: Option<&Datum>,
    ) -> Result<Option<Box<dyn Witness>>, ParseError> {
        let mut atoms = Atoms::default();
        let absent = atoms.intern(&Datum::Nil);
        let value = initial.map_or(absent, |value| atoms.intern(value));
        let stores = Stores { object, initial: value, absent, nil_is_unknown: false };
        Ok(Some(match object {
            Object::Register | Object::KeyValue if self.features.appends => {
                let documents = Documents::new(stores, &self.calls, &mut atoms)?;
                Sequence::boxed(object, documents, atoms, None)
            }
            Object::Register | Object::KeyValue => {
                Sequence::boxed(object, stores, atoms, Some(batches::register))
            }
            Object::VersionedRegister => {
                let initial = (value != absent).then_some(value);
                let registers = VersionedRegisters { initial, nil_is_unknown: false };
                Sequence::boxed(object, registers, atoms, None)
            }
            Object::Counter => {
                let initial = if let Some(Datum::Int(initial)) = initial { *initial } else { 0 };
                let counters = Counters { initial, nil_is_unknown: false };
                Sequence::boxed(object, counters, atoms, Some(sums::counter))
            }
            Object::Set => Sequence::boxed(object, Sets, atoms, Some(batches::set)),
            Object::Bank => Sequence::boxed(object, Banks::new(initial, &mut atoms)?, atoms, None),
            Object::Lock => Sequence::boxed(object, Locks, atoms, None),
            Object::Mutex => Sequence::boxed(object, Mutexes, atoms, None),
            Object::Queue | Object::UnorderedQueue if !self.features.repeats_enqueues => {
                Box::new(Dequeues::new(object))
            }
            Object::Queue | Object::UnorderedQueue if self.features.drains => return Ok(None),
            Object::Queue => Sequence::boxed(object, Queues, atoms, None),
            Object::UnorderedQueue => Sequence::boxed(object, UnorderedQueues, atoms, None),
        }))
    }

    /// Returns the input of an offline check.
    fn to_calls(&self) -> Result<Calls, ParseError> {
        let events = events(&mut self.calls.iter());
        let calls = Calls { calls: self.calls.clone(), events, ..Calls::default() };
        if self.features.drains { calls.expand_drains() } else { Ok(calls) }
    }

    /// Checks the whole history, in which operation `last` has just ended.
    fn recheck(
        &self,
        object: Object,
        initial: Option<&Datum>,
        last: usize,
    ) -> Result<(), Rejection> {
        if self.calls.len() > MAX_RECHECKED {
            return Err(Rejection::Undecided(format!(
                "a queue with drains and repeated values is slow to check, and has more than \
                 {MAX_RECHECKED} operations; enqueue unique values"
            )));
        }
        let mut should_continue = |steps| is_within(steps, MAX_STEPS);
        match check_calls(object, &self.to_calls()?, initial, false, &mut should_continue)?.told {
            HistoryVerdict::Holds | HistoryVerdict::Vacuous { .. } => Ok(()),
            HistoryVerdict::Inconclusive { .. } => Err(self.undecided(object)),
            HistoryVerdict::Violated { .. } => Err(self.explain(object, initial, last)?),
        }
    }

    fn key(&self) -> Option<String> {
        self.calls[0].key.as_ref().map(Datum::to_string)
    }

    fn undecided(&self, object: Object) -> Rejection {
        let updates = self.calls.iter().filter(|call| call.function != Function::Read);
        let timed_out = updates.filter(|call| has_timed_out(call)).count();
        let open = self.calls.iter().filter(|call| call.completed_at.is_none()).count();
        let remedy = if self.features.repeats_enqueues {
            "enqueue unique values"
        } else if timed_out > open {
            "print `fail` if a request was never sent, wait longer after an error, or use more keys"
        } else {
            "use fewer clients or more keys"
        };
        Rejection::Undecided(format!(
            "the {} operations on {} have too many possible orders, with {timed_out} updates that \
             ended in `info` and {open} open operations; {remedy}",
            self.calls.len(),
            self.key().map_or(format!("the {}", object.words()), |key| format!("key {key}")),
        ))
    }

    /// Describes the violation that the end of operation `last` has revealed.
    fn explain(
        &self,
        object: Object,
        initial: Option<&Datum>,
        last: usize,
    ) -> Result<Rejection, ParseError> {
        let calls = self.to_calls()?;
        let mut should_continue = |steps| is_within(steps, MAX_EXPLANATION_STEPS);
        let mut report = check_calls(object, &calls, initial, false, &mut should_continue)?;
        let (index, own, states) = match &report.told {
            HistoryVerdict::Violated { operation, own, situations, .. } => {
                (*operation, own.clone(), situations.clone())
            }
            _ => {
                let last = &self.calls[last];
                let index = calls.calls.partition_point(|call| call.invoked_at < last.invoked_at);
                if last.function == Function::Drain {
                    report.operations[index].asked = last.f.to_string();
                    report.operations[index].answered = last.response().map(Datum::to_string);
                }
                let answer = self.witness.as_ref().and_then(|witness| witness.expected_answer());
                let state = answer.map(|answer| PossibleState { state: String::new(), answer });
                (index, Vec::from_iter(0..calls.calls.len()), Vec::from_iter(state))
            }
        };
        let operation = Box::new(report.operations[index].clone());
        let explanation = if operation.failed {
            "an earlier answer shows its effect; if the outcome is unknown, record it as `info`"
                .to_string()
        } else if matches!(object, Object::Register | Object::KeyValue)
            && reads_empty(&self.calls[last])
            && self.calls.iter().all(|call| call.function == Function::Read)
        {
            format!(
                "{}; if keys start empty, set that as `initial`",
                describe_valid_answers(&states)
            )
        } else {
            likely_cause(&calls, &report, index, &own, false)
                .unwrap_or_else(|| describe_valid_answers(&states))
        };
        Ok(Rejection::NotLinearizable { operation, key: self.key(), explanation })
    }
}

/// Orders ever longer suffixes again until the witness is complete. Concurrency explains most
/// answers, so the first attempts leave out the timed-out operations.
fn repair(witness: &mut dyn Witness, calls: &[Call]) -> Result<(), NoOrder> {
    if witness.is_complete() {
        return Ok(());
    }
    for count in [0, 4, 16] {
        let is_whole = witness.rewind(calls, count);
        if witness.complete(calls, false).is_ok() {
            return Ok(());
        } else if is_whole {
            break;
        }
    }
    let mut count = 0;
    loop {
        let is_whole = witness.rewind(calls, count);
        let result = witness.complete(calls, true);
        if result.is_ok() || is_whole {
            return result;
        }
        count = (4 * count).max(64);
    }
}
