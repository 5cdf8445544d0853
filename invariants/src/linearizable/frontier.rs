//! The configurations that are consistent with the responses so far.

use super::configuration::{
    Configuration, ConfigurationOf, Entry, Failure, SearchContext, advance,
};
use super::{Specification, erased};
use crate::Value;
use crate::sorted::sort;

/// The clients that wait, and every configuration that explains what the others were answered.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Possible<S: Specification, C> {
    /// The clients that wait, in their order, and their operations where these still matter.
    pub(super) waiting: Vec<(C, Option<S::Operation>)>,
    /// Sorted and nonempty, and none subsumes another. Their entries are in the order of `waiting`.
    pub(super) configurations: Vec<ConfigurationOf<S>>,
}

/// The responses known from later events, and the search budget.
pub(super) struct Lookahead<'a, R> {
    /// The future response of each waiting client, if known. May be empty if none is.
    pub(super) answers: Vec<Option<&'a R>>,
    /// How many configurations may be made or compared.
    pub(super) budget: u64,
}

impl<R> Lookahead<'_, R> {
    fn remove_client(&mut self, client: usize) {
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
    OverBudget,
}

impl<S: Specification, C: Value> Possible<S, C> {
    pub(super) fn new(initial: S) -> Self {
        Possible { waiting: Vec::new(), configurations: vec![Configuration::new(initial)] }
    }

    /// Returns the index of `client` among the waiting clients, or its insertion point.
    pub(super) fn position(&self, client: &C) -> Result<usize, usize> {
        self.waiting.binary_search_by(|(waiting, _)| waiting.cmp(client))
    }

    /// Records an invocation by a client that is not waiting.
    pub(super) fn invoke(&mut self, index: usize, client: C, operation: S::Operation) {
        self.waiting.insert(index, (client, Some(operation)));
        for configuration in &mut self.configurations {
            configuration.entries.insert(index, Entry::Open(Vec::new()));
        }
    }

    /// Abandons a client's operation. Returns `false` and changes nothing if over budget.
    pub(super) fn abandon(
        &mut self,
        index: usize,
        lookahead: &mut Lookahead<'_, S::Output>,
    ) -> bool {
        self.end(index, None, lookahead).is_ok()
    }

    /// Records a response. Changes nothing unless it is explained.
    pub(super) fn respond(
        &mut self,
        index: usize,
        output: &S::Output,
        lookahead: &mut Lookahead<'_, S::Output>,
    ) -> Explained<S::Output> {
        match self.end(index, Some(output), lookahead) {
            Ok(()) => Explained::Yes,
            Err(Failure::OverBudget) => Explained::OverBudget,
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
        index: usize,
        output: Option<&S::Output>,
        lookahead: &mut Lookahead<'_, S::Output>,
    ) -> Result<(), Failure<S::Output>> {
        let operations = self.waiting.iter().map(|(_, operation)| operation.as_ref()).collect();
        self.configurations = if erased::is_worthwhile::<S>(&self.configurations) {
            erased::advance(&self.configurations, index, output, operations, lookahead)
        } else {
            let known = SearchContext::<S>::new(
                &(),
                operations,
                lookahead.answers.clone(),
                lookahead.budget,
            );
            advance(&self.configurations, index, output, known)
        }?;
        self.waiting.remove(index);
        lookahead.remove_client(index);
        for (index, (_, operation)) in self.waiting.iter_mut().enumerate() {
            let open =
                |config: &ConfigurationOf<S>| matches!(config.entries[index], Entry::Open(_));
            if !self.configurations.iter().any(open) {
                *operation = None;
            }
        }
        Ok(())
    }
}
