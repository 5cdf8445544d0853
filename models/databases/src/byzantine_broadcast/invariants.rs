//! The invariants and goals. They apply only to honest nodes.
//!
//! The properties are those of Byzantine reliable broadcast in Cachin, Guerraoui and Rodrigues,
//! *Introduction to Reliable and Secure Distributed Programming* (2011).

use std::collections::BTreeSet;

use splitbrain::byzantine::{WithByzantine, honest};
use splitbrain::{Goal, Invariant, NodeId, Nodes, Observed, RecoveryConfig, violated};

use super::{Broadcast, ByzantineBroadcast, Delivered, SENDER, Value};

type System = WithByzantine<ByzantineBroadcast>;

/// Nodes retransmit in turn. They only collect votes, so other timer orders add states but no new
/// behaviour.
const RECOVERY: RecoveryConfig = RecoveryConfig { overtaken: 1, timeouts: 30 };

/// The echoes of each value when five nodes are split: two honest nodes and the Byzantine sender.
const ECHOES_PER_HALF: usize = 3;

/// The honest nodes that have delivered, each with its value.
fn deliveries(nodes: &Nodes<System>) -> impl Iterator<Item = (NodeId, Value)> {
    honest(nodes).filter_map(|(node, process)| Some((node, process.delivered?)))
}

/// The first honest node that has not delivered.
fn first_undelivered(nodes: &Nodes<System>) -> Option<NodeId> {
    honest(nodes).find(|(_, process)| process.delivered.is_none()).map(|(node, _)| node)
}

/// No two honest nodes deliver different values. Cachin et al. call this *consistency*.
pub(super) fn agreement() -> Invariant<System> {
    Invariant::nodes("agreement", "No two honest nodes deliver different values.", |_, nodes| {
        let mut deliveries = deliveries(nodes);
        let Some((first, value)) = deliveries.next() else { return Ok(()) };
        match deliveries.find(|(_, other)| *other != value) {
            Some((node, other)) => {
                violated(format!("{first} has delivered {value:?}, and {node} {other:?}"))
            }
            None => Ok(()),
        }
    })
}

/// An honest node delivers at most once (*no duplication*), and if the sender is honest, only what
/// it has broadcast (*integrity*).
///
/// The monitor stores the values that may be delivered (all, if the sender is Byzantine) and the
/// nodes that have delivered.
pub(super) fn integrity(byzantine_sender: bool) -> Invariant<System> {
    let values = [Value::A, Value::B].into_iter().filter(|_| byzantine_sender);
    Invariant::history(
        "integrity",
        "An honest node delivers at most once, and if the sender is honest, what it has broadcast.",
        (BTreeSet::from_iter(values), BTreeSet::new()),
        |(broadcast, done), observed| match observed {
            Observed::Input { input: Broadcast(value), .. } => {
                broadcast.insert(*value);
                Ok(())
            }
            Observed::Event { node, event: Delivered(value), .. } => {
                if !broadcast.contains(value) {
                    return violated(format!("{node} delivers {value:?}, which was not broadcast"));
                }
                if done.insert(*node) { Ok(()) } else { violated(format!("{node} delivers again")) }
            }
            Observed::Crash { .. } | Observed::Restart { .. } => Ok(()),
        },
    )
}

/// If an honest sender broadcasts, every honest node eventually delivers.
pub(super) fn validity() -> Invariant<System> {
    Invariant::<System>::recovers(
        "validity",
        "If an honest sender broadcasts, every honest node delivers in the end.",
        RECOVERY,
        |_, nodes| {
            let sender = nodes[SENDER.index()].state.honest();
            match first_undelivered(nodes)
                .filter(|_| sender.is_some_and(|process| process.echoed.is_some()))
            {
                Some(node) => {
                    violated(format!("the sender has broadcast, and {node} does not deliver"))
                }
                None => Ok(()),
            }
        },
    )
    .despite_loss()
}

/// If one honest node delivers, all eventually do.
///
/// With an honest sender, this follows from integrity and validity.
pub(super) fn totality() -> Invariant<System> {
    Invariant::<System>::recovers(
        "totality",
        "If one honest node delivers, every honest node does in the end.",
        RECOVERY,
        |_, nodes| match (deliveries(nodes).next(), first_undelivered(nodes)) {
            (Some((first, _)), Some(other)) => {
                violated(format!("{first} has delivered, and {other} does not"))
            }
            _ => Ok(()),
        },
    )
    .despite_loss()
}

/// Every honest node has delivered.
pub(super) fn all_delivered() -> Goal<System> {
    Goal::nodes("all-delivered", "Every honest node has delivered.", |_, nodes| {
        first_undelivered(nodes).is_none()
    })
}

/// A node delivers through amplification, without a value from the sender.
pub(super) fn left_out() -> Goal<System> {
    Goal::nodes(
        "left-out",
        "A node delivers, though the sender has sent it nothing.",
        |_, nodes| {
            honest(nodes)
                .any(|(_, process)| process.delivered.is_some() && process.echoed.is_none())
        },
    )
}

/// The sender equivocates, and a node delivers a value other than the one it echoed.
pub(super) fn outvoted() -> Goal<System> {
    Goal::nodes(
        "outvoted",
        "A node delivers another value than the sender has sent it.",
        |_, nodes| {
            let mut pairs =
                honest(nodes).filter_map(|(_, process)| process.delivered.zip(process.echoed));
            pairs.any(|(delivered, echoed)| delivered != echoed)
        },
    )
}

/// The Byzantine sender has split the honest nodes into halves, each one echo short of a quorum.
pub(super) fn one_echo_short() -> Goal<System> {
    Goal::nodes(
        "one-echo-short",
        "Every honest node has the echoes of its half and of the sender, and none is ready.",
        |_, nodes| honest(nodes).all(|(_, process)| process.echoes.len() == ECHOES_PER_HALF),
    )
}
