//! Incremental checks of invariants, which speed up simulation.

use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::protocol::cluster::Nodes;
use crate::protocol::{Embeds, NodeId, Protocol};
use crate::scenario::invariant::{Invariant, Scope, nodes_in};

impl<P: Protocol> Invariant<P> {
    /// Adds an incremental check. Given that the invariant held before one node changed, `still`
    /// returns `true` if it certainly still holds. On `false`, the full check runs.
    ///
    /// For an invariant on pairs of nodes, `still` needs to check only the pairs with the changed
    /// node. A `true` is occasionally verified with the full check.
    ///
    /// # Panics
    /// If the invariant was not created with [`Invariant::node`] or [`Invariant::nodes`]. A run
    /// panics if it finds that a `true` was wrong.
    #[doc(alias = "incremental")]
    pub fn still(self, still: fn(&P, &Nodes<P>, NodeId) -> bool) -> Invariant<P> {
        self.quicker(Begins::new(still))
    }

    /// Like [`still`](Invariant::still), with a cache of type `N`. This helps when a state is large
    /// and changes little. Each run starts with `N::default()`.
    ///
    /// The cache is not part of the explored state and must not affect the result. Record in it
    /// what has been verified, not what has happened: `still` is not called for every step.
    ///
    /// # Panics
    /// If the invariant was not created with [`Invariant::node`] or [`Invariant::nodes`].
    pub fn still_noting<N: Default + Send + 'static>(
        self,
        still: fn(&mut N, &P, &Nodes<P>, NodeId) -> bool,
    ) -> Invariant<P> {
        self.quicker(Begins::noting(still))
    }

    fn quicker(mut self, begins: Begins<P>) -> Invariant<P> {
        let of_nodes = matches!(self.scope, Scope::Node(_) | Scope::Nodes(_));
        assert!(of_nodes, "`{}` is not an invariant of nodes", self.name);
        self.still = Some(begins);
        self
    }
}

/// An incremental check, with the cache of one run.
pub(crate) trait Quicker<P: Protocol>: Send {
    /// Whether the invariant certainly holds after the node `changed` has changed.
    fn holds(&mut self, protocol: &P, nodes: &Nodes<P>, changed: NodeId) -> bool;
}

impl<P: Protocol, F: FnMut(&P, &Nodes<P>, NodeId) -> bool + Send> Quicker<P> for F {
    fn holds(&mut self, protocol: &P, nodes: &Nodes<P>, changed: NodeId) -> bool {
        self(protocol, nodes, changed)
    }
}

/// Creates an incremental check with an empty cache for each run.
pub(crate) struct Begins<P: Protocol>(Arc<dyn Fn() -> Box<dyn Quicker<P>> + Send + Sync>);

impl<P: Protocol> Begins<P> {
    /// Wraps a check that has no cache.
    pub(crate) fn new(still: fn(&P, &Nodes<P>, NodeId) -> bool) -> Begins<P> {
        Begins(Arc::new(move || Box::new(still)))
    }

    /// Wraps a check whose cache starts as `N::default()`.
    pub(crate) fn noting<N: Default + Send + 'static>(
        still: fn(&mut N, &P, &Nodes<P>, NodeId) -> bool,
    ) -> Begins<P> {
        Begins(Arc::new(move || {
            let mut notes = N::default();
            Box::new(move |protocol: &P, nodes: &Nodes<P>, changed: NodeId| {
                still(&mut notes, protocol, nodes, changed)
            })
        }))
    }

    /// Returns the same check for a protocol that embeds this one.
    pub(crate) fn seen_through<O: Embeds<P>>(self) -> Begins<O> {
        Begins(Arc::new(move || {
            let mut inner = self.begin();
            Box::new(move |outer: &O, nodes: &Nodes<O>, changed: NodeId| {
                let nodes = nodes_in(nodes);
                changed.index() < nodes.len() && inner.holds(outer.inner(), &nodes, changed)
            })
        }))
    }

    /// Returns the check for a new run.
    pub(crate) fn begin(&self) -> Box<dyn Quicker<P>> {
        (self.0)()
    }
}

impl<P: Protocol> Clone for Begins<P> {
    fn clone(&self) -> Self {
        Begins(Arc::clone(&self.0))
    }
}

impl<P: Protocol> Debug for Begins<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Begins")
    }
}
