//! The perfect failure detector of fail-stop systems.
//!
//! A failure detector is a module at each node that says which nodes it *suspects* to have crashed
//! (Chandra & Toueg, *Unreliable Failure Detectors for Reliable Distributed Systems*, JACM 1996).
//! The perfect one, their class P, is
//!
//! - **strongly complete**: every crashed node is eventually suspected by every running node;
//! - **strongly accurate**: no node is suspected before it crashes.
//!
//! No detector can guarantee this in an asynchronous network, so it is an assumption about the
//! system. Here a report is an input, [`Suspect`], which a scenario offers only while the named
//! node is down. That gives accuracy:
//!
//! ```
//! # use splitbrain::{Node, NodeId, Nothing, Outbox, Protocol, Scenario};
//! use splitbrain_models::parts::detector::{Suspect, Suspects};
//! # #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//! # struct Watcher;
//! # impl Protocol for Watcher {
//! #     type State = Suspects; type Message = Nothing; type Timer = Nothing;
//! #     type Input = Suspect; type Event = Nothing;
//! #     fn start(&self, _: &mut Outbox<Self>) -> Suspects { Suspects::default() }
//! #     fn on_message(&self, _: &mut Suspects, _: NodeId, m: Nothing, _: &mut Outbox<Self>) {
//! #         match m {}
//! #     }
//! # }
//! let scenario = Scenario::new("watched", Watcher, 3)
//!     .input_guard_about(|report: &Suspect| report.0, |_, node| !node.up);
//! ```
//!
//! The scenario provides completeness by offering enough inputs to report every crash to every
//! node. A check that ends before a report covers less than P allows, never more; a quiescence
//! invariant must not blame a node that has not yet received its report ([`Suspects::lacks`]).
//!
//! Chandra & Toueg's nodes never recover. Here a restarted node announces itself and is trusted
//! again. A delayed message from before its crash may be mistaken for that announcement; the node
//! is then reported again, because it is still down.

use splitbrain::play::Label;
use splitbrain::{NodeId, data};

/// A report that a node is down.
#[data(Copy, Saved)]
pub struct Suspect(pub NodeId);

impl Suspect {
    /// Returns the label of the input that carries this report.
    pub fn label(self) -> Label {
        Label::new("Suspect").value(self.0).source("the failure detector")
    }
}

/// The nodes that a node suspects.
#[data(Default)]
pub struct Suspects {
    /// Sorted, without duplicates.
    nodes: Vec<NodeId>,
}

impl Suspects {
    /// Records a report. Returns whether it was new.
    pub fn suspect(&mut self, Suspect(node): Suspect) -> bool {
        match self.nodes.binary_search(&node) {
            Ok(_) => false,
            Err(index) => {
                self.nodes.insert(index, node);
                true
            }
        }
    }

    /// Stops suspecting `node`. Returns whether it was suspected.
    pub fn trust(&mut self, node: NodeId) -> bool {
        match self.nodes.binary_search(&node) {
            Ok(index) => {
                self.nodes.remove(index);
                true
            }
            Err(_) => false,
        }
    }

    /// Returns whether that node is suspected.
    pub fn contains(&self, node: NodeId) -> bool {
        self.nodes.binary_search(&node).is_ok()
    }

    /// Returns the nodes that are suspected, in order.
    pub fn nodes(&self) -> &[NodeId] {
        &self.nodes
    }

    /// Returns whether one of the nodes that are `down` has not been reported yet.
    pub fn lacks(&self, mut down: impl Iterator<Item = NodeId>) -> bool {
        down.any(|node| !self.contains(node))
    }

    /// Returns the next node after `me` on a ring of `nodes` that is not suspected; `me` if all
    /// others are.
    pub fn successor(&self, me: NodeId, nodes: usize) -> NodeId {
        let after = (1..nodes).map(|step| NodeId::at((me.index() + step) % nodes));
        after.into_iter().find(|&node| !self.contains(node)).unwrap_or(me)
    }
}
