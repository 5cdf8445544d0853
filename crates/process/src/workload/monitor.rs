//! Passes the operations of a workload's clients to the check of their object.

use std::fmt;

use splitbrain::Observed;
use splitbrain::invariants::InvariantResult;
use splitbrain::invariants::interrupt::abandon;

use super::model::{ClientId, Model};
use super::{Event, Service, Workload};
use crate::program::Output;
use crate::protocol::Process;

/// The state of the invariant `consistent`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct ClientMonitor<M> {
    /// The number of servers. The nodes after them are the clients.
    servers: usize,
    /// The object's [`Model::Monitor`].
    object: M,
}

impl<M: Default> ClientMonitor<M> {
    pub fn new(servers: usize) -> Self {
        ClientMonitor { servers, object: M::default() }
    }

    /// Checks an event of a client. Abandons the check if written values may no longer be unique.
    pub fn observe<S>(&mut self, observed: &Observed<'_, Process<Workload<S>>>) -> InvariantResult
    where
        S: Service<Operation: Model<Monitor = M>>,
    {
        match observed {
            Observed::Event { node, event: Output::Event(event), .. } => {
                let Some(client) = node.index().checked_sub(self.servers) else {
                    abandon("a server emitted an event of the workload's clients".to_string())
                };
                let client = ClientId(client);
                match event {
                    Event::Invoke(operation) => operation.invoke(client, &mut self.object),
                    Event::Complete(operation, outcome) => {
                        operation.complete(client, outcome, &mut self.object)?
                    }
                    Event::Finished => {}
                    Event::Restarted => abandon(
                        "a client restarted, and would reuse its values: list only servers in \
                         `sigterm`"
                            .to_string(),
                    ),
                }
            }
            Observed::Crash { node, .. } if node.index() >= self.servers => abandon(
                "a client crashed, and would reuse its values: list only servers in `may_crash`"
                    .to_string(),
            ),
            _ => {}
        }
        Ok(())
    }
}

/// Prints a pair, because coverage reports name the parts of a monitor by its `Debug` output.
impl<M: fmt::Debug> fmt::Debug for ClientMonitor<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (self.servers, &self.object).fmt(f)
    }
}
