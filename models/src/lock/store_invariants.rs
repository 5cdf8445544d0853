//! The invariants and goals of the clients and the store, which apply to any lock service.

use splitbrain::internal::abbreviate;
use splitbrain::invariants::{Linearizable, Monotonic, Specification};
use splitbrain::{Goal, Invariant, InvariantError, NodeId, Nodes, Observed, data, violated};

use super::store::UsesStore;
use super::{Client, Event, Fence, Token};

/// Converts an observation to a step of an operation on the store, if it is one.
fn store_step<P: UsesStore>(observed: &Observed<'_, P>) -> Option<(NodeId, StoreStep)> {
    let (node, event, state) = match observed {
        Observed::Event { node, event, state } => (*node, event, state),
        Observed::Crash { node, .. } => return Some((*node, StoreStep::Abandon)),
        Observed::Input { .. } | Observed::Restart { .. } => return None,
    };
    let step = match P::as_event(event)? {
        Event::Reads => StoreStep::Invoke(StoreOp::Read),
        Event::Writes(fence) => {
            StoreStep::Invoke(StoreOp::Write { fence, over: P::as_client(state)?.value() })
        }
        Event::Found(newest) => StoreStep::Respond(FencedOutput::Holds(newest)),
        Event::Wrote => StoreStep::Respond(FencedOutput::Written),
        Event::Abandons => StoreStep::Abandon,
        Event::Stored(fence) => StoreStep::Apply(fence),
        _ => return None,
    };
    Some((node, step))
}

/// A step of an operation on the store.
#[derive(Clone, Copy, Debug)]
enum StoreStep {
    /// A client invokes an operation.
    Invoke(StoreOp),
    /// A client receives a response.
    Respond(FencedOutput),
    /// A client abandons its operation, which may still take effect.
    Abandon,
    /// The store accepts a write.
    Apply(Fence),
}

/// An operation on the store.
#[data(Copy)]
enum StoreOp {
    /// Reads the last accepted write.
    Read,
    /// A write.
    Write {
        /// The write.
        fence: Fence,
        /// The write whose value this one modifies, if the client knows one.
        over: Option<Fence>,
    },
}

/// The specification of the store: a register that rejects writes with an old fence.
///
/// A plain register is too weak, because it may accept a delayed write at any time.
#[data(Copy, Default)]
pub struct FencedRegister {
    /// The last accepted write.
    pub newest: Fence,
}

/// An operation on a [`FencedRegister`].
#[data(Copy)]
pub enum FencedOperation {
    /// A write.
    Write(Fence),
    /// Reads the last accepted write.
    Read,
}

/// A response of a [`FencedRegister`].
#[data(Copy)]
pub enum FencedOutput {
    /// The write was accepted.
    Written,
    /// The write was rejected, because it is older than an accepted one.
    Refused,
    /// The last accepted write.
    Holds(Fence),
}

impl Specification for FencedRegister {
    type Operation = FencedOperation;
    type Output = FencedOutput;

    fn apply(&mut self, operation: &FencedOperation) -> FencedOutput {
        match operation {
            FencedOperation::Write(fence) if *fence > self.newest => {
                self.newest = *fence;
                FencedOutput::Written
            }
            FencedOperation::Write(_) => FencedOutput::Refused,
            FencedOperation::Read => FencedOutput::Holds(self.newest),
        }
    }

    fn reads_only(operation: &FencedOperation) -> bool {
        matches!(operation, FencedOperation::Read)
    }
}

/// The store is linearizable, as a register with a fence.
///
/// A rejection does not complete a write: one copy of a duplicated write may have been accepted
/// before the other was rejected. So a rejected write has an unknown outcome.
pub(crate) fn store_linearizable<P: UsesStore>() -> Invariant<P> {
    Invariant::history(
        "store-linearizable",
        "The store behaves as a linearizable register that accepts writes in fencing order.",
        Linearizable::<FencedRegister, NodeId>::default(),
        |store, observed| {
            let Some((node, step)) = store_step(observed) else { return Ok(()) };
            match step {
                StoreStep::Invoke(StoreOp::Read) => store.invoke(node, FencedOperation::Read),
                StoreStep::Invoke(StoreOp::Write { fence, .. }) => {
                    store.invoke(node, FencedOperation::Write(fence));
                }
                StoreStep::Respond(output) => {
                    return store
                        .respond(node, output)
                        .or_else(|error| violated(abbreviate(error.reason())));
                }
                StoreStep::Abandon => store.abandon(&node),
                StoreStep::Apply(_) => {}
            }
            Ok(())
        },
    )
}

/// The specification of what the lock protects: a value that clients read, modify and write back
/// without losing an update.
///
/// A write takes effect only if the value is still the one that its client read: it is a
/// compare-and-swap. This specification does not mention tokens or leases. If clients write what
/// they read plus one, the value is the number of accepted writes: all confirmed ones, and some
/// with an unknown outcome.
#[data(Copy, Default)]
struct SharedValue {
    /// The write that produced the value.
    newest: Fence,
}

impl Specification for SharedValue {
    type Operation = StoreOp;
    type Output = FencedOutput;

    fn apply(&mut self, op: &StoreOp) -> FencedOutput {
        match op {
            StoreOp::Write { over: Some(expected), .. } if *expected != self.newest => {
                FencedOutput::Refused
            }
            StoreOp::Write { fence, .. } => {
                self.newest = *fence;
                FencedOutput::Written
            }
            StoreOp::Read => FencedOutput::Holds(self.newest),
        }
    }

    fn reads_only(op: &StoreOp) -> bool {
        matches!(op, StoreOp::Read)
    }
}

/// The service, the clients and the store together implement one [`SharedValue`]. Each accepted
/// write is checked as an immediate read that must return it.
pub(crate) fn updates_add_up<P: UsesStore>() -> Invariant<P> {
    Invariant::history(
        "updates-add-up",
        "Read-modify-write updates made under the lock appear atomic, and none is lost.",
        Linearizable::<SharedValue, NodeId>::default(),
        |value, observed| {
            let Some((node, step)) = store_step(observed) else { return Ok(()) };
            match step {
                StoreStep::Invoke(op) => value.invoke(node, op),
                StoreStep::Respond(output) => {
                    return value.respond(node, output).map_err(|_| match output {
                        FencedOutput::Holds(newest) => InvariantError::new(format!(
                            "{node} reads what {newest} wrote, and an update since is lost"
                        )),
                        FencedOutput::Written | FencedOutput::Refused => InvariantError::new(
                            format!("{node} is told that its update is written, and it is lost"),
                        ),
                    });
                }
                StoreStep::Abandon => value.abandon(&node),
                StoreStep::Apply(fence) => {
                    value.invoke(node, StoreOp::Read);
                    return value.respond(node, FencedOutput::Holds(fence)).map_err(|_| {
                        InvariantError::new(format!(
                            "the holder of token {} writes over an update that it has not read: that \
                             update is lost",
                            fence.token
                        ))
                    });
                }
            }
            Ok(())
        },
    )
}

/// The store accepts writes only in fencing order.
pub(crate) fn tokens_never_decrease<P: UsesStore>() -> Invariant<P> {
    Invariant::history(
        "tokens-never-decrease",
        "The store accepts no write older than one that it has accepted: tokens never decrease, \
         nor do one holder's sequence numbers.",
        Monotonic::<(), Fence>::new(),
        |writes, observed| {
            let Observed::Event { event, .. } = observed else { return Ok(()) };
            let Some(Event::Stored(fence)) = P::as_event(event) else { return Ok(()) };
            let newest = writes.last(&()).copied().unwrap_or_default();
            writes.observe((), fence).map_err(|_| {
                InvariantError::new(format!("the store takes {fence} after it took {newest}"))
            })
        },
    )
}

/// At most one client at a time believes that it holds the lock, each by its own clock.
pub(crate) fn mutual_exclusion<P: UsesStore>() -> Invariant<P> {
    Invariant::nodes(
        "mutual-exclusion",
        "At any moment at most one client believes, by its own clock, that it holds the lock.",
        |_, nodes| {
            let mut believers = lease_holders::<P>(nodes);
            match (believers.next(), believers.next()) {
                (Some((one, first)), Some((other, second))) => violated(format!(
                    "{one} (token {}) and {other} (token {}) both believe to hold the lock",
                    first.token, second.token
                )),
                _ => Ok(()),
            }
        },
    )
}

/// Returns the running clients that believe, by their own clocks, that they hold the lock.
pub(crate) fn lease_holders<P: UsesStore>(
    nodes: &Nodes<P>,
) -> impl Iterator<Item = (NodeId, Client)> {
    nodes.iter().enumerate().filter_map(|(index, node)| {
        let client = P::as_client(&node.state)?;
        (node.up && client.believes(node.clock?)).then(|| (NodeId::at(index), client))
    })
}

/// A client acquires the lock.
pub(crate) fn acquired<P: UsesStore>() -> Goal<P> {
    // The description is part of saved violation reasons, so it must not change.
    Goal::event("acquired", "A client takes up the lock.", |event| {
        matches!(P::as_event(event), Some(Event::Acquired(_)))
    })
}

/// The store rejects a stale write.
pub(crate) fn write_fenced<P: UsesStore>() -> Goal<P> {
    Goal::event("write-fenced", "The store rejects a late write.", |event| {
        matches!(P::as_event(event), Some(Event::Fenced(_)))
    })
}

/// A write completes.
pub(crate) fn write_acknowledged<P: UsesStore>() -> Goal<P> {
    Goal::event("write-acknowledged", "A client learns that its write was accepted.", |event| {
        matches!(P::as_event(event), Some(Event::Wrote))
    })
}

/// A renewal extends a lease.
pub(crate) fn renewed<P: UsesStore>() -> Goal<P> {
    Goal::event("lease-renewed", "A client learns that its lease was renewed.", |event| {
        matches!(P::as_event(event), Some(Event::Prolonged(_)))
    })
}

/// A read returns a write of an earlier holder.
pub(crate) fn handed_over<P: UsesStore>() -> Goal<P> {
    Goal::seen("value-handed-over", "A client reads what another holder wrote.", |_, observed| {
        let Observed::Event { event, state, .. } = observed else { return false };
        let Some(Event::Found(fence)) = P::as_event(event) else { return false };
        P::as_client(state)
            .is_some_and(|client| Token::default() < fence.token && fence.token < client.token)
    })
}
