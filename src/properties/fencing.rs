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

use std::collections::BTreeSet;
use std::fmt::Display;

use crate::explain::notation::abbreviate;
use crate::invariants::{
    Agreement, FencedOperation, FencedOutput, FencedRegister, Linearizable, Monotonic,
    Specification,
};
use crate::scenario::missed::Subject;
use crate::scenario::tracker::{Sign, Tracker};
use crate::{
    Data, Invariant, InvariantError, InvariantResult, Node, NodeId, Nodes, Observed, Protocol,
    violated,
};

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
    ///
    /// In a model without clocks, whose leases may end at any time, return `None`. Then replace
    /// [`mutual_exclusion`] with [`grants_increase`].
    fn held_token(node: &Node<Self>) -> Option<Token>;
}

/// An event of the lock service, a client or the store.
///
/// A client has one pending request to the store. Emit `Reads` or `Writes` for its first attempt,
/// and not for a retry. A value is identified by the [`Fence`] of the write that produced it: its token, and
/// its number among the writes with that token.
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

/// Returns the invariants of this module, apart from [`grants_increase`].
///
/// They follow *How to do distributed locking* (Kleppmann, 2016), and the sequencers in §2.4 of *The Chubby
/// Lock Service* (Burrows, 2006). A check in which no run grants two tokens is vacuous.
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
///
/// A service violates it if it grants token 1, restarts without its counter, and grants token 1 to another client.
/// For the source, see [`invariants`].
pub fn one_holder_per_token<P: Fencing>() -> Invariant<P> {
    let tracker = Tracker::new(Holders::<P>::new())
        .on_observed(|holders, observed| match grant_in(observed) {
            Some((token, holder)) => holders.agree_named("token", "holder", token, holder),
            None => Ok(()),
        })
        .about(Subject::TwoGrants, Sign::Monitor(|holders| holders.iter().len() > 1));
    let description = "A token is issued to at most one client, ever.";
    Invariant::tracking("one-holder-per-token", description, tracker)
}

/// Returns `grants-increase`: each new token is greater than all that were granted before. A token may be
/// granted again, for example in the reply to a retry.
///
/// A service that grants 2 and then 1 violates it. The source is [Kleppmann's article](invariants).
///
/// It is optional, because a correct service may announce an expired grant late, for example after a
/// failover. So emit `Granted` where the token is chosen. With clocks, [`mutual_exclusion`] finds the harmful cases.
pub fn grants_increase<P: Fencing>() -> Invariant<P> {
    let tracker = Tracker::<P, BTreeSet<Token>>::new(BTreeSet::new())
        .on_observed(|granted, observed| {
            let Some((token, _)) = grant_in(observed) else { return Ok(()) };
            match (granted.insert(token), granted.last()) {
                (true, Some(&greatest)) if token < greatest => {
                    violated(format!("token {token} is granted after token {greatest}"))
                }
                _ => Ok(()),
            }
        })
        .about(Subject::TwoGrants, Sign::Monitor(|granted| granted.len() > 1));
    let description = "Each new token is greater than all that were granted before.";
    Invariant::tracking("grants-increase", description, tracker)
}

/// Returns `tokens-never-decrease`: the store accepts writes only in fencing order.
///
/// A store violates it if it accepts a write with token 2, and then a delayed one with token 1. For the
/// source, see [`invariants`].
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

/// Returns `mutual-exclusion`: at most one running node has a [held token](Fencing::held_token), and
/// no greater token has been granted to another client. A renewal may give the same client a new token.
///
/// A service violates it if it grants token 2 while the lease of token 1 still lasts by its holder's clock.
/// The source is *Leases* (Gray and Cheriton, 1989).
///
/// With leases, only this invariant depends on a bound on clock skew. To check that fencing alone
/// protects the store, replace it with [`grants_increase`], because no other rule orders the grants.
pub fn mutual_exclusion<P: Fencing>() -> Invariant<P> {
    let tracker = Tracker::<P, Holders<P>>::new(Agreement::new())
        .on_observed(|granted, observed| {
            if let Some((token, holder)) = grant_in(observed) {
                // A second holder of a token is for `one-holder-per-token` to report.
                let _ = granted.agree(token, holder);
            }
            Ok(())
        })
        .check(|_, granted, nodes| check_holders::<P>(granted, nodes))
        .about(Subject::HeldToken, Sign::Node(Box::new(|_, node| P::held_token(node).is_some())));
    let description = "At most one client believes, by its own clock, that it holds the lock, and \
                       no other was granted a greater token.";
    Invariant::tracking("mutual-exclusion", description, tracker)
}

/// The client to which each token was granted.
type Holders<P> = Agreement<Token, <P as Fencing>::Holder>;

fn check_holders<P: Fencing>(granted: &Holders<P>, nodes: &Nodes<P>) -> InvariantResult {
    let running = nodes.iter().enumerate().filter(|(_, node)| node.up);
    let mut holders =
        running.filter_map(|(index, node)| Some((NodeId::at(index), P::held_token(node)?)));
    let Some((one, first)) = holders.next() else { return Ok(()) };

    // One bug can cause both cases, so they share a reason. Otherwise it would count as two.
    let outdated = |node: NodeId, held: Token, holder: &dyn Display, token: Token| {
        violated(format!(
            "{node} believes that it holds the lock with token {held}, but {holder} was granted token {token}"
        ))
    };
    match holders.next() {
        Some((other, second)) if first < second => outdated(one, first, &other, second),
        Some((other, second)) if second < first => outdated(other, second, &one, first),
        Some((other, second)) => violated(format!(
            "{one} (token {first}) and {other} (token {second}) both believe to hold the lock"
        )),
        None => {
            let mut greater = granted.iter().rev().take_while(|(token, _)| **token > first);
            let other = greater.find(|(_, holder)| granted.get(&first) != Some(holder));
            other.map_or(Ok(()), |(token, holder)| outdated(one, first, holder, *token))
        }
    }
}

/// Returns `store-linearizable`: the clients' requests are linearizable as a [`FencedRegister`].
///
/// A store violates it if it confirms a write, and a later read finds the value before it. The source is
/// *Linearizability* (Herlihy and Wing, 1990).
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
/// A store that checks the tokens of writes, but not those of reads, violates only this invariant:
/// token 2 reads, token 1 writes, and token 2 overwrites that. The source is [linearizability](store_linearizable).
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

/// Returns the token and the holder, if an observation is a grant.
fn grant_in<P: Fencing>(observed: &Observed<'_, P>) -> Option<(Token, P::Holder)> {
    let (_, FencingEvent::Granted { token, holder }) = event_in(observed)? else { return None };
    Some((token, holder))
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
