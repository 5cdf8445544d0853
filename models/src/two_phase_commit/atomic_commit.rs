//! The invariant and the goals that two-phase commit shares with other atomic commit protocols.

use std::collections::BTreeSet;

use splitbrain::{Goal, Invariant, NodeId, Nodes, Observed, Protocol, violated};

use super::{Event, Phase};

/// A protocol by which nodes commit or abort a transaction together.
pub trait AtomicCommit: Protocol<Event = Event> {
    /// Returns the phase of a node.
    fn phase(state: &Self::State) -> Phase;
}

/// Condition AC3: no node commits unless all `participants` have voted yes. The monitor stores
/// those that have not.
pub fn all_said_yes<P: AtomicCommit>(participants: BTreeSet<NodeId>) -> Invariant<P> {
    Invariant::history(
        "all-said-yes",
        "No node commits unless every participant has voted yes.",
        participants,
        |missing, observed| match observed {
            Observed::Event { node, event: Event::SaidYes, .. } => {
                missing.remove(node);
                Ok(())
            }
            Observed::Event { node, event: Event::Decided(Phase::Committed), .. } => {
                match missing.first() {
                    Some(other) => {
                        violated(format!("{node} commits, and {other} has not said yes"))
                    }
                    None => Ok(()),
                }
            }
            _ => Ok(()),
        },
    )
}

/// The goal that every node commits.
pub fn committed<P: AtomicCommit>() -> Goal<P> {
    Goal::nodes("committed", "Every node has committed.", |_, nodes| {
        all_are(Phase::Committed, nodes)
    })
}

/// The goal that every node aborts, after a no vote or a timeout.
pub fn aborted<P: AtomicCommit>() -> Goal<P> {
    Goal::nodes("aborted", "Every node has aborted.", |_, nodes| all_are(Phase::Aborted, nodes))
}

/// Returns whether all of `nodes` are in `phase`.
pub fn all_are<P: AtomicCommit>(phase: Phase, nodes: &Nodes<P>) -> bool {
    nodes.iter().all(|node| P::phase(&node.state) == phase)
}
