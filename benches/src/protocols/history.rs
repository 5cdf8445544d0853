//! The whole history of a register: its invocations, responses and their real-time order.
//!
//! It stores the same information as Stateright 0.31's `LinearizabilityTester`, so two histories
//! are equal exactly when the testers are. That distinguishes far more states than necessary:
//! [`Linearizable`](splitbrain::invariants::Linearizable) discards what can no longer matter. This
//! type exists so that both checkers can be measured on the same state space.

use splitbrain::invariants::{Register, RegisterOperation, RegisterOutput, Specification};
use splitbrain::{InvariantResult, NodeId, violated};

use super::cluster::Value;

/// An invoked operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Invoked {
    /// The index of each other client's last completed operation at the time of the invocation.
    after: Vec<(NodeId, u8)>,
    operation: RegisterOperation<Value>,
}

/// A completed operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Finished {
    invoked: Invoked,
    output: RegisterOutput<Value>,
}

/// The operations of one client, in order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct ClientHistory {
    client: NodeId,
    finished: Vec<Finished>,
    /// The pending operation.
    pending: Option<Invoked>,
}

/// The whole history of a register.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct WholeHistory {
    /// The clients, in order.
    clients: Vec<ClientHistory>,
}

impl WholeHistory {
    /// Records the invocation of an operation.
    ///
    /// # Panics
    /// If the client already has a pending operation.
    pub fn invoke(&mut self, client: NodeId, operation: RegisterOperation<Value>) {
        let others = self.clients.iter().filter(|other| other.client != client);
        let after = others
            .filter_map(|other| Some((other.client, other.finished.len().checked_sub(1)? as u8)))
            .collect();
        let index = self.clients.partition_point(|other| other.client < client);
        if self.clients.get(index).is_none_or(|found| found.client != client) {
            self.clients
                .insert(index, ClientHistory { client, finished: Vec::new(), pending: None });
        }
        let pending = &mut self.clients[index].pending;
        assert!(pending.is_none(), "{client} already has a pending operation");
        *pending = Some(Invoked { after, operation });
    }

    /// Records the response to a client's pending operation.
    ///
    /// # Errors
    /// If the history is no longer linearizable.
    ///
    /// # Panics
    /// If the client has no pending operation.
    pub fn respond(&mut self, client: NodeId, output: RegisterOutput<Value>) -> InvariantResult {
        let index = self.clients.iter().position(|history| history.client == client);
        let history = &mut self.clients[index.expect("a known client")];
        let invoked = history.pending.take().expect("a pending operation");
        history.finished.push(Finished { invoked, output });
        let mut placed = vec![0; self.clients.len()];
        if self.can_linearize(&Register::new(Value::INITIAL), &mut placed) {
            Ok(())
        } else {
            violated(format!("{client}: no order of the operations explains {output:?}"))
        }
    }

    /// Returns whether a partial linearization can be completed. Completed operations must produce
    /// their outputs, and pending ones are optional. `placed` counts each client's placed
    /// operations.
    fn can_linearize(&self, register: &Register<Value>, placed: &mut Vec<usize>) -> bool {
        let unfinished =
            |(history, placed): (&ClientHistory, &usize)| history.finished.len() > *placed;
        if !self.clients.iter().zip(&*placed).any(unfinished) {
            return true;
        }
        (0..self.clients.len()).any(|client| {
            let history = &self.clients[client];
            let finished = history.finished.get(placed[client]);
            let next = match finished {
                Some(finished) => Some(&finished.invoked),
                None if placed[client] == history.finished.len() => history.pending.as_ref(),
                None => None,
            };
            let Some(invoked) = next else { return false };
            if !self.may_come_next(invoked, placed) {
                return false;
            }
            let mut register = register.clone();
            let output = register.apply(&invoked.operation);
            if finished.is_some_and(|finished| finished.output != output) {
                return false;
            }
            placed[client] += 1;
            let can_linearize = self.can_linearize(&register, placed);
            placed[client] -= 1;
            can_linearize
        })
    }

    /// Returns whether all operations that completed before this invocation are placed.
    fn may_come_next(&self, invoked: &Invoked, placed: &[usize]) -> bool {
        invoked.after.iter().all(|(client, last)| {
            let index = self.clients.iter().position(|history| history.client == *client);
            placed[index.expect("a known client")] > usize::from(*last)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use RegisterOperation::{Read, Write};
    use RegisterOutput::{Holds, Written};

    const A: NodeId = NodeId(1);
    const B: NodeId = NodeId(2);

    #[test]
    fn a_pending_write_is_optional_until_it_is_read() {
        let mut history = WholeHistory::default();
        history.invoke(A, Write(Value(1)));
        history.invoke(B, Read);
        assert!(history.clone().respond(B, Holds(Value::INITIAL)).is_ok());
        assert!(history.respond(B, Holds(Value(1))).is_ok());
        history.invoke(B, Read);
        assert!(history.clone().respond(B, Holds(Value(1))).is_ok());
        assert!(history.respond(B, Holds(Value::INITIAL)).is_err());
    }

    #[test]
    fn a_completed_write_must_be_visible() {
        let mut history = WholeHistory::default();
        history.invoke(A, Write(Value(1)));
        assert!(history.respond(A, Written).is_ok());
        history.invoke(B, Read);
        assert!(history.clone().respond(B, Holds(Value(1))).is_ok());
        assert!(history.respond(B, Holds(Value::INITIAL)).is_err());
    }

    #[test]
    fn real_time_order_is_part_of_the_history() {
        let write = |history: &mut WholeHistory, client, value| {
            history.invoke(client, Write(Value(value)));
        };
        let (mut one, mut other) = (WholeHistory::default(), WholeHistory::default());
        write(&mut one, A, 1);
        write(&mut one, B, 2);
        assert!(one.respond(A, Written).is_ok());
        write(&mut other, A, 1);
        assert!(other.respond(A, Written).is_ok());
        write(&mut other, B, 2);
        assert_ne!(one, other, "the writes overlap in one of them only");
    }
}
