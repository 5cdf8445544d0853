//! The kinds of objects: their specifications, and how histories encode their operations.

mod banks;
mod counters;
mod documents;
mod guarded;
mod locks;
mod queues;
mod sets;
mod stores;
mod versioned;

use std::collections::BTreeMap;

use splitbrain_invariants::{Product, Specification};

use super::super::ParseError;
use super::super::calls::Call;
use super::super::datum::Datum;
use super::super::function::Function;

pub(super) use banks::Banks;
pub(super) use counters::Counters;
pub(super) use documents::Documents;
pub(super) use guarded::{Guard, Guarded};
pub(super) use locks::{Locks, Mutexes};
pub(super) use queues::{Queues, UnorderedQueues};
pub(super) use sets::Sets;
pub(super) use stores::Stores;
pub(super) use versioned::VersionedRegisters;

/// An interned value, cheap to copy and compare.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Atom(u32);

/// The values of a history.
#[derive(Default)]
pub(super) struct Atoms {
    values: Vec<Datum>,
    numbers: BTreeMap<Datum, Atom>,
}

impl Atoms {
    pub(super) fn intern(&mut self, value: &Datum) -> Atom {
        if let Some(&atom) = self.numbers.get(value) {
            return atom;
        }
        let atom = Atom(u32::try_from(self.values.len()).expect("fewer than four billion values"));
        self.values.push(value.clone());
        self.numbers.insert(value.clone(), atom);
        atom
    }

    pub(super) fn value(&self, atom: Atom) -> &Datum {
        &self.values[atom.0 as usize]
    }

    fn text(&self, atom: Option<Atom>) -> String {
        atom.map_or_else(|| "nil".to_string(), |atom| self.value(atom).to_string())
    }
}

/// A parsed operation and its description.
pub(super) struct Request<S: Specification> {
    pub(super) operation: S::Operation,
    pub(super) text: String,
}

/// A kind of object that a history can be checked against.
pub(super) trait Kind {
    type Spec: Product<Key = Atom>;

    /// Returns the initial state of the object for `key`.
    fn initial(&self, key: Atom) -> Self::Spec;
    /// Parses an invocation.
    fn parse_request(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Request<Self::Spec>, ParseError>;
    /// Parses a response. Returns `None` if it carries no information.
    fn parse_response(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Option<<Self::Spec as Specification>::Output>, ParseError>;
    /// Returns whether the response to `function` depends on the state.
    fn has_answer(function: Function) -> bool {
        function.has_answer()
    }
    /// Returns one of the outputs of a refused cas, if the object has a cas.
    fn refusal(&self) -> Option<<Self::Spec as Specification>::Output> {
        None
    }
    /// Formats the state of the object for `key`.
    fn format_state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String;
    /// Formats an output.
    fn format_output(
        &self,
        output: &<Self::Spec as Specification>::Output,
        atoms: &Atoms,
    ) -> String;
}

fn response_error<T>(call: &Call, message: String) -> Result<T, ParseError> {
    Err(ParseError::at(call.completed_at.unwrap_or(call.invoked_at), message))
}

/// Checks that the completion value of an update indicates success.
fn check_success(call: &Call, value: Option<&Datum>) -> Result<(), ParseError> {
    match value {
        None | Some(Datum::Nil | Datum::Bool(true)) => Ok(()),
        Some(value) if *value == call.value => Ok(()),
        Some(Datum::Bool(false)) => {
            let f = &call.f;
            response_error(call, format!("the {f} is ok with false; if it was refused, write fail"))
        }
        Some(value) => {
            let Call { f, value: argument, .. } = call;
            let with_version = match (argument.pair(), value.pair()) {
                (Some((Datum::Nil, one)), Some((_, other))) => one == other,
                _ => false,
            };
            let hint = if with_version {
                "if values have versions: --as versioned-register"
            } else {
                "repeat its value, or leave it out"
            };
            response_error(call, format!("the {f} of {argument} is ok with {value}; {hint}"))
        }
    }
}

/// Like [`check_success`], for an update that may return a value of its own, such as a length.
fn check_not_refused(call: &Call, value: Option<&Datum>) -> Result<(), ParseError> {
    check_success(call, value.filter(|value| **value == Datum::Bool(false)))
}

/// Returns the required argument of `call`.
fn required_value<'a>(call: &'a Call, message: &str) -> Result<&'a Datum, ParseError> {
    match &call.value {
        Datum::Nil => Err(ParseError::at(
            call.invoked_at,
            format!(
                "a {} needs a value, {message}, other than nil; write it with the invoke",
                call.f
            ),
        )),
        value => Ok(value),
    }
}

fn number(call: &Call, value: &Datum) -> Result<i64, ParseError> {
    match value {
        Datum::Int(number) => Ok(*number),
        other => Err(ParseError::at(
            call.invoked_at,
            format!("a {} needs a whole number of 64 bits, found {other}", call.f),
        )),
    }
}
