//! Keeps a run going until a queue has had to return what it took during the faults.

use splitbrain::engine::AuditedStep;

use crate::operation::Type;
use crate::scenario::{Cluster, operation};

#[derive(Default)]
pub(super) struct Backlog {
    /// The number of elements that may have been added before faults stopped, and not yet removed.
    elements: usize,
}

impl Backlog {
    pub fn observe(&mut self, step: &AuditedStep<'_, Cluster>) {
        for operation in step.events.iter().filter_map(operation) {
            match (operation.kind, operation.has_answer()) {
                (Type::Invoke, false) if step.run.healed.is_none() => self.elements += 1,
                (Type::Ok, true) if operation.empties_queue() && operation.key.is_none() => {
                    self.elements = 0
                }
                (Type::Ok, true) => self.elements = self.elements.saturating_sub(1),
                _ => {}
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.elements == 0
    }
}
