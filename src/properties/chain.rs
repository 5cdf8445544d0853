//! The order of updates along a chain of replicas.

use std::fmt::Display;

use crate::invariants::{Durability, check_durable, check_prefix};
use crate::{Data, Invariant, InvariantResult, NodeId, Nodes, Observed, Protocol, violated};

/// A protocol in which updates travel along a chain of servers. [`invariants`] returns its
/// invariants.
///
/// ```
/// # use splitbrain::*;
/// use splitbrain::properties::chain::{self, ChainReplication};
///
/// #[data(Default)]
/// struct Server { chain: Vec<NodeId>, history: Vec<u8>, clean: usize }
///
/// #[data]
/// enum Event { Replied(u8), Reconfigured }
/// # #[data(Saved)]
/// # struct Chain;
/// # impl Protocol for Chain {
/// #     type State = Server;
/// #     type Message = ();
/// #     type Timer = Nothing;
/// #     type Input = Nothing;
/// #     type Event = Event;
/// #     fn start(&self, _: &mut Outbox<Self>) -> Server { Server::default() }
/// #     fn on_message(&self, _: &mut Server, _: NodeId, _: (), _: &mut Outbox<Self>) {}
/// # }
///
/// impl ChainReplication for Chain {
///     type Update = u8;
///
///     fn members(nodes: &Nodes<Chain>) -> Vec<NodeId> {
///         nodes[0].state.chain.clone() // n0 is the master.
///     }
///     fn history(server: &Server) -> &[u8] {
///         &server.history
///     }
///     fn clean(server: &Server) -> usize {
///         server.clean
///     }
///     fn acknowledged(event: &Event) -> Option<u8> {
///         if let Event::Replied(update) = event { Some(*update) } else { None }
///     }
///     fn is_reconfiguration(event: &Event) -> bool {
///         *event == Event::Reconfigured
///     }
/// }
///
/// let scenario = Scenario::new("chain", Chain, 4).with_invariants(chain::invariants());
/// ```
pub trait ChainReplication: Protocol {
    /// An update, or a value that identifies one.
    type Update: Data + Display;

    /// Returns the servers of the current chain, from the head to the tail. Leave out one that is
    /// still copying the history in order to join. The invariants skip those that are down.
    fn members(nodes: &Nodes<Self>) -> Vec<NodeId>;

    /// Returns the updates that a member has applied, in order.
    fn history(state: &Self::State) -> &[Self::Update];

    /// Returns how many of those updates are *clean*: the member knows that the tail has them.
    fn clean(state: &Self::State) -> usize;

    /// Returns the update, if `event` acknowledges one to a client.
    fn acknowledged(event: &Self::Event) -> Option<Self::Update>;

    /// Returns whether `event` reports that a server starts to act as a member of a new chain.
    fn is_reconfiguration(event: &Self::Event) -> bool;
}

/// Returns the invariants of [`ChainReplication`]. For an example, see the trait.
///
/// | Name | Requires |
/// |---|---|
/// | `update-propagation` | each member's history is a prefix of its predecessor's |
/// | `clean-is-everywhere` | an update that is clean at one member is present at every member |
/// | `durability` | a server that acts in a new chain has every acknowledged update |
///
/// The first is from §3 of *Chain Replication for Supporting High Throughput and Availability* (van
/// Renesse and Schneider, 2004).
pub fn invariants<P: ChainReplication>() -> [Invariant<P>; 3] {
    [
        Invariant::nodes(
            "update-propagation",
            "Along the chain, each server's history is a prefix of its predecessor's.",
            |_, nodes| check_propagation::<P>(nodes),
        ),
        Invariant::nodes(
            "clean-is-everywhere",
            "An update that is clean at one member of the chain is present at every member.",
            |_, nodes| check_clean::<P>(nodes),
        ),
        Invariant::history(
            "durability",
            "Every server that acts in a new layout has every acknowledged update.",
            Durability::new(),
            observe_durability,
        )
        .requiring_record(),
    ]
}

/// Returns the members that are up, with their histories.
fn histories<P: ChainReplication>(nodes: &Nodes<P>) -> Vec<(NodeId, &[P::Update])> {
    let running = P::members(nodes).into_iter().filter(|id| nodes[id.index()].up);
    running.map(|id| (id, P::history(&nodes[id.index()].state))).collect()
}

fn check_propagation<P: ChainReplication>(nodes: &Nodes<P>) -> InvariantResult {
    histories::<P>(nodes).windows(2).try_for_each(|pair| check_prefix(pair[1], pair[0]))
}

fn check_clean<P: ChainReplication>(nodes: &Nodes<P>) -> InvariantResult {
    let histories = histories::<P>(nodes);
    for (id, _) in &histories {
        let clean = P::clean(&nodes[id.index()].state);
        if let Some((other, history)) = histories.iter().find(|(_, other)| other.len() < clean) {
            let updates = history.len();
            return violated(format!(
                "{id} calls update {clean} clean, and {other} has only {updates}"
            ));
        }
    }
    Ok(())
}

fn observe_durability<P: ChainReplication>(
    acknowledged: &mut Durability<P::Update>,
    observed: &Observed<'_, P>,
) -> InvariantResult {
    let Observed::Event { node, event, state } = observed else { return Ok(()) };
    if let Some(update) = P::acknowledged(event) {
        acknowledged.acknowledge(update);
    }
    if P::is_reconfiguration(event) {
        check_durable(acknowledged, node, P::history(state))?;
    }
    Ok(())
}
