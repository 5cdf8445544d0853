//! The interface between the monitor's search and an object's values.

use super::Specification;

/// The state of an object, as the search sees it: a [`Specification`] itself, or a number that
/// stands for one ([`erased`](super::erased)).
pub(super) trait Searchable: Clone + Ord {
    type Operation: Clone + Ord;
    type Output: Clone + Ord;
    /// What is needed to interpret the values.
    type Context;

    /// Returns the state after the operation if it has changed, and the operation's output.
    fn applied(
        &self,
        operation: &Self::Operation,
        context: &Self::Context,
    ) -> (Option<Self>, Self::Output);

    /// See [`Specification::reads_only`].
    fn reads_only(operation: &Self::Operation, context: &Self::Context) -> bool;

    /// See [`Specification::related`].
    fn related(one: &Self::Operation, other: &Self::Operation, context: &Self::Context) -> bool;

    /// Sorts values. A sort that all objects share compiles faster; a specialised one runs faster.
    fn sort<T: Ord>(values: &mut [T]);
}

impl<S: Specification> Searchable for S {
    type Operation = S::Operation;
    type Output = S::Output;
    type Context = ();

    fn applied(&self, operation: &S::Operation, (): &()) -> (Option<S>, S::Output) {
        let mut after = self.clone();
        let output = after.apply(operation);
        ((after != *self).then_some(after), output)
    }

    fn reads_only(operation: &S::Operation, (): &()) -> bool {
        <S as Specification>::reads_only(operation)
    }

    fn related(one: &S::Operation, other: &S::Operation, (): &()) -> bool {
        <S as Specification>::related(one, other)
    }

    fn sort<T: Ord>(values: &mut [T]) {
        crate::sorted::sort(values);
    }
}
