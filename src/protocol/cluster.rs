//! The global state: the nodes and the messages in flight.

use crate::protocol::{Mailbox, Node, NodeId, Protocol, Shared};
use std::sync::Arc;

/// All nodes, indexed by [`NodeId::index`]. Each element dereferences to a [`Node`].
///
/// A [`NodeId`] works as an index. Each item dereferences to its [`Node`], so pass a function of
/// `&Node<P>` to an iterator as `|node| is_leader(node)`.
pub type Nodes<P> = [Shared<Node<P>>];

impl<T> std::ops::Index<NodeId> for [Shared<T>] {
    type Output = Shared<T>;

    #[track_caller]
    fn index(&self, node: NodeId) -> &Shared<T> {
        &self[node.index()]
    }
}

impl<T> std::ops::Index<NodeId> for Vec<Shared<T>> {
    type Output = Shared<T>;

    #[track_caller]
    fn index(&self, node: NodeId) -> &Shared<T> {
        &self[node.index()]
    }
}

/// The global state: the nodes and the messages in flight. Parts that a step does not change are
/// shared with the previous state.
#[doc(alias("GlobalState", "ActorModelState"))]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct World<P: Protocol> {
    /// The nodes, in order.
    pub nodes: Vec<Shared<Node<P>>>,
    /// The messages in flight to each node, in the same order.
    pub mail: Vec<Arc<Mailbox<P::Message>>>,
}

/// A message in flight, with its sender and receiver.
#[doc(alias = "Envelope")]
#[derive(Debug)]
pub struct InFlightRef<'a, P: Protocol> {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The message.
    pub message: &'a P::Message,
}

/// The predicate of a state constraint.
#[derive(Clone, Debug)]
pub enum ConstraintPredicate<P: Protocol> {
    /// A predicate on the global state.
    World(fn(&P, &World<P>) -> bool),
    /// A predicate that must hold for every node. This is cheaper to explore.
    Nodes(fn(&P, NodeId, &Node<P>) -> bool),
}

impl<P: Protocol> ConstraintPredicate<P> {
    /// Returns whether `world` satisfies the predicate.
    pub(crate) fn includes(&self, protocol: &P, world: &World<P>) -> bool {
        match self {
            ConstraintPredicate::World(predicate) => predicate(protocol, world),
            ConstraintPredicate::Nodes(predicate) => {
                let mut nodes = world.nodes.iter().enumerate();
                nodes.all(|(index, node)| predicate(protocol, NodeId::at(index), node))
            }
        }
    }
}

/// Evaluates the timing assumptions, the input guard and the waypoints of a scenario. They are
/// function pointers, so type erasure cannot wrap them. Assumptions and waypoints are identified by
/// index.
#[doc(hidden)]
pub trait Rules<P: Protocol> {
    /// Returns this protocol with the configuration of `like`.
    fn configured(&self, like: &P) -> P;
    /// Whether a timing assumption applies to `timer`.
    fn is_held_back(&self, assumption: usize, timer: &P::Timer) -> bool;
    /// Whether a timing assumption makes the timers of node `me` wait for `flight`.
    fn awaits(&self, assumption: usize, me: NodeId, flight: &InFlightRef<'_, P>) -> bool;
    /// Returns the node that `input` is about, if the input guard reads a single node.
    fn input_subject(&self, input: &P::Input) -> Option<NodeId>;
    /// Whether the guard allows `input`, given the node that it is about.
    fn guard_allows_about(&self, input: &P::Input, node: &Node<P>) -> bool;
    /// Whether the guard allows sending `input` to node `me`.
    fn guard_allows(&self, world: &World<P>, me: NodeId, input: &P::Input) -> bool;
    /// Whether `nodes` have reached the waypoint.
    fn is_at(&self, waypoint: usize, nodes: &Nodes<P>) -> bool;
}
