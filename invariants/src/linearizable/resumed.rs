//! An adapter that resumes a specification from the middle of a history.

use super::Specification;

/// An object's state, and the decisions made so far about its past.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Object<S> {
    pub(super) state: S,
    /// The sorted clients whose operations are known to have taken effect earlier without changing
    /// the state.
    pub(super) past: Vec<usize>,
}

/// An operation on a resumed object.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum ResumedOp<S: Specification> {
    New(S::Operation),
    /// An operation that took effect earlier, with this output.
    Past(S::Output),
    /// A client's operation, and its output if it took effect earlier without changing the state.
    PerhapsPast(usize, S::Operation, S::Output),
    /// Decides that the client's `PerhapsPast` operation did take effect earlier.
    WasPast(usize),
}

impl<S: Specification> Specification for Object<S> {
    type Operation = ResumedOp<S>;
    /// `None` for `WasPast`.
    type Output = Option<S::Output>;

    fn apply(&mut self, op: &ResumedOp<S>) -> Option<S::Output> {
        match op {
            ResumedOp::New(operation) => Some(self.state.apply(operation)),
            ResumedOp::Past(output) => Some(output.clone()),
            ResumedOp::PerhapsPast(client, operation, output) => {
                match self.past.binary_search(client) {
                    Ok(_) => Some(output.clone()),
                    Err(_) => Some(self.state.apply(operation)),
                }
            }
            ResumedOp::WasPast(client) => {
                if let Err(at) = self.past.binary_search(client) {
                    self.past.insert(at, *client);
                }
                None
            }
        }
    }

    fn reads_only(op: &ResumedOp<S>) -> bool {
        match op {
            ResumedOp::New(operation) | ResumedOp::PerhapsPast(_, operation, _) => {
                S::reads_only(operation)
            }
            ResumedOp::Past(_) => true,
            ResumedOp::WasPast(_) => false,
        }
    }

    fn observes(op: &ResumedOp<S>, output: &Option<S::Output>) -> bool {
        match (op, output) {
            (ResumedOp::New(operation) | ResumedOp::PerhapsPast(_, operation, _), Some(output)) => {
                S::observes(operation, output)
            }
            (ResumedOp::Past(_), _) => true,
            (_, None) | (ResumedOp::WasPast(_), _) => false,
        }
    }

    fn related(one: &ResumedOp<S>, other: &ResumedOp<S>) -> bool {
        use ResumedOp::{New, Past, PerhapsPast, WasPast};
        match (one, other) {
            (New(one) | PerhapsPast(_, one, _), New(other) | PerhapsPast(_, other, _)) => {
                S::related(one, other)
            }
            (WasPast(one), PerhapsPast(other, ..)) | (PerhapsPast(other, ..), WasPast(one)) => {
                one == other
            }
            (Past(_) | WasPast(_), _) | (_, Past(_) | WasPast(_)) => false,
        }
    }
}
