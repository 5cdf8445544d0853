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

use super::super::Misread;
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
    pub(super) fn atom(&mut self, value: &Datum) -> Atom {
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
pub(super) struct Asked<S: Specification> {
    pub(super) operation: S::Operation,
    pub(super) text: String,
}

/// A kind of object that a history can be checked against.
pub(super) trait Kind {
    type Spec: Product<Key = Atom>;

    /// Returns the initial state of the object for `key`.
    fn initial(&self, key: Atom) -> Self::Spec;
    /// Parses an invocation.
    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread>;
    /// Parses a response. Returns `None` if it carries no information.
    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Option<<Self::Spec as Specification>::Output>, Misread>;
    /// Returns whether the response to `function` depends on the state.
    fn has_answer(function: Function) -> bool {
        function.has_answer()
    }
    /// Returns one of the outputs of a refused cas, if the object has a cas.
    fn refusal(&self) -> Option<<Self::Spec as Specification>::Output> {
        None
    }
    /// Formats the state of the object for `key`.
    fn state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String;
    /// Formats an output.
    fn answer(&self, output: &<Self::Spec as Specification>::Output, atoms: &Atoms) -> String;
}

fn ended_wrong<T>(call: &Call, what: String) -> Result<T, Misread> {
    Err(Misread::at(call.ended.unwrap_or(call.begun), what))
}

/// Checks that the completion value of an update indicates success.
fn done(call: &Call, value: Option<&Datum>) -> Result<(), Misread> {
    match value {
        None | Some(Datum::Nil | Datum::Bool(true)) => Ok(()),
        Some(value) if *value == call.value => Ok(()),
        Some(Datum::Bool(false)) => {
            let f = &call.f;
            ended_wrong(call, format!("the {f} is ok with false; if it was refused, write fail"))
        }
        Some(value) => {
            let Call { f, value: asked, .. } = call;
            let with_version = match (asked.pair(), value.pair()) {
                (Some((Datum::Nil, one)), Some((_, other))) => one == other,
                _ => false,
            };
            let how = match with_version {
                true => "if values have versions: --as versioned-register",
                false => "repeat its value, or leave it out",
            };
            ended_wrong(call, format!("the {f} of {asked} is ok with {value}; {how}"))
        }
    }
}

/// Like [`done`], for an update that may return a value of its own, such as a length.
fn accepted(call: &Call, value: Option<&Datum>) -> Result<(), Misread> {
    done(call, value.filter(|value| **value == Datum::Bool(false)))
}

/// Returns the required argument of `call`.
fn needed<'a>(call: &'a Call, what: &str) -> Result<&'a Datum, Misread> {
    match &call.value {
        Datum::Nil => Err(Misread::at(
            call.begun,
            format!("a {} needs a value, {what}, other than nil; write it with the invoke", call.f),
        )),
        value => Ok(value),
    }
}

fn number(call: &Call, value: &Datum) -> Result<i64, Misread> {
    match value {
        Datum::Int(number) => Ok(*number),
        other => Err(Misread::at(
            call.begun,
            format!("a {} needs a whole number of 64 bits, found {other}", call.f),
        )),
    }
}
