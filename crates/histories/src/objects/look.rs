//! Checks the operations of a history against an object, and describes the result.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_invariants::{History, Part, Placement, linearize_together};

use super::super::calls::{Call, Calls, End};
use super::super::datum::Datum;
use super::super::record::{Process, Unchecked};
use super::super::{Misread, Place};
use super::Object;
use super::collections::Collections;
use super::direct::decide;
use super::kinds::{
    Atom, Atoms, Banks, Counters, Documents, Guard, Guarded, Kind, Locks, Mutexes, Queues, Sets,
    Stores, UnorderedQueues, VersionedRegisters,
};

/// Up to this many operations are always searched, because the search lists every possible state.
const SHORT: usize = 32;

/// An operation, formatted for reports.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// The process that invoked it.
    pub process: Process,
    /// The invocation, such as `write 5`.
    pub asked: String,
    /// The response, if it carries information.
    pub answered: Option<String>,
    /// The position of its invocation in the file.
    pub begun: Place,
    /// The position of its completion in the file.
    pub ended: Option<Place>,
    /// The index of its invocation event.
    pub from: usize,
    /// The index of its completion event, or `None` if it failed or its outcome is unknown.
    pub to: Option<usize>,
    /// Whether it had no effect.
    pub failed: bool,
}

/// A possible state of the object, and the response that an operation would have had in it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Situation {
    /// The formatted state.
    pub state: String,
    /// The formatted response.
    pub answer: String,
}

/// The result of a linearizability check.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(alias = "Verdict")]
pub enum Told {
    /// The history is linearizable.
    Holds,
    /// The history is not linearizable.
    Violated {
        /// The index of the first operation that cannot be linearized.
        operation: usize,
        /// Its key, if the history has keys.
        key: Option<String>,
        /// The indices of all operations on that key.
        own: Vec<usize>,
        /// The longest linearization found for that key.
        placed: Vec<usize>,
        /// The states in which the operation could have taken effect.
        situations: Vec<Situation>,
        /// The number of other keys with a violation.
        others: usize,
        /// The number of undecided keys. The search stops soon after the first violation.
        undecided: usize,
    },
    /// The search was stopped without a result.
    Inconclusive {
        /// The operation that the search had reached.
        reached: usize,
        /// Its key, if the history has keys.
        key: Option<String>,
    },
    /// No answer was compared with the specification.
    Vacuous {
        /// How many operations ended.
        ended: usize,
    },
}

/// A checked history: its operations, statistics and result.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(alias = "Report")]
pub struct Looked {
    /// The object that it was checked against.
    pub object: Object,
    /// Its operations, in the order in which they began.
    pub operations: Vec<Operation>,
    /// How many processes there are.
    pub processes: usize,
    /// The number of keys, if the history has keys.
    pub keys: Option<usize>,
    /// How many operations have an unknown outcome.
    pub unknown: usize,
    /// How many had no effect.
    pub failed: usize,
    /// The number of events that are not operations.
    pub skipped: usize,
    /// How many states the search visited.
    pub states: u64,
    /// The result.
    pub told: Told,
}

/// The number of answers that were compared with the specification. An *answer* is a response that
/// depends on the state of the object, unlike the acknowledgement of a write.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Answers {
    /// The number of answers that the search has to explain.
    pub checked: usize,
    /// The numbers of answers that it ignores, by reason.
    pub unchecked: BTreeMap<Unchecked, usize>,
}

impl Answers {
    fn count<K: Kind>(&mut self, call: &Call, is_compared: bool) {
        let unchecked = match &call.end {
            End::Ok(_) | End::Refused if K::has_answer(call.function) => {
                self.checked += usize::from(is_compared);
                (!is_compared).then_some(Unchecked::Nil)
            }
            End::Ok(None | Some(Datum::Nil | Datum::Bool(true))) | End::Refused => None,
            End::Ok(Some(value)) => (*value != call.value).then_some(Unchecked::Undefined),
            End::Fail | End::Unknown => call.unchecked.filter(|_| K::has_answer(call.function)),
        };
        if let Some(reason) = unchecked {
            *self.unchecked.entry(reason).or_default() += 1;
        }
    }
}

/// Checks a history against an object. [`check`](super::check()) also reads the history, and counts
/// the answers that were ignored.
///
/// `initial` is the initial value of a register, a counter or a bank. With `nil_is_unknown`, a read
/// of nil carries no information. `may_go_on` is called periodically with the number of visited
/// states, and stops the search by returning `false`.
pub fn look(
    object: Object,
    calls: &Calls,
    initial: Option<&Datum>,
    nil_is_unknown: bool,
    may_go_on: &mut dyn FnMut(u64) -> bool,
) -> Result<Looked, Misread> {
    let mut may_go_on = |states: Option<u64>| states.is_none_or(&mut *may_go_on);
    look_and_count(object, calls, initial, nil_is_unknown, &mut may_go_on).map(|(looked, _)| looked)
}

/// Like [`look()`]. `may_go_on` is also called before the search, with `None`.
pub(super) fn look_and_count(
    object: Object,
    calls: &Calls,
    initial: Option<&Datum>,
    nil_is_unknown: bool,
    may_go_on: &mut dyn FnMut(Option<u64>) -> bool,
) -> Result<(Looked, Answers), Misread> {
    let mut atoms = Atoms::default();
    let value = initial.filter(|value| **value != Datum::Nil);
    match (object, initial) {
        (Object::Register | Object::KeyValue, _) => {
            let absent = atoms.atom(calls.absent.as_ref().unwrap_or(&Datum::Nil));
            let initial = value.map_or(absent, |value| atoms.atom(value));
            let mut stores = Stores { object, initial, absent, nil_is_unknown };
            if !Documents::are_in(&calls.calls) {
                return look_at(object, &mut stores, atoms, calls, may_go_on);
            }
            let mut documents = Documents::new(stores, &calls.calls, &mut atoms)?;
            look_at(object, &mut documents, atoms, calls, may_go_on)
        }
        (Object::VersionedRegister, _) => {
            let initial = value.map(|value| atoms.atom(value));
            let mut registers = VersionedRegisters { initial, nil_is_unknown };
            look_at(object, &mut registers, atoms, calls, may_go_on)
        }
        (Object::Bank, _) => {
            let mut banks = Banks::new(initial, &mut atoms)?;
            look_at(object, &mut banks, atoms, calls, may_go_on)
        }
        (Object::Counter, None) => {
            look_at(object, &mut Counters { initial: 0 }, atoms, calls, may_go_on)
        }
        (Object::Counter, Some(Datum::Int(initial))) => {
            look_at(object, &mut Counters { initial: *initial }, atoms, calls, may_go_on)
        }
        (Object::Counter, Some(other)) => {
            Err(Misread::whole(format!("a counter needs an integer as --initial, found {other}")))
        }
        (_, Some(_)) => Err(Misread::whole(format!(
            "a {} begins free or empty; --initial is for registers, key-value stores, counters and \
             banks",
            object.words()
        ))),
        (Object::Lock, None) => look_at(object, &mut Locks, atoms, calls, may_go_on),
        (Object::Mutex, None) => look_at(object, &mut Mutexes, atoms, calls, may_go_on),
        (Object::Queue, None) => look_at(object, &mut Queues, atoms, calls, may_go_on),
        (Object::UnorderedQueue, None) => {
            look_at(object, &mut UnorderedQueues, atoms, calls, may_go_on)
        }
        (Object::Set, None) => look_at(object, &mut Sets, atoms, calls, may_go_on),
    }
}

fn look_at<K: Kind>(
    object: Object,
    kind: &mut K,
    mut atoms: Atoms,
    calls: &Calls,
    may_go_on: &mut dyn FnMut(Option<u64>) -> bool,
) -> Result<(Looked, Answers), Misread> {
    let (mut history, mut answers) = (History::new(), Answers::default());
    let mut operations: Vec<Operation> = Vec::new();
    let mut processes: BTreeMap<&Process, u64> = BTreeMap::new();
    for &number in &calls.events {
        Misread::unless(may_go_on(None))?;
        let call = &calls.calls[number];
        if number == operations.len() {
            let key = atoms.atom(call.key.as_ref().unwrap_or(&Datum::Nil));
            let asked = kind.asked(call, key, &mut atoms)?;
            let from = history.events();
            let next = processes.len() as u64;
            let process = *processes.entry(&call.process).or_insert(next);
            let guard = match (&call.end, call.turn) {
                (End::Refused, _) => kind.refusal().map_or(Guard::None, Guard::Refused),
                (_, Some(turn)) => Guard::Turn(turn),
                (_, None) => Guard::None,
            };
            history.invoke(process, (asked.operation, guard));
            if matches!(call.end, End::Fail | End::Unknown) {
                answers.count::<K>(call, false);
            }
            let failed = call.end == End::Fail;
            if failed {
                history.never_happened(number);
            }
            operations.push(Operation {
                process: call.process.clone(),
                asked: asked.text,
                answered: None,
                begun: call.begun,
                ended: call.ended,
                from,
                to: None,
                failed,
            });
        } else {
            let answer = match &call.end {
                End::Ok(value) => kind.answered(call, value.as_ref(), &mut atoms)?,
                _ => kind.refusal(),
            };
            answers.count::<K>(call, answer.is_some());
            let operation = &mut operations[number];
            operation.to = Some(history.events());
            match answer {
                Some(answer) => {
                    operation.answered = Some(match call.end {
                        End::Refused => "refused".to_string(),
                        _ => kind.answer(&answer, &atoms),
                    });
                    history.answer(number, Some(answer));
                }
                None => history.end(number),
            }
        }
    }
    let initial = |key: &Atom| Guarded::new(kind.initial(*key));
    let direct = Collections::new(object, &calls.calls, &operations)
        .filter(|_| operations.len() > SHORT)
        .and_then(|it| decide(&it, initial, &history, &mut || may_go_on(Some(0))));
    let is_direct = direct.is_some();
    let parts = direct.unwrap_or_else(|| {
        linearize_together(initial, &history, &mut |states| may_go_on(Some(states)))
    });
    let states = parts.iter().map(|part| part.linearization.states).sum();
    let count = |end: &dyn Fn(&End) -> bool| calls.calls.iter().filter(|one| end(&one.end)).count();
    let told = match told(kind, &atoms, calls, &operations, parts) {
        Told::Holds if answers.checked == 0 => {
            Told::Vacuous { ended: count(&|end| matches!(end, End::Ok(_))) }
        }
        told => told,
    };
    let mut looked = Looked {
        object,
        processes: processes.len(),
        keys: calls.keyed.then(|| {
            calls.calls.iter().filter_map(|one| one.key.as_ref()).collect::<BTreeSet<_>>().len()
        }),
        unknown: count(&|end| *end == End::Unknown),
        failed: count(&|end| *end == End::Fail),
        skipped: calls.skipped,
        operations,
        states,
        told,
    };
    if let (true, Told::Violated { undecided, .. }) = (is_direct, &mut looked.told) {
        *undecided = looked.keys.map_or(0, |keys| keys - 1);
    }
    Ok((looked, answers))
}

/// Combines the results of the parts, reporting the violation that completed first.
fn told<K: Kind>(
    kind: &K,
    atoms: &Atoms,
    calls: &Calls,
    operations: &[Operation],
    parts: Vec<Part<Guarded<K::Spec>>>,
) -> Told {
    let name = |key: Atom| calls.keyed.then(|| atoms.value(key).to_string());
    let mut broken = Vec::new();
    let mut unsure: Vec<(Atom, usize)> = Vec::new();
    for part in parts {
        match part.linearization.placement {
            Placement::Found { .. } => {}
            Placement::Impossible(one) => broken.push((part.key, part.operations, one)),
            Placement::GaveUp { reached } => unsure.push((part.key, reached)),
        }
    }
    broken.sort_by_key(|(_, _, one)| operations[one.operation].to);
    let others = broken.len().saturating_sub(1);
    if let Some((key, own, one)) = broken.into_iter().next() {
        let situations: BTreeSet<Situation> = one
            .situations
            .iter()
            .filter_map(|(state, output)| {
                let answer = kind.answer(output.as_ref()?, atoms);
                Some(Situation { state: kind.state(state.object(), key, atoms), answer })
            })
            .collect();
        return Told::Violated {
            operation: one.operation,
            key: name(key),
            own,
            placed: one.placed,
            situations: situations.into_iter().collect(),
            others,
            undecided: unsure.len(),
        };
    }
    match unsure.into_iter().min_by_key(|(_, reached)| *reached) {
        Some((key, reached)) => Told::Inconclusive { reached, key: name(key) },
        None => Told::Holds,
    }
}
