//! The configurations that are consistent with the responses so far.

use super::configuration::{Configuration, Entry, Failure, Known, Of, advance};
use super::{Specification, erased};
use crate::Value;
use crate::sorted::sort;

/// The clients that wait, and every configuration that explains what the others were answered.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Possible<S: Specification, C> {
    /// The clients that wait, in their order, and their operations where these still matter.
    pub(super) waiting: Vec<(C, Option<S::Operation>)>,
    /// Sorted and nonempty, and none subsumes another. Their entries are in the order of `waiting`.
    pub(super) configurations: Vec<Of<S>>,
}

/// The responses known from later events, and the search budget.
pub(super) struct Later<'a, R> {
    /// The future response of each waiting client, if known. May be empty if none is.
    pub(super) answers: Vec<Option<&'a R>>,
    /// How many configurations may be made or compared.
    pub(super) most: u64,
}

impl<R> Later<'_, R> {
    fn forget(&mut self, client: usize) {
        if client < self.answers.len() {
            self.answers.remove(client);
        }
    }
}

/// The result of a search for configurations that explain a response.
pub(super) enum Explained<R> {
    Yes,
    /// These are the only answers possible.
    No(Vec<R>),
    /// There are too many possibilities.
    TooMany,
}

impl<S: Specification, C: Value> Possible<S, C> {
    pub(super) fn new(initial: S) -> Self {
        Possible { waiting: Vec::new(), configurations: vec![Configuration::new(initial)] }
    }

    /// Returns the index of `client` among the waiting clients, or its insertion point.
    pub(super) fn place(&self, client: &C) -> Result<usize, usize> {
        self.waiting.binary_search_by(|(waiting, _)| waiting.cmp(client))
    }

    /// Records an invocation by a client that is not waiting.
    pub(super) fn invoke(&mut self, at: usize, client: C, operation: S::Operation) {
        self.waiting.insert(at, (client, Some(operation)));
        for configuration in &mut self.configurations {
            configuration.entries.insert(at, Entry::Open(Vec::new()));
        }
    }

    /// Abandons a client's operation. Returns `false` and changes nothing if over budget.
    pub(super) fn abandon(&mut self, at: usize, later: &mut Later<'_, S::Output>) -> bool {
        self.end(at, None, later).is_ok()
    }

    /// Records a response. Changes nothing unless it is explained.
    pub(super) fn respond(
        &mut self,
        at: usize,
        output: &S::Output,
        later: &mut Later<'_, S::Output>,
    ) -> Explained<S::Output> {
        match self.end(at, Some(output), later) {
            Ok(()) => Explained::Yes,
            Err(Failure::TooMany) => Explained::TooMany,
            Err(Failure::Unexplained(mut possible)) => {
                sort(&mut possible);
                possible.dedup();
                Explained::No(possible)
            }
        }
    }

    /// Ends a client's operation, with or without an output. Nothing changes on failure.
    fn end(
        &mut self,
        at: usize,
        output: Option<&S::Output>,
        later: &mut Later<'_, S::Output>,
    ) -> Result<(), Failure<S::Output>> {
        let operations = self.waiting.iter().map(|(_, operation)| operation.as_ref()).collect();
        self.configurations = match erased::solver_for::<S>(&self.configurations) {
            Some(solver) => {
                erased::advance(solver, &self.configurations, at, output, operations, later)
            }
            None => {
                let known = Known::<S>::new(&(), operations, later.answers.clone(), later.most);
                advance(&self.configurations, at, output, known)
            }
        }?;
        self.waiting.remove(at);
        later.forget(at);
        for (at, (_, operation)) in self.waiting.iter_mut().enumerate() {
            let open = |one: &Of<S>| matches!(one.entries[at], Entry::Open(_));
            if !self.configurations.iter().any(open) {
                *operation = None;
            }
        }
        Ok(())
    }
}
