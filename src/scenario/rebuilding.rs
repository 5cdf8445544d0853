//! Finds a view of a document that differs only sometimes, by rebuilding it many times.
//!
//! That is too slow for every state of a check. So the engines run without it, and it is added
//! where a failure is confirmed, shrunk or replayed, and where its fix is checked.

use std::borrow::Cow;
use std::hash::BuildHasher;
use std::sync::{Arc, Mutex};

use rustc_hash::{FxBuildHasher, FxHashSet};

use crate::protocol::{NodeId, Nodes, Protocol};
use crate::scenario::invariant::Rebuild;
use crate::scenario::{Invariant, Scenario, Scope};

impl<P: Protocol> Scenario<P> {
    /// Returns the invariant of [`documents`](crate::adapters::documents), if the scenario has it.
    pub(crate) fn document_invariant(&self) -> Option<&Invariant<P>> {
        self.invariants.iter().find(|invariant| invariant.rebuild.is_some())
    }
}

/// Returns the scenario in which the views of documents are also rebuilt.
pub(crate) fn rebuilding<P: Protocol>(mut scenario: Cow<'_, Scenario<P>>) -> Cow<'_, Scenario<P>> {
    if scenario.document_invariant().is_some() {
        scenario.to_mut().invariants.iter_mut().for_each(add_rebuild);
    }
    scenario
}

fn add_rebuild<P: Protocol>(invariant: &mut Invariant<P>) {
    let (Some(Rebuild(rebuild)), Scope::Nodes(check)) =
        (invariant.rebuild.clone(), invariant.scope.clone())
    else {
        return;
    };

    // Many global states share each local state.
    let stable = Mutex::new(FxHashSet::default());
    invariant.scope = Scope::Nodes(Arc::new(move |protocol: &P, nodes: &Nodes<P>| {
        let stable = || stable.lock().expect("no user code runs under the lock");
        for (index, node) in nodes.iter().enumerate() {
            let key = FxBuildHasher.hash_one((index, &node.state));
            if !stable().contains(&key) {
                rebuild(protocol, NodeId::at(index), node)?;
                stable().insert(key);
            }
        }
        check(protocol, nodes)
    }));
}
