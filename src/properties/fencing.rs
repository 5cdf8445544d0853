//! Linearizable fencing: the properties of a lock with fencing tokens, and of the store that it
//! protects.
//!
//! Implement [`Fencing`] for the protocol, and add [`invariants`] to its scenario.
//! `examples/starters/fenced_lock.rs` is a complete protocol.
//!
//! ```
//! use splitbrain::properties::fencing::{self, Fencing, FencingEvent, Token};
//! use splitbrain::*;
//!
//! /// Every client believes that it holds token 1.
//! #[data(Saved)]
//! struct Greedy;
//! # impl Protocol for Greedy {
//! #     type State = Token;
//! #     type Message = Nothing;
//! #     type Timer = Nothing;
//! #     type Input = Nothing;
//! #     type Event = FencingEvent;
//! #     fn start(&self, _: &mut Outbox<Self>) -> Token { Token(1) }
//! #     fn on_message(&self, _: &mut Token, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
//! # }
//!
//! impl Fencing for Greedy {
//!     type Holder = NodeId;
//!
//!     fn fencing_event(event: &FencingEvent, _: &Token) -> Option<FencingEvent> {
//!         Some(*event)
//!     }
//!
//!     fn held_token(node: &Node<Self>) -> Option<Token> {
//!         Some(node.state)
//!     }
//! }
//!
//! let scenario = Scenario::new("greedy", Greedy, 2).with_invariants(fencing::invariants());
//! scenario.explore().assert_violates("mutual-exclusion");
//! ```

use std::fmt::Display;

use crate::explain::notation::abbreviate;
use crate::invariants::{
    Agreement, FencedOperation, FencedOutput, FencedRegister, Linearizable, Monotonic,
    Specification,
};
use crate::{Data, Invariant, InvariantError, Node, NodeId, Observed, Protocol, violated};

pub use crate::invariants::{Fence, Token};

/// A protocol in which clients acquire a lock, and send its token with their requests to a store.
///
/// For an example, see the [module](self).
pub trait Fencing: Protocol {
    /// Identifies the holder of a token, usually as a [`NodeId`].
    type Holder: Data + Display;

    /// Returns what `event` means for fencing, if anything. `state` is that of the emitting node
    /// after the step.
    fn fencing_event(
        event: &Self::Event,
        state: &Self::State,
    ) -> Option<FencingEvent<Self::Holder>>;

    /// Returns the token under which a running node believes that it holds the lock. A lease counts
    /// only until it ends by the node's own [clock](Node::clock).
    fn held_token(node: &Node<Self>) -> Option<Token>;
}

/// An event of the lock service, a client or the store.
///
/// A client has one pending request to the store. Emit `Reads` or `Writes` for its first attempt,
/// and not for a retry. A value is identified by the fence of the write that produced it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FencingEvent<H = NodeId> {
    /// The service granted the lock.
    Granted {
        /// The token of the grant.
        token: Token,
        /// The client that received it.
        holder: H,
    },
    /// A client sent a read to the store.
    Reads,
    /// A client received the result of its read: the last accepted write, or the default.
    Found(Fence),
    /// A client sent a write to the store.
    Writes {
        /// The write.
        fence: Fence,
        /// The write whose value this one modifies, or `None` for a blind write.
        over: Option<Fence>,
    },
    /// A client learned that its write was accepted.
    Wrote,
    /// A client abandoned its request, which may still take effect. A crash implies this.
    ///
    /// Emit it for a rejection too: one copy of a duplicated write may have been accepted before
    /// the other was rejected.
    Abandons,
    /// The store accepted a write. Emit it in the step that changes the value.
    Stored(Fence),
}

/// Returns all five invariants of this module.
///
/// For an example, see the [module](self).
pub fn invariants<P: Fencing>() -> [Invariant<P>; 5] {
    [
        one_holder_per_token(),
        tokens_never_decrease(),
        mutual_exclusion(),
        store_linearizable(),
        updates_add_up(),
    ]
}

/// Returns `one-holder-per-token`: no token is granted to two clients.
pub fn one_holder_per_token<P: Fencing>() -> Invariant<P> {
    Invariant::history(
        "one-holder-per-token",
        "A token is issued to at most one client, ever.",
        Agreement::<Token, P::Holder>::new(),
        |holders, observed| match event_in(observed) {
            Some((_, FencingEvent::Granted { token, holder })) => {
                holders.agree_named("token", "holder", token, holder)
            }
            _ => Ok(()),
        },
    )
    .requiring_record()
}

/// Returns `tokens-never-decrease`: the store accepts writes only in fencing order.
pub fn tokens_never_decrease<P: Fencing>() -> Invariant<P> {
    Invariant::history(
        "tokens-never-decrease",
        "The store accepts no write older than one that it has accepted: tokens never decrease, \
         nor do one holder's sequence numbers.",
        Monotonic::<(), Fence>::new(),
        |writes, observed| {
            let Some((_, FencingEvent::Stored(fence))) = event_in(observed) else { return Ok(()) };
            let newest = writes.last(&()).copied().unwrap_or_default();
            writes.observe((), fence).map_err(|_| {
                InvariantError::new(format!("the store takes {fence} after it took {newest}"))
            })
        },
    )
    .requiring_record()
}

/// Returns `mutual-exclusion`: at most one running node has a [held token](Fencing::held_token).
///
/// With leases, only this invariant depends on a bound on clock skew. Leave it out to check that
/// fencing alone protects the store.
pub fn mutual_exclusion<P: Fencing>() -> Invariant<P> {
    Invariant::nodes(
        "mutual-exclusion",
        "At any moment at most one client believes, by its own clock, that it holds the lock.",
        |_, nodes| {
            let running = nodes.iter().enumerate().filter(|(_, node)| node.up);
            let mut holders =
                running.filter_map(|(index, node)| Some((NodeId::at(index), P::held_token(node)?)));
            match (holders.next(), holders.next()) {
                (Some((one, first)), Some((other, second))) => violated(format!(
                    "{one} (token {first}) and {other} (token {second}) both believe to hold the lock"
                )),
                _ => Ok(()),
            }
        },
    )
}

/// Returns `store-linearizable`: the clients' requests are linearizable as a [`FencedRegister`].
pub fn store_linearizable<P: Fencing>() -> Invariant<P> {
    Invariant::history(
        "store-linearizable",
        "The store behaves as a linearizable register that accepts writes in fencing order.",
        Linearizable::<FencedRegister, NodeId>::default(),
        |store, observed| {
            let Some((node, event)) = event_in(observed) else { return Ok(()) };
            let mut response = Ok(());
            match event {
                FencingEvent::Reads => store.invoke(node, FencedOperation::Read),
                FencingEvent::Writes { fence, .. } => {
                    store.invoke(node, FencedOperation::Write(fence));
                }
                FencingEvent::Found(newest) => {
                    response = store.respond(node, FencedOutput::Holds(newest));
                }
                FencingEvent::Wrote => response = store.respond(node, FencedOutput::Written),
                FencingEvent::Abandons => store.abandon(&node),
                // Clients do not see these at the store.
                FencingEvent::Granted { .. } | FencingEvent::Stored(_) => {}
            }
            response.or_else(|error| violated(abbreviate(error.reason())))
        },
    )
}

/// Returns `updates-add-up`: reading, modifying and writing the value under the lock is atomic.
///
/// Each write must take effect on the value that its client has read, as a compare-and-swap would.
/// A store that checks the tokens of writes, but not those of reads, violates only this invariant.
pub fn updates_add_up<P: Fencing>() -> Invariant<P> {
    Invariant::history(
        "updates-add-up",
        "Read-modify-write updates made under the lock appear atomic, and none is lost.",
        Linearizable::<SharedValue, NodeId>::default(),
        |value, observed| {
            let Some((node, event)) = event_in(observed) else { return Ok(()) };
            match event {
                FencingEvent::Reads => value.invoke(node, StoreOp::Read),
                FencingEvent::Writes { fence, over } => {
                    value.invoke(node, StoreOp::Write { fence, over });
                }
                FencingEvent::Found(newest) => {
                    if value.respond(node, FencedOutput::Holds(newest)).is_err() {
                        return violated(format!(
                            "{node} reads what {newest} wrote, and an update since is lost"
                        ));
                    }
                }
                FencingEvent::Wrote => {
                    if value.respond(node, FencedOutput::Written).is_err() {
                        return violated(format!(
                            "{node} is told that its update is written, and it is lost"
                        ));
                    }
                }
                FencingEvent::Abandons => value.abandon(&node),
                // An accepted write is checked as an immediate read that must return it.
                FencingEvent::Stored(fence) => {
                    value.invoke(node, StoreOp::Read);
                    if value.respond(node, FencedOutput::Holds(fence)).is_err() {
                        return violated(format!(
                            "the holder of token {} writes over an update that it has not read: \
                             that update is lost",
                            fence.token
                        ));
                    }
                }
                FencingEvent::Granted { .. } => {}
            }
            Ok(())
        },
    )
}

/// Converts an observation to an event of a node, if it is one.
fn event_in<P: Fencing>(observed: &Observed<'_, P>) -> Option<(NodeId, FencingEvent<P::Holder>)> {
    match *observed {
        Observed::Event { node, event, state } => Some((node, P::fencing_event(event, state)?)),
        Observed::Crash { node, .. } => Some((node, FencingEvent::Abandons)),
        Observed::Input { .. } | Observed::Restart { .. } => None,
    }
}

/// The specification of what the lock protects: a value that clients read, modify and write back
/// without losing an update. It does not mention tokens or leases.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct SharedValue {
    /// The write that produced the value.
    newest: Fence,
}

/// An operation on a [`SharedValue`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum StoreOp {
    Read,
    Write { fence: Fence, over: Option<Fence> },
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
