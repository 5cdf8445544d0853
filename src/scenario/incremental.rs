//! Incremental checks of invariants, which speed up simulation.

use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::protocol::{Embeds, NodeId, Nodes, Protocol};
use crate::scenario::invariant::nodes_in;
use crate::scenario::{Invariant, Scope};

impl<P: Protocol> Invariant<P> {
    /// Adds an incremental check. Given that the invariant held before one node changed, `check`
    /// returns `true` if it certainly still holds. On `false`, the full check runs.
    ///
    /// For an invariant on pairs of nodes, `check` needs to check only the pairs with the changed
    /// node. A `true` is occasionally verified with the full check.
    ///
    /// # Panics
    /// If the invariant was not created with [`Invariant::node`] or [`Invariant::nodes`]. A run
    /// panics if it finds that a `true` was wrong.
    pub fn incremental(self, check: fn(&P, &Nodes<P>, NodeId) -> bool) -> Invariant<P> {
        self.with_incremental(CheckFactory::new(check))
    }

    /// Like [`incremental`](Invariant::incremental), with a cache of type `N`. This helps when a state is large
    /// and changes little. Each run starts with `N::default()`.
    ///
    /// The cache is not part of the explored state and must not affect the result. Record in it
    /// what has been verified, not what has happened: `check` is not called for every step.
    ///
    /// # Panics
    /// If the invariant was not created with [`Invariant::node`] or [`Invariant::nodes`].
    pub fn incremental_with<N: Default + Send + 'static>(
        self,
        check: fn(&mut N, &P, &Nodes<P>, NodeId) -> bool,
    ) -> Invariant<P> {
        self.with_incremental(CheckFactory::with_cache(check))
    }

    fn with_incremental(mut self, factory: CheckFactory<P>) -> Invariant<P> {
        let of_nodes = matches!(self.scope, Scope::Node(_) | Scope::Nodes(_));
        assert!(of_nodes, "`{}` is not an invariant of nodes", self.name);
        self.incremental = Some(factory);
        self
    }
}

/// An incremental check, with the cache of one run.
pub(crate) trait IncrementalCheck<P: Protocol>: Send {
    /// Whether the invariant certainly holds after the node `changed` has changed.
    fn holds(&mut self, protocol: &P, nodes: &Nodes<P>, changed: NodeId) -> bool;
}

impl<P: Protocol, F: FnMut(&P, &Nodes<P>, NodeId) -> bool + Send> IncrementalCheck<P> for F {
    fn holds(&mut self, protocol: &P, nodes: &Nodes<P>, changed: NodeId) -> bool {
        self(protocol, nodes, changed)
    }
}

/// Creates an incremental check with an empty cache for each run.
pub(crate) struct CheckFactory<P: Protocol>(
    Arc<dyn Fn() -> Box<dyn IncrementalCheck<P>> + Send + Sync>,
);

impl<P: Protocol> CheckFactory<P> {
    /// Wraps a check that has no cache.
    pub(crate) fn new(check: fn(&P, &Nodes<P>, NodeId) -> bool) -> CheckFactory<P> {
        CheckFactory(Arc::new(move || Box::new(check)))
    }

    /// Wraps a check whose cache starts as `N::default()`.
    pub(crate) fn with_cache<N: Default + Send + 'static>(
        check: fn(&mut N, &P, &Nodes<P>, NodeId) -> bool,
    ) -> CheckFactory<P> {
        CheckFactory(Arc::new(move || {
            let mut cache = N::default();
            Box::new(move |protocol: &P, nodes: &Nodes<P>, changed: NodeId| {
                check(&mut cache, protocol, nodes, changed)
            })
        }))
    }

    /// Returns the same check for a protocol that embeds this one.
    pub(crate) fn lift<O: Embeds<P>>(self) -> CheckFactory<O> {
        CheckFactory(Arc::new(move || {
            let mut inner = self.create();
            Box::new(move |outer: &O, nodes: &Nodes<O>, changed: NodeId| {
                let nodes = nodes_in(nodes);
                changed.index() < nodes.len() && inner.holds(outer.inner(), &nodes, changed)
            })
        }))
    }

    /// Returns the check for a new run.
    pub(crate) fn create(&self) -> Box<dyn IncrementalCheck<P>> {
        (self.0)()
    }
}

impl<P: Protocol> Clone for CheckFactory<P> {
    fn clone(&self) -> Self {
        CheckFactory(Arc::clone(&self.0))
    }
}

impl<P: Protocol> Debug for CheckFactory<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Begins")
    }
}
