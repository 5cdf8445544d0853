//! The global state: the nodes and the messages in flight.

use crate::protocol::{Mailbox, Node, NodeId, Protocol, Shared};
use crate::util::function_id::UserFn;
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

type WorldPredicate<P> = dyn Fn(&P, &World<P>) -> bool + Send + Sync;
type NodePredicate<P> = dyn Fn(&P, NodeId, &Node<P>) -> bool + Send + Sync;

/// The predicate of a state constraint.
#[derive(Clone, Debug)]
pub(crate) enum ConstraintPredicate<P: Protocol> {
    /// A predicate on the global state.
    World(UserFn<WorldPredicate<P>>),
    /// A predicate that must hold for every node. This is cheaper to explore.
    Nodes(UserFn<NodePredicate<P>>),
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
